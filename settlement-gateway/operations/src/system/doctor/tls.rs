//! Checks that a URL of the bank serves a certificate that browsers trust, now and next week.

use axum::http::Uri;
use hundi_gateway_runtime::config::deployment::Deployment;
use hundi_gateway_types::dto::status::Finding;
use std::io::{self, Error};
use std::net::{TcpStream, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::pki_types::UnixTime;
use tokio_rustls::rustls::time_provider::TimeProvider;
use tokio_rustls::rustls::{ClientConfig, ClientConnection, RootCertStore, crypto};

const TIMEOUT: Duration = Duration::from_secs(5);
const WEEK_SECONDS: u64 = 7 * 86_400;

/// A clock that is this many seconds ahead.
#[derive(Debug)]
struct Ahead(u64);

impl TimeProvider for Ahead {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_secs(UnixTime::now().as_secs() + self.0)))
    }
}

/// Checks the setting `name`. A demo bank's URL may be an example, so it is not contacted.
pub(super) fn check(bank: &Deployment, name: &str, url: Option<&str>) -> Option<Finding> {
    let Some(url) = url.filter(|it| it.starts_with("https://")) else {
        return Some(Finding::new(
            "tls",
            format!("`{name}` is not an https URL"),
            "add a TLS proxy, and set its URL. See docs/operating/start.md",
        ));
    };
    let uri = url.parse::<Uri>().ok().filter(|_| !bank.access.demo)?;
    handshake(bank, &uri, Ahead(WEEK_SECONDS)).err()?;
    Some(match handshake(bank, &uri, Ahead(0)) {
        Ok(()) => Finding::new(
            "tls",
            format!("the certificate of {url} expires within a week"),
            "renew it, and reload the proxy",
        ),
        Err(error) => Finding::new(
            "tls",
            format!("{url} has no working TLS: {error}"),
            "check the proxy, its certificate, and the name's DNS record",
        ),
    })
}

fn handshake(bank: &Deployment, uri: &Uri, clock: Ahead) -> io::Result<()> {
    let (host, port) =
        (uri.host().unwrap_or_default().trim_matches(['[', ']']), uri.port_u16().unwrap_or(443));
    // Behind NAT, a machine may not reach its own public address.
    let mut addresses =
        (host, port).to_socket_addrs()?.take(2).chain([([127, 0, 0, 1], port).into()]);
    let stream = addresses.find_map(|it| TcpStream::connect_timeout(&it, TIMEOUT).ok());
    let mut stream = stream.ok_or_else(|| Error::other("nothing answers"))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    let mut roots = RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() };
    roots.add_parsable_certificates(bank.webhooks.authorities().unwrap_or_default());
    let config = ClientConfig::builder_with_details(
        Arc::new(crypto::aws_lc_rs::default_provider()),
        Arc::new(clock),
    );
    let config = config.with_safe_default_protocol_versions().map_err(Error::other)?;
    let config = Arc::new(config.with_root_certificates(roots).with_no_client_auth());
    let name = host.to_owned().try_into().map_err(Error::other)?;
    let mut connection = ClientConnection::new(config, name).map_err(Error::other)?;
    while connection.is_handshaking() {
        connection.complete_io(&mut stream)?;
    }
    Ok(())
}
