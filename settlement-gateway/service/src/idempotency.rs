//! Idempotency keys: derives a stable operation ID from the `Idempotency-Key` header.

pub mod keyed;
pub mod replay;

use crate::command::{Command, InputKind};
use crate::current_customer::Customer;
use crate::error::Problem;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use replay::KeyedRequest;
use serde_json::Value;
use utoipa::openapi::path::{OperationBuilder, ParameterBuilder, ParameterIn};
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Required, Schema};

/// The request header that carries the idempotency key.
pub const HEADER: &str = "Idempotency-Key";
const BYTES_MAX: usize = 255;
/// Maximum number of a body's fields that get a checksum.
const FIELDS_MAX: usize = 64;

/// The kind of operation that an idempotency key identifies. Each kind is a separate namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdempotencyScope {
    Alias,
    /// A request that creates an object without moving money. Its idempotency key is optional and
    /// scoped to the route.
    Creation,
    External,
    Payment,
    Refund,
    Request,
    Voucher,
}

impl IdempotencyScope {
    /// Validates the idempotency key and derives the operation ID from it. Keys are scoped to the
    /// customer, across all their accounts, so different customers cannot collide.
    pub fn derive_id(self, key: Option<&[u8]>, who: &Customer) -> Result<OperationId, Problem> {
        self.hash(customer_scope(who), key).map(OperationId)
    }

    pub(crate) fn hash(self, scope: &str, key: Option<&[u8]>) -> Result<[u8; 16], Problem> {
        let key = key.map(<[u8]>::trim_ascii).filter(|key| (1..=BYTES_MAX).contains(&key.len()));
        let key = key.ok_or_else(|| {
            let detail = format!(
                "send an {HEADER} header of up to {BYTES_MAX} bytes, unique to each payment, \
                 so that a retry cannot move money twice"
            );
            Problem::input(detail).with_code(ErrorCode::NoKey)
        })?;
        let mut hasher = blake3::Hasher::new_derive_key(match self {
            IdempotencyScope::Alias => "hundi 2026 payment alias",
            IdempotencyScope::Creation => "hundi 2026 created object",
            IdempotencyScope::External => "hundi 2026 external payment",
            IdempotencyScope::Payment => "hundi 2026 online payment",
            IdempotencyScope::Refund => "hundi 2026 online refund",
            IdempotencyScope::Request => "hundi 2026 request for money",
            IdempotencyScope::Voucher => "hundi 2026 voucher",
        });
        let hash = hasher.update(scope.as_bytes()).update(key).finalize();
        Ok(std::array::from_fn(|at| hash.as_bytes()[at]))
    }
}

/// Returns the customer's ID without its prefix. The prefix changes from `account:` to `holder:`
/// when a customer gains a password login, and a retry after that must still get the same ID.
pub fn customer_scope(who: &Customer) -> &str {
    who.key.split_once(':').map_or(&*who.key, |(_, number)| number)
}

/// Names the rights with which a customer calls: an API key's ID, `device` for a wallet's login, or
/// nothing for a login by password or passkey, which has all rights.
pub fn credential(who: &Customer) -> String {
    match &who.api_key {
        Some((key, _)) => key.id.clone(),
        None if who.is_owner => String::new(),
        None => "device".to_owned(),
    }
}

/// Whether an admin request has its own `reference`, which takes precedence over the header.
pub fn has_reference(body: &[u8]) -> bool {
    serde_json::from_slice(body).is_ok_and(|json: Value| !json["reference"].is_null())
}

impl KeyedRequest {
    /// Identifies a request by its caller, path and idempotency key. Formatting differences in a
    /// JSON body are ignored.
    pub fn new(caller: &str, path: &str, key: &[u8], body: &[u8]) -> Result<Self, Problem> {
        let id = IdempotencyScope::Creation.hash(&format!("{caller}\n{path}\n"), Some(key))?;
        let json = serde_json::from_slice(body).ok().map(|mut json: Value| {
            json.sort_all_objects();
            json
        });
        let fields = json.iter().filter_map(Value::as_object).flatten().take(FIELDS_MAX);
        let fields = fields.map(|(name, value)| {
            let hash =
                blake3::Hasher::new().update(&id).update(value.to_string().as_bytes()).finalize();
            (name.clone(), u16::from_le_bytes([hash.as_bytes()[0], hash.as_bytes()[1]]))
        });
        let canonical = json.as_ref().map(|it| it.to_string().into_bytes());
        let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 request fingerprint");
        let hash = hasher.update(&id).update(canonical.as_deref().unwrap_or(body)).finalize();
        Ok(Self {
            id,
            fingerprint: std::array::from_fn(|at| hash.as_bytes()[at]),
            fields: fields.collect(),
            credential: String::new(),
            account: None,
            is_repeatable: false,
        })
    }
}

/// Returns the body with an added `reference`, if the endpoint accepts one. The journal then
/// deduplicates the request permanently, even after a restore from backup.
pub fn with_reference(command: &Command, body: &[u8], reference: [u8; 16]) -> Option<Vec<u8>> {
    let mut json: Value = serde_json::from_slice(body).ok()?;
    json.as_object_mut()?.insert("reference".to_owned(), PaymentId(reference).to_string().into());
    let is_valid = command.input == InputKind::Json && command.accepts_body(body);
    Some(json.to_string().into_bytes()).filter(|it| is_valid && command.accepts_body(it))
}

/// Adds the `Idempotency-Key` header to an OpenAPI operation.
pub fn describe(operation: OperationBuilder, is_required: bool) -> OperationBuilder {
    let text = ObjectBuilder::new().schema_type(Type::String);
    let text: RefOr<Schema> = text.min_length(Some(1)).max_length(Some(BYTES_MAX)).into();
    let header = ParameterBuilder::new().name(HEADER).parameter_in(ParameterIn::Header);
    let header = header
        .required(if is_required { Required::True } else { Required::False })
        .schema(Some(text));
    operation.parameter(
        header.description(Some("A request retried with the same key is executed only once.")),
    )
}
