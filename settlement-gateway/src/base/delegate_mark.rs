//! The marker that distinguishes the key of a delegate (someone who pays from another person's
//! account) from the account owner's devices.
//!
//! The marker is a fixed display name in the key's enrolment grant; other devices have none. The
//! bank signs it as part of the enrolment, so it survives even a rebuild from peers' records alone.

use hundi_journal::bank::Bank;
use hundi_ledger::codec::{self, Text};
use hundi_ledger::id::{PublicKey, Serial};
use hundi_ledger::limits::NAME_BYTES_MAX;
use hundi_ledger::record::grant::{DELEGATE_MARK, Grant};
use hundi_ledger::record::{SIGNATURE_BYTES, Signed};

/// Returns the fixed display name that marks an enrolment as a delegate's. The value must never
/// change.
pub(crate) fn name() -> Option<Text<NAME_BYTES_MAX>> {
    Text::new(DELEGATE_MARK).ok()
}

/// Returns whether a key was enrolled as a delegate's. The journal omits display names, so this
/// compares the hash of the enrolment grant, which covers the name.
pub(crate) fn is_marked(bank: &Bank, key: &PublicKey) -> bool {
    bank.grant(key, Serial::ENROLMENT).is_some_and(|enrolment| {
        let marked = Grant { display_name: name(), ..enrolment.grant.clone() };
        let unsigned = codec::encode(&(marked, [0_u8; SIGNATURE_BYTES]));
        Signed::<Grant>::decode(&bank.network().id(), &unsigned)
            .is_ok_and(|it| it.id() == enrolment.id)
    })
}
