//! Adds a `status` field to JSON responses whose public Rust types cannot gain a field.
//!
//! One table of rules serves both the OpenAPI schemas and the responses. A route's response schema
//! shows where such objects occur, so every route that returns one is covered, and other responses
//! are not parsed.

use crate::dto::refunds::PaymentStatus;
use crate::service::error::Problem;
use crate::service::posting::status;
use hundi_node::api::openapi::{DescribeFn, Schemas};
use serde_json::{Value, json};
use utoipa::PartialSchema;
use utoipa::openapi::path::OperationBuilder;
use utoipa::openapi::schema::{ArrayItems, ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};

#[derive(Clone, Copy)]
enum Rule {
    /// `status` copies the object's `state` field.
    State,
    /// `status` is derived from the offline payment's settlement state (`standing` field).
    Standing,
    /// The first status whose condition holds.
    First(&'static [(&'static str, When)]),
}

#[derive(Clone, Copy)]
enum When {
    /// The value at this JSON pointer is neither missing nor null.
    Has(&'static str),
    /// The Unix time in this field has passed.
    Past(&'static str),
    /// The route's path ends with this suffix, which means that the response describes a
    /// just-deleted object.
    Route(&'static str),
    Always,
}

fn rule(schema: &str) -> Option<Rule> {
    use When::{Always, Has, Past, Route};
    Some(Rule::First(match schema {
        "MoneyRequest" | "Hold" | "VoucherSheet" | "PaymentAlias" | "Mandate" | "RiskReview"
        | "Deed" | "Member" | "Holder" => return Some(Rule::State),
        "Entry" => return Some(Rule::Standing),
        "Account" | "OwnAccount" | "Case" => &[("closed", Has("/closed")), ("open", Always)],
        "Device" | "OwnDevice" => &[("frozen", Has("/frozen")), ("active", Always)],
        "Till" => &[("closed", Has("/count")), ("open", Always)],
        "Cash" => &[("corrected", Has("/corrections/0")), ("posted", Always)],
        "CustomerCall" => {
            &[("answered", Has("/answer")), ("open", Has("/answer_by")), ("closed", Always)]
        }
        "Invitation" => &[
            ("confirmed", Has("/confirmed")),
            ("accepted", Has("/author")),
            ("expired", Past("expires")),
            ("open", Always),
        ],
        "ConsentResponse" => &[
            ("withdrawn", Route("/withdraw")),
            ("expired", Past("expires_at")),
            ("active", Has("/granted_at")),
            ("requested", Always),
        ],
        "ProgramKey" => {
            &[("revoked", Route("/end")), ("expired", Past("ends")), ("active", Always)]
        }
        "Webhook" => &[
            ("removed", Route("/remove")),
            ("failing", Has("/failing/next_try")),
            ("parked", Has("/failing")),
            ("active", Always),
        ],
        _ => return None,
    }))
}

/// Adds the `status` property to the named OpenAPI schema, if a rule exists for it.
pub(super) fn describe(name: &str, schema: &mut RefOr<Schema>) {
    let (Some(rule), RefOr::T(Schema::Object(object))) = (rule(name), schema) else { return };
    let status = match rule {
        Rule::State => object.properties.get("state").cloned(),
        Rule::Standing => Some(PaymentStatus::schema()),
        Rule::First(cases) => {
            let names = cases.iter().map(|(name, _)| *name);
            Some(ObjectBuilder::new().schema_type(Type::String).enum_values(Some(names)).into())
        }
    };
    if let Some(status) = status.filter(|_| !object.properties.contains_key("status")) {
        object.properties.insert("status".to_owned(), status);
        object.required.push("status".to_owned());
    }
}

/// The objects in a route's response that need a `status` field: the JSON path to each, and the
/// rule that computes it.
#[derive(Default)]
pub(super) struct Statuses(Vec<(Vec<String>, Rule)>);

impl Statuses {
    /// Maximum nesting depth searched in a response schema, which may be recursive.
    const DEPTH_MAX: usize = 4;

    pub(super) fn of(describe: DescribeFn) -> Self {
        let (mut found, mut schemas) = (Self::default(), Schemas::default());
        let operation = describe(OperationBuilder::new(), &mut schemas).build();
        if let Some(RefOr::T(response)) = operation.responses.responses.get("200")
            && let Some(RefOr::T(content)) = response.content.get("application/json")
            && let Some(schema) = &content.schema
        {
            found.search(&schemas, schema, &[]);
        }
        found
    }

    fn search(&mut self, schemas: &Schemas, schema: &RefOr<Schema>, path: &[String]) {
        let parts: Vec<&RefOr<Schema>> = match schema {
            RefOr::Ref(reference) => {
                let name = reference.ref_location.rsplit('/').next().unwrap_or_default();
                self.0.extend(rule(name).map(|rule| (path.to_vec(), rule)));
                schemas.get(name).into_iter().collect()
            }
            RefOr::T(Schema::Object(object)) if path.len() < Self::DEPTH_MAX => {
                for (field, schema) in &object.properties {
                    self.search(schemas, schema, &[path, std::slice::from_ref(field)].concat());
                }
                return;
            }
            RefOr::T(Schema::Array(array)) => match &array.items {
                ArrayItems::RefOrSchema(item) => vec![&**item],
                ArrayItems::False => return,
            },
            RefOr::T(Schema::OneOf(any)) => any.items.iter().collect(),
            RefOr::T(Schema::AllOf(all)) => all.items.iter().collect(),
            RefOr::T(_) => return,
        };
        parts.into_iter().for_each(|part| self.search(schemas, part, path));
    }

    pub(super) fn add(&self, response: Vec<u8>, route: &str, now: u64) -> Result<Vec<u8>, Problem> {
        if self.0.is_empty() {
            return Ok(response);
        }
        let mut json = serde_json::from_slice(&response).map_err(Problem::internal)?;
        for (path, rule) in &self.0 {
            insert(&mut json, path, &|object| rule.apply(object, route, now));
        }
        serde_json::to_vec(&json).map_err(Problem::internal)
    }
}

fn insert(value: &mut Value, path: &[String], status: &dyn Fn(&Value) -> Option<Value>) {
    if let Value::Array(items) = value {
        items.iter_mut().for_each(|item| insert(item, path, status));
    } else if let Some((field, rest)) = path.split_first() {
        if let Some(inner) = value.get_mut(field) {
            insert(inner, rest, status);
        }
    } else if let Some((status, object)) = status(value).zip(value.as_object_mut()) {
        object.entry("status").or_insert(status);
    }
}

impl Rule {
    fn apply(self, object: &Value, route: &str, now: u64) -> Option<Value> {
        let holds = |when| match when {
            When::Has(pointer) => object.pointer(pointer).is_some_and(|it| !it.is_null()),
            When::Past(field) => object[field].as_u64().is_some_and(|at| at <= now),
            When::Route(end) => route.ends_with(end),
            When::Always => true,
        };
        match self {
            Self::State => object.get("state").cloned(),
            Self::Standing => Some(json!(status::of_standing(object["standing"].as_str()?))),
            Self::First(cases) => cases.iter().find(|(_, when)| holds(*when)).map(|it| it.0.into()),
        }
    }
}
