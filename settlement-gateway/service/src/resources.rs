//! Adds `id`, `status`, `created_at` and `expires_at` to objects whose public Rust types cannot gain
//! fields, and marks the older names of these fields as deprecated. Private types declare the fields
//! themselves.
//!
//! One typed `table` serves both the OpenAPI schemas and the responses. A command's response
//! schema shows where such objects occur, also inside lists and wrappers. Other responses, such as
//! payments and orders, pass through untouched.

mod table;

use crate::Service;
use crate::command::{Caller, Command};
use crate::error::Problem;
use hundi_gateway_storage::db::created::{self, Subject};
use hundi_journal::account::CustomerId;
use hundi_node_runtime::api::openapi::{DescribeFn, Schemas};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::borrow::Cow;
use std::sync::LazyLock;
use utoipa::openapi::extensions::Extensions;
use utoipa::openapi::path::OperationBuilder;
use utoipa::openapi::schema::{ArrayItems, Object, ObjectBuilder, SchemaType, Type};
use utoipa::openapi::{Deprecated, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

static RESOURCES: LazyLock<Vec<Resource>> = LazyLock::new(table::all);

/// Each standard field, with the older names that are deprecated wherever it is present.
const OLD_NAMES: [(&str, &[&str]); 3] = [
    ("status", &["state", "standing"]),
    ("created_at", &["added", "at", "created", "joined", "made", "opened", "since", "time"]),
    ("expires_at", &["ends", "expires", "until"]),
];
/// Fields that have one of the older names, but mean something else.
const OTHER_MEANINGS: [(&str, &str); 3] =
    [("ConsentResponse", "since"), ("Device", "standing"), ("Invitation", "joined")];

/// The request that a response answers.
struct Context {
    route: &'static str,
    now: u64,
    /// The calling customer's first account.
    viewer: Option<CustomerId>,
}

/// The source of an added field's value.
enum Source {
    Value(Value),
    /// A creation time from the database, or else the given one.
    Stored(Subject, Option<u64>),
}

/// The schema of the fields that one type gains.
#[derive(Default)]
struct Added {
    /// The field that `id` repeats.
    old_id: Option<&'static str>,
    /// The values of `status`, if it is chosen by conditions.
    statuses: Vec<&'static str>,
    /// Each field's name and schema, and whether it is never null.
    properties: Vec<(&'static str, RefOr<Schema>, bool)>,
}

type Getter<T> = Box<dyn Fn(&T, &Context) -> Option<Source> + Send + Sync>;
type Reader = Box<dyn Fn(&Value, &Context) -> Vec<(&'static str, Source)> + Send + Sync>;

/// Defines the standard fields that `T` lacks.
struct Fields<T> {
    added: Added,
    /// The first getter that returns a value for a field decides it.
    getters: Vec<(&'static str, Getter<T>)>,
}

fn of<T>() -> Fields<T> {
    Fields { added: Added::default(), getters: Vec::new() }
}

impl<T: DeserializeOwned + ToSchema + 'static> Fields<T> {
    fn field(
        mut self,
        (name, schema, is_required): (&'static str, RefOr<Schema>, bool),
        get: Getter<T>,
    ) -> Self {
        self.added.properties.push((name, schema, is_required));
        self.getters.push((name, get));
        self
    }

    fn id(self, get: fn(&T) -> String) -> Self {
        self.field(("id", String::schema(), true), Box::new(move |it, _| value(get(it))))
    }

    /// Deprecates the field that `id` repeats.
    fn replacing(mut self, old_id: &'static str) -> Self {
        self.added.old_id = Some(old_id);
        self
    }

    fn status_from<S: Serialize + PartialSchema + 'static>(self, get: fn(&T) -> S) -> Self {
        self.field(("status", S::schema(), true), Box::new(move |it, _| value(get(it))))
    }

    /// Adds a status that applies if `holds` does, and no earlier status applies.
    fn status_if(mut self, status: &'static str, holds: fn(&T, &Context) -> bool) -> Self {
        let get: Getter<T> = Box::new(move |it, context| {
            holds(it, context).then(|| Source::Value(Value::from(status)))
        });
        self.added.statuses.push(status);
        self.getters.push(("status", get));
        self
    }

    /// Adds the status that applies if no earlier one does.
    fn status(self, status: &'static str) -> Self {
        self.status_if(status, |_, _| true)
    }

    fn created(self, get: fn(&T) -> u64) -> Self {
        self.field(("created_at", u64::schema(), true), Box::new(move |it, _| value(get(it))))
    }

    /// Adds a creation time that is null if it is unknown.
    fn created_from(self, get: fn(&T, &Context) -> Source) -> Self {
        let get: Getter<T> = Box::new(move |it, context| Some(get(it, context)));
        self.field(("created_at", optional_time(), false), get)
    }

    fn expires(self, get: fn(&T) -> Option<u64>) -> Self {
        self.field(("expires_at", optional_time(), false), Box::new(move |it, _| value(get(it))))
    }

    fn build(self) -> Resource {
        let Self { added, getters } = self;
        let read: Reader = Box::new(move |object, context| {
            // In a response with several variants, the object may be of another type.
            let Ok(typed) = T::deserialize(object) else { return Vec::new() };
            getters.iter().filter_map(|(name, get)| Some((*name, get(&typed, context)?))).collect()
        });
        Resource { name: T::name(), schema: T::schema, added, read }
    }
}

fn value(value: impl Serialize) -> Option<Source> {
    serde_json::to_value(value).ok().map(Source::Value)
}

fn optional_time() -> RefOr<Schema> {
    let kind = SchemaType::from_iter([Type::Integer, Type::Null]);
    ObjectBuilder::new().schema_type(kind).description(Some("In Unix seconds.")).into()
}

/// A row of the table, without its type.
struct Resource {
    name: Cow<'static, str>,
    schema: fn() -> RefOr<Schema>,
    added: Added,
    read: Reader,
}

/// Returns the row that describes a schema. The name is not enough, because the two APIs use some
/// names for different types.
fn find(name: &str, schema: &RefOr<Schema>) -> Option<&'static Resource> {
    let RefOr::T(Schema::Object(object)) = schema else { return None };
    RESOURCES.iter().filter(|it| it.name == name).find(|it| {
        let RefOr::T(Schema::Object(own)) = (it.schema)() else { return false };
        own.properties.keys().all(|field| object.properties.contains_key(field))
    })
}

/// Adds the standard fields to the named OpenAPI schema, and deprecates their older names.
pub fn describe(name: &str, schema: &mut RefOr<Schema>) {
    let resource = find(name, schema);
    match schema {
        RefOr::T(Schema::Object(object)) => {
            if let Some(resource) = resource {
                add_properties(object, &resource.added);
            }
            for (new, old) in OLD_NAMES {
                if object.properties.contains_key(new) {
                    let old = old.iter().filter(|old| !OTHER_MEANINGS.contains(&(name, **old)));
                    old.for_each(|old| deprecate(object, old));
                }
            }
        }
        RefOr::T(Schema::AllOf(all)) => all.items.iter_mut().for_each(|part| describe(name, part)),
        _ => {}
    }
}

fn add_properties(object: &mut Object, added: &Added) {
    let mut properties = added.properties.clone();
    if !added.statuses.is_empty() {
        let names = Some(added.statuses.iter().copied());
        let status = ObjectBuilder::new().schema_type(Type::String).enum_values(names);
        properties.push(("status", status.into(), true));
    }
    for (name, schema, is_required) in properties {
        if !object.properties.contains_key(name) {
            // Generated clients then give `status` the same type as `state`.
            let state = object.properties.get("state").filter(|_| name == "status").cloned();
            object.properties.insert(name.to_owned(), state.unwrap_or(schema));
            object.required.extend(is_required.then(|| name.to_owned()));
        }
    }
    if let Some(old_id) = added.old_id {
        deprecate(object, old_id);
    }
}

fn deprecate(object: &mut Object, field: &str) {
    let Some(property) = object.properties.get_mut(field) else { return };
    if let RefOr::Ref(reference) = &*property {
        // OpenAPI 3.1 allows `deprecated` beside `$ref`, but utoipa's `Ref` has no such field.
        let target = Extensions::from_iter([("$ref", reference.ref_location.clone())]);
        let description = Some(reference.description.clone()).filter(|it| !it.is_empty());
        let schema = ObjectBuilder::new().schema_type(SchemaType::AnyValue);
        *property = schema.description(description).extensions(Some(target)).into();
    }
    if let RefOr::T(Schema::Object(property)) = property {
        property.deprecated = Some(Deprecated::True);
    }
}

/// The objects in a command's response that gain fields, each with its JSON path.
#[derive(Default)]
pub(crate) struct Locations(Vec<(Vec<String>, &'static Resource)>);

impl Locations {
    /// Maximum nesting depth searched in a response schema, which may be recursive.
    const DEPTH_MAX: usize = 4;

    fn of(describe: DescribeFn) -> Self {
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
                let Some(schema) = schemas.get(name) else { return };
                self.0.extend(find(name, schema).map(|resource| (path.to_vec(), resource)));
                vec![schema]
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
}

/// Adds the missing standard fields to a command's response. `viewer` is the calling customer's
/// first account.
pub async fn complete<By: Caller>(
    app: &Service,
    command: &Command<By>,
    viewer: Option<CustomerId>,
    response: Result<Vec<u8>, Problem>,
) -> Result<Vec<u8>, Problem> {
    let (Locations(locations), response) =
        (command.resources.get_or_init(|| Locations::of(command.describe)), response?);
    if locations.is_empty() {
        return Ok(response);
    }
    let context = Context { route: command.path, now: app.clock.now(), viewer };
    let mut json: Value = serde_json::from_slice(&response).map_err(Problem::internal)?;
    for (path, resource) in locations {
        let mut objects = Vec::new();
        collect(&mut json, path, &mut objects);
        let filled = fill(app, resource, &context, objects).await;
        // A write that has succeeded must not be reported as failed for want of a creation time.
        if !command.is_change {
            filled?;
        }
    }
    serde_json::to_vec(&json).map_err(Problem::internal)
}

fn collect<'a>(value: &'a mut Value, path: &[String], found: &mut Vec<&'a mut Value>) {
    if value.is_array() {
        for item in value.as_array_mut().into_iter().flatten() {
            collect(item, path, found);
        }
    } else if let Some((field, rest)) = path.split_first() {
        if let Some(inner) = value.get_mut(field) {
            collect(inner, rest, found);
        }
    } else if value.is_object() {
        found.push(value);
    }
}

async fn fill(
    app: &Service,
    resource: &Resource,
    context: &Context,
    objects: Vec<&mut Value>,
) -> Result<(), Problem> {
    let (mut subjects, mut undated) = (Vec::new(), Vec::new());
    for object in objects {
        let mut stored = None;
        for (name, source) in (resource.read)(object, context) {
            match source {
                _ if object.get(name).is_some() => {}
                Source::Value(value) => object[name] = value,
                Source::Stored(subject, fallback) => {
                    object[name] = json!(fallback);
                    stored = Some(subject);
                }
            }
        }
        if let Some(subject) = stored {
            subjects.push(subject);
            undated.push(object);
        }
    }
    if !subjects.is_empty() {
        let times = app.with_db(move |db| created::find_all(db, &subjects)).await?;
        for (object, time) in undated.into_iter().zip(times) {
            if let Some(time) = time {
                object["created_at"] = json!(time);
            }
        }
    }
    Ok(())
}
