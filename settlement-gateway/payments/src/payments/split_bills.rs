//! Split bills: several customers pay one amount together. Each share appears as a payment request,
//! so any client that handles requests can pay it. Shares stay in escrow until all are paid
//! ([`hundi_gateway_service::posting::holds`]).

use super::execute::transfer;
use super::pay::{decode_entries, is_shop, owns_account};
use super::requests::{check_open_count, expiry_time, no_request, notice, request_state_error};
use super::{payees, payment_codes};
use crate::risk::held_payments;
use hundi_api::customer::{Accept, MoneyRequestState, Payment, Request, SplitProgress};
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::command::{act, change, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::holds::{self, find, state};
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::order_log;
use hundi_gateway_service::posting::transfer::{ScreeningOptions, Target, Transfer, posting_error};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db;
use hundi_gateway_storage::db::payments::{OPEN_EACH_MAX, OPEN_MAX};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::aliases::AliasScope;
use hundi_gateway_types::dto::holds::{Hold as HoldResponse, OpenHold, RequestedShare};
use hundi_gateway_types::dto::integrations::ApiScope::{PayOut, Read};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::HandleError;
use hundi_journal::hold::{
    Actor, EscrowId, Hold, HoldError, HoldTerms, Payer, Purpose, SHARES_MAX,
};
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::{Amount, Currency};
use hundi_service::pasted::{pasted_whole, quoted};
use std::cmp::Reverse;
use std::collections::BTreeSet;

pub fn commands() -> Vec<Command> {
    vec![
        change(Authenticated, "/v1/holds", "Create a split bill", open).scopes(&[PayOut]),
        read("/v1/holds/{id}", "Get a split bill", show).scopes(&[Read]),
        act(
            Authenticated,
            "/v1/holds/{id}/cancel",
            "Cancel a split bill and return its shares",
            cancel,
        )
        .scopes(&[PayOut]),
    ]
}

fn missing() -> Problem {
    Problem::not_found("there is no such bill").with_code(ErrorCode::NoHold)
}

fn is_bill(hold: &Hold) -> bool {
    matches!(hold.terms.purpose, Purpose::Shares { .. })
}

/// Whether the customer is a payer, the payee or the creator of a hold.
fn is_party(me: &Customer, hold: &Hold) -> bool {
    hold.terms.parties().chain([hold.terms.owner]).any(|it| owns_account(me, &it.to_string()))
}

async fn render_bill(app: &Service, me: &Customer, hold: Hold) -> Result<HoldResponse, Problem> {
    holds::render(app, hold, me.accounts.iter().map(|(own, _)| *own).collect()).await
}

/// Finds a split bill's latest escrow hold. A cancelled or expired bill can be reopened under the
/// same reference, and each attempt has its own hold.
async fn latest(app: &Service, reference: &str) -> Result<Option<Hold>, Problem> {
    let PaymentId(reference) = parse(reference, "reference")?;
    match projection::with_db(app, move |db| db::holds::latest(db, &reference)).await? {
        Some(row) => find(app, row.escrow()).await,
        None => Ok(None),
    }
}

/// Creates a split bill. The attempt number distinguishes reopenings of a cancelled or expired
/// bill; repeating the same reference and attempt number returns the existing bill.
async fn open(Call { app, by: me, .. }: Call, body: OpenHold) -> Result<HoldResponse, Problem> {
    let PaymentId(reference) = parse(&body.reference, "reference")?;
    let mut attempts = 0..=u8::MAX;
    loop {
        let before = latest(&app, &body.reference).await?;
        let last = before.as_ref().map(|it| it.terms.attempt);
        match before {
            Some(hold) if !is_bill(&hold) => return Err(keyed::reference_used("a payment")),
            Some(hold)
                if Some(body.attempt) <= last
                    || matches!(
                        state(&hold),
                        MoneyRequestState::Open | MoneyRequestState::Paid
                    ) =>
            {
                return match draft(&app, &me, (reference, 0), &body).await {
                    Ok(asked) if !is_same_bill(&me, &hold, &asked) => {
                        Err(keyed::reference_used("another bill"))
                    }
                    // A party's retry succeeds even if the bill could no longer be created.
                    Err(problem) if !is_party(&me, &hold) => Err(problem),
                    _ => render_bill(&app, &me, hold).await,
                };
            }
            _ => {}
        }
        let too_many_attempts =
            || Problem::conflict("this bill was retried too often: start a new bill");
        let attempt = attempts.find(|it| Some(*it) > last).ok_or_else(too_many_attempts)?;
        let terms = draft(&app, &me, (reference, attempt), &body).await?;
        if before.is_some_and(|it| !is_party(&me, &it) && !shares_party(&it.terms, &terms)) {
            return Err(keyed::reference_used("another bill"));
        }
        check_open_count(most_open_bills(&app, &terms).await?)?;
        match Instruction::bill(terms.clone().into()).post(&app).await? {
            Ok(Some(_)) => {
                notify_payers(&app, &terms).await?;
                return render_bill(&app, &me, find(&app, terms.pot()).await?.ok_or_else(missing)?)
                    .await;
            }
            // The bill's escrow hold already exists: a concurrent request created it, or a restore
            // lost its terms. Reload the bill and try again.
            Ok(None) | Err(AskBankError::Refused(HandleError::Hold(HoldError::Exists))) => {}
            Err(error) => return Err(posting_error(error, terms.currency)),
        }
    }
}

/// Returns the most open bills that a new bill's creator has sent to any one of its other payers.
async fn most_open_bills(app: &Service, terms: &HoldTerms) -> Result<u64, Problem> {
    let owner = terms.owner;
    let payers = Vec::from_iter(terms.payers.iter().map(|it| it.account).filter(|it| *it != owner));
    let most = app.bank.ask(move |bank| {
        let count = |payer: CustomerId| {
            let sent = bank.holds_of(payer).filter(|it| is_bill(it) && it.terms.owner == owner);
            sent.filter(|hold| hold.terms.payers.iter().any(|it| it.account == payer)).count()
        };
        payers.into_iter().map(count).max().unwrap_or(0)
    });
    Ok(most.await? as u64)
}

/// Whether a request with the reference of an existing bill means that bill. The members of a group
/// derive the same reference, and their copies of the shares may differ. A member who is no party
/// must name exactly the bill's shares.
fn is_same_bill(me: &Customer, hold: &Hold, asked: &HoldTerms) -> bool {
    asked.payee == hold.terms.payee && (is_party(me, hold) || asked.payers == hold.terms.payers)
}

fn shares_party(one: &HoldTerms, other: &HoldTerms) -> bool {
    one.parties().any(|party| other.parties().any(|it| it == party))
}

/// Notifies the payers of a new bill.
async fn notify_payers(app: &Service, terms: &HoldTerms) -> Result<(), Problem> {
    let notices = (0..).zip(&terms.payers).map(|(index, it)| {
        notice(app, terms.funding(index), &[it.account], "created").insert_stmt()
    });
    let notices: Vec<_> = notices.collect::<Result<_, _>>()?;
    app.with_db(move |db| db.change(&notices)).await?;
    app.monitor.new_events.notify_one();
    Ok(())
}

async fn draft(
    app: &Service,
    me: &Customer,
    (reference, attempt): ([u8; 16], u8),
    body: &OpenHold,
) -> Result<HoldTerms, Problem> {
    if body.shares.len() > SHARES_MAX {
        return Err(Problem::input(format!("a bill can have at most {SHARES_MAX} shares")));
    }
    let (by, own) = me.account(None)?;

    app.cache.check_lookup_rate(&me.key)?;
    let named = payees::resolve_payee(app, me, &body.to, &[own.currency]).await?;
    if named.request.as_ref().is_some_and(|it| {
        payment_codes::single_use_reference(app, it).is_some() || it.amount.is_some()
    }) {
        // Reject a QR code for a single sale. A split bill would not mark it as paid, so the
        // merchant would not be notified and the code could be paid again.
        let detail = "this code is for one payment by one person: use the shop's reusable code";
        return Err(Problem::conflict(detail).with_code(ErrorCode::Sale));
    }
    if named.alias.as_ref().is_some_and(|it| it.terms().scope != AliasScope::General) {
        let detail = "this alias is for one payer or one payment: ask for a general alias";
        return Err(Problem::conflict(detail).with_code(ErrorCode::AliasScope));
    }
    let (to, row) = named.account;
    let (mut shares, mut sum) = (Vec::with_capacity(body.shares.len()), Amount::ZERO);
    for requested_share in &body.shares {
        sum = sum.add(Amount::new(requested_share.amount_minor)?)?;
        shares.push(resolve_share(app, me, requested_share, row.currency).await?);
    }
    let (payee_shares, payers): (Vec<_>, Vec<_>) =
        shares.into_iter().partition(|it| it.account == to);
    if payers.is_empty() {
        let detail = "only the payee has a share: there is nothing to collect";
        return Err(Problem::input(detail).with_code(ErrorCode::NoShares));
    }
    let opened_at = holds::start_time(app).await?;
    let payee_device = pasted_whole(&body.to).parse::<AuthorId>().ok().map(|it| it.key);
    Ok(HoldTerms {
        reference,
        attempt,
        purpose: Purpose::Shares { payee_device, payee_shares },
        currency: row.currency,
        owner: *by,
        payers,
        payee: Some(to),
        opened_at,
        deadline: Some(expiry_time(opened_at, body.expires_s)),
    })
}

/// Validates a share of a bill and resolves its payer by account or device ID. Phone numbers are
/// rejected, because one bill could test dozens of them to learn who is a customer.
async fn resolve_share(
    app: &Service,
    me: &Customer,
    requested_share: &RequestedShare,
    currency: Currency,
) -> Result<Payer, Problem> {
    if requested_share.amount_minor == 0 {
        return Err(Problem::input("a share must be greater than zero: omit empty shares")
            .with_code(ErrorCode::Amount));
    }
    let named = pasted_whole(&requested_share.from);
    let nobody = || {
        let detail = format!(
            "{} is not an open {currency} account at this bank, or a device of one",
            quoted(&requested_share.from)
        );
        Problem::conflict(detail).with_code(ErrorCode::NoPayer)
    };
    let device = named.parse::<AuthorId>().ok().map(|it| it.key);
    if hundi_gateway_types::base::format::is_account_number(&named) {
        // Account numbers, unlike IDs, can be guessed, so the payee look-up rate limit applies.
        app.cache.check_lookup_rate(&me.key)?;
    } else if named.parse::<CustomerId>().is_err() && device.is_none() {
        return Err(nobody());
    }
    match payees::find(app, &named, &[currency]).await {
        Ok((account, row)) if row.currency == currency => {
            Ok(Payer { account, amount: Amount::new(requested_share.amount_minor)?, device })
        }
        Err(error) if !error.is_not_found() => Err(error),
        _ => Err(nobody()),
    }
}

async fn show(Call { app, by: me, at: id, .. }: Call) -> Result<HoldResponse, Problem> {
    match latest(&app, &id).await? {
        Some(hold) if is_party(&me, &hold) => render_bill(&app, &me, hold).await,
        // Not `no-hold`: a group member's wallet would tell the group that the bill does not exist.
        Some(hold) if is_bill(&hold) => Err(Problem::forbidden(
            "only a payer, the payee or the creator can see this bill: ask one of them",
        )
        .with_code(ErrorCode::NoParty)),
        _ => Err(missing()),
    }
}

async fn cancel(Call { app, by: me, at: id, .. }: Call) -> Result<HoldResponse, Problem> {
    let hold =
        latest(&app, &id).await?.filter(|it| it.terms.number().is_none()).ok_or_else(missing)?;
    let by =
        hold.terms.parties().chain([hold.terms.owner]).find(|it| me.owns(it)).ok_or_else(|| {
            Problem::forbidden("only a payer, the payee or the creator can cancel this")
                .with_code(ErrorCode::NoParty)
        })?;
    let found = match order_log::is_order(&hold) {
        true => withdraw_from_order(&app, &hold, by).await?,
        false => cancel_unpaid(&app, hold, by).await?,
    };
    held_payments::on_hold_ended(&app, &found).await?;
    render_bill(&app, &me, found).await
}

/// Cancels a payment for a merchant's order. Only its payer can do that, and only while it is held
/// for fraud review.
async fn withdraw_from_order(app: &Service, hold: &Hold, by: CustomerId) -> Result<Hold, Problem> {
    if by == hold.terms.owner {
        order_log::end_review(app, hold, false, Actor::Account(by)).await?;
    }
    let hold = find(app, hold.terms.pot()).await?.ok_or_else(missing)?;
    match state(&hold) {
        MoneyRequestState::Paid => Err(request_state_error(MoneyRequestState::Paid)),
        MoneyRequestState::Open => {
            let detail =
                "this money is reserved for an order: it returns when the shop cancels the order";
            Err(Problem::conflict(detail).with_code(ErrorCode::OrderAuthorized))
        }
        _ => Ok(hold),
    }
}

/// Cancels a hold. Fails if its payee has already been paid.
async fn cancel_unpaid(app: &Service, hold: Hold, by: CustomerId) -> Result<Hold, Problem> {
    let hold = holds::cancel(app, hold, Actor::Account(by)).await?;
    if state(&hold) == MoneyRequestState::Paid {
        Err(request_state_error(MoneyRequestState::Paid))
    } else {
        Ok(hold)
    }
}

/// Lists an account's shares of open split bills, paid or not, as payment requests. If `is_bounded`,
/// the bills' creators take turns, as the requesters do in [`db::payments::open_requests`].
pub(crate) async fn open_shares(
    app: &Service,
    account: CustomerId,
    is_bounded: bool,
) -> Result<Vec<Request>, Problem> {
    let found = app.bank.ask(move |bank| {
        let shares = bank.holds_of(account).filter(|it| is_bill(it)).flat_map(|hold| {
            let terms = &hold.terms;
            let own = (0..).zip(&terms.payers).filter(move |(_, it)| it.account == account);
            own.map(move |(index, _): (u8, _)| {
                let rank = (hold.is_funded_by(index.into()), Reverse(terms.opened_at));
                (terms.owner, rank, terms.funding(index))
            })
        });
        shares.collect::<Vec<_>>()
    });
    let mut found = found.await?;
    found.sort_unstable();
    let (each_max, max) = if is_bounded { (OPEN_EACH_MAX, OPEN_MAX) } else { (u64::MAX, u64::MAX) };
    let by_creator = found.chunk_by(|one, other| one.0 == other.0);
    let turns = by_creator.flat_map(|it| (0..each_max).zip(it));
    let turns = BTreeSet::from_iter(turns.map(|(turn, (_, rank, share))| (turn, *rank, *share)));
    let mut shares = BTreeSet::from_iter((0..max).zip(turns).map(|(_, (.., share))| share));
    // Only journal format 1 added these, so they need no bound.
    shares.extend(app.with_db(move |db| db::holds::requested_shares(db, &account)).await?);
    let mut requests = Vec::new();
    for (pot, number) in shares.iter().filter_map(EscrowId::of_share) {
        match open_share(app, account, (pot, number)).await? {
            Some(request) => requests.push(request),
            None => {
                app.with_db(move |it| db::holds::delete_requested_share(it, &pot.share(number)))
                    .await?
            }
        }
    }
    Ok(requests)
}

/// Returns a share as a payment request, if it is the account's and its bill is open.
pub(crate) async fn open_share(
    app: &Service,
    account: CustomerId,
    (pot, number): (EscrowId, usize),
) -> Result<Option<Request>, Problem> {
    let is_requested = |hold: &Hold| {
        hold.end.is_none() && hold.terms.payers.get(number).is_some_and(|it| it.account == account)
    };
    let Some(hold) = find(app, pot).await?.filter(is_requested) else { return Ok(None) };
    render_share(app, hold, number).await.map(Some)
}

async fn render_share(app: &Service, hold: Hold, number: usize) -> Result<Request, Problem> {
    let (pot, at, payee) =
        (hold.terms.pot(), hold.terms.opened_at, hold.terms.payee.ok_or_else(missing)?);
    let bill = holds::render(app, hold, Vec::new()).await?;
    let share = bill.shares.get(number).ok_or_else(missing)?;
    let paid = bill.shares.iter().filter(|it| it.is_paid).count();
    let is_in = share.is_paid && bill.status == MoneyRequestState::Open;
    let status = if is_in { MoneyRequestState::Paid } else { bill.status };
    Ok(Request {
        id: PaymentId(pot.share(number)).to_string(),
        incoming: true,
        is_shop: is_shop(app, payee).await?,
        amount_minor: share.amount_minor,
        memo: String::new(),
        created_at: at,
        at,
        expires_at: bill.expires_at,
        expires: bill.expires_at,
        status,
        state: status,
        hold: Some(SplitProgress { reference: bill.reference, paid, shares: bill.shares.len() }),
        name: bill.to_name,
        currency: bill.currency,
    })
}

/// Loads a share of a split bill and the bill's escrow hold, provided that the customer is the
/// share's payer.
async fn load_own_share(
    app: &Service,
    me: &Customer,
    (pot, number): (EscrowId, usize),
) -> Result<(Hold, Payer), Problem> {
    let found = find(app, pot).await?.filter(is_bill).and_then(|hold| {
        let share = *hold.terms.payers.get(number)?;
        // Accept the customer's closed accounts too, so that a retried API call still succeeds if
        // the account was closed in between.
        owns_account(me, &share.account.to_string()).then_some((hold, share))
    });
    found.ok_or_else(no_request)
}

/// Returns a share of a split bill as a payment request. `reader` must be its payer, the bill's
/// creator, or `None` for the bank.
pub(crate) async fn as_request(
    app: &Service,
    reader: Option<&Customer>,
    (pot, number): (EscrowId, usize),
) -> Result<Request, Problem> {
    let hold = find(app, pot).await?.filter(is_bill).ok_or_else(no_request)?;
    let is_reader = |account| reader.is_none_or(|me| me.all_accounts().contains(&account));
    let incoming = is_reader(hold.terms.payers.get(number).ok_or_else(no_request)?.account);
    if !incoming && !is_reader(hold.terms.owner) {
        return Err(no_request());
    }
    Ok(Request { incoming, ..render_share(app, hold, number).await? })
}

/// Pays a share into the bill's escrow account. Accepting it again returns the same payment.
pub(crate) async fn accept(
    app: &Service,
    me: &Customer,
    (pot, number): (EscrowId, usize),
    body: &Accept,
) -> Result<Payment, Problem> {
    let ((hold, share), id) =
        (load_own_share(app, me, (pot, number)).await?, PaymentId(pot.share(number)));
    if !hold.is_funded_by(number) {
        if hold.end.is_some() {
            return Err(request_state_error(state(&hold)));
        }
        me.account(Some(&share.account.to_string()))?;
        let (payer, payee) = u8::try_from(number).ok().zip(hold.terms.payee).ok_or_else(missing)?;
        let paid = Transfer {
            key: None,
            id,
            from: share.account,
            target: Target::Share { pot, payer, payee },
            currency: hold.terms.currency,
            amount: share.amount,
            memo: None,
            recalled: decode_entries(&body.entries)?,
            terms: ScreeningOptions::from_location(body.place)?,
        };
        if let Err(refusal) = transfer(app, me, &paid).await {
            let ended =
                find(app, pot).await?.filter(|it| it.end.is_some() && !refusal.is_server_error());
            return Err(ended.map_or(refusal, |hold| request_state_error(state(&hold))));
        }
    }
    lookup::read(app, id).await
}

/// Declines a share, which cancels the bill and refunds the shares already paid.
pub(crate) async fn decline(
    app: &Service,
    me: &Customer,
    (pot, number): (EscrowId, usize),
) -> Result<Request, Problem> {
    let (hold, share) = load_own_share(app, me, (pot, number)).await?;
    render_share(app, cancel_unpaid(app, hold, share.account).await?, number).await
}
