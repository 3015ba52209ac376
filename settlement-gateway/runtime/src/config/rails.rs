//! Configuration from the rails file: external payment providers and their fees, currency exchange,
//! SMS, plugins (docs/operating/rails.md) and member banks. Without the file, the gateway calls no
//! other system.

mod file;

use hundi_gateway_types::base::chart;
use hundi_gateway_types::dto::rails::{Decision, Tariff};
use hundi_ledger::id::BankNumber;
use hundi_ledger::money::Currency;
use hundi_rails::{Adapter, HttpClient, REFUND_SCHEME, Secret, SmsClient};
use hundi_service::pasted;
use jiff::civil::{Date, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Name of the built-in payment rail for transfers inside the bank.
pub const BOOKS: &str = "books";
/// Name of the built-in payment rail for phones' payments to other banks of the network.
pub const CLEARING: &str = "clearing";
/// The service of the one rail that is the bank's core banking system.
pub const SAVINGS: &str = "savings";
/// The `provider` of a member bank's rail.
pub const MEMBER: &str = "member";
/// The `provider` of a shard's rail.
pub const SHARD: &str = "shard";

/// Validated configuration of payment providers (rails), currency exchange, SMS and plugins.
#[derive(Clone, Debug)]
pub struct Rails {
    /// The providers' rails. A running gateway adds one for each member.
    pub rails: Vec<Rail>,
    pub members: Vec<Member>,
    /// Name of the e-wallet that this bank's wallets act as when they scan third-party QR codes.
    pub wallet: Option<String>,
    /// The address for the receipt of a deposit whose customer gives none. `{account}` stands for
    /// the account number.
    pub receipt_email: String,
    /// Seconds after which an external payment without an outcome is queued for staff review.
    pub review_after_seconds: u64,
    pub exchange: Option<Exchange>,
    pub sms: Option<Arc<SmsClient>>,
    pub plugins: Vec<Plugin>,
    pub general_ledger: LedgerSettings,
}

/// How the daily entries reach the bank's general ledger.
#[derive(Clone, Debug, Default)]
pub struct LedgerSettings {
    /// Whether the core gets the entries. Otherwise they are only exported.
    pub post: bool,
    /// The first day with an entry. An opening entry covers the days before it.
    pub from: Option<Date>,
    /// Whether the bank's ledger has the opening balances already.
    pub skips_opening: bool,
    /// The bank's codes, by account name, kind or `other`.
    codes: BTreeMap<String, String>,
}

impl LedgerSettings {
    /// Returns the bank's code for an account of the trial balance, or its name if there are no codes.
    pub fn code<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        let kind = name.split_once(':').map_or(name, |(kind, _)| kind);
        // Earlier releases posted the provision as a loss.
        let former = if name == chart::PROVISION { chart::LOSSES } else { kind };
        let code = [name, kind, former, "other"].into_iter().find_map(|it| self.codes.get(it));
        code.map(String::as_str).or(self.codes.is_empty().then_some(name))
    }
}

#[derive(Clone, Debug)]
pub struct Rail {
    pub name: String,
    pub title: String,
    pub provider: &'static str,
    pub adapter: Arc<dyn Adapter>,
    pub tariffs: Vec<Tariff>,
    /// The tariffs of the rails file that the provider's client cannot serve, each with the cause.
    pub ignored_tariffs: Vec<String>,
    /// The settings that apply, but are probably mistakes.
    pub warnings: Vec<String>,
    /// The funds at the provider below which staff are alerted, in minor units by currency.
    pub low_balances: BTreeMap<String, u64>,
    /// The most that one account takes from its savings in a day, in minor units by currency.
    pub pull_day_max: BTreeMap<String, u64>,
    /// Prefix and suffix that turn an account number into a merchant ID on this payment rail.
    pub merchant_id: Option<(String, String)>,
    /// The bank's ID in the rail's QR schemes.
    pub acquirer: Option<String>,
}

/// Another bank of the network, or a shard of this one, with which the gateway clears automatically.
#[derive(Clone, Debug)]
pub struct Member {
    pub bank: BankNumber,
    pub title: Option<String>,
    pub client: HttpClient,
    pub is_shard: bool,
    pub caps: BTreeMap<Currency, u64>,
    /// The currencies in which customers can pay the member's customers online.
    pub currencies: BTreeSet<Currency>,
    /// The local times of the settlement windows. Without any, staff settle by hand.
    pub windows: BTreeSet<Time>,
}

impl Rail {
    fn is_core(&self) -> bool {
        self.tariffs.iter().any(|it| it.service == SAVINGS)
    }
}

impl Member {
    /// Returns the terms of a bank that is not in the rails file: no address, no cap and no windows.
    pub fn unlisted(bank: BankNumber) -> Self {
        let nowhere = hundi_rails::Endpoint {
            url: String::new(),
            timeout: Default::default(),
            authorities: Vec::new(),
        };
        let (title, is_shard, caps, currencies, windows) = Default::default();
        Self { bank, title, client: HttpClient::new(nowhere), is_shard, caps, currencies, windows }
    }

    /// Returns the most that payees may be credited before the member has paid, in minor units.
    /// `None` is unlimited.
    pub fn cap(&self, currency: Currency) -> Option<u64> {
        (!self.is_shard).then(|| self.caps.get(&currency).copied().unwrap_or(0))
    }
}

#[derive(Clone, Debug)]
pub struct Exchange {
    pub source: RateSource,
    pub currencies: Vec<Currency>,
    pub markup_basis_points: u16,
    /// Maximum age of the exchange rates, in seconds, not counting weekends.
    pub max_age_seconds: u64,
    pub refresh_seconds: u64,
    pub quote_seconds: u64,
}

#[derive(Clone, Debug)]
pub enum RateSource {
    File(PathBuf),
    Url { client: HttpClient, media_type: &'static str },
}

#[derive(Clone, Debug)]
pub struct Plugin {
    pub name: String,
    pub step: Step,
}

#[derive(Clone, Debug)]
pub enum Step {
    Exchange,
    Risk,
    Token,
    Http(HttpPlugin),
}

#[derive(Clone, Debug)]
pub struct HttpPlugin {
    pub client: HttpClient,
    pub api_key: Option<Secret>,
    pub timeout_ms: u64,
    pub on_failure: Decision,
    pub screens_internal: bool,
}

/// An error reading or validating the payment provider configuration (rails file).
#[derive(Debug, thiserror::Error)]
#[error("{path}: {cause}")]
pub struct RailsError {
    path: String,
    cause: String,
}

impl Default for Rails {
    fn default() -> Self {
        let builtin = [("exchange", Step::Exchange), ("risk", Step::Risk), ("token", Step::Token)];
        Self {
            rails: Vec::new(),
            members: Vec::new(),
            wallet: None,
            // Providers' validators accept this reserved domain, and it receives no mail.
            receipt_email: "{account}@example.com".to_owned(),
            review_after_seconds: 3_600,
            exchange: None,
            sms: None,
            plugins: builtin.map(|(name, step)| Plugin { name: name.to_owned(), step }).into(),
            general_ledger: LedgerSettings::default(),
        }
    }
}

impl Rails {
    /// Lists the rails of payment providers, without those of members.
    pub fn providers(&self) -> Vec<&Rail> {
        self.rails.iter().filter(|it| ![MEMBER, SHARD].contains(&it.provider)).collect()
    }

    /// Returns the rail of the bank's core banking system, if it has connected one.
    pub fn core(&self) -> Option<&Rail> {
        self.rails.iter().find(|it| it.is_core())
    }

    /// Returns whether any provider, currency exchange or HTTP plugin is configured, which requires
    /// background jobs.
    pub fn is_configured(&self) -> bool {
        let has_plugin = self.plugins.iter().any(|it| matches!(it.step, Step::Http(_)));
        !self.rails.is_empty() || self.exchange.is_some() || has_plugin
    }

    /// Returns a rail's tariff for refunding a collection: the band that holds the amount, or else the
    /// nearest.
    pub fn refund_tariff(&self, rail: &str, currency: &str, minor: u64) -> Option<&Tariff> {
        let all = self.rails.iter().find(|it| it.name == rail)?.tariffs.iter();
        let all = all.filter(|it| it.service == REFUND_SCHEME && it.currency == currency);
        all.min_by_key(|it| it.distance(minor))
    }

    /// Reads a rails file, and the secrets that it names. Its paths are relative to its directory.
    ///
    /// # Errors
    /// The file or a secret is unreadable, or a setting is invalid.
    pub fn read(path: &Path) -> Result<Self, RailsError> {
        read_text(path).and_then(|text| file::parse(&text, path.parent().unwrap_or(path))).map_err(
            |cause| {
                let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
                RailsError { path: path.display().to_string(), cause }
            },
        )
    }
}

fn read_text(path: &Path) -> Result<String, String> {
    let bytes = std::fs::read(path).map_err(|error| error.to_string())?;
    pasted::text_of(&bytes).ok_or_else(|| "unsupported encoding: save the file as UTF-8".to_owned())
}
