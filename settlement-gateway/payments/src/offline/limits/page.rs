//! Pages of the list of limits: devices with a request that staff can answer, and then the others.

use crate::risk::auto_limits::load_limits;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{self, cut_or_not_found};
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_node_runtime::api::pagination::Pagination;

type Row = (PublicKey, RenewalSettings);

/// The cursor prefixes of the list's two parts. A cursor stays valid when its request is answered.
const REQUESTS: &str = "requests-";
const OTHERS: &str = "others-";

/// Reads one page and the next cursor. Only a request without `limit`, or with a cursor of another
/// form, reads every device.
pub(super) async fn read(
    app: &Service,
    window: Pagination,
) -> Result<(Vec<Row>, Option<String>), Problem> {
    let start = match &window.after {
        None => Some((true, None)),
        Some(after) => {
            [(true, REQUESTS), (false, OTHERS)].into_iter().find_map(|(part, prefix)| {
                Some((part, Some(after.strip_prefix(prefix)?.parse::<AuthorId>().ok()?.key)))
            })
        }
    };
    let author = |key| AuthorId { bank: app.number, key };
    let size =
        if window.after.is_some() { window.limit.or(Some(usize::MAX)) } else { window.limit };
    let (rows, next) = match start.zip(paging::seek_size(size, true)) {
        Some((start, size)) => {
            paging::first(seek(app, start, size + 1).await?, size, |(asks, row)| {
                format!("{}{}", if *asks { REQUESTS } else { OTHERS }, author(row.0))
            })
        }
        None => {
            let mut rows = mark_requests(app, load_limits(app, None).await?).await?;
            rows.sort_by_key(|(asks, (key, _))| (!asks, *key));
            cut_or_not_found(window, rows, |(_, row)| author(row.0).to_string())?
        }
    };
    Ok((rows.into_iter().map(|(_, row)| row).collect(), next))
}

/// Reads at least `count` rows after a position, or all that remain.
async fn seek(
    app: &Service,
    (mut in_requests, mut after): (bool, Option<PublicKey>),
    count: usize,
) -> Result<Vec<(bool, Row)>, Problem> {
    let (mut found, batch) = (Vec::new(), count.min(DB_PAGE_ROWS));
    while found.len() < count {
        let read =
            app.with_journal(move |it| it.standings_after(after.as_ref(), in_requests, batch));
        let rows = read.await?;
        after = rows.last().map(|(key, _)| *key);
        let rows = mark_requests(app, rows).await?;
        found.extend(rows.into_iter().filter(|(asks, _)| *asks == in_requests));
        if after.is_none() && !std::mem::take(&mut in_requests) {
            break;
        }
    }
    Ok(found)
}

/// Marks the rows with an unanswered request from a device that is not frozen.
async fn mark_requests(app: &Service, rows: Vec<Row>) -> Result<Vec<(bool, Row)>, Problem> {
    let marked = app.bank.ask(move |bank| {
        let is_live = |key: &_| bank.authors().get(key).is_some_and(|it| it.freeze.is_none());
        let mark = |row: Row| (row.1.unanswered().is_some() && is_live(&row.0), row);
        rows.into_iter().map(mark).collect()
    });
    Ok(marked.await?)
}
