//! Vouchers: amounts that a bank pays to the first shop that redeems them
//! (docs/protocol/protocol.md). They are not part of the replicated ledger.
//!
//! Each voucher names a signing key, which is either derived from a secret printed on the paper or
//! belongs to the owner's device. That key endorses the voucher to one shop in a [`Claim`], so
//! whoever carries the claim to the bank can neither spend nor redirect it.

use crate::codec::{self, DecodeError};
use crate::id::{AuthorId, BankNumber, Hash, NetworkId, PublicKey, Signature, hash_in};
use crate::money::{Amount, Currency};
use crate::record::certificate::{ROLE_ISSUE, ROLE_SETTLE};
use crate::record::{BankRecord, Record, SIGNATURE_BYTES, Signed, VERSION, rule};
use crate::sign::{self, SecretKey, Verifier};
use crate::trust::{Trust, VerifyError};
use alloc::string::String;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use core::fmt;
use data_encoding::BASE32_NOPAD;
use thiserror::Error;

/// Prefix of every voucher code.
pub const PREFIX: &str = "VOUCHER:";
/// Maximum time by which a shop's clock may lag a timestamp signed by its bank, in seconds.
pub const CLOCK_BEHIND_SECONDS_MAX: u32 = 15 * 60;
/// Time for which redemption claims and the bank's responses are stored and relayed after their
/// voucher expires, in seconds.
pub const KEPT_SECONDS: u32 = 14 * 24 * 3_600;

const VOUCHER_BYTES: usize = 69 + SIGNATURE_BYTES;
const ANSWER_BYTES: usize = 54 + SIGNATURE_BYTES;
const SECRET_BYTES: usize = 16;
const CLAIMED_BYTES: usize = 34 + SIGNATURE_BYTES;

/// Identifies a voucher within its bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub struct Number {
    /// The batch (sheet) in which the voucher was issued.
    pub sheet: u32,
    /// Position within the batch, from 1.
    pub place: u16,
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.sheet, self.place)
    }
}

/// The bank-signed fields of a voucher.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Voucher {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The first four bytes of the network id, which distinguish another network's voucher from a
    /// forgery.
    pub network: [u8; 4],
    /// The issuing bank, which pays the voucher.
    pub bank: BankNumber,
    /// Number of the bank certificate that authorises the signing key.
    pub certificate: u16,
    /// Sequence number of the bank's latest periodic status bulletin when it signed the voucher.
    pub epoch: u32,
    /// The voucher's batch and position.
    pub number: Number,
    /// The currency of `amount`.
    pub currency: Currency,
    /// The face value.
    pub amount: Amount,
    /// Issue time, in Unix seconds.
    pub made: u32,
    /// Expiry, in Unix seconds. The bank pays only claims that it receives before this time.
    pub until: u32,
    /// Whether `key` belongs to the owner's device, instead of being derived from a printed secret.
    pub is_bound: bool,
    /// The key that must sign the endorsement ([`Claim`]) naming the shop to be paid.
    pub key: PublicKey,
}

/// The bank's decision on a voucher claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Outcome {
    /// The shop's account was credited.
    Paid,
    /// The shop's account was credited, and another payee has since claimed the same voucher.
    Again,
    /// Not paid: another payee redeemed the voucher first.
    Taken,
    /// Not paid again: the same account had already redeemed the voucher by another route.
    Had,
    /// Not paid: the claim arrived after the voucher expired.
    Late,
    /// Not paid: the voucher's batch was cancelled.
    Stopped,
    /// Not paid: the shop has no open account in the voucher's currency.
    NoAccount,
}

impl Outcome {
    /// Returns the outcome's name in API responses, such as `no-account`.
    pub fn word(self) -> &'static str {
        match self {
            Self::Paid => "paid",
            Self::Again => "again",
            Self::Taken => "taken",
            Self::Had => "had",
            Self::Late => "late",
            Self::Stopped => "stopped",
            Self::NoAccount => "no-account",
        }
    }
}

/// The bank's response to a voucher claim. It is signed, so that a device that relays it cannot
/// fake a payment.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Answer {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The bank that issued the voucher.
    pub bank: BankNumber,
    /// Number of the bank certificate that authorises the signing key.
    pub certificate: u16,
    /// Sequence number of the bank's latest periodic status bulletin when it signed this response.
    pub epoch: u32,
    /// The voucher that was claimed.
    pub number: Number,
    /// The voucher's expiry, in Unix seconds.
    pub until: u32,
    /// The shop's device that made the claim.
    pub payee: AuthorId,
    /// The bank's decision. It is final, except that [`Outcome::Again`] replaces it if another shop
    /// later claims a voucher already paid to this one.
    pub outcome: Outcome,
}

macro_rules! of_a_bank {
    ($record:ty, $context:literal, $role:ident) => {
        impl Record for $record {
            const CONTEXT: &'static str = $context;

            fn check(&self) -> Result<(), DecodeError> {
                rule(self.version == VERSION, "version")
            }
        }

        impl BankRecord for $record {
            const ROLE: u8 = $role;

            fn bank(&self) -> BankNumber {
                self.bank
            }

            fn certificate(&self) -> u16 {
                self.certificate
            }

            fn epoch(&self) -> u32 {
                self.epoch
            }
        }
    };
}

of_a_bank!(Voucher, "hundi v1 voucher", ROLE_ISSUE);
of_a_bank!(Answer, "hundi v1 voucher answer", ROLE_SETTLE);

/// Derives a paper voucher's signing key from its printed secret.
pub fn key_of(secret: &[u8; SECRET_BYTES]) -> SecretKey {
    SecretKey::from_seed(&blake3::derive_key("hundi v1 voucher key", secret))
}

/// A voucher endorsed to one shop, which submits it to the bank for payment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The bank-signed voucher.
    pub voucher: Signed<Voucher>,
    /// The device of the shop to be paid.
    pub payee: AuthorId,
    /// The endorsement, signed with the voucher's key.
    pub signature: Signature,
}

fn claim_hash(network: &NetworkId, voucher: &Voucher, payee: &AuthorId) -> Hash {
    hash_in(
        "hundi v1 voucher claim",
        network,
        &[&codec::encode(&(voucher.bank, voucher.number, payee))],
    )
}

impl Claim {
    /// Endorses `voucher` to `payee`, signing with the voucher's `key`.
    pub fn sign(
        network: &NetworkId,
        voucher: Signed<Voucher>,
        payee: AuthorId,
        key: &SecretKey,
    ) -> Self {
        Self { signature: key.sign(&claim_hash(network, &voucher, &payee)), voucher, payee }
    }
}

/// The contents of a voucher QR code or its text form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Code {
    /// A paper voucher and its secret. Anyone who has both can redeem it.
    Paper(Signed<Voucher>, [u8; SECRET_BYTES]),
    /// A voucher that only its owner's device can endorse, and that is not yet endorsed to a shop.
    Bound(Signed<Voucher>),
    /// A voucher endorsed to a shop.
    Claim(Claim),
    /// The bank's response to a claim.
    Answer(Signed<Answer>),
}

/// The reason why a voucher code is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum VoucherCodeError {
    /// The text does not contain a complete, well-formed code.
    #[error("this is not a complete voucher code: scan it again")]
    Unread,
    /// The voucher was issued by another bank, or in another network.
    #[error("this voucher is from another bank: only that bank's customers can accept it")]
    OtherBank,
    /// A signature or the printed secret is invalid, or the signing key was revoked.
    #[error("the bank has not signed this: its amount or date was changed, or it is forged")]
    Forged,
    /// The bank signed with a key whose certificate this device does not have yet.
    #[error("the bank has a new key: connect to the bank, then scan it again")]
    NewKey,
    /// The voucher's currency differs from the shop's.
    #[error("this voucher is in another currency")]
    Currency,
    /// The voucher requires an endorsement to this shop, and has none.
    #[error("this voucher is bound to a phone, which has to scan your code first")]
    OtherShop,
    /// The voucher has expired according to a time signed by the bank.
    #[error("this voucher has expired")]
    Over,
    /// The voucher has expired according to the shop's own clock.
    #[error("this voucher appears to have expired: check this phone's date")]
    OverByClock,
    /// The shop's clock is too far behind to tell whether the voucher has expired.
    #[error("this phone's clock is behind: correct it, then scan again")]
    Clock,
}

/// The identity, currency and clocks of a shop that accepts a voucher.
#[derive(Clone, Copy, Debug)]
pub struct Shop {
    /// The shop's device.
    pub author: AuthorId,
    /// The shop's currency.
    pub currency: Currency,
    /// The current time by the shop's clock, in Unix seconds.
    pub now: u32,
    /// The latest time received from the shop's bank, in Unix seconds.
    pub bank_time: u32,
}

fn verify_bank_signature<T: BankRecord + Clone>(
    trust: &Trust,
    record: &Signed<T>,
) -> Result<(), VoucherCodeError> {
    match trust.verify_record(record.clone(), &mut Verifier::default()) {
        Ok(_) if trust.honours(&**record) => Ok(()),
        Err(VerifyError::UnknownCertificate { .. }) => Err(VoucherCodeError::NewKey),
        _ => Err(VoucherCodeError::Forged),
    }
}

impl Code {
    /// Returns whether `text` contains the voucher [`PREFIX`], ignoring case.
    pub fn is_in(text: &str) -> bool {
        text.to_ascii_uppercase().contains(PREFIX)
    }

    /// Finds and decodes a voucher code in `text`, ignoring case and line breaks. Signatures are
    /// not verified.
    ///
    /// # Errors
    /// Returns [`VoucherCodeError::Unread`] if there is no complete, well-formed code.
    pub fn read(network: &NetworkId, text: &str) -> Result<Self, VoucherCodeError> {
        let text = text.to_ascii_uppercase();
        let (_, rest) = text.split_once(PREFIX).ok_or(VoucherCodeError::Unread)?;
        let letters: Vec<u8> = rest.bytes().filter(u8::is_ascii_alphanumeric).collect();
        let bytes =
            |count: usize| BASE32_NOPAD.decode(letters.get(..(8 * count).div_ceil(5))?).ok();
        let voucher = |bytes: &[u8]| Signed::decode(network, bytes).ok();
        let read = || match bytes(5)?[0] {
            1 => {
                let all = bytes(1 + SECRET_BYTES + VOUCHER_BYTES)?;
                let (secret, record) = all[1..].split_first_chunk()?;
                Some(Self::Paper(voucher(record)?, *secret))
            }
            2 => voucher(&bytes(1 + VOUCHER_BYTES)?[1..]).map(Self::Bound),
            3 => {
                let all = bytes(1 + CLAIMED_BYTES + VOUCHER_BYTES)?;
                let (claimed, record) = all[1..].split_at(CLAIMED_BYTES);
                let (payee, signature) = codec::decode(claimed, CLAIMED_BYTES).ok()?;
                Some(Self::Claim(Claim { voucher: voucher(record)?, payee, signature }))
            }
            4 => Signed::decode(network, &bytes(1 + ANSWER_BYTES)?[1..]).ok().map(Self::Answer),
            _ => None,
        };
        read().ok_or(VoucherCodeError::Unread)
    }

    /// Encodes the code as text, in the alphanumeric set that QR codes store compactly.
    pub fn text(&self) -> String {
        let (tag, before, record) = match self {
            Self::Paper(voucher, secret) => (1, secret.to_vec(), voucher.encode()),
            Self::Bound(voucher) => (2, Vec::new(), voucher.encode()),
            Self::Claim(it) => (3, codec::encode(&(it.payee, it.signature)), it.voucher.encode()),
            Self::Answer(answer) => (4, Vec::new(), answer.encode()),
        };
        String::from(PREFIX) + &BASE32_NOPAD.encode(&[&[tag], &before[..], &record].concat())
    }

    /// Verifies that `bank` signed the code, and that its secret or endorsement is valid.
    ///
    /// # Errors
    /// Returns [`VoucherCodeError::OtherBank`], [`VoucherCodeError::NewKey`] or
    /// [`VoucherCodeError::Forged`].
    pub fn verify(&self, trust: &Trust, bank: BankNumber) -> Result<(), VoucherCodeError> {
        let network = trust.network().id();
        let (voucher, has_key) = match self {
            Self::Answer(answer) if answer.bank != bank => return Err(VoucherCodeError::OtherBank),
            Self::Answer(answer) => return verify_bank_signature(trust, answer),
            Self::Paper(voucher, secret) => (voucher, key_of(secret).public() == voucher.key),
            Self::Bound(voucher) => (voucher, voucher.is_bound),
            Self::Claim(Claim { voucher, payee, signature }) => (
                voucher,
                sign::verify(&voucher.key, &claim_hash(&network, voucher, payee), signature)
                    .is_ok(),
            ),
        };
        if voucher.bank != bank || !network.0.starts_with(&voucher.network) {
            return Err(VoucherCodeError::OtherBank);
        }
        verify_bank_signature(trust, voucher)?;
        has_key.then_some(()).ok_or(VoucherCodeError::Forged)
    }

    /// Validates a voucher for `shop`, and returns the claim to submit to the bank. Only the bank
    /// can tell whether the voucher was already redeemed.
    ///
    /// # Errors
    /// Returns a [`VoucherCodeError`] if the code is invalid, expired, in another currency or for
    /// another shop, or if the shop's clock is behind.
    pub fn take(self, trust: &Trust, shop: &Shop) -> Result<Claim, VoucherCodeError> {
        self.verify(trust, shop.author.bank)?;
        let claim = match self {
            Self::Paper(voucher, secret) => {
                Claim::sign(&trust.network().id(), voucher, shop.author, &key_of(&secret))
            }
            Self::Claim(claim) if claim.payee == shop.author => claim,
            Self::Claim(_) | Self::Bound(_) => return Err(VoucherCodeError::OtherShop),
            Self::Answer(_) => return Err(VoucherCodeError::Unread),
        };
        let Voucher { currency, made, until, .. } = *claim.voucher;
        let passed = made.max(shop.bank_time);
        match () {
            () if currency != shop.currency => Err(VoucherCodeError::Currency),
            () if passed >= until => Err(VoucherCodeError::Over),
            () if shop.now >= until => Err(VoucherCodeError::OverByClock),
            () if shop.now.saturating_add(CLOCK_BEHIND_SECONDS_MAX) < passed => {
                Err(VoucherCodeError::Clock)
            }
            () => Ok(claim),
        }
    }

    /// Returns the voucher number, expiry and shop of a redemption claim or of the bank's response
    /// to one, plus the outcome in the case of a response. Returns `None` for a voucher that is not
    /// yet endorsed to a shop.
    pub fn about(&self) -> Option<(Number, u32, AuthorId, Option<Outcome>)> {
        match self {
            Self::Claim(it) => Some((it.voucher.number, it.voucher.until, it.payee, None)),
            Self::Answer(it) => Some((it.number, it.until, it.payee, Some(it.outcome))),
            Self::Paper(..) | Self::Bound(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::{List, Text};
    use crate::record::certificate::Certificate;
    use crate::record::network::{Bank, Definition, Network};
    use crate::record::sign;

    const SECRET: [u8; 16] = [9; 16];

    fn key(seed: u8) -> SecretKey {
        SecretKey::from_seed(&[seed; 32])
    }

    fn trust(name: &str) -> Trust {
        let (version, bank, name) = (VERSION, BankNumber(1), Text::new(name).unwrap());
        let banks = List::new(alloc::vec![Bank {
            number: bank,
            root: key(1).public(),
            name: name.clone()
        }])
        .unwrap();
        let mut trust = Trust::new(
            Network::new(Definition { version, name, start: 1, epoch_seconds: 60, banks }).unwrap(),
        );
        let certificate = Certificate {
            version,
            bank,
            number: 1,
            key: key(2).public(),
            roles: 3,
            honours: List::default(),
        };
        trust.insert(sign(&trust.network().id(), certificate, &key(1)).unwrap());
        trust
    }

    fn voucher(trust: &Trust, bound: Option<PublicKey>) -> Signed<Voucher> {
        let network = trust.network().id();
        let voucher = Voucher {
            version: VERSION,
            network: *network.0.first_chunk().unwrap(),
            bank: BankNumber(1),
            certificate: 1,
            epoch: 0,
            number: Number { sheet: 48_213_377, place: 7 },
            currency: Currency::new("INR").unwrap(),
            amount: Amount::new(10_000).unwrap(),
            made: 10_000,
            until: 20_000,
            is_bound: bound.is_some(),
            key: bound.unwrap_or(key_of(&SECRET).public()),
        };
        sign(&network, voucher, &key(2)).unwrap().into_inner()
    }

    fn shop(seed: u8) -> Shop {
        let author = AuthorId { bank: BankNumber(1), key: key(seed).public() };
        Shop { author, currency: Currency::new("INR").unwrap(), now: 15_000, bank_time: 0 }
    }

    #[test]
    fn voucher_code_survives_pasting_and_detects_tampering() {
        let trust = trust("a");
        let (network, paper) = (trust.network().id(), Code::Paper(voucher(&trust, None), SECRET));
        let claim = paper.clone().take(&trust, &shop(5)).unwrap();
        let Voucher { bank, number, until, .. } = *claim.voucher;
        let answer = Answer {
            version: VERSION,
            bank,
            certificate: 1,
            epoch: 0,
            number,
            until,
            payee: claim.payee,
            outcome: Outcome::Taken,
        };
        let answer = Code::Answer(sign(&network, answer, &key(2)).unwrap().into_inner());
        for code in
            [paper, Code::Claim(claim), Code::Bound(voucher(&trust, Some(key(7).public()))), answer]
        {
            let text = code.text();
            let pasted = alloc::format!(
                "देखो: \"{}\r\n> {}\". Thanks",
                &text[..60],
                text[60..].to_lowercase()
            );
            assert_eq!(
                (Code::read(&network, &pasted), code.verify(&trust, bank)),
                (Ok(code), Ok(()))
            );
            for at in PREFIX.len()..text.len() {
                let other =
                    [&text[..at], if &text[at..=at] == "A" { "Q" } else { "A" }, &text[at + 1..]]
                        .concat();
                assert!(
                    Code::read(&network, &other).and_then(|it| it.verify(&trust, bank)).is_err(),
                    "{at}"
                );
                assert_eq!(Code::read(&network, &text[..at]), Err(VoucherCodeError::Unread));
            }
        }
    }

    #[test]
    fn unacceptable_voucher_reports_specific_error() {
        let (trust, other) = (trust("a"), trust("b"));
        let read = |of: &Trust| {
            Code::read(&trust.network().id(), &Code::Paper(voucher(of, None), SECRET).text())
                .unwrap()
        };
        let refused = |shop: Shop| read(&trust).take(&trust, &shop).err();
        let at = |now, bank_time| refused(Shop { now, bank_time, ..shop(5) });
        assert_eq!(
            [at(19_999, 0), at(9_100, 0), at(20_000, 0)],
            [None, None, Some(VoucherCodeError::OverByClock)]
        );
        assert_eq!(
            [at(9_099, 0), at(15_000, 19_000), at(15_000, 20_000)],
            [VoucherCodeError::Clock, VoucherCodeError::Clock, VoucherCodeError::Over].map(Some)
        );
        assert_eq!(
            refused(Shop { currency: Currency::new("NPR").unwrap(), ..shop(5) }),
            Some(VoucherCodeError::Currency)
        );
        assert_eq!(
            refused(Shop { author: AuthorId { bank: BankNumber(2), ..shop(5).author }, ..shop(5) }),
            Some(VoucherCodeError::OtherBank)
        );
        assert_eq!(read(&other).take(&trust, &shop(5)), Err(VoucherCodeError::OtherBank));
        assert_eq!(
            read(&trust).take(&Trust::new(trust.network().clone()), &shop(5)),
            Err(VoucherCodeError::NewKey)
        );
    }

    #[test]
    fn voucher_endorsed_to_one_shop_is_rejected_by_others() {
        let trust = trust("a");
        let (network, bound) = (trust.network().id(), voucher(&trust, Some(key(7).public())));
        let by =
            |seed| Code::Claim(Claim::sign(&network, bound.clone(), shop(5).author, &key(seed)));
        assert!(by(7).take(&trust, &shop(5)).is_ok());
        assert_eq!(by(7).take(&trust, &shop(6)), Err(VoucherCodeError::OtherShop));
        assert_eq!(by(8).take(&trust, &shop(5)), Err(VoucherCodeError::Forged));
        assert_eq!(
            Code::Bound(bound.clone()).take(&trust, &shop(5)),
            Err(VoucherCodeError::OtherShop)
        );
    }
}
