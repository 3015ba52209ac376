//! The bank's own asset, income and expense accounts for external payments
//! (docs/internals/books.md). Each has one balance per currency.

use hundi_journal::account::CustomerId;
use hundi_journal::books::general;
use strum::VariantArray;

/// A type of general ledger account. The values are stored in account IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
pub enum GeneralLedger {
    /// Asset: the bank's balance at a provider.
    Provider = 0,
    /// Expense: what a provider charges.
    Charges = 1,
    /// Income: what a provider pays the bank.
    Commission = 2,
    /// Income: the fees that customers pay.
    FeeIncome = 3,
    /// Income: the mark-up on exchange rates.
    ExchangeMargin = 4,
    /// The currency bought (credit) and sold (debit) at the mid rate.
    ExchangePosition = 5,
    /// Asset: reversed money that customers had already spent.
    Receivable = 6,
    /// Expense: receivables and differences that were written off.
    Losses = 7,
    /// Liability: money at a provider whose owner is not known.
    Unidentified = 8,
    /// Expense: another bank's debt that was written off. See [`GeneralLedger::bank_losses`].
    BankLosses = 9,
}

impl GeneralLedger {
    /// Returns the account of this type. `rail` matters only if each rail has its own.
    pub fn account(self, rail: &str) -> CustomerId {
        let mut code = [self as u8, 0, 0, 0, 0, 0, 0];
        if self.is_per_rail() {
            code[1..].copy_from_slice(&blake3::derive_key("hundi 2026 rail", rail.as_bytes())[..6]);
        }
        general::account(code)
    }

    /// Returns the account for the written-off debt of one bank.
    pub fn bank_losses(bank: u16) -> CustomerId {
        let [high, low] = bank.to_be_bytes();
        general::account([Self::BankLosses as u8, 0, 0, 0, 0, high, low])
    }

    /// Returns the type of an account, or `None` if it is not in the general ledger.
    pub fn of(account: &CustomerId) -> Option<Self> {
        let [kind, ..] = general::code(account)?;
        Self::VARIANTS.iter().copied().find(|it| *it as u8 == kind)
    }

    pub(crate) fn is_per_rail(self) -> bool {
        matches!(self, Self::Provider | Self::Charges | Self::Commission)
    }

    /// Returns the name in the trial balance and the posting file.
    pub fn name(self) -> &'static str {
        match self {
            Self::Provider => "provider",
            Self::Charges => "provider_charges",
            Self::Commission => "provider_commission",
            Self::FeeIncome => "fee_income",
            Self::ExchangeMargin => "exchange_margin",
            Self::ExchangePosition => "exchange_position",
            Self::Receivable => "customer_receivable",
            Self::Losses => "external_losses",
            Self::Unidentified => "unidentified_receipts",
            Self::BankLosses => "interbank_losses",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::house::{House, is_house};
    use hundi_ledger::money::Currency;

    #[test]
    fn accounts_are_house_accounts_and_differ_from_transit_and_exchange() {
        for &kind in GeneralLedger::VARIANTS {
            let (one, other) = (kind.account("one"), kind.account("other"));
            assert_eq!((GeneralLedger::of(&one), one != other), (Some(kind), kind.is_per_rail()));
            assert!(is_house(&one));
        }
        for number in 0..26_u32.pow(3) {
            let letters = [676, 26, 1].map(|it| char::from(b'A' + (number / it % 26) as u8));
            let currency = Currency::new(&String::from_iter(letters)).unwrap();
            for house in [House::Transit, House::Exchange] {
                assert_eq!(general::code(&house.account(currency)), None);
            }
        }
    }
}
