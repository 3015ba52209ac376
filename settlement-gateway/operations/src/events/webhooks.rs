//! Webhook management for the bank and its customers: create, list, replay and remove.
//! The `webhook_delivery` job delivers the events.

use super::feed;
use data_encoding::BASE64;
use hundi_gateway_payments::accounts::manage;
use hundi_gateway_payments::payments::pay::owns_account;
use hundi_gateway_service::auth::api_keys::{caller_key, forbid_staff};
use hundi_gateway_service::auth::issuers::Issuer;
use hundi_gateway_service::auth::recent_login;
use hundi_gateway_service::command::{
    Call, Caller, Command, NoParams, act, change, find_page, read,
};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::IdempotencyScope;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::webhook_client;
use hundi_gateway_service::{Service, parse, random, secrets};
use hundi_gateway_storage::db::integrations::{self, StoredWebhook, WEBHOOKS};
use hundi_gateway_storage::db::revocations::Credential;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::integrations::{
    AddWebhook, Replay, Webhook, WebhookStatus, Webhooks,
};
use hundi_journal::account::CustomerId;
use hundi_service::pasted::pasted;

/// Returns the webhook endpoints, all of which require `role`.
pub fn commands<By: Caller>(role: By::Role) -> Vec<Command<By>> {
    vec![
        find_page("/v1/webhooks", "List webhooks", list)
            .scopes(&[Manage, Read])
            .requires_role(role),
        change(role, "/v1/webhooks", "Create a webhook", add)
            .scopes(&[Manage, Read])
            .audited()
            .idempotent(IdempotencyScope::Creation),
        read("/v1/webhooks/{id}", "Get a webhook", show)
            .scopes(&[Manage, Read])
            .requires_role(role),
        change(role, "/v1/webhooks/{id}/replay", "Resume a webhook or replay its events", replay)
            .scopes(&[Manage, Read])
            .audited(),
        act(role, "/v1/webhooks/{id}/remove", "Remove a webhook", remove)
            .scopes(&[Manage, Read])
            .audited(),
    ]
}

/// Maximum number of webhooks per customer.
const WEBHOOKS_MAX: usize = 10;

/// Whether the caller may use a webhook. The bank may use all, and an API key that is limited to
/// accounts only those of its accounts.
fn is_visible(by: &impl Caller, stored: &StoredWebhook) -> bool {
    by.customer().is_none_or(|me| {
        let is_own = |account: &str| owns_account(me, account);
        stored.who == me.key
            && (!me.reach.is_limited() || stored.hook.account.as_deref().is_some_and(is_own))
    })
}

async fn list<By: Caller>(
    Call { app, by, .. }: Call<By>,
    _: NoParams,
    page: Page,
) -> Result<Paged<Webhooks>, Problem> {
    let (who, id) = (caller_key(&by), |it: &StoredWebhook| it.hook.id.clone());
    let mut stored: Vec<StoredWebhook> = Vec::new();
    let next = if who.is_empty() && !page.is_default() {
        let cut = page.cut_with_stored(&app, &mut stored, id, |db, after, limit| {
            integrations::all_after(db, &WEBHOOKS, after, limit)
        });
        cut.await?
    } else {
        stored = app.with_db(move |db| integrations::visible_to(db, &WEBHOOKS, &who)).await?;
        stored.retain(|it| is_visible(&by, it));
        stored.sort_by_key(|it| it.hook.made);
        page.cut(&mut stored, id)?
    };
    Ok(paged(Webhooks { webhooks: stored.into_iter().map(|it| it.hook.into()).collect() }, next))
}

async fn show<By: Caller>(Call { app, by, at, .. }: Call<By>) -> Result<Webhook, Problem> {
    Ok(find_webhook(&app, &by, &at).await?.1.hook.into())
}

async fn add<By: Caller>(
    Call { app, by, .. }: Call<By>,
    body: AddWebhook,
) -> Result<Webhook, Problem> {
    forbid_staff(&by, "webhook add")?;
    if let Some(me) = by.customer() {
        recent_login::require(&app, me).await?;
    }
    let (who, id, url) = (caller_key(&by), CustomerId(random()?), pasted(&body.url).to_owned());
    let refused = |why| Problem::input(why).with_code(ErrorCode::Url);
    webhook_client::validate_url(&url, app.outbound.networks(&who)).map_err(refused)?;
    body.types.iter().try_for_each(|it| feed::validate_type(it))?;
    let account = match (by.customer(), &body.account) {
        (Some(me), account) => Some(me.account(account.as_deref())?.0),
        (None, Some(account)) => Some(manage::find(&app, account).await?.0),
        (None, None) => None,
    };
    let secret = format!("whsec_{}", BASE64.encode(&[random()?, random()?].concat()));
    let hook = integrations::Webhook {
        id: id.to_string(),
        url,
        account: account.map(|it| it.to_string()),
        types: body.types,
        made: app.clock.now(),
        after: feed::head(&app).await?.to_string(),
        failing: None,
        secret: Some(secrets::seal(&app, &secret).await?),
    };
    let api_key = by.api_key_id().map(str::to_owned);
    let new = StoredWebhook { hook, who, api_key: api_key.clone(), replays: 0, lease: None };
    let stored = app.with_db(move |db| integrations::add_webhook(db, id.0, new, WEBHOOKS_MAX));
    let stored = stored.await?.ok_or_else(|| {
        Problem::conflict(format!("you have {WEBHOOKS_MAX} webhooks: remove one first"))
            .with_code(ErrorCode::ManyWebhooks)
    })?;
    if let Some(key) = &api_key {
        let issuer = Issuer::ApiKey { id: parse(key, "key")?, owner: caller_key(&by) };
        issuer.check_not_revoked(&app).await?;
    }
    // A leaked API key must not reveal the secret of a webhook that it did not create.
    let secret = match &stored.hook.secret {
        Some(it) if api_key.is_none() || api_key == stored.api_key => {
            secrets::open(&app, it).await?
        }
        _ => None,
    };
    if stored.hook.failing.is_some() {
        let call = Call { app, by, at: stored.hook.id, number: None };
        return Ok(Webhook { secret, ..replay(call, Replay { after: None }).await? });
    }
    app.state.dirty_webhooks.mark(parse::<CustomerId>(&stored.hook.id, "webhook")?.0);
    Ok(Webhook { secret, ..stored.hook.into() })
}

/// Looks up a webhook by id. Another customer's webhook is reported as not found.
async fn find_webhook(
    app: &Service,
    by: &impl Caller,
    id: &str,
) -> Result<([u8; 16], StoredWebhook), Problem> {
    let CustomerId(id) = parse(id, "webhook")?;
    let stored = app.with_db(move |db| WEBHOOKS.get(db, &id)).await?;
    let stored = stored.filter(|it| is_visible(by, it));
    Ok((
        id,
        stored.ok_or_else(|| {
            Problem::not_found("there is no such webhook").with_code(ErrorCode::NoWebhook)
        })?,
    ))
}

async fn replay<By: Caller>(
    Call { app, by, at, .. }: Call<By>,
    body: Replay,
) -> Result<Webhook, Problem> {
    let after = match body.after {
        Some(text) => Some(feed::resolve_cursor(&app, text.parse()?).await?.to_string()),
        None => None,
    };
    loop {
        let (id, stored) = find_webhook(&app, &by, &at).await?;
        let mut new = StoredWebhook { replays: stored.replays + 1, lease: None, ..stored.clone() };
        (new.hook.after, new.hook.failing) = (after.clone().unwrap_or(new.hook.after), None);
        let replays = new.replays;
        let current = app.with_db(move |db| WEBHOOKS.swap(db, &id, &stored, &new)).await?;
        if let Some(current) = current.filter(|it| it.replays >= replays) {
            app.state.dirty_webhooks.mark(id);
            return Ok(current.hook.into());
        }
    }
}

async fn remove<By: Caller>(Call { app, by, at, .. }: Call<By>) -> Result<Webhook, Problem> {
    let (id, stored) = find_webhook(&app, &by, &at).await?;
    recovery_records::record_all(&app, Fact::for_revocations(&[Credential::Webhook { id }]))
        .await?;
    app.state.dirty_webhooks.mark(id);
    Ok(Webhook { status: WebhookStatus::Removed, ..stored.hook.into() })
}
