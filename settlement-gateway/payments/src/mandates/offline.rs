//! Offline payments under a delegation or guardianship: reports their status, and enrols the device
//! keys with which delegates pay from the owner's account.

use super::{find_own, load, require_role};
use crate::offline::supervised;
use crate::policy::offline_funds::{OfflineFunds, own_devices};
use crate::risk::auto_limits::load_limits;
use data_encoding::BASE32_NOPAD;
use hundi_gateway_service::auth::recent_login;
use hundi_gateway_service::command::act;
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::IdempotencyScope;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::InvitationId;
use hundi_gateway_storage::db::delegate_keys::{DelegateKey, INVITATIONS, KEYS, KeyInvitation};
use hundi_gateway_storage::db::mandates::{Kind, Mandate, OFFLINE_STOPS};
use hundi_gateway_types::base::delegate_mark;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::mandates::{KeyInvitationResponse, OfflineStatus, Role};
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;
use hundi_ledger::id::{AuthorId, PublicKey, SealingKey};
use hundi_service::money::parse_currency;

const INVITATION_SECONDS: u64 = 600;
/// Maximum number of device keys over a delegation's lifetime. Each retired key is frozen, and
/// every phone must store that freeze.
const KEYS_MAX: usize = 32;

pub(super) fn commands() -> Vec<Command> {
    vec![
        act(
            Authenticated,
            "/v1/delegations/{id}/offline-key",
            "Get an invitation to enrol an offline key",
            invite,
        )
        .idempotent(IdempotencyScope::Creation),
    ]
}

async fn invite(Call { app, by: me, at: id, .. }: Call) -> Result<KeyInvitationResponse, Problem> {
    let (mandate, role) = find_own(&app, &me, Kind::Delegation, &id).await?;
    require_role(role, Role::Spender)?;
    app.cache.check_update_rate(&me.key)?;
    recent_login::require(&app, &me).await?;
    check_may_enrol(&app, &mandate).await?;
    let (secret, expires) = (random()?, app.clock.now().saturating_add(INVITATION_SECONDS));
    let invitation = KeyInvitation { mandate: mandate.id, expires, key: None };
    let insert =
        INVITATIONS.adding(&InvitationId::of(&secret).0, Some(mandate.id.0), &invitation)?;
    app.with_db(move |db| {
        db.change(&[INVITATIONS.forgetting_about(&invitation.mandate.0), insert])
    })
    .await?;
    Ok(KeyInvitationResponse { invitation: BASE32_NOPAD.encode(&secret), expires_at: expires })
}

async fn check_may_enrol(app: &Service, mandate: &Mandate) -> Result<(), Problem> {
    let (id, funds) = (mandate.id, OfflineFunds::load(app, mandate).await?);
    if supervised::limit(app, mandate, &funds).await? == 0 {
        let detail =
            "this delegation has no offline limit now: pay online, or ask the account's owner";
        return Err(Problem::conflict(detail).with_code(ErrorCode::NoOfflineLimit));
    }
    if app.with_db(move |db| KEYS.ids(db, &id.0)).await?.len() >= KEYS_MAX {
        let detail = format!(
            "this delegation has used all {KEYS_MAX} offline keys: ask the owner for a new delegation"
        );
        return Err(Problem::conflict(detail).with_code(ErrorCode::ManyKeys));
    }
    Ok(())
}

/// Enrols a delegate's device key on the account owner's account, replacing the delegate's previous
/// key. Idempotent. Returns false if there is no such invitation for this key.
pub async fn redeem(
    app: &Service,
    id: InvitationId,
    key: PublicKey,
    sealing: SealingKey,
) -> Result<bool, Problem> {
    let claimed = app.with_db_at(move |db, now| match INVITATIONS.get(db, &id.0)? {
        Some(open) if open.key.is_none() && now < open.expires => {
            INVITATIONS.swap(db, &id.0, &open, &KeyInvitation { key: Some(key.0), ..open })
        }
        other => Ok(other),
    });
    let Some(invitation) = claimed.await?.filter(|it| it.key == Some(key.0)) else {
        return Ok(false);
    };
    let (mandate, marker) = (
        load(app, invitation.mandate).await?,
        DelegateKey { key: key.0, mandate: invitation.mandate },
    );
    let known = app
        .bank
        .ask(move |bank| (bank.authors().contains_key(&key), bank.knows_sealing_key(&sealing)));
    let (is_enrolled, is_sealing_taken) = known.await?;
    let stored = || app.with_db(move |db| KEYS.get(db, &key.0));
    if !is_enrolled && !is_sealing_taken && stored().await?.is_none() {
        check_may_enrol(app, &mandate).await?;
        recovery_records::record(app, Fact::DelegateKey(marker)).await?;
    }
    if stored().await? != Some(marker) || is_sealing_taken && !is_enrolled {
        return Err(Problem::conflict("this key is already in use: create a new one")
            .with_code(ErrorCode::KeyInUse));
    }
    if !is_enrolled {
        let (customer, currency) = (
            CustomerId(mandate.supervisor),
            parse_currency(&mandate.currency).map_err(Problem::internal)?,
        );
        app.bank
            .handle(vec![Input::Enrol {
                customer,
                key,
                sealing,
                currency,
                display_name: delegate_mark::name(),
            }])
            .await?;
    }
    supervised::reconcile(app, mandate.id, true).await.map(|()| true)
}

pub(super) async fn status(
    app: &Service,
    mandate: &Mandate,
    funds: &OfflineFunds,
) -> Result<OfflineStatus, Problem> {
    let (id, policy, limit_minor) =
        (mandate.id, &mandate.policy, supervised::limit(app, mandate, funds).await?);
    let key = funds.active().pop().filter(|_| mandate.kind == Kind::Delegation);
    let [allowed, denied] = [&policy.allow_payees, &policy.deny_payees]
        .map(|it| if limit_minor > 0 { &it[..] } else { &[] });
    Ok(OfflineStatus {
        limit_minor,
        reserved_minor: funds.unspent(),
        stopped_for: app.with_db(move |db| OFFLINE_STOPS.get(db, &id.0)).await?,
        key: key.map(|key| AuthorId { bank: app.number, key }.to_string()),
        time_zone: app.state.config.zone.name().to_owned(),
        allow_devices: named_devices(app, allowed).await?,
        deny_devices: named_devices(app, denied).await?,
    })
}

/// Lists the devices of `accounts` that publish their owner's name. The others stay anonymous.
async fn named_devices(app: &Service, accounts: &[[u8; 16]]) -> Result<Vec<String>, Problem> {
    if accounts.is_empty() {
        return Ok(Vec::new());
    }
    let accounts: Vec<_> = accounts.iter().copied().map(CustomerId).collect();
    let devices = app.bank.ask(move |bank| {
        let terminals = accounts.iter().flat_map(|it| terminal_key::of_account(bank, it));
        (own_devices(bank, &accounts), terminals.collect::<Vec<_>>())
    });
    let (keys, terminals) = devices.await?;
    let named = load_limits(app, Some(keys)).await?.into_iter().filter(|(_, it)| it.is_named);
    Ok(named
        .map(|(key, _)| key)
        .chain(terminals)
        .map(|key| AuthorId { bank: app.number, key }.to_string())
        .collect())
}
