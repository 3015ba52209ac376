//! Account statement downloads.

use super::App;
use crate::service::accounts::manage::find;
use crate::service::error::Problem;
use crate::service::input::{QueryResult, query_params};
use crate::service::reports::statements::{StatementFile, StatementOptions, write};
use axum::extract::{Path, State};
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use hundi_node::api::openapi::{DescribeResponse, File, Schemas};
use utoipa::openapi::{RefOr, Schema};

impl IntoResponse for StatementFile {
    fn into_response(self) -> Response {
        let mut response = self.bytes.into_response();
        let kind = HeaderValue::from_static(self.format.content_type());
        response.headers_mut().insert(header::CONTENT_TYPE, kind);
        // The file name needs no escaping: it was validated as digits, hyphens and an extension.
        if let Ok(name) = HeaderValue::from_str(&format!("attachment; filename=\"{}\"", self.name))
        {
            response.headers_mut().insert(header::CONTENT_DISPOSITION, name);
        }
        response
    }
}

impl DescribeResponse for StatementFile {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        File::content(schemas)
    }
}

pub(super) async fn download(
    State(app): App,
    Path((account, file)): Path<(String, String)>,
    reader: QueryResult<StatementOptions>,
) -> Result<StatementFile, Problem> {
    let (customer, row) = find(&app, &account).await?;
    write(&app, vec![(customer, row)], &file, query_params(reader)?).await
}
