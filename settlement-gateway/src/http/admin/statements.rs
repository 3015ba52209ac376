//! Account statement downloads.

use super::App;
use axum::extract::{Path, State};
use hundi_gateway_operations::reports::statements::{StatementFile, StatementOptions, write};
use hundi_gateway_payments::accounts::manage::find;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{QueryResult, query_params};

pub(super) async fn download(
    State(app): App,
    Path((account, file)): Path<(String, String)>,
    reader: QueryResult<StatementOptions>,
) -> Result<StatementFile, Problem> {
    let (customer, row) = find(&app, &account).await?;
    write(&app, vec![(customer, row)], &file, query_params(reader)?).await
}
