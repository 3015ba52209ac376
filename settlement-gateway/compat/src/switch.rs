//! Compatibility API for clients of a legacy payment switch: maps their own user and merchant IDs
//! to bank accounts.
//!
//! An account's ID is derived from the client's ID, so there is no stored mapping that a restore
//! from backup could lose.

pub mod codes;
pub mod tokens;
pub mod transactions;

use crate::client::Client;
use crate::derive_id;
use hundi_gateway_runtime::config::limits::to_minor_units;
use hundi_gateway_service::current_customer::{CurrentCustomer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{account_ref, parse, validate};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_service::money::parse_currency;
use hundi_service::pasted;
use serde_json::json;

/// The currency of an account that is opened without one.
pub const CURRENCY: &str = "MYR";
/// Maximum number of recent transactions, tokens or QR codes that a dashboard includes.
pub(crate) const DASHBOARD_ROWS: usize = 5_000;
const ID_CHARS_MAX: usize = 100;
/// Opening balance of a user created automatically in sandbox mode: this many major units, or
/// the worth of this many rupees if that is more.
const DEMO_BALANCE: u32 = 10_000;

pub fn currency(code: &str) -> Result<Currency, Problem> {
    parse_currency(code).map_err(Problem::input)
}

pub(crate) fn validate_id(id: &str) -> Result<String, Problem> {
    // An ID that validation would change is refused, so that two IDs never name one account.
    let valid = validate::line(id, "user or merchant ID", ID_CHARS_MAX)?;
    let detail = "the user or merchant ID must be one line, without invisible characters";
    (valid == id.trim()).then_some(valid).ok_or_else(|| Problem::input(detail))
}

/// Derives the bank account ID for a client-supplied user ID. For the default currency, a UUID is
/// used as the account ID unchanged.
fn account_id(id: &str, currency: &str) -> CustomerId {
    pasted::parse(id).ok().filter(|_| currency == CURRENCY).unwrap_or_else(|| {
        CustomerId(derive_id("hundi 2026 switch account", format!("{currency} {id}").as_bytes()))
    })
}

/// Opens the bank account for a client-supplied user or merchant ID. Idempotent.
pub async fn open(
    client: &Client,
    id: &str,
    name: &str,
    currency: Currency,
) -> Result<CustomerId, Problem> {
    let account = account_id(&validate_id(id)?, &currency.code());
    let body =
        json!({ "name": name, "currency": currency.code(), "reference": account.to_string() });
    match find_open_account(&client.app, account).await? {
        Some(row) if row.currency != currency || row.name != name.trim() => {
            Err(Problem::conflict("this ID has an account with another name: choose another ID"))
        }
        _ => client.post("/v1/accounts", "", body).await.map(|_| account),
    }
}

/// Finds the account in `currency` for a client-supplied ID, falling back to its default-currency
/// account. Also accepts account numbers.
async fn find_account(
    client: &Client,
    id: &str,
    currency: Currency,
) -> Result<Option<(CustomerId, Currency)>, Problem> {
    let id = validate_id(id)?;
    let mut candidates = vec![account_id(&id, &currency.code()), account_id(&id, CURRENCY)];
    if let Some(number) = AccountNumber::parse(&id)
        && let [account] = account_ref::find_by_number(&client.app, number).await?[..]
    {
        candidates.push(account);
    }
    for account in candidates {
        if let Some(row) = find_open_account(&client.app, account).await? {
            return Ok(Some((account, row.currency)));
        }
    }
    Ok(None)
}

/// Returns the name on an open account.
pub async fn account_name(client: &Client, account: &str) -> Result<Option<String>, Problem> {
    Ok(find_open_account(&client.app, parse(account, "account")?).await?.map(|it| it.name))
}

/// A user or merchant, with the account that a request uses.
pub(crate) struct Party {
    pub(crate) owner: CurrentCustomer,
    pub(crate) account: CustomerId,
    pub(crate) currency: Currency,
}

impl Party {
    async fn load(
        client: &Client,
        found: Option<(CustomerId, Currency)>,
        role: &str,
    ) -> Result<Self, Problem> {
        let missing = || {
            Problem::not_found(format!("{role} not found: open an account with POST /api/accounts"))
        };
        let (account, currency) = found.ok_or_else(missing)?;
        Ok(Self { owner: client.act_for(account).await?.ok_or_else(missing)?, account, currency })
    }

    /// Finds a payer. In sandbox mode, an unknown payer gets a new account with a demo balance.
    pub(crate) async fn user(client: &Client, id: &str, wanted: Currency) -> Result<Self, Problem> {
        let mut found = find_account(client, id, wanted).await?;
        if client.is_sandbox() && found.is_none_or(|(_, currency)| currency != wanted) {
            let account = open(client, id, id, wanted).await?;
            let reference = CustomerId(derive_id("hundi 2026 demo balance", &account.0));
            let local =
                client.app.state.limits.of(wanted).convert_minor(DEMO_BALANCE.into(), wanted);
            let minor = to_minor_units(DEMO_BALANCE, wanted).max(local);
            let body = json!({ "amount_minor": minor, "reference": reference.to_string() });
            client.post("/v1/accounts/{id}/fund", &account.to_string(), body).await?;
            found = Some((account, wanted));
        }
        Self::load(client, found, "User").await
    }

    /// Finds a merchant at this bank. In sandbox mode, an unknown merchant gets a new account in
    /// the currency `opening`.
    pub(crate) async fn merchant(
        client: &Client,
        id: &str,
        wanted: Currency,
        opening: Currency,
    ) -> Result<Self, Problem> {
        let mut found = find_account(client, id, wanted).await?;
        if client.is_sandbox() && found.is_none_or(|(_, it)| it != wanted && it != opening) {
            found = Some((open(client, id, id, opening).await?, opening));
        }
        Self::load(client, found, "Merchant").await
    }
}
