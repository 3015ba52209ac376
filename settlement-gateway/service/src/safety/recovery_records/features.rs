//! The journal format that each feature and each kind of recovery record needs. Activating a format
//! locks out the older gateways that would ignore or misread them.

use super::Fact;
use hundi_journal::books::general::GENERAL_LEDGER_FORMAT;

/// A feature whose state older gateways do not understand.
#[derive(Clone, Copy, Debug)]
pub enum Feature {
    RecoveryRecords,
    /// Delegations and guardianships, and the merchant categories that their policies name.
    Mandates,
    Aliases,
    Consents,
    /// Cancelling a voucher sheet so that it still pays the shops that accepted it offline.
    SheetCancellation,
    /// Orders, payment links and checkout terminals.
    Orders,
    CashDebts,
    /// The fraud rule `large`.
    LargeRule,
    /// External payments, and the switches of rails and plugins.
    ExternalPayments,
    /// General ledger accounts for providers, reversals of external payments, and accepted rates.
    ProviderAccounts,
    /// Automatic clearing, settlement windows and online payments with member banks.
    Interbank,
    /// Remittance information for cleared payments, and refunds of online payments to member banks.
    InterbankRefunds,
    /// Recovery codes, and the cooling-off period after their use.
    RecoveryCodes,
    /// Journalled membership, and write-offs of other banks' debts.
    Membership,
    /// One namespace of idempotency keys for all of the bank's API keys.
    SharedIdempotency,
    /// Fraud rules about payees, incoming money and devices.
    FlowRules,
    /// Links to savings accounts in the core banking system, and transfers over them.
    CoreBanking,
}

impl Feature {
    /// Returns the first journal format that supports the feature.
    pub fn min_format(self) -> u16 {
        match self {
            Self::RecoveryRecords => 2,
            Self::Mandates | Self::Aliases | Self::Consents | Self::SheetCancellation => 3,
            Self::Orders | Self::CashDebts | Self::LargeRule => 4,
            Self::ExternalPayments => 5,
            Self::ProviderAccounts | Self::Interbank => GENERAL_LEDGER_FORMAT,
            Self::InterbankRefunds => 10,
            Self::RecoveryCodes => 11,
            Self::Membership | Self::SharedIdempotency | Self::FlowRules | Self::CoreBanking => 13,
        }
    }
}

impl Fact {
    /// Returns the first journal format in which every gateway understands this record.
    pub fn min_format(&self) -> u16 {
        let feature = match self {
            Self::Pause { .. }
            | Self::Closed { .. }
            | Self::Erased { .. }
            | Self::Switch { .. }
            | Self::Revoked { .. }
            | Self::SecretRetired { .. }
            | Self::Staff { .. }
            | Self::Login { .. }
            | Self::Access { .. }
            | Self::Tier { .. }
            | Self::Shop { .. }
            | Self::Guardian { .. }
            | Self::Allowance { .. }
            | Self::Till(_)
            | Self::TillExplained { .. }
            | Self::TillCash { .. }
            | Self::TokensIssued { .. }
            | Self::TokenSpent { .. }
            | Self::TokensRevoked { .. }
            | Self::RefundKey(_) => Feature::RecoveryRecords,
            Self::SheetCancelled { .. } => Feature::SheetCancellation,
            Self::Mandate(_) | Self::Category { .. } | Self::DelegateKey(_) => Feature::Mandates,
            Self::AliasClaimed(_) | Self::AliasRevoked { .. } => Feature::Aliases,
            Self::ConsentEnded { .. } => Feature::Consents,
            Self::RateAccepted(_) => Feature::ProviderAccounts,
            Self::CashCorrected(_) => Feature::CashDebts,
            Self::Order(_) | Self::LinkDeactivated { .. } | Self::Terminal(_) => Feature::Orders,
            // Nothing is projected from a claim, so a gateway that skips it loses nothing.
            Self::BillClaimed { .. } => Feature::ExternalPayments,
            Self::External(_) | Self::Toggled { .. } => Feature::ExternalPayments,
            Self::Booked(_) | Self::RailCase(_) => Feature::ProviderAccounts,
            Self::Advice { .. } | Self::SettlementChanged { .. } | Self::InterbankOutcome(_) => {
                Feature::Interbank
            }
            Self::Remittance(_) | Self::ItemisedFrom { .. } => Feature::InterbankRefunds,
            Self::RecoveryCode(_) | Self::CoolingOff(_) => Feature::RecoveryCodes,
            Self::Membership { .. } | Self::BankWrittenOff { .. } => Feature::Membership,
            Self::CoreLink(_) | Self::PullCounted { .. } => Feature::CoreBanking,
        };
        feature.min_format()
    }
}
