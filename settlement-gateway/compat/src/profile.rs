//! Sign-up and profiles for legacy apps. The data is self-declared: it does not make a merchant
//! verified, and the phone number cannot be used to log in or receive payments.

use crate::AppAccount;
use hundi_gateway_runtime::config::limits::to_minor_units;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::validate::{self, email};
use hundi_gateway_service::{Service, amount, random};
use hundi_gateway_storage::db::compat::{self, FieldOverride};
use hundi_gateway_storage::db::created;
use hundi_gateway_storage::db::holders::{self, Holder, Phone, State};
use hundi_gateway_storage::db::{Database, customer_details, notes};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::customer_details::Details;
use hundi_journal::account::CustomerId;
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_ledger::money::Currency;

/// Sandbox defaults: the KYC tier of new customers, and the opening balance in major units.
const SANDBOX_DEFAULTS: (u8, u32) = (1, 10_000);

/// A sign-up request from a legacy app.
#[derive(Debug)]
pub struct AppSignUp {
    pub email: String,
    pub name: String,
    pub phone: String,
    pub currency: Currency,
    pub is_shop: bool,
    /// Whether the sandbox credits an opening balance.
    pub has_demo_balance: bool,
    pub password: String,
    /// Minimum password length for this app, in characters.
    pub password_chars_min: usize,
}

/// A customer's profile as shown in a legacy app.
#[derive(Debug)]
pub struct ProfileView {
    pub email: String,
    pub name: String,
    pub phone: String,
    pub is_shop: bool,
    pub tier: u8,
    pub is_paused: bool,
    pub since: u64,
}

pub(crate) fn phone(app: &Service, text: &str) -> Result<String, Problem> {
    if text.trim().is_empty() {
        return Ok(String::new());
    }
    let phone = Phone::parse_in_country(text, app.state.config.phone_country)
        .map(|it| it.as_str().to_owned());
    phone.ok_or_else(|| {
        let example = Phone::example(app.state.config.phone_country);
        Problem::input(format!("enter the full phone number, such as {example}"))
            .with_code(ErrorCode::Phone)
    })
}

fn phone_taken() -> Problem {
    Problem::conflict("this phone number is already registered").with_code(ErrorCode::PhoneTaken)
}

pub(crate) fn email_taken() -> Problem {
    Problem::conflict("this e-mail address is already registered").with_code(ErrorCode::EmailTaken)
}

/// Creates a customer and an account, ready for login. Outside a sandbox, the KYC tier is 0.
pub async fn sign_up(app: &Service, new: AppSignUp) -> Result<Holder, Problem> {
    let (rules, currency, is_shop) = (&app.state.config, new.currency, new.is_shop);
    let email = email(&new.email)
        .ok_or_else(|| Problem::input("enter a valid e-mail address, such as asha@example.org"))?;
    let known = Details { email, phone: phone(app, &new.phone)?, ..Details::default() };
    let (id, name) = (random()?, validate::name(&new.name)?);
    let (customer, tier) = (CustomerId(id), if rules.is_sandbox { SANDBOX_DEFAULTS.0 } else { 0 });
    let holder = Holder {
        id,
        phone: Phone::placeholder(&id),
        name: name.clone(),
        currency: currency.code(),
        tier,
        since: app.clock.now(),
        state: State::Active,
    };
    if !rules.is_sandbox {
        // Apply the rate limit before the duplicate checks, because an "already registered" error
        // reveals who is a customer.
        app.cache.check_signup_rate()?;
    }
    let is_free = {
        let known = known.clone();
        move |db: &dyn Database| -> Result<_, StoreError> {
            if customer_details::email_owner(db, &known.email)?.is_some_and(|it| it != id) {
                return Ok(Err(email_taken()));
            }
            Ok(if compat::is_phone_taken(db, &known.phone, &customer)? {
                Err(phone_taken())
            } else {
                Ok(())
            })
        }
    };
    app.with_db(is_free.clone()).await??;
    let hash =
        app.state.passwords.hash_with_min_length(new.password, new.password_chars_min).await?;
    let _guard = app.cache.contact_lock.lock().await;
    app.with_db(is_free.clone()).await??;

    // These steps are not atomic. Create the account before the login, so that a crash leaves at
    // worst an unused account, never a login without one.
    let row = AccountRow { name, currency };
    app.with_db_at(move |db, now| created::name_account(db, customer, row, now)).await?;
    app.bank.handle(vec![Input::OpenCustomer { customer }]).await?;
    if rules.is_sandbox && new.has_demo_balance {
        let amount = amount(to_minor_units(SANDBOX_DEFAULTS.1, currency))?;
        let gift = Operation {
            kind: OperationKind::Fund(customer),
            currency,
            amount,
            reference: random()?,
        };
        Instruction::operation(gift, None, None).post(app).await??;
    }
    let waits = u64::from(rules.first_payment_after_h) * 3_600;
    app.with_db_at(move |db, now| {
        if waits > 0 {
            holders::start_waiting_period(db, &id, now + waits)?;
        }
        compat::sign_up(db, &holder, &known, &hash, is_shop)?;
        // Check again: another gateway may have registered the same e-mail address or phone number
        // meanwhile.
        if let Err(taken) = is_free(db)? {
            return holders::revoke_login(db, &id).map(|()| Err(taken));
        }
        compat::set_phone(db, &customer, &known.phone).map(|()| Ok(holder))
    })
    .await?
}

pub async fn show(
    app: &Service,
    me: &Customer,
    app_account: &AppAccount,
) -> Result<ProfileView, Problem> {
    let (account, profile) = (app_account.account, &app_account.profile);
    let read = app.with_db(move |db| {
        Ok((customer_details::for_account(db, &account)?, notes::shop_verified_at(db, &account)?))
    });
    let (known, checked) = read.await?;
    let or = |field_override: &Option<FieldOverride>, known: String| {
        field_override
            .as_ref()
            .filter(|it| it.instead_of == known)
            .map_or(known, |it| it.text.clone())
    };
    Ok(ProfileView {
        email: known.email,
        name: or(&profile.name, me.name()),
        phone: or(&profile.phone, known.phone),
        is_shop: profile.is_shop.unwrap_or(checked.is_some()),
        tier: me.tier(),
        is_paused: me.is_paused,
        since: me.holder.as_ref().map_or(0, |it| it.since),
    })
}

/// Updates the name and phone number shown in the app. Payers still see the name in the bank's
/// records.
pub async fn change(
    app: &Service,
    me: &Customer,
    name: Option<&str>,
    number: Option<&str>,
) -> Result<(), Problem> {
    let name = name
        .map(validate::name)
        .transpose()?
        .map(|text| FieldOverride { instead_of: me.name(), text });
    let (account, number) = (me.account(None)?.0, number.map(|it| phone(app, it)).transpose()?);
    // A "number taken" error reveals who is a customer, so the look-up rate limit applies.
    app.cache.check_lookup_rate(&me.key)?;
    let _guard = app.cache.contact_lock.lock().await;
    app.with_db(move |db| {
        let instead_of = customer_details::for_account(db, &account)?.phone;
        let phone = number.map(|text| FieldOverride { instead_of, text });
        if let Some(FieldOverride { text, .. }) = &phone {
            if compat::is_phone_taken(db, text, &account)? {
                return Ok(Err(phone_taken()));
            }
            compat::set_phone(db, &account, text)?;
        }
        let changed = compat::update_profile(db, &account, |it| {
            (it.name, it.phone) =
                (name.clone().or(it.name.take()), phone.clone().or(it.phone.take()));
        });
        changed.map(Ok)
    })
    .await?
}
