//! The content of a merchant code, independent of its format.

use crate::Scheme;

/// A request for payment. Amounts are in the ISO 4217 minor unit of the currency.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MerchantCode {
    /// The merchant's accounts, most specific first. Never empty after parsing.
    pub accounts: Vec<MerchantAccount>,
    /// The merchant's name, or the first account's ID if the code has no name.
    pub name: String,
    /// The merchant's city. Empty if the code has none, as in a UPI link.
    pub city: String,
    /// The ISO 3166-1 alpha-2 country code.
    pub country: String,
    /// The ISO 4217 alphabetic currency code.
    pub currency: String,
    /// The amount without any surcharge.
    pub amount_minor: Option<u64>,
    /// Whether the payer chooses the amount: it is absent or zero, or PayNow's flag or UPI's `mam`
    /// says so.
    pub is_amount_editable: bool,
    /// The minimum amount that the payer may pay, in minor units.
    pub min_minor: Option<u64>,
    /// A tip or a convenience fee.
    pub surcharge: Option<Surcharge>,
    /// Whether the code is dynamic, that is, made for one payment.
    pub is_single_use: bool,
    /// The ISO 18245 merchant category code. Zero means that there is no category, as for a person.
    pub mcc: Option<u16>,
    /// The bill number or transaction reference, by which the merchant reconciles the payment.
    pub reference: Option<String>,
    /// The purpose of the payment.
    pub note: Option<String>,
    /// The last second in which the code is valid, in Unix time.
    pub expires_at: Option<u64>,
}

/// A scanned code, with the terms that [`MerchantCode`] has no field for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scan {
    /// The request for payment.
    pub code: MerchantCode,
    /// Identifies the bill, however its code is spelled, if the code is for one payment: it has an
    /// amount, and is dynamic or is a UPI link with a transaction reference. A code without an
    /// amount is a reusable sticker, whatever it claims.
    pub bill: Option<String>,
    /// The first second in which the code is valid, in Unix time.
    pub valid_from: Option<u64>,
    /// What the payer must supply with the payment: `address`, `mobile_number`, `email`,
    /// `bill_number` or `customer_number`.
    pub required_data: Vec<&'static str>,
}

impl MerchantCode {
    /// Builds [`Scan::bill`], given the text that tells the merchant's bills apart. Codes are
    /// unsigned, so it includes the amount: paying an altered code does not pay the original.
    pub(crate) fn bill(&self, mark: &str) -> Option<String> {
        let (payee, minor) = (&self.accounts.first()?.id, self.amount_minor?);
        Some(format!("{payee}\n{minor} {}\n{mark}", self.currency).to_lowercase())
    }

    /// Returns `amount_minor` plus any mandatory convenience fee, rounded half up. Returns `None`
    /// on overflow.
    pub fn payable_minor(&self, amount_minor: u64) -> Option<u64> {
        let fee_minor = match self.surcharge {
            None | Some(Surcharge::Tip) => 0,
            Some(Surcharge::Fixed(minor)) => minor,
            Some(Surcharge::Percent(basis_points)) => {
                let scaled = u128::from(amount_minor) * u128::from(basis_points);
                u64::try_from((scaled + 5_000) / 10_000).ok()?
            }
        };
        amount_minor.checked_add(fee_minor)
    }
}

/// The merchant's account in one payment scheme.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MerchantAccount {
    /// The payment scheme that the account belongs to.
    pub scheme: Scheme,
    /// The DuitNow QR ID, PayNow proxy, UPI address or other merchant ID.
    pub id: String,
    /// The DuitNow acquirer ID, the network of a [`Scheme::Card`] or the GUID of a
    /// [`Scheme::Other`]. DuitNow apps need it to route a payment.
    pub acquirer: Option<String>,
}

/// An addition to the amount (EMVCo tags 55 to 57).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Surcharge {
    /// The payer is asked for an optional tip.
    Tip,
    /// A mandatory fee in minor units.
    Fixed(u64),
    /// A mandatory fee in basis points of the amount.
    Percent(u32),
}
