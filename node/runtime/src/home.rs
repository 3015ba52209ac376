//! Data directory: key files, genesis file, and the running daemon's address and token. Only the
//! owner may access it; a key file that others can read is rejected.
//!
//! The payment store, in a subdirectory, is managed by [`crate::store`].

use crate::encryption::{self, Cipher};
use getrandom::fill;
use hundi_ledger::codec::DecodeError;
use hundi_ledger::record::network::Network;
use hundi_service::pasted;
use serde::{Deserialize, Serialize};
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Error, ErrorKind, Write};
use std::net::SocketAddr;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use thiserror::Error;

/// The file of a bearer token that outlives restarts.
const PINNED_TOKEN: &str = "api.token.pinned";

/// The file of a device's enrolment and settings for its bank.
const MEMBERSHIP: &str = "bank.json";

/// The file that marks the keys as a cache, which backup tools skip.
pub const CACHE_TAG: &str = "keys/CACHEDIR.TAG";

/// Error accessing a data directory.
#[derive(Debug, Error)]
pub enum HomeError {
    /// The directory has not been initialised.
    #[error("{0} is not set up: run `init` first, or name another directory with --dir")]
    NotInitialised(PathBuf),
    /// The directory is already initialised.
    #[error("{0} is already set up: its keys are kept; choose another directory with --dir")]
    AlreadyInitialised(PathBuf),
    /// The directory is initialised but has no keys, as after restoring a backup (backups exclude
    /// keys).
    #[error(
        "{0} has no keys: they are never in a backup. Make new ones with `init` in another directory, have your bank enrol them, and report the old ones lost"
    )]
    KeysMissing(PathBuf),
    /// Other users can access a secret file or directory.
    #[error(
        "others can read {path} (mode {mode:o}): run `chmod {want:o} {path}`. If somebody else may \
         have read it, enrol a new key"
    )]
    Permissions {
        /// The file or directory.
        path: PathBuf,
        /// The actual permission bits.
        mode: u32,
        /// The required permission bits.
        want: u32,
    },
    /// The genesis file is invalid.
    #[error("{path} is not the genesis file of a hundi network: {error}")]
    Genesis {
        /// The file.
        path: PathBuf,
        /// The decoding error.
        error: DecodeError,
    },
    /// A file in the directory is corrupt.
    #[error("{0} is damaged")]
    Damaged(PathBuf),
    /// No daemon is running in the directory.
    #[error("nothing is running in {0}: start it with `run`")]
    NotRunning(PathBuf),
    /// The path goes through a dangling symbolic link.
    #[error("{0} is a dangling symbolic link: is its disk mounted?")]
    Dangling(PathBuf),
    /// An I/O operation failed.
    #[error("{path}: {error}")]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The operating system's error.
        error: io::Error,
    },
}

impl HomeError {
    pub(crate) fn io(path: &Path) -> impl FnOnce(io::Error) -> Self + '_ {
        |error| Self::Io { path: path.to_owned(), error }
    }
}

/// Contents of `api.json`, in which a running daemon publishes its address.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ApiFile {
    /// Address of the daemon's local API.
    pub address: SocketAddr,
    /// The daemon's process ID.
    pub pid: u32,
}

/// A data directory, accessible only to its owner.
#[derive(Clone, Debug)]
pub struct Home {
    dir: PathBuf,
    cipher: Option<Arc<dyn Cipher>>,
}

impl Home {
    /// Opens an initialised data directory.
    ///
    /// # Errors
    /// Fails if it is not initialised, or other users can access it.
    pub fn open(dir: &Path) -> Result<Self, HomeError> {
        let home = Self { dir: dir.to_owned(), cipher: None };
        if !path_exists(&home.genesis_path())? {
            return Err(HomeError::NotInitialised(dir.to_owned()));
        }
        check_mode(dir, 0o700)?;
        Ok(home)
    }

    /// Creates the data directory with owner-only permissions.
    ///
    /// # Errors
    /// Fails if it is already initialised or cannot be created.
    pub fn create(dir: &Path) -> Result<Self, HomeError> {
        let home = Self { dir: dir.to_owned(), cipher: None };
        if path_exists(&home.genesis_path())? {
            let keys = path_exists(&home.dir.join("keys"))?;
            let (kept, gone) = (HomeError::AlreadyInitialised, HomeError::KeysMissing);
            return Err(if keys { kept(dir.to_owned()) } else { gone(dir.to_owned()) });
        }
        if let Some(parent) = dir.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            fs::create_dir_all(parent).map_err(HomeError::io(parent))?;
        }
        if !dir.exists() {
            DirBuilder::new().mode(0o700).create(dir).map_err(HomeError::io(dir))?;
        }
        check_mode(dir, 0o700)?;
        Ok(home)
    }

    /// Opens a directory that contains keys, initialised or not, such as the offline directory of a
    /// bank's root key.
    ///
    /// # Errors
    /// Fails if it has no keys, or other users can access it.
    pub fn open_keys(dir: &Path) -> Result<Self, HomeError> {
        if !path_exists(&dir.join("keys"))? {
            return Err(HomeError::NotInitialised(dir.to_owned()));
        }
        check_mode(dir, 0o700)?;
        Ok(Self { dir: dir.to_owned(), cipher: None })
    }

    /// Returns the data directory's path.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the path of the store's subdirectory.
    pub fn store(&self) -> PathBuf {
        self.data_path("store")
    }

    /// Keeps the store and `bank.json` encrypted with `cipher`, and converts them if they are in the
    /// clear. No daemon may be running in the directory.
    ///
    /// # Errors
    /// Fails if the conversion does. It then loses nothing, and can be repeated.
    pub fn encrypted(self, cipher: Arc<dyn Cipher>) -> Result<Self, HomeError> {
        encryption::convert_store(&self.dir.join("store"), &cipher)?;
        encryption::convert_file(&self.dir.join(MEMBERSHIP), &*cipher)?;
        Ok(Self { cipher: Some(cipher), ..self })
    }

    /// Returns the cipher with which to open the store, if the directory is encrypted.
    pub fn cipher(&self) -> Option<Arc<dyn Cipher>> {
        self.cipher.clone()
    }

    fn data_path(&self, name: &str) -> PathBuf {
        let path = self.dir.join(name);
        if self.cipher.is_some() { encryption::encrypted_path(&path) } else { path }
    }

    /// Returns the path of `bank.json`, or of its encrypted form.
    pub fn membership_path(&self) -> PathBuf {
        self.data_path(MEMBERSHIP)
    }

    /// Reads `bank.json`. Returns `None` if there is none.
    ///
    /// # Errors
    /// Fails if the file cannot be read or decrypted.
    pub fn read_membership(&self) -> Result<Option<Vec<u8>>, HomeError> {
        let path = self.membership_path();
        match (fs::read(&path), &self.cipher) {
            (Ok(bytes), None) => Ok(Some(bytes)),
            (Ok(bytes), Some(cipher)) => {
                cipher.decrypt(&bytes).map(Some).ok_or(HomeError::Damaged(path))
            }
            (Err(error), _) if error.kind() == ErrorKind::NotFound => Ok(None),
            (Err(error), _) => Err(HomeError::Io { path, error }),
        }
    }

    /// Atomically replaces `bank.json`.
    ///
    /// # Errors
    /// Fails if the file cannot be written; the old file is then unchanged.
    pub fn write_membership(&self, bytes: &[u8]) -> Result<(), HomeError> {
        let path = self.membership_path();
        let Some(cipher) = &self.cipher else { return replace_private(&path, bytes) };
        replace_private(&path, &cipher.encrypt(bytes).map_err(HomeError::io(&path))?)
    }

    fn genesis_path(&self) -> PathBuf {
        self.dir.join("genesis")
    }

    /// Writes the genesis file. This is the last step of setup: it marks the directory as
    /// initialised.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write_genesis(&self, network: &Network) -> Result<PathBuf, HomeError> {
        let path = self.genesis_path();
        write_new(&path, &network.encode(), 0o600)?;
        Ok(path)
    }

    /// Reads the network definition from the genesis file.
    ///
    /// # Errors
    /// Fails if the genesis file is missing or damaged.
    pub fn network(&self) -> Result<Network, HomeError> {
        read_genesis(&self.genesis_path())
    }

    /// Writes secrets to a new owner-only key file, as `NAME hex` lines.
    ///
    /// # Errors
    /// Fails if the file exists or cannot be written.
    pub fn write_secrets(&self, name: &str, secrets: &[(&str, [u8; 32])]) -> Result<(), HomeError> {
        let dir = self.dir.join("keys");
        if !dir.exists() {
            DirBuilder::new().mode(0o700).create(&dir).map_err(HomeError::io(&dir))?;
        }
        write_new(&dir.join(name), format_secrets(secrets).as_bytes(), 0o600)
    }

    /// Like [`Home::write_secrets`], and makes backup tools skip the keys. A restored wallet must
    /// enrol new keys, or it could sign conflicting entries (docs/internals/threat-model.md).
    ///
    /// # Errors
    /// Fails if the file exists or cannot be written.
    pub fn write_device_secrets(
        &self,
        name: &str,
        secrets: &[(&str, [u8; 32])],
    ) -> Result<(), HomeError> {
        self.write_secrets(name, secrets)?;
        let tag =
            b"Signature: 8a477f597d28d172789f06886806bc55\n# hundi keys: not to be backed up\n";
        self.replace(CACHE_TAG, tag)
    }

    /// Appends a secret to an existing key file.
    ///
    /// # Errors
    /// Fails if the file cannot be read or written; it is then unchanged.
    pub fn add_secret(&self, file: &str, name: &str, secret: [u8; 32]) -> Result<(), HomeError> {
        let mut text = self.read_key_file(file)?;
        text.push_str(&format_secrets(&[(name, secret)]));
        self.replace(&format!("keys/{file}"), text.as_bytes())
    }

    /// Reads the secret `name` from a key file.
    ///
    /// # Errors
    /// Fails if the file is missing, damaged or readable by other users.
    pub fn read_secret(&self, file: &str, name: &str) -> Result<[u8; 32], HomeError> {
        let mut secrets = self.read_secrets(file)?.into_iter();
        let found = secrets.find(|(of, _)| of == name).map(|(_, secret)| secret);
        found.ok_or_else(|| HomeError::Damaged(self.dir.join("keys").join(file)))
    }

    /// Reads all secrets of a key file, with their names.
    ///
    /// # Errors
    /// Fails if the file is missing, damaged or readable by other users.
    pub fn read_secrets(&self, file: &str) -> Result<Vec<(String, [u8; 32])>, HomeError> {
        let text = self.read_key_file(file)?;
        let secret = |line: &str| {
            let (name, hex) = line.split_once(' ')?;
            Some((name.to_owned(), hex.parse::<hundi_ledger::id::Hash>().ok()?.0))
        };
        let secrets: Option<Vec<_>> = text.lines().map(secret).collect();
        secrets.ok_or_else(|| HomeError::Damaged(self.dir.join("keys").join(file)))
    }

    fn read_key_file(&self, file: &str) -> Result<String, HomeError> {
        let path = self.dir.join("keys").join(file);
        if !path_exists(&path)? {
            return Err(if path_exists(&self.genesis_path())? {
                HomeError::KeysMissing(self.dir.clone())
            } else {
                HomeError::NotInitialised(self.dir.clone())
            });
        }
        read_private(&path)
    }

    /// Publishes the daemon's address in `api.json`, and writes and returns a bearer token: a new
    /// one, unless [`Home::pin_api_token`] was called.
    ///
    /// # Errors
    /// Fails if the files cannot be written.
    pub fn announce_api(&self, address: SocketAddr) -> Result<String, HomeError> {
        let pinned = self.dir.join(PINNED_TOKEN);
        let token = if path_exists(&pinned)? { read_private(&pinned)? } else { fresh_token()? };
        self.replace("api.token", token.as_bytes())?;
        let file = ApiFile { address, pid: std::process::id() };
        let json = serde_json::to_vec(&file).map_err(|_| HomeError::Damaged(self.dir.clone()))?;
        self.replace("api.json", &json)?;
        Ok(token)
    }

    /// Generates and returns a bearer token that the daemon keeps across restarts, for test
    /// networks.
    ///
    /// # Errors
    /// Fails if the token cannot be generated or written.
    pub fn pin_api_token(&self) -> Result<String, HomeError> {
        let token = fresh_token()?;
        self.replace(PINNED_TOKEN, token.as_bytes())?;
        Ok(token)
    }

    /// Reads the running daemon's address and bearer token.
    ///
    /// # Errors
    /// Fails if no daemon has published its address.
    pub fn find_api(&self) -> Result<(ApiFile, String), HomeError> {
        let path = self.dir.join("api.json");
        let json = fs::read(&path).map_err(|_| HomeError::NotRunning(self.dir.clone()))?;
        let file = serde_json::from_slice(&json).map_err(|_| HomeError::Damaged(path))?;
        Ok((file, read_private(&self.dir.join("api.token"))?))
    }

    /// Removes the address published by [`Home::announce_api`].
    pub fn withdraw_api(&self) {
        // Best effort: a stale file only points to a daemon that no longer responds.
        drop(fs::remove_file(self.dir.join("api.json")));
    }

    /// Atomically writes an owner-only file in the directory, replacing any existing one.
    ///
    /// # Errors
    /// Fails if the file cannot be written; the old file is then unchanged.
    pub fn replace(&self, name: &str, bytes: &[u8]) -> Result<(), HomeError> {
        replace_private(&self.dir.join(name), bytes)
    }
}

/// Returns whether `path` exists. A permission error or a dangling symbolic link (an unmounted
/// disk) is an error, not `false`.
fn path_exists(path: &Path) -> Result<bool, HomeError> {
    match fs::metadata(path) {
        Ok(_) => Ok(true),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            match path.ancestors().find(|it| it.is_symlink() && !it.exists()) {
                Some(link) => Err(HomeError::Dangling(link.to_owned())),
                None => Ok(false),
            }
        }
        Err(error) => Err(HomeError::io(path)(error)),
    }
}

/// Atomically writes an owner-only file, replacing any existing one.
///
/// # Errors
/// Fails if the file cannot be written; the old file is then unchanged.
pub fn replace_private(path: &Path, bytes: &[u8]) -> Result<(), HomeError> {
    let mut fresh = path.as_os_str().to_owned();
    fresh.push(".new");
    let fresh = PathBuf::from(fresh);
    if fresh.exists() {
        fs::remove_file(&fresh).map_err(HomeError::io(&fresh))?;
    }
    let written = write_new(&fresh, bytes, 0o600)
        .and_then(|()| fs::rename(&fresh, path).map_err(HomeError::io(path)));
    if let Err(error) = written {
        // Do not leave secrets in the temporary file. Report the original error, not the cleanup's.
        drop(fs::remove_file(&fresh));
        return Err(error);
    }
    sync_parent(path)
}

/// Reads a genesis file.
///
/// # Errors
/// Fails if the file is unreadable or invalid.
pub fn read_genesis(path: &Path) -> Result<Network, HomeError> {
    let bytes = fs::read(path).map_err(HomeError::io(path))?;
    Network::decode(&bytes).map_err(|error| HomeError::Genesis { path: path.to_owned(), error })
}

/// Returns a new token of 32 random bytes, hex-encoded.
pub fn fresh_token() -> Result<String, HomeError> {
    let mut bytes = [0; 32];
    fill(&mut bytes).map_err(|error| HomeError::Io {
        path: PathBuf::from("the system's random source"),
        error: io::Error::other(error.to_string()),
    })?;
    Ok(hundi_ledger::id::Hash(bytes).to_string())
}

/// Creates a file, and fsyncs both it and its directory.
fn write_new(path: &Path, bytes: &[u8], mode: u32) -> Result<(), HomeError> {
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(path)
        .map_err(HomeError::io(path))?;
    file.write_all(bytes).and_then(|()| file.sync_all()).map_err(HomeError::io(path))?;
    sync_parent(path)
}

/// Fsyncs the directory that contains `path`.
fn sync_parent(path: &Path) -> Result<(), HomeError> {
    match path.parent() {
        Some(parent) => {
            let here = parent.as_os_str().is_empty();
            let parent = if here { Path::new(".") } else { parent };
            let dir = File::open(parent).map_err(HomeError::io(parent))?;
            dir.sync_all().map_err(HomeError::io(parent))
        }
        None => Ok(()),
    }
}

/// Reads a text file that contains a secret.
///
/// # Errors
/// Fails if the file is unreadable, or other users can access it.
pub fn read_private(path: &Path) -> Result<String, HomeError> {
    check_mode(path, 0o600)?;
    let text = pasted::text_of(&fs::read(path).map_err(HomeError::io(path))?);
    let unreadable = || Error::new(ErrorKind::InvalidData, "not valid UTF-8");
    text.ok_or_else(unreadable).map_err(HomeError::io(path))
}

fn format_secrets(secrets: &[(&str, [u8; 32])]) -> String {
    let line =
        |(name, secret): &(&str, [u8; 32])| format!("{name} {}\n", hundi_ledger::id::Hash(*secret));
    secrets.iter().map(line).collect()
}

fn check_mode(path: &Path, want: u32) -> Result<(), HomeError> {
    let mode = fs::metadata(path).map_err(HomeError::io(path))?.permissions().mode() & 0o777;
    // A systemd credential has an ACL for the service, which shows up as the group read bit.
    let refused = if is_systemd_credential(path) { 0o037 } else { 0o077 };
    if mode & refused != 0 {
        return Err(HomeError::Permissions { path: path.to_owned(), mode, want });
    }
    Ok(())
}

/// Returns whether systemd supplied this file to the service through `LoadCredential=`.
fn is_systemd_credential(path: &Path) -> bool {
    let lent = std::env::var_os("CREDENTIALS_DIRECTORY").filter(|dir| !dir.is_empty());
    lent.is_some_and(|dir| path.parent() == Some(Path::new(&dir)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_round_trip_and_require_owner_only_file_permissions() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("device");
        assert!(matches!(Home::open(&path), Err(HomeError::NotInitialised(_))));
        let home = Home::create(&path).unwrap();
        home.write_secrets("author", &[("signing", [7; 32]), ("sealing", [8; 32])]).unwrap();
        assert_eq!(home.read_secret("author", "sealing").unwrap(), [8; 32]);
        assert!(home.write_secrets("author", &[]).is_err(), "never overwritten");
        home.add_secret("author", "signing-2", [9; 32]).unwrap();
        assert_eq!(home.read_secret("author", "signing-2").unwrap(), [9; 32]);
        assert_eq!(home.read_secret("author", "signing").unwrap(), [7; 32]);
        let file = path.join("keys").join("author");
        fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).unwrap();
        let refused = home.read_secret("author", "signing");
        assert!(matches!(refused, Err(HomeError::Permissions { mode: 0o644, .. })));
    }

    #[test]
    fn dangling_symlink_is_not_reported_as_uninitialised_directory() {
        let dir = tempfile::tempdir().unwrap();
        let (link, file) = (dir.path().join("device"), dir.path().join("file"));
        std::os::unix::fs::symlink(dir.path().join("not mounted"), &link).unwrap();
        assert!(matches!(Home::open(&link), Err(HomeError::Dangling(place)) if place == link));
        fs::write(&file, "").unwrap();
        assert!(matches!(Home::open(&file), Err(HomeError::NotInitialised(_))));
        // A failed replacement leaves no temporary file.
        let folder = dir.path().join("folder");
        fs::create_dir(&folder).unwrap();
        assert!(replace_private(&folder, b"names").is_err());
        assert!(!dir.path().join("folder.new").exists());
    }

    #[test]
    fn publishing_api_address_rotates_bearer_token() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::create(&dir.path().join("device")).unwrap();
        assert!(matches!(home.find_api(), Err(HomeError::NotRunning(_))));
        let address = "127.0.0.1:4000".parse().unwrap();
        let first = home.announce_api(address).unwrap();
        let second = home.announce_api(address).unwrap();
        assert_ne!(first, second);
        assert_eq!(home.find_api().unwrap().1, second);
    }
}
