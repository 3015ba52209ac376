//! Prepaid voucher storage. It holds no secrets: codes are derived from a bank key, so a copy of
//! the database is not enough to redeem a voucher.
//!
//! A sheet is a batch of vouchers issued together. A short code is a voucher code for typing by
//! hand. A cover is escrow that backs a legacy app's single-use payment tokens; it is stored as a
//! sheet without codes.

use super::collections::Collection;
use super::feed::Notice;
use super::rows::SqlStatement;
use super::{Database, change_requests};
use crate::journal::StoreError;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::dto::vouchers::RedemptionAttempt;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{self, Actor, EscrowId, HoldTerms, Purpose};
use hundi_ledger::id::{PublicKey, SealingKey};
use hundi_ledger::money::Amount;
use hundi_ledger::voucher::{KEPT_SECONDS, Number};
use hundi_service::money::parse_currency;
use serde::{Deserialize, Serialize};

/// Voucher batches (sheets), keyed by batch number. They are kept when a customer's personal data
/// is erased, because shops may still redeem them, and name the customer only by account id.
const SHEETS: Collection<Sheet> = Collection::of("voucher sheet");
/// The references of cancelled voucher batches, derived from the journal.
const CANCELLED: Collection<bool> = Collection::of("cancelled voucher sheet");
/// The identifying number of each voucher batch, indexed by the account that funds it.
const OWNED: Collection<u32> = Collection::of("own voucher sheet");
/// Voucher batches whose hand-typed codes are not yet in [`SHORT_CODES`]. Deriving the codes needs
/// the bank's keys, which journal replay does not have, so it queues the batches here.
const UNINDEXED: Collection<u32> = Collection::of("unindexed voucher sheet");
/// Escrow accounts that back apps' single-use payment tokens, for legacy journals (format 1) only.
/// Keyed by expiry and number, and indexed by account.
const COVERS: Collection<TokenEscrow> = Collection::of("token cover");
/// Finds a voucher from the short code that a person types by hand. Keyed by voucher and indexed by
/// the first half of the code.
pub const SHORT_CODES: Collection<ShortCodeEntry> = Collection::of("short code");
/// Redemption attempts, keyed by voucher and indexed by its escrow account.
pub const REDEMPTIONS: Collection<RedemptionLog> = Collection::of("voucher");
/// Duplicate redemption alerts, keyed by voucher and indexed by the account that redeemed it first.
const DUPLICATE_ALERTS: Collection<DuplicateAlert> = Collection::of("voucher again");
/// Rate-limit counters against guessing voucher codes: wrong attempts per caller, per class of
/// callers, or per voucher.
const ATTEMPTS: Collection<AttemptCounter> = Collection::of("short code tries");

/// Grace period after a voucher's expiry in which a shop can still submit it, as for offline
/// payments.
const GRACE_SECONDS: u64 = 7 * 86_400;
// Store-and-forward relays must keep a shop's redemption request for longer than the grace period,
// or they could drop one that the bank would still pay.
const _: () = assert!(GRACE_SECONDS < KEPT_SECONDS as u64);
/// Maximum number of unpaid redemption attempts recorded per voucher.
const UNPAID_MAX: usize = 8;
/// Maximum attempts to pick an unused voucher batch number at random. With 90 % of numbers taken,
/// the chance that all fail is 1 in 500 billion.
const NUMBER_DRAWS_MAX: usize = 256;

/// A batch of vouchers issued together. Their funds are in the escrow account derived from
/// `reference`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sheet {
    pub sheet: u32,
    pub reference: [u8; 16],
    pub account: [u8; 16],
    pub currency: String,
    pub count: u16,
    pub each_minor: u64,
    pub made: u64,
    pub until: u64,
    /// Login of the member of staff who issued the vouchers; `None` if the customer did.
    pub by: Option<String>,
    pub bound_to: Option<[u8; 32]>,
    /// Identifies the bank's encryption key from which the voucher codes are derived.
    pub key: [u8; 32],
    pub printed: Option<u64>,
    /// Whether this record only reserves funds for a legacy app's single-use payment tokens, and
    /// has no vouchers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cover: bool,
}

/// An escrow account that funds a legacy app's single-use payment tokens, and its expiry time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenEscrow {
    pub pot: [u8; 16],
    pub until: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShortCodeEntry {
    pub sheet: u32,
    pub place: u16,
}

/// The attempts to redeem one voucher. The journal, not this log, is authoritative for which
/// account was credited.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedemptionLog {
    pub place: u16,
    /// The first attempt to redeem the voucher, with a tag that tells its retries from duplicate
    /// redemptions.
    pub first: Option<(String, RedemptionAttempt)>,
    pub again: Vec<RedemptionAttempt>,
}

impl RedemptionLog {
    /// Records a redemption attempt that was not paid, at most once per account and device.
    pub fn add_unpaid(&mut self, by: &RedemptionAttempt) {
        let mut known = self.first.iter().map(|(_, it)| it).chain(&self.again);
        let is_known = known.any(|it| (&it.account, &it.device) == (&by.account, &by.device));
        if !is_known && self.again.len() < UNPAID_MAX {
            self.again.push(by.clone());
        }
    }
}

/// An alert for a shop that a voucher it redeemed was submitted again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DuplicateAlert {
    pub sheet: u32,
    pub place: u16,
    pub until: u64,
    pub device: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct AttemptCounter {
    hour: u64,
    wrong: u32,
    /// A nonce of the last update. Without it, two concurrent increments would write identical
    /// rows, and both would appear to have won the compare-and-swap.
    by: [u8; 16],
}

impl Sheet {
    /// Reconstructs a voucher batch from the escrow hold that funds it. The issuer's login and the
    /// print time are left empty, because the journal does not record them.
    pub fn from_terms(terms: &HoldTerms) -> Option<Self> {
        let printed = if let Purpose::Sheet(sheet) = terms.purpose { Some(sheet) } else { None };
        Some(Self {
            sheet: terms.number()?,
            reference: terms.reference,
            account: terms.owner.0,
            currency: terms.currency.code(),
            count: printed.map_or(1, |it| it.count),
            each_minor: printed.map(|it| it.value).or(terms.total())?.minor(),
            made: terms.opened_at,
            until: printed.map(|it| it.valid_until).or(terms.deadline)?,
            by: printed.filter(|it| it.is_by_staff).map(|_| String::new()),
            bound_to: printed.and_then(|it| it.bound_to).map(|key| key.0),
            key: printed.map_or([0; 32], |it| it.key.0),
            printed: None,
            is_cover: printed.is_none(),
        })
    }

    /// Returns the terms of the escrow hold that funds this voucher batch, or `None` if the total
    /// overflows.
    pub fn terms(&self) -> Option<HoldTerms> {
        let Self { sheet: number, count, until, .. } = *self;
        let (purpose, deadline) = if self.is_cover {
            (Purpose::Cover { number }, until)
        } else {
            let sheet = hold::Sheet {
                number,
                count,
                value: Amount::new(self.each_minor).ok()?,
                valid_until: until,
                key: SealingKey(self.key),
                bound_to: self.bound_to.map(PublicKey),
                is_by_staff: self.by.is_some(),
            };
            (Purpose::Sheet(sheet), until.saturating_add(GRACE_SECONDS))
        };
        let total = (
            Amount::new(self.each_minor.checked_mul(count.into())?).ok()?,
            parse_currency(&self.currency).ok()?,
        );
        Some(HoldTerms {
            deadline: Some(deadline),
            ..HoldTerms::new(self.reference, purpose, CustomerId(self.account), total, self.made)
        })
    }

    pub fn has_short_codes(&self) -> bool {
        !self.is_cover && self.bound_to.is_none()
    }

    pub fn escrow(&self) -> EscrowId {
        EscrowId::new(&self.reference, 0)
    }

    pub fn numbers(&self) -> impl Iterator<Item = Number> {
        (1..=self.count).map(|place| Number { sheet: self.sheet, place })
    }
}

/// Returns a voucher's storage key.
pub fn id(Number { sheet, place }: Number) -> Vec<u8> {
    [&sheet.to_be_bytes()[..], &place.to_be_bytes()].concat()
}

pub fn sheet(db: &dyn Database, number: u32) -> Result<Option<Sheet>, StoreError> {
    SHEETS.get(db, &number.to_be_bytes())
}

pub fn is_cancelled(db: &dyn Database, reference: &[u8; 16]) -> Result<bool, StoreError> {
    Ok(CANCELLED.get(db, reference)?.is_some())
}

pub fn cancel_stmt(reference: &[u8; 16]) -> Result<SqlStatement, StoreError> {
    CANCELLED.adding(reference, None, &true)
}

pub fn sheets_for_account(db: &dyn Database, account: &[u8; 16]) -> Result<Vec<Sheet>, StoreError> {
    OWNED.about(db, account)?.into_iter().filter_map(|it| sheet(db, it).transpose()).collect()
}

/// Lists the escrow accounts that back an account's payment tokens beyond the time `after`,
/// earliest expiry first. Applies only to legacy journals (format 1).
pub fn covers(
    db: &dyn Database,
    account: &[u8; 16],
    after: u64,
) -> Result<Vec<TokenEscrow>, StoreError> {
    let (mut all, mut from) = (Vec::new(), after.to_be_bytes().to_vec());
    loop {
        let part = COVERS.about_after(db, account, &from)?;
        all.extend(&part);
        let Some(last) = part.get(DB_PAGE_ROWS - 1) else { return Ok(all) };
        from = (last.until + 1).to_be_bytes().to_vec();
    }
}

/// Picks an unused eight-digit number for a voucher batch; `None` if nearly all are taken. If two
/// requests pick the same number, the journal rejects the second.
pub fn free_number(db: &dyn Database, reference: &[u8; 16]) -> Result<Option<u32>, StoreError> {
    let mut drawn = blake3::Hasher::new_derive_key("hundi 2026 sheet of vouchers")
        .update(reference)
        .finalize_xof();
    for _ in 0..NUMBER_DRAWS_MAX {
        let mut bytes = [0; 4];
        drawn.fill(&mut bytes);
        let number = 10_000_000 + u32::from_le_bytes(bytes) % 90_000_000;
        if sheet(db, number)?.is_none_or(|it| it.reference == *reference) {
            return Ok(Some(number));
        }
    }
    Ok(None)
}

/// Builds the statements that copy an escrow hold from the journal into the database, if it funds a
/// voucher batch or a legacy app's single-use payment tokens. Other holds yield none.
pub(super) fn project_stmts(
    db: &dyn Database,
    terms: &HoldTerms,
    actor: Actor,
) -> Result<Vec<SqlStatement>, StoreError> {
    let Some(mut new) = Sheet::from_terms(terms) else { return Ok(Vec::new()) };
    if new.by.is_some() {
        if let Some(existing) = sheet(db, new.sheet)?.filter(|it| it.reference == new.reference) {
            (new.by, new.printed) = (existing.by, existing.printed);
        } else if let Actor::Staff(Some(id)) = actor
            && let Some(request) = change_requests::find(db, &id)?
        {
            new.by = Some(request.who);
        } else {
            // The database has lost the record of who issued these vouchers and whether they were
            // printed. Paper copies may exist, so treat them as printed.
            new.printed = Some(new.made);
        }
    }
    let key = new.sheet.to_be_bytes();
    let mut all = vec![
        SHEETS.forgetting(&key),
        SHEETS.adding(&key, None, &new)?,
        OWNED.adding(&key, Some(new.account), &new.sheet)?,
    ];
    if new.has_short_codes()
        && SHORT_CODES.get(db, &id(Number { sheet: new.sheet, place: 1 }))?.is_none()
    {
        all.push(UNINDEXED.adding(&key, None, &new.sheet)?);
    }
    Ok(all)
}

/// Returns a page of voucher batches whose hand-typed (short) codes are not in the look-up table
/// yet.
pub fn unindexed(db: &dyn Database) -> Result<Vec<Sheet>, StoreError> {
    UNINDEXED.after(db, &[])?.into_iter().filter_map(|(_, it)| sheet(db, it).transpose()).collect()
}

/// Adds a batch's vouchers to the look-up table for hand-typed (short) codes, under the first half
/// of each code.
pub fn index(db: &dyn Database, sheet: &Sheet, halves: &[[u8; 16]]) -> Result<(), StoreError> {
    let mut all = vec![UNINDEXED.forgetting(&sheet.sheet.to_be_bytes())];
    for (number, half) in sheet.numbers().zip(halves) {
        all.push(SHORT_CODES.adding(
            &id(number),
            Some(*half),
            &ShortCodeEntry { sheet: number.sheet, place: number.place },
        )?);
    }
    db.change(&all).map(drop)
}

/// Records when a voucher batch was first printed.
pub fn mark_printed(db: &dyn Database, sheet: &Sheet, at: u64) -> Result<(), StoreError> {
    SHEETS
        .swap(
            db,
            &sheet.sheet.to_be_bytes(),
            sheet,
            &Sheet { printed: sheet.printed.or(Some(at)), ..sheet.clone() },
        )
        .map(drop)
}

/// Notifies an account that a voucher it redeemed was submitted again.
pub fn notify_duplicate(
    db: &dyn Database,
    account: [u8; 16],
    alert: &DuplicateAlert,
    notice: &Notice,
) -> Result<(), StoreError> {
    let id = id(Number { sheet: alert.sheet, place: alert.place });
    db.change(&[DUPLICATE_ALERTS.adding(&id, Some(account), alert)?, notice.insert_stmt()?])
        .map(drop)
}

pub fn duplicate_alerts(
    db: &dyn Database,
    account: &[u8; 16],
) -> Result<Vec<DuplicateAlert>, StoreError> {
    DUPLICATE_ALERTS.about(db, account)
}

/// Adds `change` to the hour's count of wrong voucher codes for the rate-limit key `who`; a
/// negative value undoes an attempt. Returns the new count.
pub fn count_failed_attempt(
    db: &dyn Database,
    who: &str,
    hour: u64,
    by: [u8; 16],
    change: i32,
) -> Result<u32, StoreError> {
    let counted = |it: &AttemptCounter| AttemptCounter {
        hour,
        wrong: if it.hour == hour { it.wrong } else { 0 }.saturating_add_signed(change),
        by,
    };
    ATTEMPTS.update(db, (blake3::hash(who.as_bytes()).as_bytes(), None), counted).map(|it| it.wrong)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn voucher_records_in_oldest_format_still_deserialise() {
        let (short, long) = (vec![1; 16], vec![2; 32]);
        let sheet: Sheet = from_value(json!({
            "sheet": 48_213_377, "reference": short, "account": short, "currency": "INR", "count": 2, "each_minor": 5, "made": 1, "until": 9,
            "by": "meera", "bound_to": long, "key": long, "printed": 3,
        }))
        .unwrap();
        assert_eq!(sheet.numbers().map(id).last(), Some(vec![2, 223, 173, 129, 0, 2]));
        let by = json!({ "account": "a", "name": "", "at": 4, "device": "b", "by": null, "signed": null });
        assert!(
            from_value::<RedemptionLog>(json!({ "place": 1, "first": ["b", by], "again": [by] }))
                .is_ok()
        );
        assert!(from_value::<TokenEscrow>(json!({ "pot": short, "until": 9 })).is_ok());
        assert!(from_value::<ShortCodeEntry>(json!({ "sheet": 1, "place": 2 })).is_ok());
        assert!(
            from_value::<DuplicateAlert>(
                json!({ "sheet": 1, "place": 2, "until": 9, "device": null })
            )
            .is_ok()
        );
        assert!(
            from_value::<AttemptCounter>(json!({ "hour": 1, "wrong": 2, "by": short })).is_ok()
        );
    }
}
