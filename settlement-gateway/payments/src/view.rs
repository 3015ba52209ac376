//! Builds the [`Payment`] model from the books, for every API, statement and report. Nothing here is
//! stored, so a restore cannot make it stale.
//!
//! `offline` reads entries, `cleared` the entries that other banks have cleared, and `transfer` all
//! online payments. `names` alone decides which names a reader sees.

pub mod cleared;
pub mod names;
pub mod offline;
mod transfer;

pub(crate) use transfer::hold_reason;

use crate::accounts::agents;
use crate::policy::offline_review;
use cleared::Cleared;
use hundi_api::payment::{Leg, Method, Payment, PaymentStatus};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::dto::bookings::StepLine;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::Hold;
use hundi_journal::input::{Operation, OperationKind};
use hundi_journal::state::EntryState;
use hundi_ledger::id::{BankNumber, Hash};
use names::Party;
use offline::Entries;

/// The books' record of one line of a payment.
#[derive(Clone, Debug)]
pub enum Source {
    Entry(Box<EntryState>),
    Transfer(Transfer),
    Cleared(Cleared),
    /// A credit from a clearing that the journal has not indexed, as before format 7.
    Clearing {
        debtor: BankNumber,
        number: u32,
        minor: u64,
    },
}

#[derive(Clone, Copy, Debug)]
pub struct Transfer {
    pub reference: [u8; 16],
    pub from: CustomerId,
    pub to: CustomerId,
    pub minor: u64,
}

impl Transfer {
    pub fn of(Operation { kind, amount, reference, .. }: Operation) -> Option<Self> {
        let OperationKind::Transfer { from, to } = kind else { return None };
        Some(Self { reference, from, to, minor: amount.minor() })
    }

    /// Returns the end that is not `own`.
    pub fn other(&self, own: CustomerId) -> CustomerId {
        if self.from == own { self.to } else { self.from }
    }
}

impl Source {
    /// Returns the amount of this line, in minor units.
    pub fn amount_minor(&self) -> u64 {
        match self {
            Self::Entry(entry) => entry.sum().minor(),
            Self::Cleared(cleared) => cleared.payment.amount.minor(),
            Self::Transfer(Transfer { minor, .. }) | Self::Clearing { minor, .. } => *minor,
        }
    }

    /// Returns the reference under which a delegate's payment is logged.
    pub fn reference(&self) -> Option<[u8; 16]> {
        match self {
            Self::Entry(entry) => Some(offline_review::reference(&entry.claim.id)),
            Self::Transfer(transfer) => Some(transfer.reference),
            Self::Cleared(_) | Self::Clearing { .. } => None,
        }
    }

    /// Returns the other party, as the holder of the account `own` sees it.
    pub fn counterparty(&self, own: CustomerId) -> Party {
        match self {
            Self::Entry(entry) => Party::of_entry(entry),
            Self::Transfer(it) => Party::Account { other: it.other(own), reference: it.reference },
            Self::Cleared(Cleared { debtor, .. }) | Self::Clearing { debtor, .. } => {
                Party::Bank(*debtor)
            }
        }
    }
}

/// One entry or transfer, with the payment that it belongs to.
#[derive(Debug)]
pub struct View {
    pub payment: Payment,
    /// The status of this line alone.
    pub status: PaymentStatus,
    /// Whether this is the earliest of its payment's lines that the bank has.
    pub is_first: bool,
    /// The `standing` of a whole offline payment, unless its status says it all.
    pub standing: Option<&'static str>,
    /// For a refund, the line that it refunds.
    pub refund_of: Option<String>,
    /// For a refund, its ID, the same for both parties.
    pub refund_id: Option<String>,
    /// The hold whose escrow account a transfer pays into or out of.
    pub hold: Option<Hold>,
    /// While an order's payment is authorized: the time at which it returns unless captured.
    pub capture_before: Option<u64>,
    /// The step, if the line reverses or reinstates an external payment, or collects its debt.
    pub step: Option<StepLine>,
    /// Whether the payment is cash at a village agent.
    pub is_cash: bool,
}

impl View {
    /// Creates the view of the line `id` of a payment.
    pub(crate) fn new(id: &str, payment: Payment) -> Self {
        Self {
            status: payment.status_of(id),
            payment,
            is_first: true,
            standing: None,
            refund_of: None,
            refund_id: None,
            hold: None,
            capture_before: None,
            step: None,
            is_cash: false,
        }
    }

    /// Creates the view of a payment that is one line, and paid.
    fn paid(id: String, method: Method, minor: u64) -> Self {
        Self::new("", Payment::new(id.clone(), method, vec![Leg::new(id, minor, None)]))
    }
}

/// Reads the payment of each line, in order.
pub async fn load_all(app: &Service, sources: &[Source]) -> Result<Vec<View>, Problem> {
    let is_offline = |it: &&Source| matches!(it, Source::Entry(_) | Source::Cleared(_));
    let offline = Vec::from_iter(sources.iter().filter(is_offline).cloned());
    let mut offline = load_offline(app, offline).await?.into_iter();
    let mut views = Vec::with_capacity(sources.len());
    for source in sources {
        views.extend(match *source {
            Source::Entry(_) | Source::Cleared(_) => offline.next(),
            Source::Transfer(it) => Some(transfer::load(app, it).await?),
            Source::Clearing { debtor, number, minor } => {
                Some(View::paid(cleared::clearing_id(debtor, number), Method::Offline, minor))
            }
        });
    }
    Ok(views)
}

/// Reads the payment of one line.
pub async fn load(app: &Service, source: Source) -> Result<View, Problem> {
    let view = load_all(app, &[source]).await?.pop();
    view.ok_or_else(|| Problem::internal("the payment was not read"))
}

async fn load_offline(app: &Service, sources: Vec<Source>) -> Result<Vec<View>, Problem> {
    if sources.is_empty() {
        return Ok(Vec::new());
    }
    let mut entries = Entries::load(app, &sources).await?;
    let views = app.with_journal(move |journal| {
        let views = sources.iter().filter_map(|source| match source {
            Source::Entry(entry) => Some(entries.view(entry)),
            Source::Cleared(cleared) => Some(cleared.view(&mut entries)),
            Source::Transfer(_) | Source::Clearing { .. } => None,
        });
        let views = Vec::from_iter(views);
        journal.sound().map(|()| views)
    });
    let mut views = views.await?;
    let id = |view: &View| view.payment.payment_id.parse::<Hash>().ok();
    let cash = agents::cash_among(app, views.iter().filter_map(id).collect()).await?;
    for view in &mut views {
        view.is_cash = id(view).is_some_and(|it| cash.contains(&it));
    }
    Ok(views)
}
