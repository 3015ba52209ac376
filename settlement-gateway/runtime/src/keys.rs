//! Key management: loads and rotates a bank's online signing and sealing (encryption) keys. They
//! are stored in an HSM in production and in files for a demo. The root key has its own file, so
//! that it can stay offline.

pub(crate) mod age_recipient;
pub mod certificates;
pub mod hsm;
pub(crate) mod restored;
pub mod setup;

pub use setup::{
    InitError, Initialised, KeyLocations, Membership, PeerBank, SETTINGS_FILE, init, init_with,
    make_root,
};

use certificates::{CERTIFICATES_FILE, Certified, CertifyError, REQUEST_FILE, Request, Role};
use hsm::{Hsm, HsmError};
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::input::Keys;
use hundi_journal::rotation::AGED_AFTER;
use hundi_ledger::id::{BankNumber, PublicKey, SealingKey};
use hundi_ledger::limits::CERTIFICATES_PER_BANK_MAX;
use hundi_ledger::record::certificate::Certificate;
use hundi_ledger::record::network::Definition;
use hundi_ledger::seal::{Sealer, SealingSecret};
use hundi_ledger::sign::{SecretKey, Signer};
use hundi_node_runtime::home::{CACHE_TAG, Home, HomeError};
use hundi_service::pasted;
use hundi_transports::container;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use thiserror::Error;

/// The root key's file in the `keys` directory. It is needed only to sign certificates.
pub const ROOT_FILE: &str = "root";
/// The file in the `keys` directory that holds a demo bank's online secret keys.
pub const BANK_FILE: &str = "bank";
/// The file that identifies the HSM holding the bank's online keys.
pub const HSM_FILE: &str = "hsm.json";
/// The name prefix of sealing (encryption) keys in a demo's key file.
const SEALING: &str = "sealing";

/// An error while loading or generating a bank's keys.
#[derive(Debug, Error)]
pub enum KeysError {
    /// The data directory cannot be used.
    #[error(transparent)]
    Home(HomeError),
    /// A secret key file is missing.
    #[error(
        "a key file is missing in {0}/keys (`bank`, or `root` for certificates). Backups exclude \
         keys: restore it from the bank's own copy. Running `init` again would create a different \
         network"
    )]
    Missing(PathBuf),
    /// The certificates cannot be read.
    #[error("{path}: {error}: restore it from a copy, or recreate the bank's directory")]
    Certificates {
        /// The path of the certificate file.
        path: PathBuf,
        /// The read error.
        error: container::ReadError,
    },
    /// The certificate file has not been installed yet, or was deleted.
    #[error(
        "{0} is missing: sign the request file next to it with the root key (`key certify`) and \
         install the result (`key install`), or restore it from a copy"
    )]
    Uncertified(PathBuf),
    /// The certificates do not belong to this network.
    #[error("{0} holds no certificates of this network: restore it from a copy")]
    OtherCertificates(PathBuf),
    /// No installed certificate authorises a key for this signing role (issuing or settlement).
    #[error("no certificate allows a key to {0}: install one that does with `key install`")]
    NoRole(&'static str),
    /// The secret key for a certificate was not found.
    #[error(
        "certificate {number} is for the key {key}, which is not in {place}: restore the matching files, or replace a lost key with `key rotate`"
    )]
    NoKey {
        /// The certificate's number.
        number: u16,
        /// The certified public key.
        key: PublicKey,
        /// The key file or HSM that was searched.
        place: String,
    },
    /// Secret keys are stored in a file, which only the demo profile allows.
    #[error(
        "{0} stores the bank's secret keys in a file, which is for a demo only: set \
         profile = \"demo\", or generate the keys in an HSM with `init --pkcs11`"
    )]
    KeyFile(PathBuf),
    /// An HSM operation failed.
    #[error(transparent)]
    Hsm(#[from] HsmError),
    /// The operating system's random number generator failed.
    #[error("the system random number generator failed: {0}")]
    Random(String),
}

impl From<HomeError> for KeysError {
    fn from(error: HomeError) -> Self {
        match error {
            // Replace the default message: its advice to generate new keys suits a device, not a
            // bank.
            HomeError::KeysMissing(dir) => Self::Missing(dir),
            error => Self::Home(error),
        }
    }
}

impl KeysError {
    /// Whether the error is transient, so that a restart may help.
    pub fn may_pass(&self) -> bool {
        matches!(self, Self::Hsm(error) if error.may_pass() && !matches!(error, HsmError::NoKey(_)))
    }
}

/// Settings for accessing the bank's keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Access {
    /// Whether the demo profile is active, which allows secret keys in files.
    pub demo: bool,
    /// The file that contains the HSM's PIN.
    pub pin_file: Option<PathBuf>,
}

impl Access {
    /// Returns the demo settings: key files are allowed and there is no PIN.
    pub fn demo() -> Self {
        Self { demo: true, pin_file: None }
    }
}

/// The keys and certificates of a running bank.
#[derive(Debug)]
pub struct BankKeys {
    /// The bank's number in its network.
    pub number: BankNumber,
    /// The online signing and sealing (encryption) keys.
    pub keys: Keys,
    /// The bank's encoded certificates, without the type tag that precedes them on the wire.
    pub certificates: Vec<Vec<u8>>,
}

/// Loads a demo bank's keys. See [`load_with`].
///
/// # Errors
/// See [`load_with`].
pub fn load(home: &Home) -> Result<BankKeys, KeysError> {
    load_with(home, &Access::demo())
}

/// Loads the bank's certificates, its current issuing and settlement signing keys, and its
/// encryption (sealing) keys.
///
/// # Errors
/// Fails if a key or certificate is missing or corrupt, or if other users can read a secret.
pub fn load_with(home: &Home, access: &Access) -> Result<BankKeys, KeysError> {
    let installed = certificates::load_installed(home)?;
    load_from(&installed, &Keyring::open(home, access)?)
}

fn load_from(installed: &[Certified], keyring: &Keyring) -> Result<BankKeys, KeysError> {
    let newest = |role: Role| {
        let of_role = installed.iter().rfind(|installed| installed.roles & role.bit() != 0);
        let certificate = of_role.ok_or(KeysError::NoRole(role.name()))?;
        Ok::<_, KeysError>((keyring.signer(certificate)?, certificate.number, certificate.bank))
    };
    let (issue, issue_certificate, number) = newest(Role::Issue)?;
    let (settle, settle_certificate, _) = newest(Role::Settle)?;
    let sealing = keyring.sealers()?;
    Ok(BankKeys {
        number,
        keys: Keys { issue, issue_certificate, settle, settle_certificate, sealing },
        certificates: installed.iter().map(|installed| installed.encode()).collect(),
    })
}

/// Reads the bank's number from the certificates in its data directory.
///
/// # Errors
/// Fails if the certificates cannot be read.
pub fn number(home: &Home) -> Result<BankNumber, KeysError> {
    let installed = certificates::load_installed(home)?;
    let uncertified = || KeysError::Uncertified(home.dir().join(CERTIFICATES_FILE));
    installed.first().map(|installed| installed.bank).ok_or_else(uncertified)
}

/// The outcome of a key rotation.
#[derive(Debug)]
pub enum Rotated {
    /// The new key is certified, and the gateway uses it after a restart.
    Certified(Certified),
    /// The root key is offline and must sign the request in this file.
    Requested(Request, PathBuf),
}

/// Generates a new signing key for a role, with a certificate or a signing request. The previous
/// key can still sign for `overlap` from now. The gateway must restart with the new certificate
/// within that time.
///
/// # Errors
/// See [`CertifyError`].
pub fn rotate(
    home: &Home,
    access: &Access,
    role: Role,
    overlap: Duration,
) -> Result<Rotated, CertifyError> {
    certify(home, draft_rotation(home, access, role, overlap)?)
}

/// Retires a signing key for good: devices refuse whatever it has signed, and the gateway signs the
/// bank's records again after its next start. A key that is in use is also rotated.
///
/// # Errors
/// See [`CertifyError`].
pub fn retire(
    home: &Home,
    access: &Access,
    key: PublicKey,
    overlap: Duration,
) -> Result<Rotated, CertifyError> {
    let (network, installed) = (home.network()?.id(), certificates::load_installed(home)?);
    let certified = installed.iter().filter(|it| it.key == key);
    let mut drafts = Vec::from_iter(certified.map(|it| it.retired(&network)));
    let is_in_use = |role: &Role| {
        installed.iter().rfind(|it| it.roles == role.bit()).is_some_and(|it| it.key == key)
    };
    if let Some(role) = [Role::Issue, Role::Settle].into_iter().find(is_in_use) {
        drafts.extend(draft_rotation(home, access, role, overlap)?);
    }
    certify(home, drafts)
}

/// Generates a key, and drafts its certificate last. If the other role's certificate is nearing its
/// eviction from devices, that key is first certified again.
fn draft_rotation(
    home: &Home,
    access: &Access,
    role: Role,
    overlap: Duration,
) -> Result<Vec<Certificate>, CertifyError> {
    let (network, installed) = (home.network()?, certificates::load_installed(home)?);
    let now = Clock::system().now();
    let draft = |all: &[Certificate], key| {
        certificates::draft_next(all, network.definition(), key, now, overlap)
    };
    let mut all = Vec::from_iter(installed.iter().map(|it| Certificate::clone(it)));
    if let Some(aged) = aged_key(&installed, role) {
        all.push(draft(&all, aged)?);
    }
    // Draft the certificate with a placeholder key before generating the real one, so that a
    // validation error leaves no unused key behind.
    let mut new = draft(&all, (role, PublicKey([0; 32])))?;
    new.key = Keyring::open(home, access)?.generate_signing(&format!(
        "{}-{}",
        role.name(),
        new.number
    ))?;
    all.push(new);
    Ok(all.split_off(installed.len()))
}

/// Returns the other role and its key, if a rotation of `role` must certify that key again.
fn aged_key(installed: &[Certified], role: Role) -> Option<(Role, PublicKey)> {
    let other = if role == Role::Issue { Role::Settle } else { Role::Issue };
    let (current, age) = installed.iter().rev().zip(1..).find(|(it, _)| it.roles == other.bit())?;
    (age >= AGED_AFTER).then_some((other, current.key))
}

/// If a rotation of `role` would evict an issuing key's certificate from devices, or leave no room to
/// retire both keys afterwards, returns the Unix time up to which that key can have signed.
///
/// # Errors
/// Fails if the certificates cannot be read.
pub fn evicted_until(home: &Home, role: Role) -> Result<Option<u64>, KeysError> {
    let (network, installed) = (home.network()?, certificates::load_installed(home)?);
    // Two new keys, and one that is certified again in between.
    const RETIREMENTS: usize = 3;
    let added = 1 + usize::from(aged_key(&installed, role).is_some()) + RETIREMENTS;
    let held = installed.iter().rev().take(CERTIFICATES_PER_BANK_MAX);
    let mut evicted = held.skip(CERTIFICATES_PER_BANK_MAX - added);
    let evicted = evicted.find(|it| it.roles == Role::Issue.bit() && !it.is_retired());
    let Definition { start, epoch_seconds, .. } = *network.definition();
    Ok(evicted.map(|evicted| {
        let bounds = installed.iter().flat_map(|it| it.honours.iter());
        let epochs = bounds.filter(|it| it.certificate == evicted.number).map(|it| it.epoch_last);
        u64::from(start) + u64::from(epochs.min().unwrap_or(u32::MAX)) * u64::from(epoch_seconds)
    }))
}

/// Signs and installs the drafts or, if the root key is offline, writes their request.
fn certify(home: &Home, drafts: Vec<Certificate>) -> Result<Rotated, CertifyError> {
    let network = home.network()?;
    let request = Request { network: network.id(), drafts };
    if !has_root(home) {
        let path = home.dir().join(REQUEST_FILE);
        request.write(&path)?;
        return Ok(Rotated::Requested(request, path));
    }
    let mut certified = certificates::install(home, &network, &request.certify(home)?)?;
    certified.pop().map(Rotated::Certified).ok_or(CertifyError::NoCertificates)
}

/// Generates a new encryption (sealing) key. After the next restart, devices receive its public key
/// with each new offline spending allowance (grant). Earlier keys are retained for decryption.
///
/// # Errors
/// Fails if the key cannot be generated or stored.
pub fn rotate_sealing(home: &Home, access: &Access) -> Result<SealingKey, KeysError> {
    Keyring::open(home, access)?.generate_sealing(home)
}

/// Returns the public half of the HSM's newest sealing key, if the bank has an HSM.
pub(crate) fn newest_sealing_in_hsm(home: &Home) -> Result<Option<String>, HomeError> {
    Ok(HsmFile::read(home)?.and_then(|it| it.sealing.into_iter().next()))
}

/// Returns the public halves of the signing keys in a demo's key file, if there is one.
pub(crate) fn held_in_file(home: &Home) -> Result<Vec<PublicKey>, HomeError> {
    if !home.dir().join("keys").join(BANK_FILE).exists() {
        return Ok(Vec::new());
    }
    let secrets = home.read_secrets(BANK_FILE)?;
    Ok(secrets.iter().map(|(_, seed)| SecretKey::from_seed(seed).public()).collect())
}

fn root(home: &Home) -> Result<SecretKey, KeysError> {
    // Release 0.2.0 marked a bank's keys as a cache, so that copies of them came out empty.
    drop(std::fs::remove_file(home.dir().join(CACHE_TAG)));
    Ok(SecretKey::from_seed(&home.read_secret(ROOT_FILE, "signing")?))
}

fn has_root(home: &Home) -> bool {
    home.dir().join("keys").join(ROOT_FILE).exists()
}

/// The HSM configuration stored in [`HSM_FILE`].
#[derive(Debug, Serialize, Deserialize)]
struct HsmFile {
    #[serde(flatten)]
    place: hsm::TokenLocation,
    /// The public encryption (sealing) keys, newest first. Devices are given the first; the others
    /// only decrypt data encrypted to an earlier key.
    sealing: Vec<String>,
}

impl HsmFile {
    /// Returns `None` for a bank without an HSM.
    fn read(home: &Home) -> Result<Option<Self>, HomeError> {
        let path = home.dir().join(HSM_FILE);
        if !path.exists() {
            return Ok(None);
        }
        let text =
            std::fs::read(&path).map_err(|error| HomeError::Io { path: path.clone(), error })?;
        let text = pasted::text_of(&text).unwrap_or_default();
        serde_json::from_str(&text).map(Some).map_err(|_| HomeError::Damaged(path))
    }

    fn write(&self, home: &Home) -> Result<(), HomeError> {
        let json = serde_json::to_vec_pretty(self);
        home.replace(HSM_FILE, &json.map_err(|_| HomeError::Damaged(HSM_FILE.into()))?)
    }
}

/// The storage backend for the online secret keys.
enum Keyring {
    File(Home),
    Hsm { hsm: Arc<Hsm>, file: HsmFile },
}

impl Keyring {
    fn open(home: &Home, access: &Access) -> Result<Self, KeysError> {
        let Some(file) = HsmFile::read(home)? else {
            let file = home.dir().join("keys").join(BANK_FILE);
            // A missing key file is reported later, when it is first read.
            if !access.demo && file.exists() {
                return Err(KeysError::KeyFile(file));
            }
            return Ok(Self::File(home.clone()));
        };
        let hsm = Hsm::open(file.place.clone(), access.pin_file.as_deref())?;
        Ok(Self::Hsm { hsm: Arc::new(hsm), file })
    }

    /// Generates and stores a signing key.
    fn generate_signing(&self, name: &str) -> Result<PublicKey, KeysError> {
        match self {
            Self::File(home) => {
                let seed = random_secret()?;
                home.add_secret(BANK_FILE, name, seed)?;
                Ok(SecretKey::from_seed(&seed).public())
            }
            Self::Hsm { hsm, .. } => Ok(hsm.make_signing(&format!("hundi {name}"))?),
        }
    }

    /// Generates a sealing (encryption) key and makes it the current one.
    fn generate_sealing(self, home: &Home) -> Result<SealingKey, KeysError> {
        match self {
            Self::File(home) => {
                let (secret, count) = (random_secret()?, home.read_secrets(BANK_FILE)?.len());
                home.add_secret(BANK_FILE, &format!("{SEALING}-{count}"), secret)?;
                Ok(SealingSecret::from_bytes(&secret).public())
            }
            Self::Hsm { hsm, mut file } => {
                let key = hsm.make_sealing("hundi sealing")?;
                file.sealing.insert(0, key.to_string());
                file.write(home)?;
                Ok(key)
            }
        }
    }

    /// Returns a signer for a certificate's key.
    fn signer(&self, certificate: &Certified) -> Result<Box<dyn Signer>, KeysError> {
        let (number, key) = (certificate.number, certificate.key);
        match self {
            Self::File(home) => {
                let secrets = home.read_secrets(BANK_FILE)?;
                let mut keys = secrets.iter().map(|(_, seed)| SecretKey::from_seed(seed));
                let found = keys.find(|secret| secret.public() == key);
                let place = format!("keys/{BANK_FILE}");
                found.map(Into::into).ok_or(KeysError::NoKey { number, key, place })
            }
            Self::Hsm { hsm, file } => hsm.signer(key).map_err(|error| match error {
                HsmError::NoKey(_) => {
                    KeysError::NoKey { number, key, place: format!("the HSM {}", file.place.token) }
                }
                error => error.into(),
            }),
        }
    }

    fn sealers(&self) -> Result<Vec<Box<dyn Sealer>>, KeysError> {
        match self {
            Self::File(home) => {
                let secrets = home.read_secrets(BANK_FILE)?;
                let sealing = secrets.iter().rev().filter(|(name, _)| name.starts_with(SEALING));
                Ok(sealing.map(|(_, secret)| SealingSecret::from_bytes(secret).into()).collect())
            }
            Self::Hsm { hsm, file } => {
                let mut sealers = Vec::new();
                for key in &file.sealing {
                    let key = key.parse().map_err(|_| HomeError::Damaged(HSM_FILE.into()))?;
                    match hsm.sealer(key) {
                        Ok(sealer) => sealers.push(sealer),
                        // Tolerate an old key that was lost with a previous HSM. Data encrypted to
                        // it is unreadable.
                        Err(HsmError::NoKey(_)) if !sealers.is_empty() => {
                            tracing::warn!(%key, "a previous sealing key is missing from the HSM");
                        }
                        Err(error) => return Err(error.into()),
                    }
                }
                Ok(sealers)
            }
        }
    }
}

fn random_secret() -> Result<[u8; 32], KeysError> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| KeysError::Random(error.to_string()))?;
    Ok(bytes)
}
