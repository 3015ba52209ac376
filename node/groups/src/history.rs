//! The change log. Each event is signed with its author's group key and holds the values that it
//! replaced, so it can be undone.

use crate::document::Document;
use crate::edit::EditEffects;
use crate::group::{Group, Refusal};
use crate::legacy;
use crate::people::{Member, hex};
use crate::settlement::{Settlement, State};
use data_encoding::BASE64URL_NOPAD;
use hundi_ledger::id::Hash;
use hundi_ledger::{codec, sign};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;

/// Maximum number of events in the log. Beyond it, the oldest quarter is erased.
const EVENTS_MAX: usize = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    Join,
    Leave,
    Rename,
    Clear,
    Add,
    Edit,
    Collect,
    Delete,
    Restore,
    Undo,
    Cash,
    Cancel,
    Confirm,
    Pay,
    Fail,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Event {
    pub(crate) kind: Kind,
    /// The ID of a bill, member or settlement.
    pub(crate) subject: String,
    by: String,
    at: u32,
    title: String,
    /// Old and new values, by key within the bill.
    pub(crate) changes: BTreeMap<String, [String; 2]>,
    /// The claimed author of an unsigned edit made by an older wallet. `by` is then only the member
    /// who logged it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unsigned_by: Option<String>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Entry {
    id: String,
    #[serde(flatten)]
    event: Event,
    can_undo: bool,
}

impl Event {
    /// Parses a stored event without checking its signature.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        serde_json::from_str(text.split_once(' ')?.1).ok()
    }

    /// Records the differences between two versions of a bill in the event.
    pub(crate) fn with_diff(mut self, before: &Fields, after: &Fields) -> Self {
        self.title = after.get("title").or(before.get("title")).cloned().unwrap_or_default();
        for key in before.keys().chain(after.keys()) {
            let values = [before, after].map(|it| it.get(key).cloned().unwrap_or_default());
            if values[0] != values[1] && (self.kind != Kind::Add || key == "sum") {
                self.changes.insert(key.clone(), values);
            }
        }
        self
    }
}

/// A bill's values, by key within the bill.
pub(crate) type Fields = BTreeMap<String, String>;

impl Document {
    pub(crate) fn fields(&self, bill: &str) -> Fields {
        self.scan_prefix(&format!("b/{bill}/"))
            .filter_map(|(key, versions)| Some((key.to_owned(), versions.last()?.text.clone())))
            .collect()
    }
}

impl Group {
    pub(crate) fn event(&self, kind: Kind, subject: &str) -> Event {
        Event {
            kind,
            subject: subject.to_owned(),
            by: hex(&self.me()),
            at: self.now,
            title: String::new(),
            changes: BTreeMap::new(),
            unsigned_by: None,
        }
    }

    fn digest(&self, id: &str, json: &str) -> Hash {
        Hash(blake3::derive_key(
            "hundi 2026 group event",
            &codec::encode(&(self.local.id, id, json)),
        ))
    }

    /// Signs an event, and returns its document key and value.
    pub(crate) fn sign(&self, id: &str, event: &Event) -> (String, String) {
        let json = json!(event).to_string();
        let signature = codec::encode(&self.keys.signing.sign(&self.digest(id, &json)));
        (format!("h/{id}"), format!("{} {json}", BASE64URL_NOPAD.encode(&signature)))
    }

    fn verified(&self, id: &str, members: &[Member]) -> Option<Event> {
        let text = self.document.text(&format!("h/{id}"));
        let ((signature, json), event) = (text.split_once(' ')?, Event::parse(text)?);
        let signature =
            borsh::from_slice(&BASE64URL_NOPAD.decode(signature.as_bytes()).ok()?).ok()?;
        let author =
            members.iter().find(|it| hex(&it.id) == event.by && it.sender.id() == it.id)?;
        sign::verify(&author.sender.key, &self.digest(id, json), &signature).ok()?;
        Some(event)
    }

    /// Applies an edit without adding an event to the change log.
    pub(crate) fn write(&mut self, (mut written, mut erased): EditEffects) -> Result<(), Refusal> {
        let events = self.document.scan_prefix("h/").count();
        // Deleted bills stay in the log, so a full group gains room only if the log shrinks.
        if events > EVENTS_MAX || !erased.is_empty() && self.document.is_full() {
            let oldest = self.document.scan_prefix("h/").take(events.div_ceil(4));
            erased.extend(oldest.map(|(id, _)| format!("h/{id}")));
        }
        if !self.document.signs_edits(&hex(&self.me())) {
            written.push(legacy::version_row(&self.me()));
        }
        self.document.write(self.me(), written, &erased)
    }

    /// Applies an edit, and adds a signed event to the change log.
    pub(crate) fn commit(
        &mut self,
        kind: Kind,
        subject: &str,
        (mut written, erased): EditEffects,
    ) -> Result<(), Refusal> {
        let (prefix, before) = (format!("b/{subject}/"), self.document.fields(subject));
        let mut after = before.clone();
        for start in erased.iter().filter_map(|it| it.strip_prefix(&prefix)) {
            after.retain(|key, _| !key.starts_with(start));
        }
        for (key, text) in &written {
            after.extend(key.strip_prefix(&prefix).map(|key| (key.to_owned(), text.clone())));
        }
        let mut event = self.event(kind, subject).with_diff(&before, &after);
        if let (Kind::Rename, [(key, name)]) = (kind, &written[..]) {
            event.changes.insert(key.clone(), [self.document.text(key).to_owned(), name.clone()]);
        }
        written.push(self.sign(&self.fresh_id(), &event));
        self.write((written, erased))
    }

    pub(crate) fn commit_settlement(
        &mut self,
        kind: Kind,
        record: &Settlement,
    ) -> Result<(), Refusal> {
        if !record.is_valid() {
            return Err(Refusal::Large);
        }
        self.commit(kind, &record.id, (vec![record.row()], Vec::new()))
    }

    /// Lists the events whose signatures are valid, newest first.
    pub(crate) fn history(&self) -> Vec<Entry> {
        let members = self.document.members();
        let entry = |(id, _): (&str, _)| {
            let event = self.verified(id, &members)?;
            Some(Entry { id: id.to_owned(), can_undo: self.inverse(&event).is_some(), event })
        };
        let mut entries: Vec<_> = self.document.scan_prefix("h/").filter_map(entry).collect();
        entries.reverse();
        entries
    }

    pub(crate) fn undo(&mut self, id: &str) -> Result<(), Refusal> {
        let event = self.verified(id, &self.document.members()).ok_or(Refusal::Missing)?;
        let (kind, effects) = self.inverse(&event).ok_or(Refusal::Missing)?;
        self.check_room(&effects)?;
        self.commit(kind, &event.subject, effects)
    }

    /// Returns the edit that reverts an event, unless it would overwrite a later change.
    fn inverse(&self, Event { kind, subject, changes, .. }: &Event) -> Option<(Kind, EditEffects)> {
        let document = &self.document;
        let key = |field: &str| format!("b/{subject}/{field}");
        let is_editable = || {
            document.has_bill(subject)
                && !document.collection(subject).is_some_and(|it| it.is_running())
        };
        let is_current =
            |(field, [_, new]): (&String, &[String; 2])| document.text(&key(field)) == new;
        let revert = || {
            let rows = changes.iter().filter(|it| is_current(*it));
            let (erased, written): (Vec<_>, Vec<_>) = rows
                .map(|(field, [old, _])| (key(field), old.clone()))
                .partition(|it| it.1.is_empty());
            (written, erased.into_iter().map(|it| it.0).collect())
        };
        let toggle = |from, to| {
            let record =
                document.settlement(subject).filter(|it| it.is_cash && it.state == from)?;
            Some((vec![record.revised(to).row()], Vec::new()))
        };
        match kind {
            Kind::Add | Kind::Restore if is_editable() => {
                Some((Kind::Delete, (Vec::new(), vec![key("")])))
            }
            Kind::Delete if !document.has_bill(subject) => Some((Kind::Restore, revert())),
            Kind::Edit | Kind::Undo if !changes.is_empty() && is_editable() => {
                changes.iter().all(is_current).then(|| (Kind::Undo, revert()))
            }
            Kind::Rename => {
                let [old, _] =
                    changes.get("name").filter(|[_, new]| document.text("name") == new)?;
                Some((Kind::Rename, (vec![("name".to_owned(), old.clone())], Vec::new())))
            }
            Kind::Cash => Some((Kind::Cancel, toggle(State::Paid, State::Void)?)),
            Kind::Cancel => Some((Kind::Cash, toggle(State::Void, State::Paid)?)),
            _ => None,
        }
    }
}
