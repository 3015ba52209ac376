//! Cancelling and voiding voucher batches (sheets).
//!
//! An offline shop cannot learn of a cancellation, so a *cancelled* batch keeps its funds in escrow
//! until its deadline, and still pays for vouchers accepted offline. *Voiding* refunds at once at
//! such shops' expense: that takes two members of staff (`stop`), and the shops' unpaid claims are
//! recorded.

use super::{find_sheet, sheet_response};
use hundi_gateway_payments::risk::reviews::flag;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_storage::db::customer_details;
use hundi_gateway_storage::db::vouchers::{self, REDEMPTIONS, RedemptionLog, Sheet, id};
use hundi_gateway_types::dto::change_requests::ApprovalReason;
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind, merged};
use hundi_gateway_types::dto::vouchers::{RedemptionAttempt, Sheet as SheetResponse};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::Actor;
use hundi_ledger::voucher::Number;

pub(super) async fn is_cancelled(app: &Service, sheet: &Sheet) -> Result<bool, Problem> {
    let reference = sheet.reference;
    app.with_db(move |db| vouchers::is_cancelled(db, &reference)).await
}

/// Whether `account` belongs to the customer who funded the voucher batch.
pub(super) async fn is_maker(
    app: &Service,
    sheet: &Sheet,
    account: CustomerId,
) -> Result<bool, Problem> {
    let maker = CustomerId(sheet.account);
    Ok(account == maker
        || app.with_db(move |db| customer_details::accounts(db, &maker)).await?.contains(&account))
}

/// Cancels a voucher batch that is still valid. A batch that only backs a legacy app's offline
/// tokens is refunded at once instead, which revokes the tokens.
pub(super) async fn cancel(
    app: &Service,
    sheet: Sheet,
    actor: Actor,
) -> Result<SheetResponse, Problem> {
    if sheet.is_cover {
        return super::void(app, sheet, actor).await;
    }
    let is_funded = holds::find(app, sheet.escrow()).await?.is_some_and(|it| it.end.is_none());
    if is_funded && holds::bank_time(app).await? < sheet.until && !is_cancelled(app, &sheet).await?
    {
        recovery_records::record(app, Fact::SheetCancelled { reference: sheet.reference }).await?;
    }
    sheet_response(app, sheet).await
}

/// Requires approval for a cancellation that voids the batch.
pub(super) async fn approval_policy(
    app: &Service,
    sheet: &str,
) -> Result<Option<ApprovalReason>, Problem> {
    match find_sheet(app, sheet).await {
        Err(problem) if problem.is_server_error() => Err(problem),
        found => Ok(found.is_ok_and(|it| it.is_cover).then_some(ApprovalReason::Always)),
    }
}

/// States what a cancellation, or a stop, returns to the sheet's maker at once.
pub(super) async fn preview(
    Call { app, at, .. }: Call,
    is_stop: bool,
) -> Result<Vec<Effect>, Problem> {
    let sheet = find_sheet(&app, &at).await?;
    let hold = holds::find(&app, sheet.escrow()).await?.filter(|_| is_stop || sheet.is_cover);
    Ok(merged(hold.map(|it| {
        EffectKind::Release.of(BANK, it.terms.owner, it.terms.currency, it.progress.balance.minor())
    })))
}

pub(super) async fn cancel_by_staff(
    Call { app, at: sheet, number, .. }: Call,
) -> Result<SheetResponse, Problem> {
    cancel(&app, find_sheet(&app, &sheet).await?, Actor::Staff(number.map(|it| it.0))).await
}

pub(super) async fn void_by_staff(
    Call { app, at: sheet, number, .. }: Call,
) -> Result<SheetResponse, Problem> {
    super::void(&app, find_sheet(&app, &sheet).await?, Actor::Staff(number.map(|it| it.0))).await
}

/// Records a shop's attempt to redeem a voucher after its funds were refunded, which leaves the
/// shop unpaid.
pub(super) async fn record_unpaid(
    app: &Service,
    sheet: &Sheet,
    place: u16,
    by: RedemptionAttempt,
) -> Result<(), Problem> {
    let (key, escrow) = (id(Number { sheet: sheet.sheet, place }), sheet.escrow().account().0);
    let add = move |log: &RedemptionLog| {
        let mut log = RedemptionLog { place, ..log.clone() };
        log.add_unpaid(&by);
        log
    };
    app.with_db(move |db| REDEMPTIONS.update(db, (&key, Some(escrow)), add)).await.map(drop)
}

/// Opens a fraud review of the customer who funded a voucher and got the money back, although
/// another customer's shop had accepted it offline.
pub(super) async fn flag_maker(
    app: &Service,
    sheet: &Sheet,
    place: u16,
    shop: CustomerId,
) -> Result<(), Problem> {
    if is_maker(app, sheet, shop).await? {
        return Ok(());
    }
    let number = Number { sheet: sheet.sheet, place };
    let note = format!(
        "Got back the money of voucher {number}, which a shop accepted offline. The sheet names the unpaid shop"
    );
    // Derive the review's ID from the voucher batch, so that several unpaid vouchers open only one
    // review.
    flag(app, sheet.escrow().filling(), CustomerId(sheet.account), note).await
}
