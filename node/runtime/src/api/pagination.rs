//! Cursor pagination. A request without pagination parameters returns the whole list.

use serde::Deserialize;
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

impl Pagination {
    /// Returns whether no pagination parameter is set, so the whole list is requested.
    pub fn is_all(&self) -> bool {
        self.after.is_none() && self.limit.is_none()
    }
}
