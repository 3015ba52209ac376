//! Canonical binary encoding: each value has exactly one representation.
//!
//! The format is Borsh with fixed-width little-endian integers. List and text lengths are checked
//! before allocation. Every decoded value is re-encoded and compared with the input, so
//! non-canonical encodings are rejected.

use alloc::string::String;
use alloc::vec::Vec;
use borsh::io::{Error, ErrorKind, Read, Result as IoResult, Write};
use borsh::{BorshDeserialize, BorshSerialize};
use core::ops::Deref;
use thiserror::Error;

/// An error from decoding or validating a record. It is permanent: more input will not resolve it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The input is longer than any record of this type.
    #[error("record exceeds the maximum length for its type")]
    TooLong,
    /// The input is truncated, has trailing bytes or contains an invalid value.
    #[error("not the canonical encoding of a record")]
    NotCanonical,
    /// The record version is not supported by this build.
    #[error("unknown record version {0}")]
    Version(u8),
    /// The item's type tag is not known to this build.
    #[error("unknown item tag {0}")]
    Tag(u8),
    /// The fields decode, but violate the named validation rule.
    #[error("record violates a validation rule: {0}")]
    Rule(&'static str),
}

/// Decodes exactly one value from `bytes`.
///
/// # Errors
/// Returns [`DecodeError::TooLong`] if the input exceeds `bytes_max`, and
/// [`DecodeError::NotCanonical`] if it is not the canonical encoding of a `T`.
pub fn decode<T: BorshDeserialize + BorshSerialize>(
    bytes: &[u8],
    bytes_max: usize,
) -> Result<T, DecodeError> {
    if bytes.len() > bytes_max {
        return Err(DecodeError::TooLong);
    }
    let value = T::try_from_slice(bytes).map_err(|_| DecodeError::NotCanonical)?;
    let mut rest = ComparingWriter(bytes);
    if value.serialize(&mut rest).is_err() || !rest.0.is_empty() {
        return Err(DecodeError::NotCanonical);
    }
    Ok(value)
}

/// A writer that compares its input with the expected bytes instead of storing it.
struct ComparingWriter<'a>(&'a [u8]);

impl Write for ComparingWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> IoResult<usize> {
        self.0 = self.0.strip_prefix(bytes).ok_or(ErrorKind::InvalidData)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> IoResult<()> {
        Ok(())
    }
}

/// Initial buffer capacity, enough for most values. An entry header takes 122 bytes.
const INITIAL_CAPACITY_BYTES: usize = 128;

/// Returns the canonical encoding of `value`.
///
/// # Panics
/// Panics if the type's `serialize` fails, which never happens for the records of this crate.
pub fn encode<T: BorshSerialize>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(INITIAL_CAPACITY_BYTES);
    // Writing to a `Vec` cannot fail, and our `serialize` implementations add no errors.
    let written = value.serialize(&mut bytes);
    assert!(written.is_ok(), "encoding into memory failed");
    bytes
}

/// A list of at most `MAX` values, encoded with a `u16` length prefix.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct List<T, const MAX: usize>(Vec<T>);

/// The error returned when a [`List`] or [`Text`] would exceed its maximum length.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("length {given} exceeds the maximum of {max}")]
pub struct TooMany {
    /// The actual length.
    pub given: usize,
    /// The maximum length.
    pub max: usize,
}

impl<T, const MAX: usize> List<T, MAX> {
    /// Creates a list from `values`.
    ///
    /// # Errors
    /// Returns [`TooMany`] if there are more than `MAX` values.
    pub fn new(values: Vec<T>) -> Result<Self, TooMany> {
        if values.len() > MAX {
            return Err(TooMany { given: values.len(), max: MAX });
        }
        Ok(Self(values))
    }

    /// Converts the list into a `Vec`.
    pub fn into_inner(self) -> Vec<T> {
        self.0
    }
}

impl<T, const MAX: usize> Default for List<T, MAX> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T, const MAX: usize> Deref for List<T, MAX> {
    type Target = [T];
    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T: BorshSerialize, const MAX: usize> BorshSerialize for List<T, MAX> {
    fn serialize<W: Write>(&self, writer: &mut W) -> IoResult<()> {
        let length = u16::try_from(self.0.len()).map_err(|_| ErrorKind::InvalidInput)?;
        length.serialize(writer)?;
        match T::u8_slice(&self.0) {
            Some(bytes) => writer.write_all(bytes),
            None => self.0.iter().try_for_each(|value| value.serialize(writer)),
        }
    }
}

impl<T: BorshDeserialize, const MAX: usize> BorshDeserialize for List<T, MAX> {
    fn deserialize_reader<R: Read>(reader: &mut R) -> IoResult<Self> {
        let length = u16::deserialize_reader(reader)?;
        if usize::from(length) > MAX {
            return Err(Error::new(ErrorKind::InvalidData, "list too long"));
        }
        if let Some(bytes) = T::vec_from_reader(length.into(), reader)? {
            return Ok(Self(bytes));
        }
        // The length is untrusted, but at most `MAX`.
        let mut values = Vec::with_capacity(length.into());
        for _ in 0..length {
            values.push(T::deserialize_reader(reader)?);
        }
        Ok(Self(values))
    }
}

/// UTF-8 text of at most `MAX` bytes, without control or text-direction characters. It is encoded
/// with a one-byte length prefix, so `MAX` must not exceed 255.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Text<const MAX: usize>(String);

/// The reason why a string is not a valid [`Text`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum TextError {
    /// The string exceeds the maximum length in bytes.
    #[error(transparent)]
    TooLong(#[from] TooMany),
    /// The string contains a control character, line separator or text-direction mark, which could
    /// spoof an amount displayed next to it.
    #[error("control and text-direction characters are not allowed")]
    Control,
}

impl<const MAX: usize> Text<MAX> {
    /// Validates and wraps a string.
    ///
    /// # Errors
    /// Returns a [`TextError`] if it is longer than `MAX` bytes or contains a forbidden character.
    pub fn new(text: impl Into<String>) -> Result<Self, TextError> {
        let text = text.into();
        if text.len() > MAX {
            return Err(TooMany { given: text.len(), max: MAX }.into());
        }
        if text.chars().any(is_forbidden_char) {
            return Err(TextError::Control);
        }
        Ok(Self(text))
    }
}

/// Returns whether `c` can rearrange the surrounding text: a control character, a line or paragraph
/// separator, or a bidirectional formatting mark.
fn is_forbidden_char(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

impl<const MAX: usize> Deref for Text<MAX> {
    type Target = str;
    fn deref(&self) -> &str {
        &self.0
    }
}

impl<const MAX: usize> BorshSerialize for Text<MAX> {
    fn serialize<W: Write>(&self, writer: &mut W) -> IoResult<()> {
        let length = u8::try_from(self.0.len()).map_err(|_| ErrorKind::InvalidInput)?;
        length.serialize(writer)?;
        writer.write_all(self.0.as_bytes())
    }
}

impl<const MAX: usize> BorshDeserialize for Text<MAX> {
    fn deserialize_reader<R: Read>(reader: &mut R) -> IoResult<Self> {
        let length = usize::from(u8::deserialize_reader(reader)?);
        let mut bytes = [0u8; 255];
        reader.read_exact(&mut bytes[..length])?;
        let text = core::str::from_utf8(&bytes[..length])
            .map_err(|_| Error::new(ErrorKind::InvalidData, "text is not UTF-8"))?;
        Self::new(text).map_err(|_| Error::new(ErrorKind::InvalidData, "text"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_lists_and_texts_are_rejected() {
        type Short = List<u8, 2>;
        assert_eq!(encode(&Short::new(alloc::vec![7, 8]).unwrap()), [2, 0, 7, 8]);
        assert_eq!(decode::<Short>(&[3, 0, 1, 2, 3], 99), Err(DecodeError::NotCanonical));
        assert_eq!(decode::<Short>(&[1, 0, 1, 2], 99), Err(DecodeError::NotCanonical));
        assert_eq!(decode::<Short>(&[1, 0, 1], 2), Err(DecodeError::TooLong));
        assert_eq!(decode::<Text<4>>(&[2, b'o', b'k'], 9).unwrap().deref(), "ok");
        assert!(decode::<Text<4>>(&[1, 7], 9).is_err(), "control character");
        assert!(decode::<Text<4>>(&[3, 0xe2, 0x80, 0xae], 9).is_err(), "direction turned");
        assert!(decode::<Text<4>>(&[1, 0xff], 9).is_err(), "not UTF-8");
        assert!(decode::<Text<1>>(&[2, b'o', b'k'], 9).is_err(), "too long");
    }
}
