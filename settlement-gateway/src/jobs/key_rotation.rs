//! Background job that signs records again after a key rotation ([`hundi_journal::rotation`]). Keys
//! change only at a start, so it ends once no record is stale.

use hundi_gateway_operations::system::resume;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{Job, Next};
use hundi_journal::bank::Bank;
use hundi_journal::output::Outputs;
use hundi_ledger::id::PublicKey;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const HALT_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Devices per unit of work. Payments run between two.
const PAGE_DEVICES: usize = 32;

/// Its state is whether the bank has been stopped, and so has installed no certificates.
pub(super) fn job() -> Job {
    Job::with_state(
        "key_rotation",
        HALT_POLL_INTERVAL,
        |_| false,
        |app, was_halted| {
            Box::pin(async move {
                if app.bank.ask(|bank| bank.fault().is_some()).await? {
                    *was_halted = true;
                    return Ok(Next::Idle);
                }
                // Another gateway may have resumed the bank.
                if std::mem::take(was_halted) {
                    resume::install_certificates(app).await;
                }
                sign_all(app).await.map(|()| Next::Done)
            })
        },
    )
    .long()
}

async fn sign_all(app: &Service) -> Result<(), Problem> {
    let (keys, network) = (Arc::clone(&app.keys), app.network);
    let state = app.bank.ask(move |bank| (bank.stale_records(&keys), bank.fault().is_some()));
    let stale = match state.await? {
        (None, _) => return Ok(()),
        (_, true) => return Err(Problem::unavailable("the bank is stopped")),
        (Some(stale), false) => stale,
    };
    let devices = app.with_journal(move |journal| {
        let mut devices = BTreeSet::new();
        journal.scan_records(&mut |record| {
            let item = Item::decode(&network, &record).ok().filter(|it| stale.contains(it));
            devices.extend(item.and_then(|it| Key::of(&it).author()).map(|it| it.key));
            Ok(())
        })?;
        Ok(Vec::from_iter(devices))
    });
    let devices = devices.await?;
    for (index, page) in devices.chunks(PAGE_DEVICES).enumerate() {
        app.monitor.metrics.set_stale_devices(devices.len() - index * PAGE_DEVICES);
        while !sign_page(app, page.to_vec()).await? {}
    }
    app.monitor.metrics.set_stale_devices(0);
    tracing::info!(devices = devices.len(), "all records are signed under valid keys");
    Ok(())
}

/// Returns `false`, and signs nothing, if a device got a freeze or proof while its records were read.
async fn sign_page(app: &Service, devices: Vec<PublicKey>) -> Result<bool, Problem> {
    let (network, page) = (app.network, devices.clone());
    let listed = app.bank.ask(move |bank| {
        (Vec::from_iter(page.iter().map(|it| bank.record_keys(it))), alerts(bank, &page))
    });
    let (listed, before) = listed.await?;
    let stored = app.with_journal(move |journal| {
        let read =
            |keys: &Vec<Key>| keys.iter().filter_map(|it| journal.record(it).transpose()).collect();
        listed.iter().map(read).collect::<Result<Vec<Vec<_>>, _>>()
    });
    let stored = stored.await?;
    let signed = app.bank.call(move |bank, now, _, keys| {
        let (mut outputs, is_current) = (Outputs::default(), alerts(bank, &devices) == before);
        for records in stored.iter().filter(|_| is_current) {
            let records = records.iter().filter_map(|it| Item::decode(&network, it).ok());
            outputs.append(bank.sign_again(now, records.collect(), keys)?);
        }
        Ok((outputs, is_current))
    });
    Ok(signed.await?)
}

fn alerts(bank: &Bank, devices: &[PublicKey]) -> usize {
    let authors = devices.iter().filter_map(|it| bank.authors().get(it));
    authors.map(|it| usize::from(it.freeze.is_some()) + usize::from(it.proof.is_some())).sum()
}
