//! Exposes a test network beyond loopback, through TLS proxies with a generated certificate.
//! Browsers keep a wallet only on an HTTPS origin.

use anyhow::{Context, Result};
use hundi_node::daemon::Clock;
use hundi_node::home::replace_private;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose,
};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ServerConfig, crypto};

/// The file that holds the certificate and key of the proxies.
pub(super) const SERVER_FILE: &str = "server.pem";
const DAY: Duration = Duration::from_secs(86_400);
/// Browsers refuse certificates that last over 398 days.
const VALID_DAYS: u32 = 365;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause after a failed `accept`, such as for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Where other machines reach a network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Exposure {
    pub(super) bind: IpAddr,
    /// The name or address in URLs and in the certificate.
    pub(super) host: String,
    /// The control API's port. Each bank adds its number.
    pub(super) port: u16,
}

impl Exposure {
    /// Returns the URL of the bank with this number, or for 0, of the control API.
    pub(super) fn url(&self, number: usize) -> String {
        let port = usize::from(self.port) + number;
        match self.host.parse::<Ipv6Addr>() {
            Ok(host) => format!("https://[{host}]:{port}"),
            Err(_) => format!("https://{}:{port}", self.host),
        }
    }

    /// Returns the address on which [`Self::url`] is served.
    pub(super) fn address(&self, number: usize) -> Result<SocketAddr> {
        let port = u16::try_from(usize::from(self.port) + number);
        Ok(SocketAddr::new(self.bind, port.context("choose a lower --port")?))
    }

    /// Serves the loopback listeners `targets` on consecutive ports, until the runtime stops.
    pub(super) async fn serve(&self, dir: &Path, targets: Vec<SocketAddr>) -> Result<()> {
        let acceptor = acceptor(dir, &self.host)?;
        for (number, target) in targets.into_iter().enumerate() {
            let address = self.address(number)?;
            let listener = TcpListener::bind(address).await;
            let advice = || format!("cannot listen on {address}: check --bind and --port");
            tokio::spawn(proxy(listener.with_context(advice)?, acceptor.clone(), target));
        }
        Ok(())
    }
}

/// Returns the path of the certificate that clients must trust.
pub(super) fn authority_path(dir: &Path) -> PathBuf {
    dir.join("ca.crt")
}

/// Loads the network's certificate, creating it on the first run.
fn acceptor(dir: &Path, host: &str) -> Result<TlsAcceptor> {
    let server = dir.join(SERVER_FILE);
    if !server.exists() {
        let (authority, certificate_and_key) = generate(host)?;
        std::fs::write(authority_path(dir), authority)?;
        replace_private(&server, certificate_and_key.as_bytes())?;
    }
    let (certificate, key) =
        (CertificateDer::from_pem_file(&server)?, PrivateKeyDer::from_pem_file(&server)?);
    let config =
        ServerConfig::builder_with_provider(Arc::new(crypto::aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(vec![certificate], key)?;
    Ok(TlsAcceptor::from(Arc::new(config)))
}

/// Generates a certificate authority, and a certificate for `host` with its key. The authority's key
/// is discarded, so a phone that trusts it trusts no other site because of it.
fn generate(host: &str) -> Result<(String, String)> {
    let now = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_millis(Clock::system_ms());
    let params = |names: Vec<String>, common_name: String| {
        let mut params = CertificateParams::new(names)?;
        params.distinguished_name.push(DnType::CommonName, common_name);
        (params.not_before, params.not_after) = (now - DAY, now + DAY * VALID_DAYS);
        anyhow::Ok((params, KeyPair::generate()?))
    };
    let (mut authority, authority_key) =
        params(Vec::new(), format!("hundi test network {}", now.date()))?;
    authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    authority.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let authority = CertifiedIssuer::self_signed(authority, authority_key)?;
    let (mut server, key) = params(vec![host.to_owned()], host.to_owned())?;
    server.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    server.use_authority_key_identifier_extension = true;
    let server = server.signed_by(&key, &authority)?;
    Ok((authority.pem(), server.pem() + &key.serialize_pem()))
}

async fn proxy(listener: TcpListener, acceptor: TlsAcceptor, target: SocketAddr) {
    loop {
        let Ok((client, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let handshake = tokio::time::timeout(HANDSHAKE_TIMEOUT, acceptor.accept(client));
        // An error closes the connection, which is all that the client needs to know.
        tokio::spawn(async move {
            let mut client = handshake.await??;
            tokio::io::copy_bidirectional(&mut client, &mut TcpStream::connect(target).await?).await
        });
    }
}
