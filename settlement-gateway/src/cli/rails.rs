//! Commands for external payments: `rail`, `external`, `rates` and `plugin`.

pub(super) mod books;
pub(super) mod check;
pub(super) mod tasks;

use super::rail_cases::{self, RailCaseCommand};
use super::why::{self, AuditReason};
use clap::{Subcommand, ValueEnum};
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_node::client::Client;
use hundi_node::command_line::{EXIT_REFUSED, Failure, Report, paragraph};
use hundi_node::money::{parse_currency, show};
use hundi_node::pasted;
use jiff::civil::Date;
use serde_json::{Value, json};

#[derive(Debug, Subcommand)]
pub(crate) enum RailCommand {
    /// List the rails with their health, limits and fees.
    List,
    #[command(flatten)]
    Switch(Switch),
    /// Compare a day's payments with the rails' records.
    ///
    /// The gateway does this daily. Exits with status 1 if there are differences.
    Reconcile {
        /// Business day, such as 2026-12-27 or today [default: yesterday].
        #[arg(value_parser = parse_day)]
        day: Option<String>,
    },
    /// Check a connector or core against the protocol.
    ///
    /// Needs no running gateway, and with --rails-file no bank. Without --account it only reads.
    /// Exits with status 1 if a check fails.
    Check(check::CheckArgs),
    #[command(flatten)]
    Case(RailCaseCommand),
    #[command(flatten)]
    Books(books::BooksCommand),
}

#[derive(Debug, Subcommand)]
pub(crate) enum Switch {
    /// Switch it on. For a rail, this also ends an outage.
    On {
        /// Name, as `list` prints it.
        #[arg(value_parser = parse_name)]
        name: String,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Switch it off on all gateways.
    Off {
        /// Name, as `list` prints it.
        #[arg(value_parser = parse_name)]
        name: String,
        #[command(flatten)]
        why: AuditReason,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ExternalCommand {
    /// List the newest external payments.
    List {
        /// Only those that need a decision by staff.
        #[arg(long)]
        review: bool,
    },
    /// Ask the rail for a payment's status, and show it.
    Show {
        /// Payment ID.
        #[arg(value_parser = pasted::parse::<PaymentId>)]
        id: PaymentId,
    },
    /// Decide a payment under review.
    ///
    /// Confirm the outcome with the provider first: `failed` returns the money to the customer.
    Resolve {
        /// Payment ID.
        #[arg(value_parser = pasted::parse::<PaymentId>)]
        id: PaymentId,
        /// The outcome at the provider.
        outcome: Outcome,
        /// Reason to record in the audit log.
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Outcome {
    Succeeded,
    Failed,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RatesCommand {
    /// Show the rates, and the accounts from which the bank sells.
    List,
    /// Load the rates now.
    Refresh,
    /// Accept rates that are held because they are implausible or have moved far.
    ///
    /// Check them against a second source first: customers trade at them at once.
    Accept {
        /// Checksum of the held rates, as `list` prints it.
        checksum: String,
        /// Reason to record in the audit log.
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum PluginCommand {
    /// List the plugins in the order in which they run.
    List,
    #[command(flatten)]
    Switch(Switch),
    /// Show the latest runs.
    Log {
        /// Only those of this payment.
        #[arg(value_parser = pasted::parse::<PaymentId>)]
        payment: Option<PaymentId>,
    },
}

pub(super) fn parse_name(text: &str) -> Result<String, &'static str> {
    let is_name = !text.is_empty()
        && text.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
    is_name.then(|| text.to_ascii_lowercase()).ok_or("expected a name that `list` prints")
}

fn parse_day(text: &str) -> Result<String, &'static str> {
    let word = text.trim().to_ascii_lowercase();
    if matches!(word.as_str(), "today" | "yesterday") {
        return Ok(word);
    }
    let day = text.trim().parse::<Date>().ok();
    day.map(|it| it.to_string()).ok_or("expected a date such as 2026-12-27, today or yesterday")
}

impl Switch {
    fn post(&self, client: &Client, kind: &str) -> Result<Value, Failure> {
        let (name, why, state) = match self {
            Self::On { name, why } => (name, why, "on"),
            Self::Off { name, why } => (name, why, "off"),
        };
        Ok(why.attach_to(client).post(&format!("/v1/{kind}/{name}/{state}"), &json!({}))?)
    }
}

fn payment_type(payment: &Value) -> &str {
    match (text(&payment["type"]), payment["savings"] == true) {
        ("deposit", true) => "from savings",
        (_, true) => "to savings",
        (kind, false) => kind,
    }
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn words(value: &Value) -> String {
    text(value).replace('_', " ")
}

pub(super) fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn money(minor: &Value, currency: &Value) -> Option<String> {
    Some(show(minor.as_u64()?, parse_currency(text(currency)).ok()?))
}

pub(super) fn moment(at: &Value) -> String {
    show_moment(at.as_u64().unwrap_or_default())
}

fn percent(basis_points: &Value) -> String {
    let points = basis_points.as_u64().unwrap_or_default();
    format!("{} %", hundi_decimal::format(points, 2))
}

/// Formats `value` as a wrapped paragraph under `label`. Returns an empty string if it is absent or
/// empty.
pub(super) fn note(label: &str, value: &Value) -> String {
    if text(value).is_empty() { String::new() } else { paragraph(label, text(value)) }
}

pub(super) fn report(lines: String, if_empty: &str, json: Value) -> Report {
    Report::new(if lines.is_empty() { format!("{if_empty}\n") } else { lines }, json)
}

pub(super) fn rail(client: &Client, command: RailCommand) -> Result<Report, Failure> {
    let all = match command {
        RailCommand::List => client.get("/v1/rails")?,
        RailCommand::Switch(switch) => switch.post(client, "rails")?,
        RailCommand::Reconcile { day } => return reconcile(client, day),
        RailCommand::Check(args) => return check::execute(client.dir(), args),
        RailCommand::Case(command) => return rail_cases::execute(client, command),
        RailCommand::Books(command) => return books::run(client, command),
    };
    let mut lines = String::new();
    for rail in each(&all["rails"]) {
        lines += &format!(
            "{:<20} {:<12} {}\n",
            text(&rail["name"]),
            text(&rail["provider"]),
            text(&rail["status"])
        );
        lines += &note("  error  ", &rail["last_error"]);
        lines += &note("  to do  ", &tasks::remedy(rail).into());
        lines.extend(each(&rail["warnings"]).map(|it| note("  warning  ", it)));
        lines.extend(each(&rail["ignored_tariffs"]).map(|it| note("  ignored  ", it)));
        let (free, priced): (Vec<_>, Vec<_>) =
            each(&rail["tariffs"]).partition(|it| it["service"] == "transfer");
        let currencies = Vec::from_iter(free.iter().map(|it| text(&it["currency"])));
        lines += &note("  transfer    ", &currencies.join(" ").into());
        lines.extend(priced.into_iter().map(tariff));
    }
    lines += &note("SMS error  ", &all["sms_error"]);
    Ok(Report::new(lines, all))
}

fn tariff(it: &Value) -> String {
    let amount = |key: &str| money(&it[key], &it["currency"]);
    let parts = [
        Some(format!("fee {}", amount("fee_minor").unwrap_or_default())),
        (it["fee_basis_points"] != 0).then(|| format!("plus {}", percent(&it["fee_basis_points"]))),
        amount("fee_max_minor").map(|it| format!("capped at {it}")),
        it["wallet"].as_str().map(|it| format!("if scanned by {it}")),
        amount("min_minor").filter(|_| it["min_minor"] != 1).map(|it| format!("from {it}")),
        amount("max_minor").map(|it| format!("up to {it}")),
        (it["is_available"] == false).then(|| "unavailable now".to_owned()),
    ];
    let parts = Vec::from_iter(parts.into_iter().flatten());
    paragraph(&format!("  {:<12}", text(&it["service"])), &parts.join(", "))
}

fn reconcile(client: &Client, day: Option<String>) -> Result<Report, Failure> {
    let body = json!({ "day": day.filter(|it| it != "yesterday") });
    let all: Value = client.patient().post("/v1/rail-reconciliations", &body)?;
    let (mut lines, mut is_clean) = (String::new(), true);
    for it in each(&all["reconciliations"]) {
        let count = each(&it["differences"]).count();
        is_clean &= count == 0 && it["error"].is_null();
        lines += &format!(
            "{} {:<20} checked {}, differences {count}\n",
            text(&it["day"]),
            text(&it["rail"]),
            it["checked"]
        );
        lines += &note("  incomplete: ", &it["error"]);
        for it in each(&it["differences"]) {
            let side = |name: &str| {
                let amount = money(&it[&format!("{name}_minor")], &it[&format!("{name}_currency")]);
                format!("{name} {}", amount.as_deref().unwrap_or("none"))
            };
            lines += &format!(
                "  {}: {}, {}\n    {}\n",
                words(if it["case_type"].is_null() { &it["type"] } else { &it["case_type"] }),
                side("bank"),
                side("provider"),
                text(&it["reference"])
            );
            lines += &note("    incoming, for ", &it["payee"]);
            lines += &note("    case ", &it["case"]);
        }
    }
    let report = report(lines, "No rail is configured: set rails_file.", all);
    Ok(if is_clean { report } else { Report { exit: EXIT_REFUSED, ..report } })
}

pub(super) fn external(client: &Client, command: ExternalCommand) -> Result<Report, Failure> {
    let payment: Value = match command {
        ExternalCommand::List { review } => {
            let filter = if review { "&status=needs_review" } else { "" };
            let all: Value = client.get(&format!("/v1/external-payments?limit=100{filter}"))?;
            let line = |it: &Value| {
                let total = money(&it["total_minor"], &it["currency"]).unwrap_or_default();
                format!(
                    "{} {:<12} {total:>18}  {}\n",
                    text(&it["id"]),
                    payment_type(it),
                    words(&it["status"])
                )
            };
            return Ok(report(each(&all["payments"]).map(line).collect(), "There are none.", all));
        }
        ExternalCommand::Show { id } => {
            client.patient().post(&format!("/v1/external-payments/{id}/refresh"), &json!({}))?
        }
        ExternalCommand::Resolve { id, outcome, reason } => {
            let outcome =
                if matches!(outcome, Outcome::Succeeded) { "succeeded" } else { "failed" };
            let client = why::with_reason(&client.patient(), Some(&reason));
            client.post(
                &format!("/v1/external-payments/{id}/resolve"),
                &json!({ "outcome": outcome }),
            )?
        }
    };
    let amount = |key: &str| money(&payment[key], &payment["currency"]).unwrap_or_default();
    let cause =
        |why: &Value| why.as_str().map(|_| format!(" ({})", words(why))).unwrap_or_default();
    let converted = money(&payment["receive_minor"], &payment["receive_currency"]);
    let (from, to) = (text(&payment["currency"]), text(&payment["receive_currency"]));
    let converted = converted.zip(payment["rate"].as_str());
    let converted = converted.map(|(sum, rate)| format!("{sum} at 1 {from} = {rate} {to}"));
    let mut rows = vec![
        ("Payment", format!("{} ({})", text(&payment["id"]), payment_type(&payment))),
        ("Status", words(&payment["status"]) + &cause(&payment["reason"])),
        ("Created", moment(&payment["created_at"])),
        ("Account", text(&payment["account"]).to_owned()),
        ("Amount", format!("{}, fee {}", amount("amount_minor"), amount("fee_minor"))),
        ("Converted", converted.unwrap_or_default()),
        ("Party", format!("{} {}", text(&payment["to_name"]), text(&payment["to_detail"]))),
        ("Provider", text(&payment["provider_message"]).to_owned()),
    ];
    rows.extend(each(&payment["attempts"]).map(|it| {
        (
            "Rail",
            format!("{} {}{}", text(&it["rail"]), text(&it["reference"]), cause(&it["failure"])),
        )
    }));
    rows.extend(booked_rows(&payment));
    let lines = rows.iter().map(|(label, it)| note(&format!("{label:<11}"), &it.trim().into()));
    Ok(Report::new(lines.collect::<String>(), payment))
}

/// Lists a payment's charge, commission, later steps and debt, each with its label.
fn booked_rows(payment: &Value) -> Vec<(&'static str, String)> {
    let amount = |key: &str, currency: &str| {
        money(&payment[key], &payment[currency]).filter(|_| payment[key] != 0)
    };
    let mut rows = Vec::new();
    rows.extend(amount("charge_minor", "receive_currency").map(|it| ("Charge", it)));
    rows.extend(amount("commission_minor", "receive_currency").map(|it| ("Commission", it)));
    rows.extend(each(&payment["steps"]).map(|it| {
        let sum = books::signed(&it["amount_minor"], &payment["currency"]);
        ("Step", format!("{} {} {sum}", moment(&it["created_at"]), words(&it["type"])))
    }));
    let owed = amount("owed_minor", "currency");
    rows.extend(owed.map(|it| ("Owed", format!("{it} by the customer, debited as money arrives"))));
    rows
}

pub(super) fn rates(client: &Client, command: &RatesCommand) -> Result<Report, Failure> {
    let all: Value = match command {
        RatesCommand::List => client.get("/v1/rates")?,
        RatesCommand::Refresh => client.patient().post("/v1/rates/refresh", &json!({}))?,
        RatesCommand::Accept { checksum, reason } => {
            let all: Value = client.get("/v1/rates")?;
            let held = &all["held"];
            if held.is_null() || !text(&held["checksum"]).eq_ignore_ascii_case(checksum.trim()) {
                let detail = "no rates with this checksum are held: run `rates list` again";
                return Err(Failure::refused(anyhow::anyhow!(detail)));
            }
            let client = why::with_reason(&client.patient(), Some(reason.as_str()));
            client.post("/v1/rates/accept", &json!({ "rates": held["rates"] }))?
        }
    };
    let mut lines = note("PROBLEM  ", &all["error"]);
    lines.extend(each(&all["warnings"]).map(|it| note("WARNING  ", it)));
    if let Some(checksum) = all["held"]["checksum"].as_str() {
        lines += "\nHeld rates\n";
        lines.extend(each(&all["held"]["rates"]).map(|it| format!("  {}\n", text(it))));
        lines += &format!("If they are right: rates accept {checksum} --reason TEXT\n");
    }
    if !all["published"].is_null() {
        lines += &format!(
            "Published {}, usable until {}\n",
            moment(&all["published"]),
            moment(&all["stale_at"])
        );
        lines += &format!("Mark-up {}\n", percent(&all["markup_basis_points"]));
    }
    let accounts = Vec::from_iter(each(&all["accounts"]));
    if let Some(base) = accounts.iter().find(|it| it["currency"] == "USD").or(accounts.first()) {
        let base = text(&base["currency"]);
        lines += &format!("\n{:<23} {:>22}  Exchange account\n", "Mid rate", "Can sell");
        for it in &accounts {
            let rate = each(&all["rates"])
                .find(|rate| rate["from"] == base && rate["to"] == it["currency"]);
            let rate = rate.map_or("", |it| text(&it["mid_text"]));
            let balance = money(&it["balance_minor"], &it["currency"]).unwrap_or_default();
            lines += &format!("{rate:<23} {balance:>22}  {}\n", text(&it["account"]));
        }
    }
    Ok(report(lines, "Exchange is not configured: add [exchange] to the rails file.", all))
}

pub(super) fn plugin(client: &Client, command: PluginCommand) -> Result<Report, Failure> {
    let all = match command {
        PluginCommand::List => client.get("/v1/plugins")?,
        PluginCommand::Switch(switch) => switch.post(client, "plugins")?,
        PluginCommand::Log { payment } => return log(client, payment),
    };
    let line = |it: &Value| {
        let kind = match it["timeout_ms"].as_u64() {
            Some(ms) => format!("HTTP, {ms} ms, on failure {}", text(&it["on_failure"])),
            None => "built in".to_owned(),
        };
        format!(
            "{:<20} {:<4} {kind}\n",
            text(&it["name"]),
            if it["is_enabled"] == true { "on" } else { "off" }
        )
    };
    Ok(Report::new(each(&all["plugins"]).map(line).collect::<String>(), all))
}

fn log(client: &Client, payment: Option<PaymentId>) -> Result<Report, Failure> {
    let filter = payment.map(|id| format!("?payment={id}")).unwrap_or_default();
    let all: Value = client.get(&format!("/v1/plugin-runs{filter}"))?;
    let (mut lines, mut last) = (String::new(), "");
    for run in each(&all["runs"]) {
        if std::mem::replace(&mut last, text(&run["payment"])) != last {
            lines += &format!("{last}  {}\n", moment(&run["at"]));
        }
        let micros = run["duration_micros"].as_u64().unwrap_or_default();
        let time = format!("{}.{} ms", micros / 1_000, micros % 1_000 / 100);
        let label = format!("  {:<14} {time:>9}  ", text(&run["plugin"]));
        lines += &paragraph(
            &label,
            format!("{}: {}", text(&run["result"]), text(&run["detail"])).trim_end_matches(": "),
        );
    }
    Ok(report(lines, "No plugin has run.", all))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chargeback_shows_step_and_debt() {
        let rows = booked_rows(&json!({
            "currency": "NGN", "receive_currency": "NGN", "charge_minor": 140,
            "commission_minor": 0, "owed_minor": 300,
            "steps": [{ "type": "chargeback", "created_at": 0, "amount_minor": -500 }],
        }));
        assert_eq!(Vec::from_iter(rows.iter().map(|it| it.0)), ["Charge", "Step", "Owed"]);
        assert!(rows[1].1.contains("chargeback -5.00") && rows[2].1.contains("3.00"), "{rows:?}");
    }

    #[test]
    fn day_is_date_or_word() {
        assert_eq!(parse_day("Today").as_deref(), Ok("today"));
        assert_eq!(parse_day("2026-12-27").as_deref(), Ok("2026-12-27"));
        assert!(parse_day("27/12").is_err_and(|it| it.contains("such as 2026-12-27")));
    }
}
