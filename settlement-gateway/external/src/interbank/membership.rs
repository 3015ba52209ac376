//! Banks that fail or leave: the journal remembers who was a member, and staff write off its debt.

use super::{Interbank, Peer, job, members};
use crate::dto::interbank::{Member, WriteOff};
use hundi_gateway_service::command::{Call, Command, change};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed::reference_used;
use hundi_gateway_service::jobs::{Job, Next};
use hundi_gateway_service::posting::toggles;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::{Fact, record_all};
use hundi_gateway_service::{Service, amount, parse};
use hundi_gateway_storage::db::rails::MEMBERSHIPS;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::account::Account;
use hundi_journal::books::general;
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_ledger::id::BankNumber;
use hundi_ledger::money::Currency;
use hundi_service::money::{parse_currency, show};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub(super) fn commands() -> Vec<Command> {
    let summary = "Write off a failed bank's debt, or reverse that";
    vec![
        change(Admin, "/v1/members/{bank}/write-off", summary, write_off)
            .audited()
            .requires_approval(),
    ]
}

const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Journals how the rails file's members differ from those of the last start.
pub fn job() -> Job {
    Job::new("membership", RETRY_INTERVAL, |app| {
        Box::pin(async { record(app).await.map(|()| Next::Done) })
    })
}

async fn record(app: &Service) -> Result<(), Problem> {
    let (stored, banks) = (memberships(app).await?, app.domain::<Interbank>());
    let changed = banks.peers.iter().chain(&banks.unlisted).filter_map(|peer| {
        let (bank, is_listed) = (peer.member.bank.0, !peer.is_removed());
        (stored.get(&bank).is_some_and(|it| *it) != is_listed)
            .then_some(Fact::Membership { bank, is_listed })
    });
    let changed = Vec::from_iter(changed);
    record_all(app, changed).await
}

async fn memberships(app: &Service) -> Result<BTreeMap<u16, bool>, Problem> {
    Ok(projection::with_db(app, |db| MEMBERSHIPS.all(db)).await?.into_iter().collect())
}

/// Returns the members, the former members and any other suspended bank, by number.
pub(super) async fn known(app: &Service) -> Result<Vec<&Arc<Peer>>, Problem> {
    let (former, suspended) = (memberships(app).await?, toggles::suspended_banks(app).await?);
    let is_known = |it: &&Arc<Peer>| {
        former.contains_key(&it.member.bank.0) || suspended.contains(&it.member.bank.0)
    };
    let banks = app.domain::<Interbank>();
    let mut all = Vec::from_iter(banks.peers.iter().chain(banks.unlisted.iter().filter(is_known)));
    all.sort_by_key(|it| it.member.bank);
    Ok(all)
}

pub(super) async fn find(app: &Service, bank: BankNumber) -> Result<&Arc<Peer>, Problem> {
    let found = known(app).await?.into_iter().find(|it| it.member.bank == bank);
    found.map_or_else(|| app.domain::<Interbank>().peer(bank), Ok)
}

/// Returns how much of a bank's debt is written off, in minor units.
pub(super) async fn written_off(
    app: &Service,
    bank: BankNumber,
) -> Result<BTreeMap<Currency, i128>, Problem> {
    let losses = Account::Customer(GeneralLedger::bank_losses(bank.0));
    Ok(app
        .bank
        .ask(move |it| it.books().balances(losses).map(|(of, minor)| (of, -minor)).collect())
        .await?)
}

async fn write_off(call: Call, body: WriteOff) -> Result<Member, Problem> {
    let (app, other) = (&*call.app, BankNumber(parse(&call.at, "bank number")?));
    let peer = find(app, other).await?;
    // A member's windows would go on asking for the money.
    if !(body.reverse || peer.is_removed() && peer.is_suspended(app).await?) {
        return Err(Problem::conflict(format!(
            "first suspend the bank with `rail off bank-{other}`, and remove it from every gateway's rails file"
        )));
    }
    let (currency, amount) =
        (parse_currency(&body.currency).map_err(Problem::input)?, amount(body.amount_minor)?);
    let (reference, losses) =
        (call.reference_or(body.reference)?.0, GeneralLedger::bank_losses(other.0));
    let (from, to, credited) = match body.reverse {
        false => (losses, general::due_from(other), Account::DueFrom(other)),
        true => (general::due_from(other), losses, Account::Customer(losses)),
    };
    let transfer =
        Operation { kind: OperationKind::Transfer { from, to }, currency, amount, reference };
    let fact = Fact::BankWrittenOff { bank: other.0 }.encode(reference, app.clock.micros());
    let refusal = app.bank.call(move |bank, now, entropy, keys| {
        let most = u64::try_from(-bank.books().balance(credited, currency)).unwrap_or(0);
        let refusal = match bank.past().operation(&bank.network().id(), reference) {
            Some(first) => {
                let is_same = first.currency() == currency
                    && first
                        .postings()
                        .iter()
                        .any(|it| it.account == credited && it.signed() == amount.minor().into());
                (!is_same).then(|| reference_used("another operation"))
            }
            None if amount.minor() > most => Some(
                Problem::conflict(format!("the amount must be at most {}", show(most, currency)))
                    .with_code(ErrorCode::Amount),
            ),
            None => {
                return Ok((
                    bank.decide(now, entropy, Input::Note(fact.with_transfers(&[transfer])), keys)?,
                    None,
                ));
            }
        };
        Ok((Default::default(), refusal))
    });
    refusal.await?.map_or(Ok(()), Err)?;
    job::release(app, peer).await?;
    members::describe(app, peer).await
}
