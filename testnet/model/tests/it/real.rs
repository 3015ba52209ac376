//! Fixture that runs the real bank with the model's payers, grants and entries, signed with real
//! keys.

use hundi_journal::account::{Account as RealAccount, CustomerId, Party};
use hundi_journal::bank::{Bank, HandleError, Profile};
use hundi_journal::debt::HoldReason;
use hundi_journal::input::{GrantTerms, Input, Keys, Operation, OperationKind};
use hundi_journal::output::Outputs;
use hundi_journal::state::EntryStatus as RealStanding;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::log::Log;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Class;
use hundi_ledger::record::network::Network;
use hundi_model::book::{Account, Case, Standing};
use hundi_model::cast::{Author, Entry, Payee};
use hundi_people::{BANK, Made, Person};

const START: u32 = 1_000_000;
const SERIAL: Serial = Serial(1);
const SPARE: Serial = Serial(2);

/// The signed entries, and the keys of the payers and the bank.
pub struct Stage {
    network: Network,
    keys: Keys,
    payers: [Wallet; 2],
    /// Each payee's wallets, by currency.
    payees: [[Wallet; 2]; 2],
    /// Each signed entry, with its payer's log up to and including it.
    entries: Vec<(Log, Made)>,
}

/// An enrolled device, with its customer account and currency.
struct Wallet {
    person: Person,
    customer: CustomerId,
    currency: Currency,
}

impl Wallet {
    fn new(network: &Network, seed: u8, customer: CustomerId, currency: Author) -> Self {
        let person = Person::new(network.id(), secrets().sealing().public(), seed);
        Self { person, customer, currency: currency_of(currency) }
    }

    fn payer(network: &Network, author: Author) -> Self {
        let seed = 1 + author as u8;
        Self::new(network, seed, CustomerId([seed; 16]), author)
    }

    /// Creates a payee's wallet. A payee needs one per currency.
    fn payee(network: &Network, payee: Payee, currency: Author) -> Self {
        let seed = 10 + 2 * payee as u8 + currency as u8;
        Self::new(network, seed, customer_of(payee), currency)
    }
}

/// Returns the bank's secret keys.
fn secrets() -> hundi_people::Bank {
    hundi_people::Bank::new(BANK, [200, 201, 202, 203])
}

impl Stage {
    pub fn new() -> Self {
        let network = hundi_people::network("model", START, 60, &[secrets()]);
        let payers = Author::ALL.map(|author| Wallet::payer(&network, author));
        let keys = secrets().keys();
        let payees = [Payee::First, Payee::Second]
            .map(|payee| Author::ALL.map(|currency| Wallet::payee(&network, payee, currency)));
        let mut stage = Self { network, keys, payers, payees, entries: Vec::new() };
        for entry in Entry::ALL {
            let signed = stage.sign(entry);
            stage.entries.push(signed);
        }
        stage
    }

    /// Signs one of the model's entries. Its predecessors must already be signed.
    fn sign(&mut self, entry: Entry) -> (Log, Made) {
        let terms = entry.terms();
        let payee = &self.payees[terms.payee as usize][terms.author as usize].person;
        let payer = &mut self.payers[terms.author as usize].person;
        payer.log = match terms.previous {
            Some(previous) => self.entries[previous as usize].0.clone(),
            None => Log::new(payer.author, Class::Money),
        };
        let made = payer.pay(payee, u64::try_from(terms.amount).unwrap());
        (payer.log.clone(), made)
    }

    /// Returns an entry's ID.
    pub fn id(&self, entry: Entry) -> Hash {
        self.entries[entry as usize].1.id
    }

    /// Returns an entry encoded for submission.
    pub fn item(&self, entry: Entry) -> Vec<u8> {
        self.entries[entry as usize].1.item.clone()
    }

    /// Returns a payer's public key.
    pub fn key(&self, author: Author) -> PublicKey {
        self.payers[author as usize].person.author.key
    }

    /// Returns a new bank with all grants issued and funded.
    pub fn bank(&self) -> Bank {
        let profile = Profile { guarantee_per_payee_percent: 100 };
        let mut bank = Bank::new(self.network.clone(), BANK, profile).unwrap();
        for input in self.setup_inputs() {
            let _ = self.handle(&mut bank, false, 0, input).unwrap();
        }
        bank
    }

    fn setup_inputs(&self) -> Vec<Input> {
        let mut inputs = secrets().founding(&self.network.id()).to_vec();
        for wallet in self.payers.iter().chain(self.payees.iter().flatten()) {
            inputs.push(Input::OpenCustomer { customer: wallet.customer });
            inputs.push(Input::Enrol {
                customer: wallet.customer,
                key: wallet.person.author.key,
                sealing: wallet.person.sealing.public(),
                currency: wallet.currency,
                display_name: None,
            });
        }
        for author in Author::ALL {
            let wallet = &self.payers[author as usize];
            let mut operate = |kind, amount, reference| {
                let operation = Operation {
                    kind,
                    currency: wallet.currency,
                    amount: money(amount),
                    reference: [reference + author as u8; 16],
                };
                inputs.extend((amount > 0).then_some(Input::Operate(operation)));
            };
            operate(OperationKind::Provision, author.guarantee(), 10);
            operate(OperationKind::Fund(wallet.customer), author.limit() + author.spare(), 20);
            for limit in [author.limit(), author.spare()].into_iter().filter(|limit| *limit > 0) {
                let terms = GrantTerms {
                    guarantee: money(author.guarantee()),
                    ..GrantTerms::prefunded(money(limit))
                };
                inputs.push(Input::IssueGrant { author: wallet.person.author.key, terms });
            }
        }
        inputs
    }

    /// Passes an input to the bank, with its clock at the claim deadline if `late`, and otherwise
    /// before it.
    pub fn handle(
        &self,
        bank: &mut Bank,
        late: bool,
        entropy: u8,
        input: Input,
    ) -> Result<Outputs, HandleError> {
        let terms = GrantTerms::prefunded(money(1));
        let life = u64::from(terms.expiry_seconds) + u64::from(terms.claim_seconds);
        let now = u64::from(START) + if late { life } else { 0 };
        bank.handle(now, [entropy; 32], input, &self.keys)
    }

    /// Returns an entry's status in the real bank, converted to the model's type.
    pub fn standing(&self, bank: &Bank, entry: Entry) -> Standing {
        match bank.entry(&self.id(entry)).map(|held| held.standing) {
            None => Standing::Absent,
            Some(RealStanding::Contested) => match bank.unpaid_entry(&self.id(entry)).unwrap().held
            {
                Some(HoldReason::Review) => Standing::Contested,
                Some(HoldReason::DoubleSpend) => Standing::Held,
                None => Standing::Owed,
                other => panic!("the model knows no {other:?}"),
            },
            Some(RealStanding::Provisional { from_guarantee, .. }) => Standing::Provisional {
                // The amount paid from the unused grant is checked through the account balances
                // instead.
                from_spare: 0,
                from_guarantee: i8::try_from(from_guarantee.minor()).unwrap(),
            },
            Some(RealStanding::Decided(outcome)) => match outcome {
                Outcome::Settled => Standing::Settled,
                Outcome::RejectedUncovered => Standing::Uncovered,
                other => panic!("the model knows no {other:?}"),
            },
            Some(other) => panic!("the model knows no {other:?}"),
        }
    }

    /// Returns the amount that an entry has paid its payee.
    pub fn moved(&self, bank: &Bank, entry: Entry) -> i8 {
        let instalments = bank.unpaid_entry(&self.id(entry)).map(|debt| debt.paid);
        let paid = instalments.or(bank.entry(&self.id(entry)).map(|held| held.paid));
        i8::try_from(paid.unwrap_or_default().minor()).unwrap()
    }

    /// Returns an account's balance in a payer's currency.
    pub fn balance(&self, bank: &Bank, currency: Author, account: Account) -> i8 {
        let payer = &self.payers[currency as usize];
        let real = match account {
            Account::Nostro => RealAccount::Nostro,
            Account::Payer => RealAccount::Customer(payer.customer),
            Account::Reserve => RealAccount::Reserve(payer.person.author, SERIAL),
            Account::Spare => RealAccount::Reserve(payer.person.author, SPARE),
            Account::Receivable => RealAccount::DoubleSpendReceivable(payer.customer),
            Account::Credited(payee) => RealAccount::Customer(customer_of(payee)),
            Account::Pending(payee) => RealAccount::PendingIn(Party::Customer(customer_of(payee))),
            Account::SetAside(payee) => RealAccount::PendingIn(Party::Author(
                self.payees[payee as usize][currency as usize].person.author,
            )),
        };
        i8::try_from(bank.books().balance(real, payer.currency)).unwrap()
    }

    /// Returns the state of the bank's review of a payer's double spend, and the running total at
    /// which the double spend starts.
    pub fn case(&self, bank: &Bank, author: Author) -> (Case, Option<i8>) {
        let Some(case) = bank.cases().get(&self.key(author)) else { return (Case::None, None) };
        let lowest = case.lowest.get(&SERIAL).map(|start| i8::try_from(start.minor()).unwrap());
        (if case.closed.is_some() { Case::Closed } else { Case::Open }, lowest)
    }

    /// Returns whether the claim deadline of each of a payer's grants has passed, and the amount
    /// settled under the first.
    pub fn grants(&self, bank: &Bank, author: Author) -> ([bool; 2], i8) {
        let grants = [SERIAL, SPARE].map(|serial| bank.grant(&self.key(author), serial));
        let settled = grants[0].unwrap().settled.minor();
        (grants.map(|it| it.is_none_or(|it| it.claims_ended)), i8::try_from(settled).unwrap())
    }
}

fn money(minor: i8) -> Amount {
    Amount::new(u64::try_from(minor).unwrap()).unwrap()
}

fn customer_of(payee: Payee) -> CustomerId {
    CustomerId([3 + payee as u8; 16])
}

fn currency_of(author: Author) -> Currency {
    Currency::new(match author {
        Author::Honest => "INR",
        Author::Equivocator => "USD",
    })
    .unwrap()
}
