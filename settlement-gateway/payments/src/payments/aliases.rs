//! Payment aliases: handles such as `@asha.tea` that receive payments in place of a phone or
//! account number. This file has the owner's endpoints.
//!
//! A handle belongs to one account for ever, so a payment can only reach the payee that was
//! previewed. Rotation adds a newer handle to the alias, which retires the earlier ones.

pub(crate) mod resolve;
pub mod single_use;

use super::pay::is_shop;
use super::payees;
use hundi_gateway_service::command::{act, change, read, read_page};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{IdempotencyScope, keyed};
use hundi_gateway_service::input::{Body, OptionalBody};
use hundi_gateway_service::posting::holds;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, parse, random};
use hundi_gateway_storage::db::aliases::{self, Alias, CHOSEN, CLAIMS, Claim, SPELLINGS, Terms};
use hundi_gateway_types::base::alias_handle::Handle;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::{AliasId, OperationId};
use hundi_gateway_types::dto::aliases::{
    AliasScope, AliasState, NewAlias, PaymentAlias, PaymentAliases, RotateAlias,
};
use hundi_gateway_types::dto::integrations::ApiScope::{Read, TakePayments};
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;
use hundi_node_runtime::api::openapi::describe_operation;

pub fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/aliases",
            "List your aliases",
            list,
            |list| &mut list.aliases,
            |it| it.id.clone(),
        )
        .scopes(&[Read]),
        change(Authenticated, "/v1/aliases", "Create an alias", create)
            .scopes(&[TakePayments])
            .idempotent(IdempotencyScope::Alias),
        read("/v1/aliases/{id}", "Get an alias", show).scopes(&[Read]),
        change(Authenticated, "/v1/aliases/{id}/rotate", "Replace an alias's handle", rotate)
            .scopes(&[TakePayments])
            .optional_body(describe_operation::<OptionalBody<RotateAlias>, Body<PaymentAlias>>)
            .idempotent(IdempotencyScope::Alias),
        act(Authenticated, "/v1/aliases/{id}/revoke", "Revoke an alias", revoke)
            .scopes(&[TakePayments]),
    ]
}

/// Maximum number of unrevoked aliases per account.
const ALIASES_MAX: usize = 100;
/// Maximum number of custom handles that an account can ever register, since handles are never
/// released.
const CHOSEN_MAX: usize = 50;
/// Maximum number of times an alias's handle can be replaced. Resolving an alias reads all its past
/// handles.
const ROTATIONS_MAX: u32 = 500;
const LIFETIME_SECONDS_MAX: u64 = 10 * 366 * 86_400;

async fn list(Call { app, by: me, .. }: Call) -> Result<PaymentAliases, Problem> {
    let accounts: Vec<[u8; 16]> = me.accounts.iter().map(|(account, _)| account.0).collect();
    let mut all = Vec::new();
    for alias in app.with_db(move |db| aliases::list(db, &accounts)).await? {
        all.push(render(&app, alias.current, resolve::state(&app, &alias).await?).await?);
    }
    Ok(PaymentAliases { aliases: all })
}

async fn show(Call { app, by: me, at: id, .. }: Call) -> Result<PaymentAlias, Problem> {
    let alias = load_own(&app, &me, &id).await?;
    render(&app, alias.current, resolve::state(&app, &alias).await?).await
}

async fn create(call: Call, body: NewAlias) -> Result<PaymentAlias, Problem> {
    let (key, Call { app, by: me, .. }) = (call.reference_or(None)?, call);
    let id = AliasId(key.0);
    let chosen = parse_chosen(body.handle.as_deref())?;
    let implied = if body.payer.is_some() { AliasScope::Person } else { AliasScope::General };
    let (scope, expires_at) = (body.scope.unwrap_or(implied), body.expires_at);
    let payer = find_payer(&app, &me, scope, body.payer.as_deref()).await;
    // Do not fail yet if the alias's permitted payer cannot be resolved: a retry must still
    // succeed, and then skips comparing the payer.
    let known_payer = payer.as_ref().ok().copied();
    let write = || async {
        let account = me.account(body.account.as_deref())?.0.0;
        let created_at = holds::start_time(&app).await?;
        if expires_at.is_some_and(|at| at <= created_at || at - created_at > LIFETIME_SECONDS_MAX) {
            let detail = "this end date is not possible: choose one within the next ten years";
            return Err(Problem::input(detail).with_code(ErrorCode::AliasDate));
        }
        let terms = Terms { id, account, scope, payer: payer?, expires_at, created_at };
        app.cache.check_update_rate(&me.key)?;
        make_room(&app, account).await?;
        claim_handle(&app, &me, (key, 0), terms, chosen.as_ref()).await
    };
    let claim = keyed::run(|| find_original(&app, id, key), write).await?;
    let fields = [
        (
            "account",
            keyed::is_account(&me, body.account.as_deref(), CustomerId(claim.terms.account)),
        ),
        ("payer", known_payer.is_none_or(|it| it == claim.terms.payer)),
        ("scope", scope == claim.terms.scope),
        ("expires_at", expires_at == claim.terms.expires_at),
    ];
    keyed::compare("alias", id, &fields)?;
    respond(&app, claim, chosen).await
}

async fn rotate(call: Call, body: RotateAlias) -> Result<PaymentAlias, Problem> {
    let (key, Call { app, by: me, at: id, .. }) = (call.reference_or(None)?, call);
    let chosen = parse_chosen(body.handle.as_deref())?;
    let alias = load_own(&app, &me, &id).await?;
    let Claim { generation, terms, .. } = alias.current;
    // Scope the idempotency key to this alias, so that it can be reused to rotate another one.
    let hash = blake3::derive_key("hundi 2026 alias rotation", &[terms.id.0, key.0].concat());
    let request = OperationId(std::array::from_fn(|at| hash[at]));
    let write = || async {
        if generation >= ROTATIONS_MAX || resolve::state(&app, &alias).await? != AliasState::Active
        {
            let detail = "this alias has ended, or was rotated too often: create a new one";
            return Err(Problem::conflict(detail).with_code(ErrorCode::AliasFinal));
        }
        app.cache.check_update_rate(&me.key)?;
        claim_handle(&app, &me, (request, generation + 1), terms, chosen.as_ref()).await
    };
    let claim = keyed::run(|| find_original(&app, terms.id, request), write).await?;
    respond(&app, claim, chosen).await
}

async fn revoke(Call { app, by: me, at: id, .. }: Call) -> Result<PaymentAlias, Problem> {
    let Alias { current, is_revoked } = load_own(&app, &me, &id).await?;
    if !is_revoked {
        recovery_records::record(&app, Fact::AliasRevoked { alias: current.terms.id }).await?;
    }
    render(&app, current, AliasState::Revoked).await
}

async fn load_own(app: &Service, me: &Customer, id: &str) -> Result<Alias, Problem> {
    let missing = || {
        Problem::not_found("you have no such alias: use an `id` from your list")
            .with_code(ErrorCode::NoAlias)
    };
    let id = parse(id, "alias").map_err(|_| missing())?;
    let found = app.with_db(move |db| aliases::find(db, &id)).await?;
    found.filter(|it| me.owns(&CustomerId(it.current.terms.account))).ok_or_else(missing)
}

fn parse_chosen(text: Option<&str>) -> Result<Option<Handle>, Problem> {
    let invalid = || {
        let detail = "this handle is not valid: use 3 to 30 letters from a to z, dots, hyphens or \
            underscores, with at most 4 digits, and begin with a letter";
        Problem::input(detail).with_code(ErrorCode::AliasHandle)
    };
    text.filter(|it| !it.trim().is_empty())
        .map(|it| Handle::parse(it).ok_or_else(invalid))
        .transpose()
}

/// Resolves the customer to whom a new alias is restricted.
async fn find_payer(
    app: &Service,
    me: &Customer,
    scope: AliasScope,
    text: Option<&str>,
) -> Result<Option<[u8; 16]>, Problem> {
    let text = match (scope, text) {
        (AliasScope::General | AliasScope::Once, None) => return Ok(None),
        (AliasScope::General, Some(_)) | (_, None) => {
            let detail =
                "send a `payer` with the scopes `person` and `shop`, and none with `general`";
            return Err(Problem::input(detail).with_code(ErrorCode::AliasScope));
        }
        (_, Some(text)) => text,
    };
    app.cache.check_lookup_rate(&me.key)?;
    let (payer, _) = payees::resolve_payee(app, me, text, &[]).await?.account;
    if me.owns(&payer) {
        let detail = "this is your own account: name the customer who will pay you";
        return Err(Problem::input(detail).with_code(ErrorCode::SameAccount));
    }
    if scope == AliasScope::Shop && !is_shop(app, payer).await? {
        let detail = "the bank has not verified this customer as a shop: use the scope `person`";
        return Err(Problem::conflict(detail).with_code(ErrorCode::AliasNotShop));
    }
    Ok(Some(payer.0))
}

/// Enforces [`ALIASES_MAX`], first freeing space by revoking single-use aliases that were paid.
/// Expired ones are not revoked, because a wrong clock must not end an alias permanently.
async fn make_room(app: &Service, account: [u8; 16]) -> Result<(), Problem> {
    let all = app.with_db(move |db| aliases::list(db, &[account])).await?;
    if all.len() < ALIASES_MAX {
        return Ok(());
    }
    let mut used = Vec::new();
    for alias in all {
        if single_use::is_used(app, &alias.current.terms).await? {
            used.push(Fact::AliasRevoked { alias: alias.current.terms.id });
        }
    }
    if used.is_empty() {
        let detail = format!("an account can have at most {ALIASES_MAX} aliases: revoke one first");
        return Err(Problem::conflict(detail).with_code(ErrorCode::ManyAliases));
    }
    recovery_records::record_all(app, used).await
}

/// Finds the handle registration made by an earlier attempt of this request, if it is a retry.
async fn find_original(
    app: &Service,
    alias: AliasId,
    request: OperationId,
) -> Result<Option<Claim>, Problem> {
    let claims = app.with_db(move |db| CLAIMS.about(db, &alias.0)).await?;
    Ok(claims.into_iter().find(|it| it.request == request))
}

/// Binds the chosen handle, or else a random one, to an alias.
async fn claim_handle(
    app: &Service,
    me: &Customer,
    (request, generation): (OperationId, u32),
    terms: Terms,
    chosen: Option<&Handle>,
) -> Result<Claim, Problem> {
    let owner = Some(terms.account);
    let text = match chosen {
        Some(handle) => {
            check_choice(app, me, terms.account, handle).await.map(|()| handle.text())?
        }
        None => Handle::generate(random()?).text(),
    };
    // Store the handle's text first and use whichever was stored, so that concurrent retries
    // register the same handle.
    let text = app.with_db(move |db| SPELLINGS.add(db, &request.0, owner, text)).await?;
    let digest = Handle::parse(&text).ok_or_else(taken)?.digest(&app.network);
    // Use the handle's hash as the record ID. The journal accepts one record per ID, so only one
    // concurrent registration of a handle succeeds, even across gateways.
    let fact = Fact::AliasClaimed(Claim { digest, request, generation, terms });
    app.bank.handle(vec![Input::Note(fact.encode(digest, app.clock.micros()))]).await?;
    projection::catch_up(app).await?;
    let is_chosen = chosen.is_some();
    let won = app.with_db(move |db| {
        let won = CLAIMS.get(db, &digest)?.filter(|it| it.request == request);
        if won.is_none() {
            SPELLINGS.forget(db, &request.0)?;
        } else if is_chosen {
            CHOSEN.add(db, &request.0, owner, true)?;
        }
        Ok(won)
    });
    won.await?.ok_or_else(taken)
}

async fn check_choice(
    app: &Service,
    me: &Customer,
    account: [u8; 16],
    handle: &Handle,
) -> Result<(), Problem> {
    // The response reveals whether the handle is taken, so the payee look-up rate limit applies.
    app.cache.check_lookup_rate(&me.key)?;
    if handle.is_reserved(&app.state.bank_name) {
        return Err(taken());
    }
    if app.with_db(move |db| CHOSEN.ids(db, &account)).await?.len() >= CHOSEN_MAX {
        let detail = format!("you have already chosen {CHOSEN_MAX} handles: use a generated one");
        return Err(Problem::conflict(detail).with_code(ErrorCode::ManyHandles));
    }
    Ok(())
}

fn taken() -> Problem {
    Problem::conflict("this handle is taken, or was used before: choose another")
        .with_code(ErrorCode::AliasTaken)
}

/// Builds the response to a request that registered a handle (`claim`). Retries get the same
/// response.
async fn respond(
    app: &Service,
    claim: Claim,
    chosen: Option<Handle>,
) -> Result<PaymentAlias, Problem> {
    let is_same = match chosen {
        Some(handle) => handle.digest(&app.network) == claim.digest,
        None => app.with_db(move |db| CHOSEN.get(db, &claim.request.0)).await?.is_none(),
    };
    keyed::compare("alias", claim.terms.id, &[("handle", is_same)])?;
    render(app, claim, AliasState::Active).await
}

async fn render(app: &Service, claim: Claim, state: AliasState) -> Result<PaymentAlias, Problem> {
    let Terms { id, account, scope, payer, expires_at, created_at } = claim.terms;
    let stored = app.with_db(move |db| {
        let payer = payer.map(|it| db.account(&CustomerId(it))).transpose()?.flatten();
        Ok((SPELLINGS.get(db, &claim.request.0)?, payer.map(|row| row.name)))
    });
    let (handle, payer_name) = stored.await?;
    let origin = app.public_url.as_deref().unwrap_or_default().trim_end_matches('/');
    Ok(PaymentAlias {
        id: id.to_string(),
        account: CustomerId(account).to_string(),
        link: handle
            .as_deref()
            .and_then(Handle::parse)
            .map(|it| format!("{origin}/#{}", it.fragment())),
        handle,
        scope,
        payer_name,
        status: state,
        state,
        expires_at,
        created_at,
    })
}
