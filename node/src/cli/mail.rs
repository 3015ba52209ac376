//! The `mail` command: shows when the bank was last heard from, and mails it reports.

use super::wallet::daemon_time;
use clap::Args;
use hundi_api::Done;
use hundi_api::mail::{MailStatus, NewReport};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::duration::in_words;

#[derive(Debug, Args)]
pub(super) struct MailArgs {
    /// Complain about the payment with this ID.
    #[arg(long, value_name = "PAYMENT", requires = "text")]
    complain: Option<String>,
    /// What went wrong with it.
    #[arg(long, value_name = "TEXT", requires = "complain")]
    text: Option<String>,
    /// Have the bank freeze another phone of yours for good.
    #[arg(long, value_name = "DEVICE", conflicts_with = "complain")]
    lost: Option<String>,
}

pub(super) fn execute(client: &Client, args: &MailArgs) -> Result<Report, Failure> {
    let MailArgs { complain, text, lost } = args;
    if complain.is_some() || lost.is_some() {
        let report =
            NewReport { payment: complain.clone(), text: text.clone(), lost: lost.clone() };
        let _: Done = client.post("/v1/mail/reports", &report)?;
    }
    let status: Response<MailStatus> = client.get("/v1/mail")?;
    Ok(Report::answered(render(&status, daemon_time(client)), &status))
}

fn render(status: &MailStatus, now: u64) -> String {
    let ago = |at: u64| in_words(now.saturating_sub(at));
    let mut notes = vec![match status.news_at {
        Some(at) => format!("Your bank's last news is from {} ago.", ago(at)),
        None => "No news from your bank has arrived yet.".to_owned(),
    }];
    if status.requests_waiting > 0 {
        let count = status.requests_waiting;
        notes.push(format!("Requests waiting for a connection or a courier: {count}."));
    }
    let mut shown = paragraph("", &notes.join(" "));
    for report in &status.reports {
        let kind = if report.kind == "lost" { "lost phone" } else { "complaint" };
        let (about, made) = (report.about.get(..12).unwrap_or_default(), ago(report.created_at));
        shown += &format!("{kind:<12}{about}  {:<10}{made} ago\n", report.status);
    }
    if !status.devices.is_empty() {
        shown += "Your other phones:\n";
        status.devices.iter().for_each(|it| shown += &format!("  {}\n", it.author));
    }
    shown
}
