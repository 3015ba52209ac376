//! Certificate management: drafts, signs and installs the certificates of a bank's online keys. If
//! the root key is on another machine, the signing request and the certificates are exchanged as
//! files.

use super::KeysError;
use hundi_ledger::codec::{self, DecodeError, List};
use hundi_ledger::id::{BankNumber, NetworkId, PublicKey};
use hundi_ledger::limits::CERTIFICATES_PER_BANK_MAX;
use hundi_ledger::record::certificate::{Certificate, EpochBound, ROLE_ISSUE, ROLE_SETTLE};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::{Definition, Network};
use hundi_ledger::record::{Signed, VERSION, Verified, sign};
use hundi_ledger::sign::Verifier;
use hundi_ledger::trust::{Trust, VerifyError};
use hundi_node_runtime::home::{Home, HomeError};
use hundi_transports::container;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use thiserror::Error;

/// The file of public certificates, which the gateway installs at startup.
pub const CERTIFICATES_FILE: &str = "certificates";
/// The file that holds a certificate signing request for an offline root key.
pub const REQUEST_FILE: &str = "request";
/// A margin added to a rotated key's expiry, in epochs (the bank's numbered time periods). The
/// epoch counter can run ahead of the clock and so expire the key early: each restart and device
/// freeze advances it, and a restore skips ahead. The margin does not help a key thief, who could
/// backdate signatures anyway.
const EPOCHS_AHEAD: u64 = 1_024;
/// The maximum encoded size of an unsigned certificate.
const DRAFT_BYTES_MAX: usize = 1024;

/// A certificate with a verified signature from its bank's root key.
pub type Certified = Verified<Signed<Certificate>>;

/// An error while requesting, signing or installing a certificate.
#[derive(Debug, Error)]
pub enum CertifyError {
    /// The data directory cannot be used.
    #[error(transparent)]
    Home(#[from] HomeError),
    /// The bank's keys cannot be used.
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// A file cannot be read.
    #[error("{path}: {error}")]
    Read {
        /// The file's path.
        path: PathBuf,
        /// The read error.
        error: container::ReadError,
    },
    /// A file cannot be written.
    #[error("{path}: {error}")]
    Write {
        /// The file's path.
        path: PathBuf,
        /// The write error.
        error: container::WriteError,
    },
    /// The file is not a certificate signing request.
    #[error("{0} is not a certificate signing request: `key rotate` and `init` create one")]
    NoRequest(PathBuf),
    /// A requested certificate is invalid, because of a bug or a tampered request.
    #[error("the root cannot sign this request: {0}")]
    Draft(#[from] DecodeError),
    /// The file does not contain certificates for this network.
    #[error("the file has no certificates of this network: `key certify` writes them")]
    NoCertificates,
    /// A certificate was not signed by the bank's root key.
    #[error("the bank's root did not sign a certificate in the file: {0}")]
    Verify(#[from] VerifyError),
    /// A certificate belongs to a different bank than those already installed.
    #[error("a certificate in the file belongs to bank {0}, not to this bank")]
    OtherBank(BankNumber),
    /// The certificate number is already in use. A new request gets the next number.
    #[error("this bank already has another certificate {0}: make a new request")]
    Taken(u16),
    /// The bank has used every certificate number.
    #[error("the bank has used all 65,535 certificate numbers")]
    TooMany,
}

/// The role of an online key, which determines the records that it may sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Signs offline spending allowances (grants) and orders that block a device (freezes).
    Issue,
    /// Signs each device's settlement status (checkpoint) and the bank's periodic status broadcast
    /// (bulletin).
    Settle,
}

impl Role {
    /// Returns the name used on the command line and in key labels.
    pub fn name(self) -> &'static str {
        match self {
            Role::Issue => "issue",
            Role::Settle => "settle",
        }
    }

    pub(super) fn bit(self) -> u8 {
        match self {
            Role::Issue => ROLE_ISSUE,
            Role::Settle => ROLE_SETTLE,
        }
    }
}

/// A certificate signing request for a bank's root key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The network that the certificates are for.
    pub network: NetworkId,
    /// The unsigned certificates.
    pub drafts: Vec<Certificate>,
}

impl Request {
    /// Writes the request to a file.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, path: &Path) -> Result<(), CertifyError> {
        let mut items = vec![self.network.0.to_vec()];
        items.extend(self.drafts.iter().map(codec::encode));
        write(path, &items)
    }

    /// Reads a request from a file.
    ///
    /// # Errors
    /// Fails if the file is unreadable or is not a signing request.
    pub fn read(path: &Path) -> Result<Self, CertifyError> {
        let items = read(path)?;
        let no_request = || CertifyError::NoRequest(path.to_owned());
        let (network, drafts) = items.split_first().ok_or_else(no_request)?;
        let network = NetworkId(network.as_slice().try_into().map_err(|_| no_request())?);
        let drafts = drafts.iter().map(|draft| codec::decode(draft, DRAFT_BYTES_MAX));
        let drafts = drafts.collect::<Result<_, _>>().map_err(|_| no_request())?;
        Ok(Self { network, drafts })
    }

    /// Signs the drafts with the root key in `home` and returns the encoded certificates.
    ///
    /// # Errors
    /// Fails if the root key is missing or a draft is invalid.
    pub fn certify(&self, home: &Home) -> Result<Vec<Vec<u8>>, CertifyError> {
        let root = super::root(home)?;
        let certify = |draft: &Certificate| {
            let signed = sign(&self.network, draft.clone(), &root)?;
            Ok(Item::Certificate(signed.into_inner()).encode())
        };
        self.drafts.iter().map(certify).collect()
    }
}

/// Builds the first, still unsigned certificate for a signing role (issuing or settlement).
pub(super) fn draft_first(
    bank: BankNumber,
    number: u16,
    role: Role,
    key: PublicKey,
) -> Certificate {
    let honours = List::default();
    Certificate { version: VERSION, bank, number, key, roles: role.bit(), honours }
}

/// Builds the unsigned certificate with which `key` takes over a signing role (issuing or
/// settlement). Earlier keys of that role can still sign for `overlap` after `now` (Unix seconds).
///
/// # Errors
/// Fails if no certificate number is left.
pub(super) fn draft_next(
    installed: &[Certificate],
    network: &Definition,
    (role, key): (Role, PublicKey),
    now: u64,
    overlap: Duration,
) -> Result<Certificate, CertifyError> {
    let last = installed.iter().max_by_key(|installed| installed.number);
    let last = last.ok_or(CertifyError::TooMany)?;
    let elapsed = now.saturating_sub(u64::from(network.start)).saturating_add(overlap.as_secs());
    let epoch = elapsed.div_ceil(u64::from(network.epoch_seconds.max(1)));
    let epoch = epoch.saturating_add(EPOCHS_AHEAD);
    let epoch = u32::try_from(epoch).unwrap_or(u32::MAX);
    // A key's expiry is announced in its successor's certificate. A device may have missed that
    // one, so each new certificate repeats all earlier expiries.
    let of_role = installed.iter().filter(|installed| installed.roles == role.bit());
    let mut bounds: BTreeMap<u16, u32> =
        of_role.map(|installed| (installed.number, epoch)).collect();
    for bound in installed.iter().flat_map(|installed| installed.honours.iter()) {
        let least = bounds.entry(bound.certificate).or_insert(bound.epoch_last);
        *least = bound.epoch_last.min(*least);
    }
    // Devices evicted the older certificates long ago.
    bounds.retain(|number, _| usize::from(last.number - number) < 2 * CERTIFICATES_PER_BANK_MAX);
    let honour = |(certificate, epoch_last)| EpochBound { certificate, epoch_last };
    Ok(Certificate {
        version: VERSION,
        bank: last.bank,
        number: last.number.checked_add(1).ok_or(CertifyError::TooMany)?,
        key,
        roles: role.bit(),
        honours: List::new(bounds.into_iter().map(honour).collect())
            .map_err(|_| CertifyError::TooMany)?,
    })
}

/// Loads and verifies the installed certificates, sorted by number.
///
/// # Errors
/// Fails if there are none, or if one is not signed by a root key of the network.
pub fn load_installed(home: &Home) -> Result<Vec<Certified>, KeysError> {
    let path = home.dir().join(CERTIFICATES_FILE);
    if !path.exists() {
        return Err(KeysError::Uncertified(path));
    }
    let contents = container::read_file(&path)
        .map_err(|error| KeysError::Certificates { path: path.clone(), error })?;
    let network = home.network()?;
    let mut installed = verify(&network, &contents.items)
        .map_err(|_| KeysError::OtherCertificates(path.clone()))?
        .ok_or(KeysError::OtherCertificates(path))?;
    installed.sort_by_key(|installed| installed.number);
    Ok(installed)
}

/// Verifies and installs encoded certificates. They take effect when the gateway next starts.
///
/// # Errors
/// Fails if a certificate is not this bank's, or if its number is already in use.
pub fn install(
    home: &Home,
    network: &Network,
    items: &[Vec<u8>],
) -> Result<Vec<Certified>, CertifyError> {
    let new = verify(network, items)?.ok_or(CertifyError::NoCertificates)?;
    save(home, &merge(home, &new)?)?;
    Ok(new)
}

/// Returns the installed certificates together with `new`, sorted by number.
pub(super) fn merge(home: &Home, new: &[Certified]) -> Result<Vec<Certified>, CertifyError> {
    let mut all: BTreeMap<u16, Certified> = BTreeMap::new();
    let old = match load_installed(home) {
        Err(KeysError::Uncertified(_)) => Vec::new(),
        old => old?,
    };
    for one in old.into_iter().chain(new.iter().cloned()) {
        let first = all.values().next();
        if first.is_some_and(|first| first.bank != one.bank) {
            return Err(CertifyError::OtherBank(one.bank));
        }
        match all.get(&one.number) {
            Some(held) if supersedes(held, &one) => {}
            Some(held) if !supersedes(&one, held) => return Err(CertifyError::Taken(one.number)),
            _ => drop(all.insert(one.number, one)),
        }
    }
    Ok(all.into_values().collect())
}

pub(super) fn save(home: &Home, all: &[Certified]) -> Result<(), CertifyError> {
    let items = all.iter().map(|it| Item::Certificate(it.clone().into_inner()).encode());
    write(&home.dir().join(CERTIFICATES_FILE), &Vec::from_iter(items))
}

/// Whether `new` is the certificate `old`, or retires it.
fn supersedes(new: &Signed<Certificate>, old: &Signed<Certificate>) -> bool {
    new.id() == old.id() || new.number == old.number && new.is_retired() && new.id() > old.id()
}

/// Whether the encoded certificates `installed` include or retire all of `journalled`.
pub fn includes(network: &NetworkId, installed: &[Vec<u8>], journalled: &[Vec<u8>]) -> bool {
    let decode = |it: &Vec<u8>| Signed::decode(network, it).ok();
    let installed = Vec::from_iter(installed.iter().filter_map(decode));
    journalled
        .iter()
        .map(decode)
        .all(|old| old.is_some_and(|old| installed.iter().any(|new| supersedes(new, &old))))
}

/// Removes a certificate that the gateway rejected at startup. Later certificates go too, because
/// they repeat its key expiry times. None of them has been published to devices.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn withdraw(home: &Home, number: u16) -> Result<(), CertifyError> {
    let remaining = load_installed(home)?.into_iter().filter(|installed| installed.number < number);
    save(home, &Vec::from_iter(remaining))
}

/// Decodes and verifies certificates. Returns `None` if `items` is empty or contains anything else.
fn verify(network: &Network, items: &[Vec<u8>]) -> Result<Option<Vec<Certified>>, VerifyError> {
    let (trust, mut verifier) = (Trust::new(network.clone()), Verifier::default());
    let mut verified = Vec::new();
    for item in items {
        let Ok(Item::Certificate(record)) = Item::decode(&network.id(), item) else {
            return Ok(None);
        };
        verified.push(trust.verify_certificate(record, &mut verifier)?);
    }
    Ok(Some(verified).filter(|verified| !verified.is_empty()))
}

/// Reads a file of certificates or a signing request, and returns its encoded items.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn read(path: &Path) -> Result<Vec<Vec<u8>>, CertifyError> {
    let contents = container::read_file(path);
    let contents = contents.map_err(|error| CertifyError::Read { path: path.to_owned(), error })?;
    Ok(contents.items)
}

/// Atomically writes the encoded items of a certificate file or signing request.
///
/// # Errors
/// Fails if the file cannot be written. Any existing file is left unchanged.
pub fn write(path: &Path, items: &[Vec<u8>]) -> Result<(), CertifyError> {
    container::write_file(path, items.iter().map(Vec::as_slice))
        .map_err(|error| CertifyError::Write { path: path.to_owned(), error })
}
