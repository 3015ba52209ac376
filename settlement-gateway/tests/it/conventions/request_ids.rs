//! Every kind of error, on every API listener of the real binary, has a documented code and a request
//! ID by which it is found in the log.

use crate::client::Api;
use crate::command_line::{connect, init, spawn_with, unused};
use crate::counter::customer;
use crate::events::text;
use hundi_kit::files::{configure, write_stub_wallet};
use hundi_transports::conformance::PATIENCE;
use serde_json::Value;
use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::TcpStream;

const REFERENCE: &str = include_str!("../../../../docs/reference/errors.md");
const JSON: &str = "content-type: application/json\r\n";

/// Sends a request, and returns the response's status, request ID and body.
fn send(api: &Api, line: &str, headers: &str, body: &str) -> (u16, String, Value) {
    let mut stream = TcpStream::connect(api.base().trim_start_matches("http://")).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let token = api.token();
    let head =
        format!("host: x\r\nconnection: close\r\nauthorization: Bearer {token}\r\n{headers}");
    let length = match headers.contains("chunked") {
        true => String::new(),
        false => format!("content-length: {}\r\n", body.len()),
    };
    let request = format!("{line} HTTP/1.1\r\n{head}{length}\r\n{body}");
    stream.write_all(request.as_bytes()).unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    let id = head.lines().find_map(|it| it.strip_prefix("x-request-id: ")).unwrap();
    (head[9..12].parse().unwrap(), id.to_owned(), serde_json::from_str(body).unwrap_or_default())
}

#[test]
fn every_error_has_a_documented_code_and_a_logged_request_id() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, page) = (parent.path().join("bank"), parent.path().join("page"));
    init(&dir);
    let (public, legacy, page) = (unused(), unused(), write_stub_wallet(&page).unwrap());
    configure(&dir, &format!("{page}public = {public:?}\ncompat = ['vendor={legacy}']")).unwrap();
    let flags = ["--log-format", "json", "--log-levels", "hundi_gateway::http::request_id=info"];
    let process = spawn_with(&dir, &flags, &[]);
    let bank = connect(&dir);
    let [public, legacy] =
        [public, legacy].map(|it| Api::new(format!("http://{it}"), String::new()));
    let (shop, _) = customer(&bank, &public, "Shop", "98765 43210", 0);

    let mut errors = Vec::new();
    let no_webhook = format!("GET /v1/webhooks/{}", "0".repeat(32));
    // A request with an idempotency key runs in a task of its own.
    let keyed = format!("{JSON}idempotency-key: k\r\n");
    for (api, bytes_max) in [(&bank, 65_536), (&shop, 16_384)] {
        for (expected, (status, id, problem)) in [
            (401, send(&api.with_token("wrong"), "GET /v1/keys", "", "")),
            (404, send(api, "GET /v1/nothing", "", "")),
            (405, send(api, "POST /v1/events", JSON, "{}")),
            (413, send(api, "POST /v1/logins", JSON, &" ".repeat(bytes_max + 1))),
            (415, send(api, "POST /v1/logins", "", "{}")),
            (400, send(api, "POST /v1/logins", "transfer-encoding: chunked\r\n", "z\r\n")),
            (400, send(api, "GET /v1/events/socket", "", "")),
            (404, send(api, &no_webhook, "", "")),
            (422, send(api, "POST /v1/keys", &keyed, "{}")),
        ] {
            assert_eq!(status, expected, "{problem}");
            errors.push((id, problem));
        }
    }
    // Only the customer API has rate limits.
    let mut lookups = (0..1_000).map(|_| send(&shop, "GET /v1/payees/nobody", "", ""));
    errors.push(lookups.find(|it| it.0 == 429).map(|(_, id, problem)| (id, problem)).unwrap());
    let (_, id, problem) = send(&shop, "GET /v1/nothing", "x-request-id: mine-1\r\n", "");
    assert_eq!(id, "mine-1");
    errors.push((id, problem));
    let (_, legacy_id, body) = send(&legacy, "GET /nothing", "", "");
    assert!(body.get("request_id").is_none(), "{body}");
    let (status, success_id, _) = send(&shop, "GET /v1/me", "", "");
    assert_eq!((status, success_id.len()), (200, 32));

    assert_eq!(process.terminate().unwrap(), Some(0));
    let log = std::fs::read_to_string(dir.join("log")).unwrap();
    assert!(log.contains(&legacy_id) && !log.contains(&success_id), "{log}");
    for (id, problem) in &errors {
        let code = text(&problem["code"]);
        assert_eq!(text(&problem["request_id"]), id.as_str());
        assert_eq!(problem["type"], "about:blank", "{problem}");
        assert!(REFERENCE.contains(&format!("|`{code}`|")), "{code} is undocumented");
        assert!(log.lines().any(|it| it.contains(id.as_str()) && it.contains(code)), "{problem}");
    }
    assert_eq!(errors.iter().map(|it| &it.0).collect::<BTreeSet<_>>().len(), errors.len());
}
