//! Parallel preprocessing never changes a verdict, even with crafted items or stale state.

use crate::signed::with_torsion;
use crate::world::{self, *};
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Event;
use hundi_journal::input::Input;
use hundi_journal::limits::ITEMS_PER_SUBMISSION_MAX;
use hundi_journal::output::{Outputs, Prerequisite, RejectReason, RetryReason, Verdict};
use hundi_journal::past::{Archive, EventHistory, Topic};
use hundi_journal::prepare::Submission;
use hundi_ledger::id::Signature;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};
use hundi_ledger::seal::SealingSecret;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

const ENTROPY: [u8; 32] = [6; 32];

fn copy(world: &World) -> Bank {
    world::copy(&world.bank, Profile::default())
}

/// Preprocesses `items` against `bank` on `threads` threads, and submits them to a copy of the
/// world's bank.
fn say(world: &World, bank: &Bank, items: &[Vec<u8>], threads: usize) -> (Outputs, Vec<u8>) {
    let submission = prepared(bank, &world.keys, items, threads);
    let mut decides = copy(world);
    let outputs = decides.submit(world.now, ENTROPY, submission, &world.keys);
    (outputs, decides.snapshot())
}

/// Entries of several authors, mixed with every other kind of item.
fn crowd(world: &mut World) -> Vec<Vec<u8>> {
    let mut authors: Vec<(Wallet, Log)> = (1..=5).map(|n| world.payer(n, 10_000)).collect();
    let (stranger, elsewhere) =
        (Wallet::new(BANK, customer(8), 8), Wallet::new(OTHER, customer(9), 9));
    let mut items = Vec::new();
    for round in 0..50 {
        for payer in 0..5 {
            let payee = (payer + 1 + round % 4) % 5;
            let mut log = authors[payer].1.clone();
            let (from, to) = (&authors[payer].0, &authors[payee].0);
            let made = match round % 10 {
                3 => log.pay_unopenable(from, to, 1),
                _ => log.pay(from, to, 1),
            };
            match round % 10 {
                0 => items.push(with_signature(&made, Signature([round as u8; 64]))),
                1 => {
                    let seed = from.secret.to_seed();
                    let crafted = with_torsion(&seed, &made.id.0, payer + 1);
                    items.push(with_signature(&made, crafted));
                }
                2 => items.push(made.item.clone()),
                3 | 4 => items.push(receipt(to, &made, Accepted, 0)),
                5 => {
                    let mut forged = receipt(to, &made, RefusedDeclined, 0);
                    let last = forged.len() - 1;
                    forged[last - 40] ^= 1;
                    items.push(forged);
                }
                6 => items.push(receipt(to, &made, RefusedDeclined, 0)),
                _ => {}
            }
            items.push(made.item);
            authors[payer].1 = log;
        }
    }
    items.push(Log::new(1).pay(&stranger, &authors[0].0, 5).item);
    items.push(Log::new(1).pay(&elsewhere, &authors[0].0, 5).item);
    items.push(Log::new(1).pay(&authors[4].0, &authors[0].0, 9_000).item);
    // Add bank-signed records and a double-spend proof, each genuine and with one signature byte
    // changed.
    let (payer, other) = (&authors[3], &authors[4].0);
    let [one, two] = [1, 2].map(|spend| payer.1.clone().pay(&payer.0, other, spend));
    let frozen = Input::Freeze { author: other.key(), reason: FreezeReason::Lost };
    let mut records = world.handle(frozen).unwrap().records.clone();
    records.extend([BANK, OTHER].map(|bank| Item::Certificate(certificate(bank, 1)).encode()));
    records.push(proof(&one, &two));
    for record in records {
        let mut forged = record.clone();
        *forged.last_mut().unwrap() ^= 1;
        items.extend([record, forged]);
    }
    items.push(vec![99]);
    items.push(items[7].clone());
    items
}

#[test]
fn parallel_preprocessing_does_not_change_verdicts() {
    let mut world = World::new();
    let items = crowd(&mut world);
    let alone = {
        let mut bank = copy(&world);
        let input = Input::Submit { items: items.clone() };
        let outputs = bank.decide(world.now, ENTROPY, input, &world.keys).unwrap();
        (outputs, bank.snapshot())
    };
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for verdict in &alone.0.verdicts {
        let name = match verdict {
            Verdict::Decided { outcome: Outcome::Settled, duplicate: false, .. } => "settled",
            Verdict::Decided { duplicate: true, .. } => "duplicate",
            Verdict::Rejected(RejectReason::Signature) => "forged",
            Verdict::Rejected(RejectReason::Malformed) => "malformed",
            Verdict::Taken { .. } => "receipt",
            Verdict::Later(_) => "later",
            _ => "other",
        };
        *counts.entry(name).or_default() += 1;
    }
    for name in ["settled", "duplicate", "forged", "malformed", "receipt", "later"] {
        assert!(counts.contains_key(name), "{name}: {counts:?}");
    }
    for threads in [1, 2, 3, 7] {
        assert_eq!(say(&world, &copy(&world), &items, threads), alone, "{threads} threads");
    }
    // Preprocess against a bank that lacks the authors and certificates, then against one whose
    // state is stale.
    let empty = Bank::new(network(), BANK, Profile::default()).unwrap();
    assert_eq!(say(&world, &empty, &items, 2), alone);
    let (first, second) = items.split_at(items.len() / 2);
    let before = copy(&world);
    world.handle(Input::Submit { items: first.to_vec() }).unwrap();
    let whole = [second, first].concat();
    let now = say(&world, &copy(&world), &whole, 1);
    assert_eq!(say(&world, &before, &whole, 3), now);
}

#[test]
fn predecoded_items_give_same_outputs_as_raw_bytes() {
    let mut world = World::new();
    let mut items = crowd(&mut world);
    items.retain(|bytes| Item::decode(&network().id(), bytes).is_ok());
    let expected = say(&world, &world.bank, &items, 1);
    let mut submission = Submission::new(&network().id());
    for bytes in &items {
        submission.push(bytes, Item::decode(&network().id(), bytes).unwrap());
    }
    let mut bank = copy(&world);
    let outputs = bank.submit(world.now, ENTROPY, submission, &world.keys);
    assert_eq!((outputs, bank.snapshot()), expected);
}

#[test]
fn draining_events_during_submission_preserves_order_and_outputs() {
    let mut world = World::new();
    let items = crowd(&mut world);
    let expected = say(&world, &world.bank, &items, 1);
    let submission = prepared(&world.bank, &world.keys, &items, 1);
    let (mut bank, mut taken) = (copy(&world), Vec::new());
    let watch = &mut |bank: &Bank, events: &mut Vec<Event>| {
        assert_eq!(events.last().map_or(bank.events(), |event| event.number), bank.events());
        if events.len() >= 10 {
            taken.append(events);
        }
    };
    let outputs = bank.submit_watched(world.now, ENTROPY, submission, &world.keys, watch);
    assert!(taken.len() >= 100, "{}", taken.len());
    taken.extend(outputs.events);
    assert_eq!((Outputs { events: taken, ..outputs }, bank.snapshot()), expected);
}

#[test]
fn items_beyond_submission_limit_are_deferred() {
    let mut world = World::new();
    let (payer, mut log) = world.payer(1, 100);
    let made = log.pay(&payer, &payer, 1);
    let mut submission =
        Submission::decode(&network().id(), &vec![vec![99]; ITEMS_PER_SUBMISSION_MAX - 1]);
    assert!(!submission.is_full());
    let item = Item::decode(&network().id(), &made.item).unwrap();
    submission.push(&made.item, item.clone());
    assert!(submission.is_full());
    submission.push(&made.item, item);
    let verdicts = world.bank.submit(world.now, ENTROPY, submission, &world.keys).verdicts;
    let last = verdicts.len() - 1;
    assert_eq!(last, ITEMS_PER_SUBMISSION_MAX);
    assert!(settled(&verdicts[last - 1]));
    assert_eq!(verdicts[last], Verdict::Later(RetryReason::Capacity { proof: None }));
}

#[test]
fn batch_verification_rejects_only_forged_item() {
    let mut world = World::new();
    let (payer, mut log) = world.payer(1, 10_000);
    let (other, mut other_log) = world.payer(2, 10_000);
    let mut items: Vec<Vec<u8>> = (0..200)
        .flat_map(|_| [log.pay(&payer, &other, 1).item, other_log.pay(&other, &payer, 1).item])
        .collect();
    items[170][100] ^= 1;
    for threads in [1, 2] {
        let (outputs, _) = say(&world, &world.bank, &items, threads);
        for (at, verdict) in outputs.verdicts.iter().enumerate() {
            match at {
                170 => assert_eq!(*verdict, Verdict::Rejected(RejectReason::Signature)),
                _ => assert!(settled(verdict), "{at}: {verdict:?}"),
            }
        }
    }
}

/// The number of items that each worker would have to prepare.
fn due(bank: &Bank, submissions: &mut [&mut Submission], threads: usize) -> Vec<usize> {
    bank.divide(submissions, threads).iter().map(|part| part.len()).collect()
}

#[test]
fn recorded_and_duplicate_items_skip_signature_verification() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let made: Vec<Made> = (0..70).map(|_| log.pay(&payer, &payee, 1)).collect();
    let accepted = receipt(&payee, &made[0], Accepted, 0);
    let items: Vec<Vec<u8>> = made.iter().map(|it| it.item.clone()).chain([accepted]).collect();
    let decode = |items: &[Vec<u8>]| Submission::decode(&network().id(), items);
    let twice = [&items[..], &items[..70]].concat();
    let (mut first, mut second) = (decode(&twice), decode(&items[..70]));
    let counts = due(&world.bank, &mut [&mut first, &mut second], 8);
    assert_eq!(counts, [16, 16, 16, 16, 7], "once each, in parts that are worth it");
    world.handle(Input::Submit { items: items.clone() }).unwrap();
    assert_eq!(due(&world.bank, &mut [&mut decode(&twice)], 2), []);
    // Prepared items are not prepared again.
    let (new, mut before) = (log.pay(&payer, &payee, 1).item, copy(&world));
    let mut submission = prepared(&before, &world.keys, &[new.clone(), new], 1);
    assert_eq!(due(&before, &mut [&mut submission], 1), []);
    let verdicts = before.submit(world.now, ENTROPY, submission, &world.keys).verdicts;
    assert_eq!(outcome_of(&verdicts[0]), Some((Outcome::Settled, false, false)));
    assert_eq!(outcome_of(&verdicts[1]), Some((Outcome::Settled, true, false)));
}

/// An in-memory archive that counts its queries.
struct Counted(Vec<Event>, AtomicUsize);

impl Archive for Counted {
    fn about(&self, topic: &Topic, before: u64, max: usize) -> Vec<Event> {
        self.1.fetch_add(1, Ordering::Relaxed);
        let about = self.0.iter().rev().filter(|event| event.number < before);
        about.filter(|event| event.is_about(&network().id(), topic)).take(max).cloned().collect()
    }
}

/// Archive queries are costly: it may be a remote database, and other gateways wait while this one
/// settles.
#[test]
fn archive_is_queried_once_per_duplicated_entry() {
    let (mut world, payer, mut log, payee) = market(1_000);
    let made: Vec<Made> = (0..20).map(|_| log.pay(&payer, &payee, 1)).collect();
    let once: Vec<Vec<u8>> = made.iter().map(|made| made.item.clone()).collect();
    world.handle(Input::Submit { items: once.clone() }).unwrap();
    let archive = Arc::new(Counted(world.events.clone(), AtomicUsize::new(0)));
    let asked = || archive.1.swap(0, Ordering::Relaxed);
    let (snapshot, past) = (world.bank.snapshot(), EventHistory::new(archive.clone()));
    let mut bank = Bank::restore(network(), Profile::default(), &snapshot, past).unwrap();
    let items = [&once[..], &once, &once].concat();
    let submission = prepared(&bank, &world.keys, &items, 2);
    assert_eq!(asked(), 20);
    // The verdict must still reflect events recorded after preprocessing.
    let refusal =
        Submission::decode(&network().id(), &[receipt(&payee, &made[7], RefusedDeclined, 0)]);
    let refused = bank.submit(world.now, ENTROPY, refusal, &world.keys);
    assert!(matches!(refused.verdicts[0], Verdict::Taken { duplicate: false, .. }));
    assert_eq!(asked(), 2, "the entry, and its refunds from the account");
    let verdicts = bank.submit(world.now, ENTROPY, submission, &world.keys).verdicts;
    assert_eq!(asked(), 0, "whoever decides need not ask again");
    for (at, verdict) in verdicts.iter().enumerate() {
        let outcome = if at % 20 == 7 { Outcome::Returned } else { Outcome::Settled };
        assert_eq!(outcome_of(verdict), Some((outcome, true, false)), "{at}");
    }
    // Submit the same items without preprocessing.
    let submission = Submission::decode(&network().id(), &items);
    assert_eq!(bank.submit(world.now, ENTROPY, submission, &world.keys).verdicts, verdicts);
    assert_eq!(asked(), 20);
}

/// A body decrypted with keys that differ from the current state's is decrypted again.
#[test]
fn decryption_with_stale_keys_is_not_reused() {
    let (mut world, payer, mut log, payee) = market(100);
    let items = [log.pay(&payer, &payee, 10).item];
    // Create a second bank, in which the same author has a different encryption key.
    let mut other = World::new();
    other.handle(Input::OpenCustomer { customer: customer(1) }).unwrap();
    let sealing = SealingSecret::from_bytes(&[77; 32]);
    other.handle(enrolment(&Wallet { sealing, ..Wallet::new(BANK, customer(1), 1) })).unwrap();
    other.fund(customer(1), 100);
    other.grant(&payer, 100, 0);

    let submit = |world: &World, prepared_for: &Bank| {
        let submission = prepared(prepared_for, &world.keys, &items, 1);
        let mut bank = copy(world);
        let outputs = bank.submit(world.now, ENTROPY, submission, &world.keys);
        (outputs.verdicts[0].clone(), bank.agreements())
    };
    let (verdict, agreements) = submit(&world, &world.bank);
    assert!(settled(&verdict) && agreements == 0, "the reading spares the bank its own");
    let (verdict, agreements) = submit(&world, &other.bank);
    assert!(settled(&verdict) && agreements == 1, "{verdict:?}");
    let (verdict, _) = submit(&other, &world.bank);
    assert!(
        matches!(verdict, Verdict::Held { wants: Prerequisite::Disclosure, .. }),
        "{verdict:?}"
    );

    // A decryption made with a key that the bank has since removed is not reused either.
    let submission = prepared(&world.bank, &world.keys, &items, 1);
    world.keys.sealing.clear();
    let outputs = copy(&world).submit(world.now, ENTROPY, submission, &world.keys);
    let held = matches!(outputs.verdicts[0], Verdict::Held { wants: Prerequisite::Disclosure, .. });
    assert!(held, "{:?}", outputs.verdicts);
}
