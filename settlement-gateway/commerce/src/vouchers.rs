//! Vouchers: prepaid codes that merchants can accept offline (docs/guides/vouchers.md).
//!
//! A sheet is a batch of vouchers issued together. One escrow hold in the journal funds the sheet,
//! and each redemption pays out of that hold. The database indexes sheets by number.

mod cancel;
pub mod codes;
pub mod cover;
pub mod customer_issued;
pub mod redeem;
pub mod token_terms;

use data_encoding::BASE64;
use hundi_gateway_payments::accounts::manage;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::period::parse_day;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::{holds, lookup};
use hundi_gateway_service::safety::durability::check_writable;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, amount};
use hundi_gateway_storage::db::vouchers::{self, REDEMPTIONS, Sheet};
use hundi_gateway_storage::db::{Database, customer_details};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support};
use hundi_gateway_types::dto::vouchers::{
    IssueSheet, PrintSheet, RedemptionAttempt, Sheet as SheetResponse, Sheets, State, Voucher,
};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Actor, Ending, EscrowId, Hold, HoldTerms, VOUCHERS_MAX};
use hundi_journal::input::{Operation, OperationKind};
use hundi_ledger::id::{AuthorId, BankNumber, PublicKey};
use hundi_service::money::{plain_digit, show as show_amount};
use hundi_statement::Language;
use jiff::ToSpan;
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::cmp::Reverse;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/vouchers", "List voucher sheets", list).scopes(&[Read]),
        read("/v1/vouchers/{id}", "Get a voucher sheet and its redemptions", show).scopes(&[Read]),
        change(Reviewer, "/v1/vouchers", "Issue a sheet of vouchers", issue)
            .scopes(MANAGE_FUNDS)
            .audited(),
        act(
            Support,
            "/v1/vouchers/{id}/cancel",
            "Cancel a sheet, still paying shops that accept its vouchers offline",
            cancel::cancel_by_staff,
        )
        .scopes(MANAGE_FUNDS)
        .audited()
        .with_approval_policy(|app, _, sheet, _| Box::pin(cancel::approval_policy(app, sheet)))
        .with_preview(|call, _: IgnoredAny| cancel::preview(call, false)),
        act(
            Reviewer,
            "/v1/vouchers/{id}/stop",
            "Stop a sheet and return unredeemed funds at once",
            cancel::void_by_staff,
        )
        .audited()
        .requires_approval()
        .with_preview(|call, _: IgnoredAny| cancel::preview(call, true)),
        // Printing and redeeming carry secret voucher codes, so they skip the change-request
        // workflow, which would copy the codes into the audit log.
        change(
            Support,
            "/v1/vouchers/{id}/print",
            "Print a sheet's voucher codes (issuer only)",
            print,
        )
        .scopes(MANAGE_FUNDS)
        .without_change_request(),
        change(Support, "/v1/vouchers/take", "Redeem a voucher into an account", redeem::by_staff)
            .scopes(MANAGE_FUNDS)
            .without_change_request(),
    ]
}

/// Default and maximum validity of a voucher batch (sheet), in days.
const VALIDITY_DAYS: (i64, u64) = (30, 366);
/// Time after first printing during which a voucher batch can be printed again, in seconds. It
/// allows retrying a failed download but prevents covert copies later.
const REPRINT_WINDOW: u64 = 15 * 60;
/// Maximum number of voucher batches (sheets) in a list response.
const LISTED_MAX: usize = 200;

/// Builds the escrow terms for a new voucher batch (sheet), and gives it an unused number. Returns
/// `None` if its idempotency reference already has a hold, as on a retry.
async fn draft(app: &Service, new: &Sheet) -> Result<Option<Box<HoldTerms>>, Problem> {
    amount(new.each_minor.saturating_mul(new.count.into()))?;
    if holds::find(app, new.escrow()).await?.is_some() {
        return Ok(None);
    }
    check_writable(app)?;
    let reference = new.reference;
    let number = app.with_db(move |db| vouchers::free_number(db, &reference)).await?;
    let sheet = number.ok_or_else(|| {
        Problem::conflict("the bank has run out of sheet numbers, and cannot issue vouchers")
            .with_code(ErrorCode::NoSheetNumber)
    })?;
    Ok(Sheet { sheet, ..new.clone() }.terms().map(Box::new))
}

/// Finds the voucher batch (sheet) issued under an idempotency reference, and indexes the short
/// codes that can be typed instead of scanning a voucher.
async fn find_issued(app: &Service, reference: [u8; 16]) -> Result<Option<Sheet>, Problem> {
    let Some(hold) = holds::find(app, EscrowId::new(&reference, 0)).await? else { return Ok(None) };
    let other = || keyed::used("a payment");
    let sheet = by_number(app, hold.terms.number().ok_or_else(other)?).await?.ok_or_else(other)?;
    if sheet.has_short_codes() {
        codes::index(app, sheet.clone()).await?;
    }
    Ok(Some(sheet))
}

async fn issue(call: Call, body: IssueSheet) -> Result<SheetResponse, Problem> {
    let OperationId(reference) = call.reference_or(body.reference.clone())?;
    let app = &call.app;
    let sheet =
        keyed::run(|| find_issued(app, reference), || post_sheet(&call, reference, &body)).await?;
    let fields = [
        ("account", manage::find(app, &body.account).await?.0.0 == sheet.account),
        ("count", body.count == sheet.count),
        ("each_minor", body.each_minor == sheet.each_minor),
        ("last_day", valid_until(app, &body, sheet.made)? == sheet.until),
    ];
    keyed::compare("voucher sheet", sheet.sheet, &fields)?;
    sheet_response(app, sheet).await
}

/// Returns the end of the last day of a sheet that is issued at `made`.
fn valid_until(app: &Service, body: &IssueSheet, made: u64) -> Result<u64, Problem> {
    let zone = &app.state.config.zone;
    let last = body
        .last_day
        .as_deref()
        .map_or_else(|| Ok(zone.day(made).saturating_add(VALIDITY_DAYS.0.days())), parse_day)?;
    Ok(zone.start_of_day(last.saturating_add(1.day())))
}

async fn post_sheet(call: &Call, reference: [u8; 16], body: &IssueSheet) -> Result<Sheet, Problem> {
    let Call { app, by, number, .. } = call;
    let (account, row) = manage::find_open(app, &body.account).await?;
    if !(1..=VOUCHERS_MAX).contains(&body.count) || body.each_minor == 0 {
        return Err(Problem::input(format!(
            "a sheet must have 1 to {VOUCHERS_MAX} vouchers, each with an amount above zero"
        )));
    }
    let most = app.state.limits.of(row.currency).instrument_max(row.currency).minor();
    if body.each_minor > most {
        return Err(Problem::input(format!(
            "a voucher can be worth {} at most, the bank's maximum for an offline payment: issue more vouchers of a smaller amount",
            show_amount(most, row.currency)
        )));
    }
    let made = holds::start_time(app).await?;
    let until = valid_until(app, body, made)?;
    if !(made + 1..=made + (VALIDITY_DAYS.1 + 1) * 86_400).contains(&until) {
        return Err(Problem::input(format!(
            "the last day must be today or within the next {} days",
            VALIDITY_DAYS.1
        )));
    }

    let new = Sheet {
        sheet: 0,
        reference,
        account: account.0,
        currency: row.currency.code(),
        count: body.count,
        each_minor: body.each_minor,
        made,
        until,
        by: Some(by.login().to_owned()),
        bound_to: None,
        key: app.sealing.0,
        printed: None,
        is_cover: false,
    };
    if let Some(terms) = draft(app, &new).await? {
        let posted =
            Instruction::sheet(terms, Actor::Staff(number.map(|it| it.0))).post(app).await?;
        posted.map_err(|error| Problem::from(error).in_currency(row.currency))?;
    }
    find_issued(app, reference).await?.ok_or_else(missing)
}

fn missing() -> Problem {
    Problem::not_found(
        "there is no such sheet: its number is the first eight digits on each voucher",
    )
    .with_code(ErrorCode::NoSheet)
}

/// Finds a voucher batch (sheet) by its eight-digit number, or by a voucher number, which starts
/// with those digits.
async fn find_sheet(app: &Service, text: &str) -> Result<Sheet, Problem> {
    let digits: String =
        text.chars().map(plain_digit).filter(char::is_ascii_digit).take(8).collect();
    let number = digits.parse().map_err(|_| missing())?;
    by_number(app, number).await?.ok_or_else(missing)
}

async fn by_number(app: &Service, number: u32) -> Result<Option<Sheet>, Problem> {
    projection::with_db(app, move |db| vouchers::sheet(db, number)).await
}

async fn sheet_response(app: &Service, sheet: Sheet) -> Result<SheetResponse, Problem> {
    let hold = holds::find(app, sheet.escrow()).await?.ok_or_else(missing)?;
    let (bank, now) = (app.number, holds::bank_time(app).await?);
    app.with_db(move |db| render(db, (bank, now), sheet, &hold)).await
}

fn render(
    db: &dyn Database,
    (bank, now): (BankNumber, u64),
    sheet: Sheet,
    hold: &Hold,
) -> Result<SheetResponse, StoreError> {
    let state = match hold.ending() {
        None | Some(Ending::Expired) if vouchers::is_cancelled(db, &sheet.reference)? => {
            State::Stopped
        }
        None if now < sheet.until => State::Open,
        None | Some(Ending::Expired) => State::Ended,
        Some(Ending::Captured) => State::Redeemed,
        Some(Ending::Voided) => State::Stopped,
    };
    let redeemed =
        if state == State::Redeemed { sheet.count.into() } else { hold.progress.redeemed.len() };
    let row = db.account(&CustomerId(sheet.account))?;
    Ok(SheetResponse {
        id: sheet.sheet.to_string(),
        sheet: sheet.sheet,
        status: state,
        state,
        account: CustomerId(sheet.account).to_string(),
        name: row.map(|it| it.name).unwrap_or_default(),
        currency: sheet.currency,
        count: sheet.count,
        each_minor: sheet.each_minor,
        created_at: sheet.made,
        at: sheet.made,
        expires_at: sheet.until,
        until: sheet.until,
        by: sheet.by,
        printed: sheet.printed,
        bound_to: sheet.bound_to.map(|key| AuthorId { bank, key: PublicKey(key) }.to_string()),
        redeemed: redeemed.try_into().unwrap_or(u16::MAX),
        returned_minor: hold.progress.returned.minor(),
        vouchers: Vec::new(),
        pdf: None,
    })
}

/// Builds responses for one page of voucher batches (sheets): open ones first, then newest first.
/// Skips batches that were never funded.
async fn sheet_responses(
    app: &Service,
    mut sheets: Vec<Sheet>,
    page: &Page,
) -> Result<(Vec<SheetWithResponse>, Option<String>), Problem> {
    let now = holds::bank_time(app).await?;
    sheets.sort_by_key(|it| (it.until <= now, Reverse(it.made)));
    // Only its response shows whether an unexpired sheet is open. Expired ones are rendered later,
    // if they are on the page.
    let mut listed: Vec<(Sheet, Option<SheetResponse>)> = Vec::new();
    for sheet in sheets {
        if sheet.until <= now {
            listed.push((sheet, None));
        } else if let Some(response) = funded_response(app, &sheet).await? {
            listed.push((sheet, Some(response)));
        }
    }
    listed.sort_by_key(|(_, it)| it.as_ref().is_none_or(|it| it.state != State::Open));
    let next = page.cut(&mut listed, |(sheet, _)| sheet.sheet.to_string())?;
    let mut all = Vec::new();
    for (sheet, mut response) in listed {
        if response.is_none() {
            response = funded_response(app, &sheet).await?;
        }
        all.extend(response.map(|response| (sheet, response)));
    }
    Ok((all, next))
}

type SheetWithResponse = (Sheet, SheetResponse);

async fn funded_response(app: &Service, sheet: &Sheet) -> Result<Option<SheetResponse>, Problem> {
    match sheet_response(app, sheet.clone()).await {
        Err(none) if none.is_not_found() => Ok(None),
        response => response.map(Some),
    }
}

fn sheets_of_owner(db: &dyn Database, account: &CustomerId) -> Result<Vec<Sheet>, StoreError> {
    let each = customer_details::accounts(db, account)?
        .into_iter()
        .map(|it| vouchers::sheets_for_account(db, &it.0));
    Ok(each.collect::<Result<Vec<_>, _>>()?.concat())
}

/// Filter for voucher sheets. By default, sheets that still hold funds are listed.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct SheetFilter {
    /// List the sheets of this account's owner, including those no longer open.
    account: Option<String>,
}

async fn list(
    Call { app, .. }: Call,
    filter: SheetFilter,
    page: Page,
) -> Result<Paged<Sheets>, Problem> {
    let page = page.at_most(LISTED_MAX)?;
    let Some(account) = &filter.account else { return list_funded(&app, page).await };
    let (account, _) = manage::find(&app, account).await?;
    let sheets = app.with_db(move |db| sheets_of_owner(db, &account)).await?;
    let (sheets, next) = sheet_responses(&app, sheets, &page).await?;
    Ok(paged(Sheets { sheets: sheets.into_iter().map(|(_, response)| response).collect() }, next))
}

/// Lists the newest voucher batches (sheets) that still have funds in escrow. Scans only open
/// holds, so the cost does not grow with history.
async fn list_funded(app: &Service, page: Page) -> Result<Paged<Sheets>, Problem> {
    let mut unconverted = Vec::new();
    for pot in app.bank.ask(|bank| bank.unconverted_holds().collect::<Vec<_>>()).await? {
        unconverted.extend(holds::find(app, pot).await?);
    }
    let read = app.bank.ask(move |bank| {
        let all = bank.open_holds().values().chain(&unconverted);
        let mut open: Vec<&Hold> = all.filter(|it| it.terms.number().is_some()).collect();
        open.sort_by_key(|it| Reverse(it.terms.opened_at));
        let next = page.cut(&mut open, |it| format!("{:?}", it.terms.number()))?;
        Ok::<_, Problem>((open.into_iter().cloned().collect::<Vec<_>>(), next))
    });
    let (open, next) = read.await??;
    let (bank, now) = (app.number, holds::bank_time(app).await?);
    app.with_db(move |db| {
        let mut sheets = Vec::new();
        for hold in &open {
            let Some(sheet) = Sheet::from_terms(&hold.terms) else { continue };
            sheets.push(render(
                db,
                (bank, now),
                vouchers::sheet(db, sheet.sheet)?.unwrap_or(sheet),
                hold,
            )?);
        }
        sheets.sort_by_key(|it| (it.state != State::Open, Reverse(it.at)));
        Ok(paged(Sheets { sheets }, next))
    })
    .await
}

async fn show(Call { app, at: number, .. }: Call) -> Result<SheetResponse, Problem> {
    let sheet = find_sheet(&app, &number).await?;
    let (mut response, pot) = (sheet_response(&app, sheet.clone()).await?, sheet.escrow());
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    let paid = app.with_journal(move |journal| {
        let paid: Vec<_> = sheet
            .numbers()
            .map(|it| (it, lookup::find_posted_in(&past, &network, pot.voucher(it.place))))
            .collect();
        journal.sound().map(|()| paid)
    });
    let paid = paid.await?;
    let read = app.with_db(move |db| {
        let redemption_logs = REDEMPTIONS.about(db, &pot.account().0)?;
        let named = |it: RedemptionAttempt| {
            let row = it.account.parse().ok().map(|account| db.account(&account)).transpose()?;
            Ok::<_, StoreError>(RedemptionAttempt {
                name: row.flatten().map(|row| row.name).unwrap_or_default(),
                ..it
            })
        };
        let voucher =
            |(number, paid): (hundi_ledger::voucher::Number, Option<(Operation, u64)>)| {
                let redemption_log = redemption_logs
                    .iter()
                    .find(|it| it.place == number.place)
                    .cloned()
                    .unwrap_or_default();
                let redeemed = paid.and_then(|(paid, at)| {
                    let OperationKind::Transfer { to, .. } = paid.kind else { return None };
                    let by_books = RedemptionAttempt {
                        account: to.to_string(),
                        name: String::new(),
                        at,
                        device: None,
                        by: None,
                        signed: None,
                    };
                    Some(redemption_log.first.map_or(by_books, |(_, first)| first))
                });
                let (redeemed, again) = (
                    redeemed.map(named).transpose()?,
                    redemption_log.again.into_iter().map(named).collect::<Result<_, _>>()?,
                );
                Ok(Voucher { number: number.to_string(), redeemed, again, ..Voucher::default() })
            };
        paid.into_iter().map(voucher).collect()
    });
    response.vouchers = read.await?;
    Ok(response)
}

/// Voids a voucher batch (sheet) if it is still open, and returns unredeemed funds to the payer.
/// Shops that have accepted its vouchers offline go unpaid.
pub async fn void(app: &Service, sheet: Sheet, actor: Actor) -> Result<SheetResponse, Problem> {
    if let Some(hold) = holds::find(app, sheet.escrow()).await?.filter(|it| it.end.is_none()) {
        if sheet.is_cover {
            (app.wiring.revoke_tokens)(app, &sheet).await?;
        }
        holds::cancel(app, hold, actor).await?;
    }
    sheet_response(app, sheet).await
}

async fn print(
    Call { app, by, at: number, .. }: Call,
    body: PrintSheet,
) -> Result<SheetResponse, Problem> {
    let sheet = find_sheet(&app, &number).await?;
    let mut response = sheet_response(&app, sheet.clone()).await?;
    if sheet.by.as_deref().is_none_or(|login| login != by.login()) {
        return Err(Problem::forbidden("only the issuer of a sheet can print it")
            .with_code(ErrorCode::NotAllowed));
    }
    if response.state != State::Open
        || sheet.printed.is_some_and(|at| app.clock.now() > at + REPRINT_WINDOW)
    {
        return Err(Problem::conflict(
            "this sheet was already printed or is no longer open: if it is lost, stop it and issue another",
        ));
    }
    response.vouchers = codes::sign_vouchers(&app, &sheet).await?;
    if let Some(language) = body.pdf {
        let (zone, text) =
            (&app.state.config.zone, |it: &Option<String>| it.clone().unwrap_or_default());
        let paper = hundi_statement::vouchers::Sheet {
            bank: app.state.bank_name.clone(),
            currency: sheet.currency.clone(),
            each_minor: sheet.each_minor,
            last_day: zone.day(sheet.until - 1).to_string(),
            language: Language::of(&language),
            vouchers: response
                .vouchers
                .iter()
                .map(|it| [it.number.clone(), text(&it.short_code), text(&it.code)])
                .collect(),
        };
        let file =
            hundi_gateway_service::blocking(move || hundi_statement::vouchers::write(&paper))
                .await?;
        response.pdf = Some(BASE64.encode(&file.map_err(Problem::conflict)?));
    }
    let at = app.clock.now();
    app.with_db(move |db| vouchers::mark_printed(db, &sheet, at)).await?;
    Ok(SheetResponse { printed: response.printed.or(Some(at)), ..response })
}
