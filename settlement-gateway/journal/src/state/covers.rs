//! Covers, open payouts and their running totals, which journal format 9 adds.

use crate::books::account::CustomerId;
use crate::cover::ShopCover;
use crate::debt::Cause;
use crate::fact::{self, Fact};
use crate::payout::Payout;
use crate::state::State;
use crate::state::advances::Terms;
use crate::state::apply::ApplyError;
use crate::state::event::COVER_FORMAT;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::cover::CoverTerms;
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::money::{Amount, Currency};

/// Maximum different terms in force per device. Older ones are merged into their maximum.
const PROMISED_MAX: usize = 4;

/// The data of a [`fact::COVER`].
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
pub(crate) struct CoverSigned {
    pub(crate) device: PublicKey,
    pub(crate) currency: Currency,
    pub(crate) terms: CoverTerms,
    /// `None` for lost terms that a device presented, which do not replace newer ones.
    pub(crate) is_custom: Option<bool>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Covers {
    pub(crate) by_device: BTreeMap<PublicKey, ShopCover>,
    /// The claim deadlines of the terms in force, earliest first.
    pub(crate) deadlines: BTreeSet<(u32, PublicKey)>,
    pub(crate) payouts: BTreeMap<Hash, Payout>,
    /// The amounts of payouts that a rebuild has replayed, until their entries settle again.
    pub(crate) parked: BTreeMap<Hash, Amount>,
    /// The unused ceilings plus the payouts at risk, in minor units.
    exposures: BTreeMap<Currency, i128>,
}

impl Covers {
    pub(crate) fn exposure(&self, currency: Currency) -> i128 {
        self.exposures.get(&currency).copied().unwrap_or(0)
    }

    pub(crate) fn currencies(&self) -> impl Iterator<Item = Currency> {
        self.exposures.keys().copied()
    }

    /// Changes a device's cover, and keeps the totals and deadlines in step.
    fn update(
        &mut self,
        device: PublicKey,
        currency: Currency,
        change: impl FnOnce(&mut ShopCover),
    ) {
        let cover = self.by_device.entry(device).or_insert_with(|| ShopCover {
            currency,
            terms: CoverTerms::default(),
            is_custom: false,
            used_by: BTreeMap::new(),
            number: 0,
            promised: Vec::new(),
            open_claims: 0,
        });
        let before = cover.unused();
        for terms in &cover.promised {
            self.deadlines.remove(&(terms.present_by, device));
        }
        change(cover);
        self.deadlines.extend(cover.promised.iter().map(|it| (it.present_by, device)));
        *self.exposures.entry(currency).or_default() +=
            i128::from(cover.unused()) - i128::from(before);
    }

    fn sign(&mut self, signed: CoverSigned, number: u64) {
        let CoverSigned { device, currency, terms, is_custom } = signed;
        self.update(device, currency, |cover| {
            if is_custom.is_some() || cover.terms.present_by < terms.present_by {
                (cover.terms, cover.is_custom) = (terms, is_custom.unwrap_or(cover.is_custom));
            }
            cover.number = number;
            cover.promised.retain(|earlier| earlier.max(terms) != terms);
            cover.promised.extend((!terms.ceiling.is_zero()).then_some(terms));
            if cover.promised.len() > PROMISED_MAX {
                let oldest = cover.promised.remove(0);
                cover.promised[0] = cover.promised[0].max(oldest);
            }
        });
    }

    /// Ends the terms of a device whose claim deadline is `until` or earlier.
    pub(super) fn expire(&mut self, (until, device): (u32, PublicKey)) -> Result<(), ApplyError> {
        let currency = self.by_device.get(&device).ok_or(ApplyError::Unknown)?.currency;
        self.update(device, currency, |cover| cover.promised.retain(|it| it.present_by > until));
        Ok(())
    }

    fn store(&mut self, mut payout: Payout, number: u64) {
        let before = self.payouts.remove(&payout.entry);
        payout.number = before.map_or(number, |it| it.number);
        let is_open = !payout.at_risk().is_zero();
        self.payouts.extend(is_open.then_some((payout.entry, payout)));
        let change = |of: fn(&Payout) -> Amount| {
            i128::from(of(&payout).minor()) - before.map_or(0, |it| i128::from(of(&it).minor()))
        };
        let at_risk = change(Payout::at_risk);
        *self.exposures.entry(payout.currency).or_default() += at_risk;
        if !payout.is_claim {
            return;
        }
        let more = at_risk + change(|it| it.written_off);
        self.update(payout.payee.key, payout.currency, |cover| {
            let used = cover.used_by.remove(&payout.payer).unwrap_or_default();
            let used = u64::try_from(i128::from(used.minor()) + more).unwrap_or(0);
            let used = Amount::new(used).unwrap_or(Amount::MAX);
            cover.used_by.extend((!used.is_zero()).then_some((payout.payer, used)));
            let others = cover.open_claims.saturating_sub(before.is_some().into());
            (cover.open_claims, cover.number) = (others.saturating_add(is_open.into()), number);
        });
    }
}

impl State {
    pub(super) fn has_cover_format(&self) -> bool {
        self.holds.format >= COVER_FORMAT
    }

    /// The open payouts that an account answers for, oldest first.
    pub(crate) fn payouts_of(&self, debtor: CustomerId) -> impl Iterator<Item = &Payout> {
        self.debts.of(debtor).filter_map(|debt| match debt.cause {
            Cause::Payout(entry) => self.covers.payouts.get(&entry),
            _ => None,
        })
    }

    /// Applies an exported fact, if it is of a kind that journal format 9 interprets.
    pub(super) fn apply_exported(&mut self, fact: &Fact, number: u64) {
        if !self.has_cover_format() {
            return;
        }
        if let Some(signed) = fact.read(fact::COVER) {
            self.covers.sign(signed, number);
        } else if let Some(payout) = fact.read(fact::PAYOUT) {
            self.covers.store(payout, number);
        } else if let Some(finding) = fact.read(fact::FINDING) {
            self.liability.note(finding);
        } else if let Some(terms) = fact.read::<Terms>(fact::ADVANCE_TERMS) {
            // The device asks for its news when its cover has another number.
            self.covers.by_device.entry(terms.device).and_modify(|it| it.number = number);
            self.advances.set_terms(terms);
        }
    }
}
