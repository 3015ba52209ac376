//! The position of each village agent: the cash that she has handled, and the bank's risk on her.

use crate::accounts::agents::{Agents, paid_at};
use crate::accounts::device_owners::DeviceOwners;
use crate::accounts::manage::devices;
use crate::accounts::trial_balance::saturating_i64;
use crate::dto::covers::{AgentCash, AgentPosition, AgentPositions};
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, NoParams, find_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::Page;
use hundi_gateway_storage::db::villages;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::payments::Payment;
use hundi_ledger::record::checkpoint::Outcome;

/// The largest and default page. Each agent's payments are read, so it is short.
const PAGE_MAX: usize = 20;

pub fn commands() -> Vec<Command> {
    vec![find_page("/v1/agents", "List village agents with their positions", list).scopes(&[Read])]
}

async fn list(Call { app, .. }: Call, _: NoParams, page: Page) -> Result<AgentPositions, Problem> {
    let all = Agents::load(&app).await?;
    let mut accounts = Vec::from_iter(all.0.keys().copied());
    let next = page.at_most(PAGE_MAX)?.cut(&mut accounts, CustomerId::to_string)?;
    let mut agents = Vec::new();
    for account in accounts {
        agents.extend(position(&app, &all, account).await?);
    }
    Ok(AgentPositions { agents, next })
}

async fn position(
    app: &Service,
    all: &Agents,
    id: CustomerId,
) -> Result<Option<AgentPosition>, Problem> {
    let stored = app.with_db(move |db| Ok((db.account(&id)?, villages::name_of(db, &id)?)));
    let (Some(row), village) = stored.await? else { return Ok(None) };
    let created_at = all.0.get(&id).and_then(|it| it.first()).map_or(0, |it| it.since);
    let [today, total] = cash(app, all.clone(), id, created_at).await?;
    let status = if all.current(&id).is_some() { "active" } else { "ended" };
    let render = move |bank: &Bank| {
        let (devices, held) = (devices(bank, &id), |it| bank.books().balance(it, row.currency));
        let reserves = devices.iter().flat_map(|device| {
            let serials =
                bank.authors().get(&device.key).into_iter().flat_map(|it| it.grants.keys());
            serials.map(move |serial| Account::Reserve(*device, *serial))
        });
        let own = [Account::Customer(id), Account::CustomerLoan(id)];
        let covers = devices.iter().filter_map(|it| bank.covers().get(&it.key));
        AgentPosition {
            id: id.to_string(),
            status: status.to_owned(),
            created_at,
            village,
            currency: row.currency.code(),
            today,
            total,
            balance_minor: saturating_i64(reserves.chain(own).map(held).sum()),
            cover_used_minor: covers.map(|it| it.used().minor()).sum(),
            advance_spent_minor: devices.iter().map(|it| bank.advance_spent(&it.key).minor()).sum(),
            name: row.name,
        }
    };
    Ok(Some(app.bank.ask(render).await?))
}

/// Adds up an agent's cash of today, and of all days. Cash changes hands when a payment is accepted,
/// so one that has yet to settle counts.
async fn cash(
    app: &Service,
    agents: Agents,
    account: CustomerId,
    since: u64,
) -> Result<[AgentCash; 2], Problem> {
    let read = move |bank: &Bank| (bank.payments(account, u64::MAX), bank.past().clone());
    let (payments, past) = app.bank.ask(read).await?;
    let (owners, network) = (DeviceOwners::load(app).await?, app.network);
    let zone = &app.state.config.zone;
    let today = zone.start_of_day(zone.day(app.clock.now()));
    app.with_journal(move |journal| {
        let mut sums = [AgentCash::default(); 2];
        for Payment { at, outgoing, entry, .. } in payments.take_while(|it| it.at >= since) {
            let original = entry.refund_of().and_then(|id| past.entry(&network, &id));
            let paid = original.as_ref().unwrap_or(&entry);
            let (header, outcome) = (&paid.header.header, entry.standing.outcome());
            let is_cash = agents.was_agent(&account, paid_at(header, at))
                && paid
                    .opened
                    .is_some_and(|it| agents.is_cash(&owners, (header, it.payee()), || at));
            let stands = matches!(outcome, None | Some(Outcome::Settled | Outcome::Contested));
            if !is_cash || !stands || entry.refused {
                continue;
            }
            let (minor, is_refund) = (entry.sum().minor().cast_signed(), original.is_some());
            let is_earlier = paid_at(&entry.header.header, at) < today;
            for sum in sums.iter_mut().skip(is_earlier.into()) {
                let AgentCash { paid_out_minor, taken_in_minor } = sum;
                let side = if outgoing == is_refund { paid_out_minor } else { taken_in_minor };
                *side = side.saturating_add(if is_refund { -minor } else { minor });
            }
        }
        journal.sound().map(|()| sums)
    })
    .await
}
