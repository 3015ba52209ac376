//! The control subcommands: each sends its action to a running network and prints the result.

use super::action::Action;
use super::{conflict, invalid, registry};
use crate::town::report::Table;
use anyhow::{Context, Result, anyhow};
use clap::{ArgMatches, Args, FromArgMatches, Subcommand};
use hundi_kit::http::Http;
use hundi_node::duration::in_words;
use serde_json::Value;
use std::io::Write;
use std::path::PathBuf;

/// An action, with the options that all actions take.
#[derive(Debug)]
pub struct Control {
    action: Action,
    options: Options,
}

#[derive(Debug, Args)]
struct Options {
    /// The network's directory [default: the only network that is running].
    #[arg(long, value_name = "DIR", env = "HUNDI_TESTNET_DIR")]
    dir: Option<PathBuf>,
    /// Print exactly one JSON object on standard output.
    #[arg(long)]
    json: bool,
}

impl FromArgMatches for Control {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let action = Action::from_arg_matches(matches)?;
        let own = matches.subcommand().map_or(matches, |(_, own)| own);
        Ok(Self { action, options: Options::from_arg_matches(own)? })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

impl Subcommand for Control {
    fn augment_subcommands(command: clap::Command) -> clap::Command {
        let actions = Action::augment_subcommands(clap::Command::new(""));
        let actions = actions.get_subcommands().cloned();
        command.subcommands(actions.map(Options::augment_args))
    }

    fn augment_subcommands_for_update(command: clap::Command) -> clap::Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        Action::has_subcommand(name)
    }
}

impl Control {
    pub(super) fn run(self) -> Result<()> {
        let network = registry::find(self.options.dir.as_deref())?;
        let result = send(&network, &self.action)?;
        if matches!(self.action, Action::Down {}) {
            network.wait_for_exit()?;
        }
        let text = match self.options.json {
            true => result.to_string(),
            false => render(&network, &self.action, &result)?,
        };
        // A closed pipe, as with `head`, is not an error.
        drop(writeln!(std::io::stdout(), "{}", text.trim_end()));
        Ok(())
    }
}

fn send(network: &registry::Entry, action: &Action) -> Result<Value> {
    let action = serde_json::to_value(action)?;
    let (name, fields) = action.as_object().and_then(|it| it.iter().next()).context("no action")?;
    let client = Http::new(&network.url).with_token(&network.token).with_timeout(None);
    let response = client.send(&format!("/v1/{name}"), Some(fields));
    let (status, body) = response.context("the network does not answer")?;
    match status {
        200 => Ok(body),
        400 => Err(invalid(text(&body["detail"]))),
        409 => Err(conflict(text(&body["detail"]))),
        _ => Err(anyhow!("{}", text(&body["detail"]))),
    }
}

fn render(network: &registry::Entry, action: &Action, result: &Value) -> Result<String> {
    let payments = |payments| Ok(render_payments(payments, &send(network, &Action::Status {})?));
    Ok(match action {
        Action::Pay { .. } | Action::Refund { .. } => {
            let status = send(network, &Action::Status {})?;
            let shown = match result["to_name"].as_str() {
                Some(to) => {
                    let (amount, state) =
                        (amount(&result["amount_minor"], &status), text(&result["status"]));
                    format!("{amount} {} to {to}, online: {state}\n", text(&status["currency"]))
                }
                None => render_payments(std::slice::from_ref(result), &status),
            };
            format!("{shown}id {}", text(&result["id"]))
        }
        Action::Token { .. } => text(&result["token"]).to_owned(),
        Action::Payments {} | Action::Wait { .. } => return payments(list(&result["payments"])),
        Action::Transfers {} | Action::Settle { .. } => {
            render_transfers(list(&result["transfers"]), &send(network, &Action::Status {})?)
        }
        Action::Snapshot { .. } => format!("Saved snapshot {}.", text(&result["snapshot"])),
        Action::Revert { .. } => format!("Reverted to snapshot {}.", text(&result["snapshot"])),
        Action::Logs { .. } => String::from_iter(
            list(&result["logs"])
                .iter()
                .map(|log| format!("== {}\n{}\n", text(&log["name"]), join(&log["lines"], "\n"))),
        ),
        Action::Wallet { .. } => text(&result["url"]).to_owned(),
        Action::Invite { .. } => {
            let url = text(&result["url"]);
            let next =
                "Open it on the phone, then run `hundi-testnet confirm` with its six digits.";
            match result["chromium_flag"].as_str() {
                Some(flag) => format!(
                    "chromium --user-data-dir=wallet '{flag}' '{url}'\n\
                     Run that, then `hundi-testnet confirm` with the six digits that it shows."
                ),
                None => format!("{}\n{url}\n{next}", hundi_node::qr::for_terminal(url)?),
            }
        }
        Action::Confirm { .. } => format!("Enrolled {}.", text(&result["name"])),
        Action::Down {} => "The network has stopped.".to_owned(),
        _ => render_status(result),
    })
}

pub(super) fn render_status(status: &Value) -> String {
    let state = |node: &Value| {
        let state = match (&node["running"], &node["online"]) {
            (Value::Bool(false), _) => "stopped",
            (_, Value::Bool(true)) => "online",
            _ => "offline",
        };
        format!("{state}{}", if node["caught"] == true { ", caught" } else { "" })
    };
    let mut banks = Table::new("", &["bank", "state", "admin API", "public URL"]);
    for it in list(&status["banks"]) {
        banks = banks.row(&[
            &text(&it["name"]),
            &state(it),
            &text(&it["url"]),
            &text(&it["public_url"]),
        ]);
    }
    let balance = format!("balance {}", text(&status["currency"]));
    let mut devices = Table::new("", &["device", "state", "village", "bank", &balance, "can pay"]);
    for it in list(&status["phones"]).iter().chain(list(&status["boxes"])) {
        let [name, village, bank] = ["name", "village", "bank"].map(|key| text(&it[key]));
        let [balance, can_pay] =
            ["balance_minor", "can_pay_minor"].map(|key| amount(&it[key], status));
        devices = devices.row(&[&name, &state(it), &village, &bank, &balance, &can_pay]);
    }
    let mut output = format!("{banks}\n{devices}\n");
    for it in list(&status["phones"]).iter().filter(|it| it["pending_minor"].as_u64() > Some(0)) {
        let (name, pending) = (text(&it["name"]), amount(&it["pending_minor"], status));
        output += &format!("{name} has {pending} more pending, which cannot be spent yet.\n");
    }
    for it in list(&status["phones"]) {
        if let Some(skew) = it["skew_s"].as_i64().filter(|it| *it != 0) {
            let (by, way) =
                (in_words(skew.unsigned_abs()), if skew > 0 { "ahead" } else { "behind" });
            output += &format!("The clock of {} is {by} {way}.\n", text(&it["name"]));
        }
    }
    for group in list(&status["partition"]) {
        output += &format!("Cut off: {}\n", join(group, ", "));
    }
    if let Some(offset) = status["clock_offset_s"].as_u64().filter(|it| *it > 0) {
        output += &format!("The clocks are {} ahead.\n", in_words(offset));
    }
    output
}

fn render_payments(payments: &[Value], status: &Value) -> String {
    if payments.is_empty() {
        return "There are no payments.".to_owned();
    }
    let columns = ["from", "to", text(&status["currency"]), "state", "route to the bank"];
    let table = payments.iter().fold(Table::new("", &columns), |table, it| {
        let [from, to, state] = ["from", "to", "state"].map(|key| text(&it[key]));
        table.row(&[
            &from,
            &to,
            &amount(&it["amount_minor"], status),
            &state,
            &join(&it["route"], " → "),
        ])
    });
    table.to_string()
}

fn render_transfers(transfers: &[Value], status: &Value) -> String {
    if transfers.is_empty() {
        let why = match text(&status["clearing"]) {
            _ if list(&status["banks"]).len() < 2 => "The network has only one bank.",
            "members" => "`advance 1d` reaches the next settlement window.",
            "shards" => "Shards need none.",
            _ => "These banks clear by file.",
        };
        return format!("There are no open transfers. {why}");
    }
    let columns = ["id", "from", "to", text(&status["currency"]), "received", "status"];
    let table = transfers.iter().fold(Table::new("", &columns), |table, it| {
        let [id, from, to, state] = ["id", "from", "to", "status"].map(|key| text(&it[key]));
        let [due, received] =
            ["amount_minor", "received_minor"].map(|key| amount(&it[key], status));
        table.row(&[&id, &from, &to, &due, &received, &state])
    });
    table.to_string()
}

fn amount(minor: &Value, status: &Value) -> String {
    let decimals = status["decimals"].as_u64().and_then(|it| it.try_into().ok()).unwrap_or(0);
    minor.as_u64().map_or("-".to_owned(), |it| hundi_decimal::format(it, decimals))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or("-")
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn join(texts: &Value, separator: &str) -> String {
    Vec::from_iter(list(texts).iter().map(text)).join(separator)
}
