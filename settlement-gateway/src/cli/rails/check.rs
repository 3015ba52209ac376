//! The `rail check` command: tests a rail against docs/reference/connector.md, through the adapter
//! that the gateway uses.
//!
//! `reads` has the checks that change nothing, and `transfers` those that move money. `trial` keeps
//! track of that money.

mod reads;
mod transfers;
mod trial;

use super::parse_name;
use crate::cli::run::SettingsArgs;
use anyhow::anyhow;
use clap::Args;
use hundi_gateway_runtime::config::rails::{Rail, Rails, SAVINGS};
use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::base::house::rail_check_reference;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_node::client::Client;
use hundi_node::command_line::{EXIT_OK, EXIT_REFUSED, Failure, Report, paragraph};
use hundi_node::home::{Home, HomeError};
use hundi_node::money::plain_digit;
use hundi_rails::CoreBanking;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::Duration;

#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// The rail's name in the rails file.
    #[arg(value_parser = parse_name)]
    name: String,
    /// Rails file [default: the bank's setting rails_file].
    #[arg(long, value_name = "FILE")]
    rails_file: Option<PathBuf>,
    /// Also check transfers with this test savings account. THIS MOVES REAL MONEY.
    ///
    /// Takes one major unit, such as 1 INR, and pays it back. Then tries to take 100,000, so the
    /// account must hold at least 2 and less than 100,000. A gateway opens a case for each transfer
    /// that it later finds at the rail: close them.
    #[arg(long, value_name = "NUMBER", value_parser = parse_number)]
    account: Option<String>,
    /// How long a transfer may stay pending, as for an approval in the core.
    #[arg(long, value_name = "SECONDS", default_value_t = 30, requires = "account")]
    wait: u16,
    #[command(flatten)]
    settings: SettingsArgs,
}

fn parse_number(typed: &str) -> Result<String, &'static str> {
    let number = String::from_iter(typed.chars().filter(|it| !it.is_whitespace()).map(plain_digit));
    (!number.is_empty()).then_some(number).ok_or("expected the number on the passbook")
}

/// The rail under test.
struct Subject<'a> {
    rail: &'a Rail,
    /// The start of the run, in Unix seconds.
    now: u64,
    zone: Zone,
    /// Makes this run's references differ from every other's.
    salt: [u8; 16],
}

impl Subject<'_> {
    /// Returns the currencies in which the rail offers a service.
    fn currencies(&self, service: &str) -> Vec<&str> {
        let tariffs = self.rail.tariffs.iter().filter(|it| it.service == service);
        let mut all = Vec::from_iter(tariffs.map(|it| it.currency.as_str()));
        all.sort_unstable();
        all.dedup();
        all
    }

    fn core(&self) -> Option<&dyn CoreBanking> {
        self.rail.adapter.core_banking().filter(|_| !self.currencies(SAVINGS).is_empty())
    }

    /// Returns this run's reference for `purpose`, on the savings account with the ID `account`.
    fn reference(&self, purpose: &str, account: &str) -> String {
        let id = rail_check_reference(&[&self.salt[..], purpose.as_bytes()].concat());
        match self.core() {
            Some(core) => core.transfer_reference(&id, self.zone.day(self.now), account),
            None => self.rail.adapter.reference(&id, self.now),
        }
    }
}

/// A check's name, and the rule of the protocol that it holds the rail to.
type Rule = (&'static str, &'static str);

/// Why a check has not passed.
enum Miss {
    /// What came back.
    Failed(String),
    /// Why it was not made.
    Skipped(String),
}

impl Miss {
    fn skipped(why: &str) -> Self {
        Self::Skipped(why.to_owned())
    }
}

impl From<hundi_rails::CallError> for Miss {
    fn from(error: hundi_rails::CallError) -> Self {
        Self::Failed(error.to_string())
    }
}

/// A check's result. A pass may have a remark.
type Verdict = Result<String, Miss>;

fn require(holds: bool, otherwise: impl FnOnce() -> String) -> Result<(), Miss> {
    if holds { Ok(()) } else { Err(Miss::Failed(otherwise())) }
}

/// The results so far.
#[derive(Default)]
struct Checks {
    all: Vec<(Rule, Verdict)>,
    /// Why the remaining checks are skipped.
    stopped: Option<&'static str>,
}

impl Checks {
    /// Makes a check unless the run has stopped. Returns whether it has passed.
    fn run(&mut self, rule: Rule, check: impl FnOnce() -> Verdict) -> bool {
        let verdict = self.stopped.map_or_else(check, |why| Err(Miss::skipped(why)));
        let has_passed = verdict.is_ok();
        self.all.push((rule, verdict));
        has_passed
    }

    /// Skips the remaining checks.
    fn stop(&mut self, why: &'static str) {
        self.stopped.get_or_insert(why);
    }

    fn into_report(self, rail: &str, transfers: &[Value]) -> Report {
        let (mut shown, mut checks) = (String::new(), Vec::new());
        for ((name, rule), verdict) in &self.all {
            let (result, detail) = match verdict {
                Ok(remark) => ("ok", remark),
                Err(Miss::Skipped(why)) => ("skipped", why),
                Err(Miss::Failed(got)) => ("failed", got),
            };
            if result == "failed" {
                shown += &paragraph(&format!("{name:19}FAILED   "), rule);
                shown += &paragraph(&format!("{:19}got      ", ""), detail);
            } else if detail.is_empty() {
                shown += &format!("{name:19}{result}\n");
            } else {
                shown += &paragraph(&format!("{name:19}{result:9}"), detail);
            }
            checks.push(json!({ "name": name, "result": result, "rule": rule, "detail": detail }));
        }
        let [ok, failed, skipped] = ["ok", "failed", "skipped"]
            .map(|result| checks.iter().filter(|it| it["result"] == result).count());
        shown += &format!("\n{ok} ok, {failed} failed, {skipped} skipped\n");
        if transfers.iter().any(|it| it["status"] == "succeeded") {
            let cases = "A gateway on this rail opens a case for each test transfer when it \
                         reconciles today. Close them with `rail close-case`, and book nothing.";
            shown += &paragraph("", cases);
        }
        let json = json!({ "rail": rail, "passed": failed == 0, "checks": checks, "transfers": transfers });
        Report {
            exit: if failed == 0 { EXIT_OK } else { EXIT_REFUSED },
            ..Report::new(shown, json)
        }
    }
}

pub(in crate::cli) fn execute(dir: &Path, args: CheckArgs) -> Result<Report, Failure> {
    let (rails, zone, now) = load(dir, args.rails_file.as_deref(), args.settings)?;
    let Some(rail) = rails.rails.iter().find(|it| it.name == args.name) else {
        let names = Vec::from_iter(rails.rails.iter().map(|it| it.name.as_str())).join(", ");
        return Err(Failure::usage(match names.is_empty() {
            true => anyhow!("no rail is configured: set rails_file, or pass --rails-file"),
            false => anyhow!("the rails file has no rail {}: choose from {names}", args.name),
        }));
    };
    let mut salt = [0; 16];
    getrandom::fill(&mut salt).map_err(|it| Failure::lacks(anyhow!("no random numbers: {it}")))?;
    let (subject, mut checks) = (Subject { rail, now, zone, salt }, Checks::default());
    if args.account.is_some() && subject.core().is_none() {
        let name = &rail.name;
        let error = anyhow!("{name} has no tariff for savings: add one, or omit --account");
        return Err(Failure::usage(error));
    }
    reads::run(&subject, args.account.as_deref(), &mut checks);
    let wait = Duration::from_secs(args.wait.into());
    let transfers = match subject.core() {
        Some(core) => transfers::run((&subject, core), args.account.as_deref(), wait, &mut checks),
        None => Vec::new(),
    };
    Ok(checks.into_report(&rail.name, &transfers))
}

/// Returns the rails, the time zone of the business day and the time. A bank in `dir` lends its
/// settings, and a running one its clock, which a sandbox may have advanced.
fn load(
    dir: &Path,
    file: Option<&Path>,
    settings: SettingsArgs,
) -> Result<(Rails, Zone, u64), Failure> {
    let now = Clock::system().now();
    let home = match (Home::open(dir), file) {
        (Err(HomeError::NotInitialised(_)), Some(file)) => {
            return Ok((Rails::read(file).map_err(Failure::usage)?, Zone::default(), now));
        }
        (Err(HomeError::NotInitialised(_)), None) => {
            let error = anyhow!("there is no bank in {}: pass --rails-file", dir.display());
            return Err(Failure::usage(error));
        }
        (home, _) => home?,
    };
    let (settings, _) = settings.load_settings(&home, Vec::new())?;
    // Clients take the proxy when they are built.
    settings.install_proxy();
    let rails = file.map_or_else(|| settings.rails(), Rails::read).map_err(Failure::usage)?;
    let status = Client::find(&home).and_then(|it| it.get::<Value>("/v1/status"));
    let now = status.ok().and_then(|it| it["time"].as_u64()).unwrap_or(now);
    Ok((rails, settings.config(home).back_office.zone, now))
}
