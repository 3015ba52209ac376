//! A release of the Android app: its APK and Digital Asset Links file, validated at start-up.

use data_encoding::HEXLOWER;
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::path::{Path, PathBuf};
use std::{fmt, fs};
use tokio_util::bytes::Bytes;

const APK: &str = "hundi.apk";
const ASSET_LINKS: &str = "assetlinks.json";
/// Optional, because earlier builds did not write it.
const VERSION_CODE: &str = "version-code";
/// Maximum size of either file, because both are held in memory.
const FILE_BYTES_MAX: u64 = 256 << 20;
/// Maximum size of the record that ends a ZIP archive, including its comment.
const ZIP_END_BYTES_MAX: usize = 22 + 65_535;

/// The app's files. Clones and downloads share one copy in memory.
#[derive(Clone)]
pub struct Release {
    pub apk: Bytes,
    /// SHA-256 of the APK, in hexadecimal.
    pub sha256: String,
    pub asset_links: Bytes,
    /// The Android application id.
    pub package: String,
    /// Android's version code, by which installed apps notice an update.
    pub version_code: Option<u32>,
}

/// A file of the release is missing or invalid.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot use {path} ({reason}): set android_app to the output folder of node/android/build.sh, \
     which contains hundi.apk and assetlinks.json"
)]
pub struct ReleaseError {
    path: PathBuf,
    reason: String,
}

impl ReleaseError {
    fn new(path: &Path, reason: impl ToString) -> Self {
        Self { path: path.to_owned(), reason: reason.to_string() }
    }
}

impl Release {
    /// Loads `hundi.apk` and `assetlinks.json` from a folder. The APK's signature is not verified.
    ///
    /// # Errors
    /// See [`ReleaseError`].
    pub fn read(dir: &Path) -> Result<Self, ReleaseError> {
        let (apk_path, links_path) = (dir.join(APK), dir.join(ASSET_LINKS));
        let apk = read_file(&apk_path)?;
        if !is_complete_zip(&apk) {
            return Err(ReleaseError::new(&apk_path, "it is truncated or not an APK"));
        }
        let asset_links = read_file(&links_path)?;
        let statements: Vec<Value> = serde_json::from_slice(&asset_links).map_err(|error| {
            ReleaseError::new(&links_path, format!("it is not a JSON list: {error}"))
        })?;
        let package = statements.iter().find_map(package_name).ok_or_else(|| {
            ReleaseError::new(&links_path, "it names no Android package with a certificate")
        })?;
        let sha256 = HEXLOWER.encode(&Sha256::digest(&apk));
        let code_path = dir.join(VERSION_CODE);
        let code = fs::read_to_string(&code_path).ok().map(|text| text.trim().parse());
        let version_code = code
            .transpose()
            .map_err(|_| ReleaseError::new(&code_path, "it is not a whole number"))?;
        Ok(Self { apk, sha256, asset_links, package: package.to_owned(), version_code })
    }
}

impl fmt::Debug for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Release({}, {})", self.package, self.sha256)
    }
}

fn read_file(path: &Path) -> Result<Bytes, ReleaseError> {
    let failed = |error| ReleaseError::new(path, error);
    if fs::metadata(path).map_err(failed)?.len() > FILE_BYTES_MAX {
        return Err(ReleaseError::new(path, format!("it exceeds {} MiB", FILE_BYTES_MAX >> 20)));
    }
    fs::read(path).map(Bytes::from).map_err(failed)
}

/// Checks for the first and last record of a ZIP archive, which detects an interrupted copy.
fn is_complete_zip(bytes: &[u8]) -> bool {
    bytes.starts_with(b"PK\x03\x04")
        && bytes.windows(4).rev().take(ZIP_END_BYTES_MAX).any(|it| it == b"PK\x05\x06")
}

/// Returns the package of a Digital Asset Links statement about a signed Android app.
fn package_name(statement: &Value) -> Option<&str> {
    let target = &statement["target"];
    let is_app =
        target["namespace"] == "android_app" && target["sha256_cert_fingerprints"][0].is_string();
    target["package_name"].as_str().filter(|name| is_app && !name.is_empty())
}
