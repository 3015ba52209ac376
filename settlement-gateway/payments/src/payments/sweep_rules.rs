//! Sweep rule endpoints: customers set up automatic transfers between their own accounts.

use super::sweeps::{RuleCycle, find_cycle};
use hundi_api::customer::ActiveStatus;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{change, read_page};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::created::{self, Subject};
use hundi_gateway_storage::db::sweep_rules;
use hundi_gateway_storage::db::sweep_rules::Rule;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::sweep_rules::{
    RemoveRule, Rule as RuleResponse, Rules, SetRule, SweepTrigger,
};
use hundi_ledger::money::Amount;
use std::collections::BTreeSet;

pub fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/rules",
            "List sweep rules",
            list,
            |list| &mut list.rules,
            |it| format!("{} {:?}", it.account, it.when),
        )
        .scopes(&[Read]),
        change(Authenticated, "/v1/rules", "Create or replace a sweep rule", set),
        change(Authenticated, "/v1/rules/remove", "Remove a sweep rule", remove),
    ]
}

/// Returns the ID of the customer who holds the accounts. Fails if the caller is identified only by
/// a device: they have just one account, and a sweep needs two.
fn holder(me: &Customer) -> Result<[u8; 16], Problem> {
    let single_account_error = || {
        let detail = "a rule moves money between your own accounts: ask your bank for a second one";
        Problem::conflict(detail).with_code(ErrorCode::OneAccount)
    };
    me.holder.as_ref().map(|holder| holder.id).ok_or_else(single_account_error)
}

async fn list(Call { app, by: me, .. }: Call) -> Result<Rules, Problem> {
    let Ok(holder) = holder(&me) else { return Ok(Rules { rules: Vec::new() }) };
    let rules = app.with_db(move |db| sweep_rules::for_holder(db, &holder)).await?;
    render(&app, own_rules_filter(&me)(rules)).await
}

async fn render(app: &Service, rules: Vec<Rule>) -> Result<Rules, Problem> {
    let subjects =
        Vec::from_iter(rules.iter().map(|it| Subject::Rule(it.account.clone(), it.when)));
    let times = app.with_db(move |db| created::find_all(db, &subjects)).await?;
    let rule = |(Rule { account, when, currency, limit_minor, other }, created_at)| RuleResponse {
        id: match when {
            SweepTrigger::Above => format!("{account}-above"),
            SweepTrigger::Below => format!("{account}-below"),
        },
        status: ActiveStatus::Active,
        created_at,
        account,
        when,
        currency,
        limit_minor,
        other,
    };
    Ok(Rules { rules: rules.into_iter().zip(times).map(rule).collect() })
}

/// Returns a filter that drops rules on accounts that are closed or no longer belong to the
/// customer.
fn own_rules_filter(me: &Customer) -> impl Fn(Vec<Rule>) -> Vec<Rule> + Send + 'static {
    let own: BTreeSet<String> = me.accounts.iter().map(|(own, _)| own.to_string()).collect();
    move |mut rules| {
        rules.retain(|it| own.contains(&it.account) && own.contains(&it.other));
        rules
    }
}

async fn set(Call { app, by: me, .. }: Call, body: SetRule) -> Result<Rules, Problem> {
    let (account, row) = me.account(Some(&body.account))?;
    let (other, other_row) = me.account(Some(&body.other))?;
    if account == other {
        return Err(Problem::input("a rule needs two different accounts: choose another one"));
    }
    if row.currency != other_row.currency {
        let (ours, theirs) = (row.currency, other_row.currency);
        let detail = format!("the accounts have different currencies: {ours} and {theirs}");
        return Err(Problem::conflict(detail).with_code(ErrorCode::OtherCurrency));
    }
    let limit_minor = Amount::new(body.limit_minor)?.minor();
    if limit_minor == 0 && body.when == SweepTrigger::Below {
        return Err(Problem::input("a balance cannot fall below zero: set a limit above zero"));
    }
    let (holder, watched, when) = (holder(&me)?, *account, body.when);
    let noted = app.with_db_at(move |db, now| {
        let account = watched.to_string();
        // A rule that is replaced keeps its ID and its creation time.
        if sweep_rules::for_holder(db, &holder)?
            .iter()
            .any(|it| it.account == account && it.when == when)
        {
            return Ok(());
        }
        created::record(db, &Subject::Rule(account, when), Some(watched.0), now)
    });
    noted.await?;
    let (account, other) = (account.to_string(), other.to_string());
    let new = Rule { account, when: body.when, currency: row.currency.code(), limit_minor, other };
    write(&app, &me, move |mut rules| {
        rules.retain(|it| it.account != new.account || it.when != new.when);
        let why = match find_cycle(&rules, &new) {
            None => {
                rules.push(new.clone());
                return Ok(rules);
            }
            Some(RuleCycle::CrossedLimits) => {
                "this account's minimum balance would exceed its maximum: lower the minimum, or raise the maximum"
            }
            Some(RuleCycle::Loop) => {
                "your rules would move the same money in a circle: first remove the rule that leads back"
            }
        };
        Err(Problem::conflict(why).with_code(ErrorCode::Circle))
    })
    .await
}

async fn remove(Call { app, by: me, .. }: Call, body: RemoveRule) -> Result<Rules, Problem> {
    let account = me.account(Some(&body.account))?.0.to_string();
    write(&app, &me, move |mut rules| {
        rules.retain(|it| it.account != account || it.when != body.when);
        Ok(rules)
    })
    .await
}

async fn write(
    app: &Service,
    me: &Customer,
    change: impl Fn(Vec<Rule>) -> Result<Vec<Rule>, Problem> + Send + 'static,
) -> Result<Rules, Problem> {
    let (holder, own) = (holder(me)?, own_rules_filter(me));
    let changed =
        app.with_db(move |db| sweep_rules::change(db, &holder, |rules| change(own(rules))));
    let rules = changed.await??;
    app.state.dirty_rules.mark(holder);
    render(app, rules).await
}
