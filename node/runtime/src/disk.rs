//! Free disk space, for callers that must detect a full disk before a write fails.

use rustix::fs::{StatVfsMountFlags, statvfs};
use std::path::Path;

/// Returns the free bytes on the file system that contains `path`: 0 if it is read-only, as after a
/// disk failure, and `None` if unknown.
pub fn free_bytes(path: &Path) -> Option<u64> {
    let disk = statvfs(path).ok().filter(|disk| disk.f_blocks > 0)?;
    let is_read_only = disk.f_flag.contains(StatVfsMountFlags::RDONLY);
    Some(if is_read_only { 0 } else { disk.f_bavail.saturating_mul(disk.f_frsize) })
}

/// Returns the total size, in bytes, of the file system that contains `path`, or `None` if unknown.
pub fn size_bytes(path: &Path) -> Option<u64> {
    let disk = statvfs(path).ok().filter(|disk| disk.f_blocks > 0)?;
    Some(disk.f_blocks.saturating_mul(disk.f_frsize))
}
