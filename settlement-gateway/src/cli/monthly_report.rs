//! The `monthly-report` command: shows or exports a month's volumes, losses, exposure and complaints.

use super::covers::money;
use super::general_ledger::{path_segment, save};
use clap::Args;
use hundi_gateway_operations::dto::monthly_report::{MonthlyReport, ReportLine};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use serde_json::json;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub(crate) struct ReportArgs {
    /// A month in the bank's time zone, such as 2026-12. By default, the last one that has ended.
    #[arg(default_value = "last", hide_default_value = true)]
    month: String,
    /// Write the report to this CSV file. An existing one is replaced only if it is an earlier report.
    #[arg(long, value_name = "FILE")]
    csv: Option<PathBuf>,
}

pub(super) fn execute(client: &Client, args: &ReportArgs) -> Result<Report, Failure> {
    let (client, month) = (client.patient(), path_segment(&args.month));
    let path = format!("/v1/monthly-reports/{month}");
    if let Some(file) = &args.csv {
        save(file, &client.read(&format!("{path}/csv"))?)?;
        return Ok(Report::new(format!("wrote {}\n", file.display()), json!({ "file": file })));
    }
    let report: Response<MonthlyReport> = client.get(&path)?;
    let mut shown = format!("{}, in the time zone {}\n", report.month, report.time_zone);
    shown.extend(report.warnings().map(|it| paragraph("", it)));
    let lines = report.lines();
    for section in lines.chunk_by(|a, b| (a.section, a.currency) == (b.section, b.currency)) {
        shown += &format!("\n{}\n", section[0].section);
        shown.extend(section.iter().map(format_line));
    }
    Ok(Report::answered(shown, &report))
}

fn format_line(line: &ReportLine<'_>) -> String {
    let count = line.count.map(|it| it.to_string()).unwrap_or_default();
    let amount = line.minor.zip(line.currency).map(|(minor, currency)| {
        format!("{}{}", if minor < 0 { "-" } else { "" }, money(minor.unsigned_abs(), currency))
    });
    let text = format!("  {:40} {count:>9} {:>24}", line.item, amount.unwrap_or_default());
    format!("{}\n", text.trim_end())
}
