//! Payee-side validation of an incoming payment, using local data only.

use crate::body::{Payment, Plaintext, Refund};
use crate::id::AuthorId;
use crate::money::{Amount, Currency};
use crate::record::Verified;
use crate::record::checkpoint::Checkpoint;
use crate::record::entry::{Class, Entry, Header, Kind, Position, SignedHeader};
use crate::record::grant::Grant;
use crate::record::proof::Claim;
use crate::record::receipt::PayeeVerdict;
use crate::replica::author::Author;
use crate::replica::{Replica, Shelf};
use crate::sorted::SortedSet;
use borsh::{BorshDeserialize, BorshSerialize};
use thiserror::Error;

/// What the payee's own records say an incoming entry should pay: a payment request that it issued
/// or, for a refund, a payment that it made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expected {
    /// A payment request that the payee issued and that can still be paid.
    Request {
        /// The requested currency.
        currency: Currency,
        /// The requested amount, or `None` if the payer chooses.
        amount: Option<Amount>,
        /// The request's expiry, in Unix seconds.
        expires: u32,
    },
    /// An earlier payment by this device, which the incoming entry refunds.
    Original {
        /// The currency of the original payment.
        currency: Currency,
        /// The amount not yet refunded.
        unreturned: Amount,
    },
    /// The payee has no matching request or payment.
    Unknown,
}

/// The inputs with which [`judge`] decides on an incoming payment or refund.
#[derive(Clone, Copy)]
pub struct Case<'a> {
    /// The payee's copy of the ledger. The caller must already have added the supporting records
    /// that the payer sent with the payment.
    pub replica: &'a Replica,
    /// The storage backend that holds the replica's records.
    pub shelf: &'a dyn Shelf,
    /// The incoming entry.
    pub entry: &'a Verified<Entry>,
    /// The entry's decrypted body.
    pub plaintext: &'a Plaintext,
    /// The preceding header in the payer's log, if the payer sent it.
    pub previous: Option<&'a Verified<SignedHeader>>,
    /// The identity of this device, the payee.
    pub payee: AuthorId,
    /// The payee's own record of the payment request that is being paid, or of the payment that is
    /// being refunded.
    pub expected: Expected,
    /// The current time by the payee's clock, in Unix seconds.
    pub now: u32,
}

/// The reason why a payee cannot accept a payment yet. Unlike a refusal, this response is neither
/// signed nor final: the payer may send the same payment again.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Error, BorshSerialize, BorshDeserialize,
)]
#[borsh(use_discriminant = true)]
#[repr(u8)]
pub enum DeferReason {
    /// The payee does not have a valid copy of the grant that the entry uses.
    #[error(
        "the payee's device does not have the payer's grant yet: sync with the payer or the bank"
    )]
    MissingGrant = 1,
    /// The payee cannot check the payer's history. It lacks either the previous entry in the
    /// payer's log, or the bank's confirmation that it has processed all entries from before this
    /// grant.
    #[error(
        "the payee's device does not know the payer's earlier payments: the payer has to offer \
         this one again nearby, or the bank settles it"
    )]
    MissingPrevious = 2,
    /// The grant's validity has not started, by the payee's clock.
    #[error("the payer's grant is not valid yet according to the payee's device: check its clock")]
    NotYetInForce = 3,
    /// The grant has expired, by the payee's clock.
    #[error(
        "the payer's offline limit had expired, or the payee's clock is wrong. The bank will \
         decide this payment: it must not be paid again"
    )]
    Expired = 4,
    /// Too many of the payer's earlier entries are unsettled, or one that the payee holds conflicts
    /// with the bank's statement of the payer's settled payments.
    #[error("the payer's earlier payments have to reach the bank first")]
    TooManyUnsettled = 5,
    /// The amount is too high while the payer's earlier payments are unsettled. It exceeds either
    /// the reduced per-payment maximum ([`Grant::offline_cap`]) or what those payments leave of the
    /// grant's limit.
    #[error(
        "this is too much while the payer's earlier payments have not reached the bank: take less, \
         or wait until they have"
    )]
    Penalty = 6,
    /// The payer's log is too far ahead of what the bank has processed. Relays would not forward
    /// this entry, so it might never reach the bank.
    #[error("the payer has made too many offline payments and must connect to the bank first")]
    BeyondWindow = 7,
    /// The payment request has expired.
    #[error(
        "the request had expired, or the clock of one of the two phones is wrong. The bank \
         will decide this payment: it must not be paid again"
    )]
    RequestExpired = 8,
    /// The entry pays another payee, or is of a kind that has no payee.
    #[error("not a payment to this device")]
    NotForMe = 9,
    /// The bank has already processed this entry, or another with the same sequence number in the
    /// payer's log.
    #[error("the bank has decided this entry already")]
    Decided = 10,
}

/// A payee's offline decision on an incoming payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Judgement {
    /// All offline checks passed.
    Accept {
        /// How current the payee's list of frozen payers is: the number of the latest status
        /// bulletin from the payer's bank, or 0 if the payee lacks any freeze issued up to that
        /// bulletin.
        freezes_epoch: u32,
        /// Sequence number of the bank's settlement statement (checkpoint) for the payer that was
        /// used to verify the payment, or 0 if none.
        checkpoint: u32,
        /// Whether the payment uses a bearer grant, whose key several people may hold. If so, the
        /// user must be warned that it might not be paid.
        unsure: bool,
    },
    /// A final refusal, which the payee signs in a receipt.
    Refuse(PayeeVerdict),
    /// A temporary deferral, which the payee reports without a signature.
    NotNow(DeferReason),
}

enum Rejection {
    Refuse(PayeeVerdict),
    NotNow(DeferReason),
}

impl From<PayeeVerdict> for Rejection {
    fn from(verdict: PayeeVerdict) -> Self {
        Rejection::Refuse(verdict)
    }
}

impl From<DeferReason> for Rejection {
    fn from(reason: DeferReason) -> Self {
        Rejection::NotNow(reason)
    }
}

/// Decides whether to accept a payment or refund that this payee has decrypted.
pub fn judge(case: &Case<'_>) -> Judgement {
    judge_beside(case, &[])
}

/// Decides whether to accept a decrypted payment or refund, also checking it against `held`: the
/// same payer's earlier unsettled payments to this payee, which the replica may have evicted.
pub fn judge_beside(case: &Case<'_>, held: &[Claim]) -> Judgement {
    match check(case, held) {
        Ok(judgement) => judgement,
        Err(Rejection::Refuse(verdict)) => Judgement::Refuse(verdict),
        Err(Rejection::NotNow(reason)) => Judgement::NotNow(reason),
    }
}

fn check(case: &Case<'_>, held: &[Claim]) -> Result<Judgement, Rejection> {
    let header = case.entry.header();
    let replica = case.replica;
    let bank_time = replica.bank_time(header.author.bank);
    let clock = case.now.max(bank_time);
    let author = replica.author(&header.author, case.shelf).ok_or(DeferReason::MissingGrant)?;
    let grant = author
        .grant_in_effect(replica.trust(), bank_time, header.serial)
        .ok_or(DeferReason::MissingGrant)?;

    check_addressed(case)?;
    check_evidence(case, author, held)?;
    check_expected(case, grant, clock)?;
    check_grant_terms(case, grant)?;
    check_checkpoint(case, author, clock > grant.expiry)?;
    check_position(case, author, grant)?;
    check_clock(grant, clock)?;
    check_known_entries(case, author, held, clock)?;
    let unsettled = check_window(case, author, grant)?;
    if header.amount > grant.offline_cap(unsettled) {
        return Err(DeferReason::Penalty.into());
    }
    let checkpoint = author.checkpoint_in_effect(replica.trust());
    Ok(Judgement::Accept {
        freezes_epoch: replica.freezes_epoch(header.author.bank),
        checkpoint: checkpoint.map_or(0, |held| held.number),
        unsure: grant.is_bearer(),
    })
}

fn check_addressed(case: &Case<'_>) -> Result<(), Rejection> {
    if case.plaintext.payee() == Some(case.payee) {
        Ok(())
    } else {
        Err(DeferReason::NotForMe.into())
    }
}

/// Returns the log position and spending totals of the previous entry that the payer attached to
/// the payment. Returns `None` if there is none, or if another author signed it.
fn previous_claim(case: &Case<'_>) -> Option<Claim> {
    let header = &case.previous?.header;
    let is_of_author = header.author == case.entry.header().author;
    is_of_author.then(|| Claim::of(header, header.id(&case.replica.network())))
}

fn check_evidence(case: &Case<'_>, author: &Author, held: &[Claim]) -> Result<(), Rejection> {
    let claim = case.entry.claim();
    let contradicted = |claim: &Claim| {
        author.contradicted_by(claim).is_some() || held.iter().any(|held| held.contradicts(claim))
    };
    let misfit = previous_claim(case).is_some_and(|it| it.contradicts(&claim) || contradicted(&it));
    if author.proof().is_some() || misfit || contradicted(&claim) {
        return Err(PayeeVerdict::RefusedContradiction.into());
    }
    if case.replica.is_frozen(&case.entry.header().author) {
        return Err(PayeeVerdict::RefusedFrozen.into());
    }
    Ok(())
}

fn check_expected(case: &Case<'_>, grant: &Grant, clock: u32) -> Result<(), Rejection> {
    let header = case.entry.header();
    match (case.plaintext, case.expected) {
        (_, Expected::Unknown) => Err(PayeeVerdict::RefusedRequest.into()),
        (Plaintext::Payment(_), Expected::Request { currency, amount, expires }) => {
            if grant.currency != currency || amount.is_some_and(|amount| amount != header.amount) {
                return Err(PayeeVerdict::RefusedMismatch.into());
            }
            if clock > expires {
                return Err(DeferReason::RequestExpired.into());
            }
            Ok(())
        }
        (Plaintext::Refund(refund), Expected::Original { currency, unreturned }) => {
            // A refund whose header amount is 0 spends nothing from its sender's grant: the bank
            // takes the money from the original payment instead. That works only if both parties
            // use the same bank.
            let is_funded_by_original =
                header.amount.is_zero() && header.author.bank == case.payee.bank;
            let stated = is_funded_by_original || header.amount == refund.sum;
            if grant.currency != currency || !stated || refund.sum.is_zero() {
                return Err(PayeeVerdict::RefusedMismatch.into());
            }
            if refund.sum > unreturned {
                return Err(PayeeVerdict::RefusedLimit.into());
            }
            Ok(())
        }
        _ => Err(PayeeVerdict::RefusedRequest.into()),
    }
}

fn check_grant_terms(case: &Case<'_>, grant: &Grant) -> Result<(), Rejection> {
    let header = case.entry.header();
    if header.spent_total > grant.limit || header.amount > grant.cap {
        return Err(PayeeVerdict::RefusedLimit.into());
    }
    if header.sequence() < grant.first_sequence || !policy_allows(grant, case.plaintext) {
        return Err(PayeeVerdict::RefusedTerms.into());
    }
    if grant.is_bearer() && header.kind != Kind::PAYMENT {
        return Err(PayeeVerdict::RefusedTerms.into());
    }
    Ok(())
}

/// Checks an incoming payment against the bank's latest statement of the payer's settlement
/// outcomes (checkpoint). The payment must not be processed already, nor conflict with entries that
/// are.
fn check_checkpoint(case: &Case<'_>, author: &Author, is_expired: bool) -> Result<(), Rejection> {
    let header = case.entry.header();
    let checkpoint = author.checkpoint_in_effect(case.replica.trust());
    let Some(checkpoint) = checkpoint else { return Ok(()) };
    if header.sequence() < checkpoint.undecided_from()
        || checkpoint.outcome(header.sequence(), &case.entry.id()).is_some()
    {
        return Err(DeferReason::Decided.into());
    }
    // A checkpoint omits a grant whose claims have ended, so its total is unknown, not zero.
    if is_expired && checkpoint.live(header.serial).is_none() {
        return Err(DeferReason::Expired.into());
    }
    let total = checkpoint.total(header.serial);
    if header.start() < total {
        return Err(PayeeVerdict::RefusedTerms.into());
    }
    // A payer must use its grants in order, so reject this payment if the bank has already seen
    // spending under a newer grant.
    let left_behind =
        checkpoint.live.iter().any(|live| live.serial > header.serial && !live.total.is_zero());
    // If this payment comes directly after the last entry that the bank processed in the payer's
    // log, it must link to that entry's hash and continue from the bank's total spent. A mismatch
    // is a double spend, which the bank can prove even if the payee cannot.
    let follows = checkpoint.frontier.filter(|it| Some(it.sequence) == preceding(header));
    let misfit = follows.is_some_and(|frontier| {
        header.position.previous() != Some(frontier.hash) || header.start() != total
    });
    // It is also a double spend if the bank has processed a different entry in place of this
    // payment, or in place of the entry before it in the payer's log.
    let other = checkpoint.contradicts(&case.entry.claim())
        || previous_claim(case).is_some_and(|it| checkpoint.contradicts(&it));
    if left_behind || misfit || other {
        return Err(PayeeVerdict::RefusedContradiction.into());
    }
    Ok(())
}

/// Returns the sequence number before the header's, if any.
fn preceding(header: &Header) -> Option<u32> {
    header.sequence().checked_sub(1)
}

fn policy_allows(grant: &Grant, plaintext: &Plaintext) -> bool {
    let Some(policy) = &grant.policy else { return true };
    let payees = policy.payees.is_empty()
        || plaintext.payee().is_some_and(|payee| policy.payees.contains(&payee));
    let category = match plaintext {
        Plaintext::Payment(Payment { category, .. }) => Some(category),
        Plaintext::Refund(Refund { .. }) | Plaintext::GrantRequest(_) => None,
    };
    let categories = policy.categories.is_empty()
        || category.is_some_and(|category| policy.categories.contains(category));
    payees && categories
}

/// Checks that the payee knows the entry directly before this payment in the payer's log, if there
/// is one. Otherwise the payer could hide spending in the gap.
///
/// That entry may be attached to the payment, stored locally, or named as the last processed entry
/// in the bank's settlement statement (checkpoint). The statement counts only if it is marked as
/// exhaustive, since otherwise it does not show whether that entry ended the grant.
///
/// The bank must also have processed all the payer's entries from before the grant's first sequence
/// number.
fn check_position(case: &Case<'_>, author: &Author, grant: &Grant) -> Result<(), Rejection> {
    let header = case.entry.header();
    let checkpoint = author.checkpoint_in_effect(case.replica.trust());
    if checkpoint.map_or(0, |it| it.undecided_from()) < grant.first_sequence {
        return Err(DeferReason::MissingPrevious.into());
    }
    let Position::After { previous, .. } = header.position else { return Ok(()) };
    let before = preceding(header);
    let network = case.replica.network();
    let sent = case.previous.is_some_and(|held| {
        held.header.author == header.author
            && Some(held.header.sequence()) == before
            && held.header.id(&network) == previous
    });
    let frontier = checkpoint
        .filter(|it| it.is_complete())
        .and_then(|it| it.frontier)
        .is_some_and(|frontier| Some(frontier.sequence) == before);
    let held =
        || author.carried().iter().any(|it| it.id == previous && Some(it.sequence()) == before);
    if sent || frontier || held() {
        return Ok(());
    }
    Err(DeferReason::MissingPrevious.into())
}

/// Checks the payment against the payer's other entries that the payee knows of, ignoring those
/// under expired grants. None may conflict with what the bank has processed, and the settled,
/// pending and new payments under this payment's grant must together fit within its limit.
fn check_known_entries(
    case: &Case<'_>,
    author: &Author,
    held: &[Claim],
    clock: u32,
) -> Result<(), Rejection> {
    let header = case.entry.header();
    let checkpoint = author.checkpoint_in_effect(case.replica.trust());
    let live = checkpoint.and_then(|it| it.live(header.serial));
    let mut promised = header.amount.minor() + live.map_or(0, |live| live.settled.minor());
    let in_force = |serial| author.grant(serial).filter(|grant| clock <= grant.expiry);
    let mut counted = SortedSet::from_iter([case.entry.id()]);
    for claim in author.entries().chain(author.cached()).chain(held) {
        let counts = claim.kind.class() == Class::Money && in_force(claim.serial).is_some();
        if !counts || !counted.insert(claim.id) {
            continue;
        }
        match checkpoint.map_or(CheckpointStatus::Open, |it| checkpoint_status(it, claim)) {
            CheckpointStatus::Decided => {}
            CheckpointStatus::Conflicting => return Err(DeferReason::TooManyUnsettled.into()),
            CheckpointStatus::Open if claim.serial == header.serial => {
                let amount = claim.spent_total.minor().saturating_sub(claim.start.minor());
                promised = promised.saturating_add(amount);
            }
            CheckpointStatus::Open => {}
        }
    }
    let limit = in_force(header.serial).map_or(0, |grant| grant.limit.minor());
    if promised > limit { Err(DeferReason::Penalty.into()) } else { Ok(()) }
}

/// Whether the bank has processed one of the payer's entries, according to its latest settlement
/// statement (checkpoint).
enum CheckpointStatus {
    Decided,
    Open,
    /// The bank has not seen the entry, and has processed a conflicting one.
    Conflicting,
}

fn checkpoint_status(checkpoint: &Checkpoint, claim: &Claim) -> CheckpointStatus {
    let is_decided = claim.sequence() < checkpoint.undecided_from();
    // The bank stops listing old entries that spend no money, so their absence does not indicate a
    // conflict.
    let is_silent = is_decided && claim.start == claim.spent_total;
    if checkpoint.outcome(claim.sequence(), &claim.id).is_some() {
        CheckpointStatus::Decided
    } else if checkpoint.contradicts(claim) {
        CheckpointStatus::Conflicting
    } else if is_silent {
        CheckpointStatus::Decided
    } else if is_decided || claim.start < checkpoint.total(claim.serial) {
        CheckpointStatus::Conflicting
    } else {
        CheckpointStatus::Open
    }
}

fn check_clock(grant: &Grant, clock: u32) -> Result<(), Rejection> {
    if clock < grant.not_before {
        return Err(DeferReason::NotYetInForce.into());
    }
    if clock > grant.expiry {
        return Err(DeferReason::Expired.into());
    }
    Ok(())
}

fn check_window(case: &Case<'_>, author: &Author, grant: &Grant) -> Result<u32, Rejection> {
    let sequence = case.entry.header().sequence();
    let trust = case.replica.trust();
    if sequence > author.carry_to(trust) {
        return Err(DeferReason::BeyondWindow.into());
    }
    let unsettled =
        author.checkpoint_in_effect(trust).map_or(sequence, |held| held.unsettled_before(sequence));
    if unsettled >= u32::from(grant.unsettled_max) {
        return Err(DeferReason::TooManyUnsettled.into());
    }
    Ok(unsettled)
}
