//! Shop cover: the bank covers two phones in three, which claim whenever they reach it. Checks that
//! every guaranteed sale is paid exactly once, and that claims never raise the bank's worst case.
//! Staff's pay-outs for lost sales count as payments.

use super::Invariant;
use super::bank::BankHost;
use super::canary::Bug;
use super::check::ObservedJournal;
use super::world::World;
use hundi_engine::Control;
use hundi_engine::cover::GuaranteeStatus;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::cover::Action;
use hundi_journal::input::Keys;
use hundi_journal::output::Outputs;
use hundi_journal::transaction::Posting;
use hundi_ledger::cover::{ClaimError, CoverClaim, CoverTerms};
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_people::rupees;
use std::collections::BTreeMap;

/// The ceiling in random runs, in minor units. A payer's quarter is a few sales.
pub(super) const CEILING: u64 = 2_000;
/// Requests that a phone sends in one contact, at most.
const ROUNDS_MAX: u32 = 8;

impl World {
    pub(super) fn has_cover(&self, node: u32) -> bool {
        self.scenario.visits && !node.is_multiple_of(3) || self.is_overdrawer(node)
    }

    /// Has the bank cover a phone, which fetches the cover at once.
    pub(super) fn give_cover(&mut self, node: u32, ceiling: u64) {
        let (bank, identity) = (self.bank_of(node), self.node(node).device.identity);
        let (Some(identity), Ok(ceiling)) = (identity, Amount::new(ceiling)) else { return };
        let now = u32::try_from(self.hosts[bank as usize].time(self.now_ms())).unwrap_or(u32::MAX);
        let terms = CoverTerms::new(ceiling, None, now);
        let action = Action::SetCover { device: identity.author().key, terms, is_custom: true };
        self.call_bank(bank, |it, now, entropy, keys| it.act(now, entropy, action, keys));
        self.record_worst_case(bank);
        self.present_claims(node, Vec::new(), &[]);
    }

    /// Sends a phone's claims by HTTP, as `hundi cover --bank` does.
    pub(super) fn claim_under_cover(&mut self, node: u32) {
        for _ in 0..ROUNDS_MAX {
            let device = &self.nodes[node as usize].device;
            let exchange = device
                .engine
                .as_ref()
                .filter(|_| !device.has_failed())
                .map(|it| it.cover_exchange());
            let Some(exchange) = exchange.filter(|it| it.is_due) else { return };
            if !self.present_claims(node, exchange.claims, &exchange.cover) {
                return;
            }
        }
    }

    /// Does what the gateway does for one request. Returns whether it answered a claim for good.
    pub(super) fn present_claims(
        &mut self,
        node: u32,
        claims: Vec<CoverClaim>,
        cover: &[u8],
    ) -> bool {
        let (bank, network) = (self.bank_of(node), self.network.id());
        let Some(key) = self.node(node).device.identity.map(|it| it.author().key) else {
            return false;
        };
        let items =
            Vec::from_iter(claims.iter().flat_map(|it| [it.receipt.clone(), it.entry.clone()]));
        let answers = self.decide_claims(bank, key, &items, |it, now, entropy, keys| {
            it.claim(now, entropy, (key, cover), &claims, keys)
        });
        let (is_done, answers) = (answers.is_some(), answers.unwrap_or_default());
        self.bank_synced(bank, self.hosts[bank as usize].life);
        let record = self.hosts[bank as usize].sign_cover(&key).filter(|_| is_done);
        let Some(record) = record.filter(|_| self.nodes[node as usize].device.is_up()) else {
            return false;
        };
        let ids = claims.iter().filter_map(|it| Some(Item::decode(&network, &it.entry).ok()?.id()));
        let answers = Vec::from_iter(ids.zip(answers));
        self.counters.claims_paid += answers.iter().filter(|(_, it)| it.is_ok()).count() as u64;
        let is_final = answers.iter().any(|(_, it)| *it != Err(ClaimError::Later));
        self.control(node, Control::Cover { record, answers });
        is_final
    }

    /// Has the bank decide a device's requests about `items`, and checks its worst case.
    pub(super) fn decide_claims<T>(
        &mut self,
        bank: u32,
        device: PublicKey,
        items: &[Vec<u8>],
        decide: impl FnOnce(&mut Bank, u64, [u8; 32], &Keys) -> Result<(Outputs, T), HandleError>,
    ) -> Option<T> {
        self.recorder.record_submitted(bank, &self.network.id(), items);
        let (mut answers, mut rise) = (None, 0);
        self.call_bank(bank, |it, now, entropy, keys| {
            let (before, had_cover) = (it.worst_case(rupees()), it.covers().contains_key(&device));
            let (outputs, decided) = decide(it, now, entropy, keys)?;
            answers = Some(decided);
            // A cover that a restore has lost counts again once it is presented.
            rise = if had_cover { it.worst_case(rupees()) - before } else { 0 };
            Ok::<_, HandleError>(outputs)
        });
        if rise > 0 {
            let what = format!("claims raise the worst case by {rise}");
            self.report_violation(Invariant::Solvency, what);
        }
        answers
    }

    /// Lets every phone claim once more, and checks the sales that honest ones call guaranteed.
    pub(super) fn check_guarantees(&mut self) {
        for node in self.phones() {
            let key = self.nodes[node as usize].device.identity.map(|it| it.author());
            if key.is_some_and(|it| {
                self.is_honest_key(&it) && !self.truth.compromised.contains(&it.bank)
            }) {
                self.wait_for_operator(self.bank_of(node));
                self.claim_under_cover(node);
                let sales = self.guaranteed_sales(node);
                self.counters.guaranteed_sales += sales.len() as u64;
                if let Some(what) = sales.iter().find_map(|it| self.broken_guarantee(node, it)) {
                    self.report_violation(Invariant::NoLoss, what);
                }
            }
        }
    }

    pub(super) fn guaranteed_sales(&self, node: u32) -> Vec<(Hash, GuaranteeStatus)> {
        let Some(engine) = &self.nodes[node as usize].device.engine else { return Vec::new() };
        let known = self.truth.payments.keys();
        known.filter_map(|id| Some((*id, engine.guarantee(id)?.status))).collect()
    }

    fn broken_guarantee(
        &self,
        node: u32,
        (id, status): &(Hash, GuaranteeStatus),
    ) -> Option<String> {
        let (host, known) =
            (&self.hosts[self.bank_of(node) as usize], self.truth.payments.get(id)?);
        let bank = host.bank.as_ref()?;
        let outcome = bank.entry(id).and_then(|it| it.standing.outcome());
        let is_direct = bank.first_payout(id).is_some_and(|it| it.is_direct)
            && !self.truth.books[self.bank_of(node) as usize].reversed.contains(id);
        let times = u8::from(outcome == Some(Outcome::Settled)) + u8::from(is_direct);
        // Only the operations file brings back the payouts that a restore has lost.
        let is_lost = self.is_rolled_back(known, id) && !self.has_rebuilt_with_file(node);
        let is_paid_out = host.lost_sales.get(id).is_some_and(|it| it.paid_out(bank) > 0);
        let is_excused = is_lost
            || self.pays_forgotten_device(id)
            || *status == GuaranteeStatus::Refused(ClaimError::Expired)
                && self.is_past_deadline(node, id);
        (times > 1 || times == 0 && !is_paid_out && !is_excused).then(|| {
            format!(
                "guaranteed sale {id} of node {node} is paid {times} times: {status:?}, {outcome:?}"
            )
        })
    }

    /// Checks that no sale is paid twice: by staff from its reserve, and by cover or its settlement.
    pub(super) fn check_pay_outs(&mut self) {
        let honest = self.hosts.iter().zip(&self.truth.books);
        let mut honest = honest.filter(|(host, _)| !self.truth.compromised.contains(&host.number));
        let bug = self.canary;
        if let Some(what) = honest.find_map(|(host, books)| overpaid_account(host, books, bug)) {
            self.report_violation(Invariant::ExactlyOnce, what);
        }
    }

    fn has_rebuilt_with_file(&self, node: u32) -> bool {
        self.script.is_some() && self.hosts[self.bank_of(node) as usize].file.is_some()
    }

    fn is_past_deadline(&self, node: u32, id: &Hash) -> bool {
        let guarantee =
            self.nodes[node as usize].device.engine.as_ref().and_then(|it| it.guarantee(id));
        let now = self.hosts[self.bank_of(node) as usize].time(self.now_ms());
        guarantee.is_some_and(|it| u64::from(it.present_by + CoverTerms::GRACE_SECONDS) < now)
    }
}

/// Describes an account that has received more than its lost sales under one grant. A pay-out names
/// no sale, so only their sum can be checked.
fn overpaid_account(host: &BankHost, books: &ObservedJournal, bug: Option<Bug>) -> Option<String> {
    let mut totals: BTreeMap<_, [i128; 3]> = BTreeMap::new();
    for (bank, sale) in host.lost_sales() {
        let (Some(account), header) = (sale.account(bank), &sale.header) else { continue };
        let paid_out = i128::from(sale.paid_out(bank));
        let direct = bank.first_payout(&sale.id);
        let direct = direct.filter(|it| it.is_direct && !books.reversed.contains(&sale.id));
        let received = credited(host, &sale.id, account, bug)
            + direct.map_or(0, |it| i128::from(it.amount.minor()));
        if paid_out > 0 || received != 0 || books.settled.contains(&sale.id) {
            let total = totals.entry((header.author, header.serial, account)).or_default();
            total[0] += i128::from(header.amount.minor());
            total[1] += paid_out;
            total[2] += received;
        }
    }
    totals.into_iter().find_map(|((payer, serial, _), [sold, paid_out, received])| {
        (paid_out + received > sold).then(|| {
            format!(
                "lost sales of {sold} under grant {serial} of {payer} are paid twice: {paid_out} \
                 by staff, and {received} otherwise"
            )
        })
    })
}

/// Returns what an entry's settlement and return have credited to an account, in minor units.
fn credited(host: &BankHost, id: &Hash, account: CustomerId, bug: Option<Bug>) -> i128 {
    let transactions = host.events().iter().flat_map(|event| {
        event.transactions.iter().filter(|it| event.cause(it).entry() == Some(*id))
    });
    let postings = transactions.flat_map(|transaction| {
        let postings = transaction.postings().iter();
        postings.filter(move |it| bug.is_none_or(|bug| !bug.omits_posting(transaction, it)))
    });
    postings.filter(|it| it.account == Account::Customer(account)).map(Posting::signed).sum()
}
