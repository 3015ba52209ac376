//! Reads a payee's refusal from its stored receipt. The state records only that there is one.

use crate::debt::Refusal;
use crate::input::Keys;
use crate::past::{EventHistory, Topic};
use crate::state::event::Change;
use hundi_ledger::id::{Hash, NetworkId};
use hundi_ledger::record::Signed;
use hundi_ledger::record::receipt::{PayeeVerdict, Receipt};
use hundi_ledger::seal::receipt::open_as_bank;

/// The reason in the entry's latest refusal, and the evidence for another bank. `None` if there is no
/// refusal that `keys` can decrypt.
pub fn refusal(
    past: &EventHistory,
    network: &NetworkId,
    entry: &Hash,
    keys: &Keys,
) -> Option<(PayeeVerdict, Refusal)> {
    let events = past.about(network, &Topic::Entry(*entry), u64::MAX, usize::MAX);
    let header = past.entry(network, entry)?.header.header;
    // A receipt that arrived before its entry is stored in the `ReceiptWaiting` event.
    let waited = |of: &Hash| {
        events.iter().find_map(|event| match &event.change {
            Change::ReceiptWaiting { id, record, .. } if id == of => Some(record),
            _ => None,
        })
    };
    events.iter().find_map(|event| {
        let Change::ReceiptTaken { id, refused: true, record, .. } = &event.change else {
            return None;
        };
        let record = if record.is_empty() { waited(id)? } else { record };
        let receipt: Signed<Receipt> = Signed::decode(network, record).ok()?;
        keys.sealing.iter().find_map(|secret| {
            let shared = secret.agree(&receipt.signer_sealing).ok()?;
            let (statement, key) = open_as_bank(network, &receipt, &shared)?;
            let (header, receipt, key) = (header.clone(), record.clone(), key.to_bytes());
            Some((statement.verdict, Refusal { header, receipt, key }))
        })
    })
}
