//! The shape of a new network, from counts on the command line or from a TOML scenario file.

use super::invalid;
use super::members::Mode;
use super::topology::{Kind, Node, Topology, check_name, same_name, unknown};
use anyhow::Result;
use clap::Args;
use hundi_ledger::money::Currency;
use hundi_node::{money, pasted};
use serde::Deserialize;
use std::io::Read;
use std::ops::Range;
use std::path::Path;
use toml::Spanned;

const CURRENCY: &str = crate::town::world::CURRENCY;
const VILLAGE: &str = "village-1";
/// Names of the first phones. Later ones are numbered.
const NAMES: [&str; 12] = [
    "asha", "ravi", "meena", "kiran", "deepa", "farid", "gita", "hari", "imran", "jaya", "lata",
    "nisha",
];
/// The largest scenario file. The largest network needs a twentieth of it.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// The numbers of nodes in a generated network.
#[derive(Clone, Debug, PartialEq, Eq, Args)]
#[group(id = "shape")]
pub(super) struct Shape {
    /// Number of banks. Phones are assigned to them in turn.
    #[arg(long, value_name = "N", default_value_t = Self::DEFAULT.banks, value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) banks: u16,
    /// Number of phones, each with 5,000 rupees, of which 1,000 can be spent offline.
    #[arg(long, value_name = "N", default_value_t = Self::DEFAULT.phones)]
    pub(super) phones: u16,
    /// Number of villages, each a local network. Phones and boxes are assigned to them in turn.
    #[arg(long, value_name = "N", default_value_t = Self::DEFAULT.villages, value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) villages: u16,
    /// Number of village boxes, which relay payments and have no internet.
    #[arg(long, value_name = "N", default_value_t = Self::DEFAULT.boxes)]
    pub(super) boxes: u16,
}

impl Shape {
    pub(super) const DEFAULT: Self = Self { banks: 1, phones: 3, villages: 1, boxes: 0 };
}

pub(super) fn generate(shape: &Shape) -> Result<Topology> {
    let [banks, phones, villages, boxes] =
        [shape.banks, shape.phones, shape.villages, shape.boxes].map(usize::from);
    if villages > phones.max(boxes).max(1) {
        return Err(invalid(format!("{villages} villages need at least as many --phones")));
    }
    let currency = money::parse_currency(CURRENCY)?;
    let mut topology = Topology { currency: currency.code(), ..Topology::default() };
    topology.clearing.mode = Mode::Members;
    let device = |kind, name, at: usize| Node {
        name,
        kind,
        bank: at % banks,
        village: Some(format!("village-{}", at % villages + 1)),
        ..Node::default()
    };
    let phone = |at: usize| {
        let name = NAMES.get(at).map_or_else(|| format!("phone-{}", at + 1), ToString::to_string);
        let [opening_balance_minor, limit_minor] = defaults(currency);
        Node { online: true, opening_balance_minor, limit_minor, ..device(Kind::Phone, name, at) }
    };
    let banks = (0..banks).map(|at| bank(format!("bank-{}", at + 1), at));
    let boxes = (0..boxes).map(|at| device(Kind::Box, format!("box-{}", at + 1), at));
    for node in banks.chain((0..phones).map(phone)).chain(boxes) {
        topology.check_new_node(&node.name)?;
        topology.nodes.push(node);
    }
    Ok(topology)
}

fn bank(name: String, at: usize) -> Node {
    Node { name, kind: Kind::Bank, bank: at, online: true, ..Node::default() }
}

/// Returns the default opening balance and offline limit, in minor units.
pub(super) fn defaults(currency: Currency) -> [u64; 2] {
    [5_000, 1_000].map(|major| major * 10_u64.pow(money::decimals(currency)))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Scenario {
    currency: Option<Spanned<String>>,
    clearing: Option<Mode>,
    cap: Option<Spanned<u32>>,
    #[serde(default)]
    links: Vec<Spanned<Vec<Spanned<String>>>>,
    #[serde(default)]
    banks: Vec<Bank>,
    #[serde(default)]
    people: Vec<Device>,
    #[serde(default)]
    boxes: Vec<Device>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Bank {
    name: Spanned<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Device {
    name: Spanned<String>,
    bank: Option<Spanned<String>>,
    village: Option<Spanned<String>>,
    online: Option<bool>,
    balance: Option<Spanned<toml::Value>>,
    limit: Option<Spanned<toml::Value>>,
    cover: Option<Spanned<toml::Value>>,
    advance: Option<Spanned<toml::Value>>,
    agent: Option<Spanned<bool>>,
}

/// An error in a scenario, with the range of bytes that it refers to.
struct Mistake(Range<usize>, String);

fn at<T, E: ToString>(value: &Spanned<T>) -> impl FnOnce(E) -> Mistake {
    let span = value.span();
    |error| Mistake(span, error.to_string())
}

/// Reads a scenario file. An error names the line and the cause.
pub(super) fn read(path: &Path) -> Result<Topology> {
    let (name, mut bytes) = (path.display(), Vec::new());
    std::fs::File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| invalid(format!("cannot read the scenario {name}: {error}")))?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(invalid(format!("{name} is over 1 MB: name a TOML scenario")));
    }
    let text = pasted::text_of(&bytes);
    let text = text.ok_or_else(|| invalid(format!("{name} is not text: save it as UTF-8")))?;
    parse(&text).map_err(|error| invalid(format!("{name}, {error}")))
}

fn parse(text: &str) -> Result<Topology, String> {
    let scenario = toml::from_str(text)
        .map_err(|error| Mistake(error.span().unwrap_or_default(), error.message().to_owned()));
    scenario.and_then(|it| build(it, text)).map_err(|Mistake(span, cause)| {
        let line = text.bytes().take(span.start).filter(|it| *it == b'\n').count() + 1;
        format!("line {line}: {cause}")
    })
}

fn build(scenario: Scenario, text: &str) -> Result<Topology, Mistake> {
    let code = scenario.currency.unwrap_or_else(|| Spanned::new(0..0, CURRENCY.to_owned()));
    let currency = money::parse_currency(code.get_ref()).map_err(at(&code))?;
    if scenario.people.is_empty() {
        return Err(Mistake(0..0, "there are no people: add [[people]] with a name".to_owned()));
    }
    let mut topology = Topology { currency: currency.code(), ..Topology::default() };
    let (span, cap) = scenario.cap.map(|it| (it.span(), it.into_inner())).unzip();
    let clearing = topology.clearing.with(scenario.clearing, cap);
    topology.clearing = clearing.map_err(|it| Mistake(span.unwrap_or_default(), it.to_owned()))?;
    for (index, Bank { name }) in scenario.banks.iter().enumerate() {
        topology.check_new_node(name.get_ref()).map_err(at(name))?;
        topology.nodes.push(bank(name.get_ref().clone(), index));
    }
    if topology.nodes.is_empty() {
        topology.nodes.push(bank("bank-1".to_owned(), 0));
    }
    let people = scenario.people.iter().map(|it| (Kind::Phone, it));
    for (kind, device) in people.chain(scenario.boxes.iter().map(|it| (Kind::Box, it))) {
        let mut node = place(&topology, kind, device)?;
        let amounts = [&device.balance, &device.limit, &device.cover, &device.advance];
        let spans = amounts.into_iter().flatten().map(Spanned::span);
        match (kind, spans.chain(device.agent.as_ref().map(Spanned::span)).next()) {
            (Kind::Phone, _) => fund(&mut node, device, currency, text)?,
            (_, Some(span)) => {
                return Err(Mistake(span, "a box holds no money: remove this".to_owned()));
            }
            _ => {}
        }
        topology.nodes.push(node);
    }
    for link in &scenario.links {
        let find = |name: &Spanned<String>| topology.find(name.get_ref()).map_err(at(name));
        match link.get_ref().iter().map(find).collect::<Result<Vec<_>, _>>()?[..] {
            [a, b] if a != b => topology.links.push([a.min(b), a.max(b)]),
            _ => return Err(at(link)(r#"a link joins two nodes, as in ["asha", "ravi"]"#)),
        }
    }
    Ok(topology)
}

/// Resolves a device's name, bank and village.
fn place(topology: &Topology, kind: Kind, device: &Device) -> Result<Node, Mistake> {
    let name = device.name.get_ref().clone();
    topology.check_new_node(&name).map_err(at(&device.name))?;
    let banks = || topology.banks().map(|at| &*topology.nodes[at].name);
    let bank = device.bank.as_ref().map_or(Ok(0), |bank| {
        let found = banks().position(|it| same_name(it, bank.get_ref()));
        found.ok_or_else(|| unknown("bank", bank.get_ref(), banks())).map_err(at(bank))
    })?;
    let default = Spanned::new(device.name.span(), VILLAGE.to_owned());
    let given = device.village.as_ref().unwrap_or(&default);
    let village = topology.find_village(given.get_ref()).unwrap_or(given.get_ref());
    check_name(village).map_err(at(given))?;
    if topology.find(village).is_ok() || same_name(village, &name) {
        return Err(at(given)(format!("{village:?} is a node's name: rename the village")));
    }
    let online = device.online.unwrap_or(kind == Kind::Phone);
    Ok(Node { name, kind, bank, village: Some(village.to_owned()), online, ..Node::default() })
}

/// Sets a phone's opening balance, offline limit, cover and advance, and its mark as an agent.
fn fund(node: &mut Node, device: &Device, currency: Currency, text: &str) -> Result<(), Mistake> {
    let parse = |amount: &Spanned<toml::Value>| {
        // Read numbers from the source text, so that they never pass through floating point.
        let written = text.get(amount.span()).unwrap_or_default().replace('_', "");
        let parsed = money::parse_amount(amount.get_ref().as_str().unwrap_or(&written), currency);
        parsed.map(|it| it.minor()).map_err(at(amount))
    };
    let [balance, default_limit] = defaults(currency);
    let balance = device.balance.as_ref().map_or(Ok(balance), parse)?;
    let limit = device.limit.as_ref().map_or(Ok(default_limit.min(balance)), parse)?;
    if let Some(given) = device.limit.as_ref().filter(|_| limit > balance) {
        let balance = money::show(balance, currency);
        return Err(at(given)(format!("the limit is part of the balance: use at most {balance}")));
    }
    (node.opening_balance_minor, node.limit_minor) = (balance, limit);
    node.cover_minor = device.cover.as_ref().map_or(Ok(0), parse)?;
    node.advance_minor = device.advance.as_ref().map_or(Ok(0), parse)?;
    if let Some(agent) = device.agent.as_ref().filter(|it| *it.get_ref()) {
        if node.cover_minor == 0 {
            return Err(at(agent)("an agent needs cover: add `cover`"));
        }
        node.is_agent = true;
    }
    let Some(advance) = device.advance.as_ref().filter(|_| node.advance_minor > 0) else {
        return Ok(());
    };
    if node.cover_minor == 0 {
        return Err(at(advance)("an advance needs cover: add `cover`, of at least as much"));
    }
    if node.advance_minor > node.cover_minor {
        let cover = money::show(node.cover_minor, currency);
        return Err(at(advance)(format!(
            "an advance cannot exceed the cover: use at most {cover}"
        )));
    }
    // An advance raises a limit, so even an empty account needs one.
    match &device.limit {
        _ if limit > 0 => {}
        Some(given) => {
            return Err(at(given)("an advance raises the limit: remove this limit of 0"));
        }
        None => node.limit_minor = default_limit,
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_exact_in_every_form() {
        for (written, minor) in
            [("0", 0), ("1_000", 100_000), ("0.29", 29), (r#""1,25,000.50""#, 12_500_050)]
        {
            let topology =
                parse(&format!("[[people]]\nname = 'आशा'\nbalance = {written}")).unwrap();
            let phone = &topology.nodes[topology.find("आशा").unwrap()];
            assert_eq!(phone.opening_balance_minor, minor);
            assert_eq!(phone.limit_minor, minor.min(100_000));
        }
    }

    #[test]
    fn errors_name_line_and_cause() {
        for (before, after, expected) in [
            ("", "balanse = 5", "line 4: unknown field `balanse`"),
            ("", "balance = ", "line 4: "),
            ("", "balance = -5", "line 4: "),
            ("", "balance = 1.005", "line 4: "),
            ("", "balance = 5\nlimit = 6", "line 5: the limit is part of the balance"),
            ("", "bank = 'x'", r#"line 4: there is no bank "x": choose from bank-1"#),
            ("", "village = 'Asha'", "line 4: \"Asha\" is a node's name"),
            ("", "[[people]]\nname = 'ASHA'", "line 5: the name \"ASHA\" is in use"),
            ("", "[[people]]\nname = 'a,b'", "line 5: a name needs"),
            ("", "[[people]]\nonline = true", "line 4: missing field `name`"),
            ("", "[[boxes]]\nname = 'b'\nlimit = 1", "line 6: a box holds no money"),
            ("", "[[boxes]]\nname = 'b'\ncover = 1", "line 6: a box holds no money"),
            ("", "cover = -1", "line 4: "),
            ("", "advance = 5", "line 4: an advance needs cover"),
            ("", "cover = 4\nadvance = 5", "line 5: an advance cannot exceed the cover"),
            ("", "limit = 0\ncover = 5\nadvance = 5", "line 4: an advance raises the limit"),
            ("", "agent = true", "line 4: an agent needs cover"),
            ("", "[[boxes]]\nname = 'b'\nagent = true", "line 6: a box holds no money"),
            ("clearing = 'post'", "", "line 1: unknown variant `post`"),
            ("clearing = 'shards'\ncap = 5", "", "line 2: only members have a cap"),
            ("currency = 'ZZZ'", "", "line 1: "),
            ("links = [['asha', 'x']]", "", r#"line 1: there is no node "x""#),
            ("links = [['asha', 'asha']]", "", "line 1: a link joins two nodes"),
        ] {
            let error =
                parse(&format!("{before}\n[[people]]\nname = 'asha'\n{after}")).unwrap_err();
            assert!(error.starts_with(expected), "{error}");
        }
        assert!(parse("").unwrap_err().contains("there are no people"));
    }

    #[test]
    fn oversized_network_is_refused() {
        let error = generate(&Shape { banks: 1, phones: u16::MAX, villages: 1, boxes: 0 });
        assert!(error.unwrap_err().to_string().contains("at most 200 nodes"));
    }
}
