//! Unsigned bank operations (cash deposits and escrow holds), and the operations file in which some
//! banks keep them on a second disk. The file survives the loss of the journal. A bank whose
//! journal lacks operations from the file halts on start, like the real one
//! (`settlement-gateway/runtime/src/recovery/stale_journal.rs`).

use super::super::bank::BankHost;
use super::super::canary::Bug;
use super::super::event::Event;
use super::super::people::LIMIT;
use super::super::world::World;
use hundi_journal::event::{Change, Event as Happened};
use hundi_journal::hold::{Actor, HoldInput, HoldTerms, Purpose};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_journal::rebuild::Missing;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::record::Record;
use hundi_ledger::money::{Amount, Currency};
use std::collections::BTreeSet;

/// Payment codes that fix in advance how an escrow hold ends, so that two copies of the journal
/// never end it differently.
const CAPTURED: u16 = 0;
const VOIDED: u16 = 1;
const EXPIRES: u16 = 2;
/// Lifetime of an expiring hold, in seconds.
const HOLD_S: u64 = 300;

/// An in-memory operations file: a second copy of a bank's deposits and escrow holds, which
/// survives the loss of its journal.
#[derive(Clone, Default)]
pub(in super::super) struct OperationsFile {
    /// The operations in order, and the customer that owns each device.
    accounts: Accounts,
    /// The escrow hold events, in order.
    records: Vec<Record>,
    /// The references of the operations and the IDs of the hold records.
    pub(super) references: BTreeSet<[u8; 16]>,
}

impl OperationsFile {
    pub(in super::super) fn contents(&self) -> (&Accounts, &[Record]) {
        (&self.accounts, &self.records)
    }

    /// Appends the enrolments, operations and hold records from `events` that the file lacks.
    fn append_events(&mut self, events: &[Happened]) {
        for event in events {
            if let Change::Enrolled { author, customer, .. } = &event.change {
                self.accounts.customers.insert(*customer);
                self.accounts.authors.insert(*author, *customer);
            }
            let operations = event.transactions.iter().filter_map(Operation::of);
            let new = operations.filter(|operation| self.references.insert(operation.reference));
            self.accounts.operations.extend(new);
            self.records.extend(Record::of(event).filter(|it| self.references.insert(it.id())));
        }
    }
}

impl BankHost {
    /// Whether the journal is stale, that is, lacks a deposit or hold that is in the operations
    /// file.
    pub(super) fn is_behind(&self) -> bool {
        let (Some(file), Some(bank)) = (&self.file, &self.bank) else { return false };
        let (past, network) = (bank.past(), bank.network().id());
        let lacks = |it: &[u8; 16]| {
            past.operation(&network, *it).is_none() && past.record(&network, *it).is_none()
        };
        file.references.iter().any(lacks)
    }
}

impl World {
    /// Starts cash deposits at a bank, if the scenario has any. Half of such banks keep a second
    /// copy of them in an operations file.
    pub(in super::super) fn start_cash_deposits(&mut self, bank: u32) {
        if self.scenario.ways.cash > 0 {
            let host = &mut self.hosts[bank as usize];
            host.file = host.operator_rng.percent(50).then(OperationsFile::default);
            self.compare_with_file(bank);
            self.schedule.after(0, Event::PaysIn { bank });
        }
    }

    /// Makes a random cash deposit, ends open holds, may open a new one, and schedules the next
    /// deposit.
    pub(in super::super) fn deposit_cash(&mut self, bank: u32) {
        if !self.is_stormy() {
            return;
        }
        let banks = u32::from(self.scenario.banks);
        let customers = self.phones().filter(|node| node % banks == bank);
        let customers: Vec<_> =
            customers.filter_map(|node| self.nodes[node as usize].customer).collect();
        let rng = &mut self.hosts[bank as usize].cash_rng;
        let pause_ms = 3_600_000 / u64::from(self.scenario.ways.cash.max(1));
        let wait_ms = rng.between(pause_ms / 4, pause_ms * 7 / 4);
        self.schedule.after(wait_ms, Event::PaysIn { bank });
        let (customer, amount) = (rng.pick(&customers), Amount::new(rng.between(1, LIMIT)));
        let mut reference = [0; 16];
        reference.copy_from_slice(&rng.bytes()[..16]);
        if let (Some(customer), Ok(amount), Ok(currency)) = (customer, amount, Currency::new("INR"))
        {
            let kind = OperationKind::Fund(customer);
            let operation = Operation { kind, currency, amount, reference };
            self.counters.paid_in += u64::from(self.send_to_bank(bank, Input::Operate(operation)));
            self.end_holds(bank);
            let code = u16::from(reference[0] % 4);
            let payee = customers.into_iter().find(|it| *it != customer);
            if code <= EXPIRES && payee.is_some() {
                let now = self.hosts[bank as usize].time(self.now_ms());
                let terms = HoldTerms::new(
                    reference.map(|it| !it),
                    Purpose::Payment { code },
                    customer,
                    (amount, currency),
                    now,
                );
                let terms = Box::new(HoldTerms {
                    payee,
                    deadline: (code == EXPIRES).then_some(now + HOLD_S),
                    ..terms
                });
                self.send_to_bank(
                    bank,
                    Input::Hold(HoldInput::Open { terms, actor: Actor::Account(customer) }),
                );
            }
        }
    }

    /// Captures or voids each open escrow hold, acting as a staff member. The hold's payment code
    /// selects which.
    fn end_holds(&mut self, bank: u32) {
        let (host, actor) = (&self.hosts[bank as usize], Actor::Staff(None));
        let open = host.bank.iter().flat_map(|it| it.open_holds());
        let inputs = open.filter_map(|(&pot, hold)| match hold.terms.purpose {
            Purpose::Payment { code: CAPTURED } => {
                Some(HoldInput::Capture { pot, amount: None, actor })
            }
            Purpose::Payment { code: VOIDED } => Some(HoldInput::Void { pot, actor }),
            _ => None,
        });
        for input in inputs.collect::<Vec<_>>() {
            self.send_to_bank(bank, Input::Hold(input));
        }
    }

    /// Leaves the pay-outs that a rebuild could not repeat to staff, as its follow-up tasks do. The
    /// rebuilt books do not know of the lost sale yet, and its shop is paid when they do.
    pub(super) fn defer_pay_outs(&mut self, bank: u32, missing: &BTreeSet<Missing>) {
        let Some(file) = &mut self.hosts[bank as usize].file else { return };
        let is_deferred = |it: &mut Operation| {
            matches!(it.kind, OperationKind::PayOut { .. })
                && missing.contains(&Missing::Operation(it.reference))
        };
        for operation in file.accounts.operations.extract_if(.., is_deferred) {
            file.references.remove(&operation.reference);
            self.truth.books[bank as usize].missing_operations.remove(&operation.reference);
        }
    }

    /// Appends newly durable events to the bank's operations file, if it has one.
    pub(in super::super) fn write_operations(&mut self, bank: u32, events: &[Happened]) {
        if let Some(file) = &mut self.hosts[bank as usize].file {
            file.append_events(events);
        }
    }

    /// Halts the bank if its journal lacks deposits or holds that are in its operations file.
    /// Otherwise brings the file up to date.
    pub(in super::super) fn compare_with_file(&mut self, bank: u32) {
        let host = &mut self.hosts[bank as usize];
        if !host.is_behind() {
            return host.file.iter_mut().for_each(|file| file.append_events(&host.journal.events));
        }
        let since = host.bank.as_ref().map_or(0, |bank| bank.decided_at());
        if !host.is_stopped() && self.canary != Some(Bug::IgnoresOperationsFile) {
            self.send_to_bank(bank, Input::Restored { since });
        }
    }
}
