//! An empty crate that depends on the workspace's third-party crates, with every feature that any
//! member or test enables (a "workspace hack").
//!
//! Cargo unifies features only among the selected packages. Because each member has this crate as a
//! dev-dependency, `cargo test -p` selects the same features as the workspace, and reuses its build.
//! `testnet/lint/features.sh` checks that the list is complete.
