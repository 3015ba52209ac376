//! Rate limits of all four compatibility APIs.

use super::{Legacy, Reply, api_key, start, wallet};
use crate::command_line::unused;
use crate::external::seeded::site::Loss;
use crate::gateway::advance;
use serde_json::json;

/// Repeats a request until it is throttled. Returns how many were admitted, and the refusal.
fn exhaust(request: impl Fn() -> Reply) -> (usize, Reply) {
    let mut replies = std::iter::repeat_with(request).take(5_000).enumerate();
    replies.find(|(_, reply)| reply.status == 429).unwrap()
}

#[test]
fn each_caller_has_own_quota_and_gets_429_in_legacy_format() {
    let (mut site, wallet) = start("wallet", "requests_per_hour = 1");
    let [payapp, switch, vendor] = [unused(), unused(), unused()];
    site.edit("bank/gateway.toml", |it| {
        it.replacen('[', &format!("['payapp={payapp}', 'switch={switch}', 'vendor={vendor}', "), 1)
    });
    site.recover(Loss::Nothing);
    let [payapp, switch, vendor] =
        [payapp, switch, vendor].map(|it| Legacy::new(&format!("http://{it}")));
    let (_, token) = wallet::register(&wallet);
    let [key, other] = [0; 2].map(|_| api_key(&site.staff(), &["read"]));
    for (api, token, quota, error) in [
        (&payapp, &token, 50, r#"{"detail":"Too many requests"#),
        (&wallet, &token, 50, r#"{"detail":"Too many requests"#),
        (&vendor, &token, 50, "An error occurred: Too many requests"),
        (&switch, &key, 500, r#""error":"Rate limit exceeded""#),
    ] {
        let (admitted, refused) = exhaust(|| api.bearer(token).get("/docs"));
        assert!(admitted >= quota && refused.retry_after.is_some(), "{admitted} {refused:?}");
        refused.says(429, error);
        api.bearer(&other).get("/docs").is(200);
        api.get("/docs").is(200);
    }
    advance(&site.staff(), 600);
    wallet.bearer(&token).get("/auth/me").is(200);

    site.edit("bank/gateway.toml", |it| {
        it.replacen("requests_per_hour = 1\n", "limit_logins = true\n", 1).replacen(
            "payments_per_minute = 1000",
            "payments_per_minute = 1",
            1,
        )
    });
    site.recover(Loss::Nothing);
    for (api, path) in [
        (&payapp, "/api/payments/online"),
        (&wallet, "/api/v1/wallet/withdraw"),
        (&vendor, "/api/transactions/make-payment-online"),
    ] {
        let user = api.bearer(&token);
        exhaust(|| user.post(path, &json!({}))).1.says(429, "Too many payments");
        user.get("/docs").is(200);
    }
}
