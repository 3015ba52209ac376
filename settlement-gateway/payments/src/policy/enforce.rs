//! Checks a payment against the spending policies of its mandates. Up to three apply: the account
//! owner's guardianship, the delegate's guardianship, and the delegation. A customer with none
//! causes no database query.

use super::offline_funds::OfflineFunds;
use super::{changes, refusal};
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::transfer::Transfer;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::mandate_log::{Change, Entry, Spend};
use hundi_gateway_storage::db::mandate_spending::{self, Debit};
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate};
use hundi_gateway_storage::db::risk;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::{ApprovalId, MandateId};
use hundi_gateway_types::base::policy::{Attempt, Payee, Refusal};
use hundi_gateway_types::base::time_zone::day_after;
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;
use std::ops::Range;

/// Proof that a payment passed its spending policies. Its amount is reserved against their daily
/// caps until [`Permit::finish`].
#[derive(Default)]
#[must_use]
pub(crate) struct Permit {
    attempt: [u8; 16],
    at_micros: u64,
    /// The mandates that may have a reservation.
    mandates: Vec<MandateId>,
    spends: Vec<(Mandate, Spend)>,
}

/// Checks a payment against the spending policies of the payer's delegation and guardianships.
/// Returns `None` for a retry of a posted payment.
pub(crate) async fn admit(
    app: &Service,
    me: &Customer,
    paid: &Transfer,
) -> Result<Option<Permit>, Problem> {
    let limits = &me.restrictions;
    let own = limits.guardianship.filter(|_| !me.owns(&paid.to()));
    let delegated =
        limits.delegate.iter().flat_map(|(id, who)| [who.restrictions.guardianship, Some(*id)]);
    // Check last the policy whose owner or guardian can approve an exception, so that they are not
    // asked to approve a payment that another policy rejects.
    let ids: Vec<MandateId> = [own].into_iter().chain(delegated).flatten().collect();
    let Some(&primary) = ids.last() else { return Ok(Some(Permit::default())) };
    if lookup::find_posted(app, paid.id.0).await?.is_some() {
        return Ok(None);
    }
    let payee = paid.payee().map(|it| it.0);
    if limits.approved.is_some_and(|it| (it.payee, it.minor) != (payee, paid.amount.minor())) {
        return Err(Problem::conflict(
            "the payee has changed since approval was requested: pay again",
        )
        .with_code(ErrorCode::PayeeChanged));
    }
    projection::catch_up(app).await?;
    let mut permit = Permit {
        attempt: random()?,
        at_micros: app.clock.micros(),
        mandates: ids.clone(),
        spends: Vec::new(),
    };
    if !paid.recalled.is_empty() {
        permit.recall(app, paid).await?;
    }
    for id in ids {
        let Some(mandate) = load(app, id).await? else { continue };
        let approval = limits.approved.filter(|_| id == primary).map(|it| ApprovalId(it.reference));
        let spend = Spend { reference: paid.id.0, minor: paid.amount.minor(), payee, approval };
        if let Err(why) = permit.reserve(app, &mandate, paid).await? {
            let can_ask = id == primary && refusal::is_waivable(why, mandate.kind);
            if !can_ask || approval.is_none() {
                permit.finish(app, false).await?;
                if !(can_ask && limits.requests_approval) {
                    refusal::log(app, &mandate, spend, why).await?;
                }
                return Err(refusal::explain(app, &mandate, why, can_ask).await?);
            }
        }
        permit.spends.push((mandate, spend));
    }
    Ok(Some(permit))
}

impl Permit {
    /// Returns the payment's offline funds to the account, so that they no longer count towards the
    /// daily cap. Until [`Permit::finish`], no top-up takes them back.
    async fn recall(&self, app: &Service, paid: &Transfer) -> Result<(), Problem> {
        let nothing = Debit { reference: paid.id.0, minor: 0, at: self.at_micros / 1_000_000 };
        for id in &self.mandates {
            let Some(mandate) = load(app, *id).await? else { continue };
            // This is refused only beyond the daily cap, where nothing is topped up anyway.
            _ = reserve_debit(app, &mandate, &OfflineFunds::default(), (self.attempt, nothing))
                .await?;
        }
        app.bank.handle(vec![Input::Submit { items: paid.recalled.clone() }]).await?;
        Ok(())
    }

    async fn reserve(
        &self,
        app: &Service,
        mandate: &Mandate,
        paid: &Transfer,
    ) -> Result<Result<(), Refusal>, Problem> {
        if mandate.currency != paid.currency.code() {
            return Ok(Err(Refusal::Currency));
        }
        let debit = Debit {
            reference: paid.id.0,
            minor: paid.amount.minor(),
            at: self.at_micros / 1_000_000,
        };
        let verdict = judge(app, mandate, paid.payee(), debit.minor, debit.at).await?;
        if !matches!(verdict, Ok(()) | Err(Refusal::DayCap { .. })) {
            return Ok(verdict);
        }
        let (id, attempt) = (mandate.id, self.attempt);
        loop {
            let funds = OfflineFunds::load_reviewed(app, mandate).await?;
            let verdict = reserve_debit(app, mandate, &funds, (attempt, debit)).await?;
            if verdict.is_err()
                || OfflineFunds::load(app, mandate).await?.grants() == funds.grants()
            {
                return Ok(verdict);
            }
            // A concurrent top-up of the offline limit used part of the daily cap. Release the
            // reservation and check again.
            app.with_db(move |db| mandate_spending::release(db, &id, attempt)).await?;
        }
    }

    /// Builds the journal records that log the payment under its delegation and guardianships.
    pub(crate) fn records(&self) -> Vec<Input> {
        let record = |(mandate, spend): &(Mandate, Spend)| {
            let entry = Entry {
                mandate: mandate.id,
                at_micros: self.at_micros,
                change: Change::Paid(*spend),
            };
            changes::note_once(entry, spend)
        };
        self.spends.iter().map(record).collect()
    }

    /// Releases the amount reserved against daily spending caps, and publishes the payment if it
    /// was posted. Do not call this if the outcome is unknown: the amount must then stay reserved.
    pub(crate) async fn finish(self, app: &Service, is_posted: bool) -> Result<(), Problem> {
        let attempt = self.attempt;
        for id in self.mandates {
            projection::catch_up(app).await?;
            app.with_db(move |db| mandate_spending::release(db, &id, attempt)).await?;
        }
        for (mandate, spend) in self.spends.into_iter().filter(|_| is_posted) {
            changes::announce(app, &mandate, &Change::Paid(spend)).await?;
        }
        Ok(())
    }
}

/// Reserves an amount against the daily spending cap, which also counts today's payments and the
/// unspent offline `funds`.
pub(crate) async fn reserve_debit(
    app: &Service,
    mandate: &Mandate,
    funds: &OfflineFunds,
    attempt: ([u8; 16], Debit),
) -> Result<Result<(), Refusal>, Problem> {
    let (set_aside, day, mandate) =
        (funds.charge(mandate), day_of(app, attempt.1.at), mandate.clone());
    app.with_db(move |db| mandate_spending::reserve(db, &mandate, &day, set_aside, attempt)).await
}

/// Checks a refund made by a minor against the guardian's policy. It only returns money that was
/// received, so caps, hours and allow lists do not apply; a suspension and the deny rules do.
pub async fn check_refund(
    app: &Service,
    me: &Customer,
    reference: [u8; 16],
    (to, minor): (CustomerId, u64),
) -> Result<(), Problem> {
    let Some(id) = me.restrictions.guardianship.filter(|_| !me.owns(&to)) else { return Ok(()) };
    let Some(mandate) = load(app, id).await? else { return Ok(()) };
    let payee = load_payee(app, to).await?;
    let Err(why) = check_state(&mandate).and(mandate.policy.check_not_denied(&payee, true)) else {
        return Ok(());
    };
    refusal::log(app, &mandate, Spend { reference, minor, payee: Some(to.0), approval: None }, why)
        .await?;
    Err(refusal::explain(app, &mandate, why, false).await?)
}

/// Checks one payment made at time `at` against a delegate's or minor's spending policy, ignoring
/// other payments that day.
pub(crate) async fn judge(
    app: &Service,
    mandate: &Mandate,
    payee: Option<CustomerId>,
    minor: u64,
    at: u64,
) -> Result<Result<(), Refusal>, Problem> {
    let payee = match payee {
        Some(account) => Some(load_payee(app, account).await?),
        None => None,
    };
    let (weekday, minute) = app.state.config.zone.weekday_and_minute(at);
    let attempt = Attempt {
        minor,
        spent_today_minor: 0,
        weekday,
        minute,
        is_underage: mandate.kind == Kind::Minor,
        payee,
    };
    Ok(check_state(mandate).and(mandate.policy.check(&attempt)))
}

/// Returns the amount that counts against a delegate's or minor's spending cap for today.
pub(crate) async fn spent_today(app: &Service, mandate: &Mandate) -> Result<u64, Problem> {
    let (id, day) = (mandate.id, day_of(app, app.clock.now()));
    app.with_db(move |db| mandate_spending::total(db, &id, &day)).await
}

pub(crate) fn check_state(mandate: &Mandate) -> Result<(), Refusal> {
    match mandate.suspension {
        _ if !mandate.is_in_force() => Err(Refusal::Inactive),
        Some(_) => Err(Refusal::Suspended),
        None => Ok(()),
    }
}

/// Loads a delegation or guardianship from the database, because the cached session may be stale.
/// Returns `None` for an ended guardianship.
async fn load(app: &Service, id: MandateId) -> Result<Option<Mandate>, Problem> {
    let found = app.with_db(move |db| mandates::find(db, &id)).await?;
    let mandate = found
        .ok_or_else(|| Problem::unavailable("the spending policy cannot be read: try again"))?;
    Ok(Some(mandate).filter(|it| it.kind == Kind::Delegation || it.is_in_force()))
}

async fn load_payee(app: &Service, account: CustomerId) -> Result<Payee, Problem> {
    app.with_db(move |db| {
        Ok(Payee {
            account: account.0,
            related: mandates::person_accounts(db, &account)?.iter().map(|it| it.0).collect(),
            mcc: mandates::category(db, &account)?,
            place: risk::place(db, &account)?,
        })
    })
    .await
}

/// Returns the calendar day in the bank's time zone that contains `at`, as a range of Unix seconds.
pub(super) fn day_of(app: &Service, at: u64) -> Range<u64> {
    let zone = &app.state.config.zone;
    zone.start_of_day(zone.day(at))..zone.start_of_day(day_after(zone.day(at)))
}
