//! Replayable HTTP requests, and a client that logs in and retries as the API documentation
//! recommends.

use super::host::Endpoints;
use super::model::{CUSTOMERS, Customer};
use anyhow::{Result, bail, ensure};
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

#[derive(Clone)]
enum Body {
    /// A JSON body. `Null` makes the request a GET.
    Json(Value),
    Bytes(Vec<u8>),
    /// Builds a device-signed body, given the gateway's origin.
    Signed(Arc<dyn Fn(&str) -> Value + Send + Sync>),
}

#[derive(Clone)]
pub(super) struct Request {
    customer: Option<Customer>,
    path: String,
    key: Option<String>,
    body: Body,
}

impl Request {
    pub(super) fn staff(path: impl Into<String>, body: Value) -> Self {
        Self { customer: None, path: path.into(), key: None, body: Body::Json(body) }
    }

    /// Builds a customer's request to the customer API, or to the payapp compatibility API if the
    /// path begins with `/api/`.
    pub(super) fn by(customer: Customer, path: impl Into<String>, body: Value) -> Self {
        Self { customer: Some(customer), ..Self::staff(path, body) }
    }

    pub(super) fn upload(path: &str, bytes: Vec<u8>) -> Self {
        Self { body: Body::Bytes(bytes), ..Self::staff(path, Value::Null) }
    }

    pub(super) fn signed(
        customer: Customer,
        path: &str,
        sign: impl Fn(&str) -> Value + Send + Sync + 'static,
    ) -> Self {
        Self { body: Body::Signed(Arc::new(sign)), ..Self::by(customer, path, Value::Null) }
    }

    pub(super) fn with_key(self, key: &str) -> Self {
        Self { key: Some(key.to_owned()), ..self }
    }
}

impl std::fmt::Display for Request {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let who = self.customer.map_or("staff".to_owned(), |it| format!("customer {it}"));
        let body = if let Body::Json(body) = &self.body { body.to_string() } else { String::new() };
        write!(out, "{who} {} {} {body:.200}", self.path, self.key.as_deref().unwrap_or("-"))
    }
}

pub(super) struct Response {
    pub(super) status: u16,
    pub(super) body: Value,
    /// Whether the request was retried, so that an earlier try may have taken effect without a
    /// response.
    pub(super) is_resent: bool,
}

impl Response {
    pub(super) fn expect(&self, status: u16) -> Result<()> {
        ensure!(self.status == status, "expected {status}, got {self}");
        Ok(())
    }

    /// Expects a refusal with one of these codes, and returns that code.
    pub(super) fn refused(&self, codes: &[&'static str]) -> Result<&'static str> {
        match codes.iter().find(|code| self.body["code"] == **code) {
            Some(code) => Ok(code),
            None => bail!("expected a refusal {codes:?}, got {self}"),
        }
    }
}

impl std::fmt::Display for Response {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{} {}", self.status, self.body)
    }
}

pub(super) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value} is no string")).to_owned()
}

pub(super) fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or_else(|| panic!("{value} is no whole number"))
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("{value} is no list"))
}

pub(super) fn credentials(customer: Customer) -> Value {
    json!({ "email": format!("customer{customer}@example.org"), "password": "secret" })
}

#[derive(Default)]
pub(super) struct Client {
    pub(super) endpoints: Vec<Endpoints>,
    logins: [Mutex<String>; CUSTOMERS],
}

impl Client {
    pub(super) fn ok(&self, gateway: usize, request: &Request) -> Result<Value> {
        let response = self.send(gateway, request)?;
        ensure!(response.status == 200, "{request}: {response}");
        Ok(response.body)
    }

    pub(super) fn send(&self, gateway: usize, request: &Request) -> Result<Response> {
        let (deadline, mut is_resent) = (Instant::now() + PATIENCE, false);
        let mut may_log_in = request.customer;
        loop {
            let (status, bytes) = self.send_once(gateway, request)?;
            let is_running = |it: Value| it["code"] == "in-progress";
            let is_busy = matches!(status, 429 | 503)
                || status == 409 && serde_json::from_slice(&bytes).is_ok_and(is_running);
            if status == 401
                && let Some(customer) = may_log_in.take()
            {
                let login = Request::staff("/api/auth/login", credentials(customer));
                let mut token = self.logins[customer].lock().unwrap();
                *token = text(&self.ok(gateway, &login)?["access_token"]);
            } else if is_busy && Instant::now() < deadline {
                is_resent = true;
                std::thread::sleep(Duration::from_millis(50));
            } else {
                return Ok(Response { status, body: serde_json::from_slice(&bytes)?, is_resent });
            }
        }
    }

    pub(super) fn send_once(&self, gateway: usize, request: &Request) -> Result<(u16, Vec<u8>)> {
        let endpoints = &self.endpoints[gateway];
        let (base, token) = match request.customer {
            Some(customer) => (&endpoints.counter, self.logins[customer].lock().unwrap().clone()),
            None => (&endpoints.staff, endpoints.staff_token.clone()),
        };
        let base = if request.path.starts_with("/api/") { &endpoints.app } else { base };
        let (url, bearer) = (format!("{base}{}", request.path), format!("Bearer {token}"));
        // A new agent has no connection to a gateway that was killed since.
        let agent = hundi_kit::http::agent();
        let mut post = agent.post(&url).header("authorization", &bearer);
        if let Some(key) = &request.key {
            post = post.header("idempotency-key", key);
        }
        let mut response = match &request.body {
            Body::Json(Value::Null) => agent.get(&url).header("authorization", &bearer).call(),
            Body::Json(body) => post.send_json(body),
            Body::Bytes(bytes) => post.send(bytes.as_slice()),
            Body::Signed(sign) => post.send_json(sign(base)),
        }?;
        Ok((response.status().as_u16(), response.body_mut().read_to_vec()?))
    }
}
