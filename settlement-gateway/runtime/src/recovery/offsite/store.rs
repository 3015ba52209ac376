//! Named objects in an S3-compatible bucket or a mounted folder. Every call blocks.

use crate::config::offsite::Address;
use crate::config::webhooks::Webhooks;
use hundi_node_runtime::home::{Home, HomeError, read_private, replace_private};
use rusty_s3::actions::ListObjectsV2;
use rusty_s3::{Bucket, Credentials, S3Action, UrlStyle};
use std::collections::BTreeMap;
use std::io::{self, Error, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs};
use ureq::Agent;
use ureq::http::{Method, Request};
use ureq::tls::{Certificate, RootCerts, TlsConfig};

/// The file in the data directory with `NAME=value` lines for [`VARIABLES`].
const CREDENTIALS_FILE: &str = "offsite.env";
const VARIABLES: [&str; 5] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
    "AWS_REGION",
    "AWS_ENDPOINT_URL",
];

/// Well above the largest increment.
const OBJECT_BYTES_MAX: u64 = 256 << 20;
/// How long a server may take to connect or answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a body may take, and a signed URL lasts. A part of a base then needs 10 kB/s.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(900);

/// A folder of objects. Names are relative to it, with slashes.
#[derive(Clone, Debug)]
pub struct Store {
    backend: Backend,
    /// Empty, or ends in a slash.
    prefix: String,
}

#[derive(Clone, Debug)]
enum Backend {
    Folder(PathBuf),
    Bucket(Arc<S3>),
}

#[derive(Debug)]
struct S3 {
    bucket: Bucket,
    credentials: Credentials,
    agent: Agent,
}

/// Saves the AWS variables of this process for the gateway, whose service does not inherit them.
pub fn save_credentials(home: &Home, address: &Address) -> Result<(), HomeError> {
    let lines = VARIABLES.iter().filter_map(|it| Some(format!("{it}={}\n", variable(it)?)));
    match address {
        Address::Bucket { .. } if variable(VARIABLES[0]).is_some() => {
            home.replace(CREDENTIALS_FILE, String::from_iter(lines).as_bytes())
        }
        _ => Ok(()),
    }
}

fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|it| !it.is_empty())
}

impl Store {
    /// Prepares to use `address`, without connecting. `dir` is the data directory.
    pub fn open(address: &Address, dir: &Path) -> io::Result<Self> {
        Ok(match address.clone() {
            Address::Folder(root) => Self { backend: Backend::Folder(root), prefix: String::new() },
            Address::Bucket { endpoint, name, prefix } => {
                Self { backend: Backend::Bucket(Arc::new(S3::new(endpoint, name, dir)?)), prefix }
            }
        })
    }

    pub(super) fn within(&self, folder: &str) -> Self {
        Self { backend: self.backend.clone(), prefix: format!("{}{folder}/", self.prefix) }
    }

    /// Checks that an object can be written, listed and deleted.
    pub fn probe(&self) -> io::Result<()> {
        const NAME: &str = "hundi.probe";
        self.put(NAME, NAME.as_bytes())?;
        self.list("", "").and(self.delete(NAME))
    }

    /// Writes an object whole and durably, or not at all.
    pub(super) fn put(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let key = format!("{}{name}", self.prefix);
        match &self.backend {
            Backend::Folder(root) => {
                let mut path = mounted(root)?;
                for part in key.split('/') {
                    if !path.exists() {
                        fs::create_dir_all(&path)?;
                        fs::File::open(path.with_file_name("."))?.sync_all()?;
                    }
                    path.push(part);
                }
                replace_private(&path, bytes).map_err(Error::other)
            }
            Backend::Bucket(s3) => {
                let action = s3.bucket.put_object(Some(&s3.credentials), &key);
                s3.send(Method::PUT, action, Some(bytes), OBJECT_BYTES_MAX).map(drop)
            }
        }
    }

    /// Returns an object. One that is larger than any that the bank writes comes back truncated.
    pub(super) fn get(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.get_start(name, OBJECT_BYTES_MAX)
    }

    pub(super) fn get_start(&self, name: &str, bytes_max: u64) -> io::Result<Option<Vec<u8>>> {
        let key = format!("{}{name}", self.prefix);
        if_found(match &self.backend {
            Backend::Folder(root) => {
                fs::File::open(mounted(root)?.join(key)).and_then(|it| read_start(it, bytes_max))
            }
            Backend::Bucket(s3) => {
                let action = s3.bucket.get_object(Some(&s3.credentials), &key);
                s3.send(Method::GET, action, None, bytes_max)
            }
        })
    }

    pub(super) fn delete(&self, name: &str) -> io::Result<()> {
        let key = format!("{}{name}", self.prefix);
        match &self.backend {
            Backend::Folder(root) => {
                let path = mounted(root)?.join(&key);
                if_found(fs::remove_file(&path))?;
                // As in a bucket, a folder ends with its last object.
                let mut folders = path.ancestors().skip(1).take(key.matches('/').count());
                drop(folders.try_for_each(fs::remove_dir));
                Ok(())
            }
            Backend::Bucket(s3) => {
                let action = s3.bucket.delete_object(Some(&s3.credentials), &key);
                if_found(s3.send(Method::DELETE, action, None, OBJECT_BYTES_MAX)).map(drop)
            }
        }
    }

    /// Returns the names and sizes of the objects and folders in `folder` that sort after the name
    /// `after`. `folder` is empty, or ends in a slash.
    pub(super) fn list(&self, folder: &str, after: &str) -> io::Result<BTreeMap<String, u64>> {
        let (key, mut found) = (format!("{}{folder}", self.prefix), BTreeMap::new());
        match &self.backend {
            Backend::Folder(root) => {
                for entry in if_found(fs::read_dir(mounted(root)?.join(key)))?.into_iter().flatten()
                {
                    let entry = entry?;
                    let bytes = if_found(entry.metadata())?.map_or(0, |it| it.len());
                    found.insert(format!("{folder}{}", entry.file_name().display()), bytes);
                }
            }
            Backend::Bucket(s3) => {
                let start = (!after.is_empty()).then(|| format!("{}{after}", self.prefix));
                for (key, bytes) in s3.list(&key, start.as_deref())? {
                    let name = key.strip_prefix(&self.prefix).map(|it| it.trim_end_matches('/'));
                    found.extend(name.map(|it| (it.to_owned(), bytes)));
                }
            }
        }
        found.retain(|name, _| &**name > after && name.len() > folder.len());
        Ok(found)
    }
}

/// The folder itself is never created: without it, its disk is not mounted.
fn mounted(root: &Path) -> io::Result<PathBuf> {
    let missing = || Error::other("the folder is missing: check its path, and mount its disk");
    root.is_dir().then(|| root.to_owned()).ok_or_else(missing)
}

fn read_start(source: impl Read, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(bytes_max).read_to_end(&mut bytes).map(|_| bytes)
}

/// As in a bucket, a file has no entries, and a folder no content.
fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    result.map(Some).or_else(|error| match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::IsADirectory => Ok(None),
        _ => Err(error),
    })
}

impl S3 {
    fn new(endpoint: Option<String>, name: String, dir: &Path) -> io::Result<Self> {
        let file = dir.join(CREDENTIALS_FILE);
        let saved = file.exists().then(|| read_private(&file)).transpose().map_err(Error::other)?;
        let saved = |name: &str| {
            let lines = saved.iter().flat_map(|it| it.lines()).filter_map(|it| it.split_once('='));
            let mut values = lines.filter(|(key, _)| key.split_whitespace().last() == Some(name));
            values.next_back().map(|(_, value)| value.trim().trim_matches(['"', '\'']).to_owned())
        };
        let [id, secret, token, region, url] =
            VARIABLES.map(|it| variable(it).or_else(|| saved(it)));
        let credentials = match (id.zip(secret), token) {
            (Some((id, secret)), Some(token)) => Credentials::new_with_token(id, secret, token),
            (Some((id, secret)), None) => Credentials::new(id, secret),
            (None, _) => {
                let [id, secret, ..] = VARIABLES;
                let file = file.display();
                return Err(Error::other(format!(
                    "set {id} and {secret}, or write them to {file}"
                )));
            }
        };
        let region = region.unwrap_or_else(|| "us-east-1".to_owned());
        let url = endpoint.or(url).unwrap_or_else(|| format!("https://s3.{region}.amazonaws.com"));
        let invalid = |why: String| Error::other(format!("cannot use the server {url}: {why}"));
        let parsed = url
            .parse()
            .map_err(|_| invalid("give a URL that begins with https:// or http://".to_owned()))?;
        let bucket = Bucket::new(parsed, UrlStyle::Path, name, region);
        let bucket = bucket.map_err(|it| invalid(it.to_string()))?;

        let roots = Webhooks::default().authorities()?;
        let roots = roots.iter().map(|it| Certificate::from_der(it).to_owned()).collect();
        let config = Agent::config_builder()
            .tls_config(
                TlsConfig::builder().root_certs(RootCerts::Specific(Arc::new(roots))).build(),
            )
            .timeout_connect(Some(ANSWER_TIMEOUT))
            .timeout_recv_response(Some(ANSWER_TIMEOUT))
            .timeout_recv_body(Some(TRANSFER_TIMEOUT))
            .timeout_global(Some(TRANSFER_TIMEOUT))
            .max_redirects(0)
            .proxy(hundi_rails::proxy::installed())
            .http_status_as_error(false)
            .user_agent("hundi-gateway");
        Ok(Self { bucket, credentials, agent: config.build().into() })
    }

    /// Returns the start of the response's body. Only a missing object is [`ErrorKind::NotFound`].
    fn send<'a>(
        &self,
        method: Method,
        action: impl S3Action<'a>,
        body: Option<&[u8]>,
        bytes_max: u64,
    ) -> io::Result<Vec<u8>> {
        let url = action.sign(TRANSFER_TIMEOUT);
        let request = Request::builder().method(method).uri(url.as_str()).body(());
        let request = request.map_err(Error::other)?;
        let response = match body {
            Some(bytes) => self.agent.run(request.map(|()| bytes)),
            None => self.agent.run(request),
        };
        let failed =
            |error: ureq::Error| Error::other(format!("the server does not answer ({error})"));
        let mut response = response.map_err(failed)?;
        let body = read_start(response.body_mut().as_reader(), bytes_max);
        let (status, body) = (response.status(), body.map_err(|it| failed(it.into()))?);
        if status.is_success() {
            return Ok(body);
        }
        // The rest of an error's body may quote the signed request.
        let text = String::from_utf8_lossy(&body);
        let code = text.split_once("<Code>").and_then(|it| it.1.split_once('<')).map(|it| it.0);
        let kind = if code == Some("NoSuchKey") { ErrorKind::NotFound } else { ErrorKind::Other };
        let reason = code.or(status.canonical_reason()).unwrap_or_default().escape_debug();
        let advice = match status.as_u16() {
            401 | 403 => ": check the AWS variables, their permissions and this machine's clock",
            301 | 400 | 404 => ": check the bucket's name and AWS_REGION",
            _ => "",
        };
        Err(Error::new(kind, format!("the server answers {} {reason}{advice}", status.as_u16())))
    }

    fn list(&self, prefix: &str, after: Option<&str>) -> io::Result<Vec<(String, u64)>> {
        let (mut found, mut token) = (Vec::new(), None::<String>);
        loop {
            let mut action = self.bucket.list_objects_v2(Some(&self.credentials));
            action.with_prefix(prefix);
            action.with_delimiter("/");
            match (token, after) {
                (Some(token), _) => action.with_continuation_token(token),
                (None, Some(after)) => action.with_start_after(after),
                (None, None) => {}
            }
            let body = self.send(Method::GET, action, None, OBJECT_BYTES_MAX)?;
            let page = ListObjectsV2::parse_response(&String::from_utf8_lossy(&body));
            let page = page.map_err(|_| Error::other("the server's answer is no S3 listing"))?;
            found.extend(page.contents.into_iter().map(|it| (it.key, it.size.unwrap_or(0))));
            found.extend(page.common_prefixes.into_iter().map(|it| (it.prefix, 0)));
            token = page.next_continuation_token;
            if token.is_none() {
                return Ok(found);
            }
        }
    }
}
