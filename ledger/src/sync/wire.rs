//! Encoding primitives for sync messages. Each value has one encoding, and lists extend to the end
//! of the message. Trailing bytes or invalid values make the message malformed.

use super::field::P;
use super::symbols::Symbol;
use crate::codec::DecodeError;
use crate::replica::range::Range;
use alloc::vec::Vec;

/// A cursor over the unread bytes of a message.
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl Reader<'_> {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `value`, or an error if there are trailing bytes.
    pub(super) fn end<T>(&self, value: T) -> Result<T, DecodeError> {
        if self.is_empty() { Ok(value) } else { Err(DecodeError::NotCanonical) }
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let (first, rest) = self.0.split_first_chunk().ok_or(DecodeError::NotCanonical)?;
        self.0 = rest;
        Ok(*first)
    }

    pub(super) fn u8(&mut self) -> Result<u8, DecodeError> {
        self.array().map(|[byte]| byte)
    }

    pub(super) fn u16(&mut self) -> Result<u16, DecodeError> {
        self.array().map(u16::from_le_bytes)
    }

    pub(super) fn u32(&mut self) -> Result<u32, DecodeError> {
        self.array().map(u32::from_le_bytes)
    }

    pub(super) fn u64(&mut self) -> Result<u64, DecodeError> {
        self.array().map(u64::from_le_bytes)
    }

    /// Reads an author's short id: five bytes, with a value in `1..P`.
    pub(super) fn author(&mut self) -> Result<u64, DecodeError> {
        let bytes: [u8; 5] = self.array()?;
        let mut wide = [0; 8];
        wide[..5].copy_from_slice(&bytes);
        let tag = u64::from_le_bytes(wide);
        if (1..P).contains(&tag) { Ok(tag) } else { Err(DecodeError::NotCanonical) }
    }

    pub(super) fn symbol(&mut self) -> Result<Symbol, DecodeError> {
        Symbol::from_bytes(&self.array()?).ok_or(DecodeError::NotCanonical)
    }

    /// Reads a range of author-id hashes: its prefix length, then the big-endian prefix in as few
    /// bytes as it needs.
    pub(super) fn range(&mut self) -> Result<Range, DecodeError> {
        let bits = self.u8()?;
        self.range_of(bits)
    }

    pub(super) fn range_of(&mut self, bits: u8) -> Result<Range, DecodeError> {
        let mut prefix = [0; 8];
        for byte in prefix.iter_mut().take(usize::from(bits.min(64).div_ceil(8))) {
            *byte = self.u8()?;
        }
        Range::new(bits, u64::from_be_bytes(prefix)).ok_or(DecodeError::NotCanonical)
    }

    /// Reads values until the end of the message.
    pub(super) fn rest<T>(
        mut self,
        mut value: impl FnMut(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        let mut values = Vec::new();
        while !self.is_empty() {
            values.push(value(&mut self)?);
        }
        Ok(values)
    }
}

/// Writes an author's short id as five bytes.
pub(super) fn encode_author_tag(author: u64, bytes: &mut Vec<u8>) {
    bytes.extend_from_slice(&author.to_le_bytes()[..5]);
}

/// Writes a range of author-id hashes as its prefix length and big-endian prefix.
pub(super) fn encode_range(range: &Range, bytes: &mut Vec<u8>) {
    bytes.push(range.bits());
    let prefix = range.first().to_be_bytes();
    bytes.extend_from_slice(&prefix[..usize::from(range.bits().div_ceil(8))]);
}

/// Writes a bitmap as a length byte and its little-endian bytes, without trailing zero bytes.
pub(super) fn encode_bitmap(bitmap: u64, bytes: &mut Vec<u8>) {
    let length = (64 - bitmap.leading_zeros()).div_ceil(8) as usize;
    bytes.push(length as u8);
    bytes.extend_from_slice(&bitmap.to_le_bytes()[..length]);
}

impl Reader<'_> {
    /// Reads a length-prefixed bitmap, and rejects a trailing zero byte.
    pub(super) fn bitmap(&mut self) -> Result<u64, DecodeError> {
        let length = usize::from(self.u8()?);
        let mut wide = [0; 8];
        for byte in wide.get_mut(..length).ok_or(DecodeError::NotCanonical)? {
            *byte = self.u8()?;
        }
        match length.checked_sub(1).and_then(|last| wide.get(last)) {
            Some(0) => Err(DecodeError::NotCanonical),
            _ => Ok(u64::from_le_bytes(wide)),
        }
    }
}
