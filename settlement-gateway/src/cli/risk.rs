//! Risk commands: scores, score-based offline limits and fraud rules.

mod limits;
mod models;
mod reviews;

use super::account_arg;
use super::why::AuditReason;
use anyhow::anyhow;
use clap::{Args, Subcommand};
use hundi_gateway_payments::dto::limits::{Limits, SetLimit};
use hundi_gateway_types::dto::grants::Device;
use hundi_gateway_types::dto::risk::{Policy, Risk, SetPlace, TrialCount};
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::money::{parse_currency, show};
use hundi_risk::flows::FlowKind;
use hundi_risk::rules::{Action, Kind, Rule};
use serde_json::{Map, Value, json};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(crate) enum RiskCommand {
    /// Show an account's risk score, factors and offline limit.
    Show {
        /// The account's ID or 12-digit number.
        #[arg(value_parser = account_arg::parse)]
        account: String,
    },
    /// Switch manual offline limits to score-based limits.
    ///
    /// Phones without a limit are left unchanged.
    Follow {
        /// Numbers of the accounts to switch.
        #[arg(required_unless_present = "all", value_name = "ACCOUNT", value_parser = account_arg::parse)]
        accounts: Vec<String>,
        /// Switch all accounts.
        #[arg(long, conflicts_with = "accounts")]
        all: bool,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Show the KYC, voucher, approval and risk limits of each currency.
    Limits {
        /// A currency code, such as IDR [default: all that the bank uses].
        #[arg(value_parser = parse_currency)]
        currency: Option<Currency>,
    },
    /// List fraud rules.
    Rules,
    /// Enable, disable or change a fraud rule.
    Rule {
        #[command(flatten)]
        rule: RuleArgs,
        /// Action for a matching online payment: hold, refuse or off.
        #[arg(value_parser = parse_action)]
        action: Action,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Backtest a rule on the last 30 days without enabling it.
    Try(RuleArgs),
    /// Set a shop's location for the payer-distance fraud rule and spending policies.
    Place {
        /// The shop's account.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// Latitude and longitude, as in 12.9716,77.5946; or `none`.
        #[arg(required = true, num_args = 1..=4, allow_hyphen_values = true)]
        place: Vec<String>,
    },
    /// Show or set a shop's merchant category, which spending policies check.
    Category {
        /// The shop's account.
        #[arg(value_parser = account_arg::parse)]
        account: String,
        /// A four-digit ISO 18245 code, a group such as `education`, or `none`.
        mcc: Option<String>,
    },
    /// List open reviews: held payments, disputes and flags.
    Reviews {
        /// List this account's reviews instead, including closed ones.
        #[arg(value_parser = account_arg::parse)]
        account: Option<String>,
    },
    /// Record a dispute against an account.
    ///
    /// It counts towards the risk score until it is cleared. With `--payment`, it is the other party's
    /// complaint, and confirming it refunds the payment.
    Dispute(reviews::OpenReviewArgs),
    /// Flag an account for suspected fraud.
    ///
    /// The flag counts towards the risk score until it is cleared.
    Flag(reviews::OpenReviewArgs),
    /// Release a held payment, or dismiss a dispute or flag.
    #[command(visible_alias = "release")]
    Clear(reviews::CloseArgs),
    /// Return a held payment, or uphold a dispute or flag.
    ///
    /// A dispute against a payee refunds what is left of its payment, once. An upheld dispute or flag
    /// counts towards the risk score for a year.
    #[command(visible_alias = "refuse")]
    Confirm(reviews::ConfirmArgs),
    /// Train a risk model and test it on the newest data.
    ///
    /// The model is saved but stays inactive until `risk use`.
    Train {
        /// CSV file of training data, as exported by `risk cases` [default: the bank's own
        /// history].
        file: Option<PathBuf>,
        /// Plot the evaluation to this SVG file [default: risk-model-NUMBER.svg].
        #[arg(long, value_name = "FILE")]
        plot: Option<PathBuf>,
        #[command(flatten)]
        encoding: super::sheet_file::EncodingArg,
    },
    /// Export the bank's history as CSV training data.
    Cases {
        /// Output file, which must not exist yet.
        file: PathBuf,
    },
    /// List risk models and show the active scorecard.
    Models,
    /// Preview a risk model's effect on offline limits.
    Compare {
        /// Model number; 0 is the default scorecard.
        model: u32,
    },
    /// Activate a risk model, or roll back to an earlier one.
    Use {
        /// Model number; 0 is the default scorecard.
        model: u32,
        #[command(flatten)]
        why: AuditReason,
    },
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct RuleArgs {
    /// Fraud rule: velocity, amount, hour, new_payee, contradicted (a recent double spend),
    /// distance, score, large (any payment over --above), fan_in, fan_out, pass_through or new_device.
    #[arg(value_parser = parse_rule)]
    rule: &'static str,
    /// Trigger threshold [default: the current value].
    ///
    /// The unit depends on the rule: payments per hour (velocity), multiple of the payer's 30-day
    /// mean payment (amount), starting hour of the day (hour), days since the payee was last paid
    /// (new_payee), days since a double spend (contradicted), kilometres from payer to shop
    /// (distance), the payer's risk score (score), payers (fan_in) or payments (fan_out) in a week,
    /// or hours (pass_through, new_device).
    #[arg(long, value_name = "NUMBER")]
    threshold: Option<f64>,
    /// Hour of the day at which the `hour` rule stops matching.
    #[arg(long, value_name = "HOUR")]
    until: Option<u8>,
    /// Exempt payments up to this amount per payee and day, in whole major units of any currency
    /// without a setting of its own.
    #[arg(long, value_name = "AMOUNT", value_parser = |text: &str| text.replace(',', "").parse::<u32>().map_err(|_| "expected a whole number such as 1000"))]
    above: Option<u32>,
}

impl RuleArgs {
    fn is_flow(&self) -> bool {
        FlowKind::ALL.iter().any(|it| it.name() == self.rule)
    }

    /// Returns the given fields of a request.
    fn fields(&self) -> Result<Map<String, Value>, Failure> {
        let (rule, threshold) = match (self.rule, self.threshold) {
            ("large", None) => (Rule::LARGE.rule.name(), Some(Rule::LARGE.threshold)),
            ("large", Some(_)) => {
                return Err(Failure::usage(anyhow!(
                    "large has no threshold: give the amount with --above"
                )));
            }
            other => other,
        };
        // Written without a decimal point if it is whole.
        let threshold = threshold.map(|it| {
            it.to_string()
                .parse()
                .map_err(|_| Failure::usage(anyhow!("the threshold must be a number")))
        });
        let all = [
            ("rule", json!(rule)),
            ("threshold", threshold.unwrap_or(Ok(Value::Null))?),
            ("until", json!(self.until)),
            ("above", json!(self.above)),
        ];
        Ok(all
            .into_iter()
            .filter(|it| !it.1.is_null())
            .map(|(name, it)| (name.to_owned(), it))
            .collect())
    }
}

fn parse_rule(text: &str) -> Result<&'static str, String> {
    let mut all = Vec::from(Kind::ALL.map(Kind::name));
    all.push(Rule::LARGE.name());
    all.extend(FlowKind::ALL.iter().map(|it| it.name()));
    let found = all.iter().find(|it| it.eq_ignore_ascii_case(&text.replace('-', "_")));
    found.copied().ok_or_else(|| format!("the rules are {}", all.join(", ")))
}

fn parse_action(text: &str) -> Result<Action, &'static str> {
    serde_json::from_value(json!(text.to_lowercase())).map_err(|_| "expected hold, refuse or off")
}

pub(super) fn execute(client: &Client, command: RiskCommand) -> Result<Report, Failure> {
    match command {
        RiskCommand::Show { account } => {
            render(&client.get(&format!("/v1/accounts/{account}/risk"))?)
        }
        RiskCommand::Follow { accounts, why, .. } => follow(&why.attach_to(client), &accounts),
        RiskCommand::Limits { currency } => limits::list(client, currency),
        RiskCommand::Rules => Ok(rules(&client.get("/v1/risk")?)),
        RiskCommand::Rule { rule: args, action, why } => {
            let mut body = args.fields()?;
            body.insert("action".to_owned(), json!(action));
            let path = if args.is_flow() { "/v1/risk/flow" } else { "/v1/risk/rule" };
            Ok(rules(&why.attach_to(client).post(path, &body)?))
        }
        RiskCommand::Try(rule) => backtest(client, &rule),
        RiskCommand::Place { account, place } => {
            let place = Some(place.join(" ")).filter(|it| it != "none");
            let risk: Response<Risk> =
                client.post(&format!("/v1/accounts/{account}/place"), &SetPlace { place })?;
            Ok(Report::answered(
                format!("place  {}\n", risk.place.as_deref().unwrap_or("none")),
                &risk,
            ))
        }
        RiskCommand::Category { account, mcc } => {
            let path = format!("/v1/accounts/{account}/category");
            let shop: Value = match mcc {
                Some(mcc) => {
                    client.post(&path, &json!({ "mcc": (mcc != "none").then_some(mcc) }))?
                }
                None => client.get(&path)?,
            };
            let [mcc, group] = ["mcc", "category"].map(|it| shop[it].as_str().unwrap_or("none"));
            Ok(Report::answered(format!("code   {mcc}\ngroup  {group}\n"), &shop))
        }
        RiskCommand::Reviews { account } => reviews::list(client, account),
        RiskCommand::Dispute(args) => reviews::open_review(client, "dispute", args),
        RiskCommand::Flag(args) => reviews::open_review(client, "flag", args),
        RiskCommand::Clear(args) => reviews::clear(client, &args),
        RiskCommand::Confirm(args) => reviews::confirm(client, &args),
        RiskCommand::Train { file, plot, encoding } => {
            models::train(client, file.as_deref(), encoding, plot)
        }
        RiskCommand::Cases { file } => models::cases(client, &file),
        RiskCommand::Models => Ok(models::list(&client.get("/v1/risk")?)),
        RiskCommand::Compare { model } => models::compare(client, model),
        RiskCommand::Use { model, why } => models::switch(&why.attach_to(client), model),
    }
}

fn render(risk: &Response<Risk>) -> Result<Report, Failure> {
    let currency = parse_currency(&risk.why.currency).map_err(Failure::lacks)?;
    let mut shown = format!("score   {}, by {}\n", risk.score, models::name(risk.model));
    shown += &format!("limit   {}\n", show(risk.why.limit_minor, currency));
    shown += &paragraph("summary ", &risk.says);
    let base = (risk.base != 0).then_some((risk.base, "baseline"));
    let points = base.into_iter().chain(risk.inputs.iter().map(|it| (it.points, &*it.reason.text)));
    for (place, (points, text)) in points.enumerate() {
        shown += &format!("{:8}{points:+4}  {text}\n", if place == 0 { "points" } else { "" });
    }
    for device in &risk.devices {
        let by = if device.by_score {
            "follows the score"
        } else {
            "set manually: `risk follow ACCOUNT` switches to the score"
        };
        shown += &format!(
            "phone   {}\n        {}, {by}\n",
            device.author,
            show(device.limit_minor, currency)
        );
    }
    if risk.devices.is_empty() {
        shown += "phone   none has an offline limit: set one with `limit AUTHOR score`\n";
    }
    shown += &risk.place.as_ref().map(|place| format!("place   {place}\n")).unwrap_or_default();
    Ok(Report::answered(shown, risk))
}

/// Switches manual limits to score-based limits. An empty `accounts` selects all accounts.
fn follow(client: &Client, accounts: &[String]) -> Result<Report, Failure> {
    let accounts: Vec<String> = accounts
        .iter()
        .map(|it| Ok(super::accounts::get(client, it)?.account))
        .collect::<Result<_, Failure>>()?;
    let mut limits = client.get::<Limits>("/v1/limits")?.limits;
    limits.retain(|it| !it.frozen && (it.limit.by_score || it.limit.limit_minor > 0));
    if let Some(none) =
        accounts.iter().find(|account| limits.iter().all(|it| it.account != **account))
    {
        return Err(Failure::refused(anyhow!(
            "{none} has no phone with a limit: set one with `limit AUTHOR score`"
        )));
    }
    let (mut shown, mut changed) = (String::new(), Vec::new());
    for was in limits
        .into_iter()
        .filter(|it| !it.limit.by_score && (accounts.is_empty() || accounts.contains(&it.account)))
    {
        let body = SetLimit {
            author: was.author,
            limit_minor: None,
            by_score: true,
            keep_wish: true,
            account: None,
            sealing_key: None,
            show_name: None,
        };
        let device: Device = client.post("/v1/limits", &body)?;
        let currency = parse_currency(&was.currency).map_err(Failure::lacks)?;
        let [before, now] = [Some(&was.limit), device.standing.as_ref().map(|it| &it.limit)]
            .map(|it| show(it.map_or(0, |it| it.limit_minor), currency));
        shown += &format!("{}: {now}, was {before}\n", was.name.unwrap_or(was.account));
        changed.push(device);
    }
    shown += if changed.is_empty() {
        "No manual limits to switch.\n"
    } else {
        "These limits now follow the score. Reductions apply from each phone's next renewal.\n"
    };
    Ok(Report::new(shown, json!({ "devices": changed })))
}

fn rules(settings: &Response<Policy>) -> Report {
    let line = |name: &str, action: Action, text: &str| {
        paragraph(&format!("{name:14}{:8}", json!(action).as_str().unwrap_or_default()), text)
    };
    let of_payer = settings
        .rules
        .iter()
        .chain([&settings.large])
        .map(|it| line(it.rule.name(), it.rule.action, &it.text));
    let of_flows =
        settings.flow_rules.iter().map(|it| line(it.rule.rule.name(), it.rule.action, &it.text));
    Report::answered(String::from_iter(of_payer.chain(of_flows)), settings)
}

/// The backtest of either kind of rule.
#[derive(serde::Deserialize, serde::Serialize)]
struct Backtest {
    rule: Value,
    online: TrialCount,
    phones: Option<TrialCount>,
}

fn backtest(client: &Client, args: &RuleArgs) -> Result<Report, Failure> {
    let query = Vec::from_iter(
        args.fields()?.iter().map(|(name, it)| format!("{name}={it}").replace('"', "")),
    )
    .join("&");
    let route = if args.is_flow() { "flow-trial" } else { "trial" };
    let trial: Response<Backtest> = client.patient().get(&format!("/v1/risk/{route}?{query}"))?;
    let mut shown =
        paragraph(&format!("{}: ", args.rule), trial.rule["text"].as_str().unwrap_or_default());
    shown += "\nlast 30 days   payments  disputed   matched  of those disputed  accounts\n";
    for (name, counted) in [("online", Some(trial.online)), ("offline", trial.phones)] {
        let Some(TrialCount { payments, disputed, met, met_disputed, accounts }) = counted else {
            continue;
        };
        shown +=
            &format!("{name:13}{payments:10}{disputed:10}{met:10}{met_disputed:19}{accounts:10}\n");
    }
    shown += "\nMatching online payments would have been held or refused.\n";
    if trial.phones.is_some() {
        shown += "Matching offline payments would have settled and opened a review.\n";
    }
    Ok(Report::answered(shown, &trial))
}
