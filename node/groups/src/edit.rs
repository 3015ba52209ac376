//! Group and bill edits, and the document keys that each one writes.

use crate::group::{Group, Person, Refusal};
use crate::history::Kind;
use crate::legacy::EXACT;
use crate::people::{self, INVITATION_KEY, LEFT, hex};
use crate::split::Split;
use hundi_ledger::money::Amount;
use serde::{Deserialize, Serialize};

/// Maximum length of a name or title, in characters.
pub(crate) const NAME_MAX: usize = 80;
const NOTE_MAX: usize = 500;
/// Maximum weight (number of shares) of one member in a bill.
pub(crate) const WEIGHT_MAX: u64 = 1_000;

/// A change to a group, applied with [`Group::edit`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Edit {
    /// Renames the group.
    Name(String),
    /// Creates a new invitation. A member's departure revokes the previous one.
    Invite,
    /// Removes a member, possibly this one. Their shares and debts remain.
    Remove(String),
    /// Adds a bill that this member paid, shared by the present members.
    Add {
        /// The bill's description.
        title: String,
        /// The total, in minor units.
        minor: u64,
        /// The bill's date, in Unix seconds.
        at: u64,
    },
    /// Applies a change to the bill with the given id.
    Bill(String, Change),
}

/// A change to one bill. Amounts are in minor units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// Sets the title.
    Title(String),
    /// Sets the note, or removes it if the text is blank.
    Note(String),
    /// Sets the total. With 0, the total is the sum of the items.
    Sum(u64),
    /// Makes the member with this id the bill's payee.
    ToMember(String),
    /// Makes a shop the bill's payee.
    ToShop(Person),
    /// Sets the method by which the bill is split.
    Split(Split),
    /// Sets a member's number of shares, by member id. 0 excludes the member.
    Weight(String, u64),
    /// Adds a line item with a name and a price.
    Item(String, u64),
    /// Sets the price of the line item with this id.
    Price(String, u64),
    /// Sets whether a member shares a line item: item id, member id, and the new value.
    Had(String, String, bool),
    /// Removes the line item with this id.
    RemoveItem(String),
    /// Resolves conflicting edits of a field: the field's key, and the value to keep.
    Agree(String, String),
    /// Marks the bill as submitted to the bank for collection, and fixes its participants.
    Ask,
    /// Deletes the bill.
    Remove,
}

/// Normalises text to one line, replacing control and text-direction characters with spaces. Fails
/// if the result is empty or longer than `letters_max` characters.
pub(crate) fn sanitise_line(text: &str, letters_max: usize) -> Result<String, Refusal> {
    let is_direction_mark = |it: char| matches!(it, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let words =
        text.split(|it: char| it.is_whitespace() || it.is_control() || is_direction_mark(it));
    let line = words.filter(|it| !it.is_empty()).collect::<Vec<_>>().join(" ");
    match line.chars().count() {
        0 => Err(Refusal::Empty),
        letters if letters > letters_max => Err(Refusal::Long),
        _ => Ok(line),
    }
}

pub(crate) fn encode_amount(minor: u64) -> Result<String, Refusal> {
    Amount::new(minor).map(|_| minor.to_string()).map_err(|_| Refusal::Large)
}

/// The key-value pairs that an edit writes, and the key prefixes that it erases.
pub(crate) type EditEffects = (Vec<(String, String)>, Vec<String>);

impl Group {
    /// Applies an edit to the group. `entropy` must be fresh random bytes.
    ///
    /// # Errors
    /// Returns a [`Refusal`], leaving the group unchanged, if this phone is not a member, the edit
    /// is invalid, or the group is full.
    pub fn edit(&mut self, edit: Edit, entropy: &[u8; 32]) -> Result<(), Refusal> {
        let (me, members) = (self.me(), self.document.members());
        if members.iter().all(|it| it.id != me || it.is_gone) {
            return Err(Refusal::Outside);
        }
        let drawn: [u8; 16] = std::array::from_fn(|at| entropy[at]);
        let (kind, subject, effects) = match edit {
            Edit::Name(name) => {
                let written = vec![("name".to_owned(), sanitise_line(&name, NAME_MAX)?)];
                (Kind::Rename, String::new(), (written, Vec::new()))
            }
            Edit::Invite => {
                let effects = (vec![self.document.invitation_row(&drawn)], Vec::new());
                return self.check_room(&effects).and_then(|()| self.write(effects));
            }
            Edit::Remove(id) => {
                let member =
                    members.iter().find(|it| hex(&it.id) == id).ok_or(Refusal::Missing)?.id;
                let (document, present) = (&self.document, self.document.present());
                let mut written = vec![(people::member_key(&member, "gone"), LEFT.to_owned())];
                written.extend(
                    document.unfixed_bills().flat_map(|it| document.fix_shares(it, &present)),
                );
                written.extend(self.retain_name(&id, document.name_of(&id)));
                (
                    Kind::Leave,
                    id,
                    (written, vec![people::member_key(&member, "name"), INVITATION_KEY.to_owned()]),
                )
            }
            Edit::Add { title, minor, at } => {
                let (title, id) = (sanitise_line(&title, NAME_MAX)?, self.fresh_id());
                let made = format!("{} {at}", hex(&drawn));
                let all = [
                    ("made", made),
                    ("title", title),
                    ("sum", encode_amount(minor)?),
                    ("to", hex(&me)),
                ];
                let mut written = self.document.fix_shares(&id, &self.document.present());
                written.extend(all.map(|(what, text)| (format!("b/{id}/{what}"), text)));
                (Kind::Add, id, (written, Vec::new()))
            }
            Edit::Bill(id, change) => {
                let kind = match change {
                    Change::Remove => Kind::Delete,
                    Change::Ask => Kind::Collect,
                    _ => Kind::Edit,
                };
                let (written, erased) = self.change(&id, change)?;
                let whole = |what: String| format!("b/{id}/{what}");
                let written = written.into_iter().map(|(what, text)| (whole(what), text));
                let effects = (written.collect(), erased.into_iter().map(whole).collect());
                (kind, id, effects)
            }
        };
        self.check_room(&effects)?;
        self.commit(kind, &subject, effects)
    }

    /// Checks the size limit: a full group accepts only edits that erase something.
    pub(crate) fn check_room(&self, (_, erased): &EditEffects) -> Result<(), Refusal> {
        if erased.is_empty() && self.document.is_full() { Err(Refusal::Full) } else { Ok(()) }
    }

    /// Returns a new id for a bill, item, payment or event. Ids sort in creation order.
    pub(crate) fn fresh_id(&self) -> String {
        format!("{:08x}{}", self.document.stamp(), hex(&self.me()[..4]))
    }

    fn change(&self, id: &str, change: Change) -> Result<EditEffects, Refusal> {
        let bill = self.bill(id).ok_or(Refusal::Missing)?;
        let is_there = |is: bool| if is { Ok(()) } else { Err(Refusal::Missing) };
        let member = |id: &str| is_there(bill.parts.iter().any(|it| it.member == id));
        let item = |id: &str| is_there(bill.items.iter().any(|it| it.id == id));
        let one = |what: &str, text: String| Ok((vec![(what.to_owned(), text)], Vec::new()));
        match change {
            Change::Title(title) => one("title", sanitise_line(&title, NAME_MAX)?),
            Change::Note(note) if note.trim().is_empty() => {
                Ok((Vec::new(), vec!["note".to_owned()]))
            }
            Change::Note(note) => one("note", sanitise_line(&note, NOTE_MAX)?),
            Change::Sum(minor) => one("sum", encode_amount(minor)?),
            Change::ToMember(to) => member(&to).and_then(|()| one("to", to)),
            Change::ToShop(Person { name, device }) => one(
                "to",
                format!(
                    "{} {}",
                    sanitise_line(&device, NAME_MAX)?,
                    sanitise_line(&name, NOTE_MAX)?
                ),
            ),
            Change::Split(split) if bill.items.iter().any(|it| it.id.starts_with(EXACT)) => {
                let fields = [
                    ("split", split.as_str().to_owned()),
                    ("sum", encode_amount(bill.heading.minor)?),
                ];
                Ok((
                    fields.map(|(what, text)| (what.to_owned(), text)).into(),
                    vec![format!("i/{EXACT}")],
                ))
            }
            Change::Split(split) => one("split", split.as_str().to_owned()),
            Change::Weight(_, weight) if weight > WEIGHT_MAX => Err(Refusal::Large),
            Change::Weight(of, weight) => {
                member(&of).and_then(|()| one(&format!("w/{of}"), weight.to_string()))
            }
            Change::Item(name, minor) => {
                let (name, id) = (sanitise_line(&name, NAME_MAX)?, self.fresh_id());
                let all = [("name", name), ("price", encode_amount(minor)?)];
                Ok((all.map(|(what, text)| (format!("i/{id}/{what}"), text)).into(), Vec::new()))
            }
            Change::Price(of, minor) => {
                item(&of).and_then(|()| one(&format!("i/{of}/price"), encode_amount(minor)?))
            }
            Change::Had(of, by, had) => {
                item(&of).and(member(&by))?;
                one(&format!("i/{of}/w/{by}"), u8::from(had).to_string())
            }
            Change::RemoveItem(of) => item(&of).map(|()| (Vec::new(), vec![format!("i/{of}/")])),
            Change::Agree(what, text) => {
                let dispute = bill.disputes.iter().find(|it| it.what == what);
                is_there(dispute.is_some_and(|it| it.texts.iter().any(|it| it.text == text)))?;
                one(&what, text)
            }
            Change::Ask => {
                let weights = bill.parts.iter().map(|it| (format!("w/{}", it.member), it.weight));
                let defaulted = weights.filter(|(what, weight)| {
                    *weight > 0 && self.document.text(&format!("b/{id}/{what}")).is_empty()
                });
                let pinned = defaulted.map(|(what, weight)| (what, weight.to_string()));
                Ok((pinned.chain([("asked".to_owned(), "yes".to_owned())]).collect(), Vec::new()))
            }
            Change::Remove => Ok((Vec::new(), vec![String::new()])),
        }
    }
}
