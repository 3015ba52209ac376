//! The `account` command: queries the bank's public listener, authenticating with the device key.

use anyhow::{Context, anyhow};
use hundi_api::Problem;
use hundi_api::app::WalletBalance;
use hundi_api::phone_wallet::{Account, Bank, Line};
use hundi_node::bank::{Membership, private_authorities, tls_provider};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::device;
use hundi_node::duration::in_words;
use hundi_node::home::Home;
use hundi_node::money::{parse_currency, show};
use hundi_node::origin::origin;
use hundi_node::pasted::pasted;
use hundi_service::enrolment::Enrolment;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::time::Duration;
use ureq::tls::{Certificate, RootCerts, TlsConfig};
use ureq::{Agent, Body};

/// Maximum number of transactions in the text output. The JSON output includes all.
const LINES_SHOWN_MAX: usize = 20;
/// Maximum length of a transaction's kind, in characters, so that a line fits in a terminal.
const KIND_MAX: usize = 34;
/// Maximum length, in characters, of any other text from the server that is printed.
pub(super) const TEXT_MAX: usize = 500;
/// Timeout for a request to the bank.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const PENDING: &str = "from other banks is pending and cannot be spent yet";

/// The response to `POST /v1/account`.
#[derive(Deserialize)]
struct AccountResponse {
    #[serde(flatten)]
    account: Account,
    interbank_pending_minor: Option<u64>,
    owed_minor: Option<u64>,
    late_owed_minor: Option<u64>,
    late_due_minor: Option<u64>,
}

/// Sends a signed query to the device's bank. Returns the response and the bank's Unix time.
pub(super) fn ask<T: DeserializeOwned>(
    home: &Home,
    origin: &str,
    route: &str,
    about: Option<String>,
) -> Result<(T, u64), Failure> {
    let (keys, network) = (device::keys(home)?, home.network()?.id());
    let (mut agent, url) = (build_agent(origin, RootCerts::WebPki), format!("{origin}/v1/bank"));
    let mut answered = agent.get(&url).call();
    // One `ureq` agent cannot trust both Mozilla's authorities and others.
    if answered.as_ref().is_err_and(|it| it.to_string().contains("invalid peer certificate")) {
        let own = private_authorities();
        if !own.is_empty() {
            let roots = own.iter().map(|it| Certificate::from_der(it).to_owned());
            agent = build_agent(origin, RootCerts::from(roots));
            answered = agent.get(&url).call();
        }
    }
    let bank_info: Bank = parse_response(origin, answered)?;
    if bank_info.bank != keys.author.bank.0 {
        let name = sanitise(&bank_info.name, TEXT_MAX);
        let other = format!("{name} at {origin} is not the bank of this device");
        return Err(Failure::usage(anyhow!(other)));
    }
    // Sign with the bank's time, because the local clock may be wrong.
    let at = bank_info.now_ms / 1_000;
    let question = Enrolment::new(origin.to_owned()).sign_query(network, &keys, at, about);
    let asked = agent.post(format!("{origin}{route}")).send_json(&question);
    Ok((parse_response(origin, asked)?, at))
}

pub(super) fn account(home: &Home, bank: Option<&str>) -> Result<Report, Failure> {
    let unknown =
        || Failure::usage(anyhow!("name your bank, as in `hundi account pay.example.org`"));
    let origin = match bank {
        Some(bank) => parse_bank_origin(bank)?,
        None => Membership::origin(home)?.ok_or_else(unknown)?,
    };
    let (response, at): (Response<AccountResponse>, _) = ask(home, &origin, "/v1/account", None)?;
    // Only a running daemon knows the payments that the bank has yet to hear of.
    let wallet = Client::find(home).ok().and_then(|it| it.get("/v1/wallet/balance").ok());
    let unheard = wallet.map_or(0, |it: WalletBalance| it.unreported_minor);
    let [reserved, lent] = reserved_and_lent(&response.account);
    let notes = [
        (lent.saturating_sub(reserved), "of your advance is spent: your sales repay it"),
        (
            response.owed_minor.or(response.late_owed_minor).unwrap_or(0).saturating_add(unheard),
            "is your debt: money that arrives pays it first",
        ),
        (response.late_due_minor.unwrap_or(0), "is owed to you, and has not arrived yet"),
        (response.interbank_pending_minor.unwrap_or(0), PENDING),
    ];
    let (mut account, sent) = (response.account.clone(), json!(response));
    for (at, line) in account.lines.iter_mut().enumerate() {
        if sent["lines"][at]["is_refund"] == true {
            "refund".clone_into(&mut line.what);
        } else if sent["lines"][at]["is_cash"] == true {
            "cash".clone_into(&mut line.what);
        }
    }
    Ok(Report::answered(render(&account, &notes, at)?, &response))
}

/// Extracts the bank's origin from pasted text: an origin, the URL of any of its pages, or a bare
/// host name.
pub(super) fn parse_bank_origin(text: &str) -> Result<String, Failure> {
    let text = pasted(text);
    let (scheme, rest) = text.split_once("://").unwrap_or(("https", text));
    let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
    origin(&format!("{scheme}://{host}")).ok_or_else(|| {
        Failure::usage(anyhow!(
            "{text:?} is not a valid address: use a URL such as https://pay.example.org"
        ))
    })
}

fn build_agent(origin: &str, roots: RootCerts) -> Agent {
    let tls = TlsConfig::builder().unversioned_rustls_crypto_provider(tls_provider());
    let config = Agent::config_builder()
        .tls_config(tls.root_certs(roots).build())
        .http_status_as_error(false);
    let config = config.timeout_global(Some(REQUEST_TIMEOUT));
    // Bypass proxies for a bank on localhost, which they cannot reach.
    let host = origin.split_once("://").map_or(origin, |(_, host)| host);
    let is_here = ["localhost", "127.", "[::1]"].iter().any(|it| host.starts_with(it));
    if is_here { config.proxy(None).build().into() } else { config.build().into() }
}

fn parse_response<T: DeserializeOwned>(
    origin: &str,
    answered: Result<ureq::http::Response<Body>, ureq::Error>,
) -> Result<T, Failure> {
    let silent = || format!("your bank does not answer at {origin}: is this its address?");
    let mut answered = answered.with_context(silent).map_err(Failure::lacks)?;
    if answered.status().is_success() {
        return answered.body_mut().read_json().with_context(silent).map_err(Failure::lacks);
    }
    let refused: Problem =
        answered.body_mut().read_json().with_context(silent).map_err(Failure::lacks)?;
    // Include the origin in the error: the signature covers it, so a wrong address causes a
    // rejection.
    Err(Failure::refused(anyhow!(
        "{} (requested from {origin})",
        sanitise(&refused.detail, TEXT_MAX)
    )))
}

/// Removes control characters and truncates untrusted text for terminal output. A mistyped address
/// may reach a hostile server.
pub(super) fn sanitise(text: &str, characters_max: usize) -> String {
    text.chars().filter(|it| !it.is_control()).take(characters_max).collect()
}

/// Adds up the devices' reserves, and what the bank has lent for them under advances.
fn reserved_and_lent(account: &Account) -> [u64; 2] {
    account.devices.iter().fold([0, 0], |[reserved, lent]: [u64; 2], it| {
        [reserved.saturating_add(it.reserved_minor), lent.saturating_add(it.advance_minor)]
    })
}

/// Formats the account as text, with a line for each non-zero amount in `notes`. `now` is the
/// bank's time, in Unix seconds.
fn render(account: &Account, notes: &[(u64, &str)], now: u64) -> Result<String, Failure> {
    let currency = parse_currency(&account.currency).map_err(Failure::lacks)?;
    let [reserved, lent] = reserved_and_lent(account);
    let reserved = reserved.saturating_sub(lent);
    let (name, balance) =
        (sanitise(&account.name, TEXT_MAX), show(account.balance_minor, currency));
    let mut shown = format!("{name} holds {balance}");
    if reserved > 0 {
        shown += &format!(", and {} is set aside for your devices", show(reserved, currency));
    }
    shown = paragraph("", &shown);
    for (minor, note) in notes.iter().filter(|(minor, _)| *minor > 0) {
        shown += &format!("{} {note}\n", show(*minor, currency));
    }
    for line in account.lines.iter().take(LINES_SHOWN_MAX) {
        let Line { at, what, change_minor, counterparty, name, .. } = line;
        let sign = if *change_minor < 0 { '-' } else { '+' };
        let sum = format!("{sign}{}", show(change_minor.unsigned_abs(), currency));
        let who = name.as_deref().or(counterparty.as_deref()).unwrap_or_default();
        let what = match what.as_str() {
            "counter" if who.is_empty() => "cash",
            "counter" => "online",
            other => other,
        };
        let (what, who) = (sanitise(what, KIND_MAX), sanitise(who, TEXT_MAX));
        let ago = in_words(now.saturating_sub(*at));
        shown += &paragraph(&format!("{sum:>16}  {what:<8} {ago} ago  "), &who);
    }
    if let Some(more @ 1..) = account.lines.len().checked_sub(LINES_SHOWN_MAX) {
        shown += &format!("and {more} earlier transactions: see your statement\n");
    }
    Ok(shown)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::{Account, Line, PENDING, parse_bank_origin, render};

    #[test]
    fn account_output_is_sanitised_and_wraps_names() {
        let line = Line {
            at: 0,
            what: "counter".to_owned(),
            change_minor: -1_250,
            counterparty: None,
            name: Some(format!("\u{1b}[2J{}Patil", "Asha ".repeat(12))),
            request: None,
        };
        let account = |lines| Account {
            off: Default::default(),
            near: None,
            pace: 1,
            asks_place: false,
            account: String::new(),
            name: "Asha\r\n".to_owned(),
            currency: "INR".to_owned(),
            balance_minor: u64::MAX,
            devices: Vec::new(),
            lines,
        };
        let cash = account(vec![Line { name: None, ..line.clone() }]);
        assert!(render(&cash, &[], 86_400).unwrap().ends_with("  cash     1 day ago\n"));
        let text = render(&account(vec![line; 23]), &[], 90_000).unwrap();
        assert!(!text.replace('\n', "").contains(char::is_control), "{text:?}");
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
        assert_eq!(text.matches("Patil\n").count(), 20, "{text}");
        assert!(text.ends_with("and 3 earlier transactions: see your statement\n"), "{text}");
        assert_eq!(render(&account(Vec::new()), &[(0, PENDING)], 0).unwrap().lines().count(), 1);
        let text = render(&account(Vec::new()), &[(500, PENDING)], 0).unwrap();
        assert!(text.contains("5.00 INR from other banks is pending"), "{text}");
        assert!(
            render(&Account { currency: "RUPEES".to_owned(), ..account(Vec::new()) }, &[], 0)
                .is_err()
        );
    }

    #[test]
    fn pasted_bank_address_normalises_to_origin() {
        for text in [
            "https://pay.example.org",
            " https://Pay.example.org/counter#/me\n",
            "pay.example.org",
            "https://pay.example.org:443/#HUNDI:1",
        ] {
            assert_eq!(
                parse_bank_origin(text).ok().as_deref(),
                Some("https://pay.example.org"),
                "{text:?}"
            );
        }
        assert_eq!(
            parse_bank_origin("http://127.0.0.1:8080/").ok().as_deref(),
            Some("http://127.0.0.1:8080")
        );
        for text in ["", "ftp://pay.example.org", "my bank"] {
            assert_eq!(parse_bank_origin(text).ok(), None, "{text:?}");
        }
    }
}
