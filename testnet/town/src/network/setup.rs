//! Creates a network: its genesis file, keys and accounts, all derived from a seed. Only the banks'
//! online keys and the API tokens are random.

use super::nodes::{Network, remove_dir};
use super::topology::{Kind, Node};
use super::{in_parallel, villages};
use crate::town::cover;
use crate::town::expect::wait_until;
use crate::town::process::run_json;
use crate::town::responses::Balance;
use anyhow::{Context, Result, ensure};
use hundi_api::cover::CoverStatus;
use hundi_api::mail::MailStatus;
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{BankNumber, Hash};
use hundi_ledger::record::VERSION;
use hundi_ledger::record::network::{self as genesis, Definition};
use hundi_ledger::sign::SecretKey;
use hundi_node::device;
use hundi_node::home::Home;
use serde_json::{Value, json};

/// The start of every test network, 1 January 2026. It is part of the network's id.
const START: u32 = 1_767_225_600;
const EPOCH_SECONDS: u32 = 60;

/// The secret from which a network's keys and ids are derived.
pub(super) struct Seed([u8; 32]);

impl Seed {
    pub(super) fn new(seed: u64) -> Self {
        Self(blake3::derive_key("hundi-testnet up", &seed.to_le_bytes()))
    }

    pub(super) fn random() -> Result<Self> {
        let mut secret = [0; 32];
        getrandom::fill(&mut secret)?;
        Ok(Self(secret))
    }

    /// Derives a secret from the node's name, so that adding other nodes does not change it.
    fn derive(&self, node: &Node, purpose: &str) -> [u8; 32] {
        blake3::keyed_hash(&self.0, format!("{purpose} {}", node.name).as_bytes()).into()
    }

    pub(super) fn token(&self) -> String {
        Hash(self.0).to_string()
    }
}

/// Initialises and starts all nodes, and waits until every phone has its offline limit.
pub(super) fn create(network: &mut Network, seed: &Seed) -> Result<()> {
    network.check_space()?;
    let genesis = define(&network.topology.nodes, seed)?;
    let genesis_path = network.genesis_path();
    std::fs::write(&genesis_path, genesis.encode())
        .with_context(|| format!("cannot write {}", genesis_path.display()))?;
    let all = 0..network.topology.nodes.len();
    network.topology.nodes = in_parallel(all, |at| initialise(network, at, &genesis, seed))?;
    network.topology.has_bank_villages = true;
    let online = Vec::from_iter(network.topology.nodes.iter().map(|node| node.online));
    // Phones call their bank only once it knows them. Those that start without internet need it
    // once too, to fetch their limits.
    for_each_phone(network, false, enrol)?;
    for_each_phone(network, true, await_limit)?;
    network.topology.nodes.iter_mut().zip(online).for_each(|(node, online)| node.online = online);
    network.apply()
}

/// Adds a phone to a running network, enrolled, with random keys. Unless it has an account, it gets
/// a funded one.
pub(super) fn add_phone(network: &mut Network, phone: Node) -> Result<()> {
    network.check_space()?;
    network.client(phone.bank)?;
    let (at, genesis) = (network.topology.nodes.len(), std::fs::read(network.genesis_path())?);
    let has_account = phone.account.is_some();
    network.topology.nodes.push(phone);
    let enrolled = remove_dir(&network.node_dir(at)).and_then(|()| {
        let genesis = genesis::Network::decode(&genesis)?;
        network.topology.nodes[at] = initialise(network, at, &genesis, &Seed::random()?)?;
        if has_account { give_limit(network, at) } else { enrol(network, at) }
    });
    enrolled.inspect_err(|_| network.topology.nodes.truncate(at))?;
    // It fetches its limit even if a partition cuts its village off.
    network.topology.nodes[at].travelling = true;
    let granted = network.apply().and_then(|()| await_limit(network, at));
    network.topology.nodes[at].travelling = false;
    granted
}

/// Takes all devices online or offline, and then performs a step of every phone's enrolment.
fn for_each_phone(
    network: &mut Network,
    is_online: bool,
    step: fn(&Network, usize) -> Result<()>,
) -> Result<()> {
    for node in &mut network.topology.nodes {
        node.online = is_online || node.kind == Kind::Bank;
    }
    network.apply()?;
    let done = in_parallel(network.topology.phones(), |at| {
        let name = &network.topology.nodes[at].name;
        step(network, at).with_context(|| format!("cannot enrol {name}"))
    });
    done.map(drop)
}

fn bank_number(node: &Node) -> Result<BankNumber> {
    Ok(BankNumber(u16::try_from(node.bank + 1)?))
}

fn define(nodes: &[Node], seed: &Seed) -> Result<genesis::Network> {
    let banks = nodes.iter().filter(|node| node.kind == Kind::Bank).map(|node| {
        let root = SecretKey::from_seed(&seed.derive(node, "root")).public();
        Ok(genesis::Bank { number: bank_number(node)?, root, name: Text::new(node.name.clone())? })
    });
    Ok(genesis::Network::new(Definition {
        version: VERSION,
        name: Text::new("testnet".to_owned())?,
        start: START,
        epoch_seconds: EPOCH_SECONDS,
        banks: List::new(banks.collect::<Result<_>>()?)?,
    })?)
}

/// Creates a node's data directory, and returns the node with its ids and token.
fn initialise(
    network: &Network,
    at: usize,
    genesis: &genesis::Network,
    seed: &Seed,
) -> Result<Node> {
    let mut node = network.topology.nodes[at].clone();
    let (home, bank) = (Home::create(&network.node_dir(at))?, bank_number(&node)?);
    if node.kind == Kind::Bank {
        home.write_secrets("root", &[("signing", seed.derive(&node, "root"))])?;
        let (path, bank) = (network.genesis_path(), bank.to_string());
        let args = ["init", "--genesis", &path.to_string_lossy(), "--bank", &bank];
        run_json::<Value>(&network.binaries.gateway, home.dir(), &args)?;
        if network.settings.is_week {
            super::week::protect(home.dir())?;
        }
    } else {
        let secrets = ["signing", "sealing"].map(|purpose| seed.derive(&node, purpose));
        node.author = Some(device::make_from(&home, genesis, bank, secrets)?.author.to_string());
    }
    if node.kind == Kind::Phone && node.account.is_none() {
        node.account = Some(Hash(seed.derive(&node, "account")).to_string()[..32].to_owned());
    }
    node.token = home.pin_api_token()?;
    Ok(node)
}

fn enrol(network: &Network, at: usize) -> Result<()> {
    let node = &network.topology.nodes[at];
    let bank = network.client(node.bank)?;
    let (account, currency) =
        (node.account.as_deref().unwrap_or_default(), &network.topology.currency);
    let open = json!({ "name": node.name, "currency": currency, "reference": account });
    bank.post::<Value>("/v1/accounts", &open)?;
    villages::register(network, at, account)?;
    if node.opening_balance_minor > 0 {
        let deposit = json!({ "amount_minor": node.opening_balance_minor });
        bank.post::<Value>(&format!("/v1/accounts/{account}/fund"), &deposit)?;
    }
    give_limit(network, at)
}

fn give_limit(network: &Network, at: usize) -> Result<()> {
    let (node, currency) = (&network.topology.nodes[at], &network.topology.currency);
    // The limit follows the consent to an advance, so that its first halves include that.
    set_limit(network, at, if node.advance_minor > 0 { 0 } else { node.limit_minor })?;
    if node.cover_minor == 0 {
        return Ok(());
    }
    let (bank, author) = (network.client(node.bank)?, node.author.as_deref().unwrap_or_default());
    cover::give(bank, (author, currency), [node.cover_minor, node.advance_minor], node.is_agent)
}

fn set_limit(network: &Network, at: usize, limit_minor: u64) -> Result<()> {
    let node = &network.topology.nodes[at];
    let (bank, account) = (network.client(node.bank)?, &node.account);
    let sealing_key = device::keys(&Home::open(&network.node_dir(at))?)?.sealing.public();
    let limit = json!({
        "author": node.author, "sealing_key": sealing_key.to_string(), "account": account,
        "limit_minor": limit_minor, "show_name": true,
    });
    bank.post::<Value>("/v1/limits", &limit)?;
    Ok(())
}

fn await_limit(network: &Network, at: usize) -> Result<()> {
    let node = &network.topology.nodes[at];
    let (bank, phone) = (network.client(node.bank)?, network.client(at)?);
    if node.advance_minor > 0 {
        cover::accept_advance(phone, node.advance_minor)?;
        set_limit(network, at, node.limit_minor)?;
    }
    let device = format!("/v1/grants/{}", node.author.as_deref().unwrap_or_default());
    let grants = bank.get::<Value>(&device)?["grants"].take();
    let granted =
        grants.as_array().into_iter().flatten().filter_map(|it| it["limit_minor"].as_u64());
    let granted: u64 = granted.sum();
    // The card with the name comes last.
    let has_limit = |it: &Balance| it.name.is_some() && it.granted_minor >= granted;
    let (_, balance) = wait_until(|| Ok(phone.get("/v1/balance")?), has_limit)?;
    ensure!(has_limit(&balance), "its limit and name did not arrive");
    // The bank's first notice tells the phone its village's rhythm.
    let (_, mail) =
        wait_until(|| Ok(phone.get("/v1/mail")?), |it: &MailStatus| it.news_at.is_some())?;
    ensure!(mail.news_at.is_some(), "its bank's news did not arrive");
    if node.cover_minor > 0 {
        let has_cover = |it: &CoverStatus| it.active && it.agent == node.is_agent;
        let (_, cover) = wait_until(|| Ok(phone.get("/v1/cover")?), has_cover)?;
        ensure!(has_cover(&cover), "its cover did not arrive");
    }
    if node.advance_minor > 0 {
        // Only a notice that knows the limit lets the phone spend its own money.
        let own = node.limit_minor.min(node.opening_balance_minor).min(granted);
        let has_own = |it: &Balance| it.left_minor >= own;
        let (_, balance) = wait_until(|| Ok(phone.get("/v1/balance")?), has_own)?;
        ensure!(has_own(&balance), "the statement of its advance did not arrive");
    }
    Ok(())
}
