//! Incoming payments: decrypts entries addressed to this device and queues them for validation.

use super::held::holds;
use super::record::{Party, Record, state_key};
use super::{PendingPayment, Purpose, Wallet};
use crate::input::LinkId;
use crate::limits::{UNDECIDED_PER_PAYER_MAX, WAITING_MAX};
use crate::output::Event;
use crate::step::Step;
use alloc::collections::BTreeMap;
use core::cmp::Reverse;
use hundi_ledger::body::Plaintext;
use hundi_ledger::id::{AuthorId, Hash, Serial};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Entry, Kind};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::record::proof::Claim;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::seal::{self, DecryptedBody};
use hundi_ledger::verdict::payee::DeferReason;

/// What the wallet sees in an entry that has arrived, before anybody has verified it.
#[derive(Default)]
#[allow(clippy::large_enum_variant)] // Short-lived.
pub(crate) enum EntryRelevance {
    /// Nothing that concerns it.
    #[default]
    Others,
    /// A payment that it has answered, and answers once more.
    Answered,
    /// Its own key, but an entry that this device has not signed.
    Foreign,
    /// A payment to this device.
    Paid(DecryptedBody),
}

impl Wallet {
    /// Looks at an entry, and answers on the link on which it is offered if there is a verdict already. What is held
    /// and not offered it has seen before.
    pub(crate) fn look(
        &mut self,
        replica: &Replica,
        shelf: &dyn Shelf,
        entry: &Entry,
        is_held: bool,
        offered_on: Option<LinkId>,
    ) -> EntryRelevance {
        if offered_on.is_some() && self.repeat_answer(&entry.id(), offered_on) {
            return EntryRelevance::Answered;
        }
        let claim = Claim::of(entry.header(), entry.id());
        if self.is_foreign(&entry.header().author, &claim) {
            return EntryRelevance::Foreign;
        }
        if is_held && offered_on.is_none() {
            return EntryRelevance::Others;
        }
        self.open_entry(replica, shelf, entry).map_or(EntryRelevance::Others, EntryRelevance::Paid)
    }

    /// Opens an entry as its payee; none when it does not pay this device.
    pub(crate) fn open_entry(
        &mut self,
        replica: &Replica,
        shelf: &dyn Shelf,
        entry: &Entry,
    ) -> Option<DecryptedBody> {
        let header = entry.header();
        let spends = matches!(header.kind, Kind::PAYMENT | Kind::REFUND);
        if !spends || header.author == self.keys.author {
            return None;
        }
        let (trust, bank_time) = (replica.trust(), replica.bank_time(header.author.bank));
        let author = replica.author(&header.author, shelf)?;
        let grant = author.grant_in_effect(trust, bank_time, header.serial).or_else(|| {
            // What is decided may be older than any grant for payments: all name the same sealing key.
            self.decided(replica, shelf, entry)?;
            author.grant_in_effect(trust, bank_time, Serial::ENROLMENT)
        })?;
        let secret = &self.keys.sealing;
        let shared = self.shared.agree(secret, &grant.author_sealing).ok()?;
        let opened = seal::open_as_payee(&self.network, header, entry.body(), &shared).ok()?;
        (opened.plaintext.payee() == Some(self.keys.author)).then_some(opened)
    }

    /// Takes a verified entry that pays this device, and that came from `source`.
    pub(crate) fn receive(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        mut arrived: PendingPayment,
        source: Option<LinkId>,
    ) {
        let (id, author, link) = (arrived.entry.id(), arrived.entry.header().author, arrived.link);
        if let Some(previous) = &arrived.previous {
            self.check_header(step, previous);
        }
        if let Some(record) = self.records.get(&id) {
            if !record.is_waiting() {
                return;
            }
            let previous = arrived.previous.take();
            let waiting =
                self.waiting.entry(id).or_insert(PendingPayment { link: None, ..arrived });
            waiting.link = link.or(waiting.link);
            if let Some(previous) = previous {
                let mut record = record.clone();
                record.previous = Some((*previous).clone());
                waiting.previous = Some(previous);
                record.store(step);
                self.index(record);
            }
            return self.judge(step, replica, &id, link);
        }
        // Nothing is left to judge, but for what the payee has said already: it does not take this.
        let decided = self.decided(replica, step, &arrived.entry);
        let is_unwanted = decided == Some(Outcome::Settled) && self.is_unwanted(&arrived);
        if let Some(outcome) = decided.filter(|_| !is_unwanted) {
            return self.receive_decided(step, replica, &arrived, outcome, source);
        }
        let undecided = self.open_records().filter(|record| record.is_undecided());
        let of_payer = undecided.filter(|record| record.author() == author).count();
        if of_payer >= UNDECIDED_PER_PAYER_MAX {
            return self.reply_not_now(link, id, DeferReason::BeyondWindow);
        }
        if self.waiting.len() >= WAITING_MAX {
            self.drop_waiting(step, replica);
        }
        let Some(record) = received_record(step, replica, &arrived) else { return };
        self.sale_of(&arrived).into_iter().for_each(|sale| self.join(step, id, sale));
        record.store(step);
        step.event(Event::PaymentChanged { id, state: record.state });
        let key = Key::entry(author, id);
        if !holds(replica, step, &key) {
            step.keep_item(key, Item::Entry((*arrived.entry).clone()).encode());
        }
        self.index(record);
        self.waiting.insert(id, arrived);
        if is_unwanted {
            self.judge(step, replica, &id, link);
        }
        self.update(step, replica, Subject::Author(author));
        self.judge(step, replica, &id, link);
    }

    /// Makes room: whoever has most waiting loses the oldest. It is judged again if it is offered
    /// again.
    fn drop_waiting(&mut self, step: &mut Step<'_>, replica: &Replica) {
        let mut by_author: BTreeMap<AuthorId, (usize, Reverse<(u32, Hash)>)> = BTreeMap::new();
        for (id, waiting) in &self.waiting {
            let at = self.records.get(id).map_or(0, |record| record.first_at);
            let oldest = Reverse((at, *id));
            let held = by_author.entry(waiting.entry.header().author).or_insert((0, oldest));
            *held = (held.0 + 1, held.1.max(oldest));
        }
        let Some((author, (_, Reverse((_, id))))) = by_author.into_iter().max_by_key(|(_, at)| *at)
        else {
            return;
        };
        self.waiting.remove(&id);
        self.open.remove(&id);
        self.records.remove(&id);
        self.leave(step, &id);
        step.delete_state(state_key(&id));
        let key = Key::entry(author, id);
        if !holds(replica, step, &key) {
            step.delete_item(key);
        }
    }
}

/// What is kept of an entry that has arrived; none where nothing is known of its payer.
pub(super) fn received_record(
    step: &Step<'_>,
    replica: &Replica,
    arrived: &PendingPayment,
) -> Option<Record> {
    let PendingPayment { entry, plaintext, previous, .. } = arrived;
    let header = entry.header();
    let author = replica.author(&header.author, step)?;
    let grant: &Grant = author.grant(header.serial).or_else(|| author.grant(Serial::ENROLMENT))?;
    let (sum, purpose, memo) = match plaintext {
        Plaintext::Payment(body) => {
            let purpose = Purpose::Payment { request: body.request, category: body.category };
            (header.amount, purpose, body.memo.clone())
        }
        Plaintext::Refund(body) => {
            (body.sum, Purpose::Refund { original: body.original }, body.memo.clone())
        }
        Plaintext::GrantRequest(_) => return None,
    };
    Some(Record {
        previous: previous.as_ref().map(|held| (**held).clone()),
        party: Some(Party { author: header.author, sealing: grant.author_sealing }),
        sum,
        memo,
        ..Record::new(false, entry, grant, purpose, step.now())
    })
}
