//! Local API client: locates the running daemon through its data directory and exchanges JSON with
//! it.

use crate::home::{Home, HomeError};
pub use hundi_api::Problem;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use std::io::{self, Write};
use std::net::TcpStream;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};
use thiserror::Error;
use ureq::http::HeaderValue;
use ureq::typestate::WithBody;

/// Default request timeout. [`Client::patient`] removes it.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// How long to wait for a starting daemon to publish its address and accept connections.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(3);
const STARTUP_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Maximum response size, in bytes. Large enough for a full export of a node.
const RESPONSE_BYTES_MAX: u64 = 1 << 30;

/// Error from a call to the local API.
#[derive(Debug, Error)]
pub enum ClientError {
    /// The daemon cannot be found.
    #[error(transparent)]
    Home(#[from] HomeError),
    /// The daemon did not respond.
    #[error(
        "the daemon at {address} does not answer ({error}): is it still running? start it with `run`"
    )]
    Unreachable {
        /// The daemon's expected address.
        address: String,
        /// The underlying error message.
        error: String,
    },
    /// A download was interrupted or could not be written.
    #[error("the download is incomplete ({0}): check the disk and retry")]
    Cut(String),
    /// The daemon returned an error response.
    #[error("{detail}")]
    Refused {
        /// The HTTP status.
        status: u16,
        /// The error message, with the cause and the next step.
        detail: String,
    },
    /// The response is not the expected JSON.
    #[error(
        "cannot parse the daemon's response ({0}): check that it is the same version as this command"
    )]
    Answer(String),
}

/// A connection to a daemon's local API.
#[derive(Clone, Debug)]
pub struct Client {
    dir: PathBuf,
    agent: ureq::Agent,
    base: String,
    token: String,
    /// Extra header added to every `POST` request.
    header: Option<(&'static str, HeaderValue)>,
}

impl Client {
    /// Finds the daemon that runs in `home`.
    ///
    /// # Errors
    /// Fails if no daemon has published its address there.
    pub fn find(home: &Home) -> Result<Self, ClientError> {
        let (file, token) = home.find_api()?;
        let base = format!("http://{}", file.address);
        let (dir, agent) = (home.dir().to_owned(), agent(Some(REQUEST_TIMEOUT)));
        Ok(Self { dir, agent, base, token, header: None })
    }

    /// Returns the daemon's data directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Like [`Client::find`], but waits a few seconds for a daemon that is still starting.
    ///
    /// # Errors
    /// Fails if no daemon has published its address by then.
    pub fn find_started(home: &Home) -> Result<Self, ClientError> {
        Self::find_within(home, STARTUP_TIMEOUT)
    }

    fn find_within(home: &Home, timeout: Duration) -> Result<Self, ClientError> {
        let until = Instant::now() + timeout;
        let answers = || {
            let (file, _) = home.find_api().ok()?;
            TcpStream::connect(file.address).ok()
        };
        while answers().is_none() && Instant::now() < until {
            thread::sleep(STARTUP_POLL_INTERVAL);
        }
        Self::find(home)
    }

    /// Returns a copy of the client without a timeout, for requests that may take minutes.
    #[must_use]
    pub fn patient(&self) -> Self {
        Self { agent: agent(None), ..self.clone() }
    }

    /// Returns a copy of the client that adds a header to every `POST`. `text` may be non-ASCII;
    /// control characters become spaces.
    #[must_use]
    pub fn with_header(&self, name: &'static str, text: &str) -> Self {
        let line = text.replace(char::is_control, " ");
        let header = HeaderValue::from_bytes(line.as_bytes()).ok().map(|value| (name, value));
        Self { header, ..self.clone() }
    }

    /// Sends a `GET` request and parses the JSON response.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        json(&self.read(path)?)
    }

    /// Reads all pages of a list, and returns them as one whose array `field` has all rows.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub fn get_all<T: DeserializeOwned>(&self, path: &str, field: &str) -> Result<T, ClientError> {
        let (mut all, separator) =
            (self.get::<Value>(path)?, if path.contains('?') { '&' } else { '?' });
        while let Some(after) = all["next"].as_str() {
            let mut page: Value = self.get(&format!("{path}{separator}after={after}"))?;
            if let (Value::Array(rows), Value::Array(more)) = (&mut all[field], page[field].take())
            {
                rows.extend(more);
            }
            all["next"] = page["next"].take();
        }
        serde_json::from_value(all).map_err(|error| ClientError::Answer(error.to_string()))
    }

    /// Sends a `GET` request and returns the raw response body.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub fn read(&self, path: &str) -> Result<Vec<u8>, ClientError> {
        let request = self.agent.get(format!("{}{path}", self.base));
        self.finish(request.header("authorization", format!("Bearer {}", self.token)).call())
    }

    /// Sends a `GET` request and streams the response body to `to`, so it need not fit in memory.
    ///
    /// # Errors
    /// See [`ClientError`]. Failures to write to `to` are included.
    pub fn download(&self, path: &str, to: &mut impl Write) -> Result<(), ClientError> {
        let request = self.agent.get(format!("{}{path}", self.base));
        let answer = request.header("authorization", format!("Bearer {}", self.token)).call();
        let mut answer = match answer {
            Ok(answer) if answer.status().is_success() => answer,
            refused => return self.finish(refused).map(drop),
        };
        let copied = io::copy(&mut answer.body_mut().as_reader(), to);
        copied.map(drop).map_err(|error| ClientError::Cut(error.to_string()))
    }

    /// Posts JSON.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        json(&self.finish(self.post_request(path).send_json(body))?)
    }

    /// Posts bytes.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub fn write<T: DeserializeOwned>(&self, path: &str, body: &[u8]) -> Result<T, ClientError> {
        json(&self.finish(self.post_request(path).send(body))?)
    }

    fn post_request(&self, path: &str) -> ureq::RequestBuilder<WithBody> {
        let request = self.agent.post(format!("{}{path}", self.base));
        let request = request.header("authorization", format!("Bearer {}", self.token));
        match &self.header {
            Some((name, value)) => request.header(*name, value),
            None => request,
        }
    }

    fn finish(
        &self,
        answer: Result<ureq::http::Response<ureq::Body>, ureq::Error>,
    ) -> Result<Vec<u8>, ClientError> {
        let unreachable = |error: ureq::Error| ClientError::Unreachable {
            address: self.base.clone(),
            error: error.to_string(),
        };
        let mut answer = answer.map_err(unreachable)?;
        let status = answer.status();
        let page = answer.body().mime_type().is_some_and(|it| it == "text/html");
        // An HTML page or a rejected token means that another program has taken the daemon's port.
        if page || status == ureq::http::StatusCode::UNAUTHORIZED {
            let error = "another program is using that address".to_owned();
            return Err(ClientError::Unreachable { address: self.base.clone(), error });
        }
        let body = answer.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_vec();
        let body = body.map_err(unreachable)?;
        if status.is_success() {
            return Ok(body);
        }
        let detail = match serde_json::from_slice::<Problem>(&body) {
            Ok(problem) => problem.detail,
            Err(_) => String::from_utf8_lossy(&body).into_owned(),
        };
        Err(ClientError::Refused { status: status.as_u16(), detail })
    }
}

/// A typed response that serialises as it was received, with the fields that `T` lacks. Commands print
/// it for `--json`.
#[derive(Clone, Debug)]
pub struct Response<T> {
    typed: T,
    received: Value,
}

impl<T> Deref for Response<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.typed
    }
}

impl<T> Serialize for Response<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.received.serialize(serializer)
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Response<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let received = Value::deserialize(deserializer)?;
        Ok(Self { typed: T::deserialize(&received).map_err(D::Error::custom)?, received })
    }
}

fn agent(timeout: Option<Duration>) -> ureq::Agent {
    // Disable connection reuse: a daemon that responds before reading a whole request closes the
    // connection.
    let config = ureq::Agent::config_builder().http_status_as_error(false).max_idle_connections(0);
    // The daemon is local. Ignore proxies from the environment, which must not see the token.
    let config = config.proxy(None);
    config.timeout_global(timeout).build().into()
}

fn json<T: DeserializeOwned>(body: &[u8]) -> Result<T, ClientError> {
    serde_json::from_slice(body).map_err(|error| ClientError::Answer(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Read;
    use std::net::TcpListener;

    #[test]
    fn client_for_slow_requests_has_no_timeout() {
        let base = "http://127.0.0.1:9".to_owned();
        let client = Client {
            dir: PathBuf::new(),
            agent: agent(Some(REQUEST_TIMEOUT)),
            base,
            token: String::new(),
            header: None,
        };
        let waits = |client: &Client| client.agent.config().timeouts().global;
        assert_eq!((waits(&client), waits(&client.patient())), (Some(REQUEST_TIMEOUT), None));
    }

    #[test]
    fn client_waits_for_starting_daemon() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::create(&dir.path().join("device")).unwrap();
        assert!(Client::find_within(&home, Duration::ZERO).is_err());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let starting = home.clone();
        let daemon = thread::spawn(move || {
            starting.announce_api(listener.local_addr().unwrap()).unwrap();
            listener.accept().unwrap();
        });
        Client::find_within(&home, REQUEST_TIMEOUT).unwrap();
        daemon.join().unwrap();
    }

    /// After a power cut, a web server or another device may have taken the daemon's port.
    #[test]
    fn daemon_is_reported_unreachable_if_another_program_holds_port() {
        for head in ["200 OK\r\ncontent-type: text/html", "401 Unauthorized"] {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            let base = format!("http://{}", listener.local_addr().unwrap());
            let server = thread::spawn(move || {
                let (mut stream, _) = listener.accept().unwrap();
                let read = stream.read(&mut [0; 512]).unwrap();
                let answer = format!("HTTP/1.1 {head}\r\ncontent-length: 6\r\n\r\n<html>");
                stream.write_all(answer.as_bytes()).unwrap();
                read
            });
            let agent = agent(Some(REQUEST_TIMEOUT));
            let (dir, token) = (PathBuf::new(), String::new());
            let client = Client { dir, agent, base, token, header: None };
            let said = client.get::<serde_json::Value>("/").unwrap_err();
            assert!(matches!(said, ClientError::Unreachable { .. }), "{said}");
            assert!(server.join().unwrap() > 0);
        }
    }

    /// The mock server closes each connection, as a daemon does when it responds before reading the
    /// whole request.
    #[test]
    fn closed_connection_is_not_reused() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let base = format!("http://{}", listener.local_addr().unwrap());
        let server = thread::spawn(move || {
            for _ in 0..2 {
                let (mut stream, _) = listener.accept().unwrap();
                let mut read = Vec::new();
                while !read.ends_with(b"{}") {
                    let mut bytes = [0; 512];
                    let count = stream.read(&mut bytes).unwrap();
                    read.extend_from_slice(&bytes[..count]);
                }
                stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}").unwrap();
            }
        });
        let client = Client {
            dir: PathBuf::new(),
            agent: agent(Some(REQUEST_TIMEOUT)),
            base,
            token: String::new(),
            header: None,
        };
        for _ in 0..2 {
            client.post::<serde_json::Value>("/", &serde_json::json!({})).unwrap();
        }
        server.join().unwrap();
    }
}
