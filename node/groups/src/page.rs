//! Call protocol between the wallet page and this module: length-prefixed JSON followed by binary
//! data.

use crate::action::Action;
use crate::edit::Edit;
use crate::former::Cursor;
use crate::group::{Group, Invitation, Person, Refusal};
use crate::participants::Participation;
use crate::people::{hex, unhex};
use hundi_engine::board::MESSAGE_BYTES_MAX;
use hundi_ledger::codec;
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
struct Call {
    /// 32 fresh random bytes, in hexadecimal.
    entropy: String,
    #[serde(default)]
    now_ms: u64,
    what: CallKind,
}

/// The requested operation. One that changes the group returns the bytes to persist.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum CallKind {
    /// Loads the stored group in the binary data, for use by later calls.
    Open,
    Begin {
        name: String,
        me: Person,
    },
    /// Returns the id and name of the group that an invitation is for.
    Read(String),
    Join {
        text: String,
        me: Person,
    },
    Edit(Edit),
    /// Applies an edit that concerns balances. Returns no bytes if nothing changed.
    Act(Action),
    Participate(Participation),
    Summary,
    History,
    /// Returns the group's view and, optionally, one bill's details.
    View {
        bill: Option<String>,
    },
    /// Returns a sync request to send to a relay.
    Ask {
        brings: bool,
    },
    /// Processes the relay's response in the binary data.
    Hear,
    /// Returns a sync request like `Ask`, on the channel for former members.
    AskFormer {
        brings: bool,
        cursor: Cursor,
    },
    /// Processes the relay's response like `Hear`, on the channel for former members. Returns no
    /// bytes if nothing changed.
    HearFormer {
        cursor: Cursor,
    },
}

/// The call handler for the wallet page. It holds the currently open group.
#[derive(Debug, Default)]
pub struct Page(Option<Group>);

impl Page {
    /// Executes one request. The response starts with its length, and its JSON has either an
    /// `answer` or a `refused` field.
    pub fn call(&mut self, request: &[u8]) -> Vec<u8> {
        let (reply, bytes) = match self.dispatch(request) {
            Ok((answer, bytes)) => (json!({ "answer": answer }), bytes),
            Err(refused) => (json!({ "refused": refused }), Vec::new()),
        };
        let json = reply.to_string().into_bytes();
        let length = |bytes: usize| u32::try_from(bytes).unwrap_or(u32::MAX).to_le_bytes();
        [&length(4 + json.len() + bytes.len())[..], &length(json.len()), &json, &bytes].concat()
    }

    fn dispatch(&mut self, request: &[u8]) -> Result<(Value, Vec<u8>), Refusal> {
        let read = || {
            let (length, rest) = request.split_first_chunk()?;
            let (json, bytes) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
            let Call { entropy, now_ms, what } = serde_json::from_slice(json).ok()?;
            Some((what, now_ms, unhex::<[u8; 32]>(&entropy)?, bytes))
        };
        let (what, now_ms, entropy, bytes) = read().ok_or(Refusal::Unreadable)?;
        let stored = |group: &Group| (json!(hex(&group.local.id)), group.save());
        let board_answer =
            || codec::decode(bytes, MESSAGE_BYTES_MAX).map_err(|_| Refusal::Unreadable);
        let stamp = self.0.as_ref().map(|it| it.document.stamp());
        let changed = |group: &Group| {
            if Some(group.document.stamp()) == stamp { Vec::new() } else { group.save() }
        };
        if let Some(group) = &mut self.0 {
            group.now = u32::try_from(now_ms / 1_000).unwrap_or(0);
        }
        Ok(match what {
            CallKind::Open => {
                self.0 = Some(Group::open(bytes)?);
                Default::default()
            }
            CallKind::Begin { name, me } => {
                stored(self.0.insert(Group::begin(&name, me, &entropy)?))
            }
            CallKind::Read(text) => {
                let Invitation { group, name, .. } = Invitation::find(&text)?;
                (json!({ "id": hex(&group), "name": name }), Vec::new())
            }
            CallKind::Join { text, me } => {
                stored(self.0.insert(Group::join(Invitation::find(&text)?, me, &entropy)?))
            }
            CallKind::Edit(edit) => {
                self.group()?.edit(edit, &entropy)?;
                stored(self.group()?)
            }
            CallKind::Act(action) => {
                self.group()?.act(action)?;
                (Value::Null, changed(self.group()?))
            }
            CallKind::Participate(change) => {
                self.group()?.participate(change, &entropy)?;
                stored(self.group()?)
            }
            CallKind::Summary => (json!(self.group()?.summary()), Vec::new()),
            CallKind::History => (json!(self.group()?.history()), Vec::new()),
            CallKind::View { bill } => {
                let group = self.group()?;
                let bill = bill.and_then(|id| group.bill(&id));
                (json!({ "group": group.view(), "bill": bill }), Vec::new())
            }
            CallKind::Ask { brings } => {
                (Value::Null, codec::encode(&self.group()?.ask(brings.then_some(&entropy))))
            }
            CallKind::AskFormer { brings, cursor } => {
                let question =
                    self.group()?.former_sync_request(brings.then_some(&entropy), &cursor);
                (Value::Null, codec::encode(&question))
            }
            CallKind::HearFormer { mut cursor } => {
                let outcome =
                    self.group()?.handle_former_response(&board_answer()?, &mut cursor)?;
                let answer = json!({ "is_more": outcome.is_more, "brings": outcome.brings, "cursor": cursor });
                (answer, changed(self.group()?))
            }
            CallKind::Hear => {
                let group = self.group()?;
                let outcome = group.hear(&board_answer()?);
                (json!(outcome), if outcome.is_more { group.save() } else { Vec::new() })
            }
        })
    }

    fn group(&mut self) -> Result<&mut Group, Refusal> {
        self.0.as_mut().ok_or(Refusal::Unreadable)
    }
}
