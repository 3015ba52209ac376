//! Encryption of a data directory at rest, for a platform that can keep a key outside it, and the
//! conversion of a directory that was written in the clear.
//!
//! The encrypted form of a file or store has the suffix `.enc`. It appears atomically, and only then
//! is the clear form deleted, so an interrupted conversion is simply repeated.

use crate::home::{HomeError, replace_private};
use crate::store::{Store, StoreOptions, Write};
use std::fmt::Debug;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// How many values a conversion writes in one batch. The largest make half of a full batch.
const BATCH_VALUES_MAX: usize = 128;

/// Authenticated encryption under a key that the platform keeps.
pub trait Cipher: Debug + Send + Sync {
    /// Encrypts `plain`.
    ///
    /// # Errors
    /// Fails if the system's random source does.
    fn encrypt(&self, plain: &[u8]) -> io::Result<Vec<u8>>;

    /// Decrypts `encrypted`. Returns `None` if it is damaged, or was encrypted under another key.
    fn decrypt(&self, encrypted: &[u8]) -> Option<Vec<u8>>;
}

/// Returns the path of the encrypted form of a file or store.
pub(crate) fn encrypted_path(clear: &Path) -> PathBuf {
    clear.with_added_extension("enc")
}

/// Replaces the file `clear`, if there is one, by its encrypted form.
pub(crate) fn convert_file(clear: &Path, cipher: &dyn Cipher) -> Result<(), HomeError> {
    let plain = match fs::read(clear) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        plain => plain.map_err(HomeError::io(clear))?,
    };
    let encrypted = cipher.encrypt(&plain).map_err(HomeError::io(clear))?;
    replace_private(&encrypted_path(clear), &encrypted)?;
    // An interrupted write may have left its temporary file.
    drop(fs::remove_file(clear.with_added_extension("new")));
    fs::remove_file(clear).and_then(|()| sync_parent(clear)).map_err(HomeError::io(clear))
}

/// Replaces the store in `clear`, if there is one, by its encrypted form.
pub(crate) fn convert_store(clear: &Path, cipher: &Arc<dyn Cipher>) -> Result<(), HomeError> {
    let encrypted = encrypted_path(clear);
    let convert = || {
        if !clear.try_exists()? {
            return Ok(());
        }
        if !encrypted.try_exists()? {
            let fresh = encrypted.with_added_extension("new");
            if fresh.try_exists()? {
                fs::remove_dir_all(&fresh)?;
            }
            if let Err(error) = copy_store(clear, &fresh, cipher) {
                // Give the space back, since a full disk is the likely cause.
                drop(fs::remove_dir_all(&fresh));
                return Err(error);
            }
            fs::rename(&fresh, &encrypted)?;
        }
        sync_parent(&encrypted)?;
        fs::remove_dir_all(clear)
    };
    convert().map_err(HomeError::io(clear))
}

fn copy_store(from: &Path, to: &Path, cipher: &Arc<dyn Cipher>) -> io::Result<()> {
    let (from, _) = Store::open(from, StoreOptions::for_device()).map_err(io::Error::other)?;
    let options = StoreOptions { cipher: Some(Arc::clone(cipher)), ..StoreOptions::for_device() };
    let (to, _) = Store::open(to, options).map_err(io::Error::other)?;
    let (mut batch, mut written) = (Vec::new(), Ok(()));
    let read = from.for_each(|subject, key, value| {
        batch.push(Write::Put { subject: subject.into(), key: key.into(), value: value.into() });
        if batch.len() == BATCH_VALUES_MAX {
            let full = std::mem::take(&mut batch);
            if written.is_ok() {
                written = to.commit(&full);
            }
        }
    });
    read.map_err(io::Error::other)?;
    written.and_then(|()| to.commit(&batch)).map_err(io::Error::other)
}

fn sync_parent(path: &Path) -> io::Result<()> {
    File::open(path.parent().unwrap_or(path))?.sync_all()
}
