//! Checkpoint contents: listed payments and the status of grants.

use crate::world::*;
use hundi_journal::bank::HandleError;
use hundi_journal::grant::IssueGrantError;
use hundi_journal::input::{GrantTerms, Input};
use hundi_journal::limits::NAMED_PER_AUTHOR_MAX;
use hundi_ledger::id::Serial;
use hundi_ledger::limits::{CARRY_WINDOW, GRANTS_PER_AUTHOR_MAX, LIVE_SERIALS_MAX, NAMES_MAX};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Kind;

fn free(log: &mut Log, wallet: &Wallet) -> Made {
    log.write(wallet, Kind::GRANT_REQUEST, 0, None, None, None)
}

#[test]
fn checkpoints_list_payment_until_claim_period_ends() {
    let (mut world, payer, mut log, payee) = market(100);
    let paid = log.pay(&payer, &payee, 10);
    let others: Vec<Made> = (0..100).map(|_| free(&mut log, &payer)).collect();
    world.submit_all(std::slice::from_ref(&paid));
    world.submit_all(&others);
    let checkpoint = world.checkpoint(&payer).unwrap();
    assert!(checkpoint.is_complete());
    assert_eq!(checkpoint.outcome(0, &paid.id), Some(Outcome::Settled));
    assert_eq!(checkpoint.outcome(1, &others[0].id), None, "it moves nothing");
    assert_eq!(checkpoint.names.len(), 65);
    world.tick_at(CLAIM_UNTIL);
    world.fund(customer(1), 10);
    (log.serial, log.total) = (world.grant(&payer, 10, 0), 0);
    world.submit_one(&log.pay(&payer, &payee, 1).item);
    assert_eq!(world.checkpoint(&payer).unwrap().outcome(0, &paid.id), None);
    world.check();
}

#[test]
fn full_checkpoint_throttles_payer_until_claim_period_ends() {
    let (mut world, payer, mut log, payee) = market(1_000);
    world.fund(customer(1), 100);
    let room = NAMES_MAX - CARRY_WINDOW as usize;
    let mut left = room;
    while left > 0 {
        let made: Vec<Made> = (0..left.min(56)).map(|_| log.pay(&payer, &payee, 1)).collect();
        world.submit_all(&made);
        left -= made.len();
    }
    let last = world.checkpoint(&payer).unwrap();
    assert_eq!((last.names.len(), last.carry_to), (room, last.undecided_from() + 63));
    world.submit_all(&[log.pay(&payer, &payee, 1)]);
    let crowded = world.checkpoint(&payer).unwrap();
    assert_eq!((crowded.names.len(), crowded.carry_to), (room + 1, last.carry_to));
    let input =
        || Input::IssueGrant { author: payer.key(), terms: GrantTerms::prefunded(amount(10)) };
    let until = u32::try_from(CLAIM_UNTIL).unwrap();
    let refused = HandleError::IssueGrant(IssueGrantError::Crowded { until });
    assert_eq!(world.handle(input()).unwrap_err(), refused);
    // Every payment that a payee may already have accepted is settled and listed.
    let accepted: Vec<Made> = (0..63).map(|_| log.pay(&payer, &payee, 1)).collect();
    world.submit_all(&accepted);
    let full = world.checkpoint(&payer).unwrap();
    assert!(full.is_complete() && full.names.len() == NAMES_MAX);
    assert_eq!(full.undecided_from(), full.carry_to + 1);
    world.tick_at(CLAIM_UNTIL);
    let told = world.checkpoint(&payer).unwrap();
    assert_eq!(told.carry_to, told.undecided_from() + 63, "told at once: nothing else would");
    world.handle(input()).unwrap();
    world.check();
}

/// A payer that submits its own payments, such as a shop paying suppliers, is never throttled.
#[test]
#[ignore = "long: thousands of payments"]
fn thousands_of_directly_submitted_payments_settle_with_bounded_memory() {
    let (mut world, payer, mut log, payee) = market(2_500);
    for _ in 0..50 {
        let made: Vec<Made> = (0..50).map(|_| log.pay(&payer, &payee, 1)).collect();
        assert!(world.submit_all(&made).iter().all(settled));
    }
    assert_eq!(world.held(2), 2_500);
    let told = world.checkpoint(&payer).unwrap();
    assert!(
        !told.is_complete(),
        "its silence proves nothing against a payment that it has no room for"
    );
    let author = &world.bank.authors()[&payer.key()];
    assert!(author.named.len() <= NAMED_PER_AUTHOR_MAX);
    assert_eq!(author.crowded_until().map(u64::from), Some(CLAIM_UNTIL));
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(world.bank.authors()[&payer.key()].crowded_until(), None);
    let told = world.checkpoint(&payer).unwrap();
    assert!(told.is_complete() && told.carry_to == told.undecided_from() + 63);
    world.check();
}

#[test]
fn checkpoint_reports_closed_or_superseded_grant_as_fully_spent() {
    for closes in [true, false] {
        let (mut world, payer, mut log, payee) = market(100);
        world.fund(customer(1), 50);
        let next = world.grant(&payer, 50, 0);
        world.submit_all(&[log.pay(&payer, &payee, 30)]);
        let total = |world: &World, serial| {
            world.checkpoint(&payer).unwrap().live(serial).unwrap().total.minor()
        };
        assert_eq!(total(&world, Serial(1)), 30);
        let end = if closes {
            log.close(&payer)
        } else {
            (log.serial, log.total) = (next, 0);
            free(&mut log, &payer)
        };
        world.submit_all(&[end]);
        assert_eq!((total(&world, Serial(1)), total(&world, next)), (100, 0));
        world.check();
    }
}

/// A gap in the log before a grant-closing entry may hide a payment that a payee still holds.
#[test]
fn closing_grant_releases_funds_only_after_earlier_entries_arrive() {
    let (mut world, payer, mut log, payee) = market(100);
    let withheld = log.pay(&payer, &payee, 30);
    world.submit_all(&[log.close(&payer)]);
    assert_eq!((world.held(1), world.balance_reserve(&payer, 1)), (0, 100));
    world.submit_all(&[withheld]);
    assert_eq!((world.held(1), world.held(2), world.balance_reserve(&payer, 1)), (70, 30, 0));
    world.check();
}

#[test]
fn superseded_expired_grants_do_not_count_towards_grant_limit() {
    let mut world = World::new();
    let payer = world.enrol(customer(1), 1);
    world.fund(customer(1), 1_000);
    let serials: Vec<Serial> =
        (0..GRANTS_PER_AUTHOR_MAX).map(|_| world.grant(&payer, 10, 0)).collect();
    let issue = |world: &mut World| {
        let (author, terms) = (payer.key(), GrantTerms::prefunded(amount(10)));
        world.handle(Input::IssueGrant { author, terms }).map(drop)
    };
    let too_many = Err(HandleError::IssueGrant(IssueGrantError::TooMany));
    assert_eq!(issue(&mut world), too_many);
    let mut log = Log::new(serials[GRANTS_PER_AUTHOR_MAX - 1].0);
    world.submit_all(&[free(&mut log, &payer)]);
    assert_eq!(issue(&mut world), too_many, "payees accept under all of them for a day");
    world.now += 2 * DAY;
    for _ in 1..GRANTS_PER_AUTHOR_MAX {
        issue(&mut world).unwrap();
    }
    assert_eq!(issue(&mut world), too_many);
    world.submit_all(&[free(&mut log, &payer)]);
    let live = world.checkpoint(&payer).unwrap().live;
    assert_eq!(live.len(), LIVE_SERIALS_MAX);
    let last = *world.bank.authors()[&payer.key()].grants.keys().next_back().unwrap();
    for serial in log.serial.0..=last.0 {
        assert!(live.iter().any(|it| it.serial.0 == serial), "{serial} is in force or not ended");
    }
    world.check();
}
