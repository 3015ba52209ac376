//! A loopback HTTP server that receives a gateway's POST requests, as a mock webhook endpoint or
//! push service.

use hundi_transports::conformance::PATIENCE;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc;

pub(crate) struct Receiver {
    pub(crate) url: String,
    posted: mpsc::Receiver<PendingRequest>,
}

/// A received request that has not been answered yet: its connection and its body.
pub(crate) struct PendingRequest(TcpStream, Vec<u8>);

impl Receiver {
    pub(crate) fn start() -> Self {
        let (listener, (tell, posted)) =
            (TcpListener::bind("127.0.0.1:0").unwrap(), mpsc::channel());
        let url = format!("http://{}/hundi", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            listener.incoming().flatten().filter_map(read).try_for_each(|it| tell.send(it))
        });
        Self { url, posted }
    }

    pub(crate) fn next(&self) -> PendingRequest {
        self.posted.recv_timeout(PATIENCE).unwrap()
    }
}

fn read(stream: TcpStream) -> Option<PendingRequest> {
    let mut reader = BufReader::new(stream);
    let head = reader.by_ref().lines().map_while(Result::ok).take_while(|it| !it.is_empty());
    let length = head
        .filter_map(|it| it.to_lowercase().strip_prefix("content-length: ")?.parse().ok())
        .last()?;
    let mut body = vec![0; length];
    reader.read_exact(&mut body).ok()?;
    Some(PendingRequest(reader.into_inner(), body))
}

impl PendingRequest {
    /// Responds with `201 Created`, ignoring a closed connection, and returns the request body.
    pub(crate) fn acknowledge(mut self) -> Vec<u8> {
        let _heard = self
            .0
            .write_all(b"HTTP/1.1 201 Created\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
        self.1
    }
}
