//! View model of a group. Keys written by newer releases are ignored but stay in the document.

use crate::document::{Document, VersionedText};
use crate::edit::WEIGHT_MAX;
use crate::group::{Group, Trouble};
use crate::legacy::FIXED;
use crate::people::{self, hex};
use crate::split::{Split, divide};
use hundi_ledger::money::Amount;
use serde::Serialize;
use std::collections::BTreeSet;

/// A group's members and bills, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct View {
    /// The group's id, in hexadecimal.
    pub id: String,
    /// The group's name.
    pub name: String,
    /// This phone's member id.
    pub me: String,
    /// Whether this phone is joining, and has not received the group's document yet.
    pub is_waiting: bool,
    /// The problem that prevents this phone from syncing, if any.
    pub trouble: Option<Trouble>,
    /// The URL fragment of the current invitation link, if there is one.
    pub invitation: Option<String>,
    /// All current and former members.
    pub members: Vec<Member>,
    /// The bills, newest first.
    pub bills: Vec<Heading>,
}

/// A current or former member, or a shop as a bill's payee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Member {
    /// The member's id, as used in edits.
    pub id: String,
    /// The display name, which is empty once the member has left.
    pub name: String,
    /// The device's author id, by which the bank finds the account.
    pub device: String,
    /// Whether the member has left or was removed.
    pub is_gone: bool,
}

/// The summary of a bill, as shown in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Heading {
    /// The bill's id, as used in edits.
    pub id: String,
    /// The idempotency key under which the bank collects the bill at most once.
    pub reference: String,
    /// The bill's date, in Unix seconds. It defaults to the creation time by its creator's clock.
    pub at: u64,
    /// The bill's description.
    pub title: String,
    /// The total, in minor units.
    pub minor: u64,
    /// Whether a member has started to collect the bill through the bank.
    pub is_asked: bool,
}

/// The full details of a bill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Bill {
    /// The bill's summary fields.
    #[serde(flatten)]
    pub heading: Heading,
    /// A free-text note.
    pub note: String,
    /// The bill's payee. A shop has an empty id.
    pub to: Member,
    /// The method by which the bill is split.
    pub split: Split,
    /// The share of each current or former member, in joining order.
    pub parts: Vec<Part>,
    /// The line items.
    pub items: Vec<Item>,
    /// The fields with unresolved concurrent edits.
    pub disputes: Vec<Dispute>,
}

/// One member's share of a bill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Part {
    /// The member's id.
    pub member: String,
    /// The member's number of shares, or 0 if excluded from the bill.
    pub weight: u64,
    /// The amount owed, in minor units.
    pub minor: u64,
}

/// A line item of a bill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Item {
    /// The item's id, as used in edits.
    pub id: String,
    /// The item's description.
    pub name: String,
    /// The price, in minor units.
    pub minor: u64,
    /// Ids of the members who share the item. If it is empty, all participants do.
    pub had: Vec<String>,
}

/// A bill field to which members concurrently wrote different values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Dispute {
    /// The field's key within the bill, such as `sum`, `w/MEMBER` or `i/ITEM/price`.
    pub what: String,
    /// The conflicting values. The first applies until a member resolves the conflict.
    pub texts: Vec<Text>,
}

/// One of the conflicting values in a [`Dispute`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Text {
    /// The id of the member who wrote the value.
    pub by: String,
    /// The value, as stored in the document.
    pub text: String,
}

impl From<people::Member> for Member {
    fn from(people::Member { id, person, is_gone, .. }: people::Member) -> Self {
        Self { id: hex(&id), name: person.name, device: person.device, is_gone }
    }
}

impl Group {
    /// Returns the group's members and a summary of each bill.
    pub fn view(&self) -> View {
        let (document, waiting) = (&self.document, self.local.waiting.as_ref());
        let mut bills: Vec<Heading> =
            document.bill_ids().filter_map(|id| heading(document, id)).collect();
        bills.reverse();
        View {
            id: hex(&self.local.id),
            name: waiting.map_or(document.text("name"), |(it, _)| &it.name).to_owned(),
            me: hex(&self.me()),
            is_waiting: waiting.is_some(),
            trouble: self.local.trouble,
            invitation: self.invitation().map(|it| it.fragment()),
            members: document.members().into_iter().map(Member::from).collect(),
            bills,
        }
    }

    /// Returns a bill's details, or `None` if it does not exist.
    pub fn bill(&self, id: &str) -> Option<Bill> {
        self.bill_among(id, &people(&self.document))
    }

    pub(crate) fn bill_among(&self, id: &str, people: &[Person]) -> Option<Bill> {
        let document = &self.document;
        let (heading, items) = (heading(document, id)?, items(document, id, people));
        let text = |what: &str| document.text(&format!("b/{id}/{what}"));
        let weight = |it: &Person| {
            let default_weight = u64::from(!it.member.is_gone && text("asked").is_empty());
            it.value_at(document, &format!("b/{id}/w/"))
                .parse()
                .unwrap_or(default_weight)
                .min(WEIGHT_MAX)
        };
        let weights: Vec<u64> = people.iter().map(weight).collect();
        let takes_part: Vec<u64> = weights.iter().map(|it| u64::from(*it > 0)).collect();
        let split = Split::parse(text("split")).unwrap_or_default();
        let by = match split {
            Split::Shares => weights.clone(),
            Split::Items if items.iter().any(|it| it.minor > 0) => {
                item_totals(&items, people, &takes_part)
            }
            Split::Equal | Split::Items => takes_part,
        };
        let parts = people.iter().zip(weights).zip(divide(heading.minor, &by));
        let parts =
            parts.map(|((it, weight), minor)| Part { member: it.member.id.clone(), weight, minor });
        let (device, name) = text("to").split_once(' ').unwrap_or_default();
        let shop =
            Member { id: String::new(), name: name.into(), device: device.into(), is_gone: false };
        let to = people.iter().find(|it| it.ids.iter().any(|id| id == text("to")));
        let to = to.map_or(shop, |it| it.member.clone());
        let (note, disputes) = (text("note").to_owned(), disputes(document, id));
        Some(Bill { heading, note, to, split, parts: parts.collect(), items, disputes })
    }
}

impl Document {
    /// Returns the ids of all bills, oldest first.
    pub(crate) fn bill_ids(&self) -> impl Iterator<Item = &str> {
        self.scan_prefix("b/").filter_map(|(name, _)| name.strip_suffix("/made"))
    }

    pub(crate) fn has_bill(&self, id: &str) -> bool {
        !self.text(&format!("b/{id}/made")).is_empty()
    }
}

/// A participant in bills. Members who left and rejoined on the same device are one person.
pub(crate) struct Person {
    pub(crate) member: Member,
    /// All the member ids that the person has had, oldest first.
    pub(crate) ids: Vec<String>,
}

impl Person {
    pub(crate) fn has_id(&self, id: &str) -> bool {
        self.ids.iter().any(|it| it == id)
    }

    /// Returns the value at `prefix` plus the person's member id, preferring their newest id.
    pub(crate) fn value_at<'a>(&self, document: &'a Document, prefix: &str) -> &'a str {
        let mut said = self.ids.iter().rev().map(|id| document.text(&format!("{prefix}{id}")));
        said.find(|it| !it.is_empty()).unwrap_or_default()
    }
}

pub(crate) fn position(people: &[Person], id: &str) -> Option<usize> {
    people.iter().position(|it| it.has_id(id))
}

pub(crate) fn people(document: &Document) -> Vec<Person> {
    let mut people: Vec<Person> = Vec::new();
    for member in document.members().into_iter().map(Member::from) {
        match people.iter_mut().find(|it| it.member.device == member.device) {
            Some(person) => {
                person.ids.push(member.id.clone());
                if person.member.is_gone || !member.is_gone {
                    person.member = member;
                }
            }
            None => people.push(Person { ids: vec![member.id.clone()], member }),
        }
    }
    people
}

/// Parses an amount in minor units. An invalid one counts as zero.
fn parse_amount(text: &str) -> u64 {
    text.parse().ok().filter(|it| Amount::new(*it).is_ok()).unwrap_or(0)
}

fn heading(document: &Document, id: &str) -> Option<Heading> {
    let text = |what: &str| document.text(&format!("b/{id}/{what}"));
    let (reference, at) = text("made").split_once(' ')?;
    let of_items =
        || items(document, id, &[]).iter().fold(0, |sum, it| it.minor.saturating_add(sum));
    Some(Heading {
        id: id.to_owned(),
        reference: hex(&people::unhex::<[u8; 16]>(reference)?),
        at: text("date").parse::<u32>().or_else(|_| at.parse()).unwrap_or(0).into(),
        title: text("title").to_owned(),
        minor: Some(parse_amount(text("sum"))).filter(|it| *it > 0).unwrap_or_else(of_items),
        is_asked: document.versions(&format!("b/{id}/asked")).any(|it| it.text != FIXED),
    })
}

fn items(document: &Document, bill: &str, people: &[Person]) -> Vec<Item> {
    let item = |id: &str| {
        let begin = format!("b/{bill}/i/{id}/");
        let text = |what: &str| document.text(&format!("{begin}{what}"));
        let said = format!("{begin}w/");
        let had = people.iter().filter(|it| it.value_at(document, &said) == "1");
        let had = had.map(|it| it.member.id.clone()).collect();
        Item {
            id: id.to_owned(),
            name: text("name").to_owned(),
            minor: parse_amount(text("price")),
            had,
        }
    };
    let begin = format!("b/{bill}/i/");
    document
        .scan_prefix(&begin)
        .filter_map(|(name, _)| name.strip_suffix("/name"))
        .map(item)
        .collect()
}

/// Returns each person's total share of the line items, in minor units.
fn item_totals(items: &[Item], people: &[Person], takes_part: &[u64]) -> Vec<u64> {
    let mut eaten = vec![0_u64; people.len()];
    for item in items {
        let had: Vec<u64> =
            people.iter().map(|it| item.had.contains(&it.member.id).into()).collect();
        let parts = divide(item.minor, if had.contains(&1) { &had } else { takes_part });
        eaten.iter_mut().zip(parts).for_each(|(sum, part)| *sum = sum.saturating_add(part));
    }
    eaten
}

fn disputes(document: &Document, bill: &str) -> Vec<Dispute> {
    let dispute = |(what, written): (&str, &BTreeSet<VersionedText>)| {
        let mut said = BTreeSet::new();
        let texts = written.iter().rev().filter(|it| said.insert(&it.text));
        let texts: Vec<Text> =
            texts.map(|it| Text { by: hex(&it.by), text: it.text.clone() }).collect();
        (texts.len() > 1 && !["asked", "date"].contains(&what) && !what.starts_with("hold/"))
            .then(|| Dispute { what: what.to_owned(), texts })
    };
    document.scan_prefix(&format!("b/{bill}/")).filter_map(dispute).collect()
}
