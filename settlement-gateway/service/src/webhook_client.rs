//! Webhook HTTP client: delivers events signed according to Standard Webhooks.
//!
//! To prevent server-side request forgery (SSRF), it checks the resolved IP address when
//! connecting, and follows no redirects.

mod tunnel;

use crate::error::Problem;
use crate::run_on_thread;
use hundi_gateway_runtime::config::webhooks::Webhooks;
use hundi_gateway_storage::db::feed::Event;
use hundi_gateway_types::base::clock::Clock;
use ipnet::IpNet;
use jiff::fmt::rfc2822::DateTimeParser;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio_rustls::rustls;
use ureq::config::Config;
use ureq::http::{StatusCode, Uri};
use ureq::tls::{Certificate, RootCerts, TlsConfig};
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;
use ureq::{Agent, Error};

/// Timeout for one webhook request. Also, once delivering a batch of events has taken this long, no
/// further request in that batch starts.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest `Retry-After` that is honoured, in seconds.
pub const RETRY_AFTER_MAX: u64 = 21_600;
const URL_BYTES_MAX: usize = 2_000;
/// Maximum response body size to read. The body is drained only so that the connection can be
/// reused.
const RESPONSE_BYTES_MAX: u64 = 65_536;
const ADDRESS_NOT_ALLOWED: &str = "the URL must be a public https address, or be in a network that the bank's operator has allowed";

/// Private, loopback, link-local, multicast and reserved IP ranges.
#[rustfmt::skip]
const NOT_PUBLIC: [&str; 15] = [
    "0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/24",
    "192.168.0.0/16", "198.18.0.0/15", "224.0.0.0/3", "2001::/23", "2002::/16", "::/3", "4000::/2", "8000::/1",
];

fn is_public(address: IpAddr) -> bool {
    let is_in = |net: &&str| net.parse().is_ok_and(|net: IpNet| net.contains(&address));
    !NOT_PUBLIC.iter().any(is_in)
}

/// Returns whether delivery to `address` is permitted: it must be allowlisted, or be public and use
/// TLS.
fn may_reach(address: IpAddr, is_tls: bool, allowed: &[IpNet]) -> bool {
    let address = address.to_canonical();
    allowed.iter().any(|net| net.contains(&address)) || is_tls && is_public(address)
}

/// Validates a receiver's URL without network access. Host names are resolved and checked at
/// delivery.
pub fn validate_url(url: &str, allowed: &[IpNet]) -> Result<(), &'static str> {
    let uri =
        url.parse::<Uri>().ok().filter(|it| matches!(it.scheme_str(), Some("http" | "https")));
    let uri = uri.filter(|_| url.len() <= URL_BYTES_MAX);
    let host = uri.as_ref().and_then(Uri::host).filter(|it| !it.is_empty());
    let host = host.ok_or("invalid URL: use the form https://shop.example.org/hundi")?;
    if uri.as_ref().and_then(Uri::authority).is_some_and(|it| it.as_str().contains('@')) {
        return Err(
            "remove the username and password from the URL: the signature authenticates the sender",
        );
    }
    let is_tls = uri.as_ref().and_then(Uri::scheme_str) == Some("https");
    let may = match host.trim_matches(['[', ']']).parse() {
        Ok(address) => may_reach(address, is_tls, allowed),
        Err(_) => is_tls || !allowed.is_empty(),
    };
    if may { Ok(()) } else { Err(ADDRESS_NOT_ALLOWED) }
}

/// A DNS resolver that returns only permitted addresses. Holds the allowlisted networks.
#[derive(Debug)]
struct FilteringResolver(Vec<IpNet>);

impl Resolver for FilteringResolver {
    fn resolve(
        &self,
        uri: &Uri,
        config: &Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, Error> {
        let (mut permitted, is_tls) = (self.empty(), uri.scheme_str() == Some("https"));
        let found = DefaultResolver::default().resolve(uri, config, timeout)?;
        found
            .iter()
            .filter(|it| may_reach(it.ip(), is_tls, &self.0))
            .for_each(|it| permitted.push(*it));
        // Report a blocked host as not found, so that customers cannot discover internal host
        // names.
        if permitted.is_empty() { Err(Error::HostNotFound) } else { Ok(permitted) }
    }
}

/// The reason why a webhook delivery failed.
#[derive(Debug)]
pub struct DeliveryError {
    pub problem: String,
    /// The receiver responded with 410 Gone, asking for deliveries to stop.
    pub is_gone: bool,
    /// The delay that the receiver asked for, in seconds; otherwise 0.
    pub retry_after: u64,
}

/// The outcome of delivering a batch of events.
#[derive(Debug, Default)]
pub struct BatchOutcome {
    /// The cursor of the last event delivered successfully.
    pub last: Option<String>,
    pub is_complete: bool,
    pub failure: Option<DeliveryError>,
}

/// Configuration for outbound HTTP requests: allowlisted internal networks and trusted CA
/// certificates.
#[derive(Debug)]
pub struct Outbound {
    /// The internal networks that the bank's own webhooks may reach.
    bank_networks: Vec<IpNet>,
    pub customer_networks: Vec<IpNet>,
    authorities: Arc<Vec<Certificate<'static>>>,
}

impl Outbound {
    pub fn new(settings: &Webhooks) -> Self {
        let read = settings
            .authorities()
            .inspect_err(|error| tracing::error!(%error, "webhooks trust only public authorities"));
        let authorities = read.iter().flatten().map(|it| Certificate::from_der(it).to_owned());
        Self {
            bank_networks: [&settings.bank_networks[..], &settings.customer_networks].concat(),
            customer_networks: settings.customer_networks.clone(),
            authorities: Arc::new(authorities.collect()),
        }
    }

    /// Returns the internal networks that this owner's webhooks may reach. An empty `owner` means
    /// the bank.
    pub fn networks(&self, owner: &str) -> &[IpNet] {
        if owner.is_empty() { &self.bank_networks } else { &self.customer_networks }
    }

    /// Builds a client that connects only to public addresses and the `allowed` networks.
    pub fn client(&self, allowed: &[IpNet]) -> Client {
        let agent = |roots| {
            let config = Agent::config_builder()
                .tls_config(TlsConfig::builder().root_certs(roots).build())
                .timeout_global(Some(DELIVERY_TIMEOUT))
                .max_redirects(0)
                .proxy(None)
                .http_status_as_error(false)
                .user_agent("hundi-gateway");
            Agent::with_parts(
                config.build(),
                tunnel::connector(hundi_rails::proxy::installed(), allowed),
                FilteringResolver(allowed.to_vec()),
            )
        };
        let local = (!self.authorities.is_empty())
            .then(|| RootCerts::Specific(Arc::clone(&self.authorities)));
        Client { local: local.map(agent), mozilla: agent(RootCerts::WebPki) }
    }
}

/// An HTTP client that trusts both the system's CA certificates and Mozilla's. It has two agents,
/// because `ureq` cannot combine them in one.
#[derive(Clone)]
pub struct Client {
    local: Option<Agent>,
    mozilla: Agent,
}

/// A receiver's status code, and its `Retry-After` in seconds or 0.
pub type Reply = (StatusCode, u64);

impl Client {
    /// Posts a body, blocking until the response has arrived.
    pub fn post(&self, url: &str, headers: &[(&str, &str)], body: &[u8]) -> Result<Reply, Error> {
        let send = |agent: &Agent| {
            headers
                .iter()
                .fold(agent.post(url), |it, (name, value)| it.header(*name, *value))
                .send(body)
        };
        let local =
            self.local.as_ref().map(send).filter(|it| !it.as_ref().is_err_and(is_untrusted));
        let mut response = local.unwrap_or_else(|| send(&self.mozilla))?;
        let _read = response.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_vec();
        let header = response.headers().get("retry-after").and_then(|it| it.to_str().ok());
        let wait = header.and_then(|it| parse_retry_after(it, Clock::system().now()));
        Ok((response.status(), wait.unwrap_or(0)))
    }
}

/// Whether the handshake failed on the receiver's certificate, so that nothing was sent.
fn is_untrusted(error: &Error) -> bool {
    let Error::Io(error) = error else { return false };
    matches!(
        error.get_ref().and_then(|it| it.downcast_ref()),
        Some(rustls::Error::InvalidCertificate(_))
    )
}

/// Parses a `Retry-After` header (seconds or an HTTP date) as a delay in seconds.
fn parse_retry_after(text: &str, now: u64) -> Option<u64> {
    let until_date = || {
        let date = DateTimeParser::new().parse_timestamp(text).ok()?;
        u64::try_from(date.as_second()).ok()?.checked_sub(now)
    };
    Some(text.trim().parse().ok().or_else(until_date)?.min(RETRY_AFTER_MAX))
}

/// Delivers `(delivery id, event)` pairs in order, stopping at the first failure or when the batch
/// runs out of time. `secret` is `None` if the gateway cannot decrypt it.
pub async fn deliver_batch(
    url: String,
    secret: Option<String>,
    events: Vec<(String, Event)>,
    client: Client,
) -> Result<BatchOutcome, Problem> {
    let posted = run_on_thread(move |is_wanted| {
        let begun = Instant::now();
        let (mut posted, mut events) = (BatchOutcome::default(), events.into_iter());
        while posted.failure.is_none()
            && begun.elapsed() < DELIVERY_TIMEOUT
            && is_wanted()
            && let Some((id, event)) = events.next()
        {
            match deliver_event(&client, &url, secret.as_deref(), &id, &event) {
                Ok(()) => posted.last = Some(event.cursor),
                Err(refused) => posted.failure = Some(refused),
            }
        }
        posted.is_complete = posted.failure.is_none() && events.len() == 0;
        posted
    });
    posted.await
}

fn deliver_event(
    client: &Client,
    url: &str,
    secret: Option<&str>,
    id: &str,
    event: &Event,
) -> Result<(), DeliveryError> {
    let refused = |problem: &str| DeliveryError {
        problem: problem.to_owned(),
        is_gone: false,
        retry_after: 0,
    };
    let secret = secret.ok_or_else(|| {
        refused("the bank has lost this webhook's secret: remove the webhook and create it again")
    })?;
    let body = serde_json::to_vec(&event.linked()).map_err(|error| refused(&error.to_string()))?;
    // Use real time even if the gateway runs on a simulated clock: the webhook receiver checks this
    // timestamp against its own clock.
    let at = Clock::system().now().cast_signed();
    let signer = standardwebhooks::Webhook::new(secret);
    let signature = signer
        .and_then(|it| it.sign(id, at, &body))
        .map_err(|error| refused(&error.to_string()))?;
    let at = at.to_string();
    let headers = [
        ("content-type", "application/json"),
        ("webhook-id", id),
        ("webhook-timestamp", &at),
        ("webhook-signature", &signature),
    ];
    let (status, retry_after) = client.post(url, &headers, &body).map_err(|error| {
        refused(match error {
            Error::HostNotFound => "the host name does not resolve to a permitted address",
            Error::Timeout(_) => "the request timed out after 10 seconds",
            _ if is_untrusted(&error) => {
                "the TLS certificate is invalid, or the bank does not trust its authority"
            }
            _ => "the connection failed",
        })
    })?;
    if status.is_success() {
        return Ok(());
    }
    let problem = format!("the receiver returned {status}");
    Err(DeliveryError { problem, is_gone: status == 410, retry_after })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_accepts_seconds_or_date_and_is_capped() {
        let read = ["120", "Thu, 01 Jan 1970 00:10:00 GMT", "999999", "-1", "soon"]
            .map(|it| parse_retry_after(it, 100));
        assert_eq!(read, [Some(120), Some(500), Some(RETRY_AFTER_MAX), None, None]);
    }

    #[test]
    fn webhook_url_must_be_public_https_unless_allowlisted() {
        for host in [
            "127.0.0.1",
            "10.1.2.3",
            "169.254.1.1",
            "100.64.0.1",
            "0.0.0.0",
            "[::1]",
            "[fd00::1]",
            "[::ffff:10.1.2.3]",
            "[64:ff9b::a01:203]",
        ] {
            assert_eq!(
                validate_url(&format!("https://{host}/a"), &[]),
                Err(ADDRESS_NOT_ALLOWED),
                "{host}"
            );
        }
        for url in [
            "http://shop.example.org",
            "ftp://shop.example.org",
            "shop.example.org",
            "https://a:b@shop.example.org",
            "",
        ] {
            assert!(validate_url(url, &[]).is_err(), "{url}");
        }
        for url in [
            "https://shop.example.org:8443/hundi?shop=1",
            "https://203.0.113.7",
            "https://[2001:db8::1]",
        ] {
            assert_eq!(validate_url(url, &[]), Ok(()), "{url}");
        }
        let allowed = ["10.1.0.0/16".parse().unwrap()];
        assert_eq!(
            ["http://10.1.2.3", "https://10.2.2.3"].map(|url| validate_url(url, &allowed)),
            [Ok(()), Err(ADDRESS_NOT_ALLOWED)]
        );
    }
}
