//! Account summaries for legacy apps: recent payments, totals and pending items, across all payment
//! channels.

use crate::AppAccount;
use hundi_gateway_payments::accounts::agents::cash_among;
use hundi_gateway_payments::dto::payments::Payment;
use hundi_gateway_payments::payments::list::{self, PaymentFilter};
use hundi_gateway_service::Service;
use hundi_gateway_service::cache::TtlCache;
use hundi_gateway_service::domain_state::DomainState;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_storage::db::compat::CLAIMS;
use hundi_gateway_storage::db::{Database, holds, risk, vouchers};
use hundi_gateway_storage::journal::StoreError;
use hundi_journal::account::Account;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_journal::input::is_part;
use hundi_journal::movements::Movement;
use hundi_journal::transaction::Key;
use hundi_risk::life::YEAR;
use std::collections::BTreeSet;
use std::time::Duration;

/// Number of payments read per page.
const PAGE_SIZE: usize = 25;

/// TTL of an account's cached running totals. They are recomputed after this long without use.
const TOTALS_TTL: Duration = Duration::from_secs(30 * 86_400);

/// Running payment totals per account, with the journal position up to which they were summed.
struct TotalsCache(TtlCache<CustomerId, Totals>);

impl DomainState for TotalsCache {
    fn new(app: &Service) -> Self {
        Self(TtlCache::new(TOTALS_TTL, &app.clock))
    }
}

/// An account's totals spent and received, net of refunds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Totals {
    /// Number and time of the last journal event included in the totals.
    event: u64,
    at: u64,
    pub payments: u64,
    pub spent: u64,
    pub received: u64,
}

impl Totals {
    fn add(mut self, it: &Movement) -> Self {
        let minor = u64::try_from(it.change.unsigned_abs()).unwrap_or(u64::MAX);
        let is_refund =
            it.is_refund || matches!(it.key, Key::Operation(reference) if is_part(&reference));
        let sum = if (it.change < 0) == is_refund { &mut self.received } else { &mut self.spent };
        *sum = if is_refund { sum.saturating_sub(minor) } else { sum.saturating_add(minor) };
        Self { event: it.event, at: it.at, payments: self.payments + u64::from(!is_refund), ..self }
    }
}

/// The account totals and pending items that a legacy app displays.
#[derive(Debug)]
pub struct Summary {
    pub all_time: Totals,
    pub today: Totals,
    pub offline_minor: u64,
    /// Amounts of incoming offline payments that await the payer's confirmation.
    pub claimed: Vec<u64>,
    /// Number of spent tokens that their payees have not yet redeemed.
    pub owed: usize,
    /// Number of open risk reviews.
    pub reviews: usize,
}

/// Whether this voucher batch is really the escrow that backs the customer's offline tokens. That
/// money is still the customer's, so reserving it does not count as a payment.
fn is_cover(db: &dyn Database, sheet: Option<u32>) -> Result<bool, StoreError> {
    Ok(sheet.map(|it| vouchers::sheet(db, it)).transpose()?.flatten().is_some_and(|it| it.is_cover))
}

/// Computes an account's summary. All-time totals are cached, so the journal is read only for
/// today's events and those newer than the cache.
pub async fn summarise(app: &Service, app_account: &AppAccount) -> Result<Summary, Problem> {
    let (account, currency, zone) =
        (app_account.account, app_account.currency, &app.state.config.zone);
    let (cached, day_start) = (
        app.domain::<TotalsCache>().0.get(&account).unwrap_or_default(),
        zone.start_of_day(zone.day(app.clock.now())),
    );
    let movements = app.bank.ask(move |bank| bank.movements(account, currency)).await?;
    let read = app.with_journal(move |journal| {
        let period = movements.between(cached.at.min(day_start), u64::MAX);
        journal.sound().map(|()| period.movements)
    });
    let mut moved = read.await?;
    let (until, at) = moved.last().map_or((cached.event, cached.at), |it| (it.event, it.at));
    let pots = moved.iter().filter_map(|it| {
        if let Some(Account::Customer(other)) = it.other { EscrowId::of(&other) } else { None }
    });
    let pots: BTreeSet<EscrowId> = pots.collect();
    let covers = app.with_db(move |db| {
        let mut covers = BTreeSet::new();
        for pot in pots {
            if is_cover(db, holds::find(db, &pot)?.and_then(|it| it.sheet))? {
                covers.insert(pot.account());
            }
        }
        Ok(covers)
    });
    let covers = covers.await?;
    let cash = cash_among(app, moved.iter().filter_map(|it| it.about).collect()).await?;
    moved.retain(|it| match (it.key, it.other) {
        _ if it.about.is_some_and(|id| cash.contains(&id)) => false,
        (Key::Operation(_), Some(Account::Customer(other))) => !covers.contains(&other),
        // Cash deposits and withdrawals, corrections, and reserving or releasing funds for offline
        // spending do not count as payments.
        (Key::Operation(_) | Key::Grant(..) | Key::Release(..), _) => false,
        _ => true,
    });
    for movement in &mut moved {
        if let (Key::Operation(id), Some(Account::Customer(other))) = (movement.key, movement.other)
            && let Some(step) = lookup::find_step(app, id, [account, other]).await?
        {
            movement.is_refund = step.refund_of().is_some();
        }
    }
    let ever = moved.iter().filter(|it| it.event > cached.event).fold(cached, Totals::add);
    app.domain::<TotalsCache>().0.insert(account, Totals { event: until, at, ..ever });
    let waiting = app.with_db(move |db| {
        Ok((CLAIMS.about(db, &account.0)?, risk::OPEN.ids(db, &account.0)?.len()))
    });
    let (claims, reviews) = waiting.await?;
    Ok(Summary {
        all_time: ever,
        today: moved.iter().filter(|it| it.at >= day_start).fold(Totals::default(), Totals::add),
        offline_minor: app_account.profile.offline_minor,
        claimed: claims.iter().map(|it| it.sum.at(app.clock.now())).filter(|it| *it > 0).collect(),
        owed: app_account.unredeemed().count(),
        reviews,
    })
}

/// Lists up to `most` outgoing or incoming payments of the past year, newest first. Stops at the
/// first that satisfies `is_known`.
pub async fn recent_payments(
    app: &Service,
    app_account: &AppAccount,
    is_out: bool,
    most: usize,
    is_known: impl Fn(&Payment) -> bool,
) -> Result<Vec<Payment>, Problem> {
    let (mut found, mut before) = (Vec::new(), None);
    loop {
        let wanted = PaymentFilter::by_direction(
            is_out,
            app.clock.now().saturating_sub(YEAR),
            before,
            PAGE_SIZE,
        );
        let part =
            list::list_for_owner(app, (app_account.account, app_account.currency), wanted).await?;
        for payment in part.payments {
            let sheet = payment.voucher;
            if sheet.is_some() && app.with_db(move |db| is_cover(db, sheet)).await? {
                continue;
            }
            if found.len() == most || is_known(&payment) {
                return Ok(found);
            }
            found.push(payment);
        }
        before = part.next.filter(|_| found.len() < most);
        if before.is_none() {
            return Ok(found);
        }
    }
}
