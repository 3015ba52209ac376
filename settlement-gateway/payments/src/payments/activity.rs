//! Recent account activity with counterparties: offline payments from the customer's phones,
//! receipts, refunds and online transactions.
//!
//! Money reserved for an offline limit or released from it still belongs to the customer, so those
//! postings are omitted, and so are the loans of an advance and a rebuild's temporary credits.

use super::payment_codes;
use crate::accounts::debts::is_advance_loan;
use crate::policy::via;
use crate::view::cleared::Cleared;
use crate::view::names::{self, Reader};
use crate::view::{self, Source, Transfer};
use hundi_api::payment::{Method, PaymentStatus};
use hundi_api::phone_wallet::Line;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::dto::bookings::StepLine;
use hundi_gateway_types::dto::mandates::Via;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::input::Operation;
use hundi_journal::past::EventHistory;
use hundi_journal::payout::is_payout;
use hundi_journal::rebuild::is_advance;
use hundi_journal::refunds::Refunds;
use hundi_journal::state::EntryContent;
use hundi_journal::statement::Statement;
use hundi_journal::transaction::Key;
use hundi_ledger::id::{BankNumber, NetworkId, PublicKey};
use hundi_ledger::money::Currency;
use hundi_ledger::record::checkpoint::Outcome;
use serde::Serialize;
use std::collections::BTreeMap;

/// Maximum number of activity lines (debits and credits) in one response.
const LINES_MAX: usize = 100;
/// Maximum number of a customer's phones whose payments are included.
const PHONES_MAX: usize = 8;

/// A snapshot for reading an account's debits and credits, so that slow storage reads do not block
/// the single thread that posts to the ledger.
pub struct MovementSnapshot {
    customer: CustomerId,
    past: EventHistory,
    network: NetworkId,
    bank: BankNumber,
    phones: Vec<PublicKey>,
    statement: Statement,
    currency: Currency,
}

impl MovementSnapshot {
    pub fn read(bank: &Bank, customer: CustomerId, currency: Currency) -> Self {
        let phones = bank.customers().get(&customer).map(|held| held.authors.iter().copied());
        Self {
            customer,
            past: bank.past().clone(),
            network: bank.network().id(),
            bank: bank.number(),
            phones: phones.into_iter().flatten().collect(),
            statement: bank.statement(customer),
            currency,
        }
    }

    /// Returns the account's debits and credits newest first, with the source of each payment.
    fn lines(self) -> Vec<(Line, Option<Source>)> {
        let Self { customer, past, network, bank, phones, statement, currency } = self;
        let line = |at: u64, what: &str, change: i128| Line {
            at,
            what: what.to_owned(),
            change_minor: i64::try_from(change).unwrap_or_default(),
            counterparty: None,
            name: None,
            request: None,
        };
        let mut lines = Vec::new();
        for phone in phones.iter().rev().take(PHONES_MAX) {
            for (_, entry) in past.latest_of(&network, phone, LINES_MAX) {
                let what = match entry.opened {
                    Some(EntryContent::Payment { .. }) => "payment",
                    Some(EntryContent::Refund { .. }) => "refund",
                    None => continue,
                };
                let (paid, at) = (i128::from(entry.paid.minor()), entry.header.header.time.into());
                let is_returned = entry.standing.outcome() == Some(Outcome::Returned);
                if paid > 0 && !is_returned && !entry.is_recall() {
                    lines.push((line(at, what, -paid), Some(Source::Entry(entry.into()))));
                }
            }
        }
        let transfer =
            |reference| Transfer::of(Operation::of(&past.operation(&network, reference)?)?);
        let touches = |reference: [u8; 16], account: Account| {
            let posted = past.operation(&network, reference);
            posted.is_some_and(|it| it.postings().iter().any(|it| it.account == account))
        };
        // A clearing credits its payments one by one, in its own order.
        let mut clearings = BTreeMap::new();
        let mut next_cleared = |debtor, number| {
            let own = clearings.entry((debtor, number)).or_insert_with(|| {
                let mut all = Cleared::of_clearing(&past, &network, [debtor, bank], number);
                all.retain(|it| phones.contains(&it.payment.payee));
                all
            });
            own.pop().map(Source::Cleared)
        };
        let own = statement.filter(|line| line.currency == currency);
        let moved = own.filter_map(|moved| {
            let (what, id) = match moved.key {
                Key::Grant(..) | Key::Release(..) => return None,
                Key::Operation(id) if is_advance_loan(&past, &network, id) => return None,
                Key::Operation(id) if is_advance(&id) && touches(id, Account::Nostro) => {
                    return None;
                }
                Key::Operation(id)
                    if is_advance(&id) && touches(id, Account::CustomerLoan(customer)) =>
                {
                    (if moved.change > 0 { "debt" } else { "repaid" }, None)
                }
                // The bank has paid or recovered for an offline payment. No cash has moved.
                Key::Operation(reference) if is_payout(&reference) => {
                    (if moved.change > 0 { "refund" } else { "payment" }, None)
                }
                Key::Operation(reference) => {
                    let request = payment_codes::request(&reference).map(|it| it.to_string());
                    let line = Line { request, ..line(moved.at, "counter", moved.change) };
                    return Some((line, transfer(reference).map(Source::Transfer)));
                }
                Key::Refund(id) | Key::Return(id) => ("refund", Some(id)),
                Key::Settle(id) | Key::Provisional(id) | Key::Review(id) | Key::Reverse(id) => {
                    ("payment", Some(id))
                }
                Key::Clearing(debtor, number) | Key::ClearingPaid(debtor, number) => {
                    return Some((
                        line(moved.at, "payment", moved.change),
                        next_cleared(debtor, number),
                    ));
                }
                Key::Suspense(..) => ("payment", None),
            };
            let entry = id.and_then(|id| past.entry(&network, &id));
            let Some(entry) = entry else {
                return Some((line(moved.at, what, moved.change), None));
            };
            if entry.is_recall() {
                return None;
            }
            let is_own = phones.contains(&entry.header.header.author.key);
            let is_returned = entry.standing.outcome() == Some(Outcome::Returned);
            let is_whole = is_returned && entry.refunds == Refunds::None;
            if is_own && matches!(moved.key, Key::Return(_))
                || is_whole && matches!(moved.key, Key::Settle(_) | Key::Return(_))
            {
                // The payee rejected the payment, so it has no net effect on either account.
                return None;
            }
            let is_debit = matches!(moved.key, Key::Settle(_)) && moved.change < 0;
            if is_own && is_debit && entry.opened.is_some() && !entry.paid.is_zero() {
                // A late payment is debited from the account, and is already listed above.
                return None;
            }
            Some((line(moved.at, what, moved.change), Some(Source::Entry(entry.into()))))
        });
        lines.extend(moved.take(LINES_MAX));
        lines.sort_by_key(|(line, _)| std::cmp::Reverse(line.at));
        lines.truncate(LINES_MAX);
        lines
    }
}

/// A debit or credit, with the payment that it belongs to.
#[derive(Debug, Serialize)]
pub struct Movement {
    /// The amount and the other party.
    #[serde(flatten)]
    pub line: Line,
    /// The payment's ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payment_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<PaymentStatus>,
    /// Whether it is a refund. `what` says so only for an offline one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_refund: bool,
    /// Whether it is cash that was taken out or paid in at a village agent, or a refund of that.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_cash: bool,
    /// The delegate who made the payment for the owner.
    #[serde(skip_serializing_if = "Option::is_none")]
    via: Option<Via>,
    /// The step of an external payment that the line is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<StepLine>,
}

/// Lists an account's debits and credits, newest first.
pub async fn list_movements(
    app: &Service,
    snapshot: MovementSnapshot,
) -> Result<Vec<Movement>, Problem> {
    let own = snapshot.customer;
    let lines = app.with_journal(move |journal| {
        let lines = snapshot.lines();
        journal.sound().map(|()| lines)
    });
    let lines = lines.await?;
    let sources = Vec::from_iter(lines.iter().filter_map(|(_, source)| source.clone()));
    let views = view::load_all(app, &sources).await?;
    let parties = sources.iter().map(|it| it.counterparty(own)).collect();
    let others = names::resolve(app, (own, Reader::Customer), parties).await?;
    let delegates = via::find(app, sources.iter().map(Source::reference).collect()).await?;
    let mut payments = views.into_iter().zip(others).zip(delegates);
    let label = |(mut line, source): (Line, Option<Source>)| {
        let Some(((view, other), via)) = source.and_then(|_| payments.next()) else {
            let (payment_id, status, is_refund, is_cash, via, step) = Default::default();
            return (Movement { line, payment_id, status, is_refund, is_cash, via, step }, None);
        };
        (line.counterparty, line.name) = (other.device.map(|it| it.to_string()), other.name);
        if line.what == "payment" && view.refund_of.is_some() {
            "refund".clone_into(&mut line.what);
        }
        let sale = view.refund_id.unwrap_or_else(|| view.payment.payment_id.clone());
        let sale = (view.payment.method == Method::Offline).then_some(sale);
        let (payment_id, status) = (view.payment.payment_id, view.payment.payment_status);
        let (payment_id, status, is_refund) =
            (Some(payment_id), Some(status), view.refund_of.is_some());
        let (is_cash, step) = (view.is_cash, view.step);
        (Movement { line, payment_id, status, is_refund, is_cash, via, step }, sale)
    };
    let mut lines = Vec::from_iter(lines.into_iter().map(label));
    // The parts of an offline payment or refund are one line. Later instalments stay apart.
    lines.dedup_by(|(Movement { line: part, .. }, of_part), (Movement { line, .. }, of_line)| {
        let is_part = (of_part.is_some() && of_part == of_line && part.what == line.what)
            && part.change_minor.signum() == line.change_minor.signum()
            && part.at.abs_diff(line.at) < 60;
        line.change_minor += if is_part { part.change_minor } else { 0 };
        is_part
    });
    Ok(lines.into_iter().map(|(line, _)| line).collect())
}
