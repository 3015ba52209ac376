//! Customer self-service: editing contact details, pausing outgoing payments, and viewing the
//! payment kill switches that affect the customer.

use super::details;
use hundi_gateway_service::command::{act, change, read, read_page};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::kill_switches;
use hundi_gateway_storage::db::customer_details::record_own_change;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::customer_details::{
    Details, OwnChange, PausedBy, Person, SetDetails, SetOwnDetails,
};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::kill_switches::Switches;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/me/details", "Get your contact details", show),
        change(Authenticated, "/v1/me/details", "Update your e-mail or postal address", set),
        act(Authenticated, "/v1/me/pause", "Pause payments from your accounts", |call| {
            pause(call, true)
        }),
        act(Authenticated, "/v1/me/resume", "Resume payments from your accounts", |call| {
            pause(call, false)
        }),
        read_page(
            "/v1/switches",
            "List payment features disabled by the bank",
            list_switches,
            |list| &mut list.off,
            |it| format!("{:?} {:?}", it.way, it.group),
        )
        .scopes(&[Read]),
    ]
}

/// Redacts staff-only data, and identity details that the finder of a lost phone could use to
/// impersonate the customer.
fn redact(person: Person) -> Person {
    let Details { phone, email, address, .. } = person.details;
    let details = Details { phone, email, address, ..Details::default() };
    Person { details, own_changes: Vec::new(), ..person }
}

async fn show(Call { app, by: me, .. }: Call) -> Result<Person, Problem> {
    details::show(&app, me.account(None)?.0).await.map(redact)
}

async fn set(
    call: Call,
    SetOwnDetails { email, address }: SetOwnDetails,
) -> Result<Person, Problem> {
    let Call { app, by: me, .. } = &call;
    if email.is_some() && me.holder.is_some() && !me.is_owner {
        let detail = "log in with your password or a passkey to change your e-mail address";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::NoPassword));
    }
    // Rate-limit this request to prevent account enumeration: an "address taken" error reveals that
    // an e-mail address belongs to a customer.
    app.cache.check_lookup_rate(&me.key)?;
    let account = me.account(None)?.0;
    let was = details::show(app, account).await?.details;
    details::set(app, account, SetDetails { email, address, ..SetDetails::default() }).await?;
    let person = details::show(app, account).await?;
    let is = &person.details;
    for (what, was, is) in [("email", was.email, &is.email), ("address", was.address, &is.address)]
    {
        if was != *is {
            let change = OwnChange { at: app.clock.now(), what: what.to_owned(), was };
            app.with_db(move |db| record_own_change(db, &account, &change)).await?;
        }
    }
    Ok(redact(person))
}

async fn pause(Call { app, by: me, .. }: Call, is_paused: bool) -> Result<Person, Problem> {
    app.cache.check_update_rate(&me.key)?;
    let by = if me.is_owner { PausedBy::Customer } else { PausedBy::Device };
    details::pause(&app, me.account(None)?.0, by, is_paused).await.map(redact)
}

async fn list_switches(Call { app, by: me, .. }: Call) -> Result<Switches, Problem> {
    let mut off = Vec::new();
    for (account, _) in &me.accounts {
        for switch in kill_switches::blocking_account(&app, *account, None).await? {
            if !off.contains(&switch) {
                off.push(switch);
            }
        }
    }
    Ok(Switches { off: off.into_iter().map(Into::into).collect() })
}
