//! Finds one page of an account's lines in the journal. It reads the account's events once, from the
//! cursor on, so a page costs the same however long the history is.

use super::PaymentFilter;
use crate::accounts::manage::devices;
use crate::view::cleared::{self, Cleared};
use crate::view::{Source, Transfer};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::event::Event;
use hundi_journal::input::{Operation, is_part};
use hundi_journal::past::EventHistory;
use hundi_journal::sale::Sales;
use hundi_journal::transaction::{Key, Transaction};
use hundi_ledger::id::{AuthorId, BankNumber, NetworkId};
use hundi_ledger::money::Currency;

/// How many lines are searched for one page of refunds.
const REFUND_SEARCH_MAX: usize = 20_000;

pub(super) struct Item {
    event: u64,
    pub(super) at: u64,
    pub(super) is_out: bool,
    pub(super) source: Source,
}

/// A snapshot of one account. Reading it is slow, and so is kept off the thread that posts.
struct History {
    past: EventHistory,
    network: NetworkId,
    bank: BankNumber,
    account: CustomerId,
    currency: Currency,
    devices: Vec<AuthorId>,
    /// The uncredited clearings that may pay the account.
    uncredited: Vec<(BankNumber, u32)>,
}

/// Returns up to `limit` matching lines, newest first, and the cursor of the next page.
pub(super) async fn read(
    app: &Service,
    (account, currency): (CustomerId, Currency),
    wanted: PaymentFilter,
    limit: usize,
) -> Result<(Vec<Item>, Option<u64>), Problem> {
    let PaymentFilter {
        amount_minor,
        is_out,
        only_refunds,
        only_credited,
        only_transfers,
        whole,
        ..
    } = wanted;
    let (from, to) = (wanted.from.unwrap_or(0), wanted.to.unwrap_or(u64::MAX));
    let before = wanted.after.unwrap_or(u64::MAX);
    let snapshot = move |bank: &Bank| {
        let is_waiting = !only_credited && cleared::pending_minor(bank, account, currency) > 0;
        let debtors = bank.correspondents().iter().filter(|_| is_waiting);
        let uncredited = debtors
            .flat_map(|(debtor, it)| it.taken.unpaid.keys().map(|number| (*debtor, *number)));
        let history = History {
            past: bank.past().clone(),
            network: bank.network().id(),
            bank: bank.number(),
            account,
            currency,
            devices: devices(bank, &account),
            uncredited: uncredited.collect(),
        };
        (
            bank.payments(account, before),
            bank.sales(history.devices.iter().map(|it| it.key)),
            history,
        )
    };
    let (mut events, mut sales, history) = app.bank.ask(snapshot).await?;
    app.with_journal(move |journal| {
        if only_transfers {
            events = history.past.transfers(history.network, account, (from, before));
        }
        let mut uncredited = history.uncredited(before).into_iter().peekable();
        let events = std::iter::from_fn(|| events.next_event());
        let events = events.skip_while(|(it, _)| it.at > to).take_while(|(it, _)| it.at >= from);
        let posted = events.flat_map(|(event, signed)| {
            let signed = signed.map(|it| (it.outgoing, Source::Entry(it.entry.into())));
            let lines = event.transactions.iter().rev().flat_map(|it| history.lines(it));
            let item =
                |(is_out, source)| Item { event: event.number, at: event.at, is_out, source };
            Vec::from_iter(lines.chain(signed).map(item))
        });
        let mut posted = posted.peekable();
        let all = std::iter::from_fn(|| {
            let newest = posted.peek().map(|it| it.event);
            uncredited.next_if(|it| Some(it.event) > newest).or_else(|| posted.next())
        });
        let mut is_wanted = |it: &Item| {
            it.at >= from
                && it.at <= to
                && amount_minor.is_none_or(|minor| {
                    !whole && it.source.amount_minor() == minor
                        || history.total_minor(&mut sales, &it.source, minor) == Some(minor)
                })
                && is_out.is_none_or(|is_out| it.is_out == is_out)
                && (!only_transfers || matches!(it.source, Source::Transfer(_)))
                && (!only_refunds || history.is_refund(&it.source))
        };
        let (mut found, mut next) = (Vec::new(), None);
        for (searched, item) in all.enumerate() {
            // A clearing's payments share one event, which the cursor cannot split.
            let event = item.event;
            if next.is_some_and(|last| last != event) {
                break;
            }
            found.extend(Some(item).filter(&mut is_wanted));
            if found.len() == limit || only_refunds && searched >= REFUND_SEARCH_MAX {
                next = Some(event);
            }
        }
        journal.sound().map(|()| (found, next))
    })
    .await
}

impl History {
    /// Lists a transaction's online payments and cleared payments, and whether each is outgoing.
    fn lines(&self, transaction: &Transaction) -> Vec<(bool, Source)> {
        let own = Account::Customer(self.account);
        let mut postings = transaction.postings().iter().filter(|it| it.account == own).peekable();
        if transaction.currency() != self.currency || postings.peek().is_none() {
            return Vec::new();
        }
        match transaction.key() {
            // Automatic sweeps between a customer's own accounts are not payments.
            Key::Operation(reference) if lookup::sweep_kind(&reference).is_none() => {
                let transfer = Operation::of(transaction).and_then(Transfer::of);
                Vec::from_iter(transfer.map(|it| (it.from == self.account, Source::Transfer(it))))
            }
            Key::Clearing(debtor, number) | Key::ClearingPaid(debtor, number) => {
                let mut sources = Vec::from_iter(self.cleared(debtor, number).map(Source::Cleared));
                if sources.is_empty() {
                    let minor = postings.rev().map(|it| it.amount.minor());
                    sources.extend(minor.map(|minor| Source::Clearing { debtor, number, minor }));
                }
                sources.into_iter().map(|it| (false, it)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Lists a clearing's payments to the account.
    fn cleared(&self, debtor: BankNumber, number: u32) -> impl Iterator<Item = Cleared> {
        let all = Cleared::of_clearing(&self.past, &self.network, [debtor, self.bank], number);
        all.into_iter()
            .rev()
            .filter(|it| self.devices.iter().any(|own| own.key == it.payment.payee))
    }

    /// Lists the payments that were cleared before the event `before` and are not credited, newest
    /// first.
    fn uncredited(&self, before: u64) -> Vec<Item> {
        let mut items = Vec::new();
        for (debtor, number) in &self.uncredited {
            let own = Vec::from_iter(self.cleared(*debtor, *number));
            let taken = own
                .first()
                .and_then(|it| Cleared::find(&self.past, &self.network, &it.payment.entry));
            if let Some((_, Event { number: event, at, .. })) =
                taken.filter(|it| it.1.number < before)
            {
                let item = |it| Item { event, at, is_out: false, source: Source::Cleared(it) };
                items.extend(own.into_iter().map(item));
            }
        }
        items.sort_by_key(|it| std::cmp::Reverse(it.event));
        items
    }

    /// Returns the total of a line's whole payment, unless the line alone exceeds `max_minor`.
    fn total_minor(&self, sales: &mut Sales, source: &Source, max_minor: u64) -> Option<u64> {
        (source.amount_minor() <= max_minor).then(|| match source {
            Source::Entry(entry) => sales.of(entry).total().minor(),
            Source::Cleared(it) => it.parts(&self.past, &self.network).iter().map(|it| it.1).sum(),
            _ => source.amount_minor(),
        })
    }

    fn is_refund(&self, source: &Source) -> bool {
        match source {
            Source::Entry(entry) => entry.refund_of().is_some(),
            Source::Transfer(transfer) => is_part(&transfer.reference),
            Source::Cleared(it) => it.refund_of(&self.past, &self.network).is_some(),
            Source::Clearing { .. } => false,
        }
    }
}
