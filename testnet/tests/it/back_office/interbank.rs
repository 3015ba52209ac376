//! Browser test of automatic clearing between three gateways: staff confirm a short transfer and
//! its remainder, suspend a member and read the shards' consolidated trial balance.

use super::{SCREEN, click_link, log_in_staff};
use crate::phones::save_screenshot;
use hundi_kit::files::configure_rails;
use hundi_kit::{Node, init_banks, staff};
use hundi_ledger::id::BankNumber;
use hundi_ledger::log::Log;
use hundi_ledger::record::entry::Class;
use hundi_node::container;
use hundi_people::Person;
use hundi_testnet::harness::browser::Driver;
use hundi_testnet::town::process::Process;
use hundi_testnet::town::world::own_address;
use serde_json::{Value, json};
use std::path::Path;

struct Gateway {
    process: Process,
    node: Node,
}

impl Gateway {
    fn start(node: Node, address: &str, members: &str) -> Self {
        configure_rails(&node.dir, members).unwrap();
        Self { process: node.start(&["--test-clock", "0", "--public", address]).unwrap(), node }
    }

    fn print(&self, args: &[&str]) -> String {
        self.node.print(args).unwrap()
    }

    fn run(&self, args: &[&str]) -> Value {
        self.node.run(args).unwrap()
    }

    /// Opens an account with ₹50,000, all of which its device may spend offline.
    fn enrol(&self, bank: u8) -> Person {
        let client = self.process.client();
        let mut person = staff::person(&client.get("/v1/status").unwrap(), bank).unwrap();
        person.author.bank = BankNumber(bank.into());
        person.log = Log::new(person.author, Class::Money);
        let account = staff::open_account(client, "Asha", 5_000_000).unwrap();
        let terms = json!({
            "limit_minor": 5_000_000, "cap_minor": 5_000_000, "expires_s": 86_400, "claim_s": 604_800,
        });
        staff::grant(client, &account, &(&person).into(), terms).unwrap();
        person
    }
}

/// Starts bank 1, its member bank 2 and its shard 3. Number 4 stays spare.
fn start_network(dir: &Path) -> [Gateway; 3] {
    let [own, other, shard] =
        ["own", "other", "own/spare-banks/3"].map(|it| Node::gateway(dir.join(it)).unwrap());
    init_banks(&[(&own, "Saraswati Bank"), (&other, "Lakshmi Bank")], &["--spare-banks=2"])
        .unwrap();
    shard.join(&own, 3).unwrap();
    let addresses = [(); 3].map(|()| own_address().to_string());
    let member = |bank: usize, terms: &str| {
        format!("[[members]]\nbank = {bank}\nurl = \"http://{}\"\n{terms}\n", addresses[bank - 1])
    };
    let capped = "cap = { INR = 1000 }\nwindows = [\"10:00\"]";
    let sharded = "shard = true\ncurrencies = [\"INR\"]";
    [
        Gateway::start(own, &addresses[0], &(member(2, capped) + &member(3, sharded))),
        Gateway::start(other, &addresses[1], &member(1, capped)),
        Gateway::start(shard, &addresses[2], &member(1, sharded)),
    ]
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn staff_confirm_short_transfer_and_suspend_member() {
    let (dir, driver) = (tempfile::tempdir().unwrap(), Driver::start().unwrap());
    let [own, other, shard] = start_network(dir.path());
    let (payee, _) = (own.enrol(1), shard.enrol(3));
    let payment = other.enrol(2).pay(&payee, 2_000_000);
    let file = container::encode([payment.item.as_slice()]).unwrap();
    let _submitted: Value = other.process.client().write("/v1/entries", &file).unwrap();
    // A payment without a receipt is cleared after a day, and falls into the next day's window.
    for _day in 0..2 {
        for gateway in [&own, &other, &shard] {
            gateway.print(&["advance-clock", "25h"]);
        }
        for (gateway, bank) in [(&other, "1"), (&own, "2"), (&other, "1"), (&own, "3")] {
            gateway.print(&["clearing", "exchange", "--bank", bank]);
        }
    }
    let open = other.run(&["clearing", "settlements", "--bank", "1"]);
    let id = open["settlements"][0]["id"].as_str().unwrap();
    assert!(other.print(&["status"]).contains(&format!("{id}: Transfer")));
    other.print(&["clearing", "confirm", id, "20000", "--statement-line", "out-1"]);
    other.print(&["clearing", "exchange", "--bank", "1"]);

    let log_in = |login| log_in_staff(own.process.client(), &driver, login, SCREEN, false);
    let (meera, ravi) = (log_in(("meera", "admin")), log_in(("ravi", "admin")));
    meera.sees("member has reached its cap").unwrap();
    meera.run(&format!("location.hash = '#/payments/{}'", payment.id)).unwrap();
    meera.sees("credited once that bank has transferred").unwrap();
    save_screenshot(&meera, "desk-cleared-payment");
    click_link(&meera, "Today");
    click_link(&meera, "interbank transfer is expected");
    click_link(&meera, "Confirm receipt");
    meera.write("#field-amount_minor", "15000").unwrap();
    meera.write("#field-statement_line", "UTR 4411").unwrap();
    meera.press("Checked on our statement").unwrap();
    meera.press("Confirm ₹15,000.00").unwrap();
    meera.sees("You can wait here").unwrap();
    click_link(&ravi, "change request needs approval");
    click_link(&ravi, "received from Lakshmi Bank");
    for shown in [id, "UTR 4411", "own statement proves receipt", "₹5,000.00 less than is due"] {
        ravi.sees(shown).unwrap();
    }
    save_screenshot(&ravi, "desk-interbank-approval");
    ravi.press("Approve").unwrap();
    ravi.sees("completed").unwrap();
    click_link(&ravi, "Today");
    click_link(&ravi, "interbank transfer arrived short");
    ravi.sees("₹5,000.00 is still missing").unwrap();

    for args in [["clearing", "members"], ["clearing", "settlements"], ["books", "--consolidated"]]
    {
        let text = own.print(&args);
        assert!(text.contains("INR") && text.lines().all(|it| it.chars().count() <= 80), "{text}");
    }
    for _attempt in 0..2 {
        let rest = own.run(&["clearing", "confirm", id, "5000", "--statement-line", "4412"]);
        assert_eq!(rest["received_minor"], 2_000_000, "{rest}");
    }
    click_link(&ravi, "Interbank");
    ravi.sees("No transfer is due").unwrap();
    click_link(&ravi, "Lakshmi Bank");
    click_link(&ravi, "Suspend member");
    ravi.press("Settlement overdue").unwrap();
    ravi.press("Suspend member").unwrap();
    ravi.sees("Done").unwrap();
    assert_eq!(own.run(&["clearing", "members"])["members"][0]["status"], "suspended");

    click_link(&ravi, "Books");
    click_link(&ravi, "All shards");
    ravi.sees("shards 1, 3").unwrap();
    ravi.sees("₹1,20,000.00").unwrap();
    click_link(&ravi, "Other banks");
    ravi.sees("1 bank or spare number has nothing outstanding").unwrap();
}
