//! Validates the counterparty of each type of external payment.

use super::{CodeTerms, Plan, Query, Way, check_range};
use crate::external::{bills, catalogue, codes, driver, rails};
use hundi_gateway_payments::accounts::cash_slips;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::validate;
use hundi_gateway_storage::db::holders::Phone;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::external::Kind;
use hundi_ledger::money::{Amount, Currency};
use hundi_qr::{MerchantCode, Surcharge};
use hundi_rails::Destination;
use hundi_service::money::show;
use serde_json::json;

const CHECKOUT_MINUTES: u32 = 30;
/// Country calling code and phone number length for mobile airtime top-ups, which the provider
/// sells only in Nigeria.
const AIRTIME_COUNTRY: (u16, usize) = (234, 14);

pub(super) async fn plan<'a>(query: &Query<'a>) -> Result<(Plan<'a>, CodeTerms), Problem> {
    let plan = match query.body.kind {
        Kind::Deposit => deposit(query).await,
        Kind::Withdrawal => match Box::pin(super::members::plan(query)).await? {
            Some(planned) => return Ok(planned),
            None => withdrawal(query).await,
        },
        Kind::Airtime => airtime(query).await,
        Kind::Qr => return Box::pin(merchant(query)).await,
        Kind::Exchange => exchange(query).await,
        Kind::Collection => {
            Err(Problem::input("a collection starts at its payer: create a merchant code"))
        }
    };
    Ok((plan?, CodeTerms::default()))
}

pub(super) fn required<'a>(field: &'a Option<String>, name: &str) -> Result<&'a str, Problem> {
    let text = field.as_deref().map(str::trim).filter(|it| !it.is_empty());
    text.ok_or_else(|| Problem::input(format!("this type of quote needs `{name}`")))
}

pub(super) fn amount(minor: Option<u64>) -> Result<u64, Problem> {
    let minor = minor.filter(|it| *it > 0).ok_or_else(|| {
        Problem::input("enter an amount that is greater than zero").with_code(ErrorCode::Amount)
    })?;
    Ok(Amount::new(minor)?.minor())
}

/// Returns the fixed price of a mobile data plan or QR code. Fails if the request gives a different
/// amount.
pub(super) fn fixed(query: &Query<'_>, minor: u64, currency: Currency) -> Result<u64, Problem> {
    if query.body.amount_minor.is_some_and(|it| it != minor) {
        let detail = format!("the amount is fixed at {}: omit yours", show(minor, currency));
        return Err(Problem::input(detail).with_code(ErrorCode::OtherAmount));
    }
    amount(Some(minor))
}

async fn deposit<'a>(query: &Query<'a>) -> Result<Plan<'a>, Problem> {
    let Query { app, me, body, account, currency } = *query;
    let receive = (currency, amount(body.amount_minor)?);
    let public = app.public_url.as_deref().unwrap_or_default();
    let email =
        match body.email.as_deref().map(|it| validate::line(it, "email", 254)).transpose()? {
            Some(email) if email.contains('@') && !email.contains(' ') => email,
            Some(_) => {
                return Err(Problem::input("`email` must be an address such as asha@example.org"));
            }
            // Use a placeholder: the provider requires an e-mail address, and many customers have
            // none.
            None => {
                let number = AccountNumber::from_account(&account);
                app.rails.receipt_email.replace("{account}", &number.digits())
            }
        };
    let return_url = body.return_url.as_deref().map(|it| validate::return_url(it, "return_url"));
    let checkout = Destination::Checkout {
        email,
        name: me.name(),
        return_url: return_url.transpose()?.unwrap_or_else(|| format!("{public}/")),
        valid_minutes: CHECKOUT_MINUTES,
    };
    let candidates = query.candidates("deposit", receive, vec![("deposit", checkout)]).await?;
    let to_name = candidates[0].rail.title.clone();
    Ok(Plan {
        receive,
        sell_minor: None,
        way: Way::Rails(candidates),
        to_name,
        to_detail: String::new(),
    })
}

async fn withdrawal<'a>(query: &Query<'a>) -> Result<Plan<'a>, Problem> {
    let Query { body, currency, .. } = *query;
    let (receive, bank) = ((currency, amount(body.amount_minor)?), required(&body.bank, "bank")?);
    let account =
        catalogue::parse_account_number(required(&body.account_number, "account_number")?)?;
    let destination = Destination::BankAccount { bank: bank.to_owned(), account: account.clone() };
    let candidates =
        query.candidates("withdrawal", receive, vec![("withdrawal", destination)]).await?;
    let (mut confirmed, mut names, mut refusal) = (Vec::new(), None, None);
    for candidate in candidates {
        match catalogue::find_owner(query.app, (candidate.rail, currency), bank, &account).await {
            // Bank codes differ between providers, so accept a fallback provider only if it reports
            // the same account holder.
            Ok((owner, bank)) => {
                if names.get_or_insert((owner.clone(), bank)).0.eq_ignore_ascii_case(&owner) {
                    confirmed.push(candidate);
                }
            }
            Err(why) => refusal = refusal.or(Some(why)),
        }
    }
    let (to_name, bank) = names.ok_or_else(|| refusal.unwrap_or_else(rails::unavailable))?;
    let (way, to_detail) = (Way::Rails(confirmed), format!("{bank} {account}"));
    Ok(Plan { receive, sell_minor: None, way, to_name, to_detail })
}

async fn airtime<'a>(query: &Query<'a>) -> Result<Plan<'a>, Problem> {
    let Query { app, body, currency, .. } = *query;
    let usable = super::usable_rails(app, "airtime", currency).await?;
    let services =
        catalogue::services(app, usable.first().ok_or_else(rails::unavailable)?, currency).await?;
    let id = required(&body.service, "service")?;
    let unknown = |what: &str| {
        Problem::input(format!("there is no such {what}: choose one from the list"))
            .with_code(ErrorCode::NoService)
    };
    let service = services
        .iter()
        .find(|it| it.id.eq_ignore_ascii_case(id))
        .ok_or_else(|| unknown("service"))?;
    let (country, length) = AIRTIME_COUNTRY;
    let phone = Phone::parse_in_country(required(&body.phone, "phone")?, country);
    let phone = phone.map(|it| it.as_str().to_owned());
    let phone = phone
        .filter(|it| it.len() == length && it.starts_with(&format!("+{country}")))
        .ok_or_else(|| {
            Problem::input("enter a Nigerian mobile number, such as 0803 123 4567")
                .with_code(ErrorCode::BadPhone)
        })?;
    let (minor, to_name) = if service.products.is_empty() && body.product.is_none() {
        let minor = amount(body.amount_minor)?;
        check_range(minor, currency, service.min_minor.unwrap_or(1), service.max_minor)?;
        (minor, service.name.clone())
    } else {
        let id = required(&body.product, "product")?;
        let plan =
            service.products.iter().find(|it| it.id == id).ok_or_else(|| unknown("data plan"))?;
        (fixed(query, plan.price_minor, currency)?, plan.name.clone())
    };
    let product = body.product.as_ref().map(|it| it.trim().to_owned());
    let destination =
        Destination::Phone { service: service.id.clone(), phone: phone.clone(), product };
    let candidates =
        query.candidates("airtime", (currency, minor), vec![("airtime", destination)]).await?;
    let way = Way::Rails(candidates);
    Ok(Plan { receive: (currency, minor), sell_minor: None, way, to_name, to_detail: phone })
}

/// Returns what the merchant receives: the amount, and any convenience fee or tip.
fn payable(query: &Query<'_>, code: &MerchantCode, currency: Currency) -> Result<u64, Problem> {
    let minor = match code.amount_minor {
        Some(minor) if !code.is_amount_editable => fixed(query, minor, currency)?,
        suggested => amount(query.body.amount_minor.or(suggested))?,
    };
    check_range(minor, currency, code.min_minor.unwrap_or(1), None)?;
    let tip = query.body.tip_minor.unwrap_or(0);
    if tip > 0 && code.surcharge != Some(Surcharge::Tip) {
        let detail = "this code does not take a tip: omit `tip_minor`";
        return Err(Problem::input(detail).with_code(ErrorCode::OtherAmount));
    }
    amount(Some(code.payable_minor(minor).unwrap_or(u64::MAX).saturating_add(tip)))
}

async fn merchant<'a>(query: &Query<'a>) -> Result<(Plan<'a>, CodeTerms), Problem> {
    let Query { app, me, body, .. } = *query;
    let text = required(&body.code, "code")?;
    let scan = codes::scan(app, text)?;
    if !scan.required_data.is_empty() {
        let data = scan.required_data.join(", ").replace('_', " ");
        let detail = format!(
            "this code asks for details that the bank cannot send ({data}): pay another way"
        );
        let params = json!({ "required_data": scan.required_data });
        return Err(Problem::conflict(detail).with_code(ErrorCode::NoRail).with_params(params));
    }
    let code = &scan.code;
    let currency = driver::currency(&code.currency)?;
    let minor = payable(query, code, currency)?;
    let own = codes::own_account(app, code).await?;
    let mut terms = CodeTerms { expires_at: code.expires_at, ..CodeTerms::default() };
    if let Some(identity) = codes::bill(&scan, own.is_some()) {
        // Without both signs, equal codes may well be different customers' equal purchases.
        let is_shared = code.is_single_use && code.reference.is_some();
        terms.bill = Some(bills::quote(app, me, (identity, is_shared), body.pay_again).await?);
    }
    let scheme = code.accounts.first().map(|it| it.scheme.name()).unwrap_or_default();
    if let Some(to) = own {
        let plan = query.on_books(to, minor, scheme.to_owned()).await?;
        if plan.receive.0 != currency {
            let detail =
                "this code is not in its account's currency: ask the merchant for a new one";
            return Err(Problem::input(detail).with_code(ErrorCode::BadCode));
        }
        terms.bill_number = cash_slips::parse_memo(code.reference.clone()).unwrap_or_default();
        return Ok((plan, terms));
    }
    let to_name = codes::merchant_name(code);
    let services = code.accounts.iter().map(|it| {
        let (scheme, name) = (it.scheme.id(), to_name.clone());
        (
            scheme,
            Destination::Merchant {
                scheme: scheme.to_owned(),
                id: it.id.clone(),
                name,
                code: text.to_owned(),
            },
        )
    });
    let candidates = query.candidates(scheme, (currency, minor), services.collect()).await?;
    let to_detail = format!("{scheme} {}", code.accounts.first().map_or("", |it| &it.id));
    let way = Way::Rails(candidates);
    Ok((Plan { receive: (currency, minor), sell_minor: None, way, to_name, to_detail }, terms))
}

async fn exchange<'a>(query: &Query<'a>) -> Result<Plan<'a>, Problem> {
    let Query { me, body, currency, .. } = *query;
    let (to, row) = me.account(Some(required(&body.to, "to")?))?;
    if row.currency == currency {
        let detail =
            format!("both accounts are in {currency}: make an ordinary payment between them");
        return Err(Problem::input(detail).with_code(ErrorCode::SameCurrency));
    }
    if body.amount_minor.is_some() && body.receive_minor.is_some() {
        return Err(Problem::input("give `amount_minor` or `receive_minor`, not both"));
    }
    let minor = amount(body.amount_minor.or(body.receive_minor))?;
    let plan = query.on_books(*to, minor, row.currency.code()).await?;
    Ok(Plan { sell_minor: body.amount_minor, ..plan })
}
