//! Bank certificates, with which a bank's offline root key authorises an online key for given
//! roles. A certificate can also revoke what earlier keys signed after a given point.

use super::{Record, VERSION, rule};
use crate::codec::{DecodeError, List};
use crate::id::NetworkId;
use crate::id::{BankNumber, PublicKey};
use crate::limits::HONOURS_MAX;
use crate::record::id_of;
use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::edwards::CompressedEdwardsY;

/// Role bit that lets a key sign grants and freezes.
pub const ROLE_ISSUE: u8 = 1;
/// Role bit that lets a key sign payment outcomes (checkpoints), the bank's periodic status
/// (bulletins) and interbank clearings.
pub const ROLE_SETTLE: u8 = 2;

/// A revocation of an older bank key: records that the key signed after a cut-off are invalid. The
/// cut-off is an epoch, the sequence number of one of the bank's periodic bulletins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct EpochBound {
    /// Number of the certificate whose key is being revoked.
    pub certificate: u16,
    /// The revocation cut-off, as a bank bulletin number. The revoked key's records remain valid
    /// only if their `epoch` is at most this.
    pub epoch_last: u32,
}

/// A record in which a bank's offline root key authorises an online signing key.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Certificate {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The bank whose root key signs the certificate.
    pub bank: BankNumber,
    /// The certificate's number, which starts at 1 and increases with each certificate of the bank.
    pub number: u16,
    /// The online key being certified.
    pub key: PublicKey,
    /// The key's roles: [`ROLE_ISSUE`], [`ROLE_SETTLE`] or both.
    pub roles: u8,
    /// Revocations of the bank's older keys, each with a cut-off after which the key's records are
    /// invalid. Sorted by strictly ascending certificate number.
    pub honours: List<EpochBound, HONOURS_MAX>,
}

/// The start of the key of a retired certificate.
const RETIRED: &[u8; 24] = b"hundi retired this key: ";

impl Certificate {
    /// Returns the certificate that retires this one. It has the same number and a higher id, so it
    /// replaces this one on nodes of every release. Its key is no curve point, so they then drop and
    /// refuse every record under that number, whatever epoch it states.
    #[must_use]
    pub fn retired(&self, network: &NetworkId) -> Self {
        let (replaced, mut draft) = (id_of(network, self), self.clone());
        draft.key.0[..RETIRED.len()].copy_from_slice(RETIRED);
        for attempt in 0..u64::MAX {
            draft.key.0[RETIRED.len()..].copy_from_slice(&attempt.to_le_bytes());
            let is_point = CompressedEdwardsY(draft.key.0).decompress().is_some();
            if !is_point && id_of(network, &draft) > replaced {
                break;
            }
        }
        draft
    }

    /// Whether this certificate [retires](Self::retired) its number.
    pub fn is_retired(&self) -> bool {
        self.key.0.starts_with(RETIRED)
    }
}

impl Record for Certificate {
    const CONTEXT: &'static str = "hundi v1 certificate";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")?;
        rule(self.number > 0, "certificates are numbered from 1")?;
        let known = self.roles & !(ROLE_ISSUE | ROLE_SETTLE) == 0;
        rule(known && self.roles != 0, "certificate roles must be known and non-empty")?;
        let ascending =
            self.honours.windows(2).all(|pair| pair[0].certificate < pair[1].certificate);
        rule(ascending, "epoch bounds must be in strictly ascending certificate order")?;
        let earlier = self.honours.iter().all(|bound| bound.certificate < self.number);
        rule(earlier, "a certificate may only bound earlier certificates")
    }
}
