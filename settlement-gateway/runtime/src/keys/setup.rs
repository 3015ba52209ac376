//! Bank initialisation: creates the keys, the certificates and finally the genesis file (the
//! network definition) in a data directory.

use super::certificates::{
    CERTIFICATES_FILE, CertifyError, REQUEST_FILE, Request, Role, draft_first, install,
};
use super::hsm::{self, Hsm};
use super::{
    BANK_FILE, HSM_FILE, HsmFile, KeysError, ROOT_FILE, SEALING, has_root, random_secret, root,
};
use hundi_gateway_storage::journal::restore_detection;
use hundi_gateway_storage::paths::new_bank_dir;
use hundi_gateway_types::base::clock::Clock;
use hundi_ledger::codec::{List, Text, TextError};
use hundi_ledger::id::{BankNumber, PublicKey};
use hundi_ledger::limits::NAME_BYTES_MAX;
use hundi_ledger::record::VERSION;
use hundi_ledger::record::network::{Bank, Definition, Network};
use hundi_ledger::sign::SecretKey;
use hundi_node_runtime::home::{Home, HomeError, read_genesis};
use std::path::{Path, PathBuf};
use thiserror::Error;

/// The length of a new network's epoch, the time period by which banks date their signed records.
const EPOCH_SECONDS: u32 = 60;
/// The settings file in the data directory. `hundi-gateway run` reads it before any other settings
/// file.
pub const SETTINGS_FILE: &str = "gateway.toml";
const DEMO_SETTINGS: &[u8] = b"# This bank is a demo: its secret keys are stored in files.\n\
                               profile = \"demo\"\n";

/// An error while initialising a bank.
#[derive(Debug, Error)]
pub enum InitError {
    /// The data directory cannot be used.
    #[error(transparent)]
    Home(#[from] HomeError),
    /// Key generation failed.
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// The certificates cannot be created.
    #[error(transparent)]
    Certify(#[from] CertifyError),
    /// A name is too long or contains forbidden characters.
    #[error("{}", describe_name(.name, .error))]
    Name {
        /// The rejected name.
        name: String,
        /// The validation error.
        error: TextError,
    },
    /// The list of banks is not a valid network definition.
    #[error("these banks do not form a valid network: {0}")]
    Network(String),
    /// The network does not list this bank, or lists it with a different root key.
    #[error(
        "bank {bank} in {genesis} does not have the root key {root}: contact the file's creator"
    )]
    OtherRoot {
        /// The path of the genesis file, which defines the network.
        genesis: PathBuf,
        /// This bank's number.
        bank: BankNumber,
        /// This bank's public root key.
        root: PublicKey,
    },
}

/// Another member bank of a new network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerBank {
    /// The bank's number in the network.
    pub number: BankNumber,
    /// The bank's public root key.
    pub root: PublicKey,
    /// The bank's display name.
    pub name: String,
}

/// The network that a new bank joins.
#[derive(Clone, Debug)]
pub enum Membership {
    /// Defines a new network.
    New {
        /// The network's name.
        network: String,
        /// This bank's name.
        bank: String,
        /// The other banks.
        peers: Vec<PeerBank>,
    },
    /// Joins an existing network.
    Existing {
        /// The path of the genesis file, which defines the network.
        genesis: PathBuf,
    },
}

/// The locations of a new bank's keys.
#[derive(Clone, Debug, Default)]
pub struct KeyLocations {
    /// The HSM for the online keys, and its PIN file. With `None`, the bank is a demo and stores
    /// its keys in a file.
    pub hsm: Option<(hsm::TokenLocation, PathBuf)>,
    /// The public key of an offline root. With `None`, the root key is stored in the data
    /// directory.
    pub root: Option<PublicKey>,
}

/// The result of initialising a bank.
#[derive(Debug)]
pub struct Initialised {
    /// The network that the bank belongs to.
    pub network: Network,
    /// The certificate signing request and its path, if the root key is offline. It must be signed
    /// before the gateway can run.
    pub request: Option<(Request, PathBuf)>,
}

/// Returns the public root key, generating the key pair if the data directory has none.
///
/// # Errors
/// Fails if the key file cannot be read or written.
pub fn make_root(home: &Home) -> Result<PublicKey, InitError> {
    if !has_root(home) {
        home.write_secrets(ROOT_FILE, &[("signing", random_secret()?)])?;
    }
    Ok(root(home)?.public())
}

/// Initialises a demo bank, with all secret keys in files. See [`init_with`].
///
/// # Errors
/// See [`InitError`].
pub fn init(home: &Home, number: BankNumber, membership: Membership) -> Result<Network, InitError> {
    Ok(init_with(home, number, membership, KeyLocations::default())?.network)
}

/// Initialises a bank: creates its keys, its certificates and finally the network definition
/// (genesis file).
///
/// # Errors
/// See [`InitError`]. A failed attempt can be repeated, since nothing is used until the genesis
/// file exists.
pub fn init_with(
    home: &Home,
    number: BankNumber,
    membership: Membership,
    locations: KeyLocations,
) -> Result<Initialised, InitError> {
    let public = locations.root.map_or_else(|| make_root(home), Ok)?;
    let network = match membership {
        Membership::New { network, bank, mut peers } => {
            peers.push(PeerBank { number, root: public, name: bank });
            define(network, peers)?
        }
        Membership::Existing { genesis } => {
            let network = read_genesis(&genesis)?;
            if network.bank(number).is_none_or(|bank| bank.root != public) {
                return Err(InitError::OtherRoot { genesis, bank: number, root: public });
            }
            network
        }
    };
    // Remove the leftovers of an interrupted initialisation. Those keys were never used.
    for leftover in [CERTIFICATES_FILE, HSM_FILE, &format!("keys/{BANK_FILE}")] {
        let path = home.dir().join(leftover);
        if path.exists() {
            std::fs::remove_file(&path).map_err(|error| HomeError::Io { path, error })?;
        }
    }
    let (issue, settle) = match locations.hsm {
        Some((place, pin_file)) => generate_in_hsm(home, place, &pin_file)?,
        None => generate_in_file(home)?,
    };
    let drafts = vec![
        draft_first(number, 1, Role::Issue, issue),
        draft_first(number, 2, Role::Settle, settle),
    ];
    let request = Request { network: network.id(), drafts };
    let pending_request = if locations.root.is_some() {
        let path = home.dir().join(REQUEST_FILE);
        request.write(&path)?;
        Some((request, path))
    } else {
        install(home, &network, &request.certify(home)?)?;
        None
    };
    let permit = new_bank_dir(home);
    std::fs::create_dir_all(&permit)
        .map_err(|error| HomeError::Io { path: permit.clone(), error })?;
    restore_detection::mark(&permit)?;
    home.write_genesis(&network)?;
    Ok(Initialised { network, request: pending_request })
}

/// The public keys for the issuing and settlement roles, in that order.
type SigningPublicKeys = (PublicKey, PublicKey);

fn generate_in_file(home: &Home) -> Result<SigningPublicKeys, KeysError> {
    let (issue, settle) = (random_secret()?, random_secret()?);
    let secrets = [("issue-1", issue), ("settle-2", settle), (SEALING, random_secret()?)];
    home.write_secrets(BANK_FILE, &secrets)?;
    if !home.dir().join(SETTINGS_FILE).exists() {
        home.replace(SETTINGS_FILE, DEMO_SETTINGS)?;
    }
    let public = |seed| SecretKey::from_seed(seed).public();
    Ok((public(&issue), public(&settle)))
}

fn generate_in_hsm(
    home: &Home,
    place: hsm::TokenLocation,
    pin_file: &Path,
) -> Result<SigningPublicKeys, KeysError> {
    let hsm = Hsm::open(place.clone(), Some(pin_file))?;
    let public_keys = (hsm.make_signing("hundi issue-1")?, hsm.make_signing("hundi settle-2")?);
    let sealing = vec![hsm.make_sealing("hundi sealing")?.to_string()];
    HsmFile { place, sealing }.write(home)?;
    Ok(public_keys)
}

fn define(name: String, mut banks: Vec<PeerBank>) -> Result<Network, InitError> {
    banks.sort_by_key(|bank| bank.number);
    let banks = banks
        .into_iter()
        .map(|PeerBank { number, root, name }| Ok(Bank { number, root, name: text(name)? }));
    let banks: Vec<Bank> = banks.collect::<Result<_, InitError>>()?;
    let now = Clock::system().now();
    let definition = Definition {
        version: VERSION,
        name: text(name)?,
        start: u32::try_from(now).unwrap_or(u32::MAX),
        epoch_seconds: EPOCH_SECONDS,
        banks: List::new(banks).map_err(|error| InitError::Network(error.to_string()))?,
    };
    Network::new(definition).map_err(|error| InitError::Network(error.to_string()))
}

fn describe_name(name: &str, error: &TextError) -> String {
    // A name with forbidden characters must stay escaped.
    let is_printable = name.chars().all(|it| Text::<NAME_BYTES_MAX>::new(it).is_ok());
    if !is_printable {
        return format!("the name {name:?} cannot be used: {error}");
    }
    format!(
        "the name \"{name}\" cannot be used: it has {} bytes, and the limit is {NAME_BYTES_MAX} \
         bytes, about 21 letters in Hindi. Shorten it",
        name.len()
    )
}

fn text(name: String) -> Result<Text<NAME_BYTES_MAX>, InitError> {
    Text::new(name.clone()).map_err(|error| InitError::Name { name, error })
}
