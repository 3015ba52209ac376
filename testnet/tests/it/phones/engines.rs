//! The wallet's main journey in Firefox and WebKitGTK.
//!
//! Mocked: WebKitGTK lacks Safari's synchronous file access, for which `sync-handle-mock.js` stands
//! in. Codes are read from screenshots instead of video. Nothing here runs on iOS.

use super::{edit_page_file, request_payment, save_screenshot, wait_until_cached};
use hundi_kit::Program;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::Counter;
use hundi_testnet::town::paths;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

#[derive(Clone, Copy, Debug)]
enum Engine {
    Firefox,
    WebKit,
}

/// A browser whose profile outlives its windows.
struct Browser {
    engine: Engine,
    driver: Driver,
    profile: PathBuf,
    _display: Option<Program>,
}

impl Browser {
    fn start(engine: Engine, dir: &Path) -> Self {
        let profile = dir.join(format!("{engine:?}"));
        std::fs::create_dir(&profile).unwrap();
        let (mut command, display) = match engine {
            Engine::Firefox => {
                (Command::new(paths::tools().unwrap().join("geckodriver/bin/geckodriver")), None)
            }
            Engine::WebKit => {
                let mut display =
                    Program::start(Command::new("Xvfb").args(["-displayfd", "1"])).unwrap();
                let mut command = Command::new("WebKitWebDriver");
                command.env("DISPLAY", format!(":{}", display.next_line().unwrap().trim()));
                (command, Some(display))
            }
        };
        let driver = Driver::of_other_browser(command.stderr(Stdio::null())).unwrap();
        Self { engine, driver, profile, _display: display }
    }

    fn open(&self, is_private: bool) -> Window<'_> {
        let capabilities = match self.engine {
            Engine::Firefox => json!({ "moz:firefoxOptions": {
                "binary": "/usr/bin/firefox-esr",
                "args": ["-headless", "-width", "500", "-height", "860", "-profile", self.profile],
                "prefs": {
                    "browser.privatebrowsing.autostart": is_private,
                    "media.navigator.permission.disabled": true,
                    "media.navigator.streams.fake": true,
                    // Firefox would call Mozilla's servers.
                    "network.dns.disabled": true,
                },
            } }),
            Engine::WebKit => json!({ "webkitgtk:browserOptions": {
                "binary": concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/phones/engines/webkit_window.py"),
                "args": [if is_private { Path::new("--private") } else { &self.profile }],
            } }),
        };
        self.driver.open_session(capabilities).unwrap()
    }
}

/// Gives the reader screenshots of the other window until its scanner closes.
fn scan(reader: &Window<'_>, shown: &Window<'_>, dir: &Path) {
    reader.sees("from a picture").unwrap();
    let mut pictures = (0..).map(|number| dir.join(format!("screen-{number}.png")));
    let is_read = || {
        let picture = pictures.next().unwrap();
        shown.picture(None, &picture)?;
        let bytes = json!(std::fs::read(picture)?);
        let script = format!(
            "const [input, files] = [document.querySelector('input[type=file]'), new DataTransfer()];
            files.items.add(new File([Uint8Array.from({bytes})], 'screen.png', {{ type: 'image/png' }}));
            if (input) Object.assign(input, {{ files: files.files }}).dispatchEvent(new Event('change'));
            return !input"
        );
        Ok(reader.run(&script)? == true)
    };
    reader.until(is_read, "a code").unwrap();
}

fn pay(shop: &Window<'_>, payer: &Window<'_>, rupees: &str, dir: &Path) {
    request_payment(shop, rupees, "tea", &dir.join("code.png"));
    payer.press("Pay somebody").unwrap();
    scan(payer, shop, dir);
    payer.press("Pay ₹").unwrap();
}

fn finish(shop: &Window<'_>, payer: &Window<'_>) {
    shop.sees("from Asha").unwrap();
    shop.press("Next customer").unwrap();
    payer.press("Done").unwrap();
}

fn journey(engines: [Engine; 2]) {
    let mut bank = Counter::open().unwrap();
    let (dir, page) = (bank.dir().to_owned(), bank.dir().join("page"));
    assert!(
        Command::new("cp")
            .arg("-r")
            .args([&paths::page().unwrap(), &page])
            .status()
            .unwrap()
            .success()
    );
    edit_page_file(&page.join("worker.js"), |worker| {
        include_str!("engines/sync-handle-mock.js").to_owned() + &worker
    });
    bank.serve(&page).unwrap();
    let browsers = engines.map(|engine| Browser::start(engine, &dir));
    let [payer, shop] = browsers.each_ref().map(|it| it.open(false));
    for (phone, name) in [(&payer, "Asha"), (&shop, "Ravi")] {
        bank.invite(phone, name).unwrap();
        // `join` asks the device, but Firefox gives a test's script its own copy of each module.
        bank.confirm(phone, |_| ()).unwrap();
        ["₹1,000 until", name].into_iter().for_each(|it| phone.sees(it).unwrap());
        wait_until_cached(phone);
    }
    // The first is paid from the offline limit, and the second from the account.
    for rupees in ["25", "1500"] {
        pay(&shop, &payer, rupees, &dir);
        finish(&shop, &payer);
    }
    payer.sees("₹3,475").unwrap();

    bank.close().unwrap();
    for phone in [&payer, &shop] {
        phone.run("window.isOld = true; setTimeout(() => location.reload())").unwrap();
        let has_reloaded = || Ok(phone.run("return !window.isOld").is_ok_and(|it| it == true));
        phone.until(has_reloaded, "a reload").unwrap();
        phone.sees("No network").unwrap();
    }
    pay(&shop, &payer, "40", &dir);
    payer.sees("Show this to").unwrap();
    save_screenshot(&payer, &format!("{:?}-code", engines[0]));
    shop.press("Scan their screen").unwrap();
    scan(&shop, &payer, &dir);
    finish(&shop, &payer);

    // The sale survives a restart of the browser, offline, and then settles.
    drop(shop);
    let shop = browsers[1].open(false);
    shop.go(&format!("http://{}", bank.people().unwrap())).unwrap();
    shop.sees("₹40 coming to you").unwrap();
    bank.reopen().unwrap();
    shop.sees("₹6,565").unwrap();
    save_screenshot(&shop, &format!("{:?}-home", engines[1]));

    drop(payer);
    let private = browsers[0].open(true);
    let invited: Value = bank
        .client()
        .post("/v1/invitations", &json!({ "name": "Meena", "limit_minor": 100 }))
        .unwrap();
    private.go(invited["url"].as_str().unwrap()).unwrap();
    private.sees("private window").unwrap();
}

#[test]
#[ignore = "browser: needs firefox, webkit, page"]
fn webkit_pays_firefox() {
    journey([Engine::WebKit, Engine::Firefox]);
}

#[test]
#[ignore = "browser: needs firefox, webkit, page"]
fn firefox_pays_webkit() {
    journey([Engine::Firefox, Engine::WebKit]);
}
