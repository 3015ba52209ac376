//! Payee resolution: finds an account by payment code (QR), alias, phone number, account number,
//! device ID or contact name.

use super::aliases::resolve::{self, FoundAlias};
use super::contacts::{self, ContactPayee};
use hundi_gateway_service::Service;
use hundi_gateway_service::account_ref;
use hundi_gateway_service::current_customer::{Customer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::holders::{self, Phone};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::alias_handle::{Form, Handle};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::terminal_key;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::request::PaymentRequest;
use hundi_service::link;
use hundi_service::money::show;
use hundi_service::pasted::pasted_whole;

/// Payee text of at least this length is treated as a QR payment code, or a pasted message
/// containing an alias. Names and numbers are always shorter.
const CODE_BYTES_MIN: usize = 100;

/// A payee's account, with the decoded payment request if the payer supplied a payment code.
pub struct ResolvedPayee {
    pub account: (CustomerId, AccountRow),
    pub request: Option<PaymentRequest>,
    pub alias: Option<FoundAlias>,
}

impl ResolvedPayee {
    /// Fails if the scanned payment code asks for an amount other than `paid`, because the payee
    /// could not match such a payment to the sale.
    pub(crate) fn check_amount(&self, paid: Amount) -> Result<(), Problem> {
        let Some((asked, amount)) = self.request.as_ref().and_then(|it| Some((it, it.amount?)))
        else {
            return Ok(());
        };
        if amount == paid {
            return Ok(());
        }
        let detail =
            format!("this code is for {}: pay that amount", show(amount.minor(), asked.currency));
        Err(Problem::conflict(detail).with_code(ErrorCode::OtherAmount))
    }

    /// Returns the payment code's memo, which is used if the payer gives none.
    pub fn memo(&self) -> Option<String> {
        self.request.as_ref().and_then(memo)
    }
}

/// Returns the memo of a payment request, unless it is empty.
pub fn memo(asked: &PaymentRequest) -> Option<String> {
    Some(asked.memo.to_string()).filter(|memo| !memo.is_empty())
}

/// The payee that a text refers to. An alias has not yet been checked for expiry or revocation.
pub(crate) enum Identified {
    Account(Box<ResolvedPayee>),
    Alias(Box<FoundAlias>),
}

/// Resolves a payment code, alias, number or contact name to an account, preferring one in a
/// `wanted` currency. Fails for an alias that has ended.
pub async fn resolve_payee(
    app: &Service,
    me: &Customer,
    text: &str,
    wanted: &[Currency],
) -> Result<ResolvedPayee, Problem> {
    match identify(app, me, text, wanted).await? {
        Identified::Account(payee) => Ok(*payee),
        Identified::Alias(alias) => {
            alias.check(app).await?;
            let account = CustomerId(alias.terms().account);
            let row = find_open_account(app, account).await?.ok_or_else(resolve::ended)?;
            Ok(ResolvedPayee { account: (account, row), request: None, alias: Some(*alias) })
        }
    }
}

/// Like [`resolve_payee`], but also tries a plain name as an alias handle. That is safe only where
/// the payer confirms the result: a payment to the deleted contact "Ravi" must not reach `@ravi`.
pub(crate) async fn resolve_for_preview(
    app: &Service,
    me: &Customer,
    text: &str,
    wanted: &[Currency],
) -> Result<ResolvedPayee, Problem> {
    match (resolve_payee(app, me, text, wanted).await, Handle::find(text)) {
        (Err(unknown), Some((handle, Form::Name))) if unknown.is_not_found() => {
            resolve_payee(app, me, &handle.fragment(), wanted).await
        }
        (found, _) => found,
    }
}

/// Finds an alias handle such as `@ravi` in a text, unless the text could be a plain contact name.
pub(crate) fn find_handle(text: &str) -> Option<(Handle, Form)> {
    Handle::find(text).filter(|(_, form)| *form != Form::Name)
}

/// Finds the payee that a text refers to, even through an expired or revoked alias. Codes, numbers
/// and contact names take precedence over alias handles, so that registering a handle cannot
/// redirect payments meant for them.
pub(crate) async fn identify(
    app: &Service,
    me: &Customer,
    text: &str,
    wanted: &[Currency],
) -> Result<Identified, Problem> {
    let direct = |account, request| {
        Identified::Account(Box::new(ResolvedPayee { account, request, alias: None }))
    };
    if hundi_qr::is_foreign(text) {
        let detail = "this code is from another payment system: scan it with an up-to-date wallet";
        return Err(Problem::conflict(detail).with_code(ErrorCode::ForeignCode));
    }
    let unknown = if text.len() >= CODE_BYTES_MIN {
        match decode_payment_code(app, text) {
            Ok(asked) => {
                return Ok(direct(find(app, &asked.payee.to_string(), wanted).await?, Some(asked)));
            }
            Err(unknown) if unknown.has_code(ErrorCode::NoCode) => unknown,
            Err(error) => return Err(error),
        }
    } else {
        match find(app, text, wanted).await {
            Err(unknown) if unknown.is_not_found() => unknown,
            found => return Ok(direct(found?, None)),
        }
    };
    let handle = find_handle(text);
    let contact = match handle {
        Some((_, Form::Link(_))) => None,
        _ => contacts::find(app, me, text).await?,
    };
    let alias = match (contact, handle) {
        (Some(ContactPayee::Account(payee)), _) => {
            return Ok(direct(find(app, &payee.to_string(), wanted).await?, None));
        }
        (Some(ContactPayee::Alias(id)), _) => resolve::by_contact(app, me, id).await?,
        (None, Some(handle)) => resolve::by_handle(app, me, &handle).await?.ok_or_else(no_payee)?,
        (None, None) => return Err(unknown),
    };
    Ok(Identified::Alias(Box::new(alias)))
}

/// Decodes the payment code of a device at this bank. Accepts expired codes, so that callers can
/// still find the payee and any earlier payment.
pub fn decode_payment_code(app: &Service, text: &str) -> Result<PaymentRequest, Problem> {
    let network = app.network;
    let read = link::read(text, &network);
    let asked = read.map_err(|error| Problem::input(error).with_code(ErrorCode::NoCode))?.request;
    if asked.network != network || asked.payee.bank != app.number {
        let detail = "this code is from another bank: pay it with your phone's wallet";
        return Err(Problem::conflict(detail).with_code(ErrorCode::OtherBank));
    }
    if terminal_key::is_pair(&asked.payee.key, &asked.payee_sealing) {
        // Reject an order's QR code: paid this way, the merchant would get the money but the order
        // would stay unpaid.
        let detail =
            "this code belongs to an order: pay on its checkout page, or update your wallet";
        return Err(Problem::conflict(detail).with_code(ErrorCode::OrderCode));
    }
    Ok(asked)
}

/// Finds an open account by phone number, account number or device ID. If a phone number has
/// several accounts, prefers the first in a `wanted` currency.
pub async fn find(
    app: &Service,
    text: &str,
    wanted: &[Currency],
) -> Result<(CustomerId, AccountRow), Problem> {
    let whole = pasted_whole(text);
    let candidates = if let Ok(customer) = whole.parse::<CustomerId>() {
        vec![customer]
    } else if let Ok(author) = whole.parse::<AuthorId>() {
        let asked = app.bank.ask(move |bank| {
            let author = Some(author).filter(|author| author.bank == bank.number())?;
            bank.authors().get(&author.key).map(|held| held.customer)
        });
        asked.await?.into_iter().collect()
    } else {
        // Match only complete phone numbers: a suffix could match the wrong customer.
        let phone = Phone::parse_in_country(text, app.state.config.phone_country);
        let held = app.with_db(move |db| {
            let Some(phone) = phone else { return Ok(Vec::new()) };
            let holder = holders::by_phone(db, phone.as_str())?;
            let holder = holder.filter(|it| it.state == holders::State::Active);
            holder.map_or(Ok(Vec::new()), |holder| holders::accounts_of(db, &holder.id))
        });
        match (held.await?, AccountNumber::parse(text)) {
            (held, Some(number)) if held.is_empty() => with_number(app, number).await?,
            (held, _) => held,
        }
    };
    let mut first = None;
    for customer in candidates {
        let Some(row) = find_open_account(app, customer).await? else { continue };
        if wanted.contains(&row.currency) {
            return Ok((customer, row));
        }
        first.get_or_insert((customer, row));
    }
    first.ok_or_else(no_payee)
}

fn no_payee() -> Problem {
    let detail = "no payee found with this phone number, account number or name: check it, and enter \
        the full number, or an alias with its @";
    Problem::not_found(detail).with_code(ErrorCode::NoPayee)
}

/// Finds the account with this short account number. Returns nothing if the number is ambiguous.
async fn with_number(app: &Service, number: AccountNumber) -> Result<Vec<CustomerId>, Problem> {
    let found = account_ref::find_by_number(app, number).await?;
    Ok(Some(found).filter(|found| found.len() == 1).unwrap_or_default())
}
