//! Gateway status and mesh peer management.

use super::{protection, resume};
use hundi_api::Done;
use hundi_api::mesh::{Dial, Peer, Reach};
use hundi_engine::Engine;
use hundi_gateway_runtime::keys::HSM_FILE;
use hundi_gateway_runtime::keys::certificates::CERTIFICATES_FILE;
use hundi_gateway_runtime::recovery::files::BankFiles;
use hundi_gateway_runtime::telemetry::health::HealthSnapshot;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change, read, read_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds;
use hundi_gateway_types::base::clock::is_suspect;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_gateway_types::dto::status::{Fault, FaultRecord, Mesh, Peers, Status};
use hundi_journal::bank::Bank;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::item::{Item, Subject};
use hundi_service::version;
use std::sync::OnceLock;
use std::time::UNIX_EPOCH;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/status", "Show gateway status", status).scopes(&[Read]),
        read_page(
            "/v1/peers",
            "List connected peers",
            peers,
            |list| &mut list.peers,
            |it| it.link.to_string(),
        )
        .scopes(&[Read]),
        change(Admin, "/v1/reach", "Set the peer allowlist", reach).scopes(MANAGE_FUNDS),
        change(Admin, "/v1/dial", "Connect to a peer", dial).scopes(MANAGE_FUNDS),
    ]
}

/// The maximum number of records that the status lists as signed by the bank but missing from its
/// journal. A sample is enough to identify the signing key.
const FAULT_ROWS_MAX: usize = 50;

async fn status(Call { app, .. }: Call) -> Result<Status, Problem> {
    let listen = app.daemon.listening().await?;
    let (status, frozen) =
        app.daemon.ask(|engine, _| (engine.status(), frozen_authors(engine))).await?;
    // The thread that owns the books answers only after committing earlier requests, so the
    // counters read after this query include those requests.
    let (time, clock) = (app.clock.raw().now(), app.clock.clone());
    let query = app.bank.ask(move |bank| {
        (
            bank.checkpoint_due(),
            describe_fault(bank),
            is_suspect(bank, &clock),
            bank.bank_time(clock.now()),
        )
    });
    let (due, fault, clock_doubted, bank_time) = query.await?;
    let HealthSnapshot { epoch, events, stopped, counts, .. } = app.monitor.snapshot();
    let refused = app.monitor.unwritable_stores().into_iter();
    let deployment = std::sync::Arc::clone(&app.deployment);
    let mut protection = app.with_db(move |db| protection::describe(&deployment, db)).await?;
    protection.offsite = app.deployment.backups.offsite.as_ref().map(ToString::to_string);
    protection.offsite_until = super::offsite::copied_until(&app);
    Ok(Status {
        network: app.network.to_string(),
        bank: app.number.0,
        author: status.author.map(|author| author.to_string()),
        sealing_key: app.sealing.to_string(),
        digest: status.digest.to_string(),
        listen,
        authors: status.authors as u64,
        entries: status.entries as u64,
        cached: status.cached as u64,
        proofs: to_strings(&status.proven),
        frozen: to_strings(&frozen),
        bank_faults: status.faults as u64,
        links: status.links as u64,
        stopped,
        fault,
        known_until: resume::journal_complete_until(&app).await?,
        newer: super::resume::stale_journal_status(&app).await?,
        operations_unwritten: app.monitor.operations_file_error(),
        writes_refused: refused.map(|(store, why)| (store.to_owned(), why)).collect(),
        frozen_holds: holds::frozen(&app).await?.len() as u64,
        asynchronous_standbys: is_asynchronous(&app).await?,
        time,
        clock_doubted,
        bank_time,
        epoch,
        events,
        checkpoint_due: due,
        accepted: counts.accepted,
        settled: counts.settled,
        rejected: counts.rejected,
        contested: counts.contested,
        returned: counts.returned,
        mesh: mesh(&app).await?,
        protection,
        expiring_keys: super::expiring_keys::of_bank(&app).await?,
        // A damaged file is no rotation, and a restart would fail on it. `doctor` reports it.
        keys_changed: have_keys_changed(&app) && BankFiles::read_keys(&app.deployment.dir).is_ok(),
        findings: super::doctor::latest(&app),
        jobs: app.monitor.jobs.list(),
        version: version::VERSION.to_owned(),
        build: version::BUILD.to_owned(),
    })
}

/// The certificates file and the HSM's file as the gateway found them at its start.
#[derive(Debug, Default)]
struct LoadedCertificates(OnceLock<Vec<u8>>);

/// Whether a list of keys has changed since the first call, which must be at start-up.
pub fn have_keys_changed(app: &Service) -> bool {
    let contents = |name: &str| std::fs::read(app.deployment.dir.join(name));
    contents(CERTIFICATES_FILE).is_ok_and(|mut now| {
        now.extend(contents(HSM_FILE).unwrap_or_default());
        *app.domain::<LoadedCertificates>().0.get_or_init(|| now.clone()) != now
    })
}

pub async fn mesh(app: &Service) -> Result<Mesh, Problem> {
    let mut health = app.daemon.mesh_health().await?;
    let now = u32::try_from(app.clock.now()).unwrap_or(u32::MAX);
    let status = app.daemon.ask(move |engine, _| engine.mesh_status(now)).await?;
    app.monitor.limits.add_to(&mut health.limits_reached);
    Ok(Mesh {
        alerts: health.alerts.live,
        unnamed_archives: status.unnamed_archives.iter().map(ToString::to_string).collect(),
        unknown_boxes: status.unknown_boxes.len() as u64,
        limits_reached: health.limits_reached,
    })
}

/// Lists the bank-signed records whose absence from the journal caused the halt. Each record's
/// certificate number identifies the signing key.
fn describe_fault(bank: &Bank) -> Option<Fault> {
    let (fault, network) = (bank.fault()?, bank.network().id());
    let row = |(id, item): (&Hash, &Vec<u8>)| {
        let item = Item::decode(&network, item).ok()?;
        let author = match item.subject() {
            Subject::Author(author) => Some(author.to_string()),
            Subject::Bank(_) => None,
        };
        let (kind, certificate) = match item {
            Item::Certificate(record) => ("certificate", record.number),
            Item::Grant(record) => ("grant", record.certificate),
            Item::Checkpoint(record) => ("checkpoint", record.certificate),
            Item::Freeze(record) => ("freeze", record.certificate),
            Item::Bulletin(record) => ("bulletin", record.certificate),
            Item::Proof(_) | Item::Entry(_) | Item::Receipt(_) => return None,
        };
        let (id, kind) = (id.to_string(), kind.to_owned());
        Some(FaultRecord { kind, id, author, certificate })
    };
    let records = fault.records.iter().take(FAULT_ROWS_MAX).filter_map(row).collect();
    let more = fault.records.len().saturating_sub(FAULT_ROWS_MAX);
    Some(Fault { since: fault.at, records, more })
}

fn frozen_authors(engine: &Engine) -> Vec<AuthorId> {
    engine.replica().frozen().copied().collect()
}

fn to_strings(authors: &[AuthorId]) -> Vec<String> {
    authors.iter().map(AuthorId::to_string).collect()
}

async fn peers(Call { app, .. }: Call) -> Result<Peers, Problem> {
    let peers = app.daemon.peers().await?;
    let row = |peer: hundi_node_runtime::daemon::Peer| Peer {
        link: peer.link,
        address: peer.address,
        in_sync: peer.in_sync,
        since: peer.since.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs(),
    };
    Ok(Peers { peers: peers.into_iter().map(row).collect() })
}

async fn reach(Call { app, .. }: Call, body: Reach) -> Result<Done, Problem> {
    let list = body.reach.map(|list| list.into_iter().collect());
    app.daemon.transport().set_reach(list).await.map_err(Problem::conflict)?;
    Ok(Done {})
}

async fn dial(Call { app, .. }: Call, body: Dial) -> Result<Done, Problem> {
    app.daemon.transport().dial(body.address).await.map_err(Problem::conflict)?;
    Ok(Done {})
}

/// Counts PostgreSQL standbys that commits do not wait for. It checks the server settings because
/// unprivileged users cannot read `pg_stat_replication.sync_state`.
const ASYNCHRONOUS: &str = "SELECT count(*) FROM pg_stat_replication \
    WHERE current_setting('synchronous_standby_names') = '' OR current_setting('synchronous_commit') IN ('off', 'local')";

/// Returns whether PostgreSQL has standbys but commits wait for none of them.
pub async fn is_asynchronous(app: &Service) -> Result<bool, Problem> {
    if !app.journal.is_shared() {
        return Ok(false);
    }
    let rows = app.with_db(|db| db.select(&(ASYNCHRONOUS, Vec::new()))).await?;
    Ok(rows.into_iter().any(|mut row| row.number() > Some(0)))
}
