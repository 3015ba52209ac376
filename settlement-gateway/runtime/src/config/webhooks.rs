//! Settings for outbound requests: webhooks and push notifications.

use hundi_service::pasted;
use ipnet::IpNet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;

/// The system's CA bundle on Debian, Red Hat, SUSE, and Alpine or macOS.
const SYSTEM_BUNDLES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

static SYSTEM_AUTHORITIES: LazyLock<Option<Vec<CertificateDer<'static>>>> =
    LazyLock::new(|| SYSTEM_BUNDLES.iter().find_map(|it| read_certificates(it.as_ref()).ok()));

/// Trusted certificate authorities and reachable networks for webhooks and push notifications.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Webhooks {
    /// A PEM file of certificate authorities, trusted in addition to the system's and Mozilla's.
    pub ca_file: Option<PathBuf>,
    /// Internal networks that the bank's own webhooks may reach in addition to the public internet.
    pub bank_networks: Vec<IpNet>,
    /// Internal networks that customers' webhooks and push subscriptions may reach.
    pub customer_networks: Vec<IpNet>,
}

impl Webhooks {
    /// Loads CA certificates from `ca_file`, `SSL_CERT_FILE` and the system bundle.
    ///
    /// # Errors
    /// Fails if `ca_file` is unreadable or contains no certificate.
    pub fn authorities(&self) -> io::Result<Vec<CertificateDer<'static>>> {
        let own = self.ca_file.as_deref().map(|path| {
            read_certificates(path).map_err(|error| {
                let path = path.display();
                io::Error::other(format!("cannot use {path} ({error}): correct webhook_ca_file"))
            })
        });
        let named =
            std::env::var_os("SSL_CERT_FILE").and_then(|it| read_certificates(it.as_ref()).ok());
        Ok([own.transpose()?, named, SYSTEM_AUTHORITIES.clone()]
            .into_iter()
            .flatten()
            .flatten()
            .collect())
    }
}

pub(super) fn read_certificates(path: &Path) -> io::Result<Vec<CertificateDer<'static>>> {
    let bytes = std::fs::read(path)?;
    // Strip any byte order mark, which would make the PEM parser skip the first certificate.
    let bytes = pasted::text_of(&bytes).map_or(bytes, String::into_bytes);
    let all: Vec<_> = CertificateDer::pem_slice_iter(&bytes).filter_map(Result::ok).collect();
    if all.is_empty() { Err(io::Error::other("it has no PEM certificate")) } else { Ok(all) }
}
