//! Per-stream task, which performs the opening handshake and then runs the link until it closes.
//!
//! The peer with the lower id accepts the first stream and rejects the rest as duplicates, so both
//! keep the same stream even if they dial simultaneously. This task does the IO and asks the
//! transport's event loop whether to accept the link.

use std::net::SocketAddr;
use std::time::Duration;

use futures::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadHalf, WriteHalf};
use hundi_transports::frame::{self, Decoder};
use hundi_transports::limits::{MESSAGE_BYTES_MAX, SIGNAL_BYTES_MAX};
use hundi_transports::link::{CloseReason, HandshakeHash, LinkId, LinkInfo};
use hundi_transports::rate::Bucket;
use hundi_transports::signal::{self, Farewell, Signal};
use libp2p::PeerId;
use libp2p::swarm::ConnectionId;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout};

use crate::counters::{Counters, Limit};
use crate::event::Event;
use crate::limits::{GOODBYE_TIMEOUT, KEEP_ALIVE_INTERVAL, Limits, OPENING_TIMEOUT, SILENCE_MAX};
use crate::opening::{self, Admission, Binding, OPENING_BYTES_MAX, OpeningMessage};

/// Read buffer size, in bytes: below the Yamux window, but enough for several small frames.
const READ_BYTES: usize = 16 * 1024;

/// A message from a stream task to the transport's event loop.
#[derive(Debug)]
pub(crate) enum Report {
    /// Asks whether the stream may become a link.
    RequestAdmission {
        connection: ConnectionId,
        listening: Vec<SocketAddr>,
        reply: oneshot::Sender<AdmissionDecision>,
    },
    /// The `LinkUp` event has been sent to the application.
    Up { connection: ConnectionId },
    /// The stream has ended. This is its last report.
    Ended { connection: ConnectionId, outcome: Outcome },
}

/// The event loop's reply to [`Report::RequestAdmission`].
#[derive(Debug)]
pub(crate) enum AdmissionDecision {
    Admit(AdmittedLink),
    Refuse(Admission),
}

/// The id and channels that a task needs to run an admitted link.
#[derive(Debug)]
pub(crate) struct AdmittedLink {
    pub(crate) link: LinkId,
    pub(crate) window: mpsc::Receiver<Vec<u8>>,
    /// The close reason, set once when the transport's event loop wants the link closed.
    pub(crate) close_request: watch::Receiver<Option<CloseReason>>,
}

/// The way in which a stream ended, which determines when to redial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The stream became a link, which then closed for this reason.
    WasLink(CloseReason),
    /// One of the peers refused the link.
    Refused(Admission),
    /// The opening handshake failed or timed out.
    Failed,
}

/// Immutable parameters of a stream task.
pub(crate) struct Context {
    pub(crate) connection: ConnectionId,
    pub(crate) me: PeerId,
    pub(crate) peer: PeerId,
    pub(crate) dialled: bool,
    pub(crate) remote: SocketAddr,
    pub(crate) network_tag: String,
    pub(crate) nonce: [u8; 32],
    pub(crate) listening: Vec<SocketAddr>,
    pub(crate) limits: Limits,
    pub(crate) counters: Counters,
    pub(crate) reports: mpsc::Sender<Report>,
    pub(crate) events: mpsc::Sender<Event>,
}

/// A stream that has completed the opening handshake.
struct EstablishedStream {
    admitted: AdmittedLink,
    handshake_hash: HandshakeHash,
    listening: Vec<SocketAddr>,
}

/// Runs the opening handshake and then the link, and reports the outcome to the transport's event
/// loop.
pub(crate) async fn run<S>(stream: S, context: Context)
where
    S: AsyncRead + AsyncWrite + Send + Unpin,
{
    let (read, mut write) = stream.split();
    let mut reader = Reader::new(read);
    let opening = timeout(OPENING_TIMEOUT, open(&mut reader, &mut write, &context)).await;
    let outcome = match opening.unwrap_or(Err(Outcome::Failed)) {
        Ok(opened) => Outcome::WasLink(run_link(reader, write, opened, &context).await),
        Err(outcome) => {
            if outcome != Outcome::Failed {
                // Give the peer time to read the refusal before the connection closes.
                let _ = timeout(GOODBYE_TIMEOUT, reader.until_end()).await;
            }
            outcome
        }
    };
    // Sending fails only during shutdown.
    let _ = context.reports.send(Report::Ended { connection: context.connection, outcome }).await;
}

async fn open<S>(
    reader: &mut Reader<S>,
    write: &mut WriteHalf<S>,
    context: &Context,
) -> Result<EstablishedStream, Outcome>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let ours = OpeningMessage { nonce: context.nonce, listening: context.listening.clone() };
    write_frame(write, &opening::encode(&ours)).await?;
    let frame = reader.next().await.map_err(|_| Outcome::Failed)?;
    let theirs = opening::decode(&frame).map_err(|_| Outcome::Failed)?;
    let decides = context.me.to_bytes() < context.peer.to_bytes();
    let admitted = if decides {
        let admitted = admit(write, context, theirs.listening.clone()).await?;
        read_admission(reader, write).await?;
        admitted
    } else {
        read_admission(reader, write).await?;
        admit(write, context, theirs.listening.clone()).await?
    };
    reader.raise_limit();
    let (me, peer) = (context.me.to_bytes(), context.peer.to_bytes());
    let (initiator, responder, initiator_nonce, responder_nonce) = if context.dialled {
        (&me, &peer, ours.nonce, theirs.nonce)
    } else {
        (&peer, &me, theirs.nonce, ours.nonce)
    };
    let network_tag = &context.network_tag;
    let binding = Binding { network_tag, initiator, responder, initiator_nonce, responder_nonce };
    let handshake_hash = binding.handshake_hash();
    Ok(EstablishedStream { admitted, handshake_hash, listening: theirs.listening })
}

/// Asks the transport's event loop whether to accept the link, and sends the decision to the peer.
async fn admit<S: AsyncWrite>(
    write: &mut WriteHalf<S>,
    context: &Context,
    listening: Vec<SocketAddr>,
) -> Result<AdmittedLink, Outcome> {
    let (reply, answer) = oneshot::channel();
    let ask = Report::RequestAdmission { connection: context.connection, listening, reply };
    context.reports.send(ask).await.map_err(|_| Outcome::Failed)?;
    match answer.await.map_err(|_| Outcome::Failed)? {
        AdmissionDecision::Admit(admitted) => {
            write_frame(write, &opening::encode_admission(Admission::Accept)).await?;
            Ok(admitted)
        }
        AdmissionDecision::Refuse(admission) => {
            write_frame(write, &opening::encode_admission(admission)).await?;
            write.close().await.map_err(|_| Outcome::Failed)?;
            Err(Outcome::Refused(admission))
        }
    }
}

/// Waits for the peer's decision to accept or refuse the link.
async fn read_admission<S: AsyncRead + AsyncWrite + Unpin>(
    reader: &mut Reader<S>,
    write: &mut WriteHalf<S>,
) -> Result<(), Outcome> {
    let frame = reader.next().await.map_err(|_| Outcome::Failed)?;
    match opening::decode_admission(&frame).map_err(|_| Outcome::Failed)? {
        Admission::Accept => Ok(()),
        refusal => {
            write.close().await.map_err(|_| Outcome::Failed)?;
            Err(Outcome::Refused(refusal))
        }
    }
}

/// Runs an established link from `LinkUp` to `LinkDown`, and returns the close reason.
async fn run_link<S>(
    mut reader: Reader<S>,
    mut write: WriteHalf<S>,
    opened: EstablishedStream,
    context: &Context,
) -> CloseReason
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let EstablishedStream { mut admitted, handshake_hash, listening } = opened;
    let link = admitted.link;
    let info = LinkInfo {
        link,
        handshake_hash,
        initiator: context.dialled,
        message_bytes_max: MESSAGE_BYTES_MAX,
    };
    let up = Event::LinkUp { info, remote: context.remote, listening };
    if context.events.send(up).await.is_err() {
        return CloseReason::Stopped;
    }
    let _ = context.reports.send(Report::Up { connection: context.connection }).await;
    let mut orders = admitted.close_request.clone();
    let reason = {
        let reading = read_link(&mut reader, link, context);
        let writing = write_link(&mut write, &mut admitted);
        let too_late = async {
            if Farewell::of(close_requested(&mut orders).await).is_some() {
                sleep(GOODBYE_TIMEOUT).await;
            }
        };
        tokio::pin!(reading, writing, too_late);
        tokio::select! {
            biased;
            () = &mut too_late => CloseReason::ClosedHere,
            reason = &mut reading => reason,
            reason = &mut writing => match reason {
                // The goodbye message has been sent. Wait for the peer to close the stream.
                Some(reason) => tokio::select! {
                    _ = &mut reading => reason,
                    () = &mut too_late => reason,
                },
                // Writing failed, but data that the peer sent earlier may still be readable.
                None => timeout(GOODBYE_TIMEOUT, &mut reading).await.unwrap_or(CloseReason::Cut),
            },
        }
    };
    // A close reason from the transport's event loop overrides the observed one.
    let reason = (*admitted.close_request.borrow()).unwrap_or(reason);
    if reason == CloseReason::Misbehaved {
        let goodbye = Signal::Goodbye(Farewell::Misbehaved).encode();
        let _ = timeout(GOODBYE_TIMEOUT, write_frame(&mut write, &goodbye)).await;
    }
    admitted.window.close();
    let _ = context.events.send(Event::LinkDown { link, reason }).await;
    if Farewell::of(reason).is_some() || reason == CloseReason::ClosedThere {
        let _ = timeout(GOODBYE_TIMEOUT, write.close()).await;
    }
    reason
}

/// Reads messages until the link ends, subject to the rate limits and the application's
/// back-pressure.
async fn read_link<S: AsyncRead + AsyncWrite>(
    reader: &mut Reader<S>,
    link: LinkId,
    context: &Context,
) -> CloseReason {
    let started = Instant::now();
    let mut bytes_bucket = Bucket::new(context.limits.bytes_per_link, Duration::ZERO);
    let mut messages_bucket = Bucket::new(context.limits.messages_per_link, Duration::ZERO);
    loop {
        let frame = match timeout(SILENCE_MAX, reader.next()).await {
            Err(_) => return CloseReason::Silent,
            Ok(Err(reason)) => return reason,
            Ok(Ok(frame)) => frame,
        };
        let now = started.elapsed();
        let wait = messages_bucket.take(now, 1).max(bytes_bucket.take(now, frame.len() as u64));
        match signal::decode(&frame) {
            Ok(Signal::Message(bytes)) => {
                if context.events.send(Event::Message { link, bytes }).await.is_err() {
                    return CloseReason::Stopped;
                }
            }
            Ok(Signal::KeepAlive) => {}
            Ok(Signal::Goodbye(farewell)) => return farewell.reason(),
            Err(_) => return CloseReason::Misbehaved,
        }
        if !wait.is_zero() {
            context.counters.count(Limit::InboundRate);
            sleep(wait).await;
        }
    }
}

/// Writes queued messages, keep-alives when idle, and a goodbye when asked to close. Returns `None`
/// if the stream fails.
async fn write_link<S: AsyncWrite>(
    write: &mut WriteHalf<S>,
    admitted: &mut AdmittedLink,
) -> Option<CloseReason> {
    loop {
        tokio::select! {
            biased;
            reason = close_requested(&mut admitted.close_request) => {
                admitted.window.close();
                while let Some(message) = admitted.window.recv().await {
                    write_frame(write, &signal::encode_message(&message)).await.ok()?;
                }
                if let Some(farewell) = Farewell::of(reason) {
                    write_frame(write, &Signal::Goodbye(farewell).encode()).await.ok()?;
                }
                write.close().await.ok()?;
                return Some(reason);
            }
            message = admitted.window.recv() => {
                // The transport's event loop keeps a sender for as long as the link is usable.
                let message = message?;
                write_frame(write, &signal::encode_message(&message)).await.ok()?;
            }
            () = sleep(KEEP_ALIVE_INTERVAL) => {
                write_frame(write, &Signal::KeepAlive.encode()).await.ok()?;
            }
        }
    }
}

/// Waits until the transport's event loop asks to close the link, and returns the reason.
async fn close_requested(orders: &mut watch::Receiver<Option<CloseReason>>) -> CloseReason {
    match orders.wait_for(Option::is_some).await {
        Ok(reason) => reason.unwrap_or(CloseReason::Stopped),
        // The transport's event loop has exited.
        Err(_) => CloseReason::Stopped,
    }
}

async fn write_frame<S: AsyncWrite>(write: &mut WriteHalf<S>, body: &[u8]) -> Result<(), Outcome> {
    let frame = frame::encode(body, SIGNAL_BYTES_MAX).map_err(|_| Outcome::Failed)?;
    write.write_all(&frame).await.map_err(|_| Outcome::Failed)?;
    write.flush().await.map_err(|_| Outcome::Failed)
}

/// Buffered reader that splits a stream into frames.
struct Reader<S> {
    read: ReadHalf<S>,
    decoder: Decoder,
    buffer: Vec<u8>,
    from: usize,
    to: usize,
}

impl<S: AsyncRead + AsyncWrite> Reader<S> {
    /// Creates a reader with the small frame limit of the opening handshake.
    fn new(read: ReadHalf<S>) -> Self {
        let decoder = Decoder::new(OPENING_BYTES_MAX);
        Reader { read, decoder, buffer: vec![0; READ_BYTES], from: 0, to: 0 }
    }

    /// Raises the frame limit to that of an established link. Call only between frames.
    fn raise_limit(&mut self) {
        self.decoder = Decoder::new(SIGNAL_BYTES_MAX);
    }

    /// Reads the next frame, or returns the reason why the link ended.
    async fn next(&mut self) -> Result<Vec<u8>, CloseReason> {
        loop {
            let mut input = &self.buffer[self.from..self.to];
            let decoded = self.decoder.next(&mut input);
            self.from = self.to - input.len();
            match decoded {
                Ok(Some(frame)) => return Ok(frame),
                Ok(None) => {}
                Err(_) => return Err(CloseReason::Misbehaved),
            }
            match self.read.read(&mut self.buffer).await {
                // The stream ended without a goodbye, possibly within a frame.
                Ok(0) | Err(_) => return Err(CloseReason::Cut),
                Ok(length) => (self.from, self.to) = (0, length),
            }
        }
    }

    /// Discards input until the peer closes the stream.
    async fn until_end(&mut self) {
        while matches!(self.read.read(&mut self.buffer).await, Ok(length) if length > 0) {}
    }
}

#[cfg(test)]
mod tests;
