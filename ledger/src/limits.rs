//! Resource limits on the memory and computation that untrusted input can consume, each with its
//! rationale.
//!
//! Compile-time assertions at the end of the file check the relations between them.

/// Maximum size of an item (a record with its type tag), in bytes. The largest record is a bank's
/// list of settlement outcomes (checkpoint) at its maximum length.
pub const ITEM_BYTES_MAX: usize = 16 * 1024;

/// Maximum size of a log entry's encrypted body, in bytes. A payment takes 127 bytes with a 16-byte
/// memo, and 378 with the longest memo and all optional fields. The spare room is for future entry
/// kinds.
pub const BODY_BYTES_MAX: usize = 4 * 1024;

/// Maximum length of a memo, in UTF-8 bytes. Its length prefix is one byte.
pub const MEMO_BYTES_MAX: usize = 255;

/// Maximum length of a customer, bank or network name, in UTF-8 bytes.
pub const NAME_BYTES_MAX: usize = 64;

/// Maximum number of partial refunds of one payment. It is small because looking up a payment also
/// reads all its refunds.
pub const REFUNDS_PER_PAYMENT_MAX: usize = 16;

/// Maximum number of log entries into which one large payment may be split. Payees accept less per
/// entry while earlier entries are unsettled, so spending a device's whole offline allowance at
/// once takes three entries.
pub const PAYMENT_PARTS_MAX: usize = 4;

/// Maximum number of banks in a network definition.
pub const BANKS_MAX: usize = 1024;

/// Maximum number of earlier bank certificates that one certificate can revoke. A bank rotates its
/// keys a few times a year.
pub const HONOURS_MAX: usize = 64;

/// Number of signing-key certificates retained per bank, newest first. Records signed under older
/// ones are no longer valid.
pub const CERTIFICATES_PER_BANK_MAX: usize = 16;

/// Maximum number of spending grants per author that are unexpired or still have funds. It is
/// limited because the bank's signed settlement statement (checkpoint) lists the balance of each.
pub const GRANTS_PER_AUTHOR_MAX: usize = 16;

/// Maximum number of spending grants that a node stores per author. The newest are kept.
///
/// An author that renews twice a day has about twenty grants under which the bank still settles
/// payments. The sync protocol cannot distinguish more grants per author than this limit. Each
/// grant takes up to 400 bytes.
pub const GRANTS_HELD_MAX: usize = 64;

/// Lifetime of an auto-renewing spending grant, in seconds. The bank issues a device's offline
/// allowance as two such grants, hence "half". A phone recognises them by this exact lifetime, and
/// renews them automatically.
pub const HALF_SECONDS: u32 = 72 * 3_600;

/// Range of longer lifetimes, in days, that a bank may give auto-renewing grants in areas with poor
/// connectivity. The actual lifetime is one second shorter, so that phones can tell these grants
/// from manually issued ones. Older phone releases treat those above ten days as manually issued.
pub const LONG_HALF_DAYS: core::ops::RangeInclusive<u8> = 4..=30;

/// The time that a bank adds to an idle phone's halves, so that it renews less often: four days, less
/// two seconds that tell such a half from any other grant.
pub const IDLE_EXTENSION_SECONDS: u32 = 4 * 24 * 3_600 - 2;

/// The most unsettled payments that an auto-renewing grant can allow.
pub const HALF_PAYMENTS_MAX: u8 = 60;

/// The `unsettled_max` of a grant that allows [`HALF_PAYMENTS_MAX`] payments. It adds one entry for
/// a renewal request, and one for the payment that is split between the two halves.
pub const HALF_ENTRIES_MAX: u8 = HALF_PAYMENTS_MAX + 2;

/// Age, in seconds, that a phone's newest auto-renewing grant must reach before the phone requests
/// the next. Grants of over ten days wait longer.
pub const HALF_AGE_SECONDS: u32 = 12 * 3_600;

/// Age, in seconds, at which a phone with no direct link to its bank requests the next
/// auto-renewing grant. It is longer than [`HALF_AGE_SECONDS`] because the request makes the older
/// grant's remaining funds unspendable until other devices have relayed the bank's response.
pub const HALF_AGE_AWAY_SECONDS: u32 = 24 * 3_600;

/// Maximum number of one author's log entries that relays forward while the bank has not yet
/// processed them (see `carry_to` in `docs/protocol/protocol.md`). It stops an author from flooding
/// the network.
pub const CARRY_WINDOW: u32 = 64;

/// Maximum number of entries listed in one checkpoint, the bank's signed statement of an author's
/// settlement outcomes.
///
/// A checkpoint lists:
///
/// - the last 64 entries that the bank has processed;
/// - entries settled out of order (at most [`CARRY_WINDOW`]);
/// - all payments, and all entries with an outcome other than settled, until their claim deadline.
///
/// At 21 bytes per entry, the record stays below [`ITEM_BYTES_MAX`]. While the list is full, the
/// bank issues no grants to the author, and does not let relays forward any more of its log
/// (`carry_to`).
pub const NAMES_MAX: usize = 512;

/// Number of an author's most recently processed log entries that the bank always includes in its
/// signed list of settlement outcomes (checkpoint).
pub const NAMES_DECIDED: usize = 64;

/// Number of conflicting entries that a relay keeps when an author signs several with the same
/// sequence number. Two are enough to prove the double spend; only the bank needs the rest.
pub const BRANCHES_MAX: usize = 2;

/// Maximum number of entries per author in a node's best-effort cache. The cache holds payments
/// that the node does not replicate but that their payees may need: those involved in a double
/// spend, and those of authors outside the node's range of author IDs.
pub const CACHE_ENTRIES_PER_AUTHOR_MAX: usize = 16;

/// Hard limit on one author's entries in a node's best-effort cache. It exceeds
/// [`CACHE_ENTRIES_PER_AUTHOR_MAX`] to leave room for the entries that a double spender signed
/// before the double spend: up to [`CARRY_WINDOW`] in each of its two logs (money and documents).
pub const CACHED_ENTRIES_MAX: usize = CACHE_ENTRIES_PER_AUTHOR_MAX + 2 * CARRY_WINDOW as usize;

/// Maximum number of extra authors whose records a node caches for relaying, if it replicates only
/// a range of author IDs. Each extra author takes at most about 12 KB, for its grants and 16
/// entries.
pub const OUTSIDE_AUTHORS_MAX: usize = 256;

/// Minimum number of cache slots, out of [`OUTSIDE_AUTHORS_MAX`], reserved for authors that are
/// neither frozen nor proven double spenders. Those two kinds are never evicted, so they could
/// otherwise fill the cache.
pub const OUTSIDE_CARRIED_MIN: usize = 192;

/// Maximum number of payment receipts that a relay caches per payee: a busy stall's daily sales,
/// about 90 KB. The oldest is evicted first, because a relay cannot tell which receipts are for
/// settled payments.
pub const CACHE_RECEIPTS_PER_SIGNER_MAX: usize = 256;

/// Maximum length of each allow list (payees and spending categories) with which a grant restricts
/// payments.
pub const POLICY_LIST_MAX: usize = 16;

/// Maximum number of grants listed in the bank's settlement statement (checkpoint) for one author:
/// the spending grants, plus the grant that certifies the author's key.
pub const LIVE_SERIALS_MAX: usize = GRANTS_PER_AUTHOR_MAX + 1;

/// Maximum number of payments in one interbank clearing. At 70 bytes each, the record stays below
/// [`ITEM_BYTES_MAX`].
pub const CLEARED_AT_ONCE_MAX: usize = 200;

/// Maximum number of suspicious entries per author, such as a double spender's, whose signatures
/// one sync session verifies. It limits the CPU time that an attacker can consume (invariant I8).
pub const PROVEN_VERIFICATIONS_PER_SESSION_MAX: u32 = 3;

const _: () = assert!(NAMES_MAX >= NAMES_DECIDED + CARRY_WINDOW as usize);
const _: () = assert!(NAMES_MAX * 21 + LIVE_SERIALS_MAX * 14 + 256 <= ITEM_BYTES_MAX);
const _: () = assert!(CLEARED_AT_ONCE_MAX * 70 + 128 <= ITEM_BYTES_MAX);
const _: () = assert!(BODY_BYTES_MAX + 256 <= ITEM_BYTES_MAX);
// A phone that has used every entry must still be able to sign a grant request and a close.
const _: () = assert!(HALF_ENTRIES_MAX as u32 + 2 <= CARRY_WINDOW);
const _: () = assert!(BRANCHES_MAX >= 2);
const _: () = assert!(OUTSIDE_CARRIED_MIN <= OUTSIDE_AUTHORS_MAX);
const _: () = assert!(GRANTS_HELD_MAX >= 2 * GRANTS_PER_AUTHOR_MAX);
const _: () = assert!(HONOURS_MAX >= CERTIFICATES_PER_BANK_MAX);
