//! Range-based set reconciliation, which finds differing authors by comparing sums over ranges and
//! splitting those that differ. This fallback is stateless and terminates for a difference of any
//! size.
//!
//! It follows Meyer, "Range-Based Set Reconciliation" (2023). A range's sum adds up the 64-bit
//! hashes of its members. The hashes are keyed with the link's handshake hash, so collisions cannot
//! be precomputed.

use super::keys::Keys;
use super::message::{Bucket, Content, FAN_BITS, FAN_OUT, LIST_MAX};
use crate::id::{AuthorId, Hash};
use crate::replica::range::Range;
use crate::sort::OrderBy;
use alloc::vec::Vec;

/// Maximum number of authors in a range that are listed individually for the peer. A larger range
/// is split.
pub(super) const LISTED: usize = LIST_MAX;

/// An iterator over the id hash, id and state hash of each author in a set, ordered by id hash.
pub(super) trait Members<'a>: Iterator<Item = (u64, &'a AuthorId, &'a Hash)> {}

impl<'a, T: Iterator<Item = (u64, &'a AuthorId, &'a Hash)>> Members<'a> for T {}

/// The differences between the two peers within one range of authors.
#[derive(Debug, Default)]
pub(super) struct Differences {
    /// Subranges of authors whose hashes differ between the peers, to be compared next.
    pub(super) ranges: Vec<Range>,
    /// Short ids of the authors whose state differs, each with its full id, or `None` if only the
    /// peer has the author.
    pub(super) differing: Vec<(u64, Option<AuthorId>)>,
    /// Authors that the peer lacks.
    pub(super) lacking: Vec<AuthorId>,
}

/// Compares the peer's hashes for a range of authors (`bucket`) with the local ones, and appends
/// the differences to `into`.
pub(super) fn compare<'a, M: Members<'a>>(
    set: impl Fn(Range) -> M,
    keys: &Keys,
    bucket: &Bucket,
    into: &mut Differences,
) {
    match &bucket.content {
        Content::Children(theirs) => {
            let ours = sums(set(bucket.range), keys, &bucket.range);
            let differ = |at: &usize| ours[*at] != theirs[*at];
            into.ranges
                .extend((0..FAN_OUT).filter(differ).filter_map(|at| child(&bucket.range, at)));
        }
        Content::Elements(theirs) => {
            compare_elements(&elements(set(bucket.range), keys), theirs, into)
        }
    }
}

/// Summarises a range of local authors for the peer: a hash per author if there are few, otherwise
/// a hash per subrange.
pub(super) fn bucket<'a, M: Members<'a>>(
    set: impl Fn(Range) -> M,
    keys: &Keys,
    range: Range,
) -> Bucket {
    let few = set(range).take(LISTED + 1).count() <= LISTED;
    let content = match few || range.bits() > 64 - FAN_BITS {
        true => {
            let listed = elements(set(range), keys).into_iter().take(LISTED);
            Content::Elements(listed.map(|(author, state, _)| (author, state)).collect())
        }
        false => Content::Children(sums(set(range), keys, &range)),
    };
    Bucket { range, content }
}

fn child(range: &Range, at: usize) -> Option<Range> {
    let bits = range.bits().checked_add(FAN_BITS).filter(|bits| *bits <= 64)?;
    Range::new(bits, range.first() | (at as u64) << (64 - u32::from(bits)))
}

fn sums<'a>(members: impl Members<'a>, keys: &Keys, range: &Range) -> [u64; FAN_OUT] {
    let mut sums = [0u64; FAN_OUT];
    if range.bits() > 64 - FAN_BITS {
        return sums; // The range is too narrow to split.
    }
    let shift = 64 - u32::from(range.bits() + FAN_BITS);
    for (position, _, element) in members {
        let at = (position >> shift) as usize % FAN_OUT;
        sums[at] = sums[at].wrapping_add(keys.wide_tag(element));
    }
    sums
}

/// Returns the short id, short state hash and full id of each author, by ascending short id.
fn elements<'a>(members: impl Members<'a>, keys: &Keys) -> Vec<(u64, u32, AuthorId)> {
    let of = |(_, author, element): (_, &AuthorId, _)| {
        (keys.author(author), keys.state(element), *author)
    };
    let mut elements: Vec<_> = members.map(of).collect();
    elements.order_by(|(author, ..)| *author);
    elements.dedup_by_key(|(author, ..)| *author);
    elements
}

/// Compares two lists, both sorted by short author id, in one merge pass.
fn compare_elements(ours: &[(u64, u32, AuthorId)], theirs: &[(u64, u32)], into: &mut Differences) {
    let mut ours = ours.iter().peekable();
    for (author, state) in theirs {
        while let Some((_, _, id)) = ours.next_if(|(ours, ..)| ours < author) {
            into.lacking.push(*id);
        }
        match ours.next_if(|(ours, ..)| ours == author) {
            Some((_, ours, _)) if ours == state => {}
            Some((_, _, id)) => into.differing.push((*author, Some(*id))),
            None => into.differing.push((*author, None)),
        }
    }
    into.lacking.extend(ours.map(|(_, _, id)| *id));
}
