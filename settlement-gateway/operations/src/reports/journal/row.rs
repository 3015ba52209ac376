//! Journal report rows: classifies ledger transactions and attributes them to customers and staff.

use crate::dto::journal::Kind;
use crate::reports::statements;
use hundi_gateway_payments::accounts::device_owners::DeviceOwners;
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_payments::accounts::tills::differences;
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_storage::db::external::bookings::Booking;
use hundi_gateway_storage::db::tills;
use hundi_gateway_storage::db::tills::Till;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::chart;
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::base::house::{is_house, is_settlement};
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_journal::account::{Account, CustomerId, Party};
use hundi_journal::debt::first_correction;
use hundi_journal::event::{Change, Event};
use hundi_journal::hold::{Actor, EscrowId, Movement};
use hundi_journal::input::{Operation, OperationKind, is_part};
use hundi_journal::rebuild::is_advance;
use hundi_journal::state::EntryContent;
use hundi_journal::transaction::{Key, Posting, Transaction};
use hundi_ledger::money::Currency;
use hundi_service::money::parse_currency;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Shown in place of a staff login for commands run directly on the gateway host, which need no
/// login.
pub(super) const OPERATOR_LOGIN: &str = "-";

/// One posting (debit or credit) of a transaction.
#[derive(Clone, Copy, Debug)]
pub(super) struct Side {
    /// Kind of ledger account, such as `nostro` or `reserve`.
    pub(super) book: &'static str,
    /// `None` for the accounts of tills and the guarantee provision, which are not in the journal.
    pub(super) account: Option<Account>,
    pub(super) owner: Option<CustomerId>,
    /// For an escrow account that pays out: the customer whose money it was.
    pub(super) payer: Option<CustomerId>,
    /// Amount in minor units: positive for a debit, negative for a credit.
    pub(super) minor: i64,
}

impl Side {
    /// A posting to an account that only reports have.
    fn derived(book: &'static str, minor: i64) -> Self {
        Self { book, account: None, owner: None, payer: None, minor }
    }

    /// Returns the customer to show for this posting. For an escrow account, that is the original
    /// payer when the funds go to the payee, and `None` otherwise.
    pub(super) fn customer(&self) -> Option<CustomerId> {
        self.owner.filter(|it| EscrowId::of(it).is_none()).or(self.payer)
    }

    /// Returns the customer whose number is part of the account's name in the posting file. An escrow
    /// account has none, nor has one that a device can get before its owner is known.
    pub(super) fn holder(&self) -> Option<CustomerId> {
        match self.account? {
            Account::Suspense(_) | Account::PendingIn(Party::Author(_)) => None,
            _ => self.owner.filter(|it| EscrowId::of(it).is_none() && !is_house(it)),
        }
    }

    pub(super) fn general_ledger(&self) -> Option<GeneralLedger> {
        if let Account::Customer(id) = self.account? { GeneralLedger::of(&id) } else { None }
    }
}

/// A report row: a ledger transaction, or a till's cash shortage or surplus.
#[derive(Debug)]
pub(super) struct Row {
    pub(super) at: u64,
    pub(super) kind: Kind,
    pub(super) id: String,
    /// Operation reference, if the transaction is an operation such as a deposit or transfer.
    pub(super) reference: Option<[u8; 16]>,
    pub(super) currency: Currency,
    /// At least two postings, with the largest debit first and the largest credit last.
    pub(super) sides: Vec<Side>,
    /// ID of the audit-logged staff action (change request) behind this row, and the staff member's
    /// login.
    pub(super) change_request: Option<([u8; 16], String)>,
    pub(super) booking: Option<Arc<Booking>>,
    pub(super) recovered: bool,
}

impl Row {
    /// Builds rows for a till's cash shortage or surplus and for later corrections that explain it.
    pub(super) fn from_till(till: &Till, requests: &BTreeMap<[u8; 16], String>) -> Vec<Self> {
        let row = |(at, request, minor): (u64, &str, i64)| {
            let side = Side::derived;
            let mut sides = vec![side(chart::TILL, minor), side(chart::TILL_DIFFERENCE, -minor)];
            sides.sort_by_key(|it| -it.minor);
            let change_request = request.parse::<CustomerId>().ok().map(|CustomerId(request)| {
                let who = requests.get(&request).filter(|who| !who.is_empty());
                (request, who.unwrap_or(&till.teller).clone())
            });
            Some(Self {
                at,
                kind: Kind::Difference,
                id: till.till.clone(),
                reference: None,
                currency: parse_currency(&till.currency).ok()?,
                sides,
                change_request,
                booking: None,
                recovered: false,
            })
        };
        differences(till).into_iter().filter_map(row).collect()
    }

    /// Returns the row's lines in the posting file. What the pool pays is a loss, and uses up as much
    /// of the provision.
    pub(super) fn postings(&self) -> Vec<Side> {
        let pooled =
            self.sides.iter().filter(|it| [chart::POOL, chart::PROVISION].contains(&it.book));
        let lost: i64 = pooled.map(|it| it.minor).sum();
        let moved = [Side::derived(chart::LOSSES, lost), Side::derived(chart::PROVISION, -lost)];
        self.sides.iter().copied().chain(moved.into_iter().filter(|_| lost != 0)).collect()
    }

    /// Returns the name of one of the row's accounts in the posting file.
    pub(super) fn account_name(&self, side: &Side) -> String {
        match (side.holder(), side.account) {
            (Some(holder), _) => {
                format!("{}:{}", side.book, AccountNumber::from_account(&holder).digits())
            }
            (None, Some(account)) => {
                let rail = self.booking.as_ref().map(|it| it.rail.clone());
                chart::name(&account, self.currency, rail.as_slice())
            }
            (None, None) => side.book.to_owned(),
        }
    }

    /// Whether the row changes what a customer owns or owes.
    pub(super) fn concerns(&self, customer: CustomerId) -> bool {
        let debtor = self.booking.as_ref().and_then(|it| it.step).map(|it| CustomerId(it.account));
        self.sides.iter().any(|side| match side.general_ledger() {
            Some(GeneralLedger::Receivable) => debtor == Some(customer),
            _ => [side.owner, side.payer].contains(&Some(customer)),
        })
    }

    /// Returns the source and destination: the largest debit and the largest credit.
    pub(super) fn ends(&self) -> [&Side; 2] {
        [&self.sides[0], &self.sides[self.sides.len() - 1]]
    }

    /// Returns the row's amount: its largest credit, in minor units.
    pub(super) fn minor(&self) -> u64 {
        self.ends()[1].minor.unsigned_abs()
    }

    /// Returns the row's amount, negated for a correction that debits the customer, a till
    /// shortage, or a release of funds reserved for offline spending.
    pub(super) fn signed(&self) -> i64 {
        let [from, to] = self.ends();
        match (self.kind, from.book, to.book) {
            (Kind::Correction, _, "nostro")
            | (Kind::Difference, _, "till")
            | (Kind::Limit, "reserve", _) => to.minor,
            _ => -to.minor,
        }
    }

    /// Returns whether to show the row. Rows that reserve or release funds for offline spending are
    /// hidden unless requested: they are numerous, and the money does not change owner.
    pub(super) fn is_visible(&self, wanted: Option<Kind>) -> bool {
        self.kind != Kind::Limit || wanted.is_some()
    }
}

/// Lookup data for building rows, which the transactions themselves do not contain.
#[derive(Debug)]
pub(super) struct RowContext {
    pub(super) owners: DeviceOwners,
    /// Login of the staff member behind each audit-logged action, by change request ID.
    pub(super) requesters: BTreeMap<[u8; 16], String>,
    /// ID of the staff action (change request) behind each correction of a cash amount.
    pub(super) corrections: BTreeMap<Vec<u8>, [u8; 16]>,
    pub(super) recovered: RecoveryHistory,
}

impl RowContext {
    /// Builds the row of one of an event's transactions. `booking` is the event's, if it has one.
    pub(super) fn row(
        &self,
        event: &Event,
        transaction: &Transaction,
        booking: Option<Arc<Booking>>,
    ) -> Row {
        let mut sides: Vec<Side> = transaction.postings().iter().map(|it| self.side(it)).collect();
        if let [one, other] = &mut sides[..]
            && let (chart::LOSSES, chart::POOL) | (chart::POOL, chart::LOSSES) =
                (one.book, other.book)
        {
            let funding = if one.book == chart::LOSSES { one } else { other };
            *funding = Side::derived(chart::PROVISION, funding.minor);
        }
        // The report shows the first posting as the payer and the last as the payee. A payment on
        // credit adds loan postings of the same amount, so sort those to the middle.
        sides.sort_by_key(|it| {
            let is_lent = matches!(it.book, "customer_loan" | "credit_committed");
            (-it.minor, is_lent == (it.minor > 0))
        });
        if let Change::HoldMoved {
            movement: Movement::Capture | Movement::Redeem(_), payer, ..
        } = event.change
        {
            sides[0].payer = payer;
        }
        let reference =
            if let Key::Operation(reference) = transaction.key() { Some(reference) } else { None };
        let request = match reference.and_then(|it| first_correction(&it)) {
            Some(_) => Operation::of(transaction)
                .and_then(|it| self.corrections.get(&tills::correction_key(&it)).copied()),
            None => match event.change {
                Change::HoldOpened { actor: Actor::Staff(request), .. }
                | Change::HoldMoved { actor: Actor::Staff(request), .. } => request,
                _ => booking.as_ref().map_or(reference, |it| it.request),
            },
        };
        let request = request.and_then(|request| {
            let who = self.requesters.get(&request)?;
            Some((request, if who.is_empty() { OPERATOR_LOGIN.to_owned() } else { who.clone() }))
        });
        let had = |header: &hundi_ledger::record::entry::Header| {
            self.recovered.is_resubmitted(event.number, (&header.author.key, header.sequence()))
        };
        Row {
            at: event.at,
            kind: match &booking {
                Some(booking) => booking_kind(booking, &sides),
                None => kind(event, transaction, &sides, request.is_some()),
            },
            id: id(event, &transaction.key()),
            reference,
            currency: transaction.currency(),
            sides,
            change_request: request,
            booking,
            recovered: self.recovered.is_rebuilt(event.number)
                || matches!(&event.change, Change::Paid { header, .. } if had(&header.header)),
        }
    }

    fn side(&self, posting: &Posting) -> Side {
        let owner = self.owners.account_owner(&posting.account);
        Side {
            book: chart::kind(&posting.account),
            account: Some(posting.account),
            owner: owner.filter(|it| GeneralLedger::of(it).is_none()),
            payer: None,
            minor: saturating_i64(-posting.signed()),
        }
    }
}

/// Builds a row's ID. Rows for a device's offline spending allowances (grants) would all share the
/// device's ID, so they get a suffix: accounting software drops rows with duplicate IDs.
fn id(event: &Event, key: &Key) -> String {
    let id = statements::id(key);
    match key {
        Key::Grant(_, grant) => format!("{id}-{grant}"),
        Key::Release(_, grant, ..) => format!("{id}-{grant}-{}", event.number),
        _ => id,
    }
}

/// Classifies one of a booking's transactions. The customer's part of a step, including what they
/// cannot pay yet, counts as it does in the daily totals.
fn booking_kind(booking: &Booking, sides: &[Side]) -> Kind {
    use GeneralLedger::{Charges, Commission, Losses, Provider, Receivable};
    let has = |kinds: &[GeneralLedger]| {
        sides.iter().filter_map(Side::general_ledger).any(|it| kinds.contains(&it))
    };
    let is_customers = sides.iter().any(|it| it.holder().is_some()) || has(&[Receivable, Losses]);
    match booking.kind {
        kind if kind.is_return() && is_customers => Kind::Refund,
        BookingKind::Reinstatement if is_customers => Kind::Online,
        BookingKind::OpeningBalance => Kind::Bank,
        _ if sides.iter().any(|it| matches!(it.book, "due_to" | "due_from")) => Kind::Clearing,
        _ if has(&[Provider]) && !has(&[Charges, Commission, Losses]) => Kind::Clearing,
        _ => Kind::Bank,
    }
}

fn kind(event: &Event, transaction: &Transaction, sides: &[Side], is_by_staff: bool) -> Kind {
    let reference = match event.cause(transaction) {
        _ if event.sets_aside(transaction) => return Kind::Bank,
        Key::Settle(_)
            if matches!(event.change, Change::Paid { opened: EntryContent::Refund { .. }, .. }) =>
        {
            return Kind::Refund;
        }
        // Payer and payee are the same customer, so this only releases funds reserved for offline
        // spending.
        Key::Settle(_)
            if sides.iter().all(|it| it.owner.is_some() && it.owner == sides[0].owner) =>
        {
            return Kind::Limit;
        }
        Key::Settle(_) => return Kind::Payment,
        Key::Refund(_) | Key::Return(_) => return Kind::Refund,
        Key::Grant(..) | Key::Release(..) => return Kind::Limit,
        Key::Clearing(..) | Key::ClearingPaid(..) => return Kind::Clearing,
        Key::Provisional(_) | Key::Review(_) | Key::Reverse(_) | Key::Suspense(..) => {
            return Kind::Bank;
        }
        Key::Operation(reference) => reference,
    };
    let [out_of, into] = [sides.first(), sides.last()].map(|side| EscrowId::of(&side?.owner?));
    match Operation::of(transaction).map(|it| it.kind) {
        _ if out_of.is_some_and(|escrow| escrow.is_capture(&reference)) => Kind::Online,
        // Escrow movements are reported as internal to the bank, except for the payout to the payee
        // (above) and a refund by the payee.
        _ if out_of.is_some() || into.is_some() && !is_part(&reference) => Kind::Bank,
        _ if is_advance(&reference) || first_correction(&reference).is_some() => Kind::Correction,
        _ if is_part(&reference) => Kind::Refund,
        _ if lookup::sweep_kind(&reference).is_some() => Kind::Rule,
        Some(OperationKind::Fund(_) | OperationKind::Withdraw(_)) if is_settlement(&reference) => {
            Kind::Clearing
        }
        Some(OperationKind::Fund(_)) => Kind::CashIn,
        Some(OperationKind::Withdraw(_)) => Kind::CashOut,
        Some(OperationKind::Transfer { .. }) if is_by_staff => Kind::Transfer,
        Some(OperationKind::Transfer { .. }) => Kind::Online,
        Some(OperationKind::SettleWindow(_) | OperationKind::ReceiveWindow(_)) => Kind::Clearing,
        _ => Kind::Bank,
    }
}
