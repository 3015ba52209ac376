//! Incoming payments whose outcome the bank has already decided, whether or not this device saw the
//! original offer. The device need not accept or refuse them, so no receipt is signed within one
//! bank. See `acceptance` for payments from other banks.

use super::lookup::holds;
use super::parts::sum;
use super::receive::received_record;
use super::record::Record;
use super::update::outcome_time;
use super::{PaymentState, PendingPayment, Purpose, Wallet, WalletEffect};
use crate::input::LinkId;
use crate::limits::TOLD_CHECKPOINTS_MAX;
use crate::step::Step;
use hundi_ledger::record::Signed;
use hundi_ledger::record::checkpoint::{Checkpoint, Outcome};
use hundi_ledger::record::entry::Entry;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Replica, Shelf};

impl Wallet {
    /// Caches a bank checkpoint (signed payment outcomes) received on a link, even an outdated one.
    /// It may list the outcomes of old payments that arrive next and that the newest checkpoint
    /// omits.
    pub(crate) fn cache_checkpoint(&mut self, checkpoint: Signed<Checkpoint>) {
        self.recent_checkpoints.push_front(checkpoint);
        self.recent_checkpoints.truncate(TOLD_CHECKPOINTS_MAX);
    }

    /// Returns the bank's outcome for an entry, if the current or a cached checkpoint lists it.
    pub(super) fn known_outcome(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        entry: &Entry,
    ) -> Option<Outcome> {
        let (header, trust) = (entry.header(), replica.trust());
        let author = replica.author(&header.author, shelf)?;
        let held = author.checkpoint_in_effect(trust).map(|held| &***held);
        let told = self.recent_checkpoints.iter().map(|told| &**told);
        let told = told.filter(|told| told.author == header.author && trust.honours(*told));
        held.into_iter().chain(told).find_map(|it| it.outcome(header.sequence(), &entry.id()))
    }

    /// Records a verified incoming payment whose outcome the bank has already decided.
    pub(super) fn receive_decided(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        arrived: &PendingPayment,
        outcome: Outcome,
        source: Option<LinkId>,
    ) {
        let Some(record) = received_record(step, replica, arrived) else { return };
        let outcome_at = Some(outcome_time(step, replica, &record, outcome));
        let record = Record { previous: None, outcome: Some(outcome), outcome_at, ..record };
        let sale = self.sale_of(arrived);
        let before = sale.iter().flat_map(|sale| self.parts_of(sale));
        let before = before.filter(|part| part.state == PaymentState::Settled);
        let settled = sum(before.chain([&record]).map(|part| part.sum));
        sale.into_iter().for_each(|sale| self.add_part(step, record.id, sale));
        if let Purpose::Payment { request, .. } = record.purpose
            && outcome == Outcome::Settled
            && let Some(request) = self.requests.get_mut(&request)
            && !request.standing
            && request.answered.is_none()
            // Payment requests are unsigned, so a payer can alter the amount. An underpayment must
            // not mark the request as paid.
            && request.amount.or(sale.map(|sale| sale.whole)).is_none_or(|asked| asked <= settled)
        {
            request.answered = Some(record.id);
            step.put_state(request.state_key(), request);
        }
        let key = Key::entry(record.author(), record.id);
        if !holds(replica, step, &key) {
            step.put_wallet_item(key, Item::Entry((*arrived.entry).clone()).encode());
        }
        self.record_changed(step, replica, record);
        sale.into_iter().for_each(|sale| self.validate_sale(step, replica, &sale, None));
        self.accept_settled(step, replica, &arrived.entry.id());
        self.effects.extend(source.map(WalletEffect::SyncSoon));
    }
}
