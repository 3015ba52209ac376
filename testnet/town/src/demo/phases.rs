//! Demo phases: enrolment, partition, market and double spend, courier trips, settlement and
//! delivery of outcomes. Each waits for its expected result before the next starts.

use super::Progress;
use super::market::{self, Market, Outcome, replica_summaries};
use super::results::{DemoResults, NodeLine};
use super::script::{
    BELOW_MINOR, CHEAT_LIMIT_MINOR, Counts, FIRST_BRANCH_MINOR, SECOND_BRANCH_MINOR, Script,
};
use crate::town::expect::Expectations;
use crate::town::responses::{Case, Imported, Row};
use crate::town::world::{Place, World};
use anyhow::{Context, Result};
use hundi_ledger::id::NetworkId;
use hundi_ledger::record::item::Item;
use hundi_node::client::Client;
use hundi_node::container;
use std::collections::BTreeSet;
use std::time::Instant;

const TOWN: Place = Place::At("the bank's town");
const ROAD: Place = Place::At("the road");

/// Returns the device names in index order: the script's people, then the double spender. Its clone
/// is added later.
pub(super) fn names(script: &Script) -> Vec<String> {
    let people = script.people.iter().map(|person| person.name.clone());
    people.chain(["Mallory (cheat)".to_owned()]).collect()
}

/// State shared by the demo's phases.
pub(super) struct Run<'a> {
    pub(super) world: &'a mut World,
    pub(super) script: &'a Script,
    pub(super) facts: &'a mut DemoResults,
    pub(super) expect: &'a mut Expectations,
    progress: &'a Progress,
    /// Bank account ids of the script's people, followed by the double spender's.
    pub(super) accounts: Vec<String>,
    cheat: usize,
    clone: usize,
}

/// Runs all phases in order.
pub(super) fn run(
    world: &mut World,
    script: &Script,
    facts: &mut DemoResults,
    expect: &mut Expectations,
    progress: &Progress,
) -> Result<()> {
    let cheat = script.people.len();
    let accounts = Vec::new();
    let mut run = Run { world, script, facts, expect, progress, accounts, cheat, clone: cheat };
    run.enrol()?;
    run.partition_villages()?;
    run.run_markets()?;
    run.run_courier_trips()?;
    run.settle_at_bank()?;
    run.deliver_outcomes()?;
    run.reconnect_and_verify()
}

impl Run<'_> {
    fn log_progress(&self, line: &str) {
        self.progress.say(line);
    }

    pub(super) fn honest(&self) -> Vec<usize> {
        (0..self.script.people.len()).collect()
    }

    fn place_of(&self, village: usize) -> Place {
        Place::At(self.script.villages[village].name)
    }

    /// Returns the device indices of a village's residents, plus the courier's if `courier` is set.
    fn people_of(&self, village: usize, courier: bool) -> Vec<usize> {
        let courier = courier.then_some(self.script.courier());
        self.script.villages[village].members.iter().copied().chain(courier).collect()
    }

    fn cheat_author(&self) -> String {
        self.world.devices[self.cheat].identity.author.clone()
    }

    fn enrol(&mut self) -> Result<()> {
        self.log_progress("enrolling devices: accounts, funds, grants");
        let everybody: Vec<usize> = (0..self.world.devices.len()).collect();
        let moves: Vec<_> = everybody.iter().map(|device| (*device, TOWN)).collect();
        self.world.place(&moves, Some(TOWN))?;
        let people = self.script.people.iter();
        let mut sums: Vec<(u64, u64)> =
            people.map(|person| (person.fund_minor, person.limit_minor)).collect();
        sums.push((CHEAT_LIMIT_MINOR, CHEAT_LIMIT_MINOR));
        for (device, (fund_minor, limit_minor)) in everybody.iter().zip(&sums) {
            let device = &self.world.devices[*device];
            self.accounts.push(self.world.gateway.enrol(device, *fund_minor, *limit_minor)?);
        }
        let limits: Vec<u64> = sums.iter().map(|(_, limit)| *limit).collect();
        let world = &*self.world;
        self.expect.wait("every device holds its grant", &limits, || {
            world.devices.iter().map(|device| Ok(device.balance()?.granted_minor)).collect()
        })?;
        self.expect.wait("everybody knows all grants: one digest", &1, || {
            let bank = world.gateway.status()?.digest;
            let digests =
                replica_summaries(world, &everybody)?.into_iter().map(|(digest, _)| digest);
            Ok(digests.chain([bank]).collect::<BTreeSet<_>>().len())
        })?;
        Ok(())
    }

    /// Disconnects the bank, has the double spender make one honest payment, clones its device, and
    /// partitions the two villages.
    fn partition_villages(&mut self) -> Result<()> {
        let moves: Vec<_> = (0..self.world.devices.len()).map(|device| (device, ROAD)).collect();
        self.world.place(&moves, Some(Place::Nowhere))?;
        let (payee, payer) = (&self.world.devices[self.script.below], self.cheat);
        let request = market::request(payee, BELOW_MINOR, "a fair price")?;
        let row = market::pay(&self.world.devices[payer], &request)?;
        let received = "received".to_owned();
        self.expect.equal("Mallory's honest payment is accepted", &received, &row.state);
        let world = &*self.world;
        let everybody: Vec<usize> = (0..world.devices.len()).collect();
        let ones = vec![1; everybody.len()];
        self.expect.wait("all devices hold it before the partition", &ones, || {
            Ok(replica_summaries(world, &everybody)?
                .into_iter()
                .map(|(_, entries)| entries)
                .collect())
        })?;
        self.log_progress(
            "Mallory's device is copied, including its keys; the villages go offline",
        );
        self.world.turn_off(self.cheat)?;
        self.clone = self.world.clone_device(self.cheat, "Clone of Mallory")?;
        self.world.turn_on(self.cheat)?;
        let [one, two] = [self.place_of(0), self.place_of(1)];
        let mut moves: Vec<_> =
            self.people_of(0, true).into_iter().map(|person| (person, one)).collect();
        moves.extend(self.people_of(1, false).into_iter().map(|person| (person, two)));
        moves.extend([(self.cheat, one), (self.clone, two)]);
        self.world.place(&moves, None)?;
        let neighbours: Vec<u64> = moves
            .iter()
            .map(|(_, place)| moves.iter().filter(|(_, other)| other == place).count() as u64 - 1)
            .collect();
        let world = &*self.world;
        self.expect.wait(
            "everybody has a link to everybody in its village",
            &neighbours,
            || moves.iter().map(|(device, _)| Ok(world.devices[*device].status()?.links)).collect(),
        )?;
        self.expect.equal("the bank has no link", &0, &self.world.gateway.status()?.links);
        Ok(())
    }

    /// Runs both villages' scripted payments concurrently, then the double spend: two payments to
    /// different payees with the same sequence number.
    fn run_markets(&mut self) -> Result<()> {
        self.log_progress("market morning in both villages");
        let present = [
            [self.people_of(0, true), vec![self.cheat]].concat(),
            [self.people_of(1, false), vec![self.clone]].concat(),
        ];
        let (world, script, progress) = (&*self.world, self.script, self.progress);
        let markets = [0, 1].map(|at| Market {
            world,
            script,
            village: &script.villages[at],
            present: &present[at],
            before: 1,
        });
        let [one, two] = std::thread::scope(|scope| {
            let ran = markets.each_ref().map(|market| scope.spawn(|| market.run(progress)));
            ran.map(|market| {
                let broken = |_| Err(anyhow::anyhow!("a market thread panicked"));
                market.join().unwrap_or_else(broken)
            })
        });
        for outcome in [one?, two?] {
            record_market(self.facts, self.expect, outcome);
        }
        self.log_progress("Mallory and the clone pay in both villages, with one sequence number");
        let first = markets[0].double_spend(self.cheat, FIRST_BRANCH_MINOR)?;
        let second = markets[1].double_spend(self.clone, SECOND_BRANCH_MINOR)?;
        self.facts.equivocations.attempted = 1;
        let accepted = ["received"; 2].map(str::to_owned);
        let name = "both payees accept the double spend: neither can know";
        self.expect.equal(name, &accepted, &[first.state.clone(), second.state.clone()]);
        let one_place = (first.sequence, true);
        let seen = (second.sequence, first.id != second.id);
        self.expect.equal("it is one sequence number and two entries", &one_place, &seen);
        // Count the double spender's three payments: the honest one and the two conflicting ones.
        let received = [&first, &second].iter().filter(|row| row.state == "received").count();
        self.facts.payments.made += 3;
        self.facts.payments.accepted += 1 + received as u64;
        for (at, market) in markets.iter().enumerate() {
            let entries = 2 + script.villages[at].counts().entries();
            market.converge(entries)?;
            let name = format!("{}: one digest, and entries as counted", market.village.name);
            let seen = replica_summaries(world, &present[at])?
                .into_iter()
                .map(|(_, entries)| entries)
                .max();
            self.expect.equal(&name, &Some(entries), &seen);
            let name = format!("{}: everybody holds every payee's answer", market.village.name);
            self.expect.wait(&name, &vec![entries; present[at].len()], || {
                present[at]
                    .iter()
                    .map(|device| Ok(world.devices[*device].status()?.cached))
                    .collect()
            })?;
            self.log_progress(&format!(
                "{}: all {} devices hold {entries} entries and one digest; {} trusts Mallory",
                market.village.name,
                present[at].len(),
                market.victim_name()
            ));
        }
        Ok(())
    }

    /// Moves the courier to the second village and back, which syncs the villages and exposes the
    /// double spend.
    fn run_courier_trips(&mut self) -> Result<()> {
        let total = self.script.counts().entries();
        for (village, from) in [(1, 0), (0, 1)] {
            let names = [village, from].map(|at| self.script.villages[at].name);
            self.log_progress(&format!("the courier walks from {} to {}", names[1], names[0]));
            let begun = Instant::now();
            let (courier, place) = (self.script.courier(), self.place_of(village));
            self.world.place(&[(courier, place)], None)?;
            let author = self.cheat_author();
            let people = self.people_of(village, true);
            let world = &*self.world;
            let everybody = people.len();
            let name = format!("{}: everybody holds the proof against Mallory", names[0]);
            self.expect.wait(&name, &everybody, || {
                let holds = |person: &&usize| {
                    let status = world.devices[**person].status();
                    status.map(|status| status.proofs.contains(&author))
                };
                let all = people.iter().map(|person| holds(&person)).collect::<Result<Vec<_>>>()?;
                Ok(all.into_iter().filter(|holds| *holds).count())
            })?;
            self.facts.proof_spread.push(begun.elapsed());
            self.facts.equivocations.proven = 1;
            // The double spender's three entries do not count as regular log entries any more.
            // Nodes keep them in their best-effort cache as evidence, along with the receipts of
            // all payments.
            let name = format!("{}: the entries and answers of both villages", names[0]);
            self.expect.wait(&name, &vec![(total, total + 3 + 3); everybody], || {
                let held = |person: &usize| {
                    let status = world.devices[*person].status()?;
                    Ok((status.entries, status.cached))
                };
                people.iter().map(held).collect()
            })?;
            let cheat = if village == 0 { self.cheat } else { self.clone };
            let who = &self.world.devices[cheat].name;
            let name = format!("{who} detects its duplicate and stops signing");
            self.expect.wait(&name, &true, || Ok(world.devices[cheat].status()?.stopped))?;
        }
        let honest = self.honest();
        let world = &*self.world;
        let name = "before the bank is reached: one digest at all honest nodes";
        self.expect.wait(name, &1, || {
            let digests = replica_summaries(world, &honest)?.into_iter().map(|(digest, _)| digest);
            Ok(digests.collect::<BTreeSet<_>>().len())
        })?;
        let before = replica_summaries(world, &honest)?;
        let bank = world.gateway.status()?;
        self.expect.equal("the bank has heard nothing yet", &(0, 0), &(bank.entries, bank.links));
        let agreed = before.iter().all(|(digest, held)| *digest == before[0].0 && *held == total);
        self.expect.equal("and the entries counted from the script", &true, &agreed);
        self.facts.converged_before_gateway = agreed;
        self.facts.lines = honest
            .iter()
            .zip(before)
            .map(|(person, (digest, entries))| NodeLine {
                name: world.devices[*person].name.clone(),
                before: Some((digest, entries)),
                end: None,
            })
            .collect();
        Ok(())
    }

    /// Connects the courier's phone to the gateway, and waits until the bank has processed every
    /// payment.
    fn settle_at_bank(&mut self) -> Result<()> {
        self.log_progress("the courier walks to the bank");
        let begun = Instant::now();
        self.world.place(&[(self.script.courier(), TOWN)], Some(TOWN))?;
        let Counts { accepted, refused, refunded, .. } = self.script.counts();
        // The extra two settled payments are the double spender's honest one, and the conflicting
        // one that the bank persisted first.
        let expected = (accepted + refunded + 2, refused, 1);
        let gateway = &self.world.gateway;
        let name = "the bank has decided: settled, refused, contested";
        self.expect.wait(name, &expected, || {
            let intake = gateway.intake()?;
            Ok((intake.settled, intake.rejected + intake.returned, intake.contested))
        })?;
        self.facts.bank = Some(begun.elapsed());
        let intake = gateway.intake()?;
        self.facts.payments.settled = intake.settled - refunded;
        self.facts.payments.contested = intake.contested;
        let (courier, author) = (&self.world.devices[self.script.courier()], self.cheat_author());
        let network = gateway.status()?.network.parse()?;
        self.expect.wait("the courier holds all settlement outcomes", &true, || {
            // Check for unsigned checkpoints (the bank's statements of outcomes) first: if there
            // are none, the records fetched next include them all.
            let all_signed = gateway.intake()?.checkpoint_due.is_none();
            let signed = checkpoints(gateway.client(), "/v1/records", &network)?;
            let held = checkpoints(courier.client()?, "/v1/export", &network)?;
            let (bank, own) = (gateway.status()?, courier.status()?);
            let same = bank.digest == own.digest && signed.is_subset(&held);
            Ok(all_signed && same && own.entries == 0 && bank.proofs.contains(&author))
        })?;
        let case: Case = gateway.client().get(&format!("/v1/cases/{author}"))?;
        self.check_loss_rule(&case)
    }

    /// Delivers the settlement outcomes to both villages by courier, and to one offline villager by
    /// file export and import.
    fn deliver_outcomes(&mut self) -> Result<()> {
        let offline = self.script.villages[1].members.last().copied();
        let offline = offline.context("a village without people")?;
        self.world.place(&[(offline, Place::Nowhere)], Some(Place::Nowhere))?;
        for village in [0, 1] {
            let name = self.script.villages[village].name;
            self.log_progress(&format!("the courier walks to {name} with the outcomes"));
            let (courier, place) = (self.script.courier(), self.place_of(village));
            self.world.place(&[(courier, place)], None)?;
            let mut people = self.people_of(village, true);
            people.retain(|person| *person != offline);
            let world = &*self.world;
            let known = format!("{name}: all devices know their payment outcomes");
            self.expect.wait(&known, &0, || count_pending_payments(world, &people))?;
            let quiet = format!("{name}: one digest, nothing left to carry");
            self.expect.wait(&quiet, &(1, 0), || {
                let cores = replica_summaries(world, &people)?;
                let digests: BTreeSet<_> = cores.iter().map(|(digest, _)| digest).collect();
                Ok((digests.len(), cores.iter().map(|(_, entries)| entries).sum::<u64>()))
            })?;
        }
        let neighbour = self.script.villages[1].members.first().copied().unwrap_or(offline);
        let [from, to] = [neighbour, offline].map(|person| &self.world.devices[person]);
        self.log_progress(&format!(
            "{} is out of radio range and gets a file from {}",
            to.name, from.name
        ));
        let file = from.client()?.read("/v1/export")?;
        let imported: Imported = to.client()?.write("/v1/import", &file)?;
        let took = (true, 0);
        let name = "sneakernet: the file brings what is new, and all of it fits";
        self.expect.equal(name, &took, &(imported.new > 0, imported.refused));
        let world = &*self.world;
        let pair = [neighbour, offline];
        self.expect.wait("sneakernet: one digest without a link", &(1, 0, 0), || {
            let digests: BTreeSet<_> = replica_summaries(world, &pair)?.into_iter().collect();
            let links = world.devices[offline].status()?.links;
            Ok((digests.len(), count_pending_payments(world, &[offline])?, links))
        })?;
        Ok(())
    }

    /// Reconnects all honest nodes and the gateway, then checks that they converge and that the
    /// bank's balances match the script.
    fn reconnect_and_verify(&mut self) -> Result<()> {
        self.log_progress("reconnecting all nodes and auditing the bank");
        let honest = self.honest();
        let mut moves: Vec<_> = honest.iter().map(|person| (*person, TOWN)).collect();
        moves.extend([(self.cheat, Place::Nowhere), (self.clone, Place::Nowhere)]);
        self.world.place(&moves, Some(TOWN))?;
        let world = &*self.world;
        let author = self.cheat_author();
        let mut last = Vec::new();
        let name = "in the end: one digest at all honest nodes and the gateway, no entry left";
        let agreed = self.expect.wait(name, &(1, 0), || {
            let bank = world.gateway.status()?;
            last = replica_summaries(world, &honest)?;
            last.push((bank.digest, bank.entries));
            let digests: BTreeSet<_> = last.iter().map(|(digest, _)| digest).collect();
            Ok((digests.len(), last.iter().map(|(_, entries)| entries).sum::<u64>()))
        });
        self.facts.converged = agreed.is_ok();
        self.facts.lines.push(NodeLine { name: "the gateway".to_owned(), before: None, end: None });
        for (line, core) in self.facts.lines.iter_mut().zip(last) {
            line.end = Some(core);
        }
        agreed?;
        let statuses = honest.iter().map(|person| world.devices[*person].status());
        let statuses: Vec<_> = statuses.chain([world.gateway.status()]).collect::<Result<_>>()?;
        let holders = statuses.iter().filter(|status| status.proofs.contains(&author)).count();
        self.facts.equivocations.nodes_with_proof = holders;
        let name = "the proof is held by all honest nodes and the gateway";
        self.expect.equal(name, &(honest.len() + 1), &holders);
        let others: usize = statuses.iter().map(|status| status.proofs.len()).sum();
        self.expect.equal("nobody else is accused", &holders, &others);
        let stopped = statuses.iter().filter(|status| status.stopped).count();
        self.expect.equal("no honest device has stopped", &0, &stopped);
        self.check_histories()?;
        self.check_journal()
    }
}

fn record_market(facts: &mut DemoResults, expect: &mut Expectations, outcome: Outcome) {
    let Counts { made, accepted, refused, refunded, held_back } = outcome.counts;
    facts.payments.made += made;
    facts.payments.accepted += accepted;
    facts.payments.refused += refused;
    facts.payments.refunded += refunded;
    facts.payments.held_back += held_back;
    facts.answered.extend(outcome.answered);
    facts.spread.extend(outcome.spread);
    expect.extend(outcome.expectations);
}

/// Downloads the record export at `path`, and returns the bank's checkpoints (signed statements of
/// payment outcomes) in it.
fn checkpoints(client: &Client, path: &str, network: &NetworkId) -> Result<BTreeSet<Vec<u8>>> {
    let file = container::decode(&client.read(path)?)?;
    let is_one = |item: &Vec<u8>| matches!(Item::decode(network, item), Ok(Item::Checkpoint(_)));
    Ok(file.items.into_iter().filter(is_one).collect())
}

/// Counts the payments in these people's histories that still await an outcome.
fn count_pending_payments(world: &World, people: &[usize]) -> Result<usize> {
    let mut open = 0;
    for person in people {
        let rows = world.devices[*person].history()?.payments;
        let waits = |row: &&Row| matches!(row.state.as_str(), "signed" | "delivered" | "received");
        open += rows.iter().filter(waits).count();
    }
    Ok(open)
}
