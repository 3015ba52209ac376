//! QR code payments. The engine handles scanned data as if it had arrived over a link between the
//! two devices.

use crate::Refusal;
use crate::multi_part::merge_parts;
use crate::wallet::parse_id;
use hundi_api::codes::{Codes, ScanProgress};
use hundi_engine::Engine;
use hundi_engine::wallet::{PaymentState, PaymentView};
use hundi_ledger::id::{Hash, NetworkId};
use hundi_ledger::offer::Offer;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Shelf;
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sync::TAG_ITEM;
use hundi_transports::code;

/// Returns the QR codes to show to the other party of a payment (`GET /v1/payments/ID/codes`).
///
/// # Errors
/// Fails if the payment is unknown, or too large for QR codes.
pub fn codes(engine: &Engine, shelf: &dyn Shelf, id: &str) -> Result<Codes, Refusal> {
    let id = parse_id(id)?;
    if engine.payment(&id, shelf).is_none() {
        return Err(Refusal::missing(format!("payment {id} was not found on this device")));
    }
    let messages = engine.handover_of(&id, shelf).unwrap_or_default();
    let codes = code::write(&messages).ok_or_else(|| {
        Refusal::conflict(
            "this payment is too long for QR codes: it will be sent when you next connect",
        )
    })?;
    Ok(Codes { codes })
}

/// Reassembles a series of scanned QR codes.
#[derive(Clone, Debug, Default)]
pub struct Reader(code::Reader);

/// The result of scanning one QR code.
#[derive(Clone, Debug)]
pub struct ScannedCode {
    /// Supporting records, to publish first with [`hundi_engine::Command::Publish`].
    pub items: Vec<Vec<u8>>,
    /// Protocol messages, to deliver next on a [`hundi_engine::LinkKind::Payment`] link.
    pub messages: Vec<Vec<u8>>,
    about: CodeSubject,
    read: usize,
    of: usize,
}

/// The payment that a scanned code may refer to.
#[derive(Clone, Debug)]
enum CodeSubject {
    /// The code offers this payment.
    Offered(Hash),
    /// The code may be a receipt for one of these unacknowledged payments. Receipts are encrypted
    /// to the payer, so which one is not known yet.
    Unanswered(Vec<(Hash, Progress)>),
}

impl Reader {
    /// Parses a scanned code: the first step of `POST /v1/codes`.
    ///
    /// # Errors
    /// Fails if the text is not a payment code.
    pub fn take(
        &mut self,
        text: &str,
        engine: &Engine,
        shelf: &dyn Shelf,
    ) -> Result<ScannedCode, Refusal> {
        let progress =
            self.0.take(text).map_err(|error| Refusal::input(error).because(Some("no-payment")))?;
        let network = engine.replica().network();
        let offered =
            progress.messages.first().and_then(|message| offered_entry_id(message, &network));
        let unanswered = || {
            let own = engine.outgoing(shelf);
            own.iter().filter_map(|it| Some((it.id, progress_of(it)?))).collect()
        };
        let about =
            offered.map_or_else(|| CodeSubject::Unanswered(unanswered()), CodeSubject::Offered);
        let fresh = if progress.is_new { progress.messages } else { Vec::new() };
        let (items, messages): (Vec<_>, Vec<_>) =
            fresh.into_iter().partition(|message| message.first() == Some(&TAG_ITEM));
        let mut items: Vec<Vec<u8>> = items.iter().map(|message| message[1..].to_vec()).collect();
        // Items start with their type tag, so sorting puts certificates before the records that
        // they certify.
        items.order_by(Vec::clone);
        Ok(ScannedCode { items, messages, about, read: progress.read, of: progress.of })
    }
}

/// How far an outgoing payment without a receipt has got. Its payee can still refuse a settled one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    Sent,
    Settled,
}

fn progress_of(payment: &PaymentView) -> Option<Progress> {
    match payment.state {
        _ if !payment.outgoing => None,
        PaymentState::Signed | PaymentState::Delivered => Some(Progress::Sent),
        PaymentState::Settled if payment.verdict.is_none() => Some(Progress::Settled),
        _ => None,
    }
}

impl ScannedCode {
    /// Reports the scan's progress after the engine has processed it: the second step of
    /// `POST /v1/codes`.
    pub fn tell(&self, engine: &Engine, shelf: &dyn Shelf) -> ScanProgress {
        let known = match &self.about {
            CodeSubject::Offered(id) => engine.payment(id, shelf),
            CodeSubject::Unanswered(before) => before.iter().find_map(|(id, before)| {
                engine.payment(id, shelf).filter(|now| progress_of(now) != Some(*before))
            }),
        };
        let payment = known.map(|payment| merge_parts(engine, shelf, payment).id.to_string());
        ScanProgress { payment, read: self.read, of: self.of }
    }
}

/// Returns the ID of the log entry in `message`, if it is a payment offer.
fn offered_entry_id(message: &[u8], network: &NetworkId) -> Option<Hash> {
    let offer = Offer::decode(message.get(1..)?).ok()?;
    match Item::decode(network, &offer.entry) {
        Ok(Item::Entry(entry)) => Some(entry.id()),
        _ => None,
    }
}
