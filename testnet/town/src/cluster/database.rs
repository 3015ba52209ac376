//! The three database hosts, each with etcd, Patroni and PostgreSQL. They are observed through
//! their Unix sockets, which no partition affects.

use super::deployment::{Deployment, PATRONI_OVERRIDES, POSTGRES_PORT};
use super::network::{Host, Network, children};
use super::prerequisites::Programs;
use crate::town::postgres::{User, check_traversable, unprivileged_user};
use crate::town::process::{LOOK_EVERY, check_interrupted, tail};
use crate::town::watchdog::{self, Watchdog};
use anyhow::{Context, Result, bail, ensure};
use hundi_kit::wait::poll;
use hundi_transports::conformance::PATIENCE;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::fmt;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::Read;
use std::os::unix::fs::{DirBuilderExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;
use tokio_postgres::{Client, Config, NoTls, SimpleQueryMessage};

/// Interval between health polls. Kept long because each poll logs in to every server.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const STANDBYS: &str = "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'";

/// The host indices of the primary and the synchronous standby that Patroni has chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Roles {
    pub(super) primary: usize,
    pub(super) synchronous: usize,
}

impl fmt::Display for Roles {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [primary, standby] = [self.primary, self.synchronous].map(Host::Database);
        write!(out, "{primary} is the primary, {standby} its synchronous standby")
    }
}

pub(super) struct Database<'n> {
    network: &'n Network,
    programs: Programs,
    dir: PathBuf,
    /// The unprivileged user that runs the servers, if this process is root.
    user: Option<User>,
    /// The password of every database role.
    password: String,
    etcd: Vec<Child>,
    patroni: [Option<(Child, Watchdog)>; 3],
    runtime: Runtime,
}

/// A superuser's connection to one server.
pub(super) struct Session<'d> {
    client: Client,
    runtime: &'d Runtime,
}

impl Session<'_> {
    /// Runs SQL and returns the first column of its rows.
    pub(super) fn query(&self, sql: &str) -> Result<Vec<String>> {
        let reply = async { tokio::time::timeout(PATIENCE, self.client.simple_query(sql)).await };
        let first = |message: &SimpleQueryMessage| match message {
            SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
            _ => None,
        };
        Ok(self.runtime.block_on(reply)??.iter().filter_map(first).collect())
    }
}

impl<'n> Database<'n> {
    /// Starts all servers without waiting for them.
    pub(super) fn start(network: &'n Network, programs: Programs, dir: &Path) -> Result<Self> {
        let mut random = [0; 16];
        File::open("/dev/urandom")?.read_exact(&mut random)?;
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let mut database = Self {
            network,
            programs,
            dir: dir.to_owned(),
            user: unprivileged_user()?,
            password: format!("p{:032x}", u128::from_le_bytes(random)),
            etcd: Vec::new(),
            patroni: [None, None, None],
            runtime: runtime.worker_threads(1).enable_all().build()?,
        };
        database.issue_certificates()?;
        for (at, host) in Host::DATABASES.into_iter().enumerate() {
            let dir = database.create_dir(&host.to_string())?;
            let deployment = Deployment::new(network, host, &dir, &database.programs.postgres);
            // Patroni merges a directory's files in alphabetical order.
            let settings = database.create_dir(&format!("{host}/patroni"))?;
            database.write(&settings.join("patroni.yml"), &deployment.patroni())?;
            database.write(&settings.join("testnet.yml"), PATRONI_OVERRIDES)?;
            let mut etcd = database.command(&database.programs.etcd, &dir);
            etcd.envs(deployment.etcd());
            watchdog::adopt(&mut etcd)?;
            database.etcd.push(database.spawn(at, etcd, "etcd.log")?);
        }
        (0..3).try_for_each(|at| database.start_patroni(at))?;
        Ok(database)
    }

    pub(super) fn start_patroni(&mut self, at: usize) -> Result<()> {
        let mut patroni = self.command(&self.programs.patroni, &self.host_dir(at));
        patroni.arg("patroni").env("PATRONI_SUPERUSER_PASSWORD", &self.password);
        patroni.env("PATRONI_REPLICATION_PASSWORD", &self.password);
        let watchdog = Watchdog::start(Some(&self.host_dir(at).join("hundi/postmaster.pid")))?;
        watchdog.adopt(&mut patroni);
        self.patroni[at] = Some((self.spawn(at, patroni, "patroni.log")?, watchdog));
        Ok(())
    }

    /// Returns Patroni's process id on a host.
    pub(super) fn pid(&self, at: usize) -> Result<u32> {
        Ok(self.patroni[at].as_ref().context("Patroni is not running")?.0.id())
    }

    /// Sends SIGKILL to Patroni and to every PostgreSQL process on a host.
    pub(super) fn kill(&mut self, at: usize) -> Result<()> {
        self.kill_patroni(at);
        let postmaster = self.postmaster(at).context("PostgreSQL is not running")?;
        // Suspend the postmaster first, so that it cannot spawn a backend that the loop would miss.
        kill_process(postmaster, Signal::STOP)?;
        for backend in children(postmaster.as_raw_pid().cast_unsigned()) {
            // Ignore errors: the backend may already have exited.
            kill_process(backend, Signal::KILL).ok();
        }
        Ok(kill_process(postmaster, Signal::KILL)?)
    }

    /// Waits until both standbys stream from the primary and Patroni is ready to fail over.
    pub(super) fn wait_until_healthy(&mut self) -> Result<Roles> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            check_interrupted()?;
            self.check_running()?;
            let standbys = |at| self.connect(at, "postgres")?.query(STANDBYS);
            let primary = (0..3).find(|at| standbys(*at).is_ok_and(|names| names.len() == 2));
            if let Some(primary) = primary
                && let Some(roles) = self.roles().filter(|roles| roles.primary == primary)
            {
                return Ok(roles);
            }
            let log = || tail(&self.host_dir(0).join("patroni.log"));
            ensure!(Instant::now() < deadline, "the database did not become healthy: {}", log());
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Waits until a server other than `former` has become the primary.
    pub(super) fn wait_for_promotion(&self, former: usize) -> Result<()> {
        let is_primary = |at| self.connect(at, "postgres")?.query("SELECT NOT pg_is_in_recovery()");
        let is_promoted = |at: &usize| *at != former && is_primary(*at).is_ok_and(|it| it == ["t"]);
        poll("a standby's promotion", || Ok((0..3).find(is_promoted))).map(drop)
    }

    /// Creates the bank's role and database, and returns the gateways' `store` setting.
    pub(super) fn create_store(&self, primary: usize) -> Result<String> {
        let (session, password) = (self.connect(primary, "postgres")?, &self.password);
        session.query(&format!("CREATE ROLE hundi LOGIN PASSWORD '{password}'"))?;
        session.query("CREATE DATABASE hundi OWNER hundi")?;
        let hosts =
            Host::DATABASES.map(|host| format!("{}:{POSTGRES_PORT}", self.network.ip(host)));
        let (hosts, dir) = (hosts.join(","), self.dir.display());
        Ok(format!("postgres://hundi:{password}@{hosts}/hundi?sslrootcert={dir}/tls/ca.pem"))
    }

    pub(super) fn connect(&self, at: usize, database: &str) -> Result<Session<'_>> {
        let mut config = Config::new();
        config.host_path(self.host_dir(at)).port(POSTGRES_PORT).dbname(database);
        config.user("postgres").password(&self.password);
        let (client, connection) = self.runtime.block_on(config.connect(NoTls))?;
        self.runtime.spawn(connection);
        Ok(Session { client, runtime: &self.runtime })
    }

    /// Reads the roles that Patroni has recorded in etcd.
    fn roles(&self) -> Option<Roles> {
        let mut list = self.command(&self.programs.patronictl, &self.host_dir(0));
        let output = list.args(["-c", "patroni", "list", "--format", "json"]).output().ok()?;
        let members: Vec<Value> = serde_json::from_slice(&output.stdout).ok()?;
        let with_role = |role: &str| {
            let name = &members.iter().find(|member| member["Role"] == role)?["Member"];
            Host::DATABASES.iter().position(|host| *name == host.to_string())
        };
        Some(Roles { primary: with_role("Leader")?, synchronous: with_role("Sync Standby")? })
    }

    fn check_running(&mut self) -> Result<()> {
        for at in 0..3 {
            let dir = self.host_dir(at);
            for (name, child) in [
                ("etcd", self.etcd.get_mut(at)),
                ("patroni", self.patroni[at].as_mut().map(|it| &mut it.0)),
            ] {
                if let Some(status) = child.map(Child::try_wait).transpose()?.flatten() {
                    bail!("{name} ended with {status}: {}", tail(&dir.join(format!("{name}.log"))));
                }
            }
        }
        Ok(())
    }

    /// Creates a certificate authority, and one certificate that is valid for all hosts.
    fn issue_certificates(&self) -> Result<()> {
        let dir = self.create_dir("tls")?;
        let names = Host::DATABASES.map(|host| format!("IP:{}", self.network.ip(host))).join(",");
        let host = format!(
            "-subj /CN=database -keyout host.key -out host.pem -CA ca.pem -CAkey ca.key \
             -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1,{names}"
        );
        let new = "req -x509 -nodes -days 365 -newkey ec -pkeyopt ec_paramgen_curve:P-256";
        for options in ["-subj /CN=testnet -keyout ca.key -out ca.pem", &host] {
            let mut openssl = self.command(&self.programs.openssl, &dir);
            let output = openssl.args(new.split(' ').chain(options.split(' '))).output()?;
            let stderr = String::from_utf8_lossy(&output.stderr);
            ensure!(output.status.success(), "openssl failed: {stderr}");
        }
        Ok(())
    }

    fn host_dir(&self, at: usize) -> PathBuf {
        self.dir.join(Host::Database(at).to_string())
    }

    /// Creates a private directory for the servers' user.
    fn create_dir(&self, name: &str) -> Result<PathBuf> {
        let dir = self.dir.join(name);
        DirBuilder::new().mode(0o700).create(&dir)?;
        if let Some(User { uid, gid }) = self.user {
            check_traversable(&self.dir)?;
            chown(&dir, Some(uid), Some(gid))?;
        }
        Ok(dir)
    }

    fn write(&self, file: &Path, text: &str) -> Result<()> {
        std::fs::write(file, text)?;
        Ok(chown(file, self.user.map(|it| it.uid), self.user.map(|it| it.gid))?)
    }

    /// Builds a command with a clean environment and its own process group, which the terminal's
    /// signals do not reach.
    fn command(&self, program: &Path, dir: &Path) -> Command {
        let mut command = Command::new(program);
        command.env_clear().env("PATH", "/usr/bin:/bin").env("HOME", dir).env("LC_ALL", "C.UTF-8");
        command.current_dir(dir).process_group(0).stdin(Stdio::null());
        if let Some(User { uid, gid }) = self.user {
            command.uid(uid).gid(gid);
        }
        command
    }

    fn spawn(&self, at: usize, mut command: Command, log: &str) -> Result<Child> {
        let log = OpenOptions::new().create(true).append(true).open(self.host_dir(at).join(log))?;
        command.stdout(log.try_clone()?).stderr(log);
        self.network.on(Host::Database(at), || {
            command.spawn().with_context(|| format!("cannot start {:?}", command.get_program()))
        })
    }

    /// Kills Patroni and any `initdb` or `pg_basebackup` that it runs. PostgreSQL survives, because
    /// it runs in its own session.
    fn kill_patroni(&mut self, at: usize) {
        if let Some((mut patroni, watchdog)) = self.patroni[at].take() {
            drop(watchdog);
            patroni.wait().ok();
        }
    }

    /// Finds a host's running postmaster. A stale pid file may name an unrelated process, so the
    /// process must also be working in the data directory.
    fn postmaster(&self, at: usize) -> Option<Pid> {
        let data = self.host_dir(at).join("hundi");
        let file = std::fs::read_to_string(data.join("postmaster.pid")).ok()?;
        let pid = file.lines().next()?.parse().ok().filter(|pid| *pid > 0)?;
        let is_ours = std::fs::read_link(format!("/proc/{pid}/cwd")).ok()? == data;
        Pid::from_raw(pid).filter(|_| is_ours)
    }
}

impl Drop for Database<'_> {
    fn drop(&mut self) {
        (0..3).for_each(|at| self.kill_patroni(at));
        for etcd in &mut self.etcd {
            etcd.kill().and_then(|()| etcd.wait()).ok();
        }
        // A server that Patroni had just launched needs a moment to write its pid file.
        std::thread::sleep(POLL_INTERVAL);
        let deadline = Instant::now() + PATIENCE;
        for at in 0..3 {
            while let Some(postmaster) = self.postmaster(at).filter(|_| Instant::now() < deadline) {
                kill_process(postmaster, Signal::QUIT).ok();
                std::thread::sleep(LOOK_EVERY);
            }
        }
    }
}
