//! Storage of rail cases. Their state is derived from the journal; their texts may be personal, and
//! exist only here.

use crate::db::collections::Collection;
use crate::db::rows::SqlStatement;
use crate::db::{Database, erase};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::base::id::{ExternalPaymentId, RailCaseId};
use hundi_gateway_types::dto::external::Status;
use hundi_gateway_types::dto::rail_cases::{RailCaseDirection, RailCaseResolution, RailCaseType};
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};

/// All cases, keyed by creation time and ID, with the ID as the secondary key.
pub const CASES: Collection<Case> = Collection::of("rail case");
/// The cases that are open or [polled](Case::is_polled), keyed like `CASES`.
pub const ACTIVE: Collection<Case> = Collection::of("active rail case");
/// The texts of each case, keyed by its ID, with its payment's account as the secondary key, so that
/// they are erased with that customer.
const NOTES: Collection<Notes> = Collection::of("rail case notes");

/// A difference with a provider. It is stored in the journal, so it contains no personal data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Case {
    pub id: RailCaseId,
    pub rail: String,
    /// Empty if the bank does not know the reference, which may then be anybody's text.
    pub reference: String,
    pub created_at: u64,
    /// When `facts` last changed or, for balances, when the case last opened.
    pub updated_at: u64,
    pub payment: Option<Subject>,
    pub facts: Facts,
    /// When and how the case was closed.
    pub closed: Option<(u64, RailCaseResolution)>,
    /// Whether the difference has gone. Staff can close a case while it lasts.
    pub has_ended: bool,
    /// False if the journal could not take this version.
    pub is_journalled: bool,
}

/// The payment that a case is about.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Subject {
    pub id: ExternalPaymentId,
    pub account: [u8; 16],
    pub status: Status,
}

/// What differs. A closed case reopens if this changes.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Facts {
    pub kind: RailCaseType,
    pub bank_currency: Option<String>,
    pub bank_minor: Option<u64>,
    pub provider_currency: Option<String>,
    pub provider_minor: Option<u64>,
    /// The total of a reference that was paid more than once.
    pub total_minor: Option<u64>,
    /// What the provider has given back, or `u64::MAX` if it does not state the amount.
    pub returned_minor: u64,
    /// The total of the undecided chargebacks and refunds, if there are any.
    pub pending_minor: Option<u64>,
    /// The provider's balance minus that in the books.
    pub difference_minor: Option<i64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notes {
    pub reference: String,
    pub payee: Option<String>,
    pub provider_message: Option<String>,
    pub direction: Option<RailCaseDirection>,
    /// What the provider has charged for a payment that is not booked on its account.
    pub charge_minor: Option<u64>,
    pub closed_by: Option<String>,
    pub reason: Option<String>,
}

/// A case with its texts.
#[derive(Clone, Debug)]
pub struct Noted {
    pub case: Case,
    pub notes: Notes,
}

impl Case {
    pub fn id_of(rail: &str, reference: &str) -> RailCaseId {
        let key = format!("{rail} {reference}");
        let hash = blake3::derive_key("hundi 2026 rail case", key.as_bytes());
        RailCaseId(std::array::from_fn(|at| hash[at]))
    }

    pub fn is_open(&self) -> bool {
        self.closed.is_none()
    }

    /// Whether a chargeback or refund is undecided, even if staff have closed the case.
    pub fn is_polled(&self) -> bool {
        self.facts.pending_minor.is_some() && !self.has_ended
    }

    pub fn store_stmts(&self) -> Result<Vec<SqlStatement>, StoreError> {
        let id = self.id.0;
        let key = [&self.created_at.to_be_bytes()[..], &id].concat();
        let mut all = vec![
            CASES.forgetting_about(&id),
            ACTIVE.forgetting_about(&id),
            CASES.adding(&key, Some(id), self)?,
        ];
        if self.is_open() || self.is_polled() {
            all.push(ACTIVE.adding(&key, Some(id), self)?);
        }
        Ok(all)
    }
}

impl Noted {
    /// Reads a case's texts. They are empty if they were erased, or lost in a restore.
    pub fn load(db: &dyn Database, case: Case) -> Result<Self, StoreError> {
        let blank = || Notes { reference: case.reference.clone(), ..Notes::default() };
        let notes = NOTES.get(db, &case.id.0)?.unwrap_or_else(blank);
        Ok(Self { case, notes })
    }

    /// Stores the texts, unless the payment's customer is erased. Returns what a later read would.
    pub fn store_notes(self, db: &dyn Database) -> Result<Self, StoreError> {
        let (id, account) = (self.case.id.0, self.case.payment.map(|it| it.account));
        let is_erased = || -> Result<bool, StoreError> {
            let Some(account) = account else { return Ok(false) };
            Ok(erase::DUE.get(db, &account)?.is_some()
                || erase::is_erased(db, &CustomerId(account))?)
        };
        if !is_erased()? {
            db.change(&[NOTES.forgetting(&id), NOTES.adding(&id, account, &self.notes)?])?;
            // An erasure may have run since the first check.
            if !is_erased()? {
                return Ok(self);
            }
        }
        db.change(&[NOTES.forgetting(&id)])?;
        Self::load(db, self.case)
    }
}

pub fn find(db: &dyn Database, id: RailCaseId) -> Result<Option<Noted>, StoreError> {
    CASES.about(db, &id.0)?.pop().map(|it| Noted::load(db, it)).transpose()
}

/// Applies `redact` to the texts of the cases without a payment, which may name any customer.
pub(crate) fn redact_unowned(
    db: &dyn Database,
    redact: impl Fn(&mut String),
) -> Result<(), StoreError> {
    for case in CASES.all(db)?.into_iter().filter(|it| it.payment.is_none()) {
        let Some(old) = NOTES.get(db, &case.id.0)? else { continue };
        let mut new = old.clone();
        for text in
            [&mut new.payee, &mut new.provider_message, &mut new.reason].into_iter().flatten()
        {
            redact(text);
        }
        if new != old {
            NOTES.replace(db, &case.id.0, &old, &new)?;
        }
    }
    Ok(())
}

/// Lists the open cases, oldest first.
pub fn open(db: &dyn Database) -> Result<Vec<Case>, StoreError> {
    Ok(ACTIVE.all(db)?.into_iter().filter(Case::is_open).collect())
}

/// Returns up to `limit` cases of `from` before the key `before` that `keep` accepts, newest first.
pub fn newest(
    db: &dyn Database,
    from: &Collection<Case>,
    mut before: Vec<u8>,
    limit: usize,
    keep: &dyn Fn(&Case) -> bool,
) -> Result<Vec<(Vec<u8>, Noted)>, StoreError> {
    let mut found = Vec::new();
    while found.len() < limit {
        let part = from.before(db, None, &before, DB_PAGE_ROWS)?;
        let Some((last, _)) = part.last() else { break };
        before.clone_from(last);
        found.extend(part.into_iter().filter(|(_, it)| keep(it)));
    }
    found.into_iter().take(limit).map(|(key, it)| Ok((key, Noted::load(db, it)?))).collect()
}
