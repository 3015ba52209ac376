//! The payment schemes, their names and the defaults of their markets.

use strum::{EnumString, IntoStaticStr};

/// A payment scheme that a merchant code can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, EnumString, IntoStaticStr)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub enum Scheme {
    /// Malaysia's national scheme.
    DuitNow,
    /// Singapore's national scheme.
    PayNow,
    /// India's EMVCo scheme. The account ID is a UPI address, or a bank branch code (IFSC) followed
    /// by an account number.
    BharatQr,
    /// India's Unified Payments Interface.
    Upi,
    /// A Malaysian e-wallet and DuitNow acquirer.
    Tng,
    /// A Malaysian e-wallet and DuitNow acquirer.
    Boost,
    /// An e-wallet in DuitNow and SGQR codes.
    GrabPay,
    /// Thailand's national scheme.
    PromptPay,
    /// Indonesia's national scheme.
    Qris,
    /// Brazil's national scheme.
    Pix,
    /// A card network.
    Card,
    /// Any other scheme in an EMVCo code.
    #[strum(serialize = "emv")]
    Other,
}

/// A payment scheme's country and currency, and its default city and merchant category code.
pub(crate) struct Market {
    pub(crate) country: &'static str,
    pub(crate) currency: &'static str,
    pub(crate) city: &'static str,
    pub(crate) mcc: u16,
}

impl Scheme {
    /// Returns the stable identifier for APIs and settings.
    pub fn id(self) -> &'static str {
        self.into()
    }

    /// Returns the display name.
    pub fn name(self) -> &'static str {
        match self {
            Self::DuitNow => "DuitNow",
            Self::PayNow => "PayNow",
            Self::BharatQr => "Bharat QR",
            Self::Upi => "UPI",
            Self::Tng => "Touch 'n Go eWallet",
            Self::Boost => "Boost",
            Self::GrabPay => "GrabPay",
            Self::PromptPay => "PromptPay",
            Self::Qris => "QRIS",
            Self::Pix => "Pix",
            Self::Card => "Card",
            Self::Other => "EMVCo QR",
        }
    }

    /// Finds a scheme by its identifier, ignoring case.
    pub fn from_id(id: &str) -> Option<Self> {
        id.parse().ok()
    }

    /// Returns the scheme's currency, or `None` if this crate cannot write the scheme's codes.
    pub fn currency(self) -> Option<&'static str> {
        self.market().map(|market| market.currency)
    }

    pub(crate) fn market(self) -> Option<Market> {
        // Default merchant category codes: 5999 is miscellaneous retail. 0000 is usual in PayNow,
        // but means an individual in DuitNow.
        let (country, currency, city, mcc) = match self {
            Self::DuitNow | Self::Tng | Self::Boost => ("MY", "MYR", "Kuala Lumpur", 5999),
            Self::PayNow => ("SG", "SGD", "Singapore", 0),
            Self::BharatQr | Self::Upi => ("IN", "INR", "Mumbai", 5999),
            _ => return None,
        };
        Some(Market { country, currency, city, mcc })
    }
}
