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

/// A group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct View {
    /// What boards know it by.
    pub id: String,
    /// What it is called.
    pub name: String,
    /// This phone's member.
    pub me: String,
    /// Whether it was invited, and has not found the group yet.
    pub is_waiting: bool,
    /// What keeps it from reading the others' news.
    pub trouble: Option<Trouble>,
    /// What stands behind the `#` of a link that invites.
    pub invitation: Option<String>,
    /// Everybody who is in it, or was.
    pub members: Vec<Member>,
    /// The newest first.
    pub bills: Vec<Heading>,
}

/// One of its people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Member {
    /// What edits name it by.
    pub id: String,
    /// Empty once it has left.
    pub name: String,
    /// What the bank knows it by.
    pub device: String,
    /// Whether it has left.
    pub is_gone: bool,
}

/// A bill in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Heading {
    /// What edits name it by.
    pub id: String,
    /// Under this the bank collects it, once.
    pub reference: String,
    /// Its date; by default when it was added, by that phone's clock.
    pub at: u64,
    /// What for.
    pub title: String,
    /// How much.
    pub minor: u64,
    /// Whether somebody was about to ask the bank for it.
    pub is_asked: bool,
}

/// All of a bill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Bill {
    /// What a list has of it.
    #[serde(flatten)]
    pub heading: Heading,
    /// More words.
    pub note: String,
    /// Who gets the money. A shop has no id.
    pub to: Member,
    /// How it is split.
    pub split: Split,
    /// For everybody who is in the group or was, in the order in which they came.
    pub parts: Vec<Part>,
    /// What was bought.
    pub items: Vec<Item>,
    /// Where people have written different things at once.
    pub disputes: Vec<Dispute>,
}

/// What one member pays.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Part {
    /// Who.
    pub member: String,
    /// Its shares; 0 if it takes no part.
    pub weight: u64,
    /// How much.
    pub minor: u64,
}

/// Something that was bought.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Item {
    /// What edits name it by.
    pub id: String,
    /// What it is.
    pub name: String,
    /// Its price.
    pub minor: u64,
    /// Who had some. With nobody, all who take part had.
    pub had: Vec<String>,
}

/// Texts that stand under one name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Dispute {
    /// The name within the bill: `sum`, `w/MEMBER`, `i/ITEM/price`.
    pub what: String,
    /// The first one counts until somebody chooses.
    pub texts: Vec<Text>,
}

/// One of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Text {
    /// The member who wrote it.
    pub by: String,
    /// As the document has it.
    pub text: String,
}

impl From<people::Member> for Member {
    fn from(people::Member { id, person, is_gone, .. }: people::Member) -> Self {
        Self { id: hex(&id), name: person.name, device: person.device, is_gone }
    }
}

impl Group {
    /// The group, with a line for each bill.
    pub fn view(&self) -> View {
        let (document, waiting) = (&self.document, self.kept.waiting.as_ref());
        let mut bills: Vec<Heading> =
            document.bill_ids().filter_map(|id| heading(document, id)).collect();
        bills.reverse();
        View {
            id: hex(&self.kept.id),
            name: waiting.map_or(document.text("name"), |(it, _)| &it.name).to_owned(),
            me: hex(&self.me()),
            is_waiting: waiting.is_some(),
            trouble: self.kept.trouble,
            invitation: self.invitation().map(|it| it.fragment()),
            members: document.members().into_iter().map(Member::from).collect(),
            bills,
        }
    }

    /// One bill, unless it was removed.
    pub fn bill(&self, id: &str) -> Option<Bill> {
        self.bill_among(id, &people(&self.document))
    }

    pub(crate) fn bill_among(&self, id: &str, people: &[Person]) -> Option<Bill> {
        let document = &self.document;
        let (heading, items) = (heading(document, id)?, items(document, id, people));
        let text = |what: &str| document.text(&format!("b/{id}/{what}"));
        let weight = |it: &Person| {
            let unsaid = u64::from(!it.member.is_gone && text("asked").is_empty());
            it.said(document, &format!("b/{id}/w/")).parse().unwrap_or(unsaid).min(WEIGHT_MAX)
        };
        let weights: Vec<u64> = people.iter().map(weight).collect();
        let takes_part: Vec<u64> = weights.iter().map(|it| u64::from(*it > 0)).collect();
        let split = Split::read(text("split")).unwrap_or_default();
        let by = match split {
            Split::Shares => weights.clone(),
            Split::Items if items.iter().any(|it| it.minor > 0) => {
                eaten(&items, people, &takes_part)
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
    /// Oldest first.
    pub(crate) fn bill_ids(&self) -> impl Iterator<Item = &str> {
        self.under("b/").filter_map(|(name, _)| name.strip_suffix("/made"))
    }

    pub(crate) fn has_bill(&self, id: &str) -> bool {
        !self.text(&format!("b/{id}/made")).is_empty()
    }
}

/// Whoever has left and come back on the same phone is one person in a bill.
pub(crate) struct Person {
    pub(crate) member: Member,
    /// Those that it has had, the latest last.
    pub(crate) ids: Vec<String>,
}

impl Person {
    pub(crate) fn has_id(&self, id: &str) -> bool {
        self.ids.iter().any(|it| it == id)
    }

    /// What stands for it under a name that begins so.
    pub(crate) fn said<'a>(&self, document: &'a Document, begin: &str) -> &'a str {
        let mut said = self.ids.iter().rev().map(|id| document.text(&format!("{begin}{id}")));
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

/// A sum that is none counts as nothing.
fn minor(text: &str) -> u64 {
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
        minor: Some(minor(text("sum"))).filter(|it| *it > 0).unwrap_or_else(of_items),
        is_asked: document.versions(&format!("b/{id}/asked")).any(|it| it.text != FIXED),
    })
}

fn items(document: &Document, bill: &str, people: &[Person]) -> Vec<Item> {
    let item = |id: &str| {
        let begin = format!("b/{bill}/i/{id}/");
        let text = |what: &str| document.text(&format!("{begin}{what}"));
        let said = format!("{begin}w/");
        let had = people.iter().filter(|it| it.said(document, &said) == "1");
        let had = had.map(|it| it.member.id.clone()).collect();
        Item { id: id.to_owned(), name: text("name").to_owned(), minor: minor(text("price")), had }
    };
    let begin = format!("b/{bill}/i/");
    document.under(&begin).filter_map(|(name, _)| name.strip_suffix("/name")).map(item).collect()
}

/// What each member had, in money.
fn eaten(items: &[Item], people: &[Person], takes_part: &[u64]) -> Vec<u64> {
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
    document.under(&format!("b/{bill}/")).filter_map(dispute).collect()
}
