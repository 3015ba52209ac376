//! Login types for the wallet page that the daemon serves locally.

use alloc::string::String;
use serde::{Deserialize, Serialize};

/// A login link for the wallet page, valid for one minute (`POST /v1/page`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = Opened))]
pub struct PageLink {
    /// Single-use URL to open in a browser on this machine.
    pub url: String,
}

/// Exchanges a login code for a session (`POST /v1/page/session`).
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "describe", schema(as = Enter))]
pub struct PageLogin {
    /// The part of the login URL after `#`.
    pub code: String,
}

/// A session of the wallet page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Session {
    /// Bearer token, valid until the daemon stops.
    pub token: String,
}
