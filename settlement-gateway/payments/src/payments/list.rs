//! Payment history: an account's online and offline payments in one list, for the back office,
//! phones and API clients.

use super::online_history::{OnlineHistory, OnlinePayment};
use crate::accounts::manage::find;
use crate::dto::payments::{Payment as PaymentResponse, Payments};
use crate::offline::settlement_status::standing_name;
use crate::policy::via::{self, LabelledPayments};
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, find as search};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::numeric_cursor;
use hundi_gateway_types::base::bounds::STATEMENT_LINES_MAX;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::payments::Payment;
use hundi_journal::state::EntryContent;
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::money::Currency;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![search("/v1/accounts/{id}/payments", "List an account's payments", list).scopes(&[Read])]
}

/// How many of an account's newest payments are searched for a payment ID. One is not enough: other
/// payments may have arrived while the wanted one was waiting to settle.
const RECENT_SEARCH_MAX: usize = 200;
/// How many payments are searched for one page of refunds.
const REFUND_SEARCH_MAX: usize = 20_000;

/// Filter and pagination parameters for an account's payments.
#[derive(Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct PaymentFilter {
    /// Only payments of exactly this amount, in minor units.
    pub amount_minor: Option<u64>,
    /// Only payments that reached the bank at or after this time, in Unix seconds.
    from: Option<u64>,
    /// Only payments that reached the bank at or before this time, in Unix seconds.
    to: Option<u64>,
    /// Pagination cursor: the `next` value of the previous page.
    #[serde(alias = "after", default, deserialize_with = "numeric_cursor")]
    before: Option<u64>,
    /// Maximum number of payments to return.
    limit: Option<usize>,
    /// Only outgoing (`true`) or only incoming (`false`) payments.
    #[serde(skip)]
    is_out: Option<bool>,
    #[serde(skip)]
    only_refunds: bool,
}

impl PaymentFilter {
    /// Selects one page of refunds, which may be short or empty although more follow.
    pub(crate) fn refunds(before: Option<u64>, limit: usize) -> Self {
        Self { before, limit: Some(limit), only_refunds: true, ..Self::default() }
    }

    /// Selects one page of outgoing or incoming payments since the time `from`.
    pub fn by_direction(is_out: bool, from: u64, before: Option<u64>, limit: usize) -> Self {
        Self {
            from: Some(from),
            before,
            limit: Some(limit),
            is_out: Some(is_out),
            ..Self::default()
        }
    }
}

async fn list(
    Call { app, at: account, .. }: Call,
    wanted: PaymentFilter,
) -> Result<LabelledPayments, Problem> {
    let (customer, row) = find(&app, &account).await?;
    via::label(&app, load_page(&app, (customer, row.currency), wanted).await?).await
}

/// Lists payments for the account's owner. For offline payments, hides the counterparty's account,
/// and also their name unless they have chosen to show it.
pub async fn list_for_owner(
    app: &Service,
    account: (CustomerId, Currency),
    wanted: PaymentFilter,
) -> Result<Payments, Problem> {
    let mut list = load_page(app, account, wanted).await?;
    let device = |it: &PaymentResponse| Some(it.other.as_ref()?.parse::<AuthorId>().ok()?.key);
    let devices: Vec<PublicKey> = list.payments.iter().filter_map(device).collect();
    if devices.is_empty() {
        return Ok(list);
    }
    let mut terminals = devices.clone();
    let terminals = app.bank.ask(move |bank| {
        terminals.retain(|key| terminal_key::is_terminal(bank, key));
        terminals
    });
    let terminals = terminals.await?;
    let standings = app.with_journal(move |journal| journal.standings(Some(&devices))).await?;
    let named: BTreeSet<PublicKey> = standings
        .into_iter()
        .filter(|(_, device_status)| device_status.is_named)
        .map(|(key, _)| key)
        .chain(terminals)
        .collect();
    for payment in &mut list.payments {
        let Some(key) = device(payment) else { continue };
        payment.other_account = None;
        payment.other_name.take_if(|_| !named.contains(&key));
    }
    Ok(list)
}

/// Finds a payment by ID among the most recent ones up to journal event `event`, in the account
/// owner's view.
pub async fn find_recent(
    app: &Service,
    account: (CustomerId, Currency),
    event: u64,
    id: &str,
) -> Result<Option<PaymentResponse>, Problem> {
    // The payment is usually the newest, so try a page of one first.
    for limit in [1, RECENT_SEARCH_MAX] {
        let wanted = PaymentFilter {
            before: Some(event + 1),
            limit: Some(limit),
            ..PaymentFilter::default()
        };
        if let Some(found) =
            list_for_owner(app, account, wanted).await?.payments.into_iter().find(|it| it.id == id)
        {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

async fn load_page(
    app: &Service,
    (customer, currency): (CustomerId, Currency),
    wanted: PaymentFilter,
) -> Result<Payments, Problem> {
    let PaymentFilter { amount_minor, from, to, before, limit, is_out, only_refunds } = wanted;
    let limit = limit.unwrap_or(STATEMENT_LINES_MAX);
    if !(1..=STATEMENT_LINES_MAX).contains(&limit) {
        let detail = format!("the page size must be from 1 to {STATEMENT_LINES_MAX} payments");
        return Err(Problem::input(detail));
    }
    let (from, to) = (from.unwrap_or(0), to.unwrap_or(u64::MAX));
    let before = before.unwrap_or(u64::MAX);
    let read = move |bank: &Bank| {
        let online = OnlineHistory::snapshot(bank, customer, currency, before);
        (bank.payments(customer, before), online)
    };
    let (signed, online) = app.bank.ask(read).await?;
    // Reading payments from storage is slow, so keep it off the single thread that posts to the
    // ledger.
    let found = app.with_journal(move |journal| {
        let mut signed = signed.map(|it| HistoryItem::Offline(Box::new(it))).peekable();
        let mut online = online.lines(from).map(HistoryItem::Online).peekable();
        // Merge the offline and online payments, both already sorted newest first.
        let both = std::iter::from_fn(|| {
            let next =
                signed.peek().map(HistoryItem::event) > online.peek().map(HistoryItem::event);
            if next { signed.next() } else { online.next() }
        });
        let in_time = both.skip_while(|it| it.at() > to).take_while(|it| it.at() >= from);
        let matches_filter = |it: &HistoryItem| {
            amount_minor.is_none_or(|minor| it.minor() == minor)
                && is_out.is_none_or(|is_out| it.is_out() == is_out)
                && (!only_refunds || it.is_refund())
        };
        let (mut found, mut next) = (Vec::new(), None);
        for (searched, item) in in_time.enumerate() {
            // A clearing's payments share one event, which the cursor cannot split.
            let event = item.event();
            if next.is_some_and(|last| last != event) {
                break;
            }
            found.extend(Some(item).filter(matches_filter));
            if found.len() == limit || only_refunds && searched >= REFUND_SEARCH_MAX {
                next = Some(event);
            }
        }
        journal.sound().map(|()| (found, next))
    });
    let (found, next) = found.await?;
    let devices = found.iter().filter_map(|it| match it {
        HistoryItem::Offline(payment) => counterparty_device(payment),
        HistoryItem::Online(_) => None,
    });
    let owners = device_owners(app, devices.collect()).await?;
    let mut payments = Vec::with_capacity(found.len());
    for found in found {
        payments.push(match found {
            HistoryItem::Offline(payment) => render(&payment, &owners),
            HistoryItem::Online(paid) => paid.render(app).await?,
        });
    }
    Ok(Payments { account: customer.to_string(), currency: currency.code(), payments, next })
}

/// An item of the payment history: a device-signed offline payment or an online payment.
enum HistoryItem {
    Offline(Box<Payment>),
    Online(OnlinePayment),
}

impl HistoryItem {
    fn event(&self) -> u64 {
        match self {
            HistoryItem::Offline(payment) => payment.event,
            HistoryItem::Online(paid) => paid.event,
        }
    }

    fn at(&self) -> u64 {
        match self {
            HistoryItem::Offline(payment) => payment.at,
            HistoryItem::Online(paid) => paid.at,
        }
    }

    fn is_out(&self) -> bool {
        match self {
            HistoryItem::Offline(payment) => payment.outgoing,
            HistoryItem::Online(paid) => paid.is_out,
        }
    }

    fn is_refund(&self) -> bool {
        match self {
            HistoryItem::Offline(it) => {
                matches!(it.entry.opened, Some(EntryContent::Refund { .. }))
            }
            HistoryItem::Online(paid) => paid.is_refund(),
        }
    }

    fn minor(&self) -> u64 {
        match self {
            HistoryItem::Offline(payment) => payment.sum().minor(),
            HistoryItem::Online(paid) => paid.minor,
        }
    }
}

/// Returns the payee's device for an outgoing offline payment, or the payer's for an incoming one.
fn counterparty_device(payment: &Payment) -> Option<AuthorId> {
    match payment.outgoing {
        true => payment.entry.opened.map(|opened| opened.payee()),
        false => Some(payment.entry.header.header.author),
    }
}

/// Maps each device of this bank to its account and the account holder's name.
async fn device_owners(
    app: &Service,
    devices: Vec<AuthorId>,
) -> Result<BTreeMap<AuthorId, (CustomerId, String)>, Problem> {
    let of_bank = app.bank.ask(move |bank| {
        let own = devices.into_iter().filter(|device| device.bank == bank.number());
        let owned = own.filter_map(|it| Some((it, bank.authors().get(&it.key)?.customer)));
        owned.collect::<BTreeMap<AuthorId, CustomerId>>()
    });
    let of_bank = of_bank.await?;
    let named = app.with_db(move |db| {
        let mut owners = BTreeMap::new();
        for (device, customer) in of_bank {
            let row = db.account(&customer)?;
            owners.extend(row.map(|row| (device, (customer, row.name))));
        }
        Ok(owners)
    });
    named.await
}

fn render(payment: &Payment, owners: &BTreeMap<AuthorId, (CustomerId, String)>) -> PaymentResponse {
    let other = counterparty_device(payment);
    let owner = other.as_ref().and_then(|device| owners.get(device));
    let (request, refund_of) = match payment.entry.opened {
        Some(EntryContent::Payment { request, .. }) => (Some(request.to_string()), None),
        Some(EntryContent::Refund { original, .. }) => (None, Some(original.to_string())),
        None => (None, None),
    };
    PaymentResponse {
        id: payment.id.to_string(),
        at: payment.at,
        direction: if payment.outgoing { "out" } else { "in" }.to_owned(),
        kind: if refund_of.is_some() { "refund" } else { "payment" }.to_owned(),
        amount_minor: payment.sum().minor(),
        standing: standing_name(&payment.entry.standing).to_owned(),
        other: other.map(|device| device.to_string()),
        other_account: owner.map(|(customer, _)| customer.to_string()),
        other_name: owner.map(|(_, name)| name.clone()),
        // The bank cannot read the memos of offline payments, which are encrypted.
        memo: None,
        by_bank: false,
        request,
        refund_of,
        hold: None,
        held_until: None,
        review: None,
        voucher: None,
    }
}
