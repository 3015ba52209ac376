//! Conformance checks for sweep rules, guardians, verified shops, waiting periods and device
//! records.

use super::{must, sample_change_request};
use crate::db::change_requests::{self, ChangeRequest};
use crate::db::guardians::{self, Link, Payment};
use crate::db::holders::{self, Holder, Phone, State};
use crate::db::recoveries::{self, Recovery};
use crate::db::sweep_rules::Rule;
use crate::db::{Database, copy, devices, logins, notes, sweep_rules};
use crate::journal::AccountRow;
use hundi_gateway_types::dto::guardians::Allowance;
use hundi_gateway_types::dto::sweep_rules::SweepTrigger;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::Currency;
use std::thread;

const WARD: [u8; 16] = [21; 16];
const GUARDIAN: [u8; 16] = [22; 16];

fn rule(n: u64) -> Rule {
    let [account, other] = [format!("{n:032x}"), "ab".repeat(16)];
    Rule { account, when: SweepTrigger::Above, currency: "INR".to_owned(), limit_minor: n, other }
}

fn payment(n: usize, day: &str) -> Payment {
    let (reference, currency) = ((n as u128).to_be_bytes(), "INR".to_owned());
    Payment { ward: WARD, reference, day: day.to_owned(), currency, amount: 30 }
}

/// Id of a test customer who has a guardian, a verified shop, a sweep rule and a new customer's
/// waiting period before online payments.
const FIXTURE_HOLDER: [u8; 16] = [31; 16];

/// Fixture for a completed journal recovery.
const RECOVERY: Recovery = Recovery { first: 3, last: 9, since: 100, resumed_at: 200 };

pub(super) fn write_fixtures(db: &dyn Database) {
    must(guardians::link(db, &FIXTURE_HOLDER, &GUARDIAN, 5));
    must(db.change(&[notes::verify_shop_stmt(&CustomerId(FIXTURE_HOLDER), Some(7))]));
    must(holders::start_waiting_period(db, &FIXTURE_HOLDER, 100));
    assert_eq!(
        must(sweep_rules::change(db, &FIXTURE_HOLDER, |_| Ok::<_, ()>(vec![rule(31)]))),
        Ok(vec![rule(31)])
    );
}

pub(super) fn assert_fixtures(db: &dyn Database) {
    assert_eq!(
        must(guardians::find_by_ward(db, &FIXTURE_HOLDER)).map(|link| link.guardian),
        Some(GUARDIAN)
    );
    assert_eq!(must(notes::shop_verified_at(db, &CustomerId(FIXTURE_HOLDER))), Some(7));
    assert_eq!(must(holders::pays_from(db, &FIXTURE_HOLDER, 99)), Some(100));
    assert_eq!(must(sweep_rules::for_holder(db, &FIXTURE_HOLDER)), [rule(31)]);
}

/// Checks that a customer's display name follows their primary account's name, and that revoking
/// other sessions keeps the current one.
fn names_and_logins(db: &dyn Database) {
    let Some(phone) = Phone::parse("+91 91234 56789") else { panic!("invalid phone fixture") };
    let (id, currency) = ([41; 16], "INR".to_owned());
    let name = "Asha".to_owned();
    let asha = Holder { id, phone, name, currency, tier: 1, since: 6, state: State::Active };
    must(holders::add(db, &asha));
    let called = || must(holders::find(db, &id)).map(|holder| holder.name);
    assert_eq!(called().as_deref(), Some("Asha"));
    for (account, name) in [([42; 16], "Tea"), (id, "आशा")] {
        let row = AccountRow { name: name.to_owned(), currency: must(Currency::new("INR")) };
        must(db.name(&[(CustomerId(account), row)]));
        must(holders::link_account(db, &id, &CustomerId(account)));
        assert_eq!(called().as_deref(), Some(name));
    }
    let found = must(holders::by_phone(db, "91234 56789"));
    assert_eq!(found.map(|holder| holder.name).as_deref(), Some("आशा"));

    let [current, other] = ["kept", "other"].map(|token| blake3::hash(token.as_bytes()));
    for token in [current, other] {
        must(logins::log_in(db, &asha.key(), token, (1, 9)));
    }
    must(logins::log_out_others(db, &asha.key(), current));
    let is_in = |token| must(logins::find_session(db, token, 2)).is_some();
    assert_eq!([is_in(current), is_in(other)], [true, false]);
}

/// Runs `act` on eight threads, each with its own connection. Returns how many calls returned true.
pub(super) fn race_eight(
    open: &(dyn Fn() -> Box<dyn Database> + Sync),
    act: impl Fn(&dyn Database, usize) -> bool + Sync,
) -> usize {
    thread::scope(|scope| {
        let act = &act;
        let all: Vec<_> = (0..8).map(|n| scope.spawn(move || act(&*open(), n))).collect();
        all.into_iter().filter_map(|one| one.join().ok()).filter(|done| *done).count()
    })
}

/// Checks that concurrent sweep rule updates are not lost, that a daily spending limit set by a
/// guardian holds, and that deleting a customer's login removes its settings.
pub(super) fn check(open: &(dyn Fn() -> Box<dyn Database> + Sync), other: &dyn Database) {
    let db = open();
    names_and_logins(&*db);
    race_eight(open, |db, n| {
        let add = |mut rules: Vec<Rule>| {
            rules.push(rule(n as u64));
            Ok::<_, ()>(rules)
        };
        must(sweep_rules::change(db, &WARD, add)).is_ok()
    });
    let all = all_rules(&*db);
    assert_eq!((all.len(), must(sweep_rules::for_holder(&*db, &WARD)).len()), (9, 8));
    assert_eq!(must(sweep_rules::change(&*db, &WARD, |_| Err(7))), Err(7));

    for guardian in [GUARDIAN, [23; 16]] {
        must(guardians::link(&*db, &WARD, &guardian, 5));
    }
    let allowance = Allowance { day_max: Some(1), ..Allowance::default() };
    let link = Link { ward: WARD, guardian: GUARDIAN, allowance };
    assert_eq!(must(db.change(&[guardians::set_allowance_stmt(&link)])), [1]);
    let stranger = Link { guardian: [23; 16], ..link.clone() };
    assert_eq!(must(db.change(&[guardians::set_allowance_stmt(&stranger)])), [0]);
    assert!(must(guardians::wards(&*db, &GUARDIAN)).contains(&link));
    let count = |db: &dyn Database, n: usize, day: &str| {
        must(guardians::reserve_spending(db, &payment(n, day), 100))
    };
    assert_eq!(race_eight(open, |db, n| count(db, n, "2026-12-21")), 3);
    // A retried payment counts only once against the daily limit.
    assert_eq!(race_eight(open, |db, _| count(db, 99, "2026-12-22")), 8);
    assert_eq!(race_eight(open, |db, n| count(db, n, "2026-12-22")), 2);
    // Releasing a failed payment's reservation makes room for another payment.
    let payment = payment(99, "2026-12-22");
    must(guardians::release_spending(&*db, &WARD, payment.reference, payment.amount));
    assert_eq!(race_eight(open, |db, n| count(db, 100 + n, "2026-12-22")), 1);
    // Backfilling the same past payment twice counts it only once against the guardian's daily
    // spending limit. Transfers made by staff do not count.
    let earlier = [200, 201].map(|n| self::payment(n, "2026-12-23"));
    must(change_requests::add(
        &*db,
        &ChangeRequest { id: earlier[1].reference, ..sample_change_request() },
    ));
    for _ in 0..2 {
        must(guardians::backfill_payments(&*db, &earlier));
    }
    assert_eq!(race_eight(open, |db, n| count(db, n, "2026-12-23")), 2);

    // Look up guardian-set spending limits by account, and accounts by partial phone number.
    let account = CustomerId([42; 16]);
    assert_eq!(must(guardians::allowance_for(&*db, &account)), None);
    must(guardians::link(&*db, &[41; 16], &GUARDIAN, 5));
    assert_eq!(must(guardians::allowance_for(&*db, &account)), Some(Allowance::default()));
    assert_eq!(must(guardians::all_allowances(&*db)).len(), 2, "both of the same holder");
    let phones = must(holders::phones(&*db, &[account, CustomerId(WARD)]));
    assert_eq!(phones, [(account, "+919123456789".to_owned())].into());
    assert_eq!(must(holders::phones(&*db, &[account; 101]))[&account], phones[&account]);
    for (part, found) in [("2345", true), ("234 56", true), ("234", false), ("99999", false)] {
        let accounts = must(holders::with_phone_like(&*db, part));
        assert_eq!(accounts.contains(&account), found, "{part}");
    }

    must(db.change(&[notes::verify_shop_stmt(&CustomerId(WARD), Some(7))]));
    must(holders::start_waiting_period(&*db, &WARD, 100));
    must(holders::start_waiting_period(&*db, &WARD, 200));
    let device = PublicKey([31; 32]);
    for (label, at) in [("blue", 8), ("नीला'; --", 9)] {
        must(devices::set_label(&*db, &device, label));
        must(devices::stop(&*db, &device, at));
    }
    // Record four journal recoveries: an interrupted rebuild, a rerun that recovers more events, a
    // restart that recovers none, and a rebuild whose events are never committed. Only the second
    // must remain.
    must(recoveries::save(&*db, &Recovery { last: 5, resumed_at: 150, ..RECOVERY }));
    must(recoveries::save(&*db, &RECOVERY));
    must(recoveries::save(&*db, &Recovery { last: 2, ..RECOVERY }));
    must(recoveries::save(&*db, &Recovery { first: 10, last: 20, ..RECOVERY }));
    must(recoveries::delete_unwritten(&*db, 19));
    must(copy(&*db, other, []));
    for db in [&*db, other] {
        assert_eq!(must(devices::label_of(db, &device)).as_deref(), Some("नीला'; --"));
        assert_eq!(must(devices::stopped(db, &device)), Some(8), "the first write wins");
        assert_eq!(must(recoveries::all(db)), [RECOVERY], "only the durable recovery");
        assert_eq!(must(guardians::find_by_ward(db, &WARD)), Some(link.clone()));
        assert_eq!(all_rules(db), all);
        assert_eq!(must(notes::shop_verified_at(db, &CustomerId(WARD))), Some(7));
        let pays_from = |now| must(holders::pays_from(db, &WARD, now));
        assert_eq!((pays_from(99), pays_from(100)), (Some(100), None), "the first write wins");
    }
    must(db.change(&[notes::verify_shop_stmt(&CustomerId(WARD), None)]));
    assert_eq!(must(notes::shop_verified_at(&*db, &CustomerId(WARD))), None);
    must(holders::delete(other, &GUARDIAN));
    assert_eq!(must(guardians::find_by_ward(other, &WARD)), None);
    must(holders::delete(&*db, &WARD));
    assert_eq!(must(guardians::find_by_ward(&*db, &WARD)), None);
    assert!(!count(&*db, 1, "2026-12-23"), "the ward has no guardian any more");
    assert_eq!(must(holders::pays_from(&*db, &WARD, 1)), None);
    assert_eq!(must(sweep_rules::for_holder(&*db, &WARD)), []);
}

fn all_rules(db: &dyn Database) -> Vec<([u8; 16], Rule)> {
    let rows = must(sweep_rules::page_after(db, Vec::new())).into_iter();
    rows.flat_map(|(holder, rules)| rules.into_iter().map(move |rule| (holder, rule))).collect()
}
