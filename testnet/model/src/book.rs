//! The model's journal (book): the durable state that both gateways share. It changes only through
//! steps, and a unit of work is a list of steps written atomically.

use crate::cast::{Author, Entry, Payee};

/// An account in one payer's currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Account {
    /// The bank's external account, from which all money enters.
    Nostro,
    /// The payer's online balance.
    Payer,
    /// The money that backs the payer's spending grant.
    Reserve,
    /// The money that backs a second, unused grant of the payer.
    Spare,
    /// The payer's debt to the bank for double spends that the bank paid beyond the reserved funds.
    Receivable,
    /// A payee's online balance.
    Credited(Payee),
    /// A payee's provisional credit, until the double-spend review closes.
    Pending(Payee),
}

impl Account {
    /// All accounts.
    pub const ALL: [Self; 9] = [
        Self::Nostro,
        Self::Payer,
        Self::Reserve,
        Self::Spare,
        Self::Receivable,
        Self::Credited(Payee::First),
        Self::Credited(Payee::Second),
        Self::Pending(Payee::First),
        Self::Pending(Payee::Second),
    ];

    fn index(self) -> usize {
        match self {
            Self::Nostro => 0,
            Self::Payer => 1,
            Self::Reserve => 2,
            Self::Spare => 3,
            Self::Receivable => 4,
            Self::Credited(payee) => 5 + payee as usize,
            Self::Pending(payee) => 7 + payee as usize,
        }
    }

    /// Whether the account holds customer money, and so may not be overdrawn.
    pub fn holds_money(self) -> bool {
        !matches!(self, Self::Nostro | Self::Receivable)
    }
}

/// The status of an entry in the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Standing {
    /// Not received.
    Absent,
    /// Paid, and no longer reversible.
    Settled,
    /// Part of a double spend, and not paid yet.
    Contested,
    /// Part of a double spend, and paid provisionally until the bank closes its review.
    Provisional {
        /// Amount paid from the funds reserved for the payer's second, unused grant.
        from_spare: i8,
        /// Amount that the bank paid from its own double-spend guarantee.
        from_guarantee: i8,
    },
    /// Rejected for lack of funds.
    Uncovered,
    /// Rejected because it arrived after the claim deadline.
    Late,
}

impl Standing {
    /// Whether the status can no longer change.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Settled | Self::Uncovered | Self::Late)
    }
}

/// The state of the bank's review of a double spender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Case {
    /// No double spend has been detected.
    None,
    /// The review is in progress.
    Open,
    /// The review has finished.
    Closed,
}

/// One change to the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// One posting of a transaction.
    Post {
        /// The payer whose currency is used.
        currency: Author,
        /// The account that changes.
        account: Account,
        /// The change in balance: positive for a credit, negative for a debit.
        amount: i8,
        /// The entry that the posting pays, if any.
        entry: Option<Entry>,
    },
    /// Sets an entry's status.
    Stand(Entry, Standing),
    /// Records a double spend and opens the bank's review. The value is the running total at which
    /// the conflict starts, or `None` if the entry arrived after the claim deadline.
    Contradicted(Author, Option<i8>),
    /// Records that the claim deadline of a payer's grants has passed.
    ClaimsEnded(Author),
    /// Closes the payer's double-spend review.
    CaseClosed(Author),
}

/// The durable journal state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Book {
    standing: [Standing; Entry::ALL.len()],
    /// Amount that each entry has paid its payee, derived only from postings.
    moved: [i8; Entry::ALL.len()],
    balances: [[i8; Account::ALL.len()]; Author::ALL.len()],
    lowest: [Option<i8>; Author::ALL.len()],
    claims_ended: [bool; Author::ALL.len()],
    case: [Case; Author::ALL.len()],
    found_late: [bool; Author::ALL.len()],
    overturned: bool,
}

impl Book {
    /// Returns the initial state: all grants are funded, and no entry has arrived.
    pub fn funded() -> Self {
        let mut book = Self {
            standing: [Standing::Absent; Entry::ALL.len()],
            moved: [0; Entry::ALL.len()],
            balances: [[0; Account::ALL.len()]; Author::ALL.len()],
            lowest: [None; Author::ALL.len()],
            claims_ended: [false; Author::ALL.len()],
            case: [Case::None; Author::ALL.len()],
            found_late: [false; Author::ALL.len()],
            overturned: false,
        };
        for author in Author::ALL {
            let mut post = |account, amount| {
                book.apply(Step::Post { currency: author, account, amount, entry: None });
            };
            post(Account::Nostro, -author.limit() - author.spare());
            post(Account::Reserve, author.limit());
            post(Account::Spare, author.spare());
        }
        book
    }

    /// Applies one step.
    pub fn apply(&mut self, step: Step) {
        match step {
            Step::Post { currency, account, amount, entry } => {
                self.balances[currency as usize][account.index()] += amount;
                let paid = matches!(account, Account::Credited(_) | Account::Pending(_));
                if let Some(entry) = entry.filter(|_| paid) {
                    self.moved[entry as usize] += amount;
                }
            }
            Step::Stand(entry, standing) => {
                let before = self.standing(entry);
                self.overturned |= before.is_final() && before != standing;
                self.standing[entry as usize] = standing;
            }
            Step::Contradicted(author, start) => {
                let case = &mut self.case[author as usize];
                if *case == Case::None {
                    *case = Case::Open;
                    self.found_late[author as usize] = start.is_none();
                }
                if let Some(start) = start {
                    let lowest = &mut self.lowest[author as usize];
                    *lowest = Some(lowest.map_or(start, |held| held.min(start)));
                }
            }
            Step::ClaimsEnded(author) => self.claims_ended[author as usize] = true,
            Step::CaseClosed(author) => self.case[author as usize] = Case::Closed,
        }
    }

    /// Returns an entry's status.
    pub fn standing(&self, entry: Entry) -> Standing {
        self.standing[entry as usize]
    }

    /// Returns the amount that an entry has paid its payee.
    pub fn moved(&self, entry: Entry) -> i8 {
        self.moved[entry as usize]
    }

    /// Returns an account's balance in a payer's currency.
    pub fn balance(&self, currency: Author, account: Account) -> i8 {
        self.balances[currency as usize][account.index()]
    }

    /// Returns the lowest running total at which a payer's contradicting entries start, among those
    /// that arrived in time.
    pub fn lowest(&self, author: Author) -> Option<i8> {
        self.lowest[author as usize]
    }

    /// Whether the claim deadline of a payer's grants has passed.
    pub fn claims_ended(&self, author: Author) -> bool {
        self.claims_ended[author as usize]
    }

    /// Returns the state of a payer's double-spend review.
    pub fn case(&self, author: Author) -> Case {
        self.case[author as usize]
    }

    /// Whether a payer's double spend was first detected after the claim deadline, by the gateway's
    /// clock.
    pub fn found_late(&self, author: Author) -> bool {
        self.found_late[author as usize]
    }

    /// Whether any final status has been changed, which must never happen.
    pub fn overturned(&self) -> bool {
        self.overturned
    }

    /// Returns the payer's entries whose status satisfies the predicate `so`.
    pub fn standing_so(&self, author: Author, so: fn(Standing) -> bool) -> Vec<Entry> {
        author.entries().filter(|entry| so(self.standing(*entry))).collect()
    }
}
