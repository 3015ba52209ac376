//! Length-prefixed framing over a byte stream.
//!
//! A frame is a two-byte little-endian length followed by the body. The decoder does no IO, buffers
//! at most one incomplete frame and rejects an excessive length before allocating. Empty frames are
//! passed through for the link to interpret.

use thiserror::Error;

use crate::limits::{FRAME_BYTES_MAX, FRAME_PREFIX_BYTES};

/// Error for a body that is too long to frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("frame body of {bytes} bytes; at most {bytes_max} are allowed")]
pub struct EncodeError {
    /// Size of the body, in bytes.
    pub bytes: usize,
    /// Maximum size, in bytes.
    pub bytes_max: usize,
}

/// Reason why a stream cannot be decoded into frames. It cannot be resumed, so the caller should
/// close the link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// A length prefix exceeds the limit, which indicates garbage, another protocol or an attack.
    #[error("frame of {bytes} bytes announced; at most {bytes_max} are allowed")]
    TooLong {
        /// The length in the prefix, in bytes.
        bytes: usize,
        /// Maximum size, in bytes.
        bytes_max: usize,
    },
}

/// Prefixes a body, which may be empty, with its length.
///
/// # Errors
/// Returns [`EncodeError`] if the body is longer than `bytes_max` or [`FRAME_BYTES_MAX`].
pub fn encode(body: &[u8], bytes_max: usize) -> Result<Vec<u8>, EncodeError> {
    let bytes_max = bytes_max.min(FRAME_BYTES_MAX);
    let length = match u16::try_from(body.len()) {
        Ok(length) if body.len() <= bytes_max => length,
        _ => return Err(EncodeError { bytes: body.len(), bytes_max }),
    };
    let mut frame = Vec::with_capacity(FRAME_PREFIX_BYTES + body.len());
    frame.extend_from_slice(&length.to_le_bytes());
    frame.extend_from_slice(body);
    Ok(frame)
}

/// Incremental frame decoder, which accepts a byte stream in chunks of any size.
#[derive(Debug)]
pub struct Decoder {
    bytes_max: usize,
    prefix: [u8; FRAME_PREFIX_BYTES],
    prefix_filled: usize,
    body: Vec<u8>,
    body_wanted: Option<usize>,
    failed: Option<DecodeError>,
}

impl Decoder {
    /// Creates a decoder for bodies of up to `bytes_max` bytes, capped at [`FRAME_BYTES_MAX`].
    pub fn new(bytes_max: usize) -> Self {
        Decoder {
            bytes_max: bytes_max.min(FRAME_BYTES_MAX),
            prefix: [0; FRAME_PREFIX_BYTES],
            prefix_filled: 0,
            body: Vec::new(),
            body_wanted: None,
            failed: None,
        }
    }

    /// Consumes bytes from the front of `input` until a frame is complete, and returns its body.
    /// Returns `None` if all of `input` was consumed and more is needed.
    ///
    /// # Errors
    /// Returns [`DecodeError`] if a length exceeds the limit. Every later call returns the same
    /// error.
    pub fn next(&mut self, input: &mut &[u8]) -> Result<Option<Vec<u8>>, DecodeError> {
        if let Some(error) = self.failed {
            return Err(error);
        }
        let wanted = match self.body_wanted {
            Some(wanted) => wanted,
            None => {
                while self.prefix_filled < FRAME_PREFIX_BYTES {
                    let Some((first, rest)) = input.split_first() else {
                        return Ok(None);
                    };
                    self.prefix[self.prefix_filled] = *first;
                    self.prefix_filled += 1;
                    *input = rest;
                }
                let wanted = usize::from(u16::from_le_bytes(self.prefix));
                if wanted > self.bytes_max {
                    let error = DecodeError::TooLong { bytes: wanted, bytes_max: self.bytes_max };
                    self.failed = Some(error);
                    return Err(error);
                }
                self.body_wanted = Some(wanted);
                wanted
            }
        };
        let (taken, rest) = input.split_at(input.len().min(wanted - self.body.len()));
        self.body.extend_from_slice(taken);
        *input = rest;
        if self.body.len() < wanted {
            return Ok(None);
        }
        self.prefix_filled = 0;
        self.body_wanted = None;
        Ok(Some(core::mem::take(&mut self.body)))
    }

    /// Returns whether the decoder is between frames and has not failed. A stream that ends
    /// anywhere else was truncated.
    pub fn is_at_boundary(&self) -> bool {
        self.prefix_filled == 0 && self.failed.is_none()
    }
}

/// Decodes a whole stream. Returns the bodies of its complete frames, and whether it ended on a
/// frame boundary. Also a fuzzing entry point.
///
/// # Errors
/// Returns [`DecodeError`] if a length exceeds the limit.
pub fn decode_all(mut input: &[u8], bytes_max: usize) -> Result<(Vec<Vec<u8>>, bool), DecodeError> {
    let mut decoder = Decoder::new(bytes_max);
    let mut bodies = Vec::new();
    while let Some(body) = decoder.next(&mut input)? {
        bodies.push(body);
        if input.is_empty() {
            break;
        }
    }
    Ok((bodies, decoder.is_at_boundary()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn frames_survive_any_stream_split(
            bodies in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..40), 0..8),
            cuts in proptest::collection::vec(any::<prop::sample::Index>(), 0..8),
        ) {
            let stream: Vec<u8> =
                bodies.iter().flat_map(|body| encode(body, 40).unwrap()).collect();
            let mut cuts: Vec<usize> =
                cuts.iter().map(|cut| cut.index(stream.len() + 1)).collect();
            cuts.sort_unstable();
            cuts.push(stream.len());
            let mut decoder = Decoder::new(40);
            let mut seen = Vec::new();
            let mut from = 0;
            for to in cuts {
                let mut piece = &stream[from..to];
                while !piece.is_empty() {
                    if let Some(body) = decoder.next(&mut piece).unwrap() {
                        seen.push(body);
                    }
                }
                from = to;
            }
            prop_assert_eq!(seen, bodies);
            prop_assert!(decoder.is_at_boundary());
        }

        #[test]
        fn decoding_garbage_never_panics_or_yields_oversized_frames(input in proptest::collection::vec(any::<u8>(), 0..4096)) {
            if let Ok((bodies, _)) = decode_all(&input, 64) {
                prop_assert!(bodies.iter().all(|body| body.len() <= 64));
            }
        }
    }

    #[test]
    fn maximum_size_frame_is_accepted_and_larger_is_rejected() {
        let longest = vec![7; FRAME_BYTES_MAX];
        let stream = encode(&longest, usize::MAX).unwrap();
        assert_eq!(decode_all(&stream, usize::MAX).unwrap(), (vec![longest], true));
        assert!(encode(&vec![7; FRAME_BYTES_MAX + 1], usize::MAX).is_err());
        let announced = u16::try_from(FRAME_BYTES_MAX + 1).unwrap().to_le_bytes();
        assert_eq!(
            decode_all(&announced, usize::MAX),
            Err(DecodeError::TooLong { bytes: FRAME_BYTES_MAX + 1, bytes_max: FRAME_BYTES_MAX })
        );
    }

    #[test]
    fn decoder_keeps_failing_after_first_error() {
        let mut decoder = Decoder::new(4);
        let mut input: &[u8] = &[5, 0, 1, 2, 3, 4, 5, 1, 0, 9];
        assert!(decoder.next(&mut input).is_err());
        assert!(decoder.next(&mut input).is_err());
        assert!(!decoder.is_at_boundary());
    }

    #[test]
    fn stream_ending_mid_frame_is_reported_as_truncated() {
        let stream = encode(b"whole", 16).unwrap();
        for cut in 1..stream.len() {
            assert_eq!(decode_all(&stream[..cut], 16).unwrap(), (vec![], false), "cut at {cut}");
        }
    }
}
