//! The state machine of external payments: a pure function from a payment and the response of its
//! provider (rail) to the next step.
//!
//! Money moves only on the provider's own record of the payment, or if the only request ever sent
//! was rejected. A timeout alone never causes a refund.

use hundi_gateway_storage::db::external::State;
use hundi_gateway_types::dto::external::{Reason, Status};
use hundi_rails::{Record, Report, Status as RailStatus};

/// Maximum number of times a payment is submitted to one provider.
const SENDS_MAX: u8 = 6;
const RESEND_AFTER_SECONDS: u64 = 5;
/// How long a transfer waits for the core before staff must decide: an outage or approval can last a
/// weekend.
const CORE_PATIENCE_SECONDS: u64 = 3 * 86_400;

/// The result of submitting a payment to its current provider, or of querying its status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Observation {
    /// The latest submission was rejected.
    Rejected,
    /// The latest submission was rejected because of the bank's account at the provider.
    BankRefused,
    /// The latest submission never left the gateway.
    NotSent,
    Report(Record),
    /// Neither the current provider nor any fallback provider has a record of the payment.
    NotFound,
    /// Only a fallback provider has a record of the payment, because a restore from backup lost the
    /// switch to that provider.
    FoundOnFallback,
    NoAnswer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Wait,
    /// Submit the payment to the provider again, under the same idempotency reference.
    Resend,
    FallBack(Reason),
    Succeed,
    Fail(Reason),
    Review(Reason),
    Expire,
}

impl Step {
    /// Returns this step for a failure that is not the customer's fault.
    pub(super) fn blaming_bank(self) -> Self {
        match self {
            Self::Fail(Reason::Declined) => Self::Fail(Reason::Unavailable),
            Self::FallBack(Reason::Declined) => Self::FallBack(Reason::Unavailable),
            other => other,
        }
    }
}

/// Inputs to the state machine besides the payment and the provider's response.
#[derive(Clone, Copy, Debug)]
pub(super) struct Context {
    pub(super) now: u64,
    pub(super) review_after_seconds: u64,
    /// Whether the payment can be resubmitted. False if staff have disabled the provider, or a
    /// restore from backup has lost the payee's details.
    pub(super) can_resend: bool,
    /// Whether it is a transfer that is never sent again: its link to savings has ended, or the core
    /// has had it, so that only a deletion there can make it unknown.
    pub(super) is_final_send: bool,
}

/// Whether a response from the provider can still change the payment's status. That includes
/// expired deposits, which may be paid late.
pub(super) fn awaits_rail(state: &State) -> bool {
    let is_unpaid =
        state.status != Status::Succeeded && state.reason != Some(Reason::ResolvedByStaff);
    state.status.is_open() || state.terms.kind.is_inbound() && !state.is_savings() && is_unpaid
}

/// Whether a payment that its provider does not know will be submitted again.
pub(super) fn may_resend(state: &State, can_resend: bool) -> bool {
    let sends_max = if state.is_savings() { u8::MAX } else { SENDS_MAX };
    state.status == Status::Pending && can_resend && state.route().sends < sends_max
}

pub(super) fn decide(state: &State, observation: &Observation, context: Context) -> Step {
    let changed_at = state.changed_micros / 1_000_000;
    let is_pending = state.status == Status::Pending;
    // Use the absolute difference: a wrong clock may have dated the payment far in the future.
    let age = context.now.abs_diff(changed_at);
    let is_overdue = age >= context.review_after_seconds;
    let wait =
        if is_pending && is_overdue { Step::Review(Reason::Unconfirmed) } else { Step::Wait };
    let give_up =
        |why| if state.fallbacks().is_empty() { Step::Fail(why) } else { Step::FallBack(why) };
    let sends = state.route().sends;
    match observation {
        _ if !awaits_rail(state) => Step::Wait,
        Observation::Report(Record {
            report: Report { status: RailStatus::Succeeded, amount, .. },
            ..
        }) => {
            if *amount == Some(state.rail_amount()) {
                Step::Succeed
            } else {
                Step::Review(Reason::Mismatch)
            }
        }
        _ if state.is_savings() => wait_for_core(state, observation, context),
        _ if state.terms.kind.is_inbound() => match observation {
            Observation::Rejected => Step::Fail(Reason::Declined),
            Observation::NotSent | Observation::BankRefused => Step::Fail(Reason::Unavailable),
            // Do not escalate a deposit whose checkout is still open: staff might fail it
            // permanently while the customer can still pay.
            _ if state.expires_at.is_some_and(|at| context.now < at) => Step::Wait,
            Observation::NoAnswer => wait,
            // Wait for the checkout to expire even if a card was declined, because the customer can
            // try another on the same page.
            _ if state.status.is_open() && state.expires_at.is_some_and(|at| at <= context.now) => {
                Step::Expire
            }
            _ if state.expires_at.is_some() => Step::Wait,
            _ => wait,
        },
        Observation::Report(Record {
            report: Report { status: RailStatus::Failed, .. }, ..
        })
        | Observation::FoundOnFallback => give_up(Reason::Declined),
        // A rejection is final only if the payment was sent once. After a resend, an earlier
        // request may still succeed.
        Observation::Rejected if sends == 1 => give_up(Reason::Declined),
        Observation::BankRefused if sends == 1 => give_up(Reason::Unavailable),
        // "Not sent" is final only for the first provider. A fallback provider may already have
        // paid, with the record lost in a restore from backup.
        Observation::NotSent if sends == 1 && state.current == 0 => give_up(Reason::Unavailable),
        // Resend only pending payments. One awaiting manual review is never resent, so that staff
        // can safely fail it.
        Observation::NotFound if may_resend(state, context.can_resend) => {
            if age >= RESEND_AFTER_SECONDS { Step::Resend } else { wait }
        }
        _ => wait,
    }
}

/// Decides on a transfer that the core has not made. It stays pending while the core is down or closing
/// its day. A core remembers its rejections, so one is final even after a resend.
fn wait_for_core(state: &State, observation: &Observation, context: Context) -> Step {
    let since = |micros: u64| context.now.abs_diff(micros / 1_000_000);
    match observation {
        Observation::Rejected => Step::Fail(Reason::Declined),
        Observation::Report(it) if it.report.status == RailStatus::Failed => {
            Step::Fail(Reason::Declined)
        }
        _ if state.status != Status::Pending => Step::Wait,
        _ if since(state.created_micros) >= CORE_PATIENCE_SECONDS => {
            Step::Review(Reason::Unconfirmed)
        }
        Observation::NotFound
            if context.is_final_send && since(state.changed_micros) >= RESEND_AFTER_SECONDS =>
        {
            Step::Review(Reason::Unconfirmed)
        }
        Observation::NotFound
            if may_resend(state, context.can_resend)
                && since(state.changed_micros) >= RESEND_AFTER_SECONDS =>
        {
            Step::Resend
        }
        _ => Step::Wait,
    }
}

/// Applies a state machine step to `next`, the payment's next state version.
pub(super) fn apply(mut next: State, step: Step) -> State {
    (next.status, next.reason) = match step {
        Step::Wait => (next.status, next.reason),
        Step::Resend | Step::FallBack(_) => (Status::Pending, None),
        Step::Succeed => (Status::Succeeded, None),
        Step::Fail(why) => (Status::Failed, Some(why)),
        Step::Review(why) => (Status::NeedsReview, Some(why)),
        Step::Expire => (Status::Expired, None),
    };
    next.route_mut().failure =
        if let Step::Fail(why) | Step::FallBack(why) = step { Some(why) } else { None };
    next.current += u8::from(matches!(step, Step::FallBack(_)));
    next.route_mut().sends += u8::from(matches!(step, Step::Resend | Step::FallBack(_)));
    next
}

#[cfg(test)]
mod tests {
    use super::Observation::*;
    use super::*;
    use hundi_gateway_service::safety::recovery_records::Fact;
    use hundi_gateway_storage::db::external::{Route, Terms};
    use hundi_gateway_types::dto::external::Kind;
    use hundi_rails::Money;

    const HOUR: u64 = 3_600;

    fn payment(kind: Kind, rails: usize) -> State {
        let route = |at| Route {
            rail: "r".repeat(32),
            reference: "x".repeat(super::super::worker::REFERENCE_BYTES_MAX),
            total_minor: 110,
            sends: u8::from(at == 0),
            failure: None,
        };
        let terms = Terms {
            kind,
            account: [1; 16],
            currency: "NGN".to_owned(),
            amount_minor: 100,
            cost_minor: 100,
            receive_currency: "NGN".to_owned(),
            receive_minor: 100,
            rate: None,
            payee: None,
        };
        State {
            id: hundi_gateway_types::base::id::ExternalPaymentId([2; 16]),
            version: 0,
            quote: [3; 16],
            created_micros: 0,
            changed_micros: 0,
            status: Status::Pending,
            reason: None,
            terms,
            routes: (0..rails).map(route).collect(),
            current: 0,
            expires_at: kind.is_inbound().then_some(1_800),
        }
    }

    fn report(status: RailStatus, currency: &str, minor: u64) -> Observation {
        Report(Record::from(hundi_rails::Report {
            reference: String::new(),
            provider_id: String::new(),
            status,
            amount: Some(Money { currency: currency.to_owned(), minor }),
            message: String::new(),
            payee: None,
        }))
    }

    fn at(now: u64, state: &State, observation: &Observation) -> Step {
        let context =
            Context { now, review_after_seconds: HOUR, can_resend: true, is_final_send: false };
        decide(state, observation, context)
    }

    #[test]
    fn timeout_never_refunds_payment_or_switches_provider() {
        let mut state = payment(Kind::Withdrawal, 2);
        for _ in 1..SENDS_MAX {
            assert_eq!([0, 5].map(|now| at(now, &state, &NotFound)), [Step::Wait, Step::Resend]);
            state = apply(state, Step::Resend);
        }
        let review = Step::Review(Reason::Unconfirmed);
        let reviewed = apply(payment(Kind::Withdrawal, 2), review);
        for answer in [
            NotFound,
            NoAnswer,
            Rejected,
            BankRefused,
            NotSent,
            report(RailStatus::Pending, "NGN", 100),
        ] {
            assert_eq!([5, HOUR].map(|now| at(now, &state, &answer)), [Step::Wait, review]);
            assert_eq!(at(u64::MAX, &apply(state.clone(), review), &answer), Step::Wait);
        }
        assert_eq!(at(HOUR, &reviewed, &NotFound), Step::Wait);
    }

    #[test]
    fn future_dated_unconfirmed_payment_goes_to_manual_review() {
        let changed_micros = 365 * 24 * HOUR * 1_000_000;
        let state = State { changed_micros, ..payment(Kind::Withdrawal, 1) };
        assert_eq!(at(HOUR, &state, &NoAnswer), Step::Review(Reason::Unconfirmed));
    }

    #[test]
    fn deposit_goes_to_manual_review_only_after_checkout_expires() {
        let deposit = State { expires_at: Some(2 * HOUR), ..payment(Kind::Deposit, 1) };
        let steps = [HOUR, 2 * HOUR].map(|now| at(now, &deposit, &NoAnswer));
        assert_eq!(steps, [Step::Wait, Step::Review(Reason::Unconfirmed)]);
    }

    #[test]
    fn failed_payment_switches_provider_only_if_it_has_fallback() {
        let (alone, with_fallback) = (payment(Kind::Qr, 1), payment(Kind::Qr, 2));
        let failed = report(RailStatus::Failed, "NGN", 100);
        for (answer, why) in [
            (&Rejected, Reason::Declined),
            (&failed, Reason::Declined),
            (&NotSent, Reason::Unavailable),
            (&BankRefused, Reason::Unavailable),
        ] {
            let steps = [&alone, &with_fallback].map(|it| at(0, it, answer));
            assert_eq!(steps, [Step::Fail(why), Step::FallBack(why)]);
        }
        let second = apply(with_fallback, Step::FallBack(Reason::Declined));
        assert_eq!((second.current, second.route().sends), (1, 1));
        let steps = [NotSent, Rejected].map(|it| at(0, &second, &it));
        assert_eq!(steps, [Step::Wait, Step::Fail(Reason::Declined)]);
    }

    #[test]
    fn deposit_succeeds_only_with_exact_amount_even_after_expiry() {
        let deposit = payment(Kind::Deposit, 1);
        let declined = report(RailStatus::Failed, "NGN", 110);
        assert_eq!([0, 1_800].map(|now| at(now, &deposit, &declined)), [Step::Wait, Step::Expire]);
        let (expired, mismatch) = (apply(deposit, Step::Expire), Step::Review(Reason::Mismatch));
        let paid =
            [("NGN", 110), ("NGN", 100), ("NGN", 111), ("USD", 110)].map(|(currency, minor)| {
                at(HOUR, &expired, &report(RailStatus::Succeeded, currency, minor))
            });
        assert_eq!(paid, [Step::Succeed, mismatch, mismatch, mismatch]);
    }

    #[test]
    fn savings_transfer_waits_three_days_for_the_core_in_both_directions() {
        for kind in [Kind::Deposit, Kind::Withdrawal] {
            let mut state = State { expires_at: None, ..payment(kind, 1) };
            state.id.0 = hundi_gateway_types::base::house::savings_reference(b"key");
            for _ in 0..2 * SENDS_MAX {
                assert_eq!(at(71 * HOUR, &state, &NotFound), Step::Resend);
                state = apply(state, Step::Resend);
            }
            for answer in [NotSent, NoAnswer, BankRefused, report(RailStatus::Pending, "NGN", 100)]
            {
                let steps = [71, 72].map(|hours| at(hours * HOUR, &state, &answer));
                assert_eq!(steps, [Step::Wait, Step::Review(Reason::Unconfirmed)]);
            }
            for answer in [Rejected, report(RailStatus::Failed, "NGN", 100)] {
                assert_eq!(at(0, &state, &answer), Step::Fail(Reason::Declined));
            }
            assert!(!awaits_rail(&apply(state, Step::Fail(Reason::Declined))));
        }
    }

    #[test]
    fn largest_payment_state_fits_in_one_journal_record() {
        let mut state = payment(Kind::Qr, super::super::quotes::ROUTES_MAX);
        state.terms.rate = Some("0".repeat(64));
        let stored = Fact::External(state.into()).encode([0; 16], 0);
        assert_eq!(stored.kind, 31);
        assert!(stored.data.len() <= hundi_journal::fact::DATA_BYTES_MAX);
    }
}
