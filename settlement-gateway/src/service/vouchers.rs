//! Vouchers (docs/vouchers.md). A sheet's money lies in a pot ([`hundi_journal::hold`]): one transfer fills it, each voucher is one
//! transfer out of it under a reference of its own, and what is left returns as all held money does.

pub(super) mod codes;
pub(super) mod cover;
pub(super) mod own;
pub(crate) mod take;

use super::command::{Call, Command, act, change, find, read};
use super::customer::apps::tokens;
use super::days::parse_day;
use super::holds::{Found, settle};
use super::money::{key_used, operate};
use super::{Service, accounts, amount, switches, transfers};
use crate::problem::Problem;
use crate::register::holds::{self, Hold, Share};
use crate::register::vouchers::{self, FATES, Sheet};
use crate::register::{Register, details};
use crate::store::StoreError;
use crate::wire::staff::Role::{Reviewer, Support};
use crate::wire::switches::Way;
use crate::wire::vouchers::{
    HandedIn, IssueSheet, PrintSheet, Sheet as Told, Sheets, State, Voucher,
};
use data_encoding::BASE64;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Pot, Standing};
use hundi_journal::input::{Input, Operation, OperationKind, part_of};
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::money::Amount;
use hundi_node::money::plain_digit;
use hundi_statement::Language;
use jiff::ToSpan;
use serde::Deserialize;
use std::cmp::Reverse;
use utoipa::IntoParams;

pub(super) fn commands() -> Vec<Command> {
    vec![
        find("/v1/vouchers", "Sheets of vouchers.", list),
        read("/v1/vouchers/{id}", "One sheet, and who has handed in each voucher.", show),
        change(Reviewer, "/v1/vouchers", "Issue a sheet of vouchers.", issue),
        act(Support, "/v1/vouchers/{id}/stop", "Stop a sheet: the rest returns.", stop_sheet),
        // No code is ever in a deed.
        change(
            Support,
            "/v1/vouchers/{id}/print",
            "The codes of a sheet, for whoever has issued it.",
            print,
        )
        .directly(),
        change(Support, "/v1/vouchers/take", "Put a voucher on an account.", take::at_desk)
            .directly(),
    ]
}

/// Vouchers of a sheet: fifty pages.
const COUNT_MAX: u16 = 500;
/// Days for which a sheet is good: when nothing else is said, and at most.
const DAYS: (i64, u64) = (30, 366);
/// Seconds in which a sheet can be printed again: a file may be lost on its way, and nobody prints it in secret later.
const PRINT_AGAIN: u64 = 15 * 60;
/// Sheets in one list.
const LISTED_MAX: usize = 200;

/// Keeps a new sheet and opens its pot; or returns the one that was paid for under the same reference.
async fn prepare(app: &Service, new: Sheet) -> Result<Sheet, Problem> {
    let (pot, reference) = (new.pot(), new.reference);
    let is_paid = transfers::made(app, pot.filling()).await?.is_some();
    let before = app.registered(move |register| {
        let hold = holds::latest(register, &reference)?;
        let sheet = hold
            .as_ref()
            .and_then(|it| it.sheet)
            .map(|it| vouchers::sheet(register, it))
            .transpose()?;
        Ok((hold.is_some_and(|it| it.sheet.is_none()), sheet.flatten()))
    });
    let terms = |it: &Sheet| (it.account, it.count, it.each_minor, it.bound_to);
    match before.await? {
        (false, Some(before)) if is_paid && terms(&before) == terms(&new) => return Ok(before),
        (false, _) if !is_paid => {}
        _ => return Err(key_used("has paid for something else")),
    }
    let sheet = app.registered(move |register| vouchers::number(register, new)).await?;
    let short = if sheet.bound_to.is_some() || sheet.is_cover {
        Vec::new()
    } else {
        codes::halves(app, &sheet).await?
    };
    let share = Share {
        named: CustomerId(sheet.account).to_string(),
        account: sheet.account,
        minor: sum(&sheet)?.minor(),
    };
    let hold = Hold {
        reference,
        attempt: 0,
        by: sheet.account,
        to: pot.account().0,
        to_device: None,
        currency: sheet.currency.clone(),
        made: sheet.made,
        until: sheet.until,
        shares: vec![share],
        refused_by: None,
        is_payment: false,
        sheet: Some(sheet.sheet),
    };
    let sheet = app
        .registered(move |register| vouchers::keep(register, &sheet, &hold, &short).map(|()| sheet))
        .await?;
    app.bank.handle(vec![Input::OpenCustomer { customer: pot.account() }]).await?;
    Ok(sheet)
}

fn sum(sheet: &Sheet) -> Result<Amount, Problem> {
    amount(sheet.each_minor.saturating_mul(sheet.count.into()))
}

/// Forgets a sheet whose payment was refused.
async fn paid_for<T>(
    app: &Service,
    sheet: &Sheet,
    paid: Result<T, Problem>,
) -> Result<(), Problem> {
    let Err(refused) = paid else { return Ok(()) };
    if !refused.is_ours() && transfers::made(app, sheet.pot().filling()).await?.is_none() {
        let sheet = sheet.clone();
        app.registered(move |register| vouchers::forget(register, &sheet)).await?;
    }
    Err(refused)
}

async fn issue(call: Call, body: IssueSheet) -> Result<Told, Problem> {
    let (reference, Call { app, by, .. }) = (call.number(body.reference)?, call);
    let (account, row) = accounts::find_open(&app, &body.account).await?;
    if !(1..=COUNT_MAX).contains(&body.count) || body.each_minor == 0 {
        return Err(Problem::input(format!(
            "a sheet has 1 to {COUNT_MAX} vouchers, each of more than nothing"
        )));
    }
    let (zone, made) = (&app.desk.rules.zone, app.clock.now());
    let last = body
        .last_day
        .as_deref()
        .map_or_else(|| Ok(zone.day(made).saturating_add(DAYS.0.days())), parse_day)?;
    let until = zone.begins(last.saturating_add(1.day()));
    if !(made + 1..=made + (DAYS.1 + 1) * 86_400).contains(&until) {
        return Err(Problem::input(format!(
            "the last day is today or one of the next {} days",
            DAYS.1
        )));
    }
    if transfers::made(&app, Pot::new(&reference, 0).filling()).await?.is_none() {
        switches::check(&app, account, Way::Transfers).await?;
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
    // A second request under the same reference finds the first one paid.
    let (amount, _turn) = (sum(&new)?, app.counter.vouchers.lock().await);
    let sheet = prepare(&app, new).await?;
    let kind = OperationKind::Transfer { from: account, to: sheet.pot().account() };
    let operation =
        Operation { kind, currency: row.currency, amount, reference: sheet.pot().filling() };
    let paid = operate(&app, Vec::new(), operation, None, None).await?;
    paid_for(&app, &sheet, paid.map_err(|error| Problem::from(error).in_currency(row.currency)))
        .await?;
    told(&app, sheet).await
}

fn missing() -> Problem {
    Problem::not_found(
        "there is no such sheet: its number is the first eight digits on each voucher. After a restore, look for frozen holds",
    )
    .because("no-sheet")
}

/// The sheet with a number, which may be that of one of its vouchers.
async fn named(app: &Service, text: &str) -> Result<Sheet, Problem> {
    let digits: String =
        text.chars().map(plain_digit).filter(char::is_ascii_digit).take(8).collect();
    let number = digits.parse().map_err(|_| missing())?;
    app.registered(move |register| vouchers::sheet(register, number)).await?.ok_or_else(missing)
}

/// Does what is due for a sheet, and reads its pot; none if it was not paid for.
async fn look(app: &Service, sheet: &Sheet) -> Result<Option<Found>, Problem> {
    let (found, sum) = (settle(app, sheet.pot()).await?, sum(sheet)?);
    Ok(Some(found).filter(|it| it.held.moved(sheet.pot().filling()) == i128::from(sum.minor())))
}

async fn told(app: &Service, sheet: Sheet) -> Result<Told, Problem> {
    let (found, pot) = (look(app, &sheet).await?.ok_or_else(missing)?, sheet.pot());
    let is_spent =
        sheet.is_cover && found.standing == Standing::Open && cover::left(app, &sheet).await? == 0;
    let redeemed =
        sheet.numbers().filter(|it| is_spent || found.held.has(pot.voucher(it.place))).count();
    let state = match (found.standing, found.hold.and_then(|it| it.refused_by)) {
        _ if redeemed == usize::from(sheet.count) => State::Redeemed,
        (Standing::Open, _) => State::Open,
        (_, Some(_)) => State::Stopped,
        (_, None) => State::Ended,
    };
    let row = app.registered(move |register| register.account(&CustomerId(sheet.account))).await?;
    Ok(Told {
        sheet: sheet.sheet,
        state,
        account: CustomerId(sheet.account).to_string(),
        name: row.map(|it| it.name).unwrap_or_default(),
        currency: sheet.currency,
        count: sheet.count,
        each_minor: sheet.each_minor,
        at: sheet.made,
        until: sheet.until,
        by: sheet.by,
        printed: sheet.printed,
        bound_to: sheet
            .bound_to
            .map(|key| AuthorId { bank: app.number, key: PublicKey(key) }.to_string()),
        redeemed: redeemed.try_into().unwrap_or(u16::MAX),
        returned_minor: (-found.held.moved(part_of(&pot.filling(), 0))).try_into().unwrap_or(0),
        vouchers: Vec::new(),
        pdf: None,
    })
}

/// The newest of some sheets that were paid for, the open ones first.
async fn all_told(
    app: &Service,
    mut sheets: Vec<Sheet>,
    most: usize,
) -> Result<Vec<(Sheet, Told)>, Problem> {
    sheets.sort_by_key(|it| (it.until <= app.clock.now(), Reverse(it.made)));
    let mut all = Vec::new();
    for sheet in sheets
        .into_iter()
        .enumerate()
        .take_while(|(at, it)| *at < most || it.until > app.clock.now())
        .map(|(_, it)| it)
    {
        match told(app, sheet.clone()).await {
            Err(none) if none.is_missing() => {}
            told => all.push((sheet, told?)),
        }
    }
    all.sort_by_key(|(_, it)| it.state != State::Open);
    all.truncate(most);
    Ok(all)
}

fn of_person(register: &dyn Register, account: &CustomerId) -> Result<Vec<Sheet>, StoreError> {
    let each = details::accounts(register, account)?
        .into_iter()
        .map(|it| vouchers::of_account(register, &it.0));
    Ok(each.collect::<Result<Vec<_>, _>>()?.concat())
}

/// Which sheets. Without it: those with money in them.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct Which {
    /// Those of this customer, also the ended ones.
    account: Option<String>,
}

async fn list(Call { app, .. }: Call, which: Which) -> Result<Sheets, Problem> {
    let sheets = match &which.account {
        Some(account) => {
            let (account, _) = accounts::find(&app, account).await?;
            app.registered(move |register| of_person(register, &account)).await?
        }
        None => {
            let pots = app.bank.ask(|bank| bank.pots().collect::<Vec<_>>()).await?;
            let read = app.registered(move |register| {
                let mut sheets = Vec::new();
                for pot in &pots {
                    let number = holds::of(register, pot)?.and_then(|it| it.sheet);
                    sheets.extend(
                        number.map(|it| vouchers::sheet(register, it)).transpose()?.flatten(),
                    );
                }
                Ok(sheets)
            });
            read.await?
        }
    };
    Ok(Sheets {
        sheets: all_told(&app, sheets, LISTED_MAX)
            .await?
            .into_iter()
            .map(|(_, told)| told)
            .collect(),
    })
}

async fn show(Call { app, at: number, .. }: Call) -> Result<Told, Problem> {
    let sheet = named(&app, &number).await?;
    let (mut told, pot) = (told(&app, sheet.clone()).await?, sheet.pot());
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    let paid = app.stored(move |journal| {
        let paid: Vec<_> = sheet
            .numbers()
            .map(|it| (it, transfers::booked(&past, &network, pot.voucher(it.place))))
            .collect();
        journal.sound().map(|()| paid)
    });
    let paid = paid.await?;
    let read = app.registered(move |register| {
        let fates = FATES.about(register, &pot.account().0)?;
        let named = |it: HandedIn| {
            let row =
                it.account.parse().ok().map(|account| register.account(&account)).transpose()?;
            Ok::<_, StoreError>(HandedIn {
                name: row.flatten().map(|row| row.name).unwrap_or_default(),
                ..it
            })
        };
        let voucher =
            |(number, paid): (hundi_ledger::voucher::Number, Option<(Operation, u64)>)| {
                let fate =
                    fates.iter().find(|it| it.place == number.place).cloned().unwrap_or_default();
                let redeemed = paid.and_then(|(paid, at)| {
                    let OperationKind::Transfer { to, .. } = paid.kind else { return None };
                    let by_books = HandedIn {
                        account: to.to_string(),
                        name: String::new(),
                        at,
                        device: None,
                        by: None,
                        signed: None,
                    };
                    Some(fate.first.map_or(by_books, |(_, first)| first))
                });
                let (redeemed, again) = (
                    redeemed.map(named).transpose()?,
                    fate.again.into_iter().map(named).collect::<Result<_, _>>()?,
                );
                Ok(Voucher { number: number.to_string(), redeemed, again, ..Voucher::default() })
            };
        paid.into_iter().map(voucher).collect()
    });
    told.vouchers = read.await?;
    Ok(told)
}

/// Stops a sheet, unless it has ended.
async fn stop(app: &Service, sheet: Sheet) -> Result<Told, Problem> {
    if let Some(Found { hold: Some(hold), standing: Standing::Open, .. }) =
        look(app, &sheet).await?
    {
        if sheet.is_cover {
            tokens::before_stop(app, &sheet).await?;
        }
        app.registered(move |register| holds::refuse(register, &hold, hold.by)).await?;
    }
    told(app, sheet).await
}

async fn stop_sheet(Call { app, at: number, .. }: Call) -> Result<Told, Problem> {
    stop(&app, named(&app, &number).await?).await
}

async fn print(Call { app, by, at: number, .. }: Call, body: PrintSheet) -> Result<Told, Problem> {
    let sheet = named(&app, &number).await?;
    let mut told = told(&app, sheet.clone()).await?;
    if sheet.by.as_deref().is_none_or(|login| login != by.login()) {
        return Err(
            Problem::forbidden("only who has issued a sheet prints it").because("not-allowed")
        );
    }
    if told.state != State::Open
        || sheet.printed.is_some_and(|at| app.clock.now() > at + PRINT_AGAIN)
    {
        return Err(Problem::conflict(
            "this sheet was printed before, or has ended: if it is lost, stop it and issue another",
        ));
    }
    told.vouchers = codes::of(&app, &sheet).await?;
    if let Some(language) = body.pdf {
        let (zone, text) =
            (&app.desk.rules.zone, |it: &Option<String>| it.clone().unwrap_or_default());
        let paper = hundi_statement::vouchers::Sheet {
            bank: app.desk.bank.clone(),
            currency: sheet.currency.clone(),
            each_minor: sheet.each_minor,
            last_day: zone.day(sheet.until - 1).to_string(),
            language: Language::of(&language),
            vouchers: told
                .vouchers
                .iter()
                .map(|it| [it.number.clone(), text(&it.short_code), text(&it.code)])
                .collect(),
        };
        let file = super::blocking(move || hundi_statement::vouchers::write(&paper)).await?;
        told.pdf = Some(BASE64.encode(&file.map_err(Problem::conflict)?));
    }
    let at = app.clock.now();
    app.registered(move |register| vouchers::printed(register, &sheet, at)).await?;
    Ok(Told { printed: told.printed.or(Some(at)), ..told })
}
