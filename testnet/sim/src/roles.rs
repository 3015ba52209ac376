//! The mesh policy that real drivers give their engines: a gateway's filter, a phone's data budget
//! and village, and the roles of links.

use super::random::{Purpose, derive_rng};
use super::scenario::Scenario;
use super::world::World;
use hundi_engine::control::LinkRole;
use hundi_engine::{Control, LinkId};
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::item::Item;

/// The default daily data budget of a phone on mobile data.
const BUDGET_BYTES_PER_DAY: u32 = 700_000;

/// Whose records phones replicate with their neighbours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replication {
    /// Phones have no village, and replicate all that their neighbours hold.
    Everyone,
    /// Phones replicate only the members of their own village.
    Village,
}

impl Replication {
    /// Draws the replication of a run. Villages need `scenario.visits`, which keeps older recorded
    /// runs reproducible.
    pub(super) fn random(seed: u64, scenario: &Scenario) -> Self {
        let has_villages = scenario.visits && derive_rng(seed, Purpose::Villages).percent(40);
        if has_villages { Self::Village } else { Self::Everyone }
    }

    /// Returns the village to which a phone is assigned. One phone in eleven gets none, as if it
    /// had not been online to receive the setting.
    pub(super) fn village(self, scenario: &Scenario, phone: u32) -> Option<u32> {
        (self == Self::Village && phone % 11 != 10).then_some(phone % scenario.radio.villages)
    }
}

/// Returns the control message that configures a node after each start. `gateway_of` is `None` for
/// a phone.
pub(super) fn control_at_start(gateway_of: Option<BankNumber>) -> Control {
    match gateway_of {
        Some(bank) => Control::Filter { bank },
        None => Control::Budget { bytes_per_day: Some(BUDGET_BYTES_PER_DAY) },
    }
}

impl World {
    pub(super) fn control(&mut self, node: u32, control: Control) {
        let now_ms = self.now_ms();
        let actions = self.nodes[node as usize].device.control(now_ms, control, &mut self.trace);
        self.execute_actions(node, actions);
    }

    /// Sets the peer's role on a new link. Gateways trust each other.
    pub(super) fn assign_role(&mut self, node: u32, link: u64, other: u32, is_uplink: bool) {
        let sites = [node, other].map(|it| self.nodes[it as usize].gateway_of);
        let role = match sites {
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
        deliveries.into_iter().for_each(|delivery| self.control(site, delivery));
    }
}
