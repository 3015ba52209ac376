//! Counts the Bluetooth writes, notifications and round trips of one payment, using the real link
//! layer over a lossless radio. Covers payers who are known and unknown to the payee.

use anyhow::{Context, Result, ensure};
use hundi_people::BANK;
use hundi_transports::ble::hint::Session;
use hundi_transports::ble::link::{Callee, Event, Link, Setting};
use hundi_transports::channel::LinkKey;
use serde::Serialize;

/// Typical ATT MTUs: iOS, Android's usual data length, and the maximum.
const MTUS: [usize; 3] = [185, 247, 517];
/// ATT header size in a write, in bytes.
const ATT_BYTES: usize = 3;
/// Maximum attribute value length that Bluetooth stacks accept, in bytes.
const VALUE_BYTES_MAX: usize = 510;
/// Size of the longest response message, in bytes: a receipt that includes the payee's key.
const RESPONSE_BYTES: usize = 243;
/// Sizes of a payment plus the records needed to verify it, as (whether the payee already has the
/// payer's and bank's records, bytes). `docs/protocol/ble.md` derives them from the protocol's test
/// vectors.
const OFFERS: [(bool, usize); 2] = [(true, 898), (false, 1_496)];

/// Bluetooth cost of sending one offer (a payment with the records needed to verify it).
#[derive(Clone, Debug, Serialize)]
pub struct Offer {
    /// Whether the payee already has the records of the payer and its bank.
    pub payee_knows: bool,
    /// Size of the payment and its accompanying records, in bytes.
    pub bytes: usize,
    /// ATT writes needed to send the payment, as (MTU, count).
    pub writes: Vec<(usize, usize)>,
    /// ATT notifications needed for the response, as (MTU, count).
    pub notifications: Vec<(usize, usize)>,
    /// Round trips until the payer has the response.
    pub round_trips: usize,
}

/// Counts the Bluetooth operations needed for one payment, for each message size and MTU.
///
/// # Errors
/// Fails if the link does not deliver the response.
pub fn count() -> Result<Vec<Offer>> {
    OFFERS.iter().map(|(payee_knows, bytes)| measure_offer(*payee_knows, *bytes)).collect()
}

fn measure_offer(payee_knows: bool, bytes: usize) -> Result<Offer> {
    let mut offer =
        Offer { payee_knows, bytes, writes: Vec::new(), notifications: Vec::new(), round_trips: 0 };
    for mtu in MTUS {
        let seen = exchange((mtu - ATT_BYTES).min(VALUE_BYTES_MAX), bytes)?;
        offer.writes.push((mtu, seen.writes));
        offer.notifications.push((mtu, seen.notifications));
        offer.round_trips = offer.round_trips.max(seen.round_trips);
    }
    Ok(offer)
}

struct Exchange {
    writes: usize,
    notifications: usize,
    round_trips: usize,
}

/// Exchanges fragments between payer and payee until the payer has the response, and counts them.
fn exchange(bytes_max: usize, offer: usize) -> Result<Exchange> {
    let key = LinkKey::from_bytes([7; 32]);
    let session = Session { uuid: [5; 16], key: key.public(), psm: None };
    let network = BANK.0.to_le_bytes();
    let setting = |who: u8| Setting { network: &network, greeting: [who; 4], entropy: [who; 32] };
    let callee = Callee::Payee { session, first: vec![16; offer] };
    let mut payer = Link::initiate(0, &setting(1), callee);
    let mut payee = Link::respond(0, &setting(2), Some((session, key)));
    let mut seen = Exchange { writes: 0, notifications: 0, round_trips: 0 };
    for flight in 0..8 {
        let now_ms = 30 * flight;
        seen.round_trips += 1;
        while let Some(value) = payer.transmit(now_ms, bytes_max) {
            seen.writes += 1;
            payee.receive(now_ms, &value);
        }
        while let Some(event) = payee.next_event(now_ms) {
            if matches!(event, Event::Replayable(_) | Event::Message(_)) {
                payee.send(&vec![17; RESPONSE_BYTES]).context("an answer")?;
            }
        }
        while let Some(value) = payee.transmit(now_ms, bytes_max) {
            seen.notifications += 1;
            payer.receive(now_ms, &value);
        }
        while let Some(event) = payer.next_event(now_ms) {
            if let Event::Message(bytes) = event {
                ensure!(bytes.len() == RESPONSE_BYTES, "another answer");
                return Ok(seen);
            }
        }
    }
    anyhow::bail!("no answer after eight flights")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bluetooth_payment_takes_one_round_trip_and_documented_write_count() {
        let counted = count().unwrap();
        assert!(counted.iter().all(|offer| offer.round_trips == 1));
        let writes = |at: usize| counted[at].writes.iter().map(|(_, writes)| *writes);
        assert_eq!(writes(0).collect::<Vec<_>>(), [6, 5, 2]);
        assert_eq!(writes(1).collect::<Vec<_>>(), [9, 7, 4]);
    }
}
