//! Contract tests that run every provider adapter against its simulator, with every injected fault.

use crate::fixtures::{self, NOW, PATIENCE, canned, client, naira, payout, verify};
use hundi_rails::Status::{Failed, Pending, Succeeded};
use hundi_rails::simulator::{Behaviour, CallKind, Provider, Simulator};
use hundi_rails::{
    Adapter, CallError, Direction, Report, Request, Status, Submitted, WebhookError, payment_id,
};

struct Rail {
    provider: Provider,
    simulator: Simulator,
    adapter: Box<dyn Adapter>,
}

impl Rail {
    fn request(&self, id: u8, minor: u64) -> Request {
        payout(self.provider, &self.adapter.reference(&[id; 16], NOW), minor)
    }

    fn behave(&self, kind: CallKind, behaviour: Behaviour) {
        self.simulator
            .set_script(move |it| if it.kind == kind { behaviour } else { Behaviour::Normal });
    }

    fn query(&self, request: &Request) -> Result<Option<Report>, CallError> {
        fixtures::query(&*self.adapter, &request.reference, Direction::Out)
    }

    fn status(&self, request: &Request) -> Option<Status> {
        self.query(request).unwrap().map(|it| it.status)
    }
}

macro_rules! contract {
    ($($test:ident),*) => {
        contract!(@for flutterwave, Flutterwave, $($test),*);
        contract!(@for vtpass, Vtpass, $($test),*);
        contract!(@for connector, Connector, $($test),*);
    };
    (@for $name:ident, $provider:ident, $($test:ident),*) => {
        mod $name {
            $(#[test]
            fn $test() {
                let provider = super::Provider::$provider;
                let (simulator, adapter) = super::fixtures::start(provider);
                super::$test(&super::Rail { provider, simulator, adapter });
            })*
        }
    };
}

contract!(
    every_behaviour_is_reported_truthfully_and_a_resend_pays_once,
    a_delayed_request_is_executed_on_release,
    a_faulty_query_is_never_an_answer,
    wrong_credentials_pay_nothing_and_are_not_printed,
    magic_amounts_and_settlement,
    only_authentic_webhooks_name_a_reference,
    a_final_payment_is_announced,
    a_listing_covers_every_page
);

fn every_behaviour_is_reported_truthfully_and_a_resend_pays_once(rail: &Rail) {
    let cases = [
        (Behaviour::Normal, "accepted", Some(Succeeded)),
        (Behaviour::StayPending, "accepted", Some(Pending)),
        (Behaviour::Fail, "accepted", Some(Failed)),
        (Behaviour::Reject, "rejected", None),
        (Behaviour::LoseRequest, "unknown", None),
        (Behaviour::LoseReply, "unknown", Some(Succeeded)),
        (Behaviour::Delay, "unknown", None),
        (Behaviour::Garbage, "unknown", Some(Succeeded)),
        (Behaviour::Garbage, "unknown", Some(Succeeded)),
        (Behaviour::WrongAmount, "accepted", Some(Succeeded)),
    ];
    for (id, (behaviour, expected, status)) in (0..).zip(cases) {
        let request = rail.request(id, 123_405);
        assert_eq!(payment_id(&request.reference), Some([id; 16]));
        rail.behave(CallKind::Submit, behaviour);
        let outcome = match rail.adapter.submit(&request) {
            Ok(Submitted::Accepted) => "accepted",
            Ok(Submitted::Rejected(_)) => "rejected",
            Err(CallError::Unknown(_)) => "unknown",
            other => panic!("{behaviour:?}: {other:?}"),
        };
        assert_eq!((outcome, rail.status(&request)), (expected, status), "{behaviour:?}");

        // Resubmitting a payment that the provider already has must be accepted, not rejected.
        let again = if status.is_some() { Behaviour::Reject } else { Behaviour::Normal };
        rail.behave(CallKind::Submit, again);
        assert_eq!(rail.adapter.submit(&request), Ok(Submitted::Accepted), "{behaviour:?}");
        rail.simulator.release_delayed();
        let (payments, report) =
            (rail.simulator.payments(), rail.query(&request).unwrap().unwrap());
        assert_eq!(payments.len(), usize::from(id) + 1, "{behaviour:?}");
        let truth = payments.last().unwrap();
        assert_eq!((&truth.amount, truth.submissions), (&request.amount, 2));
        assert_eq!((&report.reference, report.status), (&request.reference, truth.status));
        let excess = u64::from(behaviour == Behaviour::WrongAmount);
        assert_eq!(report.amount, Some(naira(123_405 + excess)), "{behaviour:?}");
    }
}

fn a_delayed_request_is_executed_on_release(rail: &Rail) {
    let request = rail.request(1, 10_000);
    rail.behave(CallKind::Submit, Behaviour::Delay);
    assert!(rail.adapter.submit(&request).is_err());
    rail.simulator.set_clock(|| NOW + 3 * 86_400);
    rail.simulator.release_delayed();
    assert_eq!(rail.status(&request), Some(Succeeded));
}

fn a_faulty_query_is_never_an_answer(rail: &Rail) {
    use Behaviour::{Delay, Garbage, LoseReply, LoseRequest, Reject};
    let (known, unknown) = (rail.request(1, 10_000), rail.request(2, 10_000));
    rail.adapter.submit(&known).unwrap();
    for behaviour in [Reject, LoseRequest, LoseReply, Delay, Garbage] {
        rail.behave(CallKind::Query, behaviour);
        assert!(rail.query(&known).is_err() && rail.query(&unknown).is_err(), "{behaviour:?}");
    }
}

fn wrong_credentials_pay_nothing_and_are_not_printed(rail: &Rail) {
    let adapter = client(rail.provider, &rail.simulator.url(), "hidden-key", "hidden-hook");
    let request = rail.request(1, 10_000);
    assert!(matches!(adapter.submit(&request), Ok(Submitted::Rejected(_))));
    assert!(fixtures::query(&*adapter, &request.reference, Direction::Out).is_err());
    assert_eq!(rail.simulator.payments(), []);
    assert!(!format!("{adapter:?}").contains("hidden"));
}

fn magic_amounts_and_settlement(rail: &Rail) {
    let [rejected, failed, pending] = [13, 14, 15].map(|it| rail.request(it, u64::from(it) * 100));
    assert!(matches!(rail.adapter.submit(&rejected), Ok(Submitted::Rejected(_))));
    for (request, status) in [(&failed, Failed), (&pending, Pending)] {
        assert_eq!(rail.adapter.submit(request), Ok(Submitted::Accepted));
        assert_eq!(rail.status(request), Some(status));
    }
    for status in [Succeeded, Failed] {
        assert!(rail.simulator.settle(&pending.reference, status));
        assert_eq!(rail.status(&pending), Some(status));
    }
    assert!(!rail.simulator.settle(&failed.reference, Succeeded));
}

fn only_authentic_webhooks_name_a_reference(rail: &Rail) {
    let mut webhook = rail.simulator.webhook("r1", Failed, true);
    assert_eq!(verify(&*rail.adapter, &webhook), Ok(Some("r1".to_owned())));
    let forged = rail.simulator.webhook("r1", Failed, false);
    assert_eq!(verify(&*rail.adapter, &forged), Err(WebhookError::Unauthenticated));
    let unsigned = rail.adapter.verify_webhook(&|_| None, &webhook.body);
    assert_eq!(unsigned, Err(WebhookError::Unauthenticated));
    let without_secret = client(rail.provider, &rail.simulator.url(), "key", "");
    let empty = without_secret.verify_webhook(&|_| Some(String::new()), &webhook.body);
    assert_eq!(empty, Err(WebhookError::Unauthenticated));
    webhook.body.pop();
    assert!(verify(&*rail.adapter, &webhook).is_err());
}

fn a_final_payment_is_announced(rail: &Rail) {
    let (url, received) = canned(&[(200, rail.adapter.webhook_reply())]);
    rail.simulator.set_webhook_url(Some(&url));
    let (pending, paid) = (rail.request(1, 1500), rail.request(2, 10_000));
    rail.adapter.submit(&pending).unwrap();
    rail.adapter.submit(&paid).unwrap();
    let webhook = received.recv_timeout(PATIENCE).unwrap();
    assert_eq!(verify(&*rail.adapter, &webhook), Ok(Some(paid.reference)));
}

fn a_listing_covers_every_page(rail: &Rail) {
    let requests: Vec<_> = (0..25).map(|id| rail.request(id, 10_000)).collect();
    assert!(requests.iter().all(|it| rail.adapter.submit(it).is_ok()));
    let Some(mut reports) = rail.adapter.list(NOW, NOW + 1).unwrap() else {
        return assert_eq!(rail.provider, Provider::Vtpass);
    };
    reports.sort_by(|a, b| a.reference.cmp(&b.reference));
    assert!(reports.iter().map(|it| &it.reference).eq(requests.iter().map(|it| &it.reference)));
    assert_eq!(rail.adapter.list(0, NOW - 7 * 86_400), Ok(Some(Vec::new())));
    let mut script = [Behaviour::Normal, Behaviour::Normal].into_iter();
    rail.simulator.set_script(move |_| script.next().unwrap_or(Behaviour::Garbage));
    assert!(rail.adapter.list(NOW, NOW + 1).is_err(), "a partial listing is an error");
}
