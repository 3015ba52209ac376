//! CLI support shared by `hundi` and `hundi-gateway`: text and JSON output, exit codes and network
//! options.

use crate::client::ClientError;
use crate::daemon::Bluetooth;
use crate::help;
use crate::home::HomeError;
use anyhow::{Error, anyhow};
use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::{Args, Command, Parser};
use hundi_service::pasted;
use serde::Serialize;
use serde_json::{Value, json};
use std::any::TypeId;
use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fmt::Display;
use std::io::{ErrorKind, IsTerminal, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
pub use textwrap::core::display_width;
use textwrap::{Options, WordSplitter, fill};

/// The version and build, as `--version` prints them.
pub const VERSION: &str = hundi_service::version::FULL;

/// Exit code for success.
pub const EXIT_OK: u8 = 0;
/// Exit code for a valid command that was rejected, or a failed check.
pub const EXIT_REFUSED: u8 = 1;
/// Exit code for invalid usage or input.
pub const EXIT_USAGE: u8 = 2;
/// Exit code for a required resource that is unavailable.
pub const EXIT_LACKS: u8 = 3;

/// The output of a command.
#[derive(Debug)]
pub struct Report {
    /// Human-readable output.
    pub text: String,
    /// Machine-readable output, printed with `--json`.
    pub json: Value,
    /// The exit status.
    pub exit: u8,
}

impl Report {
    /// Creates a report with a successful exit status.
    pub fn new(text: impl Into<String>, json: Value) -> Self {
        Self { text: text.into(), json, exit: EXIT_OK }
    }

    /// Creates a successful report whose JSON output is the API response `answer`.
    pub fn answered(text: impl Into<String>, answer: &impl Serialize) -> Self {
        // API responses are plain data, so serialisation cannot fail.
        Self::new(text, serde_json::to_value(answer).unwrap_or_default())
    }
}

/// Default terminal width, in columns.
const COLUMNS: usize = 80;

/// Word-wraps `text` to 80 columns, indented after `label`. Long words, such as paths, are not
/// split.
pub fn paragraph(label: &str, text: &str) -> String {
    if text.trim().is_empty() {
        return format!("{}\n", label.trim_end());
    }
    let (text, margin) =
        (Vec::from_iter(text.split_whitespace()), " ".repeat(display_width(label)));
    fill(&text.join(" "), wrapping().initial_indent(label).subsequent_indent(&margin)) + "\n"
}

fn wrapping() -> Options<'static> {
    Options::new(COLUMNS).break_words(false).word_splitter(WordSplitter::NoHyphenation)
}

/// Formats the `status` command's line about the running program's version and build, with a hint
/// if this command is of another.
pub fn version_line(version: &str, build: &str, details: &str) -> String {
    let running = format!("{version} ({build})");
    let mut text = format!("{running}{details}");
    if running != VERSION {
        text += &format!(". This command is {VERSION}: a restart may finish an update");
    }
    paragraph("version   ", &text)
}

/// Formats the `status` command's line about the resource limits that a node has reached; empty if
/// it has reached none.
pub fn limits_reached(counts: &BTreeMap<String, u64>) -> String {
    if counts.is_empty() {
        return String::new();
    }
    let counts: Vec<String> =
        counts.iter().map(|(name, count)| format!("{name} {count}")).collect();
    let text =
        format!("reached since the start: {}. See docs/reference/limits.md", counts.join(", "));
    paragraph("limits    ", &text)
}

/// A command's error and exit status.
#[derive(Debug)]
pub struct Failure {
    /// The error, with the cause and the next step.
    pub error: Error,
    /// The exit status.
    pub exit: u8,
}

impl Failure {
    /// Creates a failure for invalid usage or input ([`EXIT_USAGE`]).
    pub fn usage(error: impl Into<Error>) -> Self {
        Self { error: error.into(), exit: EXIT_USAGE }
    }

    /// Creates a failure for an unavailable resource ([`EXIT_LACKS`]).
    pub fn lacks(error: impl Into<Error>) -> Self {
        Self { error: error.into(), exit: EXIT_LACKS }
    }

    /// Creates a failure for a valid command that was rejected ([`EXIT_REFUSED`]).
    pub fn refused(error: impl Into<Error>) -> Self {
        Self { error: error.into(), exit: EXIT_REFUSED }
    }
}

impl From<HomeError> for Failure {
    fn from(error: HomeError) -> Self {
        match error {
            HomeError::NotRunning(_) => Self::lacks(error),
            _ => Self::usage(error),
        }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Home(error) => error.into(),
            ClientError::Refused { status: 400 | 404 | 413 | 422, .. } => Self::usage(error),
            ClientError::Refused { status: 400..=499, .. } => Self::refused(error),
            _ => Self::lacks(error),
        }
    }
}

/// Parses the process's arguments, printing any help or usage error. With `--json`, a usage error
/// is also printed as one object on standard output.
///
/// # Errors
/// Returns the exit status to use after help or a usage error has been printed.
pub fn parse<A: Parser>() -> Result<A, ExitCode> {
    parse_grouped(&[])
}

/// Like [`parse`], and groups the subcommands in `--help`.
///
/// # Errors
/// As for [`parse`].
pub fn parse_grouped<A: Parser>(groups: &help::Groups) -> Result<A, ExitCode> {
    parse_grouped_from(groups, std::env::args_os().collect())
}

/// Like [`parse_grouped`], for the given arguments.
///
/// # Errors
/// As for [`parse`].
pub fn parse_grouped_from<A: Parser>(
    groups: &help::Groups,
    words: Vec<OsString>,
) -> Result<A, ExitCode> {
    let command = help::grouped(with_lenient_arguments(A::command()), groups);
    let matches = command.try_get_matches_from(words.into_iter().map(normalise_argument));
    matches.and_then(|matches| A::from_arg_matches(&matches)).map_err(|error| {
        // A failure to print the error cannot be reported anywhere.
        drop(error.print());
        let json = std::env::args_os().any(|word| word == "--json");
        let exit = if error.use_stderr() { EXIT_USAGE } else { EXIT_OK };
        if json && exit != EXIT_OK {
            let shown = error.to_string();
            let detail = shown.trim_start_matches("error: ").trim_end();
            // Ignore write errors: the reader may have closed the pipe.
            let _unread = print(&format!("{}\n", json!({ "error": detail, "exit": exit })));
        }
        ExitCode::from(exit)
    })
}

/// Configures `command` to ignore empty environment variables and to expand `~` in paths that the
/// shell left unexpanded.
fn with_lenient_arguments(command: Command) -> Command {
    let is_empty = |name: &OsStr| std::env::var_os(name).is_some_and(|value| value.is_empty());
    let command = command.mut_args(|arg| {
        let arg = if arg.get_env().is_some_and(is_empty) { arg.env(None::<&str>) } else { arg };
        if arg.get_value_parser().type_id() == TypeId::of::<PathBuf>() {
            return arg.value_parser(PathBufValueParser::new().map(expand_tilde));
        }
        arg
    });
    command.mut_subcommands(with_lenient_arguments)
}

fn expand_tilde(path: PathBuf) -> PathBuf {
    match (path.strip_prefix("~"), std::env::home_dir()) {
        (Ok(below), Some(home)) if !Path::new("~").exists() => home.join(below),
        _ => path,
    }
}

/// Removes the invisible characters, typographic quotes and dashes that word processors and
/// messaging apps add to a pasted argument.
fn normalise_argument(argument: OsString) -> OsString {
    let Some(text) = argument.to_str().filter(|_| !Path::new(&argument).exists()) else {
        return argument;
    };
    let whole = pasted::pasted_whole(text);
    let (_, digits) = whole.split_once('-').unwrap_or(("", &whole));
    let is_id = matches!(digits.len(), 32 | 64) && digits.bytes().all(|it| it.is_ascii_hexdigit());
    if is_id && !text.starts_with('-') {
        return whole.to_ascii_lowercase().into();
    }
    let quoted = [('“', '”'), ('‘', '’'), ('„', '“')];
    let text = text.trim_matches(|it: char| it.is_whitespace() || pasted::is_invisible(it));
    let inside =
        quoted.iter().find_map(|(open, close)| text.strip_prefix(*open)?.strip_suffix(*close));
    let text = inside.unwrap_or(text);
    // Undo the autocorrection of `--` to a dash.
    match text.strip_prefix(['–', '—']) {
        Some(flag) if flag.starts_with(|it: char| it.is_ascii_lowercase()) => {
            format!("--{flag}").into()
        }
        _ => text.into(),
    }
}

/// Prints a command's result and returns its exit code. Standard output gets exactly one JSON
/// object if `json` is set, otherwise text. Errors go to standard error in both modes.
pub fn finish(program: &str, json: bool, outcome: Result<Report, Failure>) -> ExitCode {
    let (exit, object) = match outcome {
        Ok(report) => {
            let printed = if json { Ok(()) } else { print(&report.text) };
            (if printed.is_ok() { report.exit } else { EXIT_LACKS }, report.json)
        }
        Err(failure) => {
            let detail = format!("{:#}", failure.error);
            let text = format!("{program}: {detail}");
            // Scripts and logs expect whole lines.
            tell(if std::io::stderr().is_terminal() { fill(&text, wrapping()) } else { text });
            (failure.exit, json!({ "error": detail, "exit": failure.exit }))
        }
    };
    let printed = if json { print(&format!("{object}\n")) } else { Ok(()) };
    ExitCode::from(if printed.is_ok() { exit } else { EXIT_LACKS })
}

/// Prints a line to standard error, ignoring write errors.
pub fn tell(text: impl Display) {
    drop(writeln!(std::io::stderr(), "{text}"));
}

/// Writes to standard output. A broken pipe, as with `head`, is not an error.
fn print(text: &str) -> Result<(), ()> {
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            tell(format_args!(
                "the command was carried out, but its output cannot be printed: {error}"
            ));
            Err(())
        }
        _ => Ok(()),
    }
}

/// Returns the default data directory of `program`.
///
/// # Errors
/// Fails if `HOME` is not set.
pub fn default_dir(program: &str) -> Result<PathBuf, Failure> {
    let home = std::env::var_os("HOME");
    let home = home.ok_or_else(|| {
        Failure::lacks(anyhow!("no home directory: specify a data directory with --dir"))
    })?;
    Ok(PathBuf::from(home).join(".local/share").join(program))
}

/// Network options.
#[derive(Debug, Args)]
pub struct NetworkArgs {
    /// Address to listen on for peers. Port 0 picks a free port.
    #[arg(long, value_name = "IP:PORT", default_value = "0.0.0.0:0")]
    pub listen: Vec<SocketAddr>,
    /// API address; loopback only, as it has no TLS. Port 0 picks a free port.
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:0", value_parser = parse_loopback)]
    pub api: SocketAddr,
    /// Disable mDNS peer discovery on the local network.
    #[arg(long)]
    pub no_mdns: bool,
    /// Allow only these peers: IP:PORT,… or `none`. All are allowed by default.
    #[arg(long, value_name = "LIST", value_parser = parse_reach)]
    pub reach: Option<std::vec::Vec<SocketAddr>>,
    /// Maintain connections to these additional peers: IP:PORT,…
    #[arg(long, value_name = "LIST", value_parser = parse_reach, default_value = "none")]
    pub peers: std::vec::Vec<SocketAddr>,
    /// Enable Bluetooth on this adapter (such as hci0), or on the first one found.
    #[arg(long, value_name = "ADAPTER", num_args = 0..=1, default_missing_value = "")]
    ble: Option<String>,
    /// Use GATT only. Slower, but works on adapters with broken L2CAP channels.
    #[arg(long, requires = "ble")]
    gatt_only: bool,
}

impl NetworkArgs {
    /// Returns the Bluetooth configuration, or `None` if Bluetooth is disabled.
    pub fn bluetooth(&self) -> Option<Bluetooth> {
        let adapter = self.ble.clone()?;
        let adapter = (!adapter.is_empty()).then_some(adapter);
        Some(Bluetooth { adapter, gatt_only: self.gatt_only })
    }
}

/// Parses a loopback socket address.
///
/// # Errors
/// Returns a message for the user if `text` is not one.
pub fn parse_loopback(text: &str) -> Result<SocketAddr, String> {
    let address: SocketAddr = text.parse().map_err(|_| "not IP:PORT".to_owned())?;
    if !address.ip().is_loopback() {
        return Err("not a loopback address: the API accepts local connections only".to_owned());
    }
    Ok(address)
}

/// Wildcard entry in a peer allowlist, which allows all peers.
pub const EVERYBODY: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

/// Parses a peer allowlist: `none`, `all` ([`EVERYBODY`]) or comma-separated addresses.
///
/// # Errors
/// Returns a message for the user if an address is invalid.
pub fn parse_reach(text: &str) -> Result<Vec<SocketAddr>, String> {
    if text == "none" {
        return Ok(Vec::new());
    }
    if text == "all" {
        return Ok(vec![EVERYBODY]);
    }
    let parse = |one: &str| one.trim().parse().map_err(|_| format!("{one:?} is not IP:PORT"));
    text.split(',').map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pasted_arguments_are_normalised() {
        let id = "ab".repeat(32);
        let broken = format!("1-{}\n{}", id[..40].to_uppercase(), &id[40..]);
        for (given, meant) in [
            (broken.as_str(), format!("1-{id}").as_str()),
            ("\u{feff}“Tea stall” ", "Tea stall"),
            ("—limit", "--limit"),
            ("–json", "--json"),
            ("-5", "-5"),
            ("– 5", "– 5"),
            ("he said \"chai\"", "he said \"chai\""),
            ("deadbeef", "deadbeef"),
            ("", ""),
        ] {
            assert_eq!(normalise_argument(given.into()), OsString::from(meant), "{given:?}");
        }
    }

    #[test]
    fn invalid_allowlist_and_loopback_address_arguments_are_rejected() {
        assert_eq!(parse_reach("none"), Ok(Vec::new()));
        assert_eq!(parse_reach("127.0.0.1:1, 127.0.0.1:2").map(|list| list.len()), Ok(2));
        assert!(parse_reach("").is_err() && parse_reach("localhost").is_err());
        assert!(parse_loopback("127.0.0.1:0").is_ok());
        assert!(parse_loopback("192.0.2.1:1").is_err() && parse_loopback("x").is_err());
    }
}
