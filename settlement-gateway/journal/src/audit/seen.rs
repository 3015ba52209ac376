//! Compact auditor state for entries and grants. The auditor tracks every payment ever made, so
//! these records and their ids dominate its memory use.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::hash_map::DeterministicMap;
use hundi_ledger::id::{AuthorId, Hash, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::grant::Grant;

/// Audit state of a received entry. Rare data, such as refund details, is stored separately.
#[derive(Clone, Copy, Debug)]
pub(super) struct AuditedEntry {
    /// The amount in minor units: six bytes, as on the wire. A `u64` would grow this struct to 16
    /// bytes.
    amount: [u8; 6],
    /// The index of the entry's grant in the auditor's grant map.
    grant: u32,
    /// Whether the entry's settlement was ever posted.
    pub(super) posted: bool,
    /// Whether the entry is currently paid.
    pub(super) paid: bool,
}

const _: () = assert!(size_of::<(Hash, AuditedEntry)>() == 44);

impl AuditedEntry {
    /// Creates an unpaid entry, and adds its grant to `grants` if absent.
    pub(super) fn new(amount: Amount, grant: (AuthorId, Serial), grants: &mut Grants) -> Self {
        let [a, b, c, d, e, f, ..] = amount.minor().to_le_bytes();
        let grant = grants.entry(grant);
        // Memory runs out long before the index overflows.
        let place = u32::try_from(grant.index()).unwrap_or(u32::MAX);
        grant.or_default();
        Self { amount: [a, b, c, d, e, f], grant: place, posted: false, paid: false }
    }

    /// The entry's amount, in minor units.
    pub(super) fn amount(&self) -> u64 {
        let [a, b, c, d, e, f] = self.amount;
        u64::from_le_bytes([a, b, c, d, e, f, 0, 0])
    }

    /// Returns the entry together with its grant's id and state.
    pub(super) fn with_grant<'a>(
        &'a mut self,
        grants: &'a mut Grants,
    ) -> Option<(&'a mut Self, (AuthorId, Serial), &'a mut AuditedGrant)> {
        let (name, grant) = grants.get_index_mut(usize::try_from(self.grant).ok()?)?;
        Some((self, *name, grant))
    }
}

/// Audit state of a refund.
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
pub(super) struct AuditedRefund {
    /// The refunded payment.
    pub(super) original: Hash,
    /// The refunded amount, in minor units.
    pub(super) sum: u64,
}

/// Audit state of a grant that the bank issued or that an entry refers to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct AuditedGrant {
    /// The grant's spending limit and double-spend guarantee; `None` until it is issued.
    terms: Option<(Amount, Amount)>,
    /// The total settled under the grant, in minor units.
    pub(super) settled: i128,
}

impl AuditedGrant {
    /// Stores the grant's terms. Returns false if it was already issued.
    pub(super) fn issue(&mut self, grant: &Grant) -> bool {
        self.terms.replace((grant.limit, grant.guarantee)).is_none()
    }

    /// Whether the total settled exceeds the grant's limit plus its double-spend guarantee.
    pub(super) fn is_exceeded(&self) -> bool {
        is_exceeded([self].into_iter())
    }
}

/// Whether the total settled exceeds the sum of the grants' limits plus their largest double-spend
/// guarantee.
fn is_exceeded<'a>(grants: impl Iterator<Item = &'a AuditedGrant>) -> bool {
    let (mut settled, mut limits, mut guarantee) = (0, 0, 0);
    for grant in grants {
        let (limit, its) = grant.terms.unwrap_or_default();
        settled += grant.settled;
        limits += i128::from(limit.minor());
        guarantee = guarantee.max(its.minor());
    }
    settled > limits + i128::from(guarantee)
}

/// Double spenders, each with a lazily filled cache of its grants' serial numbers.
#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct DoubleSpenders(BTreeMap<AuthorId, Vec<Serial>>);

impl DoubleSpenders {
    pub(super) fn insert(&mut self, author: AuthorId) {
        self.0.entry(author).or_default();
    }

    pub(super) fn contains(&self, author: &AuthorId) -> bool {
        self.0.contains_key(author)
    }

    /// Clears the author's cached grant serial numbers, after a new grant is issued.
    pub(super) fn invalidate(&mut self, author: &AuthorId) {
        if let Some(serials) = self.0.get_mut(author) {
            serials.clear();
        }
    }

    /// Whether `author` is a double spender whose pooled grants cover the total settled.
    pub(super) fn is_covered(&mut self, author: &AuthorId, grants: &Grants) -> bool {
        let Some(serials) = self.0.get_mut(author) else { return false };
        if serials.is_empty() {
            let all = (0..=u16::MAX).map(Serial);
            serials.extend(all.filter(|serial| grants.contains_key(&(*author, *serial))));
        }
        let grants = serials.iter().filter_map(|serial| grants.get(&(*author, *serial)));
        !is_exceeded(grants)
    }
}

/// All grants seen. Entries refer to them by index, so none may be removed before them.
pub(super) type Grants = DeterministicMap<(AuthorId, Serial), AuditedGrant>;
