//! Statement sharing between adults: requesting, granting and withdrawing consent.
//!
//! Only the end of a consent is recorded in the journal, so a restore from backup can lose a
//! consent but never revive one. Consents are not cached: every gateway reads them on each request.

use hundi_api::Done;
use hundi_gateway_payments::payments::aliases::single_use;
use hundi_gateway_payments::payments::payees;
use hundi_gateway_service::auth::recent_login;
use hundi_gateway_service::command::{act, change, read_page};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::IdempotencyScope;
use hundi_gateway_service::posting::holds;
use hundi_gateway_service::safety::projection::catch_up;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, random, validate};
use hundi_gateway_storage::db::consents::{self, Consent, ConsentScope};
use hundi_gateway_storage::db::{Database, holders, mandates};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::CustomerId;
use jiff::ToSpan;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const PURPOSE_CHARS_MAX: usize = 240;
const DAYS_MAX: u16 = 366;
const HISTORY_MONTHS_MAX: u8 = 24;
/// Maximum number of open statement-sharing consents per customer, counted separately for those
/// they started and those that others started.
const OPEN_MAX: usize = 20;

pub fn commands() -> Vec<Command> {
    vec![
        // API keys with `read` reach the handler, whose refusal has its own code.
        read_page(
            "/v1/consents",
            "List consents to share statements (refuses API keys)",
            list,
            |list| &mut list.consents,
            |it| it.id.clone(),
        )
        .scopes(&[Read]),
        change(
            Authenticated,
            "/v1/consents",
            "Share your statements, or request another customer's",
            create,
        )
        .idempotent(IdempotencyScope::Creation),
        change(Authenticated, "/v1/consents/{id}/grant", "Grant a requested consent", grant),
        act(
            Authenticated,
            "/v1/consents/{id}/withdraw",
            "Withdraw or decline a consent, and purge its data",
            withdraw,
        ),
    ]
}

/// The caller's side of a consent.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum ConsentRole {
    Owner,
    Viewer,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewConsent {
    /// `owner` shares your statements at once; `viewer` requests theirs.
    role: ConsentRole,
    /// The other customer's alias, phone number, account number or device.
    with: String,
    purpose: String,
    scope: ConsentScope,
    /// Days until the consent expires, 1 to 366.
    days: u16,
    /// Months before the current one that are also shared, up to 24.
    #[serde(default)]
    history_months: u8,
    /// The accounts that an owner shares. Defaults to all that are open now.
    accounts: Option<Vec<String>>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ConsentGrant {
    /// The accounts to share. Defaults to all that are open now.
    accounts: Option<Vec<String>>,
}

#[derive(Serialize, ToSchema)]
struct ConsentResponse {
    id: String,
    #[schema(inline)]
    status: ConsentStatus,
    role: ConsentRole,
    /// The other customer's name.
    name: String,
    purpose: String,
    scope: ConsentScope,
    accounts: Vec<String>,
    /// The first shared day.
    since: String,
    created_at: u64,
    expires_at: u64,
    /// Null while the request awaits the owner.
    granted_at: Option<u64>,
    last_used_at: Option<u64>,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum ConsentStatus {
    #[allow(dead_code, reason = "generated clients name this value")]
    Withdrawn,
    Expired,
    Active,
    Requested,
}

#[derive(Serialize, ToSchema)]
struct ConsentList {
    consents: Vec<ConsentResponse>,
}

/// Lists the customer's unexpired statement-sharing consents. Checks expiry by the system clock,
/// because the ledger's clock can lag.
pub(super) async fn open(app: &Service, me: &Customer) -> Result<Vec<Consent>, Problem> {
    let (all, now) = (load(app, me).await?, app.clock.now());
    Ok(all.into_iter().filter(|it| now < it.expires_at).collect())
}

/// Ends the customer's expired statement-sharing consents and returns the rest. Ending is
/// permanent, so it uses the ledger's clock, which ignores jumps of the system clock.
async fn load(app: &Service, me: &Customer) -> Result<Vec<Consent>, Problem> {
    if me.api_key.is_some() {
        let detail = "API keys cannot read shared statements: log in as the customer";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::CustomerOnly));
    }
    // Apply pending journal records first: another gateway may have crashed after recording a
    // withdrawn consent but before updating the database.
    catch_up(app).await?;
    let (own, now) = (me.all_accounts(), holds::bank_time(app).await?);
    let all = app.with_db(move |db| consents::involving(db, &own)).await?;
    let (open, expired): (Vec<_>, Vec<_>) = all.into_iter().partition(|it| now < it.expires_at);
    end(app, &expired).await?;
    Ok(open)
}

/// Records that each statement-sharing consent was used. Call it just before responding: if a
/// consent was withdrawn meanwhile, it fails and deletes the data stored under that consent.
pub(super) async fn confirm_use(app: &Service, ids: Vec<[u8; 16]>) -> Result<(), Problem> {
    let confirmed = app.with_db_at(move |db, now| {
        for id in &ids {
            if consents::update(db, id, |it| it.last_used_at = Some(now))?.is_none() {
                return db.change(&consents::purge_stmts(id)).map(|_| false);
            }
        }
        Ok(true)
    });
    confirmed.await?.then_some(()).ok_or_else(not_found)
}

/// Returns all accounts of the customer who holds `account`.
pub(super) fn sibling_accounts(
    db: &dyn Database,
    account: CustomerId,
) -> Result<Vec<CustomerId>, StoreError> {
    holders::holder_of(db, &account)?
        .map_or(Ok(vec![account]), |it| holders::accounts_of(db, &it.id))
}

async fn list(Call { app, by: me, .. }: Call) -> Result<ConsentList, Problem> {
    let mut consents = Vec::new();
    for consent in open(&app, &me).await? {
        consents.push(render(&app, &me, consent).await?);
    }
    Ok(ConsentList { consents })
}

async fn create(
    Call { app, by: me, .. }: Call,
    body: NewConsent,
) -> Result<ConsentResponse, Problem> {
    let purpose = validate::line(&body.purpose, "purpose", PURPOSE_CHARS_MAX)
        .map_err(|it| it.with_code(ErrorCode::BadPurpose))?;
    if !(1..=DAYS_MAX).contains(&body.days) || body.history_months > HISTORY_MONTHS_MAX {
        let detail = format!(
            "choose 1 to {DAYS_MAX} `days`, and at most {HISTORY_MONTHS_MAX} `history_months`"
        );
        return Err(Problem::input(detail).with_code(ErrorCode::BadTerms));
    }
    app.cache.check_lookup_rate(&me.key)?;
    let named = payees::resolve_payee(&app, &me, &body.with, &[]).await?;
    named.alias.iter().try_for_each(|it| single_use::require_reusable(it.terms()))?;
    let (own, other) = (me.account(None)?.0, named.account.0);
    if me.owns(&other) {
        return Err(Problem::input("this is your own account: name another customer")
            .with_code(ErrorCode::OwnAccount));
    }
    let (now, was_requested) = (holds::start_time(&app).await?, body.role == ConsentRole::Viewer);
    let (owner, viewer) = if was_requested { (other.0, own.0) } else { (own.0, other.0) };
    let month = app.state.config.zone.day(now).first_of_month();
    let new = Consent {
        id: random()?,
        owner,
        viewer,
        was_requested,
        purpose,
        scope: body.scope,
        accounts: if was_requested {
            Vec::new()
        } else {
            shared_accounts(&app, &me, body.accounts).await?
        },
        since: month.saturating_sub(i32::from(body.history_months).months()).to_string(),
        created_at: now,
        expires_at: now.saturating_add(u64::from(body.days) * 86_400),
        granted_at: (!was_requested).then_some(now),
        last_used_at: None,
    };
    let (existing, lapsed): (Vec<_>, Vec<_>) =
        load(&app, &me).await?.into_iter().partition(|it| now < it.expires_at);
    // Permanently end expired consents between the same two customers, so that setting the clock
    // back cannot revive one alongside the new consent.
    end(&app, &between_same_parties(&app, &new, &lapsed).await?).await?;
    if let Some(earlier) = between_same_parties(&app, &new, &existing).await?.pop() {
        let terms = |it: &Consent| {
            (
                it.purpose.clone(),
                it.scope,
                it.accounts.clone(),
                it.since.clone(),
                it.expires_at - it.created_at,
            )
        };
        if terms(&earlier) == terms(&new) {
            return render(&app, &me, earlier).await;
        }
        let detail =
            "a consent or request with this customer is already open: answer or withdraw it first";
        return Err(Problem::conflict(detail).with_code(ErrorCode::ConsentExists));
    }
    let initiator = |it: &Consent| CustomerId(if it.was_requested { it.viewer } else { it.owner });
    let theirs = app.with_db(move |db| consents::involving(db, &[other])).await?;
    let received = theirs.iter().filter(|it| initiator(it) != other && now < it.expires_at).count();
    if existing.iter().filter(|it| me.owns(&initiator(it))).count().max(received) >= OPEN_MAX {
        let detail = format!("one of you already has {OPEN_MAX} open consents: withdraw one first");
        return Err(Problem::conflict(detail).with_code(ErrorCode::TooManyConsents));
    }
    let added = app.with_db(move |db| consents::add(db, &new).map(|()| new)).await?;
    render(&app, &me, added).await
}

async fn grant(
    Call { app, by: me, at, .. }: Call,
    body: ConsentGrant,
) -> Result<ConsentResponse, Problem> {
    let Consent { id, owner, .. } = *find(&open(&app, &me).await?, &at)?;
    if !me.owns(&CustomerId(owner)) {
        let detail = "only the owner of the statements can grant this: wait for their answer";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::NotOwner));
    }
    let accounts = shared_accounts(&app, &me, body.accounts).await?;
    let granted = app.with_db_at(move |db, now| {
        consents::update(db, &id, |it| {
            if it.granted_at.is_none() {
                (it.granted_at, it.accounts) = (Some(now), accounts.clone());
            }
        })
    });
    render(&app, &me, granted.await?.ok_or_else(not_found)?).await
}

async fn withdraw(Call { app, by: me, at, .. }: Call) -> Result<Done, Problem> {
    let all = load(&app, &me).await?;
    // End all consents between the same two customers, because concurrent requests can create
    // duplicates.
    let ended = between_same_parties(&app, find(&all, &at)?, &all).await?;
    end(&app, &ended).await.map(|()| Done {})
}

async fn end(app: &Service, ended: &[Consent]) -> Result<(), Problem> {
    let facts = ended.iter().map(|it| Fact::ConsentEnded { id: it.id }).collect();
    recovery_records::record_all(app, facts).await
}

/// Selects the consents with the same owner and viewer as `consent`, by any of their accounts.
async fn between_same_parties(
    app: &Service,
    consent: &Consent,
    all: &[Consent],
) -> Result<Vec<Consent>, Problem> {
    let (owner, viewer) = (CustomerId(consent.owner), CustomerId(consent.viewer));
    let (owners, viewers) = app
        .with_db(move |db| Ok((sibling_accounts(db, owner)?, sibling_accounts(db, viewer)?)))
        .await?;
    let is_same = |it: &&Consent| {
        owners.contains(&CustomerId(it.owner)) && viewers.contains(&CustomerId(it.viewer))
    };
    Ok(all.iter().filter(is_same).cloned().collect())
}

async fn shared_accounts(
    app: &Service,
    me: &Customer,
    chosen: Option<Vec<String>>,
) -> Result<Vec<[u8; 16]>, Problem> {
    let account = me.account(None)?.0;
    let guardianship = app.with_db(move |db| mandates::guardianship(db, &account)).await?;
    if guardianship.is_some() || me.restrictions.guardian.is_some() {
        let detail =
            "a customer with a guardian cannot share statements: ask your guardian for a copy";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::HasGuardian));
    }
    recent_login::require(app, me).await?;
    choose_accounts(me, chosen)
}

/// Validates a choice among the customer's open accounts. `None` chooses all.
pub(super) fn choose_accounts(
    me: &Customer,
    chosen: Option<Vec<String>>,
) -> Result<Vec<[u8; 16]>, Problem> {
    let mut accounts: Vec<_> = match chosen {
        Some(chosen) => {
            chosen.iter().map(|it| Ok(me.account(Some(it))?.0.0)).collect::<Result<_, Problem>>()?
        }
        None => me.accounts.iter().map(|(id, _)| id.0).collect(),
    };
    if accounts.is_empty() {
        return Err(Problem::input("choose at least one account").with_code(ErrorCode::NoAccount));
    }
    accounts.sort_unstable();
    accounts.dedup();
    Ok(accounts)
}

fn find<'a>(all: &'a [Consent], id: &str) -> Result<&'a Consent, Problem> {
    all.iter().find(|it| CustomerId(it.id).to_string() == id).ok_or_else(not_found)
}

fn not_found() -> Problem {
    Problem::not_found("this consent has ended or does not exist: reload to see the open ones")
        .with_code(ErrorCode::NoConsent)
}

async fn render(
    app: &Service,
    me: &Customer,
    consent: Consent,
) -> Result<ConsentResponse, Problem> {
    let Consent {
        id,
        owner,
        viewer,
        purpose,
        scope,
        accounts,
        since,
        created_at,
        expires_at,
        granted_at,
        last_used_at,
        ..
    } = consent;
    let is_owner = me.all_accounts().contains(&CustomerId(owner));
    let (role, other) =
        if is_owner { (ConsentRole::Owner, viewer) } else { (ConsentRole::Viewer, owner) };
    let name = app
        .with_db(move |db| db.account(&CustomerId(other)))
        .await?
        .map(|row| row.name)
        .unwrap_or_default();
    let accounts = accounts.into_iter().map(|it| CustomerId(it).to_string()).collect();
    let id = CustomerId(id).to_string();
    let status = match granted_at {
        _ if expires_at <= app.clock.now() => ConsentStatus::Expired,
        Some(_) => ConsentStatus::Active,
        None => ConsentStatus::Requested,
    };
    Ok(ConsentResponse {
        id,
        status,
        role,
        name,
        purpose,
        scope,
        accounts,
        since,
        created_at,
        expires_at,
        granted_at,
        last_used_at,
    })
}
