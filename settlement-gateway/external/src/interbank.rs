//! Automatic clearing and settlement with member banks and shards
//! (docs/decisions/0045-clear-pairwise-over-signed-logs.md).
//!
//! `link` signs and verifies messages, `logs` reads and appends the records that two banks share, and
//! `exchange` copies those between them. `job` decides what to sign and post, with the help of
//! `clearable` and `windows`. `members`, `settlements` and `consolidation` serve staff. Online
//! payments are in `external::members`. This file holds the in-memory state.

mod clearable;
pub mod consolidation;
pub mod exchange;
pub mod job;
pub mod link;
pub(crate) mod logs;
mod members;
pub mod membership;
pub mod settlements;
mod windows;

use hundi_gateway_runtime::config::rails::Member;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::Command;
use hundi_gateway_service::domain_state::DomainState;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::toggles;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::interbank;
use hundi_ledger::id::BankNumber;
use hundi_ledger::money::Currency;
use link::Link;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

pub fn commands() -> Vec<Command> {
    let all = [
        members::commands(),
        membership::commands(),
        settlements::commands(),
        consolidation::commands(),
    ];
    all.into_iter().flatten().collect()
}

/// This gateway's connections to its members.
#[derive(Debug)]
pub struct Interbank {
    pub link: Arc<Link>,
    pub peers: Vec<Arc<Peer>>,
    /// The network's other banks, which are never contacted. Some may be former members.
    unlisted: Vec<Arc<Peer>>,
}

/// A member, with this gateway's caches about it.
#[derive(Debug)]
pub struct Peer {
    pub(crate) member: Member,
    pub name: String,
    status: Mutex<Status>,
    windows: Mutex<Arc<windows::Windows>>,
    /// Held for a whole round, so that this gateway runs one at a time.
    progress: tokio::sync::Mutex<job::Progress>,
    /// Starts a round, because the member has records that this bank lacks.
    wake: Notify,
}

#[derive(Clone, Debug, Default)]
struct Status {
    link: LinkState,
    error: Option<String>,
    /// The latest complete exchange. Without one, nothing may be signed for the member, because a
    /// restored journal could reuse a number.
    latest: Option<exchange::Summary>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "snake_case")]
enum LinkState {
    #[default]
    Connecting,
    Up,
    Down,
    /// The two banks hold different records under one number.
    Conflict,
    /// The bank is not in the rails file.
    Removed,
}

impl DomainState for Interbank {
    fn new(app: &Service) -> Self {
        let (network, members) = (&app.genesis, &app.rails.members);
        let link = Link::new(network, app.number, Arc::clone(&app.keys), app.clock.clone());
        let peer = |member: &Member, link| {
            let listed = network.bank(member.bank).map(|it| it.name.to_string());
            let name = member.title.clone().or(listed);
            Arc::new(Peer {
                member: member.clone(),
                name: name.unwrap_or_else(|| format!("Bank {}", member.bank)),
                status: Mutex::new(Status { link, ..Status::default() }),
                windows: Mutex::default(),
                progress: tokio::sync::Mutex::default(),
                wake: Notify::new(),
            })
        };
        let unlisted = toggles::other_banks(app)
            .into_iter()
            .filter(|bank| members.iter().all(|it| it.bank != *bank));
        Self {
            link: Arc::new(link),
            peers: members.iter().map(|it| peer(it, LinkState::Connecting)).collect(),
            unlisted: unlisted.map(|it| peer(&Member::unlisted(it), LinkState::Removed)).collect(),
        }
    }
}

impl Interbank {
    pub fn peer(&self, bank: BankNumber) -> Result<&Arc<Peer>, Problem> {
        self.peers.iter().find(|it| it.member.bank == bank).ok_or_else(|| {
            let own = self.link.bank;
            let detail =
                format!("bank {own} does not list bank {bank} under [[members]] in its rails file");
            Problem::not_found(detail).with_code(ErrorCode::NoMember)
        })
    }
}

impl Peer {
    pub(crate) fn rail(&self) -> String {
        interbank::rail(self.member.bank)
    }

    /// Returns the name that customers see. The shards of the bank called `own` are that bank.
    pub(crate) fn title<'a>(&'a self, own: &'a str) -> &'a str {
        if self.member.is_shard && self.member.title.is_none() { own } else { &self.name }
    }

    /// Returns why the latest exchange failed, if it did.
    pub(crate) fn link_error(&self) -> Option<String> {
        let status = lock(&self.status);
        status.error.clone().filter(|_| status.link != LinkState::Up)
    }

    fn is_removed(&self) -> bool {
        lock(&self.status).link == LinkState::Removed
    }

    pub(crate) fn has_conflict(&self) -> bool {
        lock(&self.status).link == LinkState::Conflict
    }

    pub(crate) async fn is_suspended(&self, app: &Service) -> Result<bool, Problem> {
        Ok(!toggles::is_rail_on(app, &self.rail()).await?)
    }

    /// Returns the cap that applies now, in minor units. `None` is unlimited.
    async fn cap(&self, app: &Service, currency: Currency) -> Result<Option<u64>, Problem> {
        Ok(if self.is_suspended(app).await? { Some(0) } else { self.member.cap(currency) })
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
