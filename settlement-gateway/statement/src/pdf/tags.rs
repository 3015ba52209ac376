//! PDF tag tree for screen readers: headings, paragraphs and tables with column headers.

use super::layout::{Mark, Page, TextRole};
use krilla::tagging::{Identifier, Node, TableHeaderScope, Tag, TagGroup, TagTree};
use std::num::{NonZeroU16, NonZeroU32};

/// Number of columns in a statement table.
const COLUMNS: u32 = 5;

/// A tagged text span and its identifier in the PDF.
pub(super) struct TaggedSpan<'t> {
    pub(super) part: TextRole,
    pub(super) text: &'t str,
    pub(super) place: Identifier,
}

/// Returns the holder's name if an account starts on this page.
pub(super) fn heading(page: &Page) -> Option<String> {
    let names = page.iter().filter_map(|mark| match mark {
        Mark::Text { text, part: TextRole::Heading, .. } => Some(&**text),
        _ => None,
    });
    Some(names.collect::<Vec<_>>().join(" ")).filter(|name| !name.is_empty())
}

/// Returns a span's row index, or `None` if it is not a table cell.
fn row(read: &TaggedSpan) -> Option<usize> {
    match read.part {
        TextRole::Cell { row, .. } => Some(row),
        _ => None,
    }
}

/// Builds the tag tree in reading order.
pub(super) fn tree(read: Vec<TaggedSpan>) -> TagTree {
    let mut tree = TagTree::new();
    let is_one =
        |a: &TaggedSpan, b: &TaggedSpan| a.part == b.part || row(a).is_some() && row(b).is_some();
    for block in read.chunk_by(is_one) {
        let Some(TaggedSpan { part, .. }) = block.first() else { continue };
        tree.push(match part {
            TextRole::Cell { .. } => table(block),
            TextRole::Heading => {
                let name: Vec<&str> = block.iter().map(|read| read.text).collect();
                group(Tag::Hn(NonZeroU16::MIN, Some(name.join(" "))), block)
            }
            _ => group(Tag::P, block),
        });
    }
    tree
}

fn group(tag: impl Into<krilla::tagging::TagKind>, read: &[TaggedSpan]) -> TagGroup {
    TagGroup::with_children(tag, read.iter().map(|read| Node::from(read.place)).collect())
}

fn table(cells: &[TaggedSpan]) -> TagGroup {
    let mut table = TagGroup::new(Tag::Table);
    for cells in cells.chunk_by(|a, b| row(a) == row(b)) {
        let mut line = TagGroup::new(Tag::TR);
        let cells: Vec<&[TaggedSpan]> = cells.chunk_by(|a, b| a.part == b.part).collect();
        for (at, cell) in cells.iter().enumerate() {
            // Each cell spans the empty columns after it, so rows have no gaps.
            let next = cells.get(at + 1).map_or(COLUMNS, |next| column(next));
            let span = NonZeroU32::new(next.saturating_sub(column(cell))).filter(|it| it.get() > 1);
            line.push(match row(&cell[0]) {
                Some(0) => group(Tag::TH(TableHeaderScope::Column).with_col_span(span), cell),
                _ => group(Tag::TD.with_col_span(span), cell),
            });
        }
        table.push(line);
    }
    table
}

fn column(cell: &[TaggedSpan]) -> u32 {
    match cell.first().map(|read| read.part) {
        Some(TextRole::Cell { column, .. }) => column,
        _ => 0,
    }
}
