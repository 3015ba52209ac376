//! The compatibility API for PayFlow, a legacy wallet service, on a non-sandbox bank.

use super::{Legacy, api_key, open_routes, start};
use crate::command_line::unused;
use crate::events::text;
use crate::external::behave;
use crate::external::seeded::site::Loss;
use crate::gateway::{advance, audited};
use hundi_rails::Status;
use hundi_rails::simulator::Behaviour::{Normal, Reject, StayPending};
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::net::TcpStream;
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

const CREDENTIALS: &str = "email=johndoe%40example.com&password=strongpassword123";

/// Registers the example user from PayFlow's documentation. Returns their ID and access token.
pub(super) fn register(wallet: &Legacy) -> (String, String) {
    let user = wallet.form("/api/v1/auth/register", CREDENTIALS).is(200);
    assert_eq!((&user["hashed_password"], &user["wallet"]["balance"]), (&json!(""), &json!(0.0)));
    let login = wallet.form("/api/v1/auth/login", CREDENTIALS).is(200);
    (text(&user["_id"]).to_owned(), text(&login["access_token"]).to_owned())
}

pub(super) fn subscribe(wallet: &Legacy, first: &Value) -> WebSocket<TcpStream> {
    let address = wallet.base.trim_start_matches("http://");
    let stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let (mut socket, _) = tungstenite::client(format!("ws://{address}/ws/wallet"), stream).unwrap();
    socket.send(Message::text(first.to_string())).unwrap();
    socket
}

/// Returns the next message, or the code with which the socket closes.
pub(super) fn receive(socket: &mut WebSocket<TcpStream>) -> Value {
    match socket.read().unwrap() {
        Message::Close(frame) => u16::from(frame.unwrap().code).into(),
        message => serde_json::from_slice(&message.into_data()).unwrap(),
    }
}

pub(super) fn balance(user: &Legacy) -> Value {
    user.get("/wallet/").is(200)["balance"].take()
}

#[test]
fn deposit_needs_provider_confirmation_and_only_owner_sees_amount() {
    let (site, wallet) = start("wallet", "");
    let (staff, provider) = (site.staff(), &site.providers.flutterwave);
    let open = [
        "/",
        "/auth/login",
        "/auth/register",
        "/health",
        "/wallet/flutterwave/callback",
        "/wallet/flutterwave/webhook",
        "/wallet/withdraw/success/1",
    ];
    let mut found = open_routes(&wallet);
    found.sort();
    assert_eq!(found, open);
    wallet
        .with("x-api-key", &api_key(&staff, &["read"]))
        .get("/wallet/flutterwave/get-banks")
        .says(200, "Access Bank");
    let (id, token) = register(&wallet);
    let user = wallet.bearer(&token);
    wallet.form("/auth/register", CREDENTIALS).says(409, "ObjectAlreadyExistsError");
    wallet
        .form("/auth/login", "email=johndoe%40example.com&password=wrong")
        .says(401, "CredentialError");
    assert_eq!(
        wallet.form("/auth/login", "email=x").is(422)["detail"][1]["loc"],
        json!(["body", "password"])
    );
    for body in ["amount=0", "amount=1.005", "amount=ten", "amount=5&currency=USD"] {
        assert!(user.form("/wallet/fund", body).is(422)["detail"][0]["msg"].is_string(), "{body}");
    }

    let reference = user.form("/wallet/fund", "amount=400").is(200)["tx_ref"].take();
    let callback = |status: &str| {
        wallet.get(&format!(
            "/wallet/flutterwave/callback?tx_ref={}&status={status}",
            text(&reference)
        ))
    };
    let webhook = |is_authentic| {
        let sent = provider.webhook(text(&reference), Status::Succeeded, is_authentic);
        let hash = &sent.headers.iter().find(|(name, _)| name == "verif-hash").unwrap().1;
        let body = serde_json::from_slice(&sent.body).unwrap();
        assert_eq!(
            wallet
                .with("verif-hash", hash)
                .post("/api/v1/wallet/flutterwave/webhook", &body)
                .status,
            200
        );
    };
    let mut sockets =
        [json!({ "tx_ref": reference }), json!({ "tx_ref": reference, "token": token })]
            .map(|it| subscribe(&wallet, &it));
    [false, true].into_iter().for_each(webhook);
    for claimed in ["successful", "cancelled"] {
        callback(claimed).says(200, "Payment in progress");
    }
    assert_eq!(balance(&user), 0.0);
    provider.pay_checkout(text(&reference), None);
    [true, true].into_iter().for_each(webhook);
    let [stranger, owner] = sockets.each_mut().map(receive);
    assert_eq!(
        owner,
        json!({
            "status": "success", "message": "Wallet funded successfully.", "tx_ref": reference,
            "user_id": id, "amount": 400.0, "currency": "NGN",
        })
    );
    assert_eq!(
        [&stranger["status"], &stranger["amount"], &stranger["user_id"]],
        [&json!("success"), &Value::Null, &Value::Null]
    );
    callback("cancelled").says(200, "Payment successful");
    assert_eq!(balance(&user), 400.0);
    assert_eq!(
        [json!({}), json!({ "tx_ref": "other" })].map(|it| receive(&mut subscribe(&wallet, &it))),
        [1003, 1008]
    );

    advance(&staff, 1_801);
    user.get("/auth/me").says(401, "CredentialError");
    audited(&staff);
}

#[test]
fn withdrawal_stays_pending_until_paid_once_across_restores() {
    let (mut site, wallet) = start("wallet", "");
    let (id, token) = register(&wallet);
    let user = wallet.bearer(&token);
    site.staff().ok(&format!("/v1/accounts/{id}/fund"), &json!({ "amount_minor": 50_000 }));
    let withdraw = |key: &str, account: &str, amount: u32| {
        let body = format!("bank_code=044&account_number={account}&amount={amount}&currency=NGN");
        user.with("idempotency-key", key).form("/wallet/withdraw", &body)
    };
    withdraw("a", "0690000000", 100).says(400, "BankVerificationError");
    withdraw("a", "0690000031", 489 + 1).says(403, "WalletError");
    for _ in 0..2 {
        let paused = user.with("idempotency-key", "pause").act("/wallet/toggle-activity");
        assert_eq!(paused.is(200)["is_active"], false);
    }
    withdraw("a", "0690000031", 100).says(403, "The wallet is paused");
    assert_eq!(user.act("/wallet/toggle-activity").is(200)["is_active"], true);
    behave(&site.providers.flutterwave, Reject, Normal);
    withdraw("b", "0690000031", 100).says(417, "TransactionError");
    behave(&site.providers.vtpass, Reject, Normal);
    user.form("/airtime/purchase", "phone_number=08012345678&amount=100&service_id=mtn")
        .says(402, "PaymentFailedError");
    assert_eq!(balance(&user), 500.0);
    site.back_up();

    behave(&site.providers.flutterwave, StayPending, Normal);
    let page = withdraw("c", "0690000031", 100).location;
    for loss in Loss::ALL {
        site.recover(loss);
        let again = withdraw("c", "0690000031", 100);
        assert_eq!(
            (again.status, again.location, balance(&user)),
            (303, page.clone(), json!(389.25))
        );
        wallet.get(&page).says(200, "Withdrawal in progress");
    }
    let reference = page.rsplit('/').next().unwrap();
    let mut socket = subscribe(&wallet, &json!({ "tx_ref": reference }));
    site.providers.flutterwave.settle(reference, Status::Failed);
    advance(&site.staff(), 600);
    assert_eq!(receive(&mut socket)["status"], "failed");
    wallet.get(&page).says(400, "Withdrawal failed");
    assert_eq!(balance(&user), 500.0);
    audited(&site.staff());
}

#[test]
fn multipart_form_is_accepted_and_its_retry_pays_once() {
    let (site, wallet) = start("wallet", "");
    let credentials = [("email", "ada+1@example.com"), ("password", "pässword & 100%")];
    let id = wallet.multipart("/auth/register", "a", &credentials).is(200)["_id"].take();
    let login = "email=ada%2B1%40example.com&password=p%C3%A4ssword+%26+100%25";
    let user = wallet.bearer(text(&wallet.form("/auth/login", login).is(200)["access_token"]));
    wallet.multipart("/api/v1/auth/login", "json", &credentials).says(200, "access_token");
    wallet.multipart("/auth/login", "a", &credentials[..1]).says(422, "Field required");
    for (kind, status, error) in [
        ("multipart/form-data", 422, "boundary"),
        ("multipart/form-data; boundary=a", 422, "incomplete"),
        ("multipart/mixed; boundary=a", 415, "multipart/form-data"),
    ] {
        wallet.send("POST", "/auth/login", kind, "--a\r\n").says(status, error);
    }

    site.staff()
        .ok(&format!("/v1/accounts/{}/fund", text(&id)), &json!({ "amount_minor": 50_000 }));
    let buy = |boundary: &str, amount: &str| {
        let fields = [("phone_number", "08012345678"), ("service_id", "mtn"), ("amount", amount)];
        user.with("idempotency-key", "k").multipart("/airtime/purchase", boundary, &fields)
    };
    assert_eq!(buy("first", "100").is(200), buy("second", "100").is(200));
    buy("first", "200").says(422, "another body");
    assert_eq!(balance(&user), 400.0);
}

#[test]
fn using_payapp_api_does_not_extend_wallet_api_session() {
    let ((mut site, wallet), payapp) = (start("wallet", ""), unused());
    site.edit("bank/gateway.toml", |it| it.replacen('[', &format!("['payapp={payapp}', "), 1));
    site.recover(Loss::Nothing);
    let (_, token) = register(&wallet);
    Legacy::new(&format!("http://{payapp}")).bearer(&token).get("/api/auth/me").is(200);
    advance(&site.staff(), 1_801);
    wallet.bearer(&token).get("/auth/me").is(401);
}
