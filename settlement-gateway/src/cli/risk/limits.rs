//! The `risk limits` command, which prints the limits in force under the names of their settings.

use hundi_ledger::money::Currency;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::money::{parse_currency, show};
use serde_json::Value;

pub(super) fn list(client: &Client, currency: Option<Currency>) -> Result<Report, Failure> {
    let query = currency.map(|it| format!("?currency={it}")).unwrap_or_default();
    let answer: Value = client.get(&format!("/v1/risk/limits{query}"))?;
    let row = |name: &str, text: &str| paragraph(&format!("{name:22}"), text);
    let mut shown = row("limit_defaults", answer["defaults"].as_str().unwrap_or_default());
    for (code, limits) in answer["currencies"].as_object().into_iter().flatten() {
        let currency = parse_currency(code).map_err(Failure::lacks)?;
        let amount =
            |name: &str, minor: &Value| row(name, &show(minor.as_u64().unwrap_or(0), currency));
        shown += "\n";
        for (tier, minor) in limits["tier_max_minor"].as_array().into_iter().flatten().enumerate() {
            shown += &amount(&format!("tier{tier}_max"), minor);
        }
        for name in
            ["offline_payment_max", "offline_limit_max", "merchant_cover", "merchant_advance"]
        {
            let minor = &limits[format!("{name}_minor")];
            shown += &if minor.is_null() { row(name, "none") } else { amount(name, minor) };
        }
        for name in ["voucher_min", "voucher_max", "second_person_above", "teller_alone_up_to"] {
            shown += &amount(name, &limits[format!("{name}_minor")]);
        }
        shown += &row("limit_tiers", limits["limit_tiers"].as_str().unwrap_or_default());
        for (rule, minor) in limits["rules_above_minor"].as_object().into_iter().flatten() {
            if minor.as_u64() != Some(0) {
                shown += &amount(&format!("{rule}_above"), minor);
            }
        }
    }
    if let Some(warning) = answer["warning"].as_str() {
        shown += &format!("\n{}", paragraph("Warning: ", warning));
    }
    Ok(Report::answered(shown, &answer))
}
