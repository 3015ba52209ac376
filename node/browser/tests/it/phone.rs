//! Simulated web worker for tests: holds the two log files, a clock and the device's outgoing
//! frames.

use hundi_browser::call::{Call, CallKind, Reply};
use hundi_browser::phone::Phone;
use hundi_people::START;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::sync::atomic::{AtomicU64, Ordering};

/// Start time of the tests, in seconds after the test bank's `START`.
const BEGIN_S: u32 = 100;

/// Counter that gives each simulated wallet page distinct entropy.
static PAGES: AtomicU64 = AtomicU64::new(0);

#[derive(Default)]
pub struct Page {
    phone: Phone,
    pub files: [Vec<u8>; 2],
    /// Snapshots of both log files after every write.
    pub past: Vec<[Vec<u8>; 2]>,
    pub now_ms: u64,
    number: u64,
    calls: u64,
    /// Outgoing frames for the bank.
    pub frames: Vec<Vec<u8>>,
    pub closes: bool,
}

impl Page {
    pub fn open(files: [Vec<u8>; 2]) -> Self {
        let now_ms = u64::from(START + BEGIN_S) * 1000;
        let number = PAGES.fetch_add(1, Ordering::Relaxed);
        let mut page = Self { files, now_ms, number, ..Self::default() };
        let reply = page.try_open();
        assert_eq!(reply.refused, None);
        page
    }

    pub fn try_open(&mut self) -> Reply {
        let first = self.files[0].len();
        let both = self.files.concat();
        self.say(CallKind::Open { first }, &both)
    }

    /// Executes a call and applies its reply, as the web worker would.
    pub fn say(&mut self, what: CallKind, bytes: &[u8]) -> Reply {
        self.calls += 1;
        let entropy = blake3::hash(&[self.number.to_le_bytes(), self.calls.to_le_bytes()].concat());
        let call = Call { now_ms: self.now_ms, entropy: entropy.to_hex().to_string(), what };
        let said = call.encode(bytes);
        let (call, bytes) = Call::decode(&said).unwrap();
        let reply = self.phone.call(call, bytes);
        let (written, frames) = reply.parts();
        if let Some(write) = reply.write {
            let file = &mut self.files[write.file];
            file.truncate(write.at);
            file.extend(written);
            self.past.push(self.files.clone());
            if write.empties_other {
                self.files[1 - write.file].clear();
            }
        }
        self.frames.extend(frames.into_iter().map(<[u8]>::to_vec));
        self.closes |= !reply.close.is_empty();
        reply
    }

    pub fn ask<T: DeserializeOwned>(
        &mut self,
        path: &str,
        body: Option<Value>,
    ) -> Result<T, String> {
        let reply = self.say(CallKind::Ask { path: path.to_owned(), body }, &[]);
        match (reply.answer, reply.refused) {
            (Some(answer), None) => Ok(serde_json::from_value(answer).unwrap()),
            (_, refused) => Err(refused.unwrap().detail),
        }
    }

    pub fn get<T: DeserializeOwned>(&mut self, path: &str) -> T {
        self.ask(path, None).unwrap()
    }

    pub fn post<T: DeserializeOwned>(&mut self, path: &str, body: Value) -> T {
        self.ask(path, Some(body)).unwrap()
    }
}
