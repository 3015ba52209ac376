//! Resource limits on the memory and computation that untrusted input can consume, each with its
//! rationale.
//!
//! Compile-time assertions at the end of the file check the relations between them.

/// Maximum size of an item (a record with its type tag), in bytes. The largest record is a bank
/// checkpoint with a full list of payment outcomes.
pub const ITEM_BYTES_MAX: usize = 16 * 1024;

/// Maximum size of an encrypted entry body, in bytes. A payment body takes 127 bytes with a 16-byte
/// memo, and 378 with the longest memo, a location and a group. The rest is for future entry kinds.
pub const BODY_BYTES_MAX: usize = 4 * 1024;

/// Maximum length of a memo, in UTF-8 bytes. Its length prefix is one byte.
pub const MEMO_BYTES_MAX: usize = 255;

/// Maximum length of a customer, bank or network name, in UTF-8 bytes.
pub const NAME_BYTES_MAX: usize = 64;

/// Maximum number of partial refunds of one payment. Every lookup of the payment reads them all.
pub const REFUNDS_PER_PAYMENT_MAX: usize = 16;

/// Maximum number of log entries into which one payment is split. Spending a device's whole offline
/// allowance takes three, because each unsettled entry lowers the amount that payees accept in the
/// next.
pub const PAYMENT_PARTS_MAX: usize = 4;

/// Maximum number of banks in a network definition.
pub const BANKS_MAX: usize = 1024;

/// Maximum number of earlier bank certificates that one certificate can revoke. A bank rotates its
/// keys a few times a year.
pub const HONOURS_MAX: usize = 64;

/// Number of signing-key certificates retained per bank, newest first. Records signed under older
/// ones are no longer valid.
pub const CERTIFICATES_PER_BANK_MAX: usize = 16;

/// Maximum number of spending grants that a bank keeps active, or not used up, for one author. The
/// bank's checkpoint (settlement statement) must list the balance of each.
pub const GRANTS_PER_AUTHOR_MAX: usize = 16;

/// Number of spending grants that a replica retains per author, highest serial numbers first.
///
/// An author that renews twice a day has about twenty grants under which the bank still settles
/// payments. A sync session can distinguish this many serial numbers. Each grant takes up to 400
/// bytes.
pub const GRANTS_HELD_MAX: usize = 64;

/// Validity of an auto-renewing grant, in seconds. A device's offline allowance is issued as two
/// such grants (halves). A phone recognises them by this duration, and requests the next
/// automatically.
pub const HALF_SECONDS: u32 = 72 * 3_600;

/// Longer validities, in days, that a bank may give auto-renewing grants in rarely connected areas.
/// These grants last one second less than the whole days, which distinguishes them from manual
/// grants. Earlier phone releases treat them as manual grants.
pub const LONG_HALF_DAYS: core::ops::RangeInclusive<u8> = 4..=10;

/// Age, in seconds, that a phone's newest auto-renewing grant must reach before the phone requests
/// the next.
pub const HALF_AGE_SECONDS: u32 = 12 * 3_600;

/// Replaces [`HALF_AGE_SECONDS`] for a phone that reaches its bank only through other devices.
/// After a renewal request, the rest of the older grant cannot be spent until the bank's response
/// is relayed back.
pub const HALF_AGE_AWAY_SECONDS: u32 = 24 * 3_600;

/// Maximum number of an author's entries that relays forward beyond those that the bank has
/// processed (`carry_to` in `docs/protocol/protocol.md`). It bounds flooding by an enrolled author.
pub const CARRY_WINDOW: u32 = 64;

/// Maximum number of per-entry settlement outcomes in one bank checkpoint.
///
/// A checkpoint lists the last 64 entries that the bank has processed, those settled out of order
/// (at most [`CARRY_WINDOW`]) and, until their claim deadline, all payments and all outcomes other
/// than settled. At 21 bytes each, the record stays below [`ITEM_BYTES_MAX`]. While the list is
/// full, the bank neither raises the author's relay limit (`carry_to`) nor issues grants.
pub const NAMES_MAX: usize = 512;

/// Number of most recently processed entries whose settlement outcomes a bank checkpoint always
/// lists.
pub const NAMES_DECIDED: usize = 64;

/// Number of conflicting headers per author and sequence number that relays need to carry. Two are
/// enough to prove a double spend, and only the bank needs more.
pub const BRANCHES_MAX: usize = 2;

/// Maximum number of entries per author that a replica caches, best effort, for their payees. The
/// cache takes entries that contradict another entry or a bank checkpoint, or whose author is
/// outside the range that the replica stores.
pub const CACHE_ENTRIES_PER_AUTHOR_MAX: usize = 16;

/// Hard limit on one author's cached entries: [`CACHE_ENTRIES_PER_AUTHOR_MAX`], plus one for each
/// sequence number before a proven double spend. The latter are at most [`CARRY_WINDOW`] in each of
/// the author's two logs.
#[doc(hidden)]
pub const CACHED_ENTRIES_MAX: usize = CACHE_ENTRIES_PER_AUTHOR_MAX + 2 * CARRY_WINDOW as usize;

/// Maximum number of authors outside a partial replica's range whose records it caches in order to
/// relay them. Each takes at most its grants and 16 entries, about 12 KB.
pub const OUTSIDE_AUTHORS_MAX: usize = 256;

/// Number of the [`OUTSIDE_AUTHORS_MAX`] cache slots that always remain for authors in good
/// standing. Frozen authors and proven double spenders are never evicted, so they could otherwise
/// take every slot.
#[doc(hidden)]
pub const OUTSIDE_CARRIED_MIN: usize = 192;

/// Maximum number of receipts cached per signer: a day at a busy stall, about 90 KB. Only the bank
/// can tell which are settled, so a relay evicts the oldest.
pub const CACHE_RECEIPTS_PER_SIGNER_MAX: usize = 256;

/// Maximum number of allowed payees, and of allowed categories, in a grant's policy.
pub const POLICY_LIST_MAX: usize = 16;

/// Maximum number of unexpired grants in one bank checkpoint: the spending grants plus the
/// enrolment grant.
pub const LIVE_SERIALS_MAX: usize = GRANTS_PER_AUTHOR_MAX + 1;

/// Maximum number of payments in one interbank clearing. At 70 bytes each, the record stays below
/// [`ITEM_BYTES_MAX`].
pub const CLEARED_AT_ONCE_MAX: usize = 200;

/// Maximum number of entry signatures that one sync session verifies for a proven double spender
/// (invariant I8).
pub const PROVEN_VERIFICATIONS_PER_SESSION_MAX: u32 = 3;

const _: () = assert!(NAMES_MAX >= NAMES_DECIDED + CARRY_WINDOW as usize);
const _: () = assert!(NAMES_MAX * 21 + LIVE_SERIALS_MAX * 14 + 256 <= ITEM_BYTES_MAX);
const _: () = assert!(CLEARED_AT_ONCE_MAX * 70 + 128 <= ITEM_BYTES_MAX);
const _: () = assert!(BODY_BYTES_MAX + 256 <= ITEM_BYTES_MAX);
const _: () = assert!(BRANCHES_MAX >= 2);
const _: () = assert!(OUTSIDE_CARRIED_MIN <= OUTSIDE_AUTHORS_MAX);
const _: () = assert!(GRANTS_HELD_MAX >= 2 * GRANTS_PER_AUTHOR_MAX);
const _: () = assert!(HONOURS_MAX >= CERTIFICATES_PER_BANK_MAX);
