//! Font selection, text shaping and measurement.

use super::layout::{Length, Style};
use crate::WriteError;
use fontdb::{Database, Family, ID, Query, Weight};
use krilla::text::{GlyphId, KrillaGlyph};
use rustybuzz::{Direction, Face, ShapePlan, UnicodeBuffer};
use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use unicode_bidi::{BidiClass, BidiInfo, Level, bidi_class};
use unicode_script::{Script, UnicodeScript};
use unicode_segmentation::UnicodeSegmentation;

/// The preferred font family. Its variants, such as `Noto Sans Tamil`, cover one script each.
const FIRST: &str = "Noto Sans";

/// Fallback families, in order of preference.
const NEXT: [&str; 3] = ["DejaVu Sans", "Liberation Sans", "FreeSans"];

/// Capacity of a font's shaped-word cache: enough for recurring names and months.
const WORDS_MAX: usize = 20_000;

/// Font file data and the face index within it.
type File = (Arc<Vec<u8>>, u32);

/// The regular and bold font files of one family.
pub(super) type Pair = [File; 2];

/// Selects fonts that cover `letters`. The first covers ASCII, so all amounts use one font.
pub(super) fn choose(
    installed: &Database,
    letters: &BTreeSet<char>,
) -> Result<Vec<Pair>, WriteError> {
    let mut missing: BTreeSet<char> =
        letters.iter().copied().filter(|letter| !is_unseen(*letter)).collect();
    let mut pairs: Vec<Pair> = Vec::new();
    for (family, plain) in plain_faces(installed, &missing) {
        if missing.is_empty() {
            break;
        }
        let drawn: BTreeSet<char> = installed
            .with_face_data(plain, |data, index| {
                let face = Face::from_slice(data, index)?;
                Some(missing.iter().copied().filter(|letter| has(&face, *letter)).collect())
            })
            .flatten()
            .unwrap_or_default();
        let english =
            |letters: &mut dyn Iterator<Item = &char>| letters.filter(|it| it.is_ascii()).count();
        if drawn.is_empty()
            || pairs.is_empty() && english(&mut drawn.iter()) < english(&mut missing.iter())
        {
            continue;
        }
        let families = [Family::Name(family)];
        let bold = Query { families: &families, weight: Weight::BOLD, ..Query::default() };
        let bold = installed.query(&bold).unwrap_or(plain);
        let read = |id| installed.with_face_data(id, |data, at| (Arc::new(data.to_vec()), at));
        if let (Some(plain), Some(bold)) = (read(plain), read(bold)) {
            pairs.push([plain, bold]);
            missing.retain(|letter| !drawn.contains(letter));
        }
    }
    // Only ASCII and basic Devanagari are required, so that a rare character in a counterparty's
    // memo cannot block a statement.
    let needed = |letter: &char| letter.is_ascii() || ('अ'..='ह').contains(letter);
    if missing.iter().any(needed) { Err(WriteError::Font) } else { Ok(pairs) }
}

/// Lists the regular faces with their family names, best match for `letters` first.
fn plain_faces<'d>(installed: &'d Database, letters: &BTreeSet<char>) -> Vec<(&'d str, ID)> {
    let scripts: BTreeSet<&str> = letters.iter().map(|it| it.script().full_name()).collect();
    let made_for: BTreeSet<String> =
        scripts.iter().map(|script| format!("{FIRST} {}", script.replace('_', " "))).collect();
    let rank = |family: &str| match NEXT.iter().position(|next| *next == family) {
        _ if family == FIRST => 0,
        _ if made_for.contains(family) => 1,
        Some(at) => 2 + at,
        None => 2 + NEXT.len() + usize::from(!family.starts_with(FIRST)),
    };
    let mut faces: Vec<(usize, &str, ID)> = Vec::new();
    for face in installed.faces() {
        let Some((family, _)) = face.families.first() else { continue };
        if face.weight == Weight::NORMAL
            && face.style == fontdb::Style::Normal
            && face.stretch == fontdb::Stretch::Normal
            && !face.monospaced
        {
            faces.push((rank(family), family, face.id));
        }
    }
    faces.sort_by_key(|(rank, family, _)| (*rank, *family));
    faces.into_iter().map(|(_, family, id)| (family, id)).collect()
}

/// Whether the font has an outline for a character. Colour emoji fonts have none.
fn has(face: &Face, letter: char) -> bool {
    let glyph = face.glyph_index(letter);
    glyph.is_some_and(|glyph| letter == ' ' || face.glyph_bounding_box(glyph).is_some())
}

/// Whether a character is invisible and only affects shaping.
fn is_unseen(letter: char) -> bool {
    matches!(letter, '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}')
}

/// A loaded font with its caches.
struct Font<'f> {
    face: Face<'f>,
    embedded: krilla::text::Font,
    letters: RefCell<HashMap<char, bool>>,
    plans: RefCell<HashMap<(rustybuzz::Script, bool), ShapePlan>>,
    /// Shaped words by direction: `[left-to-right, right-to-left]`.
    words: RefCell<[HashMap<String, Rc<Word>>; 2]>,
}

/// A shaped word. `advance` is in font units.
struct Word {
    glyphs: Vec<KrillaGlyph>,
    advance: i32,
}

/// A shaped word and its position in the text.
struct PlacedWord<'a, 'f> {
    /// The font index, and whether the word is right-to-left.
    of: (usize, bool),
    font: &'a Font<'f>,
    word: Rc<Word>,
    /// Byte offset in the text.
    at: usize,
}

impl PlacedWord<'_, '_> {
    fn width(&self, size: Length) -> Length {
        let height = i64::from(self.font.face.units_per_em());
        let width = i64::from(self.word.advance) * i64::from(size) / height;
        Length::try_from(width).unwrap_or(Length::MAX)
    }
}

/// A run of consecutive glyphs in one font and direction.
pub(super) struct Run {
    pub(super) font: krilla::text::Font,
    pub(super) glyphs: Vec<KrillaGlyph>,
    /// Horizontal offset from the start of the text.
    pub(super) x: Length,
    /// The font index, and whether the run is right-to-left.
    of: (usize, bool),
}

/// The fonts of one document.
pub(super) struct Fonts<'f>(Vec<[Font<'f>; 2]>);

impl<'f> Fonts<'f> {
    /// Loads the fonts that [`choose`] selected.
    pub(super) fn open(pairs: &'f [Pair]) -> Result<Fonts<'f>, WriteError> {
        let open = |(data, index): &'f File| {
            Some(Font {
                face: Face::from_slice(data, *index)?,
                embedded: krilla::text::Font::new(Arc::clone(data).into(), *index)?,
                letters: RefCell::default(),
                plans: RefCell::default(),
                words: RefCell::default(),
            })
        };
        let fonts = pairs.iter().map(|[plain, bold]| Some([open(plain)?, open(bold)?]));
        fonts.collect::<Option<_>>().map(Fonts).ok_or(WriteError::Font)
    }

    /// Measures the width of `text`.
    pub(super) fn width(&self, text: &str, style: Style) -> Length {
        self.words(text, style.bold).iter().map(|placed| placed.width(style.size)).sum()
    }

    /// Shapes `text` into glyph runs, ordered from left to right.
    pub(super) fn shape(&self, text: &str, style: Style) -> Vec<Run> {
        let mut runs: Vec<Run> = Vec::new();
        let mut x = 0;
        for placed in self.words(text, style.bold) {
            if runs.last().is_none_or(|run| run.of != placed.of) {
                let font = placed.font.embedded.clone();
                runs.push(Run { font, glyphs: Vec::new(), x, of: placed.of });
            }
            x += placed.width(style.size);
            let in_text = |glyph: &KrillaGlyph| {
                let Range { start, end } = glyph.text_range;
                KrillaGlyph { text_range: placed.at + start..placed.at + end, ..glyph.clone() }
            };
            if let Some(run) = runs.last_mut() {
                run.glyphs.extend(placed.word.glyphs.iter().map(in_text));
            }
        }
        runs
    }

    /// Splits `text` into shaped words, ordered from left to right.
    fn words(&self, text: &str, bold: bool) -> Vec<PlacedWord<'_, 'f>> {
        let mut words = Vec::new();
        for (range, backwards) in directions(text) {
            let mut parts = self.split(text, range, bold);
            if backwards {
                parts.reverse();
            }
            for (of, mut range) in parts {
                let Some(pair) = self.0.get(of) else { continue };
                let font = &pair[usize::from(bold)];
                while !range.is_empty() {
                    let part = &text[range.clone()];
                    let part = if backwards { part } else { first_word(part) };
                    let word = font.word(part, backwards);
                    words.push(PlacedWord { of: (of, backwards), font, word, at: range.start });
                    range.start += part.len();
                }
            }
        }
        words
    }

    /// Splits text into runs of one font and script. Unsupported letters and digits render as a
    /// box; other unsupported characters are dropped.
    fn split(&self, text: &str, range: Range<usize>, bold: bool) -> Vec<(usize, Range<usize>)> {
        if text.is_ascii() {
            return vec![(0, range)];
        }
        let weight = usize::from(bold);
        let mut parts: Vec<(usize, Script, Range<usize>)> = Vec::new();
        for (at, letter) in text[range.clone()].grapheme_indices(true) {
            let (start, end) = (range.start + at, range.start + at + letter.len());
            let draws = |font: &[Font; 2]| letter.chars().all(|it| font[weight].has(it));
            let script = letter.chars().next().map_or(Script::Common, |first| first.script());
            // Keep spaces and punctuation in the preceding run if its font can draw them.
            if let Some((font, _, range)) = parts.last_mut()
                && range.end == start
                && script == Script::Common
                && self.0.get(*font).is_some_and(draws)
            {
                range.end = end;
                continue;
            }
            let font = match self.0.iter().position(draws) {
                Some(font) => font,
                None if letter.chars().any(char::is_alphanumeric) => 0,
                None => continue,
            };
            match parts.last_mut() {
                Some((same, of, range))
                    if *same == font
                        && range.end == start
                        && (*of == script || *of == Script::Common) =>
                {
                    (*of, range.end) = (script, end);
                }
                _ => parts.push((font, script, start..end)),
            }
        }
        parts.into_iter().map(|(font, _, range)| (font, range)).collect()
    }
}

/// Returns bidirectional runs in visual order, each with a right-to-left flag.
fn directions(text: &str) -> Vec<(Range<usize>, bool)> {
    let is_backwards = |it| matches!(bidi_class(it), BidiClass::R | BidiClass::AL);
    if text.is_ascii() || !text.chars().any(is_backwards) {
        return vec![(0..text.len(), false)];
    }
    let order = BidiInfo::new(text, Some(Level::ltr()));
    let Some(paragraph) = order.paragraphs.first() else { return Vec::new() };
    let (levels, ranges) = order.visual_runs(paragraph, paragraph.range.clone());
    ranges.into_iter().map(|range| (range.clone(), levels[range.start].is_rtl())).collect()
}

/// Returns the leading word, or a single digit or symbol, as the unit for the shaping cache.
/// Amounts rarely repeat, so they are cached digit by digit.
fn first_word(text: &str) -> &str {
    let ends = |letter: u8| letter.is_ascii() && !letter.is_ascii_alphabetic();
    let length = text.bytes().position(ends).unwrap_or(text.len());
    &text[..length.max(1)]
}

impl Font<'_> {
    fn has(&self, letter: char) -> bool {
        let mut letters = self.letters.borrow_mut();
        *letters.entry(letter).or_insert_with(|| is_unseen(letter) || has(&self.face, letter))
    }

    fn word(&self, text: &str, backwards: bool) -> Rc<Word> {
        let words = &mut self.words.borrow_mut()[usize::from(backwards)];
        if let Some(word) = words.get(text) {
            return Rc::clone(word);
        }
        if words.len() >= WORDS_MAX {
            words.clear();
        }
        let word = Rc::new(self.shape(text, backwards));
        words.insert(text.to_owned(), Rc::clone(&word));
        word
    }

    fn shape(&self, text: &str, backwards: bool) -> Word {
        let mut buffer = UnicodeBuffer::new();
        buffer.push_str(text);
        buffer.guess_segment_properties();
        let direction = if backwards { Direction::RightToLeft } else { Direction::LeftToRight };
        buffer.set_direction(direction);
        let script = buffer.script();
        let mut plans = self.plans.borrow_mut();
        let plan = plans
            .entry((script, backwards))
            .or_insert_with(|| ShapePlan::new(&self.face, direction, Some(script), None, &[]));
        let shaped = rustybuzz::shape_with_plan(&self.face, plan, buffer);
        let starts: BTreeSet<usize> =
            shaped.glyph_infos().iter().map(|info| info.cluster as usize).collect();
        let mut word = Word { glyphs: Vec::with_capacity(shaped.len()), advance: 0 };
        let height = self.face.units_per_em();
        for (info, position) in shaped.glyph_infos().iter().zip(shaped.glyph_positions()) {
            let start = info.cluster as usize;
            let end = starts.range(start + 1..).next().copied().unwrap_or(text.len());
            word.advance += position.x_advance;
            word.glyphs.push(KrillaGlyph::new(
                GlyphId::new(info.glyph_id),
                share(position.x_advance, height),
                share(position.x_offset, height),
                share(position.y_offset, height),
                share(position.y_advance, height),
                start..end,
                None,
            ));
        }
        word
    }
}

#[expect(clippy::float_arithmetic, reason = "a place on paper; no amount is near")]
fn share(units: i32, height: i32) -> f32 {
    units as f32 / height as f32
}
