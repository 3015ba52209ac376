//! Embedded web assets. Every file in a page's directory is served; there is no manifest.

use include_dir::{Dir, include_dir};
use std::collections::BTreeMap;
use std::path::Path;

/// The wallet page's files. Every device serves them, and other phone pages build on them.
pub static WALLET: Page = Page(include_dir!("$CARGO_MANIFEST_DIR/page"));

/// The web assets for bill-splitting groups, served below `groups/`.
pub static GROUPS: Page = Page(include_dir!("$CARGO_MANIFEST_DIR/groups/page"));

/// Returns a file of [`WALLET`] or [`GROUPS`], by its path below `/page/`.
pub fn wallet_file(name: &str) -> Option<&'static [u8]> {
    name.strip_prefix("groups/").map_or_else(|| WALLET.file(name), |name| GROUPS.file(name))
}

/// Writes a stand-in for the built web wallet to `dir`, which shows the HTML `message`. A gateway
/// needs it to serve the customer portal and the checkout page, which import the wallet's scripts.
///
/// # Errors
/// Fails if a file cannot be written.
pub fn write_placeholder(dir: &Path, message: &str) -> std::io::Result<()> {
    let index =
        format!("<!doctype html><title>hundi</title><p>{message}<p><a href=/counter>Log in</a>");
    let own = [("index.html", &*index), ("hundi.wasm", ""), ("keeper.js", "\"THE SET\"")];
    let own = own.map(|(name, text)| (name, text.as_bytes()));
    let mut files: BTreeMap<&str, &[u8]> = WALLET.files();
    files.extend(own);
    for (name, bytes) in files {
        let path = dir.join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(dir))?;
        std::fs::write(path, bytes)?;
    }
    Ok(())
}

/// The embedded files of one web page.
#[derive(Debug)]
pub struct Page(pub Dir<'static>);

/// Translated strings of one language, by key.
pub type Words = BTreeMap<String, String>;

impl Page {
    /// Returns the contents of the file `name`.
    pub fn file(&'static self, name: &str) -> Option<&'static [u8]> {
        self.0.get_file(name).map(|file| file.contents())
    }

    /// Returns all files, by path.
    pub fn files(&'static self) -> BTreeMap<&'static str, &'static [u8]> {
        let (mut folders, mut files) = (vec![&self.0], BTreeMap::new());
        while let Some(folder) = folders.pop() {
            folders.extend(folder.dirs());
            files
                .extend(folder.files().filter_map(|it| Some((it.path().to_str()?, it.contents()))));
        }
        files
    }

    /// Returns the page's translated strings for each language tag, English first.
    pub fn languages(&'static self) -> Vec<(&'static str, Words)> {
        let language = |(name, bytes): (&'static str, &[u8])| {
            let tag = name.strip_prefix("words/")?.strip_suffix(".json")?;
            Some((tag, serde_json::from_slice(bytes).ok()?))
        };
        let mut all: Vec<_> = self.files().into_iter().filter_map(language).collect();
        all.sort_by_key(|(tag, _)| *tag != "en");
        all
    }
}

/// Returns the MIME type for a file name.
pub fn kind(name: &str) -> &'static str {
    match name.rsplit_once('.').map_or("", |(_, ending)| ending) {
        "html" => "text/html; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "txt" => "text/plain; charset=utf-8",
        "json" => "application/json",
        "webmanifest" => "application/manifest+json",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "wasm" => "application/wasm",
        _ => "application/octet-stream",
    }
}
