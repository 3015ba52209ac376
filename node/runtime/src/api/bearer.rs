//! Bearer tokens.

use axum::http::{HeaderMap, header};

/// Extracts the token from `Authorization: Bearer TOKEN`. The scheme is case-insensitive.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}
