//! Online payments to customers of member banks. Each member is a rail, so such a payment is an
//! ordinary withdrawal. `payees` finds its payee, and `incoming` is the receiving bank's side. A
//! refund travels the same way, and `refunds` finds its payee.

pub mod incoming;
pub(super) mod payees;
mod refunds;

use super::driver;
use crate::interbank::link::{self, Credit, Link, Request};
use crate::interbank::{Interbank, Peer};
use hundi_gateway_payments::payments::payment_codes;
use hundi_gateway_runtime::config::rails::{MEMBER, Rail, SHARD};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::external::{Details, State};
use hundi_gateway_types::base::interbank::{self, Outcome};
use hundi_gateway_types::dto::external;
use hundi_gateway_types::dto::rails::Tariff;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_rails::{
    Adapter, CallError, Destination, Direction, Lookup, Money, REFUND_SCHEME, Report, Status,
    Submitted,
};
use incoming::CreditedPayments;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Pages in one day's list of payments, each covering 1,000 of the member's external payments.
const PAGES_MAX: usize = 100_000;

/// Builds the members' rails.
pub fn rails(interbank: &Interbank, bank_name: &str) -> Vec<Rail> {
    let tariffs =
        |of: &Currency| ["withdrawal", REFUND_SCHEME].map(|it| Tariff::free(it, of.code()));
    let rail = |peer: &Arc<Peer>| Rail {
        name: peer.rail(),
        title: peer.title(bank_name).to_owned(),
        provider: if peer.member.is_shard { SHARD } else { MEMBER },
        adapter: Arc::new(Client {
            link: Arc::clone(&interbank.link),
            peer: Arc::clone(peer),
            bank_name: bank_name.to_owned(),
            outcomes: Mutex::default(),
        }),
        tariffs: peer.member.currencies.iter().flat_map(tariffs).collect(),
        ignored_tariffs: Vec::new(),
        warnings: Vec::new(),
        low_balances: BTreeMap::new(),
        pull_day_max: BTreeMap::new(),
        merchant_id: None,
        acquirer: None,
    };
    interbank.peers.iter().map(rail).collect()
}

/// Fails if the payer has paid a member's single-use code offline since the quote. The member cannot
/// tell, because clearings do not name codes.
pub(super) async fn check_code_unpaid(
    app: &Service,
    state: &State,
    details: &Details,
) -> Result<(), Problem> {
    let destination = state.member().and(details.destinations.first());
    let Some(Destination::Merchant { code, .. }) = destination else { return Ok(()) };
    let code = hundi_service::link::read(code, &app.network).map_err(Problem::internal)?.request;
    if payment_codes::single_use_reference(app, &code).is_none() {
        return Ok(());
    }
    payment_codes::check_not_paid_offline(app, &code, Some(CustomerId(state.terms.account))).await
}

/// Asks a member to refuse a payment that has not reached it, so that no late request can pay it.
/// Returns whether the payment now has an outcome there.
pub(super) async fn cancel(app: &Service, state: &State, details: &Details) -> bool {
    let Some(Ok(peer)) = state.member().map(|it| app.domain::<Interbank>().peer(it)) else {
        return false;
    };
    let payment = state.route().reference.clone();
    let credit = details.destinations.last().and_then(|it| credit(it.clone(), state.rail_amount()));
    link::call::<Outcome>(app, peer, Request::Cancel { payment, credit }).await.is_ok()
}

/// Submits a successful payment again if a restore at the member has lost it. Until the member would
/// take it, it remains a case: a refusal would be final.
pub(super) async fn resubmit_if_lost(app: &Service, state: &State) -> Result<(), Problem> {
    let Some(Ok(peer)) = state.member().map(|it| app.domain::<Interbank>().peer(it)) else {
        return Ok(());
    };
    let is_paid = state.status == external::Status::Succeeded && !state.is_from_member();
    if !is_paid || driver::query(app, state, state.route()).await != Ok(None) {
        return Ok(());
    }
    let Details { mut destinations, memo, .. } = driver::details(app, state).await?;
    let Some(credit) = destinations.pop().and_then(|it| credit(it, state.rail_amount())) else {
        return Ok(());
    };
    // The code has expired by now.
    let credit = Credit { code: None, ..credit };
    if payees::find(app, vec![Arc::clone(peer)], &credit).await.is_ok() {
        let pay = Request::Pay { payment: state.route().reference.clone(), credit, memo };
        // The caller queries the outcome.
        drop(link::call::<Outcome>(app, peer, pay).await);
    }
    Ok(())
}

fn credit(destination: Destination, Money { currency, minor }: Money) -> Option<Credit> {
    let (payee, code, refund_of) = match destination {
        Destination::BankAccount { account, .. } => (account, None, None),
        Destination::Merchant { scheme, id, code, .. } if scheme == REFUND_SCHEME => {
            (String::new(), Some(code), Some(id))
        }
        Destination::Merchant { id, code, .. } => (id, Some(code), None),
        _ => return None,
    };
    Some(Credit { payee, code, currency, minor, refund_of })
}

#[derive(Debug)]
struct Client {
    link: Arc<Link>,
    peer: Arc<Peer>,
    /// The narration of a payment that has no memo.
    bank_name: String,
    /// Each submission's outcome, until the query that always follows it.
    outcomes: Mutex<BTreeMap<String, Outcome>>,
}

impl Adapter for Client {
    fn reference(&self, id: &[u8; 16], _: u64) -> String {
        interbank::reference(id)
    }

    fn submit(&self, request: &hundi_rails::Request) -> Result<Submitted, CallError> {
        let Some(credit) = credit(request.destination.clone(), request.amount.clone()) else {
            return Ok(Submitted::Rejected("a member pays only accounts".to_owned()));
        };
        let pay = Request::Pay {
            payment: request.reference.clone(),
            credit,
            memo: Some(request.narration.clone()).filter(|it| *it != self.bank_name),
        };
        let outcome = self.link.call(&self.peer.member, &pay)?;
        let mut outcomes = self.outcomes.lock().unwrap_or_else(PoisonError::into_inner);
        outcomes.insert(request.reference.clone(), outcome);
        Ok(Submitted::Accepted)
    }

    fn query(&self, Lookup { reference, direction }: &Lookup) -> Result<Option<Report>, CallError> {
        if *direction == Direction::In {
            return Ok(None);
        }
        let known = self.outcomes.lock().unwrap_or_else(PoisonError::into_inner).remove(reference);
        let outcome = match known {
            Some(outcome) => Some(outcome),
            None => self
                .link
                .call(&self.peer.member, &Request::Status { payment: reference.clone() })?,
        };
        Ok(outcome.map(|it| report(reference.clone(), it)))
    }

    fn list(&self, from: u64, until: u64) -> Result<Option<Vec<Report>>, CallError> {
        let (mut all, mut after) = (Vec::new(), None);
        for _ in 0..PAGES_MAX {
            let CreditedPayments { payments, next } =
                self.link.call(&self.peer.member, &Request::Payments { from, until, after })?;
            all.extend(payments.into_iter().map(|(reference, it)| report(reference, it)));
            if next.is_none() {
                return Ok(Some(all));
            }
            after = next;
        }
        Err(CallError::Unknown("the member's list of payments does not end".to_owned()))
    }
}

fn report(reference: String, outcome: Outcome) -> Report {
    let (status, amount, message) = match outcome {
        Outcome::Credited { currency, minor } => {
            (Status::Succeeded, Some(Money { currency, minor }), String::new())
        }
        Outcome::Refused(why) => (Status::Failed, None, why.to_string()),
    };
    Report { reference, provider_id: String::new(), status, amount, message, payee: None }
}
