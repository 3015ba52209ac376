//! The actions on a running network. Each is a subcommand of `hundi-testnet`, and the route
//! `POST /v1/ACTION` with its fields as the body.

use super::nodes::Network;
use super::topology::{Kind, Node, Topology};
use super::{
    conflict, customers, disasters, in_parallel, invalid, members, payments, setup, status,
    transfers, villages,
};
use crate::town::expect::wait_until;
use crate::town::process::{interrupt, pause};
use crate::town::responses::Balance;
use anyhow::{Context, Result};
use clap::Subcommand;
use hundi_node::money;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::convert::Infallible;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const WAIT_S: u32 = 60;
const LOG_LINES: usize = 20;
/// The furthest that a gateway advances its clock in one request.
const ADVANCE_DAYS_MAX: u32 = 400;
/// How long to wait for records that may never come, such as the new limit of a frozen phone.
pub(super) const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub(super) enum Action {
    /// Show the nodes and their balances.
    Status {},
    /// Make a payment: offline and face to face, or online.
    Pay {
        /// The payer's phone.
        from: String,
        /// The payee's phone.
        to: String,
        /// Amount, such as 12.50.
        #[arg(required = true)]
        amount: Option<String>,
        #[arg(skip)]
        amount_minor: Option<u64>,
        /// Note to the payee.
        #[arg(long)]
        memo: Option<String>,
        /// Pay from the account, through the bank's customer API.
        #[arg(long)]
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        online: bool,
    },
    /// Refund all or part of a payment, the way it came.
    Refund {
        /// The phone of the payment's payee.
        phone: String,
        /// The payment's id.
        id: String,
        /// Amount, such as 12.50 [default: all that is left].
        amount: Option<String>,
        #[arg(skip)]
        amount_minor: Option<u64>,
    },
    /// Add a phone, enrolled and funded.
    Add {
        /// Its owner's name.
        name: String,
        /// Its bank [default: the first].
        #[arg(long)]
        bank: Option<String>,
        /// Its village [default: the first].
        #[arg(long)]
        village: Option<String>,
    },
    /// Set one phone's clock wrong, and restart it.
    Skew {
        /// The phone.
        phone: String,
        /// How far it is ahead, such as 2h, or behind, such as -3d. 0s corrects it.
        #[arg(allow_hyphen_values = true)]
        by: String,
    },
    /// Print a customer's token for the bank's customer API.
    Token {
        /// The customer's phone.
        phone: String,
    },
    /// List payments with their states and routes.
    Payments {},
    /// Wait until every payment is decided and cleared, and list them.
    Wait {
        /// Fail after this many seconds [default: 60].
        #[arg(long = "timeout", value_name = "SECONDS")]
        timeout_s: Option<u32>,
    },
    /// Cut groups of nodes off from each other and from the rest.
    Partition {
        /// Nodes or villages, separated by commas: asha,ravi village-2.
        #[arg(required = true, value_name = "GROUP", value_parser = parse_group)]
        groups: Vec<Group>,
    },
    /// End the partition.
    Heal {},
    /// Disconnect nodes from the internet, but not their village.
    Offline(Names),
    /// Connect nodes to the internet.
    Online(Names),
    /// Stop nodes gracefully.
    Stop(Names),
    /// Stop nodes with SIGKILL.
    Kill(Names),
    /// Start stopped nodes.
    Start(Names),
    /// Copy a phone with its keys, to spend the same money twice.
    Clone {
        /// The phone to copy.
        phone: String,
        /// The copy's name [default: PHONE-copy].
        #[arg(long)]
        name: Option<String>,
        /// Put the copy in this village [default: none, so that it has no links].
        #[arg(long)]
        village: Option<String>,
    },
    /// Lose a phone: its owner enrols a new one, which reports the loss.
    Lose {
        /// The phone. It stops, and `start` puts it in a thief's hands.
        phone: String,
        /// The new phone's name [default: PHONE-new].
        #[arg(long)]
        name: Option<String>,
    },
    /// Back up a bank.
    Backup {
        /// The bank [default: the first].
        bank: Option<String>,
    },
    /// Destroy a bank's data, and rebuild it from its last backup.
    Restore {
        /// The bank [default: the first].
        bank: Option<String>,
    },
    /// Send a phone to its bank and back with its village's payments and mail.
    Courier {
        /// The phone that travels.
        phone: String,
    },
    /// Advance every clock together.
    Advance {
        /// Duration, such as 90s, 12h or 30d.
        by: String,
    },
    /// Save the whole network.
    Snapshot {
        /// The snapshot's name [default: the next number].
        name: Option<String>,
    },
    /// Restore a snapshot.
    Revert {
        /// The snapshot's name [default: the newest].
        name: Option<String>,
    },
    /// Print the end of nodes' logs.
    Logs {
        /// Nodes or villages [default: all].
        #[serde(default)]
        names: Vec<String>,
        /// Lines per node [default: 20].
        #[arg(long, value_name = "N")]
        lines: Option<usize>,
    },
    /// Print a single-use link to a phone's wallet.
    Wallet {
        /// The phone to open.
        phone: String,
    },
    /// Invite a real phone or a container, with a funded account.
    Invite {
        /// The customer's name.
        name: String,
        /// The customer's bank [default: the first].
        #[arg(long)]
        bank: Option<String>,
        /// Share this phone's bank, village and internet connection.
        #[arg(long, value_name = "PHONE", conflicts_with = "bank")]
        #[serde(skip_serializing_if = "Option::is_none")]
        beside: Option<String>,
    },
    /// Confirm an invited phone with the six digits that it shows.
    Confirm {
        /// The six digits.
        digits: String,
        /// The bank that invited the phone [default: the first].
        #[arg(long)]
        bank: Option<String>,
    },
    /// List the open transfers between banks.
    Transfers {},
    /// Confirm transfers at the paying and the receiving bank.
    Settle {
        /// The transfer's id [default: all open transfers].
        id: Option<String>,
        /// Transfer only this much, such as 12.50 [default: all that is due].
        amount: Option<String>,
    },
    /// Stop the network.
    Down {},
}

#[derive(Debug, clap::Args, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Names {
    /// Nodes or villages.
    #[arg(required = true)]
    names: Vec<String>,
}

/// The names on one side of a partition.
type Group = Vec<String>;

fn parse_group(text: &str) -> Result<Group, Infallible> {
    Ok(text.split(',').filter(|it| !it.trim().is_empty()).map(str::to_owned).collect())
}

/// A network that several requests use. Actions that wait release it between their steps.
#[derive(Debug)]
pub(super) struct Shared(pub(super) Mutex<Network>);

impl Shared {
    pub(super) fn lock(&self) -> MutexGuard<'_, Network> {
        let mut network = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        network.notice_exits();
        network
    }

    /// Changes the topology or the files, and makes the processes match. That also restarts nodes
    /// which a failed change has shut down.
    pub(super) fn change<T>(&self, change: impl FnOnce(&mut Network) -> Result<T>) -> Result<T> {
        let mut network = self.lock();
        crate::town::process::check_interrupted()?;
        let changed = change(&mut network);
        // Save before the slow part too, in case this program is killed.
        let applied = network.save().and(network.apply()).and(network.save());
        changed.and_then(|value| applied.map(|()| value))
    }

    fn change_nodes(&self, Names { names }: &Names, change: fn(&mut Node)) -> Result<()> {
        self.change(|network| {
            let selected = network.topology.select(names)?;
            selected.into_iter().for_each(|at| change(&mut network.topology.nodes[at]));
            Ok(())
        })
    }

    /// Performs an action. Those without a result of their own return the status.
    pub(super) fn perform(&self, action: Action) -> Result<Value> {
        if matches!(action, Action::Stop(_) | Action::Kill(_) | Action::Lose { .. }) {
            // Remember the phones' payments. A failing phone can still be stopped.
            drop(payments::list(&mut self.lock()));
        }
        match action {
            Action::Status {} => {}
            Action::Pay { from, to, amount, amount_minor, memo, online } => {
                let network = &mut self.lock();
                let amount_minor = parse_amount(network, amount, amount_minor)?;
                return pay(network, [&from, &to], amount_minor, &memo.unwrap_or_default(), online);
            }
            Action::Refund { phone, id, amount, amount_minor } => {
                let network = &mut self.lock();
                let amount_minor = parse_amount(network, amount, amount_minor)?;
                return refund(network, &phone, &id, amount_minor);
            }
            Action::Add { name, bank, village } => {
                self.change(|network| add(network, name, bank.as_deref(), village.as_deref()))?;
            }
            Action::Skew { phone, by } => self.change(|network| skew(network, &phone, &by))?,
            Action::Token { phone } => {
                let network = self.lock();
                return customers::log_in(&network, network.topology.find_phone(&phone)?);
            }
            Action::Payments {} => {
                return Ok(json!({ "payments": payments::list(&mut self.lock())? }));
            }
            Action::Wait { timeout_s } => return self.wait(timeout_s.unwrap_or(WAIT_S)),
            Action::Partition { groups } => self.change(|it| it.topology.set_partition(&groups))?,
            Action::Heal {} => self.change(|network| {
                network.topology.partition.clear();
                Ok(())
            })?,
            Action::Offline(names) => self.change_nodes(&names, |node| node.online = false)?,
            Action::Online(names) => self.change_nodes(&names, |node| node.online = true)?,
            Action::Stop(names) => self.change_nodes(&names, |node| node.stopped = true)?,
            Action::Start(names) => self.change_nodes(&names, |node| node.stopped = false)?,
            Action::Kill(Names { names }) => self.change(|network| {
                network.topology.select(&names)?.into_iter().try_for_each(|at| network.kill(at))
            })?,
            Action::Clone { phone, name, village } => {
                self.change(|network| clone(network, &phone, name, village.as_deref()))?;
            }
            Action::Lose { phone, name } => self.lose(&phone, name)?,
            Action::Backup { bank } => {
                self.change(|it| {
                    disasters::back_up(it, find_bank(&it.topology, bank.as_deref())?)
                })?;
            }
            Action::Restore { bank } => {
                self.change(|it| {
                    disasters::rebuild(it, find_bank(&it.topology, bank.as_deref())?)
                })?;
            }
            Action::Courier { phone } => self.send_courier(&phone)?,
            Action::Advance { by } => self.advance(&by)?,
            Action::Snapshot { name } => {
                return Ok(json!({ "snapshot": self.change(|it| it.snapshot(name))? }));
            }
            Action::Revert { name } => {
                return Ok(json!({ "snapshot": self.change(|it| it.revert(name))? }));
            }
            Action::Logs { names, lines } => {
                return logs(&self.lock(), &names, lines.unwrap_or(LOG_LINES));
            }
            Action::Wallet { phone } => {
                let network = self.lock();
                let phone = network.client(network.topology.find_phone(&phone)?)?;
                return phone.post("/v1/page", &json!({})).map_err(conflict);
            }
            Action::Invite { name, bank, beside } => {
                return invite(&self.lock(), &name, bank.as_deref(), beside.as_deref());
            }
            Action::Confirm { digits, bank } => {
                let digits = json!({ "digits": digits });
                return ask_bank(&self.lock(), bank.as_deref(), "/v1/invitations/confirm", &digits);
            }
            Action::Transfers {} => return transfers::list(&self.lock()),
            Action::Settle { id, amount } => {
                return transfers::settle(&self.lock(), id.as_deref(), amount.as_deref());
            }
            Action::Down {} => {
                interrupt();
                self.lock().shut_down_all()?;
                return Ok(json!({ "stopped": true }));
            }
        }
        status::of(&self.lock())
    }

    fn wait(&self, timeout_s: u32) -> Result<Value> {
        let started = Instant::now();
        loop {
            let payments = payments::list(&mut self.lock())?;
            let pending = Vec::from_iter(payments.iter().filter(|it| it.is_pending));
            let Some(first) = pending.first() else {
                // A payment without its payee's receipt is not cleared for a day, so do not insist.
                let left = Duration::from_secs(timeout_s.into()).saturating_sub(started.elapsed());
                let deadline = Instant::now() + left.min(PATIENCE);
                let clear = || members::clear(&self.lock(), &payments);
                wait_until(clear, |is_done| *is_done || Instant::now() >= deadline)?;
                return Ok(json!({ "payments": payments }));
            };
            if started.elapsed().as_secs() >= timeout_s.into() {
                return Err(conflict(format!(
                    "after {timeout_s} s, {}'s payment to {} is undecided ({} in all): connect a \
                     phone that holds it to the bank, or send a courier",
                    first.from,
                    first.to,
                    pending.len()
                )));
            }
            pause()?;
        }
    }

    /// Advances the clocks, and lets the phones that reach their banks renew expired limits.
    fn advance(&self, by: &str) -> Result<()> {
        let limits = || {
            let network = self.lock();
            let all = 0..network.topology.nodes.len();
            let connected = all.filter(|at| network.topology.reaches_bank(*at));
            let phones = connected.filter(|at| network.topology.nodes[*at].kind == Kind::Phone);
            in_parallel(phones, |at| {
                Ok(network.client(at)?.get::<Balance>("/v1/balance")?.granted_minor)
            })
        };
        let before = limits()?;
        self.change(|network| advance(network, by))?;
        let started = Instant::now();
        let is_renewed =
            |now: &Vec<u64>| now.iter().zip(&before).all(|(now, before)| now >= before);
        wait_until(limits, |now| is_renewed(now) || started.elapsed() > PATIENCE).map(drop)
    }
}

const ONE_AMOUNT: &str = r#"give either amount_minor, or an amount such as "12.50""#;

fn parse_amount(
    network: &Network,
    text: Option<String>,
    minor: Option<u64>,
) -> Result<Option<u64>> {
    let currency = money::parse_currency(&network.topology.currency)?;
    match (text, minor) {
        (Some(text), None) => {
            Ok(Some(money::parse_amount(&text, currency).map_err(invalid)?.minor()))
        }
        (Some(_), Some(_)) => Err(invalid(ONE_AMOUNT)),
        (None, minor) => Ok(minor),
    }
}

fn pay(
    network: &mut Network,
    [from, to]: [&str; 2],
    amount_minor: Option<u64>,
    memo: &str,
    is_online: bool,
) -> Result<Value> {
    let phones = [network.topology.find_phone(from)?, network.topology.find_phone(to)?];
    let amount_minor = amount_minor.ok_or_else(|| invalid(ONE_AMOUNT))?;
    if amount_minor == 0 || phones[0] == phones[1] {
        return Err(invalid("a payment needs two different phones and an amount above 0"));
    }
    if is_online {
        return customers::pay(network, phones, amount_minor, memo);
    }
    let id = payments::pay(network, phones, amount_minor, memo)?;
    listed(network, &id)
}

fn refund(
    network: &mut Network,
    phone: &str,
    id: &str,
    amount_minor: Option<u64>,
) -> Result<Value> {
    let (at, id) = (network.topology.find_phone(phone)?, id.trim());
    if let Ok(entry) = id.parse() {
        let id = payments::refund(network, at, entry, amount_minor)?;
        return listed(network, &id);
    }
    if id.len() != 32 || !id.bytes().all(|it| it.is_ascii_hexdigit()) {
        return Err(invalid("expected a payment's id: `pay` and `payments --json` print it"));
    }
    customers::refund(network, at, id, amount_minor)
}

fn listed(network: &mut Network, id: &str) -> Result<Value> {
    let payment = payments::list(network)?.into_iter().find(|it| it.id == id);
    Ok(json!(payment.context("the payer does not list the payment")?))
}

fn add(
    network: &mut Network,
    name: String,
    bank: Option<&str>,
    village: Option<&str>,
) -> Result<()> {
    let topology = &network.topology;
    topology.check_new_node(&name)?;
    let village = village.map(|it| topology.find_village(it)).transpose()?;
    let village = village.or(topology.villages().first().copied()).map(str::to_owned);
    let [opening_balance_minor, limit_minor] =
        super::scenario::defaults(money::parse_currency(&topology.currency)?);
    let (bank, online) = (find_bank(topology, bank)?, true);
    setup::add_phone(
        network,
        Node { name, bank, village, online, opening_balance_minor, limit_minor, ..Node::default() },
    )
}

/// Stops a phone, so that it restarts with a wrong clock.
fn skew(network: &mut Network, phone: &str, by: &str) -> Result<()> {
    let at = network.topology.find_phone(phone)?;
    let (sign, size) = by.strip_prefix('-').map_or((1, by.trim_start_matches('+')), |it| (-1, it));
    network.topology.nodes[at].skew_s = sign * i64::from(parse_seconds(size)?);
    network.shut_down([at])
}

fn parse_seconds(text: &str) -> Result<u32> {
    let seconds = humantime::parse_duration(text).ok().and_then(|it| it.as_secs().try_into().ok());
    seconds.filter(|it| *it <= ADVANCE_DAYS_MAX * 86_400).ok_or_else(|| {
        invalid(format!("expected a duration such as 90s, 12h or 30d, up to {ADVANCE_DAYS_MAX}d"))
    })
}

fn clone(
    network: &mut Network,
    phone: &str,
    name: Option<String>,
    village: Option<&str>,
) -> Result<()> {
    let topology = &network.topology;
    let at = topology.find_phone(phone)?;
    let original = topology.nodes[at].clone();
    let mut numbered = (1..).map(|number| match number {
        1 => format!("{}-copy", original.name),
        _ => format!("{}-copy-{number}", original.name),
    });
    let name = name.or_else(|| numbered.find(|it| topology.find(it).is_err())).unwrap_or_default();
    topology.check_new_node(&name)?;
    let village = village.map(|it| topology.find_village(it).map(str::to_owned)).transpose()?;
    let (clone_of, online, stopped, travelling) =
        (Some(original.name.clone()), false, false, false);
    network.add_copy(at, Node { name, village, clone_of, online, stopped, travelling, ..original })
}

/// Advances the banks' clocks while the other nodes are off. Those restart with the new offset.
fn advance(network: &mut Network, by: &str) -> Result<()> {
    let seconds = parse_seconds(by)?;
    let offset = network.topology.clock_offset_s.checked_add(seconds);
    let offset = offset.ok_or_else(|| invalid("the clock is at its end: start a new network"))?;
    // A stopped bank runs meanwhile, or it would distrust its clock at the next start.
    let before = network.topology.nodes.clone();
    for node in &mut network.topology.nodes {
        (node.stopped, node.online) = (node.kind != Kind::Bank, false);
    }
    let advanced = network.apply().and_then(|()| {
        network.topology.clock_offset_s = offset;
        in_parallel(network.topology.banks(), |at| {
            let bank = network.client(at)?.patient();
            Ok(bank.post::<Value>("/v1/clock/advance", &json!({ "seconds": seconds }))?)
        })
    });
    network.topology.nodes = before;
    advanced.map(drop)
}

fn logs(network: &Network, names: &[String], lines: usize) -> Result<Value> {
    let nodes = &network.topology.nodes;
    let all = || Vec::from_iter(0..nodes.len());
    let selected = if names.is_empty() { all() } else { network.topology.select(names)? };
    let logs = selected.into_iter().map(|at| {
        let path = network.log_path(at);
        let bytes = std::fs::read(&path).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let mut last = Vec::from_iter(text.lines().rev().take(lines));
        last.reverse();
        json!({ "name": nodes[at].name, "file": path.to_string_lossy(), "lines": last })
    });
    Ok(json!({ "logs": Vec::from_iter(logs) }))
}

fn invite(
    network: &Network,
    name: &str,
    bank: Option<&str>,
    beside: Option<&str>,
) -> Result<Value> {
    let Topology { currency, nodes, .. } = &network.topology;
    let [fund_minor, limit_minor] = super::scenario::defaults(money::parse_currency(currency)?);
    let send = |bank, mut terms: Value| {
        (terms["fund_minor"], terms["limit_minor"]) = (json!(fund_minor), json!(limit_minor));
        ask_bank(network, bank, "/v1/invitations", &terms)
    };
    let customer = json!({ "name": name, "currency": currency });
    let at = match (bank, beside) {
        (_, None) => return send(bank, customer),
        (None, Some(phone)) => network.topology.find_phone(phone)?,
        _ => return Err(invalid("give either bank or beside")),
    };
    // The account comes first, so that the first limit has the village's terms.
    let bank = Some(&*nodes[nodes[at].bank].name);
    let account = ask_bank(network, bank, "/v1/accounts", &customer)?["account"].take();
    villages::register(network, at, account.as_str().unwrap_or_default())?;
    let mut invitation = send(bank, json!({ "account": account }))?;
    let url = network.public_url(nodes[at].bank)?;
    let (_, host) = url.split_once("://").unwrap_or_default();
    let flag = |proxy| format!("--host-resolver-rules=MAP {host} {proxy}");
    invitation["chromium_flag"] = json!(network.uplinks.address(at).map(flag));
    Ok(invitation)
}

fn ask_bank(network: &Network, bank: Option<&str>, path: &str, body: &Value) -> Result<Value> {
    network.client(find_bank(&network.topology, bank)?)?.post(path, body).map_err(conflict)
}

/// Returns the index of the bank called `name`, or of the first.
fn find_bank(topology: &Topology, name: Option<&str>) -> Result<usize> {
    let at = name.map_or(Ok(0), |name| topology.find(name))?;
    if topology.nodes[at].kind != Kind::Bank {
        return Err(invalid(format!("{} is not a bank", topology.nodes[at].name)));
    }
    Ok(at)
}
