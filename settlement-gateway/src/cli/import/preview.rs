//! Shows what a dry run has read: the columns, the first rows and the villages.

use super::sheet::MemberList;
use crate::cli::sheet_file::table;
use hundi_gateway_operations::dto::members::{MemberOutcome, MemberValues};
use hundi_gateway_types::base::name_search::are_spelt_alike;
use hundi_node::command_line::paragraph;
use hundi_node::pasted::quoted;
use hundi_node::village::VillageName;
use std::collections::BTreeMap;

const ROWS_SHOWN: usize = 10;
/// More villages than this are neither listed nor compared in pairs.
const VILLAGES_MAX: usize = 200;

pub(super) fn render(list: &MemberList, rows: &[MemberOutcome]) -> String {
    let column = |(title, meaning): &(String, &str)| format!("{} as {meaning}", quoted(title));
    let columns = Vec::from_iter(list.columns.iter().map(column)).join(", ");
    let mut text = paragraph("Columns: ", &columns) + "\n";
    let read = Vec::from_iter(rows.iter().filter_map(|it| Some((it.row, it.read.as_ref()?))));
    let line = |(row, it): &(u64, &MemberValues)| {
        let it = (*it).clone();
        let name = if it.show_name { it.name } else { format!("{} (hidden)", it.name) };
        let row = row.to_string();
        [row, it.member, name, it.relative, it.village, it.phone, it.savings, it.offline_limit]
    };
    if !read.is_empty() {
        let headers = ["Row", "Member", "Name", "Relative", "Village", "Phone", "Savings", "Limit"];
        text += &table(headers, &Vec::from_iter(read.iter().take(ROWS_SHOWN).map(line)));
        if read.len() > ROWS_SHOWN {
            text += &format!("and {} more, which --json lists\n", read.len() - ROWS_SHOWN);
        }
        text += "\n";
    }
    let villages = villages(rows);
    if (1..=VILLAGES_MAX).contains(&villages.len()) {
        let counted = villages.iter().map(|(name, count)| format!("{name} ({count})"));
        text += &(paragraph("Villages: ", &Vec::from_iter(counted).join(", ")) + "\n");
    }
    text
}

/// Warns of one village under two spellings, whose phones would not relay each other's payments.
pub(super) fn similar_villages(rows: &[MemberOutcome]) -> Vec<String> {
    let (villages, mut warnings) = (villages(rows), Vec::new());
    for (at, (one, _)) in villages.iter().enumerate().filter(|_| villages.len() <= VILLAGES_MAX) {
        for (other, _) in &villages[at + 1..] {
            if are_spelt_alike(one, other) {
                let [one, other] = [one, other].map(|it| quoted(it));
                warnings
                    .push(format!("{one} and {other} are two villages: if not, spell them alike."));
            }
        }
    }
    warnings
}

/// Returns each village's first spelling and its number of rows.
fn villages(rows: &[MemberOutcome]) -> Vec<(String, usize)> {
    let mut all = BTreeMap::new();
    for name in rows.iter().filter_map(|it| it.read.as_ref()?.village.parse::<VillageName>().ok()) {
        all.entry(name.canonical()).or_insert((name.to_string(), 0)).1 += 1;
    }
    all.into_values().collect()
}
