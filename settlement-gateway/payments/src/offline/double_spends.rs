//! Double-spend cases: list them, show the evidence and the payouts to payees, and close them.
//!
//! A case opens when a device is proven to have spent the same offline funds twice. Payees can
//! submit its payments until the claim deadline.

use super::late_payments::owed::party_id;
use super::settlement_status::party_name;
use data_encoding::HEXLOWER;
use hundi_gateway_service::command::{Call, Command, change, find, read};
use hundi_gateway_service::effects::{self, Plan};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, cut_or_not_found};
use hundi_gateway_service::{Service, parse, parse_author};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::bounds::CLOCK_DRIFT_SECONDS_MAX;
use hundi_gateway_types::base::format;
use hundi_gateway_types::dto::cases::{
    Case, CaseDetails, CaseExplanations, CaseStatus, Cases, CloseCase, Evidence, Payee,
};
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind, merged};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::bank::Bank;
use hundi_journal::cover::{Action, ActionError};
use hundi_journal::debt::Cause;
use hundi_journal::loss::CloseCaseError;
use hundi_journal::sale::Sale;
use hundi_journal::state::{Case as CaseState, EntryState, EntryStatus};
use hundi_ledger::id::{AuthorId, Hash, PublicKey, Serial};
use hundi_ledger::record::entry::{Class, SignedHeader};
use hundi_ledger::record::proof::Proof;
use hundi_node_runtime::api::pagination::Pagination;

pub fn commands() -> Vec<Command> {
    vec![
        find("/v1/cases", "List double-spend cases", |call, window| list(call, window, false))
            .scopes(&[Read]),
        find("/v1/covered-cases", "List the cases that the payer's money covers", covered)
            .scopes(&[Read]),
        read("/v1/cases/{id}", "Get a double-spend case with its payees", show).scopes(&[Read]),
        change(Reviewer, "/v1/cases/{id}/close", "Close a case, and charge the payer", close)
            .requires_approval()
            .with_preview(preview),
    ]
}

async fn covered(call: Call, window: Pagination) -> Result<Cases, Problem> {
    Page::from(Pagination { limit: window.limit, after: None }).size()?;
    list(call, window, true).await
}

async fn list(
    Call { app, .. }: Call,
    window: Pagination,
    only_covered: bool,
) -> Result<Cases, Problem> {
    let page = app.bank.ask(move |bank| {
        let author = |key: &_| AuthorId { bank: bank.number(), key: *key };
        let is_listed = |(key, case): &(&_, &CaseState)| {
            !only_covered || case.closed.is_none() && bank.is_case_covered(key, &[])
        };
        let cases = bank.cases().iter().filter(is_listed).collect();
        let (cases, next) = cut_or_not_found(window, cases, |(key, _)| author(key).to_string())?;
        let rows = cases.into_iter().map(|(key, case)| summary(bank, &author(key), case));
        Ok::<_, Problem>((Vec::from_iter(rows), next))
    });
    let (rows, next) = page.await??;
    let named = app.with_db(|db| {
        let name = |mut row: Case| {
            row.name = name_of(db, row.account.as_deref())?;
            Ok(row)
        };
        rows.into_iter().map(name).collect()
    });
    Ok(Cases { cases: named.await?, next })
}

async fn show(Call { app, at: id, .. }: Call) -> Result<CaseDetails, Problem> {
    let author = parse_author(&app, &id)?;
    show_case(&app, author).await
}

async fn show_case(app: &Service, author: AuthorId) -> Result<CaseDetails, Problem> {
    let shown = app.bank.ask(move |bank| render(bank, &author)).await?;
    let missing =
        || Problem::not_found(format!("no case for {author}: `case list` shows all cases"));
    let mut shown = shown.ok_or_else(missing)?;
    let payees: Vec<_> = shown.evidence.iter().map(|it| it.payee.clone()).collect();
    let owners = app.bank.ask(move |bank| {
        let owner = |payee: Option<String>| {
            let payee: AuthorId =
                payee?.parse().ok().filter(|it: &AuthorId| it.bank == bank.number())?;
            Some(bank.authors().get(&payee.key)?.customer.to_string())
        };
        payees.into_iter().map(owner).collect::<Vec<_>>()
    });
    let owners = owners.await?;
    let named = app.with_db(move |db| {
        shown.case.name = name_of(db, shown.case.account.as_deref())?;
        for (evidence, owner) in shown.evidence.iter_mut().zip(owners) {
            evidence.payee_name = name_of(db, owner.as_deref())?;
        }
        Ok(shown)
    });
    named.await
}

/// Looks up the account holder's name.
pub(super) fn name_of(
    db: &dyn Database,
    account: Option<&str>,
) -> Result<Option<String>, StoreError> {
    let customer = account.and_then(|account| account.parse().ok());
    let row = customer.map(|customer| db.account(&customer)).transpose()?;
    Ok(row.flatten().map(|row| row.name))
}

async fn close(call: Call, body: CloseCase) -> Result<CaseDetails, Problem> {
    effects::act(&call, planner(&call, &body)?).await?;
    show(call).await
}

async fn preview(call: Call, body: CloseCase) -> Result<Vec<Effect>, Problem> {
    Ok(call.app.bank.ask(planner(&call, &body)?).await??.effects)
}

fn planner(
    Call { app, at, .. }: &Call,
    body: &CloseCase,
) -> Result<impl FnOnce(&Bank) -> Result<Plan, Problem> + use<>, Problem> {
    let (key, clock) = (parse_author(app, at)?.key, app.clock.now());
    let denied = body.denied.iter().map(|entry| parse::<Hash>(entry, "entry"));
    let denied = denied.collect::<Result<Vec<_>, _>>()?;
    Ok(move |bank: &Bank| plan_closing(bank, key, &denied, clock))
}

/// Plans the end of a review. An ID in `named` denies all open parts of its sale.
fn plan_closing(bank: &Bank, key: PublicKey, named: &[Hash], clock: u64) -> Result<Plan, Problem> {
    let (open, mut denied) = (bank.entries_for_review(&key), Vec::new());
    for id in named {
        let parts =
            bank.sale(id).into_iter().flat_map(|it| it.parts().to_vec()).map(|it| it.claim.id);
        let parts =
            Vec::from_iter(parts.filter(|it| open.contains(it) && bank.payout(it).is_none()));
        if parts.is_empty() {
            return Err(ActionError::Handle(CloseCaseError::NotProvisional(*id).into()).into());
        }
        denied.extend(parts);
    }
    let payer = bank.authors().get(&key);
    let is_open = !open.is_empty() || bank.cases().get(&key).is_some_and(|it| it.closed.is_none());
    if let Some(until) =
        bank.claims_until(&key).filter(|_| is_open && !bank.is_case_covered(&key, &denied))
    {
        let owes = payer.is_some_and(|it| bank.unpaid_entries_of(it.customer).next().is_some());
        let sooner = ". The payer's money does not cover all sales; `debts pay` pays a shop now";
        let why = too_early_message(until, bank.bank_time(clock), clock);
        return Err(Problem::conflict(if owes { why + sooner } else { why }));
    }
    let effect = |id: &Hash| {
        let (payer, entry, sale) = (payer?, bank.entry(id), bank.sale(id));
        let (kind, to, amount) = match bank.debt(Cause::Payout(*id)) {
            Some(payout) => (EffectKind::Collect, BANK.to_owned(), payout.unpaid()),
            None => {
                let entry = entry?;
                let kind = match entry.standing {
                    _ if denied.contains(id) || bank.accepted_both(&key, id) => EffectKind::Cancel,
                    EntryStatus::Provisional { .. } => EffectKind::Confirm,
                    _ => EffectKind::Collect,
                };
                (kind, party_id(bank.party(&entry.opened?.payee())), entry.sum())
            }
        };
        let payment_id = Some(sale.map_or(*id, |it| it.id()).to_string());
        Some(Effect { payment_id, ..kind.of(payer.customer, to, payer.currency, amount.minor()) })
    };
    let effects = merged(open.iter().filter_map(effect));
    Ok(Plan { actions: vec![Action::CloseCase(key, denied)], effects })
}

/// Explains why a double-spend case cannot be closed yet: payees may submit payments until `until`.
/// That deadline is measured by the journal's clock, `bank_time`, which can lag the wall `clock`.
/// All arguments are Unix seconds.
fn too_early_message(until: u64, bank_time: u64, clock: u64) -> String {
    let next = if bank_time >= until {
        "the claim period is about to close: try again in a minute"
    } else if clock.saturating_sub(bank_time) > CLOCK_DRIFT_SECONDS_MAX {
        "it lags because the gateway was stopped or its clock jumped, and catches up slowly so that no payee loses a claim. \
         Leave the gateway running, and close it after that"
    } else {
        "close it after that"
    };
    let (until, bank_time) = (format::show_moment(until), format::show_moment(bank_time));
    format!("payees may still claim until {until} by bank time, which is {bank_time} now: {next}")
}

fn summary(bank: &Bank, author: &AuthorId, case: &CaseState) -> Case {
    let device = bank.authors().get(&author.key);
    // Select the device's offline spending allowances (grants), numbered from 1. Grant 0 is skipped
    // because it only certifies the device's key.
    let grants = device.into_iter().flat_map(|device| device.grants.range(Serial(1)..));
    let until = grants.map(|(_, grant)| grant.grant.claim_until);
    Case {
        id: author.to_string(),
        status: case.closed.map_or(CaseStatus::Open, |_| CaseStatus::Closed),
        author: author.to_string(),
        account: device.map(|device| device.customer.to_string()),
        currency: device.map(|device| device.currency.code()),
        created_at: case.opened,
        closed: case.closed,
        claim_until: until.max().map(u64::from),
        serials: case.lowest.keys().map(|serial| serial.0).collect(),
        name: None,
    }
}

fn render(bank: &Bank, author: &AuthorId) -> Option<CaseDetails> {
    let case = bank.cases().get(&author.key)?;
    let device = bank.authors().get(&author.key)?;
    let places = device.index.iter().filter(|((class, _), _)| *class == Class::Money);
    let open = bank.open_entries();
    let entries = places.flat_map(|(_, ids)| ids).filter_map(|id| Some((id, open.get(id)?)));
    let under = entries.filter(|(_, entry)| {
        let is_open =
            matches!(entry.standing, EntryStatus::Contested | EntryStatus::Provisional { .. });
        is_open || case.lowest.contains_key(&entry.claim.serial)
    });
    let mut sales = bank.sales([author.key]);
    Some(CaseDetails {
        case: summary(bank, author, case),
        payees: under.map(|(id, entry)| render_payee(bank, &sales.of(entry), id, entry)).collect(),
        proof: device.proof.as_deref().map(|proof| HEXLOWER.encode(proof)),
        evidence: device.proof.as_deref().map_or_else(Vec::new, |proof| evidence(bank, proof)),
        tell: Some(support_script(case)),
    })
}

/// Decodes the two conflicting signed records that prove a double spend, with their payees if the
/// bank has decrypted them.
fn evidence(bank: &Bank, proof: &[u8]) -> Vec<Evidence> {
    let network = bank.network().id();
    let Ok(proof) = Proof::decode(&network, proof) else { return Vec::new() };
    let render = |signed: SignedHeader| {
        let (header, id) = (&signed.header, signed.header.id(&network));
        let opened = bank.entry(&id).and_then(|entry| entry.opened);
        Evidence {
            entry: id.to_string(),
            sequence: header.sequence(),
            serial: header.serial.0,
            signed_at: u64::from(header.time),
            amount_minor: header.amount.minor(),
            total_minor: header.spent_total.minor(),
            payee: opened.map(|opened| opened.payee().to_string()),
            payee_name: None,
        }
    };
    proof.headers().into_iter().map(render).collect()
}

/// Returns the wording that support staff use to explain a case to the payer and the payees.
fn support_script(case: &CaseState) -> CaseExplanations {
    let (customer, payees) = match case.closed {
        Some(_) => (
            "The review is complete. The phone stays frozen permanently. What the customer still owes is taken from money \
             that arrives. To pay by phone again, the customer needs a new invitation from you.",
            "The review is complete. Settled payments are final. A payment that is still open is collected from the payer as \
             money arrives. If one was rejected, the payee must collect it directly.",
        ),
        None => (
            "The phone spent the same money twice, so it is frozen permanently, and the customer's money is set aside for \
             the payees. This can also happen if a phone is cloned or restored from a backup. Ask whether it was stolen: \
             a customer who was robbed loses no more than the phone's limit.",
            "The payer also paid the same money to someone else. A guaranteed sale is paid as soon as the payee's phone \
             reaches the bank. Any other is paid from the payer's money when the review closes, or later as money \
             arrives. The payee does not need to do anything.",
        ),
    };
    CaseExplanations { customer: customer.to_owned(), payees: payees.to_owned() }
}

/// Reports how much the payee of a double-spending device's payment has received, and whether that
/// payout is still provisional.
fn render_payee(bank: &Bank, sale: &Sale, id: &Hash, entry: &EntryState) -> Payee {
    let header = &entry.header.header;
    let payee = entry.opened.map(|opened| opened.payee());
    let account = payee
        .filter(|payee| payee.bank == bank.number())
        .and_then(|payee| bank.authors().get(&payee.key).map(|device| device.customer.to_string()));
    let (got, provisional, to) = match &entry.standing {
        EntryStatus::Provisional { party, from_reserve, from_guarantee } => {
            (from_reserve.minor() + from_guarantee.minor(), true, Some(party_name(party)))
        }
        _ => (bank.unpaid_entry(id).map_or(entry.paid, |it| it.paid).minor(), false, None),
    };
    Payee {
        entry: id.to_string(),
        payment_id: sale.id().to_string(),
        total_minor: sale.total().minor(),
        sequence: header.sequence(),
        serial: header.serial.0,
        payee: payee.map(|payee| payee.to_string()),
        account,
        amount_minor: header.amount.minor(),
        got_minor: got,
        provisional,
        provisional_to: to,
        outcome: entry.standing.outcome().map(|it| format::outcome(it).to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_for_closing_case_early_explains_lagging_clock() {
        let day = 86_400;
        let lags = too_early_message(2 * day, day, 3 * day);
        assert!(lags.contains("which is 1970-01-02T00:00:00Z now: it lags because"), "{lags}");
        assert!(too_early_message(2 * day, day, day).ends_with("now: close it after that"));
        assert!(too_early_message(day, day, day).ends_with("try again in a minute"));
    }
}
