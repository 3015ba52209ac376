//! What stops with a staff login or an API key: the webhooks, unused links and invitations, and
//! pending change requests that it has set up. Whoever stole the credential would keep those.
//!
//! Webhooks and links are revoked in the journal. A restore withdraws all invitations and declines
//! all change requests anyway.

use crate::error::Problem;
use crate::rbac::{Principal, staff_user_key};
use crate::safety::recovery_records::{self, Fact};
use crate::{Service, parse};
use hundi_gateway_storage::db::integrations::{self, KEYS, WEBHOOKS};
use hundi_gateway_storage::db::issued::{self, Issued};
use hundi_gateway_storage::db::revocations::Credential;
use hundi_gateway_storage::db::{Database, InvitationId, change_requests, staff};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::account::CustomerId;

/// A revocable credential that can set things up.
#[derive(Clone, Debug)]
pub enum Issuer {
    /// A member of staff, by login name.
    Staff(String),
    /// `owner` is the customer's user ID, or empty for the bank's key.
    ApiKey { id: CustomerId, owner: String },
}

impl Issuer {
    /// Lists those who see a command's response. The operator is not among them.
    fn behind(principal: &Principal) -> Result<Vec<Self>, Problem> {
        let logins = match principal {
            Principal::Operator => Vec::new(),
            Principal::ApiKey(id) => {
                return Ok(vec![Self::ApiKey { id: parse(id, "key")?, owner: String::new() }]);
            }
            Principal::Staff(member, _) => vec![&member.login],
            Principal::ChangeRequest { maker, checker } => checker.iter().chain([maker]).collect(),
        };
        Ok(logins.into_iter().filter(|it| !it.is_empty()).cloned().map(Self::Staff).collect())
    }

    fn key(&self) -> String {
        match self {
            Self::Staff(login) => staff_user_key(login),
            Self::ApiKey { id, .. } => format!("key:{id}"),
        }
    }

    fn is_revoked(&self, db: &dyn Database) -> Result<bool, StoreError> {
        Ok(match self {
            Self::Staff(login) => staff::find(db, login)?.is_none_or(|it| it.ended > 0),
            Self::ApiKey { id, .. } => KEYS.get(db, &id.0)?.is_none(),
        })
    }

    /// Call this after setting something up: a concurrent revocation may have missed it.
    pub async fn check_not_revoked(&self, app: &Service) -> Result<(), Problem> {
        let issuer = self.clone();
        if !app.with_db(move |db| issuer.is_revoked(db)).await? {
            return Ok(());
        }
        self.withdraw_all(app).await?;
        let detail = "the login or API key behind this request has been revoked";
        Err(Problem::forbidden(detail).with_code(ErrorCode::NotAllowed))
    }

    /// Stops everything that the credential has set up. Call it before revoking the credential, so
    /// that an interrupted revocation can be repeated, and afterwards for what was added meanwhile.
    pub(crate) async fn withdraw_all(&self, app: &Service) -> Result<(), Problem> {
        let issuer = self.clone();
        let revoked = app.with_db_at(move |db, now| issuer.withdraw_pending(db, now)).await?;
        recovery_records::record_all(app, Fact::for_revocations(&revoked)).await?;
        for credential in revoked {
            if let Credential::Webhook { id } = credential {
                app.state.dirty_webhooks.mark(id);
            }
        }
        Ok(())
    }

    /// Withdraws invitations and change requests, and returns what the journal has to revoke.
    fn withdraw_pending(&self, db: &dyn Database, now: u64) -> Result<Vec<Credential>, StoreError> {
        let mut credentials = Vec::new();
        for secret in issued::by(db, &self.key())? {
            match secret {
                Issued::Link(hash) => credentials.push(Credential::Link { hash }),
                Issued::Invitation(id) => db.withdraw(&InvitationId(id), now)?,
            }
        }
        match self {
            Self::Staff(login) => {
                let reason = "Declined because its maker's login was revoked or reset";
                change_requests::decline_pending(db, login, reason, now)?;
            }
            Self::ApiKey { id, owner } => {
                let key = Some(id.to_string());
                let hooks = integrations::visible_to(db, &WEBHOOKS, owner)?.into_iter();
                let own = hooks.filter(|it| it.api_key == key);
                let ids = own.filter_map(|it| it.hook.id.parse::<CustomerId>().ok());
                credentials.extend(ids.map(|it| Credential::Webhook { id: it.0 }));
            }
        }
        Ok(credentials)
    }
}

/// Ties a stored secret, which expires at `ends`, to the credentials that are about to be shown it.
pub async fn record(
    app: &Service,
    by: &Principal,
    secret: Issued,
    ends: u64,
) -> Result<(), Problem> {
    for issuer in Issuer::behind(by)? {
        let key = issuer.key();
        app.with_db_at(move |db, now| issued::add(db, &key, secret, (now, ends))).await?;
        issuer.check_not_revoked(app).await?;
    }
    Ok(())
}
