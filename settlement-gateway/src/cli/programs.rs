//! API key and webhook commands: `api-key` and `webhook`.

use super::why::AuditReason;
use clap::Subcommand;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::integrations::{
    AddKey, AddWebhook, ApiScope, Key, Keys, Replay, RotateKey, Webhook, Webhooks,
};
use hundi_journal::account::CustomerId;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use serde_json::json;

#[derive(Debug, Subcommand)]
pub(crate) enum ApiKeyCommand {
    /// Create an API key.
    ///
    /// The key stays valid across restarts. Its secret is printed only once.
    Add {
        /// Name of the API client, such as "Core banking".
        name: String,
        /// Scopes to grant, comma-separated.
        #[arg(long, value_enum, value_delimiter = ',', required = true, value_name = "SCOPES")]
        may: Vec<ApiScope>,
        /// Days until the key expires.
        #[arg(long, default_value_t = 365, value_name = "N")]
        days: u32,
        #[command(flatten)]
        why: AuditReason,
    },
    /// List the bank's and customers' API keys.
    List,
    /// Replace a key's secret and restart its validity period.
    Rotate {
        /// Key number, as shown by `api-key list`.
        id: CustomerId,
        /// Hours for which the old secret stays valid.
        #[arg(long, default_value_t = 24, value_name = "N")]
        overlap_hours: u32,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Revoke a key immediately.
    End {
        /// Key number, as shown by `api-key list`.
        id: CustomerId,
        #[command(flatten)]
        why: AuditReason,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum WebhookCommand {
    /// Add a webhook for future events.
    ///
    /// Its signing secret is printed only once.
    Add {
        /// URL to post events to.
        url: String,
        /// Event types to deliver, comma-separated: payment.settled, or payment for all payment
        /// events.
        #[arg(long, value_delimiter = ',', value_name = "TYPES")]
        types: Vec<String>,
        /// Deliver only this account's events.
        #[arg(long)]
        account: Option<String>,
        #[command(flatten)]
        why: AuditReason,
    },
    /// List all webhooks and their delivery status.
    List,
    /// Retry delivery now, even if the webhook is parked.
    ///
    /// A webhook is parked when its automatic retries are exhausted.
    Replay {
        /// Webhook number, as shown by `webhook list`.
        id: CustomerId,
        /// Redeliver all events after this cursor.
        #[arg(long, value_name = "CURSOR")]
        after: Option<String>,
        #[command(flatten)]
        why: AuditReason,
    },
    /// Remove a webhook.
    Remove {
        /// Webhook number, as shown by `webhook list`.
        id: CustomerId,
        #[command(flatten)]
        why: AuditReason,
    },
}

pub(super) fn key(client: &Client, command: ApiKeyCommand) -> Result<Report, Failure> {
    let key: Key = match command {
        ApiKeyCommand::Add { name, may, days, why } => {
            let expires_s = Some(u64::from(days) * 86_400);
            why.attach_to(client)
                .post("/v1/keys", &AddKey { name, rights: may, expires_s, ..AddKey::default() })?
        }
        ApiKeyCommand::Rotate { id, overlap_hours, why } => {
            let overlap_s = Some(u64::from(overlap_hours) * 3_600);
            why.attach_to(client)
                .post(&format!("/v1/keys/{id}/rotate"), &RotateKey { overlap_s })?
        }
        ApiKeyCommand::End { id, why } => {
            let key: Response<Key> =
                why.attach_to(client).post(&format!("/v1/keys/{id}/end"), &json!({}))?;
            return Ok(Report::answered(format!("revoked the key {}\n", key.name), &key));
        }
        ApiKeyCommand::List => {
            let all: Response<Keys> = client.get("/v1/keys")?;
            return Ok(Report::answered(
                format_list(all.keys.iter().map(show_key), "api-key add"),
                &all,
            ));
        }
    };
    Ok(Report::answered(show_key(&key), &key))
}

pub(super) fn webhook(client: &Client, command: WebhookCommand) -> Result<Report, Failure> {
    let hook: Webhook = match command {
        WebhookCommand::Add { url, types, account, why } => {
            why.attach_to(client).post("/v1/webhooks", &AddWebhook { url, account, types })?
        }
        WebhookCommand::Replay { id, after, why } => {
            why.attach_to(client).post(&format!("/v1/webhooks/{id}/replay"), &Replay { after })?
        }
        WebhookCommand::Remove { id, why } => {
            let hook: Response<Webhook> =
                why.attach_to(client).post(&format!("/v1/webhooks/{id}/remove"), &json!({}))?;
            return Ok(Report::answered(format!("removed the webhook for {}\n", hook.url), &hook));
        }
        WebhookCommand::List => {
            let all: Response<Webhooks> = client.get("/v1/webhooks")?;
            return Ok(Report::answered(
                format_list(all.webhooks.iter().map(show_webhook), "webhook add"),
                &all,
            ));
        }
    };
    Ok(Report::answered(show_webhook(&hook), &hook))
}

fn format_list(all: impl Iterator<Item = String>, command: &str) -> String {
    let shown = all.collect::<Vec<_>>().join("\n");
    if shown.is_empty() { format!("none yet: create one with `{command}`\n") } else { shown }
}

/// Formats a heading, one line per present field, and any secret on a line of its own.
fn show(heading: &str, fields: &[(&str, Option<String>)], secret: Option<&String>) -> String {
    let lines = fields
        .iter()
        .filter_map(|(name, value)| Some(format!("  {name:<9} {}\n", value.as_ref()?)));
    let secret = secret.map(|it| format!("This secret will not be shown again:\n{it}\n"));
    [format!("{heading}\n")].into_iter().chain(lines).chain(secret).collect()
}

fn show_key(key: &Key) -> String {
    let scopes = key.rights.iter().filter_map(|it| Some(json!(it).as_str()?.to_owned()));
    let fields = [
        ("number", Some(key.id.clone())),
        ("customer", key.account.clone()),
        ("scopes", Some(scopes.collect::<Vec<_>>().join(", "))),
        ("expires", Some(show_moment(key.expires_at))),
        ("old until", key.old_ends.map(show_moment)),
        ("last used", Some(key.used.map_or("never".to_owned(), show_moment))),
    ];
    show(&key.name, &fields, key.secret.as_ref())
}

fn show_webhook(hook: &Webhook) -> String {
    let failing = hook.failing.as_ref();
    let fields = [
        ("number", Some(hook.id.clone())),
        ("account", hook.account.clone()),
        ("types", Some(hook.types.join(", ")).filter(|it| !it.is_empty())),
        ("cursor", Some(hook.after.clone())),
        ("error", failing.map(|it| it.problem.clone())),
        ("since", failing.map(|it| show_moment(it.since))),
        (
            "next try",
            failing.map(|it| {
                it.next_try.map_or("none: PARKED until `webhook replay`".to_owned(), show_moment)
            }),
        ),
    ];
    show(&hook.url, &fields, hook.secret.as_ref())
}
