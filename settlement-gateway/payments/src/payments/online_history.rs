//! Online payment history: reads an account's transfers, refunds and interbank clearing postings
//! from the journal.

use super::payment_codes;
use crate::dto::payments::Payment;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds::find;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::review_holds::{is_authorization, reads_as_held, review_state};
use hundi_gateway_storage::db::holds::convert;
use hundi_gateway_storage::db::orders::offline;
use hundi_gateway_storage::db::{Database, change_requests, holds, if_migrated, payments};
use hundi_gateway_types::base::house::House;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::hold::{EscrowId, Purpose};
use hundi_journal::input::{Operation, OperationKind, is_part};
use hundi_journal::past::EventHistory;
use hundi_journal::statement::Statement;
use hundi_journal::transaction::Key;
use hundi_ledger::id::{BankNumber, Hash, NetworkId};
use hundi_ledger::money::Currency;
use hundi_risk::DAY;
use std::collections::BTreeMap;

/// A snapshot for reading an account's online payments, so that slow storage reads do not block the
/// single thread that posts to the ledger.
pub(crate) struct OnlineHistory {
    past: EventHistory,
    network: NetworkId,
    statement: Statement,
    currency: Currency,
    before: u64,
    banks: BTreeMap<BankNumber, String>,
}

/// An online payment, refund or clearing posting on an account.
pub(crate) struct OnlinePayment {
    pub(crate) event: u64,
    pub(crate) at: u64,
    pub(crate) minor: u64,
    pub(crate) is_out: bool,
    with: PaymentCounterparty,
}

/// The counterparty and ID of a payment: a customer of this bank with the transfer's reference, or
/// another bank with the number of the interbank clearing.
enum PaymentCounterparty {
    Customer { reference: [u8; 16], payer: CustomerId, own: CustomerId, other: CustomerId },
    Bank(BankNumber, u32, String),
}

impl OnlineHistory {
    /// Takes a snapshot for reading the payments that precede journal event `before`.
    pub(crate) fn snapshot(
        bank: &Bank,
        customer: CustomerId,
        currency: Currency,
        before: u64,
    ) -> Self {
        let (past, network) = (bank.past().clone(), bank.network().id());
        let statement = bank.statement(customer);
        let banks = bank.network().definition().banks.iter();
        let banks = banks.map(|other| (other.number, other.name.to_string())).collect();
        Self { past, network, statement, currency, before, banks }
    }

    /// Iterates over the payments made at or after the time `from`, newest first.
    pub(crate) fn lines(self, from: u64) -> impl Iterator<Item = OnlinePayment> {
        let Self { past, network, statement, currency, before, banks } = self;
        let in_time = statement.take_while(move |it| it.at >= from);
        let own = in_time.filter(move |it| it.currency == currency && it.event < before);
        own.filter_map(move |line| {
            let is_out = line.change < 0;
            let with = match line.key {
                // Skip automatic sweeps between a customer's own accounts: they are not payments.
                Key::Operation(reference) if lookup::sweep_kind(&reference).is_none() => {
                    let moved = past.operation(&network, reference);
                    let moved = moved.and_then(|it| Operation::of(&it))?;
                    let OperationKind::Transfer { from, to } = moved.kind else { return None };
                    // For a refund, the original payer is the account being credited.
                    let payer = if is_part(&reference) { to } else { from };
                    let (own, other) = if is_out { (from, to) } else { (to, from) };
                    PaymentCounterparty::Customer { reference, payer, own, other }
                }
                Key::Clearing(bank, number) | Key::ClearingPaid(bank, number) => {
                    let name = banks.get(&bank).cloned().unwrap_or_else(|| bank.to_string());
                    PaymentCounterparty::Bank(bank, number, name)
                }
                _ => return None,
            };
            let minor = u64::try_from(line.change.unsigned_abs()).ok()?;
            Some(OnlinePayment { event: line.event, at: line.at, minor, is_out, with })
        })
    }
}

/// Returns the reference and amount of each online payment from `accounts` since the given time.
/// Excludes refunds, transfers among those accounts, and the steps of external payments, which are
/// the only debits that go straight to the transit account.
pub(crate) async fn paid_since(
    app: &Service,
    accounts: Vec<CustomerId>,
    currency: Currency,
    since: u64,
) -> Result<Vec<([u8; 16], u64)>, Problem> {
    let exempt = [&accounts[..], &[House::Transit.account(currency)]].concat();
    let read = move |bank: &Bank| {
        let of = |account| OnlineHistory::snapshot(bank, account, currency, u64::MAX);
        accounts.into_iter().map(of).collect::<Vec<_>>()
    };
    let online = app.bank.ask(read).await?;
    let paid = app.with_journal(move |journal| {
        let lines = online.into_iter().flat_map(|it| it.lines(since));
        let paid = lines.filter_map(|it| match it.with {
            PaymentCounterparty::Customer { reference, other, .. }
                if it.is_out && !is_part(&reference) && !exempt.contains(&other) =>
            {
                Some((reference, it.minor))
            }
            _ => None,
        });
        let paid: Vec<_> = paid.collect();
        journal.sound().map(|()| paid)
    });
    paid.await
}

impl OnlinePayment {
    pub(crate) fn is_refund(&self) -> bool {
        matches!(&self.with, PaymentCounterparty::Customer { reference, .. } if is_part(reference))
    }

    pub(crate) async fn render(self, app: &Service) -> Result<Payment, Problem> {
        let paid = Payment {
            id: String::new(),
            at: self.at,
            direction: if self.is_out { "out" } else { "in" }.to_owned(),
            kind: "payment".to_owned(),
            amount_minor: self.minor,
            standing: "settled".to_owned(),
            other: None,
            other_account: None,
            other_name: None,
            memo: None,
            by_bank: false,
            request: None,
            refund_of: None,
            hold: None,
            held_until: None,
            review: None,
            voucher: None,
        };
        let (reference, payer, own, other) = match self.with {
            PaymentCounterparty::Customer { reference, payer, own, other } => {
                (reference, payer, own, other)
            }
            PaymentCounterparty::Bank(bank, number, name) => {
                let id = super::cleared::line_id(bank, number);
                return Ok(Payment { id, other_name: Some(name), ..paid });
            }
        };
        if let Some(step) = lookup::find_step(app, reference, [own, other]).await? {
            let name =
                app.with_db(move |db| holds::counterparty_of(db, &reference, [&other, &own]));
            let (other_name, refund_of) = (name.await?, step.refund_of());
            return Ok(Payment {
                id: PaymentId(reference).to_string(),
                kind: if refund_of.is_some() { "refund" } else { "payment" }.to_owned(),
                other_account: Some(other.to_string()),
                other_name,
                memo: Some(lookup::step_memo(app, &step)),
                refund_of,
                ..paid
            });
        }
        let is_refund = is_part(&reference);
        let (mut hold, mut held_until, mut review, mut voucher) = (None, None, None, None);
        if let Some(pot) = EscrowId::of(&other)
            && let Some(found) = find(app, pot).await?
        {
            let terms = &found.terms;
            match terms.purpose {
                Purpose::Shares { .. } => hold = Some(PaymentId(terms.reference).to_string()),
                // A pending external payment or an uncaptured order payment is not under review, so
                // it gets only `held_until`.
                _ if terms.purpose == convert::EXTERNAL && found.end.is_none() => {}
                Purpose::Payment { .. } if is_authorization(app, &found).await? => {}
                Purpose::Payment { .. } => {
                    review = reads_as_held(&found).then(|| review_state(&found))
                }
                Purpose::Sheet(_) | Purpose::Cover { .. } => voucher = terms.number(),
            }
            // An external payment has no deadline, so report one a day ahead: older wallets show a
            // payment without a deadline as completed.
            let sliding = (terms.purpose == convert::EXTERNAL).then(|| app.clock.now() + DAY);
            held_until = terms
                .deadline
                .or(sliding)
                .filter(|_| self.is_out && found.end.is_none() && voucher.is_none());
        }
        let read = move |db: &dyn Database| {
            let returns =
                is_refund.then(|| if_migrated(payments::refunded_transfer(db, &reference)));
            let returns =
                returns.transpose()?.flatten().or(holds::refunded_share(&other, &reference));
            let of_entry = if is_refund { offline::REFUNDS.get(db, &reference)? } else { None };
            Ok(Payment {
                id: PaymentId(reference).to_string(),
                kind: if is_refund { "refund".to_owned() } else { paid.kind },
                other_account: Some(other.to_string()),
                other_name: holds::counterparty_of(db, &reference, [&other, &own])?,
                memo: if_migrated(payments::memo_of(db, &reference, &payer))?,
                by_bank: change_requests::exists(db, &reference)?,
                request: payment_codes::request(&reference).map(|request| request.to_string()),
                refund_of: returns
                    .map(|id| PaymentId(id).to_string())
                    .or(of_entry.map(|it| Hash(it.entry).to_string())),
                hold,
                held_until,
                review,
                voucher,
                ..paid
            })
        };
        app.with_db(read).await
    }
}
