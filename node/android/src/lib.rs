//! Native library of the Android app: the daemon, its bank link and the wallet API behind JNI.
//!
//! Java reports platform state and executes commands; every decision is made here. [`App`] has no
//! JNI types or globals, so tests can run several phones in one process. See
//! `docs/internals/android.md`.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod app;
mod background;
mod device;
mod events;
mod files;
mod incidents;
mod jni;
mod keys;
#[cfg(target_os = "android")]
mod ndk;
mod nfc;
mod node;
mod notifications;
mod page_store;
mod platform;
mod rounds;
mod schedule;
mod self_test;
mod vouchers;

pub use app::App;
