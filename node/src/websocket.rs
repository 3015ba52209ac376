//! Accepts WebSockets with bounded buffers, and completes their closing handshake. Every WebSocket route goes through here.

use axum::extract::ws::{WebSocket, WebSocketUpgrade};
use axum::response::Response;
use futures::SinkExt;
use futures::future::BoxFuture;
use std::time::Duration;
use tokio::time::timeout;

/// Maximum read buffer size, in bytes. Kept small, because each client has its own and most send
/// little.
const READ_BYTES_MAX: usize = 2048;
/// Unflushed messages share one system call up to this size.
const BATCH_BYTES_MAX: usize = 8192;
/// Extra write buffer space beyond one message, in bytes, for frame headers and pongs.
const CONTROL_BYTES: usize = 4096;
/// Timeout for sending the Close frame.
pub const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Message size limits of a WebSocket route.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Maximum size of a message from the client, in bytes.
    pub incoming_bytes_max: usize,
    /// Maximum size of a message to the client, in bytes.
    pub outgoing_bytes_max: usize,
}

/// Upgrades the connection, runs `serve` on it, and closes it.
///
/// The write buffer holds little more than one message. A client that pings without reading fills it; from then on only its latest ping is answered,
/// and a message that does not fit fails.
pub fn accept(
    upgrade: WebSocketUpgrade,
    limits: Limits,
    serve: impl for<'a> FnOnce(&'a mut WebSocket) -> BoxFuture<'a, ()> + Send + 'static,
) -> Response {
    let batch_bytes = (limits.outgoing_bytes_max / 8).min(BATCH_BYTES_MAX);
    upgrade
        .max_message_size(limits.incoming_bytes_max)
        .max_frame_size(limits.incoming_bytes_max)
        .read_buffer_size(limits.incoming_bytes_max.min(READ_BYTES_MAX))
        .write_buffer_size(batch_bytes)
        .max_write_buffer_size(batch_bytes + limits.outgoing_bytes_max + CONTROL_BYTES)
        .on_upgrade(|mut socket| async move {
            serve(&mut socket).await;
            // This also sends the reply to a client's Close.
            drop(timeout(CLOSE_TIMEOUT, socket.close()).await);
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::Router;
    use axum::routing::get;
    use futures::StreamExt;
    use std::future::pending;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    const UPGRADE: &[u8] =
        b"GET / HTTP/1.1\r\nHost: test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
        Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
    /// Header of a 125-byte ping frame, with an all-zero mask.
    const PING_OF_125: [u8; 6] = [0x89, 0xfd, 0, 0, 0, 0];
    const CLOSE: [u8; 6] = [0x88, 0x80, 0, 0, 0, 0];

    /// Sends `frames` and a Close frame without reading, then returns everything that the server
    /// sent after the handshake.
    async fn replies(frames: &[u8]) -> Vec<u8> {
        let route = async |upgrade| {
            let limits = Limits { incoming_bytes_max: 256, outgoing_bytes_max: 256 };
            accept(upgrade, limits, |socket| {
                Box::pin(async move {
                    while matches!(socket.next().await, Some(Ok(it)) if !matches!(it, axum::extract::ws::Message::Close(_)))
                    {
                    }
                })
            })
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        tokio::spawn(crate::serve::serve(
            listener,
            Router::new().route("/", get(route)),
            pending(),
        ));
        client.write_all(UPGRADE).await.unwrap();
        let mut replies = Vec::new();
        while !replies.ends_with(b"\r\n\r\n") {
            replies.push(client.read_u8().await.unwrap());
        }
        replies.clear();
        client.write_all(&[frames, &CLOSE].concat()).await.unwrap();
        client.read_to_end(&mut replies).await.unwrap();
        replies
    }

    #[tokio::test]
    async fn close_frame_is_acknowledged() {
        assert_eq!(replies(&[]).await, [0x88, 0]);
    }

    #[tokio::test]
    #[ignore = "long: fills the socket buffers"]
    async fn pong_replies_are_bounded_when_client_never_reads() {
        // Far more than the kernel's socket buffers hold in both directions.
        let pings = [&PING_OF_125[..], &[b'p'; 125]].concat().repeat(300_000);
        let pongs = replies(&pings).await.len();
        assert!((127..pings.len() / 2).contains(&pongs), "{pongs} bytes of pongs");
    }
}
