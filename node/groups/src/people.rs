//! Group membership and invitation secrets, as recorded in the document.

use crate::document::{Document, VersionedText};
use crate::group::Person;
use borsh::BorshDeserialize;
use data_encoding::HEXLOWER;
use hundi_engine::board::{MemberId, Sender};
use hundi_ledger::codec;
use std::collections::BTreeSet;

/// Document key of the invitation secrets.
pub(crate) const INVITATION_KEY: &str = "door";

/// The secret of an invitation.
pub(crate) type InvitationSecret = [u8; 16];

/// A current or former member of a group.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) id: MemberId,
    pub(crate) sender: Sender,
    pub(crate) person: Person,
    pub(crate) is_gone: bool,
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    HEXLOWER.encode(bytes)
}

pub(crate) fn unhex<T: BorshDeserialize>(text: &str) -> Option<T> {
    borsh::from_slice(&HEXLOWER.decode(text.as_bytes()).ok()?).ok()
}

/// Returns the document key of a member's field.
pub(crate) fn member_key(member: &MemberId, what: &str) -> String {
    format!("m/{}/{what}", hex(member))
}

/// Value of the `gone` field of a member who left or was removed.
pub(crate) const LEFT: &str = "left";

impl Document {
    /// Returns the key-value pairs that add a member. It replaces any member with the same device,
    /// which must have lost or deleted its copy of the group.
    pub(crate) fn join_rows(&self, sender: &Sender, person: Person) -> Vec<(String, String)> {
        let earlier = self.members().into_iter();
        let earlier = earlier.filter(|it| !it.is_gone && it.person.device == person.device);
        let mut written: Vec<_> =
            earlier.map(|it| (member_key(&it.id, "gone"), hex(&sender.id()))).collect();
        let own = [
            ("keys", hex(&codec::encode(sender))),
            ("name", person.name),
            ("device", person.device),
        ];
        written.extend(own.map(|(what, text)| (member_key(&sender.id(), what), text)));
        written
    }

    /// Returns all current and former members, in joining order.
    pub(crate) fn members(&self) -> Vec<Member> {
        // A member that replaced a concurrently removed member also counts as removed.
        let replacements: BTreeSet<&str> =
            self.departures().flatten().map(|it| &*it.text).collect();
        let member = |(name, written): (&str, &BTreeSet<VersionedText>)| {
            let (id, VersionedText { stamp, text, .. }) =
                (name.strip_suffix("/keys")?, written.last()?);
            let own = |what| self.text(&format!("m/{id}/{what}")).to_owned();
            let is_gone = !own("gone").is_empty() || replacements.contains(id);
            let person = Person { name: own("name"), device: own("device") };
            Some((*stamp, Member { id: unhex(id)?, sender: unhex(text)?, person, is_gone }))
        };
        let mut members: Vec<_> = self.scan_prefix("m/").filter_map(member).collect();
        members.sort_by_key(|(stamp, _)| *stamp);
        members.into_iter().map(|(_, member)| member).collect()
    }

    /// Returns a member's name. A former member's is kept only if bills or payments refer to them.
    pub(crate) fn name_of(&self, id: &str) -> &str {
        let [name, was] = ["name", "was"].map(|it| self.text(&format!("m/{id}/{it}")));
        if name.is_empty() { was } else { name }
    }

    /// Returns the valid invitation secrets. Each is tagged with the number of departures when it
    /// was created, so that a departure revokes the secrets that the former member knows.
    pub(crate) fn invitation_secrets(&self) -> Vec<InvitationSecret> {
        let gone = self.departure_count_suffix();
        let all = self.scan_prefix(INVITATION_KEY).flat_map(|(_, written)| written.iter().rev());
        all.filter_map(|it| unhex(it.text.strip_suffix(&gone)?)).collect()
    }

    /// Returns the key-value pair that makes `secret` the current invitation secret.
    pub(crate) fn invitation_row(&self, secret: &InvitationSecret) -> (String, String) {
        (INVITATION_KEY.to_owned(), format!("{}{}", hex(secret), self.departure_count_suffix()))
    }

    /// Returns the values of the `gone` field of each member who left or was removed.
    fn departures(&self) -> impl Iterator<Item = &BTreeSet<VersionedText>> {
        let ends =
            self.scan_prefix("m/").filter(|(name, _)| name.ends_with("/gone")).map(|(_, all)| all);
        ends.filter(|all| all.iter().any(|it| it.text == LEFT))
    }

    fn departure_count_suffix(&self) -> String {
        format!(" {}", self.departures().count())
    }
}
