//! Customer onboarding: account applications, KYC tiers, portal logins and password reset links.
//!
//! A holder is a person who has, or has applied for, a login. Recovery records (`Fact`) are copies
//! of database changes in the journal, which let those changes survive a database restore.

use super::access::is_high_value;
use super::details;
use hundi_gateway_commerce::vouchers::cover;
use hundi_gateway_payments::accounts::manage::{check_not_house, find_open};
use hundi_gateway_payments::offline::liability;
use hundi_gateway_payments::policy::changes::stop_shared_access;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::account_ref;
use hundi_gateway_service::auth::issuers;
use hundi_gateway_service::auth::staff_login::{LINK_SECONDS, revoke_links};
use hundi_gateway_service::command::{Call, Command, act, change, find as search};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::cut_or_not_found;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::safety::recovery_records::{self, Access, Fact};
use hundi_gateway_service::{Service, parse, random, secret, validate};
use hundi_gateway_storage::db::created;
use hundi_gateway_storage::db::holders::{self, Holder, Phone, State as HolderState};
use hundi_gateway_storage::db::issued::Issued;
use hundi_gateway_storage::db::{
    Database, collections, customer_details, guardians, if_migrated, logins, revocations,
};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::change_requests::ApprovalReason;
use hundi_gateway_types::dto::customer_details::{Details, SetDetails};
use hundi_gateway_types::dto::guardians::Allowance;
use hundi_gateway_types::dto::holders::{
    AddHolder, Holder as HolderResponse, HolderLink, Holders, Person, Release, Tier,
};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support};
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;
use hundi_node_runtime::api::pagination::Pagination;
use hundi_service::money::parse_currency;
use serde::Deserialize;
use serde_json::Value;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        search("/v1/holders", "List applicants or find an account holder", list).scopes(&[Read]),
        change(Reviewer, "/v1/holders", "Create a login for an account holder", add)
            .scopes(MANAGE_FUNDS)
            .not_retryable()
            .grants_access(account_from_body)
            .with_approval_policy(|app, _, _, body| Box::pin(attachment_policy(app, body))),
        // Not safe to retry: each approval can issue a new link for setting the password.
        change(Reviewer, "/v1/holders/{id}/approve", "Approve an account application", approve)
            .scopes(MANAGE_FUNDS)
            .not_retryable()
            .grants_access(holder_from_path),
        act(Support, "/v1/holders/{id}/decline", "Decline an account application", decline)
            .scopes(MANAGE_FUNDS),
        // Needs a reviewer, because a password reset link gives access to the account's funds.
        act(Reviewer, "/v1/holders/{id}/link", "Issue a password reset link", link)
            .scopes(MANAGE_FUNDS)
            .not_retryable()
            .grants_access(holder_from_path),
        change(Reviewer, "/v1/holders/{id}/tier", "Set a customer's KYC tier", set_tier)
            .scopes(MANAGE_FUNDS),
        change(Support, "/v1/holders/{id}/release", "Detach an account from a login", release)
            .scopes(MANAGE_FUNDS),
        act(Support, "/v1/holders/{id}/end", "Revoke a customer's login", revoke)
            .scopes(MANAGE_FUNDS),
    ]
}

/// Extracts the account ID from a request body.
pub(crate) fn account_from_body(_: &str, body: &Value) -> Option<String> {
    body.get("account").and_then(Value::as_str).map(str::to_owned)
}

/// Requires approval for attaching an account to a high-value login: the account's phones can then
/// pay from the login's other accounts.
async fn attachment_policy(app: &Service, body: &Value) -> Result<Option<ApprovalReason>, Problem> {
    let phone = body["phone"].as_str().filter(|_| body["same_person"] == true);
    let country = app.state.config.phone_country;
    let Some(phone) = phone.and_then(|it| Phone::parse_in_country(it.trim(), country)) else {
        return Ok(None);
    };
    let first = app.with_db(move |db| match holders::by_phone(db, phone.as_str())? {
        Some(holder) => Ok(holders::accounts_of(db, &holder.id)?.first().copied()),
        None => Ok(None),
    });
    let Some(account) = first.await? else { return Ok(None) };
    Ok(is_high_value(app, account).await?.then_some(ApprovalReason::Access))
}

/// Returns the account holder's ID from the path parameter.
fn holder_from_path(at: &str, _: &Value) -> Option<String> {
    Some(at.to_owned())
}

/// Default page size for the list of account holders.
const HOLDERS_MAX: usize = 200;
const TIER_MAX: u8 = 3;

/// Filter and pagination parameters for the list of account holders.
#[derive(Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(crate) struct HolderFilter {
    /// Find the holder with this phone number.
    phone: Option<String>,
    /// Find the holder of this account. Without `phone` or `account`, pending applicants are
    /// listed.
    account: Option<String>,
    /// Pagination cursor: `next` from the previous page.
    after: Option<String>,
    /// Maximum number of holders to return. Defaults to 200.
    limit: Option<usize>,
}

async fn list(Call { app, .. }: Call, filter: HolderFilter) -> Result<Holders, Problem> {
    show_all(&app, filter).await
}

async fn show_all(app: &Service, filter: HolderFilter) -> Result<Holders, Problem> {
    let HolderFilter { phone, account, after, limit } = filter;
    let account = match account {
        Some(it) => Some(account_ref::resolve(app, &it).await?),
        None => None,
    };
    let found = app.with_db(move |db| {
        let found: Vec<_> = match (phone, account) {
            (Some(phone), _) => holders::by_phone(db, &phone)?.into_iter().collect(),
            (None, Some(account)) => holders::holder_of(db, &account)?.into_iter().collect(),
            (None, None) => holders::in_state(db, HolderState::Applied, i64::MAX as u64)?,
        };
        Ok(found)
    });
    let window = Pagination { after, limit: limit.or(Some(HOLDERS_MAX)) };
    let (found, next) = cut_or_not_found(window, found.await?, |it| CustomerId(it.id).to_string())?;
    let shown = app.with_db_at(move |db, now| {
        found.into_iter().map(|holder| render(db, holder, now)).collect()
    });
    Ok(Holders { holders: shown.await?, next })
}

pub(crate) fn render(
    db: &dyn Database,
    holder: Holder,
    now: u64,
) -> Result<HolderResponse, StoreError> {
    let accounts = holders::accounts_of(db, &holder.id)?;
    let person = |id: [u8; 16], allowance| {
        let name = holders::find(db, &id)?.map(|other| other.name).unwrap_or_default();
        Ok::<_, StoreError>(Person { holder: CustomerId(id).to_string(), name, allowance })
    };
    let guardian = guardians::find_by_ward(db, &holder.id)?;
    let guardian = guardian.map(|link| person(link.guardian, link.allowance));
    let wards = guardians::wards(db, &holder.id)?.into_iter();
    let wards = wards.map(|link| person(link.ward, link.allowance));
    Ok(HolderResponse {
        pays_from: holders::pays_from(db, &holder.id, now)?,
        guardian: guardian.transpose()?,
        wards: wards.collect::<Result<_, _>>()?,
        id: CustomerId(holder.id).to_string(),
        name: holder.name,
        phone: holder.phone.as_str().to_owned(),
        tier: holder.tier,
        status: holder.state.name().to_owned(),
        created_at: holder.since,
        accounts: accounts.iter().map(CustomerId::to_string).collect(),
    })
}

fn validate_tier(tier: u8) -> Result<u8, Problem> {
    let wrong = || Problem::input(format!("the KYC tier must be from 0 to {TIER_MAX}"));
    (tier <= TIER_MAX).then_some(tier).ok_or_else(wrong)
}

pub(crate) async fn find(app: &Service, id: &str) -> Result<Holder, Problem> {
    let number = parse::<CustomerId>(id, "customer")?.0;
    let found = app.with_db(move |db| holders::find(db, &number)).await?;
    found.ok_or_else(|| Problem::not_found(format!("no login found for customer {id}")))
}

/// Creates a login for an account's holder, or attaches the account to their existing login.
async fn add(Call { app, by, .. }: Call, body: AddHolder) -> Result<HolderLink, Problem> {
    let (customer, row) = find_open(&app, &body.account).await?;
    check_not_house(&customer)?;
    let invalid_contact = || {
        let example = Phone::example(app.state.config.phone_country);
        Problem::input(format!(
            "enter a full phone number, such as {example}, or an e-mail address"
        ))
    };
    let phone = match body.phone.trim() {
        "" if !body.email.trim().is_empty() => Phone::placeholder(&customer.0),
        phone => Phone::parse_in_country(phone, app.state.config.phone_country)
            .ok_or_else(invalid_contact)?,
    };
    let holder = Holder {
        id: customer.0,
        phone,
        name: row.name,
        currency: row.currency.code(),
        tier: validate_tier(body.tier)?,
        since: app.clock.now(),
        state: HolderState::Active,
    };
    let email = Some(body.email.trim()).filter(|it| !it.is_empty());
    let email = email.map(|it| validate::email(it).ok_or_else(invalid_contact)).transpose()?;
    let wanted = email.clone();
    let added = app.with_db(move |db| {
        // Check for conflicts before writing, so that a rejected request changes nothing.
        let person = customer_details::person(db, &customer)?;
        if let Some(email) = wanted
            && customer_details::email_owner(db, &email)?.is_some_and(|it| it != person)
        {
            return Ok(Err("this e-mail address belongs to another customer: if they are the same person, merge them".to_owned()));
        }
        let owner = holders::holder_of(db, &customer)?;
        let other = holders::by_phone(db, holder.phone.as_str())?;
        let login_holder = match (owner, other) {
            (Some(owner), Some(other)) if owner.id == other.id => owner,
            (Some(owner), _) => {
                return Ok(Err(format!("{} already has a login for this account", owner.name)));
            }
            (None, Some(other)) if other.state == HolderState::Applied => {
                return Ok(Err(format!(
                    "{} has applied with this phone number: approve or decline that application first",
                    other.name
                )));
            }
            (None, Some(other)) if !body.same_person => {
                return Ok(Err(format!(
                    "{} already logs in with this phone number: confirm that this is the same person to let {0} pay from this account too",
                    other.name
                )));
            }
            // Attach the account to the login that already has this phone number.
            (None, Some(other)) => other,
            (None, None) => match holders::add(db, &holder)? {
                Some(added) => added,
                None => return Ok(Err("this phone number belongs to another customer".to_owned())),
            },
        };
        if let Some(first) = holders::accounts_of(db, &login_holder.id)?.first() {
            if_migrated(customer_details::merge(db, first, &customer))?;
        }
        holders::link_account(db, &login_holder.id, &customer)?;
        let has_password = logins::password_of(db, &login_holder.key())?.is_some();
        Ok(Ok((login_holder, has_password)))
    });
    let (added, has_password) = added.await?.map_err(Problem::conflict)?;
    // Record the new login in the ledger's event log too. It may reuse the ID of a revoked login,
    // and replaying that log into the database would otherwise revoke it.
    let begun = vec![
        Fact::Login { holder: added.id, since: Some(added.since) },
        Fact::Tier { holder: added.id, tier: added.tier },
        Fact::Access { account: customer, access: Access::Assigned { holder: added.id } },
    ];
    recovery_records::record_all(&app, begun).await?;
    liability::join_accounts(&app, customer).await;
    if email.is_some() {
        details::set(&app, customer, SetDetails { email, ..SetDetails::default() }).await?;
    }
    app.state.invalidate_caches();
    if has_password {
        // Issue no password link: it would revoke the customer's existing sessions and passkeys.
        let (holder, account) = (CustomerId(added.id).to_string(), customer.to_string());
        return Ok(HolderLink {
            holder,
            account,
            bank: app.state.bank_name.clone(),
            url: None,
            expires_at: None,
        });
    }
    issue_password_link(&app, &by, added).await
}

/// Detaches an account from a login, which can then no longer pay from it.
async fn release(Call { app, at: id, .. }: Call, body: Release) -> Result<HolderResponse, Problem> {
    let holder = find(&app, &id).await?;
    let customer = account_ref::resolve(&app, &body.account).await?;
    let held = app.with_db(move |db| holders::accounts_of(db, &holder.id)).await?;
    if !held.contains(&customer) {
        return Err(Problem::conflict(format!(
            "this account is not attached to the login of {}",
            holder.name
        )));
    }
    if held.len() == 1 {
        let detail =
            format!("this is the only account of {}: revoke the login instead", holder.name);
        return Err(Problem::conflict(detail));
    }
    // The savings are this person's, and must not go to the account's next holder.
    Box::pin(hundi_gateway_external::external::savings::links::end(&app, customer)).await?;
    let access = Access::Released { person: random()? };
    recovery_records::record(&app, Fact::Access { account: customer, access }).await?;
    app.with_db_at(move |db, now| render(db, holder, now)).await
}

/// Approves an application: opens the account and issues a link for setting a password.
async fn approve(Call { app, by, at: id, .. }: Call, body: Tier) -> Result<HolderLink, Problem> {
    let (holder, tier) = (find(&app, &id).await?, validate_tier(body.tier)?);
    let key = holder.key();
    let has_login = app.with_db_at(move |db, now| logins::is_invited(db, &key, now));
    if holder.state == HolderState::Active && has_login.await? {
        let detail = format!(
            "{} is already approved and has a password link: issue a new one only if it is lost",
            holder.name
        );
        return Err(Problem::conflict(detail).with_code(ErrorCode::Approved));
    }
    // The account reuses the application's ID, so approving twice opens only one account.
    let customer = CustomerId(holder.id);
    let currency = parse_currency(&holder.currency).map_err(Problem::conflict)?;
    let row = AccountRow { name: holder.name.clone(), currency };
    let (number, is_new) = (holder.id, holder.state == HolderState::Applied);
    let hours = u64::from(app.state.config.first_payment_after_h);
    let taken = app.with_db_at(move |db, now| {
        if is_new && hours > 0 {
            holders::start_waiting_period(db, &number, now + hours * 3_600)?;
        }
        if db.account(&customer)?.is_none() {
            created::name_account(db, customer, row, now)?;
        }
        holders::link_account(db, &number, &customer)?;
        holders::set_state_and_tier(db, &number, HolderState::Active, tier)
    });
    taken.await?;
    recovery_records::record(&app, Fact::Tier { holder: number, tier }).await?;
    app.state.invalidate_caches();
    app.bank.handle(vec![Input::OpenCustomer { customer }]).await?;
    if app.public_url.is_none() {
        // Issue no password link. Without a public URL, applications come only from a legacy
        // compatibility API, whose users need no password.
        let (id, bank) = (customer.to_string(), app.state.bank_name.clone());
        return Ok(HolderLink {
            holder: id.clone(),
            account: id,
            bank,
            url: None,
            expires_at: None,
        });
    }
    issue_password_link(&app, &by, holder).await
}

/// Declines an application and deletes it.
async fn decline(Call { app, at: id, .. }: Call) -> Result<Holders, Problem> {
    let holder = find(&app, &id).await?;
    if holder.state != HolderState::Applied {
        return Err(Problem::conflict(format!("{} is already a customer", holder.name)));
    }
    app.with_db(move |db| {
        // Also erase related data, such as the e-mail address that the legacy compatibility APIs
        // store with an application.
        if db.account(&CustomerId(holder.id))?.is_none() {
            collections::erase(db, &holder.id)?;
        }
        holders::delete(db, &holder.id)
    })
    .await?;
    show_all(&app, HolderFilter::default()).await
}

/// Issues a password reset link for an active login.
async fn link(Call { app, by, at: id, .. }: Call) -> Result<HolderLink, Problem> {
    let holder = find(&app, &id).await?;
    if holder.state != HolderState::Active {
        return Err(Problem::conflict(format!("{} has no active login", holder.name)));
    }
    issue_password_link(&app, &by, holder).await
}

/// Sets a customer's KYC tier.
async fn set_tier(Call { app, at: id, .. }: Call, body: Tier) -> Result<HolderResponse, Problem> {
    let (holder, tier) = (find(&app, &id).await?, validate_tier(body.tier)?);
    recovery_records::record(&app, Fact::Tier { holder: holder.id, tier }).await?;
    app.with_db_at(move |db, now| render(db, Holder { tier, ..holder }, now)).await
}

/// Revokes a customer's login and all its sessions immediately. The accounts remain and can be
/// given a new login.
async fn revoke(Call { app, at: id, .. }: Call) -> Result<HolderResponse, Problem> {
    let holder = find(&app, &id).await?;
    // Void the customer's prepaid payment tokens. Otherwise tokens on a lost phone would become
    // spendable again when the customer gets a new login.
    for account in app.with_db(move |db| holders::accounts_of(db, &holder.id)).await? {
        cover::revoke_tokens(&app, account).await?;
        stop_shared_access(&app, account).await?;
    }
    let login = holder.clone();
    let ended = app.with_db_at(move |db, now| {
        let response = render(db, holder.clone(), now)?;
        // Keep the login's phone number as a contact detail, so that the bank can still call the
        // customer.
        if let Some(first) =
            holders::accounts_of(db, &holder.id)?.first().filter(|_| !response.phone.is_empty())
        {
            let with_phone =
                |held: &Details| Details { phone: response.phone.clone(), ..held.clone() };
            if_migrated(customer_details::change(
                db,
                &customer_details::person(db, first)?,
                with_phone,
            ))?;
        }
        Ok(HolderResponse { status: "ended".to_owned(), ..response })
    });
    let ended = ended.await?;
    revoke_login(&app, login).await?;
    Ok(ended)
}

/// Revokes a customer's login and credentials, and removes their guardianships.
pub(crate) async fn revoke_login(app: &Service, holder: Holder) -> Result<(), Problem> {
    let (id, who) = (holder.id, holder.key());
    let all = app.with_db_at(move |db, now| {
        let mut all = Fact::for_revocations(&revocations::all(db, &who, now)?);
        all.extend(unlink_all_records(db, &id, now)?);
        let held = holders::accounts_of(db, &id)?.into_iter();
        all.push(Fact::Login { holder: id, since: None });
        all.extend(held.map(|account| Fact::Access { account, access: Access::Blocked }));
        Ok(all)
    });
    recovery_records::record_all(app, all.await?).await?;
    // The ledger's event log now revokes the credentials that existed a moment ago. Also revoke
    // directly in the database, to catch any added concurrently.
    let ended = app.with_db_at(move |db, now| {
        holders::revoke_login(db, &id)?;
        logins::revoke_all(db, &holder.key(), now)
    });
    ended.await
}

/// Builds the journal records that remove a guardianship. They also reset the spending allowance
/// that the guardian set, so that a later guardianship does not inherit it.
pub(crate) fn unlink_records(link: &guardians::Link, at: u64) -> [Fact; 2] {
    let guardians::Link { ward, guardian, .. } = *link;
    let allowance = Allowance::default();
    [Fact::Guardian { ward, guardian: None, at }, Fact::Allowance { ward, guardian, allowance }]
}

/// Builds the journal records that remove all of a customer's guardianships, as ward or as
/// guardian.
pub(crate) fn unlink_all_records(
    db: &dyn Database,
    holder: &[u8; 16],
    at: u64,
) -> Result<Vec<Fact>, StoreError> {
    let links =
        guardians::wards(db, holder)?.into_iter().chain(guardians::find_by_ward(db, holder)?);
    Ok(links.flat_map(|link| unlink_records(&link, at)).collect())
}

async fn issue_password_link(
    app: &Service,
    by: &Principal,
    holder: Holder,
) -> Result<HolderLink, Problem> {
    let url = app.public_url.clone().ok_or_else(|| {
        Problem::conflict("customers cannot reach this gateway: start it with --public IP:PORT")
    })?;
    revoke_links(app, holder.key()).await?;
    let (secret, at) = (secret()?, app.clock.now());
    let (hash, ends, key) = (blake3::hash(secret.as_bytes()), at + LINK_SECONDS, holder.key());
    let given = app.with_db(move |db| {
        logins::add_reset_link(db, &key, hash, (at, ends))?;
        holders::accounts_of(db, &holder.id)
    });
    let account = given.await?.first().map(CustomerId::to_string).unwrap_or_default();
    issuers::record(app, by, Issued::Link(*hash.as_bytes()), ends).await?;
    let holder = CustomerId(holder.id).to_string();
    let url = Some(format!("{url}/counter#set={secret}"));
    Ok(HolderLink {
        holder,
        account,
        bank: app.state.bank_name.clone(),
        url,
        expires_at: Some(ends),
    })
}
