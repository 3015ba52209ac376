//! An advance: the bank's grants hold more than the owner's money, and the wallet spends only that
//! money and its guaranteed sales.

use super::record::Record;
use super::{PaymentState, Purpose, Wallet};
use crate::cover::{AdvanceView, GuaranteeStatus};
use crate::step::Step;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::mail::contents::short_id;
use hundi_ledger::mail::{AdvanceStatement, Consent, Request};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::sort::OrderBy;
use hundi_ledger::verdict::payer::grants_in_use;

/// Key of the state row.
pub(super) const ADVANCE_KEY: &[u8] = b"mail/advance";

#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Stored {
    /// The statement of the newest news, with its names sorted.
    statement: Option<AdvanceStatement>,
    consent: Consent,
    is_agent: bool,
}

impl Wallet {
    /// Stores what the newest news says. `restored_at` is when the bank was last restored.
    pub(super) fn read_statement(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        (mut statement, is_agent): (Option<AdvanceStatement>, bool),
        restored_at: u32,
    ) {
        // A restore may have lost the advance, but earlier grants still hold its credit.
        let grants = grants_in_use(replica, step, &self.log, step.now());
        if statement.is_none() && grants.iter().any(|it| it.not_before < restored_at) {
            statement = self.binding_statement().cloned();
        }
        statement.iter_mut().for_each(|it| it.named.order_by(|id| *id));
        let stored = &mut self.advance;
        if (&stored.statement, stored.is_agent) != (&statement, is_agent) {
            (stored.statement, stored.is_agent) = (statement, is_agent);
            step.put_state(ADVANCE_KEY.to_vec(), stored);
        }
    }

    /// Records the owner's decision, which mail brings to the bank. Does nothing without an offer.
    pub(crate) fn consent_to_advance(&mut self, step: &mut Step<'_>, up_to: Amount) {
        let stored = &mut self.advance;
        let Some(statement) = &stored.statement else { return };
        let number = stored.consent.number.max(statement.consent.number).saturating_add(1);
        stored.consent = Consent { number, up_to: up_to.min(statement.offered) };
        step.put_state(ADVANCE_KEY.to_vec(), stored);
        self.correspondence.is_current = false;
    }

    /// The owner's decision, until a statement shows that the bank has it.
    pub(super) fn unconfirmed_consent(&self) -> Option<Request> {
        let Stored { statement, consent, .. } = &self.advance;
        (statement.as_ref()?.consent.number < consent.number).then_some(Request::Advance(*consent))
    }

    /// The statement, once the device's grants may hold credit. They can arrive before the statement
    /// that confirms the consent.
    fn binding_statement(&self) -> Option<&AdvanceStatement> {
        let Stored { statement, consent, .. } = &self.advance;
        statement.as_ref().filter(|it| it.consent.number > 0 || consent.number > 0)
    }

    /// The most that the owner may spend, or `None` if her grants hold only her own money.
    pub(super) fn own_and_takings(&self, replica: &Replica, now: u32) -> Option<Amount> {
        let statement = self.binding_statement()?;
        let now = now.max(replica.bank_time(self.keys.author.bank));
        let (mut funds, mut room) = (i128::from(statement.own), i128::from(statement.cap.minor()));
        for record in self.records.values() {
            let minor = i128::from(record.sum.minor());
            let is_named = || statement.named.binary_search(&short_id(&record.id)).is_ok();
            if record.outgoing {
                // A recall counts too, because its money is spent online.
                if record.sequence() >= statement.undecided_from && may_cost(record) {
                    funds -= minor;
                    room -= if record.is_undecided() { minor } else { 0 };
                }
            } else if is_named() {
                funds -= if record.is_refused() { minor } else { 0 };
            } else if self.is_sure_sale(record, statement.named_after, now) {
                (funds, room) = (funds + minor, room + minor);
            }
        }
        Some(Amount::new(u64::try_from(funds.min(room)).unwrap_or(0)).unwrap_or(Amount::MAX))
    }

    /// Whether an incoming entry is a sale after `since` that the bank has paid or will pay.
    fn is_sure_sale(&self, record: &Record, since: u32, now: u32) -> bool {
        let is_guaranteed = || {
            self.guarantee(&record.id).is_some_and(|it| match it.status {
                GuaranteeStatus::Open | GuaranteeStatus::Claiming => now <= it.present_by,
                status => status == GuaranteeStatus::Paid,
            })
        };
        matches!(record.purpose, Purpose::Payment { .. })
            && record.author().bank == self.keys.author.bank
            && record.verdict == Some(PayeeVerdict::Accepted)
            && record.first_at.min(record.signed.header.time) > since
            && (record.state == PaymentState::Settled || is_guaranteed())
    }

    /// Asks for a new statement, because the bank is about to renew the grants.
    pub(super) fn expect_statement(&mut self) {
        if self.binding_statement().is_some() {
            (self.correspondence.is_news_due, self.correspondence.is_current) = (true, false);
        }
    }

    /// Asks for a new statement if a grant is newer than the last. The account has changed since.
    pub(super) fn check_statement(&mut self, replica: &Replica, shelf: &dyn Shelf) {
        let Some(known) = self.binding_statement().map(|it| it.newest_grant) else { return };
        let own = replica.author(&self.keys.author, shelf);
        if own.and_then(|it| it.grants().next_back()).is_some_and(|it| it.serial.0 > known) {
            self.expect_statement();
        }
    }

    pub(crate) fn advance_view(&self) -> AdvanceView {
        let Stored { statement, consent, is_agent } = &self.advance;
        let view = AdvanceView { is_agent: *is_agent, ..AdvanceView::default() };
        let Some(statement) = statement else { return view };
        let is_pending = statement.consent.number < consent.number;
        let short = u64::try_from(statement.own.saturating_neg()).unwrap_or(0);
        AdvanceView {
            offered: statement.offered,
            agreed: if is_pending { consent.up_to } else { statement.consent.up_to },
            is_pending,
            is_binding: self.binding_statement().is_some(),
            short: Amount::new(short).unwrap_or(Amount::MAX),
            ..view
        }
    }
}

/// Whether an outgoing entry moves money, unless the bank has rejected or returned it. A payee's
/// refusal is not enough, because it can still submit the payment.
fn may_cost(record: &Record) -> bool {
    record.party.is_some()
        && matches!(record.outcome, None | Some(Outcome::Settled | Outcome::Contested))
}
