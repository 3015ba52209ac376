//! Enrolment by invitation, signed queries and clock correction. The caller stores the state and
//! sends the requests.

use crate::Refusal;
use crate::pasted::pasted_whole;
use borsh::{BorshDeserialize, BorshSerialize};
use data_encoding::{BASE32_NOPAD, HEXLOWER_PERMISSIVE};
use hundi_api::phone_wallet::{Bank, Join, JoinPreview, Phone, SignedQuery};
use hundi_engine::{Engine, Keys};
use hundi_ledger::device_request::DeviceRequest;
use hundi_ledger::id::{BankNumber, NetworkId};
use hundi_ledger::join::{INVITATION_BYTES, JoiningDevice};
use hundi_ledger::record::network::Network;
use serde::{Deserialize, Serialize};

/// Difference between the device's and the bank's clock below which no correction is made, in
/// milliseconds.
const CLOCK_TOLERANCE_MS: u64 = 60_000;

/// The length of an invitation's secret in base32.
const INVITATION_CHARS: usize = (INVITATION_BYTES * 8).div_ceil(5);

/// The secret of an invitation.
pub type Invitation = [u8; INVITATION_BYTES];

/// A device's enrolment with its bank. Stored formats depend on the field names and their order.
#[derive(Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
pub struct Enrolment {
    /// Origin of the bank's public URL. Every signature covers it.
    pub origin: String,
    /// Whether the bank has accepted the device.
    pub joined: bool,
    /// The invitation's secret, kept until bank staff have checked the verification digits.
    pub invitation: Option<Invitation>,
}

impl Enrolment {
    /// Creates the state of a device that has not yet contacted its bank.
    pub fn new(origin: String) -> Self {
        Self { origin, joined: false, invitation: None }
    }

    fn joining(&self, network: NetworkId, keys: &Keys) -> Option<JoiningDevice<'_>> {
        Some(JoiningDevice {
            network,
            author: keys.author,
            sealing: keys.sealing.public(),
            origin: &self.origin,
            invitation: self.invitation?,
        })
    }

    /// Builds the body of `POST /v1/join`. Repeating that request polls for the confirmation.
    ///
    /// # Errors
    /// Fails if there is no invitation.
    pub fn join_request(&self, network: NetworkId, keys: &Keys) -> Result<Join, Refusal> {
        let device = self.joining(network, keys).ok_or_else(incomplete_invitation)?;
        Ok(Join {
            invitation: BASE32_NOPAD.encode(&device.invitation),
            author: device.author.to_string(),
            sealing_key: device.sealing.to_string(),
            signature: device.sign(&keys.signing).to_string(),
        })
    }

    /// Records the bank's response to `POST /v1/join`. Returns whether the state must be persisted.
    pub fn record_joined(&mut self, confirmed: bool) -> bool {
        let is_changed = !self.joined || confirmed;
        self.joined = true;
        self.invitation = self.invitation.filter(|_| !confirmed);
        is_changed
    }

    /// Returns the verification digits that the owner reads to bank staff, or `None` once they are
    /// confirmed.
    pub fn digits(&self, network: NetworkId, keys: &Keys) -> Option<String> {
        self.joining(network, keys).filter(|_| self.joined).map(|device| device.digits())
    }

    /// Signs a query to the bank. `at` is in Unix seconds, by the bank's clock.
    pub fn sign_query(
        &self,
        network: NetworkId,
        keys: &Keys,
        at: u64,
        about: Option<String>,
    ) -> SignedQuery {
        let what = about.as_deref().unwrap_or_default();
        let request =
            DeviceRequest { network, author: keys.author, origin: &self.origin, what, at };
        let signature = request.sign(&keys.signing).to_string();
        SignedQuery { author: keys.author.to_string(), at, about, signature }
    }

    /// Builds the response to `GET /v1/phone`, except for the clock and link fields, which the
    /// caller adds.
    pub fn status(&self, engine: &Engine, keys: &Keys) -> Phone {
        let replica = engine.replica();
        let bank = replica.trust().network().bank(keys.author.bank);
        Phone {
            has_keys: true,
            joined: self.joined,
            frozen: replica.is_frozen(&keys.author),
            bank: bank.map(|bank| bank.name.to_string()),
            digits: self.digits(replica.network(), keys),
            ..Phone::default()
        }
    }
}

fn incomplete_invitation() -> Refusal {
    Refusal::input("the invitation is incomplete: open the link on the paper again")
}

/// Parses the invitation or recovery code at the start of `text`, however it was copied: in either
/// case, with dashes or spaces, and with 0, 1 and 8 for the letters O, I and B.
///
/// # Errors
/// Fails if the secret is truncated or mistyped.
pub fn parse_invitation(text: &str) -> Result<Invitation, Refusal> {
    let text = pasted_whole(&text.replace("%20", ""));
    let symbols = text.chars().filter(|it| !matches!(it, '-' | '\u{2010}'..='\u{2015}'));
    let symbols = symbols.take(INVITATION_CHARS).map(|it| match it {
        '0' => 'O',
        '1' => 'I',
        '8' => 'B',
        _ => it.to_ascii_uppercase(),
    });
    let secret = BASE32_NOPAD.decode(String::from_iter(symbols).as_bytes());
    secret.ok().and_then(|it| it.try_into().ok()).ok_or_else(incomplete_invitation)
}

/// Returns the request that previews a recovery, or `None` if `secret` is no recovery code.
pub fn recovery_preview(secret: &Invitation) -> Option<JoinPreview> {
    let invitation = BASE32_NOPAD.encode(secret);
    invitation.starts_with("SAVE").then_some(JoinPreview { invitation })
}

/// Extracts the network definition from the response to `GET /v1/bank`.
///
/// # Errors
/// Fails if the genesis file is damaged or does not include that bank.
pub fn network_of(bank: &Bank) -> Result<Network, Refusal> {
    let genesis = HEXLOWER_PERMISSIVE.decode(bank.genesis.as_bytes());
    let genesis = genesis.map_err(|_| Refusal::conflict("the bank's page is damaged"))?;
    let network = Network::decode(&genesis).map_err(Refusal::conflict)?;
    if network.bank(BankNumber(bank.bank)).is_none() {
        return Err(Refusal::conflict("the bank's page names a bank outside its network"));
    }
    Ok(network)
}

/// Returns how far the device's clock is ahead of the bank's, if `stored_ms` is out of date.
pub fn new_clock_offset(stored_ms: i64, device_ms: u64, bank_ms: u64) -> Option<i64> {
    let ahead = i64::try_from(i128::from(device_ms) - i128::from(bank_ms)).unwrap_or_default();
    if ahead.unsigned_abs() < CLOCK_TOLERANCE_MS {
        return (stored_ms != 0).then_some(0);
    }
    (ahead.abs_diff(stored_ms) >= CLOCK_TOLERANCE_MS).then_some(ahead)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_offset_ignores_changes_under_one_minute() {
        let bank = 1_000_000;
        assert_eq!(new_clock_offset(0, bank + 59_999, bank), None);
        assert_eq!(new_clock_offset(0, bank - 60_000, bank), Some(-60_000));
        assert_eq!(new_clock_offset(90_000, bank + 100_000, bank), None);
        assert_eq!(new_clock_offset(61_000, bank + 59_000, bank), Some(0));
    }

    #[test]
    fn invitation_is_kept_until_bank_confirms_enrolment() {
        let invitation = Some([7; INVITATION_BYTES]);
        let mut enrolment = Enrolment { invitation, ..Enrolment::new(String::new()) };
        assert!(enrolment.record_joined(false) && !enrolment.record_joined(false));
        assert_eq!(enrolment.invitation, invitation);
        assert!(enrolment.record_joined(true));
        assert_eq!((enrolment.joined, enrolment.invitation), (true, None));
    }
}
