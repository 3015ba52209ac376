//! Conversion between the journal's holds and their database rows.

use super::{Hold as Row, Share};
use crate::db::{Database, vouchers};
use crate::journal::StoreError;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Actor, Ending, EscrowId, History, Hold, HoldTerms, Payer, Purpose};
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::money::Amount;
use hundi_service::money::parse_currency;

/// The purpose recorded on a hold that keeps a payment in escrow during risk review.
pub const REVIEW: Purpose = Purpose::Payment { code: 0 };
/// The purpose recorded on a hold that keeps an order's payment in escrow.
pub const ORDER: Purpose = Purpose::Payment { code: 1 };
/// The purpose recorded on a hold for an order's payment that triggered a risk rule.
pub const ORDER_REVIEW: Purpose = Purpose::Payment { code: 2 };
/// The purpose recorded on a hold for an external payment. Only the provider's response, or two
/// staff members, can end the hold.
pub const EXTERNAL: Purpose = Purpose::Payment { code: 3 };

/// Converts a journal hold to its database row.
pub fn row(Hold { terms, end, .. }: &Hold, bank: BankNumber) -> Row {
    let (escrow, device) = (terms.pot().account(), |key| AuthorId { bank, key }.to_string());
    let share = |it: &Payer| Share {
        named: it.device.map_or_else(|| it.account.to_string(), device),
        account: it.account.0,
        minor: it.amount.minor(),
    };
    let (to_device, payee_shares) = match &terms.purpose {
        Purpose::Shares { payee_device, payee_shares } => {
            (payee_device.map(device), &payee_shares[..])
        }
        _ => (None, &[][..]),
    };
    Row {
        reference: terms.reference,
        attempt: terms.attempt,
        by: terms.owner.0,
        to: terms.payee.unwrap_or(escrow).0,
        to_device,
        currency: terms.currency.code(),
        made: terms.opened_at,
        until: if let Purpose::Sheet(sheet) = terms.purpose {
            sheet.valid_until
        } else {
            terms.deadline.unwrap_or(u32::MAX.into())
        },
        shares: terms.payers.iter().chain(payee_shares).map(share).collect(),
        refused_by: match end {
            Some((Ending::Voided, Actor::Account(account))) => Some(account.0),
            Some((Ending::Voided, _)) => Some(escrow.0),
            _ => None,
        },
        is_payment: matches!(terms.purpose, Purpose::Payment { .. }),
        sheet: terms.number(),
        is_projected: true,
    }
}

/// Reconstructs a legacy hold (journal format 1) from its database row and ledger postings. Returns
/// `None` if the row is missing or contradicts the postings.
pub fn load_legacy(
    db: &dyn Database,
    escrow_id: EscrowId,
    history: &History,
) -> Result<Option<Hold>, StoreError> {
    // Ignore a row that was copied from the journal but has no postings there, as after restoring
    // an older journal. Such a row does not record cancellation, so using it could reopen a
    // cancelled split bill.
    let Some(row) =
        super::find(db, &escrow_id)?.filter(|it| !it.is_projected || !history.is_empty())
    else {
        return Ok(None);
    };
    let terms = match row.sheet {
        Some(number) => vouchers::sheet(db, number)?
            .filter(|it| it.escrow() == escrow_id)
            .and_then(|it| it.terms()),
        None => terms(&row),
    };
    let actor =
        |by| if by == escrow_id.account() { Actor::Staff(None) } else { Actor::Account(by) };
    Ok(terms.and_then(|terms| history.with_terms(terms, row.refused_by.map(CustomerId).map(actor))))
}

pub(super) fn terms(row: &Row) -> Option<HoldTerms> {
    let device = |named: &str| named.parse().ok().map(|it: AuthorId| it.key);
    let payer = |it: &Share| {
        Some(Payer {
            account: CustomerId(it.account),
            amount: Amount::new(it.minor).ok()?,
            device: device(&it.named),
        })
    };
    let shares: Vec<Payer> = row.shares.iter().map(payer).collect::<Option<_>>()?;
    let (payee_shares, payers) = shares.into_iter().partition(|it| it.account.0 == row.to);
    Some(HoldTerms {
        reference: row.reference,
        attempt: row.attempt,
        purpose: if row.is_payment {
            REVIEW
        } else {
            Purpose::Shares {
                payee_device: row.to_device.as_deref().and_then(device),
                payee_shares,
            }
        },
        currency: parse_currency(&row.currency).ok()?,
        owner: CustomerId(row.by),
        payers,
        payee: Some(CustomerId(row.to)),
        opened_at: row.made,
        deadline: Some(row.until),
    })
}
