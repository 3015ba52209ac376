//! Recent account activity with counterparties: offline payments from the customer's phones,
//! receipts, refunds and online transactions.
//!
//! Money reserved for an offline limit or released from it still belongs to the customer, so those
//! postings are omitted.

use super::payment_codes;
use crate::policy::{offline_review, via};
use hundi_api::phone_wallet::Line;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::external::step_lines;
use hundi_gateway_storage::db::holds;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::bookings::StepLine;
use hundi_gateway_types::dto::mandates::Via;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::input::{Operation, OperationKind};
use hundi_journal::past::EventHistory;
use hundi_journal::payout::is_payout;
use hundi_journal::refunds::Refunds;
use hundi_journal::state::EntryContent;
use hundi_journal::statement::Statement;
use hundi_journal::transaction::Key;
use hundi_ledger::id::{AuthorId, NetworkId, PublicKey};
use hundi_ledger::money::Currency;
use hundi_ledger::record::checkpoint::Outcome;
use std::collections::BTreeMap;

/// Maximum number of activity lines (debits and credits) in one response.
const LINES_MAX: usize = 100;
/// Maximum number of a customer's phones whose payments are included.
const PHONES_MAX: usize = 8;

/// The other party of a debit or credit: a device if paid offline, an account if paid online.
#[derive(Clone, Copy)]
enum MovementCounterparty {
    /// The device and the payment's reference.
    Device(AuthorId, [u8; 16]),
    /// The account and the payment's reference.
    Account(CustomerId, [u8; 16]),
}

/// A snapshot for reading an account's debits and credits, so that slow storage reads do not block
/// the single thread that posts to the ledger.
pub struct MovementSnapshot {
    customer: CustomerId,
    past: EventHistory,
    network: NetworkId,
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
            phones: phones.into_iter().flatten().collect(),
            statement: bank.statement(customer),
            currency,
        }
    }

    /// Returns the account's debits and credits with their counterparties, newest first.
    fn lines(self) -> Vec<(Line, Option<MovementCounterparty>)> {
        let Self { customer, past, network, phones, statement, currency } = self;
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
                let Some(EntryContent::Payment { payee, .. }) = entry.opened else { continue };
                let (paid, at) = (i128::from(entry.paid.minor()), entry.header.header.time.into());
                let is_returned = entry.standing.outcome() == Some(Outcome::Returned);
                if paid > 0 && !is_returned && !entry.is_recall() {
                    lines.push((
                        line(at, "payment", -paid),
                        Some(MovementCounterparty::Device(
                            payee,
                            offline_review::reference(&entry.claim.id),
                        )),
                    ));
                }
            }
        }
        let transfer = |reference: &[u8; 16]| {
            let operation = |id| past.operation(&network, id).and_then(|it| Operation::of(&it));
            let kind = match operation(*reference)?.kind {
                OperationKind::GiveBack { transfer, .. } => operation(transfer)?.kind,
                kind => kind,
            };
            let OperationKind::Transfer { from, to } = kind else { return None };
            Some(MovementCounterparty::Account(
                if from == customer { to } else { from },
                *reference,
            ))
        };
        let own = statement.filter(|line| line.currency == currency);
        let moved = own.filter_map(|moved| {
            let (what, id) = match moved.key {
                Key::Grant(..) | Key::Release(..) => return None,
                // The bank has paid or recovered for an offline payment. No cash has moved.
                Key::Operation(reference) if is_payout(&reference) => {
                    (if moved.change > 0 { "refund" } else { "payment" }, None)
                }
                Key::Operation(reference) => {
                    let request = payment_codes::request(&reference).map(|it| it.to_string());
                    let line = Line { request, ..line(moved.at, "counter", moved.change) };
                    return Some((line, transfer(&reference)));
                }
                Key::Refund(id) | Key::Return(id) => ("refund", Some(id)),
                Key::Settle(id) | Key::Provisional(id) | Key::Review(id) | Key::Reverse(id) => {
                    ("payment", Some(id))
                }
                Key::Suspense(..) | Key::Clearing(..) | Key::ClearingPaid(..) => ("payment", None),
            };
            let entry = id.and_then(|id| past.entry(&network, &id));
            let Some(entry) = entry else {
                return Some((line(moved.at, what, moved.change), None));
            };
            if entry.is_recall() {
                return None;
            }
            let author = entry.header.header.author;
            let is_own = phones.contains(&author.key);
            let is_returned = entry.standing.outcome() == Some(Outcome::Returned);
            let is_whole = is_returned && entry.refunds == Refunds::None;
            if is_own && matches!(moved.key, Key::Return(_))
                || is_whole && matches!(moved.key, Key::Settle(_) | Key::Return(_))
            {
                // The payee rejected the payment, so it has no net effect on either account.
                return None;
            }
            let is_debit = matches!(moved.key, Key::Settle(_)) && moved.change < 0;
            if is_own
                && is_debit
                && matches!(entry.opened, Some(EntryContent::Payment { .. }))
                && !entry.paid.is_zero()
            {
                // A late payment is debited from the account, and is already listed above.
                return None;
            }
            let payee = entry.opened.map(|opened| opened.payee());
            let other = if is_own { payee } else { Some(author) };
            Some((
                line(moved.at, what, moved.change),
                other.map(|it| {
                    MovementCounterparty::Device(it, offline_review::reference(&entry.claim.id))
                }),
            ))
        });
        lines.extend(moved.take(LINES_MAX));
        lines.sort_by_key(|(line, _)| std::cmp::Reverse(line.at));
        lines.truncate(LINES_MAX);
        lines
    }
}

/// The delegate who made a line's payment for the owner, and the step of an external payment that
/// the line is.
pub type LineLabels = (Option<Via>, Option<StepLine>);

/// Lists an account's debits and credits, newest first. Online counterparties are always named;
/// offline ones only if they have chosen to show their name.
pub async fn list_movements(
    app: &Service,
    snapshot: MovementSnapshot,
) -> Result<(Vec<Line>, Vec<LineLabels>), Problem> {
    let reader = snapshot.customer;
    let lines = app.with_journal(move |journal| {
        let lines = snapshot.lines();
        let devices = lines.iter().filter_map(|(_, other)| match other {
            Some(MovementCounterparty::Device(author, _)) => Some(author.key),
            _ => None,
        });
        let devices: Vec<_> = devices.collect();
        let standings = journal.standings(Some(&devices))?;
        let named = standings.into_iter().filter(|(_, held)| held.is_named);
        journal.sound().map(|()| (lines, devices, named.map(|(key, _)| key).collect::<Vec<_>>()))
    });
    let (mut lines, devices, named) = lines.await?;
    let customers = app.bank.ask(move |bank| {
        let of = |key: PublicKey| Some((key, bank.authors().get(&key)?.customer));
        let terminals = devices.into_iter().filter(|key| terminal_key::is_terminal(bank, key));
        terminals.chain(named).filter_map(of).collect::<BTreeMap<_, _>>()
    });
    let customers = customers.await?;
    let own = app.number;
    let named = app.with_db(move |db| {
        let (mut names, mut steps) = (BTreeMap::new(), Vec::new());
        for (line, other) in &mut lines {
            steps.push(match &*other {
                Some(MovementCounterparty::Account(house, reference)) if is_house(house) => {
                    step_lines::find(db, reference)?
                }
                _ => None,
            });
            let customer = match other {
                Some(MovementCounterparty::Device(author, _)) => {
                    line.counterparty = Some(author.to_string());
                    Some(author).filter(|it| it.bank == own).and_then(|it| customers.get(&it.key))
                }
                Some(MovementCounterparty::Account(customer, _)) => Some(&*customer),
                None => None,
            };
            let Some(customer) = customer else { continue };
            if !names.contains_key(customer) {
                names.insert(*customer, holds::counterparty_name(db, customer, &reader)?);
            }
            line.name = names[customer].clone();
        }
        Ok((lines, steps))
    });
    let with_reference = |(line, other)| match other {
        Some(
            MovementCounterparty::Account(_, reference)
            | MovementCounterparty::Device(_, reference),
        ) => (line, Some(reference)),
        None => (line, None),
    };
    let (lines, steps) = named.await?;
    let (lines, references) = lines.into_iter().map(with_reference).unzip();
    let delegates = via::find(app, references).await?;
    Ok((lines, delegates.into_iter().zip(steps).collect()))
}
