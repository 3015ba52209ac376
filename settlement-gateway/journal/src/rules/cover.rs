//! Signing cover, and paying claims under it. The bank trusts neither the shop's clock nor its
//! count: it checks the two signatures, the deadline and both limits.

use crate::books::account::Account;
use crate::books::transaction::Side;
use crate::cover::{ActionError, ShopCover};
use crate::debt::{HoldReason, UnpaidEntry};
use crate::fact::{COVER, COVER_EXPIRED};
use crate::intake::prepare::Submission;
use crate::limits::EXPIRIES_PER_TICK_MAX;
use crate::payout::Payout;
use crate::state::EntryStatus;
use crate::state::covers::CoverSigned;
use crate::state::event::Change;
use crate::state::lost_sales::LostSale;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::body::Plaintext;
use hundi_ledger::cover::{CLAIMS_MAX, ClaimError, Cover, CoverClaim, CoverTerms};
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::money::Amount;
use hundi_ledger::record::Verified;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Entry, Header, Kind};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::seal::open;
use hundi_ledger::trust::VerifiedItem;

impl Work<'_> {
    pub(crate) fn set_cover(
        &mut self,
        device: PublicKey,
        terms: CoverTerms,
        is_custom: bool,
    ) -> Result<(), ActionError> {
        let author = self.author(&device)?;
        let currency = author.currency;
        if !terms.ceiling.is_zero() && (author.freeze.is_some() || self.bank.is_delegate(&device)) {
            return Err(ActionError::Ineligible);
        }
        let held = self.bank.covers().get(&device);
        let counted = held.map_or(0, |it| it.used().minor().saturating_add(it.unused()));
        self.require_pool(currency, terms.ceiling.minor().saturating_sub(counted))?;
        let signed = CoverSigned { device, currency, terms, is_custom: Some(is_custom) };
        self.record_exported((COVER, None), &signed, None);
        Ok(())
    }

    /// Records the terms of a cover that the bank signed, if the journal has lost them.
    pub(crate) fn adopt_cover(&mut self, device: PublicKey, bytes: &[u8]) {
        let Some(cover) = Cover::verify(bytes, &self.bank.trust, &self.author_id(device)) else {
            return;
        };
        let (terms, currency) = (cover.terms, cover.currency);
        let held = self.bank.covers().get(&device);
        let known = held.map(|it| it.in_force(terms.claim_until())).unwrap_or_default();
        let is_live = !terms.ceiling.is_zero() && self.bank_time <= terms.claim_until();
        if is_live && known.max(terms) != known {
            let signed = CoverSigned { device, currency, terms, is_custom: None };
            self.record_exported((COVER, None), &signed, None);
        }
    }

    /// Ends the terms whose claim deadline has passed, which frees their part of the pool.
    pub(crate) fn expire_covers(&mut self) {
        let deadlines = self.state().covers.deadlines.iter().copied();
        let time = self.bank_time.saturating_sub(CoverTerms::GRACE_SECONDS.into());
        let due = deadlines.take_while(|(until, _)| u64::from(*until) < time);
        for deadline in Vec::from_iter(due.take(EXPIRIES_PER_TICK_MAX)) {
            self.record_derived(COVER_EXPIRED, &deadline, Vec::new());
            self.end_uncovered_advance(deadline.1);
        }
    }

    /// Pays one claim.
    pub(crate) fn claim(
        &mut self,
        device: PublicKey,
        claim: &CoverClaim,
    ) -> Result<(), ClaimError> {
        let (entry, plaintext) = self.check_evidence(device, claim)?;
        let (id, header) = (entry.id(), entry.header());
        let was_paid = self.bank.first_payout(&id).is_some();
        self.submit_claimed(claim);
        if self.entry(&id).is_none_or(|it| it.standing == EntryStatus::HeaderOnly) {
            if self.is_unlinked(&entry) {
                // Recording the entry would fix its outcome before the bank knows what it had signed.
                return match was_paid {
                    true => Err(ClaimError::AlreadyPaid),
                    false => self.pay_directly(device, id, header, true),
                };
            }
            self.check_limits(device, header.author.key, header.amount)?;
            self.admit_claimed(&entry, &plaintext, claim)?;
        }
        if was_paid {
            return Err(ClaimError::AlreadyPaid);
        }
        if self.waiver(&id).is_some() {
            return Err(ClaimError::Waived);
        }
        let standing = self.entry(&id).map(|it| it.standing);
        match (standing, self.bank.unpaid_entry(&id).copied()) {
            (_, Some(debt)) => {
                let payout = self.draft_payout(&debt, true).ok_or(ClaimError::Later)?;
                self.check_limits(device, payout.payer, payout.amount)?;
                let is_paid = self.pay_out(&debt, &payout, debt.outstanding());
                is_paid.then_some(()).ok_or(ClaimError::NotCovered)
            }
            (Some(EntryStatus::Provisional { .. }), _) => {
                self.check_limits(device, header.author.key, header.amount)?;
                self.confirm(id);
                Ok(())
            }
            (Some(EntryStatus::Decided(Outcome::Settled)), _) => Err(ClaimError::Settled),
            (Some(EntryStatus::Decided(Outcome::Returned)), _) => Err(ClaimError::Waived),
            (Some(EntryStatus::Decided(_)), _) => {
                self.pay_directly(device, id, header, self.was_settled(&id, header))
            }
            _ => Err(ClaimError::Later),
        }
    }

    /// Checks that `device` accepted a purchase that a cover may pay, and decrypts it.
    fn check_evidence(
        &mut self,
        device: PublicKey,
        claim: &CoverClaim,
    ) -> Result<(Verified<Entry>, Plaintext), ClaimError> {
        let (network, payee) = (self.bank.network.id(), self.author_id(device));
        let mut verify = |bytes| self.verify(Item::decode(&network, bytes).ok()?).ok();
        let (Some(VerifiedItem::Entry(entry)), Some(VerifiedItem::Receipt(receipt))) =
            (verify(&claim.entry), verify(&claim.receipt))
        else {
            return Err(ClaimError::Forged);
        };
        let header = entry.header();
        if header.author.bank != payee.bank || header.kind != Kind::PAYMENT {
            return Err(ClaimError::NotCovered);
        }
        // The receipt is signed, so this gateway may only lack the key for it.
        let (statement, key) = self.read_receipt(&receipt).ok_or(ClaimError::Later)?;
        let opened = open(&network, header, entry.body(), &key).ok();
        let opened = opened.filter(|_| statement.entry == entry.id()).ok_or(ClaimError::Forged)?;
        if receipt.signer != payee || opened.plaintext.payee() != Some(payee) {
            return Err(ClaimError::NotPayee);
        }
        let state = self.state();
        let payer = state.authors.get(&header.author.key).ok_or(ClaimError::Later)?;
        let grant =
            self.bank.find_grant(&header.author.key, header.serial).ok_or(ClaimError::Later)?;
        let is_purchase = grant.is_shared()
            && !header.amount.is_zero()
            && header.spent_total <= grant.grant.limit
            && state.authors.get(&device).is_some_and(|shop| {
                shop.currency == payer.currency && shop.customer != payer.customer
            });
        let knew = self.proves_freeze_known(&header.author.key, statement.freezes_epoch);
        match is_purchase {
            false => Err(ClaimError::NotCovered),
            true if knew || statement.verdict != PayeeVerdict::Accepted => Err(ClaimError::Waived),
            true => Ok((entry, opened.plaintext)),
        }
    }

    fn check_limits(
        &self,
        device: PublicKey,
        payer: PublicKey,
        amount: Amount,
    ) -> Result<(), ClaimError> {
        let cover: &ShopCover = self.bank.covers().get(&device).ok_or(ClaimError::Expired)?;
        let terms = cover.in_force(self.bank_time);
        let fits = |used: Amount, most| used.add(amount).is_ok_and(|total| total <= most);
        if terms.ceiling.is_zero() {
            Err(ClaimError::Expired)
        } else if !fits(cover.used(), terms.ceiling) {
            Err(ClaimError::Ceiling)
        } else if !fits(cover.used_by.get(&payer).copied().unwrap_or_default(), terms.per_payer) {
            Err(ClaimError::PerPayer)
        } else if cover.open_claims >= CLAIMS_MAX {
            Err(ClaimError::TooMany)
        } else {
            Ok(())
        }
    }

    fn submit_claimed(&mut self, claim: &CoverClaim) {
        let items = [claim.receipt.clone(), claim.entry.clone()];
        self.submit(Submission::decode(&self.bank.network.id(), &items), &mut |_, _| ());
        self.out.verdicts.clear();
    }

    /// Records a claimed entry that intake has deferred, since its payer can exhaust the limits of
    /// intake. A shop gets one entry per place in the part of the log that payees accept.
    fn admit_claimed(
        &mut self,
        entry: &Verified<Entry>,
        plaintext: &Plaintext,
        claim: &CoverClaim,
    ) -> Result<(), ClaimError> {
        let (id, header) = (entry.id(), entry.header());
        let author = self.author(&header.author.key).map_err(|_| ClaimError::Later)?;
        let others = author.index.get(&(Class::Money, header.sequence())).into_iter().flatten();
        let mut others = others.filter_map(|other| self.entry(other));
        if others.any(|it| {
            it.freezes_epoch.is_some() && it.opened.map(|it| it.payee()) == plaintext.payee()
        }) {
            return Err(ClaimError::Waived);
        }
        if header.sequence() > author.carry_to {
            return Err(ClaimError::Later);
        }
        let (bytes, body) = (Hash(*blake3::hash(&claim.entry).as_bytes()), entry.body().to_vec());
        let change = Change::EntryReceived { header: entry.signed_header(), bytes, body };
        self.record(change, Vec::new());
        self.look_for_contradiction(header.author.key, &entry.claim());
        self.record_opened(id, plaintext);
        self.decide(id, true);
        self.submit_claimed(claim);
        Ok(())
    }

    /// Credits the shop for an entry that cannot settle: it was rejected before its claim arrived,
    /// or a restore has lost it and its successors. Staff may have paid out for a lost one.
    fn pay_directly(
        &mut self,
        device: PublicKey,
        id: Hash,
        header: &Header,
        is_lost: bool,
    ) -> Result<(), ClaimError> {
        let payee = self.author_id(device);
        let sale = self.lost_sale(id, header, &payee).ok_or(ClaimError::Later)?;
        let paid_out = if is_lost { sale.paid_out } else { Amount::ZERO };
        let amount = header.amount.sub(paid_out).unwrap_or_default();
        let sale = LostSale { paid_out, is_claim: is_lost && !amount.is_zero(), ..sale };
        if amount.is_zero() {
            self.record_lost_sale(&sale);
            return Err(ClaimError::AlreadyPaid);
        }
        let debt = self.draft_debt(header, id, payee).ok_or(ClaimError::Later)?;
        let debt = UnpaidEntry { amount, held: Some(HoldReason::Rejected), ..debt };
        let payout = Payout::draft(&debt, header.author.key, true).ok_or(ClaimError::Later)?;
        self.check_limits(device, payout.payer, payout.amount)?;
        let postings = [
            (Side::Debit, Account::DoubleSpendReceivable(payout.debtor), payout.amount),
            (Side::Credit, self.account_of(&payee), payout.amount),
        ];
        self.record_lost_sale(&sale);
        self.record_payout(&Payout { is_direct: true, ..payout }, &postings);
        Ok(())
    }
}
