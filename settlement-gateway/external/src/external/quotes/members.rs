//! Plans a withdrawal to a customer of a member bank or shard.

use super::destinations::{amount, fixed, required};
use super::{Candidate, CodeTerms, Plan, Query, Way, not_offered, same_account};
use crate::external::members::payees;
use crate::external::{bills, rails};
use crate::interbank::Interbank;
use crate::interbank::Peer;
use crate::interbank::link::Credit;
use hundi_gateway_payments::payments::{self, payment_codes};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{parse, validate};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::terminal_key;
use hundi_rails::Destination;
use hundi_service::link;
use std::sync::Arc;

/// Fits a device ID, the longest way to name a payee.
const PAYEE_CHARS_MAX: usize = 99;

/// Returns `None` if the request names no member.
pub(super) async fn plan<'a>(query: &Query<'a>) -> Result<Option<(Plan<'a>, CodeTerms)>, Problem> {
    let Query { app, body, currency, .. } = *query;
    let mut terms = CodeTerms::default();
    let (mut peers, credit) = match body.code.as_deref().filter(|_| body.account_number.is_none()) {
        Some(text) => by_code(query, text, &mut terms).await?,
        None => {
            let peers = payees::chosen(app, body.bank.as_deref());
            if peers.is_empty() {
                return Ok(None);
            }
            let payee = required(&body.account_number, "account_number")?;
            let payee = validate::line(payee, "account_number", PAYEE_CHARS_MAX)?;
            let minor = amount(body.amount_minor)?;
            (peers, Credit { payee, code: None, currency: currency.code(), minor, refund_of: None })
        }
    };
    peers.retain(|it| {
        it.member.currencies.contains(&currency)
            && body.rail.as_ref().is_none_or(|name| *name == it.rail())
    });
    if peers.is_empty() {
        return Err(not_offered("withdrawal", currency));
    }
    let is_own_bank = credit.code.is_none() && peers.iter().all(|it| it.member.is_shard);
    let local = match is_own_bank && body.rail.is_none() {
        true => on_own_shard(query, &credit).await?,
        false => None,
    };
    let local_refusal = match local {
        Some(Ok(plan)) => return Ok(Some((plan, terms))),
        other => other.and_then(Result::err),
    };
    let found = payees::find(app, peers, &credit).await;
    let (peer, payee) =
        found.map_err(|it| local_refusal.filter(|_| it.is_not_found()).unwrap_or(it))?;
    let rail = rails::find(app, &peer.rail()).ok_or_else(rails::unavailable)?;
    let tariff = rail.tariffs.iter().find(|it| it.currency == credit.currency);
    let number = AccountNumber::from_account(&parse(&payee.account, "account")?);
    let destination = match credit.code {
        Some(code) => {
            let (scheme, name) = ("hundi".to_owned(), payee.name.clone());
            Destination::Merchant { scheme, id: payee.account, name, code }
        }
        None => Destination::BankAccount { bank: peer.rail(), account: payee.account },
    };
    let candidate = Candidate { rail, tariff: tariff.ok_or_else(rails::unavailable)?, destination };
    let plan = Plan {
        receive: (currency, credit.minor),
        sell_minor: None,
        way: Way::Rails(vec![candidate]),
        to_name: payee.name,
        to_detail: format!("{} {}", peer.title(&app.state.bank_name), number.digits()),
    };
    Ok(Some((plan, terms)))
}

/// Plans a transfer on this shard's books, if the payee is here. The inner error says why that
/// account cannot be paid, although its owner may have one that can at another shard.
async fn on_own_shard<'a>(
    query: &Query<'a>,
    credit: &Credit,
) -> Result<Option<Result<Plan<'a>, Problem>>, Problem> {
    let Query { app, account, currency, .. } = *query;
    let (to, row) = match payments::payees::find(app, &credit.payee, &[currency]).await {
        Ok(found) if !is_house(&found.0) => found,
        Err(problem) if !problem.is_not_found() => return Err(problem),
        _ => return Ok(None),
    };
    Ok(Some(if to == account {
        Err(same_account())
    } else if row.currency != currency {
        let detail = "the payee's account is in another currency: pay from an account in it";
        Err(Problem::conflict(detail).with_code(ErrorCode::OtherCurrency))
    } else {
        let number = AccountNumber::from_account(&to).digits();
        Ok(query.on_books(to, credit.minor, format!("{} {number}", app.state.bank_name)).await?)
    }))
}

async fn by_code(
    query: &Query<'_>,
    text: &str,
    terms: &mut CodeTerms,
) -> Result<(Vec<Arc<Peer>>, Credit), Problem> {
    let Query { app, body, currency, .. } = *query;
    let read = link::read(text, &app.network);
    let code = read.map_err(|error| Problem::input(error).with_code(ErrorCode::NoCode))?.request;
    let is_order = terminal_key::is_pair(&code.payee.key, &code.payee_sealing);
    let peer = app.domain::<Interbank>().peer(code.payee.bank).ok();
    let Some(peer) = peer.filter(|_| code.network == app.network && !is_order) else {
        let detail = "this is not the code of a phone at a member bank: pay it with your wallet";
        return Err(Problem::conflict(detail).with_code(ErrorCode::OtherBank));
    };
    if code.currency != currency {
        let detail = format!("this code is in {}: pay from an account in it", code.currency);
        return Err(Problem::conflict(detail).with_code(ErrorCode::OtherCurrency));
    }
    let minor = match code.amount {
        Some(asked) => fixed(query, asked.minor(), currency)?,
        None => amount(body.amount_minor)?,
    };
    // The member pays a sale once, but cannot say so while it is unreachable. A payer whose payment
    // is still open would then pay offline too.
    if let Some(sale) = payment_codes::single_use_reference(app, &code) {
        payment_codes::check_not_paid_offline(app, &code, Some(query.account)).await?;
        let identity = format!("hundi {} {}", code.payee, PaymentId(sale));
        terms.bill = Some(bills::quote(app, query.me, (&identity, false), body.pay_again).await?);
    }
    // Send only the code, not the message that it may have been pasted with.
    let (payee, code) = (code.payee.to_string(), Some(code.to_uri()));
    Ok((
        vec![Arc::clone(peer)],
        Credit { payee, code, currency: currency.code(), minor, refund_of: None },
    ))
}
