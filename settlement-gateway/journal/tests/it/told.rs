//! Re-settlement after a restore: payments that checkpoints or clearings show as settled go to
//! their original payees, however late they are resubmitted.

mod refunds;

use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::account_refund::Request;
use hundi_journal::audit::{Finding, audit};
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::debt::{Decision, HoldReason};
use hundi_journal::event::{Change, Event};
use hundi_journal::input::{Input, Keys, Operation, OperationKind, part_of};
use hundi_journal::output::{RetryReason, Verdict};
use hundi_journal::rebuild::Missing;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::record::Record;
use hundi_ledger::id::Serial;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;

/// A bank restored from a backup, with its later events.
struct Restored {
    bank: Bank,
    keys: Keys,
    calls: u8,
    /// The records signed since the restore.
    records: Vec<Vec<u8>>,
    events: Vec<Event>,
}

impl Restored {
    /// Takes a backup of the world's bank.
    fn of(world: &World) -> Self {
        let bank = copy(&world.bank, Profile::default());
        let events = world.events.clone();
        Self { bank, keys: keys(BANK), calls: 0, records: Vec::new(), events }
    }

    fn handle(&mut self, now: u64, input: Input) -> Vec<Verdict> {
        self.calls += 1;
        let outputs = self.bank.handle(now, [self.calls; 32], input, &self.keys).unwrap();
        let (snapshot, past) = (self.bank.snapshot(), self.bank.past().clone());
        self.bank = Bank::restore(network(), Profile::default(), &snapshot, past).unwrap();
        self.records.extend(outputs.records);
        self.events.extend(outputs.events);
        outputs.verdicts
    }

    fn submit(&mut self, now: u64, items: &[&[u8]]) -> Vec<Verdict> {
        let items = items.iter().map(|item| item.to_vec()).collect();
        self.handle(now, Input::Submit { items })
    }

    /// Submits the payer's latest checkpoint from `newer`, and resumes.
    fn meet(&mut self, newer: &World, payer: &Wallet) {
        let newest = newest_checkpoint(newer, payer);
        assert_eq!(self.submit(START, &[&newest]), [Verdict::Later(RetryReason::Stopped)]);
        self.handle(START, Input::Resume);
    }

    fn held<const N: usize>(&self, customers: [u8; N]) -> [u64; N] {
        customers.map(|n| self.bank.books().held(Account::Customer(customer(n)), inr()).minor())
    }

    fn outcome(&self, made: &Made) -> Option<Outcome> {
        self.bank.entry(&made.id)?.standing.outcome()
    }
}

fn newest_checkpoint(world: &World, payer: &Wallet) -> Vec<u8> {
    let of_payer = |item: &&Item| matches!(item, Item::Checkpoint(it) if it.author == payer.author);
    world.records.iter().rev().find(of_payer).unwrap().encode()
}

/// Sets up a payer with a grant of `limit`, an honest payee, an accomplice, and a backup of the
/// bank.
fn village(limit: u64) -> (World, Wallet, Log, [Wallet; 2], Restored) {
    let mut world = World::new();
    let (payer, log) = world.payer(1, limit);
    let payees = [2, 3].map(|n| world.enrol(customer(n), n));
    let restored = Restored::of(&world);
    (world, payer, log, payees, restored)
}

/// Entries 0 and 2 were settled. Entry 1 was withheld, and the recovered checkpoint shows no
/// outcome for it.
#[test]
fn withheld_late_payment_leaves_the_earmarked_funds_after_restore() {
    let (mut world, payer, mut log, [payee, accomplice], mut restored) = village(100);
    let made = [&payee, &accomplice, &payee].map(|payee| log.pay(&payer, payee, 30));
    assert!(world.submit(&[&made[0].item, &made[2].item]).iter().all(settled));
    restored.meet(&world, &payer);
    restored.handle(CLAIM_UNTIL, Input::Tick);
    restored.submit(CLAIM_UNTIL, &[&made[1].item]);
    assert_eq!(restored.held([1, 2, 3]), [10, 0, 30], "it is paid from the account");
    let others = restored.submit(CLAIM_UNTIL + 1, &[&made[0].item, &made[2].item]);
    assert!(others.iter().all(settled));
    assert_eq!(restored.held([1, 2, 3]), [10, 60, 30]);
}

/// After a restore, a conflicting payment can use only funds that are not earmarked, and is
/// otherwise a debt. The previously settled payment is still paid.
#[test]
fn conflicting_payment_cannot_take_funds_settled_before_restore() {
    for (now, sum, got) in
        [(START, 40, 0), (START, 10, 10), (CLAIM_UNTIL, 10, 10), (CLAIM_UNTIL, 40, 10)]
    {
        let (mut world, payer, log, [payee, accomplice], mut restored) = village(100);
        let honest = log.clone().pay(&payer, &payee, 90);
        let kept_back = log.clone().pay(&payer, &accomplice, sum);
        world.submit_one(&honest.item);
        restored.meet(&world, &payer);
        restored.handle(now, Input::Tick);
        restored.submit(now, &[&kept_back.item]);
        assert!(restored.submit(now, &[&honest.item]).iter().all(settled));
        restored.handle(CLAIM_UNTIL + 8 * DAY, Input::Tick);
        assert_eq!(restored.held([2, 3]), [90, got], "{sum}");
        assert_eq!(restored.bank.unpaid_entry(&kept_back.id).is_some(), got < sum, "{sum}");
    }
}

/// A copied key must not empty the account because the proof is among the lost entries.
#[test]
fn payment_that_contradicts_a_lost_one_waits_for_staff() {
    let (mut world, payer, log, [payee, accomplice], _) = village(100);
    world.fund(customer(1), 500);
    let mut restored = Restored::of(&world);
    let [honest, copied] = [&payee, &accomplice].map(|to| log.clone().pay(&payer, to, 100));
    world.submit_one(&honest.item);
    restored.meet(&world, &payer);
    restored.submit(START, &[&copied.item]);
    let held = restored.bank.unpaid_entry(&copied.id).unwrap().held;
    assert_eq!((held, restored.held([3])), (Some(HoldReason::DoubleSpend), [0]));
    restored.handle(START, Input::Note(Decision::Charge.fact(copied.id, 1)));
    restored.submit(START, &[&honest.item]);
    assert_eq!(restored.held([1, 2, 3]), [400, 100, 100]);
    assert_eq!(audit(network().id(), BANK, &restored.events).findings, []);
}

/// A payment lost in a restore is resubmitted, with its payee's refusal in the same batch or a
/// later one.
#[test]
fn refused_payment_resubmitted_after_restore_returns_to_payer() {
    for together in [true, false] {
        let (mut world, payer, mut log, [payee, _], mut restored) = village(100);
        let made = log.pay(&payer, &payee, 30);
        let refusal = receipt(&payee, &made, RefusedDeclined, 0);
        world.submit_one(&made.item);
        restored.meet(&world, &payer);
        if together {
            restored.submit(START, &[&made.item, &refusal]);
        } else {
            restored.submit(START, &[&made.item]);
            restored.submit(START, &[&refusal]);
        }
        assert_eq!(restored.outcome(&made), Some(Outcome::Returned));
        restored.handle(CLAIM_UNTIL, Input::Tick);
        assert_eq!(restored.held([1, 2]), [100, 0]);
    }
}

/// A checkpoint lists at most 512 payments. Older entries count as settled if hash-linked to it.
#[test]
#[ignore = "long: hundreds of payments that newer books had settled"]
fn unlisted_old_payment_resettles_once_hash_linked_to_checkpoint() {
    for in_time in [true, false] {
        let (mut world, payer, mut log, [payee, accomplice], mut restored) = village(620);
        let kept_back = log.clone().pay(&payer, &accomplice, 20);
        let made: Vec<Made> = (0..600).map(|_| log.pay(&payer, &payee, 1)).collect();
        let items: Vec<&[u8]> = made.iter().map(|made| &made.item[..]).collect();
        assert!(world.submit(&items).iter().all(settled));
        restored.meet(&world, &payer);
        let now = if in_time { START + 1 } else { CLAIM_UNTIL };
        restored.handle(now, Input::Tick);
        let unknown = Verdict::Later(RetryReason::EntryUnknown);
        assert_eq!(restored.submit(now, &[&kept_back.item]), std::slice::from_ref(&unknown));
        assert_eq!(restored.submit(now, &items[..10]), vec![unknown.clone(); 10]);
        assert!(restored.submit(now, &items).iter().all(settled));
        assert_eq!(restored.bank.grant(&payer.key(), Serial(1)).unwrap().missing, amount(0));
        restored.submit(now, &[&kept_back.item]);
        restored.handle(CLAIM_UNTIL + 8 * DAY, Input::Tick);
        // No funds are set aside before the conflict, so a timely payment gets the remainder.
        let left = if in_time { 20 } else { 0 };
        assert_eq!(restored.held([2, 3]), [600, left], "in time: {in_time}");
    }
}

/// A withheld conflicting entry closes the grant before any payment. Funds for settled entries stay
/// reserved.
#[test]
fn withheld_grant_closure_cannot_release_funds_settled_before_restore() {
    let (mut world, payer, log, [payee, _], mut restored) = village(100);
    let close = log.clone().write(&payer, Kind::CLOSE, 0, None, None, None);
    let honest = log.clone().pay(&payer, &payee, 90);
    world.submit_one(&honest.item);
    restored.meet(&world, &payer);
    restored.submit(START, &[&close.item]);
    assert_eq!(restored.held([1]), [10]);
    assert!(restored.submit(START, &[&honest.item]).iter().all(settled));
    assert_eq!(restored.held([1, 2]), [10, 90]);
}

/// The double spend is detected before the payee resubmits the settled entry.
#[test]
fn double_spend_cannot_take_funds_settled_before_restore() {
    let (mut world, payer, log, [payee, accomplice], mut restored) = village(100);
    let honest = log.clone().pay(&payer, &payee, 90);
    world.submit_one(&honest.item);
    restored.meet(&world, &payer);
    let branches = [40, 50].map(|sum| log.clone().pay(&payer, &accomplice, sum));
    for made in &branches {
        restored.submit(START, &[&made.item]);
    }
    assert!(restored.bank.authors()[&payer.key()].proof.is_some());
    assert!(restored.submit(START, &[&honest.item]).iter().all(settled));
    assert_eq!(restored.held([2, 3]), [90, 0]);
}

/// The refusal was recorded only in the lost part of the journal.
#[test]
fn payment_returned_before_restore_is_returned_again() {
    let (mut world, payer, log, [payee, _], mut restored) = village(100);
    let made = log.clone().pay(&payer, &payee, 30);
    world.submit_one(&made.item);
    world.submit_one(&receipt(&payee, &made, RefusedDeclined, 0));
    assert_eq!((world.outcome(&made), world.held(1)), (Some(Outcome::Returned), 30));
    restored.meet(&world, &payer);
    restored.submit(START, &[&made.item]);
    assert_eq!(
        (restored.outcome(&made), restored.held([1, 2])),
        (Some(Outcome::Returned), [30, 0])
    );
}

/// The refund is resubmitted first, and the shop then refuses the payment. The bank may or may not
/// have recovered the payer's checkpoint too.
#[test]
fn refund_resettled_before_its_original_counts_against_it() {
    for is_payer_recovered in [true, false] {
        let mut world = World::new();
        let ((shop, mut shop_log), (friend, mut log)) = (world.payer(1, 100), world.payer(2, 100));
        let mut restored = Restored::of(&world);
        let original = log.pay(&friend, &shop, 30);
        let refund = shop_log.refund(&shop, &friend, original.id, 10, true);
        assert!(world.submit(&[&original.item, &refund.item]).iter().all(settled));
        if is_payer_recovered {
            restored.submit(START, &[&newest_checkpoint(&world, &friend)]);
        }
        restored.meet(&world, &shop);
        assert!(restored.submit(START, &[&refund.item]).iter().all(settled));
        assert_eq!(restored.held([1, 2]), [0, 10]);
        assert!(restored.submit(START, &[&original.item]).iter().all(settled));
        if is_payer_recovered {
            assert_eq!(restored.bank.entry(&original.id).unwrap().refunds.total().minor(), 10);
        }
        restored.submit(START, &[&receipt(&shop, &original, RefusedDeclined, 0)]);
        assert_eq!(restored.held([1, 2]), [10, 30]);
        assert_eq!(audit(network().id(), BANK, &restored.events).findings, []);
    }
}

/// Only the shop's checkpoint is recovered, so the payment settles as a new one.
#[test]
fn refund_resettled_before_its_original_limits_later_refunds() {
    for now in [START, CLAIM_UNTIL] {
        let mut world = World::new();
        let ((shop, mut shop_log), (friend, mut log)) = (world.payer(1, 100), world.payer(2, 100));
        let mut restored = Restored::of(&world);
        let original = log.pay(&friend, &shop, 30);
        let [first, excess, rest] =
            [10, 21, 20].map(|sum| shop_log.refund(&shop, &friend, original.id, sum, true));
        assert!(world.submit(&[&original.item, &first.item]).iter().all(settled));
        restored.meet(&world, &shop);
        for (now, made) in [(START, &first), (START, &original), (now, &excess), (now, &rest)] {
            restored.submit(now, &[&made.item]);
        }
        let outcomes = [&excess, &rest].map(|it| restored.outcome(it));
        assert_eq!(outcomes, [Outcome::RejectedRefund, Outcome::Settled].map(Some), "{now}");
    }
}

/// The shop refuses the payment before its refund is resubmitted. It signed both and pays both, and
/// the audit passes.
#[test]
fn refund_resettles_after_restore_even_if_original_was_refused() {
    let mut world = World::new();
    let ((shop, mut shop_log), (friend, mut log)) = (world.payer(1, 100), world.payer(2, 100));
    let original = log.pay(&friend, &shop, 30);
    world.submit_one(&original.item);
    let mut restored = Restored::of(&world);
    let refund = shop_log.refund(&shop, &friend, original.id, 30, true);
    assert!(settled(&world.submit_one(&refund.item)));
    restored.meet(&world, &shop);
    restored.submit(START, &[&receipt(&shop, &original, RefusedDeclined, 0)]);
    assert_eq!(restored.outcome(&original), Some(Outcome::Returned));
    assert!(restored.submit(START, &[&refund.item]).iter().all(settled));
    assert_eq!(restored.held([1, 2]), [0, 60]);
    let found = |events: &[Event]| audit(network().id(), BANK, events).findings;
    assert_eq!(found(&restored.events), []);
    // Without the recovered checkpoint, the auditor reports an excess refund.
    for event in &mut restored.events {
        if matches!(event.change, Change::FaultFound { .. } | Change::TakenOver { .. }) {
            event.change = Change::Operated;
        }
    }
    assert!(
        matches!(found(&restored.events)[..], [Finding::OverReturned(_, id)] if id == original.id)
    );
}

/// The signed refund returns by submission or in a rebuild. The whole journal is then lost again.
#[test]
fn lost_refund_pays_only_what_an_account_refund_has_left() {
    for (signed, from_account, is_submitted) in
        [(30, 30, true), (20, 20, true), (10, 20, true), (30, 30, false), (20, 20, false)]
    {
        let mut world = World::new();
        let ((shop, mut shop_log), (friend, mut log)) = (world.payer(1, 100), world.payer(2, 100));
        let sale = log.pay(&friend, &shop, 30);
        world.submit_one(&sale.item);
        let mut restored = Restored::of(&world);
        let refund = shop_log.refund(&shop, &friend, sale.id, signed, true);
        assert!(settled(&world.submit_one(&refund.item)));
        let (key, amount) = ([1; 16], Some(amount(from_account)));
        let request = Request { key, reference: part_of(&key, 0), entry: sale.id, amount };
        restored.handle(START, Input::RefundSale(request));

        let mut items = Vec::from_iter(world.records.iter().map(|it| it.encode()));
        items.extend([sale.item.clone(), refund.item.clone()]);
        let rebuild = |bank: &mut Bank, exported: &[Event]| {
            let posted = exported.iter().flat_map(|event| &event.transactions);
            let operations = posted.filter_map(Operation::of).collect();
            let accounts = Accounts { operations, ..Accounts::of(&world.bank) };
            let records = Vec::from_iter(exported.iter().filter_map(Record::of));
            let rebuilt =
                bank.rebuild_with(START, [77; 32], &items, (&accounts, &records), &keys(BANK));
            assert!(!rebuilt.missing.iter().any(|it| matches!(it, Missing::Operation(_))));
            rebuilt.outputs.events
        };
        // The shop's reserve has paid the signed refund, and its account only the rest of the sale.
        let check = |it: &Restored| {
            assert_eq!(
                (it.held([1, 2]), it.outcome(&refund)),
                ([signed, 30], Some(Outcome::Settled))
            );
            assert_eq!(audit(network().id(), BANK, &it.events).findings, []);
        };
        if is_submitted {
            restored.meet(&world, &shop);
            restored.submit(START, &[&refund.item]);
        } else {
            let events = rebuild(&mut restored.bank, &restored.events);
            restored.events.extend(events);
        }
        check(&restored);

        restored.bank = Bank::new(network(), BANK, Profile::default()).unwrap();
        restored.events = rebuild(&mut restored.bank, &restored.events);
        check(&restored);

        restored.submit(START, &[&receipt(&friend, &refund, RefusedDeclined, 0)]);
        assert_eq!(restored.held([2]), [from_account], "a refusal returns only the rest");
        assert_eq!(audit(network().id(), BANK, &restored.events).findings, []);
    }
}

/// The original payment arrived after the backup. The refund settles although the original is never
/// resubmitted.
#[test]
fn refund_pending_in_backup_settles_from_recovered_checkpoint() {
    let mut world = World::new();
    let ((shop, mut shop_log), (friend, mut log)) = (world.payer(1, 100), world.payer(2, 100));
    let original = log.pay(&friend, &shop, 30);
    let refund = shop_log.refund(&shop, &friend, original.id, 30, true);
    world.submit_one(&refund.item);
    let mut restored = Restored::of(&world);
    world.submit_one(&original.item);
    assert_eq!(world.outcome(&refund), Some(Outcome::Settled));
    restored.meet(&world, &shop);
    assert_eq!(restored.outcome(&refund), Some(Outcome::Settled));
    restored.handle(CLAIM_UNTIL + 8 * DAY, Input::Tick);
    assert_eq!(restored.held([1, 2]), [70, 130]);
}

/// One backup is restored twice. Checkpoints from the second lost journal give the settled total,
/// but only those from the first list the entry.
#[test]
fn payment_settled_before_two_restores_is_still_paid() {
    // Vary the order of the checkpoint ids, and whether only the newest is recovered.
    for sum in 11..19 {
        let (mut world, payer, mut log, [payee, _], mut second) = village(100);
        let mut third = Restored::of(&world);
        let made = [sum, 5].map(|sum| log.pay(&payer, &payee, sum));
        assert!(world.submit(&[&made[0].item, &made[1].item]).iter().all(settled));
        second.meet(&world, &payer);
        let met = [newest_checkpoint(&world, &payer), second.records.pop().unwrap()];
        let met = if sum % 2 == 0 { &met[..] } else { &met[1..] };
        third.submit(START, &met.iter().map(|it| &it[..]).collect::<Vec<_>>());
        third.handle(START, Input::Resume);
        let now = if sum < 15 { START } else { CLAIM_UNTIL };
        third.handle(now, Input::Tick);
        third.submit(now, &[&made[0].item, &made[1].item]);
        third.handle(CLAIM_UNTIL, Input::Tick);
        assert_eq!(third.held([1, 2]), [95 - sum, 5 + sum]);
    }
}

/// The payment was settled beyond a gap, so the second journal's checkpoint cannot identify it.
#[test]
fn second_restore_keeps_no_money_for_an_unidentifiable_payment() {
    let (mut world, payer, mut log, [payee, _], mut second) = village(100);
    let mut third = Restored::of(&world);
    let made = [5, 10, 60].map(|sum| log.pay(&payer, &payee, sum));
    assert!(world.submit(&[&made[0].item, &made[2].item]).iter().all(settled));
    second.meet(&world, &payer);
    third.submit(START, &[&second.records.pop().unwrap()]);
    third.handle(START, Input::Resume);
    let kept = third.bank.grant(&payer.key(), Serial(1)).unwrap().missing;
    third.submit(START, &made.each_ref().map(|it| &it.item[..]));
    assert_eq!(made.each_ref().map(|it| third.outcome(it)), [Some(Outcome::Settled); 3]);
    assert_eq!(kept, amount(5));
    third.handle(CLAIM_UNTIL, Input::Tick);
    assert_eq!(third.held([1, 2]), [25, 75]);
}

/// Snapshots of older releases lack recovered checkpoints, so the events must be replayed.
#[test]
fn snapshot_lacking_recovered_checkpoints_is_rejected() {
    let (mut world, payer, mut log, [payee, _], mut restored) = village(100);
    let before = restored.bank.snapshot();
    let made = log.pay(&payer, &payee, 30);
    world.submit_one(&made.item);
    restored.meet(&world, &payer);
    let (whole, past) = (restored.bank.snapshot(), restored.bank.past().clone());
    let began = [&[1, 1, 0, 0, 0][..], &payer.key().0].concat();
    let places = |bytes: &[u8]| bytes.windows(began.len()).filter(|it| *it == began).count();
    let at = whole.windows(began.len()).rposition(|bytes| bytes == began).unwrap();
    let restore = |bytes: &[u8]| Bank::restore(network(), Profile::default(), bytes, past.clone());
    assert!(restore(&whole).is_some() && restore(&whole[..at]).is_none());
    restored.submit(START, &[&made.item]);
    let found = restored.bank.snapshot();
    assert!(restore(&found).is_some() && places(&found) < places(&whole), "nothing is missing");
    assert!(restore(&before).is_some());
}

/// A cleared payment stays owed to the other bank, even if resubmitted late or with a refusal.
#[test]
fn cleared_payment_stays_owed_to_other_bank_after_restore() {
    let (mut world, payer, mut log, _, mut restored) = village(100);
    let payee = Wallet::new(OTHER, customer(9), 9);
    let made = log.pay(&payer, &payee, 30);
    world.submit_one(&made.item);
    let given = world.handle(Input::GiveClearings { to: OTHER }).unwrap();
    let record = given.events.iter().find_map(|event| match &event.change {
        Change::ClearingGiven { record } => Some(record.clone()),
        _ => None,
    });
    let certificates = [1, 2].map(|number| certificate(BANK, number).encode()).into();
    restored.meet(&world, &payer);
    restored.handle(START, Input::TakeClearing { record: record.unwrap(), certificates });
    restored.handle(CLAIM_UNTIL, Input::Tick);
    let refusal = receipt(&payee, &made, RefusedDeclined, 0);
    restored.submit(CLAIM_UNTIL, &[&made.item, &refusal]);
    assert_eq!(restored.outcome(&made), Some(Outcome::Settled));
    assert_eq!(restored.bank.books().balance(Account::DueTo(OTHER), inr()), 30);
}

#[test]
fn payment_that_staff_paid_out_is_not_also_a_debt() {
    let (mut world, payer, mut log, [payee, _], mut restored) = village(100);
    let made = log.pay(&payer, &payee, 30);
    world.submit_one(&made.item);
    restored.meet(&world, &payer);
    restored.handle(CLAIM_UNTIL, Input::Tick);
    let kind = OperationKind::PayOut { author: payer.key(), serial: Serial(1), to: customer(2) };
    let pay_out = Operation { kind, currency: inr(), amount: amount(30), reference: [9; 16] };
    restored.handle(CLAIM_UNTIL, Input::Operate(pay_out));
    restored.submit(CLAIM_UNTIL, &[&made.item]);
    assert_eq!(restored.held([1, 2]), [70, 30]);
}

/// A pay-out names no sale, so only staff know whether it was for this one.
#[test]
fn late_sale_waits_for_staff_if_its_payee_was_paid_out_under_its_grant() {
    for (decision, held) in [(Decision::Deny, [70, 30]), (Decision::Charge, [40, 60])] {
        let (mut world, payer, mut log, [payee, _], mut restored) = village(100);
        let [lost, late] = [30, 30].map(|sum| log.pay(&payer, &payee, sum));
        world.submit_one(&lost.item);
        restored.meet(&world, &payer);
        restored.handle(CLAIM_UNTIL, Input::Tick);
        let kind =
            OperationKind::PayOut { author: payer.key(), serial: Serial(1), to: customer(2) };
        let pay_out = Operation { kind, currency: inr(), amount: amount(30), reference: [9; 16] };
        restored.handle(CLAIM_UNTIL, Input::Operate(pay_out));
        restored.submit(CLAIM_UNTIL, &[&late.item]);
        let reason = restored.bank.unpaid_entry(&late.id).and_then(|it| it.held);
        assert_eq!((reason, restored.held([1, 2])), (Some(HoldReason::PaidOut), [70, 30]));
        restored.handle(CLAIM_UNTIL, Input::Note(decision.fact(late.id, 1)));
        assert_eq!(restored.held([1, 2]), held);
        assert_eq!(audit(network().id(), BANK, &restored.events).findings, []);
    }
}

#[test]
fn sale_is_paid_if_a_second_restore_loses_its_pay_out() {
    let (mut world, payer, mut log, [payee, _], mut restored) = village(100);
    let (backup, made) = (world.events.clone(), log.pay(&payer, &payee, 30));
    world.submit_one(&made.item);
    restored.meet(&world, &payer);
    restored.handle(CLAIM_UNTIL, Input::Tick);
    let kind = OperationKind::PayOut { author: payer.key(), serial: Serial(1), to: customer(2) };
    let pay_out = Operation { kind, currency: inr(), amount: amount(30), reference: [9; 16] };
    restored.handle(CLAIM_UNTIL, Input::Operate(pay_out.clone()));
    restored.submit(CLAIM_UNTIL, &[&made.item]);
    let records = Vec::from_iter(restored.events.iter().filter_map(Record::of));

    // Without the payer's checkpoint, these books know of no lost sale, and refuse the pay-out.
    let mut again = Restored::of(&World::of(&backup, START));
    let accounts = Accounts { operations: vec![pay_out], ..Accounts::of(&again.bank) };
    let rebuilt = again.bank.rebuild_with(START, [7; 32], &[], (&accounts, &records), &again.keys);
    assert!(rebuilt.missing.contains(&Missing::Operation([9; 16])));
    again.events.extend(rebuilt.outputs.events);
    again.submit(START, &[&made.item]);
    assert_eq!(again.held([2]), [30]);
    assert_eq!(audit(network().id(), BANK, &again.events).findings, []);
}

#[test]
fn lost_sale_is_paid_once_by_staff_and_cover_in_either_order() {
    for is_claim_first in [false, true] {
        let (mut world, payer, mut log, [shop, _], _) = village(100);
        world.operate(OperationKind::Provision, 500).unwrap();
        world.cover(&shop, 400, 100).unwrap();
        let (backup, made) = (world.events.clone(), log.pay(&payer, &shop, 30));
        world.submit_one(&made.item);
        let mut restored = World::of(&backup, START);
        restored.submit_one(&newest_checkpoint(&world, &payer));
        restored.handle(Input::Resume).unwrap();
        restored.tick_at(CLAIM_UNTIL + DAY);
        let pay_out =
            OperationKind::PayOut { author: payer.key(), serial: Serial(1), to: customer(2) };
        for is_claim in [is_claim_first, !is_claim_first] {
            // The second may be refused.
            if is_claim {
                _ = restored.claim(&shop, &made);
            } else {
                _ = restored.operate(pay_out, 30);
            }
            assert_eq!(
                [restored.held(1), restored.held(2)],
                [70, 30],
                "{is_claim_first} {is_claim}"
            );
        }
        restored.check();
    }
}

#[test]
fn late_payment_lost_in_a_restore_settles_again() {
    let (mut world, payer, mut log, [payee, _], _) = village(100);
    world.tick_at(CLAIM_UNTIL);
    let (mut restored, made) = (Restored::of(&world), log.pay(&payer, &payee, 30));
    world.submit_one(&made.item);
    restored.meet(&world, &payer);
    restored.submit(CLAIM_UNTIL + 20 * DAY, &[&made.item, &made.item]);
    assert_eq!(restored.held([1, 2]), [70, 30]);
}

#[test]
fn payer_pays_a_lost_sale_whose_reserve_was_released_before_the_bank_knew() {
    let (mut world, payer, mut log, [payee, _], mut restored) = village(100);
    let made = log.pay(&payer, &payee, 30);
    world.submit_one(&made.item);
    restored.handle(CLAIM_UNTIL + 20 * DAY, Input::Tick);
    assert_eq!(restored.held([1, 2]), [100, 0]);
    restored.meet(&world, &payer);
    restored.submit(CLAIM_UNTIL + 20 * DAY, &[&made.item]);
    assert_eq!(restored.held([1, 2]), [70, 30]);
}

#[test]
fn sale_of_a_forgotten_shop_is_held_and_not_returned() {
    let (mut world, payer, mut log, [payee, _], mut restored) = village(100);
    let shop = world.enrol(customer(4), 4);
    let made = [&payee, &shop].map(|payee| log.pay(&payer, payee, 30));
    world.submit_one(&made[0].item);
    restored.meet(&world, &payer);
    restored.submit(START, &[&made[0].item, &made[1].item]);
    for days in 0..20 {
        restored.handle(CLAIM_UNTIL + days * DAY, Input::Tick);
    }
    let held = restored.bank.books().held(Account::Suspense(shop.author), inr());
    assert_eq!((restored.held([1, 2]), held.minor()), ([40, 30], 30));
}

#[test]
fn payer_pays_a_lost_sale_under_a_grant_that_the_restored_bank_has_closed() {
    let (mut world, payer, mut log, [payee, _], mut restored) = village(100);
    let made = [30, 20].map(|amount| log.pay(&payer, &payee, amount));
    world.submit(&[&made[0].item, &made[1].item]);
    // The newest checkpoint no longer lists the first grant.
    world.tick_at(CLAIM_UNTIL + 20 * DAY);
    (log.serial, log.total) = (world.grant(&payer, 1, 0), 0);
    world.submit_one(&log.pay(&payer, &payee, 1).item);
    restored.meet(&world, &payer);
    for made in &made {
        restored.submit(START, &[&made.item]);
    }
    assert_eq!(restored.held([1, 2]), [50, 50]);
}
