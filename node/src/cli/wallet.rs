//! Wallet commands: `request`, `pay`, `refund`, `close` and `balance`.

use super::account::{TEXT_MAX, sanitise};
use super::history;
use super::limit::describe_expiry;
use hundi_api::Done;
use hundi_api::app::{
    NewPayment, NewRefund, PaymentResult, RoutePreference, SetAside, SetAsideReason, Source,
    WalletBalance, WalletPayment,
};
use hundi_api::cover::CoveredPayment;
use hundi_api::mesh::DeviceTime;
use hundi_api::wallet::{
    self, Balance, History, Link, NewPaymentRequest, Payment, Request, Signed,
};
use hundi_ledger::money::Currency;
use hundi_ledger::request::PaymentRequest;
use hundi_node::client::{Client, ClientError, Response};
use hundi_node::command_line::{EXIT_REFUSED, Failure, Report, paragraph, tell};
use hundi_node::daemon::Clock;
use hundi_node::duration::in_words;
use hundi_node::money::{self, ParseMoneyError};
use hundi_service::wallet::AWAITS_NEW_GRANTS;
use serde_json::json;
use std::time::{Duration, Instant};

/// Default wait for the payee's receipt, when there is no `--wait` and no Bluetooth search.
const WAIT: Duration = Duration::from_secs(2);

/// Period in which an identical refund is treated as an accidental retry and rejected.
const DUPLICATE_REFUND_WINDOW: Duration = Duration::from_secs(600);

/// Prefix of a payment request's hint that the payee is reachable over Bluetooth.
const BLE_HINT: &str = "ble:";

const RETRY: &str = "Before you pay another way, repeat this command: you never pay twice";
const PAY_AGAIN: &str = "For another purchase with this printed code, add --key and a new word";

/// Options of the `request` command.
pub(super) struct RequestOptions {
    pub(super) amount: Option<String>,
    pub(super) currency: Option<String>,
    pub(super) memo: String,
    pub(super) expires: Duration,
    pub(super) ble: bool,
}

pub(super) fn request(
    client: &Client,
    asked: &RequestOptions,
    qr: bool,
) -> Result<Report, Failure> {
    let RequestOptions { amount, currency, memo, expires, ble } = asked;
    let currency = match currency {
        Some(code) => money::parse_currency(code).map_err(Failure::usage)?,
        None => own_currency(client)?,
    };
    let minor = amount.as_deref().map(|amount| parse(amount, currency)).transpose()?;
    let ask = NewPaymentRequest {
        amount_minor: minor,
        currency: Some(currency.code()),
        memo: memo.clone(),
        expires_s: u32::try_from(expires.as_secs()).unwrap_or(u32::MAX),
        ble: *ble,
        ..NewPaymentRequest::default()
    };
    let request: Response<Request> = client.post("/v1/requests", &ask)?;
    let mut shown = String::new();
    if qr {
        let code = hundi_node::qr::for_reader(&request.uri, client.dir());
        shown.push_str(
            &code
                .map_err(|error| {
                    anyhow::anyhow!("cannot make a QR code ({error}): leave it out with --no-qr")
                })
                .map_err(Failure::usage)?,
        );
        shown.push('\n');
    }
    let until = humantime::format_duration(*expires);
    let sum = minor.map_or("any amount".to_owned(), |minor| money::show(minor, currency));
    shown.push_str(&format!("{sum}, expires in {until}\n{}\n", request.uri));
    Ok(Report::answered(shown, &request))
}

pub(super) fn pay(
    client: &Client,
    (uri, amount): (&str, Option<&str>),
    (route, key): (RoutePreference, Option<String>),
    wait: Option<Duration>,
) -> Result<Report, Failure> {
    let RequestFacts { currency, nearby, is_paid_poster } = inspect_request(client, uri)?;
    let typed = amount.map(|amount| parse(amount, currency)).transpose()?;
    let mut order = NewPayment::default();
    (order.uri, order.amount_minor, order.route) = (uri.to_owned(), typed, route);
    order.key = key;
    let again = (is_paid_poster && order.key.is_none()).then_some(PAY_AGAIN);
    let (id, search_s, is_resumed) = submit(client, order).map_err(|error| {
        let advice = match &error {
            ClientError::Refused { status: 409, .. } => again,
            ClientError::Refused { status: 400..=499, .. } => None,
            _ => Some(RETRY),
        };
        let Failure { error, exit } = error.into();
        let advice = advice.map(|it| format!(". {it}")).unwrap_or_default();
        Failure { error: anyhow::anyhow!("{error:#}{advice}"), exit }
    })?;
    let search = search_s.map(Duration::from_secs);
    if search.is_some() {
        tell("looking for the payee by Bluetooth…");
    }
    let row = match await_receipt(client, &id, wait.or(search).unwrap_or(WAIT)) {
        Ok(row) => row,
        // The payment is durable, so reporting a failure would make the user pay another way.
        Err(Failure { error, .. }) => {
            let why = format!("The payment is made, but its state is unknown: {error:#}. {RETRY}.");
            let shown = format!("signed\n{id}\n{}", paragraph("", &why));
            return Ok(Report::new(shown, json!({ "id": id, "state": "signed" })));
        }
    };
    let state = row.state.as_str();
    let sum = money::show(row.amount_minor, currency);
    let mut shown = format!("{sum}  {state}\n{}\n", row.id);
    shown.extend(row.name.as_ref().map(|it| format!("to {}\n", sanitise(it, TEXT_MAX))));
    if is_resumed {
        shown.push_str("This is your earlier payment of this request: you pay only once.\n");
        shown.extend(again.map(|it| format!("{it}.\n")));
    }
    let why = row.reason.as_deref();
    if is_open(state) {
        shown.push_str(&format!(
            "Not confirmed: {}. The payment remains valid, and other devices will relay it. To try again, \
             pay the same request: you never pay twice.\n",
            why.unwrap_or("the payee has not answered")
        ));
    } else if state == "held" {
        shown.push_str("Your bank holds the money, and the payee does not have it yet.\n");
    } else if state == "refused" {
        let why = why.map(|why| format!(" ({why})")).unwrap_or_default();
        shown.push_str(&format!("The payee's device refused it{why}: nothing is paid.\n"));
    }
    if nearby && search.is_none() && is_open(state) {
        shown.push_str(
            "The payee can be reached by Bluetooth, which is off on this device. Start it with \
             `run --ble`. If you have, `status` says what is missing.\n",
        );
    }
    let exit = if state == "refused" { EXIT_REFUSED } else { 0 };
    Ok(Report { exit, ..Report::answered(shown, &row) })
}

/// Returns the payment's ID, the duration of its Bluetooth search, and whether it existed before.
fn submit(client: &Client, order: NewPayment) -> Result<(String, Option<u64>, bool), ClientError> {
    let paid: PaymentResult = client.post("/v1/wallet/payments", &order)?;
    Ok((paid.payment.row.payment.id, paid.search_s, paid.resumed))
}

struct RequestFacts {
    currency: Currency,
    /// Whether the payee is reachable over Bluetooth.
    nearby: bool,
    /// Whether it is a printed code that this device has paid before.
    is_paid_poster: bool,
}

/// Web wallet links and other pasted forms are decoded by the daemon, because that requires the
/// network ID.
fn inspect_request(client: &Client, uri: &str) -> Result<RequestFacts, Failure> {
    let request = PaymentRequest::parse(uri).ok();
    let nearby =
        request.iter().flat_map(|it| it.hints.iter()).any(|hint| hint.starts_with(BLE_HINT));
    if let Some(request) = request.filter(|it| !it.request.is_standing()) {
        return Ok(RequestFacts { currency: request.currency, nearby, is_paid_poster: false });
    }
    let asked: wallet::DecodedRequest =
        client.post("/v1/requests/read", &Link { uri: uri.to_owned() })?;
    let currency = money::parse_currency(&asked.currency).map_err(Failure::usage)?;
    Ok(RequestFacts { currency, nearby, is_paid_poster: asked.standing && asked.paid.is_some() })
}

/// Returns whether a payment in this state still awaits the payee's receipt.
fn is_open(state: &str) -> bool {
    matches!(state, "signed" | "delivered")
}

fn await_receipt(client: &Client, id: &str, wait: Duration) -> Result<Response<Payment>, Failure> {
    // A wait that overflows `Instant` means no timeout.
    let until = Instant::now().checked_add(wait);
    loop {
        let row: Response<Payment> = client.get(&format!("/v1/payments/{id}"))?;
        if !is_open(&row.state) || until.is_some_and(|until| Instant::now() >= until) {
            return Ok(row);
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}

pub(super) fn refund(
    client: &Client,
    payment: &str,
    amount: Option<&str>,
    again: bool,
) -> Result<Report, Failure> {
    let listed = client.get::<WalletPayment>(&format!("/v1/wallet/payments/{payment}"));
    let is_online = !listed.is_ok_and(|it| it.source == Source::Device);
    if is_online {
        // Only the bank knows how much of it was refunded.
        history::refresh(client);
    }
    let original: Payment = client.get(&format!("/v1/payments/{payment}"))?;
    let currency = money::parse_currency(&original.currency).map_err(Failure::usage)?;
    let minor = amount.map(|amount| parse(amount, currency)).transpose()?;
    let before = original.returned_minor;
    if before > 0 && !again {
        // A user who saw no response may repeat the command, so reject a recent identical refund.
        let history: History =
            client.get(if is_online { "/v1/wallet/payments" } else { "/v1/history" })?;
        let since = daemon_time(client).saturating_sub(DUPLICATE_REFUND_WINDOW.as_secs());
        let is_same = |it: &Payment| {
            (it.kind == "refund" && it.direction == "out" && it.time >= since)
                && if is_online {
                    it.name == original.name
                } else {
                    it.counterparty == original.counterparty
                }
                && Some(it.amount_minor) == minor
        };
        if let Some(same) = history.payments.iter().find(|it| is_same(it)) {
            let sum = money::show(same.amount_minor, currency);
            return Err(Failure::refused(anyhow::anyhow!(
                "you just refunded {sum} ({}): to refund the same amount again, add --again",
                same.id
            )));
        }
    }
    let left = original.amount_minor.saturating_sub(before);
    let sum = minor.unwrap_or(left);
    let rest = match left.saturating_sub(sum) {
        0 => String::new(),
        rest => format!("you can still refund {}\n", money::show(rest, currency)),
    };
    let sum = money::show(sum, currency);
    // A failed offline refund leaves `before` as it was, and may be signed anew.
    let attempt = if is_online { String::new() } else { format!("/{}", Clock::system_ms()) };
    let key = Some(format!("refund/{payment}/{before}/{}{attempt}", minor.unwrap_or(left)));
    let refund = NewRefund { key, payment: original.id, amount_minor: minor };
    let made: Response<PaymentResult> = client.post("/v1/wallet/refunds", &refund)?;
    let CoveredPayment { payment: Payment { id, state, .. }, cover, .. } = &made.payment.row;
    let shown = match state.as_str() {
        _ if made.resumed => format!("this repeats an earlier refund, which is paid once\n{id}\n"),
        _ if cover.needs_funds => format!(
            "refunding {sum}\n{id}\n{rest}Your bank pays it if your account has the money within \
             eight days.\n"
        ),
        "held" => format!(
            "refunded {sum}\n{id}\n{rest}It is on its way: `history` shows when it has arrived.\n"
        ),
        _ => format!("refunded {sum}\n{id}\n{rest}"),
    };
    let signed = Signed { id: id.clone(), state: Some(state.clone()) };
    Ok(if is_online { Report::answered(shown, &made) } else { Report::new(shown, json!(signed)) })
}

pub(super) fn close(client: &Client) -> Result<Report, Failure> {
    let signed: Response<Signed> = client.post("/v1/close", &Done {})?;
    let shown = format!(
        "your limit has ended: the bank returns the unspent funds. For a new limit, ask \
         its staff\n{}\n",
        signed.id
    );
    Ok(Report::answered(shown, &signed))
}

pub(super) fn balance(client: &Client) -> Result<Report, Failure> {
    let balance: Response<Balance> = client.get("/v1/balance")?;
    let Ok(currency) = currency_of(&balance) else {
        let shown = "your bank has not enrolled this device yet: give it the output of `hundi id`\n\
             If you used `hundi join`, check the log of `hundi run`.\n";
        return Ok(Report::answered(without_grants(&balance, shown), &balance));
    };
    let is_fresh = history::refresh(client);
    let wallet: WalletBalance = client.get("/v1/wallet/balance")?;
    let now = daemon_time(client);
    let row = |name: &str, minor: u64, note: &str| {
        format!("{name:<24}{:>16} {currency}{note}\n", money::show_number(minor, currency))
    };
    let mut shown = match wallet.last_known_minor {
        Some(minor) => row(if is_fresh { "you have" } else { "you have, last known" }, minor, ""),
        None => String::new(),
    };
    let coming =
        if wallet.coming_is_upper_bound { "coming to you, at most" } else { "coming to you" };
    shown += &row(coming, wallet.coming_minor, "");
    for SetAside { amount_minor, reason, until } in &wallet.set_aside {
        let name = match reason {
            SetAsideReason::StoppedDevice => "set aside, stopped phone",
            SetAsideReason::OtherDevice => "set aside, other phone",
            SetAsideReason::Hold => "set aside, held",
        };
        let left = until.map(|it| format!("  for up to {}", in_words(it.saturating_sub(now))));
        shown += &row(name, *amount_minor, &left.unwrap_or_default());
    }
    let owed = if wallet.owed_is_upper_bound { "you owe, at most" } else { "you owe" };
    shown.extend((wallet.owed_minor > 0).then(|| row(owed, wallet.owed_minor, "")));
    shown += "\nWithout a network:\n";
    shown += &row("can pay now", balance.can_pay_in_parts_minor.max(balance.can_pay_now_minor), "");
    shown += &row("left of your limit", balance.left_minor, "");
    shown += &row("sent, not settled", balance.promised_unsettled_minor, "");
    let news_at = wallet.last_known_at.filter(|_| !is_fresh);
    let news = news_at.map(|at| in_words(now.saturating_sub(at)));
    let news = news.map(|age| format!("Your bank's last news is from {age} ago.\n"));
    let shown = shown + &describe_expiry(client, &balance) + &news.unwrap_or_default();
    let (mut fields, figures) = (json!(balance), json!(wallet));
    let bounds = ["coming_is_upper_bound", "owed_is_upper_bound"];
    for name in
        ["can_pay_minor", "coming_minor", "set_aside", "owed_minor"].into_iter().chain(bounds)
    {
        fields[name] = figures[name].clone();
    }
    Ok(Report::new(shown, fields))
}

/// Returns the daemon's corrected time, in Unix seconds. Falls back to the system clock if the
/// daemon has stopped since, because the time only adorns an answer that it has already given.
pub(super) fn daemon_time(client: &Client) -> u64 {
    client.get::<DeviceTime>("/v1/time").map_or_else(|_| Clock::system_ms() / 1_000, |it| it.time)
}

/// Explains why a device has no grants. `newcomer` is the text for one that was never enrolled.
pub(super) fn without_grants(balance: &Balance, newcomer: &str) -> String {
    if balance.awaits_new_grants { format!("{AWAITS_NEW_GRANTS}\n") } else { newcomer.to_owned() }
}

fn own_currency(client: &Client) -> Result<Currency, Failure> {
    let balance: Balance = client.get("/v1/balance")?;
    if balance.awaits_new_grants {
        return Err(Failure::lacks(anyhow::anyhow!(AWAITS_NEW_GRANTS)));
    }
    currency_of(&balance).map_err(|_| {
        Failure::usage(anyhow::anyhow!(
            "your bank has not enrolled this device yet: name the currency, as in `request 12.50 INR`"
        ))
    })
}

pub(super) fn currency_of(balance: &Balance) -> Result<Currency, Failure> {
    let currency = balance.currency.as_deref().unwrap_or_default();
    money::parse_currency(currency).map_err(Failure::usage)
}

pub(super) fn parse(amount: &str, currency: Currency) -> Result<u64, Failure> {
    let parsed: Result<_, ParseMoneyError> = money::parse_amount(amount, currency);
    parsed.map(|amount| amount.minor()).map_err(Failure::usage)
}
