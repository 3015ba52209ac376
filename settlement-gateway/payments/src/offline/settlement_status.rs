//! Settlement status of signed offline payments (entries): the result of submitting one, and lookup
//! by ID.

use crate::view::offline::standing_name;
use data_encoding::HEXLOWER;
use hundi_api::payment::PaymentStatus;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::parse;
use hundi_gateway_types::base::format;
use hundi_gateway_types::dto::entries::{Entry, ItemVerdict};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::Party;
use hundi_journal::bank::Bank;
use hundi_journal::output::{RetryReason, Verdict};
use hundi_journal::refunds::Refunds;
use hundi_journal::state::{EntryContent, EntryState};
use hundi_journal::verdict::refusal;
use hundi_ledger::id::Hash;
use hundi_ledger::record::Signed;
use hundi_ledger::record::certificate::Certificate;
use hundi_ledger::record::item::Item;
use std::sync::Arc;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/entries/{id}", "Get an offline payment's settlement status", show)
            .scopes(&[Read]),
    ]
}

/// Converts the bank's decisions on the submitted `items`, such as offline payments, to their API
/// form. A record under a retired or evicted certificate counts as a duplicate: the bank has
/// replaced it if it was genuine, and no retry can succeed.
///
/// # Errors
/// Fails if the bank is unavailable.
pub async fn render_verdicts(
    app: &Service,
    items: &[Vec<u8>],
    ids: Vec<Option<Hash>>,
    verdicts: Vec<Verdict>,
) -> Result<Vec<ItemVerdict>, Problem> {
    let (network, unknown) = (app.network, Verdict::Later(RetryReason::CertificateUnknown));
    let mut installed: Vec<u16> = Vec::new();
    if verdicts.contains(&unknown) {
        let all = app.bank.ask(|bank| bank.certificates().to_vec()).await?;
        let all = all.iter().filter_map(|it| Signed::<Certificate>::decode(&network, it).ok());
        installed.extend(all.map(|it| it.number));
    }
    let is_installed = |item: &[u8]| match Item::decode(&network, item) {
        Ok(Item::Grant(it)) => installed.contains(&it.certificate),
        Ok(Item::Checkpoint(it)) => installed.contains(&it.certificate),
        Ok(Item::Freeze(it)) => installed.contains(&it.certificate),
        Ok(Item::Bulletin(it)) => installed.contains(&it.certificate),
        _ => false,
    };
    let lines = items.iter().zip(ids).zip(verdicts).map(|((item, id), verdict)| {
        let is_void = verdict == unknown && is_installed(item);
        let mut line = render_verdict(id, verdict);
        if is_void {
            line.verdict = "duplicate".to_owned();
            line.reason = Some("certificate_retired".to_owned());
        }
        line
    });
    Ok(lines.collect())
}

fn render_verdict(id: Option<Hash>, verdict: Verdict) -> ItemVerdict {
    let (name, reason) = format::verdict(&verdict);
    let (outcome, proof) = match verdict {
        Verdict::Decided { outcome, proof, .. } => (Some(format::outcome(outcome)), proof),
        Verdict::Later(RetryReason::Capacity { proof }) => (None, proof),
        _ => (None, None),
    };
    ItemVerdict {
        id: id.map(|id| id.to_string()),
        verdict: name.to_owned(),
        outcome: outcome.map(str::to_owned),
        reason: reason.map(str::to_owned),
        proof: proof.map(|proof| HEXLOWER.encode(&proof)),
    }
}

async fn show(Call { app, at: id, .. }: Call) -> Result<Entry, Problem> {
    let hash: Hash = parse(&id, "entry (64 hexadecimal digits)")?;
    let read = move |bank: &Bank| {
        bank.entry(&hash).map(|entry| (render(&hash, &entry), bank.past().clone()))
    };
    let missing = || {
        let when = "it arrives when the payer's or the payee's phone next connects to a gateway";
        Problem::not_found(format!("the bank has not received payment {id} yet: {when}"))
    };
    let (mut shown, past) = app.bank.ask(read).await?.ok_or_else(missing)?;
    if shown.refused {
        let (network, keys) = (app.network, Arc::clone(&app.keys));
        let reason = app.with_journal(move |journal| {
            let reason = refusal(&past, &network, &hash, &keys);
            journal.sound().map(|()| reason)
        });
        // Report the payee's reason for refusing the payment as the enum variant's name, which the
        // UI uses as a translation key.
        shown.verdict = reason.await?.map(|(reason, _)| format!("{reason:?}"));
    }
    Ok(shown)
}

fn render(id: &Hash, entry: &EntryState) -> Entry {
    let header = &entry.header.header;
    let (payee, original) = match entry.opened {
        Some(EntryContent::Payment { payee, .. }) => (Some(payee), None),
        Some(EntryContent::Refund { payee, original, .. }) => (Some(payee), Some(original)),
        None => (None, None),
    };
    let standing = standing_name(&entry.standing);
    Entry {
        id: id.to_string(),
        author: header.author.to_string(),
        sequence: header.sequence(),
        serial: header.serial.0,
        amount_minor: header.amount.minor(),
        sum_minor: entry.sum().minor(),
        created_at: u64::from(header.time),
        status: match standing {
            "settled" => PaymentStatus::Succeeded,
            "header_only" | "submitted" | "contested" | "provisional" => PaymentStatus::Pending,
            _ => PaymentStatus::Failed,
        },
        standing: standing.to_owned(),
        outcome: entry.standing.outcome().map(|it| format::outcome(it).to_owned()),
        payee: payee.map(|payee| payee.to_string()),
        original: original.map(|original| original.to_string()),
        paid_minor: entry.paid.minor(),
        refused: entry.refused,
        verdict: None,
        refunded_minor: (entry.refunds != Refunds::None)
            .then(|| entry.refunds.total().min(entry.sum()).minor()),
    }
}

/// Formats the account or device ID of a payee who was paid provisionally during a double-spend
/// investigation.
pub(crate) fn party_name(party: &Party) -> String {
    match party {
        Party::Customer(customer) => customer.to_string(),
        Party::Author(author) => author.to_string(),
    }
}
