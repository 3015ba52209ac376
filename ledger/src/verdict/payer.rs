//! Payer-side checks: whether a payment is allowed now, and how to interpret the payee's response.

use crate::id::{AuthorId, Hash, Serial};
use crate::log::Log;
use crate::money::Amount;
use crate::record::entry::Kind;
use crate::record::grant::Grant;
use crate::record::proof::Claim;
use crate::record::receipt::{Receipt, Statement};
use crate::record::{Signed, Verified};
use crate::replica::author::Author;
use crate::replica::{Replica, Shelf};
use crate::seal::ContentKey;
use crate::seal::receipt;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use thiserror::Error;

/// The reason why payees would not accept a payment, detected before it is signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, BorshSerialize, BorshDeserialize)]
pub enum SpendError {
    /// The payer has no usable spending grant.
    #[error("you have no offline limit: connect to your bank to get one")]
    NoGrant,
    /// The amount exceeds the grant's remaining limit.
    #[error("only {left} minor units are left of your limit")]
    Limit {
        /// The unspent part of the limit.
        left: Amount,
    },
    /// The amount exceeds the grant's per-payment cap.
    #[error("one payment can be at most {cap} minor units now")]
    Cap {
        /// The maximum amount of one payment.
        cap: Amount,
    },
    /// The amount exceeds the per-payment maximum, which is reduced while earlier payments are
    /// unsettled.
    #[error(
        "{unsettled} payments have not reached your bank yet: until they do, one payment can be at \
         most {cap} minor units"
    )]
    Unsettled {
        /// Number of unsettled entries before the payment.
        unsettled: u32,
        /// The largest amount that payees currently accept.
        cap: Amount,
    },
    /// Payees would refuse any amount until earlier payments settle.
    #[error("{unsettled} payments have not reached your bank yet: until they do, you cannot pay")]
    TooManyUnsettled {
        /// Number of unsettled entries before the payment.
        unsettled: u32,
    },
    /// The device may not pay: its key is frozen, has provably double-spent, or has signed entries
    /// that are missing from the device's own log.
    #[error("this device is blocked from making payments: contact your bank")]
    Barred,
}

/// Selects the grant from which to pay `amount` at time `now`, by the rules that payees apply.
///
/// It picks the oldest grant that suffices, because spending from a newer grant makes all older
/// ones unusable.
///
/// # Errors
/// Returns a [`SpendError`] if no grant suffices. The error is that of the grant with the most
/// unspent funds.
pub fn grant_for<'a>(
    replica: &'a Replica,
    shelf: &dyn Shelf,
    log: &Log,
    amount: Amount,
    now: u32,
) -> Result<&'a Verified<Signed<Grant>>, SpendError> {
    let author_id = log.author();
    if replica.is_proven(&author_id) || replica.is_frozen(&author_id) {
        return Err(SpendError::Barred);
    }
    let (mut most, mut refused) = (None, SpendError::NoGrant);
    for grant in grants_in_use(replica, shelf, log, now) {
        match may_promise(replica, shelf, log, grant, amount) {
            Ok(()) => return Ok(grant),
            Err(error) if most <= Some(left(log, grant)) => {
                (most, refused) = (Some(left(log, grant)), error);
            }
            Err(_) => {}
        }
    }
    Err(refused)
}

/// Checks whether payees would accept `amount` as the next payment under `grant`, which must be one
/// of [`grants_in_use`].
///
/// # Errors
/// Returns the [`SpendError`] for the first limit that the payment would violate.
pub fn may_promise(
    replica: &Replica,
    shelf: &dyn Shelf,
    log: &Log,
    grant: &Grant,
    amount: Amount,
) -> Result<(), SpendError> {
    let author = replica.author(&log.author(), shelf).ok_or(SpendError::NoGrant)?;
    if is_behind(replica, author, log, grant.serial) {
        return Err(SpendError::Barred);
    }
    let left = left(log, grant);
    if amount > left {
        return Err(SpendError::Limit { left });
    }
    if amount > grant.cap {
        return Err(SpendError::Cap { cap: grant.cap });
    }
    let sequence = log.next_sequence().unwrap_or(u32::MAX);
    let checkpoint = author.checkpoint_in_effect(replica.trust());
    let unsettled = checkpoint.map_or(sequence, |held| held.unsettled_before(sequence));
    let cap = grant.offline_cap(unsettled);
    let beyond = sequence > author.carry_to(replica.trust());
    if beyond || unsettled >= u32::from(grant.unsettled_max) {
        return Err(SpendError::TooManyUnsettled { unsettled });
    }
    if amount > cap {
        return Err(SpendError::Unsettled { unsettled, cap });
    }
    Ok(())
}

/// Returns whether this device's own log is missing entries that its key is known to have signed,
/// because the key was copied or the device was restored from a backup. Signing another entry would
/// then be a double spend (invariant I7).
fn is_behind(replica: &Replica, author: &Author, log: &Log, serial: Serial) -> bool {
    let next = log.next_sequence().unwrap_or(u32::MAX);
    let draft = log.draft(Kind::PAYMENT, serial, Amount::ZERO, 0);
    let contradicted = draft.is_ok_and(|header| {
        let claim = Claim::of(&header, header.id(&replica.network()));
        author.contradicted_by(&claim).is_some()
    });
    let checkpoint = author.checkpoint_in_effect(replica.trust());
    let decided = checkpoint.is_some_and(|held| {
        let frontier = held.frontier.filter(|it| it.sequence.saturating_add(1) >= next);
        let other = frontier.is_some_and(|it| log.last().map(|last| last.id) != Some(it.hash));
        let beyond = held.names.iter().any(|name| name.sequence >= next);
        let spent = held.live.iter().any(|live| {
            live.serial > serial && !live.total.is_zero()
                || live.serial == serial && live.total > log.spent_total(serial)
        });
        other || beyond || spent
    });
    contradicted || decided
}

/// Returns the grants that the payer can spend from at time `now`, oldest first.
///
/// The result includes the newest of the [`open_grants`] that is valid at that time. If that grant
/// is [auto-renewing](Grant::is_half), older valid grants other than bearer grants are included
/// too, since they may have more unspent funds.
pub fn grants_in_use<'a>(
    replica: &'a Replica,
    shelf: &dyn Shelf,
    log: &Log,
    now: u32,
) -> Vec<&'a Verified<Signed<Grant>>> {
    let clock = now.max(replica.bank_time(log.author().bank));
    let mut grants = open_grants(replica, shelf, log);
    grants.retain(|grant| (grant.not_before..=grant.expiry).contains(&clock));
    let Some(newest) = grants.pop() else { return grants };
    grants.retain(|grant| newest.is_half() && !grant.is_bearer());
    grants.push(newest);
    grants
}

/// Returns the spending grants that the payer's next entry could use, oldest first, ignoring their
/// validity periods. A grant is usable only once the bank has processed all the payer's entries
/// from before the grant's first sequence number.
pub fn open_grants<'a>(
    replica: &'a Replica,
    shelf: &dyn Shelf,
    log: &Log,
) -> Vec<&'a Verified<Signed<Grant>>> {
    let author_id = log.author();
    let bank_time = replica.bank_time(author_id.bank);
    let (Some(author), Some(next)) = (replica.author(&author_id, shelf), log.next_sequence())
    else {
        return Vec::new();
    };
    let checkpoint = author.checkpoint_in_effect(replica.trust());
    let decided = checkpoint.map_or(0, |held| held.undecided_from());
    let serials: Vec<Serial> = author.grants().map(|grant| grant.serial).collect();
    let granted = serials.into_iter().filter(|serial| *serial != Serial::ENROLMENT);
    let grants = granted
        .filter_map(|serial| author.grant_in_effect(replica.trust(), bank_time, serial))
        .filter(|grant| {
            let usable = log.draft(Kind::PAYMENT, grant.serial, Amount::ZERO, 0).is_ok();
            usable && grant.first_sequence <= next.min(decided)
        });
    grants.collect()
}

/// Returns the unspent part of a grant's limit.
pub fn left(log: &Log, grant: &Grant) -> Amount {
    grant.limit.sub(log.spent_total(grant.serial)).unwrap_or(Amount::ZERO)
}

/// Decrypts a payee's receipt with `key`, the symmetric key of the payment that it acknowledges.
/// Returns `None` unless `payee` signed the receipt and it refers to `entry`.
pub fn read_receipt(
    replica: &Replica,
    receipt: &Verified<Signed<Receipt>>,
    payee: &AuthorId,
    entry: &Hash,
    key: &ContentKey,
) -> Option<Statement> {
    if receipt.signer != *payee {
        return None;
    }
    let statement = receipt::open(&replica.network(), receipt, key)?;
    (statement.entry == *entry).then_some(statement)
}
