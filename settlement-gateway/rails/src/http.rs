//! A blocking HTTP client with timeouts, custom trust roots and size limits, whose errors say
//! whether the request may have reached the server.

use crate::CallError;
use std::fmt;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;
use ureq::config::Config;
use ureq::http::{Method, Request, Response, Uri};
use ureq::tls::{Certificate, RootCerts, TlsConfig};
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{ConnectionDetails, Connector, DefaultConnector, NextTimeout};
use ureq::{Agent, Error};

/// The address of a server. `Debug` shows only the host, because a URL can hold a key.
#[derive(Clone)]
pub struct Endpoint {
    /// The base URL, to which an adapter appends its paths.
    pub url: String,
    /// The timeout for one request, from the DNS look-up to the end of the reply.
    pub timeout: Duration,
    /// Trusted CA certificates in DER form. If there are any, they replace the public roots.
    pub authorities: Vec<Vec<u8>>,
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let uri = self.url.parse::<Uri>().ok();
        formatter
            .debug_struct("Endpoint")
            .field("host", &uri.as_ref().and_then(Uri::host))
            .field("timeout", &self.timeout)
            .finish_non_exhaustive()
    }
}

/// A client for one URL. It keeps connections alive, follows no redirects and never
/// retries. Its errors do not quote the URL.
#[derive(Clone)]
pub struct HttpClient {
    endpoint: Endpoint,
    agent: Agent,
}

impl HttpClient {
    /// Builds a client, without connecting.
    pub fn new(endpoint: Endpoint) -> Self {
        Self::with_pool(endpoint, true)
    }

    /// Returns the status and body of a GET. A body longer than `bytes_max` is an error.
    pub fn get(&self, bytes_max: u64) -> Result<(u16, Vec<u8>), CallError> {
        self.send(Method::GET, &self.endpoint.url, &[], None, bytes_max).map(status_and_body)
    }

    /// Like [`get`](Self::get), and asks for a media type.
    pub fn get_accepting(&self, media: &str, bytes_max: u64) -> Result<(u16, Vec<u8>), CallError> {
        self.send(Method::GET, &self.endpoint.url, &[("accept", media)], None, bytes_max)
            .map(status_and_body)
    }

    /// Posts JSON, and returns the reply as [`get`](Self::get) does.
    pub fn post_json(
        &self,
        headers: &[(&str, &str)],
        body: &[u8],
        bytes_max: u64,
    ) -> Result<(u16, Vec<u8>), CallError> {
        let body = Some(("application/json", body));
        self.send(Method::POST, &self.endpoint.url, headers, body, bytes_max).map(status_and_body)
    }

    pub(crate) fn with_pool(endpoint: Endpoint, is_pooled: bool) -> Self {
        let roots = if endpoint.authorities.is_empty() {
            RootCerts::WebPki
        } else {
            let roots = endpoint.authorities.iter().map(|it| Certificate::from_der(it).to_owned());
            RootCerts::Specific(Arc::new(roots.collect()))
        };
        let mut config = Agent::config_builder()
            .tls_config(TlsConfig::builder().root_certs(roots).build())
            .timeout_global(Some(endpoint.timeout))
            .max_redirects(0)
            .proxy(crate::proxy::installed())
            .http_status_as_error(false)
            .user_agent("hundi-gateway");
        if !is_pooled {
            config = config.max_idle_connections(0).max_idle_connections_per_host(0);
        }
        let (connector, resolver) = (DefaultConnector::new(), DefaultResolver::default());
        let agent = Agent::with_parts(config.build(), Setup(connector), Setup(resolver));
        Self { endpoint, agent }
    }

    /// Sends one request. `body` holds the content type and the bytes.
    pub(crate) fn send(
        &self,
        method: Method,
        url: &str,
        headers: &[(&str, &str)],
        body: Option<(&str, &[u8])>,
        bytes_max: u64,
    ) -> Result<Response<Vec<u8>>, CallError> {
        let mut request = Request::builder().method(method).uri(url);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if let Some((content_type, _)) = body
            && !headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("content-type"))
        {
            request = request.header("content-type", content_type);
        }
        let is_web = |uri: &Uri| matches!(uri.scheme_str(), Some("http" | "https"));
        let request = request.body(()).ok().filter(|it| is_web(it.uri()));
        let request =
            request.ok_or_else(|| CallError::NotSent("the URL or a header is invalid".into()))?;
        let response = match body {
            Some((_, bytes)) => self.agent.run(request.map(|()| bytes)),
            None => self.agent.run(request),
        };
        let mut response = response.map_err(classify)?;
        // Allow one extra byte, because the reader fails on reaching its limit even if the body
        // ends there.
        let reader = response.body_mut().with_config().limit(bytes_max.saturating_add(1));
        let bytes = reader.read_to_vec().map_err(classify)?;
        if bytes.len() as u64 > bytes_max {
            return Err(classify(Error::BodyExceedsLimit(bytes_max)));
        }
        Ok(response.map(|_| bytes))
    }
}

impl fmt::Debug for HttpClient {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("HttpClient").field(&self.endpoint).finish()
    }
}

fn status_and_body(response: Response<Vec<u8>>) -> (u16, Vec<u8>) {
    (response.status().as_u16(), response.into_body())
}

fn classify(error: Error) -> CallError {
    let problem = match error {
        Error::Other(other) => match other.downcast::<CallError>() {
            Ok(error) => return *error,
            Err(_) => "the connection failed",
        },
        Error::Timeout(_) => "the request timed out",
        Error::BodyExceedsLimit(_) => "the reply is too large",
        _ => "the connection failed",
    };
    CallError::Unknown(problem.to_owned())
}

/// Wraps a DNS resolver or connector to mark its errors as "not sent", since both finish before the
/// request is written. The error kind alone cannot show this, because a timeout or reset can happen
/// at any stage.
#[derive(Debug)]
struct Setup<T>(T);

fn not_sent(problem: &str) -> Error {
    Error::Other(Box::new(CallError::NotSent(problem.to_owned())))
}

impl Resolver for Setup<DefaultResolver> {
    fn resolve(
        &self,
        uri: &Uri,
        config: &Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, Error> {
        self.0.resolve(uri, config, timeout).map_err(|_| not_sent("the host name does not resolve"))
    }
}

impl Connector for Setup<DefaultConnector> {
    type Out = <DefaultConnector as Connector>::Out;

    fn connect(
        &self,
        details: &ConnectionDetails,
        chained: Option<()>,
    ) -> Result<Option<Self::Out>, Error> {
        self.0.connect(details, chained).map_err(|error| match error {
            Error::Timeout(_) => not_sent("connecting timed out"),
            Error::Io(it) if it.kind() == ErrorKind::ConnectionRefused => {
                not_sent("the connection was refused")
            }
            Error::Io(it) if it.kind() == ErrorKind::InvalidData => {
                not_sent(&format!("the TLS handshake failed: {}", tls_problem(&it.to_string())))
            }
            _ => not_sent("no connection could be made"),
        })
    }
}

/// Explains an error of rustls. `openssl req -x509` marks a certificate as an authority's by default.
fn tls_problem(error: &str) -> &str {
    if error.contains("CaUsedAsEndEntity") {
        "the server's certificate is marked as an authority's: issue it with basicConstraints=CA:FALSE"
    } else {
        error
    }
}
