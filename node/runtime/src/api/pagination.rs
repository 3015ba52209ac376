//! Cursor pagination. A request without pagination parameters returns the whole list.

use serde::Deserialize;
use thiserror::Error;
use utoipa::IntoParams;

/// Pagination query parameters.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct Pagination {
    /// Cursor: the `next` value of the previous page.
    pub after: Option<String>,
    /// Maximum number of items to return.
    pub limit: Option<usize>,
}

/// The cursor refers to a row that is not in the list.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("cursor {0} is no longer in the list: restart from the first page")]
pub struct StaleCursor(pub String);

impl Pagination {
    /// Returns whether no pagination parameter is set, so the whole list is requested.
    pub fn is_all(&self) -> bool {
        self.after.is_none() && self.limit.is_none()
    }

    /// Returns the requested page of `rows`, and the next cursor if more rows follow. `key` returns
    /// a row's unique ID, which serves as the cursor.
    ///
    /// # Errors
    /// Returns [`StaleCursor`] if no row matches the cursor.
    pub fn of<T>(
        &self,
        mut rows: Vec<T>,
        key: impl Fn(&T) -> &str,
    ) -> Result<(Vec<T>, Option<String>), StaleCursor> {
        if let Some(after) = &self.after {
            let before = rows.iter().position(|row| key(row) == after);
            rows.drain(..=before.ok_or_else(|| StaleCursor(after.clone()))?);
        }
        let limit = self.limit.unwrap_or(usize::MAX);
        let more = rows.len() > limit;
        rows.truncate(limit);
        let next = rows.last().filter(|_| more).map(|last| key(last).to_owned());
        Ok((rows, next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cursor_yields_consecutive_pages() {
        let rows = |from: u8, to: u8| (from..to).map(|n| n.to_string()).collect::<Vec<_>>();
        let ask = |after: Option<&str>, limit| {
            let window = Pagination { after: after.map(str::to_owned), limit };
            window.of(rows(0, 5), String::as_str).unwrap()
        };
        assert_eq!(ask(None, None), (rows(0, 5), None));
        assert_eq!(ask(None, Some(2)), (rows(0, 2), Some("1".to_owned())));
        assert_eq!(ask(Some("1"), Some(2)), (rows(2, 4), Some("3".to_owned())));
        assert_eq!(ask(Some("3"), Some(2)), (rows(4, 5), None));
    }
}
