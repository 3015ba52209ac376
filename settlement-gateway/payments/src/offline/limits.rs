//! Standing offline limits: per-device spending limits that renew automatically until changed.

mod page;

use super::online_floor::OnlineFloor;
use super::renewal::{build_renewal, guardian_cap};
use super::{cards, grants, integrity, liability, supervised};
use crate::accounts::manage;
use crate::dto::limits::{Limit, Limits, SetLimit};
use crate::risk;
use crate::risk::auto_limits;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record};
use hundi_gateway_service::{Service, amount, parse_author};
use hundi_gateway_storage::db::limit_decisions::LimitDecision;
use hundi_gateway_storage::db::{guardians, if_migrated};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::dto::grants::{Device, StandingLimit};
use hundi_gateway_types::dto::guardians::Allowance;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::risk::LimitResponse;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use hundi_journal::refusal::HandleError;
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::money::{Amount, Currency};
use hundi_node_runtime::api::pagination::Pagination;
use hundi_service::money::parse_currency;
use std::collections::BTreeMap;

pub fn commands() -> Vec<Command> {
    vec![
        find("/v1/limits", "List devices with an offline limit", list).scopes(&[Read]),
        change(Reviewer, "/v1/limits", "Set a device's offline limit", set)
            .scopes(MANAGE_FUNDS)
            .grants_access(grants::enrolment_account),
    ]
}

async fn set(Call { app, .. }: Call, body: SetLimit) -> Result<Device, Problem> {
    let author = parse_author(&app, &body.author)?;
    let limit = parse_limit(body.limit_minor, body.by_score)?;
    if limit != Some(Amount::ZERO) {
        integrity::check_unrestricted(&app, author.key).await?;
    }
    if let Some(account) = &body.account {
        let (customer, row) = manage::find(&app, account).await?;
        let sealing = body.sealing_key.as_deref();
        let inputs = grants::enrol(&app, customer, row.currency, author, sealing).await?;
        app.bank.handle(inputs).await?;
    }
    let owner = app.bank.ask(move |bank| {
        bank.authors().get(&author.key).filter(|it| it.freeze.is_none()).map(|it| it.customer)
    });
    if let Some(account) = owner.await?.filter(|_| limit != Some(Amount::ZERO)) {
        liability::check_unblocked(&app, account).await?;
    }
    set_limit(&app, author, limit, body.show_name, body.keep_wish).await?;
    grants::show_author(&app, author).await
}

/// Parses a requested offline spending limit: either a fixed amount in minor units, or `by_score`
/// to derive it from the account's risk score, for which it returns `None`.
pub fn parse_limit(minor: Option<u64>, by_score: bool) -> Result<Option<Amount>, Problem> {
    if minor.is_some() == by_score {
        return Err(Problem::input(
            "give either `limit_minor` for a fixed limit or `by_score` for a score-based one",
        ));
    }
    minor.map(amount).transpose()
}

/// Sets an enrolled device's offline spending limit and tops the device up to it immediately. With
/// a `limit` of `None`, the account's risk score determines the amount.
pub async fn set_limit(
    app: &Service,
    author: AuthorId,
    limit: Option<Amount>,
    show_name: Option<bool>,
    keeps_wish: bool,
) -> Result<(), Problem> {
    let key = author.key;
    supervised::check_not_delegate_key(app, key).await?;
    let lookup = app.bank.ask(move |bank| {
        let author = bank.authors().get(&key);
        let is_frozen = author.is_some_and(|author| author.freeze.is_some());
        (author.map(|it| (it.customer, it.undecided_from())), is_frozen, bank.fault().is_some())
    });
    let (enrolled, is_frozen, is_stopped) = lookup.await?;
    if is_stopped {
        // The books are halted by a fault. Fail before storing the limit, or this rejected request
        // would take effect when they resume.
        return Err(HandleError::Stopped.into());
    }
    let Some((account, since)) = enrolled else {
        let detail = format!("{author} is not enrolled: give its account and sealing key, too");
        return Err(Problem::not_found(detail));
    };
    if is_frozen && limit != Some(Amount::ZERO) {
        let detail =
            "this device is frozen and cannot be given a limit: invite a new phone to the account";
        return Err(Problem::conflict(detail));
    }
    let is_scored = limit.is_none();
    let limit = match limit {
        Some(limit) => auto_limits::disable(app, key).await.map(|()| limit)?,
        None => auto_limits::enable(app, key).await?,
    };
    let decision = LimitDecision { device: key, limit, is_scored, since, is_named: show_name };
    record(app, Fact::Limit(decision)).await?;
    let change = move |journal: &dyn JournalStore| {
        journal.change_standing(&key, |settings| {
            // Staff decline a request for a higher offline limit by setting the current amount
            // again. Setting a limit normally reactivates it if the customer had cancelled it, but
            // a refusal must not.
            let is_declined = settings.limit == limit && settings.unanswered().is_some();
            match keeps_wish {
                true => settings.follow(limit),
                false => settings.allow(limit, if is_declined { 0 } else { since }),
            }
            settings.is_named = show_name.unwrap_or(settings.is_named);
        })
    };
    let standing = app.with_journal(change).await?;
    if show_name.is_some() {
        cards::announce_change(app, account).await;
    }
    // A device's offline funds are topped up only if it has been in contact with the bank. Staff
    // normally set a limit at the customer's request, so count that as contact.
    top_up(app, key, standing, !keeps_wish).await
}

/// Issues the grants that are due to a device now.
pub(super) async fn top_up(
    app: &Service,
    key: PublicKey,
    standing: RenewalSettings,
    is_here: bool,
) -> Result<(), Problem> {
    let renewal = build_renewal(app, key, standing, is_here).await?;
    let floor = OnlineFloor::load(app, key).await?;
    if let Some(renewal) = supervised::intercept(app, renewal, floor).await? {
        app.bank.renew(vec![renewal]).await?;
    }
    app.monitor.renewals.schedule_check(key);
    Ok(())
}

/// Shows the account's name to a device's counterparties, without changing its limit.
pub async fn show_name(
    app: &Service,
    author: AuthorId,
    account: CustomerId,
) -> Result<(), Problem> {
    app.with_journal(move |journal| journal.change_standing(&author.key, |it| it.is_named = true))
        .await?;
    cards::announce_change(app, account).await;
    Ok(())
}

/// Lists all devices with an offline limit, starting with those that have a pending request for an
/// increase.
async fn list(Call { app, .. }: Call, window: Pagination) -> Result<Limits, Problem> {
    let number = app.number;
    let author = move |key| AuthorId { bank: number, key }.to_string();
    let (rows, next) = page::read(&app, window).await?;
    let is_long = rows.len() > DB_PAGE_ROWS;
    let by_score = match is_long {
        true => auto_limits::score_based_bulk(&app, &rows).await?,
        false => auto_limits::score_based(&app, &rows).await?,
    };
    let devices = app.bank.ask(move |bank| {
        let device = |(key, standing)| {
            let it = bank.authors().get(&key)?;
            Some((key, standing, it.customer, it.currency, it.freeze.is_some()))
        };
        Vec::from_iter(rows.into_iter().filter_map(device))
    });
    let devices = devices.await?;
    let shown = app.with_db(move |db| {
        let (mut names, mut allowances) = (BTreeMap::new(), BTreeMap::new());
        if is_long {
            names.extend(db.accounts()?);
            allowances = if_migrated(guardians::all_allowances(db))?;
        }
        for (_, _, customer, ..) in devices.iter().filter(|_| !is_long) {
            names.extend(db.account(customer)?.map(|it| (*customer, it)));
            let allowance = if_migrated(guardians::allowance_for(db, customer))?;
            allowances.extend(allowance.map(|it| (*customer, it)));
        }
        let limits = devices.into_iter().map(|(key, standing, customer, currency, frozen)| Limit {
            author: author(key),
            account: customer.to_string(),
            name: names.get(&customer).map(|it| it.name.clone()),
            currency: currency.code(),
            frozen,
            limit: render(&standing, allowances.get(&customer), currency, by_score.contains(&key)),
        });
        Ok(Vec::from_iter(limits))
    });
    let mut limits = shown.await?;
    for row in &mut limits {
        let currency = parse_currency(&row.currency).map_err(Problem::internal)?;
        row.limit = within_maximum(&app, row.limit.clone(), currency);
    }
    Ok(Limits { limits, next })
}

/// Builds the API view of a limit, including the amount in force after any cap by the customer's
/// guardian.
pub(crate) fn render(
    standing: &RenewalSettings,
    guardian: Option<&Allowance>,
    currency: Currency,
    by_score: bool,
) -> StandingLimit {
    let wanted = standing.in_force();
    let most = guardian.and_then(|it| guardian_cap(it, currency)).unwrap_or(Amount::MAX);
    StandingLimit {
        limit_minor: standing.limit.minor(),
        by_score,
        shows_name: standing.is_named,
        in_force_minor: wanted.min(most).minor(),
        asked_minor: standing.unanswered().map(|wish| wish.minor()),
        guardian: guardian.filter(|_| most < wanted).cloned(),
    }
}

/// Lowers the amount in force to the bank's maximum.
pub(super) fn within_maximum(
    app: &Service,
    limit: StandingLimit,
    currency: Currency,
) -> StandingLimit {
    let most = app.state.limits.of(currency).offline_limit_max(currency);
    StandingLimit { in_force_minor: limit.in_force_minor.min(most.minor()), ..limit }
}

/// Returns the reasons for an offline limit derived from the risk score, for display in the wallet.
/// A manually set limit has no explanation.
pub async fn explain_limit(
    app: &Service,
    phone: AuthorId,
    account: CustomerId,
    row: AccountRow,
) -> Result<LimitResponse, Problem> {
    if auto_limits::score_based(app, &auto_limits::load_limits(app, Some(vec![phone.key])).await?)
        .await?
        .is_empty()
    {
        return Ok(LimitResponse { why: None, is_less: false });
    }
    let why = risk::render(app, account, row).await?.why;
    let standing = grants::show_author(app, phone).await?.standing;
    let is_less = standing.is_some_and(|it| it.ended || it.limit.in_force_minor < why.limit_minor)
        || integrity::restriction(app, phone.key).await?.is_some();
    Ok(LimitResponse { why: Some(why), is_less })
}
