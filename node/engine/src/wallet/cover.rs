//! Shop cover: counts unsettled sales against the bank's [`Cover`], marks those that it guarantees,
//! and queues their claims.
//!
//! A sale stops counting when it settles by itself. Once a claim may have been sent, it counts until
//! the bank answers, because only then does the signed cover include it.

use super::lookup::checkpoint;
use super::parts::sum;
use super::record::Record;
use super::update::author_of;
use super::{PaymentState, Purpose, Wallet};
use crate::cover::{CoverExchange, CoverView, Guarantee, GuaranteeStatus};
use crate::output::Event;
use crate::step::Step;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::cover::{CLAIMS_PER_REQUEST_MAX, ClaimError, Cover, CoverClaim};
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Subject;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::sorted::{SortedMap, SortedSet};
use hundi_ledger::verdict::payee::Judgement;

/// Key of the settings' row, and prefix of each mark's. Like `SUSPENDED_KEY`, it lets an earlier
/// release open the wallet.
pub(crate) const COVER_KEY: &[u8] = b"author/cover/";

#[derive(Default)]
pub(super) struct Coverage {
    settings: Settings,
    marks: SortedMap<Hash, Mark>,
    /// The marked entries that count against the cover.
    pending: SortedSet<Hash>,
    /// The claims that the bank has postponed since this cover arrived. They are sent last, so
    /// that they cannot fill every request.
    postponed: SortedSet<Hash>,
}

#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Settings {
    /// The verified cover, and its signed encoding.
    cover: Option<(Cover, Vec<u8>)>,
    is_guaranteed_only: bool,
}

#[derive(Clone, BorshSerialize, BorshDeserialize)]
struct Mark {
    guarantee: Guarantee,
    /// The encoded entry while it is claimed. The store may drop its own copy first.
    entry: Vec<u8>,
}

impl Coverage {
    /// Loads the state row whose key is [`COVER_KEY`] followed by `suffix`.
    pub(super) fn load(&mut self, suffix: &[u8], bytes: &[u8]) -> Option<()> {
        match suffix.try_into() {
            Ok(id) => self.index(Hash(id), borsh::from_slice(bytes).ok()?),
            Err(_) => self.settings = borsh::from_slice(bytes).ok()?,
        }
        Some(())
    }

    fn index(&mut self, id: Hash, mark: Mark) {
        match mark.guarantee.status {
            GuaranteeStatus::Open | GuaranteeStatus::Claiming => self.pending.insert(id),
            _ => self.pending.remove(&id),
        };
        self.marks.insert(id, mark);
    }

    fn store(&mut self, step: &mut Step<'_>, id: Hash, mark: Mark) {
        step.put_state([COVER_KEY, &id.0].concat(), &mark);
        self.index(id, mark);
    }

    pub(super) fn is_pending(&self, id: &Hash) -> bool {
        self.pending.contains(id)
    }

    pub(super) fn is_claiming(&self, id: &Hash) -> bool {
        self.status(id) == Some(GuaranteeStatus::Claiming)
    }

    /// The signed cover, or nothing.
    pub(super) fn signed(&self) -> &[u8] {
        self.settings.cover.as_ref().map_or(&[], |(_, bytes)| bytes)
    }

    /// Deletes the mark of a sale that is being archived.
    pub(super) fn take_mark(&mut self, step: &mut Step<'_>, id: &Hash) -> Option<Guarantee> {
        let mark = self.marks.remove(id)?;
        step.delete_state([COVER_KEY, &id.0].concat());
        Some(mark.guarantee)
    }

    pub(super) fn restore_mark(&mut self, step: &mut Step<'_>, id: Hash, guarantee: Guarantee) {
        self.store(step, id, Mark { guarantee, entry: Vec::new() });
    }

    fn status(&self, id: &Hash) -> Option<GuaranteeStatus> {
        Some(self.marks.get(id)?.guarantee.status)
    }
}

impl Wallet {
    pub(crate) fn guarantee(&self, id: &Hash) -> Option<Guarantee> {
        Some(self.coverage.marks.get(id)?.guarantee)
    }

    /// The payer and amount of each entry that counts against the cover.
    fn pending_sales(&self) -> impl Iterator<Item = (PublicKey, Amount)> {
        let records = self.coverage.pending.iter().filter_map(|id| self.records.get(id));
        records.map(|record| (record.author().key, record.sum))
    }

    /// The cover, if it guarantees `count` further entries at `now`.
    fn active_cover(&self, replica: &Replica, now: u32, count: usize) -> Option<&Cover> {
        let (cover, _) = self.coverage.settings.cover.as_ref()?;
        let now = now.max(replica.bank_time(cover.device.bank));
        let has_room = self.coverage.pending.len() + count <= usize::from(cover.claims_left);
        (now <= cover.terms.accept_until && has_room).then_some(cover)
    }

    /// Marks a sale that is about to be accepted as guaranteed, if all its `judged` entries fit the
    /// cover. Returns false if the shop refuses it instead.
    pub(super) fn cover_sale(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        judged: &[(Hash, Judgement)],
    ) -> bool {
        let accepted = judged.iter().filter(|(_, it)| matches!(it, Judgement::Accept { .. }));
        let parts: Vec<&Record> = accepted.filter_map(|(id, _)| self.records.get(id)).collect();
        let Some(first) = parts.first().filter(|it| matches!(it.purpose, Purpose::Payment { .. }))
        else {
            return true;
        };
        let is_voucher =
            judged.iter().any(|it| matches!(it.1, Judgement::Accept { unsure: true, .. }));
        let (payer, total) = (first.author(), sum(parts.iter().map(|part| part.sum)));
        let cover = self.active_cover(replica, step.now(), parts.len()).filter(|cover| {
            (payer.bank, first.currency, is_voucher) == (cover.device.bank, cover.currency, false)
                && total <= cover.room(Some(&payer.key), self.pending_sales())
        });
        let Some(present_by) = cover.map(|it| it.terms.present_by) else {
            let at_counter =
                |id| self.waiting.get(id).is_some_and(|it| self.is_open_sale(it, step.now()));
            return !(self.coverage.settings.is_guaranteed_only
                && parts.iter().any(|it| at_counter(&it.id)));
        };
        let guarantee = Guarantee { present_by, status: GuaranteeStatus::Open };
        for id in Vec::from_iter(parts.iter().map(|part| part.id)) {
            self.coverage.store(step, id, Mark { guarantee, entry: Vec::new() });
        }
        true
    }

    /// Frees the guaranteed sales that have settled, and queues claims for those that will not.
    pub(super) fn update_guarantees(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        subject: Subject,
    ) {
        if self.coverage.marks.is_empty() {
            return;
        }
        // A restore can reopen a settled sale for as long as its entry is kept.
        let kept = author_of(subject).into_iter().flat_map(|it| self.kept_records(Some(it)));
        let records =
            self.coverage.pending.iter().filter_map(|id| self.records.get(id)).chain(kept);
        let concerned = records.filter(|record| match subject {
            Subject::Author(author) => record.author() == author,
            Subject::Bank(bank) => record.author().bank == bank,
        });
        let changes = concerned.filter_map(|it| Some((it.id, self.next_mark(step, replica, it)?)));
        for (id, mark) in Vec::from_iter(changes) {
            self.correspondence.is_current &= mark.entry.is_empty();
            self.coverage.store(step, id, mark);
        }
    }

    /// Claims a guaranteed sale that a restored bank no longer pays.
    pub(super) fn reclaim(&mut self, step: &mut Step<'_>, id: &Hash) {
        let is_unclaimed =
            |it: &Guarantee| matches!(it.status, GuaranteeStatus::Open | GuaranteeStatus::Settled);
        let record = self.records.get(id).filter(|it| it.state != PaymentState::Refused);
        let entry = record.and_then(|it| step.item(&Key::entry(it.author(), *id)));
        if let Some((guarantee, entry)) = self.guarantee(id).filter(is_unclaimed).zip(entry) {
            let guarantee = Guarantee { status: GuaranteeStatus::Claiming, ..guarantee };
            self.coverage.store(step, *id, Mark { guarantee, entry });
        }
    }

    fn next_mark(&self, shelf: &dyn Shelf, replica: &Replica, record: &Record) -> Option<Mark> {
        let (guarantee, payer) = (self.guarantee(&record.id)?, record.author());
        let named = checkpoint(replica, shelf, &payer)
            .and_then(|it| it.outcome(record.sequence(), &record.id));
        let status = match (guarantee.status, record.state) {
            (GuaranteeStatus::Open, PaymentState::Settled | PaymentState::Refused) => {
                GuaranteeStatus::Settled
            }
            // The bank may defer such an entry, and then never tells its outcome.
            (GuaranteeStatus::Open, PaymentState::Received) => {
                let is_late = replica.bank_time(payer.bank) >= record.claim_until;
                (is_late || replica.is_proven(&payer)).then_some(GuaranteeStatus::Claiming)?
            }
            (GuaranteeStatus::Open, _) => GuaranteeStatus::Claiming,
            (GuaranteeStatus::Settled | GuaranteeStatus::Paid, PaymentState::Settled) => {
                (named == Some(Outcome::Contested)).then_some(GuaranteeStatus::Claiming)?
            }
            _ => return None,
        };
        let entry = match status {
            GuaranteeStatus::Claiming => shelf.item(&Key::entry(payer, record.id))?,
            _ => Vec::new(),
        };
        Some(Mark { guarantee: Guarantee { status, ..guarantee }, entry })
    }

    /// Stores a signed cover, together with the answers to the claims that it includes.
    pub(crate) fn set_cover(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        bytes: Vec<u8>,
        answers: &[(Hash, Result<(), ClaimError>)],
    ) {
        let held = self.coverage.settings.cover.as_ref();
        if bytes != self.coverage.signed() {
            let Some(cover) = Cover::verify(&bytes, replica.trust(), &self.keys.author) else {
                return;
            };
            let rank = |it: &Cover| (it.epoch, it.number);
            let is_newer = |held: &Cover| {
                rank(held) < rank(&cover) && Cover { epoch: cover.epoch, ..held.clone() } != *cover
            };
            if held.is_none_or(|(held, _)| is_newer(held)) {
                self.coverage.postponed.clear();
                self.coverage.settings.cover = Some((Cover::clone(&cover), bytes));
                step.put_state(COVER_KEY.to_vec(), &self.coverage.settings);
            }
        }
        self.correspondence.is_current = false;
        for (id, answer) in answers {
            let status = match answer {
                Ok(()) | Err(ClaimError::AlreadyPaid) => GuaranteeStatus::Paid,
                Err(ClaimError::Settled) => GuaranteeStatus::Settled,
                Err(ClaimError::Later) => {
                    self.coverage.postponed.extend(self.coverage.pending.get(id));
                    continue;
                }
                Err(refusal) => GuaranteeStatus::Refused(*refusal),
            };
            let claimed = self.guarantee(id).filter(|it| it.status == GuaranteeStatus::Claiming);
            let Some((claimed, record)) = claimed.zip(self.records.get(id)) else { continue };
            let mark = Mark { guarantee: Guarantee { status, ..claimed }, entry: Vec::new() };
            step.event(Event::PaymentChanged { id: *id, state: record.state });
            self.coverage.store(step, *id, mark);
        }
    }

    pub(crate) fn announce_cover(&mut self, number: u64) {
        let held = self.coverage.settings.cover.as_ref();
        if held.is_none_or(|(it, _)| it.number != number) {
            (self.correspondence.is_news_due, self.correspondence.is_current) = (true, false);
        }
    }

    pub(crate) fn set_guaranteed_only(&mut self, step: &mut Step<'_>, is_on: bool) {
        self.coverage.settings.is_guaranteed_only = is_on;
        step.put_state(COVER_KEY.to_vec(), &self.coverage.settings);
    }

    /// Whether the bank has paid a sale's claim, which its outcome may never say.
    pub(super) fn is_paid_by_cover(&self, record: &Record) -> bool {
        self.coverage.status(&record.id) == Some(GuaranteeStatus::Paid)
            && record.state != PaymentState::Refused
    }

    pub(super) fn claims(&self) -> impl Iterator<Item = (Hash, CoverClaim)> {
        let claim = |id: &Hash| {
            let mark = self.coverage.marks.get(id).filter(|it| !it.entry.is_empty())?;
            let record =
                self.records.get(id).filter(|it| it.verdict == Some(PayeeVerdict::Accepted))?;
            Some((*id, CoverClaim::new(mark.entry.clone(), record.receipt.as_ref()?.1.clone())))
        };
        let Coverage { pending, postponed, .. } = &self.coverage;
        pending.difference(postponed).chain(postponed).filter_map(claim)
    }

    pub(crate) fn cover_exchange(&self) -> CoverExchange {
        let claims = Vec::from_iter(self.claims().map(|it| it.1).take(CLAIMS_PER_REQUEST_MAX));
        let is_due = self.correspondence.is_news_due || !claims.is_empty();
        CoverExchange { is_due, cover: self.coverage.signed().to_vec(), claims }
    }

    pub(crate) fn cover_view(&self, replica: &Replica, now: u32) -> CoverView {
        let active = self.active_cover(replica, now, 1);
        CoverView {
            cover: self.coverage.settings.cover.as_ref().map(|(cover, _)| cover.clone()),
            room: active.map_or(Amount::ZERO, |it| it.room(None, self.pending_sales())),
            pending: sum(self.pending_sales().map(|(_, amount)| amount)),
            claims_due: self
                .coverage
                .pending
                .iter()
                .filter(|id| self.coverage.is_claiming(id))
                .count(),
            is_active: active.is_some_and(|it| !it.terms.ceiling.is_zero()),
            is_guaranteed_only: self.coverage.settings.is_guaranteed_only,
        }
    }
}
