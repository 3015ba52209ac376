//! Startup and runtime errors of the gateway.

use crate::http::public::PageError;
use hundi_gateway_runtime::bank::archiver::LoadError;
use hundi_gateway_runtime::bank::task::BankTaskError;
use hundi_gateway_runtime::config::compat::CompatApi;
use hundi_gateway_runtime::keys::KeysError;
use hundi_gateway_runtime::keys::certificates::CertifyError;
use hundi_gateway_storage::journal::StoreError;
use hundi_journal::bank::HandleError;
use hundi_journal::operation::InstallError;
use hundi_ledger::id::BankNumber;
use hundi_node::daemon::{self, StoreFailed};
use hundi_node::home::HomeError;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;
use thiserror::Error;
use tokio::task::JoinError;

/// An error that prevents the gateway from starting.
#[derive(Debug, Error)]
pub enum BuildError {
    /// The data directory cannot be used.
    #[error(transparent)]
    Home(#[from] HomeError),
    /// The bank's keys cannot be used.
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// The payment network's founding configuration (genesis file) does not list this bank.
    #[error(
        "the genesis file does not name bank {0}: the directory's files do not belong together"
    )]
    NotABank(BankNumber),
    /// The bank's journal cannot be used.
    #[error(transparent)]
    Journal(#[from] StoreError),
    /// The PostgreSQL journal is empty, but the data directory contains a journal.
    #[error(
        "the database is empty, but {0} contains this bank's journal: move it with \
         `hundi-gateway rebuild --from-journal`"
    )]
    Beside(PathBuf),
    /// The bank has no books, and `init` has not just made this directory.
    #[error(
        "the bank's books are missing: run `hundi-gateway restore`, or check the setting `store`. \
         Only if this bank has never had a customer, begin its books with `hundi-gateway init --books`"
    )]
    NoBooks,
    /// A production bank's books would be on one disk only.
    #[error(
        "a production bank needs a second copy of its books: set `mirror` to a file on another disk, \
         and `operations_file` beside it. Nothing was changed"
    )]
    NoMirror,
    /// A restore from a mirror or backup was interrupted.
    #[error(
        "`hundi-gateway restore` or `rebuild --from-backup` is running, or was interrupted: run it again"
    )]
    CutOff,
    /// A currency's limits contradict the defaults that apply to this bank.
    #[error(
        "currency_limits gives {0}: expected amounts in ascending order, so set the others too"
    )]
    Limits(String),
    /// The bank's state cannot be loaded from the journal.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// Old books cannot be upgraded while an older gateway uses them.
    #[error("{}", hundi_gateway_operations::migrate::OUTDATED_GATEWAYS)]
    OutdatedGateways,
    /// The upgrade of old books failed.
    #[error("cannot upgrade the books ({0}): nothing is lost, and the next start carries on")]
    Migrate(String),
    /// The monitoring listener cannot be bound.
    #[error("cannot listen on {address} ({error}): choose another --monitoring")]
    Monitoring {
        /// The configured listen address.
        address: SocketAddr,
        /// The underlying I/O error.
        error: std::io::Error,
    },
    /// The admin listener cannot be bound.
    #[error("cannot open the API at {address} ({error}): choose another --api")]
    Api {
        /// The configured listen address.
        address: SocketAddr,
        /// The underlying I/O error.
        error: std::io::Error,
    },
    /// The public listener cannot be bound.
    #[error("cannot listen on {address} ({error}): choose another --public")]
    People {
        /// The configured listen address.
        address: SocketAddr,
        /// The underlying I/O error.
        error: std::io::Error,
    },
    /// The listener of an emulated third-party API (compatibility API) cannot be bound.
    #[error(
        "cannot serve the {system} API on {address} ({error}): choose another address, as in compat = [\"{system}=127.0.0.1:8001\"]"
    )]
    Earlier {
        /// The emulated API whose listener failed.
        system: CompatApi,
        /// The configured listen address.
        address: SocketAddr,
        /// The underlying I/O error.
        error: std::io::Error,
    },
    /// The operations file, a recovery log on a second disk, cannot be written.
    #[error(
        "cannot write operations to {path} ({error}): check that its disk is mounted and writable. \
         Under systemd, add the path to `ReadWritePaths=`"
    )]
    OperationsFile {
        /// Path of the operations file.
        path: PathBuf,
        /// Description of the write failure.
        error: String,
    },
    /// The web wallet's files cannot be loaded.
    #[error(transparent)]
    Page(#[from] PageError),
    /// The gateway's peer-to-peer (mesh) node failed to start.
    #[error(transparent)]
    Node(#[from] daemon::StartError),
    /// The journal contains a certificate that is missing from the certificates file.
    #[error(
        "the journal has a certificate that the certificates file lacks: the file is an old copy, restore the newest"
    )]
    OlderCertificates,
    /// The certificate for a rotated bank key was installed too late to be accepted, and has been
    /// removed from the data directory.
    #[error(
        "{0}. The certificate was removed: restart with the previous key, then run `key rotate`. After a rebuild, add its backup's age to --overlap"
    )]
    LateCertificate(InstallError),
    /// A rejected certificate could not be removed from the data directory.
    #[error(transparent)]
    Withdraw(#[from] CertifyError),
    /// A certificate in the data directory cannot be installed.
    #[error("a certificate cannot be used: {0}")]
    Certificate(HandleError),
    /// The thread that owns the books exited during startup.
    #[error(transparent)]
    Bank(#[from] BankTaskError),
    /// A task panicked or was cancelled, which indicates a bug.
    #[error("an internal task failed: {0}")]
    Broken(#[from] JoinError),
}

/// An error that terminates a running gateway.
#[derive(Debug, Error)]
pub enum RunError {
    /// The thread that owns the books failed.
    #[error(transparent)]
    Bank(#[from] BankTaskError),
    /// The message store of the gateway's peer-to-peer (mesh) node failed.
    #[error("the node's store failed: {0}")]
    Node(#[from] StoreFailed),
    /// The gateway's peer-to-peer (mesh) node exited unexpectedly.
    #[error("the node stopped: see the log")]
    NodeStopped,
    /// The admin listener failed.
    #[error("the API stopped: {0}")]
    Api(std::io::Error),
    /// Graceful shutdown timed out.
    #[error("shutdown timed out after {0:?}: unanswered requests must be retried; see drain_s")]
    Unfinished(Duration),
    /// A task panicked or was cancelled, which indicates a bug.
    #[error("an internal task failed: {0}")]
    Broken(#[from] JoinError),
}
