//! The state that a device needs to sign the next entry of its own append-only log.
//!
//! Each new header is derived only from the last entry, so an honest device never signs two
//! conflicting entries (invariant I7). The caller must persist the signed entry and the updated log
//! before sending the entry.

use crate::id::{AuthorId, Hash, Serial};
use crate::money::{Amount, AmountError};
use crate::record::VERSION;
use crate::record::entry::{Class, Header, Kind, Position};
use crate::record::proof::Claim;
use borsh::{BorshDeserialize, BorshSerialize};
use thiserror::Error;

/// The reason why a new entry cannot be drafted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DraftError {
    /// Another device has signed an entry with the same key, so this device must never sign with it
    /// again.
    #[error("this key was used elsewhere: enrol a new key")]
    Stopped,
    /// The requested spending grant is no longer usable: the log has an entry that ends it, or one
    /// that uses a newer grant.
    #[error("grant {0} is closed; use a newer one")]
    Closed(Serial),
    /// The log's sequence numbers are exhausted.
    #[error("the log is full")]
    Full,
    /// The total amount spent under the grant would overflow.
    #[error(transparent)]
    Amount(#[from] AmountError),
}

/// The signing state of one of an author's logs: its last entry, and whether signing has stopped.
///
/// To add an entry, call [`Log::draft`], seal the body and sign the header, then call
/// [`Log::append`].
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Log {
    author: AuthorId,
    class: Class,
    last: Option<Claim>,
    stopped: bool,
}

impl Log {
    /// Creates an empty log for a new key.
    pub fn new(author: AuthorId, class: Class) -> Self {
        Self { author, class, last: None, stopped: false }
    }

    /// Returns the author that signs this log.
    pub fn author(&self) -> AuthorId {
        self.author
    }

    /// Returns the position and spending totals of the last entry, or `None` if the log is empty.
    pub fn last(&self) -> Option<&Claim> {
        self.last.as_ref()
    }

    /// Returns whether [`Log::stop`] has permanently disabled signing.
    pub fn is_stopped(&self) -> bool {
        self.stopped
    }

    /// Returns the next sequence number, or `None` if they are exhausted.
    pub fn next_sequence(&self) -> Option<u32> {
        self.last.map_or(Some(0), |last| last.sequence().checked_add(1))
    }

    /// Returns the amount spent so far under the grant numbered `serial`, or zero if the log's last
    /// entry used another grant.
    pub fn spent_total(&self, serial: Serial) -> Amount {
        self.last.filter(|last| last.serial == serial).map_or(Amount::ZERO, |last| last.spent_total)
    }

    /// Builds the unsigned header of the next entry, without changing the log.
    ///
    /// The header's `body_hash` is zero. The caller encrypts the body, binding it to the bytes from
    /// [`Header::head`], and then fills in the hash.
    ///
    /// # Errors
    /// Returns a [`DraftError`] if signing is disabled, the log is full, the grant is no longer
    /// usable, or the total spent overflows.
    pub fn draft(
        &self,
        kind: Kind,
        serial: Serial,
        amount: Amount,
        time: u32,
    ) -> Result<Header, DraftError> {
        if self.stopped {
            return Err(DraftError::Stopped);
        }
        let closed = self.last.is_some_and(|last| {
            last.serial > serial || last.serial == serial && last.kind == Kind::CLOSE
        });
        if closed {
            return Err(DraftError::Closed(serial));
        }
        let position = match self.last {
            None => Position::First,
            Some(last) => Position::After {
                sequence: last.sequence().checked_add(1).ok_or(DraftError::Full)?,
                previous: last.id,
            },
        };
        Ok(Header {
            version: VERSION,
            kind,
            author: self.author,
            position,
            time,
            serial,
            amount,
            spent_total: self.spent_total(serial).add(amount)?,
            body_hash: Hash([0; 32]),
        })
    }

    /// Records a newly signed entry as the log's last. Returns `false`, and changes nothing, if the
    /// entry does not directly follow the previous one or signing is disabled.
    #[must_use]
    pub fn append(&mut self, claim: Claim) -> bool {
        let follows = claim.kind.class() == self.class
            && match self.last {
                None => claim.position == Position::First,
                Some(last) => {
                    claim.position.previous() == Some(last.id)
                        && self.next_sequence() == Some(claim.sequence())
                        && !last.contradicts(&claim)
                }
            };
        if follows && !self.stopped {
            self.last = Some(claim);
        }
        follows && !self.stopped
    }

    /// Permanently disables signing. Call it on seeing an entry under this key that this device did
    /// not sign.
    pub fn stop(&mut self) {
        self.stopped = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::{BankNumber, NetworkId, PublicKey};

    #[test]
    fn consecutive_log_entries_never_conflict() {
        let author = AuthorId { bank: BankNumber(1), key: PublicKey([1; 32]) };
        let network = NetworkId([0; 32]);
        let mut log = Log::new(author, Class::Money);
        let plan = [
            (Kind::PAYMENT, 1, 10),
            (Kind::PAYMENT, 1, 5),
            (Kind::CLOSE, 1, 0),
            (Kind::PAYMENT, 2, 7),
        ];
        let mut claims = alloc::vec::Vec::new();
        for (kind, serial, minor) in plan {
            let header = log.draft(kind, Serial(serial), Amount::new(minor).unwrap(), 9).unwrap();
            let claim = Claim::of(&header, header.id(&network));
            assert!(log.append(claim));
            assert!(!log.append(claim), "twice");
            claims.push(claim);
        }
        for (at, a) in claims.iter().enumerate() {
            assert!(claims[at + 1..].iter().all(|b| !a.contradicts(b)));
        }
        assert_eq!(
            log.draft(Kind::PAYMENT, Serial(1), Amount::ZERO, 9),
            Err(DraftError::Closed(Serial(1)))
        );
        assert_eq!(log.spent_total(Serial(2)).minor(), 7);
        log.stop();
        assert_eq!(log.draft(Kind::PAYMENT, Serial(2), Amount::ZERO, 9), Err(DraftError::Stopped));
    }
}
