//! Debts of former members, who can neither read nor write the group's document.
//!
//! Members send each former member a statement of that person's debts, and both sides exchange the
//! settlements that involve them. These messages use a second group ID on the same relays (boards),
//! which older wallets never query.

use crate::balances::{Balances, StatementLine, Summary};
use crate::group::{Group, Refusal, SyncOutcome};
use crate::history::Event;
use crate::people::{hex, member_key, unhex};
use crate::sealing::{self, RecipientKey};
use crate::settlement::{Settlement, State, deduplicate};
use crate::view::{Person, people, position};
use hundi_engine::board::{Answer, GroupId, Label, PARCEL_BYTES_MAX, Parcel, Question};
use hundi_ledger::codec;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;

/// Maximum number of bills listed in a statement. Its balance still covers all bills.
const LINES_MAX: usize = 50;
/// Maximum size of a key-value pair that a former member can add to the group's document, in bytes.
const ROW_BYTES_MAX: usize = 1_024;
/// Maximum number of key-value pairs accepted from a former member in one message.
const ROWS_MAX: usize = 100;

/// The version number of the last encrypted update read from each sender.
pub(crate) type Cursor = BTreeMap<String, u64>;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Statement {
    /// A counter that increases with every edit of the group.
    version: u32,
    /// Opening balances which, with the former member's settlements, yield their simplified debts.
    pub(crate) opening: BTreeMap<String, i64>,
    pub(crate) lines: Vec<StatementLine>,
}

#[derive(Serialize, Deserialize)]
struct Message {
    /// The debt statement, or `None` in a message from a former member.
    statement: Option<Statement>,
    settlements: Vec<Settlement>,
    /// Key-value pairs of the group's document: the settlements' change log events, reminders and
    /// counterparties.
    rows: BTreeMap<String, String>,
}

impl Group {
    pub(crate) fn statement(&self) -> Option<Statement> {
        serde_json::from_str(self.document.text(&format!("statement/{}", hex(&self.me())))).ok()
    }

    /// Returns the key-value pair that preserves a departing member's name, if a bill or payment
    /// refers to them.
    pub(crate) fn retain_name(&self, id: &str, name: &str) -> Option<(String, String)> {
        let person = people(&self.document).into_iter().find(|it| it.has_id(id))?;
        self.summary().involves(&person).then(|| (format!("m/{id}/was"), name.to_owned()))
    }

    fn channel(&self) -> GroupId {
        let hash = blake3::derive_key("hundi 2026 former members of a group", &self.local.id);
        std::array::from_fn(|at| hash[at])
    }

    fn version(&self) -> u32 {
        self.document.seen().into_values().fold(0, u32::saturating_add)
    }

    fn is_former(&self) -> bool {
        self.statement().is_some() || !self.document.present().contains(&hex(&self.me()))
    }

    /// Builds a sync request like [`Group::ask`], for the channel between members and former
    /// members.
    pub(crate) fn former_sync_request(
        &self,
        brings: Option<&[u8; 32]>,
        cursor: &Cursor,
    ) -> Question {
        let seen = [(self.me(), self.version())].into();
        let has = Label { group: self.channel(), sender: self.keys.sender, seen, roster: 0 };
        let parcel = brings.map(|entropy| {
            let mut room = PARCEL_BYTES_MAX - 4;
            let seal = |(message, readers): (Message, Vec<RecipientKey>)| {
                let sealed =
                    sealing::seal(json!(message).to_string().as_bytes(), &readers, entropy)?;
                room = room.checked_sub(sealed.len() + 4)?;
                Some(sealed)
            };
            let sealed: Vec<_> = self.messages().into_iter().filter_map(seal).collect();
            Parcel::new(has.clone(), codec::encode(&sealed), &self.keys.signing)
        });
        let skips = cursor.iter().filter_map(|(id, number)| Some((unhex(id)?, *number))).collect();
        Question { has, skips, parcel }
    }

    fn messages(&self) -> Vec<(Message, Vec<RecipientKey>)> {
        let (people, members) = (people(&self.document), self.document.members());
        if self.is_former() {
            let present = members.iter().filter(|it| !it.is_gone);
            let readers = present.filter_map(|it| self.keys.shared_with(&it.sender)).collect();
            let me = people.iter().find(|it| it.has_id(&hex(&self.me())));
            return me.map(|me| (self.message(me), readers)).into_iter().collect();
        }
        let summary = self.summary();
        let address = |former: &Person| {
            let own = members.iter().filter(|it| former.has_id(&hex(&it.id)));
            let readers = own.filter_map(|it| self.keys.shared_with(&it.sender)).collect();
            (self.message_with_statement(former, &people, &summary), readers)
        };
        people.iter().rev().filter(|it| it.member.is_gone).map(address).collect()
    }

    fn rows(&self, prefix: &str) -> Vec<(String, String)> {
        self.document
            .scan_prefix(prefix)
            .filter_map(|(key, versions)| {
                Some((format!("{prefix}{key}"), versions.last()?.text.clone()))
            })
            .collect()
    }

    fn message(&self, former: &Person) -> Message {
        let mut settlements = self.document.settlements();
        settlements.retain(|it| it.involves(former));
        let events = self.rows("h/").into_iter().filter(|(_, text)| {
            Event::parse(text)
                .is_some_and(|event| settlements.iter().any(|it| it.id == event.subject))
        });
        let reminders = self.rows("r/").into_iter().filter(|it| it.0.contains(&former.member.id));
        let code = self.rows(&member_key(&self.me(), "code"));
        let rows = events.chain(reminders).chain(code).collect();
        Message { statement: None, settlements, rows }
    }

    fn message_with_statement(
        &self,
        former: &Person,
        people: &[Person],
        summary: &Summary,
    ) -> Message {
        let (mut message, mut balances) = (self.message(former), Balances::zero(people));
        let payments = deduplicate(message.settlements.clone(), people);
        let made = payments.iter().filter(|it| it.counts).map(|it| &it.record);
        let open =
            summary.transfers.iter().filter(|it| former.has_id(&it.from) || former.has_id(&it.to));
        let all = made
            .map(|it| (&it.from, &it.to, it.minor))
            .chain(open.map(|it| (&it.from, &it.to, it.minor)));
        for (from, to, minor) in all {
            let reversed = [position(people, to), position(people, from)];
            balances.pay(reversed, minor);
            for id in reversed.into_iter().flatten().flat_map(|it| &people[it].ids) {
                message.rows.extend(self.rows(&format!("m/{id}/")));
            }
        }
        let opening = people.iter().map(|it| it.member.id.clone()).zip(balances.0);
        let lines = summary.bills.iter().filter_map(|it| {
            let net = *it.net.get(&former.member.id)?;
            Some(StatementLine { title: it.heading.title.clone(), at: it.heading.at, net })
        });
        let statement = Statement {
            version: self.version(),
            opening: opening.filter(|it| it.1 != 0).collect(),
            lines: lines.take(LINES_MAX).collect(),
        };
        Message { statement: Some(statement), ..message }
    }

    /// Processes a relay's response like [`Group::hear`], for the channel between members and
    /// former members.
    pub(crate) fn handle_former_response(
        &mut self,
        answer: &Answer,
        cursor: &mut Cursor,
    ) -> Result<SyncOutcome, Refusal> {
        let is_ours = |it: &&Parcel| it.label.group == self.channel() && it.is_sound();
        let Some(parcel) = answer.parcel.as_ref().filter(is_ours) else {
            return Ok(SyncOutcome { is_more: false, brings: answer.wants });
        };
        cursor.insert(hex(&parcel.label.sender.id()), parcel.label.number());
        let mut written = self.accepted_rows(parcel).unwrap_or_default();
        written.retain(|(key, text)| self.document.text(key) != text);
        if !written.is_empty() {
            self.write((written, Vec::new()))?;
        }
        Ok(SyncOutcome { is_more: true, brings: false })
    }

    fn accepted_rows(&self, parcel: &Parcel) -> Option<Vec<(String, String)>> {
        let document = &self.document;
        let sender = document.members().into_iter().find(|it| it.sender == parcel.label.sender)?;
        let readers = [self.keys.shared_with(&sender.sender)?];
        let sealed: Vec<Vec<u8>> = borsh::from_slice(&parcel.sealed).ok()?;
        let plain = sealed.iter().find_map(|it| sealing::open(it, &readers).ok())?;
        let mut message: Message = serde_json::from_slice(&plain).ok()?;
        message.settlements.retain(|it| {
            it.is_valid()
                && document.settlement(&it.id).map(|it| it.precedence()) < Some(it.precedence())
        });
        match (message.statement.take(), sender.is_gone) {
            (Some(statement), false) => {
                if self.statement().is_some_and(|it| it.version >= statement.version) {
                    return None;
                }
                message.rows.extend(message.settlements.iter().map(Settlement::row));
                message
                    .rows
                    .insert(format!("statement/{}", hex(&self.me())), json!(statement).to_string());
                Some(message.rows.into_iter().collect())
            }
            (None, true) if !self.is_former() && !document.is_full() => {
                self.rows_of_former(&hex(&sender.id), message)
            }
            _ => None,
        }
    }

    /// Returns the key-value pairs to accept from a former member, who may record their own
    /// payments, remind debtors and update their payment code, but not reinstate a cancelled
    /// record.
    fn rows_of_former(&self, id: &str, mut message: Message) -> Option<Vec<(String, String)>> {
        let (document, people) = (&self.document, people(&self.document));
        let former = &people[position(&people, id)?];
        message.settlements.retain(|new| {
            let is_allowed = document.settlement(&new.id).map_or(new.by == id, |old| {
                old.is_live()
                    && (&old.from, &old.to, old.is_cash) == (&new.from, &new.to, new.is_cash)
            });
            is_allowed && new.involves(former) && new.state != State::Cleared
        });
        message.rows.retain(|key, text| match key.split('/').collect::<Vec<_>>()[..] {
            ["h", _] => {
                let is_accepted =
                    |event: Event| message.settlements.iter().any(|it| it.id == event.subject);
                document.text(key).is_empty() && Event::parse(text).is_some_and(is_accepted)
            }
            ["r", debtor, creditor] => {
                creditor == id
                    && position(&people, debtor).is_some()
                    && document.text(key) < text.as_str()
            }
            ["m", member, "code"] => member == id,
            _ => false,
        });
        let rows = message.settlements.iter().map(Settlement::row).chain(message.rows);
        Some(
            rows.filter(|(key, text)| key.len() + text.len() <= ROW_BYTES_MAX)
                .take(ROWS_MAX)
                .collect(),
        )
    }
}
