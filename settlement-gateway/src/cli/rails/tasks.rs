//! The TO DO lines of `status` about rails, providers' balances, rail cases and exchange rates.

use super::{each, text};
use hundi_node::client::Client;
use hundi_node::command_line::paragraph;
use serde_json::Value;

/// Returns the next steps for a rail that is down, or else an empty string.
pub(super) fn remedy(rail: &Value) -> String {
    let step = rail["next_step"].as_str();
    step.map_or_else(String::new, |it| format!("{it} Then run `rail on {}`.", text(&rail["name"])))
}

/// Ignores errors, because `status` must still answer if a list fails.
pub(in crate::cli) fn describe(client: &Client) -> String {
    let Ok(rails) = client.get::<Value>("/v1/rails") else { return String::new() };
    let [accounts, cases, rates] =
        ["/v1/rail-accounts?limit=100", "/v1/rail-cases?status=open&limit=100", "/v1/rates"]
            .map(|path| client.get::<Value>(path).unwrap_or_default());
    list(&rails, &accounts, &cases, &rates).iter().map(|it| paragraph("TO DO     ", it)).collect()
}

fn list(rails: &Value, accounts: &Value, cases: &Value, rates: &Value) -> Vec<String> {
    let mut tasks = Vec::new();
    // Members have their own lines.
    let is_member = |it: &Value| matches!(text(&it["provider"]), "member" | "shard");
    // While the bank is stopped, every rail is down without an error of its own.
    for rail in each(&rails["rails"]).filter(|it| it["status"] == "down" && !is_member(it)) {
        if let Some(error) = rail["last_error"].as_str() {
            let (name, error) = (text(&rail["name"]), error.trim_end_matches('.'));
            tasks.push(format!("Rail {name} is down: {error}. {}", remedy(rail)));
        }
    }
    for account in each(&accounts["accounts"]).filter(|it| it["is_low"] == true) {
        let (rail, currency) = (text(&account["rail"]), text(&account["currency"]));
        tasks.push(format!(
            "The {currency} balance at {rail} is low: top it up. See `rail accounts`"
        ));
    }
    let count = each(&cases["cases"]).count();
    if count > 0 {
        let more = if cases["next"].is_null() { "" } else { " or more" };
        tasks.push(format!("Open rail cases: {count}{more}. See `rail cases`"));
    }
    if !rates["held"].is_null() {
        tasks.push(
            "Exchange rates are held, so conversions are stopped. See `rates list`".to_owned(),
        );
    } else if !rates["error"].is_null() || each(&rates["warnings"]).next().is_some() {
        tasks.push("The source of exchange rates has a problem. See `rates list`".to_owned());
    }
    tasks
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_problem_is_one_task() {
        let rails = json!({ "rails": [
            { "name": "books", "status": "down" },
            { "name": "a", "status": "down", "last_error": "no funds", "next_step": "Top up." },
        ] });
        let accounts = json!({ "accounts": [{ "rail": "a", "currency": "NGN", "is_low": true }] });
        let tasks = list(&rails, &accounts, &json!({ "cases": [{}] }), &json!({ "held": {} }));
        assert_eq!(tasks.len(), 4, "{tasks:?}");
        assert_eq!(tasks[0], "Rail a is down: no funds. Top up. Then run `rail on a`.");
        let none = Value::Null;
        assert!(list(&none, &none, &none, &none).is_empty());
    }
}
