//! Decides what each row of a file needs, and stores that as a draft. It moves no money.

use super::payees::Directory;
use super::sheet::{Content, Entry, List};
use super::store::{self, APPROVED, Batch, CHUNK_ROWS, LATEST, Line, Tallies};
use crate::dto::payouts::PayoutRowStatus::{Due, Failed, PaidBefore, Skipped};
use crate::dto::payouts::PayoutStatus;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup::find_posted_in;
use hundi_gateway_service::{Service, random};
use hundi_gateway_types::base::id::PayoutId;
use hundi_journal::account::CustomerId;
use hundi_journal::input::{Operation, OperationKind};
use hundi_ledger::money::Currency;
use hundi_service::money::show;
use std::collections::{BTreeMap, BTreeSet};

const DAY_SECONDS: u64 = 86_400;
/// Long enough for an approver who is away.
const DRAFT_SECONDS: u64 = 7 * DAY_SECONDS;
const DRY_RUN_SECONDS: u64 = 3_600;
/// Enough to tell a corrected list from another one.
const SAMPLE_ROWS: usize = 32;

pub(super) struct Terms {
    pub(super) payer: CustomerId,
    pub(super) currency: Currency,
    pub(super) name: String,
    pub(super) is_dry_run: bool,
}

pub(super) async fn draft(app: &Service, terms: Terms, list: List) -> Result<Batch, Problem> {
    let Terms { payer, currency, name, is_dry_run } = terms;
    let (hash, network) = (store::name_hash(&name), app.network);
    // Read before the journal, so that a payout which starts in between outdates this draft.
    let earlier = app.with_db(move |db| {
        let id = LATEST.get(db, &hash)?;
        Ok((id, id.map(|it| APPROVED.get(db, &it.0)).transpose()?.flatten()))
    });
    let (follows, earlier) = earlier.await?;
    if earlier.is_some_and(|it| it.status == PayoutStatus::Paying) {
        return Err(Problem::conflict(
            "a payout of this name is being paid: wait until it is done",
        ));
    }
    let country = app.state.config.phone_country;
    let directory = app.with_db(move |db| Directory::read(db, currency, country)).await?;
    let (past, rows) = (app.bank.ask(|bank| bank.past().clone()).await?, list.rows);
    let lines = app.with_journal(move |journal| {
        let mut lines = Vec::from_iter(rows.into_iter().map(|it| line(it, payer, &directory)));
        fail_repeated(&mut lines, &directory);
        for line in lines.iter_mut().filter(|it| it.status == Due) {
            let own = line.account.iter().flat_map(|it| directory.siblings(&CustomerId(*it)));
            let mut paid = own
                .filter_map(|it| find_posted_in(&past, &network, store::reference(&hash, &it.0)));
            match paid.next() {
                Some((paid, _)) => compare(line, &paid, payer),
                None => line.is_planned = true,
            }
        }
        journal.sound().map(|()| lines)
    });
    let lines = lines.await?;

    let (now, mut id, mut tallies) = (app.clock.now(), random()?, Tallies::default());
    id[..8].copy_from_slice(&app.clock.micros().to_be_bytes());
    lines.iter().for_each(|it| tallies.add(it.status, it.minor));
    let batch = Batch {
        id: PayoutId(id),
        status: PayoutStatus::Draft,
        is_dry_run,
        created_at: now,
        expires_at: now + if is_dry_run { DRY_RUN_SECONDS } else { DRAFT_SECONDS },
        touched_at: now,
        name,
        account: payer.0,
        currency: currency.code(),
        follows,
        sample: sample(&lines),
        same_as: None,
        file_total_minor: lines.iter().map(|it| it.minor).fold(0, u64::saturating_add),
        planned_minor: tallies.of(Due).amount_minor,
        tallies,
        chunks: lines.len().div_ceil(CHUNK_ROWS) as u32,
        chunks_done: 0,
        columns: list.columns,
        ignored: list.ignored,
    };
    app.with_db(move |db| {
        store::add_draft(db, &batch, &lines)?;
        store::with_same_as(db, batch, now)
    })
    .await
}

fn line(Entry { row, minor, content }: Entry, payer: CustomerId, directory: &Directory) -> Line {
    let (status, account, detail) = match content {
        Content::Skipped(why) => (Skipped, None, Some(why.to_owned())),
        Content::Failed(why) => (Failed, None, Some(why)),
        Content::Payee(payee) => match directory.find(&payee) {
            Ok(it) if it == payer => {
                (Failed, Some(it), Some("this is the payer's account".to_owned()))
            }
            Ok(account) => (Due, Some(account), None),
            Err((account, why)) => (Failed, account, Some(why.to_owned())),
        },
    };
    Line { row, status, is_planned: false, account: account.map(|it| it.0), minor, detail }
}

/// Fails all rows of a person who has several, since the file does not say whether that is meant.
fn fail_repeated(lines: &mut [Line], directory: &Directory) {
    let mut first_places = BTreeMap::new();
    for at in 0..lines.len() {
        let Some(account) = lines[at].account.filter(|_| lines[at].status == Due) else { continue };
        let first = *first_places.entry(directory.person(&CustomerId(account))).or_insert(at);
        for (one, other) in [(at, first), (first, at)].into_iter().filter(|_| first != at) {
            let other = lines[other].row;
            lines[one].status = Failed;
            lines[one].detail.get_or_insert_with(|| {
                format!("row {other} pays the same member: add them up in one row, or remove one")
            });
        }
    }
}

/// Decides a row whose payee has been paid under this name.
fn compare(line: &mut Line, paid: &Operation, payer: CustomerId) {
    let sum = show(paid.amount.minor(), paid.currency);
    let detail = match paid.kind {
        OperationKind::Transfer { from, to }
            if from == payer && paid.amount.minor() == line.minor =>
        {
            (line.status, line.account) = (PaidBefore, Some(to.0));
            return;
        }
        OperationKind::Transfer { from, .. } if from == payer => format!(
            "this member was already paid {sum} under this name: settle the difference separately"
        ),
        _ => format!(
            "another account has paid this member {sum} under this name: use another name if both \
             are meant"
        ),
    };
    (line.status, line.detail) = (Failed, Some(detail));
}

/// Hashes who gets how much, and keeps the lowest hashes, which do not depend on the rows' order.
fn sample(lines: &[Line]) -> Vec<[u8; 16]> {
    let hash = |line: &Line| -> Option<[u8; 16]> {
        let row = [&line.account?[..], &line.minor.to_be_bytes()].concat();
        blake3::derive_key("hundi 2027 payout row", &row).first_chunk().copied()
    };
    let payable = lines.iter().filter(|it| matches!(it.status, Due | PaidBefore));
    BTreeSet::from_iter(payable.filter_map(hash)).into_iter().take(SAMPLE_ROWS).collect()
}
