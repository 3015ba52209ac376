//! [Advances](hundi_journal::advance): the bank's default, renewal after a consent, and the write-off
//! of an overdue one. Staff offer them with the [cover](super::covers).

use super::limits;
use crate::risk::auto_limits::load_limits;
use hundi_gateway_service::command::Call;
use hundi_gateway_service::effects::{self, Plan};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, parse_author};
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind};
use hundi_journal::advance::OVERDUE_SECONDS;
use hundi_journal::bank::Bank;
use hundi_journal::cover::{Action, ActionError, DueCover};
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::{Amount, Currency};
use serde::de::IgnoredAny;

/// A renewal tops up one half of a limit, and an advance enlarges both.
const HALVES: usize = 2;

/// Decides whether to change the offer to a device that is in contact. Unless staff have chosen an
/// amount for it, or for the newest of the `earlier` devices that it has replaced, it gets `default`.
pub(super) fn due(
    bank: &Bank,
    (device, earlier): (PublicKey, &[PublicKey]),
    default: Amount,
    now: u32,
) -> DueCover {
    let nothing = DueCover { action: None, is_short: false };
    let Some(cover) = bank.covers().get(&device) else { return nothing };
    let held = bank.advances().get(&device);
    let last = held.or_else(|| earlier.iter().find_map(|key| bank.advances().get(key)));
    let chosen = last.filter(|it| it.is_custom).map(|it| it.offered);
    let (amount, is_custom) =
        (chosen.unwrap_or(default).min(cover.terms.ceiling), chosen.is_some());
    let is_current = held.map_or(amount.is_zero() && !is_custom, |it| it.offered == amount);
    if is_current || now > cover.terms.accept_until {
        return nothing;
    }
    let is_short = i128::from(added(bank, &device, amount)) > bank.free_pool(cover.currency).max(0);
    let action = Action::OfferAdvance { device, amount, is_custom };
    DueCover { action: (!is_short).then_some(action), is_short }
}

/// Returns what an offer adds to the bank's worst case, in minor units.
pub(super) fn added(bank: &Bank, device: &PublicKey, offer: Amount) -> u64 {
    offer.minor().saturating_sub(bank.advances().get(device).map_or(0, |it| it.exposure().minor()))
}

/// Returns the offline limit without the advance, for the statement of a device that has one.
pub(crate) async fn own_limit(
    app: &Service,
    key: PublicKey,
    currency: Currency,
) -> Result<Option<Amount>, Problem> {
    if !app.bank.ask(move |bank| bank.advances().contains_key(&key)).await? {
        return Ok(None);
    }
    let standing = load_limits(app, Some(vec![key])).await?.pop().map(|(_, it)| it.in_force());
    let most = app.state.limits.of(currency).offline_limit_max(currency);
    // Without a standing limit nothing is renewed, and the device's grants are the only bound.
    Ok(Some(standing.filter(|it| !it.is_zero()).map_or(most, |it| it.min(most))))
}

/// Renews the limit of a device whose consent has arrived, so that a courier can take the grants back.
pub(crate) async fn renew_after_consent(app: &Service, key: PublicKey) {
    let renew = async {
        if let Some((_, standing)) = load_limits(app, Some(vec![key])).await?.pop() {
            for _ in 0..HALVES {
                limits::top_up(app, key, standing, true).await?;
            }
        }
        Ok::<(), Problem>(())
    };
    if let Err(problem) = renew.await {
        tracing::warn!(?problem, "a renewal failed and will be retried");
        app.monitor.renewals.on_contact(key);
    }
}

pub(super) async fn preview_write_off(call: Call, _: IgnoredAny) -> Result<Vec<Effect>, Problem> {
    let (key, now) = (parse_author(&call.app, &call.at)?.key, call.app.clock.now());
    let Plan { effects, .. } = call.app.bank.ask(move |it| plan_write_off(it, key, now)).await??;
    if effects.is_empty() { Err(ActionError::NothingSpent.into()) } else { Ok(effects) }
}

/// Writes off what a device has spent of an overdue advance. Repeating it changes nothing.
pub(super) async fn write_off(call: &Call) -> Result<(), Problem> {
    let (key, now) = (parse_author(&call.app, &call.at)?.key, call.app.clock.now());
    effects::act(call, move |bank| plan_write_off(bank, key, now)).await
}

fn plan_write_off(bank: &Bank, key: PublicKey, now: u64) -> Result<Plan, Problem> {
    let spent = bank.advance_spent(&key);
    let Some(device) = bank.authors().get(&key).filter(|_| !spent.is_zero()) else {
        return Ok(Plan::default());
    };
    if !bank.is_advance_overdue(&key, now) {
        return Err(Problem::conflict(format!(
            "the shop's sales may still repay this advance: write it off once it has been spent for {} days",
            OVERDUE_SECONDS / 86_400
        )));
    }
    let effect = EffectKind::Cancel.of(device.customer, BANK, device.currency, spent.minor());
    Ok(Plan { actions: vec![Action::WriteOffAdvance(key)], effects: vec![effect] })
}
