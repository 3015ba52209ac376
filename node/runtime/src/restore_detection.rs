//! Restore detection: distinguishes the original of a gateway's journal or a wallet's store from a
//! restored copy. Copying preserves a file's contents but not its creation time, so the directory
//! has a marker file that records its own creation time.
//!
//! Disk and machine images do preserve creation times. Their restores are not detected.

use crate::home::HomeError;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::UNIX_EPOCH;

/// The name of the marker file.
pub const FILE: &str = "original";

/// Whether `dir` is a restored copy: its marker file is missing, or was not created
/// at the time that it records.
///
/// # Errors
/// Fails if the marker cannot be read.
pub fn is_copy(dir: &Path) -> Result<bool, HomeError> {
    let path = dir.join(FILE);
    match fs::read_to_string(&path).and_then(|text| Ok((text, creation_stamp(&path)?))) {
        Ok((text, stamp)) => Ok(text != stamp),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(true),
        Err(error) => Err(HomeError::Io { path, error }),
    }
}

/// Like [`is_copy`], for a wallet's store. One without a marker is new, or was last opened by
/// release 0.2.0 or earlier, and counts as the original.
///
/// # Errors
/// Fails if the marker cannot be read.
pub fn is_copied_wallet(store: &Path) -> Result<bool, HomeError> {
    let path = store.join(FILE);
    let has_marker = path.try_exists().map_err(|error| HomeError::Io { path, error })?;
    Ok(has_marker && is_copy(store)?)
}

/// Marks `dir` as the original rather than a restored copy. The marker file is
/// recreated each time, so an older marker copied over it records the wrong creation time.
///
/// # Errors
/// Fails if the marker cannot be written.
pub fn mark(dir: &Path) -> Result<(), HomeError> {
    let (path, fresh) = (dir.join(FILE), dir.join("original.new"));
    let write = || {
        match fs::remove_file(&fresh) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let mut file = File::create_new(&fresh)?;
        file.write_all(creation_stamp(&fresh)?.as_bytes())?;
        file.sync_all()?;
        fs::rename(&fresh, &path)?;
        File::open(dir)?.sync_all()
    };
    write().map_err(|error| HomeError::Io { path: path.clone(), error })
}

/// Removes the marker file, so that `dir` is treated as a restored copy.
///
/// # Errors
/// Fails if the marker cannot be removed.
pub fn unmark(dir: &Path) -> Result<(), HomeError> {
    let path = dir.join(FILE);
    match fs::remove_file(&path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(HomeError::Io { path, error }),
        _ => Ok(()),
    }
}

/// Returns a file's creation time, or its inode number if the file system does not record one.
fn creation_stamp(path: &Path) -> io::Result<String> {
    let metadata = fs::metadata(path)?;
    Ok(match metadata.created() {
        Ok(at) => format!("{}\n", at.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos()),
        Err(_) => format!("inode {}\n", metadata.ino()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn restored_journal_is_detected_for_every_copy_method() {
        let parent = tempfile::tempdir().unwrap();
        let (dir, saved) = (parent.path().join("journal"), parent.path().join("saved"));
        let run = |line: &str| {
            let line = line.replace("DIR", dir.to_str().unwrap());
            let line = line.replace("SAVED", saved.to_str().unwrap());
            assert!(Command::new("sh").args(["-ec", &line]).status().unwrap().success(), "{line}");
        };
        fs::create_dir(&dir).unwrap();
        assert!(is_copy(&dir).unwrap(), "there is no marker yet");
        mark(&dir).unwrap();
        run("cp -a DIR SAVED; tar -C DIR -cf SAVED.tar .");
        assert!(!is_copy(&dir).unwrap());
        assert!(is_copy(&saved).unwrap());
        run("mv DIR DIR.moved; mv DIR.moved DIR");
        assert!(!is_copy(&dir).unwrap(), "renaming is not copying");
        for restore in [
            "rm -r DIR; cp -a SAVED DIR",
            "mv DIR DIR.old; cp -r SAVED DIR; rm -r DIR.old",
            "cp -a SAVED/. DIR",
            "tar -C DIR -xf SAVED.tar",
            "rm DIR/original",
        ] {
            mark(&dir).unwrap();
            assert!(!is_copy(&dir).unwrap());
            run(restore);
            assert!(is_copy(&dir).unwrap(), "{restore}");
        }
    }
}
