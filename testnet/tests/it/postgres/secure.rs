//! Tests a TLS connection to the database: the server's host name is verified, and SCRAM channel
//! binding ties the password exchange to that connection.

use super::compatible_databases::{commit_initial_events, run};
use super::engine::{options, server};
use hundi_gateway_storage::fixtures::network;
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::postgres::{Address, Postgres};
use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};

/// Self-signed test certificate for `db.example`, valid until 2126. `KEY` is its private key.
const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----
MIIBljCCATugAwIBAgIUCkTS0lghLUJ9XbtVubb0QmMkQzEwCgYIKoZIzj0EAwIw
FTETMBEGA1UEAwwKZGIuZXhhbXBsZTAgFw0yNjEyMjEyMTMzMTJaGA8yMTI2MTEy
NzIxMzMxMlowFTETMBEGA1UEAwwKZGIuZXhhbXBsZTBZMBMGByqGSM49AgEGCCqG
SM49AwEHA0IABEuPd2kS6NC6TDQoN7cmwiwfJFo6XNGXdmk50IPIZiczujV9ILGT
kYp7xnluVt6UyaWM8ZAWHgdkffDVnmiQQNmjZzBlMB0GA1UdDgQWBBT0zXOwJbC4
tLpM8OPuystA1NjyTDAfBgNVHSMEGDAWgBT0zXOwJbC4tLpM8OPuystA1NjyTDAV
BgNVHREEDjAMggpkYi5leGFtcGxlMAwGA1UdEwEB/wQCMAAwCgYIKoZIzj0EAwID
SQAwRgIhAK1AZ0Lbad91bnwUUTI/c/kyWbl4FJC6saBwJhnAMHsxAiEAnCeYCeWn
3JjEvVN9dFjLXKwIdowDVHPBKROxXaLvNxY=
-----END CERTIFICATE-----";
const KEY: &str = "-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgPjX63Es5tRk0qZsY
zIQAu5CIOADxTQJ0f7hQr0cH7FWhRANCAARLj3dpEujQukw0KDe3JsIsHyRaOlzR
l3ZpOdCDyGYnM7o1fSCxk5GKe8Z5blbelMmljPGQFh4HZH3w1Z5okEDZ
-----END PRIVATE KEY-----";

#[test]
#[ignore = "postgres: needs postgres"]
fn tls_login_with_channel_binding_checks_password() {
    let (mut server, socket) = server();
    commit_initial_events(&socket);
    let data = server.dir().join("data");
    let owner = data.metadata().unwrap();
    for (name, text) in [("server.crt", CERTIFICATE), ("server.key", KEY)] {
        let path = data.join(name);
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
        chown(&path, Some(owner.uid()), Some(owner.gid())).unwrap();
    }
    // Derive a loopback address from the process ID, so that no other test process uses it.
    let [_, high, middle, low] = std::process::id().to_be_bytes();
    let place = format!("127.{high}.{middle}.{low}");
    let rule = format!("hostssl all all {place}/8 scram-sha-256\n");
    std::fs::write(data.join("pg_hba.conf"), format!("local all all trust\n{rule}")).unwrap();
    for sql in [
        "ALTER USER hundi PASSWORD 'open sesame'",
        "ALTER SYSTEM SET ssl = on",
        &format!("ALTER SYSTEM SET listen_addresses = '{place}'"),
    ] {
        run(&server, sql);
    }
    server.kill().unwrap();
    server.start_again().unwrap();
    let roots = server.dir().join("roots.pem");
    std::fs::write(&roots, CERTIFICATE).unwrap();
    let open = |password: &str| {
        let address = format!(
            "postgres://hundi:{password}@db.example/postgres?hostaddr={place}&sslrootcert={}\
             &channel_binding=require",
            roots.display()
        );
        Postgres::open(&Address::parse(&address).unwrap(), options(), network().id())
    };
    assert!(!open("open%20sesame").unwrap().events().unwrap().is_empty());
    assert!(open("sesame").is_err());
}
