//! Backward compatibility tests: data stored by earlier releases opens intact, and their commands,
//! flags, settings and routes still work. Each release has a directory in `testnet/released`; see
//! docs/internals/how-to/keep-a-release.md.

mod migration;
pub(crate) mod surface;
pub(crate) mod world;

use std::path::PathBuf;

/// Returns the directories of all releases that contain `file`.
pub(crate) fn releases(file: &str) -> Vec<PathBuf> {
    let all = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/released")).unwrap();
    let all = all.map(|release| release.unwrap().path());
    let all: Vec<PathBuf> = all.filter(|release| release.join(file).exists()).collect();
    assert!(!all.is_empty());
    all
}

#[test]
#[ignore = "quick: needs xz"]
fn data_from_earlier_releases_opens_unchanged_and_accepts_payments() {
    for release in releases("world.tar.xz") {
        world::World::unpack(&release).holds(&[]);
    }
}

/// With `KEEP=DIR`, this records the fixtures of a new release.
#[test]
#[ignore = "long: needs xz"]
fn data_from_this_release_opens_unchanged_and_accepts_payments() {
    let temporary = tempfile::tempdir().unwrap();
    let release = std::env::var_os("KEEP").map_or(temporary.path().into(), PathBuf::from);
    world::World::record(&release);
    world::World::unpack(&release).holds(&[]);
}
