//! The `village` command, for customers who are rarely online. It assigns their village and its box
//! (a nearby computer that stores and forwards payments), and lets their phones pay offline more
//! often and for longer. The `villages` command shows where the courier must go.

use super::account_arg;
use super::covers::money;
use super::why::AuditReason;
use clap::Args;
use hundi_gateway_types::dto::accounts::Account;
use hundi_gateway_types::dto::villages::{
    SetVillage, Village, VillageStatus, VillageSummary, Villages,
};
use hundi_journal::renewal::{Courier, OfflineAllowance};
use hundi_node::client::{Client, Response};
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
    /// Days for which each phone's offline limit stays valid: 3 to 30. The default follows the
    /// courier: 30 with a weekly one.
    #[arg(long, value_name = "N")]
    days: Option<u8>,
    /// Days between the courier's trips, up to 14, or 0 if none is planned. An account that joins a village
    /// gets 7. Limits and cover survive one missed trip.
    #[arg(long, value_name = "N")]
    courier_days: Option<u8>,
    /// The courier brings the bank's answers back within a day, and not only at the next visit.
    #[arg(long, requires = "courier_days")]
    returns_next_day: bool,
    /// Take the accounts out of their village, and reset all these settings.
    #[arg(long, conflicts_with_all = ["name", "near", "payments", "days", "courier_days"])]
    leave: bool,
    #[command(flatten)]
    why: AuditReason,
}

pub(super) fn execute(client: &Client, args: &VillageArgs) -> Result<Report, Failure> {
    // Look up all accounts first, so that one invalid number leaves them all unchanged.
    let find = |account| client.get::<Account>(&format!("/v1/accounts/{account}"));
    let accounts = args.accounts.iter().map(find).collect::<Result<Vec<_>, _>>()?;
    let sets_terms = args.leave || args.payments.or(args.days).or(args.courier_days).is_some();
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
                (set.courier_days, set.returns_next_day) =
                    (args.courier_days, args.returns_next_day);
                set.days = args.days;
                // A new courier brings its own default days, and new days alone keep a courier
                // that staff have chosen.
                if args.courier_days.is_none() {
                    let is_default = (current.courier_days, current.returns_next_day)
                        == (Some(Courier::WEEKLY.every_days), false);
                    set.days = args.days.or(kept(current.days, ordinary.days));
                    set.courier_days = current.courier_days.filter(|_| !is_default);
                    set.returns_next_day = current.returns_next_day;
                }
            }
            settings = args.why.attach_to(client).post(&path, &set)?;
        }
        let Village { village, near, payments, days, courier_days, returns_next_day } =
            read(&settings)?;
        let village = village.map_or("no village".to_owned(), |it| format!("village {it}"));
        let near = near.map_or("no box".to_owned(), |name| format!("box {name}"));
        shown += &format!("{name}\n  {near}, {payments} payments, {days} days\n  {village}\n");
        let back = if returns_next_day { "within a day" } else { "at the next visit" };
        shown += &match courier_days {
            None => "  no courier is planned\n".to_owned(),
            Some(1) => "  courier every day\n".to_owned(),
            Some(every) => format!("  courier every {every} days, answers {back}\n"),
        };
        all.insert(account, settings);
    }
    if moves {
        shown += "Apps and laptops that have joined learn of this within six hours online.\n";
    }
    if sets_terms || moves || args.near.is_some() {
        shown += "Payments and days apply from each phone's next renewal: within about a day if it\n\
                  is online, and otherwise when a courier has brought it.\n";
    }
    Ok(Report::new(shown, json!({ "accounts": all })))
}

pub(super) fn list(client: &Client) -> Result<Report, Failure> {
    let all: Response<Villages> = client.get_all("/v1/villages?order=urgency", "villages")?;
    let moment = super::clock::local_time(client);
    let mut shown = String::from_iter(all.villages.iter().map(|it| format_village(it, &moment)));
    if all.villages.is_empty() {
        shown += "there is no village: start one with `village ACCOUNT --name NAME`\n";
    }
    Ok(Report::answered(shown, &all))
}

fn format_village(village: &VillageSummary, moment: &dyn Fn(u64) -> String) -> String {
    let status = match village.status {
        VillageStatus::Urgent => "SEND A COURIER NOW",
        VillageStatus::Due => "a courier is due",
        VillageStatus::Ok => "no courier is due",
    };
    let mut lines = vec![
        ("last contact", village.last_contact.map_or("never".to_owned(), moment)),
        ("phones", village.phones.to_string()),
    ];
    lines.extend(village.reserved.iter().map(|(code, minor)| ("reserved", money(*minor, code))));
    let deadlines = [
        ("limits until", village.limits_until),
        ("cover until", village.cover_until),
        ("claims until", village.claims_until),
    ];
    lines.extend(deadlines.into_iter().filter_map(|(what, at)| Some((what, moment(at?)))));
    lines.extend(village.boxes.iter().filter(|_| !village.is_box).map(|it| ("box", it.clone())));
    let lines = String::from_iter(lines.iter().map(|(what, it)| format!("  {what:<14}{it}\n")));
    format!("{}{}: {status}\n{lines}", if village.is_box { "box " } else { "" }, village.name)
}
