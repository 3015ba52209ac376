//! Auditor's workbook: an XLSX export of a period's trial balance, journal, audit log, tills, staff
//! and rails, with the result of a fresh audit of the books.

use super::audit::run_audit;
use super::journal::{JournalFilter, files};
use super::rail_statements;
use crate::approvals::change_requests::render_all;
use crate::approvals::maker_checker;
use hundi_gateway_external::external::reconciliation::cases;
use hundi_gateway_payments::accounts::balance_history::books_at;
use hundi_gateway_payments::accounts::tills;
use hundi_gateway_service::command::{Call, Command, NoParams, file};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_storage::db::{change_requests, notes, staff};
use hundi_gateway_types::base::time_zone::Zone;
use hundi_gateway_types::dto::books::{Books, TrialLine};
use hundi_gateway_types::dto::change_requests::ChangeRequest;
use hundi_gateway_types::dto::rail_cases::RailCase;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_statement::Format;
use hundi_statement::table::{Cell, Table, workbook};

pub fn commands() -> Vec<Command> {
    vec![
        file("/v1/audit/{file}", "Export the auditor's workbook as `2026-12.xlsx`", write)
            .requires_role(Reviewer),
    ]
}

async fn write(Call { app, by, at: file, .. }: Call, _: NoParams) -> Result<Vec<u8>, Problem> {
    let (days, _) = files::parse_file_name(&file, &[Format::Xlsx])?;
    let zone = &app.state.config.zone;
    let time = days.to_timestamps(zone);
    let (opening, closing) = (
        books_at(&app, time.start.saturating_sub(1)).await?,
        books_at(&app, time.end.saturating_sub(1)).await?,
    );
    let found = app.with_db(move |db| change_requests::in_period(db, time.start, time.end)).await?;
    let requests = render_all(&app, &by, found).await?;
    let of_staff = requests.iter().filter(|request| request.path.starts_with("/v1/staff"));
    let mut tables = vec![
        summary(&app, days, by.login()).await?,
        trial_balance(&opening, &closing),
        files::table(&app, (days, JournalFilter::default()), true).await?,
        change_requests_table(&app, "Deeds", zone, requests.iter()),
        tills_table(&app, days).await?,
        change_requests_table(&app, "Staff changes", zone, of_staff),
        staff_table(&app).await?,
    ];
    tables.extend(rail_statements::totals_table(&app, days).await?);
    let cases = cases::in_period(&app, days.to_timestamps(zone)).await?;
    if !cases.is_empty() || !app.rails.rails.is_empty() {
        tables.push(cases_table(zone, cases));
    }
    blocking(move || workbook(&tables)).await?.map_err(Problem::conflict)
}

fn date_time_cells(zone: &Zone, at: u64) -> [Cell; 2] {
    [Cell::Day(zone.day(at).to_string()), Cell::Time(zone.time(at))]
}

async fn summary(app: &Service, days: DateRange, by: &str) -> Result<Table, Problem> {
    let (zone, audit) = (&app.state.config.zone, run_audit(app).await?);
    let closed = app.with_db(notes::last_closed_day).await?.map(|day| day.day);
    let closed = match closed {
        Some(day) if day >= days.to.to_string() => "all of them".to_owned(),
        Some(day) if day >= days.from.to_string() => format!("only until {day}"),
        _ => "none of them".to_owned(),
    };
    let result = match audit.ok {
        true => "The books hold: every sum balances, nothing was paid twice.",
        false => "THE BOOKS DO NOT HOLD: see the findings below.",
    };
    let facts = [
        ("Bank", app.state.bank_name.clone()),
        ("Days", format!("{} to {}, in {}", days.from, days.to, zone.name())),
        ("Days that are closed", closed),
        (
            "Made",
            format!(
                "{} by {}",
                zone.moment(app.clock.now()),
                if by.is_empty() { "the gateway's machine" } else { by }
            ),
        ),
        ("Audit of all books until then", result.to_owned()),
        ("Events audited", audit.events.to_string()),
        ("Transactions audited", audit.transactions.to_string()),
        ("Journal hash", audit.head),
        ("Trial balance", "In Opening, Change and Closing, credits are above zero.".to_owned()),
    ];
    let facts = facts.into_iter().chain(audit.findings.into_iter().map(|it| ("Finding", it)));
    let rows = facts.map(|(name, text)| vec![name.into(), text.into()]).collect();
    Ok(Table { name: "Audit", columns: vec!["What", "Result"], rows })
}

fn trial_balance(opening: &Books, closing: &Books) -> Table {
    let mut rows = Vec::new();
    for (currency, end) in &closing.lines {
        let ends = [opening.lines.get(currency).map_or(&[][..], Vec::as_slice), end.as_slice()];
        let names = ends.into_iter().flatten().map(|it| (it.account.clone(), 0));
        let accounts = TrialLine::list(names.collect());
        for line in accounts.iter().map(Some).chain([None]) {
            let is_counted = |it: &&TrialLine| line.is_none_or(|line| line.account == it.account);
            let sides = ends.map(|lines| TrialLine::total(lines.iter().filter(is_counted)));
            let [from, to] = sides.map(|it| it.credit_minor - it.debit_minor);
            let sides = sides.into_iter().flat_map(|it| [it.debit_minor, it.credit_minor]);
            let sums = [from, to.saturating_sub(from), to]
                .into_iter()
                .chain(sides)
                .map(|minor| Cell::Sum(minor, currency.clone()));
            let (name, class) = line.map_or(("Sum", ""), |it| (&*it.account, &*it.class));
            let labels = [currency.as_str(), name].map(Cell::from);
            rows.push(labels.into_iter().chain(sums).chain([Cell::from(class)]).collect());
        }
    }
    Table {
        name: "Trial balance",
        columns: vec![
            "Currency",
            "Accounts",
            "Opening",
            "Change",
            "Closing",
            "Opening debit",
            "Opening credit",
            "Closing debit",
            "Closing credit",
            "Class",
        ],
        rows,
    }
}

fn change_requests_table<'d>(
    app: &Service,
    name: &'static str,
    zone: &Zone,
    requests: impl Iterator<Item = &'d ChangeRequest>,
) -> Table {
    let row = |request: &ChangeRequest| {
        let text = |it: &Option<String>| Cell::Text(it.clone().unwrap_or_default());
        let (what, whom) = app
            .find_change(&request.path)
            .map_or((&*request.path, String::new()), |(command, at)| (command.summary, at));
        let what = match request.body["kind"].as_str() {
            Some("withdraw") => "Pay cash out.".to_owned(),
            Some("provision") => "Fill the pool.".to_owned(),
            Some(kind) => format!("{what} ({kind})"),
            None => what.to_owned(),
        };
        let named = ["login", "name"]
            .iter()
            .find_map(|name| request.body[name].as_str())
            .map(str::to_owned);
        let currency = request.currency.as_deref().or(request.body["currency"].as_str());
        let currency = currency.and_then(|it| hundi_service::money::parse_currency(it).ok());
        let minor =
            ["float_minor", "counted_minor"].iter().find_map(|it| request.body[it].as_i64());
        // A correcting booking has a negative amount.
        let minor = minor.or(request.body["amount_minor"].as_i64().filter(|it| *it < 0));
        let minor = minor.or(i64::try_from(maker_checker::largest_amount(&request.body))
            .ok()
            .filter(|it| *it > 0));
        let sum = minor
            .zip(currency)
            .map_or("".into(), |(minor, currency)| Cell::Sum(minor, currency.code()));
        let cells = [
            request.by_name.as_str().into(),
            what.into(),
            request.name.clone().or(named).unwrap_or(whom).into(),
            sum,
            text(&minor.and(currency).map(|it| it.code())),
            request.reason.as_str().into(),
            request.status.name().into(),
            text(&request.problem.as_ref().map(|it| it.detail.clone())),
            text(&request.second_name),
            text(&request.second_reason),
            request.id.as_str().into(),
            format!("{} {}", request.path, request.body).into(),
        ];
        date_time_cells(zone, request.created_at).into_iter().chain(cells).collect()
    };
    let columns = vec![
        "Date",
        "Time",
        "Who",
        "What",
        "About",
        "Sum",
        "Currency",
        "Why",
        "State",
        "Because",
        "Second person",
        "Second's reason",
        "Number",
        "Request",
    ];
    Table { name, columns, rows: requests.map(row).collect() }
}

async fn tills_table(app: &Service, days: DateRange) -> Result<Table, Problem> {
    let mut rows = Vec::new();
    for till in tills::closed_in_period(app, days).await?.into_iter().rev() {
        let Some(count) = till.count else { continue };
        let [float, cash_in, cash_out, counted] =
            [till.float_minor, till.in_minor, till.out_minor, count.counted_minor]
                .map(u64::cast_signed);
        let sums = [
            float,
            cash_in,
            cash_out,
            till.expected_minor,
            counted,
            count.difference_minor,
            count.explained.iter().map(|it| it.change_minor).sum(),
        ]
        .map(|it| Cell::Sum(it, till.currency.clone()));
        let texts = [till.teller, count.by, till.currency].map(Cell::Text);
        rows.push(
            date_time_cells(&app.state.config.zone, count.at)
                .into_iter()
                .chain(texts)
                .chain(sums)
                .chain([count.deed.into()])
                .collect(),
        );
    }
    let columns = vec![
        "Date",
        "Time",
        "Teller",
        "Counted by",
        "Currency",
        "Float",
        "In",
        "Out",
        "Expected",
        "Counted",
        "Difference",
        "Explained later",
        "Deed",
    ];
    Ok(Table { name: "Tills", columns, rows })
}

fn cases_table(zone: &Zone, cases: Vec<RailCase>) -> Table {
    let row = |case: RailCase| -> Vec<Cell> {
        let text = |it: Option<String>| Cell::Text(it.unwrap_or_default());
        let closed = case.closed_at.map(|at| Cell::Day(zone.day(at).to_string()));
        let cells = [
            Cell::Text(case.rail),
            Cell::Text(case.reference),
            Cell::Text(case.description),
            closed.unwrap_or_else(|| "still open".into()),
            text(case.closed_by),
            text(case.reason),
            Cell::Code(case.payment.unwrap_or_default()),
            Cell::Code(case.id),
        ];
        date_time_cells(zone, case.created_at).into_iter().chain(cells).collect()
    };
    let columns = vec![
        "Found",
        "Time",
        "Rail",
        "Provider's reference",
        "Difference",
        "Closed",
        "Closed by",
        "Why",
        "Payment",
        "Case",
    ];
    Table { name: "Rail cases", columns, rows: cases.into_iter().map(row).collect() }
}

async fn staff_table(app: &Service) -> Result<Table, Problem> {
    let day =
        |at| if at == 0 { "".into() } else { Cell::Day(app.state.config.zone.day(at).to_string()) };
    let row = |it: staff::Member| {
        vec![it.login.into(), it.name.into(), it.role.name().into(), day(it.since), day(it.ended)]
    };
    let rows = app.with_db(staff::all).await?.into_iter().map(row).collect();
    Ok(Table { name: "Staff", columns: vec!["Login", "Name", "Role now", "Since", "Ended"], rows })
}
