//! Classifies an account's statement lines as income, spending or neither, from the journal alone.
//! Names and memos cost database queries, so [`describe`] adds them only to lines that are shown.

use super::{StatementContext, customer, device, id, render};
use crate::reports::later_events::LaterEventsCache;
use hundi_gateway_payments::accounts::agents::cash_among;
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::external::step_lines;
use hundi_gateway_storage::db::orders::offline;
use hundi_gateway_storage::db::{external, holds, payments};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::house::{is_house, is_savings};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::external::Kind as ExternalKind;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::hold::{EscrowId, History, Purpose};
use hundi_journal::input::is_part;
use hundi_journal::movements::{Movement, Period};
use hundi_journal::past::{EventHistory, Topic};
use hundi_journal::transaction::Key;
use hundi_ledger::id::{Hash, NetworkId};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_statement::{Kind, Language};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use utoipa::ToSchema;

/// The total that a line counts towards. A refund reduces the total of its payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Flow {
    Income,
    Spending,
    /// A transfer between a customer's own accounts, savings included, or in the family view between
    /// members.
    Internal,
    /// A cash deposit or withdrawal, also at a village agent, or money that the customer added online.
    Cash,
    /// Money entering or leaving a hold that has paid nobody, such as an unused voucher.
    Held,
    /// A correction by the bank or, in the business view, a personal payment.
    Other,
}

/// The classification of one statement line.
#[derive(Debug)]
pub(crate) struct Class {
    pub(crate) flow: Flow,
    /// The counterparty, if it is a single account at this bank.
    pub(crate) party: Option<CustomerId>,
    /// The payment's ID. For a refund, that of the original payment.
    pub(crate) payment: String,
    /// Whether this credit reimburses the customer for others' shares of a bill that the customer
    /// paid.
    pub(crate) is_reimbursement: bool,
}

/// Reads an account's debits and credits, and classifies each one.
pub(crate) async fn read(
    app: &Service,
    (own, row): (CustomerId, &AccountRow),
    days: DateRange,
) -> Result<(Period, Vec<Class>), Problem> {
    let (currency, network, range) =
        (row.currency, app.network, days.to_timestamps(&app.state.config.zone));
    let to = range.end.saturating_sub(1);
    let known = app.domain::<LaterEventsCache>().nearest(own, to);
    let (movements, past) =
        app.bank.ask(move |bank| (bank.movements(own, currency), bank.past().clone())).await?;
    let read = app.with_journal(move |journal| {
        let found = movements.between_skipping(range.start, to, known);
        journal.sound().map(|()| found)
    });
    let (mut period, later) = read.await?;
    app.domain::<LaterEventsCache>().insert(own, to, later);
    super::payments::regroup(app, own, &mut period).await?;
    let read = app.with_journal(move |journal| {
        let mut classifier = Classifier { own, past, network, escrows: BTreeMap::new() };
        let classes = Vec::from_iter(period.movements.iter().map(|it| classifier.classify(it)));
        journal.sound().map(|()| (period, classes))
    });
    let (period, mut classes) = read.await?;
    // First update the database from the journal, so that it has the latest refunds and orders.
    projection::catch_up(app).await?;
    let devices: BTreeSet<_> =
        period.movements.iter().filter_map(|it| Some(device(&it.other?)?.key)).collect();
    let owners = app.bank.ask(move |bank| {
        let owners =
            devices.into_iter().filter_map(|key| Some((key, bank.authors().get(&key)?.customer)));
        owners.filter(|(_, owner)| *owner != own).collect::<BTreeMap<_, _>>()
    });
    let owners = owners.await?;
    let resolved = app.with_db(move |db| {
        for (movement, class) in period.movements.iter().zip(&mut classes) {
            class.party =
                class.party.or_else(|| owners.get(&device(&movement.other?)?.key).copied());
            if let Key::Operation(reference) = movement.key
                && is_part(&reference)
            {
                let share = || holds::refunded_share(&customer(&movement.other?)?, &reference);
                let original = payments::refunded_transfer(db, &reference)?.or_else(share);
                class.payment = match offline::REFUNDS.get(db, &reference)? {
                    Some(refund) => Hash(refund.entry).to_string(),
                    None => id(&Key::Operation(original.unwrap_or(reference))),
                };
            }
            if class.party.is_some_and(|it| is_house(&it))
                && let Ok(PaymentId(reference)) = class.payment.parse()
            {
                // A step counts towards the same total as its payment, whichever way it moves money.
                let step = step_lines::find(db, &reference)?;
                let kind = step.as_ref().map(|it| it.payment_type);
                let payment = step.as_ref().and_then(|it| it.external_payment.parse().ok());
                let PaymentId(payment) = payment.unwrap_or(PaymentId(reference));
                class.flow = match kind.or(external::kind_of(db, &reference)?) {
                    _ if is_savings(&payment) => Flow::Internal,
                    Some(ExternalKind::Exchange) => Flow::Internal,
                    Some(ExternalKind::Deposit) => Flow::Cash,
                    Some(ExternalKind::Collection) => Flow::Income,
                    _ if step.is_some() => Flow::Spending,
                    _ => class.flow,
                };
                if let Some(step) = step {
                    class.payment = step.external_payment;
                }
            }
        }
        Ok((period, classes))
    });
    let (period, mut classes) = resolved.await?;
    let id = |class: &Class| class.payment.parse::<Hash>().ok();
    let cash = cash_among(app, classes.iter().filter_map(id).collect()).await?;
    for class in classes.iter_mut().filter(|it| matches!(it.flow, Flow::Income | Flow::Spending)) {
        if id(class).is_some_and(|it| cash.contains(&it)) {
            class.flow = Flow::Cash;
        }
    }
    Ok((period, classes))
}

/// Renders movements exactly as the account statement does.
pub(crate) async fn describe(
    app: &Service,
    account: (CustomerId, &AccountRow),
    period: &Period,
) -> Result<hundi_statement::Account, Problem> {
    let names = StatementContext::load(app, account.0, period, Language::En).await?;
    Ok(render(app, account, period, &names, &RecoveryHistory::load(app).await?))
}

struct Classifier {
    own: CustomerId,
    past: EventHistory,
    network: NetworkId,
    escrows: BTreeMap<EscrowId, EscrowParties>,
}

impl Classifier {
    fn is_settled(&self, key: Key) -> bool {
        let Key::Settle(id) = key else { return false };
        self.past
            .entry(&self.network, &id)
            .is_some_and(|it| it.standing.outcome() == Some(Outcome::Settled))
    }

    fn classify(&mut self, movement: &Movement) -> Class {
        let (kind, is_credit) = (StatementContext::default().kind(movement), movement.change > 0);
        let flow = match kind {
            _ if movement.is_set_aside && self.is_settled(movement.key) => Flow::Spending,
            _ if movement.is_set_aside => Flow::Held,
            Kind::Counter => Flow::Cash,
            Kind::Sweep | Kind::TopUp => Flow::Internal,
            Kind::Correction => Flow::Other,
            _ if is_credit != (kind == Kind::Refund) => Flow::Income,
            _ => Flow::Spending,
        };
        // The customer is not their own counterparty. That would otherwise happen for money
        // released after review, which comes from their own pending account.
        let party = movement.other.as_ref().and_then(customer).filter(|it| *it != self.own);
        let payment = movement.about.map_or_else(|| id(&movement.key), |it| it.to_string());
        let class = Class { flow, party, payment, is_reimbursement: false };
        let (Some(escrow), Key::Operation(reference)) =
            (party.as_ref().and_then(EscrowId::of), movement.key)
        else {
            return class;
        };
        let parties = self
            .escrows
            .entry(escrow)
            .or_insert_with(|| EscrowParties::read(&self.past, &self.network, escrow));
        // This is the payee's side of an escrow: the payout, or a refund paid back into escrow,
        // which reduces their income. A refund through a rail does so only once it is paid.
        let is_refund = is_part(&reference) && !is_credit && !parties.payees.is_empty();
        if escrow.is_capture(&reference) || is_refund {
            return Class {
                party: sole(&parties.payers),
                is_reimbursement: parties.is_reimbursement,
                ..class
            };
        }
        let flow = if parties.payees.is_empty() { Flow::Held } else { Flow::Spending };
        Class { flow, party: sole(&parties.payees), ..class }
    }
}

/// The accounts that have funded a hold, and those that it has paid.
#[derive(Default)]
struct EscrowParties {
    payers: BTreeSet<Account>,
    payees: BTreeSet<Account>,
    is_reimbursement: bool,
}

impl EscrowParties {
    fn read(past: &EventHistory, network: &NetworkId, escrow: EscrowId) -> Self {
        let terms = History::read(past, network, escrow).hold().map(|it| it.terms);
        let is_reimbursement = terms.is_some_and(|it| {
            matches!(it.purpose, Purpose::Shares { .. }) && it.payee == Some(it.owner)
        });
        let mut parties = Self { is_reimbursement, ..Self::default() };
        let events = past.about(network, &Topic::Customer(escrow.account()), u64::MAX, usize::MAX);
        for transaction in events.iter().flat_map(|it| &it.transactions) {
            if matches!(transaction.key(), Key::Operation(it) if is_part(&it)) {
                continue;
            }
            let is_capture =
                matches!(transaction.key(), Key::Operation(it) if escrow.is_capture(&it));
            for posting in transaction.postings().iter().filter(|it| it.account != escrow.escrow())
            {
                if is_capture { &mut parties.payees } else { &mut parties.payers }
                    .insert(posting.account);
            }
        }
        parties
    }
}

fn sole(accounts: &BTreeSet<Account>) -> Option<CustomerId> {
    accounts.first().filter(|_| accounts.len() == 1).and_then(customer)
}
