//! Staff, payers and a provider act in a random order, with retries. A tally that shares no code with
//! the bank says who must end up with the money, and what each approval must show.

use crate::client::Api;
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::external::books::{deposit, refresh};
use crate::external::{Bank, FUNDS, at_bank, reference};
use crate::gateway::{DAY, advance, device};
use hundi_people::{Made, Person};
use hundi_rails::Status;
use hundi_seeded::SeededRng;
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};

const PAYERS: usize = 2;
const PEOPLE: usize = PAYERS + 2;
const POOL: u64 = 50_000_000;
/// What [`deposit`] credits, and what its payer is charged.
const DEPOSIT: [u64; 2] = [100_000, 101_400];
const DECISIONS: [&str; 4] = ["charge", "deny", "pay", "write-off"];

/// A debt in the tally. They are kept in the order in which they arose.
#[derive(Clone, Debug)]
struct Debt {
    debtor: usize,
    /// `None` for the bank.
    creditor: Option<usize>,
    sale: Option<usize>,
    owed: u64,
    is_held: bool,
}

/// Amounts by kind, payer and payee.
type Effects = BTreeMap<[String; 3], u64>;

#[derive(Clone, Debug)]
struct Tally {
    accounts: Vec<String>,
    balances: [u64; PEOPLE],
    pool: u64,
    debts: Vec<Debt>,
}

impl Tally {
    fn owe(&mut self, debtor: usize, owed: u64) {
        self.debts.push(Debt { debtor, creditor: None, sale: None, owed, is_held: false });
    }

    fn collect(&mut self) {
        for is_to_bank in [false, true] {
            for debt in self
                .debts
                .iter_mut()
                .filter(|it| !it.is_held && it.creditor.is_none() == is_to_bank)
            {
                let paid = debt.owed.min(self.balances[debt.debtor]);
                (debt.owed, self.balances[debt.debtor]) =
                    (debt.owed - paid, self.balances[debt.debtor] - paid);
                debt.creditor.into_iter().for_each(|it| self.balances[it] += paid);
            }
        }
        self.debts.retain(|it| it.owed > 0);
    }

    /// Decides a sale, and returns what its checker must have been shown.
    fn decide(&mut self, sale: usize, decision: &str) -> Effects {
        let (mut effects, mut taken_over) = (Effects::new(), Vec::new());
        let name =
            |party: Option<usize>| party.map_or("bank".to_owned(), |it| self.accounts[it].clone());
        for debt in self.debts.iter_mut().filter(|it| it.sale == Some(sale)) {
            let (debtor, creditor, owed) =
                (&*name(Some(debt.debtor)), &*name(debt.creditor), debt.owed);
            let shown = match (decision, debt.creditor) {
                ("charge", _) if debt.is_held => {
                    debt.is_held = false;
                    vec![["collect", debtor, creditor]]
                }
                ("deny", Some(_)) if debt.is_held => {
                    debt.owed = 0;
                    vec![["cancel", debtor, creditor]]
                }
                ("pay", Some(shop)) => {
                    self.balances[shop] += owed;
                    taken_over.push(Debt { creditor: None, ..debt.clone() });
                    debt.owed = 0;
                    let owed = if debt.is_held { "hold" } else { "collect" };
                    vec![["pay", "pool", creditor], [owed, debtor, "bank"]]
                }
                ("write-off", shop) => {
                    shop.into_iter().for_each(|it| self.balances[it] += owed);
                    (self.pool, debt.owed) = (self.pool - owed, 0);
                    vec![["pay", "pool", creditor], ["cancel", debtor, creditor]]
                }
                _ => Vec::new(),
            };
            shown
                .into_iter()
                .for_each(|it| *effects.entry(it.map(str::to_owned)).or_default() += owed);
        }
        taken_over.sort_by_key(|it| it.is_held);
        self.debts.extend(taken_over);
        effects
    }
}

struct Town<'a> {
    bank: &'a Bank,
    rng: SeededRng,
    tally: Tally,
    /// Each payer's parts that have not reached the bank, with their sale, shop and amount.
    undelivered: Vec<VecDeque<(Made, usize, usize, u64)>>,
    delivered: Vec<(Made, usize)>,
    /// Each payer's deposit through the provider, and whether it is charged back.
    deposits: Vec<(Value, bool)>,
    /// The cash deposits, with their payer and their current amount.
    cash: Vec<(String, usize, u64)>,
    /// The requests that wait, with their sale, decision and effects.
    requests: Vec<(Value, usize, &'static str, Effects)>,
    staff: [Api; 2],
    programs: [Api; 2],
    approved: usize,
}

impl<'a> Town<'a> {
    /// Opens the accounts, signs the sales, and waits until they are overdue.
    fn new(bank: &'a Bank, seed: u64) -> Self {
        let (staff, mut rng) = (&bank.staff, SeededRng::new(seed));
        let customers = [(); PEOPLE].map(|()| bank.customer(&["NGN"]));
        let accounts = Vec::from_iter(customers.iter().map(|it| it.accounts[0].clone()));
        let enrol = |(seed, account): (u8, &String)| {
            let it = device(staff, seed);
            staff.grant(account, &it, FUNDS);
            it
        };
        let mut payers: Vec<Person> = (1..).zip(&accounts).map(enrol).collect();
        let (shops, mut undelivered) = (payers.split_off(PAYERS), vec![VecDeque::new(); PAYERS]);
        for sale in 0..10 {
            let (payer, shop) = (rng.index(PAYERS), rng.index(shops.len()));
            let amounts =
                Vec::from_iter((0..[1, 2, 1, 3][sale % 4]).map(|_| rng.between(1, 50) * 1_000));
            for (at, minor) in amounts.iter().enumerate() {
                let made = payers[payer].pay_part_of(&shops[shop], &amounts, at);
                undelivered[payer].push_back((made, sale, PAYERS + shop, *minor));
            }
        }
        let deposits = customers[..PAYERS]
            .iter()
            .map(|it| (deposit(staff, &bank.providers.flutterwave, it), false))
            .collect();
        staff.ok(
            "/v1/operations",
            &json!({ "kind": "provision", "currency": "NGN", "amount_minor": POOL }),
        );
        advance(staff, 110 * DAY);
        for account in &accounts[..PAYERS] {
            staff.ok("/v1/operations", &json!({ "kind": "withdraw", "account": account, "amount_minor": FUNDS + DEPOSIT[0] / 2 }));
        }
        let balances = std::array::from_fn(|at| if at < PAYERS { DEPOSIT[0] / 2 } else { FUNDS });
        let program = |name| {
            let key = staff
                .ok("/v1/keys", &json!({ "name": name, "rights": ["take_payments", "pay_out"] }));
            staff.with_token(text(&key["secret"]))
        };
        Self {
            tally: Tally { accounts, balances, pool: POOL, debts: Vec::new() },
            staff: ["mira", "chandu"].map(|login| member(staff, login, "reviewer")),
            programs: ["Core 2026", "Core 2027"].map(program),
            delivered: Vec::new(),
            cash: Vec::new(),
            requests: Vec::new(),
            approved: 0,
            bank,
            rng,
            undelivered,
            deposits,
        }
    }

    fn deliver(&mut self, debtor: usize) {
        if let Some((made, sale, shop, owed)) = self.undelivered[debtor].pop_front() {
            self.tally.debts.push(Debt {
                debtor,
                creditor: Some(shop),
                sale: Some(sale),
                owed,
                is_held: true,
            });
            self.bank.staff.submit(std::slice::from_ref(&made.item));
            self.delivered.push((made, sale));
        }
        let (again, _) = self.rng.one_of(&self.delivered);
        self.bank.staff.submit(&[again.item]);
    }

    /// Deposits or withdraws cash, and retries under another API key with another memo or amount.
    fn move_cash(&mut self, payer: usize, step: usize) {
        let (account, held) = (&self.tally.accounts[payer], self.tally.balances[payer]);
        let minor = self.rng.between(1, 60) * 1_000;
        let is_in = held < minor || self.rng.percent(30);
        let (path, mut body) = match is_in {
            true => (format!("/v1/accounts/{account}/fund"), json!({})),
            false => {
                ("/v1/operations".to_owned(), json!({ "kind": "withdraw", "account": account }))
            }
        };
        let other = minor + self.rng.below(2);
        for (program, (minor_sent, memo)) in
            self.programs.iter().zip([(minor, "first"), (other, "again")])
        {
            (body["amount_minor"], body["memo"]) = (minor_sent.into(), memo.into());
            let (status, reply) = program.move_by(&format!("slip {step}"), &path, &body);
            assert_eq!(status, if minor_sent == minor { 200 } else { 422 }, "{reply}");
        }
        self.tally.balances[payer] = if is_in { held + minor } else { held - minor };
    }

    /// Deposits cash at the counter, or corrects such a deposit downwards.
    fn correct_cash(&mut self, payer: usize, step: usize) {
        let (staff, reference) = (&self.bank.staff, format!("{:032x}", step + 1));
        let path =
            |payer: usize, verb| format!("/v1/accounts/{}/{verb}", self.tally.accounts[payer]);
        let Some((of, payer, was)) = self.cash.pop() else {
            let minor = self.rng.between(2, 90) * 1_000;
            staff.ok(
                &path(payer, "fund"),
                &json!({ "amount_minor": minor, "reference": reference }),
            );
            self.tally.balances[payer] += minor;
            return self.cash.push((reference, payer, minor));
        };
        let body = json!({ "of": of, "corrected_minor": 1_000, "reference": reference });
        (0..2).for_each(|_| drop(staff.ok(&path(payer, "correct"), &body)));
        self.tally.owe(payer, was - 1_000);
    }

    fn charge_back(&mut self, payer: usize) {
        let (payment, is_charged_back) = &mut self.deposits[payer];
        if !std::mem::replace(is_charged_back, true) {
            assert!(self.bank.providers.flutterwave.chargeback(
                reference(payment),
                DEPOSIT[1],
                Status::Succeeded
            ));
            self.tally.owe(payer, DEPOSIT[0]);
        }
        refresh(&self.bank.staff, payment);
    }

    /// Asks for a decision on a sale, by any of its parts.
    fn request(&mut self, step: usize) {
        let ((part, sale), decision) =
            (self.rng.one_of(&self.delivered), self.rng.one_of(&DECISIONS));
        let expected = self.tally.clone().decide(sale, decision);
        let offered = self.bank.staff.get(&format!("/v1/debts/{}", part.id)).1["actions"].take();
        assert_eq!(
            offered.as_array().is_some_and(|it| it.contains(&json!(decision))),
            !expected.is_empty(),
            "{decision} {offered}"
        );
        if !expected.is_empty() {
            let body = json!({ "entries": [part.id.to_string()] });
            let request = deed(
                &self.staff[0],
                &format!("/v1/debts/{decision}"),
                body,
                &format!("Step {step}"),
            );
            let effect = |it: &Value| {
                (
                    ["type", "from", "to"].map(|of| text(&it[of]).to_owned()),
                    it["amount_minor"].as_u64().unwrap(),
                )
            };
            assert_eq!(
                Effects::from_iter(request["effects"].as_array().unwrap().iter().map(effect)),
                expected
            );
            self.requests.push((request, sale, decision, expected));
        }
    }

    fn approve(&mut self) {
        if self.requests.is_empty() {
            return;
        }
        let (request, sale, decision, shown) =
            self.requests.swap_remove(self.rng.index(self.requests.len()));
        let mut after = self.tally.clone();
        let is_unchanged = after.decide(sale, decision) == shown;
        let (_, decided) = agree(&self.staff[1], &request);
        assert_eq!(decided["status"], if is_unchanged { "done" } else { "refused" }, "{decided}");
        assert_eq!(decided["effects"], request["effects"]);
        agree(&self.staff[1], &request);
        if is_unchanged {
            (self.tally, self.approved) = (after, self.approved + 1);
        }
    }

    fn check(&mut self, about: &str) {
        self.tally.collect();
        let Tally { accounts, balances, pool, debts } = &self.tally;
        for (at, account) in accounts.iter().enumerate() {
            let owed: u64 = debts.iter().filter(|it| it.debtor == at).map(|it| it.owed).sum();
            let shown = self.bank.staff.read(&format!("/v1/accounts/{account}"));
            assert_eq!(
                json!([shown["balance_minor"], shown["owes_minor"]]),
                json!([balances[at], owed]),
                "{about}, account {at}: {debts:?}"
            );
        }
        assert_eq!(self.bank.books("NGN", "guarantee_pool").unsigned_abs(), *pool, "{about}");
    }
}

/// Returns how many approvals took effect.
fn run(seed: u64) -> usize {
    let mut approved = 0;
    at_bank(|bank| {
        let mut town = Town::new(bank, seed);
        town.deliver(usize::from(town.undelivered[0].is_empty()));
        for step in 0..120 {
            let (payer, action) = (town.rng.index(PAYERS), town.rng.below(20));
            match action {
                0..4 => town.deliver(payer),
                4..7 => town.move_cash(payer, step),
                7 => town.correct_cash(payer, step),
                8 if step > 30 => town.charge_back(payer),
                8..16 => town.request(step),
                _ => town.approve(),
            }
            town.check(&format!("seed {seed}, step {step}, action {action}"));
        }
        for payer in 0..PAYERS {
            let account = &town.tally.accounts[payer];
            bank.staff
                .ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 3 * FUNDS }));
            town.tally.balances[payer] += 3 * FUNDS;
        }
        town.check(&format!("seed {seed}, at the end"));
        approved = town.approved;
    });
    approved
}

#[test]
fn random_actions_leave_the_money_where_the_tally_has_it() {
    assert!((0..2).map(run).sum::<usize>() >= 10);
}

#[test]
#[ignore = "long: 16 banks"]
fn many_random_runs_leave_the_money_where_the_tally_has_it() {
    let first = std::env::var("HUNDI_SALES_SEED").map_or(2, |it| it.parse().unwrap());
    assert!((first..first + 16).map(run).sum::<usize>() >= 80);
}
