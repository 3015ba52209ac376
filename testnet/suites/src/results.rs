//! The result and time of every test and check that has run on the current source tree. `--strict`
//! resumes from them.

use anyhow::{Context, Result};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

const COLUMNS: &str = "milliseconds\tresult\tsuite\tname";

/// A file of tab-separated results, whose first line names the tree.
#[derive(Debug)]
pub(crate) struct Results {
    file: File,
    /// The suite and name, joined by a tab, of everything whose latest earlier run passed.
    passed: BTreeSet<String>,
}

impl Results {
    /// Continues the file if it is of `tree`, and starts it again otherwise.
    pub(crate) fn open(path: &Path, tree: Option<u64>) -> Result<Self> {
        let head = format!("# tree {:016x}\n{COLUMNS}\n", tree.unwrap_or(0));
        let stored = fs::read_to_string(path).unwrap_or_default();
        let rows = stored.strip_prefix(&head).filter(|_| tree.is_some()).unwrap_or_default();
        // A killed run may have left half a line.
        let rows = &rows[..rows.rfind('\n').map_or(0, |at| at + 1)];
        let mut passed = BTreeSet::new();
        for (result, key) in rows.lines().filter_map(|it| it.split_once('\t')?.1.split_once('\t')) {
            match result {
                "ok" => passed.insert(key.to_owned()),
                _ => passed.remove(key),
            };
        }
        let mut file =
            File::create(path).with_context(|| format!("cannot write {}", path.display()))?;
        file.write_all((head + rows).as_bytes())?;
        Ok(Self { file, passed })
    }

    pub(crate) fn has_passed(&self, suite: &str, name: &str) -> bool {
        self.passed.contains(&format!("{suite}\t{name}"))
    }

    pub(crate) fn add(&mut self, suite: &str, name: &str, took: Duration, ok: bool) -> Result<()> {
        let result = if ok { "ok" } else { "failed" };
        let row = format!("{}\t{result}\t{suite}\t{name}\n", took.as_millis());
        Ok(self.file.write_all(row.as_bytes())?)
    }
}

/// Hashes the files under `root` that Git does not ignore, committed or not. `None` without Git.
pub(crate) fn hash_tree(root: &Path) -> Option<u64> {
    let mut git = Command::new("git");
    git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]).current_dir(root);
    let listed = git.output().ok().filter(|it| it.status.success())?.stdout;
    let (listed, mut hasher) = (String::from_utf8_lossy(&listed), DefaultHasher::new());
    for name in BTreeSet::from_iter(listed.split_terminator('\0')) {
        if let Ok(bytes) = fs::read(root.join(name)) {
            (name, bytes).hash(&mut hasher);
        }
    }
    Some(hasher.finish())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_pass_on_the_same_tree_is_resumed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("results.tsv");
        let passed = |tree| {
            let results = Results::open(&path, tree).unwrap();
            ["a", "b", "c", "d"].map(|name| results.has_passed("long", name))
        };
        let mut results = Results::open(&path, Some(7)).unwrap();
        for (name, ok) in [("a", true), ("b", true), ("b", false), ("c", false), ("c", true)] {
            results.add("long", name, Duration::from_millis(5), ok).unwrap();
        }
        results.file.write_all(b"5\tok\tlong\td").unwrap();
        for _ in 0..2 {
            assert_eq!(passed(Some(7)), [true, false, true, false]);
        }
        assert_eq!([passed(Some(8)), passed(Some(7))], [[false; 4]; 2]);
        Results::open(&path, None).unwrap().add("long", "a", Duration::ZERO, true).unwrap();
        assert_eq!(passed(None), [false; 4]);
    }

    #[test]
    fn tree_hash_follows_contents_but_not_staging_or_ignored_files() {
        let dir = tempfile::tempdir().unwrap();
        let git = |args: &[&str]| Command::new("git").args(args).current_dir(&dir).output().is_ok();
        let hash_with = |name: &str, text: &str| {
            fs::write(dir.path().join(name), text).unwrap();
            hash_tree(dir.path())
        };
        if !git(&["init"]) {
            return assert_eq!(hash_tree(dir.path()), None);
        }
        let first = hash_with(".gitignore", "target\n").unwrap();
        git(&["add", "."]);
        assert_eq!(hash_with("target", "built"), Some(first));
        let hashes = [Some(first), hash_with("new.rs", "a"), hash_with("new.rs", "b")];
        assert_eq!(BTreeSet::from(hashes).len(), 3);
    }
}
