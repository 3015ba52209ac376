//! Settings sources: TOML files and environment variables.

use super::{CURRENCY_LIMITS, FLAGS, PREFIX, RawSetting, aliases};
use hundi_service::pasted;
use std::io::{Error, ErrorKind};
use std::path::Path;

/// An error reading a settings file.
#[derive(Debug, thiserror::Error)]
pub enum ReadFileError {
    /// The file cannot be read.
    #[error("{path}: {error}")]
    Io {
        /// Path of the settings file.
        path: String,
        /// The underlying I/O error.
        error: std::io::Error,
    },
    /// The file is not valid TOML.
    #[error("{path} is not TOML: {error}")]
    Toml {
        /// Path of the settings file.
        path: String,
        /// The parse error, with its line number.
        error: toml::de::Error,
    },
}

/// Reads raw settings from a TOML file.
///
/// # Errors
/// Fails if the file cannot be read or is not valid TOML.
pub fn from_file(path: &Path) -> Result<Vec<RawSetting>, ReadFileError> {
    let shown = path.display().to_string();
    let bytes =
        std::fs::read(path).map_err(|error| ReadFileError::Io { path: shown.clone(), error })?;
    let text = pasted::text_of(&bytes).ok_or_else(|| ReadFileError::Io {
        path: shown.clone(),
        error: Error::new(ErrorKind::InvalidData, "unsupported encoding: save the file as UTF-8"),
    })?;
    let table: toml::Table =
        text.parse().map_err(|error| ReadFileError::Toml { path: shown.clone(), error })?;
    let mut given = Vec::new();
    for (key, value) in table {
        let texts = match &value {
            toml::Value::Table(table) if key == CURRENCY_LIMITS => entries("", table),
            _ => vec![value_to_string(&value)],
        };
        for text in texts {
            given.push(RawSetting { place: shown.clone(), key: key.clone(), text });
        }
    }
    Ok(given)
}

/// Flattens a table into `PATH=VALUE` entries, so that an error names the entry at fault.
fn entries(prefix: &str, table: &toml::Table) -> Vec<String> {
    let nested = table.iter().flat_map(|(name, value)| match value {
        toml::Value::Table(table) => entries(&format!("{prefix}{name}."), table),
        _ => vec![format!("{prefix}{name}={}", value_to_string(value))],
    });
    nested.collect()
}

/// Formats a TOML value like an environment variable. Unsupported types use their debug format.
fn value_to_string(value: &toml::Value) -> String {
    match value {
        toml::Value::String(text) => text.clone(),
        toml::Value::Array(values) => {
            values.iter().map(value_to_string).collect::<Vec<_>>().join(",")
        }
        toml::Value::Integer(number) => number.to_string(),
        toml::Value::Float(number) => number.to_string(),
        toml::Value::Boolean(flag) => flag.to_string(),
        other => format!("{other:?}"),
    }
}

/// Reads raw settings from non-empty environment variables. Unknown names with the gateway's prefix
/// are returned separately rather than rejected, because an orchestrator may define its own.
pub fn from_environment(
    variables: impl IntoIterator<Item = (String, String)>,
) -> (Vec<RawSetting>, Vec<String>) {
    let (mut given, mut unknown) = (Vec::new(), Vec::new());
    for (place, text) in variables {
        let Some(name) = place.strip_prefix(PREFIX) else { continue };
        if text.is_empty() || FLAGS.contains(&place.as_str()) {
            continue;
        }
        let key =
            aliases::key(&name.to_ascii_lowercase()).filter(|_| name == name.to_ascii_uppercase());
        match key {
            Some(key) => given.push(RawSetting { key: key.name.to_owned(), place, text }),
            None => unknown.push(place),
        }
    }
    (given, unknown)
}
