//! Device authorisation: enrol a device, issue it an offline spending allowance (grant), or block
//! (freeze) it.
//!
//! An author is a device, identified by its signing key. Its sealing key is its public encryption
//! key.

use crate::accounts::trial_balance::available_balance;
use crate::accounts::{debts, manage};
use crate::offline::{integrity, liability, limits, renewal, supervised};
use crate::policy::changes::{stop_shared_access, suspend_compromised};
use crate::risk::auto_limits;
use blake3::Hash;
use hundi_api::customer::DeviceStatus;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::auth::staff_login::revoke_owner_sessions;
use hundi_gateway_service::command::{Call, Command, change, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record};
use hundi_gateway_service::{Service, amount, parse, parse_author};
use hundi_gateway_storage::db::delegate_keys::KEYS;
use hundi_gateway_storage::db::guardians;
use hundi_gateway_storage::db::recovery_codes::{self, RecoveryCode};
use hundi_gateway_storage::db::{devices, if_migrated, mandates};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::grants::{
    Device, DeviceLimit, Freeze, FreezeReason as Reason, FrozenDevice, Grant, IssueGrant,
    IssuedGrant,
};
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::event::Change;
use hundi_journal::input::{GrantTerms, Input};
use hundi_journal::state::{GrantState, Source};
use hundi_ledger::id::{AuthorId, PublicKey, SealingKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::freeze::FreezeReason;
use serde_json::Value;
use std::num::NonZeroU8;

pub fn commands() -> Vec<Command> {
    vec![
        change(Reviewer, "/v1/grants", "Issue a one-off offline spending grant", issue)
            .scopes(MANAGE_FUNDS)
            .not_retryable()
            .grants_access(enrolment_account),
        read("/v1/grants/{author}", "Get a device with its limit and grants", show).scopes(&[Read]),
        change(Support, "/v1/freezes", "Freeze a device", freeze).scopes(&[Manage]),
    ]
}

async fn issue(Call { app, .. }: Call, body: IssueGrant) -> Result<IssuedGrant, Problem> {
    let (customer, row) = manage::find_open(&app, &body.account).await?;
    let author = parse_author(&app, &body.author)?;
    let mut terms = app.bank.ask(|bank| bank.penalty()).await?.applied_to(terms(&body)?);
    let mut inputs =
        enrol(&app, customer, row.currency, author, body.sealing_key.as_deref()).await?;
    // A new device with a zero limit only receives payments, so enrol it without an offline
    // spending allowance (grant).
    if body.limit_minor > 0 || inputs.is_empty() {
        // Staff must be able to issue grants as soon as a bank returns from a long outage.
        app.clock.accept_outage();
        if app.clock.is_doubted() {
            let detail = "the gateway's clock has jumped, so no grant can be dated: correct it, or \
                          try again in ten minutes";
            return Err(Problem::unavailable(detail).with_code(ErrorCode::ClockDoubted));
        }
        integrity::check_unrestricted(&app, author.key).await?;
        supervised::check_no_guardian(&app, customer).await?;
        liability::check_unblocked(&app, customer).await?;
        terms.cap = check_maximums(&app, (customer, row.currency), &body).await?.min(terms.cap);
        if body.credit && debts::is_debtor(&app, customer).await? {
            let detail = "this account owes the bank money, so it gets no credit: collect the debt \
                          or write it off first";
            return Err(Problem::conflict(detail));
        }
        inputs.push(Input::IssueGrant { author: author.key, terms });
    }
    let outputs = app.bank.handle(inputs).await?;
    let events = outputs.iter().flat_map(|outputs| &outputs.events);
    let serials = events.filter_map(|event| match &event.change {
        Change::GrantIssued { grant, .. } => Some(grant.serial.0),
        _ => None,
    });
    let serial = serials.max();
    Ok(IssuedGrant { author: author.to_string(), serial })
}

/// Refuses a grant that asks for more than the KYC tier or the bank allows offline. Returns the
/// largest payment that they allow.
async fn check_maximums(
    app: &Service,
    (account, currency): (CustomerId, Currency),
    body: &IssueGrant,
) -> Result<Amount, Problem> {
    let tier = app.with_db(move |db| renewal::kyc_tier(db, &account)).await?;
    let limits = app.state.limits.of(currency);
    let (limit_max, payment_max) =
        (limits.offline_limit_max(currency), limits.offline_payment_max(tier, currency));
    let (what, most) = if body.limit_minor > limit_max.minor() {
        ("the bank's maximum offline limit", limit_max)
    } else if body.cap_minor > Some(payment_max.minor()) {
        ("this customer's maximum offline payment", payment_max)
    } else {
        return Ok(payment_max);
    };
    Err(Problem::conflict(format!(
        "{what} is {}: ask for no more",
        hundi_service::money::show(most.minor(), currency)
    )))
}

/// Returns the account to which a request adds a device, if any. A request counts as an enrolment
/// if it includes the device's public encryption key, `sealing_key`.
pub(crate) fn enrolment_account(_: &str, body: &Value) -> Option<String> {
    let field = |name: &str| body.get(name).and_then(Value::as_str);
    field("sealing_key").and(field("account")).map(str::to_owned)
}

fn terms(body: &IssueGrant) -> Result<GrantTerms, Problem> {
    let mut terms = GrantTerms::prefunded(amount(body.limit_minor)?);
    terms.cap = body.cap_minor.map_or(Ok(terms.cap), amount)?;
    terms.guarantee = body.guarantee_minor.map_or(Ok(terms.guarantee), amount)?;
    terms.source = if body.credit { Source::Credit } else { Source::Prefunded };
    terms.expiry_seconds = body.expires_s.unwrap_or(terms.expiry_seconds);
    terms.claim_seconds = body.claim_s.unwrap_or(terms.claim_seconds);
    terms.unsettled_max = body.unsettled_max.map_or(terms.unsettled_max, NonZeroU8::get);
    terms.bearer = body.bearer;
    Ok(terms)
}

/// Returns the commands that enrol a device, or none if it is already enrolled. Fails if it belongs
/// to another customer.
pub async fn enrol(
    app: &Service,
    customer: CustomerId,
    currency: Currency,
    author: AuthorId,
    sealing: Option<&str>,
) -> Result<Vec<Input>, Problem> {
    manage::check_not_house(&customer)?;
    supervised::check_not_delegate_key(app, author.key).await?;
    let sealing: Option<SealingKey> =
        sealing.map(|text| parse(text, "sealing key (as `hundi id` prints it)")).transpose()?;
    let lookup = app.bank.ask(move |bank| {
        let held = bank.authors().get(&author.key).map(|held| (held.customer, held.sealing));
        (held, sealing.is_some_and(|key| bank.knows_sealing_key(&key)))
    });
    let (held, is_taken) = lookup.await?;
    match (held, sealing) {
        // Reject an encryption key that belongs to another device: the new device could not decrypt
        // payments sent to it, and the key cannot be changed after enrolment.
        (None, Some(_)) if is_taken => Err(Problem::input(
            "this sealing key is another device's: copy both keys from what `hundi id` prints on the new one",
        )),
        (Some((owner, _)), _) if owner != customer => {
            Err(Problem::conflict(format!("{author} is a device of another account")))
        }
        (Some((_, held)), Some(given)) if held != given => Err(Problem::conflict(format!(
            "{author} is enrolled with another sealing key: check what `hundi id` prints"
        ))),
        (Some(_), _) => Ok(Vec::new()),
        (None, Some(sealing)) => {
            let key = author.key;
            Ok(vec![Input::Enrol { customer, key, sealing, currency, display_name: None }])
        }
        (None, None) => Err(Problem::input(format!(
            "{author} is not enrolled yet: give its sealing key, as `hundi id` prints it"
        ))),
    }
}

async fn show(Call { app, at: author, .. }: Call) -> Result<Device, Problem> {
    let id = parse_author(&app, &author)?;
    let mut shown = show_author(&app, id).await?;
    let (network, last) = (app.network, shown.grants.last().map_or(0, |it| it.serial));
    if shown.grants.len() <= last.into() {
        let past = app.bank.ask(|bank| bank.past().clone()).await?;
        let archived = app.with_journal(move |journal| {
            let archived = past.archived_grants(&network, &id.key, Serial(last));
            journal.sound().map(|()| archived)
        });
        // The sort is stable, so a grant that is back in memory keeps that state.
        shown.grants.extend(archived.await?.values().map(|it| describe_grant(it, 0)));
        shown.grants.sort_by_key(|it| it.serial);
        shown.grants.dedup_by_key(|it| it.serial);
    }
    Ok(shown)
}

fn render(bank: &Bank, id: &AuthorId) -> Option<Device> {
    let author = bank.authors().get(&id.key)?;
    Some(Device {
        id: id.to_string(),
        status: author.freeze.map_or(DeviceStatus::Active, |_| DeviceStatus::Frozen),
        created_at: None,
        account: author.customer.to_string(),
        sealing_key: author.sealing.to_string(),
        currency: author.currency.code(),
        frozen: author.freeze.map(|freeze| reason_name(freeze.reason).to_owned()),
        proven: author.proof.is_some(),
        frontier: author.frontier().map(|frontier| frontier.sequence),
        carry_to: author.carry_to,
        crowded_until: author.crowded_until().map(u64::from),
        grants: author.grants.values().map(|grant| render_grant(bank, id, grant)).collect(),
        standing: None,
    })
}

fn render_grant(bank: &Bank, author: &AuthorId, state: &GrantState) -> Grant {
    let reserve = Account::Reserve(*author, state.grant.serial);
    describe_grant(state, available_balance(bank, reserve, state.grant.currency))
}

fn describe_grant(state: &GrantState, reserved_minor: u64) -> Grant {
    let grant = &state.grant;
    Grant {
        serial: grant.serial.0,
        limit_minor: grant.limit.minor(),
        cap_minor: grant.cap.minor(),
        guarantee_minor: grant.guarantee.minor(),
        credit: state.source == Source::Credit,
        bearer: grant.is_bearer(),
        not_before: u64::from(grant.not_before),
        expiry: u64::from(grant.expiry),
        claim_until: u64::from(grant.claim_until),
        settled_minor: state.settled.minor(),
        reserved_minor,
        closed: state.closed,
        ended: state.ended,
    }
}

async fn freeze(Call { app, .. }: Call, body: Freeze) -> Result<FrozenDevice, Problem> {
    let author = parse_author(&app, &body.author)?;
    let reason = match body.reason {
        Reason::Lost => FreezeReason::Lost,
        Reason::Decision => FreezeReason::Decision,
    };
    let key = author.key;
    freeze_now(&app, key, reason).await?;
    revoke_access(&app, key, None).await?;
    let held = app.bank.ask(move |bank| bank.authors().get(&key).and_then(|held| held.freeze));
    let held = held.await?;
    Ok(FrozenDevice {
        author: author.to_string(),
        reason: held.map(|freeze| reason_name(freeze.reason).to_owned()),
        epoch: held.map(|freeze| freeze.epoch),
    })
}

/// Freezes a device and publishes the bank's periodic signed status update (bulletin) ahead of
/// schedule, so that payees learn of the freeze sooner.
async fn freeze_now(app: &Service, author: PublicKey, reason: FreezeReason) -> Result<(), Problem> {
    app.bank.handle(vec![Input::Freeze { author, reason }, Input::Bulletin]).await?;
    void_recovery_code(app, author, reason).await
}

/// Voids a frozen device's recovery code. After a loss, one that already works stays valid: only one
/// that still waits can be the thief's.
async fn void_recovery_code(
    app: &Service,
    author: PublicKey,
    reason: FreezeReason,
) -> Result<(), Problem> {
    let owner = app.bank.ask(move |bank| Some(bank.authors().get(&author)?.customer)).await?;
    let Some(owner) = owner else { return Ok(()) };
    let code = app.with_db(move |db| recovery_codes::of_device(db, &owner, &author)).await?;
    match code.filter(|it| reason != FreezeReason::Lost || it.usable_from > app.clock.now()) {
        Some(code) if code.usable_from != RecoveryCode::NEVER => {
            let void = RecoveryCode { usable_from: RecoveryCode::NEVER, ..code };
            record(app, Fact::RecoveryCode(void)).await
        }
        _ => Ok(()),
    }
}

/// Freezes a lost device and revokes its owner's sessions, except the session `but`. A device
/// already reported lost is not frozen again.
pub async fn freeze_lost(
    app: &Service,
    author: PublicKey,
    but: Option<Hash>,
) -> Result<(), Problem> {
    let held = app.bank.ask(move |bank| bank.authors().get(&author)?.freeze).await?;
    if held.is_none_or(|held| held.reason != FreezeReason::Lost) {
        freeze_now(app, author, FreezeReason::Lost).await?;
    }
    revoke_access(app, author, but).await
}

/// Revokes the owner's sessions, so that a frozen device cannot pay online either, and records the
/// freeze time.
async fn revoke_access(app: &Service, author: PublicKey, but: Option<Hash>) -> Result<(), Problem> {
    let delegation = app.with_db(move |db| {
        KEYS.get(db, &author.0)?.map_or(Ok(None), |it| mandates::find(db, &it.mandate))
    });
    // This key belongs to a delegate who pays from the account. It gives no access to the owner's
    // login, so only suspend the delegation.
    if let Some(delegation) = delegation.await? {
        return suspend_compromised(app, &delegation).await;
    }
    revoke_owner_sessions(app, author, but).await?;
    if let Some(owner) =
        app.bank.ask(move |bank| Some(bank.authors().get(&author)?.customer)).await?
    {
        stop_shared_access(app, owner).await?;
    }
    app.with_db_at(move |db, now| if_migrated(devices::stop(db, &author, now))).await
}

pub fn reason_name(reason: FreezeReason) -> &'static str {
    match reason {
        FreezeReason::Contradiction => "contradiction",
        FreezeReason::Lost => "lost",
        FreezeReason::Decision => "decision",
    }
}

pub(crate) async fn show_author(app: &Service, id: AuthorId) -> Result<Device, Problem> {
    let shown = app.bank.ask(move |bank| render(bank, &id)).await?;
    let missing =
        || Problem::not_found(format!("{id} is not enrolled: `grant issue` enrols a device"));
    let mut shown = shown.ok_or_else(missing)?;
    shown.created_at = app.with_db(move |db| db.device(&id.key)).await?.map(|it| it.joined);
    let standing = auto_limits::load_limits(app, Some(vec![id.key])).await?;
    let Some((_, held)) = standing.first().copied() else { return Ok(shown) };
    let lookup = app.bank.ask(move |bank| {
        let author = bank.authors().get(&id.key);
        author.map(|it| (it.customer, it.currency, bank.has_ended(it, &held)))
    });
    let Some((customer, currency, ended)) = lookup.await? else { return Ok(shown) };
    let guardian = app.with_db(move |db| if_migrated(guardians::allowance_for(db, &customer)));
    let by_score = !crate::risk::auto_limits::score_based(app, &standing).await?.is_empty();
    let limit = limits::render(&held, guardian.await?.as_ref(), currency, by_score);
    let limit = limits::within_maximum(app, limit, currency);
    shown.standing = Some(DeviceLimit { limit, ended });
    Ok(shown)
}
