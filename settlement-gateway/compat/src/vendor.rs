//! Compatibility API for clients of a legacy vendor payment system: users, vendors and payments.
//!
//! A user is an applicant until approved, and their offline balance is a second account. A vendor
//! has a store account, which is a shop with a location, and a personal account. Account IDs are
//! derived, so there is no stored mapping that a restore from backup could lose.

use crate::client::Client;
use crate::{derive_id, native, profile};
use hundi_api::customer::{Payment, Place};
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_service::current_customer::{CurrentCustomer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::transfer::ScreeningOptions;
use hundi_gateway_service::safety::recovery_records::{self, Access, Fact};
use hundi_gateway_service::{Service, random, validate};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::created;
use hundi_gateway_storage::db::holders::{self, Holder, Phone, State};
use hundi_gateway_storage::db::{compat, customer_details, notes, risk};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::customer_details::Details;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_gateway_types::dto::risk::{Review, ReviewCause, Reviews};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::input::Input;
use hundi_ledger::money::Currency;
use hundi_service::money::{parse_currency, show};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The users who registered through this API.
const USERS: Collection<[u8; 16]> = Collection::of("vendor user");
/// One-time codes for offline payments, keyed by their payment's ID and indexed by the user's
/// account. The ledger, not this collection, stops a code from paying twice.
const CODES: Collection<Code> = Collection::of("vendor code");
const CODES_PER_BATCH: usize = 5;
/// Crockford's Base32 alphabet, which avoids look-alike characters.
const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const CODE_CHARS: usize = 8;
/// The KYC tier of an approved user.
const APPROVED_TIER: u8 = 1;

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Code {
    text: String,
    /// ID of the request that has reserved this code. Only that request and its retries may pay
    /// with it.
    claimed_by: Option<[u8; 16]>,
}

pub fn currency() -> Result<Currency, Problem> {
    parse_currency("INR").map_err(Problem::internal)
}

fn offline_account(user: CustomerId) -> CustomerId {
    CustomerId(derive_id("hundi 2026 offline wallet", &user.0))
}

/// Derives a vendor's store account ID. It ends with the vendor ID, so that fraud reviews can
/// identify the vendor.
fn store_account(vendor: u32) -> CustomerId {
    let mut id = derive_id("hundi 2026 vendor store", &vendor.to_be_bytes());
    id[12..].copy_from_slice(&vendor.to_be_bytes());
    CustomerId(id)
}

fn vendor_of(account: CustomerId) -> Option<u32> {
    let vendor = u32::from_be_bytes(*account.0.last_chunk()?);
    (store_account(vendor) == account).then_some(vendor)
}

fn personal_account(vendor: u32) -> CustomerId {
    CustomerId(derive_id("hundi 2026 vendor personal", &vendor.to_be_bytes()))
}

async fn balances<const N: usize>(
    app: &Service,
    accounts: [CustomerId; N],
) -> Result<[u64; N], Problem> {
    let currency = currency()?;
    let read = app.bank.ask(move |bank| {
        accounts.map(|account| available_balance(bank, Account::Customer(account), currency))
    });
    Ok(read.await?)
}

#[derive(Debug)]
pub struct User {
    pub id: CustomerId,
    pub name: String,
    pub email: String,
    pub is_approved: bool,
    pub is_waiting: bool,
}

fn read_user(
    db: &dyn hundi_gateway_storage::db::Database,
    id: CustomerId,
    now: u64,
) -> Result<Option<User>, StoreError> {
    let Some(holder) = holders::find(db, &id.0)? else { return Ok(None) };
    Ok(Some(User {
        id,
        email: customer_details::for_account(db, &id)?.email,
        is_approved: holder.state == State::Active,
        is_waiting: holders::pays_from(db, &id.0, now)?.is_some(),
        name: holder.name,
    }))
}

/// Finds a user whom the client may see.
pub async fn find_user(client: &Client, id: CustomerId) -> Result<User, Problem> {
    if client.customer().is_ok() {
        client.act_for(id).await?;
    }
    let found = client.app.with_db_at(move |db, now| read_user(db, id, now)).await?;
    found.ok_or_else(|| Problem::not_found("User not found"))
}

/// Loads an approved user to act on their behalf. If the client uses the bank's API key, that must
/// have `scopes`.
async fn act_for(
    client: &Client,
    id: CustomerId,
    scopes: &'static [ApiScope],
) -> Result<CurrentCustomer, Problem> {
    if client.customer().is_err() {
        client.require(scopes)?;
    }
    if !find_user(client, id).await?.is_approved {
        return Err(Problem::conflict("User is not approved yet."));
    }
    let owner = client.act_for(id).await?;
    let owner = owner.ok_or_else(|| Problem::conflict("The user's account is closed."))?;
    if owner.account(Some(&id.to_string()))?.1.currency != currency()? {
        return Err(Problem::conflict("The user's account is not in INR."));
    }
    Ok(owner)
}

/// Registers a user by creating an account application, which staff also see in the back office.
pub async fn register(client: &Client, name: &str, email: &str) -> Result<CustomerId, Problem> {
    client.require(&[ApiScope::Manage])?;
    let email = validate::email(email).ok_or_else(|| Problem::input("Invalid email format."))?;
    let id = random()?;
    let holder = Holder {
        id,
        phone: Phone::placeholder(&id),
        name: validate::name(name)?,
        currency: currency()?.code(),
        tier: 0,
        since: client.app.clock.now(),
        state: State::Applied,
    };
    let is_new = client.app.with_db(move |db| {
        if !customer_details::claim_email(db, &id, &email)? {
            return Ok(false);
        }
        let mut all = compat::application_stmts(&holder, &Details { email, ..Details::default() })?;
        all.push(USERS.adding(&id, Some(id), &id)?);
        db.change(&all).map(|_| true)
    });
    is_new.await?.then_some(CustomerId(id)).ok_or_else(profile::email_taken)
}

pub async fn approve(client: &Client, id: CustomerId) -> Result<(), Problem> {
    client.require(&[ApiScope::Manage])?;
    // Check the ledger too: an interrupted approval can leave an active login without an account.
    let is_open = client.app.bank.ask(move |bank| bank.customers().get(&id).is_some()).await?;
    if find_user(client, id).await?.is_approved && is_open {
        return Err(Problem::conflict("User is already approved").with_code(ErrorCode::Approved));
    }
    let body = json!({ "tier": APPROVED_TIER });
    client.post("/v1/holders/{id}/approve", &id.to_string(), body).await.map(drop)
}

pub async fn users(client: &Client) -> Result<Vec<User>, Problem> {
    client.require(&[ApiScope::Read])?;
    let read = client.app.with_db_at(|db, now| {
        let ids = USERS.all(db)?.into_iter();
        ids.filter_map(|id| read_user(db, CustomerId(id), now).transpose()).collect()
    });
    read.await
}

/// Returns a user's online and offline balances.
pub async fn user_balances(client: &Client, id: CustomerId) -> Result<[u64; 2], Problem> {
    if client.customer().is_err() {
        client.require(&[ApiScope::Read])?;
    }
    find_user(client, id).await?;
    balances(&client.app, [id, offline_account(id)]).await
}

/// Books a deposit, and returns the new online balance.
pub async fn deposit(
    client: &Client,
    reference: [u8; 16],
    id: CustomerId,
    minor: u64,
) -> Result<u64, Problem> {
    client.require(&[ApiScope::TakePayments])?;
    act_for(client, id, &[]).await?;
    let body = json!({ "amount_minor": minor, "reference": PaymentId(reference).to_string() });
    client.post("/v1/accounts/{id}/fund", &id.to_string(), body).await?;
    Ok(balances(&client.app, [id]).await?[0])
}

async fn open_offline_account(app: &Service, id: CustomerId, name: String) -> Result<(), Problem> {
    let (customer, currency) = (offline_account(id), currency()?);
    let name = validate::name(&format!("{name} (offline)")).unwrap_or(name);
    let is_closed = app.with_db_at(move |db, now| {
        if db.account(&customer)?.is_none() {
            created::name_account(db, customer, AccountRow { name, currency }, now)?;
        }
        Ok(notes::closed(db, &customer)?.is_some() || holders::holder_of(db, &customer)?.is_some())
    });
    if is_closed.await? {
        return Err(Problem::conflict("The bank has closed the offline wallet."));
    }
    app.bank.handle(vec![Input::OpenCustomer { customer }]).await?;
    let access = Access::Assigned { holder: id.0 };
    recovery_records::record(app, Fact::Access { account: customer, access }).await?;
    app.with_db(move |db| holders::link_account(db, &id.0, &customer)).await?;
    app.state.invalidate_caches();
    Ok(())
}

/// Pays from one of a user's accounts. A fraud rule may hold the payment for review.
async fn pay_from(
    client: &Client,
    me: &CurrentCustomer,
    reference: [u8; 16],
    [from, to]: [CustomerId; 2],
    (minor, place): (u64, Option<Place>),
) -> Result<Payment, Problem> {
    let body = json!({
        "from": from.to_string(), "to": to.to_string(), "amount_minor": minor, "place": place,
        "may_wait": true,
    });
    match native::post(client.call(me, reference), "/v1/payments", body).await {
        Err(refused) if refused.has_code(ErrorCode::Funds) => {
            let [available] = balances(&client.app, [from]).await?;
            Err(refused.with_params(json!({ "available_minor": available })))
        }
        Err(refused) => Err(refused),
        Ok(paid) => {
            client.audit(reference, from, minor).await;
            Ok(paid)
        }
    }
}

/// Moves money to the offline balance, and returns that balance.
pub async fn transfer_to_offline(
    client: &Client,
    reference: [u8; 16],
    id: CustomerId,
    minor: u64,
) -> Result<u64, Problem> {
    let (app, offline) = (&client.app, offline_account(id));
    let mut me = act_for(client, id, &[ApiScope::PayOut]).await?;
    if !me.owns(&offline) {
        let _guard = crate::lock_account(app, id).await;
        if !act_for(client, id, &[]).await?.owns(&offline) {
            open_offline_account(app, id, me.name()).await?;
        }
        me = act_for(client, id, &[]).await?;
    }
    pay_from(client, &me, reference, [id, offline], (minor, None)).await?;
    Ok(balances(app, [offline]).await?[0])
}

fn code_reference(user: CustomerId, code: &str) -> [u8; 16] {
    derive_id("hundi 2026 offline code", &[&user.0, code.as_bytes()].concat())
}

/// Returns a user's unused one-time payment codes, issuing a new batch if all are used.
pub async fn codes(client: &Client, id: CustomerId) -> Result<Vec<String>, Problem> {
    let app = &client.app;
    if !act_for(client, id, &[ApiScope::PayOut]).await?.owns(&offline_account(id)) {
        return Ok(Vec::new());
    }
    let _guard = crate::lock_account(app, id).await;
    let (mut unused, mut paid) = (Vec::new(), Vec::new());
    for Code { text, claimed_by } in app.with_db(move |db| CODES.about(db, &id.0)).await? {
        let reference = code_reference(id, &text);
        if lookup::find_posted(app, reference).await?.is_some() {
            paid.push(CODES.forgetting(&reference));
        } else if claimed_by.is_none() {
            unused.push(text);
        }
    }
    // Keep used codes until the next batch is issued, so that retries can be recognised.
    let mut changes = if unused.is_empty() { paid } else { Vec::new() };
    for _ in 0..if unused.is_empty() { CODES_PER_BATCH } else { 0 } {
        let letter = |byte: &u8| char::from(ALPHABET[usize::from(byte % 32)]);
        let text: String = random()?[..CODE_CHARS].iter().map(letter).collect();
        let code = Code { text: text.clone(), claimed_by: None };
        changes.push(CODES.adding(&code_reference(id, &text), Some(id.0), &code)?);
        unused.push(text);
    }
    if !changes.is_empty() {
        app.with_db(move |db| db.change(&changes)).await?;
    }
    unused.sort();
    Ok(unused)
}

/// A user's payment to a vendor.
#[derive(Debug)]
pub struct Purchase {
    pub user: CustomerId,
    pub vendor: u32,
    pub minor: u64,
    pub place: Place,
}

/// Returns whether a vendor is approved, or `None` if it has not registered.
async fn is_approved(app: &Service, vendor: u32) -> Result<Option<bool>, Problem> {
    let store = store_account(vendor);
    if find_open_account(app, store).await?.is_none() {
        return Ok(None);
    }
    app.with_db(move |db| {
        let is_verified = notes::shop_verified_at(db, &store)?.is_some();
        Ok(risk::place(db, &store)?.map(|_| is_verified))
    })
    .await
}

async fn approved_store(app: &Service, vendor: u32) -> Result<CustomerId, Problem> {
    match is_approved(app, vendor).await? {
        Some(true) => Ok(store_account(vendor)),
        Some(false) => Err(Problem::conflict("Vendor is not approved yet.")),
        None => Err(Problem::not_found("Vendor not found")),
    }
}

pub async fn pay_online(
    client: &Client,
    reference: [u8; 16],
    Purchase { user, vendor, minor, place }: Purchase,
) -> Result<Payment, Problem> {
    let me = act_for(client, user, &[ApiScope::PayOut]).await?;
    let store = approved_store(&client.app, vendor).await?;
    pay_from(client, &me, reference, [user, store], (minor, Some(place))).await
}

/// Pays from the user's offline balance, consuming a one-time code. `request` identifies the
/// request across retries.
pub async fn pay_offline(
    client: &Client,
    request: [u8; 16],
    code: &str,
    Purchase { user, vendor, minor, place }: Purchase,
) -> Result<Payment, Problem> {
    let (app, text) = (&client.app, code.trim().to_ascii_uppercase());
    let me = act_for(client, user, &[ApiScope::PayOut]).await?;
    let (store, reference) = (approved_store(app, vendor).await?, code_reference(user, &text));
    let is_retry = async || {
        let code = app.with_db(move |db| CODES.get(db, &reference)).await;
        code.map(|code| code.is_some_and(|it| it.claimed_by == Some(request)))
    };
    if lookup::find_posted(app, reference).await?.is_some() {
        let paid = lookup::read(app, PaymentId(reference)).await?;
        if is_retry().await? {
            return Ok(paid);
        }
        // Reject a reused code. Returning the earlier payment would make a second sale of the same
        // price look paid.
        let (amount, payee) = (show(paid.amount_minor, currency()?), paid.to_name);
        return Err(Problem::conflict(format!("Code already used for {amount} to {payee}.")));
    }
    let replace = async |claims: [Option<[u8; 16]>; 2]| {
        let [from, to] = claims.map(|claimed_by| Code { text: text.clone(), claimed_by });
        app.with_db(move |db| CODES.replace(db, &reference, &from, &to)).await
    };
    // Reserve the code for this request. A retry may take over the reservation of its own crashed
    // or running attempt.
    if !replace([None, Some(request)]).await? && !is_retry().await? {
        return Err(Problem::conflict("Invalid code. Transaction failed."));
    }
    let ends = [offline_account(user), store];
    let paid = pay_from(client, &me, reference, ends, (minor, Some(place))).await;
    if paid.is_err() && lookup::find_posted(app, reference).await?.is_none() {
        replace([Some(request), None]).await?;
    }
    paid
}

pub async fn register_vendor(
    client: &Client,
    vendor: u32,
    name: &str,
    place: Place,
) -> Result<(), Problem> {
    client.require(&[ApiScope::Manage])?;
    ScreeningOptions::from_location(Some(place))?;
    if is_approved(&client.app, vendor).await?.is_some() {
        return Err(Problem::conflict("Vendor with the same ID already exists."));
    }
    let (store, name) = (store_account(vendor), validate::name(name)?);
    let personal = validate::name(&format!("{name} (personal)")).unwrap_or(name.clone());
    for (account, name) in [(store, name), (personal_account(vendor), personal)] {
        let body = json!({ "name": name, "currency": currency()?.code(), "reference": account.to_string() });
        client.post("/v1/accounts", "", body).await?;
    }
    // Store the shop's location last, because it marks the registration as complete.
    let place = json!({ "place": format!("{:.7},{:.7}", place.latitude, place.longitude) });
    client.post("/v1/accounts/{id}/place", &store.to_string(), place).await.map(drop)
}

pub async fn approve_vendor(client: &Client, vendor: u32) -> Result<(), Problem> {
    client.require(&[ApiScope::Manage])?;
    is_approved(&client.app, vendor)
        .await?
        .ok_or_else(|| Problem::not_found("Vendor not found"))?;
    let store = store_account(vendor).to_string();
    client.post("/v1/accounts/{id}/check", &store, json!({})).await.map(drop)
}

/// Moves a vendor's takings to its personal account, and returns both balances.
pub async fn transfer_to_personal(
    client: &Client,
    reference: [u8; 16],
    vendor: u32,
    minor: u64,
) -> Result<[u64; 2], Problem> {
    client.require(&[ApiScope::PayOut])?;
    let ends = [approved_store(&client.app, vendor).await?, personal_account(vendor)];
    let body = json!({
        "kind": "transfer", "account": ends[0].to_string(), "to": ends[1].to_string(),
        "amount_minor": minor, "reference": PaymentId(reference).to_string(),
    });
    let moved = client.post("/v1/operations", "", body).await;
    let after = balances(&client.app, ends).await?;
    match moved {
        Err(refused) if refused.has_code(ErrorCode::Funds) => {
            Err(refused.with_params(json!({ "available_minor": after[0] })))
        }
        moved => moved.map(|_| after),
    }
}

/// A payment to a vendor that is held for review.
#[derive(Debug)]
pub struct Flagged {
    pub review: Review,
    pub user: CustomerId,
    pub vendor: u32,
    pub is_offline: bool,
    pub minor: u64,
}

pub async fn flagged(client: &Client) -> Result<Vec<Flagged>, Problem> {
    let Reviews { reviews } = client.get("/v1/reviews", "").await?;
    let to_vendor = |review: Review| {
        let paid = review.payment.as_ref().filter(|_| review.matter == ReviewCause::Held)?;
        let (vendor, minor) = (vendor_of(paid.to.as_ref()?.parse().ok()?)?, paid.amount_minor);
        let user = review.account.parse().ok()?;
        Some(Flagged { review, user, vendor, is_offline: false, minor })
    };
    let mut all = Vec::from_iter(reviews.into_iter().filter_map(to_vendor));
    let read = client.app.with_db(move |db| {
        for it in &mut all {
            let owner = holders::holder_of(db, &it.user)?.map_or(it.user, |it| CustomerId(it.id));
            (it.is_offline, it.user) = (it.user == offline_account(owner), owner);
        }
        Ok(all)
    });
    read.await
}
