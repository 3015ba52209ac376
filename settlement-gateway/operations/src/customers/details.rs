//! Customer details: validating and updating personal data, and pausing a customer's outgoing
//! payments.

use super::member_numbers::Hasher;
use futures::FutureExt;
use hundi_gateway_payments::accounts::manage::find;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, change, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::validate::{self, email, lines};
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::holders::{self, Phone};
use hundi_gateway_storage::db::{Database, customer_details, member_imports, offline_consents};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::change_requests::ApprovalReason;
use hundi_gateway_types::dto::customer_details::{Details, Pause, PausedBy, Person, SetDetails};
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support};
use hundi_journal::account::CustomerId;
use hundi_service::money::plain_digit;
use hundi_service::pasted::quoted;
use hundi_statement::Language;
use jiff::civil::Date;
use serde_json::Value;

pub fn commands() -> Vec<Command> {
    let path = "/v1/accounts/{id}/details";
    vec![
        read(path, "Get a customer's details", |Call { app, at, .. }: Call| async move {
            show(&app, find(&app, &at).await?.0).await
        })
        .scopes(&[Read]),
        change(Support, path, "Update a customer's details", update_details)
            .scopes(MANAGE_FUNDS)
            .with_approval_policy(|app, principal, at, body| {
                approval_policy(app, principal, at, body).boxed()
            }),
        act(
            Support,
            "/v1/accounts/{id}/pause",
            "Pause payments from a customer's accounts",
            |call| pause_by_staff(call, true),
        )
        .scopes(&[Manage]),
        act(
            Reviewer,
            "/v1/accounts/{id}/resume",
            "Resume payments from a customer's accounts",
            |call| pause_by_staff(call, false),
        )
        .scopes(&[Manage]),
    ]
}

/// Maximum length of a single-line field such as the postal address, in characters.
const LINE_CHARS_MAX: usize = 600;
pub(super) const MEMBER_CHARS_MAX: usize = 64;
const BIRTH_YEAR_MIN: i16 = 1900;
#[rustfmt::skip]
const MONTHS: [&str; 12] = [
    "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november", "december",
];

pub(crate) async fn show(app: &Service, account: CustomerId) -> Result<Person, Problem> {
    app.with_db(move |db| {
        let accounts =
            customer_details::accounts(db, &account)?.iter().map(CustomerId::to_string).collect();
        Ok(Person {
            details: customer_details::for_account(db, &account)?,
            accounts,
            own_changes: customer_details::own_changes(db, &account)?,
            paused: customer_details::paused(db, &account)?,
            offline_consents: offline_consents::of_owner(db, &account)?,
        })
    })
    .await
}

async fn update_details(
    Call { app, at: account, .. }: Call,
    body: SetDetails,
) -> Result<Person, Problem> {
    let (account, _) = find(&app, &account).await?;
    set(&app, account, body).await?;
    show(&app, account).await
}

/// Approval policy for customer details. Any phone number or member number needs a reviewer, because
/// payouts are routed by them. So does an e-mail address if one is set or the customer has a login.
async fn approval_policy(
    app: &Service,
    principal: &Principal,
    account: &str,
    body: &Value,
) -> Result<Option<ApprovalReason>, Problem> {
    let account: CustomerId = parse(account, "account")?;
    let lookup = app.with_db(move |db| {
        Ok((customer_details::for_account(db, &account)?, customer_details::login(db, &account)?))
    });
    let (Details { email, .. }, login) = lookup.await?;
    let changes_email = body["email"].is_string() && (login.is_some() || !email.is_empty());
    let routes_money =
        changes_email || body["phone"].is_string() || body["member_number"].is_string();
    Ok((principal.role() < Reviewer && routes_money).then_some(ApprovalReason::Role))
}

/// Parses a date of birth with the year first or last. Accepts a year alone, because some customers
/// do not know the exact date.
fn parse_birth_date(text: &str, today: Date) -> Option<String> {
    let text: String = text.to_lowercase().chars().map(plain_digit).collect();
    let mut parts: Vec<&str> =
        text.split(['-', '.', '/', ' ', ',']).filter(|part| !part.is_empty()).collect();
    let month = |word: &str| {
        (1..).zip(MONTHS).find(|(_, it)| word.len() >= 3 && it.starts_with(word)).map(|it| it.0)
    };
    if parts.len() == 3 && month(parts[0]).is_some() {
        parts.swap(0, 1);
    }
    let number =
        |(place, part): (usize, &str)| part.parse().ok().or(month(part).filter(|_| place == 1));
    let parts: Vec<i16> = parts.into_iter().enumerate().map(number).collect::<Option<_>>()?;
    let (year, month, day) = match parts[..] {
        [year] => return (BIRTH_YEAR_MIN..=today.year()).contains(&year).then(|| year.to_string()),
        [year @ (BIRTH_YEAR_MIN..), month, day] | [day, month, year @ (BIRTH_YEAR_MIN..)] => {
            (year, month, day)
        }
        _ => return None,
    };
    let date = Date::new(year, month.try_into().ok()?, day.try_into().ok()?).ok()?;
    (date <= today).then(|| date.to_string())
}

/// Validates the submitted details and normalises them for storage.
fn normalise_details(app: &Service, typed: SetDetails) -> Result<SetDetails, Problem> {
    let rules = &app.state.config;
    let each = |text: Option<String>, read: &dyn Fn(&str) -> Result<String, Problem>| {
        text.map(|text| if text.trim().is_empty() { Ok(String::new()) } else { read(&text) })
            .transpose()
    };
    let wrong = |text: &str, code, advice: &str| {
        Problem::input(format!("{} is not a valid {advice}", quoted(text))).with_code(code)
    };
    // Pasted addresses often span several lines; join them with commas.
    let line = |text: &str, what| {
        let parts =
            text.lines().map(|it| it.trim().trim_end_matches(',')).filter(|it| !it.is_empty());
        validate::line(&parts.collect::<Vec<_>>().join(", "), what, LINE_CHARS_MAX)
    };
    Ok(SetDetails {
        phone: each(typed.phone, &|text| {
            let phone =
                Phone::parse_in_country(text, rules.phone_country).map(|it| it.as_str().to_owned());
            phone.ok_or_else(|| {
                let example = Phone::example(rules.phone_country);
                wrong(
                    text,
                    ErrorCode::Phone,
                    &format!("phone number: enter it in full, such as {example}"),
                )
            })
        })?,
        email: each(typed.email, &|text| {
            email(text).ok_or_else(|| {
                wrong(text, ErrorCode::Email, "e-mail address: use the form asha@example.org")
            })
        })?,
        born: each(typed.born, &|text| {
            let advice =
                "date of birth: enter day, month and year, such as 12.03.1980, or just the year";
            parse_birth_date(text, rules.zone.day(app.clock.now()))
                .ok_or_else(|| wrong(text, ErrorCode::Born, advice))
        })?,
        address: each(typed.address, &|text| line(text, "postal address"))?,
        document: each(typed.document, &|text| line(text, "document"))?,
        main_number: each(typed.main_number, &|text| line(text, "number"))?,
        language: each(typed.language, &|text| {
            let unknown =
                || format!("{} is not a language of text alerts: use en or hi", quoted(text));
            let language = Language::parse(text.trim()).ok_or_else(|| Problem::input(unknown()))?;
            Ok(language.tag().to_owned())
        })?,
        member_number: each(typed.member_number, &|text| {
            validate::line(text, "member number", MEMBER_CHARS_MAX)
        })?,
        relative: each(typed.relative, &|text| line(text, "relative's name"))?,
        notes: each(typed.notes, &|text| lines(text, "this note"))?,
    })
}

/// Validates and updates the details of an account's owner.
pub(crate) async fn set(
    app: &Service,
    account: CustomerId,
    typed: SetDetails,
) -> Result<(), Problem> {
    let new = normalise_details(app, typed)?;
    let mut renumbering = None;
    if let Some(number) = new.member_number.clone() {
        let hasher = Hasher::load(app).await?;
        if !number.is_empty() {
            hasher.check_free(app, account, &number).await?;
        }
        renumbering = Some((hasher, number));
    }
    app.with_db(move |db| store_details(db, &account, &new)).await??;
    app.state.invalidate_caches();
    if let Some((hasher, number)) = renumbering {
        hasher.record_change(app, account, number).await?;
    }
    Ok(())
}

fn store_details(
    db: &dyn Database,
    account: &CustomerId,
    new: &SetDetails,
) -> Result<Result<(), Problem>, StoreError> {
    let changed = |current: &Details| {
        let or = |new: &Option<String>, current: &String| new.as_ref().unwrap_or(current).clone();
        Details {
            phone: or(&new.phone, &current.phone),
            email: or(&new.email, &current.email),
            address: or(&new.address, &current.address),
            born: or(&new.born, &current.born),
            document: or(&new.document, &current.document),
            main_number: or(&new.main_number, &current.main_number),
            language: or(&new.language, &current.language),
            member_number: or(&new.member_number, &current.member_number),
            relative: or(&new.relative, &current.relative),
            notes: or(&new.notes, &current.notes),
        }
    };
    let (person, login) =
        (customer_details::person(db, account)?, customer_details::login(db, account)?);
    let Details { phone, email, .. } = changed(&customer_details::for_account(db, account)?);
    // The contact phone number can differ from the one used to log in. Keep the login number unless
    // this request sets a new one.
    let phone = match (&new.phone, &login) {
        (None, Some(login)) => login.phone.as_str().to_owned(),
        _ => phone,
    };
    if login.is_some() && phone.is_empty() && email.is_empty() {
        let detail = "a phone number or e-mail address is needed to log in: keep at least one";
        return Ok(Err(Problem::conflict(detail).with_code(ErrorCode::LastLogin)));
    }
    let number_taken = || {
        Problem::conflict(
            "another customer has this member number: if they are the same person, merge them",
        )
    };
    if let Some(number) = &new.member_number
        && let Some(owner) = member_imports::find_member(db, number)?
        && customer_details::person(db, &owner)? != person
    {
        return Ok(Err(number_taken()));
    }
    if !email.is_empty() && !customer_details::claim_email(db, &person, &email)? {
        let detail = "this e-mail address belongs to another customer: use a different one";
        return Ok(Err(Problem::conflict(detail).with_code(ErrorCode::EmailTaken)));
    }
    if let Some(login) = login.filter(|it| it.phone.as_str() != phone)
        && !holders::change_phone(
            db,
            &login.id,
            &Phone::parse(&phone).unwrap_or_else(|| Phone::placeholder(&login.id)),
        )?
    {
        // The phone number is taken, so release the e-mail address just reserved for this customer.
        // Saving their details unchanged does that.
        customer_details::change(db, &person, Clone::clone)?;
        return Ok(Err(Problem::conflict(
            "another customer logs in with this phone number: if they are the same person, merge them",
        )));
    }
    if let Some(number) = &new.member_number
        && !member_imports::set_member_number(db, account, number)?
    {
        return Ok(Err(number_taken()));
    }
    customer_details::change(db, &person, changed).map(Ok)
}

async fn pause_by_staff(
    Call { app, at: account, .. }: Call,
    is_paused: bool,
) -> Result<Person, Problem> {
    pause(&app, find(&app, &account).await?.0, PausedBy::Bank, is_paused).await
}

/// Pauses or resumes payments from all of a customer's accounts. Lifting a pause needs at least the
/// authority that set it. From lowest to highest: device login, password or passkey, bank staff.
pub(crate) async fn pause(
    app: &Service,
    account: CustomerId,
    by: PausedBy,
    is_paused: bool,
) -> Result<Person, Problem> {
    let _guard = app.state.pause_lock.lock().await;
    let found = app.with_db(move |db| {
        let (accounts, mut strongest) = (customer_details::accounts(db, &account)?, None);
        for account in &accounts {
            strongest = strongest.max(customer_details::paused(db, account)?.map(|it| it.by));
        }
        Ok((accounts, strongest))
    });
    let (accounts, strongest) = found.await?;
    match strongest.filter(|it| *it > by) {
        Some(_) if is_paused => {}
        Some(PausedBy::Bank) => {
            return Err(Problem::forbidden(
                "your bank has paused your payments: contact your bank",
            )
            .with_code(ErrorCode::PausedByBank));
        }
        Some(_) => {
            return Err(Problem::forbidden("log in with your password or a passkey to resume")
                .with_code(ErrorCode::NoPassword));
        }
        None => {
            let pause = is_paused.then_some(Pause { since: app.clock.now(), by });
            let paused = accounts.into_iter().map(|account| Fact::Pause { account, pause });
            recovery_records::record_all(app, paused.collect()).await?;
        }
    }
    show(app, account).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn email_address_is_normalised_from_pasted_forms() {
        for text in
            [" Asha@Example.org ", "mailto:asha@example.org", "Asha Verma <asha@example.org>"]
        {
            assert_eq!(email(text).as_deref(), Some("asha@example.org"), "{text}");
        }
        for text in
            ["", "asha", "asha@example", "@example.org", "a b@example.org", "a@b@c.org", "a@b..org"]
        {
            assert_eq!(email(text), None, "{text}");
        }
    }

    #[test]
    fn birth_date_parses_with_year_first_or_last() {
        let born = |text| parse_birth_date(text, Date::constant(2026, 12, 26));
        for text in [
            "1980-03-12",
            "12.3.1980",
            "12/03/1980",
            "12 03 1980",
            "१२-०३-१९८०",
            "12 Mar 1980",
            "March 12, 1980",
        ] {
            assert_eq!(born(text).as_deref(), Some("1980-03-12"), "{text}");
        }
        assert_eq!(born("1980").as_deref(), Some("1980"));
        for text in ["80", "12.03.80", "31.02.1980", "03/25/1980", "2027", "2026-12-27", "soon"] {
            assert_eq!(born(text), None, "{text}");
        }
    }
}
