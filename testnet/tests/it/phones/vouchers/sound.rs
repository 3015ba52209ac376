//! Vouchers by sound. What one page plays gets echo and noise, and reaches the other through
//! Chromium's fake microphone.

use super::super::{request_payment, save_screenshot, total_balance, wait_until_cached};
use super::vouchers;
use crate::accessibility::AxeChecker;
use data_encoding::BASE64;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use std::path::PathBuf;
use std::time::Instant;

const CHECKED: &str = "Signature, amount and date are right";

struct Phone<'d> {
    window: Window<'d>,
    /// The file that the microphone plays in a loop, from each time that it is opened.
    microphone: PathBuf,
}

impl<'d> Phone<'d> {
    fn join(bank: &Counter, driver: &'d Driver, name: &str) -> Self {
        let microphone = bank.dir().join(format!("{name}.wav"));
        let flags = [
            "--use-fake-ui-for-media-stream".to_owned(),
            "--use-fake-device-for-media-stream".to_owned(),
            format!("--use-file-for-fake-audio-capture={}", microphone.display()),
        ];
        let window = driver.open_with_flags(PHONE, &flags).unwrap();
        bank.invite(&window, name).unwrap();
        bank.join(&window, |_| ()).unwrap();
        wait_until_cached(&window);
        window.run(include_str!("room.js")).unwrap();
        Self { window, microphone }
    }

    fn tap(&self, buttons: &[&str]) {
        buttons.iter().for_each(|it| self.window.press(it).unwrap());
    }

    /// Taps a button, and waits until the page plays its second pass.
    fn play(&self, button: &str) {
        self.window.run("window.played = []").unwrap();
        self.tap(&[button]);
        let has_played = || Ok(self.window.run("return window.played.length > 1")? == true);
        self.window.until(has_played, "two passes").unwrap();
    }

    fn will_hear(&self, other: &Self, seed: u32) {
        let wav = other.window.run(&format!("return window.inRoom({seed})")).unwrap();
        let wav = BASE64.decode(wav.as_str().unwrap().as_bytes()).unwrap();
        std::fs::write(&self.microphone, wav).unwrap();
    }

    fn digits(&self) -> String {
        self.window.run("return document.querySelector('.digits').textContent").unwrap().to_string()
    }

    fn audio_session(&self) -> serde_json::Value {
        self.window.run("return navigator.audioSession.type").unwrap()
    }

    fn make_voucher(&self, rupees: &str, is_bound: bool) {
        self.tap(&["Make a voucher"]);
        self.window.write("input.large", rupees).unwrap();
        if is_bound {
            self.window.run("document.querySelector('input[type=checkbox]').click()").unwrap();
        }
        self.window.run("document.querySelector('.do.sign').click()").unwrap();
        self.window.sees("By sound").unwrap();
        self.tap(&[if is_bound { "Back" } else { "Done" }]);
    }

    /// Hears the shop, which is playing, signs the voucher over and plays it.
    fn pay(&self, shop: &Self, voucher: &str, look: impl Fn(&Window<'_>, &str)) {
        self.will_hear(shop, 1);
        self.tap(&[voucher, "By sound"]);
        self.window.sees("show these digits?").unwrap();
        assert_eq!(self.digits(), shop.digits());
        look(&self.window, "sound-compare");
        self.play("Sign it over");
        look(&self.window, "sound-playing");
    }
}

#[test]
#[ignore = "browser: needs chromium, page, axe"]
fn vouchers_pay_by_sound_offline_and_recording_pays_nobody_else() {
    let (mut bank, driver, axe) =
        (Counter::open().unwrap(), Driver::start().unwrap(), AxeChecker::new());
    let look = |window: &Window<'_>, name: &str| {
        save_screenshot(window, name);
        axe.assert_accessible(window, name);
    };
    let [asha, ravi, bystander] =
        ["Asha", "Ravi", "Meena"].map(|name| Phone::join(&bank, &driver, name));
    let before = ["Ravi", "Meena"].map(|name| total_balance(&bank, name));
    vouchers(&asha.window);
    asha.make_voucher("40", false);
    asha.make_voucher("60", true);
    bank.close().unwrap();

    request_payment(&ravi.window, "100", "rice", &bank.dir().join("code.png"));
    ravi.tap(&["Scan their screen"]);
    ravi.play("By sound");
    look(&ravi.window, "sound-shop");
    asha.pay(&ravi, "₹40", look);
    // A playback session would end the shop's recording.
    assert_eq!([asha.audio_session(), ravi.audio_session()], ["playback", "auto"]);

    asha.window.run("window.isLoudspeakerBroken = true").unwrap();
    asha.tap(&["Play again"]);
    asha.window.sees("The voucher was not played").unwrap();
    look(&asha.window, "sound-failed");
    asha.window.run("window.isLoudspeakerBroken = false").unwrap();
    asha.play("Play again");

    bystander.will_hear(&asha, 2);
    vouchers(&bystander.window);
    bystander.tap(&["Scan a voucher", "By sound"]);
    bystander.window.sees("for another shop").unwrap();
    bystander.tap(&["Back"]);

    ravi.will_hear(&asha, 3);
    ravi.tap(&["Back", "By sound"]);
    ravi.window.sees(CHECKED).unwrap();
    ravi.window.sees("Ask for ₹60").unwrap();

    // The audible fallback, with a bound voucher. The payer answers in the shop's band.
    std::fs::remove_file(&ravi.microphone).unwrap();
    asha.tap(&["Done"]);
    ravi.tap(&["Ask for ₹60", "Scan their screen"]);
    ravi.play("By sound");
    ravi.play("Play it aloud");
    asha.pay(&ravi, "₹60", |_, _| ());
    assert!(!asha.window.text().unwrap().contains("aloud"));
    ravi.will_hear(&asha, 4);
    ravi.tap(&["Back", "By sound"]);
    ravi.window.sees(CHECKED).unwrap();

    bank.reopen().unwrap();
    ravi.window.sees("The money is on your account").unwrap();
    let is_paid = || Ok(total_balance(&bank, "Ravi") == before[0] + 10_000);
    ravi.window.until(is_paid, "both vouchers").unwrap();
    assert_eq!(total_balance(&bank, "Meena"), before[1]);
}

/// Prints how soon the shop has the voucher, with `--nocapture`. `SOUND_ROOMS` repeats it in more
/// rooms.
#[test]
#[ignore = "long: needs chromium, page"]
fn voucher_is_heard_in_noisy_rooms() {
    let rooms = std::env::var("SOUND_ROOMS").map_or(1, |it| it.parse().unwrap());
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [asha, ravi] = ["Asha", "Ravi"].map(|name| Phone::join(&bank, &driver, name));
    [&asha, &ravi].iter().for_each(|it| vouchers(&it.window));
    asha.make_voucher("40", false);
    ravi.tap(&["Scan a voucher"]);
    ravi.play("By sound");
    asha.pay(&ravi, "₹40", |_, _| ());
    ravi.tap(&["Back"]);
    for band in ["near-ultrasound", "audible"] {
        if band == "audible" {
            asha.play("Play it aloud");
        }
        let hear = |room: u32| {
            ravi.will_hear(&asha, 101 + room);
            ravi.tap(&["By sound"]);
            let started = Instant::now();
            ravi.window.sees("₹40").unwrap();
            let took = started.elapsed();
            ravi.tap(&["Scan another"]);
            took
        };
        println!("{band}: {:.1?}", Vec::from_iter((0..rooms).map(hear)));
    }
}
