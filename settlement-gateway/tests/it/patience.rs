//! A slow audit: the command waits, prints a notice and does not open the running gateway's
//! journal.

use crate::command_line::{command, new_bank};
use hundi_gateway_types::dto::books::Audit;
use hundi_node::home::Home;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Stdio};

/// A mock gateway that responds only when the test tells it to.
struct Silent(TcpListener);

impl Silent {
    /// Accepts the next request, asserts that it is for `path` and returns its connection without
    /// responding.
    fn asked(&self, path: &str) -> TcpStream {
        let (stream, _) = self.0.accept().unwrap();
        let mut lines = BufReader::new(&stream).lines().map(Result::unwrap);
        assert_eq!(lines.next().unwrap(), format!("GET {path} HTTP/1.1"));
        assert!(lines.any(|line| line.is_empty()), "the end of its head");
        stream
    }
}

fn answer(mut stream: TcpStream, json: &str) {
    let head = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length";
    write!(stream, "{head}: {}\r\n\r\n{json}", json.len()).unwrap();
}

#[test]
fn audit_command_waits_for_slow_gateway_without_opening_journal() {
    let (_parent, dir) = new_bank();
    let gateway = Silent(TcpListener::bind("127.0.0.1:0").unwrap());
    Home::open(&dir).unwrap().announce_api(gateway.0.local_addr().unwrap()).unwrap();
    let audit = || -> Child {
        let mut command = command(&dir, &["audit"]);
        let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        answer(gateway.asked("/health"), "{}");
        child
    };

    let mut child = audit();
    let asked = gateway.asked("/v1/audit");
    let mut says = String::new();
    BufReader::new(child.stderr.as_mut().unwrap()).read_line(&mut says).unwrap();
    assert!(says.contains("the audit is running"), "{says}");
    let found = Audit { ok: true, events: 7, ..Audit::default() };
    answer(asked, &serde_json::to_string(&found).unwrap());
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(0));
    assert!(String::from_utf8(output.stdout).unwrap().starts_with("events       7\n"));

    // The gateway disconnects in the middle of the audit.
    let mut child = audit();
    drop(gateway.asked("/v1/audit"));
    says.clear();
    child.stderr.as_mut().unwrap().read_to_string(&mut says).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(3), "{says}");
    assert!(says.contains("does not answer"), "{says}");
}
