//! Bluetooth Low Energy protocol (sans-IO). The caller supplies bytes, time and entropy.
//! `docs/protocol/ble.md` specifies the profile.
//!
//! To embed it, start with [`radio`]: a state machine that any platform's Bluetooth API can drive.
//! The other modules are its parts:
//!
//! - Connections, from the bottom up: a [`fragment`] is one write or notification. A *pipe*
//!   builds a reliable stream despite lost, duplicated and reordered fragments. A [`link`] sends a
//!   *hello*, runs the secure channel over the pipe and closes with a reason.
//! - Discovery uses [`advertisement`], [`info`] and the [`hint`] in a payment request. [`contacts`]
//!   and [`scan`] have the settings for peer selection and scan scheduling.
//!
//! The *central* is the device that scans and connects; the *peripheral* advertises and accepts. A
//! *session* is a payee's one-time identity for a single payment request.

pub mod advertisement;
pub mod contacts;
mod entropy;
pub mod fragment;
pub mod hello;
pub mod hint;
pub mod info;
pub mod limits;
pub mod link;
#[cfg(test)]
mod lossy_channel;
pub mod pipe;
pub mod radio;
mod receiver;
pub mod scan;
mod sender;

/// Fuzzing entry point for all untrusted Bluetooth input.
///
/// Parses `input` as an advertisement, an INFO value, a hint and a fragment, and feeds it to
/// central and peripheral links as a series of received values. Returns the number of links that
/// came up, which must be zero.
///
/// # Panics
/// Panics if a hint or fragment decodes from a non-canonical encoding, which would be a bug.
pub fn read_arbitrary(input: &[u8]) -> usize {
    advertisement::decode(input);
    let _ = info::decode(input);
    if let Ok(text) = core::str::from_utf8(input)
        && let Ok(session) = hint::decode(text)
    {
        assert_eq!(session.encode(), text, "a session has one text");
    }
    if let Ok(fragment) = fragment::decode(input) {
        assert_eq!(fragment.encode(), input, "a fragment has one spelling");
    }
    let setting = link::Setting { network: b"fuzz", greeting: [1; 4], entropy: [2; 32] };
    let key = crate::channel::LinkKey::from_bytes([3; 32]);
    let session = hint::Session { uuid: [4; 16], key: key.public(), psm: None };
    let callee = link::Callee::Payee { session, first: vec![5; 300] };
    let known = link::Link::initiate(0, &setting, callee);
    let stranger = link::Link::initiate(0, &setting, link::Callee::Stranger);
    let responder = link::Link::respond(0, &setting, Some((session, key)));
    [known, stranger, responder].into_iter().map(|link| feed(link, input)).sum()
}

/// Feeds `input` to a link as (length, delay, value) records. Returns the number of `Up` events.
fn feed(mut link: link::Link, mut input: &[u8]) -> usize {
    let mut ups = 0;
    let mut now_ms = 0;
    while let [length, wait, rest @ ..] = input {
        let (value, rest) = rest.split_at(rest.len().min(usize::from(*length)));
        input = rest;
        now_ms += u64::from(*wait) * 8;
        link.receive(now_ms, value);
        link.on_time(now_ms);
        while link.transmit(now_ms, 182).is_some() {}
        while let Some(event) = link.next_event(now_ms) {
            ups += usize::from(matches!(event, link::Event::Up { .. }));
        }
    }
    ups
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn arbitrary_input_never_opens_link(
            values in proptest::collection::vec(
                (0_u8..=255, proptest::collection::vec(any::<u8>(), 0..120)), 0..12),
            tagged in any::<bool>(),
        ) {
            let mut input = Vec::new();
            for (wait, value) in values {
                let mut value = value;
                if tagged && value.len() > 4 {
                    // Make the value a data fragment with a plausible number, and flag number 0 as
                    // the first.
                    value[0] %= 4;
                    value[1] = if value[0] == 0 { 0x90 } else { 0x10 };
                }
                input.extend_from_slice(&[u8::try_from(value.len()).unwrap(), wait]);
                input.extend(value);
            }
            prop_assert_eq!(super::read_arbitrary(&input), 0);
        }
    }
}
