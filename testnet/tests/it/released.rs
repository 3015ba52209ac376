//! Backward compatibility tests: data stored by earlier releases opens intact, and their commands,
//! flags, settings and routes still work. Each release has a directory in `testnet/released`; see
//! docs/internals/how-to/keep-a-release.md.

mod paths;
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
