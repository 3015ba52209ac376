//! Support for scripted experiments, which control links and payments themselves instead of using
//! the random workload. It records when each node receives the items of interest.

use super::people::PendingCommand;
use super::roles::Replication;
use super::scenario::Scenario;
use super::world::{Phase, World};
use anyhow::{Context, Result, ensure};
use hundi_engine::ask;
use hundi_engine::limits::PUBLISH_ITEMS_MAX;
use hundi_engine::parcel::{Parcel, ParcelReceiver};
use hundi_engine::wallet::PaymentState;
use hundi_engine::{Command, Event as EngineEvent, Input};
use hundi_journal::account::Account;
use hundi_journal::input::OperationKind;
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::money::Amount;
use hundi_ledger::replica::Key;
use hundi_ledger::request::PaymentRequest;
use hundi_people::rupees;
use std::collections::{BTreeMap, BTreeSet};

/// Time allowed for commands to complete and become durable.
const SETTLES_MS: u64 = 10_000;

/// When each node first had an item, in milliseconds since the run began.
pub(super) type Arrivals = BTreeMap<u32, u64>;

/// A payment request that its payer has scanned.
pub(super) struct ScannedRequest {
    pub(super) payer: u32,
    pub(super) payee: u32,
    request: PaymentRequest,
}

/// State and observations of a scripted experiment.
#[derive(Default)]
pub(super) struct ScriptState {
    /// Payers that pay only when the experiment tells them to.
    scripted_payers: BTreeSet<u32>,
    shown: Vec<ScannedRequest>,
    /// Authors whose entries and double-spend proofs are tracked.
    watched: BTreeSet<AuthorId>,
    entries: BTreeMap<Hash, Arrivals>,
    proven: BTreeMap<AuthorId, Arrivals>,
    /// When each node reported a payment as settled.
    settled: BTreeMap<Hash, Arrivals>,
    /// The last bundle of items that the village hub sent to a phone for carrying to the bank.
    /// `receiving` reassembles the next one.
    pub(super) parcel: Option<Parcel>,
    pub(super) receiving: ParcelReceiver,
}

impl ScriptState {
    /// Returns the IDs of the tracked entries that any node has.
    pub(super) fn entry_ids(&self) -> BTreeSet<Hash> {
        self.entries.keys().copied().collect()
    }

    /// Returns when each node first had `entry`.
    pub(super) fn entry_arrivals(&self, entry: &Hash) -> Arrivals {
        self.entries.get(entry).cloned().unwrap_or_default()
    }

    /// Returns when `node` reported the payment as settled.
    pub(super) fn settled_at(&self, entry: &Hash, node: u32) -> Option<u64> {
        self.settled.get(entry)?.get(&node).copied()
    }

    /// Returns when each node first had a double-spend proof against `author`.
    pub(super) fn proof_arrivals(&self, author: &AuthorId) -> Arrivals {
        self.proven.get(author).cloned().unwrap_or_default()
    }
}

impl World {
    /// Builds the initial state for a scripted experiment: all phones are enrolled, with no links
    /// and no random workload.
    pub(super) fn scripted(seed: u64, scenario: &Scenario) -> Result<Self> {
        Self::scripted_with(seed, scenario, Replication::Everyone)
    }

    pub(super) fn scripted_with(
        seed: u64,
        scenario: &Scenario,
        replication: Replication,
    ) -> Result<Self> {
        let mut world = Self::with_replication(seed, scenario.clone(), None, replication)?;
        world.phase = Phase::Scripted;
        world.script = Some(ScriptState::default());
        Ok(world)
    }

    /// Returns the node numbers of all phones.
    pub(super) fn phones(&self) -> std::ops::Range<u32> {
        self.scenario.gateways..self.nodes.len() as u32
    }

    /// Gives every phone all bank records, as in a village that has long been in sync.
    pub(super) fn distribute_bank_records(&mut self) {
        let records: Vec<Vec<u8>> = self.hosts.iter().flat_map(|host| host.records()).collect();
        for node in self.phones() {
            for items in records.chunks(PUBLISH_ITEMS_MAX) {
                self.command(
                    node,
                    Command::Publish(ask::Publish { items: items.to_vec() }),
                    PendingCommand::Other,
                );
            }
        }
        self.run_for(SETTLES_MS);
    }

    /// Runs the simulation for `ms` milliseconds.
    pub(super) fn run_for(&mut self, ms: u64) {
        self.run_until(self.now_ms() + ms);
    }

    /// Fails if any invariant has been violated so far.
    pub(super) fn ensure_no_violation(&self) -> Result<()> {
        ensure!(
            self.violation.is_none(),
            "{}",
            self.violation.iter().map(ToString::to_string).collect::<String>()
        );
        Ok(())
    }

    /// Has `payee` request a payment from `payer`, who does not pay until the experiment calls
    /// `pay`.
    pub(super) fn request_payment(&mut self, payee: u32, payer: u32, minor: u64) {
        let author = self.node(payer).device.identity.map(|it| it.author());
        if let Some(stage) = &mut self.script {
            stage.scripted_payers.insert(payer);
            stage.watched.extend(author);
        }
        let command = Command::Request(ask::Request {
            currency: None,
            amount: Amount::new(minor).ok(),
            memo: Text::new("rice").unwrap_or_default(),
            expires_s: 900,
            standing: false,
            hints: List::default(),
        });
        self.command(payee, command, PendingCommand::Ask { payer });
    }

    /// Queues a scanned request if its payer is scripted. Otherwise returns it for normal handling.
    pub(super) fn intercept_request(
        &mut self,
        payer: u32,
        payee: u32,
        request: PaymentRequest,
    ) -> Option<PaymentRequest> {
        match self.script.as_mut().filter(|stage| stage.scripted_payers.contains(&payer)) {
            Some(stage) => {
                stage.shown.push(ScannedRequest { payer, payee, request });
                None
            }
            None => Some(request),
        }
    }

    /// Waits for payers to scan the outstanding requests, and returns those requests.
    pub(super) fn read_requests(&mut self) -> Vec<ScannedRequest> {
        self.run_for(SETTLES_MS);
        self.script.as_mut().map(|stage| std::mem::take(&mut stage.shown)).unwrap_or_default()
    }

    /// Has the payer pay a scanned request now.
    pub(super) fn pay(&mut self, shown: ScannedRequest) {
        let ScannedRequest { payer, payee, request } = shown;
        let (amount, memo, category, again) = (None, None, 0, false);
        let command =
            Command::Pay(ask::Pay { request: request.clone(), amount, memo, category, again });
        self.command(payer, command, PendingCommand::Pay { payee, request });
    }

    /// Withdraws all but `minor` from a phone's account, as a cheat does before it pays.
    pub(super) fn withdraw_all_but(&mut self, node: u32, minor: u64) -> Result<()> {
        let (bank, customer) =
            (self.bank_of(node), self.node(node).customer.context("not a phone")?);
        let books = self.hosts[bank as usize].bank.as_ref().context("the bank is down")?.books();
        match books.held(Account::Customer(customer), rupees()).minor().saturating_sub(minor) {
            0 => Ok(()),
            surplus => self.operate(bank, OperationKind::Withdraw(customer), surplus),
        }
    }

    /// Replaces phone `onto` with a clone of phone `of`, including its keys.
    pub(super) fn clone_phone(&mut self, of: u32, onto: u32) -> Result<()> {
        let original = &self.nodes[of as usize].device;
        let (identity, image) = (original.identity, original.disk.image());
        self.truth.unsafe_keys.extend(identity.map(|it| it.author()));
        let at = self.node(onto);
        at.device.crash(0);
        at.device.identity = identity;
        at.device.replace_disk(image);
        at.wake_ms = None;
        at.device.start().map_err(|error| anyhow::anyhow!("the copy: {}", error.0))?;
        self.input(onto, Input::Tick);
        Ok(())
    }

    /// Disconnects a node and shuts it down, without scheduling a restart.
    pub(super) fn shut_down(&mut self, node: u32) {
        self.cut_links(node);
        self.node(node).device.crash(usize::MAX);
    }

    /// Records the arrival times of tracked entries, settlements and double-spend proofs.
    pub(super) fn record_arrival(&mut self, node: u32, event: &EngineEvent) {
        let now_ms = self.now_ms();
        let Some(stage) = &mut self.script else { return };
        match event {
            EngineEvent::ItemNew { key: Key::Entry(author, id) }
                if stage.watched.contains(author) =>
            {
                stage.entries.entry(*id).or_default().entry(node).or_insert(now_ms);
            }
            EngineEvent::PaymentChanged { id, state: PaymentState::Settled } => {
                stage.settled.entry(*id).or_default().entry(node).or_insert(now_ms);
            }
            EngineEvent::Proven { author } if stage.watched.contains(author) => {
                stage.proven.entry(*author).or_default().entry(node).or_insert(now_ms);
            }
            _ => {}
        }
    }
}
