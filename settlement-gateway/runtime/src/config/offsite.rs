//! The address of the off-site copy.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use ureq::http::Uri;

/// The forms of an address, for error messages.
pub const FORMS: &str =
    "s3://BUCKET/PREFIX, https://HOST/BUCKET/PREFIX, or the absolute path of a mounted folder";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    Folder(PathBuf),
    Bucket {
        /// The server's URL. With `None`, the AWS variables name it.
        endpoint: Option<String>,
        name: String,
        /// Empty, or ends in a slash.
        prefix: String,
    },
}

impl FromStr for Address {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.starts_with('/') {
            return Ok(Self::Folder(text.into()));
        }
        // A URL must hold no secret, because messages show it.
        let uri = text.parse::<Uri>().ok().filter(|_| !text.contains(['@', '?', '#', '%']));
        let uri = uri.ok_or(FORMS)?;
        let host = uri.authority().ok_or(FORMS)?.as_str();
        let mut path = uri.path().split('/').filter(|it| !it.is_empty());
        let (endpoint, name) = match uri.scheme_str() {
            Some("s3") => (None, host),
            Some(web @ ("http" | "https")) => {
                (Some(format!("{web}://{host}")), path.next().ok_or(FORMS)?)
            }
            _ => return Err(FORMS),
        };
        let prefix = path.flat_map(|it| [it, "/"]).collect();
        Ok(Self::Bucket { endpoint, name: name.to_owned(), prefix })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Folder(folder) => folder.display().fmt(f),
            Self::Bucket { endpoint, name, prefix } => {
                let url = format!("{}/{name}/{prefix}", endpoint.as_deref().unwrap_or("s3:/"));
                f.write_str(url.trim_end_matches('/'))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_round_trip_and_hold_no_secret() {
        for text in ["/mnt/far", "s3://books", "s3://books/a/b", "http://10.0.0.1:8333/books/a"] {
            assert_eq!(text.parse::<Address>().unwrap().to_string(), text);
        }
        assert_eq!("s3://books/a/".parse::<Address>(), "s3://books/a".parse());
        for text in ["", "far", "s3://", "https://host", "ftp://a/b", "https://id:key@host/books"] {
            assert!(text.parse::<Address>().is_err(), "{text}");
        }
    }
}
