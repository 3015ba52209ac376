//! The terms of a hold. They contain ids, keys and amounts, and no personal data.

use super::{EscrowId, SHARES_MAX, VOUCHERS_MAX};
use crate::books::account::CustomerId;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{PublicKey, SealingKey};
use hundi_ledger::money::{Amount, Currency};

/// The immutable terms of a hold (money in escrow).
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct HoldTerms {
    /// The idempotency reference.
    pub reference: [u8; 16],
    /// The retry count for collecting a shared bill; 0 for other holds.
    pub attempt: u8,
    /// The kind of hold, which determines how it pays out.
    pub purpose: Purpose,
    /// The currency.
    pub currency: Currency,
    /// The account that requested the hold.
    pub owner: CustomerId,
    /// The payers: several for a shared bill, otherwise one.
    pub payers: Vec<Payer>,
    /// The account to pay. `None` if the hold backs vouchers or offline tokens, or if the payment
    /// leaves the bank through the nostro account.
    pub payee: Option<CustomerId>,
    /// The time at which the hold was opened, Unix seconds. Rebuilding the journal preserves it.
    pub opened_at: u64,
    /// The time at which any remaining money is returned, Unix seconds. Without a deadline, only a
    /// capture or a cancellation ends the hold.
    pub deadline: Option<u64>,
}

/// One payer's part of a hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Payer {
    /// The account that pays.
    pub account: CustomerId,
    /// The amount.
    pub amount: Amount,
    /// The device key that identified this payer in a shared bill, if any.
    pub device: Option<PublicKey>,
}

/// The kind of a hold, which determines how its money is paid out.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Purpose {
    /// A single payment, captured in full or in part. Any remainder returns to the payer.
    Payment {
        /// Identifies the gateway feature that owns the hold. This crate does not interpret it, so
        /// a new code needs no new journal format.
        code: u16,
    },
    /// A shared bill. The last share triggers the payment to the payee, at most once across all
    /// retries.
    Shares {
        /// The device key that identified the payee, if any.
        payee_device: Option<PublicKey>,
        /// The payee's own shares, which move no money.
        payee_shares: Vec<Payer>,
    },
    /// A batch of vouchers, each redeemed separately.
    Sheet(Sheet),
    /// Funds that back an app's offline tokens. They are released to the owner's account as the
    /// tokens are paid.
    Cover {
        /// The hold's listing number, from the same series as voucher batch numbers.
        number: u32,
    },
}

/// A batch of vouchers issued together. Their codes can be derived from these terms and the bank's
/// keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Sheet {
    /// The number printed on each voucher.
    pub number: u32,
    /// The number of vouchers.
    pub count: u16,
    /// The value of each voucher.
    pub value: Amount,
    /// The expiry printed on the vouchers, Unix seconds. From then until the hold's deadline, only
    /// shops that accepted a voucher offline are paid.
    pub valid_until: u64,
    /// The bank's key from which the codes are derived.
    pub key: SealingKey,
    /// The only device allowed to spend the voucher, if it is restricted.
    pub bound_to: Option<PublicKey>,
    /// Whether bank staff issued the vouchers, rather than the customer.
    pub is_by_staff: bool,
}

impl HoldTerms {
    /// The terms of a hold with one payer, no payee and no deadline.
    pub fn new(
        reference: [u8; 16],
        purpose: Purpose,
        payer: CustomerId,
        (amount, currency): (Amount, Currency),
        opened_at: u64,
    ) -> Self {
        let payers = alloc::vec![Payer { account: payer, amount, device: None }];
        Self {
            reference,
            attempt: 0,
            purpose,
            currency,
            owner: payer,
            payers,
            payee: None,
            opened_at,
            deadline: None,
        }
    }

    /// The hold's id.
    pub fn pot(&self) -> EscrowId {
        EscrowId::new(&self.reference, self.attempt)
    }

    /// The sum of all payers' amounts; none on overflow.
    pub fn total(&self) -> Option<Amount> {
        self.payers.iter().try_fold(Amount::ZERO, |sum, it| sum.add(it.amount).ok())
    }

    /// Returns the hold's listing number, if it backs vouchers or offline tokens.
    pub fn number(&self) -> Option<u32> {
        match self.purpose {
            Purpose::Sheet(Sheet { number, .. }) | Purpose::Cover { number } => Some(number),
            Purpose::Payment { .. } | Purpose::Shares { .. } => None,
        }
    }

    /// The reference under which the payer with this index pays in.
    pub fn funding(&self, payer: u8) -> [u8; 16] {
        match self.purpose {
            Purpose::Payment { .. } => self.reference,
            Purpose::Shares { .. } => self.pot().share(payer.into()),
            Purpose::Sheet(_) | Purpose::Cover { .. } => self.pot().filling(),
        }
    }

    /// The accounts of the payers and the payee.
    pub fn parties(&self) -> impl Iterator<Item = CustomerId> + '_ {
        self.payers.iter().map(|it| it.account).chain(self.payee)
    }

    /// The payer, if there is only one.
    pub fn sole_payer(&self) -> Option<CustomerId> {
        if let [payer] = self.payers[..] { Some(payer.account) } else { None }
    }

    pub(crate) fn is_valid(&self) -> bool {
        let is_single = self.attempt == 0 && self.sole_payer() == Some(self.owner);
        let fits_purpose = match &self.purpose {
            Purpose::Payment { .. } => is_single,
            Purpose::Shares { payee_shares, .. } => {
                self.payee.is_some()
                    && !self.payers.is_empty()
                    && self.payers.len() + payee_shares.len() <= SHARES_MAX
            }
            Purpose::Sheet(Sheet { count, value, .. }) => {
                is_single
                    && *count <= VOUCHERS_MAX
                    && value.minor().checked_mul((*count).into()) == self.total().map(Amount::minor)
            }
            Purpose::Cover { .. } => is_single && self.payee.is_none(),
        };
        fits_purpose
            && self.total().is_some()
            && self.payers.iter().all(|it| !it.amount.is_zero() && Some(it.account) != self.payee)
            && self.parties().all(|it| EscrowId::of(&it).is_none())
    }
}
