//! The `upgrade` command, which confirms that the books are in the newest journal format.

use super::holds::FROZEN_ADVICE;
use hundi_gateway_operations::dto::upgrade::Upgrade;
use hundi_gateway_types::dto::status::Status;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use serde_json::json;

pub(super) fn execute(client: &Client) -> Result<Report, Failure> {
    let upgrade: Response<Upgrade> = client.clone().patient().post("/v1/upgrade", &json!({}))?;
    let mut shown = format!("Journal format {} is active.\n", upgrade.format);
    let Status { frozen_holds, .. } = client.get("/v1/status")?;
    if frozen_holds > 0 {
        shown += &paragraph(
            "FROZEN    ",
            &format!("holds without terms: {frozen_holds}. {FROZEN_ADVICE}"),
        );
    }
    Ok(Report::answered(shown, &upgrade))
}
