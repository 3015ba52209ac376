//! Socket IO for one connection: an L2CAP channel, or a GATT client's write and notify sockets.
//!
//! Connections to the local GATT server have no sockets of their own, because all centrals share
//! the service. See [`crate::bluez::server`].

use bluer::gatt::{CharacteristicReader, CharacteristicWriter};
use bluer::l2cap::SeqPacket;
use hundi_transports::ble::limits::FRAGMENT_BYTES_MAX;
use hundi_transports::ble::radio::ConnectionId;
use hundi_transports::frame::{self, Decoder};
use hundi_transports::limits::FRAME_PREFIX_BYTES;
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;

use crate::bluez::limits::FLUSH_DELAY;
use crate::bluez::task_event::TaskEvent;
use crate::limits::{LINGER, UNIT_BYTES_MAX, WRITE_BYTES_MAX};

/// The sockets of one connection.
#[derive(Debug)]
pub(crate) enum Bearer {
    Channel(SeqPacket),
    Gatt { writer: CharacteristicWriter, reader: CharacteristicReader },
}

impl Bearer {
    /// Returns the maximum size of a value on this connection, in bytes.
    pub(crate) fn bytes_max(&self) -> usize {
        match self {
            Bearer::Channel(channel) => channel_bytes_max(channel.send_mtu().unwrap_or_default()),
            Bearer::Gatt { writer, .. } => writer.mtu().min(WRITE_BYTES_MAX),
        }
    }

    /// Transfers values in both directions, then reports that the connection has closed. Stops when
    /// the peer disconnects, when `values` is closed and drained, or [`LINGER`] after `closing` is
    /// dropped.
    pub(crate) async fn run(
        self,
        connection: ConnectionId,
        values: mpsc::Receiver<Vec<u8>>,
        closing: oneshot::Receiver<()>,
        notes: mpsc::Sender<TaskEvent>,
    ) {
        let linger_timeout = async {
            // The driver's event loop drops the sender to close the connection.
            let _ = closing.await;
            sleep(LINGER).await;
        };
        tokio::select! {
            () = self.read(connection, &notes) => {}
            () = self.write(connection, values, &notes) => {}
            () = linger_timeout => {}
        }
        drop(self);
        // Sending fails only if the driver's event loop has stopped.
        let _ = notes.send(TaskEvent::Gone { connection }).await;
    }

    async fn write(
        &self,
        connection: ConnectionId,
        mut values: mpsc::Receiver<Vec<u8>>,
        notes: &mpsc::Sender<TaskEvent>,
    ) {
        while let Some(value) = values.recv().await {
            let sent = match self {
                Bearer::Channel(channel) => {
                    let Ok(unit) = frame::encode(&value, FRAGMENT_BYTES_MAX) else { return };
                    channel.send(&unit).await.map(drop)
                }
                Bearer::Gatt { writer, .. } => writer.send(&value).await,
            };
            if let Err(error) = sent {
                tracing::debug!(%error, "connection write failed");
                return;
            }
            if notes.send(TaskEvent::Sent { connection }).await.is_err() {
                return;
            }
        }
        // Give BlueZ time to read the last value from the socket.
        sleep(FLUSH_DELAY).await;
    }

    async fn read(&self, connection: ConnectionId, notes: &mpsc::Sender<TaskEvent>) {
        let mut decoder = Decoder::new(FRAGMENT_BYTES_MAX);
        let mut unit = vec![0; usize::from(UNIT_BYTES_MAX)];
        loop {
            let values = match self {
                Bearer::Channel(channel) => {
                    let length = channel.recv(&mut unit).await.unwrap_or(0);
                    let Some(values) = split(&mut decoder, &unit[..length]) else { return };
                    values
                }
                // An empty read means that the socket has closed.
                Bearer::Gatt { reader, .. } => match reader.recv().await {
                    Ok(value) if !value.is_empty() => vec![value],
                    end => return tracing::debug!(?end, "notification stream ended"),
                },
            };
            for bytes in values {
                if notes.send(TaskEvent::Received { connection, bytes }).await.is_err() {
                    return;
                }
            }
        }
    }
}

/// Returns the maximum fragment size on an L2CAP channel whose peer accepts SDUs of
/// `unit_bytes_max` bytes.
fn channel_bytes_max(unit_bytes_max: usize) -> usize {
    unit_bytes_max.saturating_sub(FRAME_PREFIX_BYTES).min(FRAGMENT_BYTES_MAX)
}

/// Returns the fragments that an L2CAP SDU completes. Returns `None`, which closes the connection,
/// if the SDU is empty (end of stream) or contains an invalid fragment length.
fn split(decoder: &mut Decoder, unit: &[u8]) -> Option<Vec<Vec<u8>>> {
    let mut input = Some(unit).filter(|unit| !unit.is_empty())?;
    let mut fragments = Vec::new();
    while !input.is_empty() {
        match decoder.next(&mut input) {
            Ok(Some(fragment)) if fragment.is_empty() => return None,
            Ok(fragment) => fragments.extend(fragment),
            Err(_) => return None,
        }
    }
    Some(fragments)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn fragment_with_length_prefix_fits_peer_l2cap_size_limit() {
        assert_eq!(channel_bytes_max(672), 670);
        assert_eq!(channel_bytes_max(65_535), FRAGMENT_BYTES_MAX);
        assert_eq!(channel_bytes_max(1), 0, "the radio takes the shortest that there is");
        assert_eq!(channel_bytes_max(usize::from(UNIT_BYTES_MAX)), FRAGMENT_BYTES_MAX);
    }

    #[test]
    fn empty_or_malformed_l2cap_data_is_rejected() {
        let fresh = || Decoder::new(FRAGMENT_BYTES_MAX);
        assert_eq!(split(&mut fresh(), &[]), None);
        assert_eq!(split(&mut fresh(), &[0, 0]), None);
        assert_eq!(split(&mut fresh(), &[1, 8, 0]), None, "2,049 bytes");
        assert_eq!(split(&mut fresh(), &[1, 0]), Some(vec![]));
    }

    proptest! {
        /// The decoded fragments do not depend on how the stack splits the stream into SDUs.
        #[test]
        fn fragments_are_reassembled_however_l2cap_splits_stream(
            fragments in proptest::collection::vec(
                proptest::collection::vec(any::<u8>(), 1..300), 1..8),
            unit_bytes in 1_usize..700,
        ) {
            let stream: Vec<u8> = fragments
                .iter()
                .flat_map(|fragment| frame::encode(fragment, FRAGMENT_BYTES_MAX).unwrap())
                .collect();
            let mut decoder = Decoder::new(FRAGMENT_BYTES_MAX);
            let mut got = Vec::new();
            for unit in stream.chunks(unit_bytes) {
                got.extend(split(&mut decoder, unit).unwrap());
            }
            prop_assert_eq!(got, fragments);
        }
    }
}
