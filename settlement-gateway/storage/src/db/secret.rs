//! The stored form of a secret that the gateway must read back, and so cannot hash.

use serde::{Deserialize, Serialize};

/// A secret in the customer database. The service's `secrets` module seals and opens it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Secret {
    /// Encrypted under a key that derives from `salt` and the private half of `sealing_key`.
    Sealed { salt: [u8; 16], sealing_key: [u8; 32], ciphertext: Vec<u8> },
    /// As 0.2.0 stored it. The upgrade of the books seals it.
    Plain(String),
}
