//! An in-memory copy of the repository's files, for the checks to read.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use thiserror::Error;

/// Folders with generated content, which are not read.
const SKIPPED: [&str; 4] = [".git", "target", "corpus", "artifacts"];

/// Extensions of the files whose text is loaded. Other files are listed by name only.
const TEXT: [&str; 4] = ["rs", "toml", "md", "sh"];

/// The reason why the repository could not be read.
#[derive(Debug, Error)]
pub enum ReadError {
    /// A folder or file could not be read.
    #[error("cannot read {}: {source}", path.display())]
    Unreadable {
        /// The path that could not be read.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
}

/// The paths of all files and folders, and the text of sources, manifests and documents.
#[derive(Clone, Debug, Default)]
pub struct Tree {
    texts: BTreeMap<String, String>,
    paths: BTreeSet<String>,
}

impl Tree {
    /// Reads the tree below `root`.
    ///
    /// # Errors
    ///
    /// [`ReadError`] with the path that could not be read.
    pub fn read(root: &Path) -> Result<Self, ReadError> {
        let mut tree = Self::default();
        tree.read_folder(root, "")?;
        Ok(tree)
    }

    /// Builds a tree from paths and their contents, for testing the checks.
    pub fn of(texts: &[(&str, &str)]) -> Self {
        let mut tree = Self::default();
        for (path, text) in texts {
            tree.add_path(path);
            tree.texts.insert((*path).to_owned(), (*text).to_owned());
        }
        tree
    }

    fn read_folder(&mut self, folder: &Path, prefix: &str) -> Result<(), ReadError> {
        let failed = |path: &Path| {
            let path = path.to_path_buf();
            move |source| ReadError::Unreadable { path, source }
        };
        for member in fs::read_dir(folder).map_err(failed(folder))? {
            let member = member.map_err(failed(folder))?;
            let name = member.file_name().to_string_lossy().into_owned();
            let path = if prefix.is_empty() { name.clone() } else { format!("{prefix}/{name}") };
            let kind = member.file_type().map_err(failed(&member.path()))?;
            if kind.is_dir() {
                self.paths.insert(path.clone());
                if !SKIPPED.contains(&name.as_str()) {
                    self.read_folder(&member.path(), &path)?;
                }
                continue;
            }
            if name.rsplit_once('.').is_some_and(|(_, ending)| TEXT.contains(&ending)) {
                let text = fs::read_to_string(member.path()).map_err(failed(&member.path()))?;
                self.texts.insert(path.clone(), text);
            }
            self.paths.insert(path);
        }
        Ok(())
    }

    fn add_path(&mut self, path: &str) {
        for (end, _) in path.match_indices('/') {
            self.paths.insert(path[..end].to_owned());
        }
        self.paths.insert(path.to_owned());
    }

    /// Whether a file or folder exists. `path` must have no trailing `/`.
    pub fn has(&self, path: &str) -> bool {
        self.paths.contains(path)
    }

    /// Returns a file's text, if it exists and was loaded.
    pub fn text(&self, path: &str) -> Option<&str> {
        self.texts.get(path).map(String::as_str)
    }

    /// Iterates over all file and folder paths, in sorted order.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.paths.iter().map(String::as_str)
    }

    /// Iterates over the paths that end with `ending` (`.rs`, `Cargo.toml`) and their text, in
    /// sorted order.
    pub fn texts_ending(&self, ending: &str) -> impl Iterator<Item = (&str, &str)> {
        self.texts
            .iter()
            .filter(move |(path, _)| path.ends_with(ending))
            .map(|(path, text)| (path.as_str(), text.as_str()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tree_includes_parent_folders() {
        let tree = Tree::of(&[("a/b/c.rs", "//! c"), ("README.md", "")]);
        assert!(tree.has("a/b"));
        assert!(tree.has("a/b/c.rs"));
        assert!(!tree.has("a/c"));
        assert_eq!(tree.texts_ending(".rs").count(), 1);
    }

    #[test]
    fn missing_root_is_error() {
        assert!(Tree::read(Path::new("/nowhere/at/all")).is_err());
    }
}
