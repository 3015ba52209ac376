//! Request fields of the compatibility APIs: their types, validation and extraction.

use super::json;
use axum::body::Bytes;
use axum::extract::{FromRequest, Request};
use axum::http::{HeaderMap, StatusCode, header};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::validate;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_ledger::money::Currency;
use hundi_node::money::decimals;
use hundi_node::pasted::quoted;
use serde_json::{Value, json};
use std::convert::Infallible;

/// The name and type of each field that a request is expected to have.
pub(super) type Spec = &'static [(&'static str, Type)];

/// The expected type of a request field.
#[derive(Clone, Copy, Debug)]
pub(super) enum Type {
    Text,
    Email,
    Number,
    List,
    /// A number, or a string that holds one.
    Decimal,
    /// An unsigned 32-bit integer, or a string that holds one.
    Integer,
    Boolean,
    Object,
    /// One of these strings, compared case-insensitively.
    Choice(&'static [&'static str]),
    /// The field may be omitted.
    Optional(&'static Type),
    /// The field may be omitted or null.
    Null(&'static Type),
}

impl Type {
    /// Validates a value. Returns FastAPI's error type and message if it is invalid.
    fn validate(self, value: Option<&Value>) -> Option<(&'static str, String)> {
        let (text, literal) = (value.and_then(json::text), value.and_then(literal));
        let (is_valid, kind, wanted) = match (self, value) {
            (Type::Optional(_) | Type::Null(_), None) | (Type::Null(_), Some(Value::Null)) => {
                return None;
            }
            (Type::Optional(is) | Type::Null(is), _) => return is.validate(value),
            (_, None) => return Some(("missing", "Field required".to_owned())),
            (Type::Email, _) => {
                let wrong = ("value_error", "value is not a valid email address".to_owned());
                return text.and_then(validate::email).is_none().then_some(wrong);
            }
            (Type::Choice(all), _) => {
                let is_one = |text: &str| all.iter().any(|it| it.eq_ignore_ascii_case(text));
                let wrong = ("enum", format!("Input should be one of: {}", all.join(", ")));
                return (!text.is_some_and(is_one)).then_some(wrong);
            }
            (Type::Text, _) => (text.is_some(), "string_type", "string"),
            (Type::Number, Some(it)) => (json::number(it).is_some(), "float_type", "number"),
            (Type::List, Some(it)) => (it.is_array(), "list_type", "list"),
            (Type::Decimal, _) => {
                let number = literal.and_then(|it| it.parse().ok());
                (number.is_some_and(f64::is_finite), "float_parsing", "number")
            }
            (Type::Integer, _) => {
                (literal.is_some_and(|it| it.parse::<u32>().is_ok()), "int_parsing", "integer")
            }
            (Type::Boolean, Some(it)) => (it.is_boolean(), "bool_type", "boolean"),
            (Type::Object, Some(it)) => (it.is_object(), "dict_type", "dictionary"),
        };
        (!is_valid).then(|| (kind, format!("Input should be a valid {wanted}")))
    }

    pub(super) fn is_required(self) -> bool {
        !matches!(self, Type::Optional(_) | Type::Null(_))
    }

    pub(super) fn schema(self) -> Value {
        match self {
            Type::Text => json!({ "type": "string" }),
            Type::Email => json!({ "type": "string", "format": "email" }),
            Type::Number => json!({ "type": "number" }),
            Type::List => json!({ "type": "array" }),
            Type::Decimal => json!({ "type": "number", "examples": [50] }),
            Type::Integer => json!({ "type": "integer", "minimum": 0, "maximum": u32::MAX }),
            Type::Boolean => json!({ "type": "boolean" }),
            Type::Object => json!({ "type": "object" }),
            Type::Choice(all) => json!({ "type": "string", "enum": all }),
            Type::Optional(is) | Type::Null(is) => is.schema(),
        }
    }
}

/// Returns the digits of a number, or the text of a string.
fn literal(value: &Value) -> Option<&str> {
    json::number(value).or(json::text(value)).map(str::trim)
}

/// A JSON object from a request, as [`json::read`] parses it.
#[derive(Debug)]
pub(super) struct Fields(pub(super) Value);

impl Fields {
    /// Returns the object's validation errors in FastAPI's format. `at` is the object's path within
    /// the body.
    pub(super) fn errors(&self, at: &[Value], wanted: &[(&str, Type)]) -> Vec<Value> {
        let error = |name: Option<&str>, (kind, message): (&str, String), input: Option<&Value>| {
            let place: Vec<Value> = ["body".into()]
                .into_iter()
                .chain(at.iter().cloned())
                .chain(name.map(Value::from))
                .collect();
            // Never echo a password or a long value in the error.
            let input = input
                .filter(|_| name != Some("password"))
                .and_then(|it| json::text(it).or(json::number(it)))
                .filter(|it| it.len() < 256);
            json!({ "type": kind, "loc": place, "msg": message, "input": input })
        };
        if let Some(wrong) = Type::Object.validate(Some(&self.0)) {
            return vec![error(None, wrong, Some(&self.0))];
        }
        let of = |(name, is): &(&str, Type)| {
            Some(error(Some(name), is.validate(self.0.get(name))?, self.0.get(name)))
        };
        wanted.iter().filter_map(of).collect()
    }

    /// Returns a string field, or an empty string if it is missing or has another type.
    pub(super) fn text(&self, name: &str) -> &str {
        json::text(&self.0[name]).unwrap_or_default()
    }

    /// Returns a string or number without surrounding spaces, unless it is missing or empty.
    pub(super) fn optional(&self, name: &str) -> Option<&str> {
        literal(&self.0[name]).filter(|it| !it.is_empty())
    }

    pub(super) fn parse<T: std::str::FromStr>(&self, name: &str) -> Option<T> {
        self.optional(name)?.parse().ok()
    }

    /// Returns a positive amount in minor units.
    pub(super) fn amount(&self, name: &str, currency: Currency) -> Result<u64, Problem> {
        let written = self.optional(name).unwrap_or("0");
        let detail = match json::minor(written, currency) {
            Some(minor) if minor > 0 => return Ok(minor),
            None if !written.starts_with('-') => format!(
                "{} is not an amount in {currency}: use at most {} decimals and 15 digits",
                quoted(written),
                decimals(currency)
            ),
            _ => "Amount must be greater than 0.".to_owned(),
        };
        Err(Problem::input(detail).with_code(ErrorCode::Amount))
    }

    /// Returns the elements of an array field, or none if the field is not an array.
    pub(super) fn list(mut self, name: &str) -> Vec<Self> {
        match self.0.get_mut(name).map(Value::take) {
            Some(Value::Array(all)) => all.into_iter().map(Self).collect(),
            _ => Vec::new(),
        }
    }
}

/// The fields of a JSON, URL-encoded or multipart body, or else of the query string, validated
/// against the route's [`Spec`].
#[derive(Debug)]
pub(super) struct Input(pub(super) Fields);

fn read_form(bytes: &[u8]) -> Value {
    let pairs = form_urlencoded::parse(bytes);
    pairs.map(|(name, value)| (name, value.replace('\0', "\u{fffd}"))).collect()
}

fn content_type(headers: &HeaderMap) -> &str {
    headers.get(header::CONTENT_TYPE).and_then(|it| it.to_str().ok()).unwrap_or_default()
}

/// Reads the text fields of a multipart form, and skips its files. Returns `None` if the body is
/// empty or of another type.
pub(super) async fn read_multipart(
    headers: &HeaderMap,
    body: &Bytes,
) -> Result<Option<Value>, Problem> {
    let kind = content_type(headers);
    if body.is_empty() || !kind.to_ascii_lowercase().starts_with("multipart/") {
        return Ok(None);
    }
    let invalid = |error: multer::Error| match error {
        multer::Error::NoMultipart => Problem::new(
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
            "send the fields as multipart/form-data, application/x-www-form-urlencoded or JSON",
        ),
        _ => Problem::input(
            "The multipart form is incomplete, or its boundary is not the one in Content-Type: let your HTTP library set that header",
        ),
    };
    let boundary = multer::parse_boundary(kind).map_err(invalid)?;
    let stream = futures::stream::iter([Ok::<_, Infallible>(body.clone())]);
    let (mut form, mut fields) = (multer::Multipart::new(stream, boundary), json!({}));
    while let Some(part) = form.next_field().await.map_err(invalid)? {
        let name = part.name().filter(|_| part.file_name().is_none()).map(str::to_owned);
        let text = part.text().await.map_err(invalid)?;
        if let Some(name) = name {
            fields[name] = text.replace('\0', "\u{fffd}").into();
        }
    }
    Ok(Some(fields))
}

impl<S: Send + Sync> FromRequest<S> for Input {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self, Problem> {
        let spec = request.extensions().get::<Spec>().copied().unwrap_or_default();
        let headers = request.headers().clone();
        let is_json = content_type(&headers).contains("json");
        let mut fields = read_form(request.uri().query().unwrap_or_default().as_bytes());
        let body = Bytes::from_request(request, state).await?;
        let body = match (read_multipart(&headers, &body).await?, body.trim_ascii().first()) {
            (Some(form), _) => form,
            (None, None) => json!({}),
            (None, Some(first)) if is_json || *first == b'{' => json::read(&body)
                .map_err(|_| Problem::input("The request body is not valid JSON"))?,
            (None, Some(_)) => read_form(&body),
        };
        match (fields.as_object_mut(), body) {
            (Some(all), Value::Object(body)) => all.extend(body),
            _ => return Err(Problem::input("The request body must be a JSON object")),
        }
        let fields = Fields(fields);
        let errors = fields.errors(&[], spec);
        let Some(first) = errors.first() else { return Ok(Self(fields)) };
        let [name, message] = [&first["loc"][1], &first["msg"]].map(|it| it.as_str().unwrap_or(""));
        let detail = match first["type"].as_str() {
            Some("missing") => format!("Missing required field: {name}"),
            _ => format!("Invalid field {name}: {message}"),
        };
        Err(Problem::input(detail).with_code(ErrorCode::Validation).with_params(errors.into()))
    }
}
