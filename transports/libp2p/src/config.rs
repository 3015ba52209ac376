//! Start-up configuration of the libp2p transport, and its validation.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use thiserror::Error;

use crate::limits::{Limits, NETWORK_TAG_BYTES_MAX, REACH_MAX};

/// Allowlist of the remote listen addresses that a node may dial and keep links with.
///
/// A node with such a list dials every address on it, and refuses peers that announce none of them.
/// It simulates geography in tests on one machine. It is not a security boundary, because peers
/// announce their own addresses.
pub type ReachList = BTreeSet<SocketAddr>;

/// Configuration for [`crate::start`].
#[derive(Clone, Debug)]
pub struct Config {
    /// TCP addresses to listen on. Port 0 selects a free port, which [`crate::Event::Listening`]
    /// reports.
    pub listen: Vec<SocketAddr>,
    /// Whether to discover peers and announce this node with mDNS, on every interface.
    pub mdns: bool,
    /// Network identifier, included in every protocol name to keep networks separate: 1 to
    /// [`NETWORK_TAG_BYTES_MAX`] bytes of `a-z`, `0-9` and `-`. Opaque to the transport.
    pub network_tag: String,
    /// Allowlist of peer addresses. `None` allows links with any peer.
    pub reach: Option<ReachList>,
    /// Resource limits. The defaults suit a phone.
    pub limits: Limits,
}

impl Config {
    /// Returns a configuration that listens on `listen`, without mDNS or an allowlist of peer
    /// addresses.
    pub fn new(network_tag: impl Into<String>, listen: Vec<SocketAddr>) -> Self {
        Config {
            listen,
            mdns: false,
            network_tag: network_tag.into(),
            reach: None,
            limits: Limits::default(),
        }
    }
}

/// Reason why the libp2p transport failed to start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The network tag is empty, too long, or contains characters other than `a-z`, `0-9` and `-`.
    #[error("network tag {tag:?}: 1 to {NETWORK_TAG_BYTES_MAX} characters of a-z, 0-9 and -")]
    NetworkTag {
        /// The invalid tag.
        tag: String,
    },
    /// A listen address is in use, not local or not permitted.
    #[error("cannot listen on {address}: {reason}")]
    Listen {
        /// The address that could not be bound.
        address: SocketAddr,
        /// The operating system's error message.
        reason: String,
    },
    /// mDNS failed to start, because multicast is unavailable or not permitted.
    #[error("cannot start mDNS: {0}")]
    Mdns(std::io::Error),
    /// The allowlist of peer addresses is too long.
    #[error("reach list has {addresses} addresses; at most {REACH_MAX} are allowed")]
    ReachTooLong {
        /// Number of addresses in the list.
        addresses: usize,
    },
    /// libp2p rejected its parameters, which indicates a bug in this crate.
    #[error("libp2p: {0}")]
    Parameters(String),
}

/// Validates a network tag's length and characters.
///
/// # Errors
/// Returns [`StartError::NetworkTag`] if the tag is invalid.
pub(crate) fn check_network_tag(tag: &str) -> Result<(), StartError> {
    let length = (1..=NETWORK_TAG_BYTES_MAX).contains(&tag.len());
    let characters = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if length && tag.bytes().all(characters) {
        Ok(())
    } else {
        Err(StartError::NetworkTag { tag: tag.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_network_tags_are_rejected() {
        for good in ["a", "hundi-1", &"x".repeat(NETWORK_TAG_BYTES_MAX)] {
            assert!(check_network_tag(good).is_ok(), "{good}");
        }
        for bad in ["", "A", "a/b", "a b", "ü", &"x".repeat(NETWORK_TAG_BYTES_MAX + 1)] {
            assert!(check_network_tag(bad).is_err(), "{bad}");
        }
    }
}
