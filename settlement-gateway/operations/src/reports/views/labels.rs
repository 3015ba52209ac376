//! Customers' labels on statement lines. A payment's own label takes precedence over the default
//! saved for its counterparty. Only existing lines can be labelled, which bounds the storage.

use super::sources::{self, Source};
use super::{Class, classify, gstr1};
use crate::reports::{consents, statements};
use hundi_gateway_service::account_ref;
use hundi_gateway_service::current_customer::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::{DateRange, parse_day};
use hundi_gateway_service::validate;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::statement_labels::{LABELS, LineLabel, StoredLabel, TaxTreatment};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use utoipa::ToSchema;

const TAGS_MAX: usize = 5;
const TAG_CHARS_MAX: usize = 72;

/// Replaces the label of the line that `account`, `date` and `id` identify.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct LabelRequest {
    account: String,
    date: String,
    id: String,
    /// Up to five tags. They are stored in lower case.
    #[serde(default)]
    tags: Vec<String>,
    treatment: Option<TaxTreatment>,
    gst_rate_bp: Option<u16>,
    place_of_supply: Option<String>,
    /// Applies the label to all past and future payments with this line's counterparty.
    #[serde(default)]
    remember: bool,
}

/// The reader's labels for one account.
pub(super) struct Labels<'a> {
    source: &'a Source,
    by_key: BTreeMap<[u8; 16], LineLabel>,
}

impl<'a> Labels<'a> {
    pub(super) fn load(db: &dyn Database, source: &'a Source) -> Result<Self, StoreError> {
        let stored = LABELS.about(db, &source.label_scope)?;
        Ok(Self { source, by_key: stored.into_iter().map(|it| (it.key, it.label)).collect() })
    }

    /// Returns a statement line's label, and whether it is the default saved for the counterparty.
    pub(super) fn find(&self, class: &Class) -> (LineLabel, bool) {
        let own = self
            .by_key
            .get(&key(self.source, class.payment.as_bytes()))
            .map(|it| (it.clone(), false));
        let remembered =
            || Some((self.by_key.get(&key(self.source, &class.party?.0))?.clone(), true));
        own.or_else(remembered).unwrap_or_default()
    }
}

pub(super) async fn set(
    Call { app, by: me, at, .. }: Call,
    body: LabelRequest,
) -> Result<LineLabel, Problem> {
    let label = validate_label(&body)?;
    app.cache.check_update_rate(&me.key)?;
    let no_line = || {
        Problem::not_found(
            "this view has no such line: copy `account`, `date` and `id` from its lines",
        )
        .with_code(ErrorCode::NoLine)
    };
    let day = parse_day(&body.date).map_err(|_| no_line())?;
    let sources = sources::resolve(&app, &me, &at).await?;
    let source = sources
        .iter()
        .find(|it| {
            account_ref::names(&body.account, it.account) && it.shows_lines && it.since <= day
        })
        .ok_or_else(no_line)?;
    let (period, classes) =
        classify::read(&app, (source.account, &source.row), DateRange { from: day, to: day })
            .await?;
    let (_, class) = period
        .movements
        .iter()
        .zip(classes)
        .find(|(it, _)| [statements::line_id(it), statements::id(&it.key)].contains(&body.id))
        .ok_or_else(no_line)?;
    let line_key = key(source, class.payment.as_bytes());
    let mut targets = vec![(line_key, source.label_scope)];
    if body.remember {
        let detail =
            "this line has no single counterparty at this bank: label it without `remember`";
        let party = class
            .party
            .ok_or_else(|| Problem::conflict(detail).with_code(ErrorCode::NoCounterparty))?;
        let siblings =
            sources.iter().filter(|it| it.shows_lines && source.siblings.contains(&it.account));
        targets = siblings.map(|it| (key(it, &party.0), it.label_scope)).collect();
    }
    let mut changes = vec![LABELS.forgetting(&line_key)];
    for (key, scope) in targets {
        changes.push(LABELS.forgetting(&key));
        // Store even an empty label for a single payment, because it overrides the counterparty's
        // default label.
        if !body.remember || label != LineLabel::default() {
            changes.push(LABELS.adding(
                &key,
                Some(scope),
                &StoredLabel { key, label: label.clone() },
            )?);
        }
    }
    app.with_db(move |db| db.change(&changes)).await?;
    consents::confirm_use(&app, Vec::from_iter(source.consent)).await.map(|()| label)
}

pub(super) fn normalise_tag(tag: &str) -> String {
    tag.trim().to_lowercase()
}

fn validate_label(body: &LabelRequest) -> Result<LineLabel, Problem> {
    if body.tags.len() > TAGS_MAX {
        return Err(Problem::input(format!("use at most {TAGS_MAX} tags on a line"))
            .with_code(ErrorCode::BadTag));
    }
    let tags = body.tags.iter().map(|it| validate::line(&normalise_tag(it), "tag", TAG_CHARS_MAX));
    let tags =
        tags.collect::<Result<BTreeSet<_>, _>>().map_err(|it| it.with_code(ErrorCode::BadTag))?;
    Ok(LineLabel {
        tags: tags.into_iter().collect(),
        treatment: body.treatment,
        gst_rate_bp: body.gst_rate_bp.map(gstr1::validate_rate).transpose()?,
        place_of_supply: body.place_of_supply.as_deref().map(gstr1::validate_state).transpose()?,
    })
}

/// Derives the storage key of the label on `subject`: a payment ID or a counterparty's account.
fn key(source: &Source, subject: &[u8]) -> [u8; 16] {
    let hash = blake3::derive_key(
        "hundi 2026 statement label",
        &[&source.label_scope, &source.account.0, subject].concat(),
    );
    std::array::from_fn(|at| hash[at])
}
