//! Static files of the web wallet. They are loaded together at start-up, so that a browser never
//! receives a mix of two versions.

use super::{PublicListener, PublicState};
use axum::body::Bytes;
use axum::extract::{Path as UrlPath, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use hundi_gateway_service::error::Problem;
use hundi_node::pages::kind;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};
use thiserror::Error;

/// File name of the service worker, which caches the wallet for offline use.
const SERVICE_WORKER: &str = "keeper.js";
/// Placeholder in the service worker that is replaced by the wallet's version and file list.
const MANIFEST_PLACEHOLDER: &str = "\"THE SET\"";
/// Path prefix of the files that are fetched on demand instead of precached.
const ON_DEMAND_PREFIX: &str = "/page/groups/";
/// Files that the service worker does not cache by name.
const UNLISTED: [&str; 2] = ["index.html", "third-party-notices.txt"];
/// Response header that names the wallet version a file belongs to.
const VERSION_HEADER: &str = "hundi-page";
/// Content encodings of the precompressed files with their file suffixes, in order of preference.
const ENCODINGS: [(&str, &str); 2] = [("br", ".br"), ("gzip", ".gz")];

fn is_compressed_copy(name: &str) -> bool {
    ENCODINGS.iter().any(|(_, suffix)| name.ends_with(suffix))
}

#[derive(Clone, Debug)]
struct File {
    bytes: Bytes,
    hash: blake3::Hash,
}

/// The web wallet's static files, held in memory and versioned by a hash of their contents.
#[derive(Clone, Debug)]
pub struct Page {
    files: BTreeMap<String, File>,
    service_worker: String,
    version: String,
}

/// An error loading the web wallet's files.
#[derive(Debug, Error)]
pub enum PageError {
    /// The folder does not exist, as after `cargo install`.
    #[error(
        "the web wallet is missing: run `cargo run --bin hundi-testnet -- page {0}` in the source tree, or set public_page to its folder"
    )]
    Missing(PathBuf),
    /// The folder cannot be read.
    #[error(
        "cannot read the web wallet in {path} ({error}): build it with `hundi-testnet page` and set public_page to its folder"
    )]
    Io {
        /// The path that could not be read.
        path: PathBuf,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// A required file is missing, or the service worker is invalid.
    #[error("the web wallet in {0} is incomplete: rebuild it with `hundi-testnet page`")]
    Incomplete(PathBuf),
}

impl Page {
    /// Loads the wallet from a folder built by `hundi-testnet page`.
    ///
    /// # Errors
    /// See [`PageError`].
    pub fn read(dir: &Path) -> Result<Self, PageError> {
        if matches!(dir.try_exists(), Ok(false)) {
            // Report an absolute path, because the command that the error suggests runs in another
            // directory.
            let absolute = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
            return Err(PageError::Missing(absolute));
        }
        let mut files = BTreeMap::new();
        let mut folders = vec![dir.to_owned()];
        while let Some(folder) = folders.pop() {
            let failed = |error| PageError::Io { path: folder.clone(), error };
            for entry in fs::read_dir(&folder).map_err(failed)? {
                let path = entry.map_err(failed)?.path();
                if path.is_dir() {
                    folders.push(path);
                    continue;
                }
                let bytes = fs::read(&path).map_err(failed)?;
                let name = path.strip_prefix(dir).unwrap_or(&path).to_string_lossy().into_owned();
                files.insert(name, File { hash: blake3::hash(&bytes), bytes: bytes.into() });
            }
        }
        let mut hasher = blake3::Hasher::new();
        for (name, file) in &files {
            hasher.update(name.as_bytes()).update(file.hash.as_bytes());
        }
        let source =
            files.remove(SERVICE_WORKER).and_then(|file| String::from_utf8(file.bytes.into()).ok());
        let whole = files.contains_key("index.html") && files.contains_key("hundi.wasm");
        let Some(worker_source) =
            source.filter(|text| whole && text.contains(MANIFEST_PLACEHOLDER))
        else {
            return Err(PageError::Incomplete(dir.to_owned()));
        };
        let names = files
            .keys()
            .filter(|name| !is_compressed_copy(name) && !UNLISTED.contains(&name.as_str()));
        let names = names.map(|name| format!("/page/{name}"));
        let (later, names): (Vec<String>, Vec<String>) = ["/".to_owned()]
            .into_iter()
            .chain(names)
            .partition(|name| name.starts_with(ON_DEMAND_PREFIX));
        let version = hasher.finalize().to_hex()[..16].to_owned();
        let set = serde_json::json!({ "version": version, "files": names, "later": later });
        Ok(Self {
            service_worker: worker_source.replace(MANIFEST_PLACEHOLDER, &set.to_string()),
            files,
            version,
        })
    }

    /// Builds the response for a file, in the best encoding that the client accepts. Its ETag saves
    /// the service worker a second download.
    fn file_response(&self, name: &str, request: &HeaderMap) -> Option<Response> {
        let lists = |header, value: &str| {
            request.get(header).and_then(|it| it.to_str().ok()).is_some_and(|it| it.contains(value))
        };
        let plain = self.files.get(name).filter(|_| !is_compressed_copy(name))?;
        let compressed = ENCODINGS
            .into_iter()
            .filter(|(encoding, _)| lists(header::ACCEPT_ENCODING, encoding))
            .find_map(|(encoding, suffix)| {
                Some((encoding, self.files.get(&format!("{name}{suffix}"))?))
            });
        let file = compressed.map_or(plain, |(_, file)| file);
        let etag = format!("\"{}\"", &file.hash.to_hex()[..16]);
        let mut response = if lists(header::IF_NONE_MATCH, &etag) {
            StatusCode::NOT_MODIFIED.into_response()
        } else {
            let encoding = compressed.map(|(encoding, _)| [(header::CONTENT_ENCODING, encoding)]);
            ([(header::CONTENT_TYPE, kind(name))], encoding, file.bytes.clone()).into_response()
        };
        let headers = response.headers_mut();
        headers.insert(header::ETAG, HeaderValue::from_str(&etag).ok()?);
        headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
        headers.insert(VERSION_HEADER, HeaderValue::from_str(&self.version).ok()?);
        Some(response)
    }
}

pub(super) async fn index(
    State(public): PublicState,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    serve_file(&public, "index.html", &headers)
}

pub(super) async fn asset(
    State(public): PublicState,
    headers: HeaderMap,
    UrlPath(name): UrlPath<String>,
) -> Result<Response, Problem> {
    serve_file(&public, &name, &headers)
}

fn serve_file(
    public: &PublicListener,
    name: &str,
    headers: &HeaderMap,
) -> Result<Response, Problem> {
    let missing = || Problem::not_found("file not found: reload the page");
    public.page.file_response(name, headers).ok_or_else(missing)
}

pub(super) async fn serve_service_worker(State(public): PublicState) -> Response {
    let kind = [(header::CONTENT_TYPE, "text/javascript; charset=utf-8")];
    (kind, public.page.service_worker.clone()).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wallet_files_must_be_complete_and_are_versioned_by_content() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
        let none = dir.path().join("none");
        let advice = format!("`cargo run --bin hundi-testnet -- page {}`", none.display());
        assert!(Page::read(&none).unwrap_err().to_string().contains(&advice));
        write("index.html", "a");
        assert!(matches!(Page::read(&dir.path().join("index.html")), Err(PageError::Io { .. })));
        write("keeper.js", "const set = \"THE SET\";");
        assert!(matches!(Page::read(dir.path()), Err(PageError::Incomplete(_))));
        write("hundi.wasm", "b");
        write("hundi.wasm.gz", "c");
        fs::create_dir(dir.path().join("words")).unwrap();
        write("words/en.json", "{}");
        fs::create_dir(dir.path().join("groups")).unwrap();
        write("groups/app.js", "d");
        let page = Page::read(dir.path()).unwrap();
        assert!(
            page.service_worker
                .contains(r#""files":["/","/page/hundi.wasm","/page/words/en.json"]"#)
        );
        assert!(page.service_worker.contains(r#""later":["/page/groups/app.js"]"#));
        let gzip = [(header::ACCEPT_ENCODING, HeaderValue::from_static("br, gzip"))];
        let compressed = page.file_response("hundi.wasm", &gzip.into_iter().collect()).unwrap();
        assert_eq!(compressed.headers()[header::CONTENT_ENCODING], "gzip");
        assert_eq!(compressed.headers()[header::CONTENT_TYPE], "application/wasm");
        let plain = page.file_response("hundi.wasm", &HeaderMap::new()).unwrap();
        assert!(!plain.headers().contains_key(header::CONTENT_ENCODING));
        write("words/en.json", "{ }");
        write("hundi.wasm.br", "e");
        let next = Page::read(dir.path()).unwrap();
        let accepts = [(header::ACCEPT_ENCODING, HeaderValue::from_static("gzip, br"))];
        let best = next.file_response("hundi.wasm", &accepts.into_iter().collect()).unwrap();
        assert_eq!(best.headers()[header::CONTENT_ENCODING], "br");
        // An unchanged file is not downloaded again, and the browser reuses it for the next wallet
        // version.
        let cached =
            [(header::IF_NONE_MATCH, plain.headers()[header::ETAG].clone())].into_iter().collect();
        let unchanged = next.file_response("hundi.wasm", &cached).unwrap();
        assert_eq!(unchanged.status(), StatusCode::NOT_MODIFIED);
        assert_eq!(unchanged.headers()[VERSION_HEADER], next.version);
        assert_eq!(next.file_response("words/en.json", &cached).unwrap().status(), StatusCode::OK);
        assert_ne!(Page::read(dir.path()).unwrap().service_worker, page.service_worker);
    }
}
