//! A blocking HTTP client for tests, with one instance per gateway.

use crate::counter::PASSWORD;
use crate::events::text;
use crate::gateway::restore_check;
use hundi_node::container;
use hundi_people::Person;
use serde_json::{Value, json};

/// A client for one gateway's API, with a bearer token.
#[derive(Clone)]
pub struct Api {
    agent: ureq::Agent,
    base: String,
    token: String,
}

impl Api {
    pub fn new(base: String, token: String) -> Self {
        Self { agent: hundi_kit::http::agent(), base, token }
    }

    pub fn base(&self) -> &str {
        &self.base
    }

    pub fn token(&self) -> &str {
        &self.token
    }

    pub fn with_token(&self, token: &str) -> Self {
        Self { token: token.to_owned(), ..self.clone() }
    }

    /// Returns a client that uses this client's token at another gateway.
    pub fn at(&self, gateway: &Self) -> Self {
        gateway.with_token(&self.token)
    }

    pub fn get(&self, path: &str) -> (u16, Value) {
        restore_check::record(&self.base, &self.token, path);
        finish(Ok(self.send_get(path))).unwrap()
    }

    /// Like [`Api::get`], but does not check the response's format. A non-JSON body is returned as
    /// null.
    pub fn get_unrecorded(&self, path: &str) -> (u16, Value) {
        let mut response = self.send_get(path);
        (response.status().as_u16(), response.body_mut().read_json().unwrap_or_default())
    }

    fn send_get(&self, path: &str) -> ureq::http::Response<ureq::Body> {
        let send = || {
            let request = self.agent.get(format!("{}{path}", self.base));
            request.header("authorization", format!("Bearer {}", self.token)).call()
        };
        // The server may close a pooled connection after refusing a request whose body it has not read.
        send().or_else(|_| send()).unwrap()
    }

    pub fn post(&self, path: &str, body: &Value) -> (u16, Value) {
        self.try_post(path, body).unwrap()
    }

    /// Returns `None` if the gateway does not answer.
    pub fn try_post(&self, path: &str, body: &Value) -> Option<(u16, Value)> {
        let request = self.agent.post(format!("{}{path}", self.base));
        let request = request.header("authorization", format!("Bearer {}", self.token));
        finish(request.send_json(body))
    }

    /// Sends a POST request with `key` as its idempotency key.
    pub fn move_by(&self, key: &str, path: &str, body: &Value) -> (u16, Value) {
        let request = self.agent.post(format!("{}{path}", self.base));
        let request = request.header("authorization", format!("Bearer {}", self.token));
        finish(request.header("idempotency-key", key).send_json(body)).unwrap()
    }

    /// Downloads a file, and asserts status 200.
    pub fn download(&self, path: &str) -> Vec<u8> {
        let request = self.agent.get(format!("{}{path}", self.base));
        let request = request.header("authorization", format!("Bearer {}", self.token));
        let mut answer = request.call().unwrap();
        assert_eq!(answer.status(), 200, "{path}");
        answer.body_mut().read_to_vec().unwrap()
    }

    /// Uploads a file as the body of a POST request.
    pub fn upload(&self, path: &str, file: &[u8]) -> (u16, Value) {
        let request = self.agent.post(format!("{}{path}", self.base));
        let request = request.header("authorization", format!("Bearer {}", self.token));
        finish(request.send(file)).unwrap()
    }

    /// Sends a POST request, asserts status 200 and returns the JSON body.
    pub fn ok(&self, path: &str, body: &Value) -> Value {
        let (status, answer) = self.post(path, body);
        assert_eq!(status, 200, "{path}: {answer}");
        answer
    }

    /// Sends a GET request, asserts status 200 and returns the JSON body.
    pub fn read(&self, path: &str) -> Value {
        let (status, answer) = self.get(path);
        assert_eq!(status, 200, "{path}: {answer}");
        answer
    }

    /// Sets [`PASSWORD`] with the link in a response, and returns the logged-in client.
    pub fn choose_password(&self, link: &Value) -> Self {
        let secret = text(&link["url"]).split_once("#set=").unwrap().1;
        let login = self.ok("/v1/passwords", &json!({ "secret": secret, "password": PASSWORD }));
        self.with_token(text(&login["token"]))
    }

    /// Opens an account in rupees, and returns its ID.
    pub fn open_account(&self, name: &str) -> String {
        let opened = self.ok("/v1/accounts", &json!({ "name": name, "currency": "INR" }));
        text(&opened["account"]).to_owned()
    }

    pub fn withdraw(&self, account: &str, minor: u64) {
        let body = json!({ "kind": "withdraw", "account": account, "amount_minor": minor });
        self.ok("/v1/operations", &body);
    }

    /// Enrols a device on an account, with a spending grant unless `limit` is 0.
    pub fn grant(&self, account: &str, device: &Person, limit: u64) -> Value {
        self.ok("/v1/grants", &enrolment(account, device, limit))
    }

    /// Builds a request to this listener that is signed with the device's key, at the bank's time.
    pub fn question(&self, device: &Person, about: &str) -> Value {
        let at = self.read("/v1/bank")["now_ms"].as_u64().unwrap() / 1_000;
        let (author, signature) =
            (device.author.to_string(), device.inquire(&self.base, about, at));
        let mut question =
            json!({ "author": author, "at": at, "signature": signature.to_string() });
        if about != "login" {
            question["about"] = json!(about);
        }
        question
    }

    /// Logs in with the device's key.
    pub fn log_in(&self, device: &Person) -> Self {
        self.with_token(text(
            &self.ok("/v1/logins/device", &self.question(device, "login"))["token"],
        ))
    }

    /// Posts raw bytes to `/v1/entries`, without authentication.
    pub fn write(&self, body: &[u8]) -> Option<(u16, Value)> {
        finish(self.agent.post(format!("{}/v1/entries", self.base)).send(body))
    }

    /// Submits encoded items without authentication, and returns one result per item.
    pub fn submit(&self, items: &[Vec<u8>]) -> Vec<Value> {
        self.try_submit(items).unwrap()
    }

    /// Like [`Api::submit`], but returns `None` if the gateway does not respond.
    pub fn try_submit(&self, items: &[Vec<u8>]) -> Option<Vec<Value>> {
        let body = container::encode(items.iter().map(Vec::as_slice)).unwrap();
        let (status, answer) = self.write(&body)?;
        assert_eq!(status, 200, "{answer}");
        Some(answer["items"].as_array().unwrap().clone())
    }
}

/// Returns the body for `/v1/grants` or `/v1/limits` that enrols a device.
pub fn enrolment(account: &str, device: &Person, limit: u64) -> Value {
    let (author, key) = (device.author.to_string(), device.sealing.public().to_string());
    json!({ "account": account, "author": author, "sealing_key": key, "limit_minor": limit })
}

fn finish(answer: Result<ureq::http::Response<ureq::Body>, ureq::Error>) -> Option<(u16, Value)> {
    let mut answer = answer.ok()?;
    let status = answer.status().as_u16();
    let kind = answer.headers().get("content-type").unwrap().to_str().unwrap().to_owned();
    let says_when = answer.headers().contains_key("retry-after");
    assert!(says_when || ![429, 503].contains(&status), "{status} says when to ask again");
    if !kind.contains("json") {
        return Some((status, Value::Null));
    }
    let problem = kind == "application/problem+json";
    let id = answer.headers().get("x-request-id").map(|it| it.to_str().unwrap().to_owned());
    let mut body: Value = serde_json::from_slice(&answer.body_mut().read_to_vec().ok()?).ok()?;
    assert_eq!(problem, status >= 400, "refusals are problems: {status} {body}");
    if problem {
        assert_eq!(body["status"], status);
        assert!(body["type"].is_string() && body["title"].is_string());
        assert!(!body["detail"].as_str().unwrap().is_empty());
        // Remove the ID once it is checked, so that tests can compare two errors.
        let in_body = body.as_object_mut().unwrap().remove("request_id");
        assert_eq!(in_body, id.map(Value::from), "{body}");
    }
    Some((status, body))
}
