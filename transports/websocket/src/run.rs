//! Per-socket link task. After the handshake, the reader and writer run concurrently, so a peer
//! that reads slowly does not block incoming messages.

use crate::{KEEP_ALIVE, OPEN_CLOSE_TIMEOUT, SILENT, SLEEPER_KEEP_ALIVE, SLEEPER_SILENT, Shared};
use futures::stream::{self, BoxStream, SplitSink};
use futures::{Sink, SinkExt, Stream, StreamExt};
use hundi_transports::limits::MESSAGE_BYTES_MAX;
use hundi_transports::link::{CloseReason, HandshakeHash, LinkEvent, LinkId, LinkInfo};
use hundi_transports::socket::{End, Event};
use std::collections::BTreeMap;
use std::future::pending;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::timeout;

/// A frame is answered by a keep-alive if nothing was sent for this long. A sleeping phone's timers
/// stand still, and only the peer's keep-alives wake it.
const ANSWER_AFTER: Duration = KEEP_ALIVE.saturating_sub(Duration::from_secs(5));

pub(crate) enum Role {
    Initiator,
    Responder,
    ResponderToSleeper(Extras),
}

/// See [`crate::Handle::respond_to_sleeper`].
pub(crate) struct Extras {
    pub(crate) signals: BoxStream<'static, ()>,
    pub(crate) topic: fn(&[u8]) -> Option<u16>,
}

pub(crate) async fn carry<S>(shared: &Shared, socket: S, role: Role, on_up: impl FnOnce(LinkId))
where
    S: Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send,
{
    let initiator = matches!(role, Role::Initiator);
    let (keep_alive, silent, extras) = match role {
        Role::ResponderToSleeper(extras) => (SLEEPER_KEEP_ALIVE, SLEEPER_SILENT, extras),
        Role::Initiator | Role::Responder => {
            (KEEP_ALIVE, SILENT, Extras { signals: stream::empty().boxed(), topic: |_| None })
        }
    };
    let (mut sink, mut stream) = socket.split();
    let opening = open(shared, &mut sink, &mut stream, initiator);
    // A failed handshake produces no events.
    let Ok(Some((end, handshake_hash))) = timeout(OPEN_CLOSE_TIMEOUT, opening).await else {
        return;
    };
    let wakeup = Arc::new(Notify::new());
    let (link, messages, closing) = shared.register_link(Arc::clone(&wakeup));
    on_up(link);
    let message_bytes_max = MESSAGE_BYTES_MAX;
    let info = LinkInfo { link, handshake_hash, initiator, message_bytes_max };
    // Sending fails only if the event receiver was dropped.
    if shared.events.send(LinkEvent::Up(info)).await.is_ok() {
        let (end, due) = (Mutex::new(end), || keep_alive_due(keep_alive, &wakeup));
        let reason = tokio::select! {
            biased;
            reason = read(shared, link, &end, &mut stream, silent, &wakeup) => reason,
            reason = write(&end, &mut sink, messages, closing, extras, due) => reason,
        };
        shared.remove_link(link);
        // Ignore a dropped event receiver.
        drop(shared.events.send(LinkEvent::Down { link, reason }).await);
    } else {
        shared.remove_link(link);
    }
    // Do not wait indefinitely for the peer to confirm the close.
    drop(timeout(OPEN_CLOSE_TIMEOUT, sink.close()).await);
}

/// Performs the handshake. Returns `None` if it fails.
async fn open<S>(
    shared: &Shared,
    sink: &mut SplitSink<S, Vec<u8>>,
    stream: &mut (impl Stream<Item = Vec<u8>> + Unpin),
    initiator: bool,
) -> Option<(End, HandshakeHash)>
where
    S: Sink<Vec<u8>> + Unpin,
{
    let mut entropy = [0; 32];
    getrandom::fill(&mut entropy).ok()?;
    let mut end = if initiator {
        let (end, first) = End::initiate(&shared.tag, entropy);
        sink.send(first).await.ok()?;
        end
    } else {
        End::respond(&shared.tag, entropy)
    };
    loop {
        let taken = end.take(&stream.next().await?);
        if let Some(reply) = taken.reply {
            sink.send(reply).await.ok()?;
        }
        match taken.event {
            None => {}
            Some(Event::Up(hash)) => return Some((end, hash)),
            Some(_) => return None,
        }
    }
}

fn lock(end: &Mutex<End>) -> MutexGuard<'_, End> {
    end.lock().unwrap_or_else(PoisonError::into_inner)
}

async fn read(
    shared: &Shared,
    link: LinkId,
    end: &Mutex<End>,
    stream: &mut (impl Stream<Item = Vec<u8>> + Unpin),
    silent: Duration,
    wakeup: &Notify,
) -> CloseReason {
    loop {
        let frame = match timeout(silent, stream.next()).await {
            Ok(Some(frame)) => frame,
            Ok(None) => return CloseReason::Cut,
            Err(_) => return CloseReason::Silent,
        };
        wakeup.notify_one();
        let taken = lock(end).take(&frame);
        match taken.event {
            Some(Event::Message(bytes)) => {
                if shared.events.send(LinkEvent::Message { link, bytes }).await.is_err() {
                    return CloseReason::Stopped;
                }
            }
            Some(Event::Down(reason)) => return reason,
            Some(Event::Up(_)) | None => {}
        }
    }
}

async fn write<S, F: Future<Output = ()>>(
    end: &Mutex<End>,
    sink: &mut SplitSink<S, Vec<u8>>,
    mut messages: mpsc::Receiver<Vec<u8>>,
    mut closing: watch::Receiver<bool>,
    Extras { signals, topic }: Extras,
    keep_alive_due: impl Fn() -> F,
) -> CloseReason
where
    S: Sink<Vec<u8>> + Unpin,
{
    let mut close_requested = closing.clone();
    // Limit the time that a closing link spends flushing its queue.
    let flush_timeout = async move {
        let is_closing = close_requested.wait_for(|told| *told).await.is_ok();
        if is_closing {
            tokio::time::sleep(OPEN_CLOSE_TIMEOUT).await;
        }
    };
    let (mut signals, mut deferred) = (signals.fuse(), BTreeMap::new());
    let writing = async {
        // Signals do not postpone it, because the peer's link never sees them.
        let mut due = pin!(keep_alive_due());
        loop {
            let message = tokio::select! {
                biased;
                message = messages.recv() => message,
                () = async { drop(closing.wait_for(|told| *told).await) } => {
                    messages.close();
                    match messages.try_recv() {
                        Ok(message) => Some(message),
                        Err(_) => {
                            let goodbye = lock(end).goodbye();
                            return send_frame(sink, goodbye).await.unwrap_or(CloseReason::ClosedHere);
                        }
                    }
                }
                Some(()) = signals.next() => {
                    send_frame(sink, Some(Vec::new())).await;
                    continue;
                }
                () = &mut due => {
                    due.set(keep_alive_due());
                    feed_deferred(end, sink, &mut deferred).await;
                    let frame = lock(end).keep_alive();
                    match send_frame(sink, frame).await {
                        Some(reason) => return reason,
                        None => continue,
                    }
                }
            };
            let Some(message) = message else { return CloseReason::Stopped };
            if let Some(topic) = topic(&message) {
                deferred.insert(topic, message);
                // An earlier message may have counted on this one to flush it.
                drop(sink.flush().await);
                continue;
            }
            due.set(keep_alive_due());
            feed_deferred(end, sink, &mut deferred).await;
            let frame = lock(end).message(&message);
            let Some(frame) = frame else { return CloseReason::Exhausted };
            // Messages that are queued together share a system call.
            let failed = if messages.is_empty() {
                sink.send(frame).await.is_err()
            } else {
                sink.feed(frame).await.is_err()
            };
            if failed {
                // Let the reader deliver the remaining messages and report the close reason.
                return pending().await;
            }
        }
    };
    tokio::select! {
        reason = writing => reason,
        () = flush_timeout => CloseReason::ClosedHere,
    }
}

/// Queues the deferred messages ahead of a frame, whose sending meets any failure again.
async fn feed_deferred<S>(
    end: &Mutex<End>,
    sink: &mut SplitSink<S, Vec<u8>>,
    deferred: &mut BTreeMap<u16, Vec<u8>>,
) where
    S: Sink<Vec<u8>> + Unpin,
{
    while let Some((_, message)) = deferred.pop_first() {
        let Some(frame) = lock(end).message(&message) else { return };
        drop(sink.feed(frame).await);
    }
}

/// Waits until a link that has just sent something must send a keep-alive.
async fn keep_alive_due(keep_alive: Duration, wakeup: &Notify) {
    // Unlike the timer's clock, the system's counts sleep.
    let sent_at = SystemTime::now();
    let is_overdue = async {
        while !sent_at.elapsed().is_ok_and(|idle| idle >= ANSWER_AFTER) {
            wakeup.notified().await;
        }
    };
    drop(timeout(keep_alive, is_overdue).await);
}

/// Sends a frame. Returns `Exhausted` if `frame` is `None`, and never completes if the socket
/// fails.
async fn send_frame<S>(
    sink: &mut SplitSink<S, Vec<u8>>,
    frame: Option<Vec<u8>>,
) -> Option<CloseReason>
where
    S: Sink<Vec<u8>> + Unpin,
{
    let Some(frame) = frame else { return Some(CloseReason::Exhausted) };
    if sink.send(frame).await.is_err() {
        // Let the reader deliver the remaining messages and report the close reason.
        return pending().await;
    }
    None
}
