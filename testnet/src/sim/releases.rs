//! Mixed software releases: selects the nodes that use the earlier protocol, and configures the
//! others. The earlier protocol has no separate sync of freezes and double-spend proofs, and its
//! gateways do not filter records per peer. [`compare`] measures the effect on payees.

use super::random::{Purpose, derive_rng};
use super::scenario::Scenario;
use super::world::World;
use anyhow::{Context, Result};
use hundi_engine::control::{FullSync, LinkRole};
use hundi_engine::{Control, LinkId};
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;

/// The default daily data budget of a phone on mobile data.
const BUDGET_BYTES_PER_DAY: u32 = 700_000;

/// The share of a run's nodes that run the earlier software release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Releases {
    pub(crate) earlier_phones_percent: u64,
    pub(crate) earlier_gateways_percent: u64,
    /// Whether phones on the current release are assigned to villages, which replicate only their
    /// own members' records.
    has_villages: bool,
}

impl Releases {
    pub(crate) const CURRENT: Self = Self::new(0, 0);
    pub(crate) const EARLIER: Self = Self::new(100, 100);
    /// Half of the phones run the earlier software release. No gateway does, because banks upgrade
    /// those first.
    pub(crate) const MIXED: Self = Self::new(50, 0);

    const fn new(earlier_phones_percent: u64, earlier_gateways_percent: u64) -> Self {
        Self { earlier_phones_percent, earlier_gateways_percent, has_villages: false }
    }

    pub(crate) const fn with_villages(self) -> Self {
        Self { has_villages: true, ..self }
    }

    /// Picks a random mix of software releases. Phones are assigned to villages only if
    /// `scenario.visits` is set, which keeps older recorded runs reproducible.
    pub(super) fn random(seed: u64, scenario: &Scenario) -> Self {
        let mixes = [Self::CURRENT, Self::CURRENT, Self::MIXED, Self::new(50, 50)];
        let mix = derive_rng(seed, Purpose::Releases).pick(&mixes).unwrap_or(Self::CURRENT);
        let has_villages = scenario.visits && derive_rng(seed, Purpose::Villages).percent(40);
        Self { has_villages, ..mix }
    }

    /// Returns the village (local replication group) to which a phone on the current release is
    /// assigned. One phone in eleven gets none, as if it had not been online to receive the
    /// setting.
    pub(super) fn village(self, scenario: &Scenario, phone: u32) -> Option<u32> {
        (self.has_villages && phone % 11 != 10).then_some(phone % scenario.radio.villages)
    }

    /// Returns the control message that configures a node after each start. `gateway_of` is `None`
    /// for a phone.
    pub(super) fn controls(self, seed: u64, node: u32, gateway_of: Option<BankNumber>) -> Control {
        let percent = match gateway_of {
            Some(_) => self.earlier_gateways_percent,
            None => self.earlier_phones_percent,
        };
        match gateway_of {
            _ if derive_rng(seed, Purpose::Release(node)).percent(percent) => {
                Control::EarlierRelease
            }
            Some(bank) => Control::Filter { bank, full_sync: FullSync::default() },
            None => Control::Budget { bytes_per_day: Some(BUDGET_BYTES_PER_DAY) },
        }
    }
}

impl World {
    pub(super) fn is_earlier_release(&self, node: u32) -> bool {
        self.nodes[node as usize].device.at_start == Control::EarlierRelease
    }

    /// Whether a node is a gateway that sends each peer only the records relevant to it.
    pub(super) fn filters(&self, node: u32) -> bool {
        matches!(self.nodes[node as usize].device.at_start, Control::Filter { .. })
    }

    pub(super) fn control(&mut self, node: u32, control: Control) {
        let now_ms = self.now_ms();
        let actions = self.nodes[node as usize].device.control(now_ms, control, &mut self.trace);
        self.execute_actions(node, actions);
    }

    /// Sets the peer's role on a new link. Gateways list each other as trusted peers, and those on
    /// the current release also prove their keys.
    pub(super) fn assign_role(&mut self, node: u32, link: u64, other: u32, is_uplink: bool) {
        let sites = [node, other].map(|it| self.nodes[it as usize].gateway_of);
        let role = match sites {
            _ if self.is_earlier_release(node) => return,
            [Some(_), Some(_)] if self.is_earlier_release(other) => LinkRole::Listed,
            [Some(_), Some(bank)] => LinkRole::Gateway(self.hosts[bank as usize].number),
            [None, Some(_)] if is_uplink => LinkRole::Uplink,
            _ => return,
        };
        self.control(node, Control::Role { link: LinkId(link), role });
    }

    /// Forwards submitted payments to payees at other banks, as the real gateway does.
    pub(super) fn route_payments(&mut self, site: u32, bank: u32, items: &[Vec<u8>]) {
        let (network, host) = (self.network.id(), &self.hosts[bank as usize]);
        let delivery = |bytes: &Vec<u8>| {
            let Ok(Item::Entry(entry)) = Item::decode(&network, bytes) else { return None };
            let payee = host.bank.as_ref()?.entry(&entry.id())?.opened?.payee();
            (payee.bank != host.number).then(|| Control::Deliver { payee, entry: bytes.clone() })
        };
        let deliveries: Vec<Control> = items.iter().filter_map(delivery).collect();
        if self.filters(site) {
            deliveries.into_iter().for_each(|delivery| self.control(site, delivery));
        }
    }
}

/// Outcomes of the payments that honest payees accepted or received. An online payee may first see
/// a payment after it has settled, and so never accept it.
#[derive(Clone, Debug, Default)]
pub(crate) struct PayeeOutcomes {
    pub(crate) payments: u64,
    pub(crate) minor: u64,
    /// Number of payments not paid in full after all claim deadlines.
    pub(crate) lost: u64,
    pub(crate) lost_minor: u64,
    /// For each payment, the seconds from signing until its bank had persisted it. The bank decides
    /// the outcome at that point.
    pub(crate) seconds_to_bank: Vec<u64>,
}

/// Runs a scenario with a fixed mix of releases, and adds the payees' outcomes to `total`.
pub(crate) fn compare(
    seed: u64,
    scenario: &Scenario,
    releases: Releases,
    total: &mut PayeeOutcomes,
) -> Result<()> {
    let mut world = World::with_releases(seed, scenario.clone(), None, releases)?;
    super::run_all_phases(&mut world);
    add_outcomes(&world, total).with_context(|| format!("seed {seed} with {releases:?}"))
}

/// Adds the payees' outcomes of a finished run to `total`.
pub(super) fn add_outcomes(world: &World, total: &mut PayeeOutcomes) -> Result<()> {
    world.ensure_no_violation()?;
    for (id, payment) in &world.truth.payments {
        let is_honest = payment.payee.is_some_and(|it| world.nodes[it as usize].is_honest());
        let at = world.hosts.iter().position(|host| host.number == payment.author.bank);
        let Some(at) = at.filter(|_| is_honest && payment.is_payment && !payment.refused) else {
            continue;
        };
        let books = &world.truth.books[at];
        let is_settled = books.outcomes.get(id) == Some(&Outcome::Settled);
        if !is_settled && payment.accepted_ms.is_none() {
            continue;
        }
        total.payments += 1;
        total.lost += u64::from(!is_settled);
        let entry = world.hosts[at].bank.as_ref().and_then(|bank| bank.entry(id));
        let Some((entry, received)) = entry.zip(books.received.get(id)) else { continue };
        let header = &entry.header.header;
        total.minor += header.amount.minor();
        if !is_settled {
            total.lost_minor += header.amount.minor().saturating_sub(entry.paid.minor());
        }
        total.seconds_to_bank.push(received.saturating_sub(header.time.into()));
    }
    Ok(())
}
