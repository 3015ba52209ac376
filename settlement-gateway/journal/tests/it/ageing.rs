//! Archived grants, idle phones' halves, and audits by periods.

use crate::renewal::ask;
use crate::world::*;
use hundi_journal::audit::{Auditor, Finding};
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::{Change, Event};
use hundi_journal::input::{Input, OperationKind};
use hundi_journal::renewal::{RenewRequest, RenewalSettings};
use hundi_ledger::body::{GrantRequest, Plaintext};
use hundi_ledger::id::Serial;
use hundi_ledger::limits::{HALF_SECONDS, IDLE_EXTENSION_SECONDS};
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedRequest};
use std::convert::Infallible;

fn village() -> (World, Wallet, Wallet) {
    let mut world = World::new();
    let (payer, shop) = (world.enrol(customer(1), 1), world.enrol(customer(2), 2));
    world.fund(customer(1), 10_000);
    (world, payer, shop)
}

fn archive(world: &mut World) {
    while let Some(plan) = world.bank.plan_archive(world.now, 100) {
        let Ok(()) = world
            .call(|bank, now, _, keys| Ok::<_, Infallible>(bank.archive_grants(now, &plan, keys)));
    }
}

fn resident(bank: &Bank, wallet: &Wallet) -> Vec<u16> {
    bank.authors()[&wallet.key()].grants.keys().map(|it| it.0).collect()
}

/// Runs a refund, a refusal, retries and a double spend under old grants. Returns what was decided.
fn old_business(is_archiving: bool) -> Vec<String> {
    let (mut world, payer, shop) = village();
    let (mut log, mut forks, mut sales) = (Log::new(1), Vec::new(), Vec::new());
    for serial in 1..=14 {
        (log.serial, log.total) = (world.grant(&payer, 100 + serial, 0), 0);
        forks.push(log.clone());
        sales.push(log.pay(&payer, &shop, serial));
    }
    // These push the sales out of the checkpoint.
    world.grant(&payer, 1, 0);
    let requests = Vec::from_iter((0..64).map(|_| ask(&mut log, &payer, 15, 0)));
    world.submit(&Vec::from_iter(sales.iter().chain(&requests).map(|it| &it.item[..])));
    world.tick_at(START + 63 * DAY);
    let [fork, other] = [6, 7].map(|at| forks[at].pay(&payer, &shop, 50));
    let steps = [
        world.records.iter().map(|it| it.encode()).filter(|it| it[0] == 2).collect(),
        vec![sales[2].item.clone(), receipt(&shop, &sales[2], Accepted, 0)],
        vec![Log::new(0).refund(&shop, &payer, sales[3].id, 3, false).item],
        vec![receipt(&shop, &sales[4], RefusedRequest, 0)],
        vec![proof(&sales[6], &fork), other.item, fork.item],
    ];
    let decided = steps.map(|items| {
        if is_archiving {
            world.bank = copy(&world.bank, Profile::default());
            archive(&mut world);
            assert_eq!(resident(&world.bank, &payer), [0, 1, 10, 11, 12, 13, 14, 15]);
        }
        let outputs = world.handle(Input::Submit { items }).unwrap();
        let grants =
            Vec::from_iter((0..17).map(|it| world.bank.find_grant(&payer.key(), Serial(it))));
        format!("{:?}", (&outputs.verdicts, world.check().balances, grants, world.bank.cases()))
    });
    assert_eq!((world.held(2), world.bank.fault()), (105 - 3 - 5, None));
    decided.into()
}

#[test]
fn archiving_changes_no_decision() {
    assert_eq!(old_business(true), old_business(false));
}

#[test]
fn late_payment_under_archived_grant_becomes_a_debt() {
    let (mut world, payer, shop) = village();
    (0..12).for_each(|_| _ = world.grant(&payer, 100, 0));
    let late = Log::new(3).pay(&payer, &shop, 70);
    world.tick_at(START + 63 * DAY);
    archive(&mut world);
    assert!(world.bank.grant(&payer.key(), Serial(3)).is_none());
    world.operate(OperationKind::Withdraw(customer(1)), 9_980).unwrap();
    world.submit_one(&late.item);
    archive(&mut world);
    assert_eq!(world.held(2), 20);
    world.fund(customer(1), 100);
    assert_eq!([world.held(1), world.held(2)], [50, 70]);
    world.check();
}

/// Renews a phone after `hours`. Returns the new half's lifetime.
fn renew_after(
    world: &mut World,
    wallet: &Wallet,
    log: &mut Log,
    hours: u64,
    serial: Serial,
) -> u32 {
    world.tick_at(world.now + hours * 3_600);
    (log.serial, log.total) = (Serial(resident(&world.bank, wallet).pop().unwrap()), 0);
    let body = Plaintext::GrantRequest(GrantRequest { serial, limit: amount(0) });
    world.submit_one(&log.write(wallet, Kind::GRANT_REQUEST, 0, Some(&body), None, None).item);
    let standing = RenewalSettings { limit: amount(1_000), asks: true, ..Default::default() };
    let mut request = RenewRequest::new(wallet.key(), standing, true);
    request.extends_idle = true;
    world.call(|bank, now, entropy, keys| bank.renew(now, entropy, &request, keys)).unwrap();
    archive(world);
    world.bank.authors()[&wallet.key()].grants.values().last().unwrap().grant.lifetime_seconds()
}

#[test]
fn idle_phone_adds_under_500_bytes_a_day() {
    let (mut world, payer, shop) = village();
    let (mut log, idle) = (Log::new(0), GrantRequest::IDLE);
    for _ in 0..4 {
        assert_eq!(renew_after(&mut world, &payer, &mut log, 54, idle), HALF_SECONDS, "too new");
    }
    let mut starts = Vec::new();
    for _ in 0..32 {
        starts.push(world.events.len());
        let lifetime = renew_after(&mut world, &payer, &mut log, 54, idle);
        assert_eq!(lifetime, HALF_SECONDS + IDLE_EXTENSION_SECONDS);
    }
    // Sixteen renewals take 36 days, and fill one batch of the archive.
    let own = world.events[starts[16]..]
        .iter()
        .filter(|it| !matches!(it.change, Change::BulletinSigned { .. }));
    assert_eq!(own.clone().filter(|it| matches!(it.change, Change::Noted { .. })).count(), 1);
    let daily = own.map(|it| it.encode().len()).sum::<usize>() / 36;
    assert!(daily <= 500, "{daily} bytes a day");
    println!("{daily} bytes a day");

    assert_eq!(
        renew_after(&mut world, &payer, &mut log, 12, Serial(99)),
        HALF_SECONDS,
        "an older phone"
    );
    world.submit_one(&log.pay(&payer, &shop, 1).item);
    assert_eq!(renew_after(&mut world, &payer, &mut log, 12, idle), HALF_SECONDS, "it has paid");
    world.check();
}

#[test]
fn resumed_audit_finds_repeats_of_a_closed_period() {
    let (mut world, payer, shop) = village();
    world.grant(&payer, 100, 0);
    let sale = Log::new(1).pay(&payer, &shop, 10);
    world.submit(&[&receipt(&shop, &sale, Accepted, 0), &sale.item]);
    let mut auditor = Auditor::new(network().id(), BANK);
    let feed = |auditor: &mut Auditor, event: &Event| {
        auditor.recall(event, world.bank.past());
        auditor.feed(event);
    };
    world.events.iter().for_each(|event| feed(&mut auditor, event));
    auditor.close_period();
    let number = auditor.events() + 1;
    let repeats = world.events.iter().filter(|it| !it.transactions.is_empty()).map(|event| {
        let mut auditor = auditor.clone();
        feed(&mut auditor, &Event { number, ..event.clone() });
        auditor.findings().last().cloned()
    });
    let expected = [
        Finding::Twice(number),
        Finding::Unfunded(number, payer.author, Serial(1)),
        Finding::SettledTwice(number, sale.id),
    ];
    assert_eq!(Vec::from_iter(repeats), expected.map(Some));
    assert!(
        world.events.iter().any(|it| matches!(it.change, Change::Paid { .. })),
        "the fast path"
    );
}
