//! Late payments: settlement from the account, debts, and staff decisions.

use crate::world::*;
use hundi_journal::account::{Account, Party};
use hundi_journal::audit::{Finding, audit};
use hundi_journal::bank::Bank;
use hundi_journal::debt::{Decision, HoldReason, LATE_SECONDS, UnpaidEntry};
use hundi_journal::input::{GrantTerms, Input, Operation, OperationKind};
use hundi_journal::output::{RetryReason, Verdict};
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::record::Record;
use hundi_journal::state::Source;
use hundi_journal::transaction::{Key, Transaction};
use hundi_ledger::record::checkpoint::Outcome::{self, Contested, Settled};
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};

/// Sets up a payer (1) and two shops (2, 3), each with a grant of 100.
fn village() -> (World, [(Wallet, Log); 3]) {
    let mut world = World::new();
    let people = [1, 2, 3].map(|n| world.payer(n, 100));
    (world, people)
}

impl World {
    /// Ends all claims. The three customers then withdraw all but `left`.
    fn release_leaving(&mut self, left: [u64; 3]) {
        self.tick_at(CLAIM_UNTIL);
        for (n, left) in (1..).zip(left).filter(|(_, left)| *left < 100) {
            self.operate(OperationKind::Withdraw(customer(n)), 100 - left).unwrap();
        }
    }

    fn three(&self) -> [u64; 3] {
        self.check();
        [1, 2, 3].map(|n| self.held(n))
    }

    fn decide_debt(&mut self, made: &Made, decision: Decision) {
        self.handle(Input::Note(decision.fact(made.id, 1))).unwrap();
    }

    fn hold_reason(&self, made: &Made) -> Option<HoldReason> {
        self.bank.unpaid_entry(&made.id)?.held
    }
}

#[test]
fn late_payment_settles_once_from_the_account() {
    let (mut world, [(payer, mut log), (shop, _), _]) = village();
    let made = [30, 20, 60].map(|sum| log.pay(&payer, &shop, sum));
    // No tick has released the reserve yet.
    world.now = CLAIM_UNTIL;
    assert!(settled(&world.submit_one(&made[0].item)));
    world.tick_at(CLAIM_UNTIL + LATE_SECONDS);
    world.submit(&[&made[0].item, &made[1].item, &made[2].item]);
    assert_eq!(world.outcome(&made[2]), Some(Outcome::RejectedUncovered), "beyond the limit");
    assert_eq!(world.three(), [50, 150, 100]);
    assert_eq!(world.bank.unpaid_entries().count(), 0);
}

#[test]
fn short_account_pays_oldest_debt_first_as_money_arrives() {
    let (mut world, [(payer, mut log), (tea, _), (rice, _)]) = village();
    let made = [log.pay(&payer, &tea, 60), log.pay(&payer, &rice, 40)];
    world.release_leaving([25, 0, 0]);
    world.submit(&[&made[0].item, &made[1].item]);
    assert_eq!(world.three(), [0, 25, 0]);
    let owed = world.bank.unpaid_entries_of(customer(1)).map(|debt| debt.outstanding().minor());
    assert_eq!(owed.collect::<Vec<_>>(), [35, 40]);
    assert_eq!(world.bank.debts_to(customer(3)).count(), 1);
    world.fund(customer(1), 45);
    assert_eq!(world.three(), [0, 60, 10]);
    assert_eq!(made.each_ref().map(|it| world.outcome(it)), [Some(Settled), Some(Contested)]);
    world.fund(customer(1), 45);
    assert_eq!(world.three(), [15, 60, 40]);
    assert_eq!(world.bank.unpaid_entries().count(), 0);
    let lines = world.bank.statement(customer(2)).filter(|it| it.key == Key::Settle(made[0].id));
    assert_eq!(lines.map(|it| it.change).collect::<Vec<_>>(), [35, 25]);
}

#[test]
fn frontier_passes_a_debt_which_checkpoints_keep_naming() {
    let (mut world, [(payer, mut log), (shop, _), _]) = village();
    let made = log.pay(&payer, &shop, 60);
    let later: Vec<Made> =
        (0..70).map(|_| log.write(&payer, Kind::APPROVAL, 0, None, None, None)).collect();
    world.tick_at(CLAIM_UNTIL + LATE_SECONDS + 1);
    world.submit_one(&made.item);
    world.submit(&later.iter().map(|it| &it.item[..]).collect::<Vec<_>>());
    let told = world.checkpoint(&payer).unwrap();
    assert_eq!((told.undecided_from(), told.outcome(0, &made.id)), (71, Some(Contested)));
    world.decide_debt(&made, Decision::Deny);
    assert_eq!(world.checkpoint(&payer).unwrap().outcome(0, &made.id), Some(Outcome::RejectedLate));
    world.check();
}

#[test]
fn overdue_payment_waits_for_staff_whose_first_decision_stands() {
    let (mut world, [(payer, mut log), (shop, _), _]) = village();
    let made = [30, 20].map(|sum| log.pay(&payer, &shop, sum));
    world.tick_at(CLAIM_UNTIL + LATE_SECONDS + 1);
    world.submit(&[&made[0].item, &made[1].item]);
    assert_eq!(world.hold_reason(&made[0]), Some(HoldReason::Overdue));
    assert_eq!(world.three(), [100; 3]);
    for [first, second] in [[Decision::Charge, Decision::Deny], [Decision::Deny, Decision::Charge]]
    {
        world.decide_debt(&made[0], first);
        world.decide_debt(&made[1], second);
        assert_eq!(world.three(), [70, 130, 100]);
        assert_eq!(world.bank.debt_decision(&made[1].id), Some(Decision::Deny));
    }
}

#[test]
fn lost_phone_and_unknown_payee_go_to_staff() {
    let (mut world, [(payer, mut log), (shop, mut shop_log), _]) = village();
    let stolen = log.pay(&payer, &shop, 30);
    let stray = shop_log.pay(&shop, &Wallet::new(BANK, customer(9), 9), 5);
    world.handle(Input::Freeze { author: payer.key(), reason: FreezeReason::Lost }).unwrap();
    world.tick_at(CLAIM_UNTIL);
    world.submit(&[&stolen.item, &stray.item]);
    assert_eq!(world.hold_reason(&stolen), Some(HoldReason::Blocked));
    assert_eq!(world.hold_reason(&stray), Some(HoldReason::UnknownPayee));
    assert_eq!(world.three(), [100; 3]);
}

#[test]
fn late_double_spend_is_held_until_its_review_closes() {
    let (mut world, [(payer, mut log), (tea, _), (rice, _)]) = village();
    let made = [log.clone().pay(&payer, &tea, 100), log.pay(&payer, &rice, 100)];
    world.fund(customer(1), 500);
    world.tick_at(CLAIM_UNTIL);
    world.submit(&[&made[0].item, &made[1].item]);
    assert_eq!(world.hold_reason(&made[1]), Some(HoldReason::DoubleSpend));
    assert_eq!(world.three(), [400, 200, 100]);
    world.handle(Input::CloseCase { author: payer.key(), denied: Vec::new() }).unwrap();
    assert_eq!(world.three(), [400, 200, 200]);
}

#[test]
fn refusal_returns_the_instalments() {
    let (mut world, [(payer, mut log), (shop, _), _]) = village();
    let abroad = Wallet::new(OTHER, customer(9), 9);
    world.release_leaving([25, 0, 0]);
    for (payee, outcome) in [(&shop, Outcome::Returned), (&abroad, Outcome::RejectedRefused)] {
        let made = log.pay(&payer, payee, 50);
        world.submit_one(&made.item);
        assert_eq!(world.held(1), 0);
        world.submit_one(&receipt(payee, &made, RefusedDeclined, 0));
        assert_eq!((world.three(), world.outcome(&made)), ([25, 0, 0], Some(outcome)));
    }
}

#[test]
fn refusal_of_spent_instalments_replays_to_the_same_state() {
    let (mut world, [(payer, mut log), (shop, _), _]) = village();
    world.release_leaving([25, 0, 0]);
    let made = log.pay(&payer, &shop, 50);
    world.submit_one(&made.item);
    world.operate(OperationKind::Withdraw(customer(2)), 25).unwrap();
    world.submit_one(&receipt(&shop, &made, RefusedDeclined, 0));
    assert!(world.bank.entry(&made.id).unwrap().return_due);
    assert_eq!(world.three(), [0, 0, 0]);
    world.fund(customer(2), 30);
    assert_eq!(world.three(), [25, 5, 0]);
}

#[test]
fn another_banks_payee_is_cleared_once_for_the_whole_amount() {
    let (mut world, [(payer, mut log), ..]) = village();
    let abroad = Wallet::new(OTHER, customer(9), 9);
    world.release_leaving([25, 0, 0]);
    world.submit_one(&log.pay(&payer, &abroad, 60).item);
    let accounts = [Account::PendingIn(Party::Author(abroad.author)), Account::DueTo(OTHER)];
    assert_eq!(accounts.map(|it| world.balance(it)), [25, 0]);
    world.fund(customer(1), 40);
    assert_eq!((accounts.map(|it| world.balance(it)), world.three()), ([0, 60], [5, 0, 0]));
    let untold = world.bank.correspondents()[&OTHER].untold.values();
    assert_eq!(untold.map(|it| it.amount.minor()).collect::<Vec<_>>(), [60]);
}

#[test]
fn one_coin_does_not_circle_between_mutual_debtors() {
    let (mut world, [(asha, mut asha_log), (ravi, mut ravi_log), _]) = village();
    world.release_leaving([1, 0, 0]);
    let before = world.events.len();
    world.submit(&[&asha_log.pay(&asha, &ravi, 100).item, &ravi_log.pay(&ravi, &asha, 100).item]);
    assert!(world.events.len() - before < 50);
    world.fund(customer(1), 100);
    assert_eq!((world.three(), world.bank.unpaid_entries().count()), ([101, 0, 0], 0));
}

#[test]
fn late_refund_goes_towards_the_debt_in_either_order() {
    for (order, spends) in [([0, 1], true), ([1, 0], true), ([0, 1], false), ([1, 0], false)] {
        let (mut world, [(payer, mut log), (shop, mut shop_log), _]) = village();
        let sale = log.pay(&payer, &shop, 60);
        let made = [shop_log.refund(&shop, &payer, sale.id, 40, spends), sale];
        world.release_leaving([25, 100, 0]);
        order.iter().for_each(|at| drop(world.submit_one(&made[*at].item)));
        assert_eq!((world.three(), world.bank.unpaid_entries().count()), ([5, 120, 0], 0));
    }
}

#[test]
fn refund_of_a_held_payment_is_held_without_stopping_its_log() {
    let decisions = [
        (Decision::Charge, Settled, [80, 120, 100]),
        (Decision::Deny, Outcome::RejectedRefund, [100; 3]),
    ];
    for (decision, outcome, balances) in decisions {
        for (order, spends) in [([0, 1], true), ([1, 0], true), ([0, 1], false), ([1, 0], false)] {
            let (mut world, [(payer, mut log), (shop, mut shop_log), _]) = village();
            let sale = log.pay(&payer, &shop, 60);
            let made = [shop_log.refund(&shop, &payer, sale.id, 40, spends), sale];
            world
                .handle(Input::Freeze { author: payer.key(), reason: FreezeReason::Lost })
                .unwrap();
            world.tick_at(CLAIM_UNTIL);
            order.iter().for_each(|at| drop(world.submit_one(&made[*at].item)));
            assert_eq!(world.checkpoint(&shop).unwrap().undecided_from(), 1);
            world.tick_at(CLAIM_UNTIL + 30 * DAY);
            assert_eq!(world.hold_reason(&made[0]), Some(HoldReason::OriginalHeld));
            world.decide_debt(&made[1], decision);
            world.decide_debt(&made[0], Decision::Charge);
            assert_eq!((world.outcome(&made[0]), world.three()), (Some(outcome), balances));
        }
    }
}

#[test]
fn refund_from_a_live_reserve_can_be_repeated_once_its_held_payment_is_charged() {
    let (mut world, [(payer, mut log), ..]) = village();
    world.tick_at(CLAIM_UNTIL);
    let (shop, mut shop_log) = world.payer(4, 100);
    let sale = log.pay(&payer, &shop, 60);
    world.handle(Input::Freeze { author: payer.key(), reason: FreezeReason::Lost }).unwrap();
    let [early, again] = [0; 2].map(|_| shop_log.refund(&shop, &payer, sale.id, 40, true));
    world.submit(&[&sale.item, &early.item]);
    assert_eq!(world.outcome(&early), Some(Outcome::RejectedRefund));
    world.decide_debt(&sale, Decision::Charge);
    assert!(settled(&world.submit_one(&again.item)));
    assert_eq!(world.three(), [80, 100, 100]);
}

#[test]
fn charged_refund_from_the_account_waits_for_funds_across_a_rebuild() {
    let (mut world, [(payer, mut log), (shop, mut shop_log), _]) = village();
    let sale = log.pay(&payer, &shop, 60);
    let made = [shop_log.refund(&shop, &payer, sale.id, 40, false), sale];
    world.release_leaving([0; 3]);
    world.tick_at(CLAIM_UNTIL + LATE_SECONDS + 1);
    world.submit(&[&made[1].item, &made[0].item]);
    made.iter().rev().for_each(|it| world.decide_debt(it, Decision::Charge));
    world.handle(Input::Bulletin).unwrap();
    assert_eq!(made.each_ref().map(|it| world.outcome(it)), [Some(Contested); 2]);
    assert_rebuilds(&world, &made, vec![0]);
    world.fund(customer(1), 45);
    assert_eq!((world.three(), world.bank.unpaid_entries().count()), ([25, 20, 0], 0));
    world.handle(Input::Bulletin).unwrap();
    assert_rebuilds(&world, &made, vec![0]);
}

#[test]
fn late_recall_needs_neither_money_nor_staff() {
    let (mut world, [(payer, mut log), ..]) = village();
    world.release_leaving([0; 3]);
    world.tick_at(CLAIM_UNTIL + 2 * LATE_SECONDS);
    assert!(settled(&world.submit_one(&log.pay(&payer, &payer, 60).item)));
    assert_eq!(world.three(), [0; 3]);
}

#[test]
fn late_credit_is_a_loan_and_a_late_bearer_payment_is_rejected() {
    let (mut world, [(payer, _), (shop, _), (bearer, _)]) = village();
    let terms = GrantTerms { source: Source::Credit, ..GrantTerms::prefunded(amount(80)) };
    let lent = Log::new(world.issue(&payer, terms.clone()).0).pay(&payer, &shop, 70);
    let serial = world.issue(&bearer, GrantTerms { bearer: true, ..terms });
    let unowned = Log::new(serial.0).pay(&bearer, &shop, 5);
    world.tick_at(CLAIM_UNTIL);
    world.submit(&[&lent.item, &unowned.item]);
    assert_eq!(world.balance(Account::CustomerLoan(customer(1))), -70);
    assert_eq!(world.outcome(&unowned), Some(Outcome::RejectedLate));
    assert_eq!(world.three(), [100, 170, 100]);
}

#[test]
fn undecryptable_late_payment_waits_for_its_payees_receipt() {
    let (mut world, [(payer, mut log), (shop, _), (impostor, _)]) = village();
    let made = log.pay_unopenable(&payer, &shop, 30);
    world.tick_at(CLAIM_UNTIL + 30 * DAY);
    world.submit_one(&receipt(&impostor, &made, Accepted, 0));
    assert_eq!(world.submit_one(&made.item), Verdict::Later(RetryReason::EntryUnknown));
    world.submit(&[&made.item, &receipt(&shop, &made, Accepted, 0)]);
    assert_eq!(world.three(), [70, 130, 100]);
}

#[test]
fn rebuild_from_any_backup_restores_balances_and_debts() {
    let (mut world, [(payer, mut log), (tea, _), (rice, mut rice_log)]) = village();
    let mut made = [20, 60].map(|sum| log.pay(&payer, &tea, sum)).to_vec();
    made.extend([5, 7, 9].map(|sum| rice_log.pay(&rice, &tea, sum)));
    let mut backups = vec![0, world.events.len()];
    world.release_leaving([45, 0, 100]);
    world.handle(Input::Freeze { author: rice.key(), reason: FreezeReason::Lost }).unwrap();
    for entry in &made {
        backups.push(world.events.len());
        world.submit_one(&entry.item);
    }
    backups.push(world.events.len());
    world.decide_debt(&made[2], Decision::Charge);
    world.decide_debt(&made[3], Decision::Deny);
    world.fund(customer(1), 10);
    world.operate(OperationKind::Withdraw(customer(2)), 58).unwrap();
    world.handle(Input::Bulletin).unwrap();
    assert_eq!(world.three(), [0, 2, 95]);
    crate::released::keep(&world);
    assert_rebuilds(&world, &made, backups);
}

/// Rebuilds the bank twice from each backup, given as a number of events.
pub fn assert_rebuilds(world: &World, made: &[Made], backups: Vec<usize>) {
    let entries = made.iter().map(|it| it.item.clone());
    let items: Vec<_> = world.records.iter().map(Item::encode).chain(entries).collect();
    let posted = world.events.iter().flat_map(|event| &event.transactions);
    let operations = posted.filter_map(Operation::of).collect();
    let accounts = Accounts { operations, ..Accounts::of(&world.bank) };
    let records: Vec<Record> = world.events.iter().filter_map(Record::of).collect();
    let summary = |bank: &Bank| {
        let rows = bank.books().trial_balance().filter(|row| row.balance != 0);
        let debts = bank.unpaid_entries().map(|it| (it.entry, it.outstanding(), it.held));
        let payouts = bank.payouts().map(|it| (it.entry, it.outstanding(), it.held));
        (
            Vec::from_iter(rows.map(|row| (row.account, row.balance))),
            Vec::from_iter(debts.chain(payouts)),
            bank.worst_case(inr()),
        )
    };
    for known in backups {
        let mut events = world.events[..known].to_vec();
        let mut bank = replay(&events);
        for entropy in [[1; 32], [2; 32]] {
            let files = (&accounts, &records[..]);
            let rebuilt = bank.rebuild_with(world.now, entropy, &items, files, &world.keys);
            assert_eq!(rebuilt.missing, [].into(), "from event {known}");
            assert_eq!(summary(&bank), summary(&world.bank), "from event {known}");
            events.extend(rebuilt.outputs.events);
        }
        assert_eq!(audit(network().id(), BANK, &events).findings, []);
    }
}

#[test]
fn audit_finds_a_debt_collected_from_another_account() {
    let (mut world, [(payer, mut log), (shop, _), _]) = village();
    let made = log.pay(&payer, &shop, 60);
    world.release_leaving([25, 0, 100]);
    world.submit_one(&made.item);
    world.fund(customer(1), 35);
    for is_instalment in [true, false] {
        let mut events = world.events.clone();
        let mut posting = events.iter_mut().filter(|it| !it.transactions.is_empty());
        let event =
            posting.rfind(|it| UnpaidEntry::of(&it.change).is_some() == is_instalment).unwrap();
        let (key, sum) = (event.transactions[0].key(), event.transactions[0].postings()[0].amount);
        let [from, to] = [3, 2].map(|n| Account::Customer(customer(n)));
        event.transactions[0] = Transaction::transfer(key, inr(), from, to, sum).unwrap();
        let wrong = Finding::WrongAmount(event.number, made.id);
        assert!(audit(network().id(), BANK, &events).findings.contains(&wrong));
    }
}
