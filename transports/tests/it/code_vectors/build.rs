//! Generates the test vectors for QR codes and sockets. Byte strings are lowercase hexadecimal.

use data_encoding::HEXLOWER;
use hundi_transports::code;
use hundi_transports::socket::End;
use serde_json::{Value, json};

pub(crate) const NAME: &str = "codes.json";

fn hex(bytes: impl AsRef<[u8]>) -> String {
    HEXLOWER.encode(bytes.as_ref())
}

pub(crate) fn file() -> Value {
    let series = [vec![vec![7_u8; 20]], vec![vec![1; 300], vec![2; 500], vec![3]]];
    let series = series.map(|messages| {
        json!({
            "messages": messages.iter().map(hex).collect::<Vec<_>>(),
            "codes": code::write(&messages).unwrap(),
        })
    });
    json!({ "series": series, "sockets": [socket()] })
}

/// Records every frame of a socket link, from handshake to close.
fn socket() -> Value {
    let (tag, entropy) = ("0011223344556677", [[1; 32], [2; 32]]);
    let (mut one, first) = End::initiate(tag.as_bytes(), entropy[0]);
    let mut two = End::respond(tag.as_bytes(), entropy[1]);
    let second = two.take(&first).reply.unwrap();
    let third = one.take(&second).reply.unwrap();
    two.take(&third);
    let message = one.message(b"a message").unwrap();
    let frames = [first, second, third, message, two.keep_alive().unwrap(), one.goodbye().unwrap()];
    json!({
        "tag": tag,
        "entropy": entropy.map(hex),
        "from_initiator": [true, false, true, true, false, true],
        "frames": frames.map(hex),
        "message": hex(b"a message"),
    })
}
