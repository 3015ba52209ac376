//! A shop's points of sale (tills): those that it creates by name, and its phones. Their sales
//! totals are in `reports::settlements`.

use crate::dto::settlements::{
    AccountQuery, NewTill, Till, TillKind, TillStatus, TillUpdate, Tills,
};
use hundi_gateway_payments::payments::phone_sales;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::{change, find_page, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{IdempotencyScope, keyed};
use hundi_gateway_service::paging::Page;
use hundi_gateway_service::{Service, validate};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::devices;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope::{Read, TakePayments};
use hundi_journal::account::CustomerId;
use hundi_ledger::id::{AuthorId, PublicKey};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Maximum number of named tills (points of sale) per account, including archived ones.
const TILLS_MAX: usize = 200;
const NAME_CHARS_MAX: usize = 180;

/// Each shop's tills, stored as one record per account so that a compare-and-swap can enforce the
/// maximum count and unique names.
const TILLS: Collection<StoredTills> = Collection::of("shop tills");

/// Named tills and renamed phones, by till ID.
type StoredTills = BTreeMap<String, StoredTill>;

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct StoredTill {
    name: String,
    /// The till's original name, used to recognise a retried creation request.
    created_as: String,
    is_archived: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    created_at: Option<u64>,
}

pub(crate) fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/tills", "List your shop's tills", list)
            .scopes(&[Read])
            .rate(RateClass::Merchant),
        change(Authenticated, "/v1/tills", "Create a till", create)
            .scopes(&[TakePayments])
            .rate(RateClass::Merchant)
            .idempotent(IdempotencyScope::Creation)
            .repeatable(),
        read("/v1/tills/{id}", "Get a till", show).scopes(&[Read]).rate(RateClass::Merchant),
        change(Authenticated, "/v1/tills/{id}", "Rename, archive or restore a till", update)
            .scopes(&[TakePayments])
            .rate(RateClass::Merchant),
    ]
}

/// Derives the till (point of sale) ID that represents one of a shop's phones.
pub fn id_of_phone(key: &PublicKey) -> [u8; 16] {
    std::array::from_fn(|at| key.0[at])
}

/// Fails unless the till (point of sale) named in a new order or payment link is active.
pub(crate) async fn require_active(
    app: &Service,
    account: CustomerId,
    id: &str,
) -> Result<(), Problem> {
    if load_one(app, account, id).await?.ok_or_else(no_till)?.status == TillStatus::Archived {
        let detail = "this till is archived: name another one, or restore it";
        return Err(Problem::conflict(detail).with_code(ErrorCode::TillArchived));
    }
    Ok(())
}

pub async fn load(app: &Service, account: CustomerId) -> Result<Vec<Till>, Problem> {
    let (phones, bank) =
        (app.bank.ask(move |bank| phone_sales::phones(bank, account)).await?, app.number);
    let named = move |id, name, is_archived, created_at| Till {
        id,
        account: account.to_string(),
        kind: TillKind::Named,
        status: if is_archived { TillStatus::Archived } else { TillStatus::Active },
        created_at,
        name,
        device: None,
        device_kind: None,
    };
    app.with_db(move |db| {
        let (mut stored, mut tills) = (TILLS.get(db, &account.0)?.unwrap_or_default(), Vec::new());
        for (key, is_frozen) in phones {
            let id = PaymentId(id_of_phone(&key)).to_string();
            let name = stored.remove(&id).map(|it| it.name).or(devices::label_of(db, &key)?);
            let device = db.device(&key)?;
            let joined = device.as_ref().map(|it| it.joined);
            tills.push(Till {
                kind: TillKind::Device,
                device: Some(AuthorId { bank, key }.to_string()),
                device_kind: device.map(|it| it.kind).filter(|it| !it.is_empty()),
                ..named(id, name, is_frozen, joined)
            });
        }
        tills.extend(
            stored
                .into_iter()
                .map(|(id, it)| named(id, Some(it.name), it.is_archived, it.created_at)),
        );
        tills.sort_by_cached_key(|it| {
            (it.status == TillStatus::Archived, it.name.as_deref().map(str::to_lowercase))
        });
        Ok(tills)
    })
    .await
}

async fn load_one(app: &Service, account: CustomerId, id: &str) -> Result<Option<Till>, Problem> {
    Ok(load(app, account).await?.into_iter().find(|it| it.id.eq_ignore_ascii_case(id)))
}

async fn find_own(app: &Service, me: &Customer, id: &str) -> Result<(CustomerId, Till), Problem> {
    for (account, _) in &me.accounts {
        if let Some(till) = load_one(app, *account, id).await? {
            return Ok((*account, till));
        }
    }
    Err(no_till())
}

pub fn no_till() -> Problem {
    Problem::not_found("this account has no such till: use an ID from /v1/tills")
        .with_code(ErrorCode::NoTill)
}

async fn list(
    Call { app, by: me, .. }: Call,
    query: AccountQuery,
    page: Page,
) -> Result<Tills, Problem> {
    let page = if page.is_default() { page } else { page.at_most(TILLS_MAX)? };
    let mut tills = load(&app, me.account(query.account.as_deref())?.0).await?;
    let next = page.cut(&mut tills, |it| it.id.clone())?;
    Ok(Tills { tills, next })
}

async fn show(Call { app, by: me, at: id, .. }: Call) -> Result<Till, Problem> {
    Ok(find_own(&app, &me, &id).await?.1)
}

async fn create(call: Call, body: NewTill) -> Result<Till, Problem> {
    let (id, Call { app, by: me, .. }) = (call.reference_or(None)?.to_string(), call);
    let (account, name) = (me.account(body.account.as_deref())?.0, parse_name(&body.name)?);
    if find_own(&app, &me, &id).await.is_ok_and(|(owner, _)| owner != account) {
        return Err(keyed::differs("till", &id, "account"));
    }
    store(&app, &me, account, &id, &|tills| match tills.get(&id) {
        Some(first) if first.created_as == name => Ok(first.clone()),
        Some(_) => Err(keyed::differs("till", &id, "name")),
        None if tills.len() >= TILLS_MAX => {
            let detail = format!(
                "an account has at most {TILLS_MAX} tills: rename one that you no longer use"
            );
            Err(Problem::conflict(detail).with_code(ErrorCode::TooManyTills))
        }
        None => Ok(StoredTill {
            name: name.clone(),
            created_as: name.clone(),
            is_archived: false,
            created_at: Some(app.clock.now()),
        }),
    })
    .await
}

async fn update(Call { app, by: me, at: id, .. }: Call, body: TillUpdate) -> Result<Till, Problem> {
    let (account, till) = find_own(&app, &me, &id).await?;
    let name = body.name.as_deref().map(parse_name).transpose()?;
    let status = body.status.filter(|it| *it != till.status);
    if status.is_some() && till.device.is_some() {
        let detail = "a phone is a till until it is frozen: change only its name";
        return Err(Problem::conflict(detail).with_code(ErrorCode::TillIsDevice));
    }
    if name.is_none() && status.is_none() {
        return Ok(till);
    }
    store(&app, &me, account, &till.id, &|tills| {
        let old = tills.get(&till.id).cloned().unwrap_or_default();
        Ok(StoredTill {
            name: name.clone().unwrap_or(old.name),
            created_as: old.created_as,
            created_at: old.created_at,
            is_archived: status.map_or(old.is_archived, |it| it == TillStatus::Archived),
        })
    })
    .await
}

fn parse_name(text: &str) -> Result<String, Problem> {
    validate::line(text, "name", NAME_CHARS_MAX).map_err(|it| it.with_code(ErrorCode::TillName))
}

/// Stores the till that the callback `decide` returns, calling it again if a concurrent update
/// conflicts.
async fn store(
    app: &Service,
    me: &Customer,
    account: CustomerId,
    id: &str,
    decide: &(dyn Fn(&StoredTills) -> Result<StoredTill, Problem> + Sync),
) -> Result<Till, Problem> {
    app.cache.check_update_rate(&me.key)?;
    let CustomerId(key) = account;
    let mut tills =
        app.with_db(move |db| TILLS.add(db, &key, Some(key), StoredTills::new())).await?;
    loop {
        let (till, mut next) = (decide(&tills)?, tills.clone());
        if tills
            .iter()
            .any(|(other, it)| other != id && it.name.to_lowercase() == till.name.to_lowercase())
        {
            let detail = "another till already has this name: choose a different one";
            return Err(Problem::conflict(detail).with_code(ErrorCode::TillNameTaken));
        }
        next.insert(id.to_owned(), till);
        if next == tills {
            return load_one(app, account, id).await?.ok_or_else(no_till);
        }
        tills = app
            .with_db(move |db| TILLS.swap(db, &key, &tills, &next))
            .await?
            .ok_or_else(no_till)?;
    }
}
