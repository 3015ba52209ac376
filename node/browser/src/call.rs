//! Call protocol between the web worker and the WebAssembly device: JSON followed by binary data.
//!
//! The worker must uphold three rules. It writes and flushes [`Reply::write`] before acting on the
//! rest of a reply. If that fails, it sends nothing, stops, and reopens the device from its log. It
//! never makes concurrent calls.

use crate::log::LogError;
use hundi_api::Problem;
use hundi_api::phone_wallet::Bank;
use hundi_service::Refusal;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Name of the WebSocket connection to the bank.
pub const BANK: &str = "bank";

/// A call from the web worker: an event, with the current time and fresh entropy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Call {
    /// The phone's clock, in Unix milliseconds.
    pub now_ms: u64,
    /// 32 fresh random bytes, hex-encoded.
    pub entropy: String,
    /// The event to handle.
    pub what: CallKind,
}

/// An event that the web worker passes to the device.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CallKind {
    /// Opens the device. The call's binary data is its two log files, concatenated.
    Open {
        /// Length of the first file, in bytes.
        first: usize,
    },
    /// A wallet API request from the page, as it would send to a daemon.
    Ask {
        /// The request path.
        path: String,
        /// The JSON body of a `POST`; `None` for a `GET`.
        #[serde(default)]
        body: Option<Value>,
    },
    /// Starts enrolment with the bank that serves this page. The reply is the body to post to
    /// `/v1/join`.
    Join {
        /// The bank's response to `GET /v1/bank`.
        bank: Bank,
        /// The page's origin, as reported by the browser.
        origin: String,
        /// The invitation's secret; `None` reuses the previous one.
        invitation: Option<String>,
    },
    /// Reports that the bank has accepted the `/v1/join` request.
    Joined {
        /// Whether bank staff have checked the enrolment verification digits.
        confirmed: bool,
    },
    /// Signs a query to the bank. The reply is the body to post.
    Question {
        /// The query's optional argument, such as another device's author ID.
        about: Option<String>,
    },
    /// Reports the bank's current time, for clock correction.
    Clock {
        /// The bank's time, in Unix milliseconds.
        bank_ms: u64,
    },
    /// A WebSocket connection has opened. Its name is [`BANK`], or that of a village hub (a local
    /// relay).
    Connected(String),
    /// A frame has arrived on the named connection. It is the call's binary data.
    Frame(String),
    /// The named connection has closed.
    Disconnected(String),
    /// Carries data between the bank and the offline village hub on the named connection. The
    /// binary data holds any bank responses to deliver; the part of the hub's parcel at the cursor
    /// follows in a later [`Reply::parcel`].
    Carry(String, u32),
    /// The timer set by the last [`Reply::wake_ms`] has fired.
    Tick,
}

/// The actions that the web worker must perform after a call, in field order.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Reply {
    /// Log write to flush before anything else.
    pub write: Option<Write>,
    /// Frames to send, as connection name and length. Their bytes follow the log write in the
    /// binary data.
    pub frames: Vec<(String, usize)>,
    /// Names of the connections to close afterwards.
    pub close: Vec<String>,
    /// Number of payments in a bundle (parcel) that this call finished receiving from a village
    /// hub, for delivery to the bank. The bundle is the rest of the binary data.
    pub parcel: Option<u32>,
    /// The cursor of that parcel's next part, if it has one.
    #[serde(default)]
    pub next_part: Option<u32>,
    /// The response for the page, on success.
    pub answer: Option<Value>,
    /// The error for the page, on failure.
    pub refused: Option<Problem>,
    /// Set if the page's request needs the bank or a pause before it has a response.
    #[serde(default)]
    pub wait: Option<Wait>,
    /// When to send the next tick, in Unix milliseconds by the phone's clock.
    pub wake_ms: Option<u64>,
    #[serde(skip)]
    bytes: Vec<u8>,
}

/// A suspended request below `/v1/wallet`. The worker resumes it by asking `/v1/flow`, with
/// the `id` and the bank's `answer`, or its error as `refused`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wait {
    /// Identifies the request.
    pub id: u64,
    /// The online route to send to the bank. `None` for a pause.
    pub path: Option<String>,
    /// The route's body.
    pub body: Value,
    /// The length of the pause, or a shorter timeout for the bank, in milliseconds.
    pub ms: Option<u64>,
}

/// A write to one of the two log files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Write {
    /// Index of the file: 0 or 1.
    pub file: usize,
    /// Byte offset to write at. The file is truncated to the end of the write.
    pub at: usize,
    /// Number of bytes to write, taken from the start of the reply's binary data.
    pub bytes: usize,
    /// Whether to empty the other file once this write is durable.
    pub empties_other: bool,
}

impl Call {
    /// Decodes a call, and returns it with the binary data that follows.
    ///
    /// # Errors
    /// Fails if the input is truncated or is not a valid call.
    pub fn decode(input: &[u8]) -> Result<(Self, &[u8]), String> {
        let (length, rest) = input.split_first_chunk().ok_or("the call has no length prefix")?;
        let length = u32::from_le_bytes(*length) as usize;
        let (json, bytes) = rest.split_at_checked(length).ok_or("the call is truncated")?;
        Ok((serde_json::from_slice(json).map_err(|error| error.to_string())?, bytes))
    }

    /// Encodes the call as length-prefixed JSON, followed by `bytes`.
    pub fn encode(&self, bytes: &[u8]) -> Vec<u8> {
        framed(self, bytes)
    }
}

impl Reply {
    /// Sets the log write, placing its bytes before those of any frames.
    pub(crate) fn set_write(&mut self, write: Write, bytes: Vec<u8>) {
        let frames = std::mem::replace(&mut self.bytes, bytes);
        self.bytes.extend(frames);
        self.write = Some(write);
    }

    pub(crate) fn push_frame(&mut self, line: &str, frame: &[u8]) {
        self.frames.push((line.to_owned(), frame.len()));
        self.bytes.extend(frame);
    }

    /// Attaches a complete bundle (parcel) of a village hub's payments, for delivery to the bank.
    /// No frames are sent in the same call.
    pub(crate) fn set_parcel(&mut self, payments: u32, parcel: &[u8]) {
        self.parcel = Some(payments);
        self.bytes.extend(parcel);
    }

    /// Sets the error response to the page's request.
    pub(crate) fn set_error(&mut self, refusal: Refusal) {
        self.refused = Some(refusal.into());
    }

    /// Creates a 503 reply for a log that cannot be opened.
    pub(crate) fn log_error(error: LogError) -> Self {
        let mut reply = Self::default();
        reply.set_error(Refusal { status: 503, ..Refusal::input(error) });
        reply
    }

    /// Creates a reply for a malformed call from the worker.
    pub(crate) fn protocol_error(error: &str) -> Self {
        let mut reply = Self::default();
        reply.set_error(Refusal::input(error));
        reply
    }

    /// Encodes the reply, prefixed with its total length.
    pub fn encode(&self) -> Vec<u8> {
        let body = framed(self, &self.bytes);
        let length = u32::try_from(body.len()).unwrap_or(u32::MAX);
        [&length.to_le_bytes()[..], &body].concat()
    }

    /// Splits the binary data into the log write and the frames.
    pub fn parts(&self) -> (&[u8], Vec<&[u8]>) {
        let (written, mut rest) = self.bytes.split_at(self.write.map_or(0, |write| write.bytes));
        let frames = self.frames.iter().map(|(_, length)| {
            let (frame, others) = rest.split_at(*length);
            rest = others;
            frame
        });
        (written, frames.collect())
    }
}

fn framed(what: &impl Serialize, bytes: &[u8]) -> Vec<u8> {
    // Serialisation could fail only for a map with non-string keys.
    let json = serde_json::to_vec(what).unwrap_or_default();
    let length = u32::try_from(json.len()).unwrap_or(u32::MAX);
    [&length.to_le_bytes()[..], &json, bytes].concat()
}
