//! Chunk encoding for the embedded store: each value is a sequence of length-prefixed events.

use hundi_journal::event::Event;

/// The size up to which events share a chunk. Reading one event reads and checks its whole chunk.
pub(super) const CHUNK_BYTES_MAX: usize = 8 * 1024;

/// Packs events into chunks. Returns each chunk with the number of its first event.
pub(super) fn chunks(events: &[Event]) -> Vec<(u64, Vec<u8>)> {
    let mut chunks: Vec<(u64, Vec<u8>)> = Vec::new();
    for event in events {
        if chunks.is_empty() {
            chunks.push((event.number, Vec::new()));
        }
        let Some((_, chunk)) = chunks.last_mut() else { break };
        let from = chunk.len();
        chunk.extend([0; size_of::<u32>()]);
        event.encode_to(chunk);
        // An event is always smaller than the store's maximum value size.
        let length = u32::try_from(chunk.len() - from - size_of::<u32>()).unwrap_or(u32::MAX);
        chunk[from..][..size_of::<u32>()].copy_from_slice(&length.to_be_bytes());
        if chunk.len() > CHUNK_BYTES_MAX && from > 0 {
            let mut next = Vec::with_capacity(CHUNK_BYTES_MAX);
            next.extend_from_slice(&chunk[from..]);
            chunk.truncate(from);
            chunks.push((event.number, next));
        }
    }
    chunks
}

/// Iterates over the encoded events in a chunk.
pub(super) fn events_of(mut chunk: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, rest) = chunk.split_first_chunk()?;
        let length = usize::try_from(u32::from_be_bytes(*length)).ok()?;
        let (event, rest) = rest.split_at_checked(length)?;
        chunk = rest;
        Some(event)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_journal::event::Change;
    use hundi_ledger::id::Hash;

    #[test]
    fn events_are_split_into_chunks_at_size_limit() {
        let event = |number| {
            let change = Change::FaultFound { item: vec![7; 900], id: Hash([8; 32]) };
            Event { number, at: 9, transactions: Vec::new(), change }
        };
        let events: Vec<Event> = (5..205).map(event).collect();
        let cut = chunks(&events);
        assert!(cut.len() > 1 && cut.iter().all(|(_, chunk)| chunk.len() <= CHUNK_BYTES_MAX));
        let mut next = 5;
        for (first, chunk) in &cut {
            assert_eq!(*first, next);
            for bytes in events_of(chunk) {
                assert_eq!(Event::decode(bytes).unwrap(), event(next));
                next += 1;
            }
        }
        assert_eq!(next, 205);
        assert!(chunks(&[]).is_empty());
    }
}
