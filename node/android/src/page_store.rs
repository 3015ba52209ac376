//! Durable, encrypted storage for the wallet's web UI. A WebView writes `localStorage` lazily and
//! may evict IndexedDB, which would lose vouchers and the idempotency keys of online payments.
//!
//! Each table is a directory. Each record is a file of encrypted JSON, named by the hash of its ID.

use crate::keys::DataKey;
use anyhow::{Context, Result, ensure};
use hundi_node::encryption::Cipher;
use hundi_node::home::replace_private;
use serde::Deserialize;
use serde_json::Value;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// The body of `POST /app/store`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Request {
    table: String,
    /// Records to store, each with a string `id`. Each is replaced atomically.
    #[serde(default)]
    put: Vec<Value>,
    /// IDs of records to delete.
    #[serde(default)]
    delete: Vec<String>,
}

/// Applies the changes durably. A request without changes returns all records.
pub(crate) fn handle(root: &Path, key: &DataKey, request: &Request) -> Result<Vec<Value>> {
    let Request { table, put, delete } = request;
    ensure!(table.bytes().all(|it| it.is_ascii_lowercase()), "{table:?} is not a table name");
    let dir = root.join(format!("page-{table}"));
    if put.is_empty() && delete.is_empty() {
        return records(root, key, table);
    }
    fs::create_dir_all(&dir)?;
    for record in put {
        let id = record["id"].as_str().context("a record has no id")?;
        replace_private(&file(&dir, id), &key.encrypt(record.to_string().as_bytes())?)?;
    }
    delete
        .iter()
        .map(|id| file(&dir, id))
        .filter(|it| it.exists())
        .try_for_each(fs::remove_file)?;
    [&dir, root].into_iter().try_for_each(|dir| File::open(dir)?.sync_all())?;
    Ok(Vec::new())
}

fn file(dir: &Path, id: &str) -> PathBuf {
    dir.join(blake3::hash(id.as_bytes()).to_hex().as_str())
}

pub(crate) fn records(root: &Path, key: &DataKey, table: &str) -> Result<Vec<Value>> {
    let (dir, mut records) = (root.join(format!("page-{table}")), Vec::new());
    if !dir.try_exists()? {
        return Ok(records);
    }
    for entry in fs::read_dir(&dir)? {
        let path = entry?.path();
        // Skip temporary files left by interrupted writes, which have an extension.
        if path.extension().is_none() {
            match key.decrypt(&fs::read(path)?) {
                Some(json) => records.push(serde_json::from_slice(&json)?),
                None => tracing::warn!(?dir, "skipped a damaged record"),
            }
        }
    }
    Ok(records)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn records_are_encrypted_replaced_and_deleted() {
        let (root, key) = (tempfile::tempdir().unwrap(), DataKey::new(&[1; 32]).unwrap());
        let call = |json| handle(root.path(), &key, &serde_json::from_value(json).unwrap());
        let all = || call(json!({ "table": "claims" })).unwrap();
        assert!(all().is_empty());
        let record = json!({ "id": "../a", "code": "VOUCHER:secret" });
        call(json!({ "table": "claims", "put": [{ "id": "../a" }, { "id": "b" }] })).unwrap();
        call(json!({ "table": "claims", "put": [record], "delete": ["b", "c"] })).unwrap();
        let path = file(&root.path().join("page-claims"), "../a");
        fs::write(path.with_extension("new"), "torn").unwrap();
        fs::write(path.with_file_name("damaged"), "x").unwrap();
        assert_eq!(all(), [record]);
        assert!(!String::from_utf8_lossy(&fs::read(path).unwrap()).contains("secret"));
        assert!(call(json!({ "table": "/../wallet" })).is_err());
    }
}
