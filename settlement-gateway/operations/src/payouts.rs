//! Payouts from a spreadsheet (docs/guides/payouts.md): a checked file becomes a draft, one approval
//! starts it, and a job pays its rows.
//!
//! A payment's reference derives from the payout's name and the payee alone. The journal therefore
//! refuses a second payment, whatever has happened to the file or to the records in `store`.

mod payees;
mod paying;
mod plan;
mod results;
mod sheet;
mod store;

pub use paying::job;
pub use store::name_key;

use crate::dto::payouts::{NewPayout, PayPayout, Payout, PayoutStatus, Payouts};
use data_encoding::BASE64;
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_payments::accounts::{cash_slips, manage};
use hundi_gateway_service::command::{Call, Command, NoParams, change, file, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::{Service, account_ref, blocking, effects, parse};
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::id::PayoutId;
use hundi_gateway_types::dto::effects::{Effect, EffectKind, PAYEES};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::{Reviewer, Teller};
use hundi_journal::account::Account;
use hundi_service::money::show;
use store::{APPROVED, Batch};

/// Room for 100,000 rows with names in any script.
pub const FILE_BYTES_MAX: usize = 16 << 20;
/// Bounds the memory and time that one request takes.
const ROWS_MAX: usize = 250_000;
const PAGE_SIZE_MAX: usize = 200;

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/payouts", "List approved payouts", list).scopes(&[Read]),
        // A change request would copy the file into the audit log.
        change(Teller, "/v1/payouts", "Check a file of wages or subsidies", create)
            .body_limit(FILE_BYTES_MAX / 2 * 3)
            .without_change_request(),
        read("/v1/payouts/{id}", "Get a payout and its progress", get).scopes(&[Read]),
        find_page("/v1/payouts/{id}/rows", "List a payout's rows", results::list).scopes(&[Read]),
        file("/v1/payouts/{id}/results", "Export a payout's rows as CSV", results::export)
            .scopes(&[Read])
            .requires_role(Teller),
        change(Reviewer, "/v1/payouts/{id}/pay", "Pay a checked file", pay)
            .requires_approval()
            .with_preview(preview)
            .audited(),
    ]
}

async fn list(Call { app, .. }: Call, _: NoParams, page: Page) -> Result<Paged<Payouts>, Problem> {
    let page = page.at_most(PAGE_SIZE_MAX)?;
    let (before, size) = (page.newest_first()?, page.size()?);
    let rows = app.with_db(move |db| APPROVED.before(db, None, &before, size + 1)).await?;
    let (batches, next) = page.of_rows(rows)?;
    Ok(paged(Payouts { payouts: batches.iter().map(Batch::render).collect() }, next))
}

async fn create(Call { app, .. }: Call, body: NewPayout) -> Result<Payout, Problem> {
    let name = cash_slips::parse_memo(Some(body.name))?.filter(|it| !name_key(it).is_empty());
    let name = name.ok_or_else(|| Problem::input("name the payout, as in Wages, January 2027"))?;
    let (payer, row) = manage::find_open(&app, &body.account).await?;
    if is_house(&payer) {
        return Err(Problem::conflict("this is the bank's own account: pay from an ordinary one"));
    }
    let (file, encoding, currency) = (body.file, body.encoding, row.currency);
    let list = blocking(move || {
        let bytes =
            BASE64.decode(file.as_bytes()).map_err(|_| Problem::input("`file` is not base64"))?;
        if bytes.len() > FILE_BYTES_MAX {
            return Err(Problem::too_large("the file is larger than 16 MiB: split it"));
        }
        let encoding = encoding.map(|it| it.parse()).transpose().map_err(Problem::input)?;
        let text =
            hundi_sheet::decode(&bytes, encoding.unwrap_or_default()).map_err(Problem::input)?;
        if text.lines().count() > ROWS_MAX {
            return Err(Problem::too_large(format!(
                "the file has over {ROWS_MAX} lines: split it"
            )));
        }
        sheet::read(&text, currency)
    });
    let terms = plan::Terms { payer, currency, name, is_dry_run: body.dry_run };
    Ok(plan::draft(&app, terms, list.await??).await?.render())
}

async fn find(app: &Service, id: &str) -> Result<Batch, Problem> {
    let id: PayoutId = parse(id, "payout")?;
    app.with_db_at(move |db, now| store::find(db, id, now)).await?.ok_or_else(|| {
        Problem::not_found(
            "there is no such payout, or its draft has expired: check the file again",
        )
    })
}

async fn get(Call { app, at, .. }: Call) -> Result<Payout, Problem> {
    Ok(find(&app, &at).await?.render())
}

/// Reads the payout that a request approves, if the request repeats its payer and total.
async fn find_agreed(app: &Service, id: &str, body: &PayPayout) -> Result<Batch, Problem> {
    let batch = find(app, id).await?;
    if account_ref::names(&body.account, batch.payer()) && body.amount_minor == batch.planned_minor
    {
        return Ok(batch);
    }
    let total = show(batch.planned_minor, batch.currency()?);
    Err(Problem::conflict(format!("the account or total is not this payout's, which is {total}")))
}

async fn check_payable(app: &Service, batch: &Batch) -> Result<(), Problem> {
    let (payer, currency) = (batch.payer(), batch.currency()?);
    let balance =
        app.bank.ask(move |bank| available_balance(bank, Account::Customer(payer), currency));
    let balance = balance.await?;
    let detail = if batch.status != PayoutStatus::Draft {
        "this payout has been approved already".to_owned()
    } else if batch.is_dry_run || batch.expires_at <= app.clock.now() {
        "this draft has expired, or was a dry run: check the file again".to_owned()
    } else if batch.planned_minor == 0 {
        "no row is left to pay".to_owned()
    } else if balance < batch.planned_minor {
        let [balance, total] = [balance, batch.planned_minor].map(|it| show(it, currency));
        format!("the account has {balance}, but the payout needs {total}: deposit the rest first")
    } else {
        return Ok(());
    };
    Err(Problem::conflict(detail))
}

async fn preview(Call { app, at, .. }: Call, body: PayPayout) -> Result<Vec<Effect>, Problem> {
    let batch = find_agreed(&app, &at, &body).await?;
    check_payable(&app, &batch).await?;
    Ok(vec![EffectKind::Pay.of(batch.payer(), PAYEES, batch.currency()?, batch.planned_minor)])
}

/// Starts a draft. Repeating this changes nothing.
async fn pay(Call { app, at, .. }: Call, body: PayPayout) -> Result<Payout, Problem> {
    let batch = find_agreed(&app, &at, &body).await?;
    if batch.status != PayoutStatus::Draft {
        return Ok(batch.render());
    }
    check_payable(&app, &batch).await?;
    let approved = app.with_db_at(move |db, now| store::approve(db, batch, now)).await?;
    let batch = approved.ok_or_else(effects::changed)?;
    paying::start(&app, batch.id);
    Ok(batch.render())
}
