//! Disaster recovery: a rebuild restores every balance, reports missing data, and never reuses a
//! record's version number.

use crate::laws::{Action, Reached, Run};
use crate::shuffle::runner;
use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::audit;
use hundi_journal::bank::{Bank, HandleError, Profile};
use hundi_journal::event::Event;
use hundi_journal::grant::EnrolError;
use hundi_journal::input::{GrantTerms, Input, Operation, OperationKind};
use hundi_journal::limits::UNSEEN_CHECKPOINTS;
use hundi_journal::operation::OperateError;
use hundi_journal::output::{RetryReason, Verdict};
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::rebuild::{Missing, Rebuilt};
use hundi_journal::state::Source;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::money::Currency;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

/// A small bank whose journal will be lost, and all items that other nodes hold.
struct Little {
    world: World,
    kept: Vec<Vec<u8>>,
    accounts: Accounts,
    /// Entries by name.
    made: BTreeMap<&'static str, Made>,
    asha: Wallet,
    asha_log: Log,
    stall: Wallet,
    /// The event count after each submission.
    moments: Vec<usize>,
}

impl Little {
    /// All items except the named entries.
    fn without(&self, names: &[&str]) -> Vec<Vec<u8>> {
        let gone: Vec<&Vec<u8>> = names.iter().map(|name| &self.made[name].item).collect();
        self.kept.iter().filter(|item| !gone.contains(item)).cloned().collect()
    }

    /// Returns the payer `asha`'s highest checkpoint number and the highest heartbeat (bulletin)
    /// number in `items`.
    fn newest(&self, items: &[Vec<u8>]) -> (u32, u32) {
        let (mut checkpoint, mut bulletin) = (0, 0);
        for item in items {
            match Item::decode(&network().id(), item).unwrap() {
                Item::Checkpoint(it) if it.author == self.asha.author => {
                    checkpoint = checkpoint.max(it.number);
                }
                Item::Bulletin(it) => bulletin = bulletin.max(it.epoch),
                _ => {}
            }
        }
        (checkpoint, bulletin)
    }
}

type Balances = BTreeMap<(Account, Currency), i128>;

fn balances(bank: &Bank) -> Balances {
    let rows = bank.books().trial_balance().filter(|row| row.balance != 0);
    rows.map(|row| ((row.account, row.currency), row.balance)).collect()
}

/// The account data that a core banking system would supply.
fn accounts(world: &World) -> Accounts {
    let posted = world.events.iter().flat_map(|event| &event.transactions);
    let operations = posted.filter_map(Operation::of).collect();
    Accounts { operations, ..Accounts::of(&world.bank) }
}

/// Builds a scenario with payments, refunds, refusals, a closed grant, a double spend and a lost
/// phone, under active, ended and credit-funded grants.
fn little() -> Little {
    let mut world = World::new();
    let mut made: BTreeMap<&'static str, Made> = BTreeMap::new();
    let (mut kept, mut moments) = (Vec::new(), Vec::new());
    let (asha, mut asha_log) = world.payer(1, 500);
    let (stall, mut stall_log) = world.payer(2, 50);
    let (cheat, mut cheat_log) = world.payer(3, 100);
    let lent = world.enrol(customer(4), 4);
    let terms = GrantTerms { source: Source::Credit, ..GrantTerms::prefunded(amount(80)) };
    let mut lent_log = Log::new(world.issue(&lent, terms).0);
    let stranger = Wallet::new(OTHER, customer(9), 9);
    let mut hand_in = |world: &mut World, items: &[&[u8]]| {
        kept.extend(items.iter().map(|item| item.to_vec()));
        world.submit(items);
        moments.push(world.events.len());
    };
    // Payments under grants that will end: settled, refused before and after posting, and decrypted
    // by a receipt.
    let tea = asha_log.pay(&asha, &stall, 40);
    hand_in(&mut world, &[&tea.item, &receipt(&stall, &tea, Accepted, 0)]);
    let refused = asha_log.pay(&asha, &stall, 30);
    hand_in(&mut world, &[&receipt(&stall, &refused, RefusedDeclined, 0), &refused.item]);
    let sealed = asha_log.pay_unopenable(&asha, &stall, 25);
    hand_in(&mut world, &[&sealed.item]);
    hand_in(&mut world, &[&receipt(&stall, &sealed, Accepted, 0)]);
    let abroad = asha_log.pay(&asha, &stranger, 11);
    hand_in(&mut world, &[&abroad.item]);
    // Fund a grant from received payments rather than from a deposit.
    world.operate(OperationKind::Withdraw(customer(2)), 5).unwrap();
    let second = world.grant(&stall, 60, 0);
    let close = stall_log.close(&stall);
    hand_in(&mut world, &[&close.item]);
    (stall_log.serial, stall_log.total) = (second, 0);
    // One refund from the balance and one from the grant.
    let back = stall_log.refund(&stall, &asha, tea.id, 10, false);
    let spent = stall_log.refund(&stall, &asha, sealed.id, 25, true);
    hand_in(&mut world, &[&back.item, &spent.item]);
    world.tick_at(CLAIM_UNTIL);
    world.fund(customer(1), 100);
    let serial = world.grant(&asha, 400, 0);
    (asha_log.serial, asha_log.total) = (serial, 0);
    for name in ["rice", "oil", "salt", "soap"] {
        let entry = asha_log.pay(&asha, &stall, 17);
        hand_in(&mut world, &[&entry.item]);
        made.insert(name, entry);
    }
    let posted = asha_log.pay(&asha, &stall, 3);
    hand_in(&mut world, &[&posted.item]);
    hand_in(&mut world, &[&receipt(&stall, &posted, RefusedDeclined, 0)]);
    let loan = lent_log.pay(&lent, &stall, 33);
    hand_in(&mut world, &[&loan.item]);
    // A double spend under a grant that is still active.
    world.fund(customer(3), 100);
    let serial = world.grant(&cheat, 100, 0);
    (cheat_log.serial, cheat_log.total) = (serial, 0);
    let honest = cheat_log.pay(&cheat, &stall, 30);
    let mut branch = cheat_log.clone();
    let one = cheat_log.pay(&cheat, &stall, 50);
    let other = branch.pay(&cheat, &asha, 45);
    hand_in(&mut world, &[&honest.item]);
    hand_in(&mut world, &[&one.item]);
    hand_in(&mut world, &[&other.item]);
    assert_eq!(world.outcome(&other), Some(Outcome::Contested));
    made.extend([("one", one), ("other", other), ("tea", tea), ("sealed", sealed)]);
    let reason = FreezeReason::Lost;
    world.handle(Input::Freeze { author: lent.key(), reason }).unwrap();
    world.handle(Input::Bulletin).unwrap();
    world.check();
    kept.extend(world.records.iter().map(Item::encode));
    let accounts = accounts(&world);
    Little { world, kept, accounts, made, asha, asha_log, stall, moments }
}

/// Rebuilds a bank from an empty journal.
fn rebuild(kept: &[Vec<u8>], accounts: &Accounts, now: u64) -> (Bank, Rebuilt) {
    catch_up(&[], kept, accounts, now)
}

/// Rebuilds a bank on top of the backup `copy`.
fn catch_up(copy: &[Event], kept: &[Vec<u8>], accounts: &Accounts, now: u64) -> (Bank, Rebuilt) {
    let (mut bank, mut events) = (replay(copy), copy.to_vec());
    for number in [1, 2] {
        let record = certificate(BANK, number).encode();
        let input = Input::InstallCertificate { record };
        events.extend(bank.decide(now, [1; 32], input, &keys(BANK)).unwrap().events);
    }
    let rebuilt = bank.rebuild(now, [2; 32], kept, accounts, &keys(BANK));
    events.extend(rebuilt.outputs.events.iter().cloned());
    let report = audit::audit(network().id(), BANK, &events);
    assert_eq!(report.findings, []);
    assert_eq!(report.head, bank.journal_head());
    assert_eq!(replay(&events).snapshot(), bank.snapshot(), "the events are all there is to it");
    (bank, rebuilt)
}

/// Runs an input that must succeed, and returns the signed records.
fn handle(bank: &mut Bank, now: u64, input: Input) -> Vec<Vec<u8>> {
    bank.handle(now, [4; 32], input, &keys(BANK)).unwrap().records
}

/// Advances the bank's time to `until`.
fn wait(bank: &mut Bank, now: u64, until: u64) {
    bulletins(now, until).for_each(|now| drop(handle(bank, now, Input::Bulletin)));
    handle(bank, until, Input::Tick);
}

fn submit(bank: &mut Bank, now: u64, items: &[Vec<u8>]) -> Vec<Verdict> {
    let input = Input::Submit { items: items.to_vec() };
    bank.handle(now, [3; 32], input, &keys(BANK)).unwrap().verdicts
}

fn differences(a: &Balances, b: &Balances) -> BTreeMap<String, i128> {
    let keys: BTreeSet<_> = a.keys().chain(b.keys()).collect();
    let change = |key| b.get(key).unwrap_or(&0) - a.get(key).unwrap_or(&0);
    let rows = keys.into_iter().map(|key| (key.0.label(), change(key)));
    rows.filter(|(_, change)| *change != 0).collect()
}

#[test]
fn rebuild_restores_every_balance_and_outcome() {
    let little = little();
    let (bank, rebuilt) = rebuild(&little.kept, &little.accounts, little.world.now + 100);
    assert_eq!(rebuilt.missing, BTreeSet::new());
    let lost = balances(&little.world.bank);
    assert_eq!(differences(&lost, &balances(&bank)), BTreeMap::new());
    for (name, made) in &little.made {
        let (was, is) = (little.world.bank.entry(&made.id), bank.entry(&made.id));
        assert_eq!(was.unwrap().standing, is.unwrap().standing, "{name}");
    }
    for (key, author) in little.world.bank.authors() {
        let held = &bank.authors()[key];
        assert_eq!(held.frontier(), author.frontier());
        assert_eq!((held.freeze, held.customer), (author.freeze, author.customer));
    }
}

#[test]
fn rebuild_from_backup_of_any_age_restores_balances() {
    let little = little();
    let lost = balances(&little.world.bank);
    for moment in &little.moments {
        let copy = &little.world.events[..*moment];
        let now = little.world.now;
        let (bank, rebuilt) = catch_up(copy, &little.kept, &little.accounts, now);
        assert_eq!(rebuilt.missing, BTreeSet::new(), "from event {moment}");
        let differences = differences(&lost, &balances(&bank));
        assert_eq!(differences, BTreeMap::new(), "from event {moment}");
    }
}

/// The balances, with reserves that are past their deadline counted to their sources. A pending
/// entry keeps its amount there for a week, and a rebuild cannot tell whether it came in time.
fn once_released(bank: &Bank) -> Balances {
    let mut balances = balances(bank);
    for author in bank.authors().values() {
        for it in author.grants.values().filter(|it| it.claims_ended && !it.ended) {
            let reserve = Account::Reserve(it.grant.author, it.grant.serial);
            let retained = balances.remove(&(reserve, author.currency)).unwrap_or(0);
            let source = match it.source {
                Source::Prefunded => Account::Customer(author.customer),
                Source::Credit => Account::CreditCommitted,
            };
            *balances.entry((source, author.currency)).or_default() += retained;
        }
    }
    balances
}

/// The run's balances, less its returns of payments to unenrolled keys that `rebuilt` holds for staff:
/// it may have lost their owners.
fn unreturned(run: &Run, rebuilt: &Bank) -> Balances {
    let (bank, mut balances) = (&run.world.bank, balances(&run.world.bank));
    let id = |item: Vec<u8>| Item::decode(&network().id(), &item).unwrap().id();
    for id in BTreeSet::from_iter(run.handed_in().into_iter().map(id)) {
        let Some((was, is)) = bank.entry(&id).zip(rebuilt.entry(&id)) else { continue };
        let outcomes = [&was, &is].map(|it| it.standing.outcome());
        if outcomes == [Outcome::Returned, Outcome::Settled].map(Some)
            && let Some(payee) = was.opened.map(|it| it.payee())
            && !bank.authors().contains_key(&payee.key)
        {
            let payer = &bank.authors()[&was.header.header.author.key];
            let (paid, key) = (i128::from(was.paid.minor()), |it| (it, payer.currency));
            *balances.entry(key(Account::Suspense(payee))).or_default() += paid;
            let source = match payer.grants[&was.claim.serial].source {
                Source::Prefunded => Account::Customer(payer.customer),
                Source::Credit => Account::CustomerLoan(payer.customer),
            };
            *balances.entry(key(source)).or_default() -= paid;
        }
    }
    balances
}

/// Rebuilds the journal after random honest activity, and compares the balances.
#[test]
#[ignore = "long: hundreds of random books"]
fn rebuild_restores_balances_after_random_activity() {
    let result = runner(100).run(&prop::collection::vec(any::<Action>(), 20..120), |actions| {
        let (mut run, mut reached) = (Run::new(), Reached::new());
        // Exclude double spends and related actions.
        for action in actions.into_iter().filter(|action| !matches!(action.0 % 16, 3 | 4 | 14)) {
            run.act(action, &mut reached);
        }
        run.world.handle(Input::Bulletin).unwrap();
        let mut kept = run.handed_in();
        kept.extend(run.world.records.iter().map(Item::encode));
        let (mut bank, rebuilt) = rebuild(&kept, &accounts(&run.world), run.world.now);
        prop_assert_eq!(rebuilt.missing, BTreeSet::new());
        let at_once = differences(&once_released(&run.world.bank), &once_released(&bank));
        prop_assert_eq!(at_once, BTreeMap::new());
        let (now, later) = (run.world.now, run.world.now + 16 * DAY);
        run.world.tick_at(later);
        wait(&mut bank, now, later);
        let differences = differences(&unreturned(&run, &bank), &balances(&bank));
        prop_assert_eq!(differences, BTreeMap::new(), "later");
        Ok(())
    });
    if let Err(error) = result {
        panic!("{error}");
    }
}

#[test]
fn unrecovered_entries_are_reported_and_their_funds_stay_reserved() {
    let little = little();
    let (asha, now) = (little.asha.author, little.world.now);
    let kept = little.without(&["oil", "salt"]);
    let (mut bank, rebuilt) = rebuild(&kept, &little.accounts, now);
    let serial = Serial(2);
    let missing = [Missing::Entries(asha, 5, 6), Missing::Settled(asha, serial, amount(34))];
    assert_eq!(rebuilt.missing, BTreeSet::from(missing));
    // Only the payer's reserve and the payee's balance differ from the lost journal.
    let lost = balances(&little.world.bank);
    let reserve = Account::Reserve(asha, serial).label();
    let payee = Account::Customer(customer(2)).label();
    let expected = BTreeMap::from([(reserve.clone(), 34), (payee.clone(), -34)]);
    assert_eq!(differences(&lost, &balances(&bank)), expected);
    let (held, was) = (&bank.authors()[&asha.key], &little.world.bank.authors()[&asha.key]);
    assert_eq!(held.frontier(), was.frontier(), "what is decided stays decided");
    // The funds stay reserved, and a recovered entry is paid however late it arrives.
    let late = now + 30 * DAY;
    wait(&mut bank, now, late);
    assert_eq!(bank.books().balance(Account::Reserve(asha, serial), inr()), 34);
    let found: Vec<_> = ["salt", "oil"].map(|name| little.made[name].item.clone()).into();
    assert!(submit(&mut bank, late, &found).iter().all(settled));
    assert_eq!(bank.books().balance(Account::Reserve(asha, serial), inr()), 0);
    let mut never_lost = little.world.bank.clone();
    wait(&mut never_lost, now, late);
    assert_eq!(differences(&balances(&never_lost), &balances(&bank)), BTreeMap::new());
    // An entry that was never settled is late, and so is paid from the account.
    let mut log = little.asha_log.clone();
    let next = log.pay(&little.asha, &little.stall, 17).item;
    let before = balances(&bank);
    assert!(submit(&mut bank, late, &[next]).iter().all(settled));
    let payer = Account::Customer(customer(1)).label();
    assert_eq!(differences(&before, &balances(&bank)), BTreeMap::from([(payer, -17), (payee, 17)]));
}

#[test]
fn rebuild_reports_missing_grant_receipt_or_account_data() {
    let little = little();
    let (asha, now, id) = (little.asha.author, little.world.now, network().id());
    let is = |item: &[u8], wanted: &dyn Fn(&Item) -> bool| {
        Item::decode(&id, item).is_ok_and(|item| wanted(&item))
    };
    let grant = |item: &Item| matches!(item, Item::Grant(it) if it.author == asha && it.serial == Serial(2));
    let kept: Vec<_> = little.kept.iter().filter(|item| !is(item, &grant)).cloned().collect();
    let (_, rebuilt) = rebuild(&kept, &little.accounts, now);
    assert!(rebuilt.missing.contains(&Missing::Grant(asha, Serial(2))), "{:?}", rebuilt.missing);
    let receipts = |item: &Item| matches!(item, Item::Receipt(_));
    let kept: Vec<_> = little.kept.iter().filter(|item| !is(item, &receipts)).cloned().collect();
    let (_, rebuilt) = rebuild(&kept, &little.accounts, now);
    let sealed = Missing::Receipt(asha, little.made["sealed"].id);
    assert!(rebuilt.missing.contains(&sealed), "{:?}", rebuilt.missing);
    // Without account data, each device gets a placeholder account with inferred deposits.
    let (bank, rebuilt) = rebuild(&little.kept, &Accounts::default(), now);
    assert!(rebuilt.missing.iter().all(|it| matches!(it, Missing::PaidIn(..))));
    assert!(!rebuilt.missing.is_empty());
    let reserves = |bank: &Bank| -> Balances {
        let all = balances(bank).into_iter();
        all.filter(|((account, _), _)| matches!(account, Account::Reserve(..))).collect()
    };
    assert_eq!(reserves(&bank), reserves(&little.world.bank));
    assert!(bank.books().sums().values().all(|sum| *sum == 0));
}

#[test]
fn rebuilt_bank_never_reuses_record_version_numbers() {
    let little = little();
    let (asha, now) = (little.asha.author, little.world.now);
    let (mut bank, rebuilt) = rebuild(&little.kept, &little.accounts, now);
    let newest = little.newest(&little.kept);
    let mut signed = bank.sign_checkpoints(now, [5; 32], &keys(BANK)).records;
    signed.extend(handle(&mut bank, now, Input::Bulletin));
    let next = little.newest(&signed);
    assert!(next.0 > newest.0 && next.1 > newest.1, "{next:?} after {newest:?}");
    let known = |item: &Vec<u8>| little.kept.contains(item);
    assert!(rebuilt.outputs.records.iter().all(known), "rebuilding signs nothing");
    let fund = OperationKind::Fund(customer(1));
    let operation =
        Operation { kind: fund, currency: inr(), amount: amount(10), reference: [77; 16] };
    handle(&mut bank, now, Input::Operate(operation));
    let terms = GrantTerms::prefunded(amount(10));
    handle(&mut bank, now, Input::IssueGrant { author: asha.key, terms });
    let serial = *bank.authors()[&asha.key].grants.keys().next_back().unwrap();
    assert!(serial > Serial(3), "there is room for a grant that nobody has shown");
    // The rebuilt bank recognises every record that it signed, so none of them halts it.
    let verdicts = submit(&mut bank, now, &little.kept);
    let stopped = |verdict: &Verdict| matches!(verdict, Verdict::Later(RetryReason::Stopped));
    assert!(!verdicts.iter().any(stopped) && bank.fault().is_none());
}

/// The payer has discarded settled entries and payees use the latest checkpoint, so moving the
/// log's settled position backwards would block the payer permanently.
#[test]
fn restored_bank_never_rewinds_settled_log_position() {
    let (mut world, payer, mut log, payee) = market(1_000);
    world.submit_one(&log.pay(&payer, &payee, 10).item);
    let old = world.events.clone();
    for _ in 0..100 {
        world.submit_one(&log.pay(&payer, &payee, 1).item);
    }
    let newest = world.checkpoint(&payer).unwrap();
    let mut bank = replay(&old);
    let record = world.records.iter().rev().find(|it| matches!(it, Item::Checkpoint(_))).unwrap();
    let met = submit(&mut bank, world.now, &[record.encode()]);
    assert_eq!(met, [Verdict::Later(RetryReason::Stopped)]);
    let resumed = handle(&mut bank, world.now, Input::Resume);
    let told = resumed.iter().map(|it| Item::decode(&network().id(), it).unwrap());
    let told = told.filter_map(|it| match it {
        Item::Checkpoint(it) => Some(it),
        _ => None,
    });
    let told: Vec<_> = told.collect();
    assert_eq!(told.len(), 1);
    assert_eq!(told[0].number, newest.number + UNSEEN_CHECKPOINTS + 1);
    assert_eq!(told[0].frontier, newest.frontier);
    assert_eq!(told[0].live, newest.live, "what was settled is not taken back");
    assert!(told[0].carry_to >= newest.carry_to);
    let next = log.pay(&payer, &payee, 5).item;
    assert!(settled(&submit(&mut bank, world.now, &[next])[0]));
    let AuthorId { key, .. } = payer.author;
    assert_eq!(bank.authors()[&key].frontier().unwrap().sequence, 101);
    assert_eq!(bank.grant(&key, Serial(1)).unwrap().missing, amount(100));
    // After the claim period, an operator can pay out the missing amount, but no more.
    let pay_out = |minor: u64, reference| {
        let kind = OperationKind::PayOut { author: key, serial: Serial(1), to: customer(2) };
        Input::Operate(Operation { kind, currency: inr(), amount: amount(minor), reference })
    };
    let mut operate = |now, input| bank.handle(now, [1; 32], input, &keys(BANK)).map(drop);
    let early = operate(world.now, pay_out(60, [1; 16]));
    assert_eq!(early, Err(OperateError::NotMissing.into()));
    let mut now = world.now;
    for next in bulletins(world.now, CLAIM_UNTIL + DAY) {
        now = next;
        operate(now, Input::Bulletin).unwrap();
        operate(now, Input::Tick).unwrap();
    }
    operate(now, pay_out(60, [2; 16])).unwrap();
    assert!(matches!(
        operate(now, pay_out(41, [3; 16])),
        Err(HandleError::Operate(OperateError::Funds(Account::Reserve(..))))
    ));
    operate(now, pay_out(40, [4; 16])).unwrap();
    assert_eq!(bank.books().held(Account::Customer(customer(2)), inr()), amount(115));
}

/// Enrolling the same key again would sign a second, conflicting enrolment grant.
#[test]
fn key_enrolled_in_lost_journal_cannot_enrol_again() {
    let mut world = World::new();
    let known = world.enrol(customer(1), 1);
    let mut bank = replay(&world.events);
    let lost = world.enrol(known.customer, 2);
    let grant = world.records.last().unwrap().clone();
    assert!(matches!(&grant, Item::Grant(it) if it.author == lost.author));
    let met = submit(&mut bank, world.now, &[grant.encode()]);
    assert_eq!(met, [Verdict::Later(RetryReason::Stopped)]);
    handle(&mut bank, world.now, Input::Resume);
    let (snapshot, past) = (bank.snapshot(), bank.past().clone());
    let mut bank = Bank::restore(network(), Profile::default(), &snapshot, past).unwrap();
    let enrol = |bank: &mut Bank, wallet: &Wallet| {
        bank.decide(world.now + 1_000, [5; 32], enrolment(wallet), &keys(BANK)).map(|_| ())
    };
    assert_eq!(enrol(&mut bank, &lost), Err(EnrolError::Lost.into()));
    assert_eq!(enrol(&mut bank, &Wallet::new(BANK, known.customer, 3)), Ok(()));
    // Recovering the device's grant restores its enrolment.
    let rebuilt =
        bank.rebuild(world.now, [2; 32], &[grant.encode()], &Accounts::default(), &keys(BANK));
    assert_eq!(rebuilt.missing, BTreeSet::new());
    assert_eq!(bank.grant(&lost.key(), Serial::ENROLMENT).unwrap().id, grant.id());
    assert_eq!(enrol(&mut bank, &lost), Err(EnrolError::Known.into()));
}

/// None of the records signed after the backup has been recovered.
#[test]
fn restored_bank_skips_record_numbers_possibly_used_since_backup() {
    let (mut world, payer, mut log, payee) = market(1_000);
    world.submit_one(&log.pay(&payer, &payee, 10).item);
    let mut bank = replay(&world.events);
    let next = log.clone().pay(&payer, &payee, 1).item;
    // One hour passes after the backup: up to 3,600 checkpoints at one per second.
    world.now += 3_600;
    for _ in 0..50 {
        world.submit_one(&log.pay(&payer, &payee, 1).item);
        world.handle(Input::Bulletin).unwrap();
    }
    world.fund(customer(1), 10);
    let serial = world.grant(&payer, 10, 0);
    let lost = world.checkpoint(&payer).unwrap();
    let newest = |records: &[Vec<u8>]| {
        let records = records.iter().map(|it| Item::decode(&network().id(), it).unwrap());
        records.fold((0, 0, Serial(0)), |(number, epoch, serial), item| match item {
            Item::Checkpoint(it) => (number.max(it.number), epoch, serial),
            Item::Bulletin(it) => (number, epoch.max(it.epoch), serial),
            Item::Grant(it) => (number, epoch, serial.max(it.serial)),
            _ => (number, epoch, serial),
        })
    };
    let before: Vec<_> = world.records.iter().map(Item::encode).collect();
    let before = newest(&before);
    assert_eq!((before.0, before.2), (lost.number, serial));

    // Declare the restore twice, as when the gateway is killed before marking the backup as
    // handled.
    for _ in 0..2 {
        let since = bank.decided_at();
        assert!(handle(&mut bank, world.now, Input::Restored { since }).is_empty());
    }
    assert_eq!(
        submit(&mut bank, world.now, std::slice::from_ref(&next)),
        [Verdict::Later(RetryReason::Stopped)]
    );
    let refused = bank.handle(world.now, [4; 32], Input::Bulletin, &keys(BANK)).unwrap_err();
    assert_eq!(refused, HandleError::Stopped);
    let mut signed = handle(&mut bank, world.now, Input::Resume);
    let input = Input::Submit { items: vec![next] };
    signed.extend(handle(&mut bank, world.now, input));
    signed.extend(handle(&mut bank, world.now, Input::Bulletin));
    let fund = OperationKind::Fund(customer(1));
    let operation =
        Operation { kind: fund, currency: inr(), amount: amount(10), reference: [77; 16] };
    handle(&mut bank, world.now, Input::Operate(operation));
    let terms = GrantTerms::prefunded(amount(10));
    signed.extend(handle(&mut bank, world.now, Input::IssueGrant { author: payer.key(), terms }));
    let after = newest(&signed);
    assert!(after.0 > before.0 + 3_600, "{after:?} after {before:?}");
    assert!(after.1 > before.1 && after.2 > before.2, "{after:?} after {before:?}");

    // A checkpoint recovered later lies in the skipped range, and its outcomes still apply.
    let record = world.records.iter().rev().find(|it| matches!(it, Item::Checkpoint(_))).unwrap();
    let met = submit(&mut bank, world.now, &[record.encode()]);
    assert_eq!(met, [Verdict::Later(RetryReason::Stopped)]);
    let told = newest(&handle(&mut bank, world.now, Input::Resume));
    assert!(told.0 > after.0);
    assert_eq!(bank.authors()[&payer.key()].frontier(), lost.frontier);
}

/// A database was rolled back, and nobody ran `restored`. One payer's checkpoint reveals that,
/// while another's is still on a phone, which would ignore a new one with the same number.
#[test]
fn undeclared_restore_skips_the_numbers_of_every_author() {
    let mut world = World::new();
    let [(seen, mut seen_log), (away, mut away_log)] = [1, 3].map(|it| world.payer(it, 1_000));
    let payee = world.enrol(customer(2), 2);
    let backup = world.events.clone();
    world.submit_one(&seen_log.pay(&seen, &payee, 10).item);
    let evidence = world.records.iter().rev().find(|it| matches!(it, Item::Checkpoint(_)));
    let evidence = evidence.unwrap().encode();
    let paid = [1, 2].map(|minor| away_log.pay(&away, &payee, minor).item);
    paid.iter().for_each(|item| drop(world.submit_one(item)));
    let lost = world.checkpoint(&away).unwrap().number;

    for is_rebuilt in [false, true] {
        let mut bank = replay(&backup);
        let met = submit(&mut bank, world.now, std::slice::from_ref(&evidence));
        assert_eq!(met, [Verdict::Later(RetryReason::Stopped)]);
        if is_rebuilt {
            drop(bank.rebuild(world.now, [2; 32], &[], &Accounts::default(), &keys(BANK)));
        } else {
            handle(&mut bank, world.now, Input::Resume);
        }
        let signed = handle(&mut bank, world.now, Input::Submit { items: paid[..1].to_vec() });
        let number = signed.iter().find_map(|it| match Item::decode(&network().id(), it) {
            Ok(Item::Checkpoint(it)) if it.author == away.author => Some(it.number),
            _ => None,
        });
        assert!(number > Some(lost), "{number:?} after {lost}, rebuilt: {is_rebuilt}");
    }
}

/// Rebuilding and resuming each skip a range of checkpoint numbers. Lost checkpoints in the first
/// range must still be detected.
#[test]
fn lost_checkpoint_found_after_rebuild_is_still_honoured() {
    let (mut world, payer, mut log, payee) = market(1_000);
    world.submit_one(&log.pay(&payer, &payee, 10).item);
    let mut bank = replay(&world.events);
    let since = bank.decided_at();
    let mut kept = Vec::new();
    for _ in 0..5 {
        let made = log.pay(&payer, &payee, 1);
        world.submit_one(&made.item);
        kept.push(made.item);
    }
    kept.extend(world.records.iter().map(Item::encode));
    let accounts = accounts(&world);
    world.submit_one(&log.pay(&payer, &payee, 1).item);
    let lost = world.records.iter().rev().find(|it| matches!(it, Item::Checkpoint(_))).unwrap();

    let _stopped = bank.stop_as_restored(world.now, since);
    let rebuilt = bank.rebuild(world.now, [2; 32], &kept, &accounts, &keys(BANK));
    assert_eq!(rebuilt.missing, BTreeSet::new());
    assert_eq!(
        submit(&mut bank, world.now, &[lost.encode()]),
        [Verdict::Later(RetryReason::Stopped)]
    );
    handle(&mut bank, world.now, Input::Resume);
    let frontier = world.checkpoint(&payer).unwrap().frontier;
    assert_eq!(bank.authors()[&payer.key()].frontier(), frontier);
}

/// The double spend happened during the outage, so there was no freeze for the payee to know of.
#[test]
fn double_spend_discovered_during_rebuild_spares_honest_payee() {
    let mut world = World::new();
    let (cheat, mut log) = world.payer(1, 100);
    let (honest, other) = (world.enrol(customer(2), 2), world.enrol(customer(3), 3));
    for _ in 0..5 {
        world.handle(Input::Bulletin).unwrap();
    }
    let epoch = world.bank.epoch() - 1;
    let mut branch = log.clone();
    let (paid, hidden) = (log.pay(&cheat, &honest, 30), branch.pay(&cheat, &other, 40));
    let told = receipt(&honest, &paid, Accepted, epoch);
    assert!(settled(&world.submit(&[&paid.item, &told])[0]));
    let mut kept = vec![paid.item.clone(), told, proof(&paid, &hidden)];
    kept.extend(world.records.iter().map(Item::encode));
    let (bank, _) = rebuild(&kept, &accounts(&world), world.now);
    assert!(bank.authors()[&cheat.key()].proof.is_some());
    assert_eq!(bank.entry(&paid.id).unwrap().standing.outcome(), Some(Outcome::Settled));
}

/// Record numbers are skipped once, above the newest checkpoint, however many checkpoints are
/// recovered.
#[test]
fn recovering_many_checkpoints_skips_grant_numbers_only_once() {
    let (mut world, payer, mut log, payee) = market(1_000);
    world.submit_one(&log.pay(&payer, &payee, 10).item);
    let copy = world.events.clone();
    let mut kept = Vec::new();
    for _ in 0..40 {
        let made = log.pay(&payer, &payee, 1);
        world.submit_one(&made.item);
        kept.push(made.item);
    }
    kept.extend(world.records.iter().map(Item::encode));
    let (bank, rebuilt) = catch_up(&copy, &kept, &accounts(&world), world.now);
    assert_eq!(rebuilt.missing, BTreeSet::new());
    let author = &bank.authors()[&payer.key()];
    assert!(author.serial_above < Serial(20), "{:?}", author.serial_above);
}

/// Rebuilds a backup twice: first without the operations file, then with it.
#[test]
fn inferred_deposit_is_reversed_once_real_deposit_is_recovered() {
    let mut world = World::new();
    let (payer, _) = world.payer(1, 100);
    let copy = world.events.clone();
    world.fund(customer(1), 300);
    world.grant(&payer, 250, 0);
    let kept: Vec<_> = world.records.iter().map(Item::encode).collect();
    let (mut bank, first) = catch_up(&copy, &kept, &Accounts::default(), world.now);
    assert_eq!(first.missing, BTreeSet::from([Missing::PaidIn(customer(1), inr(), amount(250))]));
    let second = bank.rebuild(world.now, [3; 32], &kept, &accounts(&world), &keys(BANK));
    assert_eq!(second.missing, BTreeSet::new());
    assert_eq!(differences(&balances(&world.bank), &balances(&bank)), BTreeMap::new());
}

#[test]
fn second_rebuild_from_one_backup_ends_the_same_claims() {
    let mut world = World::new();
    world.payer(1, 100);
    world.handle(Input::Bulletin).unwrap();
    let backup = world.bank.clone();
    world.tick_at(CLAIM_UNTIL + DAY);
    let mut kept: Vec<_> = world.records.iter().map(Item::encode).collect();
    for round in [1, 2] {
        let mut bank = backup.clone();
        drop(bank.rebuild(world.now, [round; 32], &kept, &accounts(&world), &world.keys));
        assert_eq!(balances(&bank), balances(&world.bank), "round {round}");
        kept.extend(bank.handle(world.now, [9; 32], Input::Bulletin, &world.keys).unwrap().records);
    }
}
