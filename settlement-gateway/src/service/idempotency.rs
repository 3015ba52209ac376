//! Idempotency keys: derives a stable operation ID from the `Idempotency-Key` header.

use super::current_customer::Customer;
use super::error::Problem;
use utoipa::openapi::path::{OperationBuilder, ParameterBuilder, ParameterIn};
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Required, Schema};

/// The request header that carries the idempotency key.
pub(crate) const HEADER: &str = "Idempotency-Key";
const BYTES_MAX: usize = 255;

/// The kind of operation that an idempotency key identifies. Each kind is a separate namespace.
#[derive(Clone, Copy, Debug)]
pub(crate) enum IdempotencyScope {
    Alias,
    /// Creates an object without moving money. The key is optional, and scoped to the route.
    Creation,
    Payment,
    Refund,
    Request,
    Voucher,
}

impl IdempotencyScope {
    /// Validates the idempotency key and derives the operation ID from it. Keys are scoped to the
    /// customer, across all their accounts, so different customers cannot collide.
    pub(crate) fn derive_id(self, key: Option<&[u8]>, who: &Customer) -> Result<[u8; 16], Problem> {
        let key = key.map(<[u8]>::trim_ascii).filter(|key| (1..=BYTES_MAX).contains(&key.len()));
        let key = key.ok_or_else(|| {
            let detail = format!(
                "send an {HEADER} header of up to {BYTES_MAX} bytes, unique to each payment, \
                 so that a retry cannot move money twice"
            );
            Problem::input(detail).with_code("no-key")
        })?;
        let mut hasher = blake3::Hasher::new_derive_key(match self {
            IdempotencyScope::Alias => "hundi 2026 payment alias",
            IdempotencyScope::Creation => "hundi 2026 created object",
            IdempotencyScope::Payment => "hundi 2026 online payment",
            IdempotencyScope::Refund => "hundi 2026 online refund",
            IdempotencyScope::Request => "hundi 2026 request for money",
            IdempotencyScope::Voucher => "hundi 2026 voucher",
        });
        // Hash the customer's ID without its prefix. The prefix changes from `account:` to
        // `holder:` when a customer gains a password login, and a retry after that must still get
        // the same operation ID.
        let number = who.key.split_once(':').map_or(&*who.key, |(_, number)| number);
        let hash = hasher.update(number.as_bytes()).update(key).finalize();
        Ok(std::array::from_fn(|at| hash.as_bytes()[at]))
    }
}

/// Adds the `Idempotency-Key` header to an OpenAPI operation.
pub(crate) fn describe(operation: OperationBuilder) -> OperationBuilder {
    let text = ObjectBuilder::new().schema_type(Type::String);
    let text: RefOr<Schema> = text.min_length(Some(1)).max_length(Some(BYTES_MAX)).into();
    let header = ParameterBuilder::new().name(HEADER).parameter_in(ParameterIn::Header);
    let header = header.required(Required::True).schema(Some(text));
    operation.parameter(
        header.description(Some("A request retried with the same key is executed only once.")),
    )
}
