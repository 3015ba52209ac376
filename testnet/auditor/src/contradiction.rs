//! Detects double spending by the numbered rules in the specification's "Contradictions" section.

use crate::records::{CLOSE, SignedHeader};

/// Returns whether two entry headers contradict each other, so that an honest author cannot have
/// signed both.
pub fn contradict(one: &SignedHeader, other: &SignedHeader) -> bool {
    let (a, b) =
        if one.header.sequence <= other.header.sequence { (one, other) } else { (other, one) };
    let (first, second) = (&a.header, &b.header);
    if first.author != second.author || first.is_document() != second.is_document() {
        return false;
    }
    // Rule 1: two different entries have the same sequence number.
    if first.sequence == second.sequence {
        return a.id != b.id;
    }
    let same_serial = first.serial == second.serial;
    // Rule 2: the later entry uses a grant with a lower serial number.
    if first.serial > second.serial {
        return true;
    }
    // Rule 3: the two entries spend overlapping ranges of one grant's running total.
    if same_serial && first.spent_total > second.start() {
        return true;
    }
    // Rule 4: a grant is used after the author signed an entry that closes it.
    if same_serial && first.kind == CLOSE {
        return true;
    }
    if second.sequence - first.sequence != 1 {
        return false;
    }
    // Rule 5: adjacent entries are not hash-linked.
    if second.previous != a.id {
        return true;
    }
    // Rule 6: the next entry does not continue the spending total, or start a new grant at 0.
    second.start() != if same_serial { first.spent_total } else { 0 }
}

/// Returns a pair of contradicting entry headers, if there is one.
///
/// Comparing neighbours in sequence order is enough. If no neighbours contradict each other, then
/// grant serial numbers ascend, totals ascend within a grant, and no entry follows the one that
/// closes its grant. So no other pair can contradict.
pub fn find<'a>(
    headers: impl IntoIterator<Item = &'a SignedHeader>,
) -> Option<[&'a SignedHeader; 2]> {
    let mut sorted: Vec<&SignedHeader> = headers.into_iter().collect();
    sorted.sort_unstable_by_key(|one| {
        (one.header.author, one.header.is_document(), one.header.sequence, one.id)
    });
    sorted.dedup_by_key(|one| one.id);
    let pair = sorted.windows(2).find(|pair| contradict(pair[0], pair[1]))?;
    Some([pair[0], pair[1]])
}
