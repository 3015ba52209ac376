//! Plans the staff's decisions on unpaid sales. The buttons, the form, the checker and the journal all
//! follow one plan.

use super::owed::{OwedSale, Part, party_id};
use hundi_gateway_service::effects::Plan;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::dto::effects::EffectKind::{self, Cancel, Collect, Hold, Pay, Release};
use hundi_gateway_types::dto::effects::{BANK, Effect, POOL, merged};
use hundi_journal::account::Party;
use hundi_journal::bank::Bank;
use hundi_journal::cover::{Action, ActionError};
use hundi_journal::debt::{Cause, Decision, HoldReason};
use hundi_journal::payout::Resolution;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Currency;
use std::collections::BTreeMap;

/// The decisions, by the last segment of their routes.
const DECISIONS: [(&str, Resolution); 4] = [
    ("charge", Resolution::Charge),
    ("pay", Resolution::Pay),
    ("deny", Resolution::Deny),
    ("write-off", Resolution::WriteOff),
];

/// The pool's free balance by currency, which is read once for a page.
pub(super) type FreePool = BTreeMap<Currency, i128>;

/// Names the decisions that can succeed for a sale.
pub(super) fn offered(bank: &Bank, sale: &OwedSale, pool: &mut FreePool) -> Vec<String> {
    let mut succeeds = |resolution| {
        let parts =
            Vec::from_iter(sale.parts.iter().filter(|it| applies(bank, it, resolution)).copied());
        !parts.is_empty() && check_pool(bank, &parts, resolution, pool).is_ok()
    };
    DECISIONS.iter().filter(|(_, it)| succeeds(*it)).map(|(name, _)| (*name).to_owned()).collect()
}

/// Plans a decision on the whole sales that `ids` are parts of. Repeating one plans nothing.
pub(super) fn plan(bank: &Bank, ids: &[Hash], resolution: Resolution) -> Result<Plan, Problem> {
    let mut all = Vec::<(Hash, Part)>::new();
    for id in ids {
        let sale = OwedSale::find(bank, id);
        let before = all.len();
        all.extend(
            sale.parts.iter().filter(|it| applies(bank, it, resolution)).map(|it| (sale.id, *it)),
        );
        if all.len() == before {
            check_done(bank, &sale, resolution)?;
        } else if matches!(resolution, Resolution::Charge | Resolution::Deny) {
            all.extend(waiting_refunds(bank, &sale));
        }
    }
    // Each action collects at once, so they follow the order of collection. Money that a held debt
    // gives back must not settle another one before its turn.
    let is_refund =
        |it: &Part| bank.open_entries().get(&it.entry).is_some_and(|it| it.refund_of().is_some());
    all.sort_by_key(|(_, it)| {
        (is_refund(it), it.held.is_some(), matches!(it.cause, Cause::Payout(_)), it.number)
    });
    all.dedup_by_key(|(_, it)| it.entry);
    let parts = Vec::from_iter(all.iter().map(|(_, it)| *it));
    check_pool(bank, &parts, resolution, &mut FreePool::new())?;
    let effects = all.iter().flat_map(|(id, part)| {
        let each = effects(bank, part, resolution).into_iter();
        each.map(move |it| Effect { payment_id: Some(id.to_string()), ..it })
    });
    let actions = parts.iter().map(|it| Action::Resolve(it.entry, resolution)).collect();
    Ok(Plan { actions, effects: merged(effects) })
}

fn applies(bank: &Bank, part: &Part, resolution: Resolution) -> bool {
    // A refund from the account has no amount that the bank could advance.
    let is_payable = || {
        part.held != Some(HoldReason::OriginalHeld)
            && bank.unpaid_entry(&part.entry).is_some_and(|it| !it.amount.is_zero())
    };
    match (resolution, part.cause) {
        (Resolution::Charge, _) => part.held.is_some(),
        (Resolution::Deny | Resolution::Pay, Cause::Payout(_)) => false,
        (Resolution::Deny, _) => part.held.is_some() || matches!(part.debtor, Party::Author(_)),
        (Resolution::WriteOff, Cause::Payout(_)) => true,
        (Resolution::Pay | Resolution::WriteOff, _) => !part.is_refused() && is_payable(),
    }
}

/// The refunds of a sale that wait for its decision.
fn waiting_refunds(bank: &Bank, sale: &OwedSale) -> Vec<(Hash, Part)> {
    let Some(Party::Customer(payee)) = sale.parts.first().map(|it| bank.party(&it.payee)) else {
        return Vec::new();
    };
    let held = bank
        .debts_of(payee)
        .filter(|it| matches!(it.held, Some(HoldReason::OriginalHeld | HoldReason::Overdue)));
    let refunds = held.filter_map(|debt| {
        let part = Part::of(bank, debt)?;
        let refund = bank.sale(&part.entry)?;
        sale.entries.contains(&refund.first().refund_of()?).then_some((refund.id(), part))
    });
    refunds.collect()
}

/// What the pool advances for an entry. A held debt's set-aside money is not the payee's.
fn advance_minor(part: &Part) -> u64 {
    match part.cause {
        Cause::UnpaidSale(_) if part.held.is_some() => part.unpaid_minor(),
        Cause::UnpaidSale(_) => part.owed_minor,
        _ => 0,
    }
}

fn check_pool(
    bank: &Bank,
    parts: &[Part],
    resolution: Resolution,
    pool: &mut FreePool,
) -> Result<(), ActionError> {
    let mut needed = BTreeMap::<Currency, i128>::new();
    for part in
        parts.iter().filter(|_| matches!(resolution, Resolution::Pay | Resolution::WriteOff))
    {
        *needed.entry(part.currency).or_default() += i128::from(advance_minor(part));
    }
    needed.into_iter().filter(|(_, minor)| *minor > 0).try_for_each(|(of, minor)| {
        let lacks = minor - *pool.entry(of).or_insert_with(|| bank.free_pool(of));
        if lacks > 0 { Err(ActionError::Pool(lacks, of)) } else { Ok(()) }
    })
}

fn effects(bank: &Bank, part: &Part, resolution: Resolution) -> Vec<Effect> {
    let (debtor, payee) = (&*party_id(part.debtor), &*party_id(bank.party(&part.payee)));
    let is_payout = matches!(part.cause, Cause::Payout(_));
    let creditor = if is_payout { BANK } else { payee };
    let effect = |kind: EffectKind, from, to, minor| kind.of(from, to, part.currency, minor);
    let (unpaid, advance) = (part.unpaid_minor(), advance_minor(part));
    let release = effect(Release, BANK, debtor, part.held.map_or(0, |_| part.set_aside_minor));
    match resolution {
        Resolution::Charge => vec![effect(Collect, debtor, creditor, unpaid)],
        Resolution::Deny => {
            let instalments = bank.unpaid_entry(&part.entry).map_or(0, |it| it.paid.minor());
            vec![
                effect(Cancel, debtor, payee, unpaid),
                release,
                effect(Collect, payee, debtor, instalments),
            ]
        }
        Resolution::Pay => {
            let owed = if part.held.is_some() { Hold } else { Collect };
            vec![effect(Pay, POOL, payee, advance), effect(owed, debtor, BANK, advance)]
        }
        Resolution::WriteOff if is_payout => {
            vec![effect(Pay, POOL, BANK, unpaid), effect(Cancel, debtor, BANK, unpaid), release]
        }
        Resolution::WriteOff => {
            vec![effect(Pay, POOL, payee, advance), effect(Cancel, debtor, payee, advance), release]
        }
    }
}

/// Fails unless the decision has been made already.
fn check_done(bank: &Bank, sale: &OwedSale, resolution: Resolution) -> Result<(), Problem> {
    let decided =
        sale.entries.iter().filter_map(|id| bank.debt_decision(id).or(bank.refusal_decision(id)));
    let (decided, id) = (Vec::from_iter(decided), sale.id);
    let is_paid = sale.entries.iter().any(|id| bank.first_payout(id).is_some());
    let state = match resolution {
        Resolution::Deny if decided.contains(&Decision::Deny) => return Ok(()),
        Resolution::Charge if decided.contains(&Decision::Charge) => return Ok(()),
        Resolution::Deny if is_paid => {
            "was paid by the bank, and can only be charged or written off"
        }
        _ if is_paid => return Ok(()),
        Resolution::Pay | Resolution::WriteOff if sale.parts.is_empty() => {
            return Err(ActionError::NotOwed(id).into());
        }
        Resolution::Pay | Resolution::WriteOff => {
            "is a refund or a refusal that the pool cannot pay"
        }
        _ if decided.contains(&Decision::Charge) => "was already charged",
        _ if decided.contains(&Decision::Deny) => "was already denied",
        _ => "is not held for a decision",
    };
    Err(Problem::conflict(format!("payment {id} {state}: list the debts again")))
}
