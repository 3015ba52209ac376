//! The `village` command, for customers who are rarely online. It assigns their village and its box
//! (a nearby computer that stores and forwards payments), and lets their phones pay offline more
//! often and for longer.

use super::account_arg;
use super::why::AuditReason;
use clap::Args;
use hundi_gateway_types::dto::accounts::Account;
use hundi_gateway_types::dto::villages::{SetVillage, Village};
use hundi_journal::renewal::OfflineAllowance;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report};
use hundi_node::village::VillageName;
use serde::Deserialize;
use serde_json::{Map, Value, json};

#[derive(Debug, Args)]
pub(crate) struct VillageArgs {
    /// Account numbers. Without other options, shows their offline payment settings.
    #[arg(required = true, value_name = "ACCOUNT", value_parser = account_arg::parse)]
    accounts: Vec<String>,
    /// Name of the village. Its phones exchange records by radio only with each other.
    #[arg(long, value_name = "NAME")]
    name: Option<VillageName>,
    /// Name of the nearby computer that stores and forwards the phones' payments, as printed by
    /// `hundi box`.
    #[arg(long = "box", value_name = "NAME")]
    near: Option<String>,
    /// Offline payments that each phone can make before it must sync with the bank: 10 to 60. An
    /// account that joins a village gets 60.
    #[arg(long, value_name = "N")]
    payments: Option<u8>,
    /// Days for which each phone's offline limit stays valid: 3 to 30. An account that joins a
    /// village gets 10.
    #[arg(long, value_name = "N")]
    days: Option<u8>,
    /// Take the accounts out of their village, and reset `--box`, `--payments` and `--days`.
    #[arg(long, conflicts_with_all = ["name", "near", "payments", "days"])]
    leave: bool,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn execute(client: &Client, args: &VillageArgs) -> Result<Report, Failure> {
    // Look up all accounts first, so that one invalid number leaves them all unchanged.
    let find = |account| client.get::<Account>(&format!("/v1/accounts/{account}"));
    let accounts = args.accounts.iter().map(find).collect::<Result<Vec<_>, _>>()?;
    let sets_terms = args.leave || args.payments.or(args.days).is_some();
    let moves = args.leave || args.name.is_some();
    let (mut shown, mut all) = (String::new(), Map::new());
    for Account { account, name, .. } in accounts {
        let path = format!("/v1/accounts/{account}/village");
        let mut settings: Value = client.get(&path)?;
        let read = |settings: &Value| Village::deserialize(settings).map_err(Failure::lacks);
        if sets_terms || moves || args.near.is_some() {
            let (current, mut set) = (read(&settings)?, SetVillage::default());
            set.village = moves.then(|| args.name.iter().map(ToString::to_string).collect());
            if !args.leave {
                // Outside a village, the ordinary terms are left to the gateway, which replaces
                // them if the account joins one.
                let is_villager = current.near.is_some() || current.village.is_some();
                let kept = |value, ordinary| (is_villager || value != ordinary).then_some(value);
                let ordinary = OfflineAllowance::default();
                set.near = args.near.clone().or(current.near);
                set.payments = args.payments.or(kept(current.payments, ordinary.payments));
                set.days = args.days.or(kept(current.days, ordinary.days));
            }
            settings = args.why.attach_to(client).post(&path, &set)?;
        }
        let Village { village, near, payments, days } = read(&settings)?;
        let village = village.map_or("no village".to_owned(), |it| format!("village {it}"));
        let near = near.map_or("no box".to_owned(), |name| format!("box {name}"));
        shown += &format!("{name}\n  {near}, {payments} payments, {days} days\n  {village}\n");
        all.insert(account, settings);
    }
    if moves {
        shown += "Apps and laptops that have joined learn of this within six hours online.\n";
    }
    if sets_terms || moves || args.near.is_some() {
        shown += "Payments and days apply from each phone's next renewal, within about a day.\n";
    }
    Ok(Report::new(shown, json!({ "accounts": all })))
}
