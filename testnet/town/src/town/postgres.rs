//! Temporary PostgreSQL server with production durability, reachable only by Unix socket and
//! removed on drop. It can be killed and restarted on the same data.
//!
//! PostgreSQL refuses to run as root, so under root it runs as another user.

use crate::town::process::{pause, tail};
use anyhow::{Context, Result, bail, ensure};
use hundi_transports::conformance::PATIENCE;
use rustix::process::{Pid, Signal, geteuid, kill_process};
use std::ffi::OsStr;
use std::fs::{File, OpenOptions, Permissions};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Instant;
use tempfile::TempDir;
use tokio_postgres::{Client, Config, NoTls};

/// Environment variable that overrides the directory of PostgreSQL's server programs.
const BIN_DIR_VARIABLE: &str = "HUNDI_POSTGRES_BIN";
/// Debian's PostgreSQL installation root, with one subdirectory per version.
const DEBIAN_ROOT: &str = "/usr/lib/postgresql";
/// The required server programs. With only the development packages installed, `pg_config` names a
/// directory that has neither.
const PROGRAMS: [&str; 2] = ["initdb", "postgres"];
/// System users that can run the server when the tests run as root, in order of preference. The
/// user must exist, because the server looks it up.
const USERS: [&str; 2] = ["postgres", "nobody"];
/// The only database role, a superuser.
const USER: &str = "hundi";
/// The default database, which `initdb` creates.
const DATABASE: &str = "postgres";
/// File name of the Unix socket. It includes the default port, although TCP is disabled.
const SOCKET: &str = ".s.PGSQL.5432";
/// Maximum length of a Unix socket path, in bytes.
const SOCKET_PATH_MAX: usize = 107;
/// Zero-based index of the status line in `postmaster.pid`.
const STATUS_LINE: usize = 7;

/// A temporary PostgreSQL server, stopped and deleted on drop.
#[derive(Debug)]
pub struct Server {
    postmaster: Child,
    postgres: PathBuf,
    user: Option<User>,
    // Declared last, so that the directory is removed after the server has stopped.
    dir: TempDir,
}

/// User and group ids of an unprivileged system user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct User {
    pub(crate) uid: u32,
    pub(crate) gid: u32,
}

impl Server {
    /// Initialises a database cluster in a new directory under `dir` (default: the system's
    /// temporary directory), and starts a server on it.
    ///
    /// # Errors
    /// Fails if PostgreSQL is not installed (the error names the package), or the server's user
    /// cannot access the directory.
    pub fn start(dir: Option<&Path>) -> Result<Self> {
        let binaries = server_binaries()?;
        let user = unprivileged_user()?;
        let mut builder = tempfile::Builder::new();
        // Keep the directory private: anyone who can open the socket is a database superuser.
        let builder = builder.prefix("hundi-pg-").permissions(Permissions::from_mode(0o700));
        let within = dir.map_or_else(std::env::temp_dir, Path::to_path_buf).canonicalize();
        let made = within.and_then(|within| builder.tempdir_in(within));
        let dir = made.context("cannot create a directory for PostgreSQL")?;
        let socket = dir.path().join(SOCKET);
        ensure!(
            socket.as_os_str().len() <= SOCKET_PATH_MAX,
            "{} is too long for a socket: name a directory nearer to the root",
            socket.display()
        );
        if let Some(User { uid, gid }) = user {
            chown(dir.path(), Some(uid), Some(gid))
                .context("cannot change the directory's owner")?;
            check_traversable(dir.path())?;
        }
        let mut initdb = command(&binaries.join("initdb"), user, dir.path())?;
        initdb.args(["-D", "data", "-A", "trust", "-U", USER, "--no-locale", "-E", "UTF8", "-N"]);
        let status = initdb.status().context("cannot start initdb")?;
        ensure!(status.success(), "initdb failed: {}", tail(&log_path(dir.path())));
        // Disable TCP in the config file rather than on the command line, so that a test can enable
        // it.
        let settings =
            OpenOptions::new().append(true).open(dir.path().join("data/postgresql.conf"));
        let written =
            settings.and_then(|mut settings| settings.write_all(b"listen_addresses = ''\n"));
        written.context("cannot write PostgreSQL's settings")?;
        let postgres = binaries.join("postgres");
        let postmaster = spawn(&postgres, user, dir.path())?;
        let mut server = Self { postmaster, postgres, user, dir };
        if !server.wait_until_ready()? {
            bail!("PostgreSQL does not start: {}", tail(&log_path(server.dir.path())));
        }
        Ok(server)
    }

    /// Returns the directory that contains the server's Unix socket.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the process id of the postmaster, the parent of all server processes.
    pub fn pid(&self) -> u32 {
        self.postmaster.id()
    }

    /// Returns the settings for connecting to the server.
    pub fn config(&self) -> Config {
        let mut config = Config::new();
        config.host_path(self.dir()).user(USER).dbname(DATABASE);
        config
    }

    /// Opens a connection, which runs on the caller's Tokio runtime until the client is dropped.
    ///
    /// # Errors
    /// Fails if the server does not accept the connection.
    pub async fn connect(&self) -> Result<Client> {
        let connected = self.config().connect(NoTls).await;
        let (client, connection) = connected.context("cannot connect to PostgreSQL")?;
        // The task's result can be ignored: a lost connection fails the client's next query.
        tokio::spawn(connection);
        Ok(client)
    }

    /// Kills the postmaster with SIGKILL, as the OOM killer would. The other server processes exit
    /// shortly afterwards.
    ///
    /// # Errors
    /// Fails if the process cannot be killed or reaped.
    pub fn kill(&mut self) -> Result<()> {
        self.postmaster.kill().context("cannot kill PostgreSQL")?;
        self.postmaster.wait().context("cannot wait for PostgreSQL")?;
        Ok(())
    }

    /// Restarts the server on its existing data, and waits for crash recovery to finish.
    ///
    /// # Errors
    /// Fails if the server does not start in time.
    pub fn start_again(&mut self) -> Result<()> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            self.postmaster = spawn(&self.postgres, self.user, self.dir.path())?;
            if self.wait_until_ready()? {
                return Ok(());
            }
            // Retry: PostgreSQL refuses to start while a process of the killed server is still
            // alive.
            if Instant::now() > deadline {
                bail!("PostgreSQL does not start again: {}", tail(&log_path(self.dir.path())));
            }
            pause()?;
        }
    }

    /// Waits until the server accepts connections. Returns `false` if it exits first.
    fn wait_until_ready(&mut self) -> Result<bool> {
        let deadline = Instant::now() + PATIENCE;
        while !is_ready(&self.dir.path().join("data/postmaster.pid"), self.pid()) {
            if self.postmaster.try_wait()?.is_some() {
                return Ok(false);
            }
            if Instant::now() > deadline {
                bail!("PostgreSQL does not answer: {}", tail(&log_path(self.dir.path())));
            }
            pause()?;
        }
        Ok(true)
    }

    /// Stops the server with an immediate shutdown (SIGQUIT), since its data will be deleted.
    fn stop(&mut self) -> Result<()> {
        if self.postmaster.try_wait()?.is_some() {
            return Ok(());
        }
        kill_process(Pid::from_child(&self.postmaster), Signal::QUIT)?;
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            if self.postmaster.try_wait()?.is_some() {
                return Ok(());
            }
            // Sleep instead of calling `pause`, because the shutdown must complete after an
            // interrupt too.
            std::thread::sleep(crate::town::process::LOOK_EVERY);
        }
        self.kill()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Ignore errors, which mean that the server has already exited.
        drop(self.stop());
    }
}

/// Returns whether `postmaster.pid` reports the server `pid` as ready. A stale file from a killed
/// server has a different pid.
fn is_ready(file: &Path, pid: u32) -> bool {
    let text = std::fs::read_to_string(file).unwrap_or_default();
    let mut lines = text.lines().map(str::trim);
    lines.next() == Some(pid.to_string().as_str()) && lines.nth(STATUS_LINE - 1) == Some("ready")
}

fn spawn(postgres: &Path, user: Option<User>, dir: &Path) -> Result<Child> {
    let mut command = command(postgres, user, dir)?;
    command.arg("-D").arg("data").arg("-k").arg(dir);
    command.args(["-c", "fsync=on"]);
    // Keep shared memory in the data directory instead of `/dev/shm`, so that both are deleted
    // together.
    command.args(["-c", "dynamic_shared_memory_type=mmap"]);
    command.spawn().context("cannot start PostgreSQL")
}

/// Builds a command that runs a PostgreSQL program as `user` in `dir`, with its output in the log.
fn command(program: &Path, user: Option<User>, dir: &Path) -> Result<Command> {
    let open = OpenOptions::new().create(true).append(true).open(log_path(dir));
    let output: File = open.context("cannot write PostgreSQL's log")?;
    let errors = output.try_clone().context("cannot write PostgreSQL's log")?;
    let mut command = Command::new(program);
    // Do not inherit the caller's environment or the terminal's signals.
    command.env_clear().current_dir(dir);
    super::watchdog::adopt(&mut command)?;
    command.stdin(Stdio::null()).stdout(output).stderr(errors);
    if let Some(User { uid, gid }) = user {
        command.uid(uid).gid(gid);
    }
    Ok(command)
}

fn log_path(dir: &Path) -> PathBuf {
    dir.join("log")
}

/// Finds the directory of PostgreSQL's server programs.
pub(crate) fn server_binaries() -> Result<PathBuf> {
    find_binaries(std::env::var_os(BIN_DIR_VARIABLE).as_deref())
}

/// Returns the directory of the server programs: `named` if given, otherwise the one that
/// `pg_config` reports, otherwise Debian's newest version.
fn find_binaries(named: Option<&OsStr>) -> Result<PathBuf> {
    let all = |dir: &PathBuf| PROGRAMS.iter().all(|program| dir.join(program).is_file());
    let found = match named {
        Some(dir) => Some(PathBuf::from(dir)).filter(all),
        None => pg_config_bin_dir().filter(all).or_else(|| debian_bin_dirs().into_iter().find(all)),
    };
    found.with_context(|| {
        format!(
            "there is no PostgreSQL server here: install it (Debian's package is `postgresql`), or \
             name the directory of its `initdb` and `postgres` in {BIN_DIR_VARIABLE}"
        )
    })
}

fn pg_config_bin_dir() -> Option<PathBuf> {
    let output = Command::new("pg_config").arg("--bindir").output().ok()?;
    Some(PathBuf::from(String::from_utf8(output.stdout).ok()?.trim()))
}

/// Returns the `bin` directories of Debian's PostgreSQL installations, newest version first.
fn debian_bin_dirs() -> Vec<PathBuf> {
    let entries = std::fs::read_dir(DEBIAN_ROOT).into_iter().flatten().flatten();
    let version = |path: &PathBuf| path.file_name()?.to_str()?.parse::<u32>().ok();
    let mut dirs: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    dirs.sort_unstable_by_key(|path| std::cmp::Reverse(version(path)));
    dirs.into_iter().map(|path| path.join("bin")).collect()
}

/// Returns the user to run the server as, or `None` if this process is not root.
pub(crate) fn unprivileged_user() -> Result<Option<User>> {
    if !geteuid().is_root() {
        return Ok(None);
    }
    let users = std::fs::read_to_string("/etc/passwd").context("cannot read /etc/passwd")?;
    let found = USERS.iter().find_map(|name| user_named(&users, name));
    found.map(Some).context("PostgreSQL does not run as root, and there is no user `nobody`")
}

fn user_named(users: &str, name: &str) -> Option<User> {
    let fields = |line: &str| line.split(':').map(str::to_owned).collect::<Vec<_>>();
    let user =
        users.lines().map(fields).find(|fields| fields.first().is_some_and(|it| it == name))?;
    Some(User { uid: user.get(2)?.parse().ok()?, gid: user.get(3)?.parse().ok()? })
}

/// Checks that all users can traverse every ancestor of `dir`.
pub(crate) fn check_traversable(dir: &Path) -> Result<()> {
    for above in dir.ancestors().skip(1).filter(|above| !above.as_os_str().is_empty()) {
        let mode = above.metadata().with_context(|| format!("{}", above.display()))?.mode();
        ensure!(
            mode & 0o001 != 0,
            "PostgreSQL does not run as root, and other users cannot traverse {}: choose another \
             directory, or `chmod o+x` it",
            above.display()
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_lookup_requires_exact_name() {
        let users = "root:x:0:0::/root:/bin/sh\nnobody2:x:7:7::/:\nnobody:x:65534:65533::/:\n";
        assert_eq!(user_named(users, "nobody"), Some(User { uid: 65_534, gid: 65_533 }));
        assert_eq!(user_named(users, "postgres"), None);
    }

    #[test]
    fn missing_postgres_error_names_package() {
        let empty = tempfile::tempdir().unwrap();
        let error = find_binaries(Some(empty.path().as_os_str())).unwrap_err().to_string();
        assert!(error.contains("`postgresql`") && error.contains(BIN_DIR_VARIABLE), "{error}");
    }

    #[test]
    fn readiness_check_ignores_stale_pid_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("postmaster.pid");
        let write = |status| std::fs::write(&file, format!("12\na\nb\nc\nd\ne\nf\n{status} \n"));
        write("starting").unwrap();
        assert!(!is_ready(&file, 12));
        write("ready").unwrap();
        assert!(is_ready(&file, 12) && !is_ready(&file, 1));
        assert!(!is_ready(&dir.path().join("none"), 12));
    }
}
