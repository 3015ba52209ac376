//! VAPID tokens (RFC 8292), which identify the bank to a push service. They are cached, because
//! push services ask senders not to renew them more than once an hour.

use data_encoding::BASE64URL_NOPAD;
use hundi_gateway_operations::events::push::encode_public_key;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use ureq::http::Uri;
use web_push_native::p256::ecdsa::signature::Signer;
use web_push_native::p256::ecdsa::{Signature, SigningKey};

/// Token lifetime in seconds: half the allowed maximum, to tolerate clock skew. A token is renewed
/// halfway through it.
const LIFETIME_SECONDS: u64 = 43_200;
/// Maximum number of push service origins with a cached token. A limit is needed because wallets
/// choose their push service.
const ORIGINS_MAX: usize = 1_000;

pub(super) struct Vapid {
    key: SigningKey,
    /// The bank's contact URL.
    contact: Option<String>,
    /// Cached `Authorization` headers with their signing times, by push service origin.
    headers: Mutex<BTreeMap<String, (u64, String)>>,
}

impl Vapid {
    pub(super) fn new(key: SigningKey, contact: Option<String>) -> Self {
        Self { key, contact, headers: Mutex::default() }
    }

    /// Returns the `Authorization` header for a subscription's endpoint.
    pub(super) fn header(&self, endpoint: &str, now: u64) -> String {
        let uri = endpoint.parse::<Uri>().unwrap_or_default();
        let origin = uri.scheme_str().zip(uri.authority());
        let origin = origin.map(|(scheme, host)| format!("{scheme}://{host}")).unwrap_or_default();
        let mut headers = self.headers.lock().unwrap_or_else(PoisonError::into_inner);
        headers.retain(|_, (signed, _)| (*signed..*signed + LIFETIME_SECONDS / 2).contains(&now));
        if headers.len() >= ORIGINS_MAX && !headers.contains_key(&origin) {
            return self.sign(&origin, now);
        }
        headers.entry(origin).or_insert_with_key(|origin| (now, self.sign(origin, now))).1.clone()
    }

    fn sign(&self, origin: &str, now: u64) -> String {
        let claims = json!({ "aud": origin, "exp": now + LIFETIME_SECONDS, "sub": self.contact });
        let signed = [json!({ "typ": "JWT", "alg": "ES256" }), claims]
            .map(|it| BASE64URL_NOPAD.encode(it.to_string().as_bytes()))
            .join(".");
        let signature: Signature = self.key.sign(signed.as_bytes());
        let signature = BASE64URL_NOPAD.encode(&signature.to_bytes());
        format!("vapid t={signed}.{signature}, k={}", encode_public_key(&self.key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_is_cached_per_origin_until_half_lifetime_or_clock_reset() {
        let vapid = Vapid::new(SigningKey::from_slice(&[7; 32]).unwrap(), None);
        let first = vapid.header("https://a.example/1", 100);
        assert_ne!(vapid.header("https://b.example/1", 100), first);
        assert_eq!(vapid.header("https://a.example/2", 3_700), first);
        let renewed = vapid.header("https://a.example/1", 100 + LIFETIME_SECONDS / 2);
        assert_ne!(renewed, first);
        assert_ne!(vapid.header("https://a.example/1", 200), renewed);
    }
}
