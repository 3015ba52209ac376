//! Measures a phone's storage and radio traffic after two weeks in a village. A real bank settles
//! scripted payments, and the phone receives the records from a neighbour in real sync sessions.

mod node;

use super::LIMIT_MINOR;
use super::customers::{enrolment, limit};
use crate::bench::customer_api::seed;
use crate::bench::scale::seed::customer;
use crate::town::expect::Expectations;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use anyhow::{Context, Result, ensure};
use hundi_engine::{self as engine, LinkKind};
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::input::{Input, Keys};
use hundi_journal::output::Verdict;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_people::{BANK, Payee, Person, START};
use node::{LINK, Node};
use serde_json::{Value, json};

/// Village sizes, each with the maximum bytes of records that one phone may store.
const TARGETS: [(usize, u64); 2] = [(200, 3_000_000), (2_000, 20_000_000)];
const DAYS: usize = 14;
/// Time slots per day. The phone syncs with its neighbour twice per slot: before and after the bank
/// responds.
const SLOTS_PER_DAY: usize = 8;
const SLOT_S: u64 = 86_400 / SLOTS_PER_DAY as u64;
/// Number of time slots between a villager's payments. Each villager pays, and so renews their
/// offline limit, twice a day.
const SLOTS_PER_PAYMENT: usize = SLOTS_PER_DAY / 2;
/// Phones frozen per day across the bank: a tenth of a million phones per year.
const FREEZES_PER_DAY: usize = 274;
/// Ratio of villagers to the outside visitors who pay in the village each day.
const VILLAGERS_PER_TRAVELLER: usize = 20;
/// Duration of one radio connection between the phone and its neighbour, in seconds. Long enough
/// for several sync sessions.
const CONTACT_S: u64 = 300;

pub(super) fn run(progress: &Progress, expectations: &mut Expectations) -> Result<Value> {
    let measure = |(villagers, bytes_max)| {
        progress.say(&format!("village: {villagers} phones for {DAYS} days"));
        let facts = Village::new(villagers)?.measure()?;
        let bytes = facts["record_bytes"].as_u64().unwrap_or(u64::MAX);
        expectations.at_most(format!("record_bytes_in_village_of_{villagers}"), bytes, bytes_max);
        Ok(facts)
    };
    TARGETS.into_iter().map(measure).collect()
}

struct Village {
    bank: Bank,
    keys: Keys,
    customers: u32,
    now: u64,
    /// The villagers, each with the sequential number of their newest spending grant.
    villagers: Vec<(Person, u16)>,
    neighbour: Node,
    phone: Node,
    radio_bytes: usize,
}

impl Village {
    fn new(villagers: usize) -> Result<Self> {
        let secrets = hundi_people::Bank::new(BANK, [1, 2, 3, 4]);
        let network = hundi_people::network("village", START, SLOT_S as u32, &[secrets]);
        let mut village = Self {
            bank: Bank::new(network.clone(), BANK, Profile::default()).context("no such bank")?,
            keys: secrets.keys(),
            customers: 0,
            now: START.into(),
            villagers: Vec::new(),
            neighbour: Node::new(&network)?,
            phone: Node::new(&network)?,
            radio_bytes: 0,
        };
        secrets
            .founding(&network.id())
            .into_iter()
            .try_for_each(|it| village.apply_and_publish(it))?;
        for _ in 0..villagers {
            let villager = village.enrol(false)?;
            village.villagers.push((villager, 1));
        }
        Ok(village)
    }

    fn measure(mut self) -> Result<Value> {
        for slot in 0..DAYS * SLOTS_PER_DAY {
            check_interrupted()?;
            if slot % SLOTS_PER_DAY == 0 {
                self.radio_bytes = 0;
                self.begin_day()?;
            }
            self.run_slot(slot)?;
        }
        let Node { engine, items, state, .. } = &self.phone;
        ensure!(
            engine.advertised_digest() == self.neighbour.engine.advertised_digest(),
            "the village has not converged"
        );
        let status = engine.mesh_status(u32::try_from(self.now)?);
        Ok(json!({
            "villagers": self.villagers.len(),
            "authors": engine.replica().authors().len(),
            "alerts": engine.replica().alerts_len(),
            "record_bytes": items.values().map(Vec::len).sum::<usize>(),
            "other_state_bytes": state.values().map(Vec::len).sum::<usize>(),
            "last_day_radio_bytes": self.radio_bytes,
            "limits_reached": status.limits_reached,
        }))
    }

    /// Passes an input to the bank, and publishes the resulting records on the neighbour's node.
    fn apply_and_publish(&mut self, input: Input) -> Result<()> {
        let records = self.apply_at_bank(input)?;
        self.neighbour.publish(self.now, &records);
        Ok(())
    }

    fn apply_at_bank(&mut self, input: Input) -> Result<Vec<Vec<u8>>> {
        let entropy = blake3::hash(&self.bank.events().to_le_bytes()).into();
        let outputs = self.bank.handle(self.now, entropy, input, &self.keys)?;
        let is_bad = |it: &&Verdict| matches!(it, Verdict::Decided { outcome, .. } if *outcome != Outcome::Settled);
        let bad = outputs.verdicts.iter().find(is_bad);
        ensure!(bad.is_none(), "a scripted entry has not settled: {bad:?}");
        Ok(outputs.records)
    }

    /// Enrols a customer with an offline limit. Set `is_alert` for a customer who will only be
    /// frozen: their enrolment record is then not published in the village, because a freeze,
    /// unlike a payment, is relayed without it.
    fn enrol(&mut self, is_alert: bool) -> Result<Person> {
        let (number, network) = (self.customers, self.bank.network().id());
        self.customers += 1;
        let sealing = self.keys.sealing.first().context("no sealing key")?.public();
        let person = Person::of_seed(network, sealing, seed(number as usize));
        self.apply_and_publish(Input::OpenCustomer { customer: customer(number) })?;
        for input in enrolment(number, person.author.key, person.sealing.public()) {
            if is_alert {
                self.apply_at_bank(input).map(drop)
            } else {
                self.apply_and_publish(input)
            }?;
        }
        self.apply_and_publish(limit(person.author.key)).map(|()| person)
    }

    /// Freezes the day's share of phones outside the village, and makes new visitors pay in it.
    fn begin_day(&mut self) -> Result<()> {
        for _ in 0..FREEZES_PER_DAY {
            let author = self.enrol(true)?.author.key;
            self.apply_and_publish(Input::Freeze { author, reason: FreezeReason::Lost })?;
        }
        let mut items = Vec::new();
        for shop in 0..self.villagers.len() / VILLAGERS_PER_TRAVELLER {
            let (mut traveller, (shop, _)) = (self.enrol(false)?, &self.villagers[shop]);
            let paid = traveller.pay(shop, LIMIT_MINOR / 2);
            items.extend([paid.item.clone(), shop.receipt(&paid, PayeeVerdict::Accepted)]);
        }
        self.submit(items)
    }

    /// Makes each villager who is scheduled for this time slot pay their whole offline limit to a
    /// neighbour, and renews those limits.
    fn run_slot(&mut self, slot: usize) -> Result<()> {
        let count = self.villagers.len();
        let (due, mut items) =
            ((slot % SLOTS_PER_PAYMENT..count).step_by(SLOTS_PER_PAYMENT), Vec::new());
        for payer in due.clone() {
            let payee = Payee::from(&self.villagers[(payer + 1) % count].0);
            let (person, serial) = &mut self.villagers[payer];
            let paid = person.pay_under(*serial, payee, LIMIT_MINOR);
            items.extend([paid.item.clone(), person.ask(*serial, LIMIT_MINOR).item]);
            *serial += 1;
            items
                .push(self.villagers[(payer + 1) % count].0.receipt(&paid, PayeeVerdict::Accepted));
        }
        self.submit(items)?;
        for payer in due {
            self.apply_and_publish(limit(self.villagers[payer].0.author.key))?;
        }
        self.now = u64::from(START) + (slot as u64 + 1) * SLOT_S;
        [Input::Tick, Input::Bulletin]
            .into_iter()
            .try_for_each(|input| self.apply_and_publish(input))?;
        self.sync_with_neighbour();
        Ok(())
    }

    /// Publishes items in the village, then submits them to the bank.
    fn submit(&mut self, items: Vec<Vec<u8>>) -> Result<()> {
        self.neighbour.publish(self.now, &items);
        self.sync_with_neighbour();
        items
            .chunks(1_024)
            .try_for_each(|items| self.apply_and_publish(Input::Submit { items: items.into() }))
    }

    /// Connects the phone to its neighbour and exchanges messages until both are idle.
    fn sync_with_neighbour(&mut self) {
        let Self { phone, neighbour, now, .. } = self;
        let handshake_hash = blake3::hash(&phone.calls.to_le_bytes()).into();
        for (node, initiator) in [(&mut *neighbour, false), (&mut *phone, true)] {
            node.catch_up(*now);
            node.handle(
                *now,
                engine::Input::LinkUp {
                    link: LINK,
                    handshake_hash,
                    initiator,
                    kind: LinkKind::Mesh,
                },
            );
        }
        for second in (0..CONTACT_S).step_by(20) {
            let now = *now + second;
            phone.catch_up(now);
            while !phone.sent.is_empty() || !neighbour.sent.is_empty() {
                self.radio_bytes += phone.deliver(now, neighbour) + neighbour.deliver(now, phone);
            }
        }
        for node in [phone, neighbour] {
            node.handle(*now + CONTACT_S, engine::Input::LinkDown { link: LINK });
        }
        *now += CONTACT_S;
    }
}
