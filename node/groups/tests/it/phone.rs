//! A member's phone, driven through the page's JSON protocol.

use super::{entropy, synced_group};
use data_encoding::HEXLOWER;
use hundi_engine::board::{Board, InMemory, Question};
use hundi_groups::page::Page;
use hundi_ledger::codec;
use serde_json::{Value, json};

pub(crate) struct Phone {
    page: Page,
    pub(crate) id: String,
}

pub(crate) fn list(value: &Value) -> Vec<Value> {
    value.as_array().unwrap().clone()
}

pub(crate) fn phones<const N: usize>(names: [&str; N]) -> ([Phone; N], InMemory) {
    let (groups, board) = synced_group(names);
    (groups.map(|it| Phone::open(&it.save())), board)
}

/// Syncs all phones through the relay until each has every edit.
pub(crate) fn sync(phones: &mut [Phone], board: &mut InMemory) {
    for _ in 0..2 {
        phones.iter_mut().for_each(|it| it.sync_with_board(board));
    }
}

impl Phone {
    pub(crate) fn open(stored: &[u8]) -> Self {
        let mut phone = Self { page: Page::default(), id: String::new() };
        phone.call(json!("open"), stored);
        phone.id = phone.ok(json!({ "view": {} }))["group"]["me"].as_str().unwrap().to_owned();
        phone
    }

    pub(crate) fn call(&mut self, what: Value, bytes: &[u8]) -> (Value, Vec<u8>) {
        let json = json!({ "entropy": HEXLOWER.encode(&entropy()), "now_ms": 7_000, "what": what })
            .to_string();
        let length = u32::try_from(json.len()).unwrap().to_le_bytes();
        let reply = self.page.call(&[&length[..], json.as_bytes(), bytes].concat());
        let (json, bytes) =
            reply[8..].split_at(u32::from_le_bytes(reply[4..8].try_into().unwrap()) as usize);
        (serde_json::from_slice(json).unwrap(), bytes.to_vec())
    }

    pub(crate) fn ok(&mut self, what: Value) -> Value {
        let (reply, _) = self.call(what.clone(), &[]);
        assert!(reply["refused"].is_null(), "{what}: {reply}");
        reply["answer"].clone()
    }

    pub(crate) fn act(&mut self, action: Value) {
        self.ok(json!({ "act": action }));
    }

    pub(crate) fn add(&mut self, minor: u64) -> Value {
        self.ok(json!({ "edit": { "add": { "title": "Dinner", "minor": minor, "at": 0 } } }));
        self.summary()["bills"][0]["id"].clone()
    }

    pub(crate) fn change(&mut self, bill: &Value, change: Value) {
        self.ok(json!({ "edit": { "bill": [bill, change] } }));
    }

    pub(crate) fn summary(&mut self) -> Value {
        self.ok(json!("summary"))
    }

    pub(crate) fn history(&mut self) -> Vec<Value> {
        list(&self.ok(json!("history")))
    }

    pub(crate) fn balances(&mut self) -> Vec<i64> {
        list(&self.summary()["accounts"]).iter().map(|it| it["balance"].as_i64().unwrap()).collect()
    }

    pub(crate) fn sync_with_board(&mut self, board: &mut InMemory) {
        for ask in ["ask", "ask_former"] {
            let mut last = json!({ "brings": false, "cursor": {} });
            let is_done = (0..50).any(|_| {
                let (_, question) = self.call(json!({ ask: last }), &[]);
                let Ok(answer) = board.answer(&Question::decode(&question).unwrap(), 0);
                let hear =
                    if ask == "ask" { json!("hear") } else { json!({ "hear_former": last }) };
                last = self.call(hear, &codec::encode(&answer)).0["answer"].clone();
                last["is_more"] == false && last["brings"] == false
            });
            assert!(is_done, "{ask} does not end");
        }
    }
}
