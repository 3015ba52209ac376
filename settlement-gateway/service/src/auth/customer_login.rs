//! Customer authentication: password login and token lookup for all customer-facing APIs.

use super::{api_keys, passwords};
use crate::Service;
use crate::cache::TokenHash;
use crate::current_customer::{
    CurrentCustomer, Customer, OWNER_PREFIX, PaymentRestrictions, QR_LOGIN_PREFIX, qr_session_hash,
};
use crate::error::Problem;
use crate::reach::Reach;
use crate::validate::email;
use blake3::Hash;
use hundi_gateway_storage::db::holders::{self, Holder, Phone, State as HolderState};
use hundi_gateway_storage::db::recovery_codes;
use hundi_gateway_storage::db::{Database, customer_details, logins, mandates, notes};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::account::CustomerId;
use std::sync::Arc;

/// Returns the lockout key for a phone number or e-mail address. It is normalised so that an
/// attacker cannot gain extra attempts by varying the format.
pub fn lockout_key(phone: &str) -> String {
    email(phone).map_or_else(
        || format!("phone:{}", Phone::suffix_of(phone).unwrap_or_default()),
        |it| format!("email:{it}"),
    )
}

/// Authenticates a customer by phone number or e-mail address and password.
pub async fn authenticate_password(
    app: &Service,
    login: String,
    password: String,
) -> Result<Holder, Problem> {
    let name = lockout_key(&login);
    passwords::record_attempt(app, &name, app.clock.now()).await?;
    let known = app.with_db(move |db| {
        let holder = match email(&login) {
            Some(email) => customer_details::by_email(db, &email)?,
            None => holders::by_phone(db, &login)?,
        };
        let holder = holder.filter(|holder| holder.state == HolderState::Active);
        let hash = holder.as_ref().map(|it| logins::password_of(db, &it.key())).transpose()?;
        Ok((holder, hash.flatten()))
    });
    let (holder, hash) = known.await?;
    let imported = hash.clone().filter(|it| passwords::is_importable(it));
    let is_valid = app.state.passwords.verify(password.clone(), hash).await?;
    let wrong = || {
        let detail = if name.starts_with("email:") {
            "the e-mail address or the password is wrong"
        } else {
            "the phone number or the password is wrong"
        };
        Problem::unauthorised(detail).with_code(ErrorCode::NoLogin)
    };
    let holder = holder.filter(|_| is_valid).ok_or_else(wrong)?;
    passwords::reset_attempts(app, &name).await?;
    if let Some(old) = imported
        && let Ok(new) = app.state.passwords.hash_with_min_length(password, 0).await
    {
        let who = holder.key();
        app.with_db(move |db| logins::rehash(db, &who, &old, &new)).await?;
    }
    Ok(holder)
}

/// Starts a session that expires at `ends`. The calling API chooses the format of `token`, which
/// must contain a random secret.
pub async fn start_session(
    app: &Service,
    key: String,
    token: &str,
    ends: u64,
) -> Result<CurrentCustomer, Problem> {
    let hash = blake3::hash(token.as_bytes());
    app.with_db_at(move |db, now| logins::log_in(db, &key, hash, (now, ends))).await?;
    authenticate_token(app, Some(token)).await
}

/// Resolves a session token or API key to its customer, using the cache when possible.
pub async fn authenticate_token(
    app: &Service,
    token: Option<&str>,
) -> Result<CurrentCustomer, Problem> {
    const ADVICE: &str = "log in again, or send an API key as `Authorization: Bearer KEY`";
    let unknown = || Problem::unauthorised(ADVICE).with_code(ErrorCode::NoLogin);
    let token = token.ok_or_else(unknown)?;
    let is_owner = token.starts_with(OWNER_PREFIX);
    let of_key = token.starts_with(api_keys::PREFIX).then(|| token.to_owned());
    let refused = if of_key.is_some() { api_keys::invalid_key } else { unknown };
    let hash = blake3::hash(token.as_bytes());
    let is_qr_login = token.starts_with(QR_LOGIN_PREFIX);
    let token = *if is_qr_login { qr_session_hash(&hash) } else { hash }.as_bytes();
    let generation = app.state.cache_generation();
    if let Some((known, customer)) = app.cache.sessions.get(&token)
        && known == generation
        && customer.api_key.as_ref().is_none_or(|(_, ends)| app.clock.now() < *ends)
    {
        return Ok(customer);
    }
    let found = app.with_db_at(move |db, now| {
        let hash = Hash::from_bytes(token);
        let found = match of_key {
            Some(token) => api_keys::authenticate(db, &token, now)?
                .map(|(it, ends)| (it.who.clone(), Some((it, ends)))),
            None => logins::find_session(db, hash, now)?.map(|(who, _)| (who, None)),
        };
        let Some((key, api_key)) = found else { return Ok(None) };
        if let Some(account) = parse_user_key(&key, "account:")
            && (holders::holder_of(db, &account)?.is_some()
                || holders::is_login_revoked(db, &account)?)
        {
            // This session was authenticated only by a device key. Reject it if the account has
            // since gained a password login, whose payment restrictions it would bypass, or if
            // online access was revoked.
            return Ok(None);
        }
        let Some(customer) = load_customer(db, key, now)? else { return Ok(None) };
        let mut customer = Customer { login: token, is_owner, is_qr_login, ..customer };
        if is_owner || api_key.is_some() {
            customer.restrictions.cooling_off_until = None;
        }
        if let Some((stored, ends)) = api_key {
            customer.narrow_to(stored, ends);
        }
        Ok(Some(Arc::new(customer)))
    });
    let customer = found.await?.ok_or_else(refused)?;
    app.cache.sessions.insert(token, (generation, Arc::clone(&customer)));
    Ok(customer)
}

/// Loads a customer by user key (`holder:ID` or `account:ID`), leaving the session fields unset.
pub fn load_customer(
    db: &dyn Database,
    key: String,
    now: u64,
) -> Result<Option<Customer>, StoreError> {
    let (holder, customers, mut bounds) = if let Some(id) = parse_user_key(&key, "holder:") {
        let holder = holders::find(db, &id.0)?;
        let Some(holder) = holder.filter(|it| it.state == HolderState::Active) else {
            return Ok(None);
        };
        let customers = holders::accounts_of(db, &holder.id)?;
        let bounds = PaymentRestrictions::load(db, &holder.id, now)?;
        (Some(holder), customers, bounds)
    } else if let Some(customer) = parse_user_key(&key, "account:") {
        (None, vec![customer], PaymentRestrictions::default())
    } else {
        return Ok(None);
    };
    if let Some(account) = customers.first() {
        bounds.guardianship = mandates::guardianship(db, account)?.map(|it| it.id);
    }
    let accounts = load_open_accounts(db, customers.clone())?;
    let is_open = |customer: &CustomerId| accounts.iter().any(|(open, _)| open == customer);
    let mut closed = Vec::new();
    for customer in customers.into_iter().filter(|it| !is_open(it)) {
        closed.extend(db.account(&customer)?.map(|row| (customer, row)));
    }
    let mut is_paused = false;
    for (account, _) in &accounts {
        is_paused |= customer_details::paused(db, account)?.is_some();
        let until = recovery_codes::cooling_off(db, account, now)?.map(|it| it.until);
        bounds.cooling_off_until = bounds.cooling_off_until.max(until);
    }
    Ok(Some(Customer {
        key,
        login: TokenHash::default(),
        is_owner: false,
        is_qr_login: false,
        holder,
        accounts,
        closed,
        restrictions: bounds,
        is_paused,
        api_key: None,
        reach: Reach::default(),
    }))
}

/// Loads the given accounts, skipping closed ones.
pub fn load_open_accounts(
    db: &dyn Database,
    customers: Vec<CustomerId>,
) -> Result<Vec<(CustomerId, AccountRow)>, StoreError> {
    let mut accounts = Vec::with_capacity(customers.len());
    for customer in customers {
        if notes::closed(db, &customer)?.is_none() {
            accounts.extend(db.account(&customer)?.map(|row| (customer, row)));
        }
    }
    Ok(accounts)
}

fn parse_user_key(key: &str, kind: &str) -> Option<CustomerId> {
    key.strip_prefix(kind)?.parse().ok()
}
