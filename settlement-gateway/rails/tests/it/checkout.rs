//! Funding through Flutterwave's hosted checkout.

use crate::fixtures::{NOW, endpoint, naira, query, start, verify};
use hundi_rails::simulator::{Provider, Simulator};
use hundi_rails::{Adapter, Destination, Direction, HttpClient, Money, Request, Status, Submitted};

fn open(minor: u64) -> (Simulator, Box<dyn Adapter>, String) {
    let (simulator, adapter) = start(Provider::Flutterwave);
    let destination = Destination::Checkout {
        email: "ada@example.org".into(),
        name: "<b>Ada</b>".into(),
        return_url: "https://bank.example/back?a=1#wallet".into(),
        valid_minutes: 30,
    };
    let request =
        Request { reference: "r1".into(), amount: naira(minor), destination, narration: "".into() };
    let Ok(Submitted::Checkout(link)) = adapter.submit(&request) else { panic!("no link") };
    (simulator, adapter, link)
}

fn report(adapter: &dyn Adapter) -> Option<(Status, Money)> {
    query(adapter, "r1", Direction::In).unwrap().map(|it| (it.status, it.amount.unwrap()))
}

/// Submits the checkout form with `action`, and returns the redirect URL without following it.
fn press(link: &str, action: &str) -> String {
    let agent = ureq::Agent::config_builder().max_redirects(0).proxy(None).build().new_agent();
    let response = agent.post(link).send_form([("action", action)]).unwrap();
    response.headers()["location"].to_str().unwrap().to_owned()
}

#[test]
fn hosted_checkout_page_pays_once_and_redirects() {
    let (simulator, adapter, link) = open(50_050);
    let page = HttpClient::new(endpoint(&link));
    let html = String::from_utf8(page.get(10_000).unwrap().1).unwrap();
    assert!(["Simulation", "NGN 500.50", "&lt;b&gt;Ada"].iter().all(|it| html.contains(it)));
    let back = "https://bank.example/back?a=1&status";
    assert_eq!(press(&link, "cancel"), format!("{back}=cancelled&tx_ref=r1#wallet"));
    assert_eq!(report(&*adapter), None);
    let paid = format!("{back}=successful&tx_ref=r1&transaction_id=100001#wallet");
    assert_eq!([press(&link, "pay"), press(&link, "pay")], [paid.as_str(); 2]);
    assert_eq!(report(&*adapter), Some((Status::Succeeded, naira(50_050))));
    assert_eq!(simulator.payments().len(), 1);
    let webhook = simulator.webhook("r1", Status::Succeeded, true);
    assert_eq!(verify(&*adapter, &webhook), Ok(Some("r1".to_owned())));
    simulator.set_clock(|| NOW + 1800);
    assert_eq!(page.get(10_000).unwrap().0, 410);
}

#[test]
fn checkout_succeeds_if_any_payment_attempt_succeeded() {
    let (simulator, adapter, _) = open(1400);
    assert!(simulator.pay_checkout("r1", None));
    assert_eq!(report(&*adapter), Some((Status::Failed, naira(1400))));
    let shillings = Money { currency: "UGX".into(), minor: 700 };
    assert!(simulator.pay_checkout("r1", Some(shillings.clone())));
    assert!(simulator.pay_checkout("r1", None) && simulator.settle("r1", Status::Failed));
    assert_eq!(report(&*adapter), Some((Status::Succeeded, shillings)));
    assert_eq!(adapter.list(NOW, NOW + 1).unwrap().unwrap().len(), 3);
    assert!(!simulator.pay_checkout("r2", None));
}
