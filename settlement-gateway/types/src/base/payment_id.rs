//! The id of an online payment.

super::id::id_types! {
    /// The id of an online payment, refund or hold: its idempotency reference in the journal, written as 32 hexadecimal digits.
    pub PaymentId;
}
