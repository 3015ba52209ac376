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
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::sort::OrderBy;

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
    /// Stores what the newest news says.
    pub(super) fn read_statement(
        &mut self,
        step: &mut Step<'_>,
        mut statement: Option<AdvanceStatement>,
        is_agent: bool,
    ) {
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
    pub(super) fn own_and_takings(&self, now: u32) -> Option<Amount> {
        let statement = self.binding_statement()?;
        let minor = |record: &Record| i128::from(record.sum.minor());
        let since = self.own_records().take_while(|it| it.sequence() >= statement.undecided_from);
        let spent = since.filter(|it| it.party.is_some() && !it.is_recall() && !has_failed(it));
        let takings = self.records.values().filter(|it| self.is_unstated_sale(it, statement, now));
        let total = i128::from(statement.own) + takings.map(minor).sum::<i128>()
            - spent.map(minor).sum::<i128>();
        Some(Amount::new(u64::try_from(total).unwrap_or(0)).unwrap_or(Amount::MAX))
    }

    /// Whether the bank has paid or will pay a sale that the statement surely leaves out.
    fn is_unstated_sale(&self, record: &Record, statement: &AdvanceStatement, now: u32) -> bool {
        let is_guaranteed = || {
            self.guarantee(&record.id).is_some_and(|it| match it.status {
                GuaranteeStatus::Open | GuaranteeStatus::Claiming => now <= it.present_by,
                status => status == GuaranteeStatus::Paid,
            })
        };
        (!record.outgoing && matches!(record.purpose, Purpose::Payment { .. }))
            && record.author().bank == self.keys.author.bank
            && record.verdict == Some(PayeeVerdict::Accepted)
            && record.first_at.min(record.signed.header.time) > statement.named_after
            && statement.named.binary_search(&short_id(&record.id)).is_err()
            && (record.state == PaymentState::Settled || is_guaranteed())
    }

    /// Asks for a new statement, because the bank is about to renew the grants.
    pub(super) fn expect_statement(&mut self) {
        if self.binding_statement().is_some() {
            (self.correspondence.is_news_due, self.correspondence.is_current) = (true, false);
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

fn has_failed(record: &Record) -> bool {
    matches!(record.state, PaymentState::Refused | PaymentState::Rejected)
}
