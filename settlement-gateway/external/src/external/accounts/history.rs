//! Reads the postings on a provider's account from the journal.

use crate::external::books;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_storage::db::external::bookings::Booking;
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::event::Event;
use hundi_journal::past::{EventHistory, Topic};
use hundi_ledger::id::NetworkId;
use std::collections::BTreeMap;

/// The number of events read at once.
pub(super) const PAGE: usize = 256;

/// One transaction on a provider's account.
pub struct Line {
    /// The number of its event, and its index among the event's transactions.
    pub place: (u64, usize),
    pub at: u64,
    pub currency: String,
    /// The change in what the provider owes the bank.
    pub minor: i128,
    /// The other account, if it is in the general ledger.
    pub other: Option<GeneralLedger>,
    pub booking: Option<Booking>,
}

impl Line {
    /// Returns the payment whose own amount the line moves, rather than its charge or a later step.
    pub(crate) fn payment(&self) -> Option<ExternalPaymentId> {
        let is_cost =
            matches!(self.other, Some(GeneralLedger::Charges | GeneralLedger::Commission));
        let booking = self.booking.as_ref().filter(|it| it.kind == BookingKind::Payment)?;
        booking.step.filter(|_| !is_cost).map(|it| it.payment)
    }
}

/// A snapshot of one rail's accounts in all currencies.
#[derive(Clone)]
pub struct History {
    past: EventHistory,
    network: NetworkId,
    account: CustomerId,
    pub(super) balances: BTreeMap<String, i128>,
}

impl History {
    pub(super) async fn load(app: &Service, rail: &str) -> Result<Self, Problem> {
        let (account, network) = (GeneralLedger::Provider.account(rail), app.network);
        let rail = rail.to_owned();
        let read = app.bank.ask(move |bank| {
            let used = bank.books().balances(Account::Customer(account));
            let balances =
                used.map(|(it, _)| (it.code(), books::provider_balance(bank, &rail, it)));
            Self { past: bank.past().clone(), network, account, balances: balances.collect() }
        });
        Ok(read.await?)
    }

    /// Returns what the provider owes the bank, in minor units.
    pub fn balance(&self, currency: &str) -> i128 {
        self.balances.get(currency).copied().unwrap_or(0)
    }

    pub(super) fn last_event(&self) -> u64 {
        self.past.last()
    }

    /// Returns up to `max` of the accounts' events after the number `after`, oldest first. This blocks,
    /// and the caller must then check that the journal is `sound`.
    pub(super) fn events_after(&self, after: u64, max: usize) -> Vec<Event> {
        self.past.since(&self.network, &Topic::Customer(self.account), after, max)
    }

    /// Like `History::events_after`, for all of them, a page at a time.
    pub fn pages(&self, mut after: u64) -> impl Iterator<Item = Vec<Event>> + '_ {
        std::iter::from_fn(move || {
            let events = self.events_after(after, PAGE);
            after = events.last()?.number;
            Some(events)
        })
    }

    /// Returns the lines of the event with this number, if it is one of the accounts'. This blocks, like
    /// `History::events_after`.
    pub fn lines_of(&self, number: u64) -> Vec<Line> {
        let event = self.events_after(number.saturating_sub(1), 1).pop();
        event.filter(|it| it.number == number).map(|it| self.lines(&it)).unwrap_or_default()
    }

    pub fn lines(&self, event: &Event) -> Vec<Line> {
        let (booking, mut lines) = (Fact::booking(event), Vec::new());
        for (index, transaction) in event.transactions.iter().enumerate() {
            let (mut minor, mut other) = (0_i128, None);
            for posting in transaction.postings() {
                match posting.account {
                    Account::Customer(id) if id == self.account => minor -= posting.signed(),
                    Account::Customer(id) => other = GeneralLedger::of(&id),
                    _ => {}
                }
            }
            if minor != 0 {
                let (currency, booking) = (transaction.currency().code(), booking.clone());
                let place = (event.number, index);
                lines.push(Line { place, at: event.at, currency, minor, other, booking });
            }
        }
        lines
    }
}
