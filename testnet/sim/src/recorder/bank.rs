//! Records a bank's durable activity for the auditor: received items, postings, signed records and
//! responses.

use super::super::bank::Committed;
use super::super::canary::Bug;
use super::super::identity::{START, bank};
use super::super::world::World;
use super::{ITEM_ENTRY, ITEM_PROOF, ITEM_RECEIPT, Recorder, author};
use hundi_auditor::facts::{
    self, Account, Answer, Arrival, BankFacts, Debt, DebtList, Draw, Holder, Posting,
    ReservePayOut, Restore, Ruling, Stop, Transaction, WorstCase,
};
use hundi_journal::account::{Account as Booked, CustomerId, Party};
use hundi_journal::bank::Bank;
use hundi_journal::debt::{Decision, LATE_SECONDS};
use hundi_journal::event::{Change, Event};
use hundi_journal::input::{Operation, OperationKind};
use hundi_journal::output::{Outputs, Verdict};
use hundi_journal::payout::Payout;
use hundi_journal::transaction::{Key, Transaction as Posted};
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId};
use hundi_ledger::money::Currency;
use hundi_ledger::record::Signed;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::SignedHeader;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::proof::Proof;
use hundi_ledger::record::receipt::Receipt;
use std::collections::{BTreeMap, BTreeSet};

/// Highest item tag of a bank-signed record.
const ITEM_BANK_LAST: u8 = 5;
/// First account number for payees who are not customers, above all customer numbers.
const STRANGERS: u64 = 1 << 32;

/// The audit trace of one bank, while it is being recorded.
#[derive(Clone, Default)]
pub(in super::super) struct BankRecorder {
    facts: BankFacts,
    /// Double-spend proofs submitted by the bank's gateways, by the IDs of their entry headers.
    proofs: BTreeMap<Hash, Vec<u8>>,
    /// Receipts submitted by the bank's gateways, by signer.
    receipts: BTreeMap<AuthorId, BTreeSet<Vec<u8>>>,
    /// The bank's last response about each log entry, so that identical repeats are recorded once.
    last_answers: BTreeMap<[u8; 32], (Option<u8>, u64, bool)>,
    /// Account numbers assigned to payees who are not customers of this bank.
    strangers: BTreeMap<AuthorId, u64>,
    paid_out: BTreeSet<Hash>,
}

/// Extracts the outcomes of log entries that one atomic write records in the journal.
pub(in super::super) fn outcomes(outputs: &Outputs, now: u64) -> Vec<Answer> {
    let steps = outputs.events.iter().flat_map(Event::steps);
    let decided = steps.filter_map(|step| match step {
        Change::Decided { entry, outcome, paid } => {
            Some(answer(&entry, Some(outcome), paid.minor(), now))
        }
        _ => None,
    });
    decided.collect()
}

/// Extracts the responses that the bank sends to the submitters of log entries after one atomic
/// write.
pub(in super::super) fn answers(bank: &Bank, outputs: &Outputs, now: u64) -> Vec<Answer> {
    let paid = |entry: &Hash| bank.entry(entry).map_or(0, |entry| entry.paid.minor());
    let told = outputs.verdicts.iter().filter_map(|verdict| match verdict {
        Verdict::Decided { entry, outcome, .. } => {
            Some(answer(entry, Some(*outcome), paid(entry), now))
        }
        Verdict::Held { entry, .. } => Some(answer(entry, None, 0, now)),
        _ => None,
    });
    told.collect()
}

fn answer(entry: &Hash, outcome: Option<Outcome>, amount: u64, now: u64) -> Answer {
    Answer {
        entry: entry.0,
        clock_s: seconds(now),
        outcome: outcome.map(|outcome| outcome as u8),
        amount,
        last: outcome.is_some_and(|outcome| outcome != Outcome::Contested),
    }
}

impl Recorder {
    /// Starts the audit trace of a new bank.
    pub(in super::super) fn add_bank(&mut self, seed: u64, number: BankNumber) {
        let facts = BankFacts {
            number: number.0,
            honest: true,
            late_seconds: seconds(LATE_SECONDS),
            sealing_secrets: vec![bank(seed, number).seeds[3]],
            ..BankFacts::default()
        };
        self.banks.push(BankRecorder { facts, ..BankRecorder::default() });
    }

    /// Returns a bank's trace so far, to be kept with a copy of its journal.
    pub(in super::super) fn copy_bank(&self, bank: u32) -> BankRecorder {
        self.banks[bank as usize].clone()
    }

    /// Continues with the trace of another copy of a bank's journal, and records what that lacks.
    /// Returns the trace of the replaced journal.
    pub(in super::super) fn restore_bank(&mut self, bank: u32, copy: BankRecorder) -> BankRecorder {
        let step = self.next_step();
        let at = &mut self.banks[bank as usize];
        let former = std::mem::replace(at, copy);
        at.proofs.extend(former.proofs.clone());
        at.receipts.extend(former.receipts.clone());
        let is_lost =
            |it: &&Answer| at.last_answers.get(&it.entry) != former.last_answers.get(&it.entry);
        let answers = former.facts.answers.iter().filter(is_lost).cloned().collect();
        let kept = BTreeSet::from_iter(&at.facts.signed);
        let signed = former.facts.signed.iter().filter(|it| !kept.contains(it)).copied().collect();
        at.facts.restores.clone_from(&former.facts.restores);
        at.facts.restores.push(Restore { step, answers, signed });
        former
    }

    /// Keeps the proofs and receipts that a gateway submits to its bank, for lookup when events
    /// refer to them.
    pub(in super::super) fn record_submitted(
        &mut self,
        bank: u32,
        network: &NetworkId,
        items: &[Vec<u8>],
    ) {
        for item in items {
            if let Some(record) = item.strip_prefix(&[ITEM_PROOF])
                && let Ok(proof) = Proof::decode(network, record)
            {
                let proofs = &mut self.banks[bank as usize].proofs;
                proofs.extend(proof.claims().iter().map(|claim| (claim.id, item.clone())));
            }
            if let Some(record) = item.strip_prefix(&[ITEM_RECEIPT])
                && let Ok(receipt) = Signed::<Receipt>::decode(network, record)
            {
                let receipts = &mut self.banks[bank as usize].receipts;
                receipts.entry(receipt.signer).or_default().insert(item.clone());
            }
        }
    }

    /// Records a bank's newly durable events, signed records and responses.
    pub(in super::super) fn record_committed(
        &mut self,
        bank: u32,
        network: &NetworkId,
        told: &Committed,
        bug: Option<Bug>,
    ) {
        for event in &told.events {
            self.record_event(bank, network, event);
        }
        for record in &told.records {
            if record.first().is_some_and(|tag| *tag <= ITEM_BANK_LAST) {
                let number = self.facts.items.note(record);
                let facts = &mut self.banks[bank as usize].facts;
                facts.signed.push(number);
                if facts.restores.iter().any(|it| it.signed.contains(&number)) {
                    facts.republished.insert(number);
                }
            }
        }
        for answer in &told.answers {
            let (at, mut answer) = (&mut self.banks[bank as usize], answer.clone());
            let again = at.last_answers.contains_key(&answer.entry);
            if let Some(bug) = bug {
                bug.corrupt_answer(&mut answer, again);
            }
            let said = (answer.outcome, answer.amount, answer.last);
            if at.last_answers.insert(answer.entry, said) != Some(said) {
                at.facts.answers.push(answer);
            }
        }
    }

    fn record_event(&mut self, bank: u32, network: &NetworkId, event: &Event) {
        let (step, clock_s) = (self.next_step(), seconds(event.at));
        let at = &mut self.banks[bank as usize];
        for item in at.received_items(network, event) {
            let (item, at_ms) =
                (self.facts.items.note(&item), 1_000 * event.at.saturating_sub(u64::from(START)));
            // A bank's database is hosted on its first gateway.
            let gateway = bank as u16;
            at.facts.arrivals.push(Arrival { item, step, at_ms, gateway, clock_s });
        }
        match &event.change {
            Change::Enrolled { author: key, customer, .. } => {
                let author = author(AuthorId { bank: BankNumber(at.facts.number), key: *key });
                at.facts.holders.push(Holder { author, customer: number_of(customer) });
            }
            Change::Frozen { author: key, reason, .. }
                if *reason != FreezeReason::Contradiction =>
            {
                let author = author(AuthorId { bank: BankNumber(at.facts.number), key: *key });
                at.facts.silenced.push(Stop { author, step });
            }
            Change::FaultFound { item, .. } | Change::TakenOver { item } => {
                if let Ok(Item::Freeze(lost)) = Item::decode(network, item)
                    && lost.reason != FreezeReason::Contradiction
                {
                    at.facts.silenced.push(Stop { author: author(lost.author), step });
                }
            }
            Change::Noted { fact } => {
                let payout = Payout::of(&event.change).filter(|it| at.paid_out.insert(it.entry));
                at.facts.payouts.extend(payout.map(|it| facts::Payout { entry: it.entry.0, step }));
                if let Ok((entry, decision)) = borsh::from_slice::<([u8; 32], Decision)>(&fact.data)
                    && *fact == decision.fact(Hash(entry), fact.at_micros)
                {
                    at.facts.rulings.push(Ruling {
                        entry,
                        step,
                        charged: decision == Decision::Charge,
                    });
                }
            }
            Change::Operated => {
                if let Some(Operation { kind, amount, .. }) =
                    event.transactions.first().and_then(Operation::of)
                    && let OperationKind::PayOut { author: key, serial, to } = kind
                {
                    at.facts.reserve_pay_outs.push(ReservePayOut {
                        author: author(AuthorId { bank: BankNumber(at.facts.number), key }),
                        serial: serial.0,
                        customer: number_of(&to),
                        amount: amount.minor(),
                        step,
                    });
                }
            }
            Change::Linked { a, b } => at.facts.links.push([number_of(a), number_of(b)]),
            Change::Drawn { author: key, .. } => {
                let author = author(AuthorId { bank: BankNumber(at.facts.number), key: *key });
                at.facts.draws.push(Draw { author, clock_s, step });
            }
            _ => {}
        }
        for posted in &event.transactions {
            let transaction = at.transaction(posted, event.cause(posted), step, clock_s);
            at.facts.transactions.push(transaction);
        }
    }
}

impl BankRecorder {
    /// Returns the items that an event stores or depends on, in wire format.
    fn received_items(&self, network: &NetworkId, event: &Event) -> Vec<Vec<u8>> {
        match &event.change {
            Change::EntryReceived { header, body, .. } | Change::Paid { header, body, .. } => {
                vec![entry_item(header, body)]
            }
            Change::HeaderReceived { header } => {
                self.proofs.get(&header.header.id(network)).cloned().into_iter().collect()
            }
            Change::ReceiptWaiting { record, .. } | Change::ReceiptTaken { record, .. }
                if !record.is_empty() =>
            {
                vec![[&[ITEM_RECEIPT], &record[..]].concat()]
            }
            // The journal omits a frozen key's receipts, but still uses them to decrypt entries.
            Change::EntryOpened { opened, .. } => {
                let payee = opened.payee();
                let is_stopped = self.facts.silenced.iter().any(|it| it.author == author(payee));
                let receipts = self.receipts.get(&payee).filter(|_| is_stopped);
                receipts.into_iter().flatten().cloned().collect()
            }
            _ => Vec::new(),
        }
    }

    fn transaction(&mut self, posted: &Posted, cause: Key, step: u64, clock_s: u32) -> Transaction {
        let currency = currency_code(posted.currency());
        let postings = posted.postings().iter().map(|posting| Posting {
            account: self.account(&posting.account),
            currency,
            amount: i64::try_from(posting.signed()).unwrap_or(i64::MAX),
        });
        let postings = postings.collect();
        Transaction { step, clock_s, entry: entry_of(cause), postings }
    }

    fn account(&mut self, booked: &Booked) -> Account {
        match booked {
            Booked::Nostro => Account::Nostro,
            Booked::Customer(customer) => Account::Customer(number_of(customer)),
            Booked::Reserve(of, serial) => {
                Account::Reserve { author: author(*of), serial: serial.0 }
            }
            Booked::PendingIn(Party::Customer(customer)) => Account::PendingIn(number_of(customer)),
            Booked::PendingIn(Party::Author(stranger)) => {
                let next = STRANGERS + self.strangers.len() as u64;
                Account::PendingIn(*self.strangers.entry(*stranger).or_insert(next))
            }
            Booked::CreditCommitted => Account::CreditCommitted,
            Booked::CustomerLoan(customer) => Account::CustomerLoan(number_of(customer)),
            Booked::GuaranteePool => Account::GuaranteePool,
            Booked::DoubleSpendReceivable(customer) => {
                Account::DoubleSpendReceivable(number_of(customer))
            }
            Booked::LossExpense => Account::LossExpense,
            Booked::Suspense(_) => Account::Suspense,
            Booked::DueTo(bank) => Account::DueTo(bank.0),
            Booked::DueFrom(bank) => Account::DueFrom(bank.0),
        }
    }

    /// Records the bank's trial balance.
    fn record_balances(&mut self, bank: &Bank) {
        let rows = bank.books().trial_balance().map(|row| Posting {
            account: self.account(&row.account),
            currency: currency_code(row.currency),
            amount: i64::try_from(row.balance).unwrap_or(i64::MAX),
        });
        self.facts.balances = rows.collect();
    }
}

impl World {
    /// Records the worst case that a bank reports after a promise, if the run has advances.
    pub(in super::super) fn record_worst_case(&mut self, bank: u32) {
        if let Some(amount) = self.worst_case_with_advances(bank) {
            let report = WorstCase { step: self.recorder.next_step(), amount };
            self.recorder.banks[bank as usize].facts.worst_cases.push(report);
        }
    }

    /// Records a bank's open debts. It must have no pending writes.
    pub(in super::super) fn record_debts(&mut self, bank: u32) {
        let Some(books) = &self.hosts[bank as usize].bank else { return };
        let open = books.unpaid_entries().map(|it| Debt {
            entry: it.entry.0,
            unpaid: it.unpaid().minor(),
            held: it.held.is_some(),
        });
        let list = DebtList { step: self.recorder.next_step(), open: open.collect() };
        self.recorder.banks[bank as usize].facts.debts.push(list);
    }

    /// Completes every bank's pending writes, and records its final balances.
    pub(super) fn record_final_balances(&mut self) {
        for bank in 0..self.hosts.len() as u32 {
            let host = &mut self.hosts[bank as usize];
            let told = host.sync();
            self.check_committed(bank, &told);
            let host = &mut self.hosts[bank as usize];
            let at = &mut self.recorder.banks[bank as usize];
            at.facts.clock_s = seconds(u64::from(START) + self.schedule.now_ms() / 1_000);
            at.facts.honest = !self.truth.compromised.contains(&host.number);
            if host.bank.is_none()
                && let Err(error) = host.start()
            {
                let what = format!("bank {bank}: {error:#}");
                return self.report_violation(super::Invariant::Durable, what);
            }
            if let Some(bank) = &host.bank {
                at.record_balances(bank);
            }
            self.record_debts(bank);
        }
        self.recorder.facts.banks = self.recorder.banks.drain(..).map(|bank| bank.facts).collect();
    }
}

/// Returns a recorded log entry in wire format.
pub(in super::super) fn entry_item(header: &SignedHeader, body: &[u8]) -> Vec<u8> {
    [&[ITEM_ENTRY], &header.header.head()[..], &header.signature.0, body].concat()
}

/// Returns the log entry that a transaction pays or reverses.
fn entry_of(key: Key) -> Option<[u8; 32]> {
    match key {
        Key::Settle(entry)
        | Key::Refund(entry)
        | Key::Return(entry)
        | Key::Provisional(entry)
        | Key::Review(entry)
        | Key::Reverse(entry) => Some(entry.0),
        Key::Operation(_)
        | Key::Grant(..)
        | Key::Release(..)
        | Key::Suspense(..)
        | Key::Clearing(..)
        | Key::ClearingPaid(..) => None,
    }
}

/// Returns a customer's number. In the simulator, the first four bytes of the ID are unique.
fn number_of(customer: &CustomerId) -> u64 {
    let [a, b, c, d, ..] = customer.0;
    u64::from(u32::from_le_bytes([a, b, c, d]))
}

fn currency_code(currency: Currency) -> [u8; 3] {
    let mut letters = [0; 3];
    letters.copy_from_slice(&codec::encode(&currency));
    letters
}

fn seconds(at: u64) -> u32 {
    u32::try_from(at).unwrap_or(u32::MAX)
}
