//! Offline limit renewal, including late, lost and duplicate requests.

use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Event;
use hundi_journal::input::{Input, OperationKind};
use hundi_journal::past::{Archive, EventHistory, Topic};
use hundi_journal::renewal::{OfflineAllowance, Penalty, Renewal, RenewalSettings};
use hundi_ledger::body::{GrantRequest, Plaintext};
use hundi_ledger::id::{PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedRequest;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// Returns the offline limit settings of a phone that requests its own renewals.
fn standing(limit: u64) -> RenewalSettings {
    RenewalSettings { limit: amount(limit), asks: true, ..RenewalSettings::default() }
}

/// Sets up a customer with `money`, and a phone with a self-renewing offline `limit`.
fn phone(world: &mut World, n: u8, money: u64, limit: u64) -> (Wallet, Log) {
    let wallet = world.enrol(customer(n), n);
    world.fund(customer(n), money);
    renew(world, &wallet, limit, false);
    (wallet, Log::new(1))
}

fn renew(world: &mut World, wallet: &Wallet, limit: u64, is_here: bool) {
    let standing = standing(limit);
    world.handle(Input::Renew { author: wallet.key(), standing, is_here }).unwrap();
}

/// Returns the serial number and limit of each spendable grant.
fn live(world: &World, wallet: &Wallet) -> Vec<(u16, u64)> {
    let author = &world.bank.authors()[&wallet.key()];
    let now = u32::try_from(world.now).unwrap();
    let live = author.grants.values().filter(|it| {
        it.grant.serial != Serial::ENROLMENT && !it.closed && !it.ended && it.grant.expiry >= now
    });
    live.map(|it| (it.grant.serial.0, it.grant.limit.minor())).collect()
}

/// Signs a grant request under grant `serial`.
pub fn ask(log: &mut Log, wallet: &Wallet, serial: u16, limit: u64) -> Made {
    (log.serial, log.total) = (Serial(serial), 0);
    let body = GrantRequest { serial: Serial(serial + 1), limit: amount(limit) };
    log.write(wallet, Kind::GRANT_REQUEST, 0, Some(&Plaintext::GrantRequest(body)), None, None)
}

/// The owner ends her limit before two small halves reach her phone, and staff then set it again.
#[test]
fn limit_that_is_set_again_is_topped_up_by_any_amount() {
    let mut world = World::new();
    let (payer, mut log) = phone(&mut world, 1, 900, 1_000);
    world.tick_at(world.now + 30 * 86_400);
    renew(&mut world, &payer, 1_000, true);
    log.serial = Serial(2);
    world.submit_one(&log.write(&payer, Kind::CLOSE, 0, None, None, None).item);
    world.fund(customer(1), 5_000);
    assert_eq!(live(&world, &payer), [(3, 400), (4, 400)]);
    let standing = RenewalSettings { since: 1, ..standing(1_000) };
    world.handle(Input::Renew { author: payer.key(), standing, is_here: true }).unwrap();
    assert_eq!(live(&world, &payer), [(3, 400), (4, 400), (5, 200)]);
}

#[test]
fn offline_limit_renews_as_two_rolling_half_size_grants() {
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
fn renewal_request_waits_for_earlier_payments_to_arrive() {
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
fn payment_under_old_grant_settles_after_next_is_spent() {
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
fn device_offline_two_weeks_gets_new_grants_on_reconnecting() {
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

/// A device with no active grant asks for renewal with a request followed directly by a
/// grant-closing entry.
#[test]
fn closing_grant_cancels_limit_unless_preceded_by_renewal_request() {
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
fn low_balance_shrinks_grants_and_is_shared_between_devices() {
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

/// A first-release wallet pays from its newest grant and never requests renewal.
#[test]
#[ignore = "long: months of renewals"]
fn wallet_that_never_requests_renewal_keeps_offline_limit() {
    let mut world = World::new();
    let payer = world.enrol(customer(1), 1);
    let payee = world.enrol(customer(2), 2);
    world.fund(customer(1), 100_000);
    let standing = RenewalSettings { limit: amount(1_000), ..RenewalSettings::default() };
    let look = |world: &mut World, is_here| {
        world.handle(Input::Renew { author: payer.key(), standing, is_here }).unwrap();
    };
    look(&mut world, false);
    let mut log = Log::new(0);
    // While regularly online and making small payments, the phone never runs out of grants or
    // offline funds.
    for _ in 0..30 * 24 {
        world.tick_at(world.now + 3_600);
        look(&mut world, true);
        let newest = live(&world, &payer).pop().expect("it has a limit at any hour").0;
        if log.serial.0 != newest {
            (log.serial, log.total) = (Serial(newest), 0);
        }
        assert!(settled(&world.submit_one(&log.pay(&payer, &payee, 20).item)));
    }
    // Then the phone goes offline: its limit is renewed for a week, after which no funds stay
    // reserved.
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
fn checkpoint_reports_outcome_of_grant_request() {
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
fn raised_limit_or_deposit_adds_grant_beside_active_ones() {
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
fn limit_increase_request_stays_pending_until_approved_or_declined() {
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
fn inactive_device_is_not_polled_for_renewal() {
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
fn overspending_grant_does_not_increase_next_grant() {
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

/// Closing a grant cancels the offline limit, even if the previous entry was an older renewal
/// request.
#[test]
fn owner_can_cancel_offline_limit_right_after_renewal() {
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
fn manually_issued_grant_does_not_stop_automatic_renewal() {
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
fn device_that_missed_grant_can_request_next() {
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
fn inactive_device_does_not_shrink_new_devices_grants() {
    let mut world = World::new();
    let (_, _) = phone(&mut world, 1, 1_000, 1_000);
    world.tick_at(world.now + 12 * DAY);
    let second = Wallet::new(BANK, customer(1), 9);
    world.handle(enrolment(&second)).unwrap();
    renew(&mut world, &second, 1_000, false);
    assert_eq!(live(&world, &second), [(1, 500), (2, 500)]);
    world.check();
}

/// The bank can reinstate a cancelled offline limit, which then lasts until the device cancels it
/// again.
#[test]
fn bank_can_reinstate_cancelled_offline_limit() {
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
        world.handle(Input::Renew { author: payer.key(), standing: set, is_here: true }).unwrap();
        assert_eq!(live(&world, &payer), [(serial + 1, 500), (serial + 2, 500)]);
    }
    world.check();
}

/// A small grant issued while funds were low does not block later renewals.
#[test]
fn undersized_grant_does_not_block_later_renewals() {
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
fn batch_of_grant_requests_needs_one_limit_lookup() {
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
fn refused_split_payment_is_returned_regardless_of_batching() {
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
fn payment_submitted_with_refusal_does_not_repay_payees_debt() {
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
fn future_dated_grants_do_not_block_renewal() {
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
fn closing_future_dated_grants_frees_their_money_for_renewal() {
    let mut world = World::new();
    world.handle(Input::Bulletin).unwrap();
    let right = world.now;
    world.now += 365 * 86_400;
    let (payer, mut log) = phone(&mut world, 1, 1_000, 1_000);
    world.now = right;
    renew(&mut world, &payer, 1_000, true);
    assert_eq!(live(&world, &payer), [(1, 500), (2, 500)], "they hold all the money");
    world.submit_one(&ask(&mut log, &payer, 2, 0).item);
    world.submit_one(&log.close(&payer).item);
    renew(&mut world, &payer, 1_000, true);
    assert_eq!(live(&world, &payer), [(3, 500), (4, 500)]);
}

#[test]
fn renewal_is_deferred_while_clock_is_behind() {
    let mut world = World::new();
    world.now += 3 * 86_400;
    world.handle(Input::Bulletin).unwrap();
    let (payer, _) = phone(&mut world, 1, 5_000, 1_000);
    let yesterday = u32::try_from(world.now - 86_400).unwrap();
    assert_eq!(world.bank.renewal(&payer.key(), &standing(1_000), true, yesterday), Renewal::Later);
}

fn renew_with(world: &mut World, wallet: &Wallet, stretch: OfflineAllowance) {
    let standing = RenewalSettings { stretch, ..standing(1_000) };
    world.handle(Input::Renew { author: wallet.key(), standing, is_here: true }).unwrap();
}

#[test]
fn village_allowance_has_no_penalty_unless_bank_chose_one() {
    let (usual, chosen) = (Penalty::default(), Penalty { percent: 5, floor_percent: 50 });
    for (payments, penalty, terms) in
        [(60, usual, (62, 500)), (60, chosen, (62, 250)), (30, usual, (30, 150))]
    {
        let mut world = World::new();
        world.bank.set_penalty(penalty);
        let payer = world.enrol(customer(1), 1);
        world.fund(customer(1), 5_000);
        let standing =
            RenewalSettings { stretch: OfflineAllowance { payments, days: 10 }, ..standing(1_000) };
        let input = Input::Renew { author: payer.key(), standing, is_here: true };
        assert!(world.bank.handle(world.now, [1; 32], input, &keys(BANK)).is_ok());
        let grant = &world.bank.grant(&payer.key(), Serial(2)).unwrap().grant;
        assert_eq!((grant.unsettled_max, grant.offline_cap(20).minor()), terms);
    }
}

#[test]
fn connected_phone_keeps_both_long_halves() {
    for days in [10, 30] {
        let mut world = World::new();
        let (payer, mut log) = (world.enrol(customer(1), 1), Log::new(1));
        world.fund(customer(1), 5_000);
        let allowance = OfflineAllowance { days, ..OfflineAllowance::VILLAGE };
        renew_with(&mut world, &payer, allowance);
        for serial in 2..70 {
            let newest = &world.bank.grant(&payer.key(), Serial(serial)).unwrap().grant;
            assert_eq!(newest.lifetime_seconds().div_ceil(86_400), u32::from(days));
            world.tick_at(world.now + u64::from(newest.renewal_age_seconds()));
            world.submit_one(&ask(&mut log, &payer, serial, 0).item);
            renew_with(&mut world, &payer, allowance);
            assert_eq!(live(&world, &payer), [(serial, 500), (serial + 1, 500)], "{days} days");
            let ended = world.checkpoint(&payer).unwrap().total(Serial(serial - 1));
            assert_eq!(ended, amount(500), "payees must refuse all earlier grants");
        }
        world.check();
    }
}

#[test]
fn silent_villager_gets_both_halves_only_on_contact() {
    let mut world = World::new();
    let (payer, _) = phone(&mut world, 1, 5_000, 1_000);
    world.tick_at(START + 45 * DAY);
    let settings =
        RenewalSettings { asks: false, stretch: OfflineAllowance::VILLAGE, ..standing(1_000) };
    let due = |is_here| world.bank.renewal(&payer.key(), &settings, is_here, world.now as u32);
    assert_eq!([false, true].map(due), [Renewal::Silent, Renewal::Due(2)]);
}
