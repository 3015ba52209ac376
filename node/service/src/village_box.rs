//! Names of village hubs (boxes): an address and a key prefix, as in `192.168.4.1-…`. They appear
//! on the hub's poster, in payment request hints and in the bank's records.

use hundi_ledger::id::AuthorId;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::str::FromStr;
use thiserror::Error;

/// TCP port of every village hub. It is fixed in the wallet page's Content Security Policy, which
/// phones cache.
pub const PORT: u16 = 4250;
/// Prefix of a hub name in a request hint or URL query.
const HINT_PREFIX: &str = "box=";
/// Number of hex digits of the hub's key in its name: enough to make finding another key with that
/// prefix infeasible.
const KEY_DIGITS: usize = 20;
/// Maximum host name length, in characters.
const HOST_MAX: usize = 63;

/// The name of a village hub: its host and a prefix of its public key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BoxName {
    host: String,
    key: String,
}

/// Error parsing a village hub's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BoxNameError {
    /// The text is not of the form `HOST-KEY`.
    #[error("this is not the name of a box: copy all of it, as `hundi box` prints it")]
    Form,
    /// The host is not a local address that a browser wallet can connect to.
    #[error(
        "phones reach a box only at a private IPv4 address such as 192.168.4.1, or a name that ends in .local"
    )]
    Host,
}

/// Returns whether an address is private, loopback or link-local.
pub fn is_near(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(it) => it.is_private() || it.is_loopback() || it.is_link_local(),
        IpAddr::V6(it) => it.is_loopback() || it.is_unique_local() || it.is_unicast_link_local(),
    }
}

impl BoxName {
    /// Creates the name of the hub at `host` with `author`'s key.
    ///
    /// # Errors
    /// Fails if `host` is neither a local IPv4 address nor a `.local` name.
    pub fn new(host: &str, author: &AuthorId) -> Result<Self, BoxNameError> {
        format!("{host}-{}", &author.key.to_string()[..KEY_DIGITS]).parse()
    }

    /// Finds a hub name (`box=…`) in a request hint, link or message.
    pub fn find(text: &str) -> Option<Self> {
        let lower = text.to_ascii_lowercase();
        let (_, rest) = lower.split_once(HINT_PREFIX)?;
        let is_inside = |it: char| it.is_ascii_alphanumeric() || ".-".contains(it);
        rest.split(|it| !is_inside(it)).next()?.trim_end_matches('.').parse().ok()
    }

    /// Formats the name as `box=NAME`, for a request hint or URL query.
    pub fn hint(&self) -> String {
        format!("{HINT_PREFIX}{self}")
    }

    /// Returns the host name or IP address.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns whether `author`'s key starts with the key prefix in this name.
    pub fn has_key(&self, author: &AuthorId) -> bool {
        author.key.to_string().starts_with(&self.key)
    }
}

impl FromStr for BoxName {
    type Err = BoxNameError;

    fn from_str(text: &str) -> Result<Self, BoxNameError> {
        let text = text.trim().to_ascii_lowercase();
        let (host, key) = text.rsplit_once('-').ok_or(BoxNameError::Form)?;
        if key.len() != KEY_DIGITS || !key.bytes().all(|it| it.is_ascii_hexdigit()) {
            return Err(BoxNameError::Form);
        }
        let is_label = |it: &str| {
            !it.is_empty() && it.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-')
        };
        let is_local = host.len() <= HOST_MAX && host.strip_suffix(".local").is_some_and(is_label);
        if !is_local && !host.parse::<Ipv4Addr>().is_ok_and(|it| is_near(it.into())) {
            return Err(BoxNameError::Host);
        }
        Ok(Self { host: host.to_owned(), key: key.to_owned() })
    }
}

impl fmt::Display for BoxName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.host, self.key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::id::{BankNumber, PublicKey};

    #[test]
    fn hub_address_is_parsed_from_text_and_must_be_local() {
        let author = |byte| AuthorId { bank: BankNumber(1), key: PublicKey([byte; 32]) };
        for host in ["192.168.4.1", "10.42.0.1", "tea-stall.local"] {
            let name = BoxName::new(host, &author(0xab)).unwrap();
            assert!(name.has_key(&author(0xab)) && !name.has_key(&author(0xac)));
            let hint = name.hint();
            for text in [
                hint.to_uppercase(),
                format!("https://pay.example/?{hint}#pay=AbC"),
                format!("हमारा बॉक्स: https://pay.example/?{hint}."),
            ] {
                assert_eq!(BoxName::find(&text).as_ref(), Some(&name), "{text}");
            }
            assert_eq!(BoxName::find(&hint[..hint.len() - 1]), None);
        }
        for host in ["8.8.8.8", "0.0.0.0", "pay.example", "a.b.local", ".local", "a/b.local", ""] {
            assert_eq!(BoxName::new(host, &author(1)), Err(BoxNameError::Host), "{host}");
        }
    }

    #[test]
    fn local_address_check_covers_ipv4_and_ipv6() {
        for (address, near) in [
            ("172.16.0.9", true),
            ("::ffff:192.168.1.2", true),
            ("fd00::1", true),
            ("172.32.0.9", false),
            ("::ffff:203.0.113.9", false),
            ("2001:db8::1", false),
        ] {
            assert_eq!(is_near(address.parse().unwrap()), near, "{address}");
        }
    }
}
