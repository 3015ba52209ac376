//! The `limit` command: shows the offline limit and its expiry, or requests a new limit.

use super::wallet::{currency_of, daemon_time, parse, without_grants};
use hundi_api::wallet::{Balance, History, Limit, Payment, Signed};
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{EXIT_REFUSED, Failure, Report};
use hundi_node::duration::in_words;
use hundi_node::money::show;
use std::time::{Duration, Instant};

/// How long to wait for the bank's decision. A reachable bank responds immediately.
const WAIT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) fn limit(client: &Client, amount: Option<&str>) -> Result<Report, Failure> {
    let balance: Response<Balance> = client.get("/v1/balance")?;
    let Ok(currency) = currency_of(&balance) else {
        let shown = "your bank has not enrolled this device yet: give it the output of `hundi id`.\n\
                     If you already have, try again in a few seconds\n";
        let shown = without_grants(&balance, shown);
        return Ok(Report { exit: EXIT_REFUSED, ..Report::answered(shown, &balance) });
    };
    let Some(amount) = amount else {
        let history: History = client.get("/v1/history")?;
        let last = history.payments.iter().find(|it| it.asked_minor.is_some());
        // Ignore an old rejection if the requested limit has since been granted.
        let last = last.filter(|it| it.asked_minor > Some(balance.granted_minor));
        let refused = last.and_then(|it| it.reason.as_ref()).filter(|_| !balance.ended);
        let refused = refused.map(|why| format!("your bank's last answer: {why}\n"));
        let shown = render(client, &balance, currency) + &refused.unwrap_or_default();
        return Ok(Report::answered(shown, &balance));
    };
    if balance.ended {
        return Ok(Report {
            exit: EXIT_REFUSED,
            ..Report::answered(describe_expiry(client, &balance), &balance)
        });
    }
    let limit_minor = parse(amount, currency)?;
    let asked: Signed = client.post("/v1/limit", &Limit { limit_minor })?;
    let until = Instant::now() + WAIT;
    loop {
        let request: Response<Payment> = client.get(&format!("/v1/payments/{}", asked.id))?;
        let balance: Response<Balance> = client.get("/v1/balance")?;
        let waits = request.state == "signed" || balance.asked_minor.is_some();
        if waits && Instant::now() < until {
            std::thread::sleep(POLL_INTERVAL);
            continue;
        }
        if let Some(reason) = &request.reason {
            let shown = format!("declined: {reason}\n{}", render(client, &balance, currency));
            return Ok(Report { exit: EXIT_REFUSED, ..Report::answered(shown, &request) });
        }
        let mut shown = render(client, &balance, currency);
        if limit_minor < balance.granted_minor {
            shown += "the lower limit applies from the next renewal. `hundi close` ends your limit now\n";
        }
        return Ok(Report::answered(shown, &balance));
    }
}

fn render(client: &Client, balance: &Balance, currency: Currency) -> String {
    let mut shown = if balance.granted_minor == 0 {
        "you cannot pay offline now\n".to_owned()
    } else {
        let one = show(balance.can_pay_in_parts_minor.max(balance.can_pay_now_minor), currency);
        let left = show(balance.left_minor, currency);
        format!("you can pay {left} in total, and up to {one} in one payment\n")
    };
    shown += &describe_expiry(client, balance);
    if let Some(asked) = balance.asked_minor {
        let asked = show(asked, currency);
        shown += &format!(
            "you asked for {asked}: your bank has not approved that much yet or has suspended limits, your \
             account holds less or is paused, or your guardian allows less. Run `hundi limit` with that amount to retry\n"
        );
    }
    shown
}

/// Describes when the offline limit expires, or what to do if there is none.
pub(super) fn describe_expiry(client: &Client, balance: &Balance) -> String {
    let status = client.get("/v1/status").ok();
    if let Some(why) = status.as_ref().and_then(super::resume::why_not_signing) {
        return why.to_owned();
    }
    match balance.expiry.map(|expiry| expiry.saturating_sub(daemon_time(client))) {
        None if balance.barred => {
            "this device is stopped: it was reported lost, or your bank has stopped it. Ask the \
             bank's staff\n"
                .to_owned()
        }
        Some(left) => format!("payees accept your payments for another {}\n", in_words(left)),
        None if balance.ended => {
            "you have ended your limit: ask your bank's staff to set it again\n".to_owned()
        }
        None if balance.receives_only => {
            "this device can only receive payments, because your bank has set no limit for it: \
             `hundi limit 1500` asks for one\n"
                .to_owned()
        }
        None => {
            "you get a new limit once your bank is in reach and your account has money\n".to_owned()
        }
    }
}
