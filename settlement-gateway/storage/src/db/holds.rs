//! Index of holds (funds in escrow for a split bill, a payment under review or a voucher batch),
//! used for look-ups and for counterparty names on statements. A share is one payer's part of a
//! hold.
//!
//! The rows are derived from the journal. The exception is legacy holds (journal format 1), whose
//! payers, payee and deadline are stored only here.

pub mod convert;

use super::collections::Collection;
use super::deadlines::Deadline;
use super::{Database, payments, rows, vouchers};
use crate::journal::StoreError;
use hundi_gateway_types::base::house::is_house;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Actor, EscrowId, History, SHARES_MAX};
use hundi_journal::input::part_of;
use hundi_journal::past::EventHistory;
use hundi_ledger::id::{BankNumber, NetworkId};
use serde::{Deserialize, Serialize};

/// Holds of funds, keyed by escrow account. Each retry gets a new escrow account, so rows are also
/// indexed by the first attempt's escrow account, to find all attempts of one request.
const HOLDS: Collection<Hold> = Collection::of("hold");
/// Requests to pay a share of a legacy (journal format 1) split bill, keyed by reference and
/// indexed by payer. A row is deleted when its bill ends.
const REQUESTED_SHARES: Collection<RequestedShare> = Collection::of("share");
/// Maximum number of payers named in a line of the payee's statement.
const NAMED_MAX: usize = 3;

/// The parties, amounts and deadline of funds held in escrow. Each retry under the same idempotency
/// reference has its own row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    pub reference: [u8; 16],
    pub attempt: u8,
    /// The account that requested the hold. `to` is the payee's account.
    pub by: [u8; 16],
    pub to: [u8; 16],
    /// The payee's device, if the request identified the payee by device.
    pub to_device: Option<String>,
    pub currency: String,
    pub made: u64,
    pub until: u64,
    /// Each payer's part of the amount, followed by the payee's own part of a split bill. Shares
    /// are numbered by their position here.
    pub shares: Vec<Share>,
    /// The account that declined or cancelled the hold.
    pub refused_by: Option<[u8; 16]>,
    /// Whether this is a single payment held for risk review, rather than a split bill. If the bank
    /// rejects it, `refused_by` is set to the escrow account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_payment: bool,
    /// The number of the voucher batch (sheet) that this hold funds, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sheet: Option<u32>,
    /// Whether the row was copied from the journal, which then alone records whether the hold has
    /// ended. False for holds from journal format 1, whose terms are stored only in the database.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_projected: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    /// The account or device id by which the request identified the payer.
    pub named: String,
    pub account: [u8; 16],
    pub minor: u64,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct RequestedShare {
    share: [u8; 16],
}

impl Hold {
    pub fn escrow(&self) -> EscrowId {
        EscrowId::new(&self.reference, self.attempt)
    }

    /// Whether the hold is a split bill, rather than a payment under review or a voucher batch.
    pub fn is_shared(&self) -> bool {
        !self.is_payment && self.sheet.is_none()
    }

    /// Returns the shares of a split bill that must be transferred: all except the payee's own.
    pub(crate) fn payer_shares(&self) -> impl Iterator<Item = &Share> {
        self.shares.iter().filter(|it| it.account != self.to)
    }
}

pub fn find(db: &dyn Database, escrow: &EscrowId) -> Result<Option<Hold>, StoreError> {
    HOLDS.get(db, &escrow.account().0)
}

/// Returns the escrow accounts in `pots` whose legacy hold (journal format 1) cannot be
/// reconstructed, because its database row is missing or contradicts the ledger postings.
pub fn frozen(
    db: &dyn Database,
    (past, network): (&EventHistory, &NetworkId),
    pots: Vec<EscrowId>,
) -> Result<Vec<EscrowId>, StoreError> {
    let mut frozen = Vec::new();
    for escrow in pots {
        let hold = convert::load_legacy(db, escrow, &History::read(past, network, escrow))?;
        frozen.extend(hold.is_none().then_some(escrow));
    }
    Ok(frozen)
}

pub fn latest(db: &dyn Database, reference: &[u8; 16]) -> Result<Option<Hold>, StoreError> {
    Ok(HOLDS.about(db, &EscrowId::new(reference, 0).account().0)?.pop())
}

/// Builds the statements that copy a newly opened hold from the journal into the database.
pub fn project_stmts(
    db: &dyn Database,
    bank: BankNumber,
    (opened, actor): (&hundi_journal::hold::Hold, Actor),
) -> Result<Vec<rows::SqlStatement>, StoreError> {
    let hold = convert::row(opened, bank);
    let [id, first] = [hold.escrow(), EscrowId::new(&hold.reference, 0)].map(|it| it.account().0);
    let mut all = vec![HOLDS.forgetting(&id), HOLDS.adding(&id, Some(first), &hold)?];
    all.extend(hold.is_payment.then(|| payments::mark_slot_stmt(&hold.reference, 0)));
    all.extend(Deadline::of_hold(&opened.terms).map(Deadline::insert_stmt).transpose()?);
    all.extend(vouchers::project_stmts(db, &opened.terms, actor)?);
    Ok(all)
}

/// Lists the escrow accounts of legacy (journal format 1) split bills that may still be open.
pub fn open_legacy_bills(db: &dyn Database) -> Result<Vec<EscrowId>, StoreError> {
    Ok(REQUESTED_SHARES
        .all(db)?
        .iter()
        .filter_map(|it| Some(EscrowId::of_share(&it.share)?.0))
        .collect())
}

/// Lists the references of split-bill shares that an account may still have to pay.
pub fn requested_shares(
    db: &dyn Database,
    account: &CustomerId,
) -> Result<Vec<[u8; 16]>, StoreError> {
    Ok(REQUESTED_SHARES.about(db, &account.0)?.into_iter().map(|it| it.share).collect())
}

pub fn delete_requested_share(db: &dyn Database, share: &[u8; 16]) -> Result<(), StoreError> {
    REQUESTED_SHARES.forget(db, share)
}

/// Returns the counterparty name for `other` on the statement of `own`. An escrow account is shown
/// as its payee or, on the payee's own statement, as its payers.
pub fn counterparty_name(
    db: &dyn Database,
    other: &CustomerId,
    own: &CustomerId,
) -> Result<Option<String>, StoreError> {
    let name = |account| Ok(db.account(&CustomerId(account))?.map(|row| row.name));
    let Some(escrow) = EscrowId::of(other) else { return name(other.0) };
    let Some(hold) = find(db, &escrow)? else { return Ok(None) };
    if let Some(sheet) = hold.sheet {
        return Ok(Some(format!("Voucher {sheet}")));
    }
    if hold.to != own.0 {
        if is_house(&CustomerId(hold.to))
            && let Some(name) = super::external::party_name(db, &hold.reference)?
        {
            return Ok(Some(name));
        }
        return name(hold.to);
    }
    let names = hold.payer_shares().take(NAMED_MAX).filter_map(|it| name(it.account).transpose());
    let names = names.collect::<Result<Vec<String>, StoreError>>()?.join(", ");
    let more = hold.payer_shares().skip(NAMED_MAX).count();
    Ok(Some(if more > 0 { format!("{names} +{more}") } else { names }))
}

/// Like [`counterparty_name`], but for the currency-converted posting `reference` returns the real
/// counterparty instead of the bank's exchange account.
pub fn counterparty_of(
    db: &dyn Database,
    reference: &[u8; 16],
    [other, own]: [&CustomerId; 2],
) -> Result<Option<String>, StoreError> {
    match is_house(other).then(|| super::external::name_behind_leg(db, reference)).transpose()? {
        Some(Some(name)) => Ok(Some(name)),
        _ => counterparty_name(db, other, own),
    }
}

/// If a transfer out of the escrow account `other` is a refund, returns the reference of the
/// payment into escrow that it reverses.
pub fn refunded_share(other: &CustomerId, reference: &[u8; 16]) -> Option<[u8; 16]> {
    let escrow = EscrowId::of(other)?;
    let mut shares = (0..SHARES_MAX).map(|number| escrow.share(number)).chain([escrow.filling()]);
    shares.find(|share| part_of(share, 0) == *reference)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn hold_records_in_oldest_format_still_deserialise() {
        let [reference, asha, ravi] = [[1; 16], [2; 16], [3; 16]];
        let stored = json!({
            "reference": reference, "attempt": 1, "by": asha, "to": asha, "to_device": null, "currency": "INR", "made": 5, "until": 9,
            "shares": [{ "named": "r", "account": ravi, "minor": 200 }, { "named": "a", "account": asha, "minor": 100 }],
            "refused_by": null,
        });
        let hold: Hold = serde_json::from_value(stored).unwrap();
        let terms = convert::terms(&hold).unwrap();
        assert_eq!((terms.payee, terms.deadline), (Some(CustomerId(asha)), Some(9)));
        assert_eq!(
            (terms.sole_payer(), terms.total().unwrap().minor()),
            (Some(CustomerId(ravi)), 200)
        );
        assert!(hold.escrow().account().to_string().starts_with("686f6c643a2001"));
    }
}
