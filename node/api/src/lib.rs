//! The device's API: one type per request and answer, for the daemon that serves it and for whoever asks: the command
//! line, the page, tests. Amounts are whole minor units of a currency, times are Unix seconds. It compiles for a
//! browser as well.
//!
//! Fields are only ever added. A request with a field that there is not is refused: it would be a misspelt one.

// A description needs std.
#![cfg_attr(not(feature = "describe"), no_std)]

extern crate alloc;

pub mod codes;
pub mod counter;
pub mod mesh;
pub mod page;
pub mod people;
pub mod wallet;

use alloc::string::String;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A request or an answer: it is read, written and, where an API describes itself, described.
pub trait Typed: Serialize + DeserializeOwned + Described + Send + 'static {}

impl<T: Serialize + DeserializeOwned + Described + Send + 'static> Typed for T {}

#[cfg(not(feature = "describe"))]
use core::any::Any as Described;
#[cfg(feature = "describe")]
use utoipa::ToSchema as Described;

/// A refusal (RFC 9457, `application/problem+json`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Problem {
    /// A short name of the kind of problem.
    pub title: String,
    /// The HTTP status.
    pub status: u16,
    /// What happened, to which item, and what to do.
    pub detail: String,
    /// A word for the reason that stays the same, where a page has to say it in other languages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
}

/// The answer of what has nothing to say.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Done {}
