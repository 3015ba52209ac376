//! Which accounts are village agents, and which offline payments are therefore cash.
//!
//! A payment is judged as of its own time, so a new or removed mark never changes an earlier report.

use super::device_owners::DeviceOwners;
use hundi_gateway_service::Service;
use hundi_gateway_service::cache::TtlCache;
use hundi_gateway_service::domain_state::DomainState;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record};
use hundi_gateway_storage::db::agents::{self, AgentPeriod};
use hundi_journal::account::CustomerId;
use hundi_journal::past::Topic;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::entry::Header;
use hundi_risk::life::YEAR;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Every account that is or was an agent, with its periods, oldest first.
#[derive(Clone, Debug)]
pub(crate) struct Agents(pub(crate) Arc<BTreeMap<CustomerId, Vec<AgentPeriod>>>);

/// The cached agents, with the cache generation at which they were loaded.
struct AgentsCache(TtlCache<(), (u64, Agents)>);

impl DomainState for AgentsCache {
    fn new(app: &Service) -> Self {
        Self(app.cache.short_lived())
    }
}

impl Agents {
    pub(crate) async fn load(app: &Service) -> Result<Self, Problem> {
        let (generation, AgentsCache(cache)) = (app.state.cache_generation(), app.domain());
        if let Some((_, cached)) = cache.get(&()).filter(|it| it.0 == generation) {
            return Ok(cached);
        }
        let mut by_account = BTreeMap::<_, Vec<_>>::new();
        for period in app.with_db(agents::all).await? {
            by_account.entry(CustomerId(period.account)).or_default().push(period);
        }
        let all = Self(Arc::new(by_account));
        cache.insert((), (generation, all.clone()));
        Ok(all)
    }

    fn periods(&self, account: &CustomerId) -> impl Iterator<Item = &AgentPeriod> {
        self.0.get(account).into_iter().flatten()
    }

    /// Returns an account's period that has not ended, if it is an agent now.
    pub(crate) fn current(&self, account: &CustomerId) -> Option<AgentPeriod> {
        self.periods(account).find(|it| it.until.is_none()).copied()
    }

    pub(crate) fn was_agent(&self, account: &CustomerId, time: u64) -> bool {
        self.periods(account).any(|it| it.contains(time))
    }

    /// Whether an offline payment is between an agent and another account of this bank.
    pub(crate) fn is_cash(
        &self,
        owners: &DeviceOwners,
        (header, payee): (&Header, AuthorId),
        arrival: impl FnOnce() -> u64,
    ) -> bool {
        let [from, to] = [header.author, payee].map(|it| owners.device_owner(&it.key));
        let (Some(from), Some(to)) = (from, to) else { return false };
        let has_agent = self.0.contains_key(&from) || self.0.contains_key(&to);
        has_agent && from != to && payee.bank == header.author.bank && {
            let time = paid_at(header, arrival());
            self.was_agent(&from, time) || self.was_agent(&to, time)
        }
    }
}

/// Returns when a payment was made: the time that its payer signed, unless that is implausible.
pub(crate) fn paid_at(header: &Header, arrival: u64) -> u64 {
    Some(u64::from(header.time)).filter(|it| (*it..it + YEAR).contains(&arrival)).unwrap_or(arrival)
}

/// Returns the offline payments among `ids` that are cash. For a refund, pass its payment's ID.
pub async fn cash_among(app: &Service, ids: BTreeSet<Hash>) -> Result<BTreeSet<Hash>, Problem> {
    if ids.is_empty() {
        return Ok(ids);
    }
    let agents = Agents::load(app).await?;
    if agents.0.is_empty() {
        return Ok(BTreeSet::new());
    }
    let past = app.bank.ask(|bank| bank.past().clone()).await?;
    let (owners, network) = (DeviceOwners::load(app).await?, app.network);
    app.with_journal(move |journal| {
        let is_cash = |id: &Hash| {
            let entry = past.entry(&network, id)?;
            let arrival =
                || past.since(&network, &Topic::Entry(*id), 0, 1).first().map_or(0, |it| it.at);
            Some(agents.is_cash(&owners, (&entry.header.header, entry.opened?.payee()), arrival))
        };
        let cash = ids.into_iter().filter(|id| is_cash(id) == Some(true)).collect();
        journal.sound().map(|()| cash)
    })
    .await
}

/// Marks an account as an agent from now on, or removes the mark.
pub(crate) async fn mark(app: &Service, id: CustomerId, is_agent: bool) -> Result<(), Problem> {
    // Another gateway may have changed the mark.
    app.state.invalidate_caches();
    let (agents, now) = (Agents::load(app).await?, app.clock.now());
    let open = agents.periods(&id).filter(|it| it.until.is_none());
    let mut changed = Vec::from_iter(open.map(|it| AgentPeriod { until: Some(now), ..*it }));
    match (is_agent, changed.is_empty()) {
        (true, false) => return Ok(()),
        (true, true) => changed.push(AgentPeriod { account: id.0, since: now, until: None }),
        (false, _) => {}
    }
    for period in changed {
        record(app, Fact::Agent(period)).await?;
    }
    app.monitor.mail.on_account_change(id);
    Ok(())
}
