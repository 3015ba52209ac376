//! Group membership and invitation secrets, as recorded in the document.

use crate::document::{Document, VersionedText};
use crate::group::Person;
use borsh::BorshDeserialize;
use data_encoding::HEXLOWER;
use hundi_engine::board::{MemberId, Sender};
use hundi_ledger::codec;
use std::collections::BTreeSet;

/// Under this stand the secrets of invitations.
pub(crate) const DOOR: &str = "door";

/// The secret of an invitation.
pub(crate) type InvitationSecret = [u8; 16];

/// Somebody who is in the group, or was.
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

/// The name under which something about a member stands.
pub(crate) fn about(member: &MemberId, what: &str) -> String {
    format!("m/{}/{what}", hex(member))
}

/// What stands for somebody who has left, or was taken out.
pub(crate) const LEFT: &str = "left";

impl Document {
    /// What a newcomer writes. It takes the place of a member on the same phone, which has lost or forgotten the group.
    pub(crate) fn joining(&self, sender: &Sender, person: Person) -> Vec<(String, String)> {
        let earlier = self.members().into_iter();
        let earlier = earlier.filter(|it| !it.is_gone && it.person.device == person.device);
        let mut written: Vec<_> =
            earlier.map(|it| (about(&it.id, "gone"), hex(&sender.id()))).collect();
        let own = [
            ("keys", hex(&codec::encode(sender))),
            ("name", person.name),
            ("device", person.device),
        ];
        written.extend(own.map(|(what, text)| (about(&sender.id(), what), text)));
        written
    }

    /// In the order in which they came.
    pub(crate) fn members(&self) -> Vec<Member> {
        // Whoever has taken the place of somebody who was taken out meanwhile is out, too.
        let slipped: BTreeSet<&str> = self.left().flatten().map(|it| &*it.text).collect();
        let member = |(name, written): (&str, &BTreeSet<VersionedText>)| {
            let (id, VersionedText { stamp, text, .. }) =
                (name.strip_suffix("/keys")?, written.last()?);
            let own = |what| self.text(&format!("m/{id}/{what}")).to_owned();
            let is_gone = !own("gone").is_empty() || slipped.contains(id);
            let person = Person { name: own("name"), device: own("device") };
            Some((*stamp, Member { id: unhex(id)?, sender: unhex(text)?, person, is_gone }))
        };
        let mut members: Vec<_> = self.under("m/").filter_map(member).collect();
        members.sort_by_key(|(stamp, _)| *stamp);
        members.into_iter().map(|(_, member)| member).collect()
    }

    /// A member's name. After leaving, it is kept only for their bills and payments.
    pub(crate) fn name_of(&self, id: &str) -> &str {
        let [name, was] = ["name", "was"].map(|it| self.text(&format!("m/{id}/{it}")));
        if name.is_empty() { was } else { name }
    }

    /// The secrets that let somebody in. Whoever has left knows the earlier ones, so each says how many had left when it was made.
    pub(crate) fn doors(&self) -> Vec<InvitationSecret> {
        let gone = self.gone();
        let all = self.under(DOOR).flat_map(|(_, written)| written.iter().rev());
        all.filter_map(|it| unhex(it.text.strip_suffix(&gone)?)).collect()
    }

    /// What makes a secret one of them.
    pub(crate) fn opening(&self, door: &InvitationSecret) -> (String, String) {
        (DOOR.to_owned(), format!("{}{}", hex(door), self.gone()))
    }

    /// What stands for each one who has left, or was taken out.
    fn left(&self) -> impl Iterator<Item = &BTreeSet<VersionedText>> {
        let ends = self.under("m/").filter(|(name, _)| name.ends_with("/gone")).map(|(_, all)| all);
        ends.filter(|all| all.iter().any(|it| it.text == LEFT))
    }

    fn gone(&self) -> String {
        format!(" {}", self.left().count())
    }
}
