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
    /// The payer's money that is set aside for a payee, until staff decide a debt.
    SetAside(Payee),
}

impl Account {
    /// All accounts.
    pub const ALL: [Self; 11] = [
        Self::Nostro,
        Self::Payer,
        Self::Reserve,
        Self::Spare,
        Self::Receivable,
        Self::Credited(Payee::First),
        Self::Credited(Payee::Second),
        Self::Pending(Payee::First),
        Self::Pending(Payee::Second),
        Self::SetAside(Payee::First),
        Self::SetAside(Payee::Second),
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
            Self::SetAside(payee) => 9 + payee as usize,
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
    /// Part of a double spend, and not paid yet. It is a debt that the review decides.
    Contested,
    /// A double spender's late payment. It is a debt that waits for staff, and has no claim on the
    /// reserves or the guarantee.
    Held,
    /// A debt that is collected from the payer's account, as money arrives there.
    Owed,
    /// Part of a double spend, and paid provisionally until the bank closes its review.
    Provisional {
        /// Amount paid from the funds reserved for the payer's second, unused grant.
        from_spare: i8,
        /// Amount that the bank paid from its own double-spend guarantee.
        from_guarantee: i8,
    },
    /// Rejected by the review.
    Uncovered,
}

impl Standing {
    /// Whether the status can no longer change.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Settled | Self::Uncovered)
    }

    /// Whether the payer's account answers for the entry.
    pub fn is_debt(self) -> bool {
        matches!(self, Self::Contested | Self::Held | Self::Owed)
    }
}

/// One of a payer's two grants, which have the same claim deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Grant {
    /// The grant under which the payer signs.
    Spending,
    /// The unused grant.
    Spare,
}

impl Grant {
    /// Both grants.
    pub const ALL: [Self; 2] = [Self::Spending, Self::Spare];

    /// Returns the account that backs the grant.
    pub fn reserve(self) -> Account {
        match self {
            Self::Spending => Account::Reserve,
            Self::Spare => Account::Spare,
        }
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
    /// Records a double spend and opens the bank's review.
    Contradicted {
        /// The double spender.
        author: Author,
        /// The running total at which the conflict starts, or `None` if the entry came late.
        start: Option<i8>,
        /// Whether the claim deadline had passed by the gateway's clock.
        late: bool,
    },
    /// Records that the claim deadline of a payer's grant has passed.
    ClaimsEnded(Author, Grant),
    /// Closes the payer's double-spend review.
    CaseClosed(Author),
}

/// The durable journal state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Book {
    standing: [Standing; Entry::ALL.len()],
    /// Amount that each entry has paid its payee, derived only from postings.
    moved: [i8; Entry::ALL.len()],
    /// Amount that each entry has taken from its payer's account, derived likewise.
    charged: [i8; Entry::ALL.len()],
    /// The open debts, oldest first.
    debts: Vec<Entry>,
    balances: [[i8; Account::ALL.len()]; Author::ALL.len()],
    lowest: [Option<i8>; Author::ALL.len()],
    claims_ended: [[bool; Grant::ALL.len()]; Author::ALL.len()],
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
            charged: [0; Entry::ALL.len()],
            debts: Vec::new(),
            balances: [[0; Account::ALL.len()]; Author::ALL.len()],
            lowest: [None; Author::ALL.len()],
            // A payer without an unused grant has nothing to end there.
            claims_ended: Author::ALL.map(|author| [false, author.spare() == 0]),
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
                match (entry, account) {
                    (Some(entry), Account::Credited(_) | Account::Pending(_)) => {
                        self.moved[entry as usize] += amount;
                    }
                    (Some(entry), Account::Payer) => self.charged[entry as usize] -= amount,
                    _ => {}
                }
            }
            Step::Stand(entry, standing) => {
                let before = self.standing(entry);
                self.overturned |= before.is_final() && before != standing;
                self.standing[entry as usize] = standing;
                if !standing.is_debt() {
                    self.debts.retain(|debt| *debt != entry);
                } else if !before.is_debt() {
                    self.debts.push(entry);
                }
            }
            Step::Contradicted { author, start, late } => {
                let case = &mut self.case[author as usize];
                if *case == Case::None {
                    *case = Case::Open;
                    self.found_late[author as usize] = late;
                }
                if let Some(start) = start {
                    let lowest = &mut self.lowest[author as usize];
                    *lowest = Some(lowest.map_or(start, |held| held.min(start)));
                }
            }
            Step::ClaimsEnded(author, grant) => {
                self.claims_ended[author as usize][grant as usize] = true;
            }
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

    /// Returns the amount that an entry has taken from its payer's account.
    pub fn charged(&self, entry: Entry) -> i8 {
        self.charged[entry as usize]
    }

    /// Returns the part of a debt that its payer's account has not covered yet.
    pub fn outstanding(&self, entry: Entry) -> i8 {
        entry.amount() - self.charged(entry)
    }

    /// Returns a payer's open debts, oldest first.
    pub fn debts(&self, author: Author) -> Vec<Entry> {
        self.debts.iter().copied().filter(|debt| debt.author() == author).collect()
    }

    /// Returns what the guarantee has paid for a payer for good, and may recover from its account.
    pub fn guarantee_claim(&self, author: Author) -> i8 {
        let provisional = author.entries().map(|entry| match self.standing(entry) {
            Standing::Provisional { from_guarantee, .. } => from_guarantee,
            _ => 0,
        });
        -self.balance(author, Account::Receivable) - provisional.sum::<i8>()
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

    /// Whether the journal says that a grant's claim deadline has passed.
    pub fn has_ended(&self, author: Author, grant: Grant) -> bool {
        self.claims_ended[author as usize][grant as usize]
    }

    /// Whether the journal says so of both of a payer's grants.
    pub fn claims_ended(&self, author: Author) -> bool {
        Grant::ALL.into_iter().all(|grant| self.has_ended(author, grant))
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
