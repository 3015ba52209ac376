//! Hardware security module (HSM) access through PKCS#11. Private keys are generated in the HSM and
//! never leave it. ECDH shared secrets are exported, because the gateway needs them to decrypt
//! payment details. Key agreement keys are called *sealing* keys.
//!
//! A lost session is retried for a few seconds. After that the HSM is marked as permanently failed
//! ([`Signer::failure`]), and the gateway stops before committing anything that depends on it.

use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::error::{Error as Pkcs11Error, RvError};
use cryptoki::mechanism::Mechanism;
use cryptoki::mechanism::eddsa::{EddsaParams, EddsaSignatureScheme};
use cryptoki::mechanism::elliptic_curve::{EcKdf, Ecdh1DeriveParams};
use cryptoki::object::{Attribute, AttributeType, KeyType, ObjectClass, ObjectHandle};
use cryptoki::session::{Session, UserType};
use cryptoki::slot::Slot;
use cryptoki::types::AuthPin;
use hundi_gateway_types::base::bounds::{HSM_RETRY_DELAY, HSM_RETRY_TIMEOUT};
use hundi_ledger::id::{Hash, PublicKey, SealingKey, Signature};
use hundi_ledger::seal::{SealError, Sealer, Shared};
use hundi_ledger::sign::{Signer, verify};
use hundi_node_runtime::home::{HomeError, read_private};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread;
use std::time::{Duration, Instant};
use thiserror::Error;
use zeroize::Zeroizing;

/// The DER-encoded curve OIDs of Ed25519 and X25519 (RFC 8410).
const ED25519: [u8; 5] = [0x06, 0x03, 0x2b, 0x65, 0x70];
const X25519: [u8; 5] = [0x06, 0x03, 0x2b, 0x65, 0x6e];

/// An error from an HSM operation.
#[derive(Debug, Error)]
pub enum HsmError {
    /// No PIN file is configured.
    #[error("the HSM needs a PIN file: pass --pin-file, or set pin_file in the settings")]
    NoPin,
    /// The PIN file is unreadable or has unsafe permissions.
    #[error(transparent)]
    PinFile(#[from] HomeError),
    /// The PKCS#11 module cannot be loaded.
    #[error("{module} does not work as a PKCS#11 module here: {}", brief(.error))]
    Module {
        /// The path of the PKCS#11 module.
        module: PathBuf,
        /// The loader's error.
        error: Pkcs11Error,
    },
    /// No connected HSM token has the configured label.
    #[error(
        "{module} found no token with the label {token:?}: check the label, or connect the HSM and check its log"
    )]
    Missing {
        /// The configured token label.
        token: String,
        /// The path of the PKCS#11 module.
        module: PathBuf,
    },
    /// The token rejected the PIN. This is never retried, because a few failed attempts lock the
    /// token.
    #[error("the token {token:?} rejected the PIN: {}", brief(.error))]
    Pin {
        /// The HSM token's label.
        token: String,
        /// The PKCS#11 error.
        error: Pkcs11Error,
    },
    /// The HSM has no private key for this public key.
    #[error("the HSM does not have the key {0}")]
    NoKey(Hash),
    /// Key agreement failed for one peer's public key, although the HSM is working.
    #[error("the HSM rejected the peer's public key")]
    Refused,
    /// A signature from the HSM failed verification.
    #[error("the HSM produced an invalid signature")]
    Signature,
    /// The HSM has already failed permanently, with this message.
    #[error("{0}")]
    GivenUp(String),
    /// Any other PKCS#11 failure.
    #[error("the HSM failed: {}", brief(.0))]
    Answer(#[from] Pkcs11Error),
}

impl HsmError {
    /// Whether the error may be transient.
    pub fn may_pass(&self) -> bool {
        matches!(self, Self::Missing { .. } | Self::NoKey(_) | Self::Signature | Self::Answer(_))
    }
}

/// Identifies an HSM token and its PKCS#11 module.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenLocation {
    /// The PKCS#11 module: a shared library that comes with the HSM.
    pub module: PathBuf,
    /// The label of the HSM token that holds the keys.
    pub token: String,
}

/// An authenticated connection to an HSM token.
#[derive(Debug)]
pub struct Hsm {
    place: TokenLocation,
    pin: AuthPin,
    open: Mutex<Option<TokenSession>>,
    /// The reason for a permanent failure, once one has occurred.
    failure: OnceLock<String>,
}

impl Hsm {
    /// Logs in with the PIN from `pin_file`, which must not be readable by other users.
    ///
    /// # Errors
    /// See [`HsmError`].
    pub fn open(place: TokenLocation, pin_file: Option<&Path>) -> Result<Self, HsmError> {
        let mut pin = read_private(pin_file.ok_or(HsmError::NoPin)?)?;
        pin.truncate(pin.trim_end().len());
        let pin = AuthPin::from(pin);
        let open = Mutex::new(Some(TokenSession::log_in(&place, &pin)?));
        Ok(Self { place, pin, open, failure: OnceLock::new() })
    }

    /// Generates an Ed25519 signing key.
    ///
    /// # Errors
    /// Fails if the HSM cannot generate the key.
    pub fn make_signing(&self, label: &str) -> Result<PublicKey, HsmError> {
        self.run_once(|open| open.generate(&[Mechanism::EccEdwardsKeyPairGen], &ED25519, label))
            .map(PublicKey)
    }

    /// Generates an X25519 key for key agreement.
    ///
    /// # Errors
    /// Fails if the HSM cannot generate or use the key.
    pub fn make_sealing(&self, label: &str) -> Result<SealingKey, HsmError> {
        // SoftHSM generates X25519 keys with the Edwards mechanism, so fall back to that.
        let ways = [Mechanism::EccMontgomeryKeyPairGen, Mechanism::EccEdwardsKeyPairGen];
        let generated =
            self.run_once(|open| open.generate(&ways, &X25519, label)).map(SealingKey)?;
        self.run_once(|open| open.agree(&generated, &generated))?;
        Ok(generated)
    }

    /// Returns a signer for a key in the HSM.
    ///
    /// # Errors
    /// Fails if the key is missing or a test signature fails.
    pub fn signer(self: &Arc<Self>, key: PublicKey) -> Result<Box<dyn Signer>, HsmError> {
        // Test the key by signing a fixed hash. The signature cannot be misused: real records are
        // hashed with domain separation, so none has this hash.
        let probe = Hash(*blake3::hash(b"hundi: does this key sign?").as_bytes());
        self.run_once(|open| open.sign(&key, &probe))?;
        Ok(Box::new(HsmSigner { hsm: Arc::clone(self), key }))
    }

    /// Returns a key agreement handle for a key in the HSM.
    ///
    /// # Errors
    /// Fails if the key is missing or a test key agreement fails.
    pub fn sealer(self: &Arc<Self>, key: SealingKey) -> Result<Box<dyn Sealer>, HsmError> {
        self.run_once(|open| open.agree(&key, &key))?;
        Ok(Box::new(HsmSealer { hsm: Arc::clone(self), key }))
    }

    /// Runs an operation without retries, for callers that can report the error.
    fn run_once<T>(
        &self,
        work: impl FnMut(&mut TokenSession) -> Result<T, HsmError>,
    ) -> Result<T, HsmError> {
        self.execute(Duration::ZERO, work)
    }

    /// Runs an operation with retries. If the HSM does not recover, marks it as permanently failed.
    fn run_with_retry<T>(
        &self,
        work: impl FnMut(&mut TokenSession) -> Result<T, HsmError>,
    ) -> Result<T, HsmError> {
        self.execute(HSM_RETRY_TIMEOUT, work)
    }

    fn execute<T>(
        &self,
        retry_timeout: Duration,
        mut work: impl FnMut(&mut TokenSession) -> Result<T, HsmError>,
    ) -> Result<T, HsmError> {
        let mut guard = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(failure) = self.failure.get() {
            return Err(HsmError::GivenUp(failure.clone()));
        }
        let until = Instant::now() + retry_timeout;
        loop {
            let begun =
                guard.take().map_or_else(|| TokenSession::log_in(&self.place, &self.pin), Ok);
            let error = match begun.map(|mut open| (work(&mut open), open)) {
                Ok((outcome @ (Ok(_) | Err(HsmError::Refused)), open)) => {
                    *guard = Some(open);
                    return outcome;
                }
                Ok((Err(error), _)) | Err(error) => error,
            };
            if !error.may_pass() || Instant::now() >= until {
                if !retry_timeout.is_zero() {
                    tracing::error!(%error, "the HSM has failed permanently: stopping the gateway");
                    self.failure.get_or_init(|| error.to_string());
                }
                return Err(error);
            }
            tracing::warn!(%error, "HSM operation failed: retrying in a new session");
            thread::sleep(HSM_RETRY_DELAY);
        }
    }
}

#[derive(Debug)]
struct HsmSigner {
    hsm: Arc<Hsm>,
    key: PublicKey,
}

impl Signer for HsmSigner {
    fn public(&self) -> PublicKey {
        self.key
    }

    fn sign(&self, id: &Hash) -> Signature {
        self.hsm.run_with_retry(|open| open.sign(&self.key, id)).unwrap_or(Signature([0; 64]))
    }

    fn failure(&self) -> Option<String> {
        self.hsm.failure.get().cloned()
    }
}

#[derive(Debug)]
struct HsmSealer {
    hsm: Arc<Hsm>,
    key: SealingKey,
}

impl Sealer for HsmSealer {
    fn public(&self) -> SealingKey {
        self.key
    }

    fn agree(&self, other: &SealingKey) -> Result<Shared, SealError> {
        self.hsm.run_with_retry(|open| open.agree(&self.key, other)).map_err(|error| match error {
            HsmError::Refused => SealError::ZeroSecret,
            _ => SealError::Unavailable,
        })
    }

    fn failure(&self) -> Option<String> {
        self.hsm.failure.get().cloned()
    }
}

/// A logged-in PKCS#11 session. Dropping it also finalises the PKCS#11 library, which may need
/// reinitialising to find a reconnected HSM. Fields drop in order, so `session` must come before
/// `_module`.
#[derive(Debug)]
struct TokenSession {
    session: Session,
    /// Private key handles, by public key.
    keys: BTreeMap<[u8; 32], ObjectHandle>,
    _module: Module,
}

#[derive(Debug)]
struct Module(Pkcs11);

impl Drop for Module {
    fn drop(&mut self) {
        // Finalising the PKCS#11 library is process-wide, so any other session that uses it must
        // log in again.
        drop(self.0.clone().finalize());
    }
}

impl TokenSession {
    fn log_in(place: &TokenLocation, pin: &AuthPin) -> Result<Self, HsmError> {
        let loaded = Pkcs11::new(&place.module)
            .map_err(|error| HsmError::Module { module: place.module.clone(), error })?;
        let begun = loaded.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK));
        match begun {
            Ok(()) | Err(Pkcs11Error::Pkcs11(RvError::CryptokiAlreadyInitialized, _)) => {}
            Err(error) => return Err(error.into()),
        }
        let module = Module(loaded);
        let slot = find_slot(&module.0, place)?;
        let session = module.0.open_rw_session(slot)?;
        match session.login(UserType::User, Some(pin)) {
            Ok(()) | Err(Pkcs11Error::Pkcs11(RvError::UserAlreadyLoggedIn, _)) => {}
            Err(error @ Pkcs11Error::Pkcs11(refused, _)) if is_pin_error(refused) => {
                return Err(HsmError::Pin { token: place.token.clone(), error });
            }
            Err(error) => return Err(error.into()),
        }
        let mut open = Self { session, keys: BTreeMap::new(), _module: module };
        open.load_keys()?;
        Ok(open)
    }

    /// Loads the handles of the token's Ed25519 and X25519 keys.
    fn load_keys(&mut self) -> Result<(), HsmError> {
        for public in self.session.find_objects(&[Attribute::Class(ObjectClass::PUBLIC_KEY)])? {
            let wanted = [AttributeType::Id, AttributeType::EcPoint];
            let (mut id, mut key) = (None, None);
            for attribute in self.session.get_attributes(public, &wanted)? {
                match attribute {
                    Attribute::Id(bytes) => id = Some(bytes),
                    Attribute::EcPoint(bytes) => key = point(&bytes),
                    _ => {}
                }
            }
            let Some((id, key)) = id.zip(key) else { continue };
            let secret = [Attribute::Class(ObjectClass::PRIVATE_KEY), Attribute::Id(id)];
            if let Some(secret) = self.session.find_objects(&secret)?.first() {
                self.keys.insert(key, *secret);
            }
        }
        Ok(())
    }

    fn secret(&self, public: &[u8; 32]) -> Result<ObjectHandle, HsmError> {
        self.keys.get(public).copied().ok_or(HsmError::NoKey(Hash(*public)))
    }

    /// Generates a key pair with the first mechanism in `ways` that the token supports.
    fn generate(
        &mut self,
        ways: &[Mechanism<'_>],
        curve: &[u8],
        label: &str,
    ) -> Result<[u8; 32], HsmError> {
        let id = Attribute::Id(self.session.generate_random_vec(16)?);
        let label = Attribute::Label(label.as_bytes().to_vec());
        let signs = curve == ED25519;
        let public = [
            Attribute::Token(true),
            Attribute::Private(false),
            Attribute::EcParams(curve.to_vec()),
            id.clone(),
            label.clone(),
        ];
        let secret = [
            Attribute::Token(true),
            Attribute::Private(true),
            Attribute::Sensitive(true),
            Attribute::Extractable(false),
            Attribute::Sign(signs),
            Attribute::Derive(!signs),
            id,
            label,
        ];
        let mut generated = Err(Pkcs11Error::NotSupported);
        for way in ways {
            generated = self.session.generate_key_pair(way, &public, &secret);
            if !matches!(generated, Err(Pkcs11Error::Pkcs11(RvError::MechanismInvalid, _))) {
                break;
            }
        }
        let (public, secret) = generated?;
        let attributes = self.session.get_attributes(public, &[AttributeType::EcPoint])?;
        let key = attributes.iter().find_map(|attribute| match attribute {
            Attribute::EcPoint(bytes) => point(bytes),
            _ => None,
        });
        let key = key.ok_or(Pkcs11Error::InvalidValue)?;
        self.keys.insert(key, secret);
        Ok(key)
    }

    fn sign(&self, key: &PublicKey, id: &Hash) -> Result<Signature, HsmError> {
        let mechanism = Mechanism::Eddsa(EddsaParams::new(EddsaSignatureScheme::Ed25519));
        let bytes = self.session.sign(&mechanism, self.secret(&key.0)?, &id.0)?;
        let signature = Signature(bytes.try_into().map_err(|_| HsmError::Signature)?);
        verify(key, id, &signature).map_err(|_| HsmError::Signature)?;
        Ok(signature)
    }

    fn agree(&self, own: &SealingKey, other: &SealingKey) -> Result<Shared, HsmError> {
        let secret = self.secret(&own.0)?;
        self.derive(secret, other).map_err(|error| match self.derive(secret, own) {
            // Agreement with our own key works, so the untrusted peer key is at fault, not the HSM.
            Ok(_) => HsmError::Refused,
            Err(_) => error,
        })
    }

    fn derive(&self, secret: ObjectHandle, other: &SealingKey) -> Result<Shared, HsmError> {
        let with = Mechanism::Ecdh1Derive(Ecdh1DeriveParams::new(EcKdf::null(), &other.0));
        let template = [
            Attribute::Class(ObjectClass::SECRET_KEY),
            Attribute::KeyType(KeyType::GENERIC_SECRET),
            Attribute::ValueLen(32_u64.into()),
            Attribute::Token(false),
            Attribute::Sensitive(false),
            Attribute::Extractable(true),
        ];
        let derived = self.session.derive_key(&with, secret, &template)?;
        let value = self.session.get_attributes(derived, &[AttributeType::Value]);
        self.session.destroy_object(derived)?;
        let value = value?.into_iter().find_map(|attribute| match attribute {
            Attribute::Value(bytes) => Zeroizing::new(bytes).as_slice().try_into().ok(),
            _ => None,
        });
        Shared::new(value.ok_or(Pkcs11Error::InvalidValue)?).map_err(|_| HsmError::Refused)
    }
}

fn find_slot(module: &Pkcs11, place: &TokenLocation) -> Result<Slot, HsmError> {
    for slot in module.get_slots_with_initialized_token()? {
        // Skip slots that cannot be queried: they may hold an unrelated HSM token that is being
        // unplugged.
        if module.get_token_info(slot).is_ok_and(|token| token.label() == place.token) {
            return Ok(slot);
        }
    }
    Err(HsmError::Missing { token: place.token.clone(), module: place.module.clone() })
}

fn is_pin_error(error: RvError) -> bool {
    matches!(
        error,
        RvError::PinIncorrect
            | RvError::PinInvalid
            | RvError::PinLenRange
            | RvError::PinLocked
            | RvError::PinExpired
    )
}

/// Formats a PKCS#11 error without the long description from the standard.
fn brief(error: &Pkcs11Error) -> String {
    match error {
        Pkcs11Error::Pkcs11(code, function) => format!("{function:?} returned {code:?}"),
        other => other.to_string(),
    }
}

/// Extracts a 32-byte curve point, either raw or wrapped in a DER string.
fn point(bytes: &[u8]) -> Option<[u8; 32]> {
    (bytes.len() <= 35).then(|| bytes.last_chunk().copied()).flatten()
}
