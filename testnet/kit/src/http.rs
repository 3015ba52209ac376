//! HTTP requests to local programs. A daemon's own API has [`crate::process::Process::client`].

use anyhow::{Result, ensure};
use hundi_transports::conformance::PATIENCE;
use serde_json::Value;
use std::time::Duration;
use ureq::{Agent, RequestBuilder};

/// Returns an agent that uses no proxy, follows no redirect and treats no status as an error.
pub fn agent() -> Agent {
    let config = Agent::config_builder().proxy(None).max_redirects(0).http_status_as_error(false);
    config.timeout_global(Some(PATIENCE)).build().into()
}

/// A client of a JSON API. Clones share their connections.
#[derive(Clone, Debug)]
pub struct Http {
    agent: Agent,
    base: String,
    headers: Vec<(&'static str, String)>,
    timeout: Option<Duration>,
}

impl Http {
    /// Returns a client for the URL `base`.
    pub fn new(base: impl Into<String>) -> Self {
        Self { agent: agent(), base: base.into(), headers: Vec::new(), timeout: Some(PATIENCE) }
    }

    /// Returns a client that sends a bearer token.
    #[must_use]
    pub fn with_token(&self, token: &str) -> Self {
        self.with_header("authorization", format!("Bearer {token}"))
    }

    /// Returns a client that sends an idempotency key, if there is one.
    #[must_use]
    pub fn with_key(&self, key: Option<&str>) -> Self {
        key.map_or_else(|| self.clone(), |key| self.with_header("idempotency-key", key.to_owned()))
    }

    /// Returns a client that gives up after `timeout`, or never.
    #[must_use]
    pub fn with_timeout(&self, timeout: Option<Duration>) -> Self {
        Self { timeout, ..self.clone() }
    }

    fn with_header(&self, name: &'static str, value: String) -> Self {
        let mut client = self.clone();
        client.headers.push((name, value));
        client
    }

    fn prepare<T>(&self, request: RequestBuilder<T>) -> RequestBuilder<T> {
        let request = request.config().timeout_global(self.timeout).build();
        self.headers.iter().fold(request, |it, (name, value)| it.header(*name, value))
    }

    /// Sends a POST request, or without a body a GET. Returns the status and the response.
    ///
    /// # Errors
    /// Fails if there is no JSON response.
    pub fn send(&self, path: &str, body: Option<&Value>) -> Result<(u16, Value)> {
        let url = format!("{}{path}", self.base);
        let response = match body {
            Some(body) => self.prepare(self.agent.post(url)).send_json(body),
            None => self.prepare(self.agent.get(url)).call(),
        };
        let (head, body) = response?.into_parts();
        Ok((head.status.as_u16(), body.into_with_config().limit(u64::MAX).read_json()?))
    }

    /// Like [`Http::send`], and returns only the response.
    ///
    /// # Errors
    /// Also fails if the status is not a success.
    pub fn call(&self, path: &str, body: Option<&Value>) -> Result<Value> {
        let (status, response) = self.send(path, body)?;
        ensure!((200..300).contains(&status), "{path} answered {status}: {response}");
        Ok(response)
    }
}
