//! Workload of honest users: they request and make payments, occasionally refund, and request a new
//! spending grant before the old one runs out. They treat adversaries like any other user.

use super::event::Event;
use super::payee_notices::SentNotice;
use super::ways::Connectivity;
use super::world::{Phase, World};
use hundi_engine::ask;
use hundi_engine::wallet::PaymentView;
use hundi_engine::{Answer, Command, Input};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::money::Amount;
use hundi_ledger::request::PaymentRequest;
use std::collections::BTreeMap;

/// The context of a command that awaits the engine's response.
#[derive(Clone, Debug)]
pub(super) enum PendingCommand {
    /// Creating a payment request, to be shown to `payer`.
    Ask { payer: u32 },
    /// Paying `request`.
    Pay { payee: u32, request: PaymentRequest },
    /// Notifying a payee of payment outcomes.
    Notify(SentNotice),
    /// Any command whose response needs no follow-up.
    Other,
}

/// Maximum amount of an ordinary payment request, in minor units.
const REQUEST_MINOR_MAX: u64 = 300;
/// One request in this many is for the payer's whole offline balance.
const WHOLE_BALANCE_ONE_IN: u64 = 8;
/// The limit of every spending grant, in minor units.
pub(super) const LIMIT: u64 = 10_000;

impl World {
    /// Sends a command to a device, and tracks it until the response arrives.
    pub(super) fn command(&mut self, node: u32, command: Command, wish: PendingCommand) {
        let at = self.node(node);
        at.commands += 1;
        let id = at.commands;
        at.pending_commands.insert(id, wish);
        self.input(node, Input::Command { id, command });
    }

    /// Performs a random action for the node's user, and schedules the next one.
    pub(super) fn person_acts(&mut self, node: u32) {
        if self.phase != Phase::Storm || self.script.is_some() {
            return;
        }
        let pause_ms = 3_600_000 / u64::from(self.scenario.payments_per_hour.max(1));
        let wait_ms = self.people_rng.between(pause_ms / 4, pause_ms * 7 / 4);
        self.schedule.after(wait_ms, Event::Person { node });
        if !self.node(node).device.is_up() || self.node(node).device.has_failed() {
            return;
        }
        self.review_advance(node);
        match (self.people_rng.below(100), self.multi_grant_balance(node)) {
            (0..=5, _) => self.refund_random_payment(node),
            (6..=7, _) => self.command(node, Command::Close(ask::Close), PendingCommand::Other),
            // Return the unspent offline funds to the account, as a wallet does for an online
            // order. The order itself never reaches the bank.
            (8..=9, Some(amount)) => {
                self.command(node, Command::Recall(ask::Recall { amount }), PendingCommand::Other);
            }
            _ => {
                self.renew_if_needed(node);
                self.request_from_random_payer(node);
            }
        }
    }

    /// Returns the node's whole offline balance, if spending it needs more than one grant.
    fn multi_grant_balance(&self, node: u32) -> Option<Amount> {
        let device = &self.nodes[node as usize].device;
        let now = u32::try_from(device.clock.local_time_ms(self.now_ms()) / 1000).ok()?;
        let balance = device.engine.as_ref()?.balance(now, &device.disk)?;
        let is_more = balance.grants.iter().all(|grant| grant.cap < balance.in_parts);
        (balance.grants.len() > 1 && is_more).then_some(balance.in_parts)
    }

    fn request_from_random_payer(&mut self, node: u32) {
        if self.is_cut_off(node) {
            return self.trade_while_cut_off(node);
        }
        let way = self.node(node).connectivity;
        if way != Connectivity::Village {
            if let Some(payer) = self.pick_remote_payer(node, way) {
                self.request_random_amount(node, payer);
            }
            return;
        }
        let near: Vec<u32> = self.nodes_in_range(node);
        let payers =
            near.into_iter().filter(|near| self.nodes[*near as usize].gateway_of.is_none());
        let payers: Vec<u32> = payers.collect();
        if let Some(payer) = self.people_rng.pick(&payers) {
            self.request_random_amount(node, payer);
        }
    }

    /// Has `node` create a payment request for a random amount, to be shown to `payer`.
    pub(super) fn request_random_amount(&mut self, node: u32, payer: u32) {
        let minor = self.people_rng.between(1, REQUEST_MINOR_MAX);
        let all =
            self.multi_grant_balance(payer).filter(|_| minor.is_multiple_of(WHOLE_BALANCE_ONE_IN));
        let amount = all.or(self.all_takings(payer)).or(Amount::new(minor).ok());
        let command = Command::Request(ask::Request {
            currency: None,
            amount,
            memo: Text::new("rice").unwrap_or_default(),
            expires_s: 900,
            standing: false,
            hints: List::default(),
        });
        self.command(node, command, PendingCommand::Ask { payer });
    }

    fn refund_random_payment(&mut self, node: u32) {
        let device = &self.nodes[node as usize].device;
        let Some(engine) = &device.engine else { return };
        let history = engine.history(&device.disk);
        let returned = |view: &PaymentView| view.refund.map_or(Amount::ZERO, |(_, sum)| sum);
        let received = history.iter().filter(|view| !view.outgoing && returned(view) < view.sum);
        let received: Vec<_> = received.map(|view| (view.id, returned(view))).collect();
        let Some((payment, returned)) = self.people_rng.pick(&received) else { return };
        let sum = self.people_rng.percent(50).then(|| Amount::new(1).ok()).flatten();
        let memo = Text::new("sorry").unwrap_or_default();
        self.command(
            node,
            Command::Refund(ask::Refund { payment, sum, returned, memo }),
            PendingCommand::Other,
        );
    }

    /// Requests a new spending grant, with 40% probability, if the phone has none or less than a
    /// quarter of it is left.
    fn renew_if_needed(&mut self, node: u32) {
        let device = &self.nodes[node as usize].device;
        let Some(engine) = &device.engine else { return };
        let now =
            u32::try_from(device.clock.local_time_ms(self.now_ms()) / 1000).unwrap_or(u32::MAX);
        let Some(balance) = engine.balance(now, &device.disk) else { return };
        let low = balance.grant.is_none_or(|grant| grant.left.minor() < LIMIT / 4);
        if low && self.people_rng.percent(40) {
            let limit = Amount::new(LIMIT).unwrap_or(Amount::ZERO);
            self.command(
                node,
                Command::RequestGrant(ask::RequestGrant { limit }),
                PendingCommand::Other,
            );
        }
    }

    /// Handles a device's response to a command.
    pub(super) fn handle_answer(&mut self, node: u32, id: u64, answer: Answer) {
        let Some(wish) = self.node(node).pending_commands.remove(&id) else { return };
        match (wish, answer) {
            (PendingCommand::Ask { payer }, Answer::Request(Ok(request))) => {
                let wait_ms = self.people_rng.between(500, 4_000);
                let request = Box::new(request);
                self.schedule.after(wait_ms, Event::Shown { payer, payee: node, request });
            }
            (PendingCommand::Pay { payee, .. }, Answer::Pay(Ok(id))) => {
                self.record_signed_payment(node, payee, id)
            }
            (PendingCommand::Notify(sent), Answer::Tell(Some(times))) => {
                self.record_sent_notice(times, sent)
            }
            (PendingCommand::Pay { .. }, Answer::Pay(Err(_))) => self.counters.held_back += 1,
            (_, Answer::Recall(Ok(_))) => self.counters.recalls += 1,
            _ => {}
        }
    }

    /// Has a payer pay the request that it has just scanned.
    pub(super) fn request_shown(&mut self, payer: u32, payee: u32, request: PaymentRequest) {
        let Some(request) = self.intercept_request(payer, payee, request) else { return };
        if self.phase != Phase::Storm || !self.node(payer).device.is_up() {
            return;
        }
        if self.adversary_handle_request(payer, payee, &request) {
            return;
        }
        let (amount, memo, category, again) = (None, None, 0, false);
        let command =
            Command::Pay(ask::Pay { request: request.clone(), amount, memo, category, again });
        self.command(payer, command, PendingCommand::Pay { payee, request });
    }

    /// Handles the commands that a crash interrupted. Most payers scan the request again later,
    /// which is safe because paying a request is idempotent.
    pub(super) fn retry_interrupted_payments(
        &mut self,
        node: u32,
        wishes: BTreeMap<u64, PendingCommand>,
    ) {
        for wish in wishes.into_values() {
            if let PendingCommand::Pay { payee, request } = wish
                && self.people_rng.percent(70)
            {
                let wait_ms = self.people_rng.between(5_000, 300_000);
                let request = Box::new(request);
                self.schedule.after(wait_ms, Event::Shown { payer: node, payee, request });
            }
        }
    }
}
