//! The marker that distinguishes the key of a delegate (someone who pays from another person's
//! account) from the account owner's devices.
//!
//! The marker is a fixed display name in the key's enrolment grant; other devices have none. The
//! bank signs it as part of the enrolment, so it survives even a rebuild from peers' records alone.

use hundi_ledger::codec::Text;
use hundi_ledger::limits::NAME_BYTES_MAX;
use hundi_ledger::record::grant::DELEGATE_MARK;

/// Returns the fixed display name that marks an enrolment as a delegate's. The value must never
/// change.
pub fn name() -> Option<Text<NAME_BYTES_MAX>> {
    Text::new(DELEGATE_MARK).ok()
}
