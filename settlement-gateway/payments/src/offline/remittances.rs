//! Remittance advice: signed records that travel beside a clearing, and say which of its entries are
//! refunds or parts of one payment (docs/protocol/interbank.md). It moves no money. A bank that sends
//! none, or ignores it, clears as before.

use crate::view::Source;
use crate::view::cleared::{Cleared, itemised_id, remittance_id};
use crate::view::offline::Entries;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_service::{Service, signing};
use hundi_gateway_storage::db::remittances::Remittance;
use hundi_journal::bank::Bank;
use hundi_journal::input::Input;
use hundi_journal::past::EventHistory;
use hundi_journal::state::{EntryContent, EntryState};
use hundi_ledger::codec::DecodeError;
use hundi_ledger::id::{BankNumber, Hash, NetworkId};
use hundi_ledger::limits::PAYMENT_PARTS_MAX;
use hundi_ledger::money::Amount;
use hundi_ledger::record::certificate::{Certificate, ROLE_SETTLE};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::clearing::{CLEARING_TAG, ClearedPayment, Clearing};
use hundi_ledger::record::{self, BankRecord, Record, Signed, VERSION};
use hundi_ledger::sign::Verifier;
use hundi_ledger::trust::Trust;
use std::collections::BTreeMap;

/// The first byte of an advice in a clearing file.
pub(super) const ADVICE_TAG: u8 = CLEARING_TAG + 1;
/// A line has up to 229 bytes, and a record 16 KiB.
const LINES_MAX: usize = 64;

#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
struct Advice {
    version: u8,
    bank: BankNumber,
    certificate: u16,
    epoch: u32,
    lines: Vec<Remittance>,
}

impl Record for Advice {
    const CONTEXT: &'static str = "hundi v1 remittance advice";

    fn check(&self) -> Result<(), DecodeError> {
        Ok(())
    }
}

impl BankRecord for Advice {
    const ROLE: u8 = ROLE_SETTLE;

    fn bank(&self) -> BankNumber {
        self.bank
    }

    fn certificate(&self) -> u16 {
        self.certificate
    }

    fn epoch(&self) -> u32 {
        self.epoch
    }
}

/// Signs the advice for this bank's clearings. It follows from the journal, so it is not stored.
pub async fn sign(app: &Service, clearings: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, Problem> {
    let cleared = Vec::from_iter(clearings.iter().flat_map(|it| Cleared::decode(&app.network, it)));
    if cleared.is_empty() {
        return Ok(Vec::new());
    }
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    let read = app.with_journal(move |journal| {
        let (mut sources, mut returns) = (Vec::new(), Vec::new());
        for ClearedPayment { entry, amount, .. } in cleared.iter().map(|it| it.payment) {
            match past.entry(&network, &entry) {
                Some(found) => sources.push(Source::Entry(found.into())),
                // The return of a refused sale is described as its refund.
                None => {
                    returns.extend(past.cleared_refusal(&network, &entry).map(|debt| Remittance {
                        entry: entry.0,
                        refund_of: debt.cause.entry().map(|it| it.0),
                        parts: vec![(entry.0, amount.minor())],
                    }))
                }
            }
        }
        journal.sound().map(|()| (sources, returns))
    });
    let (sources, returns) = read.await?;
    let mut entries = Entries::load(app, &sources).await?;
    let described = app.with_journal(move |journal| {
        let lines = sources.iter().filter_map(|source| match source {
            Source::Entry(entry) => describe(&mut entries, entry),
            _ => None,
        });
        let lines = Vec::from_iter(lines.chain(returns));
        journal.sound().map(|()| lines)
    });
    let lines = described.await?;
    if lines.is_empty() {
        return Ok(Vec::new());
    }
    let (bank, epoch) = (app.number, signing::epoch(app).await?);
    signing::with_keys(app, move |keys| {
        let sign = |lines: &[Remittance]| {
            let (certificate, lines) = (keys.settle_certificate, lines.to_vec());
            let draft = Advice { version: VERSION, bank, certificate, epoch, lines };
            Ok(record::sign(&network, draft, &*keys.settle).map_err(Problem::internal)?.encode())
        };
        lines.chunks(LINES_MAX).map(sign).collect()
    })
    .await
}

/// Describes an entry, unless it is a whole sale. Leaves out parts that will never be cleared.
fn describe(entries: &mut Entries, entry: &EntryState) -> Option<Remittance> {
    let may_settle = |it: &&EntryState| {
        it.standing.outcome().is_none_or(|it| matches!(it, Outcome::Settled | Outcome::Contested))
    };
    let sale = entries.sales.of(entry);
    let parts = sale.parts().iter().filter(may_settle).map(|it| (it.claim.id.0, it.sum().minor()));
    // A second part reveals the first, which may be cleared later.
    let unseen =
        (sale.id() != sale.first().claim.id).then(|| (sale.id().0, sale.missing().minor()));
    let parts = unseen.into_iter().chain(parts);
    let (parts, refund_of) = (Vec::from_iter(parts), entry.refund_of().map(|it| it.0));
    (refund_of.is_some() || parts.len() > 1).then_some(Remittance {
        entry: entry.claim.id.0,
        refund_of,
        parts,
    })
}

/// The verified advice of a file or message.
#[derive(Debug)]
pub struct Received {
    lines: BTreeMap<(BankNumber, Hash), Remittance>,
    trust: Trust,
    certificates: Vec<Vec<u8>>,
}

impl Received {
    /// Verifies encoded advice with the senders' encoded certificates, and drops what fails.
    pub fn verify(app: &Service, advice: &[Vec<u8>], certificates: Vec<Vec<u8>>) -> Self {
        let (mut trust, verifier) = (Trust::new(app.genesis.clone()), &mut Verifier::default());
        for certificate in &certificates {
            if let Ok(signed) = Signed::<Certificate>::decode(&app.network, certificate)
                && let Ok(certificate) = trust.verify_certificate(signed, verifier)
            {
                trust.insert(certificate);
            }
        }
        let mut received = Self { lines: BTreeMap::new(), trust, certificates };
        for record in advice {
            let Some(advice) = received.verified::<Advice>(&app.network, record) else {
                tracing::warn!("ignored a remittance advice that its bank has not signed");
                continue;
            };
            let lines = advice.lines.iter().map(|it| ((advice.bank, Hash(it.entry)), it.clone()));
            received.lines.extend(lines);
        }
        received
    }

    fn verified<T: BankRecord>(&self, network: &NetworkId, record: &[u8]) -> Option<Signed<T>> {
        let signed = Signed::<T>::decode(network, record).ok()?;
        let signed = self.trust.verify_record(signed, &mut Verifier::default()).ok()?.into_inner();
        self.trust.honours(&*signed).then_some(signed)
    }

    /// Imports a clearing, and journals its advice first. Returns whether the clearing is new.
    pub async fn import(&self, app: &Service, record: Vec<u8>) -> Result<bool, Problem> {
        let mut inputs = self.facts(app, &record).await?;
        let has_facts = !inputs.is_empty();
        inputs.push(Input::TakeClearing { record, certificates: self.certificates.clone() });
        let taken = app.bank.handle(inputs).await?;
        if has_facts {
            projection::catch_up(app).await?;
        }
        Ok(taken.last().is_some_and(|outputs| !outputs.events.is_empty()))
    }

    /// Builds the facts for a clearing, if it is the next one to this bank. The lines of an earlier one
    /// must not change.
    async fn facts(&self, app: &Service, record: &[u8]) -> Result<Vec<Input>, Problem> {
        let clearing = self.verified::<Clearing>(&app.network, record);
        let Some(clearing) = clearing.filter(|it| it.to == app.number) else {
            return Ok(Vec::new());
        };
        let (debtor, number) = (clearing.bank, clearing.number);
        let if_next = app.bank.ask(move |bank: &Bank| {
            let last = bank.correspondents().get(&debtor).map_or(0, |it| it.taken.last);
            (number == last + 1).then(|| bank.past().clone())
        });
        let Some(past) = if_next.await? else { return Ok(Vec::new()) };
        let lines = Cleared::decode(&app.network, record).into_iter();
        let lines =
            lines.filter_map(|it| Some((it, self.lines.get(&(debtor, it.payment.entry))?.clone())));
        let (mut lines, network, now) = (Vec::from_iter(lines), app.network, app.clock.micros());
        let checked = app.with_journal(move |journal| {
            lines.retain(|(cleared, line)| is_plausible(&past, &network, cleared, line));
            journal.sound().map(|()| lines)
        });
        let facts = checked.await?.into_iter().map(|(cleared, line)| {
            Fact::Remittance(line).encode(remittance_id(debtor, &cleared.payment.entry), now)
        });
        let itemised = Fact::ItemisedFrom { clearing: number }.encode(itemised_id(debtor), now);
        Ok(facts.chain([itemised]).map(Input::Note).collect())
    }
}

/// Whether a line fits its entry. A refund must be of a payment that its payee has made to that bank.
fn is_plausible(
    past: &EventHistory,
    network: &NetworkId,
    cleared: &Cleared,
    line: &Remittance,
) -> bool {
    let is_refundable = |original: [u8; 32]| {
        past.entry(network, &Hash(original)).is_some_and(|it| {
            it.header.header.author.key == cleared.payment.payee
                && matches!(it.opened, Some(EntryContent::Payment { payee, .. }) if payee.bank == cleared.debtor)
        })
    };
    line.parts.len() <= PAYMENT_PARTS_MAX
        && line.parts.iter().all(|(_, minor)| Amount::new(*minor).is_ok())
        && line.amount_minor() == Some(cleared.payment.amount.minor())
        && line.refund_of.is_none_or(is_refundable)
}
