//! Shop cover: its status and settings, and the exchange in which a device renews it and claims.
//! The caller sends the requests.

use crate::Refusal;
use crate::money::show;
use data_encoding::BASE64;
use hundi_api::cover::{
    CoverChange, CoverQuery, CoverRequest, CoverResponse, CoverStatus, PaymentCover,
};
use hundi_engine::cover::GuaranteeStatus;
use hundi_engine::wallet::PaymentView;
use hundi_engine::{Control, Engine};
use hundi_ledger::cover::{ClaimError, Cover};
use hundi_ledger::money::Amount;
use hundi_ledger::replica::Shelf;
use serde::Deserialize;
use serde_json::{Value, json};

/// The bank's route for the exchange.
pub const ROUTE: &str = "/v1/account/cover";

/// Returns the cover at Unix time `now` (`GET /v1/cover`).
pub fn status(engine: &Engine, now: u32) -> CoverStatus {
    let (view, mut status) = (engine.cover(now), CoverStatus::default());
    status.guaranteed_only = view.is_guaranteed_only;
    let advance = engine.advance();
    (status.advance_offered_minor, status.advance_minor) =
        (advance.offered.minor(), advance.agreed.minor());
    (status.advance_pending, status.agent) = (advance.is_pending, advance.is_agent);
    status.advance_withdrawn = advance.is_binding && advance.offered.is_zero();
    let Some(cover) = view.cover else { return status };
    status.active = view.is_active;
    status.currency = Some(cover.currency.code());
    status.ceiling_minor = cover.terms.ceiling.minor();
    status.per_payer_minor = cover.terms.per_payer.minor();
    (status.pending_minor, status.used_minor) = (view.pending.minor(), cover.used.minor());
    if view.is_active {
        status.left_minor =
            status.ceiling_minor.saturating_sub(status.pending_minor + status.used_minor);
    }
    status.next_sale_minor = view.room.minor();
    status.accept_until = Some(cover.terms.accept_until.into());
    status.present_by = Some(cover.terms.present_by.into());
    status.claims_due = view.claims_due as u64;
    status
}

/// Returns the instruction that carries out a change (`POST /v1/cover`).
pub(crate) fn change(
    engine: &Engine,
    shelf: &dyn Shelf,
    change: CoverChange,
) -> Result<Control, Refusal> {
    let device = engine.own_author().ok_or_else(Refusal::not_joined)?;
    match (change.guaranteed_only, change.advance_minor, change.response) {
        (Some(is_on), None, None) => Ok(Control::GuaranteedOnly { is_on }),
        (None, Some(minor), None) => consent(engine, shelf, minor),
        (None, None, Some(response)) => {
            let is_own = |control: &Control| matches!(control, Control::Cover { record, .. } if Cover::verify(record, engine.replica().trust(), &device).is_some());
            let refusal = "this is not your bank's cover for this device, or the device has yet to sync with the bank";
            apply(&response).filter(is_own).ok_or_else(|| Refusal::input(refusal))
        }
        _ => Err(Refusal::input("give one of `guaranteed_only`, `advance_minor` and `response`")),
    }
}

fn consent(engine: &Engine, shelf: &dyn Shelf, minor: u64) -> Result<Control, Refusal> {
    let (advance, up_to) = (engine.advance(), Amount::new(minor).map_err(Refusal::input)?);
    if up_to == advance.agreed {
        return Ok(Control::Notes { writes: Vec::new(), changed: Vec::new() });
    }
    if up_to <= advance.offered {
        return Ok(Control::Advance { up_to });
    }
    let detail = match engine.currency(shelf).filter(|_| !advance.offered.is_zero()) {
        Some(currency) => {
            let most = show(advance.offered.minor(), currency);
            format!("your bank offers an advance of at most {most}: agree to that, or to less")
        }
        None => "no offer of an advance has reached this device: ask your bank".to_owned(),
    };
    Err(Refusal::conflict(detail).because(Some("amount")))
}

/// Returns the device's next request to [`ROUTE`].
pub fn request(engine: &Engine) -> CoverRequest {
    let (exchange, mut query) = (engine.cover_exchange(), CoverQuery::default());
    query.cover = BASE64.encode(&exchange.cover);
    let claims = exchange.claims.iter();
    query.claims = claims.map(|it| [&it.entry, &it.receipt].map(|it| BASE64.encode(it))).collect();
    let mut request = CoverRequest::default();
    (request.about, request.due) = (json!(query).to_string(), exchange.is_due);
    request
}

/// Returns the instruction about cover that the bank's successful `response` to `route` implies.
pub(crate) fn control_for(route: &str, response: &Value) -> Option<Control> {
    if route != ROUTE {
        let number = response["cover_number"].as_u64().filter(|_| route.starts_with("/v1/account"));
        return number.map(|number| Control::CoverAnnounced { number });
    }
    apply(&CoverResponse::deserialize(response).ok()?)
}

fn apply(response: &CoverResponse) -> Option<Control> {
    let answers = response.claims.iter().filter_map(|it| {
        let answer = if it.code == "paid" { Ok(()) } else { Err(ClaimError::from_code(&it.code)) };
        Some((it.payment.as_ref()?.parse().ok()?, answer))
    });
    let record = BASE64.decode(response.cover.as_ref()?.as_bytes()).ok()?;
    Some(Control::Cover { record, answers: answers.collect() })
}

/// Sums up the guarantees of a payment's parts, and returns the bank's refusal if there is one.
pub(crate) fn of_payment(
    engine: &Engine,
    view: &PaymentView,
) -> (PaymentCover, Option<ClaimError>) {
    let ids = if view.parts.is_empty() { &[view.id][..] } else { &view.parts };
    let all = Vec::from_iter(ids.iter().filter_map(|id| engine.guarantee(id)));
    let has = |status| all.iter().any(|it| it.status == status);
    let refusal = all.iter().find_map(|it| match it.status {
        GuaranteeStatus::Refused(refusal) => Some(refusal),
        _ => None,
    });
    let claim = refusal.map(ClaimError::code).or(has(GuaranteeStatus::Claiming).then_some("due"));
    let mut cover = PaymentCover::default();
    cover.guaranteed = !all.is_empty() && refusal.is_none();
    cover.present_by = all.first().filter(|_| cover.guaranteed).map(|it| it.present_by.into());
    cover.claim_status = claim.or(has(GuaranteeStatus::Paid).then_some("paid")).map(str::to_owned);
    (cover, refusal)
}
