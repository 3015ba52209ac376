//! Recovery codes: a customer replaces a lost or wiped wallet without staff.
//!
//! A code is the secret of an invitation that is created when the code is used, and that confirms
//! itself. Using it blocks the device that made it, and starts a cooling-off period.

use super::devices::{account_devices, reserve};
use data_encoding::BASE32_NOPAD;
use hundi_api::phone_wallet::RecoveryPreview;
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_payments::offline::grants::freeze_lost;
use hundi_gateway_payments::offline::limits;
use hundi_gateway_payments::risk::auto_limits::{self, load_limits};
use hundi_gateway_service::auth::passwords;
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record, record_all};
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::recovery_codes::{self, CoolingOff, RecoveryCode, Replacement};
use hundi_gateway_storage::db::{
    Guest, INVITATION_SECONDS, Invitation, InvitationId, customer_details, devices, holders,
    invitations,
};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::customer_details::PausedBy;
use hundi_journal::account::{Account, CustomerId};
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::join::INVITATION_BYTES;
use hundi_ledger::money::Amount;
use hundi_ledger::record::freeze::FreezeReason;
use serde::Serialize;
use serde_json::json;

const DAY_SECONDS: u64 = 86_400;
/// Long enough for the owner to notice a replacement, and shorter than the life of an offline limit.
const COOLING_OFF_SECONDS: u64 = 2 * DAY_SECONDS;
/// How long a code waits unless it is a new device's first. A thief could make one on a stolen phone,
/// so blocking the phone within this time voids it.
const WAITING_SECONDS: u64 = 3 * DAY_SECONDS;
/// "SAVE" in Base32. Every code starts with it, so that a wallet can tell one from an invitation.
const MARKER: u128 = 0x9_02A4;
const RANDOM_BITS: u32 = 108;
/// Wrong attempts are counted by this many first bytes of the secret, so that nobody can lock out a
/// code that they have not seen.
const LOCKOUT_PREFIX_BYTES: usize = 7;

/// A device's recovery code. Times are in Unix seconds, and null if it has none.
#[derive(Debug, Serialize)]
pub struct RecoveryStatus {
    created_at: Option<u64>,
    usable_from: Option<u64>,
    /// The secret, in groups of four characters. It is returned only once.
    #[serde(skip_serializing_if = "Option::is_none")]
    code: Option<String>,
}

impl From<Option<RecoveryCode>> for RecoveryStatus {
    fn from(stored: Option<RecoveryCode>) -> Self {
        let (created_at, usable_from) = stored.map(|it| (it.created_at, it.usable_from)).unzip();
        Self { created_at, usable_from, code: None }
    }
}

pub async fn status(
    app: &Service,
    account: CustomerId,
    device: PublicKey,
) -> Result<RecoveryStatus, Problem> {
    Ok(app.with_db(move |db| recovery_codes::of_device(db, &account, &device)).await?.into())
}

/// Creates a device's code, and voids its earlier one.
pub async fn create(
    app: &Service,
    account: CustomerId,
    device: PublicKey,
) -> Result<RecoveryStatus, Problem> {
    app.cache.check_update_rate(&device.to_string())?;
    let now = app.clock.now();
    let usable_from = app.with_db(move |db| {
        let is_new = db.device(&device)?.is_some_and(|it| now < it.joined + DAY_SECONDS);
        let is_first = is_new && recovery_codes::of_device(db, &account, &device)?.is_none();
        let from = if is_first { now } else { now + WAITING_SECONDS };
        // Each replacement would otherwise bring another limit.
        Ok(recovery_codes::cooling_off(db, &account, now)?.map_or(from, |it| from.max(it.until)))
    });
    let random = u128::from_be_bytes(random()?);
    let secret = (MARKER << RANDOM_BITS | random >> (u128::BITS - RANDOM_BITS)).to_be_bytes();
    let code = RecoveryCode {
        hash: InvitationId::of(&secret).0,
        account: account.0,
        device: device.0,
        created_at: now,
        usable_from: usable_from.await?,
    };
    record(app, Fact::RecoveryCode(code)).await?;
    let text = BASE32_NOPAD.encode(&secret);
    let groups = text.as_bytes().chunks(4).map(String::from_utf8_lossy);
    Ok(RecoveryStatus { code: Some(Vec::from_iter(groups).join("-")), ..Some(code).into() })
}

/// If `secret` is a usable code, creates its invitation and claims it for `guest`. Returns `None` for
/// an unknown secret.
pub async fn redeem(
    app: &Service,
    secret: &[u8; INVITATION_BYTES],
    guest: Guest,
) -> Result<Option<Invitation>, Problem> {
    let (id, now) = (InvitationId::of(secret), guest.joined);
    let Some((code, row)) = find_usable(app, secret, Some(guest.author)).await? else {
        return Ok(None);
    };
    let (account, device) = (CustomerId(code.account), PublicKey(code.device));
    let standing =
        load_limits(app, Some(vec![device])).await?.pop().map(|it| it.1).unwrap_or_default();
    let invitation = Invitation {
        id,
        name: row.name,
        currency: row.currency,
        limit: standing.limit,
        fund: Amount::ZERO,
        shows_name: standing.is_named,
        expires: now + INVITATION_SECONDS,
        account: Some(account),
        guest: None,
        confirmed: None,
    };
    let claimed = app.with_db(move |db| {
        // Of two concurrent requests, one finds the other's invitation.
        let inserted = db.invite(&invitation);
        db.claim(&id, &guest)?.map_or(inserted.map(|()| None), |it| Ok(Some(it)))
    });
    claimed.await
}

/// Says what using a code would leave set aside, and changes nothing. Returns `None` for an unknown
/// secret, and an empty preview for an invitation or a used code, of which only joining can tell more.
pub async fn preview(
    app: &Service,
    secret: &[u8; INVITATION_BYTES],
) -> Result<Option<RecoveryPreview>, Problem> {
    let id = InvitationId::of(secret);
    if app.with_db(move |db| invitations::find(db, &id)).await?.is_some() {
        return Ok(Some(RecoveryPreview::default()));
    }
    let Some((code, row)) = find_usable(app, secret, None).await? else { return Ok(None) };
    let (account, currency) = (Account::Customer(CustomerId(code.account)), row.currency);
    let held = app.bank.ask(move |bank| {
        let key = PublicKey(code.device);
        let (reserved, back_by) = reserve(bank, &key);
        let own = reserved.saturating_sub(bank.lent_to(&key).minor());
        ((own, back_by.filter(|_| own > 0)), available_balance(bank, account, currency))
    });
    let ((reserved_minor, back_by), balance_minor) = held.await?;
    Ok(Some(RecoveryPreview {
        currency: Some(currency.code()),
        reserved_minor,
        back_by,
        back_on: back_by.map(|it| app.state.config.zone.day(it).to_string()),
        is_all_reserved: reserved_minor > 0 && balance_minor == 0,
    }))
}

/// Finds a code and its account, and checks that `newcomer` could use it. An unknown secret counts
/// towards the lockout.
async fn find_usable(
    app: &Service,
    secret: &[u8; INVITATION_BYTES],
    newcomer: Option<PublicKey>,
) -> Result<Option<(RecoveryCode, AccountRow)>, Problem> {
    let (id, now) = (InvitationId::of(secret), app.clock.now());
    let lockout = format!("recovery:{}", BASE32_NOPAD.encode(&secret[..LOCKOUT_PREFIX_BYTES]));
    passwords::record_attempt_with(app, &lockout, now, "codes", "or visit your bank").await?;
    let Some(code) = app.with_db(move |db| recovery_codes::find(db, &id)).await? else {
        return Ok(None);
    };
    passwords::reset_attempts(app, &lockout).await?;
    let row = find_open_account(app, CustomerId(code.account)).await?.ok_or_else(void)?;
    check_usable(app, code, newcomer).await?;
    Ok(Some((code, row)))
}

fn void() -> Problem {
    let detail = "this recovery code no longer works: use your newest one, or visit your bank";
    Problem::forbidden(detail).with_code(ErrorCode::RecoveryVoid)
}

/// Returns the code behind a claimed invitation, if any. It is checked again, because the device may
/// have claimed it long ago without finishing.
pub async fn behind(
    app: &Service,
    invitation: &Invitation,
    newcomer: PublicKey,
) -> Result<Option<RecoveryCode>, Problem> {
    let id = invitation.id;
    let code = app.with_db(move |db| recovery_codes::find(db, &id)).await?;
    if let Some(code) = code {
        check_usable(app, code, Some(newcomer)).await?;
    }
    Ok(code)
}

async fn check_usable(
    app: &Service,
    code: RecoveryCode,
    newcomer: Option<PublicKey>,
) -> Result<(), Problem> {
    let (account, device) = (CustomerId(code.account), PublicKey(code.device));
    let known = app.bank.ask(move |bank| {
        let position = |key: &PublicKey| bank.authors().get_index_of(key);
        let devices = account_devices(bank, None, account);
        let is_later =
            |key: &PublicKey| Some(*key) != newcomer && position(key) > position(&device);
        let has_successor = devices.iter().any(|(key, _)| is_later(key));
        let author = bank.authors().get(&device)?;
        Some((author.freeze.map(|it| it.reason), author.proof.is_some(), has_successor))
    });
    let (freeze, has_double_spent, has_successor) = known.await?.ok_or_else(void)?;
    let stored = app.with_db(move |db| {
        let pause = customer_details::paused(db, &account)?;
        let is_barred = holders::is_login_revoked(db, &account)?
            || pause.is_some_and(|it| it.by == PausedBy::Bank);
        Ok((is_barred, devices::stopped(db, &device)?))
    });
    let (is_barred, stopped_at) = stored.await?;
    let is_void = match freeze {
        None => false,
        // The journal alone shows that a code is used, so no restore revives it.
        Some(FreezeReason::Lost) => {
            has_successor || stopped_at.is_some_and(|at| at < code.usable_from)
        }
        Some(_) => true,
    };
    if is_void || is_barred || has_double_spent || code.usable_from == RecoveryCode::NEVER {
        return Err(void());
    }
    if app.clock.now() < code.usable_from {
        let zone = &app.state.config.zone;
        let (day, time) = (zone.day(code.usable_from), zone.time(code.usable_from));
        let detail =
            format!("this recovery code works from {day}, {time}: wait, or visit your bank");
        let early = Problem::forbidden(detail).with_code(ErrorCode::RecoveryEarly);
        return Err(early.with_params(json!({ "usable_from": code.usable_from })));
    }
    Ok(())
}

/// Blocks the old device, gives the enrolled new one its limit, and confirms it. Idempotent: the
/// device repeats its request until it is confirmed. Its cover follows at its first contact.
pub async fn complete(
    app: &Service,
    code: RecoveryCode,
    invitation: &Invitation,
    author: AuthorId,
) -> Result<(), Problem> {
    let (id, now) = (invitation.id, app.clock.now());
    let (account, until) = (code.account, now + COOLING_OFF_SECONDS);
    let period = CoolingOff { account, device: author.key.0, until };
    let replacement = Replacement { account, old: code.device, new: author.key.0 };
    record_all(app, vec![Fact::CoolingOff(period), Fact::Replacement(replacement)]).await?;
    let old = PublicKey(code.device);
    let is_scored =
        !auto_limits::score_based(app, &load_limits(app, Some(vec![old])).await?).await?.is_empty();
    freeze_lost(app, old, None).await?;
    if is_scored || !invitation.limit.is_zero() {
        let limit = (!is_scored).then_some(invitation.limit);
        limits::set_limit(app, author, limit, Some(invitation.shows_name), false).await?;
    } else if invitation.shows_name {
        limits::show_name(app, author, CustomerId(account)).await?;
    }
    app.with_db(move |db| db.confirm(&id, now)).await
}
