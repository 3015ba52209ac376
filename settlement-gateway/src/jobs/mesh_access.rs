//! Identifies the mesh peers that may see more than their own records: other gateways, to which
//! this one proves its settle key, and the village boxes that accounts name. Also samples the
//! mesh's metrics.

use crate::service::Service;
use crate::service::error::Problem;
use crate::service::system::status;
use crate::storage::db::villages;
use hundi_ledger::id::AuthorId;
use hundi_node::engine::control::LinkRole;
use hundi_node::engine::{Control, LinkId};
use hundi_node::near::BoxName;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const INTERVAL: Duration = Duration::from_secs(1);

/// Anybody can claim to be a box, and the lookup reads every village setting.
const BOX_LOOKUP_INTERVAL: Duration = Duration::from_secs(10);

/// Runs until shutdown.
pub(crate) async fn run(app: Arc<Service>) {
    let mut boxes = KnownBoxes { names: Vec::new(), next_lookup: Instant::now() };
    loop {
        if let Err(problem) = check(&app, &mut boxes).await {
            tracing::debug!(?problem, "cannot identify mesh peers; will retry");
        }
        sleep(INTERVAL).await;
    }
}

async fn check(app: &Service, boxes: &mut KnownBoxes) -> Result<(), Problem> {
    let now = u32::try_from(app.clock.now()).unwrap_or(u32::MAX);
    let query = app
        .daemon
        .ask(move |engine, _| (engine.gateway_challenges(), engine.mesh_status(now).unknown_boxes));
    let (challenges, unknown) = query.await?;
    for (link, challenge) in challenges {
        let keys = Arc::clone(&app.keys);
        // An HSM may block.
        let signed = tokio::task::spawn_blocking(move || keys.settle.sign(&challenge)).await;
        if let Some(signature) = signed.ok().filter(|_| app.keys.failure().is_none()) {
            let certificate = app.keys.settle_certificate;
            app.daemon.control(Control::ProveGateway { link, certificate, signature }).await?;
        }
    }
    app.monitor.metrics.set_mesh(&status::mesh(app).await?);
    boxes.admit(app, unknown).await
}

/// The boxes that accounts named at the last lookup.
struct KnownBoxes {
    names: Vec<BoxName>,
    next_lookup: Instant,
}

impl KnownBoxes {
    async fn admit(
        &mut self,
        app: &Service,
        peers: Vec<(LinkId, AuthorId)>,
    ) -> Result<(), Problem> {
        if !peers.is_empty() && Instant::now() >= self.next_lookup {
            self.next_lookup = Instant::now() + BOX_LOOKUP_INTERVAL;
            let names = app.with_db(villages::box_names).await?;
            self.names = names.iter().filter_map(|name| name.parse().ok()).collect();
        }
        for (link, author) in peers {
            if self.names.iter().any(|name| name.has_key(&author)) {
                app.daemon.control(Control::Role { link, role: LinkRole::VillageBox }).await?;
            }
        }
        Ok(())
    }
}
