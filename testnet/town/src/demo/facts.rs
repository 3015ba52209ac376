//! Demo results, as JSON and tables.

use super::script::Script;
use crate::town::answers::Book;
use crate::town::expect::Expectations;
use crate::town::report::{Report, Table};
use crate::town::world::World;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

/// What people are shown of a node.
const NODE: [&str; 5] = [
    "name",
    "before/digest as before the bank was reached",
    "before/entries as entries",
    "end/digest as in the end",
    "end/entries as entries",
];

/// Payments by what became of them. What was accepted is settled or contested in the end.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Payments {
    /// Signed, the cheat's included.
    pub made: u64,
    /// Accepted by their payees, offline.
    pub accepted: u64,
    /// Settled by the bank.
    pub settled: u64,
    /// Refused by their payees.
    pub refused: u64,
    /// Under review after the contradiction.
    pub contested: u64,
    /// Refunds signed and accepted.
    pub refunded: u64,
    /// Not signed by the payer's own device: payees would not have accepted.
    pub held_back: u64,
}

/// What one payee of the cheat got.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct PayeeLine {
    /// Who.
    pub name: String,
    /// The payment's place in the cheat's log.
    pub sequence: u32,
    /// What was promised, minor units.
    pub amount_minor: u64,
    /// What the bank has paid, minor units.
    pub got_minor: u64,
    /// How the bank decided.
    pub outcome: String,
}

/// The double spend.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Equivocations {
    /// Tried.
    pub attempted: u64,
    /// Proven.
    pub proven: u64,
    /// Honest nodes and gateways that hold the proof in the end.
    pub nodes_with_proof: usize,
    /// What each payee got by the loss rule.
    pub payees: Vec<PayeeLine>,
}

/// Digest and entries of one node, at two moments.
#[derive(Clone, Debug)]
pub(crate) struct NodeLine {
    /// Whose it is.
    pub name: String,
    /// Before the gateway was reached.
    pub before: Option<(String, u64)>,
    /// In the end.
    pub end: Option<(String, u64)>,
}

/// What was found out while it ran.
#[derive(Debug, Default)]
pub(crate) struct Facts {
    /// Payments.
    pub payments: Payments,
    /// The double spend.
    pub equivocations: Equivocations,
    /// From signing to the payee's verdict at the payer.
    pub answered: Vec<Duration>,
    /// From signing until a whole village held it.
    pub spread: Vec<Duration>,
    /// From the courier's setting out until a whole village held the proof.
    pub proof_spread: Vec<Duration>,
    /// From the courier's setting out until the bank had decided everything.
    pub bank: Option<Duration>,
    /// The books, by currency.
    pub books: BTreeMap<String, Book>,
    /// What the bank's audit said.
    pub audited: Option<bool>,
    /// All honest nodes, then the gateway.
    pub lines: Vec<NodeLine>,
    /// Whether all honest nodes agreed before the gateway was reached, entries as counted.
    pub converged_before_gateway: bool,
    /// Whether all honest nodes and the gateway agreed in the end.
    pub converged: bool,
}

impl Facts {
    /// One report of all of it, and of what was expected meanwhile.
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
            // The cheat and its clone come on top.
            "nodes": honest_nodes + 2,
            "gateways": 1,
            "honest_nodes": honest_nodes,
            "payments": self.payments,
            "equivocations": self.equivocations,
            "journal": { "balanced": balanced, "sum": sums, "audited": self.audited },
            "converged_before_gateway": self.converged_before_gateway,
            "converged": self.converged,
            "spread_ms": {
                "answer": span(&self.answered),
                "village": span(&self.spread),
                "proof": self.proof_spread.iter().map(millis).collect::<Vec<_>>(),
                "settlement": self.bank.as_ref().map(millis),
            },
            "digests": digests.collect::<Vec<_>>(),
        });
        let tables = vec![
            self.payments(),
            Table::of_fields("The double spend", &facts["equivocations"]),
            self.cheat(),
            self.spans(),
            self.books(),
            Table::of_list("Nodes", &facts["digests"], &NODE),
        ];
        Report { facts, tables, expectations, elapsed_ms, ..Report::default() }
    }

    fn payments(&self) -> Table {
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

    fn cheat(&self) -> Table {
        let title = "Outcome of the double spend";
        let columns = ["sequence", "payee", "was promised", "got", ""];
        self.equivocations.payees.iter().fold(Table::new(title, &columns), |table, payee| {
            let PayeeLine { name, sequence, amount_minor, got_minor, outcome } = payee;
            table.row(&[sequence, name, &major(*amount_minor), &major(*got_minor), outcome])
        })
    }

    fn spans(&self) -> Table {
        let spans = [
            ("payment acknowledged to its payer", &self.answered[..]),
            ("payment replicated to its village", &self.spread),
            ("proof delivered, from courier departure", &self.proof_spread),
            ("all decided, from courier departure", self.bank.as_slice()),
        ];
        let columns = ["", "median ms", "longest ms"];
        let spans = spans.into_iter().filter_map(|(what, all)| Some((what, span(all)?)));
        spans.fold(Table::new("Propagation time", &columns), |table, (what, span)| {
            table.row(&[&what, &span["median"], &span["longest"]])
        })
    }

    fn books(&self) -> Table {
        let mut table = Table::new("Books of the bank", &[""; 3]);
        for (currency, book) in &self.books {
            for (kind, balance) in book.accounts.iter().filter(|(_, balance)| **balance != 0) {
                table = table.row(&[currency, kind, &signed_major(*balance)]);
            }
            table = table.row(&[currency, &"sum", &signed_major(book.sum)]);
        }
        table
    }
}

fn millis(duration: &Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Median and longest, in milliseconds.
fn span(durations: &[Duration]) -> Option<Value> {
    let mut sorted: Vec<u64> = durations.iter().map(millis).collect();
    sorted.sort_unstable();
    let longest = sorted.last()?;
    Some(json!({ "median": sorted[sorted.len() / 2], "longest": longest, "count": sorted.len() }))
}

/// Minor units as people write them; the demo's currency has two decimals.
fn major(minor: u64) -> String {
    hundi_decimal::format(minor, 2)
}

fn signed_major(minor: i64) -> String {
    let sign = if minor < 0 { "-" } else { "" };
    format!("{sign}{}", major(minor.unsigned_abs()))
}

/// Leaves a network running and says how to talk to it.
pub(super) fn how_to_talk(world: World, dir: &Path) -> String {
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
