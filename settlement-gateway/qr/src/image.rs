//! PNG and SVG images of a QR code: black on opaque white, with a quiet zone.

use crate::{ImageError, TEXT_BYTES_MAX};
use flate2::write::ZlibEncoder;
use flate2::{Compression, Crc};
use qrcode::bits::Bits;
use qrcode::types::QrResult;
use qrcode::{Color, EcLevel, QrCode, Version};
use std::io::Write;

/// Width of the blank margin that ISO 18004 requires, in modules (QR code squares).
const QUIET_ZONE_MODULES: usize = 4;
/// Width of one module (QR code square), in pixels. At one bit per pixel, a module is exactly one
/// byte wide.
const MODULE_PIXELS: u32 = 8;
const ECI_UTF8: u32 = 26;

/// Draws the text as a PNG file.
pub fn png(text: &str) -> Result<Vec<u8>, ImageError> {
    let symbol = encode(text)?;
    let modules = symbol.width() + 2 * QUIET_ZONE_MODULES;
    let mut rows = vec![vec![0xff; modules]; modules];
    for (at, colour) in symbol.to_colors().into_iter().enumerate() {
        if colour == Color::Dark {
            let (y, x) = (at / symbol.width(), at % symbol.width());
            rows[QUIET_ZONE_MODULES + y][QUIET_ZONE_MODULES + x] = 0;
        }
    }
    // Each scanline starts with its filter type, 0 for none.
    let scanlines: Vec<u8> = rows
        .iter()
        .flat_map(|row| [&[0], &row[..]].concat().repeat(MODULE_PIXELS as usize))
        .collect();
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::default());
    let data = encoder
        .write_all(&scanlines)
        .and_then(|()| encoder.finish())
        .map_err(|error| ImageError::Compression(error.to_string()))?;

    let side = (modules as u32 * MODULE_PIXELS).to_be_bytes();
    let mut file = b"\x89PNG\r\n\x1a\n".to_vec();
    // One bit per pixel, greyscale, not interlaced.
    push_chunk(&mut file, b"IHDR", &[&side[..], &side, &[1, 0, 0, 0, 0]].concat());
    push_chunk(&mut file, b"IDAT", &data);
    push_chunk(&mut file, b"IEND", &[]);
    Ok(file)
}

/// Draws the text as an SVG document.
pub fn svg(text: &str) -> Result<String, ImageError> {
    Ok(encode(text)?
        .render::<qrcode::render::svg::Color>()
        .quiet_zone(true)
        .module_dimensions(MODULE_PIXELS, MODULE_PIXELS)
        .build())
}

fn encode(text: &str) -> Result<QrCode, ImageError> {
    let symbol = match text.len() {
        0 => return Err(ImageError::Empty),
        length if length > TEXT_BYTES_MAX => None,
        _ if text.is_ascii() => QrCode::with_error_correction_level(text, EcLevel::M).ok(),
        _ => (1..=40).find_map(|version| encode_utf8(text, Version::Normal(version)).ok()),
    };
    symbol.ok_or(ImageError::TooLong)
}

/// Encodes text in byte mode, declared as UTF-8. Automatic mode selection mistakes some UTF-8 for
/// Shift JIS.
fn encode_utf8(text: &str, version: Version) -> QrResult<QrCode> {
    let mut bits = Bits::new(version);
    bits.push_eci_designator(ECI_UTF8)?;
    bits.push_byte_data(text.as_bytes())?;
    bits.push_terminator(EcLevel::M)?;
    QrCode::with_bits(bits, EcLevel::M)
}

fn push_chunk(file: &mut Vec<u8>, kind: &[u8; 4], data: &[u8]) {
    let mut crc = Crc::new();
    crc.update(kind);
    crc.update(data);
    file.extend((data.len() as u32).to_be_bytes());
    file.extend(kind);
    file.extend(data);
    file.extend(crc.sum().to_be_bytes());
}
