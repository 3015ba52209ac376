//! Access control for combined statements: which accounts a customer may read, from which day and
//! in what detail.

use super::{ViewKind, business};
use crate::customers::accounts::statement_accounts;
use crate::reports::consents::{self, sibling_accounts};
use hundi_gateway_service::Service;
use hundi_gateway_service::auth::customer_login::load_open_accounts;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::consents::ConsentScope;
use hundi_gateway_storage::db::{guardians, holders, mandates};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::account::CustomerId;
use jiff::civil::Date;
use std::collections::BTreeSet;

/// An account included in a combined statement, with the reader's access to it.
pub(super) struct Source {
    pub(super) account: CustomerId,
    pub(super) row: AccountRow,
    /// All accounts of the same customer.
    pub(super) siblings: Vec<CustomerId>,
    /// The first readable day.
    pub(super) since: Date,
    pub(super) shows_lines: bool,
    pub(super) consent: Option<[u8; 16]>,
    /// ID of the account or sharing consent under which the reader's labels are stored.
    pub(super) label_scope: [u8; 16],
}

impl Source {
    fn unrestricted((account, row): (CustomerId, AccountRow), siblings: &[CustomerId]) -> Self {
        let siblings = siblings.to_vec();
        Self {
            account,
            row,
            siblings,
            since: Date::MIN,
            shows_lines: true,
            consent: None,
            label_scope: account.0,
        }
    }
}

pub(super) async fn resolve(
    app: &Service,
    me: &Customer,
    view: &str,
) -> Result<Vec<Source>, Problem> {
    let (kind, mut own) = (ViewKind::of(view), me.person_accounts());
    // A session authenticated only by a device key lists just that device's account, so look up the
    // customer's other accounts.
    if let (None, Some(&account)) = (&me.holder, own.first()) {
        own = app.with_db(move |db| mandates::person_accounts(db, &account)).await?;
    }
    let accounts = statement_accounts(me, if kind == ViewKind::Account { view } else { "all" })
        .map_err(|_| {
            Problem::not_found(
                "no such view: use combined, family, business or one of your account IDs",
            )
            .with_code(ErrorCode::NoView)
        })?;
    let mut sources: Vec<_> =
        accounts.into_iter().map(|it| Source::unrestricted(it, &own)).collect();
    if kind == ViewKind::Business
        && let Some(chosen) = business::load(app, me).await?.accounts
    {
        sources.retain(|it| chosen.contains(&it.account.to_string()));
    }
    if kind == ViewKind::Family {
        sources.extend(wards(app, me).await?);
        sources.extend(consenting(app, me).await?);
        let mut seen = BTreeSet::new();
        sources.retain(|it| seen.insert(it.account));
    }
    Ok(sources)
}

/// Lists the accounts of the customers whose guardian is `me`. Unless the bank appointed the
/// guardian, access starts in the month of their invitation.
async fn wards(app: &Service, me: &Customer) -> Result<Vec<Source>, Problem> {
    let (own, zone) = (me.all_accounts(), app.state.config.zone.clone());
    let Some(&CustomerId(label_scope)) = own.first() else { return Ok(Vec::new()) };
    let holder = me.holder.as_ref().map(|it| it.id);
    let found = app.with_db(move |db| {
        let mut wards = Vec::new();
        for link in holder.map_or(Ok(Vec::new()), |it| guardians::wards(db, &it))? {
            wards.push((holders::accounts_of(db, &link.ward)?, Date::MIN));
        }
        for it in mandates::of_accounts(db, &own)? {
            if it.kind == mandates::Kind::Minor
                && it.is_in_force()
                && own.contains(&CustomerId(it.supervisor))
            {
                let since = if it.is_mandatory {
                    Date::MIN
                } else {
                    zone.day(it.created_at).first_of_month()
                };
                wards.push((sibling_accounts(db, CustomerId(it.spender))?, since));
            }
        }
        let mut sources = Vec::new();
        for (siblings, since) in wards {
            let open = load_open_accounts(db, siblings.clone())?.into_iter();
            sources.extend(open.map(|it| Source {
                since,
                label_scope,
                ..Source::unrestricted(it, &siblings)
            }));
        }
        Ok(sources)
    });
    found.await
}

async fn consenting(app: &Service, me: &Customer) -> Result<Vec<Source>, Problem> {
    let mut consents = consents::open(app, me).await?;
    consents.retain(|it| me.all_accounts().contains(&CustomerId(it.viewer)));
    let found = app.with_db(move |db| {
        let mut sources = Vec::new();
        for consent in consents {
            // An account that has since passed to another customer is no longer shared.
            let siblings = sibling_accounts(db, CustomerId(consent.owner))?;
            let shared = siblings.iter().copied().filter(|it| consent.accounts.contains(&it.0));
            sources.extend(load_open_accounts(db, shared.collect())?.into_iter().map(|it| {
                Source {
                    since: consent.since.parse().unwrap_or(Date::MAX),
                    shows_lines: consent.scope == ConsentScope::Lines,
                    consent: Some(consent.id),
                    label_scope: consent.id,
                    ..Source::unrestricted(it, &siblings)
                }
            }));
        }
        Ok(sources)
    });
    found.await
}
