//! Demo script: payments, refunds and refusals generated from a seed. Expected results are computed
//! from the script alone.

use hundi_seeded::SeededRng;
use std::collections::BTreeMap;

/// Number of payments per villager. A spending grant allows ten unsettled entries, and one is kept
/// for a refund.
const PAYMENTS_EACH: usize = 9;
/// Number of requests per village that are paid twice. The payee must refuse the second payment.
const DUPLICATES_PER_VILLAGE: usize = 2;
/// Number of villagers per village who refund a payment.
const REFUNDS_PER_VILLAGE: usize = 3;
/// Number of payments that the courier makes in its home village.
const COURIER_PAYMENTS: usize = 4;
/// Minor units per major unit.
const MAJOR: u64 = 100;

/// Amount of the double spender's honest payment before the conflict, in minor units.
pub const BELOW_MINOR: u64 = 100 * MAJOR;
/// Amount that the double spender pays in the first village, in minor units.
pub const FIRST_BRANCH_MINOR: u64 = 600 * MAJOR;
/// Amount that the double spender's clone pays in the second village under the same sequence
/// number, in minor units.
pub const SECOND_BRANCH_MINOR: u64 = 700 * MAJOR;
/// The double spender's offline limit, in minor units. It covers either conflicting payment, but
/// not both.
pub const CHEAT_LIMIT_MINOR: u64 = 1_000 * MAJOR;

const NAMES: [&str; 24] = [
    "Asha", "Binu", "Chandra", "Deepa", "Esha", "Farid", "Gita", "Hari", "Indu", "Jaya", "Kiran",
    "Lata", "Mohan", "Nila", "Omar", "Priya", "Qadir", "Rani", "Sunil", "Tara", "Uma", "Vijay",
    "Yusuf", "Zoya",
];

/// A demo participant with a device and a bank account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// Display name.
    pub name: String,
    /// Opening account balance, in minor units.
    pub fund_minor: u64,
    /// Offline spending limit, in minor units.
    pub limit_minor: u64,
}

/// One scripted payment or refund. People are identified by their index in [`Script::people`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Act {
    /// A payment that the payee accepts.
    Pay {
        /// Index of the payer.
        payer: usize,
        /// Index of the payee.
        payee: usize,
        /// Amount, in minor units.
        amount_minor: u64,
    },
    /// Two payments of the same request. The payee signs a refusal of the second.
    PayTwice {
        /// Index of the first payer.
        first: usize,
        /// Index of the second payer, who pays after the first payment was accepted.
        second: usize,
        /// Index of the payee, who issued the request.
        payee: usize,
        /// Requested amount, in minor units.
        amount_minor: u64,
    },
    /// A full or partial refund of an earlier payment.
    Refund {
        /// Index of the refunded payment in the village's actions.
        of: usize,
        /// Refunded amount, in minor units.
        amount_minor: u64,
    },
    /// An attempt to pay more than payees would accept, which the payer's device declines to sign.
    HoldBack {
        /// Index of the payer.
        payer: usize,
        /// Index of the intended payee.
        payee: usize,
        /// Attempted amount, in minor units.
        amount_minor: u64,
    },
}

/// A village's residents and scripted actions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Village {
    /// Display name.
    pub name: &'static str,
    /// Indices of the residents in [`Script::people`].
    pub members: Vec<usize>,
    /// The village's scripted payments and refunds, in execution order.
    pub acts: Vec<Act>,
    /// Index of the resident whom the double spender pays.
    pub cheated: usize,
}

/// Payment counts by outcome, for a sequence of actions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Payments signed, whether accepted or refused.
    pub made: u64,
    /// Payments that their payees accepted.
    pub accepted: u64,
    /// Payments that their payees refused.
    pub refused: u64,
    /// Refunds signed and accepted.
    pub refunded: u64,
    /// Payments that the payer's device declined to sign.
    pub held_back: u64,
}

impl Counts {
    /// Returns the number of log entries created: one per signed payment or refund.
    pub fn entries(&self) -> u64 {
        self.made + self.refunded
    }

    /// Adds the expected outcome of one action.
    pub fn add(&mut self, act: &Act) {
        match act {
            Act::Pay { .. } => {
                self.made += 1;
                self.accepted += 1;
            }
            Act::PayTwice { .. } => {
                self.made += 2;
                self.accepted += 1;
                self.refused += 1;
            }
            Act::Refund { .. } => self.refunded += 1,
            Act::HoldBack { .. } => self.held_back += 1,
        }
    }

    /// Returns the field-wise sum of both counts.
    pub fn plus(self, other: Self) -> Self {
        Self {
            made: self.made + other.made,
            accepted: self.accepted + other.accepted,
            refused: self.refused + other.refused,
            refunded: self.refunded + other.refunded,
            held_back: self.held_back + other.held_back,
        }
    }
}

impl Village {
    /// Returns the expected counts for the village's actions.
    pub fn counts(&self) -> Counts {
        self.acts.iter().fold(Counts::default(), |mut counts, act| {
            counts.add(act);
            counts
        })
    }
}

/// The demo's scenario: the participants and the actions in both villages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    /// The villagers, then the courier.
    pub people: Vec<Person>,
    /// Both villages; the courier starts in the first.
    pub villages: [Village; 2],
    /// Index of the resident of the first village who receives the double spender's honest payment,
    /// before the partition.
    pub below: usize,
}

impl Script {
    /// Generates a script from `seed`, with the villagers split evenly between the two villages.
    pub fn new(seed: u64, villagers: usize) -> Self {
        let mut rng = SeededRng::new(seed);
        let mut people: Vec<Person> = (0..=villagers)
            .map(|at| {
                let limit_minor = rng.between(8, 16) * 100 * MAJOR;
                let fund_minor = limit_minor + rng.between(1, 40) * 50 * MAJOR;
                Person { name: name(at), fund_minor, limit_minor }
            })
            .collect();
        if let Some(courier) = people.last_mut() {
            courier.name = "Ravi (courier)".to_owned();
        }
        let half = villagers / 2;
        let first: Vec<usize> = (0..half).collect();
        let second: Vec<usize> = (half..villagers).collect();
        let morning = generate_actions(&mut rng, &people, &first, Some(villagers));
        let below = rng.one_of(&first);
        let cheated = rng.one_of(&first);
        let one = Village { name: "Anandpur", members: first, acts: morning, cheated };
        let acts = generate_actions(&mut rng, &people, &second, None);
        let cheated = rng.one_of(&second);
        let two = Village { name: "Bilaspur", members: second, acts, cheated };
        Self { people, villages: [one, two], below }
    }

    /// Returns the courier's index in `people`.
    pub fn courier(&self) -> usize {
        self.people.len() - 1
    }

    /// Returns the expected counts for both villages, excluding the double spender's payments.
    pub fn counts(&self) -> Counts {
        self.villages[0].counts().plus(self.villages[1].counts())
    }

    /// Returns each person's expected final balance, including the offline reserve but excluding
    /// payments from the double spender.
    pub fn wealth_minor(&self) -> Vec<u64> {
        let mut wealth: Vec<u64> = self.people.iter().map(|person| person.fund_minor).collect();
        let mut move_minor = |from: usize, to: usize, amount: u64| {
            wealth[from] -= amount;
            wealth[to] += amount;
        };
        for village in &self.villages {
            for act in &village.acts {
                match *act {
                    Act::Pay { payer, payee, amount_minor } => {
                        move_minor(payer, payee, amount_minor);
                    }
                    Act::PayTwice { first, payee, amount_minor, .. } => {
                        move_minor(first, payee, amount_minor);
                    }
                    Act::Refund { of, amount_minor } => {
                        if let Some((payer, payee)) = parties(&village.acts, of) {
                            move_minor(payee, payer, amount_minor);
                        }
                    }
                    Act::HoldBack { .. } => {}
                }
            }
        }
        wealth
    }
}

/// Returns the payer and payee of the accepted payment at index `of`, or `None` if there is none.
pub fn parties(acts: &[Act], of: usize) -> Option<(usize, usize)> {
    match acts.get(of) {
        Some(Act::Pay { payer, payee, .. }) => Some((*payer, *payee)),
        Some(Act::PayTwice { first, payee, .. }) => Some((*first, *payee)),
        _ => None,
    }
}

fn name(at: usize) -> String {
    NAMES.get(at).map_or_else(|| format!("Villager {}", at + 1), |name| (*name).to_owned())
}

/// Generates a village's actions: shuffled payments, including requests that are paid twice, then
/// refunds, and finally one attempt to overspend.
fn generate_actions(
    rng: &mut SeededRng,
    people: &[Person],
    members: &[usize],
    courier: Option<usize>,
) -> Vec<Act> {
    let each = |payments: usize| move |person: usize| std::iter::repeat_n(person, payments);
    let mut payers: Vec<usize> = members.iter().copied().flat_map(each(PAYMENTS_EACH)).collect();
    payers.extend(courier.into_iter().flat_map(each(COURIER_PAYMENTS)));
    rng.shuffle(&mut payers);
    let mut acts = Vec::new();
    for _ in 0..DUPLICATES_PER_VILLAGE {
        let Some(first) = payers.pop() else { break };
        let Some(at) = payers.iter().rposition(|second| *second != first) else { break };
        let second = payers.remove(at);
        let payee = choose_except(rng, members, &[first, second]);
        acts.push(Act::PayTwice { first, second, payee, amount_minor: random_price(rng) });
    }
    for payer in payers {
        let payee = choose_except(rng, members, &[payer]);
        acts.push(Act::Pay { payer, payee, amount_minor: random_price(rng) });
    }
    rng.shuffle(&mut acts);
    add_refunds(rng, &mut acts);
    let payer = rng.one_of(members);
    let payee = choose_except(rng, members, &[payer]);
    // Pay 95% of the offline limit, which is too much: once a payer has unsettled payments, payees
    // accept at most 90% of its limit.
    let amount_minor = people[payer].limit_minor / 100 * 95;
    acts.push(Act::HoldBack { payer, payee, amount_minor });
    acts
}

/// Appends refunds by randomly chosen payees, at most one each.
fn add_refunds(rng: &mut SeededRng, acts: &mut Vec<Act>) {
    let mut paid: BTreeMap<usize, Vec<(usize, u64)>> = BTreeMap::new();
    for (at, act) in acts.iter().enumerate() {
        if let Act::Pay { payee, amount_minor, .. } = act {
            paid.entry(*payee).or_default().push((at, *amount_minor));
        }
    }
    let mut payees: Vec<usize> = paid.keys().copied().collect();
    rng.shuffle(&mut payees);
    for (turn, payee) in payees.into_iter().take(REFUNDS_PER_VILLAGE).enumerate() {
        let received = &paid[&payee];
        let (of, amount) = received[rng.index(received.len())];
        // Alternate between full and half refunds.
        let amount_minor = if turn % 2 == 0 { amount } else { amount / 2 };
        acts.push(Act::Refund { of, amount_minor });
    }
}

/// Returns a random price in minor units, from 5.00 to 60.75 in steps of 0.25.
fn random_price(rng: &mut SeededRng) -> u64 {
    rng.between(5, 60) * MAJOR + rng.between(0, 3) * (MAJOR / 4)
}

/// Returns a random member who is not in `excluded`.
fn choose_except(rng: &mut SeededRng, members: &[usize], excluded: &[usize]) -> usize {
    let left: Vec<usize> = members.iter().copied().filter(|one| !excluded.contains(one)).collect();
    rng.one_of(&left)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_is_deterministic_per_seed() {
        assert_eq!(Script::new(7, 12), Script::new(7, 12));
        assert_ne!(Script::new(7, 12), Script::new(8, 12));
    }

    #[test]
    fn demo_scripts_cover_all_actions_within_spending_limits() {
        for seed in 0..200 {
            for villagers in [12, 13, 20] {
                assert_script_is_valid(&Script::new(seed, villagers));
            }
        }
    }

    fn assert_script_is_valid(script: &Script) {
        let counts = script.counts();
        assert!(counts.made >= 100, "{counts:?}");
        assert_eq!(counts.made, counts.accepted + counts.refused);
        let [twice, refunds] =
            [DUPLICATES_PER_VILLAGE, REFUNDS_PER_VILLAGE].map(|each| 2 * each as u64);
        assert_eq!((counts.refused, counts.refunded, counts.held_back), (twice, refunds, 2));
        let mut entries = vec![0_u64; script.people.len()];
        let mut spent = vec![0_u64; script.people.len()];
        for village in &script.villages {
            let mut sign = |person: usize, amount: u64, fits: bool| {
                let left = (10 - entries[person].min(10)).max(3);
                let most = script.people[person].limit_minor / 10 * left;
                let total = spent[person] + amount;
                let kept = amount <= most && total <= script.people[person].limit_minor;
                assert_eq!(kept && entries[person] < 10, fits);
                if fits {
                    entries[person] += 1;
                    spent[person] = total;
                }
            };
            for act in &village.acts {
                match *act {
                    Act::Pay { payer, payee, amount_minor } => {
                        assert_ne!(payer, payee);
                        sign(payer, amount_minor, true);
                    }
                    Act::PayTwice { first, second, payee, amount_minor } => {
                        assert!(first != second && first != payee && second != payee);
                        sign(first, amount_minor, true);
                        sign(second, amount_minor, true);
                    }
                    Act::Refund { of, amount_minor } => {
                        let (_, payee) = parties(&village.acts, of).unwrap();
                        sign(payee, amount_minor, true);
                    }
                    Act::HoldBack { payer, amount_minor, .. } => sign(payer, amount_minor, false),
                }
            }
        }
        let before: u64 = script.people.iter().map(|person| person.fund_minor).sum();
        assert_eq!(script.wealth_minor().iter().sum::<u64>(), before);
    }
}
