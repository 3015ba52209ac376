//! QR code and text transport. One phone displays a repeating series of codes for another to scan,
//! or the user shares them as text.
//!
//! The transfer is one-way. [`write()`] splits messages into chunks that are small enough for a
//! cheap camera, and a [`Reader`] accepts the codes in any order. A message is delivered once all
//! chunks up to its end have arrived, so put the most urgent first. Codes are neither encrypted nor
//! authenticated.

use crate::frame::{self, Decoder};
use crate::limits::MESSAGE_BYTES_MAX;
use data_encoding::BASE32_NOPAD;
use thiserror::Error;

/// Prefix of every code's text.
pub const PREFIX: &str = "HUNDI*";
/// Maximum length of a code, in characters: the alphanumeric capacity of a version 14 QR code at
/// the lowest error correction level.
pub const CODE_CHARACTERS_MAX: usize = 667;
/// Maximum number of codes in a series.
pub const CODES_MAX: usize = 64;

/// Size of a code's header, in bytes: checksum, index and count.
const HEADER_BYTES: usize = 6;
const PIECE_BYTES_MAX: usize = (CODE_CHARACTERS_MAX - PREFIX.len()) * 5 / 8 - HEADER_BYTES;

/// Reason why a text is not a valid code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ReadError {
    /// The text does not start with [`PREFIX`].
    #[error("this is not a payment code")]
    Other,
    /// The code is truncated or corrupt, or the completed series fails its checksum.
    #[error("the code is damaged: scan it again or copy all of it")]
    Damaged,
}

/// Encodes messages as a series of codes. Returns `None` if they need more than [`CODES_MAX`]
/// codes.
pub fn write(messages: &[Vec<u8>]) -> Option<Vec<String>> {
    let frames = messages.iter().map(|message| frame::encode(message, MESSAGE_BYTES_MAX).ok());
    let stream = frames.collect::<Option<Vec<_>>>()?.concat();
    let pieces: Vec<&[u8]> = stream.chunks(PIECE_BYTES_MAX).collect();
    let count = u8::try_from(pieces.len()).ok().filter(|count| usize::from(*count) <= CODES_MAX)?;
    let check = series_checksum(&stream);
    let code = |(place, piece): (u8, &&[u8])| {
        let head = [&check[..], &[place, count]].concat();
        format!("{PREFIX}{}", BASE32_NOPAD.encode(&[&head, *piece].concat()))
    };
    Some((0..).zip(&pieces).map(code).collect())
}

fn series_checksum(stream: &[u8]) -> [u8; 4] {
    let [a, b, c, d, ..] = blake3::derive_key("hundi 2026 code series v1", stream);
    [a, b, c, d]
}

/// Reassembles messages from scanned codes, one series at a time.
#[derive(Clone, Debug, Default)]
pub struct Reader {
    series: Option<([u8; 4], u8)>,
    pieces: Vec<Option<Vec<u8>>>,
}

/// State of the current series after a code has been read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// All complete messages so far, from the start of the series. The checksum is verified only
    /// once every code has been read.
    pub messages: Vec<Vec<u8>>,
    /// Number of distinct codes read.
    pub read: usize,
    /// Total number of codes in the series.
    pub of: usize,
    /// Whether this code had not been read before.
    pub is_new: bool,
}

impl Reader {
    /// Adds a scanned code, ignoring case and surrounding whitespace. A code from another series
    /// discards the progress so far.
    ///
    /// # Errors
    /// Returns [`ReadError`] if the text is not a code or is damaged. A checksum failure also
    /// resets the reader.
    pub fn take(&mut self, text: &str) -> Result<Progress, ReadError> {
        let text = text.trim().to_ascii_uppercase();
        let code = text.strip_prefix(PREFIX).ok_or(ReadError::Other)?;
        let bytes = BASE32_NOPAD.decode(code.as_bytes()).map_err(|_| ReadError::Damaged)?;
        let (head, piece) = bytes.split_first_chunk::<HEADER_BYTES>().ok_or(ReadError::Damaged)?;
        let [a, b, c, d, place, count] = *head;
        if place >= count || usize::from(count) > CODES_MAX || piece.len() > PIECE_BYTES_MAX {
            return Err(ReadError::Damaged);
        }
        if self.series != Some(([a, b, c, d], count)) {
            self.series = Some(([a, b, c, d], count));
            self.pieces = vec![None; usize::from(count)];
        }
        let held = self.pieces.get_mut(usize::from(place)).ok_or(ReadError::Damaged)?;
        let is_new = held.replace(piece.to_vec()).is_none();
        let read = self.pieces.iter().flatten().count();
        let stream: Vec<u8> =
            self.pieces.iter().map_while(Option::as_ref).flatten().copied().collect();
        if read == self.pieces.len() && series_checksum(&stream) != [a, b, c, d] {
            *self = Self::default();
            return Err(ReadError::Damaged);
        }
        Ok(Progress { messages: complete_messages(&stream)?, read, of: self.pieces.len(), is_new })
    }
}

fn complete_messages(mut stream: &[u8]) -> Result<Vec<Vec<u8>>, ReadError> {
    let mut decoder = Decoder::new(MESSAGE_BYTES_MAX);
    let mut messages = Vec::new();
    while !stream.is_empty() {
        match decoder.next(&mut stream) {
            Ok(Some(message)) => messages.push(message),
            Ok(None) => break,
            Err(_) => return Err(ReadError::Damaged),
        }
    }
    Ok(messages)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn messages() -> Vec<Vec<u8>> {
        vec![vec![1; 270], vec![2; 300], vec![3; 900], vec![4]]
    }

    #[test]
    fn out_of_order_qr_codes_deliver_messages_incrementally() {
        let codes = write(&messages()).unwrap();
        assert_eq!(codes.len(), 4);
        assert!(codes.iter().all(|code| code.len() <= CODE_CHARACTERS_MAX));
        let mut reader = Reader::default();
        assert_eq!(reader.take(&codes[1]).unwrap().messages.len(), 0);
        assert_eq!(reader.take(&codes[0].to_lowercase()).unwrap().messages.len(), 2);
        assert!(!reader.take(&codes[0]).unwrap().is_new);
        assert_eq!(reader.take(&codes[3]).unwrap().messages.len(), 2);
        let last = reader.take(&format!(" {}\n", codes[2])).unwrap();
        assert_eq!((last.messages, last.read, last.of), (messages(), 4, 4));
    }

    #[test]
    fn qr_reader_restarts_on_new_sequence_and_detects_corruption() {
        let (codes, others) = (write(&messages()).unwrap(), write(&[vec![9; 500]]).unwrap());
        let mut reader = Reader::default();
        reader.take(&codes[0]).unwrap();
        assert_eq!(reader.take(&others[1]).unwrap().messages.len(), 0);
        assert_eq!(reader.take(&others[0]).unwrap().messages, [vec![9; 500]]);
        let mut damaged = others[0].clone().into_bytes();
        damaged[40] = if damaged[40] == b'A' { b'B' } else { b'A' };
        let damaged = String::from_utf8(damaged).unwrap();
        let mut reader = Reader::default();
        reader.take(&others[1]).unwrap();
        assert_eq!(reader.take(&damaged), Err(ReadError::Damaged));
        assert_eq!(reader.take("HUNDI:ABC"), Err(ReadError::Other));
        assert_eq!(reader.take("HUNDI*A1"), Err(ReadError::Damaged));
    }

    #[test]
    fn message_needing_too_many_qr_codes_is_rejected() {
        assert_eq!(write(&[vec![1; 30_000]]), None);
    }
}
