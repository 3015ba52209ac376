//! Formats a member and the tasks that it creates.

use super::bank_name;
use crate::cli::rails::books::{row, signed};
use crate::cli::rails::{each, moment, note, text};
use hundi_node::command_line::paragraph;
use serde_json::Value;

pub(super) fn describe(member: &Value) -> String {
    let time = |label: &str, key: &str| match &member[key] {
        Value::Null => String::new(),
        at => format!("; {label} {}", moment(at)),
    };
    let mut lines = paragraph("", &format!("{}: {}", bank_name(member), text(&member["status"])));
    let last = time("last contact", "last_exchange_at");
    lines += &format!("  link     {}{last}\n", text(&member["link"]));
    lines += &note("  error    ", &member["error"]);
    let windows = Vec::from_iter(each(&member["windows"]).map(text)).join(", ");
    let windows = if windows.is_empty() {
        "none: settle with `operate`"
    } else {
        &format!("{windows} local time")
    };
    lines += &paragraph("  windows  ", &format!("{windows}{}", time("next", "next_window_at")));
    if let Some(count @ 1..) = member["unacknowledged"].as_u64() {
        lines += &format!("  {:<32} {count:>24}\n", "unacknowledged clearings");
    }
    lines.extend(each(&member["positions"]).map(position));
    lines
}

fn position(it: &Value) -> String {
    let amount = |label: &str, key: &str| row(label, &it[key], &it["currency"]);
    let if_any = |label, key: &str| if it[key] == 0 { String::new() } else { amount(label, key) };
    let word = |label: &str, word: &str| format!("  {label:<32} {word:>24}\n");
    let figures = match it["is_agreed"].as_bool() {
        Some(true) => word("member's figures", "agree"),
        None => word("member's figures", "not known"),
        Some(false) => {
            word("member's figures", "DIFFER")
                + &amount("  our payable", "member_due_from_minor")
                + &amount("  our receivable", "member_due_to_minor")
                + "    This is normal while a payment, clearing or transfer is in transit.\n"
        }
    };
    [
        amount("payable", "due_to_minor"),
        if_any("payable once cleared", "uncleared_minor"),
        amount("receivable", "due_from_minor"),
        if_any("  advanced to payees", "advanced_minor"),
        if_any("  payees are waiting for", "pending_minor"),
        if_any("written off", "written_off_minor"),
        amount("cap", "cap_minor"),
        figures,
    ]
    .concat()
}

pub(super) fn tasks(member: &Value) -> Vec<String> {
    let mut problems = Vec::new();
    match text(&member["link"]) {
        "down" => problems.push("the link is down".to_owned()),
        "conflict" => {
            problems.push("its records conflict with ours, so clearing has stopped".into())
        }
        _ => problems.extend(member["error"].as_str().map(str::to_owned)),
    }
    // Without a cap, or during a suspension, the bank has chosen that payees wait.
    let is_over_cap = |it: &&Value| {
        member["status"] == "active"
            && it["pending_minor"] != 0
            && it["cap_minor"].as_u64() > Some(0)
    };
    for it in each(&member["positions"]).filter(is_over_cap) {
        let pending = signed(&it["pending_minor"], &it["currency"]);
        problems.push(format!("its cap is reached, and payees are waiting for {pending}"));
    }
    let name = bank_name(member);
    problems.iter().map(|it| format!("{name}: {it}. See `clearing members`")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn waiting_payees_are_a_task_only_under_a_cap() {
        let count = |status: &str, link: &str, cap: u64| {
            let position = json!({ "currency": "INR", "cap_minor": cap, "pending_minor": 500 });
            tasks(&json!({ "status": status, "link": link, "positions": [position] })).len()
        };
        assert_eq!(count("active", "up", 100), 1);
        assert_eq!(count("active", "conflict", 100), 2);
        assert_eq!(count("active", "up", 0), 0);
        assert_eq!(count("suspended", "up", 100), 0);
    }
}
