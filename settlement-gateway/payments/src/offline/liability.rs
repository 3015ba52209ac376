//! Who answers for a double spend: the staff's findings, the block on new offline limits, and the
//! owner's other accounts.

use crate::dto::covers::{CaseLiability, LimitBlock};
use hundi_gateway_service::command::{Call, Command, act, read};
use hundi_gateway_service::effects::{self, Plan};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, account_ref, parse_author};
use hundi_gateway_storage::db::{customer_details, if_migrated};
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind, merged};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::cover::Action;
use hundi_journal::debt::HoldReason;
use hundi_ledger::id::{AuthorId, PublicKey};
use serde::de::IgnoredAny;

pub fn commands() -> Vec<Command> {
    let finds = |path, summary, action: fn(PublicKey) -> Action| {
        act(Reviewer, path, summary, move |call| record(call, action)).audited().requires_approval()
    };
    vec![
        read("/v1/cases/{id}/liability", "Get what a double spender owes", show).scopes(&[Read]),
        read("/v1/accounts/{id}/limit-block", "Get the case that blocks new limits", block)
            .scopes(&[Read]),
        finds("/v1/cases/{id}/robbed", "Find that the customer was robbed", Action::FindRobbed)
            .with_preview(preview_robbed),
        finds(
            "/v1/cases/{id}/unblock",
            "Allow the customer offline limits again",
            Action::ApproveLimits,
        ),
    ]
}

async fn record(call: Call, action: fn(PublicKey) -> Action) -> Result<CaseLiability, Problem> {
    let key = parse_author(&call.app, &call.at)?.key;
    let plan = move |bank: &Bank| {
        let effects =
            if action(key) == Action::FindRobbed(key) { robbed(bank, key) } else { Vec::new() };
        Ok(Plan { actions: vec![action(key)], effects })
    };
    effects::act(&call, plan).await?;
    show(call).await
}

async fn preview_robbed(Call { app, at, .. }: Call, _: IgnoredAny) -> Result<Vec<Effect>, Problem> {
    let key = parse_author(&app, &at)?.key;
    Ok(app.bank.ask(move |bank| robbed(bank, key)).await?)
}

/// The effects of finding that a device's owner was robbed.
fn robbed(bank: &Bank, key: PublicKey) -> Vec<Effect> {
    let Some(device) = bank.authors().get(&key).filter(|_| !bank.is_robbed(&key)) else {
        return Vec::new();
    };
    let (owner, currency) = (device.customer, device.currency);
    let owed =
        bank.payouts_of(owner).filter(|it| it.payer == key).map(|it| it.outstanding().minor());
    merged([
        EffectKind::Pay.of(BANK, owner, currency, bank.charged_for(key).minor()),
        EffectKind::Cancel.of(owner, BANK, currency, owed.sum()),
    ])
}

async fn show(Call { app, at, .. }: Call) -> Result<CaseLiability, Problem> {
    let author = parse_author(&app, &at)?;
    let shown = app.bank.ask(move |bank| render(bank, author.key)).await?;
    shown.ok_or_else(|| {
        Problem::not_found(format!("no case for {author}: `case list` shows all cases"))
    })
}

fn render(bank: &Bank, key: PublicKey) -> Option<CaseLiability> {
    let account = bank.cases().get(&key).and(bank.authors().get(&key))?.customer;
    let is_signed =
        |id| bank.open_entries().get(id).is_some_and(|it| it.header.header.author.key == key);
    let debts = Vec::from_iter(bank.unpaid_entries_of(account).filter(|it| is_signed(&it.entry)));
    let payouts = Vec::from_iter(bank.payouts_of(account).filter(|it| it.payer == key));
    let owed = debts.iter().map(|it| (it.held, it.outstanding()));
    let owed = owed.chain(payouts.iter().map(|it| (it.held, it.outstanding())));
    let owed = owed.filter(|(held, _)| held.is_none_or(HoldReason::is_double_spend));
    let recovered = payouts.iter().filter(|it| it.held.is_some()).map(|it| it.recovered);
    Some(CaseLiability {
        robbed: bank.is_robbed(&key),
        blocks_limits: bank.blocks_limits(&key),
        is_covered: bank.is_case_covered(&key, &[]),
        set_aside_minor: debts
            .iter()
            .map(|it| it.set_aside)
            .chain(recovered)
            .map(|it| it.minor())
            .fold(0, u64::saturating_add),
        owed_minor: owed.map(|(_, it)| it.minor()).fold(0, u64::saturating_add),
    })
}

async fn block(Call { app, at, .. }: Call) -> Result<LimitBlock, Problem> {
    let account = account_ref::resolve(&app, &at).await?;
    let key = app.bank.ask(move |bank| bank.limit_blocker(account)).await?;
    Ok(LimitBlock { case: key.map(|key| AuthorId { bank: app.number, key }.to_string()) })
}

/// Fails while a double spend keeps an account from getting offline limits.
pub(super) async fn check_unblocked(app: &Service, account: CustomerId) -> Result<(), Problem> {
    let Some(key) = app.bank.ask(move |bank| bank.limit_blocker(account)).await? else {
        return Ok(());
    };
    Err(Problem::conflict(format!(
        "this customer has spent money twice, so a new offline limit needs a second person's approval: run `case unblock {}`",
        AuthorId { bank: app.number, key }
    )))
}

/// Tells the journal which other accounts an account's owner has, so that it can collect from them
/// in the commit that finds a debt. A failure is only logged: the next renewal repeats this.
pub async fn join_accounts(app: &Service, account: CustomerId) {
    let join = async {
        let mut all =
            app.with_db(move |db| if_migrated(customer_details::accounts(db, &account))).await?;
        if all.len() < 2 {
            return Ok(());
        }
        let unjoined = app.bank.ask(move |bank| {
            all.retain(|it| bank.customers().contains_key(it));
            let is_joined = all.iter().all(|it| bank.owner_accounts(account).any(|own| own == *it));
            (!is_joined).then_some(all)
        });
        match unjoined.await? {
            Some(all) => Ok(app.bank.act(|_| vec![Action::JoinAccounts(all)]).await??),
            None => Ok::<(), Problem>(()),
        }
    };
    if let Err(problem) = join.await {
        tracing::warn!(?problem, "a customer's accounts were not joined for debt collection");
    }
}
