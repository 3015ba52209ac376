//! Contacts: payees that a customer has saved under a name. The list includes the contacts saved on
//! the customer's phones, under the same names.

use super::aliases::single_use;
use super::payees::{self, ResolvedPayee};
use hundi_api::customer::{ActiveStatus, Contact, Contacts, ForgetContact, SaveContact};
use hundi_api::phone_wallet::Contact as StoredContact;
use hundi_gateway_service::account_ref;
use hundi_gateway_service::command::{change, read_page};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, parse, validate};
use hundi_gateway_storage::db::created::{self, Subject};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::AliasId;
use hundi_gateway_types::base::name_search::normalise_name;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::AuthorId;
use hundi_service::pasted::pasted;
use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

pub fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/contacts",
            "List contacts",
            list,
            |list| &mut list.contacts,
            |it| format!("{} {}", it.account, it.name),
        ),
        change(Authenticated, "/v1/contacts", "Save or rename a contact", save_contact),
        change(Authenticated, "/v1/contacts/remove", "Remove a contact", remove_contact),
    ]
}

/// Maximum number of contacts per customer.
pub const CONTACTS_MAX: usize = 200;

/// Distinguishes an alias's ID from an account ID.
const ALIAS_PREFIX: &str = "alias-";

/// The payee of a saved contact. A contact saved by payment alias stores the alias's ID, so it
/// keeps working if the handle changes and stops if the alias is revoked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ContactPayee {
    Account(CustomerId),
    Alias(AliasId),
}

impl ContactPayee {
    fn of(payee: &ResolvedPayee) -> Self {
        payee.alias.as_ref().map_or(Self::Account(payee.account.0), |it| Self::Alias(it.terms().id))
    }
}

impl fmt::Display for ContactPayee {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Account(account) => write!(out, "{account}"),
            Self::Alias(id) => write!(out, "{ALIAS_PREFIX}{id}"),
        }
    }
}

impl FromStr for ContactPayee {
    type Err = <CustomerId as FromStr>::Err;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.strip_prefix(ALIAS_PREFIX) {
            Some(id) => id.parse().map(Self::Alias),
            None => text.parse().map(Self::Account),
        }
    }
}

/// A stored contact, with the account that saved it (`own`) and its payee.
struct ResolvedContact {
    own: CustomerId,
    payee: ContactPayee,
    stored: StoredContact,
}

/// Loads the contacts of all the customer's accounts, sorted by name. Omits payees at other banks,
/// which only the phone wallet can pay.
async fn load_contacts(app: &Service, me: &Customer) -> Result<Vec<ResolvedContact>, Problem> {
    let own: Vec<CustomerId> = me.accounts.iter().map(|(own, _)| *own).collect();
    let saved = app.with_db(move |db| {
        let mut all = Vec::new();
        for own in own {
            all.extend(db.contacts(&own)?.into_iter().map(|saved| (own, saved)));
        }
        Ok(all)
    });
    let saved = saved.await?;
    let resolved = app.bank.ask(move |bank| {
        let payee = |text: &str| {
            let device = || {
                let author = text.parse::<AuthorId>().ok().filter(|it| it.bank == bank.number())?;
                bank.authors().get(&author.key).map(|it| ContactPayee::Account(it.customer))
            };
            text.parse().ok().or_else(device)
        };
        let resolved = |(own, saved): (CustomerId, StoredContact)| {
            Some(ResolvedContact { own, payee: payee(&saved.author)?, stored: saved })
        };
        saved.into_iter().filter_map(resolved).collect::<Vec<_>>()
    });
    let mut resolved = resolved.await?;
    resolved.sort_by_cached_key(|it| normalise_name(&it.stored.name));
    Ok(resolved)
}

pub(crate) async fn is_saved(
    app: &Service,
    me: &Customer,
    payee: &ResolvedPayee,
) -> Result<bool, Problem> {
    Ok(load_contacts(app, me).await?.iter().any(|it| it.payee == ContactPayee::of(payee)))
}

/// Finds a contact by its `account` field, or by its name, ignoring case. Fails if the name is
/// ambiguous.
pub(crate) async fn find(
    app: &Service,
    me: &Customer,
    name: &str,
) -> Result<Option<ContactPayee>, Problem> {
    let wanted = normalise_name(pasted(name));
    let has_name = |it: &ResolvedContact| match name.parse::<ContactPayee>() {
        Ok(payee) => it.payee == payee,
        Err(_) => normalise_name(&it.stored.name) == wanted,
    };
    let found = load_contacts(app, me).await?.into_iter().filter(has_name).map(|it| it.payee);
    let found: BTreeSet<ContactPayee> = found.collect();
    if found.len() > 1 {
        let detail =
            "several contacts have this name: choose one from the list, or enter a phone number";
        return Err(Problem::conflict(detail).with_code(ErrorCode::ManyOfName));
    }
    Ok(found.first().copied())
}

async fn render(app: &Service, me: &Customer) -> Result<Contacts, Problem> {
    let mut resolved = load_contacts(app, me).await?;
    let is_of_phone = |it: &ResolvedContact| it.stored.author.parse::<AuthorId>().is_ok();
    let on_phones = resolved.iter().filter(|it| is_of_phone(it)).map(|it| it.payee);
    let on_phones: BTreeSet<ContactPayee> = on_phones.collect();
    // If a payee was saved both online and on a phone, the name from the phone wins.
    resolved.retain(|it| is_of_phone(it) || !on_phones.contains(&it.payee));
    // A payee with two phones may have been saved twice.
    resolved
        .dedup_by(|one, other| one.payee == other.payee && one.stored.name == other.stored.name);
    let subjects =
        Vec::from_iter(resolved.iter().map(|it| Subject::Contact(it.own, it.payee.to_string())));
    let times = app.with_db(move |db| created::find_all(db, &subjects)).await?;
    let contact = |(it, created_at): (ResolvedContact, _)| Contact {
        id: it.payee.to_string(),
        status: ActiveStatus::Active,
        created_at,
        account: it.payee.to_string(),
        name: it.stored.name,
    };
    Ok(Contacts { contacts: resolved.into_iter().zip(times).map(contact).collect() })
}

async fn list(Call { app, by: me, .. }: Call) -> Result<Contacts, Problem> {
    render(&app, &me).await
}

async fn save_contact(
    Call { app, by: me, .. }: Call,
    body: SaveContact,
) -> Result<Contacts, Problem> {
    let name = validate::name(&body.name)?;
    // Saving a contact reveals whether an account exists, so the payee look-up rate limit applies.
    app.cache.check_lookup_rate(&me.key)?;
    let own = me.account(None)?.0;
    let currencies: Vec<_> = me.accounts.iter().map(|(_, row)| row.currency).collect();
    let resolved = payees::resolve_payee(&app, &me, &body.who, &currencies).await?;
    resolved.alias.iter().try_for_each(|it| single_use::require_reusable(it.terms()))?;
    let payee = ContactPayee::of(&resolved);
    if me.owns(&resolved.account.0) {
        let detail = "you cannot save your own account as a contact";
        return Err(Problem::input(detail).with_code(ErrorCode::SameAccount));
    }
    let before = load_contacts(&app, &me).await?;
    let same = |it: &&ResolvedContact| normalise_name(&it.stored.name) == normalise_name(&name);
    if let Some(other) = before.iter().find(|it| same(it) && it.payee != payee) {
        let detail =
            format!("you already have a contact named {}: choose another name", other.stored.name);
        return Err(Problem::conflict(detail).with_code(ErrorCode::NameTaken));
    }
    let is_new = before.iter().all(|it| it.payee != payee);
    if is_new && before.len() >= CONTACTS_MAX {
        let detail = format!("you can save at most {CONTACTS_MAX} contacts: remove one first");
        return Err(Problem::conflict(detail).with_code(ErrorCode::ManyContacts));
    }
    let new = StoredContact { author: payee.to_string(), name: name.clone(), link: String::new() };
    if is_new {
        let subject = Subject::Contact(own, payee.to_string());
        app.with_db_at(move |db, now| created::record(db, &subject, Some(own.0), now)).await?;
    }
    let new = is_new.then_some((own, new));
    let renamed = before.into_iter().filter(|it| it.payee == payee);
    let renamed = renamed.map(|it| (it.own, StoredContact { name: name.clone(), ..it.stored }));
    write(&app, &me, renamed.chain(new).collect()).await
}

async fn remove_contact(
    Call { app, by: me, .. }: Call,
    body: ForgetContact,
) -> Result<Contacts, Problem> {
    let is_number = hundi_gateway_types::base::format::is_account_number(&body.account);
    let payee: Option<ContactPayee> =
        (!is_number).then(|| parse(&body.account, "account")).transpose()?;
    let resolved = load_contacts(&app, &me).await?.into_iter().filter(|it| match it.payee {
        ContactPayee::Account(account) => account_ref::names(&body.account, account),
        ContactPayee::Alias(_) => payee.as_ref() == Some(&it.payee),
    });
    // Saving a contact with an empty name deletes it.
    let nameless = resolved.map(|it| (it.own, StoredContact { name: String::new(), ..it.stored }));
    write(&app, &me, nameless.collect()).await
}

async fn write(
    app: &Service,
    me: &Customer,
    changed: Vec<(CustomerId, StoredContact)>,
) -> Result<Contacts, Problem> {
    let change = app.with_db(move |db| {
        changed.iter().try_for_each(|(own, contact)| {
            if contact.name.is_empty() {
                created::forget(db, &Subject::Contact(*own, contact.author.clone()))?;
            }
            db.change_contact(own, contact)
        })
    });
    change.await?;
    render(app, me).await
}
