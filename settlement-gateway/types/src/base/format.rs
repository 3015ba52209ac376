//! Formatting of timestamps and of the status codes of uploaded payments, shared by API responses,
//! metrics and the CLI.

use hundi_journal::output::{Prerequisite, RejectReason, RetryReason, Verdict};
use hundi_ledger::record::checkpoint::Outcome;
use jiff::Timestamp;

/// Whether `text` is a 12-digit account number with a valid check digit.
pub fn is_account_number(text: &str) -> bool {
    super::account_number::AccountNumber::parse(text).is_some()
}

/// Formats Unix seconds as an RFC 3339 timestamp in UTC.
pub fn show_moment(at: u64) -> String {
    let time = i64::try_from(at).map(|at| Timestamp::from_second(at).unwrap_or(Timestamp::MAX));
    format!("{:.0}", time.unwrap_or(Timestamp::UNIX_EPOCH))
}

/// Returns the status label and optional reason code for the bank's decision on an uploaded record,
/// such as an offline payment.
pub fn verdict(verdict: &Verdict) -> (&'static str, Option<&'static str>) {
    let taken = |duplicate| if duplicate { "duplicate" } else { "accepted" };
    match verdict {
        Verdict::Decided { duplicate: true, .. } => ("duplicate", None),
        Verdict::Decided { outcome: it, .. } => match it {
            Outcome::Settled => ("accepted", None),
            Outcome::Contested | Outcome::Returned => ("adjusted", Some(outcome(*it))),
            _ => ("rejected", Some(outcome(*it))),
        },
        Verdict::Held { wants: it, duplicate, .. } => {
            (taken(*duplicate), Some(prerequisite_code(*it)))
        }
        Verdict::Taken { duplicate, .. } => (taken(*duplicate), None),
        Verdict::Later(it) => ("retry", Some(retry_code(it))),
        Verdict::Rejected(it) => ("rejected", Some(rejection_code(*it))),
    }
}

pub fn outcome(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Settled => "settled",
        Outcome::Contested => "contested",
        Outcome::Returned => "returned",
        Outcome::RejectedUncovered => "rejected_uncovered",
        Outcome::RejectedLate => "rejected_late",
        Outcome::RejectedFrozen => "rejected_frozen",
        Outcome::RejectedUnopened => "rejected_unopened",
        Outcome::RejectedRefund => "rejected_refund",
        Outcome::RejectedRefused => "rejected_refused",
        Outcome::RejectedKind => "rejected_kind",
    }
}

fn prerequisite_code(wants: Prerequisite) -> &'static str {
    match wants {
        Prerequisite::Disclosure => "waits_for_receipt",
        Prerequisite::Original => "waits_for_original",
    }
}

fn retry_code(later: &RetryReason) -> &'static str {
    match later {
        RetryReason::OtherBank => "other_bank",
        RetryReason::AuthorUnknown => "author_unknown",
        RetryReason::GrantUnknown => "grant_unknown",
        RetryReason::EntryUnknown => "entry_unknown",
        RetryReason::Capacity { .. } => "capacity",
        RetryReason::CertificateUnknown => "certificate_unknown",
        RetryReason::Stopped => "bank_stopped",
    }
}

/// Rejection reason codes for uploaded records without a valid signature, which may be forgeries.
pub const FORGERY_REASONS: [&str; 2] = ["malformed", "signature"];

fn rejection_code(rejected: RejectReason) -> &'static str {
    match rejected {
        RejectReason::Malformed => "malformed",
        RejectReason::Signature => "signature",
        RejectReason::Unreadable => "unreadable",
        RejectReason::NotPayee => "not_payee",
    }
}
