//! Online payments from members' customers. Each gets one final outcome in the journal: credited as a
//! collection, or refused for good.

use super::refunds;
use crate::external::{books, create, driver};
use crate::interbank::Peer;
use crate::interbank::link::{Bytes, Credit};
use crate::interbank::logs::{record_id, with_history};
use hundi_gateway_payments::accounts::cash_slips;
use hundi_gateway_payments::payments::{payees, payment_codes, phone_sales};
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::{lookup, versioned};
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_service::safety::{durability, projection};
use hundi_gateway_storage::db::external::{Details, INDEX, PAYMENTS, State};
use hundi_gateway_storage::db::payments::RefundKey;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::base::interbank::{self, Outcome, Refusal};
use hundi_gateway_types::dto::external::Status;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::hold::Actor;
use hundi_journal::input::{Input, Refund};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::request::PaymentRequest;
use hundi_rails::Money;
use hundi_service::money::parse_currency;
use serde::{Deserialize, Serialize};

const PAGE: usize = 1_000;

#[derive(Debug, Serialize, Deserialize)]
pub struct Payee {
    /// The account's ID, which the payment must name.
    pub account: String,
    pub name: String,
}

/// A page of credited payments, by reference.
#[derive(Debug, Serialize, Deserialize)]
pub struct CreditedPayments {
    pub(super) payments: Vec<(String, Outcome)>,
    pub(super) next: Option<Bytes>,
}

/// A credit whose payee has been found.
struct Resolved {
    account: CustomerId,
    name: String,
    currency: Currency,
    amount: Amount,
    code: Option<PaymentRequest>,
    /// The reference of a single-use code, under which any payment of it is posted.
    sale: Option<[u8; 16]>,
    /// Set if the credit refunds a payment to the member.
    refund: Option<Refund>,
}

impl Resolved {
    /// Returns the ID of the collection, given that of its outcome's record.
    fn id(&self, outcome: [u8; 16]) -> ExternalPaymentId {
        ExternalPaymentId(self.refund.map(|it| it.key).or(self.sale).unwrap_or(outcome))
    }
}

/// Finds the payee of a credit. `reference` is that of its payment, or empty for a mere lookup.
async fn resolve(
    app: &Service,
    peer: &Peer,
    reference: &str,
    credit: &Credit,
) -> Result<Result<Resolved, Refusal>, Problem> {
    let currency = parse_currency(&credit.currency).map_err(Problem::input)?;
    let amount = Some(Amount::new(credit.minor)?).filter(|it| !it.is_zero());
    let amount = amount.ok_or_else(|| Problem::input("the amount must be greater than zero"))?;
    if let Some(original) = &credit.refund_of {
        let found =
            Box::pin(refunds::resolve(app, peer, [original, reference], (amount, currency)));
        let Some((account, refund)) = found.await? else { return Ok(Err(Refusal::CodeInvalid)) };
        let open = find_open_account(app, account).await?.ok_or(Refusal::NoPayee);
        let (code, sale, refund) = (None, None, Some(refund));
        return Ok(open.map(|row| Resolved {
            account,
            name: row.name,
            currency,
            amount,
            code,
            sale,
            refund,
        }));
    }
    let code = match credit.code.as_deref().map(|it| payees::decode_payment_code(app, it)) {
        None => None,
        Some(Ok(code)) if code.amount.is_none_or(|it| it == amount) => Some(code),
        Some(_) => return Ok(Err(Refusal::CodeInvalid)),
    };
    let payee = code.as_ref().map_or_else(|| credit.payee.clone(), |it| it.payee.to_string());
    let (account, row) = match payees::find(app, &payee, &[currency]).await {
        Ok(found) if !is_house(&found.0) => found,
        Err(problem) if !problem.is_not_found() => return Err(problem),
        _ => return Ok(Err(Refusal::NoPayee)),
    };
    if row.currency != currency {
        return Ok(Err(Refusal::OtherCurrency));
    }
    let sale = code.as_ref().and_then(|it| payment_codes::single_use_reference(app, it));
    Ok(Ok(Resolved { account, name: row.name, currency, amount, code, sale, refund: None }))
}

/// Returns a test of whether the member's debt, with this payment, stays within its cap.
fn fits_cap(peer: &Peer, credit: &Resolved) -> impl Fn(&Bank) -> bool + Send + use<> {
    let (account, currency) = (Account::DueFrom(peer.member.bank), credit.currency);
    let (cap, minor) = (peer.member.cap(currency), i128::from(credit.amount.minor()));
    move |bank| cap.is_none_or(|cap| minor - bank.books().balance(account, currency) <= cap.into())
}

/// Limits lookups and refusals, which reveal whether a number is a customer's, and grow the journal.
fn check_rate(app: &Service, peer: &Peer) -> Result<(), Problem> {
    if peer.member.is_shard { Ok(()) } else { app.cache.check_member_lookup_rate(&peer.rail()) }
}

async fn is_refused(app: &Service, peer: &Peer) -> Result<bool, Problem> {
    Ok(peer.has_conflict() || peer.is_suspended(app).await?)
}

async fn check(app: &Service, peer: &Peer, credit: &Resolved) -> Result<Option<Refusal>, Problem> {
    let valid = match (&credit.code, credit.sale) {
        (_, Some(sale)) if lookup::find_posted(app, sale).await?.is_some() => {
            return Ok(Some(Refusal::CodePaid));
        }
        (Some(code), Some(_)) => payment_codes::check(app, code).await,
        (Some(code), None) => payment_codes::check_not_expired(code, app.clock.now()),
        (None, _) => Ok(()),
    };
    match valid {
        Err(problem) if problem.has_code(ErrorCode::CodePaid) => Ok(Some(Refusal::CodePaid)),
        Err(problem) if problem.has_code(ErrorCode::RequestOver) => Ok(Some(Refusal::CodeInvalid)),
        Err(problem) => Err(problem),
        Ok(()) => Ok((!app.bank.ask(fits_cap(peer, credit)).await?).then_some(Refusal::CapReached)),
    }
}

/// Returns the payee of a payment that would be credited now.
pub async fn look_up(
    app: &Service,
    peer: &Peer,
    credit: &Credit,
) -> Result<Result<Payee, Refusal>, Problem> {
    check_rate(app, peer)?;
    if is_refused(app, peer).await? {
        return Ok(Err(Refusal::Suspended));
    }
    Ok(match resolve(app, peer, "", credit).await? {
        Ok(found) => match check(app, peer, &found).await? {
            None => Ok(Payee { account: found.account.to_string(), name: found.name }),
            Some(why) => Err(why),
        },
        Err(why) => Err(why),
    })
}

/// Returns the ID of the journal record with a payment's outcome.
fn outcome_id(peer: &Peer, reference: &str) -> Result<[u8; 16], Problem> {
    let id = hundi_rails::payment_id(reference).filter(|it| interbank::reference(it) == reference);
    let id =
        id.ok_or_else(|| Problem::input("this is not the reference of an interbank payment"))?;
    Ok(record_id("hundi 2026 interbank payment", &(peer.member.bank, id)))
}

pub async fn status(
    app: &Service,
    peer: &Peer,
    reference: &str,
) -> Result<Option<Outcome>, Problem> {
    let id = outcome_id(peer, reference)?;
    Ok(match with_history(app, move |history, _| Ok(history.fact(id))).await? {
        Some(Fact::InterbankOutcome(outcome)) => Some(outcome),
        _ => None,
    })
}

fn note(app: &Service, id: [u8; 16], outcome: Outcome) -> Input {
    Input::Note(Fact::InterbankOutcome(outcome).encode(id, app.clock.micros()))
}

/// Refuses a payment for good, unless it has an outcome. Returns the outcome that stands.
async fn refuse(
    app: &Service,
    peer: &Peer,
    reference: &str,
    why: Refusal,
) -> Result<Outcome, Problem> {
    let id = outcome_id(peer, reference)?;
    check_rate(app, peer)?;
    let inputs = vec![note(app, id, Outcome::Refused(why))];
    versioned::is_committed(app.bank.handle_unless_recorded([id], inputs).await)?;
    status(app, peer, reference).await?.ok_or_else(|| AskBankError::Away.into())
}

/// Refuses a payment that its sender has given up, unless it has an outcome or is partly posted.
pub async fn cancel(
    app: &Service,
    peer: &Peer,
    reference: &str,
    credit: Option<&Credit>,
) -> Result<Outcome, Problem> {
    if let Some(credit) = credit
        && let Ok(found) = resolve(app, peer, reference, credit).await?
        && is_begun(app, peer, reference, found.id(outcome_id(peer, reference)?)).await?
    {
        return pay(app, peer, reference, (credit, None)).await;
    }
    refuse(app, peer, reference, Refusal::Cancelled).await
}

/// Whether a payment is booked. A rebuild from a truncated operations file can restore its postings
/// without its outcome.
async fn is_begun(
    app: &Service,
    peer: &Peer,
    reference: &str,
    id: ExternalPaymentId,
) -> Result<bool, Problem> {
    Ok(booked_reference(app, peer, id).await?.is_some_and(|it| it == reference))
}

/// Returns the reference of the member's payment that is booked as the collection `id`, if any.
pub(super) async fn booked_reference(
    app: &Service,
    peer: &Peer,
    id: ExternalPaymentId,
) -> Result<Option<String>, Problem> {
    let booking = books::step_id(id, 0).0;
    Ok(match with_history(app, move |history, _| Ok(history.fact(booking))).await? {
        Some(Fact::Booked(it)) if it.rail == peer.rail() => Some(it.reference),
        _ => None,
    })
}

/// Decides a payment, or returns its earlier outcome.
pub async fn pay(
    app: &Service,
    peer: &Peer,
    reference: &str,
    (credit, memo): (&Credit, Option<String>),
) -> Result<Outcome, Problem> {
    let memo = cash_slips::parse_memo(memo).unwrap_or_default();
    versioned::update(|| async {
        if let Some(outcome) = status(app, peer, reference).await? {
            return Ok(Some(outcome));
        }
        durability::check_writable(app)?;
        match resolve(app, peer, reference, credit).await? {
            Ok(found) => try_credit(app, peer, reference, (found, memo.clone())).await,
            Err(why) => {
                let why = if is_refused(app, peer).await? { Refusal::Suspended } else { why };
                refuse(app, peer, reference, why).await.map(Some)
            }
        }
    })
    .await
}

/// Credits or refuses a payment. Returns `None` if another payment has changed what it checked.
async fn try_credit(
    app: &Service,
    peer: &Peer,
    reference: &str,
    (credit, memo): (Resolved, Option<String>),
) -> Result<Option<Outcome>, Problem> {
    let record = outcome_id(peer, reference)?;
    let id = credit.id(record);
    let is_begun = is_begun(app, peer, reference, id).await?;
    let refusal = match is_begun {
        true => None,
        false if is_refused(app, peer).await? => Some(Refusal::Suspended),
        false => check(app, peer, &credit).await?,
    };
    if let Some(why) = refusal {
        return refuse(app, peer, reference, why).await.map(Some);
    }
    let (currency, minor) = (credit.currency.code(), credit.amount.minor());
    let (money, route) =
        (Money { currency: currency.clone(), minor }, (peer.rail(), reference.to_owned()));
    let state = State {
        status: Status::Succeeded,
        quote: credit.refund.map_or(id.0, |it| it.transfer),
        ..State::collection(id, credit.account, &money, route, app.clock.micros())
    };
    let memo = memo.or_else(|| credit.code.as_ref().and_then(payees::memo));
    let to_name = peer.title(&app.state.bank_name).to_owned();
    create::save_details(app, &state, Details { to_name, memo, ..Details::default() }).await?;
    let outcome = Outcome::Credited { currency, minor };
    let key = |it: Refund| Fact::RefundKey(RefundKey::of(&it)).encode(it.key, app.clock.micros());
    let mut inputs = Vec::from_iter(credit.refund.map(key).map(Input::Note));
    inputs.extend(driver::settlement(app, &state, Actor::Bank, None).await?);
    inputs.extend([driver::note(&state), note(app, record, outcome.clone())]);
    let (fits, network) = (fits_cap(peer, &credit), app.network);
    let is_allowed = move |bank: &Bank| {
        is_begun || fits(bank) && bank.past().operation(&network, id.0).is_none()
    };
    if !versioned::is_committed(app.bank.handle_if(record, is_allowed, inputs).await)? {
        return Ok(None);
    }
    projection::catch_up(app).await?;
    if let (Some(code), None) = (&credit.code, credit.sale) {
        phone_sales::record_code(app, (credit.account, code.payee.key), id.0, false).await;
    }
    Ok(Some(outcome))
}

/// Lists a member's payments that were credited in a period of Unix seconds, for its reconciliation.
pub async fn list(
    app: &Service,
    peer: &Peer,
    period: [u64; 2],
    after: Option<Bytes>,
) -> Result<CreditedPayments, Problem> {
    let [from, until] = period.map(|it| it.saturating_mul(1_000_000).to_be_bytes().to_vec());
    let (from, member) = (after.map_or(from, |it| it.0), peer.member.bank);
    let read = projection::with_db(app, move |db| {
        let rows = INDEX.between(db, &from, &until, PAGE)?;
        let next = rows.get(PAGE - 1).map(|(key, _)| Bytes([&key[..], &[0]].concat()));
        let mut all = PAYMENTS.about_any(db, &Vec::from_iter(rows.iter().map(|(_, id)| id.0)))?;
        all.retain(|it| it.is_from_member() && it.member() == Some(member));
        Ok((all, next))
    });
    let (all, next) = read.await?;
    let credited = |it: State| {
        let Money { currency, minor } = it.rail_amount();
        (it.route().reference.clone(), Outcome::Credited { currency, minor })
    };
    let all = versioned::retain_journalled(app, all, State::record_id).await?;
    Ok(CreditedPayments { payments: all.into_iter().map(credited).collect(), next })
}
