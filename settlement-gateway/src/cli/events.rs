//! Event feed command: `events` prints or pipes events, one JSON object per line.

use anyhow::{Context, anyhow};
use clap::Args;
use hundi_gateway_types::dto::events::Events;
use hundi_node::client::{Client, ClientError};
use hundi_node::command_line::{Failure, Report, tell};
use hundi_node::home::{Home, replace_private};
use std::io::{ErrorKind, Write};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

/// Polling delays: when the feed is idle, and after a failure.
const POLL_DELAYS: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(2));

#[derive(Debug, Args)]
pub(crate) struct EventsArgs {
    /// Keep waiting for new events, even across gateway restarts.
    #[arg(long)]
    follow: bool,
    /// Start after this cursor, or at `now` [default: the beginning].
    #[arg(long, value_name = "CURSOR")]
    after: Option<String>,
    /// Save the cursor in this file, and resume from it if it exists.
    #[arg(long, value_name = "FILE")]
    cursor: Option<PathBuf>,
    /// Pipe each batch to this shell command. The cursor advances only if it exits with 0.
    #[arg(long, value_name = "COMMAND")]
    pipe: Option<String>,
    /// Include each event's ledger postings.
    #[arg(long)]
    postings: bool,
}

impl EventsArgs {
    fn start_cursor(&self) -> Result<String, Failure> {
        let given = self.after.clone().unwrap_or_else(|| "0".to_owned());
        let Some(file) = &self.cursor else { return Ok(given) };
        match std::fs::read_to_string(file) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(given),
            stored => stored
                .with_context(|| format!("cannot read {}", file.display()))
                .map_err(Failure::usage),
        }
    }

    fn path(&self, after: &str) -> Result<String, Failure> {
        let after = after.trim_start_matches('\u{feff}').trim();
        if after.is_empty() || !after.chars().all(|it| it.is_ascii_alphanumeric() || it == '-') {
            return Err(Failure::usage(anyhow!(
                "{after:?} is not a cursor: use an event's cursor, 0 or now"
            )));
        }
        Ok(format!("/v1/events?limit=1000&postings={}&after={after}", self.postings))
    }
}

/// Streams events. With `json`, returns only the first page, as a single object.
pub(super) fn execute(home: &Home, args: &EventsArgs, json: bool) -> Result<Report, Failure> {
    let mut after = args.start_cursor()?;
    if json {
        if args.follow || args.cursor.is_some() || args.pipe.is_some() {
            return Err(Failure::usage(anyhow!(
                "leave out --json: each line is one JSON object already"
            )));
        }
        return Ok(Report::answered(
            "",
            &Client::find_started(home)?.get::<serde_json::Value>(&args.path(&after)?)?,
        ));
    }
    let (mut client, mut last_error) = (None, String::new());
    loop {
        let (part, path) =
            (client.take().map_or_else(|| Client::find_started(home), Ok), args.path(&after)?);
        let part = part.and_then(|found| client.insert(found).get::<Events>(&path));
        let failure = match part {
            Ok(part) => match deliver_batch(&part, args.pipe.as_deref())? {
                Some(failure) => failure,
                None => {
                    if let Some(file) = args.cursor.as_ref().filter(|_| part.next != after) {
                        replace_private(file, part.next.as_bytes())?;
                    }
                    (after, last_error) = (part.next, String::new());
                    match (part.more, args.follow) {
                        (true, _) => {}
                        (false, true) => sleep(POLL_DELAYS.0),
                        (false, false) => return Ok(Report::answered("", &after)),
                    }
                    continue;
                }
            },
            // HTTP 4xx errors are fatal, except 401: a restarted gateway has a new token, which the
            // next attempt picks up.
            Err(error @ ClientError::Refused { status: 400 | 402..500, .. }) => {
                return Err(error.into());
            }
            Err(error) => error.into(),
        };
        if !args.follow {
            return Err(failure);
        }
        let text = format!("{:#}", failure.error);
        if text != last_error {
            tell(format_args!("hundi-gateway: {text}. Trying again"));
        }
        (client, last_error) = (None, text);
        sleep(POLL_DELAYS.1);
    }
}

/// Writes a batch to standard output or the `pipe` command. Returns `Ok(Some(_))` if the command
/// failed and the batch can be retried.
fn deliver_batch(part: &Events, pipe: Option<&str>) -> Result<Option<Failure>, Failure> {
    let mut lines = Vec::new();
    for event in &part.events {
        serde_json::to_writer(&mut lines, event).map_err(Failure::lacks)?;
        lines.push(b'\n');
    }
    let Some(pipe) = pipe.filter(|_| !lines.is_empty()) else {
        let mut out = std::io::stdout().lock();
        let written = out.write_all(&lines).and_then(|()| out.flush());
        return written.map(|()| None).context("cannot write the events").map_err(Failure::lacks);
    };
    let child = Command::new("sh").args(["-c", pipe]).stdin(Stdio::piped()).spawn();
    let mut child = child.context("cannot start sh").map_err(Failure::lacks)?;
    let is_written = child.stdin.take().is_some_and(|mut input| input.write_all(&lines).is_ok());
    let status = child.wait().map_err(Failure::lacks)?;
    let refused =
        || Failure::refused(anyhow!("the --pipe command did not accept the events ({status})"));
    Ok((!is_written || !status.success()).then(refused))
}
