//! People in a group, for some hours: they edit bills wherever they are, pass boards whose line may break and whose disk may be lost, and
//! pay their shares at a bank that crashes. Its gateways act on what they have read some time ago. Then everybody comes to town.

use super::random::{Dice, Purpose};
use super::scenario::{Fixed, Scenario};
use super::world::World;
use anyhow::{Context, Result, ensure};
use hundi_engine::board::{Board, InMemory};
use hundi_groups::edit::{Change, Edit};
use hundi_groups::split::Split;
use hundi_groups::{Group, Person};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::hold::{Held, Pot, Standing, Terms};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_journal::transaction::Key;
use hundi_ledger::money::{Amount, Currency};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const PEOPLE: usize = 5;
const STEPS: usize = 400;
/// Seconds for which shares can be paid, at most.
const OPEN_S: u64 = 3_600;
/// What is put on each one's account: not always enough.
const FUNDS: u64 = 2_500;

/// What one seed came to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// Bills that were paid.
    pub paid: usize,
    /// Shares that returned.
    pub returned: usize,
    /// Bills of which two people had written different things at once.
    pub disputed: usize,
}

struct Experiment {
    world: World,
    dice: Dice,
    currency: Currency,
    people: Vec<(CustomerId, Group)>,
    /// The bank's, and those of two boxes.
    boards: [InMemory; 3],
    /// What the register has, and all that it ever had.
    register: BTreeMap<Pot, Terms>,
    agreed: BTreeMap<Pot, Terms>,
    /// What gateways are about to ask the bank for.
    on_the_way: Vec<Operation>,
    bills: BTreeSet<String>,
}

/// Runs one seed.
///
/// # Errors
/// When something was violated.
pub fn run(seed: u64) -> Result<Outcome> {
    let parts = json!({
        "nodes": PEOPLE, "gateways": 1, "banks": 1, "minutes": 60, "heals": false, "visits": true,
        "radio": { "villages": 1, "scan_s": 86_400 }, "faults": {}, "adversaries": [],
    });
    let scenario = Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })?;
    let mut experiment = Experiment::new(World::staged(seed, &scenario)?, seed)?;
    for _ in 0..STEPS {
        experiment.step()?;
        experiment.world.pass(experiment.dice.between(100, 40_000));
        experiment.world.still_holds()?;
    }
    experiment.heal()?;
    experiment.judge()
}

impl Experiment {
    fn new(world: World, seed: u64) -> Result<Self> {
        let bank = world.hosts[0].bank.as_ref().context("the bank runs")?;
        let currency = bank.authors().values().next().context("somebody is enrolled")?.currency;
        let accounts: Vec<CustomerId> = bank.customers().keys().copied().take(PEOPLE).collect();
        let mut it = Self {
            world,
            dice: Dice::new(seed, Purpose::Graph),
            currency,
            people: Vec::new(),
            boards: Default::default(),
            register: BTreeMap::new(),
            agreed: BTreeMap::new(),
            on_the_way: Vec::new(),
            bills: BTreeSet::new(),
        };
        for (who, account) in accounts.into_iter().enumerate() {
            let (me, entropy) =
                (Person { name: who.to_string(), device: account.to_string() }, it.dice.bytes());
            let group = match it.people.first().and_then(|(_, first)| first.invitation()) {
                Some(invitation) => Group::join(invitation, me, &entropy)?,
                None => Group::begin("Friends", me, &entropy)?,
            };
            it.people.push((account, group));
            it.visit(who, 0, 0)?;
            let (kind, reference) =
                (OperationKind::Fund(account), std::array::from_fn(|at| entropy[at]));
            it.world.ask_bank(
                0,
                Input::Operate(Operation {
                    kind,
                    currency,
                    amount: Amount::new(FUNDS)?,
                    reference,
                }),
            );
        }
        it.world.pass(1_000);
        Ok(it)
    }

    fn bank(&self) -> Result<&Bank> {
        self.world.hosts[0].bank.as_ref().context("the bank runs")
    }

    fn now(&self) -> u64 {
        self.world.hosts[0].time(self.world.now_ms())
    }

    fn read(&self, pot: Pot) -> Result<(Held, Standing)> {
        let held = self.bank()?.pot(pot).read();
        let standing = held.standing(self.register.get(&pot), self.now());
        Ok((held, standing))
    }

    fn step(&mut self) -> Result<()> {
        let who = self.dice.below(PEOPLE as u64) as usize;
        let recent = self.people[who].1.view().bills.into_iter().take(3);
        let bills: Vec<String> = recent.map(|it| it.id).collect();
        let bill = bills.get(self.dice.below(3) as usize);
        let pots: Vec<Pot> = self.register.keys().copied().collect();
        match (self.dice.below(100), bill, self.dice.pick(&pots)) {
            (0..25, ..) => {
                let board = self.dice.below(3) as usize;
                self.visit(who, board, 20)?;
            }
            (25..28, ..) => {
                let added = Edit::Add {
                    title: "Dinner".to_owned(),
                    minor: self.dice.between(1, 2_000),
                    at: 0,
                };
                self.people[who].1.edit(added, &self.dice.bytes())?;
                self.bills.extend(self.people[who].1.view().bills.into_iter().map(|it| it.id));
            }
            (28..42, Some(bill), _) => self.edit(who, bill)?,
            (42..50, Some(bill), _) => self.collect(who, bill)?,
            (50..72, ..) => self.pay(who)?,
            (72..75, _, Some(pot)) => {
                self.register.get_mut(&pot).context("its terms")?.is_refused = true
            }
            (75, _, Some(pot)) => drop(self.register.remove(&pot)),
            (76, ..) => self.boards[self.dice.below(3) as usize].0.clear(),
            (77..87, ..) => self.look()?,
            _ => self.deliver(),
        }
        Ok(())
    }

    /// Each question and each answer is lost with that chance. The phone is closed afterwards.
    fn visit(&mut self, who: usize, board: usize, lost_percent: u64) -> Result<()> {
        let (group, mut brings) = (&mut self.people[who].1, false);
        while !self.dice.percent(lost_percent) {
            let question = group.ask(brings.then(|| self.dice.bytes()).as_ref());
            let Ok(answer) = self.boards[board].answer(&question, 0);
            if self.dice.percent(lost_percent) {
                break;
            }
            let heard = group.hear(&answer);
            ensure!(!(brings && heard.brings), "a board wants what it has just been given");
            brings = heard.brings;
            if !heard.is_more && !brings {
                break;
            }
        }
        *group = Group::open(&group.save())?;
        Ok(())
    }

    fn edit(&mut self, who: usize, bill: &str) -> Result<()> {
        let (group, dice) = (&mut self.people[who].1, &mut self.dice);
        let members = group.view().members;
        let member = members[dice.below(members.len() as u64) as usize].id.clone();
        let change = match dice.below(5) {
            0 => Change::Split(dice.pick(&[Split::Equal, Split::Shares]).unwrap_or_default()),
            1 => Change::Weight(member, dice.below(3)),
            2 => Change::ToMember(member),
            _ => Change::Sum(dice.between(1, 2_000)),
        };
        Ok(group.edit(Edit::Bill(bill.to_owned(), change), &dice.bytes())?)
    }

    /// Asks for the bill as this phone has it, unless an attempt is open or has paid.
    fn collect(&mut self, who: usize, bill: &str) -> Result<()> {
        let group = &self.people[who].1;
        let (members, bill) = (group.view().members, group.bill(bill).context("its bill")?);
        let reference = bill.heading.reference.parse::<CustomerId>()?.0;
        let mut pot = Pot::new(&reference, 0);
        while self.agreed.contains_key(&pot) {
            if self.read(pot)?.1 != Standing::Over {
                return Ok(());
            }
            pot.attempt += 1;
        }
        let (payee, mut shares) = (bill.to.device.parse()?, Vec::new());
        for (member, part) in members
            .iter()
            .zip(&bill.parts)
            .filter(|(it, part)| part.minor > 0 && it.id != bill.to.id)
        {
            shares.push((member.device.parse()?, Amount::new(part.minor)?));
        }
        let until = self.now() + self.dice.between(OPEN_S / 6, OPEN_S);
        if !shares.is_empty() {
            let terms = Terms { payee, currency: self.currency, shares, until, is_refused: false };
            self.register.insert(pot, terms.clone());
            self.agreed.insert(pot, terms);
        }
        Ok(())
    }

    /// Accepts every request that waits.
    fn pay(&mut self, who: usize) -> Result<()> {
        let from = self.people[who].0;
        for (pot, terms) in self.register.clone() {
            let (held, standing) = self.read(pot)?;
            let own = terms.shares.iter().enumerate().find(|(_, it)| it.0 == from);
            let Some((number, (_, amount))) =
                own.filter(|it| standing == Standing::Open && !held.has_share(it.0))
            else {
                continue;
            };
            self.world.ask_bank(0, Input::OpenCustomer { customer: pot.account() });
            let kind = OperationKind::Transfer { from, to: pot.account() };
            self.on_the_way.push(Operation {
                kind,
                currency: self.currency,
                amount: *amount,
                reference: pot.share(number),
            });
        }
        Ok(())
    }

    fn look(&mut self) -> Result<()> {
        for pot in self.bank()?.pots().collect::<Vec<_>>() {
            let (held, standing) = self.read(pot)?;
            let due = held.due(self.register.get(&pot), standing);
            ensure!(
                self.register.contains_key(&pot) || due.is_empty(),
                "money moves without terms"
            );
            self.on_the_way.extend(due);
        }
        Ok(())
    }

    /// Some of what is on the way is lost, some comes twice or later; and the bank may crash before its disk has it.
    fn deliver(&mut self) {
        for operation in std::mem::take(&mut self.on_the_way) {
            if self.dice.percent(25) {
                self.on_the_way.push(operation.clone());
            }
            if self.dice.percent(80) {
                self.world.ask_bank(0, Input::Operate(operation));
            }
        }
        if self.dice.percent(10) {
            self.world.crash_bank(0);
            self.world.start_bank(0);
        }
    }

    fn heal(&mut self) -> Result<()> {
        (0..2 * PEOPLE).try_for_each(|who| self.visit(who % PEOPLE, 0, 0))?;
        self.world.pass(OPEN_S * 1_000);
        // What was still on the way comes after every date. One look may find its sum paid by another attempt.
        for _ in 0..3 {
            for operation in std::mem::take(&mut self.on_the_way) {
                self.world.ask_bank(0, Input::Operate(operation));
            }
            self.world.pass(1_000);
            self.look()?;
            // An operator voids what is frozen.
            for pot in self.bank()?.pots().collect::<Vec<_>>() {
                if !self.register.contains_key(&pot) {
                    self.on_the_way.extend(self.read(pot)?.0.voiding());
                }
            }
        }
        let facts = self.world.facts();
        self.world.audit(&facts);
        self.world.still_holds()
    }

    /// Everybody has the same bills, no money is held, and each account has changed by the bills that were paid and by nothing else.
    fn judge(&self) -> Result<Outcome> {
        let (bank, first) = (self.bank()?, &self.people[0].1);
        let mut outcome = Outcome::default();
        for id in &self.bills {
            let bill = first.bill(id).with_context(|| format!("bill {id} is lost"))?;
            ensure!(
                self.people.iter().all(|(_, it)| it.bill(id).as_ref() == Some(&bill)),
                "people differ about {bill:?}"
            );
            outcome.disputed += usize::from(!bill.disputes.is_empty());
        }
        let (mut expected, mut paid) = (BTreeMap::<CustomerId, i128>::new(), BTreeSet::new());
        for (pot, terms) in &self.agreed {
            let left = bank.books().balance(Account::Customer(pot.account()), self.currency);
            ensure!(left == 0, "{left} are still held under {terms:?}");
            let out: Vec<Key> =
                bank.statement(pot.account()).filter(|it| it.change < 0).map(|it| it.key).collect();
            if !out.contains(&Key::Operation(pot.sum())) {
                outcome.returned += out.len();
                continue;
            }
            ensure!(paid.insert(pot.matter), "a bill was paid twice");
            for (payer, amount) in &terms.shares {
                *expected.entry(*payer).or_default() -= i128::from(amount.minor());
                *expected.entry(terms.payee).or_default() += i128::from(amount.minor());
            }
        }
        for (account, _) in &self.people {
            let moved = bank.statement(*account).filter(|it| match it.key {
                Key::Operation(reference) => {
                    let moved = bank.past().operation(&bank.network().id(), reference);
                    !moved
                        .and_then(|it| Operation::of(&it))
                        .is_some_and(|it| matches!(it.kind, OperationKind::Fund(_)))
                }
                _ => false,
            });
            let (moved, owed) = (
                moved.map(|it| it.change).sum::<i128>(),
                expected.get(account).copied().unwrap_or(0),
            );
            ensure!(
                moved == owed,
                "{account} has changed by {moved}, and its bills come to {owed}"
            );
        }
        Ok(Outcome { paid: paid.len(), ..outcome })
    }
}
