//! Imports users, offline tokens and used payment nonces from the server of payapp, a legacy app
//! (docs/operating/migrate.md).
//!
//! Every step is idempotent. Each opening balance has a reference derived from its account, so it
//! is posted once however often an import runs. So has each correction that staff book for it.

use crate::dto::imports::{
    ImportBatch, ImportOutcome, ImportStatus, ImportedNonce, ImportedToken, ImportedUser,
    UserOutcome,
};
use crate::{CONFIRMATION_TIMEOUT, GRACE, OFFLINE_LIFETIME, derive_id, legacy_sessions, profile};
use futures::{StreamExt, TryStreamExt, stream};
use hundi_gateway_payments::risk::reviews::flag;
use hundi_gateway_service::auth::passwords;
use hundi_gateway_service::command::{Call, Command, change};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, amount, audit_log, parse, random, validate};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::compat::{self, ExpiringAmount, Imported, TOKENS, Token};
use hundi_gateway_storage::db::holders::{self, Holder, Phone, State};
use hundi_gateway_storage::db::{customer_details, notes};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::customer_details::{Details, Pause, PausedBy};
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_ledger::money::Currency;
use hundi_service::money::{parse_currency, show, show_number};
use serde::{Deserialize, Serialize};
use serde_json::json;

const PATH: &str = "/v1/imports/payapp";
/// Number of users imported concurrently, so that their writes share commits.
const CONCURRENT_USERS: usize = 16;
const TIER_MAX: u8 = 3;

/// Payments already made on the legacy server before the import, keyed by payer and nonce.
const NONCES: Collection<UsedNonce> = Collection::of("imported nonce");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UsedNonce {
    /// `None` if the old server debited the payer without crediting anybody.
    pub(crate) payee: Option<[u8; 16]>,
    pub(crate) minor: u64,
}

pub fn commands() -> Vec<Command> {
    // A change request would copy the password hashes into the audit log.
    vec![change(Admin, PATH, "Import a batch of payapp's data", import).without_change_request()]
}

fn nonce_key(payer: CustomerId, nonce: &str) -> [u8; 16] {
    let nonce = nonce.replace('-', "").to_ascii_lowercase();
    derive_id("hundi 2026 imported nonce", &[&payer.0, nonce.as_bytes()].concat())
}

/// Returns the payment that the legacy server made under this payer's nonce, if any.
pub(crate) async fn used_nonce(
    app: &Service,
    payer: CustomerId,
    nonce: &str,
) -> Result<Option<UsedNonce>, Problem> {
    let key = nonce_key(payer, nonce);
    app.with_db(move |db| NONCES.get(db, &key)).await
}

async fn import(Call { app, by, .. }: Call, batch: ImportBatch) -> Result<ImportOutcome, Problem> {
    if by.is_staff() {
        return Err(Problem::forbidden("only the operator can run `hundi-gateway import`"));
    }
    let ImportBatch { dry_run, users, tokens, nonces, secret_key } = batch;
    if let Some(secret) = secret_key {
        legacy_sessions::store_secret(&app, secret, dry_run).await?;
    }
    let nonces = import_nonces(&app, nonces, dry_run).await?;
    let tokens = import_tokens(&app, tokens, dry_run).await?;
    let each = Vec::from_iter(users.into_iter().map(|user| user_outcome(&app, user, dry_run)));
    let users: Vec<UserOutcome> =
        stream::iter(each).buffered(CONCURRENT_USERS).try_collect().await?;
    let new = || users.iter().filter(|it| it.status == ImportStatus::New);
    if !dry_run && new().next().is_some() {
        let minor = new().fold(0_u64, |sum, it| sum.saturating_add(it.booked_minor));
        let fields = json!({ "users": new().count(), "amount_minor": minor, "currency": "INR" });
        let (entry, reason) = ((random()?, String::new()), "Import from payapp".to_owned());
        audit_log::record_completed(&app, entry, PATH, &fields, reason).await?;
    }
    Ok(ImportOutcome { users, tokens, nonces })
}

/// Imports the nonces of payments already made on the legacy server. Returns how many were new.
async fn import_nonces(
    app: &Service,
    nonces: Vec<ImportedNonce>,
    dry_run: bool,
) -> Result<usize, Problem> {
    let mut all = Vec::new();
    for ImportedNonce { nonce, payer, payee, amount_minor: minor } in nonces {
        let payer: CustomerId = parse(&payer, "account")?;
        let payee = payee.map(|it| parse::<CustomerId>(&it, "account")).transpose()?;
        let used = UsedNonce { payee: payee.map(|it| it.0), minor };
        all.push((nonce_key(payer, &nonce), payer, used));
    }
    app.with_db(move |db| {
        let mut inserts = Vec::new();
        for (key, payer, used) in all {
            if NONCES.get(db, &key)?.is_none() {
                inserts.push(NONCES.adding(&key, Some(payer.0), &used)?);
            }
        }
        if !dry_run && !inserts.is_empty() {
            db.change(&inserts)?;
        }
        Ok(inserts.len())
    })
    .await
}

/// Hashes an imported offline token's signature. The hash is stored in place of a public key, and
/// the token is verified by comparing hashes.
pub fn signature_hash(signature: &str) -> [u8; 32] {
    blake3::derive_key("hundi 2026 imported token", signature.to_ascii_lowercase().as_bytes())
}

/// Imports the legacy server's offline payment tokens. Returns how many are new and still
/// redeemable.
async fn import_tokens(
    app: &Service,
    tokens: Vec<ImportedToken>,
    dry_run: bool,
) -> Result<usize, Problem> {
    let (mut new, mut reports, now) = (Vec::new(), Vec::new(), app.clock.now());
    for it in tokens {
        let [id, account, nonce] =
            [&it.token, &it.user, &it.nonce].map(|it| parse::<CustomerId>(it, "ID"));
        let (id, account) = (id?.0, account?);
        let is_known = app.with_db(move |db| TOKENS.get(db, &id)).await?.is_some();
        if let Some(minor) = it.reported_minor.filter(|_| !dry_run) {
            let reference = derive_id("hundi 2026 imported token payment", &id);
            deposit(app, account, minor, reference, "Uncollected token from payapp").await?;
        }
        let lifetime = it.reported_minor.map_or(OFFLINE_LIFETIME + GRACE, |_| CONFIRMATION_TIMEOUT);
        if !is_known && now < it.issued.saturating_add(lifetime) {
            if let reported @ Some(_) = it.reported_minor {
                reports.push(Fact::TokenSpent { id, reported, is_taken: false });
            }
            new.push(Token {
                id,
                account: account.0,
                minor: amount(it.amount_minor)?.minor(),
                made: it.issued.min(now) * 1_000_000,
                nonce: nonce?.0,
                key: signature_hash(&it.signature),
                reported: None,
                is_taken: false,
            });
        }
    }
    if !dry_run && !new.is_empty() {
        let facts = Fact::for_issued_tokens(&new).into_iter().chain(reports).collect();
        recovery_records::record_all(app, facts).await?;
    }
    Ok(new.len())
}

async fn deposit(
    app: &Service,
    account: CustomerId,
    minor: u64,
    reference: [u8; 16],
    memo: &str,
) -> Result<(), Problem> {
    if minor > 0 && lookup::find_posted(app, reference).await?.is_none() {
        let kind = OperationKind::Fund(account);
        let operation =
            Operation { kind, currency: currency()?, amount: amount(minor)?, reference };
        Instruction::operation(operation, Some(memo.to_owned()), None).post(app).await??;
    }
    Ok(())
}

fn opening_reference(account: CustomerId) -> [u8; 16] {
    derive_id("hundi 2026 imported balance", &account.0)
}

async fn opening_balance(app: &Service, account: CustomerId) -> Result<Option<u64>, Problem> {
    let posted = lookup::find_posted(app, opening_reference(account)).await?;
    Ok(posted.map(|(operation, _)| operation.amount.minor()))
}

/// Adds the corrections that staff have booked to an opening balance. Returns the sum, and the
/// reference for the next correction.
async fn corrected_balance(
    app: &Service,
    account: CustomerId,
    mut minor: u64,
) -> Result<(u64, [u8; 16]), Problem> {
    let mut reference = opening_reference(account);
    loop {
        reference = derive_id("hundi 2027 imported balance correction", &reference);
        let Some((posted, _)) = lookup::find_posted(app, reference).await? else {
            return Ok((minor, reference));
        };
        let change = posted.amount.minor();
        minor = match posted.kind {
            OperationKind::Fund(to) if to == account => minor.saturating_add(change),
            OperationKind::Withdraw(from) if from == account => minor.saturating_sub(change),
            _ => minor,
        };
    }
}

/// Fails with the command that books the difference, unless the journal has the user's balance.
async fn check_balance(
    app: &Service,
    account: CustomerId,
    opening_minor: u64,
    minor: u64,
) -> Result<(), Problem> {
    let (booked, reference) = corrected_balance(app, account, opening_minor).await?;
    if booked == minor {
        return Ok(());
    }
    let currency = currency()?;
    let difference = show_number(booked.abs_diff(minor), currency);
    let command = if minor > booked {
        format!("account fund {account} {difference}")
    } else {
        format!("operate withdraw {difference} --account {account}")
    };
    let [was, is] = [booked, minor].map(|it| show(it, currency));
    Err(Problem::conflict(format!(
        "{was} was imported before, but the balance is now {is}: import with --skip-bad-rows, \
         which records the new nonces, then run `hundi-gateway {command} --reference {}`, \
         unless you have already booked the difference in another way",
        CustomerId(reference)
    ))
    .with_code(ErrorCode::BalanceChanged))
}

/// Imports one user. A client error skips only this user, but a server error aborts the batch.
async fn user_outcome(
    app: &Service,
    user: ImportedUser,
    dry_run: bool,
) -> Result<UserOutcome, Problem> {
    let outcome = import_user(app, &user, dry_run).await;
    let balance_changed = outcome.as_ref().is_err_and(|it| it.has_code(ErrorCode::BalanceChanged));
    let (status, booked_minor, detail) = match outcome {
        Ok(outcome) => outcome,
        Err(problem) if problem.is_retryable() => return Err(problem),
        Err(refused) => (ImportStatus::Rejected, 0, Some(refused.to_dto().detail)),
    };
    Ok(UserOutcome { user: user.user, status, booked_minor, balance_changed, detail })
}

/// Existing records that match an imported user's ID, e-mail address or phone number.
struct Existing {
    imported: Option<Imported>,
    has_account: bool,
    /// Whether the user has a login, or the bank has since revoked it or closed the account.
    is_complete: bool,
    is_email_taken: bool,
    is_phone_taken: bool,
}

async fn import_user(
    app: &Service,
    user: &ImportedUser,
    dry_run: bool,
) -> Result<(ImportStatus, u64, Option<String>), Problem> {
    let (account, currency) = (parse::<CustomerId>(&user.user, "user ID")?, currency()?);
    let email = validate::email(&user.email);
    let email = email.ok_or_else(|| Problem::input("the e-mail address is invalid"))?;
    let name = validate::name(&Vec::from_iter(user.name.split_whitespace()).join(" "))?;
    let phone = profile::phone(app, user.phone.as_deref().unwrap_or_default()).ok();
    amount(user.balance_minor)?;
    if !passwords::is_importable(&user.password_hash) {
        return Err(Problem::input("the password hash is not bcrypt with a cost of at most 14"));
    }
    if user.tier > TIER_MAX {
        return Err(Problem::input(format!("the KYC tier is not from 0 to {TIER_MAX}")));
    }
    let (address, number) = (email.clone(), phone.clone().unwrap_or_default());
    let found = app.with_db(move |db| {
        Ok(Existing {
            imported: compat::profile(db, &account)?.imported,
            has_account: db.account(&account)?.is_some(),
            is_complete: holders::holder_of(db, &account)?.is_some()
                || holders::is_login_revoked(db, &account)?
                || notes::closed(db, &account)?.is_some(),
            is_email_taken: customer_details::email_owner(db, &address)?
                .is_some_and(|it| it != account.0),
            is_phone_taken: compat::is_phone_taken(db, &number, &account)?,
        })
    });
    let found = found.await?;
    let before = opening_balance(app, account).await?.or(found.imported.map(|it| it.minor));
    if let Some(opening_minor) = before {
        check_balance(app, account, opening_minor, user.balance_minor).await?;
    }
    match before {
        None if found.has_account || EscrowId::of(&account).is_some() => {
            return Err(Problem::conflict("the bank has another account with this ID"));
        }
        Some(_) if found.is_complete => {
            return Ok((ImportStatus::Existing, user.balance_minor, None));
        }
        _ if found.is_email_taken => {
            return Err(Problem::conflict("another customer of the bank has this e-mail address"));
        }
        _ => {}
    }
    let phone = phone.filter(|_| !found.is_phone_taken);
    let note =
        phone.is_none().then(|| "the phone number is invalid or taken, and is left out".into());
    if dry_run {
        return Ok((ImportStatus::New, user.balance_minor, note));
    }
    let details = Details { email, phone: phone.unwrap_or_default(), ..Details::default() };
    // A resumed import deposits the first balance, to which the corrections add the rest.
    let first =
        ImportedUser { balance_minor: before.unwrap_or(user.balance_minor), ..user.clone() };
    create(app, &first, (account, AccountRow { name, currency }), details).await?;
    let opening_minor = opening_balance(app, account).await?.unwrap_or(0);
    Ok((ImportStatus::New, corrected_balance(app, account, opening_minor).await?.0, note))
}

fn currency() -> Result<Currency, Problem> {
    parse_currency("INR").map_err(Problem::internal)
}

/// Creates an imported user's account, balance and login. The login comes last, so that a rerun
/// resumes an interrupted import and the user cannot pay before it is complete.
async fn create(
    app: &Service,
    user: &ImportedUser,
    (account, row): (CustomerId, AccountRow),
    details: Details,
) -> Result<(), Problem> {
    let (now, is_shop) = (app.clock.now(), user.is_merchant);
    let holder = Holder {
        id: account.0,
        phone: Phone::placeholder(&account.0),
        name: row.name.clone(),
        currency: row.currency.code(),
        tier: user.tier,
        since: user.created.unwrap_or(now).min(now),
        state: State::Active,
    };
    let imported = Imported { minor: user.balance_minor, at: now, has_session: false };
    // Honour the offline spending limit set by the legacy server: the phone may use it before it
    // first contacts this bank.
    let limit =
        ExpiringAmount { minor: user.offline_limit_minor, until: now + OFFLINE_LIFETIME + GRACE };
    let named = app.with_db(move |db| {
        compat::update_profile(db, &account, |it| {
            (it.is_shop, it.told) = (Some(is_shop), limit);
            it.imported.get_or_insert(imported);
        })?;
        db.account(&account)?.map_or_else(|| db.name(&[(account, row)]), |_| Ok(()))
    });
    named.await?;
    app.bank.handle(vec![Input::OpenCustomer { customer: account }]).await?;
    let (minor, reference) = (user.balance_minor, opening_reference(account));
    deposit(app, account, minor, reference, "Opening balance from payapp").await?;
    if !user.is_active {
        let pause = Some(Pause { since: now, by: PausedBy::Bank });
        recovery_records::record(app, Fact::Pause { account, pause }).await?;
    }
    if user.fraud_flags > 0 {
        let note = format!("Fraud flags at payapp: {}", user.fraud_flags);
        flag(app, derive_id("hundi 2026 imported flag", &account.0), account, note).await?;
    }
    let hash = user.password_hash.clone();
    app.with_db(move |db| {
        compat::set_phone(db, &account, &details.phone)?;
        compat::sign_up(db, &holder, &details, &hash, is_shop)
    })
    .await
}
