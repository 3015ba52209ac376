//! Runs a gateway in a child process, so that it can be killed. The child is this test binary,
//! because the clock of `hundi-gateway run` cannot be moved.

use anyhow::{Context, Result};
use hundi_gateway::app::build_with_clock;
use hundi_gateway_runtime::config::settings::{self, Settings};
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::Program;
use hundi_node::home::Home;
use serde::{Deserialize, Serialize};
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

const DIR: &str = "HUNDI_ORACLE_CHILD_DIR";
/// Prefix that distinguishes the child's replies from the test harness's output.
const REPLY: &str = "reply: ";

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Endpoints {
    pub(super) staff: String,
    pub(super) staff_token: String,
    pub(super) counter: String,
    pub(super) app: String,
}

pub(super) struct Gateway {
    pub(super) endpoints: Endpoints,
    program: Program,
}

impl Gateway {
    pub(super) fn start(dir: &Path, ahead_s: u64, skew_s: i64) -> Result<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["--exact", super::HOST_TEST, "--nocapture"]).env(DIR, dir);
        let program = Program::start(command.stdin(Stdio::piped()))?;
        let mut gateway = Self { endpoints: Endpoints::default(), program };
        gateway.move_clock(ahead_s, skew_s)?;
        gateway.endpoints = serde_json::from_str(&gateway.reply()?)?;
        Ok(gateway)
    }

    /// Advances the gateway's clock by `seconds` without running periodic tasks, and sets its
    /// wall-clock skew.
    pub(super) fn move_clock(&mut self, seconds: u64, skew_s: i64) -> Result<()> {
        writeln!(self.program.child.stdin.as_ref().context("no pipe")?, "[{seconds}, {skew_s}]")?;
        self.reply().map(drop)
    }

    /// Shuts the gateway down gracefully: `wait` closes the child's stdin, which makes it exit.
    pub(super) fn stop(mut self) -> Result<()> {
        let status = self.program.child.wait()?;
        status.success().then_some(()).with_context(|| format!("the gateway ended with {status}"))
    }

    fn reply(&mut self) -> Result<String> {
        loop {
            if let Some((_, reply)) = self.program.next_line()?.split_once(REPLY) {
                return Ok(reply.to_owned());
            }
        }
    }
}

/// If this process was spawned by [`Gateway::start`], runs a gateway until stdin closes, then
/// exits.
pub(super) fn serve_if_child() {
    let Some(dir) = std::env::var_os(DIR) else { return };
    let home = Home::open(Path::new(&dir)).unwrap();
    let given = settings::from_file(&home.dir().join("gateway.toml")).unwrap();
    let (settings, clock) = (Settings::gather(given).unwrap(), Clock::movable());
    let config = settings.load(home).unwrap();
    apply_clock_command(&clock);
    hundi_node::runtime::start().unwrap().block_on(async {
        let application = build_with_clock(config, clock.clone()).await.unwrap();
        let endpoints = Endpoints {
            staff: format!("http://{}", application.address()),
            staff_token: application.token().to_owned(),
            counter: application.public_url().unwrap().to_owned(),
            app: format!("http://{}", application.compat().next().unwrap().1),
        };
        println!("{REPLY}{}", serde_json::to_string(&endpoints).unwrap());
        let (stop, stopped) = tokio::sync::oneshot::channel();
        std::thread::spawn(move || {
            while apply_clock_command(&clock) {}
            stop.send(())
        });
        application.run(async { stopped.await.unwrap() }).await.unwrap();
    });
    std::process::exit(0);
}

/// Reads one [`Gateway::move_clock`] command from stdin and applies it. Returns `false` at end of
/// input.
fn apply_clock_command(clock: &Clock) -> bool {
    let Some(Ok(line)) = std::io::stdin().lines().next() else { return false };
    let (seconds, skew_s) = serde_json::from_str(&line).unwrap();
    clock.offset().unwrap().advance(seconds);
    clock.offset().unwrap().set_skew(skew_s);
    println!("{REPLY}");
    true
}
