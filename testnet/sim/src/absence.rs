//! Long absences: phones that keep trading while cut off from their bank, payers who empty their
//! accounts meanwhile, staff who decide the held debts, and each phone's return for a new limit.
//! [`super::ways`] skips the idle days.

use super::identity::START;
use super::people::LIMIT;
use super::ways::CutOff;
use super::world::World;
use hundi_journal::account::Account;
use hundi_journal::debt::{Decision, HoldReason, UnpaidEntry};
use hundi_journal::input::{Input, OperationKind};
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::Currency;

const HOUR_MS: u64 = 3_600_000;
/// The most that a short payer leaves in its account, in minor units: about one payment.
const LEFT_MINOR_MAX: u64 = 200;
/// Visits within which a phone must have its whole limit: one, a renewal for each used half, and
/// another if the bank has meanwhile topped the limit up with a smaller grant.
const VISITS_MAX: u32 = 4;
/// Time between those visits, after which a renewal is due on any terms.
const BETWEEN_VISITS_MS: u64 = 37 * HOUR_MS;
/// A visit lasts at most this many rounds of the gateway's renewal check.
const VISIT_ROUNDS: u32 = 4;
const ROUND_MS: u64 = 20_000;

impl World {
    /// Whether a node now reaches only the other nodes that are cut off.
    pub(super) fn is_cut_off(&self, node: u32) -> bool {
        let (ways, villages) = (&self.scenario.ways, self.scenario.radio.villages);
        let phone = node.checked_sub(self.scenario.gateways).filter(|_| self.radio.has_outage);
        phone.is_some_and(|phone| match ways.cut_off {
            CutOff::Nobody => false,
            CutOff::Phones => ways.goes_away(self.scenario.nodes - 1 - phone),
            CutOff::Village => phone % villages == villages - 1,
        })
    }

    pub(super) fn set_outage(&mut self, has_outage: bool) {
        self.radio.has_outage = has_outage;
        self.cut_off_phones().into_iter().for_each(|node| self.cut_links(node));
    }

    fn cut_off_phones(&self) -> Vec<u32> {
        self.phones().filter(|node| self.is_cut_off(*node)).collect()
    }

    /// Has a phone that is cut off sell something to another.
    pub(super) fn trade_while_cut_off(&mut self, payee: u32) {
        let mut payers = self.cut_off_phones();
        payers.retain(|payer| *payer != payee);
        if let Some(payer) = self.ways_rng.pick(&payers) {
            self.meet_at_stall(payee, payer);
            self.request_random_amount(payee, payer);
        }
    }

    /// Withdraws nearly all that the short payers have, including reserves that were released.
    pub(super) fn empty_short_accounts(&mut self) {
        let Ok(currency) = Currency::new("INR") else { return };
        for node in self.cut_off_phones().into_iter().rev().take(self.scenario.ways.short as usize)
        {
            let (bank, customer) = (self.bank_of(node), self.node(node).customer);
            let Some((books, customer)) = self.hosts[bank as usize].bank.as_ref().zip(customer)
            else {
                continue;
            };
            let held = books.books().held(Account::Customer(customer), currency).minor();
            if held > LEFT_MINOR_MAX {
                let minor = held - self.ways_rng.below(LEFT_MINOR_MAX);
                self.truth.emptied.insert(customer);
                // Cannot fail: the amount is part of a balance.
                _ = self.operate(bank, OperationKind::Withdraw(customer), minor);
            }
        }
    }

    /// Has staff decide the held debts: three in four, or all if `is_final`. They deny one in four,
    /// and mostly leave a double spend's to its review.
    /// The entry's ID selects which, so two copies of a journal never disagree.
    pub(super) fn decide_held_debts(&mut self, bank: u32, is_final: bool) {
        let host = &self.hosts[bank as usize];
        let at_micros = 1_000_000 * host.time(self.now_ms());
        let is_due = |debt: &&UnpaidEntry| match debt.held {
            Some(HoldReason::Review) => {
                is_final || self.script.is_none() && debt.entry.0[1] % 4 == 1
            }
            held => held.is_some() && (is_final || !debt.entry.0[1].is_multiple_of(4)),
        };
        let held = host.bank.iter().flat_map(|it| it.unpaid_entries()).filter(is_due);
        let is_denied = |debt: &UnpaidEntry| match debt.held {
            // Staff know for which sales they have paid out.
            Some(HoldReason::PaidOut) => {
                host.lost_sales().any(|(books, it)| it.id == debt.entry && it.paid_out(books) > 0)
            }
            _ => debt.entry.0[2].is_multiple_of(4),
        };
        for (entry, is_denied) in Vec::from_iter(held.map(|it| (it.entry, is_denied(it)))) {
            let decision = if is_denied { Decision::Deny } else { Decision::Charge };
            self.send_to_bank(bank, Input::Note(decision.fact(entry, at_micros)));
        }
    }

    /// Funds every honest phone's account, and has it visit its bank until it has its whole limit.
    /// The auditor judges what it then holds.
    pub(super) fn regain_allowances(&mut self) {
        if !self.scenario.visits {
            return;
        }
        for bank in 0..self.hosts.len() as u32 {
            self.bank_synced(bank, self.hosts[bank as usize].life);
            self.record_debts(bank);
        }
        let key = |node: u32| Some((node, self.nodes[node as usize].device.identity?.author()));
        let mut waiting: Vec<(u32, AuthorId)> = self.phones().filter_map(key).collect();
        // A case against an earlier key withholds the limits of all its owner's phones.
        waiting.retain(|(node, key)| {
            self.has_only_honest_keys(*node) && !self.truth.compromised.contains(&key.bank)
        });
        for (node, _) in &waiting {
            if let Some(customer) = self.node(*node).customer {
                // Cannot fail: the amount is a small constant.
                _ = self.operate(self.bank_of(*node), OperationKind::Fund(customer), 10 * LIMIT);
            }
        }
        for visit in 0..VISITS_MAX {
            if waiting.is_empty() || self.violation.is_some() || self.stopped {
                return;
            }
            (0..self.nodes.len() as u32).for_each(|node| self.cut_links(node));
            self.skip_idle_time(if visit == 0 { 0 } else { BETWEEN_VISITS_MS });
            self.let_bank_time_catch_up();
            let groups = waiting.chunks(super::check::VISITORS);
            waiting = groups.flat_map(|group| self.visit_for_limits(group.to_vec())).collect();
        }
        waiting.into_iter().for_each(|(node, _)| self.record_visit(node));
    }

    /// Waits for banks that were down during the skipped days, and would issue expired grants. Each
    /// hourly bulletin gains two hours, after a day's pause.
    fn let_bank_time_catch_up(&mut self) {
        for _ in 0..24 + self.slept_ms / HOUR_MS {
            let now = u64::from(START) + self.now_ms() / 1_000;
            let mut honest =
                self.hosts.iter().filter(|it| !self.truth.compromised.contains(&it.number));
            if honest.all(|host| host.time(self.now_ms()) >= now) {
                return;
            }
            self.skip_idle_time(HOUR_MS);
        }
    }

    /// Connects phones to their banks, and returns those that still lack part of their limit.
    fn visit_for_limits(&mut self, mut phones: Vec<(u32, AuthorId)>) -> Vec<(u32, AuthorId)> {
        for (node, author) in &phones {
            let bank = self.bank_of(*node);
            self.begin_uplink(*node, bank, 30);
            self.reinstate_limit(bank, author.key);
            if self.offered(*node) < LIMIT {
                self.renew(bank, author.key.0);
            }
        }
        for _ in 0..VISIT_ROUNDS {
            self.run_for(ROUND_MS);
            phones.retain(|(node, author)| {
                let is_whole = self.offered(*node) >= LIMIT && self.is_log_decided(*node);
                if is_whole {
                    self.record_visit(*node);
                    self.cut_links(*node);
                } else {
                    self.renew_standing(self.bank_of(*node), author.key, true);
                }
                !is_whole
            });
        }
        phones.iter().for_each(|(node, _)| self.cut_links(*node));
        phones
    }

    /// Returns the most that a wallet would pay now, in minor units.
    pub(super) fn offered(&self, node: u32) -> u64 {
        self.offered_at(node, self.now_ms())
    }

    /// Like [`World::offered`], at a later time if nothing happens until then.
    pub(super) fn offered_at(&self, node: u32, at_ms: u64) -> u64 {
        let device = &self.nodes[node as usize].device;
        let now = u32::try_from(device.clock.local_time_ms(at_ms) / 1000).unwrap_or(u32::MAX);
        let balance = device.engine.as_ref().and_then(|it| it.balance(now, &device.disk));
        balance.map_or(0, |it| it.in_parts.minor())
    }

    /// Whether a wallet has the bank's answer to the last entry that it signed.
    fn is_log_decided(&self, node: u32) -> bool {
        let device = &self.nodes[node as usize].device;
        let history = device.engine.iter().flat_map(|it| it.history(&device.disk));
        history
            .filter(|it| it.outgoing)
            .max_by_key(|it| it.sequence)
            .is_none_or(|it| it.outcome.is_some())
    }

    pub(super) fn bank_of(&self, node: u32) -> u32 {
        node % u32::from(self.scenario.banks)
    }
}
