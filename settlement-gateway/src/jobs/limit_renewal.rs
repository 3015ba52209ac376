//! Offline limit renewal. A device pays offline from bank-signed spending allowances (grants),
//! which are replenished up to its limit. [`hundi_journal::renewal`] decides whether a new one is
//! due; this job decides when to check: when a device's payments may have used one up, when a
//! device connects, and periodically for devices waiting for funds or a deadline. All gateways that
//! share a journal check, and the first one issues the grant.

use super::BATCH_PAUSE;
use futures::{StreamExt, TryStreamExt, stream};
use hundi_gateway_payments::offline::online_floor::{OnlineFloor, online_balance};
use hundi_gateway_payments::offline::renewal::build_renewal;
use hundi_gateway_payments::offline::supervised;
use hundi_gateway_payments::risk::auto_limits::{self, load_limits};
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_runtime::telemetry::renewal_signals::{
    PendingSignals, RenewalRequest, merge_request,
};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::bounds::{RENEWAL_BATCH_SIZE, RENEWAL_RECHECKS_MAX};
use hundi_journal::refusal::IssueGrantError;
use hundi_journal::renewal::{RenewRequest, Renewal, RenewalSettings};
use hundi_ledger::id::PublicKey;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// How long a device that its online floor has blocked is skipped, unless its account's balance or
/// its settings change. Computing a shop's floor at every check would read its orders each time.
const BLOCKED_SECONDS: u64 = 600;

/// The devices that their online floor has blocked, with the online balance and the time.
type Blocked = BTreeMap<PublicKey, (u64, u64)>;

/// Accounts whose renewals are prepared at once, so that the bank's thread answers them together.
const CONCURRENT_ACCOUNTS: usize = 16;

/// A device that is due a grant.
struct Due {
    author: PublicKey,
    standing: RenewalSettings,
    is_here: bool,
    /// Its account's online balance.
    online: u64,
}

enum Prepared {
    Request(RenewRequest),
    /// The account's online floor leaves too little.
    Blocked,
    /// The grant is issued already, or has to wait.
    Nothing,
}

/// Issues devices new offline spending allowances (grants), up to their limits. Devices whose
/// renewal was deferred, for example for lack of funds, are rechecked every `interval`.
pub(super) fn job(interval: Duration) -> Job {
    let start = move |app: &Arc<Service>| {
        let backlog = Backlog { next: Some(Instant::now() + interval), ..Backlog::default() };
        (Renewer { app: Arc::clone(app), interval }, backlog)
    };
    Job::with_state("limit_renewal", BATCH_PAUSE, start, |_, (renewer, backlog)| {
        Box::pin(renewer.poll(backlog))
    })
    .long()
    .essential()
}

struct Renewer {
    app: Arc<Service>,
    interval: Duration,
}

#[derive(Default)]
struct Backlog {
    /// Devices whose renewal was deferred, of which one batch is rechecked per interval.
    waiting: BTreeSet<PublicKey>,
    /// New deferrals, which replace `waiting` once that is empty.
    later: BTreeSet<PublicKey>,
    pending_requests: BTreeMap<PublicKey, RenewalRequest>,
    loaded_all: bool,
    blocked: Blocked,
    /// The time of the next recheck. Activity does not move it, so it cannot postpone that.
    next: Option<Instant>,
}

impl Renewer {
    /// Waits for device activity or the next recheck, and renews the limits that are due.
    async fn poll(&self, backlog: &mut Backlog) -> Result<(), Problem> {
        let Backlog { waiting, later, pending_requests, loaded_all, blocked, next } = backlog;
        let (signals, next) = (&self.app.monitor.renewals, next.get_or_insert_with(Instant::now));
        _ = tokio::time::timeout_at(*next, signals.wake.notified()).await;
        let PendingSignals {
            changed: mut to_check,
            requests: wishes,
            connected: mut here,
            waiters,
        } = mem::take(&mut *signals.pending.lock().unwrap_or_else(PoisonError::into_inner));
        wishes
            .into_iter()
            .for_each(|(author, request)| merge_request(pending_requests, author, request));
        // Some renewals are issued only to devices known to be active (`here`). A new request
        // for a non-zero offline limit shows that, even if the device is not connected.
        here.extend(pending_requests.iter().filter(|(_, (is_more, ..))| *is_more).map(|it| *it.0));
        to_check.iter().for_each(|author| _ = blocked.remove(author));
        if Instant::now() >= *next {
            let now = self.app.clock.now();
            blocked.retain(|_, (_, at)| now.abs_diff(*at) < BLOCKED_SECONDS);
            if !*loaded_all && let Ok(all) = load_limits(&self.app, None).await {
                // Check every device once after startup: renewals may have become due while the
                // gateway was down.
                waiting.extend(all.into_iter().map(|(author, _)| author));
                *loaded_all = true;
            }
            if waiting.is_empty() {
                mem::swap(waiting, later);
            }
            let rest = waiting.iter().nth(RENEWAL_RECHECKS_MAX).copied();
            let rest = rest.map(|first| waiting.split_off(&first)).unwrap_or_default();
            to_check.append(&mut mem::replace(waiting, rest));
            // Late payments come first, and the first session uploads them.
            let peers = self.app.daemon.ask(|engine, _| engine.peers()).await?;
            let synced = peers.into_iter().filter(|peer| peer.in_sync.is_some());
            let authors = synced.filter_map(|peer| peer.author);
            let own = authors.filter(|author| author.bank == self.app.number);
            here.extend(own.map(|author| author.key));
            *next = Instant::now() + self.interval;
        }
        to_check.extend(pending_requests.keys().chain(&here));
        let to_check: Vec<PublicKey> = to_check.into_iter().collect();
        let mut result = Ok(());
        for part in to_check.chunks(RENEWAL_BATCH_SIZE) {
            let batch = self.check_devices(part, pending_requests, &here, blocked);
            match self.app.run_batch(batch).await {
                Ok(wait) => later.extend(wait),
                Err(error) => {
                    later.extend(part);
                    result = Err(error.into());
                }
            }
        }
        drop(waiters);
        result
    }

    /// Stores the offline limits that these devices requested and issues any spending allowances
    /// (grants) that are due. Returns the devices to recheck later.
    async fn check_devices(
        &self,
        authors: &[PublicKey],
        pending_requests: &mut BTreeMap<PublicKey, RenewalRequest>,
        here: &BTreeSet<PublicKey>,
        blocked: &mut Blocked,
    ) -> Result<Vec<PublicKey>, AskBankError> {
        let requests = authors.iter().filter_map(|key| Some((*key, *pending_requests.get(key)?)));
        let requests: Vec<(PublicKey, RenewalRequest)> = requests.collect();
        let (journal, of) = (Arc::clone(&self.app.journal), authors.to_vec());
        let read = blocking(move || {
            for (author, (_, sequence, limit)) in &requests {
                match journal.change_standing(author, |settings| settings.ask(*limit, *sequence)) {
                    // One unreadable limit must not block the other devices' renewals.
                    Err(error @ StoreError::Standing { .. }) => tracing::warn!(%error),
                    changed => _ = changed?,
                }
            }
            journal.standings(Some(&of))
        });
        match read.await {
            Ok(Ok(rows)) => {
                authors.iter().for_each(|author| _ = pending_requests.remove(author));
                let is_here = |(author, _): &(PublicKey, RenewalSettings)| here.contains(author);
                let here = rows.iter().filter(|row| is_here(row)).map(|(author, _)| *author);
                let here = here.collect();
                self.renew(rows, here, blocked).await
            }
            Ok(Err(error)) => {
                tracing::warn!(%error, "limits cannot be read");
                Err(AskBankError::Away)
            }
            Err(_) => Err(AskBankError::Stopping),
        }
    }

    async fn renew(
        &self,
        rows: Vec<(PublicKey, RenewalSettings)>,
        here: BTreeSet<PublicKey>,
        blocked: &mut Blocked,
    ) -> Result<Vec<PublicKey>, AskBankError> {
        let now = u32::try_from(self.app.clock.now()).unwrap_or(u32::MAX);
        let app = Arc::clone(&self.app);
        let query = self.app.bank.ask(move |bank| {
            let (mut due, mut later) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
            for (author, mut standing) in rows {
                // `prepare` adds the caps that need the database.
                let currency = bank.authors().get(&author).map(|it| it.currency);
                standing.total_max =
                    currency.map(|it| app.state.limits.of(it).offline_limit_max(it));
                let is_here = here.contains(&author);
                match bank.renewal(&author, &standing, is_here, now) {
                    Renewal::Due(_) => {
                        match bank.authors().get(&author).map(|it| it.check_grant_limits(now)) {
                            Some(Err(IssueGrantError::Crowded { .. })) => {
                                app.monitor.limits.count("checkpoint_names");
                            }
                            Some(Err(_)) => app.monitor.limits.count("grants_per_device"),
                            _ => {}
                        }
                        let device = bank.authors().get(&author);
                        let online = device.map_or(0, |it| online_balance(bank, it));
                        let of_account = due.entry(device.map(|it| it.customer)).or_default();
                        of_account.push(Due { author, standing, is_here, online });
                        later.push(author);
                    }
                    Renewal::Later => later.push(author),
                    Renewal::Enough | Renewal::Silent => {}
                }
            }
            (due, later)
        });
        let (mut due, later) = query.await?;
        let is_blocked =
            |it: &Due| blocked.get(&it.author).is_some_and(|(before, _)| *before == it.online);
        due.values_mut().for_each(|devices| devices.retain(|it| !is_blocked(it)));
        // One account's devices take turns, because they share its balance and allowances.
        let of_account = |devices: Vec<Due>| async move {
            let mut all = Vec::new();
            for device in devices {
                all.push((self.prepare(&device).await?, device));
            }
            Ok::<_, AskBankError>(all)
        };
        let accounts = stream::iter(Vec::from_iter(due.into_values().map(of_account)));
        let mut inputs = Vec::new();
        for (prepared, device) in accounts.buffered(CONCURRENT_ACCOUNTS).try_concat().await? {
            match prepared {
                Prepared::Request(input) => inputs.push(input),
                Prepared::Blocked => {
                    blocked.insert(device.author, (device.online, self.app.clock.now()));
                }
                Prepared::Nothing => {}
            }
        }
        if !inputs.is_empty() {
            self.app.bank.renew(inputs).await?;
        }
        Ok(later)
    }

    async fn prepare(&self, device: &Due) -> Result<Prepared, AskBankError> {
        let Due { author, standing, is_here, .. } = *device;
        let issued = |standing| build_renewal(&self.app, author, standing, is_here);
        let input = issued(standing).await?;
        // Skip risk scoring if the offline limit is forced to zero, as by an account pause or a
        // kill switch. No score can change that, and the device is due again at every check.
        if input.standing.limit.is_zero() {
            return Ok(Prepared::Request(input));
        }
        let warn = |problem: &_| tracing::warn!(?problem, "a renewal failed and will be retried");
        let Ok(floor) = OnlineFloor::load(&self.app, author).await.inspect_err(warn) else {
            return Ok(Prepared::Nothing);
        };
        let standing = RenewalSettings { total_max: input.standing.total_max, ..standing };
        if floor.blocks(&self.app, author, standing, is_here).await? {
            return Ok(Prepared::Blocked);
        }
        // Postpone the new offline allowance if the risk score that sets its limit is unavailable.
        let Ok(now) = auto_limits::refresh_for_renewal(&self.app, author, standing).await else {
            return Ok(Prepared::Nothing);
        };
        let is_same = RenewalSettings { total_max: standing.total_max, ..now } == standing;
        let input = if is_same { input } else { issued(now).await? };
        let left = supervised::intercept(&self.app, input, floor).await.inspect_err(warn);
        Ok(left.ok().flatten().map_or(Prepared::Nothing, Prepared::Request))
    }
}
