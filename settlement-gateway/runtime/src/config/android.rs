//! Configuration for the Android app: the release to offer and the device integrity policy.

pub mod policy;
pub mod release;

pub use policy::IntegrityPolicy;
pub(super) use policy::{SIGNALS_ALLOWED, parse_signals};
pub use release::{Release, ReleaseError};

/// Configuration for the Android app.
#[derive(Clone, Debug, Default)]
pub struct Android {
    /// The app that the public listener offers for download, if any.
    pub release: Option<Release>,
    /// The policy for integrity reports. It also applies if the app is distributed elsewhere.
    pub integrity: IntegrityPolicy,
}
