//! Adds JSON response fields to public Rust types, which cannot gain fields without breaking
//! callers.

use serde::Serialize;
use std::borrow::Cow;
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

/// Serialises as one JSON object with the fields of both `Base` and `Extra`. Its OpenAPI schema
/// keeps the name of `Base` and stays a plain object, because generated clients depend on both.
#[derive(Debug, Serialize)]
pub struct Extended<Base, Extra> {
    #[serde(flatten)]
    pub base: Base,
    #[serde(flatten)]
    pub extra: Extra,
}

impl<Base: ToSchema, Extra: ToSchema> PartialSchema for Extended<Base, Extra> {
    fn schema() -> RefOr<Schema> {
        merge(Base::schema(), Extra::schema())
    }
}

impl<Base: ToSchema, Extra: ToSchema> ToSchema for Extended<Base, Extra> {
    fn name() -> Cow<'static, str> {
        Base::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        Base::schemas(schemas);
        Extra::schemas(schemas);
    }
}

/// Gives a public wrapper of `$base` the schema of [`Extended`], with the listed extra fields.
macro_rules! extend_schema {
    ($wrapper:ty, $base:ty, { $($fields:tt)* }) => {
        const _: () = {
            use utoipa::openapi::{RefOr, Schema};

            #[derive(utoipa::ToSchema)]
            #[expect(dead_code, reason = "only its schema is used")]
            struct Extra { $($fields)* }
            type Both = $crate::dto::extended::Extended<$base, Extra>;

            impl utoipa::PartialSchema for $wrapper {
                fn schema() -> RefOr<Schema> {
                    Both::schema()
                }
            }

            impl utoipa::ToSchema for $wrapper {
                fn name() -> std::borrow::Cow<'static, str> {
                    Both::name()
                }

                fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
                    Both::schemas(schemas);
                }
            }
        };
    };
}
pub(super) use extend_schema;

fn merge(mut base: RefOr<Schema>, extra: RefOr<Schema>) -> RefOr<Schema> {
    match (&mut base, extra) {
        (RefOr::T(Schema::Object(base)), RefOr::T(Schema::Object(extra))) => {
            base.properties.extend(extra.properties);
            base.required.extend(extra.required);
        }
        // The schema of a type with a flattened, inline field.
        (_, RefOr::T(Schema::AllOf(all))) => return all.items.into_iter().fold(base, merge),
        _ => {}
    }
    base
}

/// The creation time of an object whose public type has none.
#[derive(Debug, Serialize, ToSchema)]
pub struct Created {
    /// The time of creation, in Unix seconds.
    created_at: u64,
}

pub fn dated<Base>(base: Base, created_at: u64) -> Extended<Base, Created> {
    Extended { base, extra: Created { created_at } }
}

/// The standard name of an expiry that a public type calls something else.
#[derive(Debug, Serialize, ToSchema)]
pub struct Expiry {
    /// The time of expiry, in Unix seconds.
    pub expires_at: u64,
}
