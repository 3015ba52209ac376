//! Parses `sync-peer` commands: words and lowercase hexadecimal, separated by single spaces. Each
//! command has exactly one valid spelling.

use data_encoding::HEXLOWER;
use hundi_ledger::codec::{self, DecodeError};
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::range::Range;
use hundi_ledger::trust::VerifyError;
use thiserror::Error;

/// Size of an encoded author ID, in bytes.
const AUTHOR_BYTES: usize = 34;

/// A parsed input line.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Command {
    /// The encoded network definition.
    Network(Vec<u8>),
    Own(AuthorId),
    Scope(Range),
    /// An encoded item to apply.
    Item(Vec<u8>),
    Open(Opening),
    /// A sync message from the remote peer.
    Message(Vec<u8>),
    Digest,
    Items,
    Quit,
}

/// Parameters of the `open` command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Opening {
    pub(super) initiator: bool,
    pub(super) handshake_hash: [u8; 32],
    /// Whether to run set reconciliation even if the hashes of both sides' records match.
    pub(super) force: bool,
    /// Whether the initiator already knows that the two sides' records differ.
    pub(super) differs: bool,
}

/// The reason why an input line was rejected. A rejected line changes no state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum LineError {
    /// The line exceeds the length limit.
    #[error("a line has at most {} bytes", super::LINE_BYTES_MAX)]
    TooLong,
    /// The line is not valid UTF-8.
    #[error("the line is not UTF-8")]
    NotText,
    /// The command is unknown, or has the wrong fields.
    #[error("no such command, or not these fields")]
    Unknown,
    /// A byte field is not lowercase hexadecimal.
    #[error("bytes are pairs of lowercase hexadecimal digits")]
    Hex,
    /// The field is not a valid author ID.
    #[error("an author is 34 bytes: bank, key")]
    Author,
    /// The fields are not a valid range of authors for the `scope` command.
    #[error("a range is 0 to 64 bits and their bytes, zero beyond these bits")]
    Range,
    /// The handshake hash has the wrong length.
    #[error("a handshake hash is 32 bytes")]
    HandshakeHash,
    /// The `differs` flag was given to the responder of a session, but applies only to the
    /// initiator.
    #[error("differs is for the initiator")]
    Differs,
    /// A command arrived before `network`.
    #[error("the network comes first")]
    NoNetwork,
    /// `network` was given a second time.
    #[error("there is a network already")]
    NetworkTwice,
    /// An `own` or `scope` command arrived after the first item or sync session.
    #[error("own and scope come before the first item and the first session")]
    TooLate,
    /// A message arrived before any `open`.
    #[error("open a session first")]
    NoSession,
    /// The network definition cannot be decoded.
    #[error("network: {0}")]
    Network(DecodeError),
    /// The item cannot be decoded.
    #[error("item: {0}")]
    Item(#[from] DecodeError),
    /// The item fails verification, possibly because a record that it depends on is still missing.
    #[error("item: {0}")]
    Verify(#[from] VerifyError),
}

impl Command {
    /// Parses a line without its newline.
    pub(super) fn parse(line: &[u8]) -> Result<Self, LineError> {
        let line = str::from_utf8(line).map_err(|_| LineError::NotText)?;
        let fields: Vec<&str> = line.split(' ').collect();
        Ok(match fields.as_slice() {
            ["network", definition] => Command::Network(parse_hex(definition)?),
            ["own", author] => {
                let author = codec::decode(&parse_hex(author)?, AUTHOR_BYTES);
                Command::Own(author.map_err(|_| LineError::Author)?)
            }
            ["scope", bits, prefix @ ..] => Command::Scope(parse_range(bits, prefix)?),
            ["item", item] => Command::Item(parse_hex(item)?),
            ["open", side, hash, flags @ ..] => Command::Open(parse_opening(side, hash, flags)?),
            ["message", message] => Command::Message(parse_hex(message)?),
            ["digest"] => Command::Digest,
            ["items"] => Command::Items,
            ["quit"] => Command::Quit,
            _ => return Err(LineError::Unknown),
        })
    }
}

fn parse_hex(field: &str) -> Result<Vec<u8>, LineError> {
    HEXLOWER.decode(field.as_bytes()).map_err(|_| LineError::Hex)
}

/// Parses a range of authors, given as a bit count and a prefix. The prefix has exactly as many
/// bytes as `bits` needs, and is omitted for 0 bits.
fn parse_range(bits: &str, prefix: &[&str]) -> Result<Range, LineError> {
    let number: u8 = bits.parse().map_err(|_| LineError::Range)?;
    let prefix = match prefix {
        [] => Vec::new(),
        [prefix] if !prefix.is_empty() => parse_hex(prefix)?,
        _ => return Err(LineError::Unknown),
    };
    let mut first = [0; 8];
    let spelt = number.to_string() == bits && prefix.len() == usize::from(number.div_ceil(8));
    let place = first.get_mut(..prefix.len()).filter(|_| spelt).ok_or(LineError::Range)?;
    place.copy_from_slice(&prefix);
    Range::new(number, u64::from_be_bytes(first)).ok_or(LineError::Range)
}

fn parse_opening(side: &str, hash: &str, flags: &[&str]) -> Result<Opening, LineError> {
    let initiator = match side {
        "initiator" => true,
        "responder" => false,
        _ => return Err(LineError::Unknown),
    };
    let (force, differs) = match flags {
        [] => (false, false),
        ["force"] => (true, false),
        ["differs"] => (false, true),
        ["force", "differs"] => (true, true),
        _ => return Err(LineError::Unknown),
    };
    if differs && !initiator {
        return Err(LineError::Differs);
    }
    let handshake_hash = parse_hex(hash)?.try_into().map_err(|_| LineError::HandshakeHash)?;
    Ok(Opening { initiator, handshake_hash, force, differs })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Command, LineError> {
        Command::parse(line.as_bytes())
    }

    #[test]
    fn command_parser_accepts_only_canonical_spelling() {
        let hash = "07".repeat(32);
        let opening = |force, differs| {
            Ok(Command::Open(Opening { initiator: true, handshake_hash: [7; 32], force, differs }))
        };
        assert_eq!(parse("digest"), Ok(Command::Digest));
        assert_eq!(parse("item "), Ok(Command::Item(vec![])));
        assert_eq!(parse("message 0aff"), Ok(Command::Message(vec![10, 255])));
        assert_eq!(parse(&format!("open initiator {hash}")), opening(false, false));
        assert_eq!(parse(&format!("open initiator {hash} force differs")), opening(true, true));
        assert_eq!(parse("scope 0"), Ok(Command::Scope(Range::ALL)));
        assert_eq!(parse("scope 9 ff80"), Ok(Command::Scope(Range::around(9, u64::MAX))));
        let refused = [
            ("", LineError::Unknown),
            ("digest ", LineError::Unknown),
            ("Digest", LineError::Unknown),
            (" digest", LineError::Unknown),
            ("digest\r", LineError::Unknown),
            ("item", LineError::Unknown),
            ("item  00", LineError::Unknown),
            ("item 0A", LineError::Hex),
            ("item 0", LineError::Hex),
            ("own 00", LineError::Author),
            ("scope 0 ", LineError::Unknown),
            ("scope 00", LineError::Range),
            ("scope +1 80", LineError::Range),
            ("scope 1", LineError::Range),
            ("scope 1 c0", LineError::Range),
            ("scope 1 8000", LineError::Range),
            ("scope 72 000000000000000000", LineError::Range),
            ("scope 64 0000000000000000 00", LineError::Unknown),
            ("open somebody 00", LineError::Unknown),
            ("open initiator 00", LineError::HandshakeHash),
        ];
        for (line, error) in refused {
            assert_eq!(parse(line), Err(error), "{line:?}");
        }
        assert_eq!(parse(&format!("open responder {hash} differs")), Err(LineError::Differs));
        assert_eq!(parse(&format!("open initiator {hash} differs force")), Err(LineError::Unknown));
        assert_eq!(Command::parse(b"item \xff"), Err(LineError::NotText));
    }
}
