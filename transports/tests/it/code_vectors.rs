//! Checks the QR code and socket test vectors in `docs/vectors` against the code. Only the
//! `code_vectors` example writes them.

mod build;

use data_encoding::HEXLOWER;
use hundi_transports::code::Reader;
use serde_json::Value;

fn file() -> Value {
    let path = format!("{}/../docs/vectors/{}", env!("CARGO_MANIFEST_DIR"), build::NAME);
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

#[test]
fn qr_test_vector_file_matches_current_encoding() {
    assert!(file() == build::file(), "codes.json differs: the encoding changed, or the file did");
}

#[test]
fn qr_test_vectors_decode_to_expected_messages() {
    for series in file()["series"].as_array().unwrap() {
        let (mut reader, mut read) = (Reader::default(), Vec::new());
        for code in series["codes"].as_array().unwrap() {
            read = reader.take(code.as_str().unwrap()).unwrap().messages;
        }
        let read: Vec<String> = read.iter().map(|message| HEXLOWER.encode(message)).collect();
        assert_eq!(serde_json::json!(read), series["messages"]);
    }
}
