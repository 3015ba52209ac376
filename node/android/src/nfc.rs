//! Emulates a read-only NFC Forum Type 4 tag with one NDEF record. Any phone can read it, with or
//! without the app.

use hundi_service::Refusal;

const APPLICATION: [u8; 7] = [0xd2, 0x76, 0x00, 0x00, 0x85, 0x01, 0x01];
const CAPABILITIES_ID: [u8; 2] = [0xe1, 0x03];
const MESSAGE_ID: [u8; 2] = [0xe1, 0x04];
/// The capability container: version 2.0, reads of up to 246 bytes, and a read-only file E104 of up
/// to 8 KiB.
const CAPABILITIES: [u8; 15] = [0, 15, 0x20, 0, 246, 0, 246, 4, 6, 0xe1, 0x04, 0x20, 0, 0, 0xff];
/// Maximum NDEF payload size, in bytes. It exceeds the capacity of a QR code.
const TEXT_BYTES_MAX: u16 = 8_000;

const SELECT: u8 = 0xa4;
const READ_BINARY: u8 = 0xb0;

const OK: [u8; 2] = [0x90, 0x00];
const NOT_FOUND: [u8; 2] = [0x6a, 0x82];
const WRONG_OFFSET: [u8; 2] = [0x6b, 0x00];
const NOT_SUPPORTED: [u8; 2] = [0x6d, 0x00];

#[derive(Default)]
pub(crate) struct Tag {
    /// The NDEF file: the length-prefixed message.
    file: Option<Vec<u8>>,
    selected: Option<[u8; 2]>,
}

impl Tag {
    /// Sets or clears the tag's text. A read in progress then fails, so that it cannot mix two
    /// messages.
    pub(crate) fn set_text(&mut self, text: Option<&str>) -> Result<(), Refusal> {
        *self = Self::default();
        self.file = text.map(ndef_file).transpose()?;
        Ok(())
    }

    pub(crate) fn respond(&mut self, command: &[u8]) -> Vec<u8> {
        let Some(file) = &self.file else { return NOT_FOUND.to_vec() };
        let status = match *command {
            [0, SELECT, 4, _, 7, ref name @ ..] if name.starts_with(&APPLICATION) => {
                self.selected = None;
                OK
            }
            [0, SELECT, 0, _, 2, a, b, ..] if matches!([a, b], CAPABILITIES_ID | MESSAGE_ID) => {
                self.selected = Some([a, b]);
                OK
            }
            [0, SELECT, ..] => NOT_FOUND,
            [0, READ_BINARY, high, low, length] => match self.selected {
                Some(CAPABILITIES_ID) => return read(&CAPABILITIES, [high, low], length),
                Some(_) => return read(file, [high, low], length),
                None => NOT_FOUND,
            },
            _ => NOT_SUPPORTED,
        };
        status.to_vec()
    }
}

fn read(file: &[u8], offset: [u8; 2], length: u8) -> Vec<u8> {
    let length = if length == 0 { 256 } else { usize::from(length) };
    match file.get(usize::from(u16::from_be_bytes(offset))..) {
        Some(rest) => [&rest[..rest.len().min(length)], &OK].concat(),
        None => WRONG_OFFSET.to_vec(),
    }
}

/// Encodes a link as a URI record, and anything else as a text record.
fn ndef_file(text: &str) -> Result<Vec<u8>, Refusal> {
    let is_link = text.starts_with("https://") || text.starts_with("http://");
    let (kind, prefix) = if is_link { (b'U', &b"\0"[..]) } else { (b'T', &b"\x02en"[..]) };
    let length = u16::try_from(prefix.len() + text.len()).ok().filter(|it| *it <= TEXT_BYTES_MAX);
    let length = length.ok_or_else(|| Refusal::input("too long for NFC: show the QR code"))?;
    let [high, low] = length.to_be_bytes();
    // NDEF record header: first and last record, well-known type, four-byte payload length.
    let header = [0xc1, 1, 0, 0, high, low, kind];
    Ok([&(length + 7).to_be_bytes()[..], &header, prefix, text.as_bytes()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const SELECT_APPLICATION: &[u8] = b"\x00\xa4\x04\x00\x07\xd2\x76\x00\x00\x85\x01\x01\x00";

    fn tag_with_message_selected(text: &str) -> Tag {
        let mut tag = Tag::default();
        tag.set_text(Some(text)).unwrap();
        assert_eq!(tag.respond(SELECT_APPLICATION), OK);
        assert_eq!(tag.respond(b"\x00\xa4\x00\x0c\x02\xe1\x03"), OK);
        assert_eq!(tag.respond(b"\x00\xb0\x00\x00\x0f")[9..11], MESSAGE_ID);
        assert_eq!(tag.respond(b"\x00\xa4\x00\x0c\x02\xe1\x04"), OK);
        tag
    }

    #[test]
    fn nfc_tag_encodes_urls_as_uri_records_otherwise_text() {
        let read = |text| tag_with_message_selected(text).respond(b"\x00\xb0\x00\x00\x00");
        assert_eq!(read("https://a"), b"\0\x11\xc1\x01\0\0\0\x0aU\0https://a\x90\0");
        assert_eq!(read("V"), b"\0\x0b\xc1\x01\0\0\0\x04T\x02enV\x90\0");
    }

    #[test]
    fn old_nfc_text_is_unreadable_once_replaced_or_cleared() {
        let mut tag = tag_with_message_selected("first");
        tag.set_text(Some("second")).unwrap();
        assert_eq!(tag.respond(b"\x00\xb0\x00\x00\x02"), NOT_FOUND);
        assert!(tag.set_text(Some(&"x".repeat(70_000))).is_err());
        assert_eq!(tag.respond(SELECT_APPLICATION), NOT_FOUND);
    }

    proptest! {
        #[test]
        fn arbitrary_apdu_gets_status_response(instruction in prop::sample::select(&[SELECT, READ_BINARY, 0xd6]), rest in prop::collection::vec(any::<u8>(), 0..6)) {
            let response = tag_with_message_selected(&"x".repeat(7_000)).respond(&[vec![0, instruction], rest].concat());
            prop_assert!((2..=258).contains(&response.len()));
        }
    }
}
