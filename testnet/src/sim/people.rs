//! Workload of honest users: they request and make payments, occasionally refund, and request a new
//! spending grant before the old one runs out. They treat adversaries like any other user.

use super::event::Event;
use super::news::Sent;
use super::ways::Way;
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
pub(super) enum Wish {
    /// Creating a payment request, to be shown to `payer`.
    Ask { payer: u32 },
    /// Paying `request`.
    Pay { payee: u32, request: PaymentRequest },
    /// Notifying a payee of payment outcomes.
    Tell(Sent),
    /// Any command whose response needs no follow-up.
    Else,
}

/// Maximum amount of an ordinary payment request, in minor units.
const ASKED_MAX: u64 = 300;
/// One request in this many is for the payer's whole offline balance.
const ALL_ONE_IN: u64 = 8;
/// The limit of every spending grant, in minor units.
pub(super) const LIMIT: u64 = 10_000;

impl World {
    /// Sends a command to a device, and tracks it until the response arrives.
    pub(super) fn command(&mut self, node: u32, command: Command, wish: Wish) {
        let at = self.node(node);
        at.commands += 1;
        let id = at.commands;
        at.wishes.insert(id, wish);
        self.input(node, Input::Command { id, command });
    }

    /// Performs a random action for the node's user, and schedules the next one.
    pub(super) fn person_acts(&mut self, node: u32) {
        if self.phase != Phase::Storm || self.stage.is_some() {
            return;
        }
        let pause_ms = 3_600_000 / u64::from(self.scenario.payments_per_hour.max(1));
        let wait_ms = self.people.between(pause_ms / 4, pause_ms * 7 / 4);
        self.schedule.after(wait_ms, Event::Person { node });
        if !self.node(node).device.is_up() || self.node(node).device.has_failed() {
            return;
        }
        match (self.people.below(100), self.purse(node)) {
            (0..=5, _) => self.refund_something(node),
            (6..=7, _) => self.command(node, Command::Close(ask::Close), Wish::Else),
            // Return the reserved money to the account, as for an online order that never reaches
            // the bank.
            (8..=9, Some(amount)) => {
                self.command(node, Command::Recall(ask::Recall { amount }), Wish::Else);
            }
            _ => {
                self.renew_if_needed(node);
                self.ask_somebody(node);
            }
        }
    }

    /// Returns the node's whole offline balance, if spending it needs more than one grant.
    fn purse(&self, node: u32) -> Option<Amount> {
        let device = &self.nodes[node as usize].device;
        let now = u32::try_from(device.clock.shows(self.now_ms()) / 1000).ok()?;
        let balance = device.engine.as_ref()?.balance(now, &device.disk)?;
        let is_more = balance.grants.iter().all(|grant| grant.cap < balance.in_parts);
        (balance.grants.len() > 1 && is_more).then_some(balance.in_parts)
    }

    fn ask_somebody(&mut self, node: u32) {
        let way = self.node(node).way;
        if way != Way::Village {
            if let Some(payer) = self.asked_from_afar(node, way) {
                self.ask_for_money(node, payer);
            }
            return;
        }
        let near: Vec<u32> = self.near(node);
        let payers = near.into_iter().filter(|near| self.nodes[*near as usize].site.is_none());
        let payers: Vec<u32> = payers.collect();
        if let Some(payer) = self.people.pick(&payers) {
            self.ask_for_money(node, payer);
        }
    }

    /// Has `node` create a payment request for a random amount, to be shown to `payer`.
    pub(super) fn ask_for_money(&mut self, node: u32, payer: u32) {
        let minor = self.people.between(1, ASKED_MAX);
        let all = self.purse(payer).filter(|_| minor.is_multiple_of(ALL_ONE_IN));
        let amount = all.or(Amount::new(minor).ok());
        let command = Command::Request(ask::Request {
            currency: None,
            amount,
            memo: Text::new("rice").unwrap_or_default(),
            expires_s: 900,
            standing: false,
            hints: List::default(),
        });
        self.command(node, command, Wish::Ask { payer });
    }

    fn refund_something(&mut self, node: u32) {
        let device = &self.nodes[node as usize].device;
        let Some(engine) = &device.engine else { return };
        let history = engine.history(&device.disk);
        let returned = |view: &PaymentView| view.refund.map_or(Amount::ZERO, |(_, sum)| sum);
        let received = history.iter().filter(|view| !view.outgoing && returned(view) < view.sum);
        let received: Vec<_> = received.map(|view| (view.id, returned(view))).collect();
        let Some((payment, returned)) = self.people.pick(&received) else { return };
        let sum = self.people.percent(50).then(|| Amount::new(1).ok()).flatten();
        let memo = Text::new("sorry").unwrap_or_default();
        self.command(
            node,
            Command::Refund(ask::Refund { payment, sum, returned, memo }),
            Wish::Else,
        );
    }

    /// Requests a new spending grant, with 40% probability, if there is none or less than a quarter
    /// is left.
    fn renew_if_needed(&mut self, node: u32) {
        let device = &self.nodes[node as usize].device;
        let Some(engine) = &device.engine else { return };
        let now = u32::try_from(device.clock.shows(self.now_ms()) / 1000).unwrap_or(u32::MAX);
        let Some(balance) = engine.balance(now, &device.disk) else { return };
        let low = balance.grant.is_none_or(|grant| grant.left.minor() < LIMIT / 4);
        if low && self.people.percent(40) {
            let limit = Amount::new(LIMIT).unwrap_or(Amount::ZERO);
            self.command(node, Command::RequestGrant(ask::RequestGrant { limit }), Wish::Else);
        }
    }

    /// Handles a device's response to a command.
    pub(super) fn answered(&mut self, node: u32, id: u64, answer: Answer) {
        let Some(wish) = self.node(node).wishes.remove(&id) else { return };
        match (wish, answer) {
            (Wish::Ask { payer }, Answer::Request(Ok(request))) => {
                let wait_ms = self.people.between(500, 4_000);
                let request = Box::new(request);
                self.schedule.after(wait_ms, Event::Shown { payer, payee: node, request });
            }
            (Wish::Pay { payee, .. }, Answer::Pay(Ok(id))) => self.told_paid(node, payee, id),
            (Wish::Tell(sent), Answer::Tell(Some(times))) => self.has_told(times, sent),
            (Wish::Pay { .. }, Answer::Pay(Err(_))) => self.counters.held_back += 1,
            (_, Answer::Recall(Ok(_))) => self.counters.recalls += 1,
            _ => {}
        }
    }

    /// Has a payer pay the request that it has just scanned.
    pub(super) fn request_shown(&mut self, payer: u32, payee: u32, request: PaymentRequest) {
        let Some(request) = self.kept_by_stage(payer, payee, request) else { return };
        if self.phase != Phase::Storm || !self.node(payer).device.is_up() {
            return;
        }
        if self.scheme_on_request(payer, payee, &request) {
            return;
        }
        let (amount, memo, category, again) = (None, None, 0, false);
        let command =
            Command::Pay(ask::Pay { request: request.clone(), amount, memo, category, again });
        self.command(payer, command, Wish::Pay { payee, request });
    }

    /// Handles the commands that a crash interrupted. Most payers scan the request again later,
    /// which is safe because paying a request is idempotent.
    pub(super) fn wishes_lost(&mut self, node: u32, wishes: BTreeMap<u64, Wish>) {
        for wish in wishes.into_values() {
            if let Wish::Pay { payee, request } = wish
                && self.people.percent(70)
            {
                let wait_ms = self.people.between(5_000, 300_000);
                let request = Box::new(request);
                self.schedule.after(wait_ms, Event::Shown { payer: node, payee, request });
            }
        }
    }
}
