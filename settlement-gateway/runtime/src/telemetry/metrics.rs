//! Prometheus metrics. All are defined here, and each has a row in docs/operating/monitoring.md.
//!
//! Metrics contain no personal data. Labels are currencies or come from fixed sets (results,
//! routes, queues), and the only amounts are bank-wide totals of offline payment guarantees.
//! Account balance totals are deliberately omitted: the difference between two scrapes could reveal
//! individual payments.

use super::host::HostStats;
use super::write_probe::STORES;
use hundi_gateway_types::base::format;
use hundi_gateway_types::dto::status::{JobStatus, Mesh};
use hundi_gateway_types::dto::villages::{VillageStatus, VillageSummary};
use prometheus_client::encoding::text;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Metric, Registry};
use std::fmt;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The prefix of every metric name.
const PREFIX: &str = "hundi_gateway";

/// Histogram bucket bounds in seconds, ranging from a small commit to the request timeout.
const LATENCY_BUCKETS: [f64; 13] =
    [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0, 30.0];

/// A metric's name, without [`PREFIX`], and its help text.
struct MetricSpec(&'static str, &'static str);

const READY: MetricSpec = MetricSpec("ready", "1 if the gateway is ready, as reported by `/ready`");
const STOPPED: MetricSpec =
    MetricSpec("stopped", "1 if signing is halted until an operator resumes the bank");
const UNWRITTEN: MetricSpec = MetricSpec(
    "operations_unwritten",
    "1 if the operations file on a second disk cannot be written",
);
const REFUSED: MetricSpec = MetricSpec("writes_refused", "1 if the store is not writable");
const FREE: MetricSpec = MetricSpec("disk_free_bytes", "Free space on the store's disk");
const SIZE: MetricSpec = MetricSpec("disk_size_bytes", "Total size of the store's disk");
const PROCESSOR: MetricSpec = MetricSpec(
    "processor_seconds",
    "Host CPU time over all cores: `busy`, `idle`, or `waiting` for I/O",
);
const MEMORY: MetricSpec = MetricSpec(
    "memory_bytes",
    "Host memory: `total`, `available`, and resident in the `gateway` process",
);
const CLOCK: MetricSpec =
    MetricSpec("clock_doubted", "1 if the system clock disagrees with the journal's timestamps");
const ITEMS: MetricSpec =
    MetricSpec("items", "Items submitted over the mesh or HTTP, counted after commit");
const REQUESTS: MetricSpec =
    MetricSpec("http_request_seconds", "Request latency on the admin listener");
const PUBLIC_REQUESTS: MetricSpec =
    MetricSpec("people_request_seconds", "Request latency on the public listener");
const MESH: MetricSpec =
    MetricSpec("mesh_submission_seconds", "Latency of mesh submissions until commit");
const COMMITS: MetricSpec = MetricSpec("commit_seconds", "Journal commit latency");
const DEPTH: MetricSpec = MetricSpec("queue_depth", "Current queue length");
const CAPACITY: MetricSpec = MetricSpec("queue_capacity", "Maximum queue length");
const EVENTS: MetricSpec = MetricSpec("events", "Sequence number of the last journal event");
const ENTRIES: MetricSpec = MetricSpec("entries", "Recorded entries by settlement status");
const OLDEST: MetricSpec = MetricSpec(
    "oldest_unsettled_seconds",
    "Age of the oldest waiting or contested entry, or 0 if there is none",
);
const REVIEWS: MetricSpec = MetricSpec("reviews_open", "Open reviews of conflicting entries");
const PARKED: MetricSpec =
    MetricSpec("webhooks_parked", "Bank-owned webhooks suspended until they are replayed");
const POOL: MetricSpec =
    MetricSpec("guarantee_pool_minor", "Guarantee pool balance, in minor units");
const EXPOSURE: MetricSpec = MetricSpec(
    "guarantee_exposure_minor",
    "The bank's worst case under shop cover, advances and guarantees, in minor units",
);

const RAIL_DOWN: MetricSpec = MetricSpec("rail_down", "1 while the rail fails or refuses payments");
const MEMBER_ERROR: MetricSpec =
    MetricSpec("member_error", "1 while clearing with the member bank needs attention");
const RAIL_BALANCE_LOW: MetricSpec =
    MetricSpec("rail_balance_low", "1 while the bank's funds at the provider are low");
const EXTERNAL_REVIEWS: MetricSpec =
    MetricSpec("external_reviews_open", "External payments that need a decision by staff");
const DIFFERENCES: MetricSpec =
    MetricSpec("rail_differences", "Open rail cases, and incomplete latest reconciliations");
const RATES_ERROR: MetricSpec =
    MetricSpec("rates_error", "1 if the exchange rates are stale, held or unreadable");
const SMS_FAILURES: MetricSpec =
    MetricSpec("sms_failures", "Text messages that the provider refused or did not confirm");
const ALERTS_UNCONFIRMED: MetricSpec = MetricSpec(
    "text_alerts_unconfirmed",
    "Debits whose text alert may not have gone out, and is not tried again",
);

const STALE_DEVICES: MetricSpec =
    MetricSpec("stale_devices", "Devices whose records wait to be signed under a new key");
const FINDINGS: MetricSpec =
    MetricSpec("doctor_findings", "Problems that each check of `doctor` finds");
const JOB_SUCCESS: MetricSpec =
    MetricSpec("job_last_success_seconds", "Unix time of a background job's last success, or 0");
const JOB_FAILING: MetricSpec =
    MetricSpec("job_failing", "1 if a background job's last attempt failed or does not end");
const EXPIRING_KEYS: MetricSpec =
    MetricSpec("expiring_api_keys", "API keys of the bank that expire soon");
const ALERTS: MetricSpec =
    MetricSpec("mesh_alerts", "Freezes and double-spend proofs that every shop must hold");
const LIMITS: MetricSpec =
    MetricSpec("mesh_limits_reached", "Times that each mesh limit was reached");
const PEERS: MetricSpec =
    MetricSpec("mesh_peers", "Peers that need attention: `unnamed_archive` or `unknown_box`");
const VILLAGES: MetricSpec = MetricSpec(
    "villages",
    "Villages and boxes by their need of a courier: `urgent`, `due` or `ok`",
);
const VILLAGE_DEADLINE: MetricSpec = MetricSpec(
    "village_deadline_seconds",
    "Unix time at which the first village's `limits`, `cover` or `claims` run out, or 0",
);

type OneLabel<V> = [(&'static str, V); 1];
type TwoLabels<V> = [(&'static str, V); 2];

/// The metrics of one gateway.
pub struct Metrics {
    registry: Registry,
    items: Family<TwoLabels<&'static str>, Counter>,
    requests: Family<TwoLabels<String>, Histogram>,
    public_requests: Family<TwoLabels<String>, Histogram>,
    mesh: Histogram,
    commits: Histogram,
    ready: Gauge,
    stopped: Gauge,
    unwritten: Gauge,
    refused: Family<OneLabel<&'static str>, Gauge>,
    free: Family<OneLabel<&'static str>, Gauge>,
    size: Family<OneLabel<&'static str>, Gauge>,
    processor: Family<OneLabel<&'static str>, Counter>,
    memory: Family<OneLabel<&'static str>, Gauge>,
    clock: Gauge,
    depth: Family<OneLabel<&'static str>, Gauge>,
    capacity: Family<OneLabel<&'static str>, Gauge>,
    events: Gauge,
    entries: Family<OneLabel<&'static str>, Gauge>,
    oldest: Family<OneLabel<&'static str>, Gauge>,
    reviews: Gauge,
    parked: Gauge,
    rail_down: Family<OneLabel<String>, Gauge>,
    member_error: Family<OneLabel<String>, Gauge>,
    rail_balance_low: Family<TwoLabels<String>, Gauge>,
    external_reviews: Gauge,
    differences: Gauge,
    rates_error: Gauge,
    sms_failures: Counter,
    alerts_unconfirmed: Counter,
    pool: Family<OneLabel<String>, Gauge>,
    exposure: Family<OneLabel<String>, Gauge>,
    stale_devices: Gauge,
    expiring_keys: Gauge,
    findings: Family<OneLabel<&'static str>, Gauge>,
    job_success: Family<OneLabel<String>, Gauge>,
    job_failing: Family<OneLabel<String>, Gauge>,
    alerts: Gauge,
    limits: Family<OneLabel<String>, Counter>,
    peers: Family<OneLabel<&'static str>, Gauge>,
    villages: Family<OneLabel<&'static str>, Gauge>,
    village_deadline: Family<OneLabel<&'static str>, Gauge>,
}

impl fmt::Debug for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Metrics").finish_non_exhaustive()
    }
}

/// Values sampled at scrape time.
pub struct Readings {
    pub(crate) ready: bool,
    pub stopped: bool,
    pub(crate) unwritten: bool,
    /// Names of the stores, such as the journal or customer database, that cannot accept writes.
    pub refused: Vec<&'static str>,
    /// Free disk space in bytes, by store.
    pub free: Vec<(&'static str, u64)>,
    /// Total disk size in bytes, by store.
    pub sizes: Vec<(&'static str, u64)>,
    pub(crate) machine: HostStats,
    pub(crate) clock_doubted: bool,
    pub events: u64,
    pub reviews: u64,
    /// The name, depth and capacity of each queue.
    pub(crate) queues: Vec<(&'static str, usize, usize)>,
    /// Counts of device log entries, mostly offline payments, by settlement status.
    pub entries: Vec<(&'static str, u64)>,
    /// Age of the oldest unsettled payment or other device log entry, by settlement status.
    pub(crate) oldest: Vec<(&'static str, Duration)>,
    /// Per currency: its code, the balance of the pool that compensates payees for offline double
    /// spends, and the bank's exposure to such payouts, in minor units.
    pub(crate) guarantees: Vec<(String, i128, i128)>,
}

/// Metrics about external payments and their providers, sampled at scrape time.
pub struct RailReadings {
    /// Each payment provider's name, and whether it is down.
    pub down: Vec<(String, bool)>,
    /// The rail and currency of each account at a provider, and whether its funds are low.
    pub low_balances: Vec<(String, String, bool)>,
    pub reviews: usize,
    pub differences: usize,
    pub has_rates_error: bool,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        let mut registry = Registry::with_prefix(PREFIX);
        let new = Self {
            ready: register(&mut registry, &READY, Gauge::default()),
            stopped: register(&mut registry, &STOPPED, Gauge::default()),
            unwritten: register(&mut registry, &UNWRITTEN, Gauge::default()),
            refused: register(&mut registry, &REFUSED, Family::default()),
            free: register(&mut registry, &FREE, Family::default()),
            size: register(&mut registry, &SIZE, Family::default()),
            processor: register(&mut registry, &PROCESSOR, Family::default()),
            memory: register(&mut registry, &MEMORY, Family::default()),
            clock: register(&mut registry, &CLOCK, Gauge::default()),
            items: register(&mut registry, &ITEMS, Family::default()),
            requests: register(&mut registry, &REQUESTS, Family::new_with_constructor(histogram)),
            public_requests: register(
                &mut registry,
                &PUBLIC_REQUESTS,
                Family::new_with_constructor(histogram),
            ),
            mesh: register(&mut registry, &MESH, histogram()),
            commits: register(&mut registry, &COMMITS, histogram()),
            depth: register(&mut registry, &DEPTH, Family::default()),
            capacity: register(&mut registry, &CAPACITY, Family::default()),
            events: register(&mut registry, &EVENTS, Gauge::default()),
            entries: register(&mut registry, &ENTRIES, Family::default()),
            oldest: register(&mut registry, &OLDEST, Family::default()),
            reviews: register(&mut registry, &REVIEWS, Gauge::default()),
            parked: register(&mut registry, &PARKED, Gauge::default()),
            rail_down: register(&mut registry, &RAIL_DOWN, Family::default()),
            member_error: register(&mut registry, &MEMBER_ERROR, Family::default()),
            rail_balance_low: register(&mut registry, &RAIL_BALANCE_LOW, Family::default()),
            external_reviews: register(&mut registry, &EXTERNAL_REVIEWS, Gauge::default()),
            differences: register(&mut registry, &DIFFERENCES, Gauge::default()),
            rates_error: register(&mut registry, &RATES_ERROR, Gauge::default()),
            sms_failures: register(&mut registry, &SMS_FAILURES, Counter::default()),
            alerts_unconfirmed: register(&mut registry, &ALERTS_UNCONFIRMED, Counter::default()),
            pool: register(&mut registry, &POOL, Family::default()),
            exposure: register(&mut registry, &EXPOSURE, Family::default()),
            stale_devices: register(&mut registry, &STALE_DEVICES, Gauge::default()),
            expiring_keys: register(&mut registry, &EXPIRING_KEYS, Gauge::default()),
            findings: register(&mut registry, &FINDINGS, Family::default()),
            job_success: register(&mut registry, &JOB_SUCCESS, Family::default()),
            job_failing: register(&mut registry, &JOB_FAILING, Family::default()),
            alerts: register(&mut registry, &ALERTS, Gauge::default()),
            limits: register(&mut registry, &LIMITS, Family::default()),
            peers: register(&mut registry, &PEERS, Family::default()),
            villages: register(&mut registry, &VILLAGES, Family::default()),
            village_deadline: register(&mut registry, &VILLAGE_DEADLINE, Family::default()),
            registry,
        };
        // Create the counters of forged submissions at zero. Prometheus's `increase()` needs an
        // earlier sample, so it would otherwise miss the first burst.
        for reason in format::FORGERY_REASONS {
            drop(new.items.get_or_create(&[("verdict", "rejected"), ("reason", reason)]));
        }
        new
    }

    /// Counts a submitted payment or other protocol message by its result (verdict) and reason.
    pub(crate) fn record_verdict(&self, verdict: &'static str, reason: &'static str) {
        self.items.get_or_create(&[("verdict", verdict), ("reason", reason)]).inc();
    }

    /// Records a request to the admin listener. `route` is the path template, so that labels
    /// contain no IDs.
    pub fn record_admin_request(&self, route: &str, status: u16, took: Duration) {
        let labels = [("route", route.to_owned()), ("status", status.to_string())];
        self.requests.get_or_create(&labels).observe(took.as_secs_f64());
    }

    /// Records the status and latency of a request to the public listener.
    pub fn record_public_request(&self, route: &str, status: u16, took: Duration) {
        let labels = [("route", route.to_owned()), ("status", status.to_string())];
        self.public_requests.get_or_create(&labels).observe(took.as_secs_f64());
    }

    /// Records the time from a submission's arrival over the peer-to-peer mesh to its commit.
    pub(crate) fn record_mesh_submission(&self, took: Duration) {
        self.mesh.observe(took.as_secs_f64());
    }

    /// Records the latency of a journal commit.
    pub(crate) fn record_commit(&self, took: Duration) {
        self.commits.observe(took.as_secs_f64());
    }

    /// Sets how many of the bank's own webhooks are suspended after failed deliveries, until an
    /// operator requests redelivery.
    pub fn set_parked_webhooks(&self, count: usize) {
        self.parked.set(clamped(count));
    }

    pub fn record_sms_failure(&self) {
        self.sms_failures.inc();
    }

    pub fn record_unconfirmed_alert(&self) {
        self.alerts_unconfirmed.inc();
    }

    pub fn set_rails(&self, readings: RailReadings) {
        for (rail, is_down) in readings.down {
            self.rail_down.get_or_create(&[("rail", rail)]).set(i64::from(is_down));
        }
        for (rail, currency, is_low) in readings.low_balances {
            let labels = [("rail", rail), ("currency", currency)];
            self.rail_balance_low.get_or_create(&labels).set(i64::from(is_low));
        }
        self.external_reviews.set(clamped(readings.reviews));
        self.differences.set(clamped(readings.differences));
        self.rates_error.set(i64::from(readings.has_rates_error));
    }

    pub fn set_member_error(&self, bank: u16, has_error: bool) {
        self.member_error.get_or_create(&[("bank", bank.to_string())]).set(i64::from(has_error));
    }

    pub fn set_stale_devices(&self, count: usize) {
        self.stale_devices.set(clamped(count as u64));
    }

    pub fn set_findings(&self, check: &'static str, count: usize) {
        self.findings.get_or_create(&[("check", check)]).set(clamped(count as u64));
    }

    pub(super) fn set_jobs(&self, jobs: Vec<JobStatus>) {
        for JobStatus { name, last_success, error, .. } in jobs {
            let label = [("name", name)];
            self.job_success.get_or_create(&label).set(clamped(last_success.unwrap_or(0)));
            self.job_failing.get_or_create(&label).set(error.is_some().into());
        }
    }

    pub fn set_expiring_keys(&self, count: usize) {
        self.expiring_keys.set(clamped(count as u64));
    }

    pub fn set_mesh(&self, mesh: &Mesh) {
        self.alerts.set(clamped(mesh.alerts));
        for (limit, count) in &mesh.limits_reached {
            let counter = self.limits.get_or_create(&[("limit", limit.clone())]);
            counter.inner().fetch_max(*count, Ordering::Relaxed);
        }
        for (kind, count) in [
            ("unnamed_archive", mesh.unnamed_archives.len() as u64),
            ("unknown_box", mesh.unknown_boxes),
        ] {
            self.peers.get_or_create(&[("kind", kind)]).set(clamped(count));
        }
    }

    pub fn set_villages(&self, all: &[VillageSummary]) {
        use VillageStatus::{Due, Ok, Urgent};
        for (label, status) in [("urgent", Urgent), ("due", Due), ("ok", Ok)] {
            let count = all.iter().filter(|it| it.status == status).count();
            self.villages.get_or_create(&[("status", label)]).set(clamped(count));
        }
        let set_first = |kind, until: fn(&VillageSummary) -> Option<u64>| {
            let first = all.iter().filter_map(until).min().unwrap_or(0);
            self.village_deadline.get_or_create(&[("kind", kind)]).set(clamped(first));
        };
        set_first("limits", |it| it.limits_until);
        set_first("cover", |it| it.cover_until);
        set_first("claims", |it| it.claims_until);
    }

    /// Updates the gauges from `readings` and encodes all metrics in Prometheus text format.
    pub fn render(&self, readings: &Readings) -> Result<String, fmt::Error> {
        self.ready.set(i64::from(readings.ready));
        self.stopped.set(i64::from(readings.stopped));
        self.unwritten.set(i64::from(readings.unwritten));
        self.clock.set(i64::from(readings.clock_doubted));
        for store in STORES {
            let is_refused = readings.refused.contains(&store);
            self.refused.get_or_create(&[("store", store)]).set(i64::from(is_refused));
        }
        for (store, free) in &readings.free {
            self.free.get_or_create(&[("store", *store)]).set(clamped(*free));
        }
        for (store, size) in &readings.sizes {
            self.size.get_or_create(&[("store", *store)]).set(clamped(*size));
        }
        for (mode, seconds) in &readings.machine.processor {
            // Copy the kernel's cumulative CPU time. `fetch_max` stops a concurrent scrape with an
            // older reading from moving the counter backwards.
            self.processor
                .get_or_create(&[("mode", *mode)])
                .inner()
                .fetch_max(*seconds, Ordering::Relaxed);
        }
        for (kind, bytes) in &readings.machine.memory {
            self.memory.get_or_create(&[("kind", *kind)]).set(clamped(*bytes));
        }
        self.events.set(clamped(readings.events));
        self.reviews.set(clamped(readings.reviews));
        for (queue, depth, capacity) in &readings.queues {
            self.depth.get_or_create(&[("queue", *queue)]).set(clamped(*depth));
            self.capacity.get_or_create(&[("queue", *queue)]).set(clamped(*capacity));
        }
        for (standing, count) in &readings.entries {
            self.entries.get_or_create(&[("standing", *standing)]).set(clamped(*count));
        }
        for (standing, age) in &readings.oldest {
            self.oldest.get_or_create(&[("standing", *standing)]).set(clamped(age.as_secs()));
        }
        for (currency, pool, exposure) in &readings.guarantees {
            let labels = [("currency", currency.clone())];
            self.pool.get_or_create(&labels).set(clamped(*pool));
            self.exposure.get_or_create(&labels).set(clamped(*exposure));
        }
        let mut text = String::new();
        text::encode(&mut text, &self.registry)?;
        Ok(text)
    }
}

fn register<M: Metric + Clone>(registry: &mut Registry, name: &MetricSpec, metric: M) -> M {
    registry.register(name.0, name.1, metric.clone());
    metric
}

fn histogram() -> Histogram {
    Histogram::new(LATENCY_BUCKETS)
}

/// Converts to a gauge value, or `i64::MAX` if out of range. Real counts and amounts are far
/// smaller.
fn clamped(number: impl TryInto<i64>) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds the expected rows of the manual's metrics table from a scrape with every metric
    /// populated.
    fn rows() -> Vec<String> {
        let metrics = Metrics::new();
        metrics.record_verdict("accepted", "settled");
        metrics.record_admin_request("/v1/entries", 200, Duration::ZERO);
        metrics.record_public_request("/v1/payments", 200, Duration::ZERO);
        let readings = Readings {
            ready: true,
            stopped: false,
            unwritten: false,
            refused: Vec::new(),
            free: vec![("journal", 0)],
            sizes: vec![("journal", 1)],
            machine: HostStats { processor: vec![("busy", 1)], memory: vec![("total", 1)] },
            clock_doubted: false,
            events: 0,
            reviews: 0,
            queues: vec![("bank", 0, 1)],
            entries: vec![("settled", 1)],
            oldest: vec![("waiting", Duration::ZERO)],
            guarantees: vec![("INR".to_owned(), 0, -1)],
        };
        let down = vec![("books".to_owned(), false)];
        metrics.set_member_error(2, false);
        metrics.set_findings("backups", 0);
        let name = "mail".to_owned();
        metrics.set_jobs(vec![JobStatus {
            name,
            last_success: None,
            error: None,
            is_overdue: false,
        }]);
        metrics.set_rails(RailReadings {
            down,
            low_balances: vec![("vtpass".to_owned(), "NGN".to_owned(), false)],
            reviews: 0,
            differences: 0,
            has_rates_error: false,
        });
        let limits_reached = [("links".to_owned(), 1)].into();
        let mesh = Mesh { limits_reached, ..Mesh::default() };
        metrics.set_mesh(&mesh);
        metrics.set_villages(&[]);
        let text = metrics.render(&readings).unwrap();
        assert!(text.ends_with("# EOF\n"), "{text}");
        let described = text.split("# HELP ").skip(1).map(|of| {
            let mut lines = of.lines();
            let (name, help) = lines.next().unwrap().split_once(' ').unwrap();
            let kind = lines.next().unwrap().rsplit(' ').next().unwrap();
            let labels = lines.next().and_then(|sample| sample.split(['{', '}']).nth(1));
            let labels = labels.unwrap_or_default().split(',').filter_map(|it| it.split_once('='));
            let labels: Vec<&str> =
                labels.map(|(label, _)| label).filter(|it| *it != "le").collect();
            let (help, labels) = (help.trim_end_matches('.'), labels.join(", "));
            let total = if kind == "counter" { "_total" } else { "" };
            format!("| `{name}{total}` | {kind} | {labels} | {help} |")
        });
        described.collect()
    }

    #[test]
    fn monitoring_guide_documents_exactly_all_metrics() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/operating/monitoring.md");
        let text = std::fs::read_to_string(path).unwrap();
        let documented = text.lines().filter(|line| line.starts_with(&format!("| `{PREFIX}_")));
        let rows = rows();
        assert_eq!(documented.collect::<Vec<_>>(), rows, "\n{}", rows.join("\n"));
        assert_eq!(rows.len(), 41);
    }
}
