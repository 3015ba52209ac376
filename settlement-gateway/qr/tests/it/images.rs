//! Generated QR images, checked with decoders that share no code with the encoder.

use crate::samples::EMVCO;
use crate::shop;
use hundi_qr::{ImageError, Scheme, write};

/// Decodes a square PNG file into its side length and greyscale pixels.
fn pixels(file: &[u8]) -> (usize, Vec<u8>) {
    let mut decoder = png::Decoder::new(std::io::Cursor::new(file));
    decoder.set_transformations(png::Transformations::EXPAND);
    let mut reader = decoder.read_info().unwrap();
    let mut pixels = vec![0; reader.output_buffer_size().unwrap()];
    let frame = reader.next_frame(&mut pixels).unwrap();
    assert_eq!((frame.color_type, frame.width), (png::ColorType::Grayscale, frame.height));
    (frame.width as usize, pixels)
}

#[test]
fn independent_qr_decoder_reads_generated_png() {
    let codes = [shop(Scheme::Boost, "M1"), shop(Scheme::Upi, "shop@bank")];
    for text in codes.iter().map(|code| write(code).unwrap()).chain([EMVCO.to_owned()]) {
        let (side, pixels) = pixels(&hundi_qr::png(&text).unwrap());
        let mut image =
            rqrr::PreparedImage::prepare_from_greyscale(side, side, |x, y| pixels[y * side + x]);
        assert_eq!(image.detect_grids()[0].decode().unwrap().1, text);
    }
}

#[test]
fn png_and_svg_have_white_quiet_zone() {
    // The image is 21 modules wide plus a margin of 4 on each side, at 8 pixels per module.
    let (side, pixels) = pixels(&hundi_qr::png("A").unwrap());
    assert_eq!(side, 232);
    assert_eq!(pixels.iter().position(|grey| *grey != 255), Some(32 * side + 32));
    let svg = hundi_qr::svg("A").unwrap();
    assert!(svg.contains(r##"d="M0 0h232v232H0z" fill="#fff""##), "{svg}");
    assert!(svg.contains(r#"d="M32 32"#), "{svg}");
}

#[test]
fn empty_or_oversized_text_cannot_be_rendered() {
    assert_eq!(hundi_qr::png(""), Err(ImageError::Empty));
    assert_eq!(hundi_qr::png(&"a".repeat(3000)), Err(ImageError::TooLong));
    assert_eq!(hundi_qr::svg(&"最".repeat(1000)), Err(ImageError::TooLong));
}
