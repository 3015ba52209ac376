//! The test transfers of `rail check`: sends them, and finds out what they have moved.
//!
//! The protocol gives no savings account's balance. The evidence is the rail's records and, if it is
//! offered, the clearing account's balance.

use super::{Miss, Subject, Verdict, require};
use hundi_ledger::money::Currency;
use hundi_node::command_line::tell;
use hundi_node::money::show;
use hundi_rails::{
    Adapter, CallError, CoreBanking, Direction, LinkedAccount, Lookup, Money, Record, Request,
    Status, Submitted,
};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// The hundi account number that test transfers name.
const CUSTOMER: &str = "000000000000";
/// How far the rail's clock may differ from this machine's, in seconds.
const SKEW_SECONDS: u64 = 3_600;
const DAY_SECONDS: u64 = 86_400;
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How often the clearing balance is read again while customers' transfers change it.
const READINGS_MAX: usize = 5;

pub(super) type Reply = Result<Submitted, CallError>;

/// A reference that was sent.
struct Sent {
    lookup: Lookup,
    /// The amount of each submission, in minor units.
    amounts: Vec<u64>,
    /// Whether a submission may have been accepted.
    may_exist: bool,
}

/// What the test transfers have taken from savings, in minor units.
#[derive(Default)]
pub(super) struct Moved {
    by_records: i128,
    /// The rise of the clearing balance that other transfers do not explain.
    by_clearing: Option<i128>,
    /// The references whose outcome is open, or whose record is not what was sent.
    in_doubt: Vec<String>,
}

impl Moved {
    /// Returns the amount, if all evidence agrees on it.
    pub(super) fn certain(&self) -> Option<i128> {
        let agrees = self.by_clearing.is_none_or(|it| it == self.by_records);
        (agrees && self.in_doubt.is_empty()).then_some(self.by_records)
    }
}

pub(super) struct Trial<'a> {
    subject: &'a Subject<'a>,
    pub(super) core: &'a dyn CoreBanking,
    /// The savings account's ID.
    account: String,
    currency: Currency,
    wait: Duration,
    /// The clearing balance without customers' transfers, before the first test transfer.
    opening: Option<i128>,
    sent: Vec<Sent>,
}

/// Formats an amount that may be negative.
pub(super) fn signed(minor: i128, currency: Currency) -> String {
    let amount = show(u64::try_from(minor.unsigned_abs()).unwrap_or(u64::MAX), currency);
    if minor < 0 { format!("-{amount}") } else { amount }
}

pub(super) fn direction_name(direction: Direction) -> &'static str {
    if direction == Direction::In { "in" } else { "out" }
}

pub(super) fn status_name(record: Option<&Record>) -> &'static str {
    match record.map(|it| it.report.status) {
        Some(Status::Succeeded) => "succeeded",
        Some(Status::Pending) => "pending",
        Some(Status::Failed) => "failed",
        None => "unknown",
    }
}

pub(super) fn is_paid(record: &Record) -> bool {
    record.report.status == Status::Succeeded
}

impl<'a> Trial<'a> {
    pub(super) fn begin(
        (subject, core): (&'a Subject<'a>, &'a dyn CoreBanking),
        (account, currency): (String, Currency),
        wait: Duration,
    ) -> Result<Self, CallError> {
        let mut trial =
            Self { subject, core, account, currency, wait, opening: None, sent: Vec::new() };
        trial.opening = trial.read_books()?.1;
        Ok(trial)
    }

    pub(super) fn adapter(&self) -> &'a dyn Adapter {
        &*self.subject.rail.adapter
    }

    pub(super) fn money(&self, minor: u64) -> Money {
        Money { currency: self.currency.code(), minor }
    }

    pub(super) fn lookup(&self, purpose: &str, direction: Direction) -> Lookup {
        Lookup { reference: self.subject.reference(purpose, &self.account), direction }
    }

    /// Submits a transfer `copies` times at once.
    pub(super) fn submit(&mut self, lookup: &Lookup, minor: u64, copies: usize) -> Vec<Reply> {
        let Lookup { reference, direction } = lookup.clone();
        let at = self.sent.iter().position(|it| it.lookup == *lookup).unwrap_or_else(|| {
            // Printed first, so that an interrupted run leaves a trace.
            let way = direction_name(direction);
            tell(format_args!("{way:3} {:>14}  {reference}", show(minor, self.currency)));
            self.sent.push(Sent { lookup: lookup.clone(), amounts: Vec::new(), may_exist: false });
            self.sent.len() - 1
        });
        let account = LinkedAccount::new(self.account.clone(), CUSTOMER.to_owned(), direction);
        let (amount, narration) = (self.money(minor), "hundi rail check".to_owned());
        let request = Request { reference, amount, destination: account.into(), narration };
        let (adapter, start) = (self.adapter(), std::sync::Barrier::new(copies));
        let replies: Vec<Reply> = std::thread::scope(|scope| {
            let send = || {
                start.wait();
                adapter.submit(&request)
            };
            let threads = Vec::from_iter((0..copies).map(|_| scope.spawn(send)));
            let lost = || Err(CallError::Unknown("the request was interrupted".to_owned()));
            threads.into_iter().map(|it| it.join().unwrap_or_else(|_| lost())).collect()
        });
        let is_void =
            |it: &Reply| matches!(it, Ok(Submitted::Rejected(_)) | Err(CallError::NotSent(_)));
        self.sent[at].amounts.push(minor);
        self.sent[at].may_exist |= !replies.iter().all(is_void);
        replies
    }

    /// Queries a transfer until it has ended, or the time to wait is over.
    pub(super) fn outcome(&self, lookup: &Lookup) -> Result<Option<Record>, CallError> {
        let deadline = Instant::now() + self.wait;
        let may_exist = self.sent.iter().any(|it| it.lookup == *lookup && it.may_exist);
        loop {
            let record = self.adapter().query_record(lookup)?;
            let is_open =
                record.as_ref().map_or(may_exist, |it| it.report.status == Status::Pending);
            if !is_open || Instant::now() >= deadline {
                return Ok(record);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Lists the rail's records from shortly before the run.
    pub(super) fn list(&self) -> Result<Vec<Record>, CallError> {
        let now = self.subject.now;
        let listed =
            self.adapter().list_records(now.saturating_sub(SKEW_SECONDS), now + DAY_SECONDS);
        Ok(listed?.unwrap_or_default())
    }

    /// Returns what a record has taken from savings, if it is a paid transfer in the trial's currency.
    fn taken(&self, record: &Record) -> Option<i128> {
        let amount = record.report.amount.as_ref().filter(|_| is_paid(record))?;
        let minor = (amount.currency == self.currency.code()).then(|| i128::from(amount.minor))?;
        Some(if record.direction? == Direction::In { minor } else { -minor })
    }

    /// Returns the listing, and the clearing balance without the other transfers in it.
    fn read_books(&self) -> Result<(Vec<Record>, Option<i128>), CallError> {
        let read = || self.core.clearing_balance(&self.currency.code());
        let mut before = read()?;
        for _ in 0..READINGS_MAX {
            let (listed, after) = (self.list()?, read()?);
            if std::mem::replace(&mut before, after) == after {
                let is_own = |it: &Record| self.sent.iter().any(|own| own.is_of(it));
                let others = listed.iter().filter(|it| !is_own(it)).filter_map(|it| self.taken(it));
                let rest = after.map(|it| i128::from(it) - others.sum::<i128>());
                return Ok((listed, rest));
            }
        }
        let busy = "the clearing balance keeps changing: run the check at a quiet time";
        Err(CallError::Unknown(busy.to_owned()))
    }

    pub(super) fn moved(&self) -> Result<Moved, CallError> {
        let queried = self.sent.iter().map(|it| self.adapter().query_record(&it.lookup));
        let queried: Vec<_> = queried.collect::<Result<_, _>>()?;
        let (listed, rest) = self.read_books()?;
        let by_clearing = rest.zip(self.opening).map(|(now, then)| now - then);
        let mut moved = Moved { by_clearing, ..Moved::default() };
        for (sent, queried) in self.sent.iter().zip(&queried) {
            // Only a listing shows that a reference was paid twice.
            let mut paid = Vec::from_iter(listed.iter().filter(|it| sent.is_of(it) && is_paid(it)));
            if paid.len() < 2 {
                paid = Vec::from_iter(queried.iter().filter(|it| is_paid(it)));
            }
            let is_as_sent = |it: &&Record| {
                let has_amount = |minor: &u64| it.report.amount == Some(self.money(*minor));
                it.direction == Some(sent.lookup.direction) && sent.amounts.iter().any(has_amount)
            };
            let is_open =
                queried.as_ref().map_or(sent.may_exist, |it| it.report.status == Status::Pending);
            if is_open || !paid.iter().all(is_as_sent) {
                moved.in_doubt.push(sent.lookup.reference.clone());
            } else {
                moved.by_records += paid.iter().filter_map(|it| self.taken(it)).sum::<i128>();
            }
        }
        Ok(moved)
    }

    /// Requires that the test transfers have taken `expected` from savings, and no more or less.
    pub(super) fn require_moved(&self, expected: i128) -> Verdict {
        let moved = self.moved()?;
        require(moved.certain() == Some(expected), || self.describe(&moved))?;
        Ok(String::new())
    }

    /// Gives back what the test transfers have certainly moved. It never moves money on a guess.
    pub(super) fn restore(&mut self) -> Verdict {
        let unknown = |error: CallError| {
            Miss::Failed(format!("{error}. Look this run's references up in the core."))
        };
        let mut moved = self.moved().map_err(unknown)?;
        let left = moved.certain().filter(|it| *it != 0);
        if let Some((left, minor)) =
            left.and_then(|it| Some((it, it.unsigned_abs().try_into().ok()?)))
        {
            let direction = if left > 0 { Direction::Out } else { Direction::In };
            let lookup = self.lookup("restore", direction);
            self.submit(&lookup, minor, 1);
            moved = self.outcome(&lookup).and_then(|_| self.moved()).map_err(unknown)?;
        }
        require(moved.certain() == Some(0), || {
            format!("{} Compare the passbook, and correct it in the core.", self.describe(&moved))
        })?;
        Ok(match moved.by_clearing {
            Some(_) => "savings and clearing are as they were".to_owned(),
            None => "by the rail's own records only: compare the passbook".to_owned(),
        })
    }

    fn describe(&self, moved: &Moved) -> String {
        let change = |minor: i128| {
            let amount = signed(minor.abs(), self.currency);
            match minor.signum() {
                0 => "is unchanged".to_owned(),
                1 => format!("is up by {amount}"),
                _ => format!("is down by {amount}"),
            }
        };
        let mut text = format!("By the records, the savings account {}", change(-moved.by_records));
        if !moved.in_doubt.is_empty() {
            let references = moved.in_doubt.join(" and ");
            text += &format!(", apart from {references}: pending, or not recorded as sent");
        }
        text.push('.');
        text.extend(moved.by_clearing.map(|it| format!(" The clearing account {}.", change(it))));
        text
    }

    /// Lists the test transfers with their first amount and their status, for `--json`.
    pub(super) fn summary(&self) -> Vec<Value> {
        let row = |Sent { lookup, amounts, .. }: &Sent| {
            let record = self.adapter().query_record(lookup).ok().flatten();
            json!({
                "reference": lookup.reference, "direction": direction_name(lookup.direction),
                "amount_minor": amounts.first(), "currency": self.currency.code(),
                "status": status_name(record.as_ref()),
            })
        };
        self.sent.iter().map(row).collect()
    }
}

impl Sent {
    fn is_of(&self, record: &Record) -> bool {
        record.report.reference == self.lookup.reference
    }
}
