//! Populates a stopped gateway's journal and customer database by running the real bank logic
//! in-process, in large batches.

use crate::town::process::check_interrupted;
use anyhow::{Context, Result};
use hundi_gateway_runtime::bank::archiver::{load, snapshot};
use hundi_gateway_runtime::keys;
use hundi_gateway_storage::journal::{self, AccountRow, JournalLocation, Unit};
use hundi_gateway_storage::paths::{db_file, journal_dir};
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::hold::{Actor, HoldInput, HoldTerms, Purpose, Sheet};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_journal::past::EventHistory;
use hundi_ledger::id::SealingKey;
use hundi_ledger::money::{Amount, Currency};
use hundi_node::home::Home;
use std::path::Path;

/// Number of bank commands applied per atomic commit.
const BATCH: usize = 50_000;
/// One in this many generated escrow holds belongs to a redeemed voucher batch. The rest belong to
/// completed payments.
const SHEET_EVERY: u32 = 10;

pub(in super::super) fn id(context: &str, number: u32) -> [u8; 16] {
    let hash = blake3::derive_key(context, &number.to_le_bytes());
    std::array::from_fn(|at| hash[at])
}

pub(in super::super) fn customer(number: u32) -> CustomerId {
    CustomerId(id("customer", number))
}

/// Opens the accounts, and passes one amount from each account to the next through an escrow hold.
pub(in super::super) fn fill(dir: &Path, customers: u32) -> Result<()> {
    let (amount, currency) = (Amount::new(100)?, Currency::new("INR")?);
    let fund = Operation {
        kind: OperationKind::Fund(customer(0)),
        currency,
        amount,
        reference: id("fund", 0),
    };
    fill_with(dir, customers, |key, now| {
        let holds = (0..customers).flat_map(move |number| {
            ended_hold(number, customer((number + 1) % customers), (amount, currency), key, now)
        });
        [Input::Operate(fund)].into_iter().chain(holds)
    })
}

/// Opens the accounts, then applies the inputs returned by `more`, which receives the bank's
/// encryption key and the current time.
pub(in super::super) fn fill_with<I: Iterator<Item = Input>>(
    dir: &Path,
    customers: u32,
    more: impl FnOnce(SealingKey, u64) -> I,
) -> Result<()> {
    let home = Home::open(dir)?;
    let (network, loaded) = (home.network()?, keys::load(&home)?);
    let (journal, register) = journal::open_with_db(
        &JournalLocation::Directory,
        &journal_dir(&home),
        &db_file(&home),
        network.id(),
    )?;
    let (mut bank, mut tally) = load(&journal, &network, loaded.number)?;
    bank.turn_page().map_or(Ok(()), |page| journal.archive(&page))?;
    // Rebuild the bank without its on-disk event history, to skip the duplicate check. Every
    // generated reference is unique.
    let detached =
        Bank::restore(network, Profile::default(), &bank.snapshot(), EventHistory::default());
    let mut bank = detached.context("a bank reads its own snapshot")?;
    let (currency, now) = (Currency::new("INR")?, Clock::system().now());
    let key = loaded.keys.sealing.first().context("the bank has a sealing key")?.public();

    let row =
        |number| (customer(number), AccountRow { name: format!("Customer {number}"), currency });
    let mut rows: Vec<_> = (0..customers).map(row).collect();
    rows.sort_unstable_by_key(|(customer, _)| *customer);
    register.name(&rows)?;

    let mut inputs = rows
        .into_iter()
        .map(|(customer, _)| Input::OpenCustomer { customer })
        .chain(more(key, now))
        .peekable();
    while inputs.peek().is_some() {
        check_interrupted()?;
        journal.begin(bank.events())?;
        let mut unit = Unit::default();
        for input in inputs.by_ref().take(BATCH) {
            // Zero entropy is fine: none of these inputs uses randomness.
            let outputs = bank.decide(now, [0; 32], input, &loaded.keys)?;
            unit.events.extend(outputs.events);
            unit.records.extend(outputs.records);
        }
        tally.follow(&unit.events, &bank);
        journal.append(&unit)?;
        if let Some(page) = bank.turn_page() {
            journal.archive(&page)?;
            bank.let_go(page.last());
        }
    }
    Ok(journal.save(&snapshot(&bank.image(), &tally, 0))?)
}

fn ended_hold(
    number: u32,
    payee: CustomerId,
    sum: (Amount, Currency),
    key: SealingKey,
    now: u64,
) -> [Input; 2] {
    let (purpose, actor) = (Purpose::Payment { code: 0 }, Actor::Staff(None));
    let mut terms = HoldTerms::new(id("hold", number), purpose, customer(number), sum, now);
    let (pot, valid_until) = (terms.pot(), now + 86_400);
    terms.deadline = Some(valid_until);
    let end = if number.is_multiple_of(SHEET_EVERY) {
        let (number, value) = (10_000_000 + number, sum.0);
        terms.purpose = Purpose::Sheet(Sheet {
            number,
            count: 1,
            value,
            valid_until,
            key,
            bound_to: None,
            is_by_staff: true,
        });
        HoldInput::Redeem { pot, place: 1, payee, is_claim: false, actor }
    } else {
        terms.payee = Some(payee);
        HoldInput::Capture { pot, amount: None, actor }
    };
    [HoldInput::Open { terms: Box::new(terms), actor }, end].map(Input::Hold)
}
