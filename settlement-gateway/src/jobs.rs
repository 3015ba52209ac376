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
use hundi_gateway_operations::{events, reports, system};
use hundi_gateway_payments::payments::sweeps;
use hundi_gateway_payments::risk;
use hundi_gateway_service::safety::{erasure, projection};
use hundi_gateway_service::{Service, posting};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// Pause after a batch of renewals or mail, in which a busy gateway's next batch grows.
const BATCH_PAUSE: Duration = Duration::from_millis(10);

/// Starts the background jobs of all domains that need nothing but the service.
pub(crate) fn spawn_all(jobs: &mut JoinSet<()>, app: &Arc<Service>) {
    jobs.spawn(write_probe::run(Arc::clone(app)));
    jobs.spawn(projection::run(Arc::clone(app)));
    jobs.spawn(erasure::run_purges(Arc::clone(app)));
    jobs.spawn(system::archive::run(Arc::clone(app)));
    jobs.spawn(system::expiring_keys::run(Arc::clone(app)));
    jobs.spawn(key_rotation::run(Arc::clone(app)));
    jobs.spawn(mail::run(Arc::clone(app)));
    jobs.spawn(mesh_access::run(Arc::clone(app)));
    jobs.spawn(offline_policies::run(Arc::clone(app)));
    jobs.spawn(system::restores::run(Arc::clone(app)));
    jobs.spawn(expiry::run(Arc::clone(app)));
    jobs.spawn(sweeps::run(Arc::clone(app)));
    jobs.spawn(posting::holds::run(Arc::clone(app)));
    jobs.spawn(orders::expiry::run(Arc::clone(app)));
    jobs.spawn(orders::offline::watch::run(Arc::clone(app)));
    jobs.spawn(external::run(Arc::clone(app)));
    jobs.spawn(reports::general_ledger::posting::run(Arc::clone(app)));
    jobs.spawn(interbank::job::run(Arc::clone(app)));
    jobs.spawn(risk::auto_limits::run(Arc::clone(app)));
    jobs.spawn(risk::monitoring::run(Arc::clone(app)));
    jobs.spawn(system::crashes::run(Arc::clone(app)));
    jobs.spawn(events::feed::live::run(Arc::clone(app)));
    jobs.spawn(webhook_delivery::run(Arc::clone(app)));
    jobs.spawn(events::family::digest::run(Arc::clone(app)));
    jobs.spawn(web_push::run(Arc::clone(app)));
    jobs.spawn(system::backups::run(Arc::clone(app)));
    jobs.spawn(system::doctor::run(Arc::clone(app)));
    jobs.spawn(interbank::membership::run(Arc::clone(app)));
}
