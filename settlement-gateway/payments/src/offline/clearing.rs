//! Interbank clearing: export and import of the files that banks exchange to settle. Each clearing
//! in a file is a signed, numbered batch of payments from one bank's customers to the other's.

use crate::accounts::trial_balance::saturating_i64;
use crate::dto::clearings::{
    Clearing as ClearingResponse, Clearings, ClearingsPreview, Due, ImportClearings, OtherBank,
    OtherBanks,
};
use crate::offline::refusals::{self, REFUSAL_TAG};
use crate::offline::remittances::{self, ADVICE_TAG, Received};
use crate::offline::uploads::PendingUploads;
use hundi_gateway_runtime::config::rails::CLEARING;
use hundi_gateway_runtime::recovery::tasks::{self, TASKS};
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{
    Call, Command, change, file as read_file, file_upload as upload_command, find, read_page,
};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::toggles;
use hundi_gateway_service::{Service, parse, signing};
use hundi_gateway_types::base::bounds::SUBMIT_BYTES_MAX;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::account::Account;
use hundi_journal::bank::Bank;
use hundi_journal::event::Change;
use hundi_journal::input::Input;
use hundi_journal::limits::CLEARINGS_AT_ONCE;
use hundi_journal::rotation::StaleRecords;
use hundi_ledger::id::{BankNumber, NetworkId};
use hundi_ledger::limits::ITEM_BYTES_MAX;
use hundi_ledger::record::clearing::{CLEARING_TAG, Clearing};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::{self, BankRecord, Signed};
use hundi_transports::container::{self, Ending};
use serde::Deserialize;
use std::sync::Arc;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/clearings",
            "List balances due to and from other banks",
            list,
            |list| &mut list.banks,
            |it| it.bank.to_string(),
        )
        .scopes(&[Read]),
        // Imports a clearing file in one step, without a preview at `/v1/clearings/read`.
        upload_command(
            Admin,
            "/v1/clearings",
            "Import another bank's clearing file",
            SUBMIT_BYTES_MAX,
            import,
        )
        .scopes(MANAGE_FUNDS)
        .not_retryable(),
        upload_command(
            Admin,
            "/v1/clearings/read",
            "Upload and preview a clearing file",
            SUBMIT_BYTES_MAX,
            preview,
        )
        .scopes(MANAGE_FUNDS)
        .without_change_request(),
        change(
            Admin,
            "/v1/clearings/take",
            "Import a previously uploaded clearing file",
            import_upload,
        )
        .scopes(MANAGE_FUNDS),
        read_file("/v1/clearings/{bank}", "Export the clearing file for another bank", export)
            .scopes(&[Read])
            .requires_role(Admin),
        find("/v1/clearings/{bank}", "Sign new clearings for another bank", issue)
            .scopes(MANAGE_FUNDS)
            .changes(Admin),
    ]
}

/// Lists the balances due to and from each other bank.
async fn list(Call { app, .. }: Call) -> Result<OtherBanks, Problem> {
    Ok(OtherBanks { banks: app.bank.ask(interbank_balances).await? })
}

fn interbank_balances(bank: &Bank) -> Vec<OtherBank> {
    let untold = |number, currency: &str| -> u64 {
        let untold = bank.correspondents().get(&number).into_iter().flat_map(|it| &it.untold);
        let untold = untold.filter(|((held, _), _)| held.code() == currency);
        untold.map(|(_, payment)| payment.amount.minor()).sum()
    };
    let banks =
        bank.network().definition().banks.iter().filter(|other| other.number != bank.number());
    let other = |other: &hundi_ledger::record::network::Bank| {
        let dues = bank.books().currencies().map(|currency| {
            let due = |account| saturating_i64(bank.books().balance(account, currency).abs());
            let untold_minor =
                i64::try_from(untold(other.number, &currency.code())).unwrap_or(i64::MAX);
            let [owed_minor, owes_minor] =
                [Account::DueTo, Account::DueFrom].map(|it| due(it(other.number)));
            (currency.code(), Due { owed_minor, untold_minor, owes_minor })
        });
        let dues = dues.filter(|(_, due)| *due != Due::default()).collect();
        OtherBank { bank: other.number.0, name: other.name.to_string(), dues }
    };
    banks.map(other).collect()
}

/// Filter for the signed payment batches (clearings) issued to another bank.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClearingFilter {
    /// Return all clearings from this number onwards. By default, only unpaid clearings are
    /// returned.
    from: Option<u32>,
}

/// Groups all payments not yet reported to the payees' bank into signed batches (clearings), then
/// returns the batches that match the filter.
async fn issue(
    Call { app, at: bank, .. }: Call,
    filter: ClearingFilter,
) -> Result<Clearings, Problem> {
    let to = BankNumber(parse(&bank, "bank")?);
    if !toggles::is_rail_on(&app, CLEARING).await? {
        let detail = "clearing is switched off: run `rail on clearing` first";
        return Err(Problem::conflict(detail).with_code(ErrorCode::SwitchedOff));
    }
    if let Some(id) = app.bank.ask(tasks::clearing_files).await?.map(|it| it.id())
        && app.with_db(move |db| TASKS.get(db, &id)).await?.is_some()
    {
        return Err(Problem::conflict(
            "a restore may have lost clearings: import your own files with `clearing take`, then \
             have an admin close that task under Today in the back office",
        ));
    }
    loop {
        let given = app.bank.handle(vec![Input::GiveClearings { to }]).await?;
        // Each round signs at most `CLEARINGS_AT_ONCE` payment batches, so fewer means the backlog
        // is drained. Payments that arrive later wait for the next request.
        if given.iter().map(|outputs| outputs.events.len()).sum::<usize>() < CLEARINGS_AT_ONCE {
            break;
        }
    }
    let clearings = load_issued(&app, to, filter).await?;
    let refusals = app.bank.ask(move |bank| refusals::awaited(bank, to).len()).await?;
    Ok(Clearings { refusals, ..render_all(&app, &clearings) })
}

/// Exports the signed payment batches (clearings) for another bank as a file, with their remittance
/// advice, the certificates needed to verify them, and the refusals of earlier sales.
async fn export(
    Call { app, at: bank, .. }: Call,
    filter: ClearingFilter,
) -> Result<Vec<u8>, Problem> {
    let to = BankNumber(parse(&bank, "bank")?);
    let clearings = sign_again(&app, load_issued(&app, to, filter).await?, Clearing::under).await?;
    let certificates = app.bank.ask(|bank| bank.certificates().to_vec()).await?;
    let mut advice = remittances::sign(&app, &clearings).await?;
    if advice.len() > ADVICE_RECORDS_MAX {
        tracing::warn!(%to, "a clearing file is too long for all of its remittance advice: clear more often");
        advice.truncate(ADVICE_RECORDS_MAX);
    }
    let tagged = |tag: u8, records: Vec<Vec<u8>>| {
        records.into_iter().map(move |record| [&[tag], &record[..]].concat())
    };
    let items = tagged(CERTIFICATE_TAG, certificates).chain(tagged(CLEARING_TAG, clearings));
    let refusals = tagged(REFUSAL_TAG, refusals::encode(&app, to).await?);
    let items = Vec::from_iter(items.chain(tagged(ADVICE_TAG, advice)).chain(refusals));
    container::encode(items.iter().map(Vec::as_slice)).map_err(Problem::conflict)
}

/// Returns the test for this bank's records that must be signed again. A halted bank signs none.
pub async fn stale_records(app: &Service) -> Result<Option<StaleRecords>, Problem> {
    let keys = Arc::clone(&app.keys);
    Ok(app
        .bank
        .ask(move |bank| bank.stale_records(&keys).filter(|_| bank.fault().is_none()))
        .await?)
}

/// Prepares this bank's journalled records for another bank. Those whose certificate is retired or
/// evicted are signed again `under` the current one. The journal keeps the originals.
pub async fn sign_again<T: BankRecord + 'static>(
    app: &Service,
    records: Vec<Vec<u8>>,
    under: fn(&T, u16) -> T,
) -> Result<Vec<Vec<u8>>, Problem> {
    if records.is_empty() {
        return Ok(records);
    }
    let Some(stale) = stale_records(app).await? else { return Ok(records) };
    let network = app.network;
    signing::with_keys(app, move |keys| {
        let sign = |bytes: Vec<u8>| match Signed::<T>::decode(&network, &bytes) {
            Ok(old) if stale.is_void_under(old.certificate()) => {
                let draft = under(&old, keys.settle_certificate);
                let signed = record::sign(&network, draft, &*keys.settle);
                signed.map(|it| it.encode()).map_err(Problem::internal)
            }
            _ => Ok(bytes),
        };
        records.into_iter().map(sign).collect()
    })
    .await
}

/// `clearing take` sends all of a file's advice with each request, which must hold some clearings too.
const ADVICE_RECORDS_MAX: usize = SUBMIT_BYTES_MAX / ITEM_BYTES_MAX * 3 / 4;

/// The tag byte that marks an encoded [`Item`] as a certificate.
const CERTIFICATE_TAG: u8 = 1;

/// Returns the encoded payment batches (clearings) issued to bank `to` that match the filter.
async fn load_issued(
    app: &Service,
    to: BankNumber,
    filter: ClearingFilter,
) -> Result<Vec<Vec<u8>>, Problem> {
    let Some(from) = filter.from else {
        let unpaid = move |bank: &Bank| {
            let given = bank.correspondents().get(&to).map(|it| &it.given);
            let unpaid = given.into_iter().flat_map(|given| given.unpaid.values());
            unpaid.map(|unpaid| unpaid.record.clone()).collect()
        };
        return Ok(app.bank.ask(unpaid).await?);
    };
    let (network, own) = (app.network, app.number);
    let is_meant = move |record: &[u8]| {
        let clearing = Signed::<Clearing>::decode(&network, record);
        clearing.is_ok_and(|it| (it.bank, it.to) == (own, to) && it.number >= from)
    };
    app.with_journal(move |journal| {
        let mut given = Vec::new();
        journal.read(1, &mut |event| {
            if let Change::ClearingGiven { record } = event.change
                && is_meant(&record)
            {
                given.push(record);
            }
            true
        })?;
        Ok(given)
    })
    .await
}

/// Imports another bank's clearing file from the request body.
async fn import(Call { app, .. }: Call, file: Vec<u8>) -> Result<Clearings, Problem> {
    import_file(&app, &file).await
}

/// Previews a clearing file and stores it for a later import request.
async fn preview(Call { app, .. }: Call, file: Vec<u8>) -> Result<ClearingsPreview, Problem> {
    let clearings = render_all(&app, &decode_file(&file)?.clearings).clearings;
    Ok(ClearingsPreview { file: app.domain::<PendingUploads>().insert(file), clearings })
}

async fn import_upload(
    Call { app, .. }: Call,
    ImportClearings { file }: ImportClearings,
) -> Result<Clearings, Problem> {
    let file = app.domain::<PendingUploads>().find(&file)?;
    import_file(&app, &file).await
}

/// The decoded contents of a clearing file.
struct ClearingFile {
    /// Encoded clearing records, without their tag byte.
    clearings: Vec<Vec<u8>>,
    /// The file's remaining items, such as certificates.
    others: Vec<Vec<u8>>,
}

fn decode_file(file: &[u8]) -> Result<ClearingFile, Problem> {
    let contents = container::decode(file).map_err(Problem::input)?;
    if contents.ending != Ending::Complete {
        return Err(Problem::input("the file is truncated or corrupt: request a new copy"));
    }
    let is_clearing = |item: &Vec<u8>| item.first() == Some(&CLEARING_TAG);
    let (clearings, others): (Vec<_>, Vec<_>) = contents.items.into_iter().partition(is_clearing);
    if clearings.is_empty() && !others.iter().any(|it| it.first() == Some(&REFUSAL_TAG)) {
        return Err(Problem::input(
            "the file contains no clearings: use a file written by `clearing give`",
        ));
    }
    let clearings = clearings.into_iter().map(|item| item[1..].to_vec()).collect();
    Ok(ClearingFile { clearings, others })
}

/// Posts the payment batches in another bank's clearing file. Batches imported before are marked as
/// `known` in the response.
async fn import_file(app: &Service, file: &[u8]) -> Result<Clearings, Problem> {
    let contents = decode_file(file)?;
    let advice = contents.others.iter().filter_map(|it| it.strip_prefix(&[ADVICE_TAG]));
    let advice = Vec::from_iter(advice.map(<[u8]>::to_vec));
    let refused = contents.others.iter().filter_map(|it| it.strip_prefix(&[REFUSAL_TAG]));
    let refusals = refused.clone().count();
    refusals::import(app, refused).await?;
    let received = Received::verify(app, &advice, certificates(app, contents.others).await?);
    let mut response = Clearings { refusals, ..render_all(app, &contents.clearings) };
    for (at, record) in contents.clearings.into_iter().enumerate() {
        // Submit one payment batch at a time, so that other requests can run in between. Each batch
        // blocks them while its payments are looked up in the journal.
        let is_new = received.import(app, record).await?;
        if let Some(clearing) = response.clearings.get_mut(at) {
            clearing.known = !is_new;
        }
    }
    Ok(response)
}

/// Collects banks' signing key certificates from both the clearing file and the peer-to-peer
/// network, so that a sender cannot hide a key's revocation by leaving it out of the file.
async fn certificates(app: &Service, others: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, Problem> {
    let held = app.daemon.ask(|engine, _| {
        engine.replica().trust().certificates().map(|it| it.encode()).collect::<Vec<_>>()
    });
    let mut all = held.await?;
    all.extend(others.iter().filter_map(|item| certificate(&app.network, item)));
    Ok(all)
}

fn certificate(network: &NetworkId, item: &[u8]) -> Option<Vec<u8>> {
    let is_one = item.first() == Some(&CERTIFICATE_TAG);
    match is_one.then(|| Item::decode(network, item))? {
        Ok(Item::Certificate(certificate)) => Some(certificate.encode()),
        _ => None,
    }
}

fn render_all(app: &Service, records: &[Vec<u8>]) -> Clearings {
    let clearings = records.iter().filter_map(|it| Signed::decode(&app.network, it).ok());
    Clearings { clearings: clearings.map(|it| render(&it)).collect(), refusals: 0 }
}

fn render(clearing: &Signed<Clearing>) -> ClearingResponse {
    ClearingResponse {
        from: clearing.bank.0,
        to: clearing.to.0,
        number: clearing.number,
        payments: clearing.payments.len(),
        currency: clearing.currency.code(),
        amount_minor: saturating_i64(clearing.total()),
        known: false,
    }
}
