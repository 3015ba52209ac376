//! Payment history: an account's online and offline payments in one list, for the back office,
//! phones and API clients. `history` finds the lines, and [`crate::view`] their payments.

mod history;

use super::payment_codes;
use crate::accounts::manage::find;
use crate::dto::payments::{Payment, Payments};
use crate::policy::via;
use crate::view::names::{self, Counterparty, Reader};
use crate::view::offline::standing_name;
use crate::view::{self, Source, Transfer, View, cleared};
use history::Item;
use hundi_api::payment::{Method, PaymentStatus};
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, find as search};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::numeric_cursor;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::review_holds::{reads_as_held, review_state};
use hundi_gateway_storage::db::holds::convert;
use hundi_gateway_storage::db::{change_requests, if_migrated, payments};
use hundi_gateway_types::base::bounds::STATEMENT_LINES_MAX;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Hold, Purpose};
use hundi_journal::input::is_part;
use hundi_journal::state::EntryContent;
use hundi_ledger::money::Currency;
use serde::Deserialize;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![search("/v1/accounts/{id}/payments", "List an account's payments", list).scopes(&[Read])]
}

/// How many of an account's newest payments are searched for a payment ID. One is not enough: other
/// payments may have arrived while the wanted one was waiting to settle.
const RECENT_SEARCH_MAX: usize = 200;

/// Returns the ID of a row's entry or transfer.
pub fn line_id(row: &Payment) -> String {
    row.cleared.map_or_else(|| row.id.clone(), |it| it.entry.to_string())
}

/// Filter and pagination parameters for an account's payments.
#[derive(Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct PaymentFilter {
    /// Only payments of exactly this amount, in minor units: in total, or in one part.
    amount_minor: Option<u64>,
    /// Lists an offline payment in several parts as one row, with its total. Pages can then be short.
    #[serde(default)]
    whole: bool,
    /// Only payments that reached the bank at or after this time, in Unix seconds.
    from: Option<u64>,
    /// Only payments that reached the bank at or before this time, in Unix seconds.
    to: Option<u64>,
    /// Pagination cursor: the `next` value of the previous page.
    // Wallets and generated clients of 0.2.0 send `before`.
    #[serde(alias = "before", default, deserialize_with = "numeric_cursor")]
    after: Option<u64>,
    /// Maximum number of payments to return.
    limit: Option<usize>,
    /// Only outgoing (`true`) or only incoming (`false`) payments.
    #[serde(skip)]
    is_out: Option<bool>,
    #[serde(skip)]
    only_refunds: bool,
    /// Leaves out offline payments.
    #[serde(skip)]
    only_transfers: bool,
    /// Leaves out other banks' payments until they are credited.
    #[serde(skip)]
    only_credited: bool,
}

impl PaymentFilter {
    /// Selects one page of refunds, which may be short or empty although more follow.
    pub(crate) fn refunds(after: Option<u64>, limit: usize) -> Self {
        Self { after, limit: Some(limit), only_refunds: true, ..Self::default() }
    }

    /// Selects the newest online payments since the time `from`.
    pub(crate) fn transfers(from: u64, limit: usize) -> Self {
        let (from, limit) = (Some(from), Some(limit));
        Self { from, limit, only_transfers: true, only_credited: true, ..Self::default() }
    }

    /// Selects one page of outgoing or incoming payments since the time `from`.
    pub fn by_direction(is_out: bool, from: u64, after: Option<u64>, limit: usize) -> Self {
        Self {
            from: Some(from),
            after,
            limit: Some(limit),
            is_out: Some(is_out),
            ..Self::default()
        }
    }
}

async fn list(
    Call { app, at: account, .. }: Call,
    wanted: PaymentFilter,
) -> Result<Payments, Problem> {
    let (customer, row) = find(&app, &account).await?;
    load_page(&app, (customer, row.currency), Reader::Staff, wanted).await
}

/// Lists payments for the account's owner.
pub async fn list_for_owner(
    app: &Service,
    account: (CustomerId, Currency),
    wanted: PaymentFilter,
) -> Result<Payments, Problem> {
    load_page(app, account, Reader::Customer, wanted).await
}

/// Lists payments for one of the account's phones. A wallet knows another bank's payment by its
/// entry, and takes any that is listed as credited.
pub async fn list_for_phone(
    app: &Service,
    account: (CustomerId, Currency),
    wanted: PaymentFilter,
) -> Result<Payments, Problem> {
    let mut page =
        list_for_owner(app, account, PaymentFilter { only_credited: true, ..wanted }).await?;
    page.payments.iter_mut().for_each(|row| row.id = line_id(row));
    Ok(page)
}

/// Finds a payment by ID among the most recent ones up to journal event `event`, in the account
/// owner's view.
pub async fn find_recent(
    app: &Service,
    account: (CustomerId, Currency),
    event: u64,
    id: &str,
) -> Result<Option<Payment>, Problem> {
    // The payment is usually the newest, so try a page of one first.
    for limit in [1, RECENT_SEARCH_MAX] {
        let wanted = PaymentFilter {
            after: Some(event + 1),
            limit: Some(limit),
            ..PaymentFilter::default()
        };
        let rows = list_for_owner(app, account, wanted).await?.payments;
        if let Some(found) = rows.into_iter().find(|it| it.id == id) {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

async fn load_page(
    app: &Service,
    (account, currency): (CustomerId, Currency),
    reader: Reader,
    wanted: PaymentFilter,
) -> Result<Payments, Problem> {
    let limit = wanted.limit.unwrap_or(STATEMENT_LINES_MAX);
    if !(1..=STATEMENT_LINES_MAX).contains(&limit) {
        let detail = format!("the page size must be from 1 to {STATEMENT_LINES_MAX} payments");
        return Err(Problem::input(detail));
    }
    let is_whole = wanted.whole;
    let (items, next) = history::read(app, (account, currency), wanted, limit).await?;
    let sources = Vec::from_iter(items.iter().map(|it| it.source.clone()));
    let views = view::load_all(app, &sources).await?;
    let parties = sources.iter().map(|it| it.counterparty(account)).collect();
    let others = names::resolve(app, (account, reader), parties).await?;
    let delegates = via::find(app, sources.iter().map(Source::reference).collect()).await?;
    let notes = transfer_notes(app, sources).await?;
    let mut payments = Vec::with_capacity(items.len());
    for ((item, view), (other, (via, notes))) in
        items.into_iter().zip(views).zip(others.into_iter().zip(delegates.into_iter().zip(notes)))
    {
        let (memo, by_bank) = notes;
        let memo = view.step.as_ref().map(|it| lookup::step_memo(app, it)).or(memo);
        let (is_first, standing) = (view.is_first, view.standing);
        let mut row = Payment { memo, by_bank, via, ..render(&item, view, other) };
        if is_whole && row.whole.method == Method::Offline {
            (row.amount_minor, row.status) = (row.whole.total_minor, row.whole.payment_status);
            let cleared =
                if row.status == PaymentStatus::Pending { "submitted" } else { "settled" };
            standing.unwrap_or(cleared).clone_into(&mut row.standing);
        }
        payments.extend((is_first || !is_whole).then_some(row));
    }
    Ok(Payments { account: account.to_string(), currency: currency.code(), payments, next })
}

/// Returns each line's memo, and whether staff made it. The memos of offline payments are encrypted.
async fn transfer_notes(
    app: &Service,
    sources: Vec<Source>,
) -> Result<Vec<(Option<String>, bool)>, Problem> {
    app.with_db(move |db| {
        let notes = sources.iter().map(|source| {
            let Source::Transfer(Transfer { reference, from, to, .. }) = source else {
                return Ok((None, false));
            };
            // For a refund, the original payer is the account being credited.
            let payer = if is_part(reference) { to } else { from };
            let memo = if_migrated(payments::memo_of(db, reference, payer))?;
            Ok((memo, change_requests::exists(db, reference)?))
        });
        notes.collect()
    })
    .await
}

fn render(item: &Item, view: View, other: Counterparty) -> Payment {
    let (id, standing, request) = match &item.source {
        Source::Entry(entry) => {
            let request = match entry.opened {
                Some(EntryContent::Payment { request, .. }) => Some(request),
                _ => None,
            };
            (entry.claim.id.to_string(), standing_name(&entry.standing), request)
        }
        Source::Transfer(Transfer { reference, .. }) => {
            (PaymentId(*reference).to_string(), "settled", payment_codes::request(reference))
        }
        Source::Cleared(cleared::Cleared { debtor, number, .. })
        | Source::Clearing { debtor, number, .. } => {
            (cleared::clearing_id(*debtor, *number), cleared::standing(&view), None)
        }
    };
    let mut line = Payment {
        id,
        created_at: item.at,
        at: item.at,
        status: view.status,
        whole: view.payment,
        direction: if item.is_out { "out" } else { "in" }.to_owned(),
        kind: if view.refund_id.is_some() { "refund" } else { "payment" }.to_owned(),
        amount_minor: item.source.amount_minor(),
        standing: standing.to_owned(),
        other: other.device.map(|it| it.to_string()),
        other_account: other.account.map(|it| it.to_string()),
        other_name: other.name,
        memo: None,
        by_bank: false,
        is_cash: view.is_cash,
        request: request.map(|it| it.to_string()),
        refund_of: view.refund_of,
        hold: None,
        held_until: None,
        review: None,
        voucher: None,
        refund_id: view.refund_id,
        capture_before: view.capture_before,
        via: None,
        step: view.step,
        cleared: if let Source::Cleared(it) = &item.source { Some(it.payment) } else { None },
    };
    if let Some(hold) = &view.hold {
        add_hold(&mut line, hold);
    }
    line
}

fn add_hold(line: &mut Payment, hold: &Hold) {
    let (terms, is_external) = (&hold.terms, hold.terms.purpose == convert::EXTERNAL);
    match terms.purpose {
        Purpose::Shares { .. } => line.hold = Some(PaymentId(terms.reference).to_string()),
        // A pending external payment or an uncaptured order payment is not under review.
        _ if is_external && hold.end.is_none() || line.capture_before.is_some() => {}
        Purpose::Payment { .. } => line.review = reads_as_held(hold).then(|| review_state(hold)),
        Purpose::Sheet(_) | Purpose::Cover { .. } => line.voucher = terms.number(),
    }
    if line.direction == "out" && hold.end.is_none() && line.voucher.is_none() {
        line.held_until = terms.deadline;
        // An external payment has no deadline: it waits for its provider.
        if is_external {
            "submitted".clone_into(&mut line.standing);
        }
    }
}
