//! Incoming payments: decrypts entries addressed to this device and queues them for validation.

use super::lookup::holds;
use super::record::{Party, Record, state_key};
use super::{PendingPayment, Purpose, Wallet};
use crate::input::LinkId;
use crate::limits::{UNDECIDED_PER_PAYER_MAX, WAITING_MAX};
use crate::output::Event;
use crate::step::Step;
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
use hundi_ledger::sorted::SortedMap;
use hundi_ledger::verdict::payee::DeferReason;

/// How an incoming entry concerns the wallet, determined before its signature is verified.
#[derive(Default)]
#[allow(clippy::large_enum_variant)] // Short-lived.
pub(crate) enum EntryRelevance {
    /// The entry needs no action from the wallet.
    #[default]
    Unrelated,
    /// A payment that this device has already accepted or refused. Its receipt is sent again.
    Answered,
    /// An entry under this device's key that this device did not sign.
    ClonedKey,
    /// A payment to this device.
    Paid(DecryptedBody),
}

impl Wallet {
    /// Determines whether an entry concerns this wallet, and resends the receipt if its payer has
    /// sent it again. An entry that is already stored (`is_held`) is decrypted again only if it was
    /// sent as a payment offer.
    pub(crate) fn classify_entry(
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
        if self.is_signed_elsewhere(&entry.header().author, &claim) {
            return EntryRelevance::ClonedKey;
        }
        if is_held && offered_on.is_none() {
            return EntryRelevance::Unrelated;
        }
        self.open_entry(replica, shelf, entry)
            .map_or(EntryRelevance::Unrelated, EntryRelevance::Paid)
    }

    /// Decrypts an entry as its payee. Returns `None` if it does not pay this device.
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
            // The payer's spending grant may have expired since the bank processed this entry.
            // Decrypt with the key in the payer's enrolment grant, which is the same and never
            // expires.
            self.known_outcome(replica, shelf, entry)?;
            author.grant_in_effect(trust, bank_time, Serial::ENROLMENT)
        })?;
        let secret = &self.keys.sealing;
        let shared = self.shared.agree(secret, &grant.author_sealing).ok()?;
        let opened = seal::open_as_payee(&self.network, header, entry.body(), &shared).ok()?;
        (opened.plaintext.payee() == Some(self.keys.author)).then_some(opened)
    }

    /// Records and validates a verified incoming payment that arrived on `source`.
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
            return self.validate_payment(step, replica, &id, link);
        }
        if self.archive.find(step, &id).is_some() {
            return;
        }
        // If the bank has already processed the payment, record its outcome without signing a
        // receipt. The exception is a settled payment that must be refused, such as one for a
        // cancelled request.
        let decided = self.known_outcome(replica, step, &arrived.entry);
        let is_unwanted = decided == Some(Outcome::Settled)
            && (self.is_unwanted(&arrived) || self.declines_settled(&arrived, step.now()));
        if let Some(outcome) = decided.filter(|_| !is_unwanted) {
            return self.receive_decided(step, replica, &arrived, outcome, source);
        }
        let undecided = self.open_records().filter(|record| record.is_undecided() && !record.ended);
        let of_payer = undecided.filter(|record| record.author() == author).count();
        if of_payer >= UNDECIDED_PER_PAYER_MAX {
            return self.reply_not_now(link, id, DeferReason::BeyondWindow);
        }
        if self.waiting.len() >= WAITING_MAX {
            self.drop_waiting(step, replica);
        }
        let Some(record) = received_record(step, replica, &arrived) else { return };
        self.sale_of(&arrived).into_iter().for_each(|sale| self.add_part(step, id, sale));
        record.store(step);
        step.event(Event::PaymentChanged { id, state: record.state });
        let key = Key::entry(author, id);
        if !holds(replica, step, &key) {
            step.put_wallet_item(key, Item::Entry((*arrived.entry).clone()).encode());
        }
        self.index(record);
        self.waiting.insert(id, arrived);
        if is_unwanted {
            self.validate_payment(step, replica, &id, link);
        }
        self.update(step, replica, Subject::Author(author));
        self.validate_payment(step, replica, &id, link);
    }

    /// Frees a slot in the queue of payments awaiting validation, by dropping the oldest one of the
    /// payer that has the most. That payment is validated if it is sent again.
    fn drop_waiting(&mut self, step: &mut Step<'_>, replica: &Replica) {
        let mut by_author: SortedMap<AuthorId, (usize, Reverse<(u32, Hash)>)> = SortedMap::new();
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
        self.remove_part(step, &id);
        step.delete_state(state_key(&id));
        let key = Key::entry(author, id);
        if !holds(replica, step, &key) {
            step.delete_item(key);
        }
    }
}

/// Builds the history record of an incoming payment. Returns `None` if no grant of its payer is
/// held.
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
