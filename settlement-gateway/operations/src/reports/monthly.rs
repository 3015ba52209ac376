//! The monthly report (docs/guides/close-the-month.md). It stores nothing: volumes come from the
//! daily totals, losses and exposure from the books, and complaints from their list.

use crate::dto::monthly_report::{
    MonthAmounts, MonthComplaints, MonthExposure, MonthLosses, MonthStatus, MonthlyReport,
};
use hundi_gateway_payments::accounts::day_close::{calendar, load_days};
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_payments::accounts::tills::differences;
use hundi_gateway_payments::accounts::trial_balance::{self, saturating_i64};
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, NoParams, file, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_storage::db::{complaints, risk, tills};
use hundi_gateway_types::base::chart;
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_gateway_types::dto::days::Figures;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::Account;
use hundi_journal::transaction::Transaction;
use hundi_ledger::money::Currency;
use hundi_statement::table::{Cell, Table};
use jiff::civil::Date;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

pub fn commands() -> Vec<Command> {
    let show = |Call { app, at, .. }: Call| async move { load(&app, &at).await };
    let summary = "Get the volumes, losses, exposure and complaints of a month, or of `last`";
    vec![
        read("/v1/monthly-reports/{month}", summary, show).scopes(&[Read]),
        file("/v1/monthly-reports/{month}/csv", "Export that report", export).scopes(&[Read]),
    ]
}

fn parse_month(text: &str, today: Date) -> Result<DateRange, Problem> {
    let from = match text {
        "last" => today.first_of_month().yesterday().ok().map(Date::first_of_month),
        _ => format!("{text}-01").parse().ok().filter(|it| name(*it) == text),
    };
    match from {
        Some(from) if from <= today => Ok(DateRange { from, to: from.last_of_month() }),
        Some(_) => {
            Err(Problem::input(format!("{text} has not begun: choose {} or earlier", name(today))))
        }
        None => Err(Problem::input(format!("{text:?} is not a month: use 2026-12, or `last`"))),
    }
}

fn name(day: Date) -> String {
    day.strftime("%Y-%m").to_string()
}

async fn load(app: &Arc<Service>, month: &str) -> Result<MonthlyReport, Problem> {
    let (zone, closed_until) = calendar(app).await?;
    let today = zone.day(app.clock.now());
    let month = parse_month(month, today)?;
    let (span, recovered) = (month.to_timestamps(&zone), RecoveryHistory::load(app).await?);
    recovered.check_no_gap(span.end.saturating_sub(1), &zone)?;
    let is_incomplete = recovered.has_gap_in(&span);

    let days = load_days(app, &zone, month.from, month.to.min(today)).await?;
    let closings = Vec::from_iter(days.iter().filter_map(|day| day.closed));
    let counts_recovered = recovered.is_uncounted_since(span.start, &closings);
    let mut currencies = read_books(app, span.clone(), recovered).await?;
    for (currency, figures) in days.iter().flat_map(|day| &day.currencies) {
        add_day(&mut currencies.entry(currency.clone()).or_default().volumes, figures);
    }
    for (currency, figures) in days.iter().flat_map(|day| &day.recovered) {
        let amounts = currencies.entry(currency.clone()).or_default();
        if counts_recovered {
            add_day(&mut amounts.volumes, figures);
        } else if *figures != Figures::default() {
            add_day(amounts.recovered.get_or_insert_default(), figures);
        }
    }
    for till in app.with_db(tills::all_closed).await? {
        for (_, _, gained) in differences(&till).into_iter().filter(|it| span.contains(&it.0)) {
            let losses = &mut currencies.entry(till.currency.clone()).or_default().losses;
            losses.tills_minor = losses.tills_minor.saturating_sub(gained);
            losses.total_minor = losses.total_minor.saturating_sub(gained);
        }
    }
    let mut recovered_rejected =
        days.iter().filter_map(|day| day.recovered_rejected).reduce(u64::saturating_add);
    let uncounted = recovered_rejected.take_if(|_| counts_recovered).unwrap_or(0);
    let over_maximum = app.with_db(|db| risk::OVER_MAXIMUM.all(db)).await?;
    // In this order, a complaint that is being answered or erased is not missed. Its last copy wins.
    let all = app.with_db(|db| {
        Ok([complaints::waiting(db)?, complaints::answered(db)?, complaints::OF_ERASED.all(db)?]
            .concat())
    });
    let all = BTreeMap::from_iter(all.await?.into_iter().map(|it| (it.id.clone(), it)));
    Ok(MonthlyReport {
        month: name(month.from),
        time_zone: zone.name().to_owned(),
        today: today.to_string(),
        status: match closed_until {
            Some(day) if day >= month.to => MonthStatus::Closed,
            _ if today > month.to => MonthStatus::Ended,
            _ => MonthStatus::Running,
        },
        is_incomplete,
        currencies,
        rejected: days.iter().map(|day| day.rejected).sum::<u64>() + uncounted,
        recovered_rejected,
        over_maximum: over_maximum.iter().map(|at| u64::from(span.contains(at))).sum(),
        complaints: count_complaints(all.values(), &span, &zone, today),
    })
}

fn add_day(sum: &mut Figures, day: &Figures) {
    sum.payments += day.payments;
    sum.paid_minor += day.paid_minor;
    sum.refunds += day.refunds;
    sum.refunded_minor += day.refunded_minor;
    sum.in_minor += day.in_minor;
    sum.out_minor += day.out_minor;
    sum.transfers += day.transfers;
    sum.transferred_minor += day.transferred_minor;
    sum.corrected_minor += day.corrected_minor;
}

/// One currency's postings since the month began, in minor units.
#[derive(Default)]
struct Postings {
    losses: MonthLosses,
    /// Credits less debits after the month's end, by kind of account.
    later: BTreeMap<&'static str, i128>,
}

/// Returns each currency's losses and exposure. It works back from today's balances, so that a recent
/// month costs the same however old the bank is.
async fn read_books(
    app: &Service,
    span: Range<u64>,
    recovered: RecoveryHistory,
) -> Result<BTreeMap<String, MonthAmounts>, Problem> {
    let books = trial_balance::load(app, None).await?;
    let worst_cases = app.bank.ask(|bank| {
        let all = bank.books().currencies().map(|it| (it.code(), bank.worst_case(it)));
        BTreeMap::from_iter(all)
    });
    let (worst_cases, last) = (worst_cases.await?, books.events);
    let read = app.with_journal(move |journal| {
        let mut all = BTreeMap::<Currency, Postings>::new();
        journal.read(journal.first_since(span.start, last)?, &mut |event| {
            if event.number > last {
                return false;
            }
            for transaction in &event.transactions {
                let Postings { losses, later } = all.entry(transaction.currency()).or_default();
                if event.at >= span.end {
                    for posting in transaction.postings() {
                        *later.entry(chart::kind(&posting.account)).or_default() +=
                            posting.signed();
                    }
                // What a rebuild posts again may be an earlier month's loss.
                } else if !recovered.is_rebuilt(event.number) {
                    add_losses(losses, transaction);
                }
            }
            true
        })?;
        Ok(BTreeMap::from_iter(all.into_iter().map(|(currency, it)| (currency.code(), it))))
    });
    let mut postings = read.await?;
    let amounts = books.currencies.into_iter().map(|(currency, now)| {
        let Postings { losses, later } = postings.remove(&currency).unwrap_or_default();
        let credit = |kind: &str| {
            let balance = now.accounts.get(kind).copied().unwrap_or(0);
            saturating_i64(i128::from(balance) - later.get(kind).unwrap_or(&0))
        };
        let debit = |kind| credit(kind).saturating_neg();
        let exposure = MonthExposure {
            reserved_minor: credit("reserve"),
            lent_minor: debit("customer_loan"),
            sales_receivable_minor: debit("double_spend_receivable"),
            external_receivable_minor: debit(GeneralLedger::Receivable.name()),
            due_from_banks_minor: debit("due_from"),
            pool_minor: credit("guarantee_pool"),
            worst_case_today_minor: worst_cases.get(&currency).copied().map_or(0, saturating_i64),
        };
        (currency, MonthAmounts { losses, exposure, ..MonthAmounts::default() })
    });
    Ok(amounts.collect())
}

/// Adds what a transaction costs the bank. Funding the guarantee pool costs nothing yet: both of its
/// postings count as written off, and cancel out.
fn add_losses(losses: &mut MonthLosses, transaction: &Transaction) {
    let is_write_off = transaction.postings().iter().any(|posting| {
        matches!(posting.account, Account::GuaranteePool | Account::DoubleSpendReceivable(_))
    });
    for posting in transaction.postings() {
        let line = match &posting.account {
            Account::GuaranteePool | Account::LossExpense if is_write_off => {
                &mut losses.written_off_minor
            }
            Account::LossExpense => &mut losses.reimbursed_minor,
            Account::Customer(id) => match GeneralLedger::of(id) {
                Some(GeneralLedger::Losses) => &mut losses.external_minor,
                Some(GeneralLedger::BankLosses) => &mut losses.interbank_minor,
                _ => continue,
            },
            _ => continue,
        };
        for sum in [line, &mut losses.total_minor] {
            *sum = saturating_i64(i128::from(*sum) - posting.signed());
        }
    }
}

fn count_complaints<'a>(
    all: impl Iterator<Item = &'a complaints::Call>,
    span: &Range<u64>,
    zone: &Zone,
    today: Date,
) -> MonthComplaints {
    let mut counts = MonthComplaints::default();
    for complaint in all.filter(|it| it.is_complaint) {
        let answered_at = complaint.answer.as_ref().map(|it| it.at);
        let due = complaint.answer_by.as_ref().and_then(|it| it.parse::<Date>().ok());
        let is_open = |at| complaint.said.at < at && answered_at.is_none_or(|it| it >= at);
        let is_late = |day| due.is_some_and(|due| due < day);
        counts.open_at_start += u64::from(is_open(span.start));
        counts.received += u64::from(span.contains(&complaint.said.at));
        if let Some(at) = answered_at.filter(|at| span.contains(at)) {
            counts.answered += 1;
            counts.answered_late += u64::from(is_late(zone.day(at)));
        }
        if is_open(span.end) {
            counts.open_at_end += 1;
            counts.overdue_at_end += u64::from(is_late(zone.day(span.end).min(today)));
        }
    }
    counts
}

async fn export(Call { app, at, .. }: Call, _: NoParams) -> Result<Vec<u8>, Problem> {
    let report = load(&app, &at).await?;
    let row = |section: &str, item: &str, rest: [Option<Cell>; 3]| {
        let start = [Cell::Code(report.month.clone()), section.into(), item.into()];
        Vec::from_iter(start.into_iter().chain(rest.map(|it| it.unwrap_or_else(|| "".into()))))
    };
    let lines = report.lines().into_iter().map(|line| {
        let count = line.count.map(|it| Cell::Code(it.to_string()));
        let amount = line.minor.zip(line.currency).map(|(minor, it)| Cell::Sum(minor, it.into()));
        row(line.section, line.item, [count, amount, line.currency.map(Cell::from)])
    });
    let made = format!("Made on {}, in the time zone {}", report.today, report.time_zone);
    let notes = report.warnings().map(str::to_owned).chain([made]);
    let rows = lines.chain(notes.map(|it| row("Notes", &it, [None, None, None]))).collect();
    let columns = vec!["month", "section", "item", "count", "amount", "currency"];
    let table = Table { name: "Monthly report", columns, rows };
    table.csv().map(String::into_bytes).map_err(Problem::conflict)
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_journal::account::CustomerId;
    use hundi_journal::transaction::Key;
    use hundi_ledger::money::Amount;

    #[test]
    fn losses_are_net_of_what_came_back_and_exclude_provisions() {
        use Account::{GuaranteePool, LossExpense};
        let asha = CustomerId([1; 16]);
        let (account, owed) = (Account::Customer(asha), Account::DoubleSpendReceivable(asha));
        let mut losses = MonthLosses::default();
        for (from, to, minor) in [
            (LossExpense, GuaranteePool, 9_000),
            (GuaranteePool, LossExpense, 1_000),
            // The bank pays a shop, writes that off, and gets a part back.
            (owed, account, 500),
            (GuaranteePool, owed, 400),
            (LossExpense, owed, 100),
            (account, GuaranteePool, 30),
            // It reimburses a thief's payment, of which the payee returns a part.
            (LossExpense, account, 70),
            (account, LossExpense, 20),
        ] {
            let (inr, amount) = (Currency::new("INR").unwrap(), Amount::new(minor).unwrap());
            let moved = Transaction::transfer(Key::Operation([0; 16]), inr, from, to, amount);
            add_losses(&mut losses, &moved.unwrap());
        }
        let MonthLosses { written_off_minor, reimbursed_minor, total_minor, .. } = losses;
        assert_eq!([written_off_minor, reimbursed_minor, total_minor], [470, 50, 520]);
    }

    #[test]
    fn last_month_of_january_is_december() {
        let month = parse_month("last", jiff::civil::date(2027, 1, 1)).unwrap();
        assert_eq!(month, DateRange::parse("2026-12").unwrap());
    }
}
