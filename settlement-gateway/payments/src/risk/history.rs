//! Account history for risk scoring, loaded from the journal and the database.
//!
//! Live screening loads one account's recent history; backtests load all accounts. Both interpret
//! events with the same code, so a backtest matches live behaviour.

use crate::accounts::agents::Agents;
use crate::accounts::device_owners::DeviceOwners;
use crate::risk::RiskState;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_storage::db::kill_switches::DEVICE_TIER;
use hundi_gateway_storage::db::{Database, customer_details, risk};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::house::is_savings;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::risk::{ReviewCause, State};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::event::{Change, Event};
use hundi_journal::hold::EscrowId;
use hundi_journal::input::{Operation, OperationKind, is_part};
use hundi_journal::past::{EventHistory, Topic};
use hundi_journal::rebuild::is_advance;
use hundi_journal::state::EntryContent;
use hundi_journal::transaction::Key;
use hundi_ledger::id::{NetworkId, PublicKey, Serial};
use hundi_ledger::money::Currency;
use hundi_ledger::record::entry::Header;
use hundi_ledger::record::network::Definition;
use hundi_risk::flows::{Credit, WEEK};
use hundi_risk::life::{AccountHistory, Device, MONTH, Payment, PaymentSource, YEAR};
use hundi_service::money::decimals;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Journal events to read per account and per device: (initial page size, maximum total).
const EVENT_LIMITS: (usize, usize) = (128, 2_048);
const DEVICES_MAX: usize = 8;
/// Placeholder for the unknown payees of vouchers and offline tokens, so that fraud rules total
/// them as one payee.
pub(super) const BEARER: CustomerId = CustomerId([0; 16]);

/// A snapshot of the journal, with a map from devices to their owners.
pub(super) struct JournalSnapshot {
    pub(super) past: EventHistory,
    pub(super) network: NetworkId,
    pub(super) owners: DeviceOwners,
    agents: Agents,
}

impl JournalSnapshot {
    pub(super) async fn capture(app: &Service) -> Result<Self, Problem> {
        let past = app.bank.ask(|bank| bank.past().clone()).await?;
        let (owners, agents) = (DeviceOwners::load(app).await?, Agents::load(app).await?);
        Ok(Self { past, network: app.network, owners, agents })
    }

    /// Extracts the payer and the payment from a journal event, if it records a payment.
    fn payment(&self, event: &Event) -> Option<(CustomerId, Payment)> {
        match &event.change {
            Change::Paid { entry, header, opened, .. } => {
                self.offline_payment(event, entry.0, &header.header, *opened, true)
            }
            Change::EntryReceived { header, .. } => {
                let id = header.header.id(&self.network);
                let entry = self.past.entry(&self.network, &id)?;
                self.offline_payment(
                    event,
                    id.0,
                    &header.header,
                    entry.opened?,
                    !entry.paid.is_zero(),
                )
            }
            Change::Operated | Change::HoldOpened { .. } | Change::HoldMoved { .. } => {
                let Operation { kind, amount, reference, .. } =
                    Operation::of(event.transactions.first()?)?;
                let OperationKind::Transfer { from, to } = kind else { return None };
                let is_other = is_part(&reference)
                    || is_advance(&reference)
                    || is_savings(&reference)
                    || lookup::sweep_kind(&reference).is_some();
                if is_other || EscrowId::of(&from).is_some() {
                    return None;
                }
                let payee = EscrowId::of(&to).map_or(Some(to), |escrow| self.escrow_payee(escrow));
                let intended = match &event.change {
                    Change::HoldOpened { hold, .. } => hold.terms.payee.unwrap_or(BEARER),
                    _ => to,
                };
                let (at, minor, by) = (event.at, amount.minor(), PaymentSource::Account(reference));
                Some((
                    from,
                    Payment {
                        at,
                        minor,
                        to: payee.unwrap_or(intended).0,
                        has_arrived: payee.is_some(),
                        by,
                    },
                ))
            }
            _ => None,
        }
    }

    /// Like [`Self::payment`], for an event that credits the payee. The payer of a voucher or a
    /// released payment is its escrow.
    fn credit(&self, event: &Event) -> Option<(CustomerId, Payment)> {
        self.payment(event).or_else(|| {
            event.transactions.iter().find_map(|transaction| {
                if let Key::Settle(id) = transaction.key() {
                    let entry = self.past.entry(&self.network, &id)?;
                    return self.offline_payment(
                        event,
                        id.0,
                        &entry.header.header,
                        entry.opened?,
                        true,
                    );
                }
                let Operation { kind, amount, reference, .. } = Operation::of(transaction)?;
                let OperationKind::Transfer { from, to } = kind else { return None };
                let (at, minor, by) = (event.at, amount.minor(), PaymentSource::Account(reference));
                EscrowId::of(&from)?
                    .is_capture(&reference)
                    .then_some((from, Payment { at, minor, to: to.0, has_arrived: true, by }))
            })
        })
    }

    fn offline_payment(
        &self,
        event: &Event,
        id: [u8; 32],
        header: &Header,
        opened: EntryContent,
        has_arrived: bool,
    ) -> Option<(CustomerId, Payment)> {
        let EntryContent::Payment { payee, .. } = opened else { return None };
        // Like cash at the counter, cash at an agent is neither spending nor income.
        if self.agents.is_cash(&self.owners, (header, payee), || event.at) {
            return None;
        }
        let known =
            self.owners.device_owner(&payee.key).filter(|_| payee.bank == header.author.bank);
        let to = known.map_or_else(|| std::array::from_fn(|at| payee.key.0[at]), |it| it.0);
        // A phone that was offline submits many payments at once, which would look like a burst of
        // spending. Use the time it signed each one, if that is within the month before receipt.
        let signed =
            Some(u64::from(header.time)).filter(|it| (*it..it + MONTH).contains(&event.at));
        let paid = Payment {
            at: signed.unwrap_or(event.at),
            minor: header.amount.minor(),
            to,
            has_arrived,
            by: PaymentSource::Phone(id),
        };
        Some((self.owners.device_owner(&header.author.key)?, paid))
    }

    /// Returns the account to which an escrow account paid out, if it has.
    fn escrow_payee(&self, escrow: EscrowId) -> Option<CustomerId> {
        match Operation::of(&self.past.operation(&self.network, escrow.sum())?)?.kind {
            OperationKind::Transfer { from, to } if from == escrow.account() => Some(to),
            _ => None,
        }
    }

    /// Reads the journal events of one account or device (`topic`), newest first, until it passes
    /// the time `from` or reaches the maximum in `EVENT_LIMITS`.
    fn events_since(&self, topic: &Topic, from: u64) -> Vec<Event> {
        let mut found: Vec<Event> = Vec::new();
        while found.len() < EVENT_LIMITS.1 && found.last().is_none_or(|it| it.at >= from) {
            let (before, wanted) =
                (found.last().map_or(u64::MAX, |it| it.number), EVENT_LIMITS.0.max(found.len()));
            let part = self.past.about(&self.network, topic, before, wanted);
            let is_last = part.len() < wanted;
            found.extend(part);
            if is_last {
                break;
            }
        }
        found
    }
}

/// Lists an account's devices, newest first. A device that the bank has blocked (frozen) gets a
/// `stopped` time of 0, because `bank` does not record when that happened.
fn devices(bank: &Bank, account: &CustomerId, now: u64) -> Vec<(PublicKey, Device)> {
    let device = |key: &PublicKey| {
        // Skip delegates' keys: they change with each delegation, and say nothing about the account
        // owner's risk.
        let author =
            bank.authors().get(key).filter(|it| it.proof.is_some() || !bank.is_delegate(key))?;
        // Enrolments have no timestamp, only the number of a fixed-length period (epoch). Use the
        // start of that period.
        let Definition { start, epoch_seconds, .. } = *bank.network().definition();
        let epoch = author.grants.get(&Serial::ENROLMENT)?.grant.epoch.saturating_sub(1);
        let enrolled = u64::from(start) + u64::from(epoch) * u64::from(epoch_seconds);
        let granted = author.grants.values().nth(1).map(|it| it.grant.not_before.into());
        let since = enrolled.min(granted.unwrap_or(now));
        let contradicted = bank.cases().get(key).map(|case| case.opened);
        // A voucher has its own signing key, so it appears among the account's devices. Leave it
        // out of the risk score unless it was double-spent.
        let is_phone =
            contradicted.is_some() || !author.grants.values().any(|it| it.grant.is_bearer());
        is_phone.then(|| (*key, Device { since, stopped: author.freeze.map(|_| 0), contradicted }))
    };
    let keys = bank.customers().get(account).into_iter().flat_map(|it| &it.authors);
    let mut devices: Vec<_> =
        keys.filter(|key| !terminal_key::is_terminal(bank, key)).filter_map(device).collect();
    devices.sort_by_key(|(_, device)| Reverse(device.since));
    devices
}

/// Adds disputes, fraud flags and the KYC tier from the database.
///
/// Disputes and flags count across all of a customer's accounts. Transfers between those accounts
/// are dropped from the history.
fn add_customer_data(
    db: &dyn Database,
    account: &CustomerId,
    currency: Currency,
    mut history: AccountHistory,
) -> Result<AccountHistory, StoreError> {
    let mut own = customer_details::accounts(db, account)?;
    own.extend(Some(*account).filter(|it| !own.contains(it)));
    for account in &own {
        for mark in risk::score_reviews(db, Some(account))? {
            let ends = mark.closed.filter(|_| mark.state == State::Cleared).unwrap_or(u64::MAX);
            let marks = if mark.matter == ReviewCause::Dispute {
                &mut history.disputes
            } else {
                &mut history.flags
            };
            marks.push(mark.at..ends.min(mark.at + YEAR));
        }
    }
    history.payments.retain(|it| !own.contains(&CustomerId(it.to)));
    history.payments.sort_by_key(|it| it.at);
    history.since = history.devices.iter().map(|it| it.since).fold(history.since, u64::min);
    let login = customer_details::login_among(db, account, &own)?;
    history.tier = login.map_or(DEVICE_TIER, |it| it.tier);
    Ok(AccountHistory { unit: 10_u64.pow(decimals(currency)), ..history })
}

/// Loads an account's history, including its payments of the last `seconds`.
pub(super) async fn load(
    app: &Service,
    account: CustomerId,
    currency: Currency,
    seconds: u64,
) -> Result<AccountHistory, Problem> {
    let history = load_from_journal(app, account, currency, seconds).await?;
    app.with_db(move |db| add_customer_data(db, &account, currency, history)).await
}

/// Like [`load`], without the data of [`add_customer_data`].
pub(super) async fn load_from_journal(
    app: &Service,
    account: CustomerId,
    currency: Currency,
    seconds: u64,
) -> Result<AccountHistory, Problem> {
    let (books, now) = (JournalSnapshot::capture(app).await?, app.clock.now());
    let (keys, devices): (Vec<_>, Vec<_>) =
        app.bank.ask(move |bank| devices(bank, &account, now)).await?.into_iter().unzip();
    let read = app.with_journal(move |journal| {
        let own = Topic::Customer(account);
        let since = books.past.since(&books.network, &own, 0, 1).first().map_or(now, |it| it.at);
        let topics = keys.into_iter().take(DEVICES_MAX).map(Topic::Author).chain([own]);
        let events =
            topics.flat_map(|topic| books.events_since(&topic, now.saturating_sub(seconds)));
        let paid = events.filter_map(|event| {
            Some((event.number, books.payment(&event).filter(|it| it.0 == account)?.1))
        });
        // Clamp future timestamps, which occur if the gateway's clock was once ahead.
        let paid: BTreeMap<u64, Payment> =
            paid.map(|(number, it)| (number, Payment { at: it.at.min(now), ..it })).collect();
        let mut payments = Vec::from_iter(paid.into_values());
        payments.sort_by_key(|it| it.at);
        journal.sound().map(|()| AccountHistory {
            since,
            devices,
            payments,
            unit: 10_u64.pow(decimals(currency)),
            ..AccountHistory::default()
        })
    });
    read.await
}

/// Loads the payments that an account has received from other customers in the last week.
pub(super) async fn load_credits(
    app: &Service,
    account: CustomerId,
) -> Result<Vec<Credit>, Problem> {
    let (books, from) =
        (JournalSnapshot::capture(app).await?, app.clock.now().saturating_sub(WEEK));
    let own = app.with_db(move |db| customer_details::accounts(db, &account)).await?;
    app.with_journal(move |journal| {
        let events = books.events_since(&Topic::Customer(account), from);
        let paid = events.iter().filter_map(|it| books.credit(it));
        let paid =
            paid.filter(|(payer, it)| it.has_arrived && it.to == account.0 && !own.contains(payer));
        let mut credits = Vec::from_iter(paid.map(|(payer, it)| (payer.0, it)));
        credits.sort_by_key(|(_, it)| it.at);
        journal.sound().map(|()| credits)
    })
    .await
}

/// Loads the history of every account that has a device or has paid since `from`, with its
/// currency. Scans the whole journal.
pub(super) async fn load_all(
    app: &Service,
    from: u64,
) -> Result<Vec<(Currency, AccountHistory)>, Problem> {
    Ok(load_by_account(app, from).await?.into_values().collect())
}

pub(super) type Histories = BTreeMap<CustomerId, (Currency, AccountHistory)>;

/// Like [`load_all`], keyed by account.
pub(super) async fn load_by_account(app: &Service, from: u64) -> Result<Histories, Problem> {
    let _guard = app.domain::<RiskState>().scan_lock.lock().await;
    let books = JournalSnapshot::capture(app).await?;
    let read = app.with_journal(move |journal| {
        let mut histories: BTreeMap<CustomerId, AccountHistory> = BTreeMap::new();
        let mut device_states: BTreeMap<PublicKey, Device> = BTreeMap::new();
        journal.read(1, &mut |event| {
            event.topics(&books.network, |topic| {
                if let Topic::Customer(account) = topic {
                    histories.entry(account).or_insert_with(|| AccountHistory {
                        since: event.at,
                        ..AccountHistory::default()
                    });
                }
            });
            match event.change {
                Change::Frozen { author, .. } => {
                    _ = device_states.entry(author).or_default().stopped.get_or_insert(event.at)
                }
                Change::Contradicted { author, .. } => {
                    _ = device_states
                        .entry(author)
                        .or_default()
                        .contradicted
                        .get_or_insert(event.at)
                }
                Change::WrittenOff { customer, .. } => {
                    _ = histories.get_mut(&customer).map(|it| it.losses.push(event.at))
                }
                _ => {}
            }
            if let Some((payer, paid)) = (event.at >= from).then(|| books.payment(&event)).flatten()
            {
                histories
                    .entry(payer)
                    .or_insert_with(|| AccountHistory {
                        since: event.at,
                        ..AccountHistory::default()
                    })
                    .payments
                    .push(paid);
            }
            event.number < books.past.last()
        })?;
        journal.sound().map(|()| (histories, device_states))
    });
    let (mut histories, device_states) = read.await?;
    let mut all = Vec::new();
    for accounts in app
        .with_db(|db| db.accounts())
        .await?
        .chunks(hundi_gateway_types::base::bounds::RENEWAL_BATCH_SIZE)
    {
        let accounts: Vec<_> =
            accounts.iter().map(|(account, row)| (*account, row.currency)).collect();
        let now = app.clock.now();
        let known = app.bank.ask(move |bank| {
            accounts.into_iter().map(|it| (it, devices(bank, &it.0, now))).collect::<Vec<_>>()
        });
        let history = |(of, devices): ((CustomerId, Currency), Vec<(PublicKey, Device)>)| {
            let dated = |(key, it): (PublicKey, Device)| {
                device_states.get(&key).map_or(it, |fate| Device { since: it.since, ..*fate })
            };
            let history = histories
                .remove(&of.0)
                .unwrap_or_else(|| AccountHistory { since: u64::MAX, ..AccountHistory::default() });
            let history =
                AccountHistory { devices: devices.into_iter().map(dated).collect(), ..history };
            (!history.devices.is_empty() || !history.payments.is_empty()).then_some((of, history))
        };
        all.extend(known.await?.into_iter().filter_map(history));
    }
    app.with_db_view(move |db| {
        let whole = |((account, currency), history)| {
            add_customer_data(db, &account, currency, history).map(|it| (account, (currency, it)))
        };
        all.into_iter().map(whole).collect()
    })
    .await
}
