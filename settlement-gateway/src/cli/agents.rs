//! The `agents` command, which lists the village agents' positions.

use super::covers::money;
use hundi_gateway_payments::dto::covers::{AgentCash, AgentPosition, AgentPositions};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};

pub(super) fn list(client: &Client) -> Result<Report, Failure> {
    let all: Response<AgentPositions> = client.get_all("/v1/agents", "agents")?;
    let mut shown = String::from_iter(all.agents.iter().map(format_agent));
    if all.agents.is_empty() {
        shown += "there is no agent: mark one with `cover AUTHOR --agent yes`\n";
    }
    Ok(Report::answered(shown, &all))
}

fn format_agent(agent: &AgentPosition) -> String {
    let signed = |minor: i64| {
        let sign = if minor < 0 { "-" } else { "" };
        format!("{sign}{}", money(minor.unsigned_abs(), &agent.currency))
    };
    let cash = |it: AgentCash| {
        format!("paid out {}, taken in {}", signed(it.paid_out_minor), signed(it.taken_in_minor))
    };
    let village = agent.village.as_ref().map(|it| format!(", {it}")).unwrap_or_default();
    let ended = if agent.status == "ended" { " (no longer an agent)" } else { "" };
    let [used, spent] =
        [agent.cover_used_minor, agent.advance_spent_minor].map(|it| money(it, &agent.currency));
    let lines = [
        format!("{}{village}{ended}", agent.name),
        format!("today: {}", cash(agent.today)),
        format!("in total: {}", cash(agent.total)),
        format!(
            "balance {}, cover used {used}, advance spent {spent}",
            signed(agent.balance_minor)
        ),
    ];
    format!("{}\n  {}\n", agent.id, lines.join("\n  "))
}
