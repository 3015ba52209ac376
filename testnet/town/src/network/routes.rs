//! Payments' routes, read from the nodes' logs. Each node logs the link on which an entry arrived,
//! and both ends of a link log the same session number.

use serde::Serialize;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::path::Path;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Arrival {
    /// The node signed the entry, or imported it from a file.
    Stored,
    Scanned,
    /// The entry came over the link with this session number.
    Received(u64),
}

/// An entry's first arrival at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Hop {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) via: Via,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Via {
    Qr,
    Link,
}

#[derive(Debug, Default)]
pub(super) struct Routes {
    /// The number of bytes read from each node's log.
    offsets: BTreeMap<usize, u64>,
    /// The session of each node's links, by node and link number.
    sessions: BTreeMap<(usize, u64), u64>,
    /// The nodes at the ends of each session.
    ends: BTreeMap<u64, Vec<usize>>,
    /// Each entry's first arrival at each node.
    arrivals: BTreeMap<String, BTreeMap<usize, Arrival>>,
}

impl Routes {
    /// Reads the complete lines that were added to a node's log since the last call.
    pub(super) fn read(&mut self, node: usize, log: &Path) -> std::io::Result<()> {
        let mut log = BufReader::new(File::open(log)?);
        log.seek(SeekFrom::Start(*self.offsets.entry(node).or_default()))?;
        let mut line = Vec::new();
        while log.read_until(b'\n', &mut line)? > 0 && line.ends_with(b"\n") {
            *self.offsets.entry(node).or_default() += line.len() as u64;
            self.note(node, &String::from_utf8_lossy(&line));
            line.clear();
        }
        Ok(())
    }

    fn note(&mut self, node: usize, line: &str) -> Option<()> {
        let (_, line) = line.split_once(" hundi_route: ")?;
        let field = |name| line.split_whitespace().find_map(|it| it.strip_prefix(name));
        let number = |name| field(name)?.parse::<u64>().ok();
        let arrival = match line.split_whitespace().nth(1)? {
            "up" => {
                self.sessions.insert((node, number("link=")?), number("session=")?);
                self.ends.entry(number("session=")?).or_default().push(node);
                return Some(());
            }
            "stored" => Arrival::Stored,
            "scanned" => Arrival::Scanned,
            _ => Arrival::Received(*self.sessions.get(&(node, number("link=")?))?),
        };
        self.arrivals
            .entry(field("entry=")?.to_owned())
            .or_default()
            .entry(node)
            .or_insert(arrival);
        Some(())
    }

    /// Returns the hops of an entry that `payer` signed. Omits hops from outside the network.
    pub(super) fn hops(&self, entry: &str, payer: usize) -> Vec<Hop> {
        let hop = |(&to, arrival): (&usize, &Arrival)| match arrival {
            Arrival::Stored => None,
            Arrival::Scanned => Some(Hop { from: payer, to, via: Via::Qr }),
            Arrival::Received(session) => {
                let from = *self.ends.get(session)?.iter().find(|it| **it != to)?;
                Some(Hop { from, to, via: Via::Link })
            }
        };
        self.arrivals.get(entry).into_iter().flatten().filter_map(hop).collect()
    }
}

/// Returns the nodes on the way to `destination`, ending with it. Empty if no hop leads there.
pub(super) fn route(hops: &[Hop], destination: usize) -> Vec<usize> {
    let mut route = vec![destination];
    while let Some(hop) = hops.iter().find(|it| it.to == route[0] && !route.contains(&it.from)) {
        route.insert(0, hop.from);
    }
    if route.len() > 1 { route } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn route_follows_first_arrivals_across_restarts() {
        let mut routes = Routes::default();
        for (node, line) in [
            (1, "entry stored entry=e"),
            (2, "entry scanned entry=e"),
            (1, "link up link=4 session=70"),
            (0, "link up link=4 session=70"),
            // The bank has restarted, and numbers its links from the beginning.
            (0, "link up link=4 session=71"),
            (0, "entry received entry=e link=4"),
            (2, "link up link=8 session=71"),
            (2, "entry received entry=e link=8"),
        ] {
            routes
                .note(node, &format!("2026-12-31T00:00:00Z DEBUG hundi_route: {line}\n"))
                .unwrap();
        }
        let hops = routes.hops("e", 1);
        assert_eq!(route(&hops, 0), [1, 2, 0]);
        assert!(route(&hops, 3).is_empty() && routes.hops("other", 1).is_empty());
    }
}
