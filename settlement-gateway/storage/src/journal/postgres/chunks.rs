//! Chunk encoding for PostgreSQL: each row holds a few length-prefixed events. Rows stay below the
//! TOAST threshold, so they are neither compressed nor split, and reading one event is cheap.

use crate::journal::StoreError;
use hundi_journal::event::Event;

/// Maximum event bytes per row: PostgreSQL's TOAST threshold of 2,032 bytes, less 52 bytes of row
/// overhead.
const CHUNK_BYTES: usize = 1_980;

/// A chunk of consecutive events: the first event's number and the encoded events.
pub(super) type Chunk = (i64, Vec<u8>);

/// Packs events into row-sized chunks.
pub(super) fn pack(events: &[Event]) -> Vec<Chunk> {
    let mut chunks: Vec<Chunk> = Vec::new();
    for event in events {
        let bytes = event.encode();
        let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX).to_be_bytes();
        let has_room =
            |chunk: &&mut Chunk| chunk.1.len() + length.len() + bytes.len() <= CHUNK_BYTES;
        match chunks.last_mut().filter(has_room) {
            Some((_, chunk)) => chunk.extend(length.iter().chain(&bytes)),
            None => chunks.push((event.number.cast_signed(), [&length[..], &bytes].concat())),
        }
    }
    chunks
}

pub(super) fn count(chunk: &[u8]) -> i64 {
    encoded(chunk).count() as i64
}

/// Decodes the events in a chunk.
///
/// # Errors
/// Yields an error for each corrupt event.
pub(super) fn unpack(
    first: i64,
    chunk: &[u8],
    place: &impl ToString,
) -> impl Iterator<Item = Result<Event, StoreError>> {
    let events = (first.cast_unsigned()..).zip(encoded(chunk));
    events.map(|(number, bytes)| decode(number, bytes, place))
}

/// Decodes event `number` from the last chunk of events that starts at or before it.
///
/// # Errors
/// Fails if the event is corrupt or missing.
pub(super) fn pick(
    number: i64,
    chunk: Option<(i64, &[u8])>,
    place: &impl ToString,
) -> Result<Event, StoreError> {
    let found =
        chunk.and_then(|(first, chunk)| encoded(chunk).nth(usize::try_from(number - first).ok()?));
    let number = number.cast_unsigned();
    match found {
        Some(bytes) => decode(number, bytes, place),
        None => Err(StoreError::Missing { number, place: place.to_string() }),
    }
}

fn decode(number: u64, bytes: &[u8], place: &impl ToString) -> Result<Event, StoreError> {
    match Event::decode(bytes) {
        Ok(event) if event.number == number => Ok(event),
        Ok(_) => Err(StoreError::Missing { number, place: place.to_string() }),
        Err(error) => Err(StoreError::Event { number, place: place.to_string(), error }),
    }
}

/// Iterates over the encoded events in a chunk. A truncated event yields an empty slice.
fn encoded(mut chunk: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, rest) = chunk.split_first_chunk()?;
        let length = usize::try_from(u32::from_be_bytes(*length)).unwrap_or(usize::MAX);
        let (event, rest) = rest.split_at_checked(length).unwrap_or((&[], &[]));
        chunk = rest;
        Some(event)
    })
}
