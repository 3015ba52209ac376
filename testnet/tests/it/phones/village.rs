//! Tests phones at a village hub (box). The hub runs in its own network namespace, joined by a veth
//! pair to that of the phones and the bank, and the browsers treat the bank's site as public. Needs
//! root and `ip`, like the mDNS test.

use super::{enrol_through_proxy, pay, request_payment, save_screenshot};
use crate::accessibility::AxeChecker;
use hundi_kit::wait::until;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use hundi_testnet::harness::village::VillageBox;
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::process::run_json;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use serde_json::{Value, json};
use std::fs::File;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::fd::AsFd;
use std::process::Command;

/// IP addresses for the village hubs: two private ones, and one that is not private.
pub(crate) const BOXES: [&str; 3] = ["10.77.0.1", "10.77.0.3", "192.0.2.1"];

/// Two linked network namespaces, one for phones and one for village hubs. Deleted on drop.
pub(crate) struct Namespaces([String; 2]);

fn ip(arguments: &str) -> String {
    let output = Command::new("ip").args(arguments.split_whitespace()).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "`ip {arguments}` failed; this test needs root: {said}");
    String::from_utf8(output.stdout).unwrap()
}

impl Namespaces {
    /// Creates the namespaces, and runs the test closure in the phones' namespace.
    pub(crate) fn run(test: &str, play: impl FnOnce(&Self) + Send) {
        let street = Self([0, 1].map(|side| format!("hundi-{test}-{}-{side}", std::process::id())));
        let [phones, boxes] = &street.0;
        for name in &street.0 {
            ip(&format!("netns add {name}"));
        }
        ip(&format!("link add eth0 netns {phones} type veth peer name eth0 netns {boxes}"));
        for (name, addresses) in [(phones, &["10.77.0.2", "192.0.2.2"][..]), (boxes, &BOXES)] {
            // Disable IPv6 address generation. The address would appear a second or two later, and
            // browsers abort their requests when the network changes.
            ip(&format!("-n {name} link set eth0 addrgenmode none"));
            for address in addresses {
                ip(&format!("-n {name} address add {address}/24 dev eth0"));
            }
            ip(&format!("-n {name} link set lo up"));
            ip(&format!("-n {name} link set eth0 up"));
        }
        let is_up = |name| ip(&format!("-n {name} link show eth0")).contains("state UP");
        until("the cable is plugged in", || street.0.iter().all(is_up));
        street.run_in(0, || play(&street));
    }

    /// Runs `work` on a new thread in namespace `side`. Processes and threads that it starts stay
    /// in that namespace.
    fn run_in<T: Send>(&self, side: usize, work: impl FnOnce() -> T + Send) -> T {
        let namespace = File::open(format!("/run/netns/{}", self.0[side])).unwrap();
        let there = || {
            move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
            work()
        };
        std::thread::scope(|scope| scope.spawn(there).join().unwrap())
    }

    pub(crate) fn at_box<T: Send>(&self, work: impl FnOnce() -> anyhow::Result<T> + Send) -> T {
        self.run_in(1, work).unwrap()
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        for name in &self.0 {
            let _gone = Command::new("ip").args(["netns", "delete", name]).output();
        }
    }
}

fn open_box_screen(phone: &Window<'_>) {
    phone.run("document.querySelector('.purse').click()").unwrap();
    phone.press("Village box").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page, axe, netns"]
fn payments_made_through_offline_hub_settle_via_travelling_phone() {
    Namespaces::run("box", |street| {
        let (bank, driver, axe) =
            (Counter::open().unwrap(), Driver::alone().unwrap(), AxeChecker::new());
        let listen = "127.0.0.1:4001";
        let mut home = street.at_box(|| VillageBox::start(&bank, BOXES[0], &["--listen", listen]));
        let roads = [0, 1, 2].map(|_| Road::new(bank.people().unwrap()).unwrap());
        let [ravi, asha, meena] = [0, 1, 2].map(|at| {
            enrol_through_proxy(&bank, &driver, ["Ravi's Tea", "Asha", "Meena"][at], &roads[at])
        });
        let check_screen = |phone: &Window<'_>, text: &str, name: &str| {
            phone.sees(text).unwrap();
            save_screenshot(phone, name);
            axe.assert_accessible(phone, name);
        };

        // Meena's wallet learns of the hub from her bank.
        let accounts: Value = bank.client().get("/v1/accounts").unwrap();
        let hers = accounts["accounts"].as_array().unwrap().iter().find(|it| it["name"] == "Meena");
        let village = ["village", hers.unwrap()["account"].as_str().unwrap(), "--box", &home.name];
        let gateway = Binaries::find().unwrap().gateway;
        let _set: Value = run_json(&gateway, &bank.dir().join("bank"), &village).unwrap();
        meena.run("location.reload()").unwrap();
        check_screen(&meena, "There is a box in the village", "box-offered");
        roads.iter().for_each(Road::close);

        // Ravi opens the link on the hub's printed sign, and at first denies the browser's local
        // network permission.
        let (file, origin) = (bank.dir().join("box.html"), format!("http://{}", roads[0].to));
        let paper = ["--paper", file.to_str().unwrap(), "--wifi", "<गाँव>", "--bank", &origin];
        street.at_box(|| home.ask(&paper));
        let paper = std::fs::read_to_string(&file).unwrap();
        assert!(paper.contains("&lt;गाँव&gt;") && paper.matches("<svg").count() == 2);
        let link = paper.split("class=\"link\">").nth(1).unwrap().split('<').next().unwrap();
        ravi.go(link).unwrap();
        check_screen(&ravi, "Tap Allow", "box-why");
        ravi.answers("local-network", false).unwrap();
        ravi.press("Use the box").unwrap();
        check_screen(&ravi, "Your browser may not call the box", "box-refused");
        assert_eq!(street.at_box(|| home.ask(&[]))["phones"], 0);
        [&ravi, &asha, &meena].iter().for_each(|it| it.answers("local-network", true).unwrap());
        check_screen(&ravi, "The box is in reach", "box-here");
        ravi.sees("until your bank has answered: 10.").unwrap();
        ravi.press("Back").unwrap();

        // Asha's wallet learns of the hub from Ravi's QR code. Her payment is delivered as soon as
        // she connects to it.
        super::use_payer_home(&asha);
        let code = bank.dir().join("code.png");
        request_payment(&ravi, "70", "lunch", &code);
        pay(&asha, &code, "Pay ₹70");
        asha.sees("Do not pay again").unwrap();
        asha.press("Done").unwrap();
        for phone in [&asha, &meena] {
            phone.sees("There is a box in the village").unwrap();
            phone.press("Look").unwrap();
            phone.press("Use the box").unwrap();
            phone.sees("The box is in reach").unwrap();
        }
        ravi.sees("from Asha").unwrap();
        ravi.press("Next customer").unwrap();
        asha.press("Back").unwrap();
        check_screen(&asha, "At the box. Last known", "box-home");
        request_payment(&asha, "15", "eggs", &code);
        pay(&ravi, &code, "Pay ₹15");
        asha.sees("from Ravi's Tea").unwrap();
        ravi.sees("You can go").unwrap();
        ravi.press("Done").unwrap();

        // Meena carries both payments to the bank. The hub loses power before she collects them,
        // and again while she is away.
        home.cut_power().unwrap();
        meena.sees("The box is not in reach").unwrap();
        street.at_box(|| home.power_on());
        meena.run("document.querySelector('input[type=checkbox]').click()").unwrap();
        meena.sees("2 payments, taken along at").unwrap();
        home.cut_power().unwrap();
        meena.run("location.reload()").unwrap();
        check_screen(&meena, "You carry 2 payments", "box-carries");
        roads[2].reopen();
        meena.sees("The bank has answered 2 payments").unwrap();
        roads[2].close();
        street.at_box(|| home.power_on());
        open_box_screen(&meena);
        check_screen(&meena, "answers brought at", "box-carried");
        asha.sees("The bank has paid").unwrap();
        for phone in [&ravi, &asha] {
            phone.run("location.reload()").unwrap();
            phone.press("All payments").unwrap();
            phone.until(|| Ok(phone.text()?.matches("●●●").count() == 2), "both paid").unwrap();
            phone.press("Back").unwrap();
        }
        assert_eq!(street.at_box(|| home.ask(&[]))["entries"], 0);

        // Ravi moves to a second hub, which is linked to the first.
        let other = street.at_box(|| VillageBox::start(&bank, BOXES[1], &["--peers", listen]));
        open_box_screen(&ravi);
        ravi.press("Stop using the box").unwrap();
        ravi.sees("a paper with two codes").unwrap();
        // A connection link for a hub that has been replaced is rejected, because the hub now at
        // that address has a different key.
        for (name, said) in [
            (home.name.replace(BOXES[0], BOXES[1]), "Another box answers here"),
            (other.name.clone(), "The box is in reach"),
        ] {
            ravi.go(&format!("{origin}/?box={name}")).unwrap();
            ravi.press("Use the box").unwrap();
            ravi.sees(said).unwrap();
        }
        ravi.press("Back").unwrap();
        request_payment(&ravi, "9", "chai", &code);
        pay(&asha, &code, "Pay ₹9");
        ravi.sees("from Asha").unwrap();
        asha.sees("You can go").unwrap();
    });
}

#[test]
#[ignore = "browser: needs chromium, page, netns"]
fn sixty_four_phones_pay_through_one_village_hub() {
    Namespaces::run("crowd", |street| {
        let (mut bank, driver) = (Counter::open().unwrap(), Driver::alone().unwrap());
        let home = street.at_box(|| VillageBox::start(&bank, BOXES[0], &[]));
        let page = driver.open_by(PHONE, &Road::new(bank.people().unwrap()).unwrap()).unwrap();
        page.go(&format!("http://{}/", bank.people().unwrap())).unwrap();
        page.answers("local-network", true).unwrap();
        page.run(&format!("return (async () => {{ {} }})()", include_str!("crowd.js"))).unwrap();
        for number in 0..64 {
            let guest = json!({ "name": format!("Guest {number}"), "limit_minor": 1_000, "fund_minor": 1_000 });
            let invited: Value = bank.client().post("/v1/invitations", &guest).unwrap();
            let (_, secret) = invited["url"].as_str().unwrap().split_once("#join=").unwrap();
            let digits =
                json!({ "digits": page.run(&format!("return join('{secret}')")).unwrap() });
            let _joined: Value = bank.client().post("/v1/invitations/confirm", &digits).unwrap();
        }
        page.run(&format!("return gather('{}', 'ws://{}:4250')", home.name, BOXES[0])).unwrap();
        bank.close().unwrap();
        assert_eq!(page.run("return trade()").unwrap(), json!(vec![2; 64]));
        let status = street.at_box(|| home.ask(&[]));
        // There may be more than 64 log entries, because some phones also requested their next
        // offline limit.
        assert!(status["phones"] == 64 && status["entries"].as_u64() >= Some(64), "{status}");
    });
}

#[test]
#[ignore = "quick: needs page, netns"]
fn village_hub_serves_only_private_addresses_by_default() {
    Namespaces::run("callers", |street| {
        let answers = |host: &str| {
            let mut stream = TcpStream::connect((host, 4250)).unwrap();
            let mut said = String::new();
            let asked = stream.write_all(b"GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
            asked.and_then(|()| stream.read_to_string(&mut said)).is_ok()
                && said.contains("hundi box")
        };
        for (more, anybody) in [(&[][..], false), (&["--near-anybody"], true)] {
            let bank = Counter::open().unwrap();
            let home = street.at_box(|| VillageBox::start(&bank, "0.0.0.0", more));
            assert_eq!([answers(BOXES[0]), answers(BOXES[2])], [true, anybody]);
            let names = || street.at_box(|| home.ask(&[]))["names"].as_array().unwrap().len();
            until("it has a name for each private address", || names() == 2);
        }
    });
}
