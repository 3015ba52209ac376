//! Fake camera input: writes a sequence of QR codes to a video file that Chromium plays as its
//! camera.

use anyhow::{Context, Result, anyhow};
use qrcode::{Color, EcLevel, QrCode};
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

/// Frame size of a cheap camera, in pixels.
const SIZE: (usize, usize) = (640, 480);
/// Number of frames for which each QR code is shown.
const FRAMES_PER_CODE: usize = 5;
const DARK: u8 = 40;
const LIGHT: u8 = 210;
/// Neutral chroma value, also used as the brightness of a blank frame.
const GREY: u8 = 128;

/// Writes a video of the given QR codes, or of a blank frame if there are none. The browser loops
/// the video, and rereads the file whenever the camera opens.
///
/// # Errors
/// Fails if a code is too long, or the file cannot be written.
pub fn film(path: &Path, codes: &[&str]) -> Result<()> {
    let shots = codes.iter().map(|code| render_code(code)).collect::<Result<Vec<_>>>()?;
    write(path, shots)
}

/// Like [`film`], but simulates a cheap lens: tilted, out of focus, with low contrast and sensor
/// noise.
///
/// # Errors
/// As for [`film`].
pub fn film_blurred(path: &Path, codes: &[&str]) -> Result<()> {
    let mut shots = Vec::new();
    for tilt in [-0.12, 0.05, 0.15] {
        for code in codes {
            shots.push(degrade(&render_code(code)?, tilt));
        }
    }
    write(path, shots)
}

/// Scales an image to 75 %, rotates it by `tilt` radians, blurs it by about 1.4 pixels and adds
/// noise.
#[expect(clippy::float_arithmetic, reason = "pixels, not money")]
fn degrade(sharp: &[u8], tilt: f32) -> Vec<u8> {
    let (width, height) = SIZE;
    let centre = (width as f32 / 2.0, height as f32 / 2.0);
    let sample = |at: usize| {
        let (x, y) = ((at % width) as f32 - centre.0, (at / width) as f32 - centre.1);
        let scale = (1.0 + tilt * y / 1_500.0) / 0.75;
        let column = (x * tilt.cos() - y * tilt.sin()) * scale + centre.0;
        let row = (x * tilt.sin() + y * tilt.cos()) * scale + centre.1;
        let (column, row) = ((column as usize).min(width - 1), (row as usize).min(height - 1));
        f32::from(sharp[row * width + column])
    };
    let mut pixels: Vec<f32> = (0..sharp.len()).map(sample).collect();
    for stride in [1, width].repeat(4) {
        let last = pixels.len() - 1;
        let beside =
            |at: usize| pixels[at.saturating_sub(stride)] + pixels[(at + stride).min(last)];
        pixels = (0..=last).map(|at| (beside(at) + 2.0 * pixels[at]) / 4.0).collect();
    }
    let mut noise = vec![0; pixels.len()];
    blake3::Hasher::new().update(&tilt.to_le_bytes()).finalize_xof().fill(&mut noise);
    let noisy = pixels.into_iter().zip(noise);
    noisy.map(|(pixel, noise)| (pixel * 0.9 + f32::from(noise % 14) + 10.0) as u8).collect()
}

fn write(path: &Path, shots: Vec<Vec<u8>>) -> Result<()> {
    let failed = || format!("cannot write {}", path.display());
    let mut file = BufWriter::new(File::create(path).with_context(failed)?);
    let (width, height) = SIZE;
    writeln!(file, "YUV4MPEG2 W{width} H{height} F30:1 Ip A1:1 C420jpeg").with_context(failed)?;
    let wall = vec![GREY; width * height];
    let shots = if shots.is_empty() { vec![wall] } else { shots };
    for shot in &shots {
        for _ in 0..FRAMES_PER_CODE {
            file.write_all(b"FRAME\n").with_context(failed)?;
            file.write_all(shot).with_context(failed)?;
            file.write_all(&vec![GREY; width * height / 2]).with_context(failed)?;
        }
    }
    file.flush().with_context(failed)
}

/// Renders `text` as a QR code in a greyscale frame.
fn render_code(text: &str) -> Result<Vec<u8>> {
    let code = QrCode::with_error_correction_level(text, EcLevel::L)
        .map_err(|error| anyhow!("no code for {} characters: {error}", text.len()))?;
    let (width, height) = SIZE;
    let (modules, colors) = (code.width(), code.to_colors());
    let side = height / (modules + 8);
    let (left, top) = ((width - side * modules) / 2, (height - side * modules) / 2);
    let mut points = vec![LIGHT; width * height];
    for (at, _) in colors.iter().enumerate().filter(|(_, color)| **color == Color::Dark) {
        let (x, y) = (left + at % modules * side, top + at / modules * side);
        (y..y + side).for_each(|row| points[row * width + x..][..side].fill(DARK));
    }
    Ok(points)
}
