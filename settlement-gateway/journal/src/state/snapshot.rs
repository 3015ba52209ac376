//! The encoding of snapshots, which gateways of different releases share.

use crate::state::State;
use crate::state::event::FORMAT;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

/// Returns the prefix that marks a snapshot's journal format. Older releases fail to decode it, and
/// so cannot overlook that the books were converted.
fn prefix(format: u16) -> String {
    match format {
        FORMAT => format!("hundi journal format {format}"),
        // Snapshots that earlier releases wrote in these formats have other layouts.
        _ => format!("hundi format {format} awaiting {FORMAT}"),
    }
}

impl State {
    pub(crate) fn encode_to(&self, bytes: &mut Vec<u8>) {
        bytes.extend(prefix(self.holds.format).bytes());
        let Self { debts, gaps, covers, liability, lost_sales, advances, holds, .. } = self;
        let parts = (debts, gaps, covers, liability, lost_sales, advances, holds, self);
        // Writing to memory does not fail.
        drop(borsh::to_writer(bytes, &parts));
    }

    /// Returns `None` for another layout. The caller then replays the events instead.
    pub(crate) fn decode(snapshot: &[u8]) -> Option<Self> {
        let (format, rest) = (0..=FORMAT)
            .find_map(|format| Some((format, snapshot.strip_prefix(prefix(format).as_bytes())?)))?;
        // Unlike a record, a snapshot is never hashed, so its encoding need not be proved canonical.
        let (debts, gaps, covers, liability, lost_sales, advances, holds, state) =
            borsh::from_slice(rest).ok()?;
        let mut state =
            Self { holds, debts, gaps, covers, liability, lost_sales, advances, ..state };
        state.holds.format = format;
        Some(state)
    }
}
