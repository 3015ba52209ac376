//! Parses and validates the TOML configuration of payment providers (the rails file). Errors never
//! quote a line, which may contain a secret.

mod general_ledger;
mod members;

use super::{
    BOOKS, CLEARING, Exchange, HttpPlugin, Plugin, Rail, Rails, RateSource, SAVINGS, Step,
    read_text,
};
use crate::config::webhooks::read_certificates;
use hundi_gateway_types::base::interbank;
use hundi_gateway_types::dto::rails::{Decision, Tariff};
use hundi_ledger::money::Currency;
use hundi_qr::Scheme;
use hundi_rails::{
    Adapter, Connector, Endpoint, Fineract, FineractSettings, Flutterwave, HttpClient,
    REFUND_SCHEME, Secret, SmsClient, SmsProvider, Vtpass,
};
use hundi_service::money::{parse_amount, parse_currency, show_number};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use toml::Value;
use ureq::http::Uri;

const CURRENCIES: [&str; 9] = ["MYR", "USD", "SGD", "EUR", "GBP", "THB", "IDR", "INR", "NGN"];
/// Maximum length of a rail or plugin name, in bytes. Names are stored in every payment's journal
/// record.
const NAME_BYTES_MAX: usize = 32;
const TIMEOUT_SECONDS: u64 = 20;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    wallet: Option<String>,
    receipt_email: Option<String>,
    review_after_minutes: Option<u64>,
    plugin_order: Option<Vec<String>>,
    #[serde(default)]
    rails: Vec<RailTable>,
    #[serde(default, alias = "member")]
    members: Vec<members::MemberTable>,
    exchange: Option<ExchangeTable>,
    sms: Option<SmsTable>,
    #[serde(default)]
    plugins: Vec<PluginTable>,
    #[serde(default)]
    general_ledger: general_ledger::LedgerTable,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RailTable {
    name: String,
    title: Option<String>,
    provider: String,
    url: Option<String>,
    ca_file: Option<PathBuf>,
    timeout_s: Option<u64>,
    api_key: Option<SecretSource>,
    public_key: Option<SecretSource>,
    secret_key: Option<SecretSource>,
    webhook_secret: Option<SecretSource>,
    merchant_id: Option<String>,
    acquirer: Option<String>,
    #[serde(default)]
    own_accounts: Vec<String>,
    low_balance: Option<Value>,
    from_savings_day_max: Option<Value>,
    tenant: Option<String>,
    username: Option<String>,
    password: Option<SecretSource>,
    office: Option<u64>,
    payment_type: Option<u64>,
    clearing_account: Option<String>,
    tariffs: Vec<TariffTable>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TariffTable {
    service: String,
    currency: String,
    wallet: Option<String>,
    min: Option<Value>,
    max: Option<Value>,
    fee: Option<Value>,
    fee_percent: Option<Value>,
    fee_max: Option<Value>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ExchangeTable {
    rates: SecretSource,
    ca_file: Option<PathBuf>,
    currencies: Option<Vec<String>>,
    markup_percent: Option<Value>,
    max_age_hours: Option<u64>,
    refresh_minutes: Option<u64>,
    quote_seconds: Option<u64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SmsTable {
    provider: String,
    url: Option<String>,
    account_sid: String,
    api_key: Option<SecretSource>,
    auth_token: SecretSource,
    from: String,
    #[serde(default)]
    dlt: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PluginTable {
    name: String,
    url: String,
    ca_file: Option<PathBuf>,
    api_key: Option<SecretSource>,
    on_failure: Decision,
    timeout_ms: Option<u64>,
    #[serde(default)]
    internal: bool,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = r#"expected a string, { env = "NAME" } or { file = "PATH" }"#)]
enum SecretSource {
    Text(String),
    Env { env: String },
    File { file: PathBuf },
}

impl SecretSource {
    fn read(&self, key: &str, dir: &Path) -> Result<String, String> {
        let text = match self {
            Self::Text(text) => text.clone(),
            Self::Env { env } => std::env::var(env)
                .map_err(|_| format!("{key}: set the environment variable {env}"))?,
            Self::File { file } => {
                let path = dir.join(file);
                if path.metadata().is_ok_and(|it| it.mode() & 0o007 != 0) {
                    let path = path.display();
                    return Err(format!(
                        "{key}: {path} is accessible to other users: run `chmod 600` on it"
                    ));
                }
                read_text(&path)
                    .map_err(|error| format!("{key}: cannot read {}: {error}", path.display()))?
            }
        };
        match text.trim() {
            "" => Err(format!("{key} is empty")),
            text if text.contains(char::is_control) => Err(format!("{key} must be one line")),
            text => Ok(text.to_owned()),
        }
    }
}

pub(super) fn parse(text: &str, dir: &Path) -> Result<Rails, String> {
    let file: File = toml::from_str(text).map_err(|error| {
        let before = &text.as_bytes()[..error.span().map_or(0, |it| it.start.min(text.len()))];
        format!("line {}: {}", before.split(|it| *it == b'\n').count(), error.message())
    })?;
    let review_after_seconds =
        60 * number("review_after_minutes", file.review_after_minutes, 60, 1..=10_080)?;
    if file.rails.iter().any(|it| it.timeout_s >= Some(review_after_seconds)) {
        return Err("timeout_s must be shorter than review_after_minutes".to_owned());
    }
    let within = |what: &str, name: &str, cause| format!("{what} {name:?}: {cause}");
    let rails =
        file.rails.iter().map(|it| rail(it, dir).map_err(|why| within("rail", &it.name, why)));
    let rails: Vec<Rail> = rails.collect::<Result<_, _>>()?;
    if rails.iter().filter(|it| it.is_core()).count() > 1 {
        return Err("only one rail can offer savings: remove the others' tariffs".to_owned());
    }
    let members = members::parse(&file.members, dir)?;
    let reserved = Vec::from_iter(members.iter().map(|it| interbank::rail(it.bank)));
    let reserved = reserved.iter().map(String::as_str).chain([BOOKS, CLEARING]);
    check_names("rail", rails.iter().map(|it| &*it.name).chain(reserved))?;
    let Rails { mut plugins, receipt_email, .. } = Rails::default();
    let receipt_email = file.receipt_email.map_or(receipt_email, |it| it.trim().to_owned());
    let has_domain = receipt_email.split_once('@').is_some_and(|(_, it)| it.contains('.'));
    if !has_domain || receipt_email.contains(char::is_whitespace) {
        return Err("receipt_email must be an address such as receipts@example.com".to_owned());
    }
    // Keep the built-in voucher plugin last, so that a voucher is redeemed only after every other
    // check has passed.
    let token = plugins.pop();
    for it in &file.plugins {
        plugins.push(plugin(it, dir).map_err(|why| within("plugin", &it.name, why))?);
    }
    plugins.extend(token);
    check_names("plugin", plugins.iter().map(|it| &*it.name))?;
    if let Some(order) = file.plugin_order {
        if order.len() != plugins.len() || plugins.iter().any(|it| !order.contains(&it.name)) {
            let names = Vec::from_iter(plugins.iter().map(|it| &*it.name)).join(", ");
            return Err(format!("plugin_order must name each of these once: {names}"));
        }
        plugins.sort_by_key(|it| order.iter().position(|name| *name == it.name));
    }
    let exchange = file.exchange.map(|it| exchange(it, dir)).transpose();
    let sms = file.sms.map(|it| sms(it, dir)).transpose();
    let core = file.rails.iter().zip(&rails).find(|(_, rail)| rail.is_core());
    let core = core.map(|(it, _)| (&*it.name, it.clearing_account.as_deref()));
    let general_ledger = general_ledger::parse(file.general_ledger, core)
        .map_err(|why| format!("[general_ledger]: {why}"))?;
    Ok(Rails {
        general_ledger,
        rails,
        members,
        wallet: file.wallet.map(|it| it.to_lowercase()),
        receipt_email,
        review_after_seconds,
        exchange: exchange.map_err(|why| format!("[exchange]: {why}"))?,
        sms: sms.map_err(|why| format!("[sms]: {why}"))?,
        plugins,
    })
}

fn check_names<'a>(what: &str, names: impl Iterator<Item = &'a str>) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    for name in names {
        let is_allowed = |it| matches!(it, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
        if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !name.bytes().all(is_allowed) {
            return Err(format!(
                "{what} {name:?}: use up to {NAME_BYTES_MAX} lower-case letters, digits and hyphens"
            ));
        }
        if !seen.insert(name) {
            return Err(format!("{what} {name:?}: this name is taken: choose another"));
        }
    }
    Ok(())
}

fn rail(table: &RailTable, dir: &Path) -> Result<Rail, String> {
    let secret = |key: &str, source: &Option<SecretSource>| {
        let source = source.as_ref().ok_or_else(|| format!("{key} is missing"))?;
        source.read(key, dir).map(Secret::new)
    };
    let timeout = number("timeout_s", table.timeout_s, TIMEOUT_SECONDS, 1..=600)?;
    let at = |default: Option<&str>| {
        let url = table.url.as_deref().or(default).ok_or("url is missing")?;
        let ca_file = table.ca_file.as_ref().map(|it| dir.join(it));
        endpoint(url.trim_end_matches('/'), Duration::from_secs(timeout), ca_file)
    };
    let api_key = || secret("api_key", &table.api_key);
    let secret_key = || secret("secret_key", &table.secret_key);
    let webhook = || secret("webhook_secret", &table.webhook_secret);
    let (provider, services, adapter): (_, &[&str], Arc<dyn Adapter>) = match &*table
        .provider
        .to_lowercase()
    {
        "flutterwave" => {
            let client = Flutterwave::new(at(Some(Flutterwave::URL))?, secret_key()?, webhook()?);
            let client = client.with_own_accounts(table.own_accounts.clone());
            ("flutterwave", &["deposit", "withdrawal"], Arc::new(client))
        }
        "vtpass" => {
            let (at, public) = (at(Some(Vtpass::URL))?, secret("public_key", &table.public_key)?);
            let client = Vtpass::new(at, api_key()?, public, secret_key()?, webhook()?);
            ("vtpass", &["airtime"], Arc::new(client))
        }
        "connector" => {
            let (at, api_key, webhook) = (at(None)?, api_key()?, webhook()?);
            if standardwebhooks::Webhook::new(webhook.expose()).is_err() {
                return Err("webhook_secret must be whsec_ followed by Base64".to_owned());
            }
            let client = Connector::new(at, api_key, webhook);
            ("connector", &["withdrawal", REFUND_SCHEME, SAVINGS], Arc::new(client))
        }
        "fineract" => {
            let missing = |key: &str| format!("{key} is missing");
            let mut settings = FineractSettings::new(
                table.username.clone().ok_or_else(|| missing("username"))?,
                secret("password", &table.password)?,
                table.payment_type.ok_or_else(|| missing("payment_type"))?,
                table.clearing_account.clone().ok_or_else(|| missing("clearing_account"))?,
            );
            settings.tenant = table.tenant.clone().unwrap_or(settings.tenant);
            settings.office = table.office.unwrap_or(settings.office);
            ("fineract", &[SAVINGS], Arc::new(Fineract::new(at(None)?, settings)))
        }
        _ => return Err("provider must be flutterwave, vtpass, connector or fineract".to_owned()),
    };
    if provider != "flutterwave" && !table.own_accounts.is_empty() {
        return Err("own_accounts applies only to flutterwave: remove it".to_owned());
    }
    let mut tariffs: Vec<Tariff> = Vec::new();
    let mut warnings = Vec::new();
    for (position, table) in (1..).zip(&table.tariffs) {
        let within = |why: String| format!("tariff {position:?}: {why}");
        let new = tariff(table).map_err(within)?;
        let has_schemes = provider == "connector";
        if !(services.contains(&&*new.service)
            || has_schemes && Scheme::from_id(&new.service).is_some())
        {
            let schemes = if has_schemes { ", or a QR scheme such as duitnow" } else { "" };
            return Err(within(format!("service must be {}{schemes}", services.join(" or "))));
        }
        if provider == "vtpass" && new.currency != "NGN" {
            return Err(within("VTpass sells only in NGN".to_owned()));
        }
        if new.fee_minor > 0 || new.fee_basis_points > 0 {
            match &*new.service {
                REFUND_SCHEME => Err("a refund has no fee: remove fee and fee_percent"),
                SAVINGS => Err("savings transfers have no fee: remove fee and fee_percent"),
                _ => Ok(()),
            }
            .map_err(|why| within(why.to_owned()))?;
        }
        // Not an error, because earlier releases accepted it.
        if new.fee_max_minor.is_some_and(|max| max < new.fee_minor) {
            let why = "fee is above fee_max, so customers always pay fee_max: correct one of them";
            warnings.push(within(why.to_owned()));
        }
        tariffs.push(new);
    }
    for (index, table) in table.tariffs.iter().enumerate() {
        tariffs[index].min_minor = band_start(&tariffs, index, table.min.is_some())
            .map_err(|why| format!("tariff {}: {why}", index + 1))?;
    }
    // Not an error, so that a file which an earlier release accepted still starts the gateway.
    let mut ignored_tariffs = Vec::new();
    tariffs.retain(|Tariff { service, currency, .. }| {
        let Err(why) = adapter.check_service(service, currency) else { return true };
        let note = format!("{service} in {currency} is not offered: {why}");
        if !ignored_tariffs.contains(&note) {
            ignored_tariffs.push(note);
        }
        false
    });
    let merchant_id = match table.merchant_id.as_deref().map(|it| it.split_once("{account}")) {
        None => None,
        Some(Some(("", ""))) if table.acquirer.is_none() => {
            return Err("merchant_id would match other banks' merchants: set acquirer".to_owned());
        }
        Some(Some((before, after))) => Some((before.to_owned(), after.to_owned())),
        Some(None) => return Err("merchant_id must contain {account}".to_owned()),
    };
    let mut low_balances = amounts(table.low_balance.as_ref(), &tariffs)
        .map_err(|why| format!("low_balance: {why}"))?;
    let pull_day_max = amounts(table.from_savings_day_max.as_ref(), &tariffs)
        .map_err(|why| format!("from_savings_day_max: {why}"))?;
    // The core needs no funds in advance.
    for tariff in tariffs.iter().filter(|it| it.service == SAVINGS) {
        low_balances.entry(tariff.currency.clone()).or_insert(0);
    }
    Ok(Rail {
        name: table.name.clone(),
        title: table.title.clone().unwrap_or_else(|| {
            if tariffs.iter().any(|it| it.service == SAVINGS) {
                "Savings".to_owned()
            } else {
                table.name.clone()
            }
        }),
        provider,
        adapter,
        tariffs,
        ignored_tariffs,
        warnings,
        low_balances,
        pull_day_max,
        merchant_id,
        acquirer: table.acquirer.clone(),
    })
}

/// Parses an amount for each of some currencies of a rail.
fn amounts(given: Option<&Value>, tariffs: &[Tariff]) -> Result<BTreeMap<String, u64>, String> {
    let Some(given) = given else { return Ok(BTreeMap::new()) };
    let table =
        given.as_table().ok_or("give an amount for each currency, such as { NGN = 500000 }")?;
    let mut all = BTreeMap::new();
    for (code, value) in table {
        let currency = parse_currency(code).map_err(|why| why.to_string())?;
        let amount = parse_amount(&decimal_text(value), currency).map_err(|why| why.to_string())?;
        let code = currency.code();
        if !tariffs.iter().any(|it| it.currency == code) {
            return Err(format!(
                "the rail offers nothing in {code}: remove {code}, or add a tariff in it"
            ));
        }
        all.insert(code, amount.minor());
    }
    Ok(all)
}

/// Returns the lowest amount of the tariff at `index`. Tariffs for one service, currency and wallet
/// are bands, each of which must begin where the one below it ends.
fn band_start(all: &[Tariff], index: usize, has_min: bool) -> Result<u64, String> {
    let (own, end) = (&all[index], |it: &Tariff| it.max_minor.unwrap_or(u64::MAX));
    let is_band = |it: &Tariff| {
        it.service == own.service && it.currency == own.currency && it.wallet == own.wallet
    };
    let lower = all
        .iter()
        .enumerate()
        .filter(|&(at, it)| at != index && is_band(it) && end(it) <= end(own));
    let Some((at, below)) = lower.max_by_key(|&(_, it)| end(it)) else { return Ok(own.min_minor) };
    let position = at + 1;
    if end(below) == end(own) {
        return Err(format!(
            "tariff {position} has the same service and currency: give each band its own max"
        ));
    }
    let start = end(below) + 1;
    if !has_min || own.min_minor == start {
        return Ok(start);
    }
    let fault = if own.min_minor < start { "overlaps" } else { "leaves a gap after" };
    let min = show_number(start, parse_currency(&own.currency).map_err(|it| it.to_string())?);
    Err(format!("it {fault} tariff {position}: omit min, or set it to {min}"))
}

fn tariff(table: &TariffTable) -> Result<Tariff, String> {
    let currency = parse_currency(&table.currency).map_err(|error| error.to_string())?;
    let amount = |key: &str, value: &Option<Value>| {
        let parsed = value.as_ref().map(|it| parse_amount(&decimal_text(it), currency));
        Ok::<_, String>(
            parsed.transpose().map_err(|why| format!("{key}: {why}"))?.map(|it| it.minor()),
        )
    };
    let (min_minor, max_minor) = (amount("min", &table.min)?, amount("max", &table.max)?);
    if max_minor.is_some_and(|max| max < min_minor.unwrap_or(1)) {
        return Err("max is below min".to_owned());
    }
    Ok(Tariff {
        service: table.service.to_lowercase(),
        currency: currency.code(),
        wallet: table.wallet.as_ref().map(|it| it.to_lowercase()),
        min_minor: min_minor.unwrap_or(1).max(1),
        max_minor,
        fee_minor: amount("fee", &table.fee)?.unwrap_or(0),
        fee_basis_points: basis_points("fee_percent", table.fee_percent.as_ref(), 0)?,
        fee_max_minor: amount("fee_max", &table.fee_max)?,
        is_available: true,
    })
}

fn exchange(table: ExchangeTable, dir: &Path) -> Result<Exchange, String> {
    let source = match &table.rates {
        SecretSource::File { file } => RateSource::File(dir.join(file)),
        other => match other.read("rates", dir)? {
            url if url.contains("://") => {
                let (timeout, ca_file) = (Duration::from_secs(TIMEOUT_SECONDS), table.ca_file);
                let at = endpoint(&url, timeout, ca_file.map(|it| dir.join(it)))?;
                // Bank Negara Malaysia's API requires its own media type.
                let is_bnm = url.contains("/public/exchange-rate");
                let media_type = if is_bnm { "application/vnd.BNM.API.v1+json" } else { "*/*" };
                RateSource::Url { client: HttpClient::new(at), media_type }
            }
            path => RateSource::File(dir.join(path)),
        },
    };
    let codes = table.currencies.unwrap_or_else(|| CURRENCIES.map(str::to_owned).into());
    let currencies = codes.iter().map(|it| parse_currency(it).map_err(|error| error.to_string()));
    let currencies: BTreeSet<Currency> = currencies.collect::<Result<_, _>>()?;
    if currencies.len() < 2 {
        return Err("currencies must name at least two".to_owned());
    }
    let refresh = if matches!(source, RateSource::File(_)) { 1 } else { 60 };
    Ok(Exchange {
        source,
        currencies: currencies.into_iter().collect(),
        markup_basis_points: basis_points("markup_percent", table.markup_percent.as_ref(), 250)?,
        max_age_seconds: 3_600 * number("max_age_hours", table.max_age_hours, 48, 1..=8_784)?,
        refresh_seconds: 60 * number("refresh_minutes", table.refresh_minutes, refresh, 1..=1_440)?,
        quote_seconds: number("quote_seconds", table.quote_seconds, 60, 5..=3_600)?,
    })
}

fn sms(table: SmsTable, dir: &Path) -> Result<Arc<SmsClient>, String> {
    let provider = match (table.provider.to_ascii_lowercase().as_str(), table.api_key) {
        ("twilio", None) => SmsProvider::Twilio,
        ("exotel", Some(key)) => {
            SmsProvider::Exotel { api_key: Secret::new(key.read("api_key", dir)?) }
        }
        _ => return Err("provider must be twilio, or exotel with an api_key".to_owned()),
    };
    // Operators drop a message without its template, so a partial list is an error.
    let is_id = |id: &String| !id.is_empty() && id.bytes().all(|it| it.is_ascii_digit());
    let names = SmsClient::DLT_IDS;
    let is_complete = table.dlt.len() == names.len()
        && names.iter().all(|name| table.dlt.get(*name).is_some_and(is_id));
    if !table.dlt.is_empty() && !is_complete {
        return Err(format!("dlt needs exactly these IDs, in digits: {}", names.join(", ")));
    }
    let url = table.url.as_deref().unwrap_or(provider.url()).trim_end_matches('/');
    let at = endpoint(url, Duration::from_secs(TIMEOUT_SECONDS), None)?;
    let token = Secret::new(table.auth_token.read("auth_token", dir)?);
    Ok(Arc::new(SmsClient::new((provider, at), (table.account_sid, token), table.from, table.dlt)))
}

fn plugin(table: &PluginTable, dir: &Path) -> Result<Plugin, String> {
    let timeout_ms = number("timeout_ms", table.timeout_ms, 200, 1..=600_000)?;
    let ca_file = table.ca_file.as_ref().map(|it| dir.join(it));
    let api_key = table.api_key.as_ref().map(|it| it.read("api_key", dir)).transpose()?;
    let step = Step::Http(HttpPlugin {
        client: HttpClient::new(endpoint(&table.url, Duration::from_millis(timeout_ms), ca_file)?),
        api_key: api_key.map(Secret::new),
        timeout_ms,
        on_failure: table.on_failure,
        screens_internal: table.internal,
    });
    Ok(Plugin { name: table.name.clone(), step })
}

/// Validates a provider's URL. TLS is required except on loopback, because responses cause money to
/// move.
fn endpoint(url: &str, timeout: Duration, ca_file: Option<PathBuf>) -> Result<Endpoint, String> {
    let uri: Uri = url.parse().unwrap_or_default();
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_loopback = host == "localhost" || host.parse().is_ok_and(|it: IpAddr| it.is_loopback());
    if !matches!((uri.scheme_str(), is_loopback), (Some("https"), _) | (Some("http"), true)) {
        return Err("the URL must begin with https://, or with http:// on loopback".to_owned());
    }
    let authorities = match ca_file {
        Some(path) => read_certificates(&path)
            .map_err(|error| format!("ca_file: cannot use {}: {error}", path.display()))?,
        None => Vec::new(),
    };
    let authorities = authorities.iter().map(|it| it.to_vec()).collect();
    Ok(Endpoint { url: url.to_owned(), timeout, authorities })
}

fn number(
    key: &str,
    given: Option<u64>,
    default: u64,
    range: RangeInclusive<u64>,
) -> Result<u64, String> {
    Some(given.unwrap_or(default))
        .filter(|it| range.contains(it))
        .ok_or_else(|| format!("{key} must be from {} to {}", range.start(), range.end()))
}

/// Converts a TOML value to decimal text. A float prints as the shortest decimal that parses to it,
/// which is the one that was typed.
fn decimal_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Integer(number) => number.to_string(),
        Value::Float(number) => number.to_string(),
        other => other.type_str().to_owned(),
    }
}

fn basis_points(key: &str, percent: Option<&Value>, default: u16) -> Result<u16, String> {
    let Some(text) = percent.map(decimal_text) else { return Ok(default) };
    let text = text.trim().trim_end_matches('%').trim_end();
    let points = hundi_decimal::parse(text.strip_prefix('+').unwrap_or(text), 2).ok();
    points
        .and_then(|it| u16::try_from(it).ok())
        .filter(|it| *it <= 5_000)
        .ok_or_else(|| format!("{key} must be from 0 to 50 with at most two decimals, such as 2.5"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const RAIL: &str = "[[rails]]\nname = 'a'\nprovider = 'connector'\nurl = 'https://a.invalid'\n\
        api_key = 'hunter2'\nwebhook_secret = 'aHVudGVyMg=='\n";

    fn with_tariff(fields: &str) -> String {
        format!("{RAIL}tariffs = [{{ service = 'upi', currency = 'inr', {fields} }}]")
    }

    fn with_bands(lower: &str, upper: &str) -> String {
        with_tariff(&format!("{upper} }}, {{ service = 'upi', currency = 'INR', {lower}"))
    }

    #[test]
    fn fees_parse_exactly_from_numbers_and_strings() {
        for fields in [
            "fee = 10.75, fee_percent = 1.4, fee_max = 2000",
            "fee = '10.75', fee_percent = '1.40 %', fee_max = '2,000'",
        ] {
            let rails = parse(&with_tariff(fields), Path::new("")).unwrap();
            let fees = [35, 36, 100_000, 1 << 47].map(|it| rails.rails[0].tariffs[0].fee(it));
            assert_eq!(fees, [1_075, 1_076, 2_475, 200_000]);
            assert!(!format!("{rails:?}").contains("hunter2"));
        }
    }

    #[test]
    fn fee_above_cap_loads_with_warning() {
        let warnings = |fields: &str| {
            parse(&with_tariff(fields), Path::new("")).unwrap().rails[0].warnings.concat()
        };
        assert!(warnings("fee = 50, fee_max = 20").starts_with("tariff 1: fee is above fee_max"));
        assert_eq!(warnings("fee = 20, fee_max = 20"), "");
    }

    #[test]
    fn errors_state_cause_without_leaking_secrets() {
        let valid = with_tariff("fee = 1");
        let sms =
            "[sms]\nprovider = 'twilio'\naccount_sid = 'a'\nauth_token = 'hunter2'\nfrom = 'B'";
        for (text, cause) in [
            (with_tariff("fee = 0.001"), "rail \"a\": tariff 1: fee: INR has 2 decimals"),
            (with_tariff("fee_percent = -1"), "fee_percent must be from 0 to 50"),
            (with_tariff("min = 5, max = 4"), "max is below min"),
            (with_bands("fee = 1", "fee = 2"), "tariff 1: tariff 2 has the same service"),
            (with_bands("max = 50", "min = 50"), "overlaps tariff 2: omit min, or set it to 50.01"),
            (with_bands("max = 50", "min = 51"), "tariff 1: it leaves a gap after tariff 2"),
            ("receipt_email = 'receipts'".to_owned(), "receipt_email must be an address"),
            (sms.replace("twilio", "exotel"), "exotel with an api_key"),
            (format!("{sms}\ndlt.entity = '1'"), "dlt needs exactly these IDs"),
            (with_tariff("fees = 1"), "line 7: unknown field `fees`"),
            (
                valid.replace("upi", "airtime"),
                "service must be withdrawal or refund or savings, or a QR",
            ),
            (with_tariff("fee = 1").replace("upi", "refund"), "a refund has no fee"),
            (valid.replace("https", "http"), "must begin with https://"),
            (valid.replace("'hunter2'", "hunter2"), "line 5"),
            (valid.replace("'hunter2'", "{ env = 'HUNDI_UNSET' }"), "variable HUNDI_UNSET"),
            (valid.replace("aHVudGVyMg==", "k1"), "whsec_ followed by Base64"),
            (valid.replace("'a'", "'books'"), "this name is taken"),
            (format!("{valid}\nmerchant_id = '{{account}}'"), "set acquirer"),
            (format!("{valid}\nown_accounts = ['1']"), "applies only to flutterwave"),
            (format!("{valid}\nlow_balance = 5"), "low_balance: give an amount for each currency"),
            (
                format!("{valid}\nlow_balance = {{ inr = 0.001 }}"),
                "low_balance: INR has 2 decimals",
            ),
            (
                format!("{valid}\nlow_balance = {{ usd = 5 }}"),
                "low_balance: the rail offers nothing in USD",
            ),
            ("plugin_order = ['risk']".to_owned(), "once: exchange, risk, token"),
            ("[[plugins]]\nname = 'a'\nurl = 'https://a.invalid'".to_owned(), "`on_failure`"),
        ] {
            let error = parse(&text, Path::new("")).unwrap_err();
            assert!(error.contains(cause) && !error.contains("hunter2"), "{error}");
        }
    }
}
