//! Request and response types of the device API and the customer API, shared by the servers, CLI,
//! browser wallet and tests. Amounts are integer minor units; times are Unix seconds. The crate
//! also compiles to WebAssembly.
//!
//! Fields are only ever added. Unknown request fields are rejected, to catch misspellings.

// The `describe` feature (OpenAPI schemas) needs `std`.
#![cfg_attr(not(feature = "describe"), no_std)]

extern crate alloc;

pub mod app;
pub mod codes;
pub mod cover;
pub mod customer;
pub mod mail;
pub mod mesh;
pub mod page;
pub mod payment;
pub mod phone_wallet;
pub mod routing;
pub mod wallet;

use alloc::boxed::Box;
use alloc::string::String;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A request or response body: serialisable, deserialisable and, with the `describe` feature, with
/// an OpenAPI schema.
pub trait Typed: Serialize + DeserializeOwned + Described + Send + 'static {}

impl<T: Serialize + DeserializeOwned + Described + Send + 'static> Typed for T {}

#[cfg(not(feature = "describe"))]
use core::any::Any as Described;
#[cfg(feature = "describe")]
use utoipa::ToSchema as Described;

/// An error response (RFC 9457, `application/problem+json`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Problem {
    /// A short name of the kind of problem.
    pub title: String,
    /// The HTTP status.
    pub status: u16,
    /// The cause, the affected item and the next step.
    pub detail: String,
    /// Stable error code, for clients that translate the message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// Whether to send the same request again. Absent means no.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retryable: Option<bool>,
    /// For some of the bank's codes, the values from which to build a message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub params: Option<Box<serde_json::Value>>,
}

/// The software that a device runs (`GET /v1/version`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Version {
    /// The release, such as `0.2.0`.
    pub version: String,
    /// The commit of an optimised build, or `debug`.
    pub build: String,
}

impl Version {
    /// Combines a release and its build.
    pub fn new(version: &str, build: &str) -> Self {
        Self { version: version.into(), build: build.into() }
    }
}

/// An empty object.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Done {}
