//! Spending policies for delegates and minors: templates, and validation of the policies that
//! customers submit.

use crate::payments::payees::resolve_payee;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::read_page;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::merchant_category::{Category, GROUPS, Group};
use hundi_gateway_types::base::policy::{Area, Policy, Window};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::mandates::{Kind, PolicyArea, PolicyHours, SpendingPolicy};
use hundi_journal::account::CustomerId;
use hundi_ledger::money::{Amount, Currency};
use hundi_risk::place::Place;
use hundi_service::money::plain_digit;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(super) fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/policy-templates",
            "List policy templates and merchant categories",
            list,
            |list| &mut list.templates,
            |it| it.name.to_owned(),
        )
        .scopes(&[Read]),
    ]
}

// These limits on a spending policy's lists ensure that it fits in one journal record.
const PAYEES_MAX: usize = 20;
const CATEGORIES_MAX: usize = 16;
const WINDOWS_MAX: usize = 7;

const EVERY_DAY: u8 = 0b111_1111;
const MONDAY_TO_SATURDAY: u8 = 0b011_1111;

/// Spending policy templates: name, allowed merchant category, allowed hours, and caps per payment
/// and per day as rupee figures.
const TEMPLATES: [(&str, Group, Window, [u64; 2]); 2] = [
    (
        "school_only",
        Group::Education,
        Window { days: MONDAY_TO_SATURDAY, from: 7 * 60, to: 18 * 60 },
        [200, 500],
    ),
    (
        "transit_only",
        Group::Transit,
        Window { days: EVERY_DAY, from: 5 * 60, to: 23 * 60 },
        [100, 300],
    ),
];

/// Either a policy or the name of a template.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PolicyChoice {
    pub(super) policy: Option<SpendingPolicy>,
    pub(super) template: Option<String>,
}

/// The templates and category groups from which policies are built.
#[derive(Serialize, ToSchema)]
struct PolicyTemplates {
    templates: Vec<PolicyTemplate>,
    categories: Vec<CategoryGroup>,
}

/// A ready-made policy.
#[derive(Serialize, ToSchema)]
struct PolicyTemplate {
    name: &'static str,
    policy: SpendingPolicy,
}

/// A named group of merchant category codes.
#[derive(Serialize, ToSchema)]
struct CategoryGroup {
    name: &'static str,
    codes: Vec<String>,
}

async fn list(Call { app, by: me, .. }: Call) -> Result<PolicyTemplates, Problem> {
    let (currency, mut templates) = (me.account(None)?.1.currency, Vec::new());
    for (name, ..) in TEMPLATES {
        templates.push(PolicyTemplate { name, policy: (&template(&app, name, currency)?).into() });
    }
    let categories = GROUPS.map(|(_, name, codes)| CategoryGroup {
        name,
        codes: codes.iter().map(|it| Category::Code(*it).to_string()).collect(),
    });
    Ok(PolicyTemplates { templates, categories: categories.into() })
}

pub(super) fn template(app: &Service, name: &str, currency: Currency) -> Result<Policy, Problem> {
    let found = TEMPLATES.into_iter().find(|it| it.0 == name);
    let (_, group, window, caps) =
        found.ok_or_else(|| invalid("unknown template: use school_only or transit_only"))?;
    let limits = app.state.limits.of(currency);
    let [payment_max_minor, day_max_minor] =
        caps.map(|it| Some(limits.convert_minor(it, currency)));
    Ok(Policy {
        payment_max_minor,
        day_max_minor,
        allow_categories: vec![Category::Group(group)],
        hours: vec![window],
        ..Policy::default()
    })
}

/// Returns the name of the template with the same merchant category and hours as this spending
/// policy, if any.
pub(super) fn template_of(policy: &Policy) -> Option<&'static str> {
    let found = TEMPLATES.into_iter().find(|(_, group, window, _)| {
        policy.allow_categories == [Category::Group(*group)] && policy.hours == [*window]
    });
    found.map(|it| it.0)
}

fn invalid(detail: impl ToString) -> Problem {
    Problem::input(detail).with_code(ErrorCode::BadPolicy)
}

/// Validates a policy and resolves its payees to accounts.
pub(super) async fn parse(
    app: &Service,
    me: &Customer,
    (kind, currency): (Kind, Currency),
    choice: PolicyChoice,
) -> Result<Policy, Problem> {
    let given = match (choice.policy, choice.template) {
        (Some(_), Some(_)) => return Err(invalid("send either a policy or a template, not both")),
        (None, Some(name)) => return template(app, &name, currency),
        (policy, None) => policy.unwrap_or_default(),
    };
    let SpendingPolicy { payment_max_minor, day_max_minor, offline_max_minor, .. } = given;
    if kind == Kind::Delegation && payment_max_minor.and(day_max_minor).is_none() {
        return Err(invalid("a delegation needs caps: set payment_max_minor and day_max_minor"));
    }
    if payment_max_minor.max(day_max_minor).max(Some(offline_max_minor)) > Some(Amount::MAX.minor())
    {
        return Err(invalid("a cap exceeds the supported maximum: lower it"));
    }
    for (what, count, most) in [
        ("payees", given.allow_payees.len().max(given.deny_payees.len()), PAYEES_MAX),
        (
            "categories",
            given.allow_categories.len().max(given.deny_categories.len()),
            CATEGORIES_MAX,
        ),
        ("periods", given.hours.len(), WINDOWS_MAX),
    ] {
        if count > most {
            return Err(invalid(format!("a list can have at most {most} {what}: remove some")));
        }
    }
    let categories = |all: &[String]| {
        all.iter().map(|it| it.parse::<Category>().map_err(invalid)).collect::<Result<Vec<_>, _>>()
    };
    let hours = given.hours.iter().map(parse_window).collect::<Option<_>>();
    Ok(Policy {
        payment_max_minor,
        day_max_minor,
        offline_max_minor,
        allow_categories: categories(&given.allow_categories)?,
        deny_categories: categories(&given.deny_categories)?,
        hours: hours.ok_or_else(|| {
            invalid("invalid hours: use days from 1 (Monday) to 7, and times such as 07:30")
        })?,
        area: given.area.map(parse_area).transpose()?,
        allow_payees: resolve_all(app, me, &given.allow_payees, currency).await?,
        deny_payees: resolve_all(app, me, &given.deny_payees, currency).await?,
    })
}

async fn resolve_all(
    app: &Service,
    me: &Customer,
    payees: &[String],
    currency: Currency,
) -> Result<Vec<[u8; 16]>, Problem> {
    let mut accounts = Vec::new();
    for text in payees {
        // Accept closed accounts by ID, so that a policy that lists one can still be edited.
        let CustomerId(account) = match text.parse::<CustomerId>().ok() {
            Some(account) if app.with_db(move |db| db.account(&account)).await?.is_some() => {
                account
            }
            _ => {
                app.cache.check_lookup_rate(&me.key)?;
                resolve_payee(app, me, text, &[currency]).await?.account.0
            }
        };
        if !accounts.contains(&account) {
            accounts.push(account);
        }
    }
    Ok(accounts)
}

fn parse_window(hours: &PolicyHours) -> Option<Window> {
    let minute = |text: &str| {
        let text: String = text.trim().chars().map(plain_digit).collect();
        let (hour, minute) = text.split_once([':', '.']).filter(|(_, minute)| minute.len() == 2)?;
        let (hour, minute) = (hour.parse::<u16>().ok()?, minute.parse::<u16>().ok()?);
        (hour < 24 && minute < 60).then(|| hour * 60 + minute)
    };
    let add_day = |days: u8, day: &u16| (1..=7).contains(day).then(|| days | (1 << (day - 1)));
    Some(Window {
        days: if hours.days.is_empty() {
            EVERY_DAY
        } else {
            hours.days.iter().try_fold(0, add_day)?
        },
        from: minute(&hours.from)?,
        to: if hours.to == "24:00" { 0 } else { minute(&hours.to)? },
    })
}

#[allow(clippy::cast_possible_truncation, reason = "coordinates on earth fit in 16 bits")]
#[allow(clippy::float_arithmetic, reason = "coordinates, not money")]
fn parse_area(PolicyArea { latitude, longitude, radius_km }: PolicyArea) -> Result<Area, Problem> {
    if radius_km == 0 || !(Place { latitude, longitude }).is_on_earth() {
        return Err(invalid(
            "invalid area: give coordinates in degrees and a radius of at least 1 km",
        ));
    }
    let [latitude, longitude] = [latitude, longitude].map(|it| (it * 100.0).round() as i16);
    Ok(Area { latitude, longitude, radius_km })
}
