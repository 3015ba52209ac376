//! Tariffs: fee bands, and services that a provider's client cannot serve.

use super::{at_bank_with, withdrawal};
use crate::events::text;
use hundi_rails::simulator::{Provider, Simulator};
use serde_json::json;

const RAILS: &str = "
[[rails]]
name = 'bands'
provider = 'connector'
url = '$connector'
api_key = '$KEY'
webhook_secret = 'whsec_c2VjcmV0'
tariffs = [
    { service = 'upi', currency = 'INR', max = 200000, fee = 3 },
    { service = 'upi', currency = 'INR', min = 10, max = 50, fee = 1 },
    { service = 'upi', currency = 'INR', min = 50.01, max = 500, fee = 2 },
]

[[rails]]
name = 'ghana'
provider = 'flutterwave'
url = '$flutterwave'
secret_key = '$KEY'
webhook_secret = 'key'
tariffs = [{ service = 'withdrawal', currency = 'GHS' }]
";

#[test]
fn bands_price_by_amount_and_unsupported_tariff_is_ignored() {
    let [connector, flutterwave] =
        [Provider::Connector, Provider::Flutterwave].map(|it| Simulator::start(it).unwrap());
    let rails =
        RAILS.replace("$connector", &connector.url()).replace("$flutterwave", &flutterwave.url());
    at_bank_with(&rails.replace("$KEY", Simulator::API_KEY), |bank| {
        let (ravi, kofi) = (bank.customer(&["INR"]), bank.customer(&["GHS"]));
        let quote = |minor: u64, rail: Option<&str>| {
            let code = "upi://pay?pa=chai@bank&pn=Chai";
            let body = json!({ "type": "qr", "code": code, "amount_minor": minor, "rail": rail });
            ravi.api.post("/v1/quotes", &body).1
        };
        for (minor, fee) in [(1_000, 100), (5_000, 100), (5_001, 200), (50_000, 200), (50_001, 300)]
        {
            assert_eq!(quote(minor, Some("bands"))["fee_minor"], fee, "{minor}");
        }
        assert_eq!(quote(999, Some("bands"))["params"]["limit_minor"], 1_000);
        assert_eq!(quote(20_000_001, None)["params"]["limit_minor"], 20_000_000);

        assert_eq!(kofi.refusal(&withdrawal(100)), "no-rail");
        let ghana = bank.rail("ghana");
        assert_eq!(ghana["tariffs"], json!([]));
        assert!(text(&ghana["ignored_tariffs"][0]).starts_with("withdrawal in GHS is not offered"));
    });
}
