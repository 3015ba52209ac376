//! TLS for PostgreSQL connections, using rustls. The server's certificate chain and host name are
//! always verified.

use hundi_service::pasted;
use std::io;
use std::path::Path;
use std::sync::Arc;
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

/// The usual path of the system CA bundle.
pub(super) const ROOTS: &str = "/etc/ssl/certs/ca-certificates.crt";

/// The ALPN protocol name, required for `sslnegotiation=direct`.
const PROTOCOL: &[u8] = b"postgresql";

/// Builds a TLS connector that trusts the CA certificates in a PEM file.
///
/// # Errors
/// Fails if the file is unreadable or has no usable certificate.
pub(super) fn connector(roots: &Path) -> io::Result<MakeRustlsConnect> {
    let wrong = |error: &dyn std::fmt::Display| {
        let place = roots.display();
        io::Error::other(format!("{place} has no certificates ({error}): see sslrootcert"))
    };
    let mut store = RootCertStore::empty();
    let bytes = std::fs::read(roots).map_err(|error| wrong(&error))?;
    // Strip any byte order mark, which would hide the first certificate. Fall back to the raw
    // bytes, since text between certificates may use any encoding.
    let bytes = pasted::text_of(&bytes).map_or(bytes, String::into_bytes);
    let certificates = CertificateDer::pem_slice_iter(&bytes);
    // Skip unparsable certificates, which system bundles sometimes contain.
    store.add_parsable_certificates(certificates.filter_map(Result::ok));
    if store.is_empty() {
        return Err(wrong(&"none could be parsed"));
    }
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let config = config.with_safe_default_protocol_versions().map_err(io::Error::other)?;
    let mut config = config.with_root_certificates(store).with_no_client_auth();
    config.alpn_protocols.push(PROTOCOL.to_vec());
    Ok(MakeRustlsConnect::new(config))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::postgres::Address;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;
    use tokio_rustls::TlsAcceptor;
    use tokio_rustls::rustls::ServerConfig;
    use tokio_rustls::rustls::pki_types::PrivateKeyDer;

    /// A self-signed certificate for db.example, valid until 2120.
    const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----
MIIBIDCB06ADAgECAgEBMAUGAytlcDAVMRMwEQYDVQQDDApkYi5leGFtcGxlMCAX
DTIwMDEwMTAwMDAwMFoYDzIxMjAwMTAxMDAwMDAwWjAVMRMwEQYDVQQDDApkYi5l
eGFtcGxlMCowBQYDK2VwAyEA3IiUE/QgWyYPo9HzUZtHZl6EhiuheFsSRPUse8jY
PfejRjBEMBUGA1UdEQQOMAyCCmRiLmV4YW1wbGUwDAYDVR0TAQH/BAIwADAdBgNV
HQ4EFgQURgbTXNyDDC7n2tYUcmLGIveihaAwBQYDK2VwA0EAc2aWsiAj40BnaMUr
lbUdGHnKOljQA8QaZ7Dvy1yHDN0iJSLb9Y4+wtELlv1Zflieymy96DsbUh6YPHpL
oMBnBw==
-----END CERTIFICATE-----";
    /// The certificate's private key, used only in this test.
    const KEY: &str = "-----BEGIN PRIVATE KEY-----
MC4CAQAwBQYDK2VwBCIEIHBJvPff15VbzW2obLrtHgok5Xo8DLg0FoJeWxd92VfG
-----END PRIVATE KEY-----";
    /// An unrelated certificate for the same host name.
    const OTHER: &str = "-----BEGIN CERTIFICATE-----
MIIBVTCCAQegAwIBAgIUBaznqQwZP9blOQNpo2xwKH3YC10wBQYDK2VwMBUxEzAR
BgNVBAMMCmRiLmV4YW1wbGUwIBcNMjYxMjE4MjIyNDEwWhgPMjEyNjExMjQyMjI0
MTBaMBUxEzARBgNVBAMMCmRiLmV4YW1wbGUwKjAFBgMrZXADIQBwMXYm0g/YlPOg
ZT+BGniN6Sl4ms+ULlNWW5z8PtySM6NnMGUwHQYDVR0OBBYEFJeG1qSqdxXEtw4L
lXFv4OEaVpWeMB8GA1UdIwQYMBaAFJeG1qSqdxXEtw4LlXFv4OEaVpWeMBUGA1Ud
EQQOMAyCCmRiLmV4YW1wbGUwDAYDVR0TAQH/BAIwADAFBgMrZXADQQCmCxVD6u8m
CCSynGORdQiYivL9jwW/nTAmwQMLWIL6VpJGkyTaiH0x/NS00ie2GBOd2NxIBkdP
kMyx8vW6X4sD
-----END CERTIFICATE-----";

    /// Runs a mock PostgreSQL server that implements only the TLS and startup handshakes.
    async fn serve(listener: TcpListener, direct: bool) {
        let certificate = CertificateDer::from_pem_slice(CERTIFICATE.as_bytes()).unwrap();
        let key = PrivateKeyDer::from_pem_slice(KEY.as_bytes()).unwrap();
        let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
        let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let mut config = config.with_single_cert(vec![certificate], key).unwrap();
        config.alpn_protocols.push(b"postgresql".to_vec());
        let acceptor = TlsAcceptor::from(Arc::new(config));
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            if !direct {
                // Read the client's SSLRequest and accept it.
                stream.read_exact(&mut [0; 8]).await.unwrap();
                stream.write_all(b"S").await.unwrap();
            }
            let Ok(mut stream) = acceptor.accept(stream).await else { continue };
            assert_eq!(stream.get_ref().1.alpn_protocol(), Some(PROTOCOL));
            let length = stream.read_u32().await.unwrap() as usize;
            stream.read_exact(&mut vec![0; length - 4]).await.unwrap();
            // Send AuthenticationOk and ReadyForQuery.
            stream.write_all(b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I").await.unwrap();
            stream.flush().await.unwrap();
        }
    }

    #[test]
    fn tls_connection_requires_trusted_certificate_matching_host_name() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let dir = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = dir.path().join(name);
            std::fs::write(&path, text).unwrap();
            path.display().to_string()
        };
        let marked = format!("\u{feff}{CERTIFICATE}");
        let (trusted, other) = (file("trusted", &marked), file("other", OTHER));
        let empty = file("empty", "no certificate");
        let [port, direct] = [false, true].map(|direct| {
            runtime.block_on(async {
                let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
                let port = listener.local_addr().unwrap().port();
                tokio::spawn(serve(listener, direct));
                port
            })
        });
        let connect = |name: &str, roots: &str, port: u16, how: &str| {
            // The mock server answers no queries, so disable the read-write check.
            let url = format!(
                "postgres://hundi@{name}:{port}/bank?hostaddr=127.0.0.1&sslrootcert={roots}\
                 &target_session_attrs=any{how}"
            );
            let address = Address::parse(&url).unwrap();
            let tls = connector(address.roots().unwrap()).unwrap();
            let config = address.servers(|_| None).unwrap().remove(0);
            runtime.block_on(async { config.connect(tls).await.map(drop).is_ok() })
        };
        assert!(connect("db.example", &trusted, port, ""));
        assert!(connect("db.example", &trusted, direct, "&sslnegotiation=direct"));
        assert!(!connect("other.example", &trusted, port, ""));
        assert!(!connect("db.example", &other, port, ""));
        assert!(connector(Path::new(&empty)).is_err());
    }
}
