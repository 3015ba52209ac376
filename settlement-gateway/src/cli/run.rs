//! Server command: `run` loads the settings and runs the gateway until it receives a signal.

use super::setup::production::probe_offsite;
use anyhow::{Context, anyhow};
use clap::Args;
use hundi_gateway::app::{self, BuildError, RunError};
use hundi_gateway_runtime::config::Config;
use hundi_gateway_runtime::config::settings::{self, RawSetting, Settings};
use hundi_gateway_runtime::keys;
use hundi_gateway_runtime::telemetry::traces::Traces;
use hundi_gateway_types::base::clock::Clock;
use hundi_node::command_line::{EXIT_LACKS, EXIT_REFUSED, EXIT_USAGE, Failure, Report, tell};
use hundi_node::home::Home;
use hundi_node::telemetry::LogFormat;
use serde_json::json;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::Notify;

/// Arguments of `run`. They override the settings documented in docs/deploy/gateway.toml.
#[derive(Debug, Args)]
pub(crate) struct RunArgs {
    #[command(flatten)]
    sources: SettingsArgs,
    /// Listen address for phones and other peer-to-peer (mesh) nodes. Port 0 picks a free port
    /// [default: 0.0.0.0:0].
    #[arg(long, value_name = "IP:PORT")]
    listen: Vec<String>,
    /// Admin listener: loopback only, without TLS. Port 0 picks a free port [default: 127.0.0.1:0].
    #[arg(long, value_name = "IP:PORT")]
    api: Option<String>,
    /// Also serve /health, /ready and /metrics on this address, without a token.
    #[arg(long, value_name = "IP:PORT")]
    monitoring: Option<String>,
    /// Public listener for the web wallet and customer API. Put it behind a TLS proxy.
    #[arg(long, value_name = "IP:PORT")]
    public: Option<String>,
    /// External URL of the public listener, such as https://pay.example.org
    #[arg(long, value_name = "URL")]
    public_url: Option<String>,
    /// Offer the Android app in this directory, which contains hundi.apk and assetlinks.json.
    #[arg(long, value_name = "DIR")]
    android_app: Option<String>,
    /// Disable mDNS discovery of nodes on the local network.
    #[arg(long)]
    no_mdns: bool,
    /// Allow only these mesh nodes: IP:PORT,… or `none` [default: all].
    #[arg(long, value_name = "LIST")]
    reach: Option<String>,
    /// Stay connected to these additional nodes, such as another bank's gateway: HOST:PORT,…
    #[arg(long, value_name = "LIST")]
    peers: Option<String>,
    /// Enable Bluetooth on the given adapter (such as hci0), or on the first one.
    #[arg(long, value_name = "ADAPTER", num_args = 0..=1, default_missing_value = "on")]
    ble: Option<String>,
    /// Disable Bluetooth L2CAP channels. This is slower; use it for adapters on which they fail.
    #[arg(long)]
    gatt_only: bool,
    /// Graceful shutdown timeout in seconds.
    #[arg(long, value_name = "SECONDS")]
    drain: Option<String>,
    /// Log format: text or json.
    #[arg(long, value_name = "FORMAT")]
    log_format: Option<String>,
    /// Log filter, such as warn,hundi_gateway=info.
    #[arg(long, value_name = "LEVELS")]
    log_levels: Option<String>,
    /// Export traces to this OTLP/HTTP collector (http://IP:PORT).
    #[arg(long, value_name = "URL")]
    traces: Option<String>,
    /// Check the settings, their files and the off-site address, and exit. A gateway may be running.
    #[arg(long)]
    check: bool,
    /// Run this far ahead of the system clock, and allow `advance-clock`, as a bank of
    /// `hundi-testnet up`. Only for a demo bank.
    #[arg(long, value_name = "SECONDS", hide = true)]
    test_clock: Option<u32>,
}

/// Settings flags shared by all commands that open the bank's keys or journal.
#[derive(Clone, Debug, Args)]
pub(crate) struct SettingsArgs {
    /// Settings file (see docs/deploy/gateway.toml). Precedence, highest first: flags, environment,
    /// this file, gateway.toml in the data directory.
    #[arg(long, env = "HUNDI_GATEWAY_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Journal storage: postgres://USER@HOST/DATABASE, or directory [default: directory].
    #[arg(long, value_name = "PLACE")]
    store: Option<String>,
    /// File containing the HSM's PIN.
    #[arg(long, value_name = "FILE")]
    pin_file: Option<String>,
}

impl SettingsArgs {
    /// The arguments of a command without these flags, which still follows the environment.
    pub(super) fn from_environment() -> Self {
        let config = std::env::var_os("HUNDI_GATEWAY_CONFIG").map(PathBuf::from);
        Self { config, store: None, pin_file: None }
    }

    /// Merges settings from files, the environment and flags. Also returns the names of
    /// unrecognised environment variables.
    pub(super) fn load_settings(
        self,
        home: &Home,
        typed: Vec<RawSetting>,
    ) -> Result<(Settings, Vec<String>), Failure> {
        let own = Some(home.dir().join(keys::SETTINGS_FILE)).filter(|path| path.exists());
        let mut given = Vec::new();
        for path in own.iter().chain(&self.config) {
            given.extend(settings::from_file(path).map_err(Failure::usage)?);
        }
        let text = |it: std::ffi::OsString| it.to_string_lossy().into_owned();
        let variables = std::env::vars_os().map(|(name, value)| (text(name), text(value)));
        let (of_environment, unknown) = settings::from_environment(variables);
        given.extend(of_environment);
        given.extend(self.store.map(|text| flag_setting("--store", "store", text)));
        given.extend(self.pin_file.map(|text| flag_setting("--pin-file", "pin_file", text)));
        given.extend(typed);
        Ok((Settings::merge(given).map_err(Failure::usage)?, unknown))
    }
}

pub(super) fn flag_setting(place: &str, key: &str, text: String) -> RawSetting {
    RawSetting { place: place.to_owned(), key: key.to_owned(), text }
}

impl RunArgs {
    fn into_raw_settings(self) -> (SettingsArgs, Vec<RawSetting>) {
        let flag = |is: bool, text: &str| is.then(|| text.to_owned());
        let listen = (!self.listen.is_empty()).then(|| self.listen.join(","));
        let typed = [
            ("--listen", "listen", listen),
            ("--api", "api", self.api),
            ("--monitoring", "monitoring", self.monitoring),
            ("--public", "public", self.public),
            ("--public-url", "public_url", self.public_url),
            ("--android-app", "android_app", self.android_app),
            ("--no-mdns", "mdns", flag(self.no_mdns, "false")),
            ("--reach", "reach", self.reach),
            ("--peers", "peers", self.peers),
            ("--ble", "ble", self.ble),
            ("--gatt-only", "gatt_only", flag(self.gatt_only, "true")),
            ("--drain", "drain_s", self.drain),
            ("--log-format", "log_format", self.log_format),
            ("--log-levels", "log_levels", self.log_levels),
            ("--traces", "traces", self.traces),
        ];
        let given = typed.into_iter();
        let given = given.filter_map(|(place, key, text)| Some(flag_setting(place, key, text?)));
        (self.sources, given.collect())
    }
}

pub(super) fn run(home: Home, args: RunArgs) -> Result<Report, Failure> {
    let RunArgs { test_clock, check, .. } = args;
    let (sources, typed) = args.into_raw_settings();
    let config_file = sources.config.clone();
    let (settings, unknown) = sources.load_settings(&home, typed)?;
    settings.check_listeners().map_err(Failure::usage)?;
    if check {
        return check_settings(&home, &settings);
    }
    let clock = choose_clock(&settings, test_clock)?;
    let traces = Traces::start(&settings, &home).map_err(Failure::usage)?;
    for name in unknown {
        tracing::warn!(
            name,
            "ignoring unknown environment variable: docs/deploy/gateway.toml lists all settings"
        );
    }
    let runtime = hundi_node::runtime::start();
    let runtime = runtime.context("cannot start the runtime").map_err(Failure::lacks)?;
    settings.install_proxy();
    let log_format = settings.log_format;
    let mut config = settings.load(home).map_err(Failure::usage)?;
    config.settings_files.extend(config_file);
    let report = runtime.block_on(run_until_signal(config, log_format, clock));
    if report.is_err() {
        // Wait briefly for threads to end: one that ends during process exit races with the exit
        // handlers of the HSM's library (OpenSSL). Threads still hung after the timeout can be
        // abandoned, because storage is crash-safe.
        runtime.shutdown_timeout(Duration::from_secs(2));
    } else {
        traces.finish();
    }
    report
}

/// An unusable off-site address has its own exit status, because a gateway would start without it.
fn check_settings(home: &Home, settings: &Settings) -> Result<Report, Failure> {
    let problems = app::preflight(home, settings);
    if !problems.is_empty() {
        return Err(Failure::usage(anyhow!(problems.join("\n"))));
    }
    if let Some(address) = &super::doctor::deployment(home, settings).backups.offsite {
        settings.install_proxy();
        probe_offsite(home, address).map_err(Failure::lacks)?;
    }
    Ok(Report::new("the settings are valid\n", json!({ "valid": true })))
}

/// Returns the system clock, or an adjustable one that starts `ahead_s` seconds ahead of it.
fn choose_clock(settings: &Settings, ahead_s: Option<u32>) -> Result<Clock, Failure> {
    let Some(ahead_s) = ahead_s else { return Ok(Clock::system()) };
    if !settings.access.demo {
        return Err(Failure::usage(anyhow!("--test-clock is only for the demo profile: omit it")));
    }
    let clock = Clock::movable();
    if let Some(offset) = clock.offset() {
        offset.advance(ahead_s);
    }
    Ok(clock)
}

/// Runs the gateway. The first signal starts a graceful shutdown, and a second one aborts it.
async fn run_until_signal(
    config: Config,
    log_format: LogFormat,
    clock: Clock,
) -> Result<Report, Failure> {
    let signals = Signals::new().context("cannot wait for signals").map_err(Failure::lacks);
    let mut signals = signals?;
    let shutdown = Arc::new(Notify::new());
    let two_signals = async {
        signals.next().await;
        shutdown.notify_one();
        signals.next().await;
    };
    tokio::select! {
        report = serve(config, log_format, clock, Arc::clone(&shutdown)) => report,
        () = two_signals => Err(Failure::refused(anyhow!(
            "shutdown aborted by a second signal: unanswered requests must be retried"
        ))),
    }
}

async fn serve(
    config: Config,
    log_format: LogFormat,
    clock: Clock,
    shutdown: Arc<Notify>,
) -> Result<Report, Failure> {
    let application = app::build_with_clock(config, clock).await.map_err(build_failure)?;
    if log_format == LogFormat::Text {
        tell(format_args!("hundi-gateway: the API is at http://{}", application.address()));
        if let Some(url) = application.public_url() {
            tell(format_args!("hundi-gateway: the public URL is {url}"));
            let loopback_prefixes = ["http://127.", "http://localhost", "http://[::1]"];
            if url.starts_with("http://")
                && !loopback_prefixes.iter().any(|here| url.starts_with(here))
            {
                tell(
                    "hundi-gateway: the public URL must use https, or browsers cannot store a wallet",
                );
            }
        }
        for (system, address) in application.compat() {
            tell(format_args!("hundi-gateway: the {system} API is at http://{address}"));
        }
    }
    application.run(async move { shutdown.notified().await }).await.map_err(run_failure)?;
    Ok(Report::new("", json!({ "stopped": true })))
}

pub(super) fn build_failure(error: BuildError) -> Failure {
    let exit = match &error {
        BuildError::Certificate(_) => EXIT_REFUSED,
        BuildError::Keys(error) if error.may_pass() => EXIT_LACKS,
        BuildError::Journal(error) if error.needs_later_release() => EXIT_USAGE,
        BuildError::Home(_)
        | BuildError::Beside(_)
        | BuildError::CutOff
        | BuildError::NoBooks
        | BuildError::NoMirror
        | BuildError::Keys(_)
        | BuildError::Limits(_)
        | BuildError::OlderCertificates
        | BuildError::NotABank(_) => EXIT_USAGE,
        _ => EXIT_LACKS,
    };
    Failure { error: error.into(), exit }
}

pub(super) fn run_failure(error: RunError) -> Failure {
    match error {
        RunError::Unfinished(_) => Failure::refused(error),
        _ => Failure::lacks(error),
    }
}

/// Handlers for SIGINT and SIGTERM, installed on construction.
struct Signals {
    interrupt: Signal,
    terminate: Signal,
}

impl Signals {
    fn new() -> std::io::Result<Self> {
        let interrupt = signal(SignalKind::interrupt())?;
        Ok(Self { interrupt, terminate: signal(SignalKind::terminate())? })
    }

    async fn next(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }
}
