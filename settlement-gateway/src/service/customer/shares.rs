//! A sum that several customers pay together. Each one's share is a request for money, so every page and program that answers
//! requests can pay it; the bank holds the shares until all are there ([`crate::service::holds`]).

use super::Who::Anybody;
use super::payments::{check_open, entries, is_own, is_shop};
use super::requests::{expires, notice, over};
use super::{Call, Command, Customer, payees};
use crate::problem::Problem;
use crate::register::holds::{self, Hold, Share};
use crate::service::command::{act, change, read};
use crate::service::holds::{Found, find, settle};
use crate::service::money::{Transfer, transfer};
use crate::service::risk::held;
use crate::service::risk::screen::Terms;
use crate::service::{Service, parse, sales, switches, transfers};
use crate::wire::holds::{AskShare, Hold as Told, OpenHold};
use crate::wire::switches::Way;
use hundi_api::counter::{Accept, Answered, Payment, Request, Together};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Pot, SHARES_MAX, Standing};
use hundi_journal::input::Input;
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::{Amount, Currency};
use hundi_node::money::parse_currency;
use hundi_node::pasted::{pasted_whole, quoted};

pub(super) fn commands() -> Vec<Command> {
    vec![
        change(Anybody, "/v1/holds", "Ask several people for their shares of one sum.", open),
        read("/v1/holds/{id}", "How far that is.", show),
        act(Anybody, "/v1/holds/{id}/cancel", "End it, and have all shares return.", cancel),
    ]
}

/// Shares that are looked at for one list of requests.
const LISTED_MAX: usize = 100;

fn missing() -> Problem {
    Problem::not_found("nobody has asked for this yet").because("no-hold")
}

async fn told(app: &Service, me: &Customer, found: &Found) -> Result<Told, Problem> {
    found.told(app, |account| me.has(account)).await?.ok_or_else(missing)
}

async fn latest(app: &Service, reference: &str) -> Result<Option<Hold>, Problem> {
    let reference = parse::<CustomerId>(reference, "reference")?.0;
    app.registered(move |register| holds::latest(register, &reference)).await
}

/// Whoever comes second gets what the first one has asked for.
async fn open(Call { app, by: me, .. }: Call, body: OpenHold) -> Result<Told, Problem> {
    let reference = parse::<CustomerId>(&body.reference, "reference")?.0;
    // A register that was lost knows fewer attempts than the books.
    let unused = app.bank.ask(move |bank| {
        let is_used = |it: &u8| bank.customers().contains_key(&Pot::new(&reference, *it).account());
        (0..=u8::MAX).rev().find(is_used).map_or(Some(0), |last| last.checked_add(1))
    });
    let mut next = unused.await?;
    if let Some(hold) = latest(&app, &body.reference).await? {
        if !hold.is_shared() {
            return Err(Problem::conflict(
                "this is the number of a payment: choose another reference",
            ));
        }
        let found = settle(&app, hold.pot()).await?;
        if body.attempt <= hold.attempt || matches!(found.state(), Answered::Open | Answered::Paid)
        {
            return told(&app, &me, &found).await;
        }
        next = next.zip(hold.attempt.checked_add(1)).map(|(one, other)| one.max(other));
    }
    let often = || Problem::conflict("this was asked for too often: begin a new bill");
    let hold = draft(&app, &me, (reference, next.ok_or_else(often)?), &body).await?;
    let pot = hold.pot();
    let asked = |(number, it): (usize, &Share)| {
        notice(&app, pot.share(number), &[CustomerId(it.account)], "created")
    };
    let asked: Vec<_> = hold.moving().enumerate().map(asked).collect();
    app.registered(move |register| holds::open(register, &hold, &asked)).await?;
    app.monitor.happened.notify_one();
    told(&app, &me, &find(&app, pot).await?).await
}

async fn draft(
    app: &Service,
    me: &Customer,
    (reference, attempt): ([u8; 16], u8),
    body: &OpenHold,
) -> Result<Hold, Problem> {
    if body.shares.len() > SHARES_MAX {
        return Err(Problem::input(format!("a sum has {SHARES_MAX} shares at most")));
    }
    let (by, own) = me.account(None)?;
    switches::check(app, *by, Way::Shares).await?;
    app.counter.looks_up(&me.key)?;
    let named = payees::payee(app, me, &body.to, &[own.currency]).await?;
    if named
        .asked
        .as_ref()
        .is_some_and(|it| sales::sale(it, app.clock.now()).is_some() || it.amount.is_some())
    {
        // Its shop would not know that it was paid, and somebody might pay it once more.
        let detail =
            "this code is for one payment by one person: name the shop by its code for the wall";
        return Err(Problem::conflict(detail).because("sale"));
    }
    let (to, row) = named.account;
    let (mut shares, mut sum) = (Vec::with_capacity(body.shares.len()), Amount::ZERO);
    for asked in &body.shares {
        sum = sum.add(Amount::new(asked.amount_minor)?)?;
        shares.push(share(app, asked, row.currency).await?);
    }
    shares.sort_by_key(|it| it.account == to.0);
    if shares.first().is_none_or(|it| it.account == to.0) {
        let detail = "nobody but the payee has a share: there is nothing to collect";
        return Err(Problem::input(detail).because("no-shares"));
    }
    let (made, currency) = (app.clock.now(), row.currency.code());
    let until = expires(made, body.expires_s);
    Ok(Hold {
        reference,
        attempt,
        by: by.0,
        to: to.0,
        to_device: pasted_whole(&body.to).parse::<AuthorId>().ok().map(|it| it.to_string()),
        currency,
        made,
        until,
        shares,
        refused_by: None,
        is_payment: false,
        sheet: None,
    })
}

/// Not by phone number: one request would ask the address book for dozens.
async fn share(app: &Service, asked: &AskShare, currency: Currency) -> Result<Share, Problem> {
    if asked.amount_minor == 0 {
        return Err(Problem::input("a share is more than nothing: leave it out").because("amount"));
    }
    let named = pasted_whole(&asked.from);
    let nobody = || {
        let detail = format!(
            "{} is no open account in {currency} at this bank, and no device of one",
            quoted(&asked.from)
        );
        Problem::conflict(detail).because("no-payer")
    };
    if named.parse::<CustomerId>().is_err() && named.parse::<AuthorId>().is_err() {
        return Err(nobody());
    }
    match payees::find(app, &named, &[currency]).await {
        Ok((account, row)) if row.currency == currency => {
            Ok(Share { named: named.to_string(), account: account.0, minor: asked.amount_minor })
        }
        Err(error) if !error.is_missing() => Err(error),
        _ => Err(nobody()),
    }
}

async fn show(Call { app, by: me, at: id, .. }: Call) -> Result<Told, Problem> {
    let hold = latest(&app, &id).await?.ok_or_else(missing)?;
    told(&app, &me, &settle(&app, hold.pot()).await?).await
}

async fn cancel(Call { app, by: me, at: id, .. }: Call) -> Result<Told, Problem> {
    let hold = latest(&app, &id).await?.filter(|it| it.sheet.is_none()).ok_or_else(missing)?;
    let mut parties = hold.shares.iter().map(|it| it.account).chain([hold.to, hold.by]);
    let by = parties.find(|it| me.has(&CustomerId(*it))).ok_or_else(|| {
        Problem::forbidden("only who pays, is paid or has asked can end this").because("no-party")
    })?;
    let found = refuse(&app, hold, by).await?;
    held::withdrawn(&app, &found).await?;
    told(&app, &me, &found).await
}

/// Ends a hold, unless the sum was passed on first.
async fn refuse(app: &Service, hold: Hold, by: [u8; 16]) -> Result<Found, Problem> {
    let pot = hold.pot();
    if find(app, pot).await?.state() == Answered::Open {
        app.registered(move |register| holds::refuse(register, &hold, by)).await?;
    }
    let found = settle(app, pot).await?;
    if found.state() == Answered::Paid { Err(over(Answered::Paid)) } else { Ok(found) }
}

/// An account's shares of holds that are open, paid or not.
pub(super) async fn open_shares(
    app: &Service,
    account: CustomerId,
) -> Result<Vec<Request>, Problem> {
    let asked = app.registered(move |register| holds::asked(register, &account)).await?;
    let mut requests = Vec::new();
    for (pot, number) in asked.iter().take(LISTED_MAX).filter_map(Pot::of_share) {
        let found = find(app, pot).await?;
        let share = found.hold.as_ref().and_then(|it| it.moving().nth(number));
        if found.state() == Answered::Open && share.is_some_and(|it| it.account == account.0) {
            requests.extend(request(app, &found, number).await?);
        } else {
            app.registered(move |it| holds::ask_no_more(it, &pot.share(number))).await?;
        }
    }
    Ok(requests)
}

async fn request(app: &Service, found: &Found, number: usize) -> Result<Option<Request>, Problem> {
    let (Some(hold), Some(told)) = (&found.hold, found.told(app, |_| false).await?) else {
        return Ok(None);
    };
    let Some(share) = told.shares.get(number) else { return Ok(None) };
    let paid = told.shares.iter().filter(|it| it.is_paid).count();
    let is_in = share.is_paid && told.state == Answered::Open;
    Ok(Some(Request {
        id: CustomerId(hold.pot().share(number)).to_string(),
        incoming: true,
        is_shop: is_shop(app, CustomerId(hold.to)).await?,
        amount_minor: share.amount_minor,
        memo: String::new(),
        at: hold.made,
        expires: hold.until,
        state: if is_in { Answered::Paid } else { told.state },
        hold: Some(Together { reference: told.reference, paid, shares: told.shares.len() }),
        name: told.to_name,
        currency: told.currency,
    }))
}

/// The hold of a share that is the customer's own.
async fn own(
    app: &Service,
    me: &Customer,
    (pot, number): (Pot, usize),
) -> Result<(Hold, Share), Problem> {
    let hold = app.registered(move |register| holds::of(register, &pot)).await?;
    let found = hold.filter(Hold::is_shared).and_then(|hold| {
        let share = hold.moving().nth(number)?.clone();
        // Also with an account that was closed since: whoever got no answer asks again.
        is_own(me, &CustomerId(share.account).to_string()).then_some((hold, share))
    });
    found.ok_or_else(|| Problem::not_found("there is no such request").because("no-request"))
}

/// A share of the customer's, as a request.
pub(super) async fn as_request(
    app: &Service,
    me: &Customer,
    (pot, number): (Pot, usize),
) -> Result<Request, Problem> {
    own(app, me, (pot, number)).await?;
    request(app, &find(app, pot).await?, number).await?.ok_or_else(missing)
}

/// Pays a share in: once, however often it is accepted.
pub(super) async fn accept(
    app: &Service,
    me: &Customer,
    (pot, number): (Pot, usize),
    body: &Accept,
) -> Result<Payment, Problem> {
    let (hold, share) = own(app, me, (pot, number)).await?;
    let (found, reference) = (find(app, pot).await?, pot.share(number));
    if !found.held.has_share(number) {
        if found.standing != Standing::Open {
            return Err(over(found.state()));
        }
        // Bank time may lag, but a share counts only if it is dated before the deadline.
        if app.clock.now() >= hold.until {
            return Err(over(Answered::Expired));
        }
        me.account(Some(&CustomerId(share.account).to_string()))?;
        check_open(app, CustomerId(hold.to)).await?;
        app.bank.handle(vec![Input::OpenCustomer { customer: pot.account() }]).await?;
        let paid = Transfer {
            reference,
            from: CustomerId(share.account),
            to: pot.account(),
            currency: parse_currency(&hold.currency).map_err(Problem::conflict)?,
            amount: Amount::new(share.minor)?,
            memo: None,
            recalled: entries(&body.entries)?,
            terms: Terms::at(body.place)?,
        };
        transfer(app, me, &paid).await?;
    }
    settle(app, pot).await?;
    transfers::read(app, reference).await
}

/// Says no to a share: all others return.
pub(super) async fn decline(
    app: &Service,
    me: &Customer,
    (pot, number): (Pot, usize),
) -> Result<Request, Problem> {
    let (hold, share) = own(app, me, (pot, number)).await?;
    let found = refuse(app, hold, share.account).await?;
    request(app, &found, number).await?.ok_or_else(missing)
}
