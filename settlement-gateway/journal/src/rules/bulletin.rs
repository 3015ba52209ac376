//! Bulletins: signed announcements of the bank's time, freeze-list digest and journal hash.

use crate::state::event::Change;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::record::VERSION;
use hundi_ledger::record::bulletin::{Bulletin, freezes_digest};
use hundi_ledger::record::item::Item;

impl Work<'_> {
    /// Signs a bulletin (heartbeat) and increments the epoch, which numbers bulletins. The epoch
    /// first catches up with the clock, because it caps the time that a bulletin may state.
    pub(crate) fn sign_bulletin(&mut self) {
        let definition = self.bank.network.definition();
        let (start, step) = (definition.start, definition.epoch_seconds);
        // Prefer the timestamp override, so that a wrong clock does not use up future heartbeat
        // numbers.
        let clock = self.bank.date.unwrap_or(self.now).saturating_sub(u64::from(start));
        let elapsed = u32::try_from(clock).unwrap_or(u32::MAX);
        let epoch = self.state().epoch.max(elapsed.div_ceil(step));
        let reach = u64::from(start) + u64::from(epoch) * u64::from(step);
        let time = self.bank_time.max(u64::from(start)).min(reach);
        let all = self.bank.state.authors.values().filter_map(|author| Some(author.freeze?.id));
        let freezes =
            Vec::from_iter(self.bank.freezes.get_or_insert_with(|| all.collect()).iter().copied());
        let network = self.bank.network.id();
        let bulletin = Bulletin {
            version: VERSION,
            bank: self.state().bank,
            certificate: self.keys.settle_certificate,
            epoch,
            time: u32::try_from(time).unwrap_or(u32::MAX),
            freezes: u32::try_from(freezes.len()).unwrap_or(u32::MAX),
            freezes_digest: freezes_digest(&network, freezes),
            journal_head: self.state().head,
        };
        let signed = self.sign(bulletin, &*self.keys.settle);
        self.record(Change::BulletinSigned { epoch, id: signed.id() }, Vec::new());
        self.publish(&Item::Bulletin(signed));
    }
}
