//! Shop cover: the bank pays a covered device's unpaid sales at once, up to a
//! ceiling, and takes over their [debts](crate::payout).
//!
//! The bank's worst case is the unused part of every ceiling, plus the payouts at risk, plus the
//! grants' guarantees and the [advances](crate::advance). It never signs a cover that the guarantee
//! pool does not back.

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::fact::COVER;
use crate::input::Keys;
use crate::output::Outputs;
use crate::payout::Resolution;
use crate::refusal::HandleError;
use crate::state::State;
use crate::state::covers::CoverSigned;
use crate::state::event::{Change, Event};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use core::cmp::Reverse;
use hundi_ledger::codec::List;
use hundi_ledger::cover::{CLAIMS_MAX, ClaimError, Cover, CoverClaim, CoverTerms, PAYERS_MAX};
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::money::{Amount, Currency};

/// The bank's record of one device's cover. It outlives its terms, because the ceiling is
/// cumulative.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ShopCover {
    /// The currency of all amounts.
    pub currency: Currency,
    /// The newest terms.
    pub terms: CoverTerms,
    /// Whether staff chose them. Otherwise they follow the bank's default.
    pub is_custom: bool,
    /// The part of the ceiling that claims have used, by payer.
    pub used_by: BTreeMap<PublicKey, Amount>,
    /// The number of the event that last changed the terms or their use.
    pub number: u64,
    /// The terms whose claim deadline has not passed. The device may still hold any of them.
    pub(crate) promised: Vec<CoverTerms>,
    pub(crate) open_claims: u16,
}

impl ShopCover {
    /// The part of the ceiling that claims have used.
    pub fn used(&self) -> Amount {
        let all = self.used_by.values();
        all.fold(Amount::ZERO, |sum, it| sum.add(*it).unwrap_or(Amount::MAX))
    }

    /// The limits that apply to a claim at `time`. A reduction waits for the earlier deadline.
    pub fn in_force(&self, time: u64) -> CoverTerms {
        let live = self.promised.iter().filter(|it| time <= it.claim_until());
        live.fold(CoverTerms::default(), |all, it| all.max(*it))
    }

    /// The maximum cost of further claims, in minor units.
    pub fn unused(&self) -> u64 {
        self.in_force(0).ceiling.minor().saturating_sub(self.used().minor())
    }
}

/// A command on cover or liability, for [`Bank::act`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Gives a device cover, or renews or changes it. A ceiling of zero withdraws it.
    SetCover {
        /// The shop's device.
        device: PublicKey,
        /// The new terms.
        terms: CoverTerms,
        /// Whether staff chose them. The bank's default never replaces such amounts by itself.
        is_custom: bool,
    },
    /// Offers a covered device an [advance](crate::advance). Zero withdraws it.
    OfferAdvance {
        /// The shop's device.
        device: PublicKey,
        /// The most that the bank lends. It cannot exceed the cover's ceiling.
        amount: Amount,
        /// Whether staff chose it. The bank's default never replaces such an amount.
        is_custom: bool,
    },
    /// Withdraws a device's advance, and pays its [spent part](Bank::advance_spent) from the pool.
    WriteOffAdvance(PublicKey),
    /// Carries out the staff's decision on an open debt or payout.
    Resolve(Hash, Resolution),
    /// Records that a double-spending device was stolen or copied by somebody else. Its owner
    /// then loses only what its reserves pay.
    FindRobbed(PublicKey),
    /// Lets the owner of a double-spending device have offline limits again.
    ApproveLimits(PublicKey),
    /// Records that the accounts have one owner, so that each pays the others' debts.
    JoinAccounts(Vec<CustomerId>),
    /// The same as [`Input::CloseCase`](crate::input::Input::CloseCase).
    CloseCase(PublicKey, Vec<Hash>),
}

/// The reason why an [`Action`] was rejected. The state is then unchanged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ActionError {
    /// The bank is halted, or a device or account is unknown.
    #[error(transparent)]
    Handle(#[from] HandleError),
    /// The pool does not back the bank's worst case. Holds what it lacks, in minor units.
    #[error("the guarantee pool lacks {0} minor units")]
    Pool(i128, Currency),
    /// The device is frozen, or is a delegate's.
    #[error("a frozen device or a delegate's key cannot have cover")]
    Ineligible,
    /// The advance exceeds the ceiling of the device's cover, or it has none.
    #[error("an advance needs a cover whose ceiling is at least as high")]
    AboveCeiling,
    /// The device's reserves hold all that the bank has lent for it.
    #[error("this device has spent nothing of an advance")]
    NothingSpent,
    /// The payment has no open debt or payout.
    #[error("nothing is owed for payment {0}")]
    NotOwed(Hash),
    /// The device has not spent twice.
    #[error("this device has no double-spend case")]
    NoCase,
}

/// What [`Bank::due_cover`] finds.
#[derive(Clone, Debug)]
pub struct DueCover {
    /// The command that issues or renews the cover, if that is due.
    pub action: Option<Action>,
    /// Whether the pool cannot back the ceiling that the device should have.
    pub is_short: bool,
}

impl Event {
    /// Returns the device whose cover or advance terms the event sets.
    pub fn covered_device(&self) -> Option<PublicKey> {
        let Change::Noted { fact } = &self.change else { return None };
        fact.read(COVER).map(|it: CoverSigned| it.device).or_else(|| self.advance_terms_of())
    }
}

/// The bank's answers to claims, in order. `Ok` means that it has paid the sale.
pub type ClaimAnswers = Vec<Result<(), ClaimError>>;

impl Bank {
    /// Like [`Bank::decide`], for an [`Action`].
    ///
    /// # Errors
    /// See [`ActionError`].
    pub fn act(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        action: Action,
        keys: &Keys,
    ) -> Result<Outputs, ActionError> {
        self.require_running()?;
        self.transact(now, entropy, keys, |work| match action {
            Action::SetCover { device, terms, is_custom } => {
                work.set_cover(device, terms, is_custom)
            }
            Action::OfferAdvance { device, amount, is_custom } => {
                work.offer_advance(device, amount, is_custom)
            }
            Action::WriteOffAdvance(device) => work.write_off_advance(device),
            Action::Resolve(entry, resolution) => work.resolve(entry, resolution),
            Action::FindRobbed(key) => work.find_robbed(key),
            Action::ApproveLimits(key) => work.approve_limits(key),
            Action::JoinAccounts(accounts) => work.join_accounts(&accounts),
            Action::CloseCase(key, denied) => Ok(work.close_case(key, &denied)?),
        })
    }

    /// Pays the claims of an authenticated `device`. `cover` is the signed record that it holds,
    /// which the bank honours even if a restore has lost it.
    ///
    /// # Errors
    /// If the bank is halted or the device is unknown.
    pub fn claim(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        (device, cover): (PublicKey, &[u8]),
        claims: &[CoverClaim],
        keys: &Keys,
    ) -> Result<(Outputs, ClaimAnswers), HandleError> {
        self.require_running()?;
        let mut answers = Vec::new();
        let outputs = self.transact(now, entropy, keys, |work| {
            work.author(&device)?;
            work.adopt_cover(device, cover);
            answers.extend(claims.iter().map(|claim| work.claim(device, claim)));
            Ok::<_, HandleError>(())
        })?;
        Ok((outputs, answers))
    }

    /// Decides whether to issue or renew the cover of a device that is in contact. `default` is its
    /// ceiling unless staff have set one.
    ///
    /// A connected shop's cover is renewed weekly, so that it always has 23 of its 30 days left. One
    /// that relies on a courier gets a new cover on every trip.
    pub fn due_cover(
        &self,
        device: PublicKey,
        default: Amount,
        has_courier: bool,
        now: u32,
    ) -> DueCover {
        let held = self.covers().get(&device);
        let (old, is_custom) = held.map_or_else(Default::default, |it| (it.terms, it.is_custom));
        let same = CoverTerms::new(old.ceiling, Some(old.per_payer), now);
        let wanted = if is_custom { same } else { CoverTerms::new(default, None, now) };
        let is_backed = |terms: &CoverTerms| {
            let counted = held.map_or(0, |it| it.used().minor().saturating_add(it.unused()));
            let more = terms.ceiling.minor().saturating_sub(counted);
            let currency = self.authors().get(&device).map(|it| it.currency);
            more == 0 || currency.is_some_and(|it| i128::from(more) <= self.free_pool(it))
        };
        let age = if has_courier { 86_400 } else { 7 * 86_400 };
        let is_old =
            !old.ceiling.is_zero() && old.accept_until.saturating_add(age) <= same.accept_until;
        let terms = [wanted, same].into_iter().find(is_backed);
        let terms = terms.filter(|it| is_old || it.ceiling != old.ceiling);
        let action = terms.map(|terms| Action::SetCover { device, terms, is_custom });
        DueCover { action, is_short: !is_backed(&wanted) }
    }

    /// Every device that has or had cover.
    pub fn covers(&self) -> &BTreeMap<PublicKey, ShopCover> {
        &self.state.covers.by_device
    }

    /// Drafts the record that tells a device its cover, to be signed under `certificate` with the
    /// settlement key.
    pub fn draft_cover(&self, device: &PublicKey, certificate: u16) -> Option<Cover> {
        let held = self.covers().get(device)?;
        let mut used_by = Vec::from_iter(held.used_by.iter().map(|(key, it)| (*key, *it)));
        used_by.sort_by_key(|(_, amount)| Reverse(*amount));
        used_by.truncate(PAYERS_MAX);
        let mut cover = Cover::new(self.state.author_id(*device), held.currency, held.terms);
        (cover.certificate, cover.epoch, cover.number) = (certificate, self.epoch(), held.number);
        (cover.used, cover.used_by) = (held.used(), List::new(used_by).ok()?);
        cover.claims_left = CLAIMS_MAX.saturating_sub(held.open_claims);
        Some(cover)
    }

    /// The most that cover, advances and guarantees can still cost the bank, whatever the copies and
    /// collusion, in minor units.
    pub fn worst_case(&self, currency: Currency) -> i128 {
        let guarantees = self.guaranteed.iter().map(|customer| self.exposure(customer, currency));
        let State { covers, advances, .. } = &self.state;
        guarantees.sum::<i128>() + covers.exposure(currency) + advances.exposure(currency)
    }

    /// The guarantee pool's balance minus the worst case, in minor units.
    pub fn free_pool(&self, currency: Currency) -> i128 {
        self.books().balance(Account::GuaranteePool, currency) - self.worst_case(currency)
    }
}
