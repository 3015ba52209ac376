//! Holds the text of a rate file, and maps offsets to line numbers.

use super::ParseCause;
use super::date::Order;

/// The text of a file, without a byte order mark and with every line ending in a line feed.
pub(super) struct Text {
    pub(super) content: String,
    /// The order to assume in dates that could be read in several.
    pub(super) order: Option<Order>,
    line_ends: Vec<u32>,
}

impl Text {
    pub(super) fn decode(bytes: &[u8], order: Option<Order>) -> Result<Self, ParseCause> {
        // Codes, dates and rates are ASCII, so a legacy code page changes nothing that is read.
        let content = hundi_sheet::decode_lossy(bytes).map_err(ParseCause::FileType)?;
        let line_ends = content.match_indices('\n').map(|(offset, _)| offset as u32).collect();
        Ok(Self { content, order, line_ends })
    }

    /// Returns the line, counted from 1, that holds a byte offset.
    pub(super) fn line_at(&self, offset: usize) -> usize {
        self.line_ends.partition_point(|&end| (end as usize) < offset) + 1
    }

    /// Returns the number of the line on which `part`, a slice of `content`, starts.
    pub(super) fn line_of(&self, part: &str) -> usize {
        self.line_at(part.as_ptr().addr() - self.content.as_ptr().addr())
    }

    /// Returns the number of the last non-blank line.
    pub(super) fn last_line(&self) -> usize {
        self.line_at(self.content.trim_end().len())
    }
}

/// Returns a name in lower case, without spaces and punctuation.
pub(super) fn plain(cell: &str) -> String {
    cell.replace(|character: char| !character.is_alphanumeric(), "").to_lowercase()
}
