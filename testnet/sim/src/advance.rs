//! Advances: staff offer them to covered phones, whose owners agree, change their minds, and spend
//! their takings. `check::advance` judges what honest ones spend.

use super::adversary::Kind as Adversary;
use super::canary::Bug;
use super::cover::CEILING;
use super::people::LIMIT;
use super::world::World;
use hundi_engine::Control;
use hundi_engine::cover::AdvanceView;
use hundi_journal::cover::Action;
use hundi_ledger::id::AuthorId;
use hundi_ledger::mail::AdvanceStatement;
use hundi_ledger::money::Amount;
use hundi_people::{amount, rupees};

/// The advance in random runs, in minor units.
pub(super) const ADVANCE: u64 = CEILING;
/// A shop's first deposit. Most need their takings after a few purchases.
const SHOP_FUNDS: [u64; 6] = [1, 300, 600, 600, LIMIT, 10 * LIMIT];
/// Time for a phone to exchange mail with its gateway.
const EXCHANGE_MS: u64 = 5_000;

impl World {
    pub(super) fn has_advances(&self) -> bool {
        self.scenario.ways.advances > 0
            || self.scenario.adversaries.contains(&Adversary::Overdrawer)
    }

    pub(super) fn is_overdrawer(&self, node: u32) -> bool {
        self.nodes[node as usize].adversary == Some(Adversary::Overdrawer)
    }

    /// Whether a random run offers a phone an advance.
    pub(super) fn has_advance(&self, node: u32) -> bool {
        let behind = self.nodes.len() as u32 - 1 - node;
        behind < self.scenario.ways.advances && self.has_cover(node) || self.is_overdrawer(node)
    }

    pub(super) fn draw_shop_funds(&mut self, node: u32) -> u64 {
        let funds = self.advance_rng.one_of(&SHOP_FUNDS);
        if self.is_overdrawer(node) { 1 } else { funds }
    }

    /// A running bank's worst case, if the run has advances. Other runs can be too large to ask often.
    pub(super) fn worst_case_with_advances(&self, bank: u32) -> Option<i128> {
        let books = self.hosts[bank as usize].bank.as_ref().filter(|_| self.has_advances())?;
        Some(books.worst_case(rupees()))
    }

    pub(super) fn offer_advance(&mut self, node: u32, minor: u64) {
        let (bank, identity) = (self.bank_of(node), self.node(node).device.identity);
        let Some(author) = identity.map(|it| it.author()) else { return };
        self.recorder.record_offer(author, minor);
        let action =
            Action::OfferAdvance { device: author.key, amount: amount(minor), is_custom: true };
        self.call_bank(bank, |it, now, entropy, keys| it.act(now, entropy, action, keys));
        self.record_worst_case(bank);
    }

    /// Connects phones to their banks, where their owners agree to the offers and get larger grants.
    pub(super) fn agree_at_branch(&mut self, shops: &[u32]) {
        if shops.is_empty() {
            return;
        }
        for is_offer_known in [false, true, false] {
            for &shop in shops {
                if is_offer_known {
                    self.consent(shop, self.advance_of(shop).offered);
                }
                self.begin_uplink(shop, self.bank_of(shop), 30);
            }
            self.run_for(EXCHANGE_MS);
            shops.iter().for_each(|shop| self.cut_links(*shop));
        }
    }

    fn advance_of(&self, node: u32) -> AdvanceView {
        self.nodes[node as usize].device.engine.as_ref().map(|it| it.advance()).unwrap_or_default()
    }

    fn consent(&mut self, node: u32, up_to: Amount) {
        let Some(identity) = self.node(node).device.identity else { return };
        self.recorder.record_consent(identity.author(), up_to.minor());
        self.control(node, Control::Advance { up_to });
    }

    /// Lets a shop's owner agree to an offer, and now and then lets her or staff change the amount.
    pub(super) fn review_advance(&mut self, node: u32) {
        if !self.has_advance(node) {
            return;
        }
        let (view, other) =
            (self.advance_of(node), self.advance_rng.one_of(&[0, ADVANCE / 4, ADVANCE]));
        match self.advance_rng.below(100) {
            0..8 => self.offer_advance(node, other),
            8..14 => self.consent(node, amount(other)),
            14..70 if view.agreed < view.offered => self.consent(node, view.offered),
            _ => {}
        }
    }

    /// Returns all that a shop's wallet offers, for one in three of its purchases.
    pub(super) fn all_takings(&mut self, payer: u32) -> Option<Amount> {
        let is_all = self.advance_of(payer).is_binding && self.advance_rng.percent(33);
        is_all.then(|| amount(self.offered(payer))).filter(|it| !it.is_zero())
    }

    /// Drafts the statement of a notice. A modified wallet ignores it, and so gets none.
    pub(super) fn draft_statement(
        &self,
        bank: u32,
        device: AuthorId,
        now: u32,
    ) -> Option<AdvanceStatement> {
        let books = self.hosts[bank as usize].bank.as_ref()?;
        let mut statement = books.draft_advance(&device.key, amount(LIMIT), now)?;
        if self.canary == Some(Bug::ForgetsLoan) {
            statement.own += i64::try_from(books.lent_to(&device.key).minor()).ok()?;
        }
        let is_ignored = self.truth.owners.get(&device).is_some_and(|it| self.is_overdrawer(*it));
        (!is_ignored).then_some(statement)
    }

    /// Has staff write off every advance that is still spent.
    pub(super) fn write_off_advances(&mut self, bank: u32) {
        let Some(books) = &self.hosts[bank as usize].bank else { return };
        let spent = books.advances().keys().map(|key| (*key, books.advance_spent(key).minor()));
        for (key, minor) in Vec::from_iter(spent.filter(|(_, minor)| *minor > 0)) {
            let action = Action::WriteOffAdvance(key);
            if self.call_bank(bank, |it, now, entropy, keys| it.act(now, entropy, action, keys)) {
                self.counters.advances_lost += minor;
            }
        }
    }
}
