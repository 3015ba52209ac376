//! Reference sync peer on standard input and output, for testing other implementations of the
//! protocol.
//!
//! A script in any language starts `hundi-testnet sync-peer`, loads items, opens a session, and
//! relays messages to and from the implementation under test. Each input line gets one response,
//! terminated by a line containing only a full stop. The peer is deterministic: it uses no clock or
//! randomness. `docs/internals/how-to/test-another-sync.md` specifies the commands; `command`
//! parses them and `peer` executes them.

mod command;
mod peer;

use command::{Command, LineError};
use peer::Peer;
use std::fmt::Arguments;
use std::io::{self, BufRead, Read, Write};

/// Maximum line length in bytes, excluding the newline. The longest valid line is a network
/// definition with 1,024 banks: 101,452 bytes, hex-encoded.
pub const LINE_BYTES_MAX: usize = 256 * 1024;

/// Responds to each line of `input` on `output`, until the input ends or a `quit` command arrives.
///
/// # Errors
/// Fails on an I/O error.
pub fn run(mut input: impl BufRead, mut output: impl Write) -> io::Result<()> {
    let mut peer = None;
    while let Some(line) = next_line(&mut input)? {
        let mut answer = Response::default();
        let command = line.and_then(|line| Command::parse(&line));
        let quits = matches!(command, Ok(Command::Quit));
        let result = command.and_then(|command| Peer::execute(&mut peer, command, &mut answer));
        if let Err(error) = result {
            answer.line(format_args!("error {error}"));
        }
        answer.line(format_args!("."));
        output.write_all(answer.0.as_bytes())?;
        output.flush()?;
        if quits {
            break;
        }
    }
    Ok(())
}

/// Reads the next line without its newline, or `None` at the end of input. An overlong line is
/// skipped and reported as an error.
fn next_line(input: &mut impl BufRead) -> io::Result<Option<Result<Vec<u8>, LineError>>> {
    let mut line = Vec::new();
    let bytes_max = LINE_BYTES_MAX as u64 + 1;
    if input.by_ref().take(bytes_max).read_until(b'\n', &mut line)? == 0 {
        return Ok(None);
    }
    if line.last() == Some(&b'\n') {
        line.pop();
    } else if line.len() > LINE_BYTES_MAX {
        input.skip_until(b'\n')?;
        return Ok(Some(Err(LineError::TooLong)));
    }
    Ok(Some(Ok(line)))
}

/// Buffer for the lines of one response.
#[derive(Default)]
struct Response(String);

impl Response {
    fn line(&mut self, line: Arguments<'_>) {
        self.0.push_str(&format!("{line}\n"));
    }
}
