//! HTTP and WebSocket client for a bank's public listener. The caller chooses how TCP connections
//! are made, because a phone may have to route them around a Wi-Fi network without internet.

mod happy_eyeballs;

use axum::body::{Body, Bytes, to_bytes};
use axum::http::{Request, StatusCode, Uri, header};
use futures::future::BoxFuture;
use futures::{Sink, SinkExt, Stream, StreamExt};
use hundi_api::Problem;
use hundi_api::phone_wallet::{Bank, SignedQuery};
use hundi_service::Refusal;
use hundi_service::online::BankRequest;
use hundi_transport_websocket::SOCKET_BYTES_MAX;
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::future::ready;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{self, ClientConfig, RootCertStore};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{self, Message};
use tokio_util::either::Either;

/// Error code of a request without a response. The bank may still have executed it.
pub const UNREACHABLE: &str = "bank-unreachable";

const TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum idle time of a pooled connection. A mobile network may silently drop older ones.
const IDLE_MAX: Duration = Duration::from_secs(10);
/// Maximum response size, in bytes. Well above the largest response, `groups.wasm`.
const RESPONSE_BYTES_MAX: usize = 32 << 20;
/// Platform part of the `User-Agent` header, from which the bank derives the device type.
const SYSTEM: &str = if cfg!(target_os = "android") { "Linux; Android" } else { "X11; Linux" };

/// Returns the cryptography of a device's TLS connections.
#[expect(deprecated, reason = "its successor needs Android's C headers, which our build lacks")]
pub fn tls_provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// Reads the certificates in `SSL_CERT_FILE`.
pub fn private_authorities() -> Vec<CertificateDer<'static>> {
    match std::env::var_os("SSL_CERT_FILE").map(CertificateDer::pem_file_iter) {
        Some(Ok(certificates)) => certificates.map_while(Result::ok).collect(),
        _ => Vec::new(),
    }
}

/// TLS connector that trusts Mozilla's root certificates and those in `SSL_CERT_FILE`.
static TLS: LazyLock<Result<TlsConnector, rustls::Error>> = LazyLock::new(|| {
    let mut roots = RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() };
    roots.add_parsable_certificates(private_authorities());
    let config = ClientConfig::builder_with_provider(tls_provider())
        .with_safe_default_protocol_versions()?;
    Ok(Arc::new(config.with_root_certificates(roots).with_no_client_auth()).into())
});

/// Opens a TCP connection to a host and port.
pub type Dialer =
    Arc<dyn Fn(String, u16) -> BoxFuture<'static, io::Result<TcpStream>> + Send + Sync>;

/// Idle connections and their last use. Uses wall-clock time, which keeps advancing during deep
/// sleep.
type Pool = Vec<(SystemTime, SendRequest<Body>)>;

/// A client for one origin. Clones share their connections.
#[derive(Clone)]
pub struct BankClient {
    origin: String,
    dialer: Dialer,
    pool: Arc<Mutex<Pool>>,
}

impl BankClient {
    /// Creates a client that uses the system's resolver and routes.
    pub fn new(origin: String) -> Self {
        Self::with_dialer(origin, Arc::new(|host, port| Box::pin(Self::dial(host, port))))
    }

    /// The default [`Dialer`]: resolves `host` and [races](Self::race) its addresses.
    ///
    /// # Errors
    /// The resolver's error, or that of the last attempt to fail.
    pub async fn dial(host: String, port: u16) -> io::Result<TcpStream> {
        let addresses = lookup_host((host, port)).await?.collect();
        Self::race(addresses, TcpStream::connect).await
    }

    /// Connects to whichever address responds first, for a [`Dialer`] with its own resolver or
    /// sockets. As in Happy Eyeballs (RFC 8305), address families alternate, and each attempt
    /// starts 250 ms after the previous one, or as soon as one fails.
    ///
    /// # Errors
    /// Returns the error of the last attempt to fail, or `NotFound` if `addresses` is empty.
    pub async fn race<F: Future<Output = io::Result<TcpStream>>>(
        addresses: Vec<SocketAddr>,
        attempt: impl FnMut(SocketAddr) -> F,
    ) -> io::Result<TcpStream> {
        happy_eyeballs::race(addresses, attempt).await
    }

    /// Creates a client that connects through `dialer`.
    pub fn with_dialer(origin: String, dialer: Dialer) -> Self {
        Self { origin, dialer, pool: Arc::default() }
    }

    /// Returns the bank's origin URL.
    pub fn origin(&self) -> &str {
        &self.origin
    }

    /// Fetches the bank's name, network and time.
    ///
    /// # Errors
    /// See [`BankClient::send`].
    pub async fn bank(&self) -> Result<Bank, Problem> {
        self.send(BankRequest::new("/v1/bank", None)).await
    }

    /// Sends a JSON request once.
    ///
    /// # Errors
    /// The bank's error, or [`UNREACHABLE`].
    pub async fn send<T: DeserializeOwned>(&self, request: BankRequest) -> Result<T, Problem> {
        let BankRequest { path, mut headers, body } = request;
        headers.extend(body.as_ref().map(|_| ("content-type", "application/json".to_owned())));
        let body = body.map(|json| json.to_string().into_bytes());
        let response = self.send_bytes(&path, headers, body).await?;
        serde_json::from_slice(&response).map_err(|_| self.unreachable("another server answered"))
    }

    pub(super) async fn send_bytes(
        &self,
        path: &str,
        headers: BTreeMap<&str, String>,
        body: Option<Vec<u8>>,
    ) -> Result<Bytes, Problem> {
        let request = if body.is_some() { Request::post(path) } else { Request::get(path) }
            .header(header::HOST, self.origin.split_once("://").unwrap_or_default().1)
            .header(header::USER_AGENT, format!("hundi/{} ({SYSTEM})", env!("CARGO_PKG_VERSION")));
        let request = headers.into_iter().fold(request, |it, (name, value)| it.header(name, value));
        let request = request.body(body.unwrap_or_default().into()).map_err(Refusal::input)?;
        let (status, body) = self.within_timeout(self.exchange(request)).await?;
        if status.is_success() {
            return Ok(body);
        }
        // An error page from a proxy does not tell whether the bank executed the request.
        Err(serde_json::from_slice(&body).unwrap_or_else(|_| self.unreachable(status)))
    }

    async fn exchange(&self, request: Request<Body>) -> anyhow::Result<(StatusCode, Bytes)> {
        let mut sender = match self.idle_connection() {
            Some(sender) => sender,
            None => {
                let stream = TokioIo::new(self.connect().await?);
                let (sender, connection) = http1::handshake(stream).await?;
                tokio::spawn(connection);
                sender
            }
        };
        let (head, body) = sender.send_request(request).await?.into_parts();
        let body = to_bytes(Body::new(body), RESPONSE_BYTES_MAX).await?;
        self.pool().push((SystemTime::now(), sender));
        Ok((head.status, body))
    }

    fn pool(&self) -> MutexGuard<'_, Pool> {
        self.pool.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn idle_connection(&self) -> Option<SendRequest<Body>> {
        let mut pool = self.pool();
        pool.retain(|(used, it)| it.is_ready() && used.elapsed().is_ok_and(|age| age < IDLE_MAX));
        pool.pop().map(|(_, sender)| sender)
    }

    /// Closes pooled connections, as before sleep: the bank would otherwise wake the phone to do so.
    pub fn close_idle_connections(&self) {
        self.pool().clear();
    }

    async fn connect(&self) -> anyhow::Result<Either<TlsStream<TcpStream>, TcpStream>> {
        let uri: Uri = self.origin.parse()?;
        let is_plain = uri.scheme_str() == Some("http");
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']).to_owned();
        let port = uri.port_u16().unwrap_or(if is_plain { 80 } else { 443 });
        let stream = (self.dialer)(host.clone(), port).await?;
        stream.set_nodelay(true)?;
        if is_plain {
            return Ok(Either::Right(stream));
        }
        Ok(Either::Left(TLS.clone()?.connect(ServerName::try_from(host)?, stream).await?))
    }

    /// Opens the WebSocket of a mesh link, as a stream and sink of binary messages. A phone that
    /// sleeps passes its signed request for signals.
    pub(super) async fn open_link(
        &self,
        sleeper: Option<SignedQuery>,
    ) -> Result<impl Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Send + use<>, Problem> {
        let url = format!("{}/v1/link", self.origin.replacen("http", "ws", 1));
        let limit = Some(SOCKET_BYTES_MAX);
        let config = Some(WebSocketConfig::default().max_message_size(limit).max_frame_size(limit));
        let handshake = async {
            let mut request = url.into_client_request()?;
            if let Some(query) = sleeper {
                request
                    .headers_mut()
                    .insert("hundi-question", serde_json::to_string(&query)?.try_into()?);
            }
            let stream = self.connect().await?;
            Ok(tokio_tungstenite::client_async_with_config(request, stream, config).await?.0)
        };
        let socket = self.within_timeout(handshake).await?;
        Ok(socket
            .take_while(|message| ready(message.is_ok()))
            .filter_map(|it| ready(it.ok().filter(Message::is_binary)))
            .map(|message| message.into_data().to_vec())
            .with(|bytes: Vec<u8>| ready(Ok::<_, tungstenite::Error>(Message::binary(bytes)))))
    }

    async fn within_timeout<T>(
        &self,
        work: impl Future<Output = anyhow::Result<T>>,
    ) -> Result<T, Problem> {
        let result = timeout(TIMEOUT, work).await.map_err(|_| self.unreachable("timed out"))?;
        result.map_err(|error| self.unreachable(error))
    }

    pub(super) fn unreachable(&self, cause: impl Display) -> Problem {
        let origin = &self.origin;
        let advice = if cause.to_string().contains("UnknownIssuer") && cfg!(target_os = "linux") {
            "if your bank uses a private authority, set SSL_CERT_FILE to its certificate"
        } else {
            "check the network, address and date"
        };
        let detail = format!("cannot reach {origin} ({cause}): {advice}");
        Refusal { status: 502, detail, code: Some(UNREACHABLE) }.into()
    }
}
