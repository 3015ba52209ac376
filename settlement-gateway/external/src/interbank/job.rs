//! The background job for each member: exchanges records, signs clearings and cuts, posts windows, and
//! credits payees within the cap. Every step is idempotent, so all gateways of a bank run it.

use super::clearable::Waiting;
use super::exchange::{self, Dues, Failure, Mode, Summary};
use super::logs::{self, with_history};
use super::windows::{Content, Windows, schedule};
use super::{LinkState, Peer, Status, link, lock};
use crate::interbank::Interbank;
use hundi_gateway_runtime::config::rails::CLEARING;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, Next};
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::posting::toggles;
use hundi_gateway_storage::db::payments::save_memo;
use hundi_gateway_types::base::clock;
use hundi_ledger::id::Hash;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(5);
/// The time between exchanges when there is nothing to do.
const IDLE_SECONDS: u64 = 60;
/// A disagreement that lasts this long is not explained by messages in flight.
const GRACE_SECONDS: u64 = 600;

/// The job's state between rounds. Losing it only repeats work.
#[derive(Debug, Default)]
pub struct Progress {
    waiting: Waiting,
    /// The windows that are settled and posted.
    pub(super) finished: BTreeSet<u32>,
    /// The difference between the two banks' positions, and when it first had this value.
    difference: (Dues, u64),
    /// When this bank's cut was first seen without the member's.
    unanswered_since: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trigger {
    /// Contacts the member only if there is work.
    Timer,
    /// Signs no clearing, so that two busy banks do not wake each other for every payment.
    NewRecords,
    Staff,
}

/// Returns a job for each member, which clears and settles with it.
pub fn jobs(app: &Service) -> Vec<Job> {
    let job = |peer: &Arc<Peer>| {
        let (name, peer) = (format!("member_{}", peer.member.bank), Arc::clone(peer));
        let start = move |app: &Arc<Service>| (Arc::clone(&peer), app.clock.instant());
        Job::with_state(&name, Duration::ZERO, start, |app, (peer, next)| {
            Box::pin(serve(app, peer, next))
        })
        .long()
    };
    app.domain::<Interbank>().peers.iter().map(job).collect()
}

/// Runs a round if the time `next` has come, or if the member has new records. A member's errors are
/// part of its status.
async fn serve(app: &Service, peer: &Arc<Peer>, next: &mut Instant) -> Result<Next, Problem> {
    if app.clock.instant() >= *next {
        round(app, peer, Trigger::Timer).await;
        *next = app.clock.instant() + INTERVAL;
    } else if tokio::time::timeout(CLOCK_POLL, peer.wake.notified()).await.is_ok()
        // Two banks that cannot import each other's records would wake each other for ever.
        && lock(&peer.status).link == LinkState::Up
    {
        round(app, peer, Trigger::NewRecords).await;
    }
    Ok(Next::Again)
}

/// Runs one round, and records its result for staff.
pub(super) async fn round(app: &Service, peer: &Arc<Peer>, trigger: Trigger) {
    let mut progress = peer.progress.lock().await;
    let done = Box::pin(work(app, peer, &mut progress, trigger)).await;
    let (bank, mut status) = (peer.member.bank.0, lock(&peer.status));
    let (link, error) = match done {
        Ok(()) => (LinkState::Up, None),
        // Only an exchange can show that a conflict is over.
        Err(Failure(LinkState::Down, _)) if status.link == LinkState::Conflict => return,
        Err(Failure(link, error)) => (link, Some(error)),
    };
    match &error {
        _ if error == status.error => {}
        Some(error) => tracing::warn!(bank, error, "clearing with a member needs attention"),
        None => tracing::info!(bank, "clearing with a member works again"),
    }
    app.monitor.metrics.set_member_error(bank, error.is_some());
    (status.link, status.error) = (link, error);
}

async fn work(
    app: &Service,
    peer: &Arc<Peer>,
    progress: &mut Progress,
    trigger: Trigger,
) -> Result<(), Failure> {
    let Some(now) = writable_time(app).await? else {
        // The journal may be replaced before the bank resumes.
        (*progress, lock(&peer.status).latest) = Default::default();
        *lock(&peer.windows) = Arc::default();
        return Err(Problem::unavailable("this bank is stopped, or its disk is full").into());
    };
    let may_sign = toggles::is_rail_on(app, CLEARING).await?;
    let mut clearable = BTreeSet::new();
    if may_sign && trigger != Trigger::NewRecords {
        clearable = progress.waiting.select(app, peer.member.bank, now).await?;
    }
    if trigger == Trigger::Timer && clearable.is_empty() && is_idle(app, peer).await? {
        return Ok(());
    }
    link::load_certificates(app, std::slice::from_ref(peer)).await?;
    let pulled = pull(app, peer).await;
    let windows = logs::windows(app, peer).await?;
    let mut posted = post(app, peer, &windows, &mut progress.finished).await;
    if pulled.is_err() {
        release(app, peer).await?;
    }
    let mut latest = pulled?;
    sign_clearings(app, peer, clearable).await?;
    let may_cut = may_sign && posted.is_ok() && latest.mode == Mode::of(&peer.member);
    let has_cut = may_cut && cut(app, peer, &windows).await?;
    if has_cut {
        posted = post(app, peer, &*logs::windows(app, peer).await?, &mut progress.finished).await;
    }
    release(app, peer).await?;
    if logs::numbers(app, peer).await? != latest.numbers {
        // The new numbers make the member fetch the records.
        let before = latest.numbers;
        latest = pull(app, peer).await?;
        if [1, 3].iter().any(|theirs| latest.numbers[*theirs] > before[*theirs]) {
            peer.wake.notify_one();
        }
    }
    let warning = match posted {
        Ok(()) => check(app, peer, &latest, progress).await?,
        Err(problem) => Some(problem.to_dto().detail),
    };
    warning.map_or(Ok(()), |it| Err(Failure(LinkState::Up, it)))
}

async fn pull(app: &Service, peer: &Arc<Peer>) -> Result<Summary, Failure> {
    let latest = exchange::pull(app, peer).await?;
    lock(&peer.status).latest = Some(latest.clone());
    Ok(latest)
}

/// Whether a recent exchange found both banks in the state that this one still has.
async fn is_idle(app: &Service, peer: &Peer) -> Result<bool, Problem> {
    let Status { latest: Some(latest), error: None, .. } = lock(&peer.status).clone() else {
        return Ok(false);
    };
    let (positions, now) = (exchange::positions(app, peer).await?, app.clock.now());
    let window = schedule(&app.state.config.zone, &peer.member.windows, now);
    Ok(now.abs_diff(latest.at) < IDLE_SECONDS
        && window.is_none_or(|[at, _]| at + INTERVAL.as_secs() < latest.at)
        && positions.values().all(|it| it.pending == 0)
        && latest.differences(exchange::dues(&positions)).is_empty()
        && !exchange::has_new(&exchange::awaited(app, peer).await?, Some(&latest))
        && latest.numbers == logs::numbers(app, peer).await?)
}

async fn sign_clearings(
    app: &Service,
    peer: &Peer,
    entries: BTreeSet<Hash>,
) -> Result<(), Problem> {
    let to = peer.member.bank;
    if !entries.is_empty() {
        let signed = app.bank.run(move |bank, now, entropy, keys| {
            bank.clear_entries(now, entropy, (to, &entries), keys)
        });
        signed.await?;
    }
    Ok(())
}

/// Signs this bank's cut if one is due. All postings of `windows` must be in the books.
async fn cut(app: &Service, peer: &Peer, windows: &Windows) -> Result<bool, Problem> {
    let (now, own_clock) = (app.clock.now(), app.clock.clone());
    let scheduled = schedule(&app.state.config.zone, &peer.member.windows, now);
    let Some(at) = scheduled.and_then(|[at, _]| windows.due(at, now)) else { return Ok(false) };
    if app.bank.ask(move |bank| clock::is_suspect(bank, &own_clock)).await? {
        return Ok(false);
    }
    let cut = windows.cut(at, peer.member.is_shard, &exchange::positions(app, peer).await?);
    logs::sign(app, peer, windows, Content::Cut(cut)).await
}

/// Posts the offsets and confirmed transfers that the books lack, skipping `finished` windows.
pub(super) async fn post(
    app: &Service,
    peer: &Peer,
    windows: &Windows,
    finished: &mut BTreeSet<u32>,
) -> Result<(), Problem> {
    let mut outcome = Ok(());
    for window in Vec::from_iter((1..=windows.closed()).filter(|it| !finished.contains(it))) {
        match post_window(app, peer, windows, window).await {
            Ok(is_settled) => finished.extend(is_settled.then_some(window)),
            Err(problem) => outcome = outcome.and(Err(problem)),
        }
    }
    outcome
}

/// Posts what the books lack of one window. Returns whether the window is settled.
pub(super) async fn post_window(
    app: &Service,
    peer: &Peer,
    windows: &Windows,
    window: u32,
) -> Result<bool, Problem> {
    let settlements = windows.settlements(window);
    let mut all = Vec::from_iter(
        settlements.iter().flat_map(|it| it.postings([app.number, peer.member.bank])),
    );
    let missing = with_history(app, move |history, _| {
        all.retain(|(it, _)| history.past.operation(&history.network, it.reference).is_none());
        Ok(all)
    });
    let mut outcome = Ok(settlements.iter().all(|it| it.remaining() == 0));
    for (operation, memo) in missing.await? {
        let (currency, reference) = (operation.currency, operation.reference);
        app.with_db(move |db| save_memo(db, &reference, &memo)).await?;
        if let Err(error) =
            app.bank.handle(vec![Instruction::rail_settlement(operation).input]).await
        {
            let cause = Problem::from(error).in_currency(currency).to_dto().detail;
            outcome = Err(Problem::conflict(format!(
                "window {window} is not posted yet ({cause}). After a rebuild, it waits for phones \
                 to resubmit the lost payments"
            )));
        }
    }
    outcome
}

/// Credits the payees of the member's clearings, as far as its cap allows.
pub(super) async fn release(app: &Service, peer: &Peer) -> Result<(), Problem> {
    for (currency, position) in exchange::positions(app, peer).await? {
        if position.pending > 0 {
            let cap = peer.cap(app, currency).await?.unwrap_or(u64::MAX);
            let limit = (peer.member.bank, currency, cap);
            let released = app.bank.run(move |bank, now, entropy, keys| {
                bank.release_clearings(now, entropy, limit, keys)
            });
            released.await?;
        }
    }
    Ok(())
}

/// Returns a warning if the two banks' settings, positions or cuts disagree.
async fn check(
    app: &Service,
    peer: &Peer,
    latest: &Summary,
    Progress { difference: (seen, since), unanswered_since, .. }: &mut Progress,
) -> Result<Option<String>, Problem> {
    let (own, theirs) = (Mode::of(&peer.member), latest.mode);
    if own != theirs {
        return Ok(Some(format!(
            "this bank settles {own}, but the member settles {theirs}: set `windows` and `shard` \
             in both rails files, or in neither"
        )));
    }
    let found = latest.differences(exchange::dues(&exchange::positions(app, peer).await?));
    if found != *seen {
        (*seen, *since) = (found, latest.at);
    }
    let windows = logs::windows(app, peer).await?;
    *unanswered_since = windows.is_unanswered().then(|| unanswered_since.unwrap_or(latest.at));
    let is_lasting = |since: u64| latest.at.abs_diff(since) >= GRACE_SECONDS;
    let warning = if own == Mode::Manual {
        // Each bank records a transfer in its own time.
        return Ok(None);
    } else if !seen.is_empty() && is_lasting(*since) {
        "the two banks' positions differ: run `rail reconcile today` at both"
    } else if unanswered_since.is_some_and(is_lasting) {
        "the member has not signed the latest window: ask whether its rail `clearing` is off"
    } else if windows.is_understated() {
        "the member has left part of its debt out of two windows: ask it why, or suspend it"
    } else {
        return Ok(None);
    };
    Ok(Some(warning.to_owned()))
}
