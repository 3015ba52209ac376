//! Call dispatch for the browser device: restores state from the log, handles the worker's calls
//! and returns the writes to persist.

use crate::call::{Call, CallKind, Reply, Write as Piece};
use crate::device_state::{CallContext, DeviceState, Identity, StoreWriter};
use crate::flows::Flows;
use crate::log::{self, Contents, LogError};
use crate::memory_store::Store;
use crate::routes::{Device, json_response};
use borsh::{BorshDeserialize, BorshSerialize};
use data_encoding::HEXLOWER_PERMISSIVE;
use hundi_api::phone_wallet::{Bank, Join, Phone as Shown, SignedQuery};
use hundi_engine::Write;
use hundi_service::app::requested_recall;
use hundi_service::enrolment::{self, Enrolment};
use hundi_service::village_box::BoxName;
use hundi_service::{Refusal, codes, online, vouchers};
use serde_json::Value;

/// The log is compacted once it reaches this size, in bytes, and is three times the size of its
/// initial snapshot.
const LOG_BYTES_MIN: usize = 256 * 1024;
/// Maximum size of the initial record in log file 0, in bytes. A longer file with no readable
/// record is corrupt, not merely unfinished.
const FIRST_RECORD_BYTES_MAX: usize = 64 * 1024;

/// One state change in the log. A record holds a list of these: a full snapshot or new changes.
#[derive(BorshSerialize, BorshDeserialize)]
enum Entry {
    Identity(Identity),
    /// How far the phone's clock is ahead of the bank's, in milliseconds.
    Clock(i64),
    Write(Write),
}

/// A complete browser device. It is empty until [`CallKind::Open`] restores its state.
#[derive(Default)]
pub struct Phone {
    store: Store,
    identity: Option<Identity>,
    member: Option<DeviceState>,
    clock_ahead_ms: i64,
    codes: codes::Reader,
    flows: Flows,
    /// Index of the log file being appended to.
    file: usize,
    generation: u32,
    /// Number of the next record.
    number: u32,
    /// Length of the current file, in bytes.
    end: usize,
    /// Size of the current file's initial snapshot, in bytes.
    snapshot_bytes: usize,
    pending: Vec<Entry>,
}

impl Phone {
    /// Handles one call from the web worker. The meaning of `bytes` depends on the [`CallKind`].
    pub fn call(&mut self, call: Call, bytes: &[u8]) -> Reply {
        let mut entropy = [0; 32];
        let decoded = HEXLOWER_PERMISSIVE.decode(call.entropy.as_bytes());
        let Some(given) = decoded.ok().filter(|given| given.len() == entropy.len()) else {
            return Reply::protocol_error("a call requires 32 bytes of entropy");
        };
        entropy.copy_from_slice(&given);
        let mut at = CallContext { now_ms: self.bank_clock(call.now_ms), entropy };
        let mut reply = Reply::default();
        if let Some(member) = &mut self.member {
            member.confirm_durable(&self.store);
        }
        let answer = match call.what {
            CallKind::Open { first } => match self.open(bytes.split_at(first.min(bytes.len()))) {
                Ok(()) => self.start(&mut at, &mut reply).map(|()| Value::Null),
                Err(error) => return Reply::log_error(error),
            },
            CallKind::Ask { path, body } => self.handle_request(&mut at, &path, body, &mut reply),
            CallKind::Join { bank, origin, invitation } => {
                self.join(&mut at, &bank, origin, invitation).and_then(|join| json_response(&join))
            }
            CallKind::Question { about } => {
                self.signer(at.now_ms / 1000).and_then(|sign| json_response(&sign(about)))
            }
            CallKind::Joined { confirmed } => {
                self.joined(confirmed);
                Ok(Value::Null)
            }
            CallKind::Clock { bank_ms } => {
                self.set_clock(call.now_ms, bank_ms);
                Ok(Value::Null)
            }
            CallKind::Connected(line) => {
                self.with_device(|member, log| member.connect(&mut at, &line, log, &mut reply))
            }
            CallKind::Frame(line) => self.with_device(|member, log| {
                member.handle_frame(&mut at, &line, bytes, log, &mut reply)
            }),
            CallKind::Disconnected(line) => {
                self.with_device(|member, log| member.disconnect(&mut at, &line, log, &mut reply))
            }
            CallKind::Carry(line, cursor) => {
                self.with_device(|member, _| member.carry(&at, (&line, cursor), bytes, &mut reply))
            }
            CallKind::Tick => self.with_device(|member, log| member.tick(&mut at, log, &mut reply)),
        };
        match answer {
            Ok(_) if reply.refused.is_some() || reply.wait.is_some() => {}
            Ok(answer) => reply.answer = Some(answer),
            Err(refusal) => reply.set_error(refusal),
        }
        let wake = self.member.as_ref().and_then(DeviceState::wake_ms);
        let own_clock = |ms: u64| ms.saturating_add_signed(self.clock_ahead_ms);
        reply.wake_ms = wake.map(own_clock);
        self.write(&mut reply);
        reply
    }

    fn bank_clock(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub_signed(self.clock_ahead_ms)
    }

    /// Runs `act` on the device state, if keys exist, and queues its writes for the log.
    fn with_device(
        &mut self,
        act: impl FnOnce(&mut DeviceState, &mut StoreWriter<'_>),
    ) -> Result<Value, Refusal> {
        let mut fresh = Vec::new();
        if let Some(member) = &mut self.member {
            act(member, &mut StoreWriter { store: &mut self.store, fresh: &mut fresh });
        }
        self.pending.extend(fresh.into_iter().map(Entry::Write));
        Ok(Value::Null)
    }

    /// Restores the state from the newer of the two log files.
    fn open(&mut self, files: (&[u8], &[u8])) -> Result<(), LogError> {
        *self = Self::default();
        let held = [log::read(files.0)?, log::read(files.1)?];
        if held == [None, None] && files.0.len().max(files.1.len()) > FIRST_RECORD_BYTES_MAX {
            return Err(LogError::Damaged { at: 0 });
        }
        let newest = held.into_iter().enumerate().filter_map(|(file, held)| Some((file, held?)));
        let Some((file, contents)) = newest.max_by_key(|(_, held)| held.generation) else {
            return Ok(());
        };
        let Contents { generation, records, end } = contents;
        (self.file, self.generation, self.end) = (file, generation, end);
        self.number = u32::try_from(records.len()).unwrap_or(u32::MAX);
        self.snapshot_bytes = records.first().map_or(0, Vec::len);
        for record in records {
            let entries: Vec<Entry> =
                borsh::from_slice(&record).map_err(|_| LogError::Damaged { at: end })?;
            entries.into_iter().for_each(|entry| self.apply(entry));
        }
        Ok(())
    }

    fn apply(&mut self, entry: Entry) {
        match entry {
            Entry::Identity(identity) => self.identity = Some(identity),
            Entry::Clock(ahead) => self.clock_ahead_ms = ahead,
            Entry::Write(write) => self.store.apply(write),
        }
    }

    /// Starts the engine, if the log contains an identity.
    fn start(&mut self, at: &mut CallContext, reply: &mut Reply) -> Result<(), Refusal> {
        let Some(identity) = &self.identity else { return Ok(()) };
        let member = DeviceState::open(identity, &self.store);
        self.member = Some(member.map_err(|error| Refusal::conflict(format!("{error}")))?);
        self.with_device(|member, log| member.tick(at, log, reply)).map(drop)
    }

    fn handle_request(
        &mut self,
        at: &mut CallContext,
        path: &str,
        body: Option<Value>,
        reply: &mut Reply,
    ) -> Result<Value, Refusal> {
        if path == "/v1/phone" {
            return json_response(&self.status());
        }
        if path == "/v1/box" {
            let text = body.as_ref().and_then(|body| body["text"].as_str());
            return json_response(&text.and_then(BoxName::find).map(|name| name.to_string()));
        }
        if path == "/v1/bank/request" {
            let (call, sign) = (body.unwrap_or_default(), self.signer(at.now_ms / 1000)?);
            let route = call["path"].as_str().unwrap_or_default();
            return json_response(&online::request(route, &call["body"], sign)?);
        }
        if path == "/v1/bank/response" {
            let call = body.unwrap_or_default();
            let route = call["path"].as_str().unwrap_or_default();
            let controls = online::controls_for(route, &call["body"]).into_iter();
            return self.with_device(|member, log| {
                controls.for_each(|control| drop(member.control(at, control, log, reply)));
                let grants = &call["body"]["recall_grants"];
                if let Some(recall) = requested_recall(member.engine(), log.store, at.now(), grants)
                {
                    member.command(at, Box::new(recall.into()), None, log, reply);
                }
            });
        }
        let member = self.member.as_mut().ok_or_else(Refusal::not_joined)?;
        if let Some((what, identity)) =
            path.strip_prefix(vouchers::PATH).zip(self.identity.as_ref())
        {
            return vouchers::answer(
                member.engine(),
                &identity.keys(),
                at.now(),
                what,
                body.unwrap_or_default(),
            );
        }
        let mut fresh = Vec::new();
        let log = StoreWriter { store: &mut self.store, fresh: &mut fresh };
        let origin = self.identity.as_ref().map_or("", |it| &it.enrolment.origin);
        let (codes, flows) = (&mut self.codes, &mut self.flows);
        let device = Device { member, log, codes, flows, origin, at, reply };
        let answer = device.dispatch(path, body);
        self.pending.extend(fresh.into_iter().map(Entry::Write));
        answer
    }

    fn status(&self) -> Shown {
        let (identity, member) = (self.identity.as_ref(), self.member.as_ref());
        let joined = identity.zip(member);
        let status = joined.map(|(it, member)| it.enrolment.status(member.engine(), &it.keys()));
        Shown {
            has_keys: identity.is_some(),
            clock_ahead_s: self.clock_ahead_ms / 1000,
            online: member.is_some_and(DeviceState::is_online),
            boxes: member.iter().flat_map(|it| it.boxes()).map(ToString::to_string).collect(),
            replaced: member.iter().flat_map(|it| it.replaced.iter().cloned()).collect(),
            ..status.unwrap_or_default()
        }
    }

    /// Generates keys on first use, and returns the enrolment request to post to the bank.
    fn join(
        &mut self,
        at: &mut CallContext,
        bank: &Bank,
        origin: String,
        invitation: Option<String>,
    ) -> Result<Join, Refusal> {
        let invitation = invitation.as_deref().map(enrolment::parse_invitation).transpose()?;
        let known = self.identity.clone();
        let mut identity = match known {
            Some(known) => known,
            None => Identity {
                bank: bank.bank,
                genesis: enrolment::network_of(bank)?.encode(),
                signing: at.random_bytes(),
                sealing: at.random_bytes(),
                enrolment: Enrolment::new(origin),
            },
        };
        identity.enrolment.invitation = invitation.or(identity.enrolment.invitation);
        let is_new = self.identity.is_none();
        self.identity = Some(identity.clone());
        self.pending.push(Entry::Identity(identity.clone()));
        if is_new {
            self.start(at, &mut Reply::default())?;
        }
        let member = self.member.as_ref().ok_or_else(Refusal::not_joined)?;
        identity.enrolment.join_request(member.network.id(), &identity.keys())
    }

    /// Returns a function that signs a query to the bank.
    fn signer(&self, at: u64) -> Result<impl FnOnce(Option<String>) -> SignedQuery, Refusal> {
        let joined = self.identity.as_ref().zip(self.member.as_ref());
        let (identity, member) = joined.ok_or_else(Refusal::not_joined)?;
        Ok(move |about| {
            identity.enrolment.sign_query(member.network.id(), &identity.keys(), at, about)
        })
    }

    fn joined(&mut self, confirmed: bool) {
        let Some(identity) = &mut self.identity else { return };
        if identity.enrolment.record_joined(confirmed) {
            self.pending.push(Entry::Identity(identity.clone()));
        }
    }

    fn set_clock(&mut self, now_ms: u64, bank_ms: u64) {
        if let Some(ahead) = enrolment::new_clock_offset(self.clock_ahead_ms, now_ms, bank_ms) {
            self.clock_ahead_ms = ahead;
            self.pending.push(Entry::Clock(ahead));
        }
    }

    /// Encodes the whole current state as one log record.
    fn encode_snapshot(&self) -> Vec<u8> {
        let identity = self.identity.clone().map(Entry::Identity);
        let entries = identity.into_iter().chain([Entry::Clock(self.clock_ahead_ms)]);
        encode(entries.chain(self.store.snapshot().into_iter().map(Entry::Write)).collect())
    }

    /// Appends pending changes to the log, or compacts it by writing a snapshot to the other file.
    fn write(&mut self, reply: &mut Reply) {
        let fresh = std::mem::take(&mut self.pending);
        if fresh.is_empty() {
            return;
        }
        let is_first = self.number == 0;
        if !is_first && (self.end < LOG_BYTES_MIN || self.end < 3 * self.snapshot_bytes) {
            let bytes = log::record(self.generation, self.number, &encode(fresh));
            let (file, at) = (self.file, self.end);
            self.number += 1;
            self.end += bytes.len();
            let piece = Piece { file, at, bytes: bytes.len(), empties_other: false };
            return reply.set_write(piece, bytes);
        }
        let all = self.encode_snapshot();
        self.generation += 1;
        self.file = if is_first { 0 } else { 1 - self.file };
        let bytes = log::begin(self.generation, &all);
        (self.number, self.end, self.snapshot_bytes) = (1, bytes.len(), bytes.len());
        let piece = Piece { file: self.file, at: 0, bytes: bytes.len(), empties_other: true };
        reply.set_write(piece, bytes);
    }
}

fn encode(entries: Vec<Entry>) -> Vec<u8> {
    // Writing to a `Vec` cannot fail.
    borsh::to_vec(&entries).unwrap_or_default()
}
