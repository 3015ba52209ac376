//! The `village` command, for customers who are rarely online. It lets their phones pay offline
//! more often and for longer, and assigns a box: a nearby computer that stores and forwards
//! payments.

use super::account_arg;
use super::why::AuditReason;
use clap::Args;
use hundi_gateway::dto::accounts::Account;
use hundi_gateway::dto::villages::{SetVillage, Village};
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report};
use serde_json::{Map, json};

#[derive(Debug, Args)]
pub(crate) struct VillageArgs {
    /// Account numbers. Without other options, shows their offline payment settings.
    #[arg(required = true, value_name = "ACCOUNT", value_parser = account_arg::parse)]
    accounts: Vec<String>,
    /// Name of the nearby computer that stores and forwards the phones' payments, as printed by
    /// `hundi box`.
    #[arg(long = "box", value_name = "NAME")]
    near: Option<String>,
    /// Offline payments that each phone can make before it must sync with the bank: 10 to 60.
    #[arg(long, value_name = "N")]
    payments: Option<u8>,
    /// Days for which each phone's offline limit stays valid: 3 to 10.
    #[arg(long, value_name = "N")]
    days: Option<u8>,
    /// Reset the accounts' `--box`, `--payments` and `--days` settings to the defaults.
    #[arg(long, conflicts_with_all = ["near", "payments", "days"])]
    leave: bool,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn execute(client: &Client, args: &VillageArgs) -> Result<Report, Failure> {
    // Look up all accounts first, so that one invalid number leaves them all unchanged.
    let find = |account| client.get::<Account>(&format!("/v1/accounts/{account}"));
    let accounts = args.accounts.iter().map(find).collect::<Result<Vec<_>, _>>()?;
    let changes = args.leave || args.near.is_some() || args.payments.or(args.days).is_some();
    let (mut shown, mut all) = (String::new(), Map::new());
    for Account { account, name, .. } in accounts {
        let path = format!("/v1/accounts/{account}/village");
        let mut village: Village = client.get(&path)?;
        if changes {
            let set = SetVillage {
                near: args.near.clone().or(village.near),
                payments: args.payments.or(Some(village.payments)),
                days: args.days.or(Some(village.days)),
            };
            let set = if args.leave { SetVillage::default() } else { set };
            village = args.why.attach_to(client).post(&path, &set)?;
        }
        let Village { near, payments, days } = &village;
        let near = near.as_ref().map_or("no box".to_owned(), |name| format!("box {name}"));
        shown += &format!("{name}\n  {near}, {payments} payments, {days} days\n");
        all.insert(account, json!(village));
    }
    if changes {
        shown += "Payments and days apply from each phone's next renewal, within about a day.\n";
    }
    Ok(Report::new(shown, json!({ "accounts": all })))
}
