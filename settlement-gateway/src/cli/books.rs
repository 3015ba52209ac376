//! Journal and status commands: `migrate`, `audit`, `books`, `records`, `submit`, `status` and
//! `resume`.

use super::account_arg;
use super::holds::FROZEN_ADVICE;
use super::moment::TimeSpan;
use super::run::SettingsArgs;
use anyhow::{Context, anyhow};
use clap::{ArgGroup, Args};
use hundi_api::Done;
use hundi_gateway_external::dto::interbank::ConsolidatedBooks;
use hundi_gateway_operations::dto::restores::RestoreTasks;
use hundi_gateway_operations::dto::upgrade::Upgrade;
use hundi_gateway_runtime::bank::archiver::load;
use hundi_gateway_runtime::keys;
use hundi_gateway_runtime::recovery::rebuild::unmigrated_journal;
use hundi_gateway_runtime::recovery::verify::{self, unreadable};
use hundi_gateway_storage::journal::postgres::Postgres;
use hundi_gateway_storage::journal::{self, JournalLocation, StoreError};
use hundi_gateway_storage::paths::journal_dir;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::accounts::{Account, Accounts};
use hundi_gateway_types::dto::books::{Audit, Books, TrialLine};
use hundi_gateway_types::dto::entries::SubmitResponse;
use hundi_gateway_types::dto::status::{Fault, FaultRecord, Resume, Status};
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, ClientError, Response};
use hundi_node::command_line::{
    EXIT_OK, EXIT_REFUSED, Failure, Report, paragraph, tell, version_line,
};
use hundi_node::container;
use hundi_node::home::{Home, HomeError};
use hundi_node::money::{parse_currency, show};
use serde_json::json;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

/// Applies pending PostgreSQL schema migrations.
pub(super) fn migrate(home: &Home, args: SettingsArgs) -> Result<Report, Failure> {
    let (settings, _) = args.load_settings(home, Vec::new())?;
    let JournalLocation::Database { address, options } = settings.store() else {
        return Err(Failure::usage(anyhow!(
            "there is nothing to migrate: the settings say that the journal is in the gateway's \
             directory. If it is in a database, add --store postgres://USER@HOST/DATABASE"
        )));
    };
    let done = Postgres::migrate(&address, options, home.network()?.id());
    let done = done.map_err(Failure::lacks)?;
    let mut shown = match done.last() {
        Some(last) => format!("migrated {address} to schema version {last}\n"),
        None => format!("{address} is already up to date\n"),
    };
    let unmigrated = unmigrated_journal(home, &settings).map_err(Failure::lacks)?;
    if let Some(journal) = &unmigrated {
        let (journal, dir) = (journal.display(), home.dir().display());
        shown += &format!(
            "the bank's books are still in {journal}: stop its gateway, and move them with `rebuild --from-journal {dir}`\n"
        );
    }
    Ok(Report::new(shown, json!({ "migrations": done, "beside": unmigrated })))
}

/// Delay before a slow audit prints a progress notice.
const PROGRESS_NOTICE_DELAY: Duration = Duration::from_secs(3);

/// Audits the books and reports the findings.
pub(super) fn audit(home: &Home, args: SettingsArgs, resume: bool) -> Result<Report, Failure> {
    let (settings, _) = args.load_settings(home, Vec::new())?;
    let audit: Audit = with_progress_notice("audit", || match resume {
        true if home.find_api().is_err() => Err(Failure::lacks(anyhow!(
            "--resume needs a running gateway: start it, or leave the option out"
        ))),
        true => Ok(Client::find(home)?.patient().get("/v1/audit/recent")?),
        false => run_audit(home, &settings.store()),
    })?;
    let mut shown = format!(
        "events       {}\ntransactions {}\nentries      {}\nsettled      {} payments and refunds: the entries that moved money\n\
         journal hash {}\n",
        audit.events, audit.transactions, audit.entries, audit.settled, audit.head,
    );
    if audit.resumed_after > 0 {
        shown += &format!("resumed      after event {}\n", audit.resumed_after);
    } else if resume {
        shown += "resumed      no: there was no usable state of a closed month\n";
    }
    for finding in &audit.findings {
        shown += &paragraph("FOUND        ", finding);
    }
    shown += if audit.ok {
        "audit passed: within limits (I3), balanced (I4), nothing settled twice (I5)\n"
    } else {
        "audit FAILED\n"
    };
    let mut report = Report::answered(shown, &audit);
    if !audit.ok {
        report.exit = EXIT_REFUSED;
    }
    Ok(report)
}

/// Runs `work` and prints a progress notice if it is slow.
pub(super) fn with_progress_notice<T>(what: &'static str, work: impl FnOnce() -> T) -> T {
    let since = Instant::now();
    let waiting = thread::spawn(move || {
        // The calling thread wakes this one early if `work` finishes first.
        thread::park_timeout(PROGRESS_NOTICE_DELAY);
        if since.elapsed() >= PROGRESS_NOTICE_DELAY {
            tell(format_args!(
                "hundi-gateway: the {what} is running. With many payments it takes minutes"
            ));
        }
    });
    let done = work();
    waiting.thread().unpark();
    done
}

/// Requests an audit from the running gateway, or audits the journal directly if none is running.
fn run_audit(home: &Home, place: &JournalLocation) -> Result<Audit, Failure> {
    let client = Client::find(home).map(|client| client.patient());
    // Use `/health` to decide whether a gateway is running. The audit request cannot tell: it may
    // time out or be aborted while the gateway is still up.
    match client.and_then(|client| client.read("/health").map(|_| client)) {
        Ok(client) => Ok(client.get("/v1/audit")?),
        Err(ClientError::Unreachable { .. } | ClientError::Home(HomeError::NotRunning(_))) => {
            audit_journal(home, place)
        }
        Err(error) => Err(error.into()),
    }
}

fn audit_journal(home: &Home, place: &JournalLocation) -> Result<Audit, Failure> {
    let dir = journal_dir(home);
    if *place == JournalLocation::Directory && !dir.is_dir() {
        return Err(Failure::usage(anyhow!(
            "{} does not exist: the gateway has never run, there is nothing to audit",
            dir.display()
        )));
    }
    let network = home.network()?;
    let number = keys::number(home).map_err(Failure::usage)?;
    let context = |error: anyhow::Error| {
        Failure::lacks(error.context(format!("cannot audit {}", home.dir().display())))
    };
    let journal =
        journal::open(place, &dir, network.id()).map_err(|error| context(error.into()))?;
    let bank = load(&journal, &network, number);
    let held = bank.as_ref().map(|(bank, _)| (bank.events(), bank.journal_head()));
    let mut audited = match verify::audit(&*journal, network.id(), number, held.ok()) {
        Ok(audited) => audited,
        Err(error @ (StoreError::Event { .. } | StoreError::Missing { .. })) => {
            return Ok(unreadable(&error, network.id(), number).told());
        }
        Err(error) => return Err(context(error.into())),
    };
    if let Err(error) = bank {
        audited.findings.push(error.to_string());
    }
    Ok(audited.told())
}

pub(super) fn books(
    client: &Client,
    at: Option<TimeSpan>,
    is_by_account: bool,
) -> Result<Report, Failure> {
    let report: Books = match at {
        Some(at) => client.patient().get(&format!("/v1/books?at={}", at.last))?,
        None => client.get("/v1/books")?,
    };
    let mut shown = trial_balance(&report.lines, (!is_by_account).then_some(&report))?;
    shown += &match at {
        Some(at) => format!("as at        {}\n", show_moment(at.last)),
        None => format!("journal hash {}\n", report.head.as_deref().unwrap_or("-")),
    };
    Ok(Report::answered(shown, &report))
}

/// Shows one trial balance for all shards of this bank.
pub(super) fn consolidated(client: &Client, at: Option<TimeSpan>) -> Result<Report, Failure> {
    let query = at.map_or_else(String::new, |at| format!("?at={}", at.last));
    let books: Response<ConsolidatedBooks> =
        client.patient().get(&format!("/v1/books/consolidated{query}"))?;
    let mut shown = trial_balance(&books.lines, None)?;
    let shards = Vec::from_iter(books.shards.iter().map(ToString::to_string));
    shown += &paragraph("shards       ", &shards.join(", "));
    shown.extend(at.map(|at| format!("as at        {}\n", show_moment(at.last))));
    Ok(Report::answered(shown, &books))
}

/// Formats each currency's accounts, or else the totals by kind from the report `by_kind`.
fn trial_balance(
    currencies: &BTreeMap<String, Vec<TrialLine>>,
    by_kind: Option<&Books>,
) -> Result<String, Failure> {
    let (mut shown, is_by_account) = (String::new(), by_kind.is_none());
    let (name_width, width) = if is_by_account { (34, 23) } else { (24, 24) };
    let line = |name: &str, debit: &str, credit: &str| {
        format!("{name:<name_width$}{debit:>width$}{credit:>width$}").trim_end().to_owned() + "\n"
    };
    for (code, lines) in currencies {
        let currency = parse_currency(code).map_err(Failure::lacks)?;
        let cell = |minor| if minor == 0 { String::new() } else { show_signed(minor, currency) };
        shown += &line(code, "debit", "credit");
        let total = if is_by_account {
            let listed =
                Vec::from_iter(lines.iter().filter(|it| it.debit_minor != it.credit_minor));
            for class in listed.chunk_by(|one, other| one.class == other.class) {
                shown += &format!("{} accounts\n", class[0].class);
                for it in class {
                    let name = format!("  {}", it.account);
                    shown += &line(&name, &cell(it.debit_minor), &cell(it.credit_minor));
                }
            }
            TrialLine::total(lines)
        } else {
            let columns = by_kind.and_then(|it| it.columns.get(code)).cloned().unwrap_or_default();
            for (kind, it) in &columns.accounts {
                shown += &line(kind, &cell(it.debit_minor), &cell(it.credit_minor));
            }
            columns.total
        };
        shown += &line("sum", &cell(total.debit_minor), &cell(total.credit_minor));
        shown += if total.debit_minor == total.credit_minor { "\n" } else { "NOT BALANCED\n\n" };
    }
    Ok(shown)
}

/// Formats a signed amount in major units.
pub(super) fn show_signed(minor: i64, currency: Currency) -> String {
    let sign = if minor < 0 { "-" } else { "" };
    format!("{sign}{}", show(minor.unsigned_abs(), currency))
}

/// The most files of an export, at 64 MiB each.
const VOLUMES_MAX: u16 = 4_096;

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("whose").required(true).multiple(true)))]
pub(crate) struct RecordsArgs {
    /// Output file.
    file: PathBuf,
    /// Export what the devices of this village or box may have.
    #[arg(long, group = "whose", value_name = "NAME")]
    village: Option<String>,
    /// Export what this account's devices may have. Repeat it for several.
    #[arg(long, group = "whose", value_parser = account_arg::parse)]
    account: Vec<String>,
    /// Export every customer's records, for a rebuild or an archive node.
    #[arg(long, group = "whose", conflicts_with_all = ["village", "account"])]
    all: bool,
}

pub(super) fn records(client: &Client, args: &RecordsArgs) -> Result<Report, Failure> {
    let (file, accounts) = (args.file.as_path(), args.account.join(","));
    let (mut count, mut bytes, mut volumes, mut volume) = (0, 0, 1, 1);
    while volume <= volumes {
        let query = form_urlencoded::Serializer::new(String::new())
            .append_pair("volume", &volume.to_string())
            .append_pair("volumes", &volumes.to_string())
            .extend_pairs(args.village.iter().map(|it| ("village", it)))
            .extend_pairs((!accounts.is_empty()).then_some(("accounts", &accounts)))
            .finish();
        let read = match client.patient().read(&format!("/v1/records?{query}")) {
            // The records do not fit in that many files.
            Err(ClientError::Refused { status: 409, .. }) if volumes < VOLUMES_MAX => {
                (count, bytes, volumes, volume) = (0, 0, 2 * volumes, 1);
                continue;
            }
            read => read?,
        };
        let contents = container::decode(&read).context("the records").map_err(Failure::lacks)?;
        let path = if volume == 1 {
            file.to_owned()
        } else {
            file.with_added_extension(volume.to_string())
        };
        container::write_file(&path, contents.items.iter().map(Vec::as_slice))
            .with_context(|| format!("cannot write {}", path.display()))
            .map_err(Failure::lacks)?;
        (count, bytes, volume) = (count + contents.items.len(), bytes + read.len(), volume + 1);
    }
    let more =
        if volumes == 1 { String::new() } else { format!(" to {}.{volumes}", file.display()) };
    let advice = if args.all {
        "keep them for a rebuild, and load them on no customer's device"
    } else {
        "load them on these customers' devices with `hundi import`"
    };
    let shown = format!("{count} records in {}{more}: {advice}\n", file.display());
    Ok(Report::new(
        shown,
        json!({ "file": file, "items": count, "bytes": bytes, "volumes": volumes }),
    ))
}

/// Maximum number of signed records, such as offline payments and receipts, submitted per request.
const SUBMIT_ITEMS: usize = 512;

pub(super) fn submit(client: &Client, file: &Path) -> Result<Report, Failure> {
    let contents = container::read_file(file)
        .with_context(|| format!("cannot read {}", file.display()))
        .map_err(Failure::usage)?;
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    let (mut lines, mut shown, mut all_accepted) = (Vec::new(), String::new(), true);
    for items in contents.items.chunks(SUBMIT_ITEMS) {
        let part = container::encode(items.iter().map(Vec::as_slice))
            .context("the items")
            .map_err(Failure::lacks)?;
        let submitted: SubmitResponse = client.write("/v1/entries", &part)?;
        for line in &submitted.items {
            let verdict = line.verdict.as_str();
            *counts.entry(verdict.to_owned()).or_default() += 1;
            if matches!(verdict, "rejected" | "retry") {
                let or_none = |text: &Option<String>| text.clone().unwrap_or_else(|| "-".into());
                let (id, reason) = (or_none(&line.id), or_none(&line.reason));
                shown += &format!("{verdict}  {id}  {reason}\n");
                all_accepted = false;
            }
        }
        lines.extend(submitted.items);
    }
    for (verdict, count) in &counts {
        shown += &format!("{count} {verdict}\n");
    }
    let whole = contents.ending == container::Ending::Complete;
    let mut report =
        Report::new(shown, json!({ "items": lines, "counts": counts, "whole": whole }));
    if !whole {
        report.text +=
            "the file is truncated or damaged: only the data before the damage was submitted\n";
    }
    if !whole || !all_accepted {
        report.exit = EXIT_REFUSED;
    }
    Ok(report)
}

/// The clock used for settlement deadlines lags after downtime. `status` warns if it differs from
/// the system clock by more than this many seconds.
const CLOCK_SKEW_SECONDS_MAX: u64 = 60;

pub(super) fn status(client: &Client) -> Result<Report, Failure> {
    let response: Response<Status> = client.get("/v1/status")?;
    let status @ Status { mesh, protection, expiring_keys, .. } = &*response;
    let listen: Vec<String> = status.listen.iter().map(SocketAddr::to_string).collect();
    let upgrade: Upgrade = client.get("/v1/upgrade")?;
    let formats = format!(", journal formats 1 to {}", upgrade.supported);
    let mut shown = version_line(&response.version, &response.build, &formats);
    shown += &format!(
        "bank      {}\nnetwork   {}\nepoch     {}\ndigest    {}\nlistening {}\nlinks     {}\nauthors   {}\n\
         accepted  {}\nsettled   {} entries: payments, refunds, limit requests and limit cancellations\n\
         rejected  {}\ncontested {}\nproofs    {}\nfrozen    {}\n",
        status.bank,
        status.network,
        status.epoch,
        status.digest,
        listen.join(", "),
        status.links,
        status.authors,
        status.accepted,
        status.settled,
        status.rejected,
        status.contested,
        status.proofs.join(", "),
        status.frozen.join(", "),
    );
    shown += &super::mesh::describe(mesh);
    let tasks = client.get::<RestoreTasks>("/v1/restore-tasks");
    shown += &super::restore::describe(protection, tasks.as_ref().ok());
    shown += &super::restore::describe_jobs(&status.jobs);
    shown += &super::rails::tasks::describe(client);
    let (members, interbank) = super::interbank::status(client);
    shown += &members;
    let mut add = |label, text: &str| shown += &paragraph(label, text);
    if !response.findings.is_empty() {
        let mut checks = Vec::from_iter(response.findings.iter().map(|it| &*it.check));
        checks.dedup();
        add("UNSAFE    ", &format!("{}: run `hundi-gateway doctor`", checks.join(", ")));
    }
    if response.keys_changed {
        add("WARNING   ", "a key was rotated or retired, but is still in use: restart the gateway");
    }
    for key in expiring_keys {
        let (name, id, ends) = (&key.name, &key.id, show_moment(key.expires_at));
        add(
            "WARNING   ",
            &format!(
                "the API key \"{name}\" expires on {ends}: run `hundi-gateway api-key rotate {id}`"
            ),
        );
    }
    if let Err(error) = &tasks {
        add("WARNING   ", &format!("cannot list restore tasks: {error}"));
    }
    add("format    ", &upgrade.format.to_string());
    if upgrade.is_pending && !status.stopped {
        add("UPGRADE   ", "not finished: run `hundi-gateway upgrade`");
    }
    if status.clock_doubted {
        add(
            "clock     ",
            "it has jumped, or is far from the last event: correct the system clock if it is wrong. After a jump, no \
             limits are issued for ten minutes. If it previously ran ahead, this warning clears once real time catches up",
        );
    }
    if status.bank_time != 0 && status.bank_time.abs_diff(status.time) > CLOCK_SKEW_SECONDS_MAX {
        let time = show_moment(status.bank_time);
        add(
            "time      ",
            &format!(
                "claims expire by bank time, which is {time}: it catches up gradually after downtime or a clock jump"
            ),
        );
    }
    if let Some(why) = &status.operations_unwritten {
        add("UNWRITTEN ", &format!("cannot write the operations file: {why}"));
    }
    for (store, why) in &status.writes_refused {
        add("REFUSED   ", &format!("{store} is not writable: {why}"));
    }
    if status.asynchronous_standbys {
        add(
            "standbys  ",
            "all are asynchronous: a failover can lose payments. Set `synchronous_standby_names`",
        );
    }
    if status.frozen_holds > 0 {
        add(
            "FROZEN    ",
            &format!("holds without terms: {}. {FROZEN_ADVICE}", status.frozen_holds),
        );
    }
    // `status` must still answer if a list fails.
    let closed = client.get("/v1/closed-accounts").map_or(Vec::new(), |it: Accounts| it.accounts);
    for Account { name, account, .. } in closed {
        add("closed    ", &format!("{name} ({account}) received money after closing: pay it out"));
    }
    if status.stopped && status.newer.is_some() {
        add("STOPPED   ", "the bank pays and signs nothing, because its books may be out of date");
    } else if status.stopped {
        let until = status.known_until.map(show_moment);
        let until = until.map_or_else(String::new, |at| format!("They are complete up to {at}. "));
        add(
            "STOPPED   ",
            &format!(
                "the books are a copy, or lack a record that this bank's key signed. {until}Bring an old copy up to date \
                 with `rebuild`. Otherwise find out who signed the record, then `resume`"
            ),
        );
    }
    if let Some(stale) = &status.newer {
        add("NEWER     ", &stale.detail);
    }
    if let Some(Fault { records, more, .. }) = &status.fault {
        for FaultRecord { kind, id, author, certificate } in records {
            let author = author.as_deref().unwrap_or("the bank");
            shown +=
                &format!("          {kind} {id} about {author}, under certificate {certificate}\n");
        }
        if *more > 0 {
            shown += &format!("          and {more} more\n");
        }
    }
    let exit = if status.stopped { EXIT_REFUSED } else { EXIT_OK };
    let mut report = Report { exit, ..Report::answered(shown, &response) };
    report.json["upgrade"] = json!(upgrade);
    report.json["interbank"] = interbank;
    report.json["restore_tasks"] = json!(tasks.map_or(0, |it| it.total));
    Ok(report)
}

pub(super) fn resume(client: &Client, lost: Option<u32>) -> Result<Report, Failure> {
    let before: Status = client.get("/v1/status")?;
    let done: Done = client.post("/v1/resume", &Resume { lost })?;
    let was_stopped = before.stopped || before.newer.is_some();
    let shown = if was_stopped {
        "signing has resumed\n"
    } else {
        "nothing to resume: the bank was not stopped\n"
    };
    let mut report = Report::answered(shown, &done);
    report.json["resumed"] = json!(was_stopped);
    if let Some(until) = before.known_until.map(show_moment) {
        report.text += &paragraph(
            "",
            &format!(
                "The books are complete up to {until}: if any payment was made later, stop the gateway and run `rebuild`. \
                 An operations file declared lost must be passed by its new name, as in `--operations operations.lost-1`"
            ),
        );
    }
    Ok(report)
}
