//! Reading and writing of container files.

use super::{Contents, DecodeError, EncodeError, decode, encode};
use crate::limits::FILE_BYTES_MAX;
use std::fs::File;
use std::io::{Read, Write};
use std::path::Path;
use thiserror::Error;

/// Reason why [`write_file`] failed.
#[derive(Debug, Error)]
pub enum WriteError {
    /// An item has an invalid size, or the items do not fit in one file.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// An IO error, such as a missing directory, denied permission or a full disk.
    #[error("cannot write the file: {0}")]
    Io(#[from] std::io::Error),
}

/// Reason why [`read_file`] failed.
#[derive(Debug, Error)]
pub enum ReadError {
    /// The file is not a readable container.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// An IO error, such as a missing file or denied permission.
    #[error("cannot read the file: {0}")]
    Io(#[from] std::io::Error),
}

/// Writes a container file atomically: writes and fsyncs a temporary file in the same directory,
/// then renames it to `path`. Performs blocking IO.
///
/// # Errors
/// Returns [`WriteError`] if encoding or IO fails. `path` is then unchanged, unless only the final
/// fsync of the directory failed.
pub fn write_file<'a>(
    path: &Path,
    items: impl IntoIterator<Item = &'a [u8]>,
) -> Result<(), WriteError> {
    let bytes = encode(items)?;
    let directory = match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    let mut temporary = tempfile::NamedTempFile::new_in(directory)?;
    temporary.write_all(&bytes)?;
    temporary.as_file().sync_all()?;
    temporary.persist(path).map_err(|error| error.error)?;
    // The rename is durable only after the directory is synced.
    File::open(directory)?.sync_all()?;
    Ok(())
}

/// Reads a container file up to any damage, which [`Contents::ending`] reports. Performs blocking
/// IO, and reads at most one byte more than [`FILE_BYTES_MAX`].
///
/// # Errors
/// Returns [`ReadError`] if IO fails, the header is invalid or the file is too long.
pub fn read_file(path: &Path) -> Result<Contents, ReadError> {
    let mut bytes = Vec::new();
    let limit = u64::try_from(FILE_BYTES_MAX).unwrap_or(u64::MAX).saturating_add(1);
    File::open(path)?.take(limit).read_to_end(&mut bytes)?;
    Ok(decode(&bytes)?)
}
