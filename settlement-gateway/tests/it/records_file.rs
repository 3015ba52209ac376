//! The file of signed records that a courier takes to customers' devices.

use crate::command_line::{command, connect, init, json as run, spawn};
use crate::gateway::{at_a_bank, device, open};
use crate::offline_policy::{Family, caps};
use hundi_ledger::id::NetworkId;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use hundi_node::container;
use hundi_node::home::read_genesis;
use hundi_people::Person;
use serde_json::json;
use std::collections::BTreeSet;

const BOX: &str = "192.168.4.1-0123456789abcdef0123";

#[test]
fn records_file_holds_only_own_records_those_of_payers_and_alerts() {
    let scratch = tempfile::tempdir().unwrap();
    let [dir, file] = ["bank", "records"].map(|it| scratch.path().join(it));
    init(&dir);
    let (_process, bank) = (spawn(&dir), connect(&dir));
    let [(shop, of_shop), (mut payer, _), (stranger, of_stranger), (lost, _)] =
        [11, 12, 13, 14].map(|seed| open(&bank, "Asha", seed, 10_000, 5_000));
    let set_village =
        |account: &str, terms| bank.ok(&format!("/v1/accounts/{account}/village"), &terms);
    set_village(&of_shop, json!({ "village": "Rampur, Sitapur", "box": BOX }));
    bank.submit(&[payer.pay(&shop, 100).item]);
    bank.ok("/v1/freezes", &json!({ "author": lost.author.to_string(), "reason": "lost" }));

    let (network, path) =
        (read_genesis(&dir.join("genesis")).unwrap().id(), file.to_str().unwrap());
    for whose in [&[][..], &["--village", "Elsewhere"][..]] {
        let args = [&["records", path][..], whose].concat();
        assert!(!command(&dir, &args).output().unwrap().status.success());
        assert!(!file.exists());
    }
    let export = |whose: &[&str], expected: &[&Person]| {
        run(&dir, &[&["records", path][..], whose].concat());
        let items = container::read_file(&file).unwrap().items;
        let keys =
            Vec::from_iter(items.iter().map(|it| Key::of(&Item::decode(&network, it).unwrap())));
        let authors = BTreeSet::from_iter(keys.iter().filter_map(Key::author));
        assert_eq!(authors, BTreeSet::from_iter(expected.iter().map(|it| it.author)));
        assert!(keys.contains(&Key::Freeze(lost.author)));
        assert!(keys.iter().any(|it| matches!(it, Key::Certificate(..))));
    };
    export(&["--village", "rampur sitapur"], &[&shop, &payer, &lost]);
    export(&["--village", BOX], &[&shop, &payer, &lost]);
    set_village(&of_stranger, json!({ "box": BOX }));
    export(&["--village", BOX], &[&shop, &payer, &stranger, &lost]);
    export(&["--account", &of_stranger], &[&stranger, &lost]);
    export(&["--all"], &[&shop, &payer, &stranger, &lost]);
}

#[test]
fn village_file_holds_delegate_key_but_not_owners_phone() {
    at_a_bank(|bank, people| {
        let mut family = Family::new(bank, &people);
        family.link("delegations", &caps(500, 900, 900));
        let (key, delegates_phone) = (family.enrol(), device(bank, 12));
        let path = format!("/v1/accounts/{}/village", family.accounts[1]);
        bank.ok(&path, &json!({ "village": "Rampur" }));

        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, bank.download("/v1/records?village=Rampur")).unwrap();
        let network: NetworkId =
            bank.read("/v1/status")["network"].as_str().unwrap().parse().unwrap();
        let items = container::read_file(file.path()).unwrap().items;
        let keys = items.iter().map(|it| Key::of(&Item::decode(&network, it).unwrap()));
        let authors = BTreeSet::from_iter(keys.filter_map(|it| it.author()));
        assert_eq!(authors, BTreeSet::from([key.author, delegates_phone.author]));
    });
}
