//! The monthly report: volumes, losses, exposure and complaints.

use hundi_gateway_types::dto::days::Figures;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// The report for one calendar month in the bank's time zone.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MonthlyReport {
    /// The month, such as `2026-12`.
    pub month: String,
    /// The bank's time zone, such as `Asia/Kolkata`.
    pub time_zone: String,
    /// The current date in that zone.
    pub today: String,
    /// Whether the month has ended, and its days are closed.
    pub status: MonthStatus,
    /// Whether journal data of this month was lost, so that its figures may be too low.
    pub is_incomplete: bool,
    /// The amounts, by currency.
    pub currencies: BTreeMap<String, MonthAmounts>,
    /// The number of offline payments and refunds that were rejected, in all currencies.
    pub rejected: u64,
    /// Rejections that were recovered in the month, but are not in `rejected`, because an earlier
    /// month or a closed day may have counted them. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovered_rejected: Option<u64>,
    /// The number of offline payments above `offline_payment_max`, in all currencies.
    pub over_maximum: u64,
    /// The complaints, in all currencies.
    pub complaints: MonthComplaints,
}

/// How final a month's figures are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MonthStatus {
    /// The month has not ended, so the figures are those until now.
    Running,
    /// The month has ended, but its last day is not closed.
    Ended,
    /// The month's last day is closed.
    Closed,
}

/// A month's amounts in one currency.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct MonthAmounts {
    /// The sum of the month's daily totals, and of the recovered transactions that they lack.
    pub volumes: Figures,
    /// Transactions that were recovered in the month, but are not in `volumes`, because an earlier
    /// month or a closed day may have counted them. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovered: Option<Figures>,
    /// What the bank lost in the month.
    pub losses: MonthLosses,
    /// What was at risk at the month's end.
    pub exposure: MonthExposure,
}

/// The losses that the bank booked in a month, less what came back, in minor units. A gain is negative.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct MonthLosses {
    /// Unpaid offline sales, guarantees and advances that were written off.
    pub written_off_minor: i64,
    /// What customers got back after a loss report or a theft.
    pub reimbursed_minor: i64,
    /// Receivables and differences of external payments that were written off.
    pub external_minor: i64,
    /// Other banks' debts that were written off.
    pub interbank_minor: i64,
    /// The tills' shortages less their surpluses.
    pub tills_minor: i64,
    /// The sum of the others.
    pub total_minor: i64,
}

/// Balances at a month's end, or now if it has not ended, in minor units.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct MonthExposure {
    /// The money that backs offline limits, including payments that had not reached the bank.
    pub reserved_minor: i64,
    /// Advances and drawn credit.
    pub lent_minor: i64,
    /// What payers owed for offline sales that the bank had paid.
    pub sales_receivable_minor: i64,
    /// What customers owed for reversed external payments.
    pub external_receivable_minor: i64,
    /// What other banks owed.
    pub due_from_banks_minor: i64,
    /// The guarantee pool.
    pub pool_minor: i64,
    /// The most that cover, advances and guarantees can still cost. This figure is always today's.
    pub worst_case_today_minor: i64,
}

/// A month's numbers of complaints. Ordinary support calls are not counted.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct MonthComplaints {
    /// Those that had no answer when the month began.
    pub open_at_start: u64,
    /// Those that were made in the month.
    pub received: u64,
    /// Those that were answered in the month.
    pub answered: u64,
    /// The part of `answered` whose answer came after its due date.
    pub answered_late: u64,
    /// Those that had no answer at the month's end, or have none now if it has not ended.
    pub open_at_end: u64,
    /// The part of `open_at_end` whose due date had passed.
    pub overdue_at_end: u64,
}

/// A line of the report, as the command and the CSV file show it.
#[derive(Clone, Copy, Debug)]
pub struct ReportLine<'a> {
    /// The heading above the line, such as `Losses`.
    pub section: &'static str,
    /// The currency of the amount.
    pub currency: Option<&'a str>,
    /// What the line counts.
    pub item: &'static str,
    /// The number of payments or complaints.
    pub count: Option<u64>,
    /// The amount, in minor units.
    pub minor: Option<i64>,
}

impl MonthAmounts {
    fn lines<'a>(&self, currency: &'a str) -> Vec<ReportLine<'a>> {
        let Self { volumes, recovered, losses, exposure } = self;
        let line = |section, item, minor| ReportLine {
            section,
            currency: Some(currency),
            item,
            count: None,
            minor: Some(minor),
        };
        let figures = |section: &'static str, of: Figures| {
            let volume = |item, count, minor: u64| ReportLine {
                count,
                ..line(section, item, minor.try_into().unwrap_or(i64::MAX))
            };
            [
                volume("Offline payments", Some(of.payments), of.paid_minor),
                volume("Online payments", Some(of.transfers), of.transferred_minor),
                volume("Refunds", Some(of.refunds), of.refunded_minor),
                volume("Deposits", None, of.in_minor),
                volume("Withdrawals", None, of.out_minor),
                line(section, "Corrections of earlier days' cash", of.corrected_minor),
            ]
        };
        let mut all = Vec::from(figures("Volumes", *volumes));
        if let Some(recovered) = *recovered {
            all.extend(figures("Recovered after data loss and not in the volumes", recovered));
        }
        all.extend([
            line("Losses", "Offline sales and advances written off", losses.written_off_minor),
            line("Losses", "Reimbursed for lost or stolen phones", losses.reimbursed_minor),
            line("Losses", "External payments written off", losses.external_minor),
            line("Losses", "Other banks' debts written off", losses.interbank_minor),
            line("Losses", "Till shortages", losses.tills_minor),
            line("Losses", "Total", losses.total_minor),
            line("Exposure", "Reserved for offline limits", exposure.reserved_minor),
            line("Exposure", "Advances and credit", exposure.lent_minor),
            line("Exposure", "Owed for sales that the bank paid", exposure.sales_receivable_minor),
            line("Exposure", "Owed after reversals", exposure.external_receivable_minor),
            line("Exposure", "Owed by other banks", exposure.due_from_banks_minor),
            line("Exposure", "Guarantee pool", exposure.pool_minor),
            line("Exposure", "Worst case of cover today", exposure.worst_case_today_minor),
        ]);
        all
    }
}

impl MonthlyReport {
    /// Lists each currency's amounts, and then the counts for all currencies.
    pub fn lines(&self) -> Vec<ReportLine<'_>> {
        let complaints = &self.complaints;
        let rejected = ("Rejections", "Offline payments and refunds", self.rejected);
        let recovered =
            self.recovered_rejected.map(|it| ("Rejections", "Recovered after data loss", it));
        let others = [
            ("Limit breaches", "Offline payments above the maximum", self.over_maximum),
            ("Complaints", "Open at the start", complaints.open_at_start),
            ("Complaints", "Received", complaints.received),
            ("Complaints", "Answered", complaints.answered),
            ("Complaints", "Answered late", complaints.answered_late),
            ("Complaints", "Open at the end", complaints.open_at_end),
            ("Complaints", "Overdue at the end", complaints.overdue_at_end),
        ];
        let counts = [rejected].into_iter().chain(recovered).chain(others);
        let counts = counts.map(|(section, item, count)| ReportLine {
            section,
            currency: None,
            item,
            count: Some(count),
            minor: None,
        });
        self.currencies.iter().flat_map(|(code, it)| it.lines(code)).chain(counts).collect()
    }

    /// Says why the figures may change or be too low.
    pub fn warnings(&self) -> impl Iterator<Item = &'static str> {
        let running = "The month has not ended: these are the figures until now";
        let lost = "Some of this month's books were lost: its figures may be too low";
        let running = (self.status == MonthStatus::Running).then_some(running);
        running.into_iter().chain(self.is_incomplete.then_some(lost))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recovered_transactions_of_an_uncertain_month_get_their_own_section() {
        let recovered = Some(Figures { payments: 2, paid_minor: 700, ..Figures::default() });
        let lines = MonthAmounts { recovered, ..MonthAmounts::default() }.lines("INR");
        let paid = lines.iter().filter(|it| it.item == "Offline payments");
        let paid = Vec::from_iter(paid.map(|it| (it.section == "Volumes", it.count, it.minor)));
        assert_eq!(paid, [(true, Some(0), Some(0)), (false, Some(2), Some(700))]);
    }
}
