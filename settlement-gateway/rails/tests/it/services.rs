//! Banks, account names, data plans and SMS.

use crate::fixtures::{NOW, endpoint, payout, secret, start};
use hundi_rails::simulator::{AccountRefusal, Behaviour, Provider, Simulator};
use hundi_rails::{CallError, Destination, HttpClient, SmsClient, SmsProvider, Submitted};

#[test]
fn banks_and_accounts_are_looked_up() {
    for provider in [Provider::Flutterwave, Provider::Connector] {
        let (simulator, adapter) = start(provider);
        assert_eq!(adapter.banks("NGN").unwrap()[0].code, "044");
        assert_eq!(adapter.account_name("044", "0690000031"), Ok(Some("ADA OKAFOR".into())));
        assert_eq!(adapter.account_name("044", "0690010000"), Ok(None));
        let mut request = payout(Provider::Flutterwave, "r1", 10_000);
        assert_eq!(adapter.submit(&request), Ok(Submitted::Accepted));
        request.reference = "r2".into();
        request.destination =
            Destination::BankAccount { bank: "044".into(), account: "10000".into() };
        assert!(matches!(adapter.submit(&request), Ok(Submitted::Rejected(_))));
        simulator.set_script(|_| Behaviour::Reject);
        assert!(adapter.account_name("044", "0690000031").is_err());
    }
}

#[test]
fn data_plan_purchase_succeeds_only_on_date_in_reference() {
    let (simulator, adapter) = start(Provider::Vtpass);
    let services = adapter.services().unwrap();
    assert_eq!((services[0].min_minor, services[0].max_minor), (Some(100), Some(5_000_000)));
    let data = services.iter().find(|it| it.id == "glo-data").unwrap();
    let reference = adapter.reference(&[1; 16], NOW);
    assert!(reference.starts_with("202601010030"));
    let mut request = payout(Provider::Vtpass, &reference, data.products[1].price_minor);
    let (phone, product) = ("+2348051234567".to_owned(), Some(data.products[1].id.clone()));
    request.destination = Destination::Phone { service: data.id.clone(), phone, product };
    simulator.set_clock(|| NOW + 86_400);
    assert!(matches!(adapter.submit(&request), Ok(Submitted::Rejected(_))));
    simulator.set_clock(|| NOW);
    assert_eq!(adapter.submit(&request), Ok(Submitted::Accepted));
    let paid = &simulator.payments()[0];
    assert_eq!((paid.destination.as_str(), &paid.amount), ("+2348051234567", &request.amount));
}

fn twilio(url: &str, token: &str) -> SmsClient {
    let (provider, account) = ((SmsProvider::Twilio, endpoint(url)), Simulator::API_KEY.into());
    SmsClient::new(provider, (account, secret(token)), "+15005550006".into(), Default::default())
}

#[test]
fn sms_text_is_delivered_unchanged() {
    let simulator = Simulator::start(Provider::Twilio).unwrap();
    let (client, to, text) = (twilio(&simulator.url(), Simulator::API_KEY), "+60123", "1+1 & ₦");
    assert_eq!(client.send_sms(to, text, "code_en"), Ok(Submitted::Accepted));
    assert!(matches!(client.send_sms("+6010000", text, "code_en"), Ok(Submitted::Rejected(_))));
    let stranger = twilio(&simulator.url(), "wrong");
    assert!(matches!(stranger.send_sms(to, text, "code_en"), Ok(Submitted::Rejected(_))));
    assert_eq!(simulator.messages(), [(to.to_owned(), text.to_owned())]);
    let inbox = HttpClient::new(endpoint(&format!("{}/messages", simulator.url())));
    let inbox: serde_json::Value = serde_json::from_slice(&inbox.get(1000).unwrap().1).unwrap();
    assert_eq!(inbox, serde_json::json!([{ "to": to, "text": text }]));
    for behaviour in [Behaviour::LoseRequest, Behaviour::LoseReply, Behaviour::Garbage] {
        simulator.set_script(move |_| behaviour);
        assert!(matches!(client.send_sms(to, text, "code_en"), Err(CallError::Unknown(_))));
    }
}

#[test]
fn rate_limited_sms_is_rejected_with_its_code() {
    let simulator = Simulator::start(Provider::Twilio).unwrap();
    simulator.set_refusal(Some(AccountRefusal::RateLimited));
    let sent = twilio(&simulator.url(), Simulator::API_KEY).send_sms("+60123", "Hi", "code_en");
    assert_eq!(sent, Ok(Submitted::Rejected("Too Many Requests (code 20429) (HTTP 429)".into())));
    assert_eq!(simulator.messages(), []);
}

#[test]
fn exotel_errors_blame_the_message_or_the_account() {
    let simulator = Simulator::start(Provider::Twilio).unwrap();
    let key = Simulator::API_KEY;
    let provider = (SmsProvider::Exotel { api_key: secret(key) }, endpoint(&simulator.url()));
    let client =
        SmsClient::new(provider, (key.into(), secret(key)), "SAHKRI".into(), Default::default());
    let send = || client.send_sms("+919876543210", "Hi", "code_en");
    assert_eq!(send(), Ok(Submitted::Rejected("Invalid Parameters".into())));
    simulator.set_refusal(Some(AccountRefusal::EmptyWallet));
    assert!(matches!(send(), Err(CallError::NotSent(_))));
}
