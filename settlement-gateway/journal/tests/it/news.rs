//! Payee notifications: each outcome is delivered once, and only to its payee.

use crate::laws::{Action, Reached, Run};
use crate::world::*;
use hundi_journal::debt::{Decision, LATE_SECONDS};
use hundi_journal::input::Input;
use hundi_journal::news::{Cursor, NoticeBatch, NoticeDelivery};
use hundi_journal::past;
use hundi_ledger::codec::List;
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::record::sign;
use hundi_ledger::replica::Key;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::collections::BTreeMap;
use std::convert::Infallible;

/// The payee's next notification batch.
fn next(world: &World, payee: &Wallet, cursor: &Cursor) -> NoticeBatch {
    let payee = world.bank.payee(&payee.author).unwrap();
    world.bank.past().news(&network().id(), &payee, cursor)
}

/// Reads all batches, advancing the cursor.
fn hear(world: &World, payee: &Wallet, cursor: &mut Cursor) -> Vec<(Hash, Outcome)> {
    let mut heard = Vec::new();
    loop {
        let news = next(world, payee, cursor);
        heard.extend(news.paid.iter().map(|paid| (paid.id, paid.outcome)));
        *cursor = news.cursor;
        if !news.more {
            return heard;
        }
    }
}

/// Builds a batch's items from the records published so far.
fn tell(world: &World, news: &NoticeBatch) -> NoticeDelivery {
    let mut newest: BTreeMap<Key, Vec<u8>> = BTreeMap::new();
    for record in &world.records {
        newest.insert(Key::of(record), record.encode());
    }
    let record = |key: &Key| Ok::<_, Infallible>(newest.get(key).cloned());
    news.tell(&network().id(), world.now, record).unwrap()
}

fn decoded(told: &NoticeDelivery) -> Vec<Item> {
    told.items.iter().map(|item| Item::decode(&network().id(), item).unwrap()).collect()
}

/// Requests checkpoints for unlisted payments, as a gateway does.
fn name_again(world: &mut World, told: &NoticeDelivery) {
    let (author, after) = (told.unnamed[0].header.header.author.key, world.bank.events());
    let names = world.bank.past().around(&network().id(), &told.unnamed);
    world.handle(Input::NameAgain { author, names, after }).unwrap();
}

#[test]
fn payee_receives_grants_checkpoint_and_entry_once_in_order() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let other = world.enrol(customer(3), 3);
    let mut cursor = Cursor { told: world.bank.events(), ..Cursor::default() };
    let made = log.pay(&payer, &payee, 100);
    assert!(settled(&world.submit_one(&made.item)));
    let news = next(&world, &payee, &cursor);
    let told = tell(&world, &news);
    let items = decoded(&told);
    let [
        Item::Grant(enrolment),
        Item::Grant(grant),
        Item::Checkpoint(checkpoint),
        Item::Entry(entry),
    ] = &items[..]
    else {
        panic!("{items:?}")
    };
    assert_eq!((enrolment.serial, grant.serial), (Serial::ENROLMENT, Serial(1)));
    assert_eq!(checkpoint.outcome(0, &made.id), Some(Outcome::Settled));
    assert_eq!(Item::Entry(entry.clone()).encode(), made.item);
    assert_eq!(hear(&world, &payee, &mut cursor), [(made.id, Outcome::Settled)]);
    world.submit_one(&made.item);
    assert_eq!(hear(&world, &payee, &mut cursor), [], "once");
    for nobody in [&payer, &other] {
        assert_eq!(hear(&world, nobody, &mut Cursor::default()), [], "it concerns only its payee");
    }
    world.check();
}

#[test]
fn notification_omits_entry_that_payee_already_has() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let made = log.pay(&payer, &payee, 100);
    world.submit(&[&made.item, &receipt(&payee, &made, PayeeVerdict::Accepted, 0)]);
    let told = tell(&world, &next(&world, &payee, &Cursor::default()));
    let items = decoded(&told);
    assert!(matches!(&items[..], [Item::Grant(_), Item::Checkpoint(_)]), "{items:?}");
}

#[test]
fn payee_is_notified_of_rejection_with_reason() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let above = log.clone().pay(&payer, &payee, 1_001);
    let late = log.pay(&payer, &payee, 100);
    let mut cursor = Cursor { told: world.bank.events(), ..Cursor::default() };
    world.now = CLAIM_UNTIL + LATE_SECONDS + 1;
    world.submit_one(&late.item);
    world.handle(Input::Note(Decision::Deny.fact(late.id, 1))).unwrap();
    assert_eq!(hear(&world, &payee, &mut cursor), [(late.id, Outcome::RejectedLate)]);
    world.check();
    let mut world = World::new();
    let ((_, _), payee) = (world.payer(1, 1_000), world.enrol(customer(2), 2));
    world.submit_one(&above.item);
    let heard = hear(&world, &payee, &mut Cursor::default());
    assert_eq!(heard, [(above.id, Outcome::RejectedUncovered)]);
    world.check();
}

#[test]
fn payee_is_notified_of_contested_and_final_outcomes() {
    let (mut world, payer, log, payee) = market(1_000);
    let first = world.enrol(customer(3), 3);
    let mut cursor = Cursor { told: world.bank.events(), ..Cursor::default() };
    let (paid, not) = (log.clone().pay(&payer, &first, 900), log.clone().pay(&payer, &payee, 800));
    world.submit(&[&paid.item, &not.item]);
    assert_eq!(hear(&world, &payee, &mut cursor), [(not.id, Outcome::Contested)]);
    assert_eq!(hear(&world, &payee, &mut cursor), []);
    let stored = Cursor::decode(&cursor.encode()).unwrap();
    assert_eq!((stored.open.len(), &stored), (1, &cursor));
    world.tick_at(CLAIM_UNTIL + 30 * DAY);
    assert_eq!(hear(&world, &payee, &mut cursor), [], "the review goes on");
    world.handle(Input::CloseCase { author: payer.key(), denied: vec![] }).unwrap();
    assert_eq!(hear(&world, &payee, &mut cursor), [], "the payer still owes 700");
    world.fund(customer(1), 700);
    assert_eq!(hear(&world, &payee, &mut cursor), [(not.id, Outcome::Settled)]);
    assert_eq!(cursor.encode().len(), 8, "nothing is open any more");
    world.check();
}

#[test]
fn reissued_checkpoint_lists_old_payment_and_neighbouring_entries() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let other = world.enrol(customer(3), 3);
    let made: Vec<Made> =
        (0..200).map(|at| log.pay(&payer, if at % 50 == 7 { &payee } else { &other }, 1)).collect();
    for made in made.chunks(50) {
        world.submit(&made.iter().map(|made| &made.item[..]).collect::<Vec<_>>());
    }
    world.tick_at(CLAIM_UNTIL + 30 * DAY);
    // After the claim period, checkpoints list only recent entries.
    let serial = world.grant(&payer, 10, 0);
    world.submit_one(&Log { serial, total: 0, ..log }.pay(&payer, &other, 1).item);
    let news = next(&world, &payee, &Cursor::default());
    assert_eq!(news.paid.len(), 4);
    let told = tell(&world, &news);
    assert_eq!(
        (told.unnamed.len(), told.cursor.open.len()),
        (3, 3),
        "nothing that it could not explain"
    );
    name_again(&mut world, &told);
    let told = tell(&world, &news);
    assert_eq!(told.unnamed, []);
    let items = decoded(&told);
    let entries = items.iter().filter(|item| matches!(item, Item::Entry(_))).count();
    let [Item::Grant(grant), Item::Checkpoint(checkpoint), ..] = &items[..] else { panic!() };
    assert_eq!((grant.serial, entries, items.len()), (Serial::ENROLMENT, 4, 6));
    for (at, made) in (0..128).zip(&made) {
        assert_eq!(checkpoint.outcome(at, &made.id), Some(Outcome::Settled), "{at}");
    }
    world.check();
}

#[test]
fn occasional_payee_of_busy_payer_receives_every_notification() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let other = world.enrol(customer(3), 3);
    // Spread the payee's payments over more blocks of sequence numbers than one checkpoint can
    // list.
    let made: Vec<Made> =
        (0..900).map(|at| log.pay(&payer, if at % 60 == 7 { &payee } else { &other }, 1)).collect();
    for made in made.chunks(50) {
        world.submit(&made.iter().map(|made| &made.item[..]).collect::<Vec<_>>());
    }
    world.tick_at(CLAIM_UNTIL + 30 * DAY);
    let (mut cursor, mut heard) = (Cursor::default(), 0);
    for _ in 0..9 {
        let told = tell(&world, &next(&world, &payee, &cursor));
        heard += decoded(&told).iter().filter(|item| matches!(item, Item::Entry(_))).count();
        cursor = Cursor::decode(&told.cursor.encode()).unwrap();
        if !told.unnamed.is_empty() {
            name_again(&mut world, &told);
        }
    }
    assert_eq!((heard, cursor.open.len()), (15, 0));
    world.check();
}

#[test]
fn payment_awaiting_checkpoint_does_not_block_other_notifications() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let (second, mut other) = world.payer(3, 1_000);
    let mut cursor = Cursor { told: world.bank.events(), ..Cursor::default() };
    let made = [log.pay(&payer, &payee, 1), other.pay(&second, &payee, 2)];
    world.submit(&[&made[0].item, &made[1].item]);
    let explained =
        |item: &Item| matches!(item, Item::Entry(entry) if entry.header().author == second.author);
    // Simulate a bank that stopped after settling but before signing the first payer's checkpoint.
    let news = next(&world, &payee, &cursor);
    let told = {
        let without = |key: &Key| match key {
            Key::Checkpoint(author) if *author == payer.author => Ok(None),
            key => Ok::<_, Infallible>(
                world.records.iter().rev().find(|it| Key::of(it) == *key).map(Item::encode),
            ),
        };
        news.tell(&network().id(), world.now, without).unwrap()
    };
    assert!(decoded(&told).iter().any(explained) && told.unnamed.len() == 1);
    cursor = Cursor::decode(&told.cursor.encode()).unwrap();
    assert_eq!(hear(&world, &payee, &mut cursor.clone()), [(made[0].id, Outcome::Settled)]);
    let told = tell(&world, &next(&world, &payee, &cursor));
    assert!(told.unnamed.is_empty() && told.cursor.open.is_empty());
    assert!(!decoded(&told).iter().any(explained), "the other one once");
    world.check();
}

/// Checkpoints of older releases listed only the last 64 payments, and the payer may never trigger
/// a new one.
#[test]
fn checkpoint_is_reissued_for_payments_omitted_by_older_release() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let made: Vec<Made> = (0..100).map(|_| log.pay(&payer, &payee, 1)).collect();
    world.submit(&made.iter().map(|made| &made.item[..]).collect::<Vec<_>>());
    let mut earlier = world.checkpoint(&payer).unwrap();
    earlier.names = List::new(earlier.names[36..].to_vec()).unwrap();
    let earlier = sign(&network().id(), earlier, &*world.keys.settle).unwrap().into_inner();
    world.records.push(Item::Checkpoint(earlier));
    let news = next(&world, &payee, &Cursor::default());
    let told = tell(&world, &news);
    assert_eq!(told.unnamed.len(), 36);
    name_again(&mut world, &told);
    assert_eq!(tell(&world, &news).unnamed.len(), 0);
    world.check();
}

#[test]
fn payee_paid_before_enrolment_is_notified_after_enrolling() {
    let mut world = World::new();
    let (payer, mut log) = world.payer(1, 1_000);
    let made = log.pay(&payer, &Wallet::new(BANK, customer(2), 2), 100);
    assert!(settled(&world.submit_one(&made.item)));
    let payee = world.enrol(customer(2), 2);
    assert_eq!(world.held(2), 100);
    let heard = hear(&world, &payee, &mut Cursor::default());
    assert_eq!(heard, [(made.id, Outcome::Settled)]);
    world.check();
}

/// A freeze's reason may be corrected to "lost" later.
#[test]
fn frozen_key_later_reported_lost_gets_no_notifications() {
    let mut world = World::new();
    let payee = world.enrol(customer(2), 2);
    let reasons = [FreezeReason::Decision, FreezeReason::Lost, FreezeReason::Decision];
    let is_told = reasons.map(|reason| {
        world.handle(Input::Freeze { author: payee.key(), reason }).unwrap();
        world.bank.payee(&payee.author).is_some()
    });
    assert_eq!(is_told, [true, false, false]);
    world.check();
}

#[test]
fn halted_bank_sends_no_notifications_until_it_resumes() {
    let mut world = World::new();
    let payee = world.enrol(customer(2), 2);
    let is_told = [Input::Restored { since: world.now }, Input::Resume].map(|input| {
        world.handle(input).unwrap();
        world.bank.payee(&payee.author).is_some()
    });
    assert_eq!(is_told, [false, true]);
}

#[test]
fn lost_or_unenrolled_key_gets_no_notifications() {
    let mut world = World::new();
    let payee = world.enrol(customer(2), 2);
    assert!(world.bank.payee(&payee.author).is_some());
    world.handle(Input::Freeze { author: payee.key(), reason: FreezeReason::Lost }).unwrap();
    assert_eq!(world.bank.payee(&payee.author), None);
    let stranger = Wallet::new(BANK, customer(4), 4);
    assert_eq!(world.bank.payee(&stranger.author), None);
    assert_eq!(world.bank.payee(&Wallet::new(OTHER, customer(2), 2).author), None);
}

#[test]
fn many_payments_are_notified_in_several_batches() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let made: Vec<Made> = (0..300).map(|_| log.pay(&payer, &payee, 1)).collect();
    for made in made.chunks(60) {
        world.submit(&made.iter().map(|made| &made.item[..]).collect::<Vec<_>>());
    }
    let first = next(&world, &payee, &Cursor::default());
    assert!(first.more && first.paid.len() < 200, "{}", first.paid.len());
    let mut cursor = Cursor::default();
    let heard = hear(&world, &payee, &mut cursor);
    let expected: Vec<(Hash, Outcome)> =
        made.iter().map(|made| (made.id, Outcome::Settled)).collect();
    assert_eq!(heard, expected, "each once, oldest first");
    assert_eq!(cursor.told, world.bank.events());
}

/// A simulated phone that receives its notifications on each visit to a gateway.
#[derive(Default)]
struct Phone {
    cursor: Cursor,
    heard: BTreeMap<Hash, Outcome>,
}

impl Phone {
    fn comes_past(&mut self, world: &mut World, payee: &Wallet) {
        while let Some(of) = world.bank.payee(&payee.author) {
            let news = world.bank.past().news(&network().id(), &of, &self.cursor);
            let mut told = tell(world, &news);
            let mut unnamed: BTreeMap<_, Vec<_>> = BTreeMap::new();
            for paid in &told.unnamed {
                unnamed.entry(paid.header.header.author.key).or_default().push(paid.clone());
            }
            let after = world.bank.events();
            for (author, paid) in unnamed {
                let names = world.bank.past().around(&network().id(), &paid);
                world.handle(Input::NameAgain { author, names, after }).unwrap();
            }
            if !told.unnamed.is_empty() {
                told = tell(world, &news);
            }
            assert_eq!(told.unnamed.len(), 0, "there is room for all");
            self.heard.extend(news.paid.iter().map(|paid| (paid.id, paid.outcome)));
            self.cursor = Cursor::decode(&told.cursor.encode()).unwrap();
            if !news.more {
                return;
            }
        }
    }
}

#[test]
#[ignore = "long: random runs, with somebody told after nearly every step"]
fn payees_eventually_learn_every_outcome_in_random_runs() {
    let config =
        Config { cases: 160, max_shrink_iters: 60, failure_persistence: None, ..Config::default() };
    let rng = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    let result = TestRunner::new_with_rng(config, rng).run(
        &prop::collection::vec((any::<Action>(), 0..16usize), 40..140),
        |actions| {
            let (mut run, mut reached) = (Run::new(), Reached::new());
            let wallets = [1, 2, 3, 4].map(|n| Wallet::new(BANK, customer(n), n));
            let mut phones: [Phone; 4] = Default::default();
            for (action, visitor) in actions {
                run.act(action, &mut reached);
                // On half the visits, the phone disconnects before acknowledging the notifications.
                let (visitor, goes) = (visitor / 2, visitor % 2 == 1);
                if let Some(phone) = phones.get_mut(visitor) {
                    let before = phone.cursor.clone();
                    phone.comes_past(&mut run.world, &wallets[visitor]);
                    if goes {
                        phone.cursor = before;
                    }
                }
            }
            run.settle_down(&[], &mut reached);
            let entries = past::entries(&network().id(), &run.world.events);
            for (phone, wallet) in phones.iter_mut().zip(&wallets) {
                phone.comes_past(&mut run.world, wallet);
                if run.world.bank.payee(&wallet.author).is_none() {
                    continue;
                }
                let paid = entries.iter().filter(|(_, entry)| {
                    entry.header.header.author != wallet.author
                        && entry.opened.is_some_and(|opened| opened.payee() == wallet.author)
                });
                for (id, entry) in paid {
                    let (heard, outcome) = (phone.heard.get(id), entry.standing.outcome());
                    // Allow for payments that were returned because the payee itself refused or
                    // forfeited them.
                    let is_its_word = outcome == Some(Outcome::Returned)
                        && heard == Some(&Outcome::Settled)
                        && !entry.receipts.is_empty();
                    prop_assert!(heard == outcome.as_ref() || is_its_word, "{heard:?} {entry:?}");
                }
            }
            Ok(())
        },
    );
    if let Err(error) = result {
        panic!("{error}");
    }
}

/// A truncated cursor fails to decode, so notifications restart from the last 30 days.
#[test]
fn cursor_truncated_mid_field_fails_to_decode() {
    let cursor = Cursor { told: 300, open: [(Hash([7; 32]), 5), (Hash([8; 32]), 9)].into() };
    let bytes = cursor.encode();
    assert_eq!(Cursor::decode(&bytes), Some(cursor));
    let whole = |length: usize| length >= 8 && (length - 8).is_multiple_of(40);
    assert!((0..bytes.len()).all(|at| Cursor::decode(&bytes[..at]).is_some() == whole(at)));
}
