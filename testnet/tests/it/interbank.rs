//! Routing between the gateways of different banks, with real processes.

use crate::compatibility::network::Bank;
use crate::compatibility::network::Enrolment::Init;
use crate::compatibility::network::Release::Current;
use hundi_kit::init_banks;
use hundi_testnet::town::expect::wait_until;
use hundi_testnet::town::world::own_address;

#[test]
fn gateways_store_only_the_parties_to_interbank_payments() {
    let root = tempfile::tempdir().unwrap();
    let [north, middle, south] =
        ["north", "middle", "south"].map(|it| Current.gateway(root.path().join(it)));
    init_banks(&[(&north, "North"), (&middle, "Middle"), (&south, "South")], &[]).unwrap();

    // North and South are linked only through the bank in the middle.
    let hub = own_address();
    let middle = Bank::start(middle, 2, hub, None);
    let north = Bank::start(north, 1, own_address(), Some(hub));
    let mut south = Bank::start(south, 3, own_address(), Some(hub));
    let [asha, binu, chitra] = ["Asha", "Binu", "Chitra"].map(|it| north.enrol(it, Current, Init));
    let [lata, ravi] = ["Lata", "Ravi"].map(|it| south.enrol(it, Current, Init));
    binu.pay(&chitra).expect("settled");
    lata.pay(&ravi).expect("settled");
    expect_authors([&north, &middle, &south], [3, 0, 2]);

    println!("offline, handed in by the payee");
    for device in [&asha, &ravi] {
        device.disconnect();
    }
    asha.connect(false, &[&ravi]);
    ravi.connect(false, &[&asha]);
    let payment = asha.pay(&ravi);
    payment.expect("received");
    ravi.connect(true, &[&asha]);
    payment.expect("settled");
    // North learns of Ravi only through his receipt.
    expect_authors([&north, &middle, &south], [4, 2, 3]);

    println!("through the gateways only, after a restart");
    south.restart_as(Current);
    binu.pay(&ravi).expect("settled");
    expect_authors([&north, &middle, &south], [4, 3, 4]);
}

fn expect_authors(banks: [&Bank; 3], expected: [u64; 3]) {
    let stored = || Ok(banks.map(|bank| bank.command(&["status"])["authors"].as_u64().unwrap()));
    assert_eq!(wait_until(stored, |seen| *seen == expected).unwrap().1, expected);
}
