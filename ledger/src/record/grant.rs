//! Grant records: a bank's authorisation for one key to pay offline, with a limit and terms.

use super::certificate::ROLE_ISSUE;
use super::{BankRecord, Record, VERSION, rule};
use crate::codec::{DecodeError, List, Text};
use crate::id::{AuthorId, BankNumber, SealingKey, Serial};
use crate::limits::{
    CARRY_WINDOW, HALF_AGE_SECONDS, HALF_SECONDS, IDLE_EXTENSION_SECONDS, LONG_HALF_DAYS,
    NAME_BYTES_MAX, POLICY_LIST_MAX,
};
use crate::money::{Amount, Currency};
use borsh::{BorshDeserialize, BorshSerialize};

/// Bit of [`Grant::flags`] that marks a bearer grant (voucher, code or token), whose secret key
/// several people may hold. It allows payments but no other kind of entry. The bank does not
/// compensate payees if it is double-spent, so an offline payee cannot be certain of being paid.
pub const FLAG_BEARER: u8 = 1;

/// Placeholder display name that marks a key as enrolled for a delegate: someone who pays from
/// another person's account. The value must never change.
pub const DELEGATE_MARK: &str = "delegate key";

/// A grant's restrictions on payees and spending categories, which a payee can check offline.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Policy {
    /// Allowed payees, in ascending order. An empty list allows all.
    pub payees: List<AuthorId, POLICY_LIST_MAX>,
    /// Allowed spending categories, in ascending order. An empty list allows all.
    pub categories: List<u8, POLICY_LIST_MAX>,
}

/// A bank's signed authorisation for one author to spend offline, up to a limit and until an
/// expiry.
///
/// The grant with serial 0 is the *enrolment grant*, which certifies the author's keys and allows
/// no spending.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Grant {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The authorised device. Its home bank signs the grant.
    pub author: AuthorId,
    /// Number of the bank certificate that authorises the signing key.
    pub certificate: u16,
    /// Sequence number of the bank's latest periodic status bulletin when it signed this record.
    pub epoch: u32,
    /// The author's X25519 key, used to encrypt outgoing payments and decrypt incoming ones.
    pub author_sealing: SealingKey,
    /// The bank's X25519 public key, to which the author encrypts the entries that use this grant.
    pub bank_sealing: SealingKey,
    /// Serial number among the author's grants. Number 0 is the enrolment grant, which only
    /// certifies the author's keys.
    pub serial: Serial,
    /// The currency of the grant's amounts. All grants of one author use the same currency.
    pub currency: Currency,
    /// [`FLAG_BEARER`] or 0.
    pub flags: u8,
    /// Maximum total spending under the grant.
    pub limit: Amount,
    /// Maximum amount of one payment.
    pub cap: Amount,
    /// Maximum that the bank pays out of its own money to payees of a double spend, once the
    /// author's reserved funds run out.
    pub guarantee: Amount,
    /// Start of validity, in Unix seconds.
    pub not_before: u32,
    /// Time after which payees refuse payments under the grant, in Unix seconds.
    pub expiry: u32,
    /// Deadline for payments to reach the bank, in Unix seconds by the bank's clock.
    pub claim_until: u32,
    /// Sequence number of the first entry in the author's log that may spend from this grant.
    pub first_sequence: u32,
    /// Relays forward the author's entries only up to this sequence number. The bank raises the
    /// limit as it processes entries.
    pub carry_to: u32,
    /// Payees accept a payment only if fewer than this many unsettled entries precede it.
    pub unsettled_max: u8,
    /// Percentage of `limit` by which the largest acceptable payment shrinks for each of the
    /// payer's earlier entries that is still unsettled. [`Grant::offline_cap`] gives the formula.
    pub penalty_percent: u8,
    /// Percentage of `limit` below which the penalty for unsettled entries cannot reduce the
    /// largest acceptable payment.
    pub penalty_floor_percent: u8,
    /// Restrictions on payees and categories, if any.
    pub policy: Option<Policy>,
    /// The owner's bank-verified name. It is set only in [name cards](Grant::is_card), which are
    /// grants issued just to certify a name, and in grants from older releases.
    pub display_name: Option<Text<NAME_BYTES_MAX>>,
}

impl Grant {
    /// Returns the largest payment that a payee may accept offline while `unsettled` of the payer's
    /// earlier entries await settlement. It ignores how much of the limit is already spent.
    ///
    /// The result is `min(cap, limit × max(100 − unsettled × penalty, floor) / 100)`.
    pub fn offline_cap(&self, unsettled: u32) -> Amount {
        let taken = unsettled.saturating_mul(u32::from(self.penalty_percent)).min(100);
        let left = u8::try_from(100 - taken).unwrap_or(0).max(self.penalty_floor_percent);
        self.cap.min(self.limit.percent(left))
    }

    /// Returns whether this is one of the two auto-renewing grants (halves) that make up a device's
    /// offline allowance. They are recognised by their exact duration.
    pub fn is_half(&self) -> bool {
        Self::is_half_length(self.ordinary_seconds())
    }

    fn is_half_length(length: u32) -> bool {
        length == HALF_SECONDS || LONG_HALF_DAYS.map(Self::half_seconds).any(|it| it == length)
    }

    /// Returns the lifetime without the [extension](IDLE_EXTENSION_SECONDS) of an idle phone's half.
    pub fn ordinary_seconds(&self) -> u32 {
        let shorter = self.lifetime_seconds().checked_sub(IDLE_EXTENSION_SECONDS);
        shorter.filter(|it| Self::is_half_length(*it)).unwrap_or(self.lifetime_seconds())
    }

    /// Returns how long payees accept the grant, in seconds.
    pub fn lifetime_seconds(&self) -> u32 {
        self.expiry.saturating_sub(self.not_before)
    }

    /// Returns the age, in seconds, at which a connected phone requests this half's successor. It
    /// grows with lifetimes above ten days, so that nodes can store every grant that has not lapsed.
    pub fn renewal_age_seconds(&self) -> u32 {
        HALF_AGE_SECONDS.max(self.ordinary_seconds() / 20)
    }

    /// Returns the duration, in seconds, of an auto-renewing grant issued for `days` days. Values
    /// outside [`LONG_HALF_DAYS`] give [`HALF_SECONDS`].
    pub fn half_seconds(days: u8) -> u32 {
        if LONG_HALF_DAYS.contains(&days) { u32::from(days) * 24 * 3_600 - 1 } else { HALF_SECONDS }
    }

    /// Returns whether this is a *name card*: a grant issued only to certify its author's name.
    /// Cards are issued already expired, so that even older nodes can verify them but never relay
    /// them.
    pub fn is_card(&self) -> bool {
        self.serial == Serial(u16::MAX) && self.claim_until == 0
    }

    /// Builds an unsigned name card for this grant's author: a grant that allows no spending and
    /// only certifies `name`. A card without a name withdraws the author's earlier cards.
    #[must_use]
    pub fn card(&self, certificate: u16, epoch: u32, name: Option<Text<NAME_BYTES_MAX>>) -> Self {
        Self {
            certificate,
            epoch,
            serial: Serial(u16::MAX),
            flags: 0,
            limit: Amount::ZERO,
            cap: Amount::ZERO,
            guarantee: Amount::ZERO,
            not_before: 0,
            expiry: 0,
            claim_until: 0,
            first_sequence: 0,
            carry_to: 0,
            unsettled_max: 0,
            penalty_percent: 0,
            penalty_floor_percent: 0,
            policy: None,
            display_name: name,
            ..self.clone()
        }
    }

    /// Returns whether the grant reveals a customer's name, as opposed to having no name or the
    /// placeholder [`DELEGATE_MARK`].
    pub fn is_named(&self) -> bool {
        let is_mark = |name| self.serial == Serial::ENROLMENT && name == DELEGATE_MARK;
        self.display_name.as_deref().is_some_and(|name| !is_mark(name))
    }

    /// Returns whether nodes must not store this grant, because replicating it would publish a
    /// customer's name permanently.
    ///
    /// This applies to [grants that only certify a name](Self::is_card), and to a shop terminal's
    /// enrolment grant if it includes a name. A terminal is recognised by its signing key, which is
    /// a hash of its X25519 key.
    pub fn is_private(&self) -> bool {
        let is_terminal = || {
            let key = blake3::derive_key("hundi 2026 terminal signing key", &self.author_sealing.0);
            self.author.key.0 == key
        };
        self.is_card() || self.serial == Serial::ENROLMENT && self.is_named() && is_terminal()
    }

    /// Returns whether this is a bearer grant ([`FLAG_BEARER`]), whose secret key several people
    /// may hold.
    pub fn is_bearer(&self) -> bool {
        self.flags & FLAG_BEARER != 0
    }
}

impl Record for Grant {
    const CONTEXT: &'static str = "hundi v1 grant";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")?;
        rule(self.flags & !FLAG_BEARER == 0, "known flags")?;
        rule(self.not_before <= self.expiry, "expiry not before the start")?;
        rule(self.expiry <= self.claim_until, "claim_until must not precede expiry")?;
        rule(self.cap <= self.limit, "cap within the limit")?;
        let percents = self.penalty_percent <= 100 && self.penalty_floor_percent <= 100;
        rule(percents, "percents up to 100")?;
        let last = self.first_sequence.saturating_add(CARRY_WINDOW - 1);
        rule(self.carry_to <= last, "carry_to must be within one window of first_sequence")?;
        if self.serial == Serial::ENROLMENT {
            rule(
                self.limit.is_zero() && self.guarantee.is_zero(),
                "an enrolment grant must have no limit or guarantee",
            )?;
        }
        if self.is_bearer() {
            rule(self.guarantee.is_zero(), "a bearer grant has no guarantee")?;
        }
        if let Some(policy) = &self.policy {
            let payees = policy.payees.windows(2).all(|pair| pair[0] < pair[1]);
            let categories = policy.categories.windows(2).all(|pair| pair[0] < pair[1]);
            rule(payees && categories, "policy lists strictly ascending")?;
        }
        Ok(())
    }
}

impl BankRecord for Grant {
    const ROLE: u8 = ROLE_ISSUE;
    fn bank(&self) -> BankNumber {
        self.author.bank
    }
    fn certificate(&self) -> u16 {
        self.certificate
    }
    fn epoch(&self) -> u32 {
        self.epoch
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::id::PublicKey;

    /// Returns a valid grant for tests to modify.
    pub(crate) fn sample() -> Grant {
        let amount = |minor| Amount::new(minor).unwrap();
        Grant {
            version: VERSION,
            author: AuthorId { bank: BankNumber(1), key: PublicKey([2; 32]) },
            certificate: 1,
            epoch: 1,
            author_sealing: SealingKey([3; 32]),
            bank_sealing: SealingKey([4; 32]),
            serial: Serial(1),
            currency: Currency::new("INR").unwrap(),
            flags: 0,
            limit: amount(100_000),
            cap: amount(50_000),
            guarantee: Amount::ZERO,
            not_before: 1_000,
            expiry: 2_000,
            claim_until: 3_000,
            first_sequence: 0,
            carry_to: 40,
            unsettled_max: 10,
            penalty_percent: 10,
            penalty_floor_percent: 30,
            policy: None,
            display_name: None,
        }
    }

    #[test]
    fn unsettled_payments_lower_maximum_payment_down_to_minimum() {
        let grant = sample();
        let caps: alloc::vec::Vec<u64> =
            [0, 1, 4, 6, 7, 8, 9, u32::MAX].map(|n| grant.offline_cap(n).minor()).into();
        assert_eq!(caps, [50_000, 50_000, 50_000, 40_000, 30_000, 30_000, 30_000, 30_000]);
    }

    #[test]
    fn invalid_grant_fields_are_rejected() {
        assert!(sample().check().is_ok());
        let broken: [fn(&mut Grant); 8] = [
            |g| g.flags = 2,
            |g| g.expiry = 999,
            |g| g.claim_until = 1_999,
            |g| g.cap = Amount::MAX,
            |g| g.penalty_percent = 101,
            |g| g.carry_to = 64,
            |g| g.serial = Serial::ENROLMENT,
            |g| (g.flags, g.guarantee) = (FLAG_BEARER, Amount::new(1).unwrap()),
        ];
        for change in broken {
            let mut grant = sample();
            change(&mut grant);
            assert!(grant.check().is_err());
        }
    }
}
