//! Fuzz targets: properties that must hold for any input from a peer, a file or a user.
//!
//! Each target takes bytes and panics if a property is violated. For example, decoding never
//! panics, decoded values re-encode to the same bytes, and replicas with the same items are equal.
//! The `fuzz` binary runs one target under libFuzzer (`run.sh TARGET SECONDS`), and the tests here
//! replay the corpus without it. The `canary` target must fail, to show that the fuzzer finds bugs.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod board;
mod engine;
mod links;
mod merchant;
mod records;
mod replica;
mod seeds;
mod session;
mod session_pair;
mod store;
mod symbols;
mod world;

pub use seeds::seeds;

/// A fuzz target. It accepts any bytes, and panics if a property is violated.
pub type Target = fn(&[u8]);

/// All fuzz targets, with their names.
pub const TARGETS: &[(&str, Target)] = &[
    ("item", records::item),
    ("network", records::network),
    ("proof", records::proof),
    ("entry", records::entry),
    ("plaintext", records::plaintext),
    ("receipt", records::receipt),
    ("clearing", records::clearing),
    ("cover", records::cover),
    ("mail", records::mail),
    ("offer", records::offer),
    ("request", records::request),
    ("voucher", records::voucher),
    ("replica", replica::replica),
    ("session", session::session),
    ("engine", engine::engine),
    ("board", board::board),
    ("frame", links::frame),
    ("signal", links::signal),
    ("container", links::container),
    ("channel", links::channel),
    ("opening", links::opening),
    ("ble", links::ble),
    ("store", store::store),
    ("merchant", merchant::merchant),
    ("canary", canary),
];

/// Looks up a fuzz target by name.
pub fn target(name: &str) -> Option<Target> {
    TARGETS.iter().find(|(known, _)| *known == name).map(|(_, target)| *target)
}

/// Panics on purpose for a five-byte prefix, which a coverage-guided fuzzer must discover byte by
/// byte.
fn canary(bytes: &[u8]) {
    if let [b'h', b'u', b'n', b'd', b'i', ..] = bytes {
        panic!("the canary sings");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::PathBuf;

    fn corpus(name: &str) -> Vec<(PathBuf, Vec<u8>)> {
        let directory = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("corpus").join(name);
        let mut files: Vec<PathBuf> =
            std::fs::read_dir(&directory).unwrap().map(|file| file.unwrap().path()).collect();
        files.sort();
        files.into_iter().map(|path| (path.clone(), std::fs::read(path).unwrap())).collect()
    }

    #[test]
    fn every_fuzz_target_runs_its_corpus_without_panicking() {
        for (name, target) in TARGETS {
            let files = corpus(name);
            println!("{name}: {} inputs", files.len());
            assert!(!files.is_empty(), "{name} has no corpus");
            target(&[]);
            for (path, bytes) in files {
                let held = std::panic::catch_unwind(|| target(&bytes));
                assert!(held.is_ok(), "{} breaks a law", path.display());
            }
        }
    }

    /// The corpus must get every type of sync message accepted at least once, including a `more`
    /// message that carries a set-difference sketch.
    #[test]
    fn session_corpus_covers_every_message_type() {
        let mut reached = session_pair::MessageCounts::new();
        for (_, bytes) in corpus("session") {
            for (tag, count) in session::drive(&bytes) {
                *reached.entry(tag).or_default() += count;
            }
        }
        println!("messages taken, by tag: {reached:?}");
        for tag in (1..=15).chain([session_pair::SKETCHED]) {
            assert!(reached.get(&tag).is_some_and(|count| *count > 0), "tag {tag}: {reached:?}");
        }
    }

    /// The fuzzer's dictionary must list the author ids that are edge cases for set reconciliation,
    /// because random mutation does not find them.
    #[test]
    fn session_fuzz_dictionary_contains_edge_case_author_ids() {
        let dictionary = include_str!("../session.dict");
        for tag in symbols::EXTREME_TAGS {
            let bytes = tag.to_le_bytes();
            let bytes: String = bytes[..5].iter().map(|byte| format!("\\x{byte:02x}")).collect();
            let line = format!("\"{bytes}\"");
            assert!(dictionary.lines().any(|known| known == line), "{tag}: {line}");
        }
    }

    #[test]
    fn canary_fuzz_target_panics_only_on_magic_prefix() {
        assert!(std::panic::catch_unwind(|| canary(b"hundi")).is_err());
        canary(b"hund");
    }

    #[test]
    fn corpus_stays_within_size_limit() {
        let sizes: Vec<usize> = TARGETS
            .iter()
            .flat_map(|(name, _)| corpus(name))
            .map(|(_, bytes)| bytes.len())
            .collect();
        assert!(sizes.len() <= 240 && sizes.iter().sum::<usize>() <= 500_000);
    }
}
