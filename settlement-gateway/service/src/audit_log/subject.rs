//! Audit log subjects: resolves the account that a request affects from its path or body.

use crate::Service;
use crate::error::Problem;
use hundi_gateway_storage::db::{external, risk, vouchers};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::Currency;
use hundi_service::pasted;
use serde_json::Value;

/// The resource that a request's path or body refers to.
enum Subject {
    Account(CustomerId),
    Device(AuthorId),
    /// An external payment, and whether the request's amounts are in the provider's currency.
    External(ExternalPaymentId, bool),
    Review(CustomerId),
    Sheet(u32),
}

fn parse_subject(path: &str, body: &Value) -> Option<Subject> {
    let field = |name: &str| body.get(name).and_then(Value::as_str);
    let part = |begin: &str| path.strip_prefix(begin).and_then(|rest| rest.split('/').next());
    let account = part("/v1/accounts/").or_else(|| field("account"));
    if let Some(account) = account.and_then(|it| pasted::parse(it).ok()) {
        return Some(Subject::Account(account));
    }
    if let Some(payment) = part("/v1/external-payments/") {
        return pasted::parse(payment)
            .ok()
            .map(|id| Subject::External(id, path.ends_with("/steps")));
    }
    if let Some(review) = part("/v1/reviews/") {
        return pasted::parse(review).ok().map(Subject::Review);
    }
    if let Some(sheet) = part("/v1/vouchers/") {
        return sheet.parse().ok().map(Subject::Sheet);
    }
    let in_path = ["/v1/devices/", "/v1/cases/", "/v1/covers/"].into_iter().find_map(part);
    let device = in_path.or_else(|| field("author"));
    device.and_then(|it| pasted::parse(it).ok()).map(Subject::Device)
}

/// Returns the affected account, if any, for each `(path, body)` pair. The row has the currency of
/// the request's amounts.
pub async fn accounts<'r>(
    app: &Service,
    requests: impl IntoIterator<Item = (&'r str, &'r Value)>,
) -> Result<Vec<Option<(CustomerId, AccountRow)>>, Problem> {
    let mut named: Vec<_> =
        requests.into_iter().map(|(path, body)| parse_subject(path, body)).collect();
    let mut currencies: Vec<Option<Currency>> = vec![None; named.len()];
    for (named, currency) in named.iter_mut().zip(&mut currencies) {
        if let Some(Subject::Review(id)) = *named {
            let review = app.with_db(move |db| risk::review(db, &id.to_string())).await?;
            *named = review.and_then(|it| it.account.parse().ok()).map(Subject::Account);
        } else if let Some(Subject::Sheet(number)) = *named {
            let sheet = app.with_db(move |db| vouchers::sheet(db, number)).await?;
            *named = sheet.map(|it| Subject::Account(CustomerId(it.account)));
        } else if let Some(Subject::External(id, is_at_provider)) = *named {
            let state = app.with_db(move |db| external::PAYMENTS.get(db, &id.0)).await?;
            let converted = state.as_ref().filter(|_| is_at_provider);
            *currency = converted.and_then(|it| Currency::new(&it.terms.receive_currency).ok());
            *named = state.map(|it| Subject::Account(CustomerId(it.terms.account)));
        }
    }
    let customers = app.bank.ask(move |bank| {
        let customer = |named| match named {
            Subject::Account(customer) => Some(customer),
            Subject::External(..) | Subject::Review(_) | Subject::Sheet(_) => None,
            Subject::Device(author) => {
                let author = Some(author).filter(|author| author.bank == bank.number())?;
                Some(bank.authors().get(&author.key)?.customer)
            }
        };
        named.into_iter().map(|named| named.and_then(customer)).collect::<Vec<_>>()
    });
    let customers = customers.await?;
    let rows = app.with_db(move |db| {
        let row = |customer: CustomerId| Ok(db.account(&customer)?.map(|row| (customer, row)));
        customers.into_iter().map(|customer| customer.map_or(Ok(None), row)).collect()
    });
    let mut rows: Vec<Option<(CustomerId, AccountRow)>> = rows.await?;
    for (found, currency) in rows.iter_mut().zip(currencies) {
        if let (Some((_, row)), Some(currency)) = (found, currency) {
            row.currency = currency;
        }
    }
    Ok(rows)
}
