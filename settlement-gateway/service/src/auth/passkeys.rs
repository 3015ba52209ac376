//! WebAuthn relying-party configuration for one origin.

use crate::error::Problem;
use hundi_gateway_types::base::error_code::ErrorCode;
use webauthn_rs::prelude::Url;
use webauthn_rs::{Webauthn, WebauthnBuilder};

/// The reason why an origin cannot support passkeys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
enum UnsupportedOrigin {
    #[error("browsers require a domain name, not a bare IP address")]
    NoDomain,
    #[error("browsers require https")]
    Insecure,
}

/// The WebAuthn relying party for one origin.
#[derive(Debug)]
pub struct Passkeys {
    pub origin: String,
    /// The name of the setting that configures the origin, for error messages.
    setting: &'static str,
    verifier: Result<Webauthn, UnsupportedOrigin>,
}

impl Passkeys {
    /// Configures passkeys for `origin`, which comes from the setting named `setting`.
    pub fn new(origin: &str, setting: &'static str) -> Self {
        Self { origin: origin.to_owned(), setting, verifier: build_verifier(origin) }
    }

    pub fn verifier(&self) -> Result<&Webauthn, Problem> {
        self.verifier.as_ref().map_err(|unfit| {
            let (origin, setting) = (&self.origin, self.setting);
            let detail = format!(
                "passkeys are unavailable at {origin}: {unfit}. Log in with your password; the bank's operator can set \
                 `{setting}` to an HTTPS URL with a domain name, such as https://pay.example.org"
            );
            Problem::conflict(detail).with_code(ErrorCode::NoPasskeys)
        })
    }
}

/// Builds the WebAuthn verifier. The origin must be an HTTPS domain or localhost.
fn build_verifier(origin: &str) -> Result<Webauthn, UnsupportedOrigin> {
    let url = Url::parse(origin).map_err(|_| UnsupportedOrigin::NoDomain)?;
    let host = url.domain().ok_or(UnsupportedOrigin::NoDomain)?;
    if url.scheme() != "https" && host != "localhost" {
        return Err(UnsupportedOrigin::Insecure);
    }
    let built = WebauthnBuilder::new(host, &url).and_then(WebauthnBuilder::build);
    built.map_err(|_| UnsupportedOrigin::NoDomain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passkeys_require_https_domain_or_localhost() {
        let unfit = |origin: &str| build_verifier(origin).err();
        for origin in
            ["https://pay.example.org", "https://pay.example.org:8443", "http://localhost:7480"]
        {
            assert_eq!(unfit(origin), None, "{origin}");
        }
        for origin in ["http://127.0.0.1:7480", "https://10.0.0.1", "https://[::1]:7480"] {
            assert_eq!(unfit(origin), Some(UnsupportedOrigin::NoDomain), "{origin}");
        }
        assert_eq!(unfit("http://pay.example.org"), Some(UnsupportedOrigin::Insecure));
    }
}
