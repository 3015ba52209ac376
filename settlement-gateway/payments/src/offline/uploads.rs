//! Pending uploads: files held in memory between preview and import.
//!
//! Staff first upload a file to check its contents. A second request then imports it, identifying
//! it by hash.

use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::error_code::ErrorCode;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum upload size in bytes, enough for a month of payments from a village without internet.
pub(crate) const FILE_BYTES_MAX: usize = 16 << 20;

/// Maximum total size of pending uploads in bytes. The oldest are evicted first.
const TOTAL_BYTES_MAX: usize = 2 * FILE_BYTES_MAX;

/// Pending uploads keyed by content hash, oldest first.
#[derive(Debug, Default)]
pub(crate) struct PendingUploads(Mutex<VecDeque<(String, Arc<Vec<u8>>)>>);

impl PendingUploads {
    /// Stores a file and returns its hash, which is the lookup key.
    pub(crate) fn insert(&self, file: Vec<u8>) -> String {
        let name = blake3::hash(&file).to_string();
        let mut uploads = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        uploads.retain(|(hash, _)| *hash != name);
        uploads.push_back((name.clone(), Arc::new(file)));
        while uploads.iter().map(|(_, file)| file.len()).sum::<usize>() > TOTAL_BYTES_MAX {
            uploads.pop_front();
        }
        name
    }

    pub(crate) fn find(&self, name: &str) -> Result<Arc<Vec<u8>>, Problem> {
        let uploads = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let found = uploads.iter().find(|(hash, _)| hash == name).map(|(_, file)| Arc::clone(file));
        found.ok_or_else(|| {
            let detail = "this upload is no longer available: upload the file again";
            Problem::not_found(detail).with_code(ErrorCode::NoFile)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_upload_is_evicted_unless_uploaded_again() {
        let files = PendingUploads::default();
        let keep = |it: u8| files.insert(vec![it; TOTAL_BYTES_MAX / 3]);
        let names = [0, 1, 2].map(keep);
        keep(0);
        keep(3);
        let found = names.each_ref().map(|name| files.find(name).is_ok());
        assert_eq!(found, [true, false, true]);
    }
}
