//! Authorisation of legacy clients that name the acting user in each request.
//!
//! The original servers trusted that name. Here a customer can name only themselves, and the bank's
//! API key can name anybody within its scopes, which the audit log records.

use crate::{load_owner, native};
use hundi_gateway_service::access::Access;
use hundi_gateway_service::auth::api_keys;
use hundi_gateway_service::command::{Call, InputKind};
use hundi_gateway_service::current_customer::{self, CurrentCustomer, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::replay::KeyedRequest;
use hundi_gateway_service::idempotency::{credential, customer_scope};
use hundi_gateway_service::posting::references;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::{Service, audit_log, random};
use hundi_gateway_storage::db::integrations::Key;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_journal::account::CustomerId;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::sync::Arc;

#[derive(Clone, Debug)]
pub enum Identity {
    /// The bank's API key, or `None` for an anonymous request to the sandbox.
    Bank(Option<Key>),
    Customer(CurrentCustomer),
}

/// An authenticated request.
#[derive(Debug)]
pub struct Client {
    pub app: Arc<Service>,
    pub(crate) identity: Identity,
    /// The request's route pattern, for the audit log.
    pub(crate) route: String,
    /// The request's path and `Idempotency-Key`, if it has one.
    pub idempotency: Option<(String, Vec<u8>)>,
}

/// Resolves one of the bank's API keys. Customers' keys are not accepted.
pub(crate) async fn authenticate_key(app: &Service, token: &str) -> Result<Key, Problem> {
    let token = token.to_owned();
    let found = app.with_db_at(move |db, now| api_keys::authenticate(db, &token, now)).await?;
    let found = found.filter(|(stored, _)| stored.who.is_empty());
    found.map(|(stored, _)| stored.key).ok_or_else(api_keys::invalid_key)
}

fn not_yours() -> Problem {
    Problem::forbidden("a customer can only use their own account: this needs the bank's API key")
        .with_code(ErrorCode::NoRight)
}

impl Client {
    pub fn is_sandbox(&self) -> bool {
        self.app.state.config.is_sandbox
    }

    /// Returns the logged-in customer.
    pub fn customer(&self) -> Result<&CurrentCustomer, Problem> {
        match &self.identity {
            Identity::Customer(me) => Ok(me),
            Identity::Bank(_) => Err(Problem::unauthorised("log in, and send the access token")),
        }
    }

    /// Fails unless the client acts for the bank and its API key has all these scopes.
    pub fn require(&self, scopes: &'static [ApiScope]) -> Result<(), Problem> {
        self.check_access(Access::scoped(scopes))
    }

    fn check_access(&self, access: Access) -> Result<(), Problem> {
        match &self.identity {
            Identity::Bank(Some(key)) => access.check(key),
            Identity::Bank(None) => Ok(()),
            Identity::Customer(_) => Err(not_yours()),
        }
    }

    /// Identifies the request by its `Idempotency-Key`, path and `input`, if it has a key.
    pub(crate) fn keyed(&self, input: &Value) -> Result<Option<KeyedRequest>, Problem> {
        self.keyed_for(self.customer().map_or("bank", |me| customer_scope(me)), input)
    }

    /// Like `Self::keyed`, but identifies a cached response to replay on retries. The result
    /// differs per API key, because keys with different scopes must not share responses.
    pub fn response_key(&self, input: &Value) -> Result<Option<KeyedRequest>, Problem> {
        let (caller, account) = match &self.identity {
            Identity::Bank(key) => (key.as_ref().map_or("", |it| &it.id), None),
            Identity::Customer(me) => (customer_scope(me), me.accounts.first().map(|it| it.0.0)),
        };
        let keyed = self.keyed_for(&format!("response to {caller}"), input)?;
        let credential = self.customer().map(|me| credential(me)).unwrap_or_default();
        Ok(keyed.map(|it| KeyedRequest { account, credential, is_repeatable: true, ..it }))
    }

    fn keyed_for(&self, caller: &str, input: &Value) -> Result<Option<KeyedRequest>, Problem> {
        let keyed = |(path, key): &(String, Vec<u8>)| {
            KeyedRequest::new(caller, path, key, input.to_string().as_bytes())
        };
        self.idempotency.as_ref().map(keyed).transpose()
    }

    /// Returns the ID of the payment that this request makes: the same for any request with its path
    /// and `Idempotency-Key`, or random without a key.
    pub async fn reference(&self, input: &Value) -> Result<[u8; 16], Problem> {
        match self.keyed(input)? {
            Some(it) => references::earlier_or(&self.app, it.id, [it.fingerprint]).await,
            None => random(),
        }
    }

    /// Returns an ID that only an identical retry shares.
    pub fn fingerprint(&self, input: &Value) -> Result<[u8; 16], Problem> {
        self.keyed(input)?.map_or_else(random, |it| Ok(it.fingerprint))
    }

    pub(crate) fn reason(&self) -> String {
        match &self.identity {
            Identity::Bank(Some(key)) => format!("Key {}: {}", key.name, self.route),
            _ => self.route.clone(),
        }
    }

    async fn run_admin<T: DeserializeOwned>(
        &self,
        (is_change, path, at): (bool, &str, &str),
        input: String,
    ) -> Result<T, Problem> {
        let command = native::find(self.app.wiring.admin, is_change, path)?;
        self.check_access(command.access)?;
        let (app, at) = (Arc::clone(&self.app), at.to_owned());
        let by = match &self.identity {
            Identity::Bank(Some(key)) => Principal::ApiKey(key.id.clone()),
            _ => Principal::Operator,
        };
        let call = Call { app, by, at, number: None };
        let is_bodiless = is_change && command.input == InputKind::Query;
        let input = if is_bodiless { Vec::new() } else { input.into_bytes() };
        let reason = is_change.then(|| self.reason());
        native::decode(&(self.app.wiring.run_admin)(command, call, input, reason).await?)
    }

    /// Calls a GET endpoint of the admin API in process.
    pub async fn get<T: DeserializeOwned>(&self, path: &str, query: &str) -> Result<T, Problem> {
        self.run_admin((false, path, ""), query.to_owned()).await
    }

    /// Calls a GET endpoint of the admin API in process. `at` is the path parameter.
    pub async fn get_one(&self, path: &str, at: &str) -> Result<Value, Problem> {
        self.run_admin((false, path, at), String::new()).await
    }

    /// Calls a POST endpoint of the admin API in process. `at` is the path parameter.
    pub async fn post(&self, path: &str, at: &str, body: Value) -> Result<Value, Problem> {
        self.run_admin((true, path, at), body.to_string()).await
    }

    /// Loads an open account's owner, so that this client can act as them, limited to its API key's
    /// scopes. A logged-in customer can act only as themselves.
    pub(crate) async fn act_for(
        &self,
        account: CustomerId,
    ) -> Result<Option<CurrentCustomer>, Problem> {
        let owner = load_owner(&self.app, account).await?.filter(|_| !is_house(&account));
        match (&self.identity, owner) {
            (Identity::Bank(key), owner) => {
                let api_key = key.clone().map(|key| (key, u64::MAX));
                Ok(owner.map(|it| Arc::new(Customer { api_key, ..Arc::unwrap_or_clone(it) })))
            }
            (Identity::Customer(me), Some(owner)) if me.key == owner.key => Ok(Some(owner)),
            (Identity::Customer(_), _) => Err(not_yours()),
        }
    }

    pub(crate) fn call(&self, me: &CurrentCustomer, reference: [u8; 16]) -> current_customer::Call {
        native::call(&self.app, me, Some(reference))
    }

    /// Records in the audit log that an API client of the bank has moved a customer's money.
    pub(crate) async fn audit(&self, payment: [u8; 16], account: CustomerId, minor: u64) {
        if self.customer().is_ok() {
            return;
        }
        let id = crate::derive_id("hundi 2026 audit entry of a legacy client", &payment);
        let fields = json!({
            "account": account.to_string(), "amount_minor": minor,
            "payment": CustomerId(payment).to_string(),
        });
        let entry = (id, String::new());
        let logged =
            audit_log::record_completed(&self.app, entry, &self.route, &fields, self.reason());
        // Only log a failure: the money has already moved, so the request must still succeed.
        if let Err(problem) = logged.await {
            tracing::error!(?problem, "failed to write an audit log entry");
        }
    }
}
