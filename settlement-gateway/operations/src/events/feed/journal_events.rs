//! Converts events in the ledger's internal log (journal) to the API's feed events, and determines
//! which accounts may see each.

use super::cursor::Cursor;
use super::{BROADCAST_ACCOUNT, RESTORED};
use crate::reports::statements;
use hundi_gateway_payments::accounts::device_owners::DeviceOwners;
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_payments::view::Transfer;
use hundi_gateway_payments::view::cleared::Cleared;
use hundi_gateway_payments::view::offline::is_payment;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_storage::db::feed::Event;
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::base::house::{is_savings, is_settlement};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::events::Posting;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::debt::first_correction;
use hundi_journal::event::{Change, Event as JournalEvent};
use hundi_journal::hold::{Ending, EscrowId};
use hundi_journal::input::{Operation, OperationKind, is_part};
use hundi_journal::past::{EventHistory, Topic};
use hundi_journal::rebuild::is_advance;
use hundi_journal::state::EntryContent;
use hundi_journal::transaction::{Key, Transaction};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, PublicKey};
use hundi_ledger::record::checkpoint::Outcome;
use std::collections::BTreeSet;

/// A snapshot of the durably committed journal, with the lookups needed to build feed events.
#[derive(Debug)]
pub(super) struct JournalSnapshot {
    pub(super) past: EventHistory,
    pub(super) network: NetworkId,
    /// The number of the event that upgraded the ledger to storage format 2. From there on, webhook
    /// delivery ids derive from an event's content instead of its feed position.
    pub(super) format_since: Option<u64>,
    bank: BankNumber,
    owners: DeviceOwners,
    recovered: RecoveryHistory,
}

/// A feed event's type, the id of the payment, device or account it concerns, and the devices whose
/// owners receive it.
type Classification = (String, String, Vec<PublicKey>);

impl JournalSnapshot {
    pub(super) async fn capture(app: &Service) -> Result<Self, Problem> {
        let (past, format_since) =
            app.bank.ask(|bank| (bank.past().clone(), bank.format_since())).await?;
        let (owners, recovered) =
            (DeviceOwners::load(app).await?, RecoveryHistory::load(app).await?);
        Ok(Self { past, format_since, network: app.network, bank: app.number, owners, recovered })
    }

    /// Converts an internal ledger event to an API feed event. Returns `None` for events that are
    /// not published; those that move money always are.
    pub(super) fn feed_event(&self, event: &JournalEvent, with_postings: bool) -> Option<Event> {
        self.build_event(refund_leg(event, 0).as_ref().unwrap_or(event), with_postings)
    }

    /// Builds the feed events that directly follow a journal event's own: for a refund's second
    /// transfer, from escrow to the original payer; for each payment of an incoming clearing; and for
    /// vouchers that are all redeemed.
    pub(super) fn further_events(&self, event: &JournalEvent) -> Vec<Event> {
        let announce = |kind: &str, id: String, account: Option<CustomerId>| Event {
            accounts: Vec::from_iter(account.map(|it| it.to_string())),
            recovered: self.recovered.is_rebuilt(event.number),
            ..Cursor::from_journal_event(event).event(kind, id, event.at)
        };
        let of_cleared = |all: Vec<Cleared>, state: &str| {
            let each = all.iter().filter(|it| it.debtor != self.bank).map(|it| {
                let what = it.refund_of(&self.past, &self.network).map_or("payment", |_| "refund");
                let payee = self.owners.device_owner(&it.payment.payee);
                announce(&format!("{what}.{state}"), it.payment.entry.to_string(), payee)
            });
            Vec::from_iter(each)
        };
        let mut all = match event.change {
            Change::ClearingTaken { ref record } => {
                of_cleared(Cleared::decode(&self.network, record), "pending")
            }
            Change::ClearingPaid { bank, to, number } if to == self.bank => of_cleared(
                Cleared::of_clearing(&self.past, &self.network, [bank, to], number),
                "settled",
            ),
            Change::HoldEnded { pot, ending: Ending::Captured, .. } => {
                let bought = self.past.operation(&self.network, pot.filling());
                let bought = bought.and_then(|it| Transfer::of(Operation::of(&it)?));
                let paid = |it: Transfer| {
                    announce("voucher.paid", PaymentId(it.reference).to_string(), Some(it.from))
                };
                Vec::from_iter(bought.map(paid))
            }
            _ => Vec::from_iter(refund_leg(event, 1).and_then(|it| self.build_event(&it, true))),
        };
        for (offset, further) in (1..).zip(&mut all) {
            let cursor = Cursor { sequence: further.sequence + offset, at: event.at, tag: 0 };
            (further.sequence, further.cursor) = (cursor.sequence, cursor.to_string());
        }
        all
    }

    fn build_event(&self, event: &JournalEvent, with_postings: bool) -> Option<Event> {
        let (kind, id, devices) = self.classify(event)?;
        let mut feed_event = Cursor::from_journal_event(event).event(&kind, id, event.at);
        feed_event.accounts =
            self.accounts(event, &devices).iter().map(CustomerId::to_string).collect();
        feed_event.recovered = self.recovered.is_rebuilt(event.number)
            || matches!(&event.change, Change::Paid { header, .. }
                if self.recovered.is_resubmitted(event.number, (&header.header.author.key, header.header.sequence())));
        for transaction in event.transactions.iter().filter(|_| with_postings) {
            feed_event.postings.extend(transaction.postings().iter().map(|it| {
                let owner = self.owners.account_owner(&it.account);
                let general = owner.as_ref().and_then(GeneralLedger::of);
                Posting {
                    book: general.map_or(it.account.kind(), GeneralLedger::name).to_owned(),
                    account: owner.filter(|_| general.is_none()).map(|it| it.to_string()),
                    currency: transaction.currency().code(),
                    amount_minor: saturating_i64(it.signed()),
                }
            }));
        }
        Some(feed_event)
    }

    /// Returns a copy of the event for each account that should see it but would not find it
    /// through the ledger's index. The caller stores these in the database, so that each account's
    /// feed is complete.
    pub(super) fn unindexed_events(&self, event: &JournalEvent) -> Vec<(CustomerId, Event)> {
        let mut postings = event.transactions.iter().flat_map(Transaction::postings);
        if matches!(event.change, Change::Operated)
            && postings.all(|it| matches!(it.account, Account::Customer(_)))
        {
            // The common case: a transfer is indexed under both accounts.
            return Vec::new();
        }
        let Some((.., devices)) = self.classify(event) else { return Vec::new() };
        let mut accounts = self.accounts(event, &devices);
        accounts
            .extend(matches!(event.change, Change::Restored { .. }).then_some(BROADCAST_ACCOUNT));
        event.topics(&self.network, |topic| match topic {
            Topic::Customer(account) => _ = accounts.remove(&account),
            Topic::Author(device) => {
                _ = self.owners.device_owner(&device).map(|it| accounts.remove(&it))
            }
            _ => {}
        });
        accounts.into_iter().filter_map(|it| Some((it, self.feed_event(event, false)?))).collect()
    }

    fn accounts(&self, event: &JournalEvent, devices: &[PublicKey]) -> BTreeSet<CustomerId> {
        let postings = event.transactions.iter().flat_map(Transaction::postings);
        let posted = postings.filter_map(|it| self.owners.account_owner(&it.account));
        let opened = if let Change::CustomerOpened { customer } = event.change {
            Some(customer)
        } else {
            None
        };
        let named = devices.iter().filter_map(|it| self.owners.device_owner(it)).chain(opened);
        let is_account =
            |it: &CustomerId| EscrowId::of(it).is_none() && GeneralLedger::of(it).is_none();
        posted.chain(named).filter(is_account).collect()
    }

    fn classify(&self, event: &JournalEvent) -> Option<Classification> {
        let of_device = |kind: &str, key: PublicKey| {
            Some((kind.to_owned(), AuthorId { bank: self.bank, key }.to_string(), vec![key]))
        };
        match &event.change {
            // A recall returns part of the offline limit to the account.
            Change::Paid { header, opened, .. } if opened.payee() == header.header.author => {
                of_device("limit.released", header.header.author.key)
            }
            Change::Paid { entry, header, opened, .. } => {
                Some(classify_entry(entry, Some(header.header.author.key), Some(opened), "settled"))
            }
            Change::Decided { entry, outcome, .. } => {
                self.classify_deferred(event, entry, outcome_suffix(*outcome))
            }
            Change::PaidProvisionally { entry, .. } => {
                self.classify_deferred(event, entry, "provisional")
            }
            Change::CustomerOpened { customer } if EscrowId::of(customer).is_none() => {
                Some(("account.opened".to_owned(), customer.to_string(), Vec::new()))
            }
            Change::Restored { .. } => Some((RESTORED.to_owned(), String::new(), Vec::new())),
            Change::Enrolled { author, sealing, .. } if !terminal_key::is_pair(author, sealing) => {
                of_device("device.added", *author)
            }
            Change::Frozen { author, .. } => of_device("device.frozen", *author),
            Change::Contradicted { author, proof: Some(_), .. } => {
                of_device("review.opened", *author)
            }
            Change::CaseClosed { author } => of_device("review.closed", *author),
            Change::GrantIssued { grant, .. } => of_device("limit.granted", grant.author.key),
            change => {
                let first = event.transactions.first()?;
                if let Key::Release(author, ..) = first.key() {
                    return of_device("limit.released", author.key);
                }
                let kind = match change {
                    Change::ClearingTaken { .. } => "clearing.taken",
                    Change::ClearingPaid { .. } => "clearing.paid",
                    // Use the generic type for a currency exchange (several transactions), which is
                    // announced by separate events.
                    Change::Operated if event.transactions.len() > 1 => "books.posted",
                    // A refund through a rail is announced when its outcome is known.
                    Change::HoldOpened { .. } if is_refund(first) => "books.posted",
                    // A booking is not a payment, even if it begins with the customer's transfer.
                    Change::Noted { .. } if !is_refund(first) => "books.posted",
                    _ => Operation::of(first)
                        .and_then(|it| operation_event_type(&it))
                        .unwrap_or("books.posted"),
                };
                Some((kind.to_owned(), statements::id(&first.key()), Vec::new()))
            }
        }
    }

    /// Builds the feed event type and recipients for an offline payment that did not settle on
    /// arrival. The ledger event with its outcome names neither payer nor payee, so they are looked
    /// up in the payment's earlier events. A limit request or a close has no event.
    fn classify_deferred(
        &self,
        event: &JournalEvent,
        entry: &Hash,
        outcome: &str,
    ) -> Option<Classification> {
        let (mut payer, mut body) = (None, None);
        for earlier in
            self.past.about(&self.network, &Topic::Entry(*entry), event.number, usize::MAX)
        {
            match earlier.change {
                Change::Paid { header, opened, .. } => {
                    (payer, body) = (Some(header.header.author.key), Some(opened))
                }
                Change::HeaderReceived { header } | Change::EntryReceived { header, .. } => {
                    if !is_payment(&header.header) && event.transactions.is_empty() {
                        return None;
                    }
                    payer = Some(header.header.author.key);
                }
                Change::EntryOpened { opened, .. } => body = Some(opened),
                _ => {}
            }
        }
        Some(classify_entry(entry, payer, body.as_ref(), outcome))
    }
}

/// Extracts one of a refund's two transfers, through escrow or the exchange accounts, as a separate
/// event. Each party then gets an event whose id matches the transfer on their own statement. The
/// bank's own transfers stay with the first.
fn refund_leg(event: &JournalEvent, leg: usize) -> Option<JournalEvent> {
    let (Change::RefundPosted { .. } | Change::Noted { .. }) = event.change else { return None };
    let own = event.transactions.get(leg).filter(|it| is_refund(it))?;
    let others = event.transactions.iter().filter(|it| leg == 0 && !is_refund(it));
    let transactions = [own].into_iter().chain(others).cloned().collect();
    Some(JournalEvent { transactions, ..event.clone() })
}

fn is_refund(transaction: &Transaction) -> bool {
    matches!(transaction.key(), Key::Operation(reference) if is_part(&reference))
}

fn classify_entry(
    entry: &Hash,
    payer: Option<PublicKey>,
    body: Option<&EntryContent>,
    outcome: &str,
) -> Classification {
    let what = if matches!(body, Some(EntryContent::Refund { .. })) { "refund" } else { "payment" };
    let devices = payer.into_iter().chain(body.map(|it| it.payee().key));
    (format!("{what}.{outcome}"), entry.to_string(), devices.collect())
}

fn outcome_suffix(outcome: Outcome) -> &'static str {
    let word = hundi_gateway_types::base::format::outcome(outcome);
    word.split_once('_').map_or(word, |(rejected, _)| rejected)
}

fn operation_event_type(Operation { kind, reference, .. }: &Operation) -> Option<&'static str> {
    Some(match kind {
        _ if is_advance(reference) || first_correction(reference).is_some() => "cash.corrected",
        _ if is_part(reference) => "refund.settled",
        _ if lookup::sweep_kind(reference).is_some() => "rule.applied",
        // Money from savings is no sale. Its external payment has events of its own.
        _ if is_settlement(reference) || is_savings(reference) => return None,
        OperationKind::Fund(_) => "cash.in",
        OperationKind::Withdraw(_) => "cash.out",
        OperationKind::Transfer { .. } if EscrowId::of_share(reference).is_some() => "share.held",
        OperationKind::Transfer { to, .. }
            if EscrowId::of(to).is_some_and(|it| it.filling() == *reference) =>
        {
            "voucher.issued"
        }
        OperationKind::Transfer { to, .. } if EscrowId::of(to).is_some() => "payment.held",
        OperationKind::Transfer { .. } => "payment.settled",
        _ => return None,
    })
}
