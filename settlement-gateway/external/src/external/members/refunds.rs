//! Refunds from a member's customers, of online payments that this bank's customers made to them. Each
//! is credited as a collection, under the next refund reference of its payment.

use super::incoming::booked_reference;
use crate::external::driver;
use crate::interbank::Peer;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_storage::db::external::State;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::external::Status;
use hundi_journal::account::CustomerId;
use hundi_journal::input::{PARTS_MAX, Refund, part_of};
use hundi_ledger::money::{Amount, Currency};

/// Returns the payer of the payment `original`, and the refund that the member's payment `reference`
/// would be. Returns `None` unless that payment went to this member, and has so much left to refund.
pub(super) async fn resolve(
    app: &Service,
    peer: &Peer,
    [original, reference]: [&str; 2],
    (amount, currency): (Amount, Currency),
) -> Result<Option<(CustomerId, Refund)>, Problem> {
    let Some(transfer) = hundi_rails::payment_id(original) else { return Ok(None) };
    let is_refundable = |it: &State| {
        it.status == Status::Succeeded
            && it.member() == Some(peer.member.bank)
            && !it.is_from_member()
            && it.refund_of().is_none()
            && it.terms.currency == currency.code()
    };
    let paid = driver::load(app, ExternalPaymentId(transfer)).await?.filter(is_refundable);
    let Some(paid) = paid else { return Ok(None) };
    // The last reference is that of an unused fee.
    for part in 0..PARTS_MAX - 1 {
        let key = part_of(&transfer, part);
        let has_room = match booked_reference(app, peer, ExternalPaymentId(key)).await? {
            Some(booked) if booked != reference => continue,
            Some(_) => true,
            // A refund that is posted after this read takes the same reference, so only one commits.
            None => {
                let returned: u64 =
                    lookup::refunds(app, transfer).await?.iter().map(|it| it.1).sum();
                returned + amount.minor() <= paid.terms.amount_minor
            }
        };
        let refund =
            Refund { key, transfer, funding: None, part, currency, amount, is_remainder: false };
        return Ok(has_room.then_some((CustomerId(paid.terms.account), refund)));
    }
    Ok(None)
}
