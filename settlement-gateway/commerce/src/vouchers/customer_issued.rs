//! Customer-issued vouchers, limited in number and amount. Each is stored as a voucher batch
//! (sheet) of one, and must pass all the checks of an ordinary payment.

use super::{
    cancel, codes, draft, find_issued, find_sheet, missing, redeem, sheet_response,
    sheet_responses, sheets_of_owner,
};
use hundi_gateway_payments::payments::execute::transfer;
use hundi_gateway_payments::payments::pay::decode_entries;
use hundi_gateway_service::command::{self, NoParams, act, change, find_page};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{CurrentCustomer, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{IdempotencyScope, keyed};
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::holds;
use hundi_gateway_service::posting::transfer::Transfer;
use hundi_gateway_service::{Service, parse_author};
use hundi_gateway_storage::db::vouchers::{self, Sheet};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::{PayOut, Read, TakePayments};
use hundi_gateway_types::dto::vouchers::{MakeVoucher, Sheet as SheetResponse, Sheets, State};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::Actor;
use hundi_ledger::id::PublicKey;
use hundi_service::money::show;
use serde_json::json;

type Call = command::Call<CurrentCustomer>;

pub fn commands() -> Vec<command::Command<CurrentCustomer>> {
    vec![
        find_page("/v1/vouchers", "List the customer's vouchers", list).scopes(&[Read]),
        change(Authenticated, "/v1/vouchers", "Create a voucher", create_voucher)
            .scopes(&[PayOut])
            .idempotent(IdempotencyScope::Voucher)
            .payment_attempt(),
        act(Authenticated, "/v1/vouchers/{id}/stop", "Stop a lost or unwanted voucher", withdraw)
            .scopes(&[PayOut]),
        change(
            Authenticated,
            "/v1/vouchers/take",
            "Redeem a voucher into the customer's account",
            redeem::by_customer,
        )
        .scopes(&[TakePayments])
        .idempotent(IdempotencyScope::Creation),
    ]
}

/// Maximum number of open vouchers per customer.
const OPEN_MAX: usize = 5;
/// Maximum number of unexpired vouchers per customer, including cancelled ones.
const UNEXPIRED_MAX: usize = 25;
/// Default and maximum validity of a voucher, in seconds.
const VALIDITY_SECONDS: (u64, u64) = (86_400, 31 * 86_400);
/// Maximum number of voucher batches (sheets) in a list response.
const LISTED_MAX: usize = 50;

async fn create_voucher(call: Call, body: MakeVoucher) -> Result<SheetResponse, Problem> {
    let (reference, Call { app, by: me, .. }) = (call.reference_or(None)?.0, call);
    let bound_to =
        body.bound_to.as_deref().map(|it| parse_author(&app, it)).transpose()?.map(|it| it.key);
    let write = || issue(&app, &me, reference, &body, bound_to);
    let sheet = keyed::run(|| find_issued(&app, reference), write).await?;
    let life = body.expires_s.unwrap_or(VALIDITY_SECONDS.0);
    let fields = [
        ("from", keyed::is_account(&me, body.from.as_deref(), CustomerId(sheet.account))),
        ("amount_minor", body.amount_minor == sheet.each_minor),
        ("expires_s", sheet.made.saturating_add(life) == sheet.until),
        ("bound_to", bound_to.map(|it| it.0) == sheet.bound_to),
    ];
    keyed::compare("voucher", sheet.sheet, &fields)?;
    with_code(&app, &me, &sheet, sheet_response(&app, sheet.clone()).await?).await
}

async fn issue(
    app: &Service,
    me: &Customer,
    reference: [u8; 16],
    body: &MakeVoucher,
    bound_to: Option<PublicKey>,
) -> Result<Sheet, Problem> {
    let (&(from, ref row), made) =
        (me.account(body.from.as_deref())?, holds::start_time(app).await?);
    let [least, most] = app.state.limits.of(row.currency).voucher_range(row.currency);
    if !(least..=most).contains(&body.amount_minor) {
        let detail = format!(
            "a voucher's amount must be from {} to {}",
            show(least, row.currency),
            show(most, row.currency)
        );
        let params =
            json!({ "min_minor": least, "max_minor": most, "currency": row.currency.code() });
        return Err(Problem::input(detail).with_code(ErrorCode::VoucherSum).with_params(params));
    }
    let life = Some(body.expires_s.unwrap_or(VALIDITY_SECONDS.0))
        .filter(|it| (1..=VALIDITY_SECONDS.1).contains(it));
    let life = life.ok_or_else(|| {
        Problem::input("a voucher can be valid for 31 days at most")
            .with_code(ErrorCode::VoucherLife)
    })?;
    let is_own = move |bank: &hundi_journal::bank::Bank| {
        bound_to.is_none_or(|key| {
            bank.authors().get(&key).is_some_and(|it| it.customer == from && it.freeze.is_none())
                && !bank.is_delegate(&key)
        })
    };
    if !app.bank.ask(is_own).await? {
        return Err(Problem::conflict(
            "a voucher can only be bound to an active phone of the paying account",
        )
        .with_code(ErrorCode::NoDevice));
    }
    // The lock stops concurrent requests from exceeding the limit on open vouchers.
    let guard = app.cache.voucher_lock.lock().await;
    let [open, unexpired] = count_vouchers(app, me.person_accounts(), made).await?;
    if unexpired >= UNEXPIRED_MAX {
        let detail = "you have cancelled too many vouchers: wait until one of them expires";
        return Err(Problem::conflict(detail).with_code(ErrorCode::ManyCancelled));
    }
    if open >= OPEN_MAX {
        let detail = format!("you have {OPEN_MAX} open vouchers: use or cancel one first");
        return Err(Problem::conflict(detail).with_code(ErrorCode::ManyVouchers));
    }
    let new = Sheet {
        sheet: 0,
        reference,
        account: from.0,
        currency: row.currency.code(),
        count: 1,
        each_minor: body.amount_minor,
        made,
        until: made + life,
        by: None,
        bound_to: bound_to.map(|it| it.0),
        key: app.sealing.0,
        printed: None,
        is_cover: false,
    };
    if let Some(terms) = draft(app, &new).await? {
        transfer(app, me, &Transfer::funding_hold(terms, decode_entries(&body.entries)?)).await?;
    }
    drop(guard);
    find_issued(app, reference).await?.ok_or_else(missing)
}

/// Returns two counts of the vouchers that these accounts created: those still open, and all that
/// are funded and unexpired.
async fn count_vouchers(
    app: &Service,
    accounts: Vec<CustomerId>,
    now: u64,
) -> Result<[usize; 2], Problem> {
    let read = app.bank.ask(move |bank| {
        let sheets = accounts
            .iter()
            .flat_map(|it| bank.holds_of(*it))
            .filter_map(|it| Sheet::from_terms(&it.terms));
        sheets.filter(|it| it.by.is_none() && !it.is_cover && it.until > now).collect::<Vec<_>>()
    });
    let unexpired = read.await?;
    app.with_db(move |db| {
        let mut open = 0;
        for sheet in &unexpired {
            open += usize::from(!vouchers::is_cancelled(db, &sheet.reference)?);
        }
        Ok([open, unexpired.len()])
    })
    .await
}

async fn with_code(
    app: &Service,
    me: &Customer,
    sheet: &Sheet,
    response: SheetResponse,
) -> Result<SheetResponse, Problem> {
    // A stolen recovery code must not reveal them.
    let is_cooling_off = me.restrictions.cooling_off_until > Some(app.clock.now());
    let is_own = sheet.by.is_none() && !sheet.is_cover;
    let vouchers = if response.state == State::Open && is_own && !is_cooling_off {
        codes::sign_vouchers(app, sheet).await?
    } else {
        Vec::new()
    };
    Ok(SheetResponse { vouchers, ..response })
}

async fn list(
    Call { app, by: me, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Paged<Sheets>, Problem> {
    let (account, mut sheets) = (me.account(None)?.0, Vec::new());
    let mut own = app.with_db(move |db| sheets_of_owner(db, &account)).await?;
    own.retain(|it| is_own(&me, it));
    let (own, next) = sheet_responses(&app, own, &page.at_most(LISTED_MAX)?).await?;
    for (sheet, response) in own {
        // Anyone with a voucher's code can spend it, so hide the codes from API keys, which may be
        // read-only. A printed one was issued as a compatibility API's token, which can be voided,
        // so no shop may get it offline.
        let response = if me.api_key.is_some() || sheet.printed.is_some() {
            response
        } else {
            with_code(&app, &me, &sheet, response).await?
        };
        sheets.push(SheetResponse { by: response.by.map(|_| String::new()), ..response });
    }
    Ok(paged(Sheets { sheets }, next))
}

fn is_own(me: &Customer, sheet: &Sheet) -> bool {
    me.all_accounts().contains(&CustomerId(sheet.account))
}

async fn withdraw(Call { app, by: me, at: number, .. }: Call) -> Result<SheetResponse, Problem> {
    let sheet =
        Some(find_sheet(&app, &number).await?).filter(|it| is_own(&me, it)).ok_or_else(missing)?;
    // Customers cannot cancel staff-issued vouchers, which belong to their recipients. Nor can they
    // cancel one bound to their phone, which is useless to a finder.
    if sheet.bound_to.is_some() || sheet.by.is_some() {
        let detail = "only the bank can stop a printed sheet or a bound voucher. Unused money returns automatically a week after its last day";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::VoucherStays));
    }
    // An expired voucher cannot be cancelled: a merchant who accepted it offline in time may still
    // redeem it during the grace period.
    if holds::bank_time(&app).await? >= sheet.until {
        return sheet_response(&app, sheet).await;
    }
    let actor = Actor::Account(CustomerId(sheet.account));
    cancel::cancel(&app, sheet, actor).await
}
