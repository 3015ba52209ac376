//! The mark that distinguishes a delegate key from the account owner's devices.
//!
//! It is the display name in the key's enrolment grant, which other devices lack. The bank signs it
//! as part of the enrolment, so it survives even a rebuild from the mesh alone.

use hundi_journal::bank::Bank;
use hundi_ledger::codec::{self, Text};
use hundi_ledger::id::{PublicKey, Serial};
use hundi_ledger::limits::NAME_BYTES_MAX;
use hundi_ledger::record::grant::{DELEGATE_MARK, Grant};
use hundi_ledger::record::{SIGNATURE_BYTES, Signed};

/// The display name to enrol a delegate key with. It must never change.
pub(crate) fn name() -> Option<Text<NAME_BYTES_MAX>> {
    Text::new(DELEGATE_MARK).ok()
}

/// Whether a key was enrolled with the mark. The journal omits display names, but keeps the hash
/// that covers them.
pub(crate) fn is_marked(bank: &Bank, key: &PublicKey) -> bool {
    bank.grant(key, Serial::ENROLMENT).is_some_and(|enrolment| {
        let marked = Grant { display_name: name(), ..enrolment.grant.clone() };
        let unsigned = codec::encode(&(marked, [0_u8; SIGNATURE_BYTES]));
        Signed::<Grant>::decode(&bank.network().id(), &unsigned)
            .is_ok_and(|it| it.id() == enrolment.id)
    })
}
