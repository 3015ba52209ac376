//! The four numbered logs that two banks share: each one's clearings and its settlement advices.
//! Both banks journal all four, so either can give the other what a restore has lost.

use super::windows::{Advice, Content, OWN, THEIRS, Windows};
use super::{Peer, lock};
use crate::interbank::Interbank;
use borsh::BorshSerialize;
use hundi_gateway_payments::offline::clearing::sign_again;
use hundi_gateway_payments::offline::remittances::Received;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::versioned;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_service::{Service, blocking, random, signing};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_journal::event::Change;
use hundi_journal::input::Input;
use hundi_journal::past::EventHistory;
use hundi_ledger::codec;
use hundi_ledger::id::{BankNumber, Hash, NetworkId};
use hundi_ledger::record::clearing::Clearing;
use hundi_ledger::record::{Signed, VERSION, id_of};
use std::ops::RangeInclusive;
use std::sync::Arc;

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "snake_case")]
pub(super) enum Kind {
    Clearing,
    Advice,
}

/// The records of one kind that one bank signs for another.
#[derive(Clone, Copy, Debug)]
pub(super) struct Log {
    pub(super) kind: Kind,
    pub(super) from: BankNumber,
    to: BankNumber,
}

impl Log {
    /// Lists a pair's logs in the order of messages: the sender's first, and clearings first.
    pub(super) fn all(sender: BankNumber, receiver: BankNumber) -> [Self; 4] {
        [
            Self { kind: Kind::Clearing, from: sender, to: receiver },
            Self { kind: Kind::Clearing, from: receiver, to: sender },
            Self { kind: Kind::Advice, from: sender, to: receiver },
            Self { kind: Kind::Advice, from: receiver, to: sender },
        ]
    }

    /// Returns a record's certificate, and an ID that stays the same when it is signed again.
    pub(super) fn identify(self, network: &NetworkId, record: &[u8]) -> Option<(u16, Hash)> {
        match self.kind {
            Kind::Clearing => {
                let clearing = Signed::<Clearing>::decode(network, record).ok()?;
                Some((clearing.certificate, id_of(network, &clearing.under(0))))
            }
            Kind::Advice => {
                let advice = Signed::<Advice>::decode(network, record).ok()?;
                Some((advice.certificate, id_of(network, &advice.under(0))))
            }
        }
    }

    fn advice_id(self, number: u32) -> [u8; 16] {
        record_id("hundi 2026 settlement advice", &(self.from, self.to, number))
    }

    fn clearing_number(self, network: &NetworkId, record: &[u8]) -> Option<u32> {
        let clearing = Signed::<Clearing>::decode(network, record).ok()?;
        ((clearing.bank, clearing.to) == (self.from, self.to)).then_some(clearing.number)
    }
}

/// Derives the ID of a journal record.
pub(crate) fn record_id(context: &str, key: &impl BorshSerialize) -> [u8; 16] {
    let hash = blake3::derive_key(context, &codec::encode(key));
    std::array::from_fn(|at| hash[at])
}

/// A snapshot of the journal, for reading on a blocking thread.
pub(crate) struct History {
    pub(super) past: EventHistory,
    pub(super) network: NetworkId,
}

/// Runs `read` on a snapshot of the journal.
pub(crate) async fn with_history<T: Send + 'static>(
    app: &Service,
    read: impl FnOnce(&History, &dyn JournalStore) -> Result<T, StoreError> + Send + 'static,
) -> Result<T, Problem> {
    let past = app.bank.ask(|bank| bank.past().clone()).await?;
    let history = History { past, network: app.network };
    app.with_journal(move |journal| {
        let found = read(&history, journal)?;
        journal.sound().map(|()| found)
    })
    .await
}

impl History {
    pub(crate) fn fact(&self, id: [u8; 16]) -> Option<Fact> {
        let Change::Noted { fact } = self.past.record(&self.network, id)?.change else {
            return None;
        };
        Fact::decode(&fact)
    }

    /// Finds a record by its number. Clearings that earlier releases journalled are not indexed.
    pub(super) fn find(&self, log: Log, number: u32) -> Option<Vec<u8>> {
        match log.kind {
            Kind::Clearing => self.past.clearing(&self.network, [log.from, log.to], number),
            Kind::Advice => match self.fact(log.advice_id(number))? {
                Fact::Advice { record } => Some(record),
                _ => None,
            },
        }
    }

    /// Reads records that exist, scanning the journal for clearings that are not indexed.
    pub(super) fn read(
        &self,
        journal: &dyn JournalStore,
        log: Log,
        numbers: RangeInclusive<u32>,
    ) -> Result<Vec<Vec<u8>>, StoreError> {
        let mut found = Vec::from_iter(numbers.clone().map_while(|it| self.find(log, it)));
        if found.is_empty() && !numbers.is_empty() && log.kind == Kind::Clearing {
            journal.read(1, &mut |event| {
                let (Change::ClearingGiven { record } | Change::ClearingTaken { record }) =
                    event.change
                else {
                    return true;
                };
                let number = log.clearing_number(&self.network, &record);
                found.extend(number.filter(|it| numbers.contains(it)).map(|_| record));
                number != Some(*numbers.end())
            })?;
        }
        Ok(found)
    }
}

/// Makes a log's records fit to send: this bank's own are signed again if their key is retired.
pub(super) async fn export(
    app: &Service,
    log: Log,
    records: Vec<Vec<u8>>,
) -> Result<Vec<Vec<u8>>, Problem> {
    match log.kind {
        _ if log.from != app.number => Ok(records),
        Kind::Clearing => sign_again(app, records, Clearing::under).await,
        Kind::Advice => sign_again(app, records, Advice::under).await,
    }
}

fn advice_logs(app: &Service, peer: &Peer) -> [Log; 2] {
    let [.., own, theirs] = Log::all(app.number, peer.member.bank);
    [own, theirs]
}

/// Loads the advices exchanged with a member, reading only those that are not cached.
pub(super) async fn windows(app: &Service, peer: &Peer) -> Result<Arc<Windows>, Problem> {
    let (mut windows, logs) = (Arc::clone(&lock(&peer.windows)), advice_logs(app, peer));
    let read = with_history(app, move |history, _| {
        let is_lost = |(log, last): (Log, u32)| last > 0 && history.find(log, last).is_none();
        if logs.into_iter().zip(windows.last).any(is_lost) {
            windows = Arc::default();
        }
        for side in [OWN, THEIRS] {
            while let Some(record) = history.find(logs[side], windows.last[side] + 1)
                && let Ok(advice) = Signed::<Advice>::decode(&history.network, &record)
            {
                Arc::make_mut(&mut windows).push(side, advice.content.clone());
            }
        }
        Ok(windows)
    });
    let windows = read.await?;
    *lock(&peer.windows) = Arc::clone(&windows);
    Ok(windows)
}

/// Returns the last number in each log, in the order of a message that this bank sends.
pub(super) async fn numbers(app: &Service, peer: &Peer) -> Result<[u32; 4], Problem> {
    let (member, [own, theirs]) = (peer.member.bank, windows(app, peer).await?.last);
    let clearings = app.bank.ask(move |bank| {
        bank.correspondents().get(&member).map(|it| [it.given.last, it.taken.last])
    });
    let [given, taken] = clearings.await?.unwrap_or_default();
    Ok([given, taken, own, theirs])
}

/// Verifies and journals a record from the member's copy of a log.
pub(super) async fn import(
    app: &Service,
    peer: &Peer,
    (log, number): (Log, u32),
    record: Vec<u8>,
    received: &Received,
) -> Result<(), Problem> {
    let link = &app.domain::<Interbank>().link;
    let misplaced = || Problem::conflict(format!("the member sent the wrong {}", log.kind));
    if log.kind == Kind::Clearing {
        log.clearing_number(&app.network, &record)
            .filter(|it| *it == number)
            .ok_or_else(misplaced)?;
        return received.import(app, record).await.map(drop);
    }
    let advice: Signed<Advice> = link.verify(&record).map_err(Problem::conflict)?;
    if (advice.bank, advice.to, advice.number) != (log.from, log.to, number) {
        return Err(misplaced());
    }
    // After losing a race with another gateway, the next request asks for what is still missing.
    append(app, peer, &*windows(app, peer).await?, &advice).await.map(drop)
}

/// Signs and journals this bank's next advice. Returns false if `windows` is outdated.
pub(super) async fn sign(
    app: &Service,
    peer: &Peer,
    windows: &Windows,
    content: Content,
) -> Result<bool, Problem> {
    let draft = Advice {
        version: VERSION,
        bank: app.number,
        certificate: app.keys.settle_certificate,
        epoch: signing::epoch(app).await?,
        to: peer.member.bank,
        number: windows.last[OWN] + 1,
        content,
    };
    let link = Arc::clone(&app.domain::<Interbank>().link);
    append(app, peer, windows, &blocking(move || link.sign(draft)).await??).await
}

/// Journals an advice with the events that it causes, unless either log has grown since `before`.
async fn append(
    app: &Service,
    peer: &Peer,
    before: &Windows,
    advice: &Signed<Advice>,
) -> Result<bool, Problem> {
    let side = if advice.bank == app.number { OWN } else { THEIRS };
    if advice.number != before.last[side] + 1 {
        return Ok(false);
    }
    let (logs, now) = (advice_logs(app, peer), app.clock.micros());
    let next = [OWN, THEIRS].map(|it| logs[it].advice_id(before.last[it] + 1));
    let mut facts = vec![Fact::Advice { record: advice.encode() }.encode(next[side], now)];
    let mut after = before.clone();
    let window = after.push(side, advice.content.clone());
    let earlier = before.settlements(window);
    for new in after.settlements(window).iter().filter(|it| it.payer().is_some()) {
        let change = match (earlier.iter().find(|it| it.currency == new.currency), new.status()) {
            (None, "due") => "created",
            (Some(old), status) if (old.status(), old.received()) == (status, new.received()) => {
                continue;
            }
            (_, status) => status,
        };
        let (id, change) = (new.id([advice.bank, advice.to]), change.to_owned());
        facts.push(Fact::SettlementChanged { id, change }.encode(random()?, now));
    }
    // Another gateway may be confirming another member's transfer with the same statement line.
    let mut unused = next.to_vec();
    if let (Content::Confirmation(it), OWN) = (&advice.content, side) {
        let line =
            record_id("hundi 2027 used statement line", &(it.line, it.currency, it.is_receipt));
        facts.push(Fact::Claimed { by: next[OWN] }.encode(line, now));
        unused.push(line);
    }
    let inputs = facts.into_iter().map(Input::Note).collect();
    let done = app.bank.handle_unless_recorded(unused, inputs).await;
    projection::catch_up(app).await?;
    Ok(versioned::is_committed(done)?)
}
