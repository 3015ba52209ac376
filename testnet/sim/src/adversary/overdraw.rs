//! A shop whose modified wallet ignores its advance's statements, and pays all of its grants to an
//! accomplice. It may then spend a grant twice, so that the accomplice takes its cover as well.

use super::super::cover::CEILING;
use super::super::identity::{Identity, START, bank};
use super::super::people::PendingCommand;
use super::super::world::World;
use super::forge::{self, EntryFields};
use hundi_engine::{Command, ask};
use hundi_journal::account::CustomerId;
use hundi_journal::cover::Action;
use hundi_journal::input::Input;
use hundi_ledger::cover::{CoverClaim, CoverTerms};
use hundi_ledger::id::Hash;
use hundi_ledger::mail::{Consent, Dispatch, Request};
use hundi_ledger::record::entry::Entry;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::{PayeeVerdict, Statement};
use hundi_ledger::record::sign;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::seal::{content_key, receipt};
use hundi_people::{amount, rupees};

/// First key index of the accomplices, above those of phones and other adversaries.
const ACCOMPLICE_KEYS: u32 = 1 << 23;

#[derive(Default)]
pub(in super::super) struct Overdrawer {
    accomplice: Option<Identity>,
    colludes: bool,
    /// The number of double spends so far, which is also the next one's sequence number.
    forks: u32,
}

impl Overdrawer {
    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        let rng = world.adversary_rngs.get_mut(&me)?;
        let (wait_ms, is_heads) = (rng.between(60_000, 400_000), rng.percent(50));
        if !world.node(me).device.is_up() || world.node(me).device.has_failed() {
            return Some(wait_ms);
        }
        submit_own_entries(world, me);
        world.deliver_enrolment_records(me);
        match self.accomplice {
            None => (self.accomplice, self.colludes) = (open_account(world, me), is_heads),
            Some(accomplice) if self.colludes && is_heads && has_spent(world, me) => {
                self.forks +=
                    u32::from(claim_double_spend(world, me, accomplice, self.forks).is_some());
            }
            Some(accomplice) => _ = pay_everything(world, me, accomplice),
        }
        consent(world, me);
        Some(wait_ms)
    }
}

fn time(world: &World) -> u32 {
    START + (world.now_ms() / 1000) as u32
}

/// Enrols an accomplice whose cover one payer can use up.
fn open_account(world: &mut World, me: u32) -> Option<Identity> {
    let (bank, number) = (world.bank_of(me), ACCOMPLICE_KEYS + me);
    let accomplice = Identity::new(world.seed, number, world.hosts[bank as usize].number);
    let mut customer = CustomerId([0; 16]);
    customer.0[..4].copy_from_slice(&number.to_le_bytes());
    let (key, sealing) = (accomplice.author().key, accomplice.keys().sealing.public());
    world.send_to_bank(bank, Input::OpenCustomer { customer }).then_some(())?;
    let (currency, display_name) = (rupees(), None);
    world.send_to_bank(bank, Input::Enrol { customer, key, sealing, currency, display_name });
    world.truth.owners.insert(accomplice.author(), me);
    world.truth.unsafe_keys.insert(accomplice.author());
    let terms = CoverTerms::new(amount(CEILING), Some(amount(CEILING)), time(world));
    let action = Action::SetCover { device: key, terms, is_custom: true };
    world.call_bank(bank, |it, now, entropy, keys| it.act(now, entropy, action, keys));
    world.record_worst_case(bank);
    Some(accomplice)
}

/// Agrees to more than the bank offers, and asks for grants.
fn consent(world: &mut World, me: u32) -> Option<()> {
    let (bank, author) = (world.bank_of(me), world.node(me).device.identity?.author());
    let advance = *world.hosts[bank as usize].bank.as_ref()?.advances().get(&author.key)?;
    if advance.agreed() < advance.offered {
        let consent = Consent { number: advance.consent.number + 1, up_to: amount(100 * CEILING) };
        world.recorder.record_consent(author, consent.up_to.minor());
        let dispatch = Dispatch { cover: Vec::new(), requests: vec![Request::Advance(consent)] };
        world.decide_claims(bank, author.key, &[], |it, now, entropy, keys| {
            it.answer(now, entropy, (author.key, &dispatch), keys)
        });
    }
    world.renew_standing(bank, author.key, true).then_some(())
}

/// Posts the wallet's undecided entries to the bank, so that it never waits for the mesh.
fn submit_own_entries(world: &mut World, me: u32) -> Option<()> {
    let device = &world.nodes[me as usize].device;
    let (author, history) =
        (device.identity?.author(), device.engine.as_ref()?.history(&device.disk));
    let open = history.iter().rev().filter(|it| it.outgoing && it.outcome.is_none());
    let items = open.filter_map(|it| device.disk.item(&Key::entry(author, it.id))).collect();
    world.send_to_bank(world.bank_of(me), Input::Submit { items }).then_some(())
}

fn has_spent(world: &World, me: u32) -> bool {
    let books = world.hosts[world.bank_of(me) as usize].bank.as_ref();
    let own = books.zip(world.nodes[me as usize].device.identity);
    own.is_some_and(|(books, it)| !books.advance_spent(&it.author().key).is_zero())
}

fn pay_everything(world: &mut World, me: u32, accomplice: Identity) -> Option<()> {
    let minor =
        Some(world.offered(me)).filter(|it| *it > 0 && !world.node(me).device.has_failed())?;
    let request = forge::request(world, accomplice, time(world))?;
    let pay =
        ask::Pay { request, amount: Some(amount(minor)), memo: None, category: 0, again: true };
    world.command(me, Command::Pay(pay), PendingCommand::Other);
    world.record_attack(me);
    Some(())
}

/// Spends the newest grant again, and has the accomplice claim that payment.
fn claim_double_spend(
    world: &mut World,
    me: u32,
    accomplice: Identity,
    sequence: u32,
) -> Option<()> {
    let (bank, identity) = (world.bank_of(me), world.node(me).device.identity?);
    let author = world.hosts[bank as usize].bank.as_ref()?.authors().get(&identity.author().key)?;
    let grant = &author.grants.values().next_back()?.grant;
    let (serial, minor, time) = (grant.serial, grant.limit.minor().min(CEILING / 2), time(world));
    let place =
        EntryFields { sequence, previous: Hash([7; 32]), serial, start: 0, time, wrong_key: false };
    let entry =
        forge::payment(world, identity, &place, minor, &forge::request(world, accomplice, time)?)?;
    let receipt = acceptance(world, identity, accomplice, &entry)?;
    let (entry, key) = (Item::Entry(entry).encode(), accomplice.author().key);
    let claims = [CoverClaim::new(entry.clone(), receipt.clone())];
    let answers = world.decide_claims(bank, key, &[receipt, entry], |it, now, entropy, keys| {
        it.claim(now, entropy, (key, &[]), &claims, keys)
    })?;
    world.counters.double_spends += 1;
    world.counters.claims_paid += answers.iter().filter(|it| it.is_ok()).count() as u64;
    Some(())
}

/// Signs the accomplice's receipt for an entry.
fn acceptance(world: &World, payer: Identity, payee: Identity, entry: &Entry) -> Option<Vec<u8>> {
    let (network, number, keys) = (world.network.id(), payer.author().bank, payee.keys());
    let bank = bank(world.seed, number).sealing().public();
    let key =
        content_key(&network, &payer.keys().sealing.agree(&bank).ok()?, &entry.header().head());
    let statement = Statement {
        entry: entry.id(),
        verdict: PayeeVerdict::Accepted,
        freezes_epoch: 0,
        checkpoint: 0,
    };
    let signer = receipt::Signer { author: keys.author, sealing: keys.sealing.public() };
    let shared = keys.sealing.agree(&bank).ok()?;
    let draft = receipt::seal(&network, &signer, number, &shared, &key, &statement);
    Some(Item::Receipt(sign(&network, draft, &keys.signing).ok()?.into_inner()).encode())
}
