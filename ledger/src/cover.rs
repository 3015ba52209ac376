//! Shop cover: a bank's signed promise to pay one device's offline sales if their payers do not.
//!
//! The device counts its unsettled sales against the cover, and the bank enforces the same sums on
//! claims. The record is not replicated, so payers and relays never see it.

use crate::codec::{DecodeError, List};
use crate::id::{AuthorId, BankNumber, PublicKey};
use crate::money::{Amount, Currency};
use crate::record::certificate::ROLE_SETTLE;
use crate::record::{BankRecord, Record, Signed, VERSION, rule};
use crate::sign::Verifier;
use crate::trust::Trust;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use thiserror::Error;

/// Maximum open claims of one device. It bounds the bank's memory, and allows a ceiling of 20,000
/// to be filled with sales of 5.
pub const CLAIMS_MAX: u16 = 4_096;
/// Maximum claims in one request: under 32 KiB.
pub const CLAIMS_PER_REQUEST_MAX: usize = 16;
/// Maximum payers whose claims a [`Cover`] lists.
pub const PAYERS_MAX: usize = 64;

/// The limits and deadlines of a cover.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct CoverTerms {
    /// The most that the bank pays and has not recovered, over the device's whole life.
    pub ceiling: Amount,
    /// The part of `ceiling` that one paying device may use.
    pub per_payer: Amount,
    /// Time after which new sales are not guaranteed, in Unix seconds.
    pub accept_until: u32,
    /// Time by which claims must reach the bank, in Unix seconds.
    pub present_by: u32,
}

impl CoverTerms {
    /// How long a new cover guarantees sales: 30 days.
    pub const ACCEPT_SECONDS: u32 = 30 * 24 * 3_600;
    /// How long a new cover can be claimed: 90 days.
    pub const PRESENT_SECONDS: u32 = 90 * 24 * 3_600;

    /// How long after `present_by` the bank still takes claims, so that the deadline lasts through
    /// its calendar day in every time zone.
    pub const GRACE_SECONDS: u32 = 24 * 3_600;

    /// The last second at which the bank takes a claim.
    pub fn claim_until(&self) -> u64 {
        u64::from(self.present_by) + u64::from(Self::GRACE_SECONDS)
    }

    /// Terms that start at `now`. By default, one payer may use a quarter of the ceiling.
    pub fn new(ceiling: Amount, per_payer: Option<Amount>, now: u32) -> Self {
        Self {
            ceiling,
            per_payer: per_payer.unwrap_or(ceiling.percent(25)).min(ceiling),
            accept_until: now.saturating_add(Self::ACCEPT_SECONDS),
            present_by: now.saturating_add(Self::PRESENT_SECONDS),
        }
    }

    /// The smallest terms that are at least as generous as both.
    #[must_use]
    pub fn max(self, other: Self) -> Self {
        Self {
            ceiling: self.ceiling.max(other.ceiling),
            per_payer: self.per_payer.max(other.per_payer),
            accept_until: self.accept_until.max(other.accept_until),
            present_by: self.present_by.max(other.present_by),
        }
    }
}

/// One device's cover, and what its claims have used of it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Cover {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The covered device. Its home bank signs the record.
    pub device: AuthorId,
    /// Number of the bank certificate that authorises the signing key.
    pub certificate: u16,
    /// Sequence number of the bank's latest bulletin when it signed the record.
    pub epoch: u32,
    /// Rises whenever the terms or their use change. Within one epoch, it orders the records.
    pub number: u64,
    /// The currency of all amounts.
    pub currency: Currency,
    /// The limits and deadlines.
    pub terms: CoverTerms,
    /// The part of the ceiling that claims have used.
    pub used: Amount,
    /// The parts of `used` by payer, largest first.
    pub used_by: List<(PublicKey, Amount), PAYERS_MAX>,
    /// The number of further claims that the bank takes.
    pub claims_left: u16,
}

impl Cover {
    /// Creates an unused cover, whose certificate, epoch and number are zero.
    pub fn new(device: AuthorId, currency: Currency, terms: CoverTerms) -> Self {
        Self {
            version: VERSION,
            device,
            certificate: 0,
            epoch: 0,
            number: 0,
            currency,
            terms,
            used: Amount::ZERO,
            used_by: List::default(),
            claims_left: CLAIMS_MAX,
        }
    }

    /// Decodes a signed cover, and checks that the bank of `device` signed it for that device.
    pub fn verify(bytes: &[u8], trust: &Trust, device: &AuthorId) -> Option<Signed<Self>> {
        let signed = Signed::<Self>::decode(&trust.network().id(), bytes).ok()?;
        let signed = trust.verify_record(signed, &mut Verifier::default()).ok()?.into_inner();
        (signed.device == *device && trust.honours(&*signed)).then_some(signed)
    }

    /// The largest sale that is still guaranteed, to `payer` or to a new customer. `pending` has
    /// the payer and amount of each guaranteed entry that is not settled or answered.
    pub fn room(
        &self,
        payer: Option<&PublicKey>,
        pending: impl Iterator<Item = (PublicKey, Amount)>,
    ) -> Amount {
        let listed = self.used_by.iter().find(|(key, _)| Some(key) == payer);
        // An unlisted payer has used no more than the last one of a full list.
        let used_by = listed.or(self.used_by.get(PAYERS_MAX - 1)).map_or(Amount::ZERO, |it| it.1);
        let less = |left: Amount, amount| left.sub(amount).unwrap_or_default();
        let mut left = [less(self.terms.ceiling, self.used), less(self.terms.per_payer, used_by)];
        for (key, amount) in pending {
            left[0] = less(left[0], amount);
            if Some(&key) == payer {
                left[1] = less(left[1], amount);
            }
        }
        left[0].min(left[1])
    }
}

impl Record for Cover {
    const CONTEXT: &'static str = "hundi v1 shop cover";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")
    }
}

impl BankRecord for Cover {
    const ROLE: u8 = ROLE_SETTLE;

    fn bank(&self) -> BankNumber {
        self.device.bank
    }

    fn certificate(&self) -> u16 {
        self.certificate
    }

    fn epoch(&self) -> u32 {
        self.epoch
    }
}

/// A device's demand that its cover pay for one entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CoverClaim {
    /// The payment, as an encoded item.
    pub entry: Vec<u8>,
    /// The device's receipt that accepts it, as an encoded item.
    pub receipt: Vec<u8>,
}

impl CoverClaim {
    /// Creates a claim from the two encoded items.
    pub fn new(entry: Vec<u8>, receipt: Vec<u8>) -> Self {
        Self { entry, receipt }
    }
}

/// The reason why a bank pays nothing for a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, BorshSerialize, BorshDeserialize)]
pub enum ClaimError {
    /// The cover has paid this entry before.
    #[error("the bank has already paid this claim")]
    AlreadyPaid,
    /// The entry settled without the cover.
    #[error("the payer's money has paid this sale, so it needs no claim")]
    Settled,
    /// An item is malformed, or its signature is invalid.
    #[error("the payment or its receipt is damaged or forged")]
    Forged,
    /// The claiming device is not the payee.
    #[error("this payment was made to another device: claim it from there")]
    NotPayee,
    /// The payee refused the payment, knew of its payer's freeze, or accepted a conflicting one.
    #[error("this device refused the payment, or had reason to refuse it")]
    Waived,
    /// The entry is of a kind that no cover pays.
    #[error("cover pays only purchases by other customers of this bank, within their limits")]
    NotCovered,
    /// The device has no cover, or its deadline has passed.
    #[error("the claim is too late, or this device has no cover: ask the bank to pay the sale")]
    Expired,
    /// The claim exceeds what is left of the ceiling.
    #[error("this is more than is left of the cover: ask the bank to pay the sale")]
    Ceiling,
    /// The claim exceeds what is left for its payer.
    #[error("this is more than the cover allows for one payer: ask the bank to pay the sale")]
    PerPayer,
    /// The device has [`CLAIMS_MAX`] open claims.
    #[error("this device has too many open claims: ask the bank to pay the sale")]
    TooMany,
    /// The bank lacks records that it needs, as after a restore. The claim may be repeated.
    #[error("the bank cannot check this payment yet: the claim will be repeated")]
    Later,
}

impl ClaimError {
    const CODES: [(Self, &'static str); 11] = [
        (Self::AlreadyPaid, "already_paid"),
        (Self::Settled, "settled"),
        (Self::Forged, "forged"),
        (Self::NotPayee, "not_payee"),
        (Self::Waived, "waived"),
        (Self::NotCovered, "not_covered"),
        (Self::Expired, "expired"),
        (Self::Ceiling, "over_ceiling"),
        (Self::PerPayer, "over_per_payer"),
        (Self::TooMany, "too_many"),
        (Self::Later, "later"),
    ];

    /// The error's stable code in APIs.
    pub fn code(self) -> &'static str {
        Self::CODES.iter().find(|(it, _)| *it == self).map_or("later", |(_, code)| code)
    }

    /// Reads a [`ClaimError::code`]. An unknown one is a later release's refusal.
    pub fn from_code(code: &str) -> Self {
        Self::CODES.iter().find(|(_, it)| *it == code).map_or(Self::NotCovered, |(it, _)| *it)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn amount(minor: u64) -> Amount {
        Amount::new(minor).unwrap()
    }

    fn cover(used_by: Vec<(PublicKey, Amount)>) -> Cover {
        let device = AuthorId { bank: BankNumber(1), key: PublicKey([0; 32]) };
        let terms = CoverTerms::new(amount(2_000), None, 0);
        Cover {
            used: amount(used_by.iter().map(|it| it.1.minor()).sum()),
            used_by: List::new(used_by).unwrap(),
            ..Cover::new(device, Currency::new("INR").unwrap(), terms)
        }
    }

    #[test]
    fn room_counts_claims_and_pending_sales_against_both_limits() {
        let [a, b, c] = [1, 2, 3].map(|it| PublicKey([it; 32]));
        let cover = cover([(a, amount(300))].into());
        let room = |payer, pending: &[(PublicKey, u64)]| {
            cover.room(payer, pending.iter().map(|(key, it)| (*key, amount(*it)))).minor()
        };
        assert_eq!(room(None, &[]), 500);
        assert_eq!(room(Some(&a), &[(a, 150), (b, 400)]), 50);
        assert_eq!(room(Some(&c), &[(b, 1_500)]), 200);
        assert_eq!(room(Some(&c), &[(b, 1_800)]), 0);
    }

    #[test]
    fn payer_missing_from_full_list_is_assumed_to_have_claims() {
        let all = (1..=PAYERS_MAX as u8).map(|it| (PublicKey([it; 32]), amount(10)));
        let room = cover(all.collect()).room(Some(&PublicKey([200; 32])), [].into_iter());
        assert_eq!(room, amount(490));
    }
}
