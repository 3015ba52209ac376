//! Two members that were stored in journal format 7, in the middle of a settlement.

use super::{Bank, MEMBER, next_day, sync, with_banks, with_banks_in};
use crate::external::Customer;
use crate::gateway::keep_in_directory;
use crate::released::extract;
use hundi_gateway_types::base::clock::Clock;
use serde_json::json;
use std::fs;
use std::path::Path;
use std::process::Command;

const ID: &str = "HUNDI-1-2-2-INR";
/// The file with the time of storage, and each bank's customer account.
const FACTS: &str = "facts.json";

/// Stores online and offline payments, a clearing above the cap, and a short transfer.
fn record(one: &mut Bank, two: &mut Bank, archive: &Path) {
    one.pay_online(&two.payee(500));
    two.pay_offline(one, 1_000);
    for minor in [7_000, 6_000] {
        one.pay_offline(two, minor);
        sync(one, two);
    }
    next_day(one, two);
    assert_eq!([one.confirm(ID, 12_500, "OUT 1").0, two.confirm(ID, 100, "IN 1").0], [200; 2]);
    sync(one, two);
    one.stop();
    two.stop();
    let parent = one.dir.parent().unwrap();
    let facts = (one.clock.now(), [&one.customer.accounts[0], &two.customer.accounts[0]]);
    fs::write(parent.join(FACTS), serde_json::to_vec(&facts).unwrap()).unwrap();
    let mut tar = Command::new("tar");
    tar.arg("-cJf").arg(archive).arg("-C").arg(parent).args(["1", "2", FACTS]);
    assert!(tar.status().unwrap().success());
    one.start();
    two.start();
}

#[test]
#[ignore = "quick: needs xz"]
fn stored_members_finish_their_settlement() {
    keep_in_directory();
    if let Some(dir) = std::env::var_os("KEEP") {
        with_banks(MEMBER, |one, two| record(one, two, &Path::new(&dir).join("members.tar.xz")));
    }
    let release = concat!(env!("CARGO_MANIFEST_DIR"), "/../testnet/released/2026-12-31-format-7");
    let parent = extract(&Path::new(release).join("members.tar.xz"));
    let (stored_at, accounts): (i64, [String; 2]) =
        serde_json::from_slice(&fs::read(parent.path().join(FACTS)).unwrap()).unwrap();
    with_banks_in(
        parent.path(),
        MEMBER,
        stored_at + 60 - Clock::movable().now().cast_signed(),
        |staff, public, phone| {
            // A copied journal starts stopped.
            staff.ok("/v1/resume", &json!({}));
            let accounts = vec![accounts[usize::from(phone.author.bank.0) - 1].clone()];
            Customer { api: public.clone(), accounts, holder: String::new() }
        },
        |one, two| {
            assert_eq!(
                [one.gain(), two.gain(), two.position("pending_minor")],
                [500, 7_500, 6_000]
            );
            assert_eq!(one.open_settlements()[0]["status"], "short");
            assert_eq!(two.confirm(ID, 100, "IN 1").1["received_minor"], 100, "a retry");
            assert_eq!(two.confirm(ID, 12_400, "IN 2").1["status"], "settled");
            sync(one, two);
            assert_eq!([one.gain(), two.gain(), one.position("due_to_minor")], [500, 13_500, 0]);
        },
    );
}
