//! Wallet commands: `request`, `pay`, `refund`, `close`, `balance` and `history`.

use super::limit::describe_expiry;
use hundi_api::Done;
use hundi_api::cover::{CoveredHistory, CoveredPayment};
use hundi_api::mesh::{DeviceTime, Status};
use hundi_api::wallet::{
    self, Balance, History, Link, NewPaymentRequest, Paid, Pay, Payment, Refund, Request, Signed,
};
use hundi_ledger::money::Currency;
use hundi_ledger::request::PaymentRequest;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{EXIT_REFUSED, Failure, Report, tell};
use hundi_node::daemon::Clock;
use hundi_node::duration;
use hundi_node::money::{self, ParseMoneyError};
use std::time::{Duration, Instant};

/// Default wait for the payee's receipt, when there is no `--wait` and no Bluetooth search.
const WAIT: Duration = Duration::from_secs(2);

/// Period in which an identical refund is treated as an accidental retry and rejected.
const DUPLICATE_REFUND_WINDOW: Duration = Duration::from_secs(600);

/// Prefix of a payment request's hint that the payee is reachable over Bluetooth.
const BLE_HINT: &str = "ble:";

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
    uri: &str,
    amount: Option<&str>,
    wait: Option<Duration>,
) -> Result<Report, Failure> {
    let (currency, nearby) = inspect_request(client, uri)?;
    let typed = amount.map(|amount| parse(amount, currency)).transpose()?;
    let pay = Pay { uri: uri.to_owned(), amount_minor: typed, ..Pay::default() };
    let paid: Paid = client.post("/v1/payments", &pay)?;
    let search = paid.search_s.map(Duration::from_secs);
    if search.is_some() {
        tell("looking for the payee by Bluetooth…");
    }
    let row = await_receipt(client, &paid.id, wait.or(search).unwrap_or(WAIT))?;
    let state = row.state.as_str();
    let sum = money::show(row.amount_minor, currency);
    let mut shown = format!("{sum}  {state}\n{}\n", row.id);
    let why = row.reason.as_deref();
    if is_open(state) {
        shown.push_str(&format!(
            "Not confirmed: {}. The payment remains valid, and other devices will relay it. To try again, \
             pay the same request: you never pay twice.\n",
            why.unwrap_or("the payee has not answered")
        ));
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

/// Returns a payment request's currency, and whether its payee is reachable over Bluetooth. Web
/// wallet links and other pasted forms are decoded by the daemon, because that requires the network
/// ID.
fn inspect_request(client: &Client, uri: &str) -> Result<(Currency, bool), Failure> {
    match PaymentRequest::parse(uri) {
        Ok(request) => {
            let nearby = request.hints.iter().any(|hint| hint.starts_with(BLE_HINT));
            Ok((request.currency, nearby))
        }
        Err(_) => {
            let asked: wallet::DecodedRequest =
                client.post("/v1/requests/read", &Link { uri: uri.to_owned() })?;
            Ok((money::parse_currency(&asked.currency).map_err(Failure::usage)?, false))
        }
    }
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
    let original: Payment = client.get(&format!("/v1/payments/{payment}"))?;
    let currency = money::parse_currency(&original.currency).map_err(Failure::usage)?;
    let minor = amount.map(|amount| parse(amount, currency)).transpose()?;
    let before = original.returned_minor;
    if before > 0 && !again {
        // A user who saw no response may repeat the command, so reject a recent identical refund.
        let history: History = client.get("/v1/history")?;
        let since = daemon_time(client).saturating_sub(DUPLICATE_REFUND_WINDOW.as_secs());
        let is_same = |it: &Payment| {
            (it.kind == "refund" && it.direction == "out" && it.time >= since)
                && it.counterparty == original.counterparty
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
    let refund = Refund {
        payment: payment.to_owned(),
        amount_minor: minor,
        returned_minor: before,
        ..Refund::default()
    };
    let signed: Response<Signed> = client.post("/v1/refunds", &refund)?;
    let left = original.amount_minor.saturating_sub(before);
    let sum = minor.unwrap_or(left);
    let rest = match left.saturating_sub(sum) {
        0 => String::new(),
        rest => format!("you can still refund {}\n", money::show(rest, currency)),
    };
    let sum = money::show(sum, currency);
    Ok(Report::answered(format!("refunded {sum}\n{}\n{rest}", signed.id), &signed))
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
        return Ok(Report::answered(shown, &balance));
    };
    let rows = [
        ("can pay now", balance.can_pay_in_parts_minor.max(balance.can_pay_now_minor)),
        ("left of your limit", balance.left_minor),
        ("sent, not settled", balance.promised_unsettled_minor),
        ("received, verified", balance.received_verified_minor),
        ("received, settled", balance.received_settled_minor),
    ];
    let contested = ("received, contested", received_contested(&client.get("/v1/history")?));
    let rows = rows.into_iter().chain(Some(contested).filter(|(_, minor)| *minor > 0));
    let shown = String::from_iter(rows.map(|(name, minor)| {
        format!("{name:<24}{:>16} {currency}\n", money::show_number(minor, currency))
    }));
    Ok(Report::answered(shown + &describe_expiry(client, &balance), &balance))
}

/// Returns the total of the incoming payments that are still owed, or under review.
fn received_contested(history: &History) -> u64 {
    let open = history.payments.iter().filter(|it| it.direction == "in" && it.state == "contested");
    open.map(|it| it.amount_minor).fold(0, u64::saturating_add)
}

pub(super) fn history(client: &Client) -> Result<Report, Failure> {
    let history: Response<CoveredHistory> = client.get("/v1/history")?;
    let mut shown = String::new();
    let now = daemon_time(client);
    let own = client.get::<Status>("/v1/status")?.author.unwrap_or_default();
    // Hide the entries that the device signs automatically to renew its offline limit.
    for covered in history.payments.iter().filter(|it| it.payment.asked_minor != Some(0)) {
        let row = &covered.payment;
        let currency = money::parse_currency(&row.currency).map_err(Failure::usage)?;
        let direction = if row.direction == "in" { "from" } else { "to" };
        let about = match &row.counterparty {
            Some(party) => format!("{:<7} {direction} {party:.20}…  {}", row.kind, row.memo),
            None if row.asked_minor.is_none() => row.kind.clone(),
            None => "limit request".to_owned(),
        };
        let (state, note) = describe_state(row, &own);
        let notes =
            note.map(str::to_owned).into_iter().chain(describe_cover(covered, currency, now));
        shown.push_str(&format!(
            "{:>14} {currency}  {state:<10}{} {about}\n  {}\n  {} ago{}\n",
            money::show_number(row.asked_minor.unwrap_or(row.amount_minor), currency),
            if row.unsure && !covered.cover.guaranteed { " (unsure)" } else { "" },
            row.id,
            duration::in_words(now.saturating_sub(row.time)),
            String::from_iter(notes.map(|why| format!("\n  {why}"))),
        ));
    }
    if shown.is_empty() {
        shown.push_str("no payments yet\n");
    }
    Ok(Report::answered(shown, &history))
}

/// Says whether the bank guarantees a sale, and what is missing from a payment in parts.
fn describe_cover(covered: &CoveredPayment, currency: Currency, now: u64) -> Vec<String> {
    let CoveredPayment { payment, cover, .. } = covered;
    let is_sale = payment.direction == "in" && payment.kind == "payment";
    let left = cover.present_by.and_then(|until| until.checked_sub(now));
    let guarantee = match (payment.state.as_str(), left) {
        ("settled", _) => (cover.claim_status.as_deref() == Some("paid"))
            .then(|| "paid by your bank's guarantee".to_owned()),
        ("received" | "contested" | "rejected", Some(left)) => Some(format!(
            "guaranteed by your bank, if this device reaches it within {}",
            duration::in_words(left)
        )),
        ("received", None) if is_sale => Some("not guaranteed until the bank has paid".to_owned()),
        _ => None,
    };
    let shortfall = cover.shortfall_minor.map(|minor| {
        let whole = money::show(payment.amount_minor.saturating_add(minor), currency);
        format!("{} of {whole} was not paid", money::show(minor, currency))
    });
    guarantee.into_iter().chain(shortfall).collect()
}

/// Returns the state to show for a payment of the device `own`, and any explanation.
fn describe_state<'a>(row: &'a Payment, own: &str) -> (&'a str, Option<&'a str>) {
    let is_other_bank = |party: &str| party.split('-').next() != own.split('-').next();
    let reason = row.reason.as_deref();
    match row.state.as_str() {
        // The bank has processed the limit request, but may not have granted it.
        "settled" if row.asked_minor.is_some() => ("processed", reason),
        // The bank returns the money once it has the refusal.
        "settled" if row.verdict.as_deref() == Some("RefusedDeclined") => ("refused", reason),
        "settled"
            if row.direction == "in" && row.counterparty.as_deref().is_some_and(is_other_bank) =>
        {
            ("settled", Some("from another bank: not spendable until `hundi account` lists it"))
        }
        state => (state, reason),
    }
}

/// Returns the daemon's corrected time, in Unix seconds. Falls back to the system clock, because a
/// daemon of an earlier release does not report its time.
pub(super) fn daemon_time(client: &Client) -> u64 {
    client.get::<DeviceTime>("/v1/time").map_or_else(|_| Clock::system_ms() / 1_000, |it| it.time)
}

fn own_currency(client: &Client) -> Result<Currency, Failure> {
    let balance: Balance = client.get("/v1/balance")?;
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

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::{Payment, describe_state};
    use serde_json::json;

    #[test]
    fn history_qualifies_declined_and_interbank_payments() {
        let row = json!({
            "id": "", "direction": "in", "kind": "payment", "state": "settled", "unsure": false,
            "carried_by": 0, "amount_minor": 1, "returned_minor": 0, "currency": "INR",
            "counterparty": "1-aa", "memo": "", "time": 0, "claim_until": 0, "sequence": 0,
        });
        let mut row: Payment = serde_json::from_value(row).unwrap();
        assert_eq!(describe_state(&row, "1-bb"), ("settled", None));
        assert!(describe_state(&row, "12-bb").1.unwrap().contains("not spendable"));
        row.verdict = Some("RefusedDeclined".to_owned());
        assert_eq!(describe_state(&row, "12-bb"), ("refused", None));
    }
}
