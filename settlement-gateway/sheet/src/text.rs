//! Turns a file's bytes into text. No encoding is guessed: a byte order mark or the user names it.

use hundi_service::pasted::{pasted, quoted};
use std::str::FromStr;
use thiserror::Error;

/// The first bytes of files that are supplied by mistake, what they are, and the fix.
const SIGNATURES: [(&[u8], &str, &str); 4] = [
    (
        b"PK\x03\x04",
        "an .xlsx or .ods workbook or a ZIP archive",
        "open it, choose File > Save As, and the type \"CSV UTF-8\"",
    ),
    (
        b"\xD0\xCF\x11\xE0",
        "an .xls or encrypted workbook",
        "open it, choose File > Save As, and the type \"CSV UTF-8\"",
    ),
    (b"\x1F\x8B", "compressed with gzip", "decompress it"),
    (b"%PDF", "a PDF document", "export the table as CSV"),
];

/// The encoding of a file that has no byte order mark. The default is UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Encoding(&'static encoding_rs::Encoding);

impl Default for Encoding {
    fn default() -> Self {
        Self(encoding_rs::UTF_8)
    }
}

impl Encoding {
    /// Returns the standard name, such as `windows-1252`.
    pub fn name(self) -> &'static str {
        self.0.name()
    }
}

/// The text is not a label of the WHATWG Encoding Standard.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{0} is not an encoding: give one such as windows-1252, windows-1251 or utf-16le")]
pub struct UnknownEncoding(String);

impl FromStr for Encoding {
    type Err = UnknownEncoding;

    fn from_str(label: &str) -> Result<Self, UnknownEncoding> {
        let found = encoding_rs::Encoding::for_label_no_replacement(pasted(label).as_bytes());
        found.map(Self).ok_or_else(|| UnknownEncoding(quoted(label)))
    }
}

/// The reason that a file cannot be read as text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The file is no text.
    #[error("the file is {kind}: {fix}")]
    FileType {
        /// What the file is.
        kind: &'static str,
        /// What to do.
        fix: &'static str,
    },
    /// The file is in another encoding.
    #[error(
        "line {line} is not {encoding}: save the file as \"CSV UTF-8\", or name its encoding, as in \
         --encoding windows-1252"
    )]
    Encoding {
        /// The first line that cannot be read, counted from 1.
        line: usize,
        /// The encoding that was tried.
        encoding: &'static str,
    },
    /// The file is damaged, or is UTF-16 without a byte order mark.
    #[error(
        "line {line} holds a NUL character: remove it or, if the file is UTF-16, name its encoding, \
         as in --encoding utf-16le"
    )]
    Nul {
        /// The line, counted from 1.
        line: usize,
    },
}

/// Decodes a file, and ends each line with a line feed.
///
/// # Errors
/// Fails unless the whole file is text in `encoding`, or in that of its byte order mark.
pub fn decode(bytes: &[u8], encoding: Encoding) -> Result<String, DecodeError> {
    let (text, used, is_malformed) = convert(bytes, encoding)?;
    let line = |at: usize| text[..at].matches('\n').count() + 1;
    match (text.find('\0'), text.find('\u{fffd}').filter(|_| is_malformed)) {
        (Some(at), _) => Err(DecodeError::Nul { line: line(at) }),
        (_, Some(at)) => Err(DecodeError::Encoding { line: line(at), encoding: used.name() }),
        _ => Ok(text),
    }
}

/// Like [`decode`], for a file of which only ASCII is used. Other encodings' letters become U+FFFD.
///
/// # Errors
/// Fails for a file that is no text.
pub fn decode_lossy(bytes: &[u8]) -> Result<String, DecodeError> {
    let (text, ..) = convert(bytes, Encoding::default())?;
    if text.contains('\0') {
        return Err(DecodeError::FileType { kind: "not UTF-8 text", fix: "save it as UTF-8" });
    }
    Ok(text)
}

fn convert(bytes: &[u8], encoding: Encoding) -> Result<(String, Encoding, bool), DecodeError> {
    if let Some(&(_, kind, fix)) = SIGNATURES.iter().find(|it| bytes.starts_with(it.0)) {
        return Err(DecodeError::FileType { kind, fix });
    }
    let (text, used, is_malformed) = encoding.0.decode(bytes);
    Ok((text.replace("\r\n", "\n").replace('\r', "\n"), Encoding(used), is_malformed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_order_mark_or_option_names_the_encoding() {
        let wide = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        for (bytes, label) in [
            ("Иван\r\n".into(), "utf-8"),
            ("\u{feff}Иван\r".into(), "windows-1252"),
            (wide("\u{feff}Иван\n"), "utf-8"),
            (wide("Иван\n"), "UTF-16LE"),
            (b"\xC8\xE2\xE0\xED\n".to_vec(), "cp1251"),
        ] {
            assert_eq!(decode(&bytes, label.parse().unwrap()).unwrap(), "Иван\n", "{label}");
        }
    }

    #[test]
    fn other_files_are_refused_with_the_fix() {
        for (bytes, says) in [
            (&b"name\n\xC8\xE2\xE0\xED\n"[..], "line 2 is not UTF-8"),
            (b"name\nJos\xE9", "--encoding windows-1252"),
            (b"n\0a\0", "--encoding utf-16le"),
            (b"PK\x03\x04", "Save As"),
        ] {
            let error = decode(bytes, Encoding::default()).unwrap_err().to_string();
            assert!(error.contains(says), "{error}");
        }
        assert!("ansi".parse::<Encoding>().is_err());
    }
}
