//! QR code rendering for terminals and print.

use crate::home::replace_private;
use qrcode::canvas::{Canvas, MaskPattern};
use qrcode::render::{svg, unicode};
use qrcode::types::QrError;
use qrcode::{Color, EcLevel, QrCode, bits, ec};
use std::io::IsTerminal;
use std::path::Path;

/// ANSI escape sequence for black on white. Uses 256-colour indexes, because a terminal's named
/// white is often grey.
const BLACK_ON_WHITE: &str = "\u{1b}[38;5;16;48;5;231m";
const PLAIN: &str = "\u{1b}[0m";
/// The assumed width of output that is piped or redirected.
const COLUMNS: usize = 80;
/// Width of the standard quiet zone around a code, in modules. Narrow terminals reduce it down to
/// `MARGIN_MIN`.
const MARGIN: usize = 4;
const MARGIN_MIN: usize = 2;

/// Renders a QR code as text, two modules per character, inverted for a terminal with a dark
/// background.
///
/// # Errors
/// Fails if `text` is too long for a QR code.
pub fn for_terminal(text: &str) -> Result<String, QrError> {
    let code = QrCode::with_error_correction_level(text, EcLevel::L)?;
    let mut picture = code.render::<unicode::Dense1x2>();
    picture.dark_color(unicode::Dense1x2::Light).light_color(unicode::Dense1x2::Dark);
    Ok(picture.build())
}

/// Renders a QR code for standard output, in black on white if that is a terminal. If the code is
/// too wide, saves it as an SVG file in `dir` and returns a message with the path.
///
/// # Errors
/// As for [`for_terminal`].
pub fn for_reader(text: &str, dir: &Path) -> Result<String, QrError> {
    let is_terminal = std::io::stdout().is_terminal();
    let measured = terminal_size::terminal_size()
        .filter(|_| is_terminal)
        .map(|(width, _)| usize::from(width.0));
    let declared = || std::env::var("COLUMNS").ok()?.parse().ok().filter(|it: &usize| *it > 0);
    render_within_width(text, measured.or_else(declared).unwrap_or(COLUMNS), is_terminal, dir)
}

fn render_within_width(
    text: &str,
    columns: usize,
    has_colours: bool,
    dir: &Path,
) -> Result<String, QrError> {
    let code = QrCode::with_error_correction_level(text, EcLevel::L)?;
    let margin = (columns.saturating_sub(code.width()) / 2).min(MARGIN);
    if margin >= MARGIN_MIN {
        let (picture, start, end) = if has_colours {
            (code.render::<unicode::Dense1x2>().build(), BLACK_ON_WHITE, PLAIN)
        } else {
            (for_terminal(text)?, "", "")
        };
        let line = |line: &str| {
            let modules = line.chars().skip(MARGIN - margin).take(code.width() + 2 * margin);
            format!("{start}{}{end}", modules.collect::<String>())
        };
        return Ok(picture.lines().map(line).collect::<Vec<_>>().join("\n"));
    }
    let file = dir.join("code.svg");
    let drawn = code.render::<svg::Color<'_>>().min_dimensions(300, 300).build();
    Ok(match replace_private(&file, drawn.as_bytes()) {
        Ok(()) => format!("The code is wider than this window: open {}", file.display()),
        Err(error) => format!("The code is wider than this window, and saving it failed: {error}"),
    })
}

/// Renders a QR code as an SVG element.
///
/// # Errors
/// As for [`for_terminal`].
pub fn for_paper(text: &str) -> Result<String, QrError> {
    let (level, bits) = (EcLevel::M, bits::encode_auto(text.as_bytes(), EcLevel::M)?);
    let version = bits.version();
    let (data, correction) = ec::construct_codewords(&bits.into_bytes(), version, level)?;
    let mut canvas = Canvas::new(version, level);
    canvas.draw_all_functional_patterns();
    canvas.draw_data(&data, &correction);
    // Scanners read every mask. Scoring all eight would take most of an import's time.
    canvas.apply_mask(MaskPattern::Checkerboard);
    let (width, mut path) = (usize::from(version.width().unsigned_abs()), String::new());
    for (y, row) in canvas.into_colors().chunks(width).enumerate() {
        path += &format!("M{MARGIN} {}.5", y + MARGIN);
        path.extend(row.chunk_by(PartialEq::eq).map(|run| match run[0] {
            Color::Dark => format!("h{}", run.len()),
            Color::Light => format!("m{} 0", run.len()),
        }));
    }
    let side = width + 2 * MARGIN;
    Ok(format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"300\" height=\"300\" \
         viewBox=\"0 0 {side} {side}\" shape-rendering=\"crispEdges\">\
         <path fill=\"#fff\" d=\"M0 0h{side}v{side}H0z\"/><path stroke=\"#000\" d=\"{path}\"/></svg>"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn qr_code_margin_shrinks_to_fit_terminal() {
        let dir = tempfile::tempdir().unwrap();
        // This code has 21 modules.
        for (columns, width) in [(80, 29), (28, 27), (25, 25)] {
            let picture = render_within_width("HUNDI:ABC", columns, false, dir.path()).unwrap();
            assert!(picture.lines().all(|line| line.chars().count() == width), "{picture}");
        }
        assert!(
            render_within_width("HUNDI:ABC", 24, false, dir.path()).unwrap().contains("code.svg")
        );
    }

    #[test]
    fn printed_code_scans() {
        const PIXELS: usize = 4;
        for text in
            ["WIFI:S:गाँव;;".to_owned(), format!("https://pay.example.org/#{}", "a7".repeat(40))]
        {
            let svg = for_paper(&text).unwrap();
            let path = svg.rsplit_once("d=\"").unwrap().1.split('"').next().unwrap();
            let rows = Vec::from_iter(path.split('M').skip(1).map(|row| {
                let runs = row.match_indices(['h', 'm']).zip(row.split(['h', 'm']).skip(1));
                let run = |((_, kind), length): ((_, &str), &str)| {
                    vec![kind == "h"; length.split(' ').next().unwrap().parse().unwrap()]
                };
                Vec::from_iter(runs.flat_map(run))
            }));
            let is_dark = |x: usize, y: usize| {
                rows.get((y / PIXELS).checked_sub(MARGIN)?)?.get((x / PIXELS).checked_sub(MARGIN)?)
            };
            let side = (rows.len() + 2 * MARGIN) * PIXELS;
            let pixel = |x, y| is_dark(x, y) == Some(&true);
            let mut image = rqrr::PreparedImage::prepare_from_bitmap(side, side, pixel);
            assert_eq!(image.detect_grids()[0].decode().unwrap().1, text);
        }
    }

    #[test]
    fn qr_code_wider_than_terminal_is_saved_as_svg() {
        let dir = tempfile::tempdir().unwrap();
        let fits = render_within_width("HUNDI:ABC", 40, true, dir.path()).unwrap();
        assert!(fits.lines().all(|it| it.starts_with(BLACK_ON_WHITE) && it.ends_with(PLAIN)));
        let wide = render_within_width(&"HUNDI:ABC".repeat(40), 40, true, dir.path()).unwrap();
        assert!(wide.contains("code.svg") && wide.lines().count() == 1, "{wide}");
        assert!(std::fs::read_to_string(dir.path().join("code.svg")).unwrap().contains("<svg"));
    }
}
