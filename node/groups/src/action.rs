//! Edits that concern balances: payers, exact amounts, settlements, reminders and undo.

use crate::collection::{self, Collection};
use crate::edit::{encode_amount, sanitise_line};
use crate::group::{Group, Refusal};
use crate::history::Kind;
use crate::legacy::EXACT;
use crate::people::{hex, member_key};
use crate::settlement::{Settlement, State};
use crate::split::Split;
use crate::view::{people, position};
use serde::Deserialize;
use std::collections::BTreeMap;

/// Maximum length of a payment request code, in characters.
const CODE_MAX: usize = 2_000;

/// Amounts in minor units, keyed by member id.
type Amounts = BTreeMap<String, u64>;

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Action {
    /// Sets who paid a bill. The total becomes the bill's amount.
    Payers {
        bill: String,
        amounts: Amounts,
    },
    /// Sets exact shares. The total becomes the bill's amount.
    Exact {
        bill: String,
        amounts: Amounts,
    },
    /// Sets a bill's date, in Unix seconds.
    Date {
        bill: String,
        at: u32,
    },
    Cash {
        from: String,
        to: String,
        minor: u64,
        bill: Option<String>,
    },
    /// Reports a wallet payment. Idempotent: only the payer's report can revise an earlier one.
    Wallet {
        id: String,
        from: String,
        to: String,
        minor: u64,
        state: State,
    },
    /// Cancels a cash record.
    Cancel(String),
    /// Confirms that a cash record is not a duplicate.
    Confirm(String),
    /// Records the bank's escrow state for a bill that is being collected. Idempotent.
    Hold {
        bill: String,
        hold: Collection,
    },
    /// Reminds the given member to pay this phone's owner.
    Remind(String),
    /// Publishes this member's reusable payment request.
    Code(String),
    /// Reverts the change log event with this id.
    Undo(String),
    /// Erases the bills and history of a settled group.
    Clear,
}

impl Group {
    /// Applies an edit that concerns balances. Payments can be recorded even if the group has
    /// reached its size limit, or this member has left.
    pub(crate) fn act(&mut self, action: Action) -> Result<(), Refusal> {
        let me = hex(&self.me());
        let row = match action {
            Action::Payers { .. }
            | Action::Exact { .. }
            | Action::Date { .. }
            | Action::Undo(_)
            | Action::Clear
                if !self.document.present().contains(&me) =>
            {
                return Err(Refusal::Outside);
            }
            Action::Payers { bill, amounts } => {
                let fields = vec![("to".to_owned(), self.document.encode_payers(&amounts))];
                return self.set_amounts(&bill, &amounts, fields, Vec::new());
            }
            Action::Exact { bill, amounts } => {
                let mut fields = vec![("split".to_owned(), Split::Items.as_str().to_owned())];
                for (id, minor) in &amounts {
                    fields.extend([
                        (format!("i/{EXACT}{id}/name"), "=".to_owned()),
                        (format!("i/{EXACT}{id}/price"), minor.to_string()),
                        (format!("i/{EXACT}{id}/w/{id}"), "1".to_owned()),
                    ]);
                }
                return self.set_amounts(&bill, &amounts, fields, vec![format!("b/{bill}/i/")]);
            }
            Action::Date { bill, at } => {
                self.bill(&bill).ok_or(Refusal::Missing)?;
                let effects = (vec![(format!("b/{bill}/date"), at.to_string())], Vec::new());
                self.check_room(&effects)?;
                return self.commit(Kind::Edit, &bill, effects);
            }
            Action::Cash { from, to, minor, bill } => {
                return self
                    .commit_settlement(Kind::Cash, &self.draft_settlement(from, to, minor, bill)?);
            }
            Action::Wallet { id, from, to, minor, state } => {
                return self.record_wallet_payment(Settlement {
                    id,
                    state,
                    is_cash: false,
                    ..self.draft_settlement(from, to, minor, None)?
                });
            }
            Action::Cancel(id) => {
                return self.commit_settlement(
                    Kind::Cancel,
                    &self.live_cash_record(&id)?.revised(State::Void),
                );
            }
            Action::Confirm(id) => {
                let record = Settlement {
                    is_separate: true,
                    ..self.live_cash_record(&id)?.revised(State::Paid)
                };
                return self.commit_settlement(Kind::Confirm, &record);
            }
            Action::Undo(id) => return self.undo(&id),
            Action::Clear => return self.clear(),
            Action::Hold { bill, hold } => {
                let known = self.document.collection(&bill).map(|it| it.precedence());
                if !self.document.has_bill(&bill) || known >= Some(hold.precedence()) {
                    return Ok(());
                }
                hold.row(&bill)
            }
            Action::Remind(debtor) => {
                position(&people(&self.document), &debtor).ok_or(Refusal::Missing)?;
                (format!("r/{debtor}/{me}"), self.now.to_string())
            }
            Action::Code(code) => (member_key(&self.me(), "code"), sanitise_line(&code, CODE_MAX)?),
        };
        self.write((vec![row], Vec::new()))
    }

    fn set_amounts(
        &mut self,
        bill: &str,
        amounts: &Amounts,
        mut fields: Vec<(String, String)>,
        erased: Vec<String>,
    ) -> Result<(), Refusal> {
        let current = self.bill(bill).ok_or(Refusal::Missing)?;
        if !amounts.keys().all(|id| current.parts.iter().any(|it| it.member == *id)) {
            return Err(Refusal::Missing);
        }
        if self.document.is_full() {
            return Err(Refusal::Full);
        }
        match amounts.values().copied().fold(0, u64::saturating_add) {
            0 => return Err(Refusal::Empty),
            total if total == current.heading.minor => {}
            total => fields.push(("sum".to_owned(), encode_amount(total)?)),
        }
        let written = fields.into_iter().map(|(field, text)| (format!("b/{bill}/{field}"), text));
        self.commit(Kind::Edit, bill, (written.collect(), erased))
    }

    /// Validates and builds a new cash settlement record.
    fn draft_settlement(
        &self,
        from: String,
        to: String,
        minor: u64,
        bill: Option<String>,
    ) -> Result<Settlement, Refusal> {
        let people = people(&self.document);
        let parties @ [payer, payee] = [position(&people, &from), position(&people, &to)];
        let has_target = bill.as_ref().map_or(payee.is_some(), |id| self.document.has_bill(id));
        if payer.is_none() || payer == payee || !has_target {
            return Err(Refusal::Missing);
        }
        if minor == 0 {
            return Err(Refusal::Empty);
        }
        let mut seen = BTreeMap::new();
        for earlier in
            self.document.settlements().into_iter().filter(|it| it.parties(&people) == parties)
        {
            let count = earlier.seen.get(&earlier.by).map_or(1, |it| it.saturating_add(1));
            let known = seen.entry(earlier.by).or_insert(0);
            *known = count.max(*known);
        }
        Ok(Settlement {
            id: self.fresh_id(),
            from,
            to,
            minor,
            is_cash: true,
            bill,
            at: self.now,
            stamp: self.document.stamp(),
            by: hex(&self.me()),
            seen,
            revision: 0,
            state: State::Paid,
            is_separate: false,
        })
    }

    fn live_cash_record(&self, id: &str) -> Result<Settlement, Refusal> {
        self.document.settlement(id).filter(|it| it.is_cash && it.is_live()).ok_or(Refusal::Missing)
    }

    fn record_wallet_payment(&mut self, report: Settlement) -> Result<(), Refusal> {
        let kind = if report.is_live() { Kind::Pay } else { Kind::Fail };
        let Some(known) = self.document.settlement(&report.id) else {
            return self.commit_settlement(kind, &report);
        };
        let is_same = (known.minor, known.state) == (report.minor, report.state);
        if is_same || known.state == State::Cleared || report.from != report.by {
            return Ok(());
        }
        let is_progress = (known.minor, known.is_live()) == (report.minor, report.is_live());
        let record = Settlement { minor: report.minor, ..known.revised(report.state) };
        if is_progress {
            self.write((vec![record.row()], Vec::new()))
        } else {
            self.commit_settlement(kind, &record)
        }
    }

    fn clear(&mut self) -> Result<(), Refusal> {
        let summary = self.summary();
        if !summary.transfers.is_empty()
            || summary.accounts.iter().any(|it| it.balance != 0)
            || summary.bills.iter().any(|it| it.heading.is_asked && it.hold.is_none())
            || summary.payments.iter().any(|it| it.record.state == State::Pending)
        {
            return Err(Refusal::Missing);
        }
        // Keep the bills that are still owed to a shop, and the cash paid towards them.
        let settled = summary.bills.iter().filter(|it| {
            !it.payers.is_empty()
                || it.hold.as_ref().is_some_and(|it| it.state == collection::State::Paid)
        });
        let mut erased: Vec<_> = settled.map(|it| format!("b/{}/", it.heading.id)).collect();
        erased.extend(["h/".to_owned(), "r/".to_owned()]);
        erased.extend(self.document.members().iter().map(|it| member_key(&it.id, "was")));
        let records =
            summary.payments.into_iter().map(|it| it.record).filter(|it| !it.to.is_empty());
        let written = records.map(|it| it.revised(State::Cleared).row()).collect();
        self.commit(Kind::Clear, "", (written, erased))
    }
}
