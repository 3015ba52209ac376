//! The compatibility APIs `switch`, `wallet` and `vendor`: shared fixtures.

mod examples;
mod races;
mod rate_limits;
mod switch;
mod vendor;
mod wallet;

use crate::client::Api;
use crate::command_line::unused;
use crate::events::text;
use crate::external::seeded::site::{Loss, Site};
use hundi_gateway_types::base::clock::Clock;
use serde_json::{Value, json};
use ureq::http::Request;

/// An HTTP client that acts as a legacy system's app. Does not follow redirects.
#[derive(Clone)]
struct Legacy {
    base: String,
    headers: Vec<(&'static str, String)>,
}

#[derive(Debug)]
struct Reply {
    status: u16,
    text: String,
    /// The parsed response body, or null if it is not JSON.
    json: Value,
    location: String,
    retry_after: Option<u64>,
}

impl Legacy {
    fn new(base: &str) -> Self {
        Self { base: base.to_owned(), headers: Vec::new() }
    }

    fn with(&self, name: &'static str, value: &str) -> Self {
        let others = self.headers.iter().filter(|it| it.0 != name).cloned();
        Self { base: self.base.clone(), headers: others.chain([(name, value.into())]).collect() }
    }

    fn bearer(&self, token: &str) -> Self {
        self.with("authorization", &format!("Bearer {token}"))
    }

    fn send(&self, method: &str, path: &str, kind: &str, body: &str) -> Reply {
        let agent = hundi_kit::http::agent();
        let request = Request::builder().method(method).uri(format!("{}{path}", self.base));
        let request =
            self.headers.iter().fold(request, |it, (name, value)| it.header(*name, value));
        let response = match body {
            "" => agent.run(request.body(()).unwrap()),
            _ => agent.run(request.header("content-type", kind).body(body).unwrap()),
        };
        let (head, mut body) = response.unwrap().into_parts();
        let text = body.read_to_string().unwrap();
        let location = head.headers.get("location").map(|it| it.to_str().unwrap().to_owned());
        Reply {
            status: head.status.as_u16(),
            json: serde_json::from_str(&text).unwrap_or_default(),
            location: location.unwrap_or_default(),
            retry_after: head
                .headers
                .get("retry-after")
                .and_then(|it| it.to_str().ok()?.parse().ok()),
            text,
        }
    }

    fn get(&self, path: &str) -> Reply {
        self.send("GET", path, "", "")
    }

    fn post(&self, path: &str, body: &Value) -> Reply {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.send("POST", path, "application/json", &body)
    }

    fn act(&self, path: &str) -> Reply {
        self.post(path, &Value::Null)
    }

    fn form(&self, path: &str, body: &str) -> Reply {
        self.send("POST", path, "application/x-www-form-urlencoded", body)
    }

    /// Sends the fields as a browser's `FormData` does, after a file that no route expects.
    fn multipart(&self, path: &str, boundary: &str, fields: &[(&str, &str)]) -> Reply {
        let part = |(name, value): &(&str, &str)| {
            format!(
                "--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n"
            )
        };
        let file = part(&("logo\"; filename=\"logo.png", "PNG"));
        let body =
            format!("{file}{}--{boundary}--\r\n", String::from_iter(fields.iter().map(part)));
        self.send("POST", path, &format!("multipart/form-data; boundary={boundary}"), &body)
    }
}

impl Reply {
    /// Checks the status, and returns the JSON.
    #[track_caller]
    fn is(self, status: u16) -> Value {
        assert_eq!(self.status, status, "{}", self.text);
        self.json
    }

    #[track_caller]
    fn says(&self, status: u16, part: &str) {
        assert!(self.status == status && self.text.contains(part), "{self:?} lacks {part:?}");
    }
}

/// Starts a non-sandbox bank with simulated providers and an adjustable clock.
fn start(system: &str, settings: &str) -> (Site, Legacy) {
    let (mut site, address) = (Site::new(Clock::movable(), "", true), unused());
    site.edit("bank/gateway.toml", |file| {
        format!("compat = ['{system}={address}']\n{settings}\n{file}")
    });
    site.recover(Loss::Nothing);
    (site, Legacy::new(&format!("http://{address}")))
}

const ALL_SCOPES: &[&str] = &["read", "take_payments", "refund", "pay_out", "manage"];

fn api_key(staff: &Api, scopes: &[&str]) -> String {
    text(&staff.ok("/v1/keys", &json!({ "name": "Old system", "rights": scopes }))["secret"]).into()
}

/// Lists the method and path of each route in the OpenAPI document, with `1` for every parameter.
fn described_routes(client: &Legacy) -> Vec<(String, String)> {
    let description = client.get("/openapi.json").is(200);
    let mut all = Vec::new();
    for (path, methods) in description["paths"].as_object().unwrap() {
        let parts = path.split('/').map(|it| if it.starts_with('{') { "1" } else { it });
        let path = Vec::from_iter(parts).join("/");
        all.extend(methods.as_object().unwrap().keys().map(|it| (it.to_uppercase(), path.clone())));
    }
    all
}

/// Returns the documented routes that do not require authentication.
fn open_routes(client: &Legacy) -> Vec<String> {
    let all = described_routes(client).into_iter();
    all.filter(|(method, path)| client.send(method, path, "", "").status != 401)
        .map(|it| it.1)
        .collect()
}
