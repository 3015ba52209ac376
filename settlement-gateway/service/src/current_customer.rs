//! Authenticated customers: their access level, accounts, KYC tier and payment restrictions.

use crate::access::Access;
use crate::cache::TokenHash;
use crate::command::{self, Caller};
use crate::error::Problem;
use crate::rbac::PasskeyUser;
use crate::reach::Reach;
use crate::{Service, account_ref};
use blake3::Hash;
use hundi_api::customer::Holder as HolderResponse;
use hundi_gateway_runtime::config::limits::to_minor_units;
use hundi_gateway_storage::db::holders::{self, Holder};
use hundi_gateway_storage::db::integrations::Key;
use hundi_gateway_storage::db::kill_switches::DEVICE_TIER;
use hundi_gateway_storage::db::mandate_log::Spend;
use hundi_gateway_storage::db::{Database, guardians, notes};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::MandateId;
use hundi_gateway_types::dto::guardians::Guardian;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use std::sync::Arc;

/// The authenticated customer making the current request.
pub type CurrentCustomer = Arc<Customer>;
pub type Call = command::Call<CurrentCustomer>;
pub type Command = command::Command<CurrentCustomer>;

/// Token prefix for sessions authenticated by a password, passkey or bank-issued link. The stored
/// hash covers the whole token, so a client cannot forge the prefix.
pub const OWNER_PREFIX: &str = "owner-";

/// Token prefix for sessions that start when a wallet scans a QR login code.
pub const QR_LOGIN_PREFIX: &str = "scanned-";

/// Derives the database key of a QR login session. `code` is the hash of the session token, shown
/// as a QR code for the customer's wallet to scan.
///
/// The scanning wallet could submit any hash as the code. Hashing it again in a separate domain
/// stops the wallet from creating a session for a self-made token with the privileged `owner-`
/// prefix.
pub fn qr_session_hash(code: &Hash) -> Hash {
    Hash::from_bytes(blake3::derive_key("hundi 2026 login by a scanned code", code.as_bytes()))
}

/// The access level that a customer API command requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccessLevel {
    /// Any authenticated customer.
    Authenticated,
    /// Requires a password, passkey or bank-issued link. A device key is not enough, so that a lost
    /// phone cannot be used to manage the customer's other devices.
    Owner,
    /// Like `Owner`, but also accepts the customer's API keys.
    OwnerOrApiKey,
}

impl Caller for CurrentCustomer {
    type Role = AccessLevel;
    const READER: AccessLevel = AccessLevel::Authenticated;

    fn customer(&self) -> Option<&Customer> {
        Some(self)
    }

    fn api_key_id(&self) -> Option<&str> {
        self.api_key.as_ref().map(|(key, _)| key.id.as_str())
    }

    fn authorise(&self, command: &Command) -> Result<(), Problem> {
        let is_api_client = command.role == AccessLevel::OwnerOrApiKey && self.api_key.is_some();
        if command.role == AccessLevel::Authenticated || self.is_owner || is_api_client {
            return Ok(());
        }
        let detail = "log in with your password or a passkey to do this. To report an older phone lost, open \"Your account\" in the wallet on your newer phone, or contact your bank";
        Err(Problem::forbidden(detail).with_code(ErrorCode::NoPassword))
    }
}

/// An authenticated customer with their accounts and payment restrictions.
#[derive(Clone, Debug)]
pub struct Customer {
    /// The user ID under which credentials are stored: `holder:ID` for a registered account holder,
    /// or `account:ID` for a customer who logs in only with a device key.
    pub key: String,
    pub login: TokenHash,
    /// Whether the session was authenticated by a password, passkey or bank-issued link. A device
    /// key alone is weaker, because the device may be lost or stolen.
    pub is_owner: bool,
    /// Whether the session belongs to a browser whose QR code the customer has scanned.
    pub is_qr_login: bool,
    /// The account holder's record. `None` for customers who can only log in with a device key.
    pub holder: Option<Holder>,
    /// Open accounts, with the primary account first. An API key may be limited to some of them.
    pub accounts: Vec<(CustomerId, AccountRow)>,
    /// Closed accounts, used only for statements.
    pub closed: Vec<(CustomerId, AccountRow)>,
    pub restrictions: PaymentRestrictions,
    /// Whether outgoing payments from the customer's accounts are paused.
    pub is_paused: bool,
    /// The API key used to authenticate, if any, and the expiry time of its secret.
    pub api_key: Option<(Key, u64)>,
    pub reach: Reach,
}

impl Customer {
    /// Returns the holder's name, falling back to the name on the primary account.
    pub fn name(&self) -> String {
        let of_account = || self.accounts.first().map(|(_, row)| row.name.clone());
        self.holder.as_ref().map(|it| it.name.clone()).or_else(of_account).unwrap_or_default()
    }

    /// Returns the identity for registering a passkey. Sessions authenticated only by a device key
    /// get `None`: a thief could otherwise add a passkey that still works after the phone is
    /// reported lost.
    pub fn passkey_user(&self) -> Option<PasskeyUser> {
        let Holder { phone, name, .. } = self.holder.as_ref().filter(|_| self.is_owner)?;
        let login = Some(phone.as_str()).filter(|it| !it.is_empty()).unwrap_or(name);
        let (who, login) = (self.key.clone(), login.to_owned());
        Some(PasskeyUser { user_key: who, login, name: name.clone() })
    }

    /// Checks the scopes of the API key, if the customer has authenticated with one.
    pub fn check_access(&self, access: Access) -> Result<(), Problem> {
        self.api_key.as_ref().map_or(Ok(()), |(key, _)| access.check(key))
    }

    /// Returns the person making the payment: this customer, or a delegate authorised to pay from
    /// their account.
    pub fn actor(&self) -> &Self {
        self.restrictions.delegate.as_ref().map_or(self, |(_, delegate)| delegate)
    }

    /// Returns the IDs of all the customer's accounts, including closed ones.
    pub fn all_accounts(&self) -> Vec<CustomerId> {
        self.accounts.iter().chain(&self.closed).map(|(account, _)| *account).collect()
    }

    /// Returns whether `account` is one of the customer's open accounts.
    pub fn owns(&self, account: &CustomerId) -> bool {
        self.accounts.iter().any(|(own, _)| own == account)
    }

    /// Returns the customer's first open account in `currency`.
    pub fn account_in(&self, currency: &str) -> Option<CustomerId> {
        self.accounts
            .iter()
            .find(|(_, row)| row.currency.code() == currency)
            .map(|(account, _)| *account)
    }

    /// Returns the KYC tier. Customers who log in only with a device key have a fixed tier, because
    /// staff verified them when enrolling the device.
    pub fn tier(&self) -> u8 {
        self.holder.as_ref().map_or(DEVICE_TIER, |holder| holder.tier)
    }

    /// Returns the per-payment limit of the customer's KYC tier, in minor units.
    pub fn payment_max_minor(&self, app: &Service, currency: Currency) -> Option<u64> {
        let major = app.state.limits.of(currency).payment_max(self.tier())?;
        Some(to_minor_units(major, currency))
    }

    /// Builds the customer's profile for API responses, with the primary account's limit.
    pub fn to_response(&self, app: &Service) -> HolderResponse {
        let (table, now) = (&app.state.limits, app.clock.now());
        let limits = self.accounts.first().map_or(&table.shared, |(_, row)| table.of(row.currency));
        HolderResponse {
            name: self.name(),
            phone: self
                .holder
                .as_ref()
                .map(|holder| holder.phone.as_str().to_owned())
                .filter(|it| !it.is_empty() && !self.reach.hides_personal),
            tier: self.tier(),
            payment_max: limits.payment_max(self.tier()),
            pays_from: self.restrictions.pays_from.filter(|from| *from > now),
        }
    }

    /// Resolves the account named in a request, which must belong to the customer. Defaults to the
    /// primary account, so opening another account does not affect existing API clients.
    pub fn account(&self, text: Option<&str>) -> Result<&(CustomerId, AccountRow), Problem> {
        let none = || Problem::conflict("you have no account yet").with_code(ErrorCode::NoAccount);
        let Some(text) = text else { return self.accounts.first().ok_or_else(none) };
        let wanted = account_ref::resolve_among(self.all_accounts(), text)?;
        let own = self.accounts.iter().find(|(customer, _)| *customer == wanted);
        // Do not reveal whether the account exists under another customer.
        own.ok_or_else(|| {
            Problem::not_found("you have no such account").with_code(ErrorCode::NoAccount)
        })
    }
}

/// Looks up an account through the cache. Returns `None` if it is unknown or closed.
pub async fn find_open_account(
    app: &Service,
    customer: CustomerId,
) -> Result<Option<AccountRow>, Problem> {
    // Use the cached account only if the caches have not been invalidated since it was loaded, so
    // that closing an account on this gateway takes effect immediately.
    let generation = app.state.cache_generation();
    if let Some((cached_generation, row)) = app.cache.accounts.get(&customer)
        && cached_generation == generation
    {
        return Ok(Some(row));
    }
    let row = app.with_db(move |db| {
        let is_closed = notes::closed(db, &customer)?.is_some();
        Ok(db.account(&customer)?.filter(|_| !is_closed))
    });
    let row = row.await?;
    if let Some(row) = &row {
        app.cache.accounts.insert(customer, (generation, row.clone()));
    }
    Ok(row)
}

/// Restrictions on a customer's payments, in addition to the KYC tier limit.
#[derive(Clone, Debug, Default)]
pub struct PaymentRestrictions {
    /// The time at which a new customer's waiting period ends and payments are allowed.
    pub pays_from: Option<u64>,
    /// The end of the cooling-off period after a wallet's replacement. It does not bind logins by
    /// password, passkey or API key.
    pub cooling_off_until: Option<u64>,
    pub guardian: Option<Guardian>,
    /// For a minor, the ID of the guardianship whose spending policy applies.
    pub guardianship: Option<MandateId>,
    /// Set if another customer (a delegate) is paying from this account: the ID of their
    /// authorisation, and that customer.
    pub delegate: Option<(MandateId, CurrentCustomer)>,
    /// Whether a payment that breaks a waivable spending rule becomes an approval request to the
    /// account owner or guardian.
    pub requests_approval: bool,
    /// The payment that the account owner or guardian has approved, if the current payment runs
    /// under such an approval.
    pub approved: Option<Spend>,
}

impl PaymentRestrictions {
    pub(crate) fn load(db: &dyn Database, holder: &[u8; 16], now: u64) -> Result<Self, StoreError> {
        let pays_from = holders::pays_from(db, holder, now)?;
        let guardian = match guardians::find_by_ward(db, holder)? {
            Some(link) => {
                let guardian = holders::find(db, &link.guardian)?;
                let name = guardian.map(|guardian| guardian.name).unwrap_or_default();
                Some(Guardian { name, allowance: link.allowance })
            }
            None => None,
        };
        Ok(Self { pays_from, guardian, ..Self::default() })
    }
}
