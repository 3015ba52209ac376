//! Checks that nothing is sent that phones of earlier releases cannot decode.

use hundi_ledger::codec::DecodeError;
use hundi_ledger::id::NetworkId;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_ledger::verdict::payee::DeferReason;

/// Phones running released versions reject unknown payment outcomes, deferral reasons and item
/// tags. A new variant of these enums must never be sent to those phones.
#[test]
fn wire_enums_have_no_unreleased_variants() {
    let outcome = |outcome| match outcome {
        Outcome::Settled => "settled",
        Outcome::Contested => "contested",
        Outcome::Returned => "returned",
        Outcome::RejectedUncovered
        | Outcome::RejectedLate
        | Outcome::RejectedFrozen
        | Outcome::RejectedUnopened
        | Outcome::RejectedRefund
        | Outcome::RejectedRefused
        | Outcome::RejectedKind => "rejected",
    };
    let later = |reason| match reason {
        DeferReason::MissingGrant | DeferReason::MissingPrevious | DeferReason::NotForMe => {
            "cannot be judged"
        }
        DeferReason::NotYetInForce | DeferReason::Expired | DeferReason::RequestExpired => {
            "not at this time"
        }
        DeferReason::TooManyUnsettled | DeferReason::Penalty | DeferReason::BeyondWindow => {
            "after the bank"
        }
        DeferReason::Decided => "decided",
    };
    assert_eq!((outcome(Outcome::Settled), later(DeferReason::Decided)), ("settled", "decided"));
    let tags: Vec<u8> = (0..=u8::MAX)
        .filter(|tag| {
            let decoded = Item::decode(&NetworkId([0; 32]), &[*tag]);
            !matches!(decoded, Err(DecodeError::Tag(_)))
        })
        .collect();
    assert_eq!(tags, (1..=8).collect::<Vec<u8>>());
}
