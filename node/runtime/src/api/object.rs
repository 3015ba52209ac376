//! Object-only deserialisation of request bodies. By default, serde also accepts a struct as an
//! array of its fields, which no client intends.

use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use std::fmt::{self, Formatter};
use std::marker::PhantomData;

/// Wrapper that deserialises `T` only from a map (a JSON object), never from an array.
#[derive(Debug)]
pub struct Object<T>(pub T);

struct ObjectVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = Object<T>;

    fn expecting(&self, formatter: &mut Formatter) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<Object<T>, A::Error> {
        T::deserialize(MapAccessDeserializer::new(fields)).map(Object)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Object<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(ObjectVisitor(PhantomData))
    }
}

/// Rewrites axum's body rejection message for API users, removing library-specific wording.
pub fn in_words(refused: String) -> String {
    if refused.contains("length limit") {
        return "this is too large for one request: send it in parts".to_owned();
    }
    let library = "Failed to deserialize the JSON body into the target type: ";
    refused.strip_prefix(library).map_or(refused.clone(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_api::wallet::Limit;

    #[test]
    fn only_json_objects_deserialise() {
        let read = |text| serde_json::from_str::<Object<Limit>>(text).map(|it| it.0.limit_minor);
        assert_eq!(read(r#"{ "limit_minor": 5 }"#).unwrap(), 5);
        for wrong in ["[5]", "5", "null", "{}", r#"{ "limit_minor": 5, "more": 1 }"#] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
