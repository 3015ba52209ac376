//! Distinct types for 16-byte IDs, so that the ID of one kind of object is not taken for another.

/// Defines ID types. Each is stored exactly as its 16 bytes are, in every format, and is written as
/// 32 hexadecimal digits.
macro_rules! id_types {
    ($($(#[$doc:meta])* $visibility:vis $name:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[derive(serde::Serialize, serde::Deserialize, borsh::BorshSerialize, borsh::BorshDeserialize)]
        #[serde(transparent)]
        $visibility struct $name($visibility [u8; 16]);

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                write!(f, "{:032x}", u128::from_be_bytes(self.0))
            }
        }

        impl std::str::FromStr for $name {
            type Err = hundi_journal::account::ParseCustomerError;

            fn from_str(text: &str) -> Result<Self, Self::Err> {
                text.parse().map(|hundi_journal::account::CustomerId(bytes)| Self(bytes))
            }
        }
    )*};
}
pub(super) use id_types;

id_types! {
    /// The ID of a payment alias. It stays the same when the alias's handle is replaced.
    pub AliasId;
    /// The ID of a request for a supervisor's approval of a payment.
    pub ApprovalId;
    /// The ID of an entry in the general ledger.
    pub BookingId;
    /// The ID of a payment through an external provider (rail).
    pub ExternalPaymentId;
    /// The ID of a delegation or a guardianship.
    pub MandateId;
    /// The ID that a write shares with its retries, usually derived from an idempotency key.
    pub OperationId;
    /// The ID of a merchant's order.
    pub OrderId;
    /// The ID of a payment link.
    pub PaymentLinkId;
    /// The ID of a payout: one file of wages or subsidies.
    pub PayoutId;
    /// The ID of a difference between the books and a provider's records.
    pub RailCaseId;
}
