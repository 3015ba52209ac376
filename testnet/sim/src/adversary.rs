//! Adversaries: malicious nodes that hold keys and send raw frames. Each kind has a `Behaviour`
//! with hooks for timer ticks, new links, outgoing frames and payment requests. Related kinds share
//! a submodule. To add a kind, extend [`Kind`] and `Behaviour::new`, and implement its hooks there.
//!
//! An adversary also runs a real engine, so it follows the protocol wherever it does not deviate on
//! purpose. It reads only data that reached its own node.

mod collude;
mod double_spend;
mod flood;
mod forge;
mod insider;
mod key_reuse;
mod overdraw;
mod payee;
mod payer;
mod relay;
mod zero_amount;

use super::event::Event;
use super::world::World;
use collude::Colluder;
use double_spend::DoubleSpender;
use flood::{CertifiedFlooder, Crowder, Flooder};
use hundi_journal::input::Input;
use hundi_ledger::request::PaymentRequest;
use insider::TwoFacedBank;
use key_reuse::{ClonedPhone, RestoredBackup};
use overdraw::Overdrawer;
use payee::{LateClaimer, RefuseThenSubmit};
use payer::{Deviation, FaultyPayer};
use relay::{LiarInSync, Replayer, SelectiveRelay, SilentPayee, StaleCheckpoint, Withholder};
use serde::{Deserialize, Serialize};
use zero_amount::{Forker, Sweeper};

/// A kind of adversary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Signs several payments with one sequence number and hands each to another payee.
    DoubleSpender,
    /// Clones an honest phone's disk and keys, so that both copies pay.
    ClonedPhone,
    /// Rolls its own disk back to a backup and pays again.
    RestoredBackup,
    /// Floods peers with garbage and with entries signed by unenrolled keys.
    Flooder,
    /// Floods peers with entries from its enrolled key, many of them contradictory or far beyond
    /// the window of sequence numbers that relays store.
    CertifiedFlooder,
    /// Receives other authors' items but relays none of them.
    WithholdingRelay,
    /// Presents an outdated bank checkpoint to payees.
    StaleCheckpoint,
    /// Corrupts, drops and duplicates sync messages.
    LiarInSync,
    /// Relays no items about half of the authors, and no double-spend proofs or freezes.
    SelectiveRelay,
    /// Receives payments but sends no reply or receipt. The payments must still settle.
    SilentPayee,
    /// Resends frames that it sent earlier.
    Replayer,
    /// Backdates its payments by 30 days.
    Backdater,
    /// Understates its running total, so that its payments overlap.
    FalseTotal,
    /// Signs consecutive log entries whose running spending totals do not match, and withholds some
    /// of the entries in between.
    NeighbourBreaker,
    /// Encrypts payments so that the payee can decrypt them but the bank cannot.
    WrongKey,
    /// Signs a long second branch of its log, which conflicts with the first.
    LongBranch,
    /// Uses a copy of a bank's journal and keys to sign conflicting records with the same versions.
    TwoFacedBank,
    /// Double-spends on honest payees and on accomplices, one of whom refunds the money.
    RefundLaunderer,
    /// Double-spends to accomplices so that the bank must pay them from its double-spend guarantee,
    /// and submits some payments late.
    Colluder,
    /// Withholds the payments that it receives, and submits them just before or after the bank's
    /// deadline for claiming them.
    LateClaimer,
    /// Signs both an acceptance and a refusal of a payment, and sends both with the payment.
    RefuseThenSubmit,
    /// Submits zero-amount log entries that reuse the sequence numbers of its earlier payments,
    /// then shows the bank's resulting checkpoint to the payees so that the payments look already
    /// processed.
    Sweeper,
    /// Pays normally, then signs many different entries with its next sequence number.
    Forker,
    /// Has its bank freeze many keys, so that the freeze records fill the phones with little
    /// storage.
    Crowder,
    /// Spends its whole advance with a modified wallet, again after each renewal. Half of them then
    /// double-spend on an accomplice, who claims under its cover.
    Overdrawer,
}

impl Kind {
    /// All adversary kinds.
    pub const ALL: [Self; 25] = [
        Self::DoubleSpender,
        Self::ClonedPhone,
        Self::RestoredBackup,
        Self::Flooder,
        Self::CertifiedFlooder,
        Self::WithholdingRelay,
        Self::StaleCheckpoint,
        Self::LiarInSync,
        Self::SelectiveRelay,
        Self::SilentPayee,
        Self::Replayer,
        Self::Backdater,
        Self::FalseTotal,
        Self::NeighbourBreaker,
        Self::WrongKey,
        Self::LongBranch,
        Self::TwoFacedBank,
        Self::RefundLaunderer,
        Self::Colluder,
        Self::LateClaimer,
        Self::RefuseThenSubmit,
        Self::Sweeper,
        Self::Forker,
        Self::Crowder,
        Self::Overdrawer,
    ];

    /// Returns the kinds from which a random scenario picks its adversaries. Excludes `Crowder`,
    /// which is too expensive, and kinds that use a separate PRNG stream to keep recorded seeds
    /// reproducible.
    pub fn of_the_mix() -> impl Iterator<Item = Self> {
        let apart = |kind: &Self| {
            matches!(kind, Self::Crowder | Self::Overdrawer)
                || Self::DRAWN_SEPARATELY.contains(kind)
        };
        Self::ALL.into_iter().filter(move |kind| !apart(kind))
    }

    /// Kinds that are added to a random scenario from a separate PRNG stream.
    pub(super) const DRAWN_SEPARATELY: [Self; 2] = [Self::Sweeper, Self::Forker];
}

/// An adversary's strategy and state.
pub(super) enum Behaviour {
    DoubleSpender(Box<DoubleSpender>),
    ClonedPhone(ClonedPhone),
    RestoredBackup(RestoredBackup),
    Flooder(Flooder),
    CertifiedFlooder(CertifiedFlooder),
    Withholder(Withholder),
    StaleCheckpoint(StaleCheckpoint),
    LiarInSync(LiarInSync),
    SelectiveRelay(SelectiveRelay),
    SilentPayee(SilentPayee),
    Replayer(Replayer),
    FaultyPayer(FaultyPayer),
    TwoFacedBank(Box<TwoFacedBank>),
    Colluder(Colluder),
    LateClaimer(LateClaimer),
    RefuseThenSubmit(RefuseThenSubmit),
    Sweeper(Box<Sweeper>),
    Forker(Forker),
    Crowder(Crowder),
    Overdrawer(Overdrawer),
}

impl Behaviour {
    pub(super) fn new(kind: Kind) -> Self {
        match kind {
            Kind::DoubleSpender => Self::DoubleSpender(Box::default()),
            Kind::ClonedPhone => Self::ClonedPhone(ClonedPhone::default()),
            Kind::RestoredBackup => Self::RestoredBackup(RestoredBackup::default()),
            Kind::Flooder => Self::Flooder(Flooder),
            Kind::CertifiedFlooder => Self::CertifiedFlooder(CertifiedFlooder::default()),
            Kind::WithholdingRelay => Self::Withholder(Withholder),
            Kind::StaleCheckpoint => Self::StaleCheckpoint(StaleCheckpoint::default()),
            Kind::LiarInSync => Self::LiarInSync(LiarInSync),
            Kind::SelectiveRelay => Self::SelectiveRelay(SelectiveRelay),
            Kind::SilentPayee => Self::SilentPayee(SilentPayee),
            Kind::Replayer => Self::Replayer(Replayer::default()),
            Kind::Backdater => Self::faulty_payer(Deviation::Backdates),
            Kind::FalseTotal => Self::faulty_payer(Deviation::FalseTotal),
            Kind::NeighbourBreaker => Self::faulty_payer(Deviation::BreaksNeighbours),
            Kind::WrongKey => Self::faulty_payer(Deviation::WrongKey),
            Kind::LongBranch => Self::faulty_payer(Deviation::LongBranch),
            Kind::TwoFacedBank => Self::TwoFacedBank(Box::default()),
            Kind::RefundLaunderer => Self::Colluder(Colluder::new(true)),
            Kind::Colluder => Self::Colluder(Colluder::new(false)),
            Kind::LateClaimer => Self::LateClaimer(LateClaimer::default()),
            Kind::RefuseThenSubmit => Self::RefuseThenSubmit(RefuseThenSubmit::default()),
            Kind::Sweeper => Self::Sweeper(Box::default()),
            Kind::Forker => Self::Forker(Forker::default()),
            Kind::Crowder => Self::Crowder(Crowder::default()),
            Kind::Overdrawer => Self::Overdrawer(Overdrawer::default()),
        }
    }

    fn faulty_payer(twist: Deviation) -> Self {
        Self::FaultyPayer(FaultyPayer::new(twist))
    }

    /// Runs the adversary's timer action. Returns the milliseconds until the next tick, or `None`
    /// to stop.
    fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        match self {
            Self::DoubleSpender(mind) => mind.tick(world, me),
            Self::ClonedPhone(mind) => mind.tick(world, me),
            Self::RestoredBackup(mind) => mind.tick(world, me),
            Self::Flooder(mind) => mind.tick(world, me),
            Self::CertifiedFlooder(mind) => mind.tick(world, me),
            Self::Replayer(mind) => mind.tick(world, me),
            Self::FaultyPayer(mind) => mind.tick(world, me),
            Self::TwoFacedBank(mind) => mind.tick(world, me),
            Self::Colluder(mind) => mind.tick(world, me),
            Self::RefuseThenSubmit(mind) => mind.tick(world, me),
            Self::Sweeper(mind) => mind.tick(world, me),
            Self::Forker(mind) => mind.tick(world, me),
            Self::Crowder(mind) => mind.tick(world, me),
            Self::Overdrawer(mind) => mind.tick(world, me),
            Self::LateClaimer(_)
            | Self::Withholder(_)
            | Self::StaleCheckpoint(_)
            | Self::LiarInSync(_)
            | Self::SelectiveRelay(_)
            | Self::SilentPayee(_) => None,
        }
    }

    /// Called when a link to a peer comes up.
    fn link_up(&mut self, world: &mut World, me: u32, link: u64) {
        match self {
            Self::DoubleSpender(mind) => mind.link_up(world, me, link),
            Self::CertifiedFlooder(mind) => mind.link_up(world, me, link),
            Self::FaultyPayer(mind) => mind.link_up(world, me, link),
            Self::TwoFacedBank(mind) => mind.link_up(world, me, link),
            Self::Colluder(mind) => mind.link_up(world, me, link),
            Self::Sweeper(mind) => mind.link_up(world, me),
            Self::Forker(mind) => mind.link_up(world, me),
            _ => {}
        }
    }

    /// Returns the frames to transmit in place of an outgoing frame.
    fn rewrite_frame(&mut self, world: &mut World, me: u32, bytes: Vec<u8>) -> Vec<Vec<u8>> {
        match self {
            Self::Withholder(mind) => mind.rewrite_frame(world, me, bytes),
            Self::StaleCheckpoint(mind) => mind.rewrite_frame(world, me, bytes),
            Self::LiarInSync(mind) => mind.rewrite_frame(world, me, bytes),
            Self::SelectiveRelay(mind) => mind.rewrite_frame(world, bytes),
            Self::SilentPayee(mind) => mind.rewrite_frame(world, bytes),
            Self::Replayer(mind) => mind.rewrite_frame(bytes),
            Self::LateClaimer(mind) => mind.rewrite_frame(world, me, bytes),
            Self::Sweeper(mind) => mind.rewrite_frame(world, me, bytes),
            _ => vec![bytes],
        }
    }

    /// Returns the items that the adversary withholds in order to submit them to its bank late.
    fn withheld_items(&mut self) -> Option<&mut Vec<Vec<u8>>> {
        match self {
            Self::Colluder(mind) => Some(mind.withheld_items()),
            Self::LateClaimer(mind) => Some(mind.withheld_items()),
            _ => None,
        }
    }

    /// Handles a payment request. Returns `false` to let the node's engine pay it normally.
    fn handle_request(
        &mut self,
        world: &mut World,
        me: u32,
        payee: u32,
        request: &PaymentRequest,
    ) -> bool {
        match self {
            Self::DoubleSpender(mind) => mind.handle_request(world, me, payee, request),
            Self::FaultyPayer(mind) => mind.handle_request(world, me, payee, request),
            Self::Colluder(mind) => mind.handle_request(world, me, payee, request),
            Self::Sweeper(mind) => mind.handle_request(world, me, payee, request),
            Self::Flooder(_) | Self::CertifiedFlooder(_) => true,
            _ => false,
        }
    }
}

impl World {
    /// Runs a hook on the node's adversary behaviour. Returns `otherwise` if the node is honest or
    /// the fault-injection phase is over.
    fn with_behaviour<T>(
        &mut self,
        node: u32,
        otherwise: T,
        hook: impl FnOnce(&mut Behaviour, &mut World) -> T,
    ) -> T {
        let stormy = self.is_stormy();
        let Some(mut mind) = self.node(node).behaviour.take_if(|_| stormy) else {
            return otherwise;
        };
        let done = (self.counters.frames, self.counters.crashes);
        let outcome = hook(&mut mind, self);
        self.node(node).behaviour = Some(mind);
        if done != (self.counters.frames, self.counters.crashes) {
            self.record_attack(node);
        }
        outcome
    }

    /// Submits a random half of the items that adversaries withheld to their banks, which accept
    /// items from anybody. Called before and after the deadline for claiming payments.
    pub(super) fn submit_withheld_items(&mut self) {
        for node in 0..self.nodes.len() as u32 {
            let at = &mut self.nodes[node as usize];
            let kept = at.behaviour.as_mut().and_then(Behaviour::withheld_items);
            let (Some(kept), Some(rng)) = (kept, self.adversary_rngs.get_mut(&node)) else {
                continue;
            };
            let (items, rest) = std::mem::take(kept).into_iter().partition(|_| rng.percent(50));
            *kept = rest;
            let bank = node % u32::from(self.scenario.banks);
            self.send_to_bank(bank, Input::Submit { items });
        }
    }

    pub(super) fn tick_adversary(&mut self, node: u32) {
        let next = self.with_behaviour(node, None, |mind, world| mind.tick(world, node));
        if let Some(wait_ms) = next {
            self.schedule.after(wait_ms, Event::Scheme { node });
        }
    }

    pub(super) fn adversary_link_up(&mut self, node: u32, link: u64) {
        self.with_behaviour(node, (), |mind, world| mind.link_up(world, node, link));
    }

    pub(super) fn adversary_rewrite_frame(&mut self, node: u32, bytes: Vec<u8>) -> Vec<Vec<u8>> {
        if self.node(node).is_honest() {
            return vec![bytes];
        }
        let meant = bytes.clone();
        let sent = self
            .with_behaviour(node, Vec::new(), |mind, world| mind.rewrite_frame(world, node, bytes));
        if self.is_stormy() && sent != [meant] {
            self.record_attack(node);
        }
        sent
    }

    fn record_attack(&mut self, node: u32) {
        if let Some(kind) = self.node(node).adversary {
            self.coverage.record_attack(kind);
        }
    }

    pub(super) fn adversary_handle_request(
        &mut self,
        payer: u32,
        payee: u32,
        request: &PaymentRequest,
    ) -> bool {
        self.with_behaviour(payer, false, |mind, world| {
            mind.handle_request(world, payer, payee, request)
        })
    }
}
