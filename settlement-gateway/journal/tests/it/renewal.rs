//! Offline limit renewal, including late, lost and duplicate requests.

use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Event;
use hundi_journal::input::{Input, OperationKind};
use hundi_journal::past::{Archive, EventHistory, Topic};
use hundi_journal::renewal::{Renewal, RenewalSettings};
use hundi_ledger::body::{GrantRequest, Plaintext};
use hundi_ledger::id::{PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedRequest;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// The standing limit of a phone that requests its own renewals.
fn standing(limit: u64) -> RenewalSettings {
    RenewalSettings { limit: amount(limit), asks: true, ..RenewalSettings::default() }
}

/// A customer with money, and a phone with a standing limit.
fn phone(world: &mut World, n: u8, money: u64, limit: u64) -> (Wallet, Log) {
    let wallet = world.enrol(customer(n), n);
    world.fund(customer(n), money);
    renew(world, &wallet, limit, false);
    (wallet, Log::new(1))
}

fn renew(world: &mut World, wallet: &Wallet, limit: u64, is_here: bool) {
    let standing = standing(limit);
    world.handle(Input::Renew { author: wallet.key(), standing, is_here, name: None }).unwrap();
}

/// Serials and limits of the spendable grants.
fn live(world: &World, wallet: &Wallet) -> Vec<(u16, u64)> {
    let author = &world.bank.authors()[&wallet.key()];
    let now = u32::try_from(world.now).unwrap();
    let live = author.grants.values().filter(|it| {
        it.grant.serial != Serial::ENROLMENT && !it.closed && !it.ended && it.grant.expiry >= now
    });
    live.map(|it| (it.grant.serial.0, it.grant.limit.minor())).collect()
}

/// Signs a grant request under grant `serial`.
fn ask(log: &mut Log, wallet: &Wallet, serial: u16, limit: u64) -> Made {
    (log.serial, log.total) = (Serial(serial), 0);
    let body = GrantRequest { serial: Serial(serial + 1), limit: amount(limit) };
    log.write(wallet, Kind::GRANT_REQUEST, 0, Some(&Plaintext::GrantRequest(body)), None, None)
}

#[test]
fn a_limit_stands_in_two_halves_that_follow_one_another() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    assert_eq!(live(&world, &payer), [(1, 500), (2, 500)]);
    renew(&mut world, &payer, 1_000, true);
    assert_eq!(live(&world, &payer).len(), 2, "nothing is due");
    let payee = world.enrol(customer(2), 2);
    for serial in 2..12 {
        world.tick_at(world.now + 20 * 3_600);
        let paid = log.pay(&payer, &payee, 100);
        let asked = ask(&mut log, &payer, serial, 0);
        world.submit(&[&paid.item, &asked.item]);
        // Renewal is idempotent.
        (0..3).for_each(|_| renew(&mut world, &payer, 1_000, false));
        assert_eq!(live(&world, &payer), [(serial, 500), (serial + 1, 500)]);
        assert_eq!(world.held(1) + 1_000, 5_000 - world.held(2), "what is over has returned");
    }
    assert_eq!(world.held(2), 1_000);
    world.check();
}

#[test]
fn request_arrives_before_the_payments_below_it() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 1_000, 1_000);
    let payee = world.enrol(customer(2), 2);
    let paid = [log.pay(&payer, &payee, 200), log.pay(&payer, &payee, 300)];
    let asked = ask(&mut log, &payer, 2, 0);
    world.submit_one(&asked.item);
    renew(&mut world, &payer, 1_000, false);
    assert_eq!(
        live(&world, &payer),
        [(1, 500), (2, 500)],
        "what is missing may have been promised"
    );
    assert!(settled(&world.submit_one(&paid[1].item)) && settled(&world.submit_one(&paid[0].item)));
    renew(&mut world, &payer, 1_000, false);
    assert_eq!(live(&world, &payer), [(2, 500)], "no money is left");
    world.fund(customer(1), 700);
    renew(&mut world, &payer, 1_000, false);
    assert_eq!(live(&world, &payer), [(2, 500), (3, 500)]);
    world.check();
}

#[test]
fn old_payments_arrive_after_the_successor_is_spent() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    let payee = world.enrol(customer(2), 2);
    let old = log.pay(&payer, &payee, 500);
    let asked = ask(&mut log, &payer, 2, 0);
    let new = log.pay(&payer, &payee, 500);
    world.submit(&[&asked.item, &new.item]);
    renew(&mut world, &payer, 1_000, true);
    world.tick_at(world.now + 6 * DAY);
    assert!(settled(&world.submit_one(&old.item)));
    assert_eq!(world.held(2), 1_000);
    renew(&mut world, &payer, 1_000, false);
    assert_eq!(live(&world, &payer), [(3, 500), (4, 500)]);
    world.check();
}

#[test]
fn off_for_two_weeks_and_paying_again() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 1_000, 1_000);
    world.tick_at(world.now + 14 * DAY);
    renew(&mut world, &payer, 1_000, false);
    assert_eq!(
        (live(&world, &payer), world.held(1)),
        (vec![], 1_000),
        "nothing is set aside for nobody"
    );
    renew(&mut world, &payer, 1_000, true);
    assert_eq!(live(&world, &payer), [(3, 500), (4, 500)]);
    let payee = world.enrol(customer(2), 2);
    (log.serial, log.total) = (Serial(3), 0);
    assert!(settled(&world.submit_one(&log.pay(&payer, &payee, 500).item)));
    world.check();
}

/// A device with no active grant asks for renewal with a request followed directly by a close.
#[test]
fn a_close_behind_a_request_renews_and_a_close_alone_ends_the_limit() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    let asked = ask(&mut log, &payer, 2, 0);
    let close = log.close(&payer);
    world.submit(&[&asked.item, &close.item]);
    renew(&mut world, &payer, 1_000, false);
    assert_eq!(live(&world, &payer), [(3, 500), (4, 500)]);
    (log.serial, log.total) = (Serial(4), 0);
    world.submit_one(&log.close(&payer).item);
    for is_here in [false, true] {
        renew(&mut world, &payer, 1_000, is_here);
        assert_eq!((live(&world, &payer), world.held(1)), (vec![], 5_000));
    }
    world.check();
}

#[test]
fn who_has_little_money_has_half_of_it_and_devices_share() {
    let mut world = World::new();
    let (first, _) = phone(&mut world, 1, 777, 1_000);
    assert_eq!(live(&world, &first), [(1, 300), (2, 300)]);
    assert_eq!(world.held(1), 177, "the first digit tells others little of what somebody has");
    let second = Wallet::new(BANK, customer(1), 9);
    world.handle(enrolment(&second)).unwrap();
    renew(&mut world, &second, 1_000, false);
    assert_eq!(live(&world, &second), [(1, 100), (2, 70)]);
    world.check();
}

/// A phone of the first release pays from its newest grant and never asks.
#[test]
#[ignore = "long: months of renewals"]
fn phones_that_never_ask_keep_a_limit() {
    let mut world = World::new();
    let payer = world.enrol(customer(1), 1);
    let payee = world.enrol(customer(2), 2);
    world.fund(customer(1), 100_000);
    let standing = RenewalSettings { limit: amount(1_000), ..RenewalSettings::default() };
    let look = |world: &mut World, is_here| {
        world.handle(Input::Renew { author: payer.key(), standing, is_here, name: None }).unwrap();
    };
    look(&mut world, false);
    let mut log = Log::new(0);
    // Regularly online with small payments: it never runs out of grants or offline funds.
    for _ in 0..30 * 24 {
        world.tick_at(world.now + 3_600);
        look(&mut world, true);
        let newest = live(&world, &payer).pop().expect("it has a limit at any hour").0;
        if log.serial.0 != newest {
            (log.serial, log.total) = (Serial(newest), 0);
        }
        assert!(settled(&world.submit_one(&log.pay(&payer, &payee, 20).item)));
    }
    // Then offline: the limit is renewed for a week, after which no funds stay reserved.
    let mut without = 0;
    for _ in 0..30 * 24 {
        world.tick_at(world.now + 3_600);
        look(&mut world, false);
        without += usize::from(live(&world, &payer).is_empty());
    }
    assert!((15 * 24..23 * 24).contains(&without), "{without}");
    assert_eq!(world.held(1) + world.held(2), 100_000);
    world.check();
}

#[test]
fn what_is_asked_for_is_answered_in_the_checkpoint() {
    let mut world = World::new();
    let (payer, mut log) = (world.enrol(customer(1), 1), Log::new(0));
    let asked = |world: &mut World, log: &mut Log, limit| {
        let body = GrantRequest { serial: Serial(1), limit: amount(limit) };
        let body = Plaintext::GrantRequest(body);
        let made = log.write(&payer, Kind::GRANT_REQUEST, 0, Some(&body), None, None);
        world.submit_one(&made.item);
        world.checkpoint(&payer).unwrap().outcome(made.entry.header().sequence(), &made.id)
    };
    assert_eq!(asked(&mut world, &mut log, 500), Some(Outcome::RejectedUncovered));
    world.fund(customer(1), 100);
    assert_eq!(asked(&mut world, &mut log, 500), Some(Outcome::Settled));
    assert_eq!(world.balance(Account::Customer(customer(1))), 100);
    world.check();
}

/// A raised limit or a new deposit takes effect before the next regular renewal.
#[test]
fn more_is_granted_beside_what_is_in_force() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    for _ in 0..3 {
        renew(&mut world, &payer, 1_500, true);
        assert_eq!(live(&world, &payer), [(1, 500), (2, 500), (3, 500)]);
    }
    world.submit_one(&ask(&mut log, &payer, 3, 0).item);
    renew(&mut world, &payer, 1_500, false);
    assert_eq!(live(&world, &payer), [(3, 500), (4, 750)]);
    let (poor, _) = phone(&mut world, 2, 200, 1_000);
    assert_eq!(live(&world, &poor), [(1, 100), (2, 100)]);
    world.fund(customer(2), 1_000);
    renew(&mut world, &poor, 1_000, true);
    assert_eq!(live(&world, &poor), [(1, 100), (2, 100), (3, 500)]);
    world.check();
}

#[test]
fn the_bank_answers_whoever_asks_for_more() {
    let mut standing = standing(1_000);
    standing.ask(amount(500), 1);
    assert_eq!((standing.in_force(), standing.unanswered()), (amount(500), None));
    standing.ask(amount(1_500), 2);
    assert_eq!((standing.in_force(), standing.unanswered()), (amount(1_000), Some(amount(1_500))));
    standing.allow(amount(1_000), 0);
    assert_eq!((standing.in_force(), standing.unanswered()), (amount(1_000), None));
    assert!(standing.refuses(amount(1_500)) && !standing.refuses(amount(1_400)));
    standing.ask(amount(0), 3);
    standing.ask(amount(2_000), 4);
    assert_eq!(standing.unanswered(), None, "no is no until the bank changes its mind");
    standing.ask(amount(500), 5);
    standing.allow(amount(2_000), 0);
    assert!(!standing.refuses(amount(1_500)));
    assert_eq!(standing.in_force(), amount(2_000));
    standing.ask(amount(100), 2);
    assert_eq!(
        standing.in_force(),
        amount(2_000),
        "a courier kept it back: it is not the last wish"
    );
}

#[test]
fn the_silent_are_not_looked_at_again() {
    let mut world = World::new();
    let (payer, _) = phone(&mut world, 1, 400, 1_000);
    let look = |world: &World, standing, is_here| {
        world.bank.renewal(&payer.key(), &standing, is_here, u32::try_from(world.now).unwrap())
    };
    assert_eq!(look(&world, standing(1_000), true), Renewal::Enough);
    let first_release = RenewalSettings { asks: false, ..standing(1_000) };
    assert_eq!(look(&world, first_release, false), Renewal::Later, "nobody else tells of it");
    world.tick_at(world.now + 4 * DAY);
    assert_eq!(look(&world, standing(1_000), false), Renewal::Silent);
    assert_eq!(look(&world, standing(1_000), true), Renewal::Later, "the reserves wait for claims");
    assert_eq!(look(&world, standing(0), true), Renewal::Silent);
}

/// A payment above the grant's limit is rejected, and renewal continues.
#[test]
fn who_overdraws_is_not_granted_more_for_it() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    let payee = world.enrol(customer(2), 2);
    assert!(!settled(&world.submit_one(&log.pay(&payer, &payee, 900).item)));
    for is_here in [false, true] {
        renew(&mut world, &payer, 1_500, is_here);
    }
    // The first grant is exhausted.
    assert_eq!(live(&world, &payer), [(1, 500), (2, 500), (3, 750)]);
    world.check();
}

/// A close cancels the limit even if the previous entry was an earlier renewal request.
#[test]
fn an_owner_ends_the_limit_right_after_its_renewal() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    world.submit_one(&ask(&mut log, &payer, 2, 0).item);
    renew(&mut world, &payer, 1_000, false);
    world.tick_at(world.now + 3_600);
    for serial in [2, 3] {
        log.serial = Serial(serial);
        let mut header = log.header(&payer, Kind::CLOSE, 0);
        header.time = 8;
        let close = seal_and_sign(&payer, header, None, None, None);
        (log.sequence, log.previous) = (log.sequence + 1, Some(close.id));
        world.submit_one(&close.item);
        for is_here in [false, true] {
            renew(&mut world, &payer, 1_000, is_here);
        }
        assert_eq!(live(&world, &payer).len(), usize::from(serial == 2), "nothing new");
    }
    assert_eq!(world.held(1), 5_000);
    world.check();
}

/// The phone does not switch to a manually issued grant, and renewal continues beside it.
#[test]
fn a_grant_by_hand_does_not_end_a_limit() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    world.grant(&payer, 100, 0);
    world.tick_at(world.now + 2 * DAY);
    world.submit_one(&ask(&mut log, &payer, 2, 0).item);
    renew(&mut world, &payer, 1_000, false);
    assert_eq!(live(&world, &payer), [(2, 500), (4, 500)]);
    world.check();
}

/// A phone whose grant was lost in transit or has expired can request the next.
#[test]
fn who_never_got_a_half_gets_the_next() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    world.submit_one(&ask(&mut log, &payer, 2, 0).item);
    renew(&mut world, &payer, 1_000, false);
    world.tick_at(world.now + 4 * DAY);
    let asked = ask(&mut log, &payer, 2, 0);
    world.submit(&[&asked.item, &log.close(&payer).item]);
    for _ in 0..3 {
        renew(&mut world, &payer, 1_000, false);
        assert_eq!(live(&world, &payer), [(4, 500), (5, 500)]);
    }
    world.check();
}

/// An inactive device does not reduce the limit of the customer's active one.
#[test]
fn old_devices_have_no_share() {
    let mut world = World::new();
    let (_, _) = phone(&mut world, 1, 1_000, 1_000);
    world.tick_at(world.now + 12 * DAY);
    let second = Wallet::new(BANK, customer(1), 9);
    world.handle(enrolment(&second)).unwrap();
    renew(&mut world, &second, 1_000, false);
    assert_eq!(live(&world, &second), [(1, 500), (2, 500)]);
    world.check();
}

/// The bank can reinstate a cancelled limit, which then lasts until the next close.
#[test]
fn a_bank_sets_an_ended_limit_again() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    let payee = world.enrol(customer(2), 2);
    for serial in [2, 4] {
        (log.serial, log.total) = (Serial(serial), 0);
        world.submit_one(&log.pay(&payer, &payee, 1).item);
        world.submit_one(&log.close(&payer).item);
        renew(&mut world, &payer, 1_000, true);
        assert_eq!(live(&world, &payer), []);
        let mut set = standing(1_000);
        set.allow(amount(1_000), world.bank.authors()[&payer.key()].undecided_from());
        world
            .handle(Input::Renew { author: payer.key(), standing: set, is_here: true, name: None })
            .unwrap();
        assert_eq!(live(&world, &payer), [(serial + 1, 500), (serial + 2, 500)]);
    }
    world.check();
}

/// A small grant issued while funds were low does not block later renewals.
#[test]
fn a_small_half_is_followed_by_two() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 1_000, 1_000);
    let payee = world.enrol(customer(2), 2);
    let paid = log.pay(&payer, &payee, 490);
    let asked = ask(&mut log, &payer, 2, 0);
    world.submit(&[&paid.item, &asked.item]);
    let look = |world: &mut World| (0..3).for_each(|_| renew(world, &payer, 1_000, false));
    look(&mut world);
    assert_eq!(live(&world, &payer), [(2, 500), (3, 10)]);
    world.tick_at(world.now + DAY);
    world.submit_one(&ask(&mut log, &payer, 3, 0).item);
    look(&mut world);
    assert_eq!(live(&world, &payer), [(3, 10), (4, 200), (5, 200)]);
    world.check();
}

/// Device limits are in a database, and each lookup blocks the bank.
#[test]
fn a_log_full_of_requests_costs_one_look() {
    struct Counting(AtomicU32);
    impl Archive for Counting {
        fn about(&self, _: &Topic, _: u64, _: usize) -> Vec<Event> {
            Vec::new()
        }
        fn refused(&self, _: &PublicKey) -> Amount {
            self.0.fetch_add(1, Ordering::Relaxed);
            amount(1_010)
        }
    }
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    let items = (0..60).map(|more| ask(&mut log, &payer, 2, 1_000 + more).item).collect();
    let archive = Arc::new(Counting(AtomicU32::new(0)));
    let past = EventHistory::new(Arc::clone(&archive) as _);
    let mut bank =
        Bank::restore(network(), Profile::default(), &world.bank.snapshot(), past).unwrap();
    let outputs = bank.handle(world.now, [1; 32], Input::Submit { items }, &keys(BANK)).unwrap();
    let settled = outputs.verdicts.iter().filter(|verdict| settled(verdict)).count();
    assert_eq!((settled, archive.0.load(Ordering::Relaxed)), (10, 1));
}

/// A payee submits each payment before its refusal, with arbitrary batch boundaries.
#[test]
fn a_refused_payment_in_parts_is_available_again_however_it_is_batched() {
    for order in [[0, 1, 2, 3], [0, 2, 1, 3], [1, 0, 3, 2], [1, 3, 0, 2]] {
        for cuts in 0..8 {
            let mut world = World::new();
            let (payer, mut log) = phone(&mut world, 1, 1_000, 1_000);
            let payee = world.enrol(customer(2), 2);
            let first = log.pay(&payer, &payee, 500);
            (log.serial, log.total) = (Serial(2), 0);
            let second = log.pay(&payer, &payee, 300);
            let accepted = log.pay(&payer, &payee, 200);
            let refusals = [&first, &second].map(|it| receipt(&payee, it, RefusedRequest, 0));
            let items = [&first.item, &second.item, &refusals[0], &refusals[1]];
            let mut batch = Vec::new();
            for (place, item) in order.into_iter().enumerate() {
                batch.push(items[item].as_slice());
                if cuts & (1 << place) == 0 {
                    world.submit(&std::mem::take(&mut batch));
                }
            }
            assert_eq!([world.held(1), world.held(2)], [800, 0], "{order:?}, cuts {cuts:03b}");
            assert!(settled(&world.submit_one(&accepted.item)), "it has kept its cover");
            world.check();
        }
    }
}

#[test]
fn a_payment_that_arrives_with_its_refusal_pays_no_debt_of_its_payee() {
    let mut world = World::new();
    let [(creditor, mut earlier), (payer, mut log)] = [1, 2].map(|n| world.payer(n, 100));
    let payee = world.enrol(customer(3), 3);
    let spent = earlier.pay(&creditor, &payee, 100);
    world.submit_one(&spent.item);
    world.operate(OperationKind::Withdraw(customer(3)), 100).unwrap();
    world.submit_one(&receipt(&payee, &spent, RefusedRequest, 0));
    let refused = log.pay(&payer, &payee, 100);
    world.submit(&[&receipt(&payee, &refused, RefusedRequest, 0), &refused.item]);
    assert_eq!([1, 2, 3].map(|n| world.held(n)), [0, 100, 0]);
    world.check();
}

#[test]
fn grants_from_a_clock_a_year_ahead_do_not_hold_up_renewal() {
    let mut world = World::new();
    world.handle(Input::Bulletin).unwrap();
    let right = world.now;
    world.now += 365 * 86_400;
    let (payer, mut log) = phone(&mut world, 1, 5_000, 1_000);
    world.now = right;
    renew(&mut world, &payer, 1_000, true);
    assert_eq!(live(&world, &payer).len(), 4);
    world.submit_one(&ask(&mut log, &payer, 3, 0).item);
    assert_eq!((live(&world, &payer), world.held(1)), (vec![(3, 500), (4, 500)], 4_000));
}

#[test]
fn clock_that_is_behind_renews_nothing() {
    let mut world = World::new();
    world.now += 3 * 86_400;
    world.handle(Input::Bulletin).unwrap();
    let (payer, _) = phone(&mut world, 1, 5_000, 1_000);
    let yesterday = u32::try_from(world.now - 86_400).unwrap();
    assert_eq!(world.bank.renewal(&payer.key(), &standing(1_000), true, yesterday), Renewal::Later);
}
