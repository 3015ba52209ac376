//! Credential revocation. Revocations are stored permanently in the journal, so they identify
//! credentials without secrets or personal data. Each names exact rows, so it can be replayed at
//! any time and in any order without affecting a newer credential.

use super::integrations::{self, KEYS, WEBHOOKS};
use super::rows::{SqlStatement, select_all};
use super::{Database, logins, passkeys, staff};
use crate::journal::StoreError;
use blake3::Hash;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::account::CustomerId;

const SESSIONS: &str = "SELECT token, began FROM login WHERE who = $1 AND ends > $2";
const SESSION: &str = "SELECT began FROM login WHERE token = $1";
const LINKS: &str = "SELECT secret FROM login_link WHERE who = $1";
const END_SESSION: &str = "DELETE FROM login WHERE token = $1 AND began <= $2";
const END_LINK: &str = "DELETE FROM login_link WHERE secret = $1";
const END_PASSWORD: &str = "DELETE FROM password WHERE who = $1 AND hash = $2";
const END_PASSKEY: &str = "DELETE FROM passkey WHERE id = $1 AND added = $2";

/// Identifies a credential to revoke. The journal stores each variant by its position, so add new
/// ones only at the end.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Credential {
    /// A login session, or an app's signing key stored as one. The start time `began` must match
    /// too, so that replaying the revocation spares a later registration of the same key.
    Session {
        hash: [u8; 32],
        began: u64,
    },
    /// A one-time link for choosing a password.
    Link {
        hash: [u8; 32],
    },
    /// A password. `holder` is `None` for a member of staff.
    Password {
        holder: Option<[u8; 16]>,
        fingerprint: [u8; 16],
    },
    Passkey {
        id: [u8; 32],
        added: u64,
    },
    Key {
        id: [u8; 16],
    },
    Webhook {
        id: [u8; 16],
    },
}

/// Derives a fingerprint of a password or API key hash that is safe to store in the journal.
/// Password guesses cannot be tested against it without the hash's random salt.
pub fn fingerprint(hash: &str) -> [u8; 16] {
    let derived = blake3::derive_key("hundi 2026 credential fingerprint", hash.as_bytes());
    std::array::from_fn(|at| derived[at])
}

pub type CredentialsResult = Result<Vec<Credential>, StoreError>;

/// Lists a user's unexpired sessions, except `but`.
pub fn sessions(db: &dyn Database, who: &str, but: Option<Hash>, now: u64) -> CredentialsResult {
    let rows = select_all(db, &(SESSIONS, vec![who.into(), now.into()]), |mut row| {
        row.bytes().zip(row.number())
    })?
    .into_iter();
    let others = rows.filter(|(hash, _)| Some(Hash::from_bytes(*hash)) != but);
    Ok(others.map(|(hash, began)| Credential::Session { hash, began }).collect())
}

pub fn session(db: &dyn Database, token: Hash) -> CredentialsResult {
    let hash = *token.as_bytes();
    select_all(db, &(SESSION, vec![hash.into()]), |mut row| {
        Some(Credential::Session { hash, began: row.number()? })
    })
}

pub fn links(db: &dyn Database, who: &str) -> CredentialsResult {
    select_all(db, &(LINKS, vec![who.into()]), |mut row| {
        Some(Credential::Link { hash: row.bytes()? })
    })
}

pub fn password(who: &str, hash: &str) -> Credential {
    Credential::Password {
        holder: integrations::parse_holder_id(who),
        fingerprint: fingerprint(hash),
    }
}

pub fn passkey(passkey: &passkeys::Passkey) -> Credential {
    Credential::Passkey { id: *passkey.id.as_bytes(), added: passkey.added }
}

/// Lists all of a user's credentials.
pub fn all(db: &dyn Database, who: &str, now: u64) -> CredentialsResult {
    let mut all = Vec::from_iter(logins::password_of(db, who)?.map(|it| password(who, &it)));
    all.extend(passkeys::for_user(db, who)?.iter().map(passkey));
    all.extend(sessions(db, who, None, now)?);
    if let Some(holder) = integrations::parse_holder_id(who) {
        for id in KEYS.ids(db, &holder)? {
            all.push(Credential::Key { id: KEYS.sized_id(id)? });
        }
        for id in WEBHOOKS.ids(db, &holder)? {
            all.push(Credential::Webhook { id: WEBHOOKS.sized_id(id)? });
        }
    }
    // A password reset revokes everything in this list, so read reset links last. If two resets
    // race on one link, the loser then either finds the link gone or has listed only old
    // credentials, and cannot revoke the winner's new password.
    all.extend(links(db, who)?);
    Ok(all)
}

/// Builds the statements that revoke a credential.
pub fn revoke_stmts(
    db: &dyn Database,
    credential: &Credential,
) -> Result<Vec<SqlStatement>, StoreError> {
    Ok(match *credential {
        Credential::Session { hash, began } => vec![(END_SESSION, vec![hash.into(), began.into()])],
        Credential::Link { hash } => vec![(END_LINK, vec![hash.into()])],
        Credential::Passkey { id, added } => vec![(END_PASSKEY, vec![id.into(), added.into()])],
        Credential::Key { id } => vec![KEYS.forgetting(&id)],
        Credential::Webhook { id } => vec![WEBHOOKS.forgetting(&id)],
        Credential::Password { holder, fingerprint: revoked } => {
            let candidates = match holder {
                Some(holder) => vec![format!("holder:{}", CustomerId(holder))],
                None => staff::all(db)?.iter().map(|it| format!("staff:{}", it.login)).collect(),
            };
            let mut statements = Vec::new();
            for who in candidates {
                let hash = logins::password_of(db, &who)?;
                let hash = hash.filter(|hash| fingerprint(hash) == revoked);
                statements.extend(hash.map(|hash| (END_PASSWORD, vec![who.into(), hash.into()])));
            }
            statements
        }
    })
}

/// Builds the statements that make an API key's previous secret expire at `ends` after a rotation,
/// unless it already expires by then.
pub fn retire_secret_stmts(
    db: &dyn Database,
    id: &[u8; 16],
    retired: [u8; 16],
    ends: u64,
) -> Result<Vec<SqlStatement>, StoreError> {
    let Some(mut stored) = KEYS.get(db, id)? else { return Ok(Vec::new()) };
    if fingerprint(&stored.hash) == retired {
        stored.old_hash = std::mem::take(&mut stored.hash);
    } else if fingerprint(&stored.old_hash) != retired || stored.key.old_ends <= Some(ends) {
        return Ok(Vec::new());
    }
    stored.key.old_ends = Some(ends);
    Ok(vec![
        KEYS.forgetting(id),
        KEYS.adding(id, integrations::parse_holder_id(&stored.who), &stored)?,
    ])
}
