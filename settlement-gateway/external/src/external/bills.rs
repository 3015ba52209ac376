//! Bills: merchant codes that are for one payment.
//!
//! Each payment of a bill journals a numbered claim in the commit that creates it. The journal
//! accepts each number once, so racing payments cannot both pass, and a restore keeps the claims. A
//! claim's ID is a hash of the bill, which the journal does not otherwise contain.

use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_storage::db::external::{Bill, State};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::external::Status;
use hundi_journal::event::Change;
use hundi_journal::fact::Fact as StoredFact;
use serde_json::json;

/// How many of a bill's latest payments are checked. Only a sticker that wrongly claims to be for
/// one payment has more than a few.
const CHECKED_MAX: u64 = 16;

/// Returns the bill to store with a quote. Fails if it is paid, unless the customer has chosen to
/// `pay_again`, which overrides the payments so far but not their own later ones.
pub(super) async fn quote(
    app: &Service,
    me: &Customer,
    (identity, is_shared): (&str, bool),
    pay_again: bool,
) -> Result<Bill, Problem> {
    let key = blake3::derive_key("hundi 2026 bill", identity.as_bytes());
    let bill = Bill { key, since: 0, is_shared };
    if pay_again {
        return Ok(Bill { key, since: claims(app, bill).await?.0, is_shared: false });
    }
    check_unpaid(app, me, bill).await.map(|_| bill)
}

/// Builds a new payment's claim on a bill. Fails if the bill has been paid since the quote.
pub(super) async fn claim(
    app: &Service,
    me: &Customer,
    bill: Bill,
    state: &State,
) -> Result<Box<StoredFact>, Problem> {
    let id = claim_id(&bill, check_unpaid(app, me, bill).await?);
    Ok(Box::new(Fact::BillClaimed { payment: state.id }.encode(id, state.created_micros)))
}

/// Returns the error for a payment whose claim lost a race.
pub(super) async fn lost_race(app: &Service, me: &Customer, bill: Bill) -> Problem {
    check_unpaid(app, me, bill).await.err().unwrap_or_else(|| {
        Problem::conflict("this code was busy with another payment: nothing was paid. Try again")
    })
}

/// Fails if a payment of the bill has succeeded or may still succeed. Returns the number of the
/// next claim.
async fn check_unpaid(app: &Service, me: &Customer, bill: Bill) -> Result<u64, Problem> {
    let (count, latest) = claims(app, bill).await?;
    let own = Vec::from_iter(me.all_accounts().into_iter().map(|it| it.to_string()));
    let mut is_paid_by_other = false;
    for id in latest {
        let Some(paid) = super::find(app, id).await? else { continue };
        if matches!(paid.status, Status::Failed | Status::Expired) {
            continue;
        }
        if !own.contains(&paid.terms.account) {
            is_paid_by_other = true;
            continue;
        }
        let verb = if paid.status.is_open() { "began to pay" } else { "paid" };
        let at = app.state.config.zone.moment(paid.created_at);
        let detail = format!(
            "this code is for one payment, and you {verb} it on {at} (payment {id}): to pay a \
             second time, get a quote with `pay_again`"
        );
        let params =
            json!({ "payment": paid.id, "status": paid.status, "created_at": paid.created_at });
        return Err(Problem::conflict(detail).with_code(ErrorCode::PaidBefore).with_params(params));
    }
    if is_paid_by_other && bill.is_shared {
        let detail = "this code is for one payment, and somebody else has paid it or is paying it: \
            ask the merchant. To pay it as well, get a quote with `pay_again`";
        return Err(Problem::conflict(detail).with_code(ErrorCode::CodePaid));
    }
    Ok(count)
}

/// Returns the number of claims on a bill, and the payments to check, newest first.
async fn claims(app: &Service, bill: Bill) -> Result<(u64, Vec<ExternalPaymentId>), Problem> {
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    app.with_journal(move |journal| {
        let read = |number: u64| past.record(&network, claim_id(&bill, number));
        // Claims are numbered without gaps, so an exponential search finds their end.
        let (mut count, mut step) = (0_u64, 1_u64);
        while read(count + step - 1).is_some() {
            (count, step) = (count + step, step * 2);
        }
        while step > 1 {
            step /= 2;
            if read(count + step - 1).is_some() {
                count += step;
            }
        }
        let payment = |number: u64| {
            let Change::Noted { fact } = read(number)?.change else { return None };
            let Fact::BillClaimed { payment } = Fact::decode(&fact)? else { return None };
            Some(payment)
        };
        let first = bill.since.max(count.saturating_sub(CHECKED_MAX));
        let latest = Vec::from_iter((first..count).rev().filter_map(payment));
        journal.sound().map(|()| (count, latest))
    })
    .await
}

fn claim_id(bill: &Bill, number: u64) -> [u8; 16] {
    let hash = blake3::keyed_hash(&bill.key, &number.to_be_bytes());
    std::array::from_fn(|at| hash.as_bytes()[at])
}
