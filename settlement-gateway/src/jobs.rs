//! Background jobs that run beside the HTTP listeners.

pub(crate) mod expiry;
pub(crate) mod key_rotation;
pub(crate) mod limit_renewal;
pub(crate) mod mail;
pub(crate) mod mesh_access;
pub(crate) mod offline_policies;
pub(crate) mod operations_file;
pub(crate) mod peers;
pub(crate) mod replication;
pub(crate) mod web_push;
pub(crate) mod webhook_delivery;
pub(crate) mod write_probe;

use hundi_gateway_commerce::orders;
use hundi_gateway_external::{external, interbank};
use hundi_gateway_operations::{events, payouts, reports, system};
use hundi_gateway_payments::offline::villages;
use hundi_gateway_payments::payments::sweeps;
use hundi_gateway_payments::risk;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::safety::{erasure, projection};
use hundi_gateway_service::{Service, posting};
use hundi_journal::input::Input;
use std::time::Duration;

/// Pause after a batch of renewals or mail, in which a busy gateway's next batch grows.
const BATCH_PAUSE: Duration = Duration::from_millis(10);

/// Returns the jobs of all domains. `tick` is the interval between checks of deadlines.
pub(crate) fn all(app: &Service, tick: Duration) -> Vec<Job> {
    let epoch = Duration::from_secs(app.genesis.definition().epoch_seconds.into());
    let mut all = vec![
        repeat("deadlines", tick, Input::Tick),
        repeat("bulletin", epoch, Input::Bulletin),
        limit_renewal::job(tick),
        projection::job(),
        erasure::job(),
        system::archive::job(),
        system::expiring_keys::job(),
        key_rotation::job(),
        offline_policies::job(),
        villages::job(),
        system::restores::job(),
        expiry::job(),
        sweeps::job(),
        payouts::job(),
        posting::holds::job(),
        orders::expiry::job(),
        orders::offline::watch::job(),
        reports::general_ledger::posting::job(),
        risk::auto_limits::job(),
        risk::monitoring::job(),
        system::crashes::job(),
        events::feed::live::job(),
        webhook_delivery::job(),
        events::family::digest::job(),
        web_push::job(),
        events::text_alerts::job(),
        system::backups::job(),
        system::doctor::job(),
        interbank::membership::job(),
    ];
    all.extend(write_probe::jobs().into_iter().chain(mail::jobs()).chain(mesh_access::jobs()));
    all.extend(external::jobs().into_iter().chain(interbank::job::jobs(app)));
    all.extend(system::offsite::jobs(app));
    all
}

/// Sends `input` to the ledger periodically. The start has sent it once.
fn repeat(name: &str, every: Duration, input: Input) -> Job {
    Job::with_state(
        name,
        every,
        move |_| input.clone(),
        |app, input| Box::pin(async { Ok(app.bank.handle(vec![input.clone()]).await.map(drop)?) }),
    )
    .delayed()
    .essential()
}
