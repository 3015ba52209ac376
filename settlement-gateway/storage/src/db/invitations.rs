//! Invitations: single-use offers of an account, an offline limit and an opening balance, claimed
//! by a device.

use super::rows::{Columns, Value, select_all, select_one};
use super::{Database, sql};
use crate::journal::StoreError;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::{PublicKey, SealingKey};
use hundi_ledger::money::{Amount, Currency};

/// Lifetime of an invitation, in seconds.
pub const INVITATION_SECONDS: u64 = 48 * 3600;

/// An invitation's id: the hash of its secret. The secret itself is not stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct InvitationId(pub [u8; 32]);

impl InvitationId {
    /// Derives the id from an invitation's secret.
    pub fn of(secret: &[u8]) -> Self {
        Self(blake3::derive_key("hundi 2026 invitation", secret))
    }

    fn derive(&self, context: &str) -> [u8; 16] {
        let derived = blake3::derive_key(context, &self.0);
        core::array::from_fn(|at| derived[at])
    }

    /// Derives the id of the invitee's new account. It is deterministic, so a retry after a crash
    /// opens no second account.
    pub fn new_account(&self) -> CustomerId {
        CustomerId(self.derive("hundi 2026 invitation account"))
    }

    /// Derives the idempotency reference of the opening deposit.
    pub fn reference(&self) -> [u8; 16] {
        self.derive("hundi 2026 invitation fund")
    }
}

/// An invitation's terms and enrolment status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    /// Hash of the invitation's secret.
    pub id: InvitationId,
    /// The invitee's name.
    pub name: String,
    /// The currency of the account.
    pub currency: Currency,
    /// The offline spending limit that the device receives and keeps on renewal.
    pub limit: Amount,
    /// The opening deposit.
    pub fund: Amount,
    /// Whether the name is visible to other users.
    pub shows_name: bool,
    /// Expiry time, in Unix seconds.
    pub expires: u64,
    /// The existing account to add the device to. `None` opens a new account.
    pub account: Option<CustomerId>,
    /// The device that claimed the invitation, if any.
    pub guest: Option<Guest>,
    /// Time at which staff checked the device's verification code.
    pub confirmed: Option<u64>,
}

impl Invitation {
    /// Returns the invitee's account, whether existing or new.
    pub fn customer(&self) -> CustomerId {
        self.account.unwrap_or_else(|| self.id.new_account())
    }

    /// Returns the column values for inserting the invitation as unclaimed.
    pub(super) fn row(&self) -> Vec<Value> {
        vec![
            self.id.0.into(),
            self.name.as_str().into(),
            self.currency.code().into(),
            self.limit.minor().into(),
            self.fund.minor().into(),
            Value::Flag(self.shows_name),
            self.expires.into(),
            self.account.map_or(Value::NoBytes, |account| account.0.into()),
        ]
    }

    pub(super) fn read(mut row: Columns) -> Option<Self> {
        Some(Self {
            id: InvitationId(row.bytes()?),
            name: row.text()?,
            currency: Currency::new(&row.text()?).ok()?,
            limit: Amount::new(row.number()?).ok()?,
            fund: Amount::new(row.number()?).ok()?,
            shows_name: row.number()? > 0,
            expires: row.number()?,
            account: row.blob().map(|id| id.try_into().map(CustomerId)).transpose().ok()?,
            guest: match (row.blob(), row.blob(), row.text(), row.number()) {
                (Some(author), Some(sealing), Some(digits), Some(joined)) => Some(Guest {
                    author: PublicKey(author.try_into().ok()?),
                    sealing: SealingKey(sealing.try_into().ok()?),
                    digits,
                    joined,
                }),
                _ => None,
            },
            confirmed: row.number(),
        })
    }
}

/// The device that claimed an invitation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guest {
    /// The device's public signing key.
    pub author: PublicKey,
    /// The device's public encryption key.
    pub sealing: SealingKey,
    /// The verification code that the device displays and staff enter to confirm it.
    pub digits: String,
    /// Time at which the device redeemed the invitation, in Unix seconds.
    pub joined: u64,
}

const WITH_DIGITS: &str = "SELECT id, name, currency, limit_minor, fund_minor, shows_name, expires, account, author, sealing, \
     digits, joined, confirmed FROM invitation WHERE replace(digits, ' ', '') = $1 ORDER BY expires DESC, id";

/// Finds the invitations claimed by a device with this verification code, newest first.
pub fn with_digits(db: &dyn Database, digits: &str) -> Result<Vec<Invitation>, StoreError> {
    select_all(db, &(WITH_DIGITS, vec![digits.into()]), Invitation::read)
}

pub(super) const PAGE: &str = "SELECT id, name, currency, limit_minor, fund_minor, shows_name, expires, account, author, sealing, \
     digits, joined, confirmed FROM invitation WHERE expires <= $1 AND (expires < $1 OR id > $2) \
     ORDER BY expires DESC, id LIMIT $3";
pub(super) const UNCONFIRMED_PAGE: &str = "SELECT id, name, currency, limit_minor, fund_minor, shows_name, expires, account, author, sealing, \
     digits, joined, confirmed FROM invitation WHERE expires <= $1 AND (expires < $1 OR id > $2) \
     AND confirmed IS NULL AND author IS NOT NULL ORDER BY expires DESC, id LIMIT $3";

/// Reads one invitation.
pub fn find(db: &dyn Database, id: &InvitationId) -> Result<Option<Invitation>, StoreError> {
    select_one(db, &(sql::READ_INVITATION, vec![id.0.into()]), Invitation::read)
}

/// Lists up to `limit` invitations that follow `after`, newest first. `only_unconfirmed` selects
/// those whose device waits for staff.
pub fn page(
    db: &dyn Database,
    after: Option<&Invitation>,
    only_unconfirmed: bool,
    limit: u64,
) -> Result<Vec<Invitation>, StoreError> {
    let (expires, id) =
        after.map_or((i64::MAX.unsigned_abs(), [0; 32]), |it| (it.expires, it.id.0));
    let query = if only_unconfirmed { UNCONFIRMED_PAGE } else { PAGE };
    select_all(db, &(query, vec![expires.into(), id.into(), limit.into()]), Invitation::read)
}

const UNUSED: &str = "SELECT id, name, currency, limit_minor, fund_minor, shows_name, expires, account, author, sealing, \
     digits, joined, confirmed FROM invitation WHERE expires < $1 AND author IS NULL AND account IS NULL AND name <> $2";

/// Lists the invitations that ended before `time` without an account, except those named `except`.
pub(super) fn unused(
    db: &dyn Database,
    time: u64,
    except: &str,
) -> Result<Vec<Invitation>, StoreError> {
    select_all(db, &(UNUSED, vec![time.into(), except.into()]), Invitation::read)
}

const GUEST: &str = "SELECT confirmed FROM invitation WHERE author = $1";

/// Whether a device enrolled by invitation and staff have not yet checked its verification code.
pub fn is_unconfirmed_device(db: &dyn Database, author: &PublicKey) -> Result<bool, StoreError> {
    let found = db.select(&(GUEST, vec![author.0.into()]))?;
    let is_joined = !found.is_empty();
    Ok(is_joined && found.into_iter().all(|mut row| row.number().is_none()))
}
