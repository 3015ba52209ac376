//! Background job that keeps the gateway's peer-to-peer (mesh) node up to date on which peers are
//! other gateways or village hubs (boxes), which customers' names are erased, and whether wallets
//! must resubmit payments after a restore. Also samples the mesh's metrics.

use hundi_gateway_operations::system::status;
use hundi_gateway_payments::mail;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::safety::erasure;
use hundi_gateway_storage::db::villages;
use hundi_node::engine::Control;
use hundi_node::engine::control::LinkRole;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const PEER_INTERVAL: Duration = Duration::from_secs(1);
const STATUS_INTERVAL: Duration = Duration::from_secs(5);
/// Interval between lookups of erased customers. It is long because each lookup reads every
/// account.
const ERASURE_INTERVAL: Duration = Duration::from_secs(3_600);

/// Minimum pause between lookups of the registered village hubs (boxes). The pause is also at least
/// [`BOX_LOOKUP_FACTOR`] times the lookup's duration, because any peer can trigger a lookup, which
/// reads every village setting.
const BOX_LOOKUP_INTERVAL: Duration = Duration::from_secs(10);
const BOX_LOOKUP_FACTOR: u32 = 100;

/// Seconds for which a restore from backup is announced on links. Notices name it for good.
const RESTORE_ANNOUNCED_S: u64 = 30 * 86_400;

pub(super) fn jobs() -> [Job; 3] {
    let start = |_: &_| KnownBoxes { key_prefixes: BTreeSet::new(), next_lookup: Instant::now() };
    [
        Job::with_state("mesh_peers", PEER_INTERVAL, start, |app, boxes| {
            Box::pin(async { prove_to_gateways(app).await.and(boxes.admit(app).await) })
        }),
        Job::new("mesh_status", STATUS_INTERVAL, |app| {
            Box::pin(async {
                let sampled = status::mesh(app).await.map(|it| app.monitor.metrics.set_mesh(&it));
                sampled.and(announce_restore(app).await)
            })
        }),
        Job::new("mesh_erasures", ERASURE_INTERVAL, |app| {
            Box::pin(erasure::refuse_erased_names(app))
        }),
    ]
}

async fn prove_to_gateways(app: &Service) -> Result<(), Problem> {
    for (link, challenge) in app.daemon.ask(|engine, _| engine.gateway_challenges()).await? {
        let keys = Arc::clone(&app.keys);
        // Sign on the blocking thread pool, because an HSM call may block.
        let signed = tokio::task::spawn_blocking(move || keys.settle.sign(&challenge)).await;
        if let Some(signature) = signed.ok().filter(|_| app.keys.failure().is_none()) {
            let certificate = app.keys.settle_certificate;
            app.daemon.control(Control::ProveGateway { link, certificate, signature }).await?;
        }
    }
    Ok(())
}

/// Announces a recent restore from backup, so that wallets resubmit their payments. Waits until the
/// bank is no longer halted, because wallets resubmit only once.
async fn announce_restore(app: &Service) -> Result<(), Problem> {
    if app.monitor.snapshot().stopped {
        return Ok(());
    }
    let at = mail::restored_at(app).await?;
    if app.clock.now().abs_diff(at.into()) <= RESTORE_ANNOUNCED_S {
        app.daemon.control(Control::Restored { at }).await?;
    }
    Ok(())
}

/// Cache of the village hubs (boxes) that are assigned to accounts.
struct KnownBoxes {
    /// Hexadecimal prefixes of the hubs' public keys, taken from the end of each hub's name.
    key_prefixes: BTreeSet<String>,
    next_lookup: Instant,
}

impl KnownBoxes {
    async fn admit(&mut self, app: &Service) -> Result<(), Problem> {
        let (now, began) = (u32::try_from(app.clock.now()).unwrap_or(u32::MAX), Instant::now());
        let peers = app.daemon.ask(move |engine, _| engine.mesh_status(now).unknown_boxes).await?;
        if !peers.is_empty() && began >= self.next_lookup {
            let names = app.with_db(villages::box_names).await;
            self.next_lookup = began + BOX_LOOKUP_INTERVAL.max(began.elapsed() * BOX_LOOKUP_FACTOR);
            let prefix = |name: &String| Some(name.rsplit_once('-')?.1.to_owned());
            self.key_prefixes = names?.iter().filter_map(prefix).collect();
        }
        for (link, author) in peers {
            let key = author.key.to_string();
            if (1..=key.len()).any(|digits| self.key_prefixes.contains(&key[..digits])) {
                app.daemon.control(Control::Role { link, role: LinkRole::VillageBox }).await?;
            }
        }
        Ok(())
    }
}
