//! Audit log reasons: the `--reason` flag shared by commands that change state.

use clap::Args;
use hundi_gateway_types::dto::change_requests::REASON_HEADER;
use hundi_node::client::Client;

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct AuditReason {
    /// Reason to record in the audit log.
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

impl AuditReason {
    /// Returns a client that sends this reason with its requests.
    pub(super) fn attach_to(&self, client: &Client) -> Client {
        with_reason(client, self.reason.as_deref())
    }
}

/// Returns a client that sends the audit reason header. It is sent even if empty, because most
/// operator requests are audit-logged only if they carry it.
pub(super) fn with_reason(client: &Client, reason: Option<&str>) -> Client {
    client.with_header(REASON_HEADER, reason.unwrap_or_default())
}
