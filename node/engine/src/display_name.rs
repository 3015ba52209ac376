//! The packed form of a bank-signed name. A signed name has 64 bytes, which hold only about 21
//! letters of an Indian script in UTF-8, so the bank writes the end of a longer one in ASCII.
//!
//! `¦` switches between plain and packed text. Each packed letter stands for one letter of the
//! name's first Indian script. A wallet that does not unpack shows a rough transliteration.

use alloc::string::String;

const SWITCH: char = '¦';
/// The letters that can be packed. Unicode lays out the blocks from Devanagari to Malayalam alike,
/// so these offsets serve all nine.
const DEVANAGARI: &str = "अकखगघङचछजझञटठडढणतथदधनपफबभमयरलळवशषसह\
    \u{93e}\u{93f}\u{940}\u{941}\u{942}\u{943}\u{947}\u{948}\u{94b}\u{94c}\
    \u{901}\u{902}\u{903}\u{93c}\u{94d}";
/// Their packed forms, in the same order. The letters follow the SLP1 transliteration.
const ASCII: &str = "akKgGNcCjJYwWqQRtTdDnpPbBmyrlLvSzshAiIuUfeEoO~MH*_";

/// Packs `name` from the byte offset `start`. A `¦` in the name becomes `|`.
pub fn pack(name: &str, start: usize) -> String {
    let (mut text, mut script, mut is_packed) = (String::new(), None, false);
    for (at, letter) in name.char_indices() {
        let packed = script.filter(|_| at >= start).and_then(|script| {
            letters(script).find(|(plain, _)| *plain == letter).map(|(_, packed)| packed)
        });
        let switches = if is_packed { ASCII.contains(letter) } else { packed.is_some() };
        if switches {
            text.push(SWITCH);
            is_packed = !is_packed;
        }
        text.push(packed.unwrap_or(if letter == SWITCH { '|' } else { letter }));
        script = script.or(script_of(letter));
    }
    text
}

/// Returns the name that a bank's signed text stands for.
pub fn unpack(text: &str) -> String {
    let (mut name, mut script, mut is_packed) = (String::new(), None, false);
    for letter in text.chars() {
        if letter == SWITCH && script.is_some() {
            is_packed = !is_packed;
            continue;
        }
        let plain = script.filter(|_| is_packed).and_then(|script| {
            letters(script).find(|(_, packed)| *packed == letter).map(|(plain, _)| plain)
        });
        name.push(plain.unwrap_or(letter));
        script = script.or(script_of(letter));
    }
    name
}

/// Returns the first code point of an Indian letter's Unicode block.
fn script_of(letter: char) -> Option<u32> {
    ('\u{900}'..='\u{d7f}').contains(&letter).then_some(u32::from(letter) & !0x7f)
}

/// Lists the letters of a script that can be packed, each with its packed form.
fn letters(script: u32) -> impl Iterator<Item = (char, char)> {
    let plain = move |letter| char::from_u32(script | (u32::from(letter) & 0x7f));
    DEVANAGARI.chars().filter_map(plain).zip(ASCII.chars())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packed_letters_are_stable() {
        assert_eq!(DEVANAGARI.chars().count(), ASCII.len());
        assert_eq!(pack("सीता कुमारी शर्मा", 13), "सीता ¦kumArI Sr_mA");
        assert_eq!(pack("सीता via राम", 0), "स¦ItA ¦via ¦rAm");
        assert_eq!(pack("Tea ¦ चाय ¦ Co", 99), "Tea | चाय | Co");
        assert_eq!(unpack("Tea ¦ Co"), "Tea ¦ Co");
    }

    #[test]
    fn unpacking_restores_name_packed_from_any_offset() {
        let every_letter: String = ('\u{900}'..='\u{d7f}').step_by(7).chain(' '..='~').collect();
        let names = [
            "M/s श्री वेंकटेश्वर एवं Sons (2), बाज़ार",
            "சுப்பிரமணியன் வெங்கடராமன் शर्मा",
            "রবীন্দ্রনাথ চট্টোপাধ্যায়",
            DEVANAGARI,
            &every_letter,
        ];
        for name in names {
            for start in 0..=name.len() {
                assert_eq!(unpack(&pack(name, start)), name);
            }
        }
    }
}
