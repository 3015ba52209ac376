//! Group relay storage on a village hub ([`hundi_engine::board`]): one file per parcel (a member's
//! bundle of group data), in a directory beside the store. Losing it is harmless, because members
//! upload missing parcels again.

use crate::home::{HomeError, replace_private};
use hundi_engine::board::{Board, GroupId, MESSAGE_BYTES_MAX, MemberId, Parcel, TimestampedLabel};
use hundi_ledger::codec;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// Maximum disk usage, in bytes; the oldest group snapshots (parcels) are evicted first. File sizes
/// are rounded up to whole blocks.
const BYTES_MAX: usize = 64 << 20;
const BLOCK_BYTES: usize = 4_096;

/// File-backed store of members' encrypted group snapshots (parcels), with an in-memory index.
#[derive(Debug)]
pub(super) struct ParcelStore {
    dir: PathBuf,
    /// Each stored snapshot's metadata and disk usage in bytes, by group and sender.
    held: BTreeMap<(GroupId, MemberId), (TimestampedLabel, usize)>,
    bytes_max: usize,
}

impl ParcelStore {
    /// Indexes the directory, deleting truncated or damaged files.
    pub(super) fn open(dir: PathBuf) -> Self {
        let mut files = Self { dir, held: BTreeMap::new(), bytes_max: BYTES_MAX };
        for path in fs::read_dir(&files.dir).into_iter().flatten().flatten().map(|it| it.path()) {
            let is_there = |(_, it): &(u64, Parcel)| {
                files.path(&it.label.group, &it.label.sender.id()) == path
            };
            match read(&path).filter(is_there) {
                Some((at, parcel)) => files.index_parcel(&parcel, at),
                None => drop(fs::remove_file(&path)),
            }
        }
        files
    }

    /// Deletes expired group snapshots, then the oldest ones until the size limit is met.
    pub(super) fn evict(&mut self, now: u64) {
        let over = self.held.iter().filter(|(_, it)| it.0.is_over(now)).map(|(id, _)| *id);
        over.collect::<Vec<_>>().iter().for_each(|(group, sender)| self.remove(group, sender));
        while self.held.values().map(|it| it.1).sum::<usize>() > self.bytes_max {
            let oldest = self.held.iter().min_by_key(|(_, it)| it.0.at).map(|(id, _)| *id);
            oldest.iter().for_each(|(group, sender)| self.remove(group, sender));
        }
    }

    fn index_parcel(&mut self, parcel: &Parcel, at: u64) {
        let (label, bytes) = (parcel.label.clone(), codec::encode(parcel).len());
        let id = (label.group, label.sender.id());
        self.held.insert(id, (TimestampedLabel { label, at }, bytes.next_multiple_of(BLOCK_BYTES)));
    }

    fn remove(&mut self, group: &GroupId, sender: &MemberId) {
        self.held.remove(&(*group, *sender));
        // A file that cannot be deleted is indexed again at the next start.
        drop(fs::remove_file(self.path(group, sender)));
    }

    fn path(&self, group: &GroupId, sender: &MemberId) -> PathBuf {
        self.dir.join(&blake3::hash(&[&group[..], sender].concat()).to_hex()[..32])
    }
}

fn read(path: &Path) -> Option<(u64, Parcel)> {
    codec::decode(&fs::read(path).ok()?, MESSAGE_BYTES_MAX).ok()
}

impl Board for ParcelStore {
    type Error = HomeError;

    fn pinned(&self, group: &GroupId) -> Result<Vec<TimestampedLabel>, HomeError> {
        let of_group = self.held.range((*group, [0; 6])..=(*group, [u8::MAX; 6]));
        Ok(of_group.map(|(_, (pinned, _))| pinned.clone()).collect())
    }

    fn parcel(&self, group: &GroupId, sender: &MemberId) -> Result<Option<Parcel>, HomeError> {
        Ok(read(&self.path(group, sender)).map(|(_, parcel)| parcel).filter(Parcel::is_sound))
    }

    fn keep(&mut self, parcel: &Parcel, now: u64) -> Result<(), HomeError> {
        // If this fails, the write below reports the error.
        drop(fs::create_dir_all(&self.dir));
        let path = self.path(&parcel.label.group, &parcel.label.sender.id());
        replace_private(&path, &codec::encode(&(now, parcel)))?;
        self.index_parcel(parcel, now);
        Ok(())
    }

    fn forget(&mut self, group: &GroupId, sender: &MemberId) -> Result<(), HomeError> {
        self.remove(group, sender);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_engine::board::{KEPT_SECONDS, Label, Sender};
    use hundi_ledger::id::SealingKey;
    use hundi_ledger::sign::SecretKey;

    #[test]
    fn group_snapshots_survive_restart_unless_damaged_or_evicted() {
        let dir = tempfile::tempdir().unwrap();
        let key = SecretKey::from_seed(&[1; 32]);
        let sender = Sender { key: key.public(), sealing: SealingKey([2; 32]) };
        let parcel = |group: u8| {
            let label = Label { group: [group; 16], sender, seen: BTreeMap::new(), roster: 1 };
            Parcel::new(label, vec![group], &key)
        };
        let open = || ParcelStore::open(dir.path().join("groups"));
        let groups = |files: &ParcelStore| files.held.keys().map(|it| it.0[0]).collect::<Vec<_>>();
        let mut files = open();
        (1..=5).for_each(|group| files.keep(&parcel(group), group.into()).unwrap());
        fs::write(files.path(&[3; 16], &sender.id()), "cut").unwrap();
        let mut files = open();
        assert_eq!(groups(&files), [1, 2, 4, 5]);
        assert_eq!(files.parcel(&[4; 16], &sender.id()).unwrap(), Some(parcel(4)));
        files.evict(KEPT_SECONDS + 2);
        assert_eq!(groups(&files), [2, 4, 5]);
        files.bytes_max = 2 * BLOCK_BYTES;
        files.evict(6);
        assert_eq!(groups(&open()), [4, 5]);
    }
}
