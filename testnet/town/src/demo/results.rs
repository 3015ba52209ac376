//! Demo results, as JSON and tables.

use super::script::Script;
use crate::town::expect::Expectations;
use crate::town::report::{Report, Table};
use crate::town::responses::Book;
use crate::town::world::World;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

/// Columns of the report's table of nodes, in the syntax of [`Table::of_list`].
const NODE_COLUMNS: [&str; 5] = [
    "name",
    "before/digest as before the bank was reached",
    "before/entries as entries",
    "end/digest as in the end",
    "end/entries as entries",
];

/// Payment counts by outcome. Every accepted payment ends up either settled or under review for a
/// double spend.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Payments {
    /// Payments signed, including the double spender's.
    pub made: u64,
    /// Payments that their payees accepted offline.
    pub accepted: u64,
    /// Payments that the bank settled.
    pub settled: u64,
    /// Payments that their payees refused.
    pub refused: u64,
    /// Payments under review by the bank because of the double spend.
    pub contested: u64,
    /// Refunds signed and accepted.
    pub refunded: u64,
    /// Payments that the payer's device declined to sign, because payees would have refused them.
    pub held_back: u64,
}

/// The outcome for one payee of the double spender.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct PayeeLine {
    /// The payee's name.
    pub name: String,
    /// The payment's sequence number in the double spender's log.
    pub sequence: u32,
    /// Amount of the payment, in minor units.
    pub amount_minor: u64,
    /// Amount that the bank has paid out, in minor units.
    pub got_minor: u64,
    /// The bank's decision on the payment, such as `settled`.
    pub outcome: String,
}

/// Results of the double spend.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Equivocations {
    /// Number of double spends attempted.
    pub attempted: u64,
    /// Number of double spends for which a proof was produced.
    pub proven: u64,
    /// Number of honest nodes and gateways that hold the double-spend proof at the end.
    pub nodes_with_proof: usize,
    /// The amount that the bank paid to each of the double spender's payees.
    pub payees: Vec<PayeeLine>,
}

/// One node's replica digest and entry count, before settlement and at the end.
#[derive(Clone, Debug)]
pub(crate) struct NodeLine {
    /// Name of the device's owner, or of the gateway.
    pub name: String,
    /// Digest and entry count before the courier reached the gateway.
    pub before: Option<(String, u64)>,
    /// Digest and entry count at the end of the demo.
    pub end: Option<(String, u64)>,
}

/// Measurements collected during a demo run.
#[derive(Debug, Default)]
pub(crate) struct DemoResults {
    /// Payment counts by outcome.
    pub payments: Payments,
    /// Results of the double spend.
    pub equivocations: Equivocations,
    /// Latencies from signing a payment until the payer received the payee's receipt.
    pub answered: Vec<Duration>,
    /// Latencies from signing a payment until it had replicated to the whole village.
    pub spread: Vec<Duration>,
    /// Latencies from the courier's departure until a whole village held the double-spend proof.
    pub proof_spread: Vec<Duration>,
    /// Time from the courier's departure until the bank had processed every payment.
    pub bank: Option<Duration>,
    /// The bank's final balances, by currency.
    pub books: BTreeMap<String, Book>,
    /// Whether the bank's audit passed. `None` if it did not run.
    pub audited: Option<bool>,
    /// Digests and entry counts of all honest nodes, followed by the gateway's.
    pub lines: Vec<NodeLine>,
    /// Whether all honest nodes had the same digest and the expected entry count before the courier
    /// reached the gateway.
    pub converged_before_gateway: bool,
    /// Whether all honest nodes and the gateway had the same digest at the end.
    pub converged: bool,
}

impl DemoResults {
    /// Builds the report from the measurements and the checked expectations.
    pub(super) fn report(
        self,
        seed: u64,
        script: &Script,
        expectations: Expectations,
        elapsed_ms: u64,
    ) -> Report {
        let honest_nodes = script.people.len();
        let balanced = !self.books.is_empty()
            && self.books.values().all(|book| book.balanced && book.sum == 0);
        let sums: BTreeMap<&String, i64> =
            self.books.iter().map(|(currency, book)| (currency, book.sum)).collect();
        let core = |core: &Option<(String, u64)>| {
            core.as_ref().map(|(digest, entries)| json!({ "digest": digest, "entries": entries }))
        };
        let digests = self.lines.iter().map(|line| {
            json!({ "name": line.name, "before": core(&line.before), "end": core(&line.end) })
        });
        let facts = json!({
            "seed": seed,
            // The honest nodes, plus the double spender and its clone.
            "nodes": honest_nodes + 2,
            "gateways": 1,
            "honest_nodes": honest_nodes,
            "payments": self.payments,
            "equivocations": self.equivocations,
            "journal": { "balanced": balanced, "sum": sums, "audited": self.audited },
            "converged_before_gateway": self.converged_before_gateway,
            "converged": self.converged,
            "spread_ms": {
                "answer": latency_summary(&self.answered),
                "village": latency_summary(&self.spread),
                "proof": self.proof_spread.iter().map(millis).collect::<Vec<_>>(),
                "settlement": self.bank.as_ref().map(millis),
            },
            "digests": digests.collect::<Vec<_>>(),
        });
        let tables = vec![
            self.payments_table(),
            Table::of_fields("The double spend", &facts["equivocations"]),
            self.double_spend_table(),
            self.latency_table(),
            self.balances_table(),
            Table::of_list("Nodes", &facts["digests"], &NODE_COLUMNS),
        ];
        Report { facts, tables, expectations, elapsed_ms, ..Report::default() }
    }

    fn payments_table(&self) -> Table {
        let it = &self.payments;
        Table::new("Payments", &[""; 3])
            .row(&[&"made", &it.made, &"signed offline, Mallory's three included"])
            .row(&[&"accepted", &it.accepted, &"by their payees, with no bank in reach"])
            .row(&[&"refused", &it.refused, &"by their payees: the request was answered already"])
            .row(&[&"settled", &it.settled, &"by the bank, once the courier reached it"])
            .row(&[
                &"contested",
                &it.contested,
                &"one branch of the double spend: a review decides",
            ])
            .row(&[&"refunded", &it.refunded, &"returned by their payees, and settled"])
            .row(&[
                &"held back",
                &it.held_back,
                &"not signed: payees would not accept so much unsettled",
            ])
    }

    fn double_spend_table(&self) -> Table {
        let title = "Outcome of the double spend";
        let columns = ["sequence", "payee", "was promised", "got", ""];
        self.equivocations.payees.iter().fold(Table::new(title, &columns), |table, payee| {
            let PayeeLine { name, sequence, amount_minor, got_minor, outcome } = payee;
            table.row(&[
                sequence,
                name,
                &format_amount(*amount_minor),
                &format_amount(*got_minor),
                outcome,
            ])
        })
    }

    fn latency_table(&self) -> Table {
        let spans = [
            ("payment acknowledged to its payer", &self.answered[..]),
            ("payment replicated to its village", &self.spread),
            ("proof delivered, from courier departure", &self.proof_spread),
            ("all decided, from courier departure", self.bank.as_slice()),
        ];
        let columns = ["", "median ms", "longest ms"];
        let spans = spans.into_iter().filter_map(|(what, all)| Some((what, latency_summary(all)?)));
        spans.fold(Table::new("Propagation time", &columns), |table, (what, span)| {
            table.row(&[&what, &span["median"], &span["longest"]])
        })
    }

    fn balances_table(&self) -> Table {
        let mut table = Table::new("Books of the bank", &[""; 3]);
        for (currency, book) in &self.books {
            for (kind, balance) in book.accounts.iter().filter(|(_, balance)| **balance != 0) {
                table = table.row(&[currency, kind, &format_signed_amount(*balance)]);
            }
            table = table.row(&[currency, &"sum", &format_signed_amount(book.sum)]);
        }
        table
    }
}

fn millis(duration: &Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the median and maximum in milliseconds and the sample count, or `None` if empty.
fn latency_summary(durations: &[Duration]) -> Option<Value> {
    let mut sorted: Vec<u64> = durations.iter().map(millis).collect();
    sorted.sort_unstable();
    let longest = sorted.last()?;
    Some(json!({ "median": sorted[sorted.len() / 2], "longest": longest, "count": sorted.len() }))
}

/// Formats minor units as a decimal amount. The demo's currency has two decimal places.
fn format_amount(minor: u64) -> String {
    hundi_decimal::format(minor, 2)
}

fn format_signed_amount(minor: i64) -> String {
    let sign = if minor < 0 { "-" } else { "" };
    format!("{sign}{}", format_amount(minor.unsigned_abs()))
}

/// Leaves the cluster's processes running, and returns example commands for using them.
pub(super) fn detach_with_instructions(world: World, dir: &Path) -> String {
    let gateway = world.gateway.dir.display().to_string();
    let devices: Vec<String> =
        world.devices.iter().map(|device| device.dir.display().to_string()).collect();
    let (hundi, bank) = world.programs();
    let (hundi, bank) = (hundi.display().to_string(), bank.display().to_string());
    let pids: Vec<String> = world.release().iter().map(u32::to_string).collect();
    let (one, two) = match devices.as_slice() {
        [one, two, ..] => (one.as_str(), two.as_str()),
        _ => ("DIR", "DIR"),
    };
    format!(
        "Everything is still running; its files are in {}.\nTalk to it:\n\
         \x20 {hundi} --dir {one} balance\n\
         \x20 {hundi} --dir {one} request 25.00 --memo tea\n\
         \x20 {hundi} --dir {two} pay HUNDI:...\n\
         \x20 {hundi} --dir {two} history\n\
         \x20 {bank} --dir {gateway} case list\n\
         \x20 {bank} --dir {gateway} audit\n\
         The devices: {}\n\
         Stop it with: kill {}\n",
        dir.display(),
        devices.join("\n             "),
        pids.join(" "),
    )
}
