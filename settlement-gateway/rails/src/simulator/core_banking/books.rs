//! The simulated core's savings accounts, general ledger and commands, independent of a wire format.
//! The ID of an account, a ledger account, a line or a command is its position, counted from 1.

use super::CoreSimulator;
use crate::simulator::wire::{Incoming, places};
use crate::simulator::{Behaviour, SimulatedPayment};
use crate::{Direction, LedgerEntry, Money, Status};
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;
use std::collections::BTreeMap;

/// Maximum amount and savings balance, in minor units, so that no sum overflows.
pub(super) const MINOR_MAX: u64 = 1_000_000_000_000_000;

/// The ledger account for opening balances, and for payment types other than hundi's.
const TILL_ACCOUNT: &str = "1010";

pub(super) struct Account {
    pub(super) number: String,
    pub(super) name: String,
    pub(super) balance: Money,
    pub(super) is_blocked: bool,
    /// Fineract rounds the account's transfers to multiples of this, in major units.
    pub(super) multiple: Option<u64>,
    /// The IDs of the commands about this account, oldest first.
    pub(super) commands: Vec<usize>,
}

impl Account {
    pub(super) fn step_minor(&self) -> u64 {
        self.multiple.map_or(1, |it| it * 10_u64.pow(places(&self.balance.currency)))
    }
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Transfer {
    pub(super) reference: String,
    pub(super) account: usize,
    pub(super) direction: Direction,
    pub(super) amount: Money,
    pub(super) date: Date,
    pub(super) payment_type: u64,
}

/// What a command asks for.
#[derive(Clone)]
pub(super) enum Work {
    Transfer(Transfer),
    Entry(LedgerEntry),
    /// Nothing, because the request is malformed in this way.
    Invalid(String),
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Refusal {
    Invalid(String),
    UnknownAccount,
    Blocked,
    ShortBalance,
    FutureDate,
    ClosedPeriod,
    Unbalanced,
}

impl Refusal {
    pub(super) fn message(&self) -> &str {
        match self {
            Self::Invalid(message) => message,
            Self::UnknownAccount => "The account does not exist.",
            Self::Blocked => "The account is blocked.",
            Self::ShortBalance => "Insufficient account balance.",
            Self::FutureDate => "The date is after the business date.",
            Self::ClosedPeriod => "The accounting period is closed.",
            Self::Unbalanced => "Debits and credits differ.",
        }
    }
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Outcome {
    Waiting,
    Done,
    Undone,
    /// The checker has rejected the command.
    Rejected,
    Failed(Refusal),
}

pub(super) struct Command {
    pub(super) id: usize,
    /// The type of command, within which its idempotency key is unique.
    pub(super) action: &'static str,
    pub(super) work: Work,
    /// The request's body.
    pub(super) body: String,
    pub(super) made_at: u64,
    pub(super) needs_checker: bool,
    pub(super) outcome: Outcome,
}

/// One debit or credit in the general ledger.
pub(super) struct Line {
    pub(super) code: String,
    pub(super) currency: String,
    /// A debit is negative.
    pub(super) credit_minor: i64,
    pub(super) date: Date,
    pub(super) booked_at: u64,
    /// The ID of the command that caused the line. `None` for a teller's entry.
    pub(super) command: Option<usize>,
}

pub(super) struct Books {
    pub(super) clock: Box<dyn Fn() -> u64 + Send + Sync>,
    pub(super) held_date: Option<Date>,
    pub(super) closed_until: Option<Date>,
    pub(super) is_down: bool,
    pub(super) is_closing: bool,
    pub(super) needs_approval: bool,
    pub(super) is_old_fineract: bool,
    pub(super) accounts: Vec<Account>,
    numbers: BTreeMap<String, usize>,
    pub(super) codes: Vec<String>,
    /// The credit balance by code and currency, including opening balances, which have no lines.
    balances: BTreeMap<(String, String), i64>,
    pub(super) lines: Vec<Line>,
    pub(super) entries: Vec<LedgerEntry>,
    pub(super) commands: Vec<Command>,
    /// Each command's ID by its action and idempotency key.
    pub(super) keys: BTreeMap<(&'static str, String), usize>,
    /// The ID of the latest transfer with each reference.
    references: BTreeMap<String, usize>,
    pub(super) submissions: BTreeMap<String, u32>,
    pub(super) delayed: Vec<Incoming>,
    garbled_count: u64,
}

impl Books {
    pub(super) fn new() -> Self {
        let codes = [TILL_ACCOUNT, CoreSimulator::SAVINGS_ACCOUNT, CoreSimulator::CLEARING_ACCOUNT];
        Self {
            #[expect(clippy::disallowed_methods, reason = "the provider's own clock")]
            clock: Box::new(|| Timestamp::now().as_second().unsigned_abs()),
            held_date: None,
            closed_until: None,
            is_down: false,
            is_closing: false,
            needs_approval: false,
            is_old_fineract: false,
            accounts: Vec::new(),
            numbers: BTreeMap::new(),
            codes: codes.map(str::to_owned).into(),
            balances: BTreeMap::new(),
            lines: Vec::new(),
            entries: Vec::new(),
            commands: Vec::new(),
            keys: BTreeMap::new(),
            references: BTreeMap::new(),
            submissions: BTreeMap::new(),
            delayed: Vec::new(),
            garbled_count: 0,
        }
    }

    pub(super) fn now(&self) -> u64 {
        (self.clock)()
    }

    pub(super) fn business_date(&self) -> Date {
        let now = Timestamp::from_second(self.now().cast_signed()).unwrap_or(Timestamp::MAX);
        self.held_date.unwrap_or_else(|| Offset::UTC.to_datetime(now).date())
    }

    pub(super) fn count_garbled(&mut self) -> u64 {
        self.garbled_count += 1;
        self.garbled_count
    }

    pub(super) fn account_id(&self, number: &str) -> Option<usize> {
        self.numbers.get(number).copied()
    }

    pub(super) fn account(&self, id: usize) -> Option<&Account> {
        self.accounts.get(id.checked_sub(1)?)
    }

    pub(super) fn command(&self, id: usize) -> &Command {
        &self.commands[id - 1]
    }

    pub(super) fn find_transfer(&self, reference: &str) -> Option<&Command> {
        self.references.get(reference).map(|id| self.command(*id))
    }

    pub(super) fn open_account(&mut self, number: &str, name: &str, balance: Money) -> usize {
        let id = self.account_id(number).unwrap_or_else(|| {
            self.accounts.push(Account {
                number: number.to_owned(),
                name: String::new(),
                balance: Money { minor: 0, ..balance.clone() },
                is_blocked: false,
                multiple: None,
                commands: Vec::new(),
            });
            self.numbers.insert(number.to_owned(), self.accounts.len());
            self.accounts.len()
        });
        let account = &mut self.accounts[id - 1];
        name.clone_into(&mut account.name);
        let old = std::mem::replace(&mut account.balance, balance.clone());
        for (amount, sign) in [(old, -1), (balance, 1)] {
            self.credit(CoreSimulator::SAVINGS_ACCOUNT, &amount.currency, sign * signed(&amount));
            self.credit(TILL_ACCOUNT, &amount.currency, -sign * signed(&amount));
        }
        id
    }

    pub(super) fn add_code(&mut self, code: &str) {
        if !self.has_code(code) {
            self.codes.push(code.to_owned());
        }
    }

    fn has_code(&self, code: &str) -> bool {
        self.codes.iter().any(|it| it == code)
    }

    pub(super) fn ledger_balance(&self, code: &str, currency: &str) -> i64 {
        self.balances.get(&(code.to_owned(), currency.to_owned())).copied().unwrap_or(0)
    }

    /// Lists the credit balances by code and currency.
    pub(super) fn ledger_balances(&self) -> impl Iterator<Item = (&(String, String), &i64)> {
        self.balances.iter()
    }

    fn credit(&mut self, code: &str, currency: &str, minor: i64) {
        let balance = self.balances.entry((code.to_owned(), currency.to_owned())).or_default();
        *balance = balance.saturating_add(minor);
    }

    /// Books each account's debit.
    fn post(&mut self, debits: &[(&str, i64)], currency: &str, date: Date, command: Option<usize>) {
        for (code, debit) in debits {
            self.credit(code, currency, -debit);
            let (code, currency, booked_at) = ((*code).to_owned(), currency.to_owned(), self.now());
            self.lines.push(Line {
                code,
                currency,
                credit_minor: -debit,
                date,
                booked_at,
                command,
            });
        }
    }

    pub(super) fn book(&mut self, debit_code: &str, credit_code: &str, amount: &Money) {
        self.add_code(debit_code);
        self.add_code(credit_code);
        let debits = [(debit_code, signed(amount)), (credit_code, -signed(amount))];
        self.post(&debits, &amount.currency, self.business_date(), None);
    }

    /// Stores a new command under its key, executes it unless it needs approval, and returns its ID.
    pub(super) fn submit(
        &mut self,
        (action, key): (&'static str, &str),
        work: Work,
        request: &Incoming,
        behaviour: Behaviour,
    ) -> usize {
        let id = self.commands.len() + 1;
        let outcome = match (self.check(&work), behaviour) {
            (Err(refusal), _) => Outcome::Failed(refusal),
            (_, Behaviour::Reject) => Outcome::Failed(Refusal::Blocked),
            (_, Behaviour::Fail) => Outcome::Rejected,
            _ if self.needs_approval || behaviour == Behaviour::StayPending => Outcome::Waiting,
            _ => self.execute(id, &work),
        };
        if let Work::Transfer(transfer) = &work {
            self.references.insert(transfer.reference.clone(), id);
            if self.account(transfer.account).is_some() {
                self.accounts[transfer.account - 1].commands.push(id);
            }
        }
        self.keys.insert((action, key.to_owned()), id);
        let body = String::from_utf8_lossy(&request.body).into_owned();
        let (made_at, needs_checker) =
            (self.now(), matches!(outcome, Outcome::Waiting | Outcome::Rejected));
        self.commands.push(Command { id, action, work, body, made_at, needs_checker, outcome });
        id
    }

    fn check(&self, work: &Work) -> Result<(), Refusal> {
        let require = |holds: bool, refusal| if holds { Ok(()) } else { Err(refusal) };
        let invalid = |text: &str| Refusal::Invalid(text.to_owned());
        let date = match work {
            Work::Invalid(problem) => return Err(invalid(problem)),
            Work::Transfer(Transfer { account, direction, amount, date, .. }) => {
                let account = self.account(*account).ok_or(Refusal::UnknownAccount)?;
                let Money { currency, minor } = &account.balance;
                require(!account.is_blocked, Refusal::Blocked)?;
                require(
                    *currency == amount.currency,
                    invalid("The account has another currency."),
                )?;
                require(amount.minor > 0, invalid("The amount must be positive."))?;
                if *direction == Direction::In {
                    require(amount.minor <= *minor, Refusal::ShortBalance)?;
                } else {
                    let fits = minor.saturating_add(amount.minor) <= MINOR_MAX;
                    require(fits, invalid("The amount is too large."))?;
                }
                *date
            }
            Work::Entry(LedgerEntry { lines, date, .. }) => {
                if let Some((code, _)) = lines.iter().find(|it| !self.has_code(&it.0)) {
                    return Err(invalid(&format!("There is no ledger account {code}.")));
                }
                let fits = lines.iter().all(|it| it.1.unsigned_abs() <= MINOR_MAX);
                require(fits, invalid("An amount is too large."))?;
                let sum: i128 = lines.iter().map(|it| i128::from(it.1)).sum();
                require(sum == 0 && !lines.is_empty(), Refusal::Unbalanced)?;
                *date
            }
        };
        require(date <= self.business_date(), Refusal::FutureDate)?;
        require(self.closed_until.is_none_or(|it| it < date), Refusal::ClosedPeriod)
    }

    fn execute(&mut self, id: usize, work: &Work) -> Outcome {
        if let Err(refusal) = self.check(work) {
            return Outcome::Failed(refusal);
        }
        if let Work::Transfer(transfer) = work {
            self.move_savings(id, transfer, transfer.direction == Direction::In);
        } else if let Work::Entry(entry) = work {
            let debits = Vec::from_iter(entry.lines.iter().map(|it| (it.0.as_str(), it.1)));
            self.post(&debits, &entry.currency, entry.date, Some(id));
            self.entries.push(entry.clone());
        }
        Outcome::Done
    }

    fn move_savings(&mut self, id: usize, transfer: &Transfer, is_debit: bool) {
        let debit = if is_debit { signed(&transfer.amount) } else { -signed(&transfer.amount) };
        let balance = &mut self.accounts[transfer.account - 1].balance.minor;
        *balance = balance.saturating_add_signed(-debit);
        let is_hundi = transfer.payment_type == CoreSimulator::PAYMENT_TYPE;
        let other = if is_hundi { CoreSimulator::CLEARING_ACCOUNT } else { TILL_ACCOUNT };
        let debits = [(CoreSimulator::SAVINGS_ACCOUNT, debit), (other, -debit)];
        self.post(&debits, &transfer.amount.currency, transfer.date, Some(id));
    }

    pub(super) fn decide_all(&mut self, approve: bool) -> usize {
        let waiting = self.commands.iter().filter(|it| it.outcome == Outcome::Waiting);
        let waiting = Vec::from_iter(waiting.map(|it| (it.id, it.work.clone())));
        for (id, work) in &waiting {
            let outcome = if approve { self.execute(*id, work) } else { Outcome::Rejected };
            self.commands[id - 1].outcome = outcome;
        }
        waiting.len()
    }

    /// Rejects the waiting commands, and forgets their keys and their rows in the accounts' logs.
    pub(super) fn delete_waiting(&mut self) {
        let commands = &self.commands;
        let is_kept = |id: &usize| commands[*id - 1].outcome != Outcome::Waiting;
        self.keys.retain(|_, id| is_kept(id));
        for account in &mut self.accounts {
            account.commands.retain(is_kept);
        }
        self.decide_all(false);
    }

    pub(super) fn undo(&mut self, reference: &str) -> bool {
        let Some(Command { id, work: Work::Transfer(transfer), outcome: Outcome::Done, .. }) =
            self.find_transfer(reference)
        else {
            return false;
        };
        let (id, transfer) = (*id, transfer.clone());
        let is_debit = transfer.direction == Direction::Out;
        if is_debit && self.accounts[transfer.account - 1].balance.minor < transfer.amount.minor {
            return false;
        }
        self.move_savings(id, &transfer, is_debit);
        self.commands[id - 1].outcome = Outcome::Undone;
        true
    }

    /// Describes a command, if it is a transfer.
    pub(super) fn payment(&self, command: &Command) -> Option<SimulatedPayment> {
        let Work::Transfer(transfer) = &command.work else { return None };
        let number = self.account(transfer.account).map(|it| it.number.clone());
        Some(SimulatedPayment {
            reference: transfer.reference.clone(),
            direction: transfer.direction,
            amount: transfer.amount.clone(),
            status: match command.outcome {
                Outcome::Waiting => Status::Pending,
                Outcome::Done => Status::Succeeded,
                Outcome::Undone | Outcome::Rejected | Outcome::Failed(_) => Status::Failed,
            },
            destination: number.unwrap_or_default(),
            created_at: command.made_at,
            submissions: self.submissions.get(&transfer.reference).copied().unwrap_or(0),
        })
    }
}

fn signed(amount: &Money) -> i64 {
    i64::try_from(amount.minor).unwrap_or(i64::MAX)
}
