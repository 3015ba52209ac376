//! Sends one text message, and shows a failure to staff and in the metrics.

use hundi_gateway_external::external::rails::ExternalState;
use hundi_gateway_service::{Service, run_on_thread};
use hundi_gateway_types::base::redact::redact;
use hundi_rails::{CallError, SmsClient, Submitted};
use std::sync::Arc;

/// How an attempt to send a text message ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Delivery {
    Accepted,
    Refused,
    /// The provider was not reached, or takes no message from the bank at present.
    NotSent,
    /// The provider may have sent the message, or may yet do so.
    Unknown,
}

/// Sends `text`, which matches the DLT template named `template`. `secret` is a part of the text that
/// must not reach the log.
pub(crate) async fn send(
    app: &Service,
    provider: Arc<SmsClient>,
    (phone, text, template): (String, String, String),
    secret: Option<&str>,
) -> Delivery {
    let (delivery, error) =
        match run_on_thread(move |_| provider.send_sms(&phone, &text, &template)).await {
            Ok(Ok(Submitted::Accepted | Submitted::Checkout(_))) => (Delivery::Accepted, None),
            Ok(Ok(Submitted::Rejected(message))) if SmsClient::is_account_problem(&message) => {
                (Delivery::NotSent, Some(message))
            }
            Ok(Ok(Submitted::Rejected(message))) => (Delivery::Refused, Some(message)),
            Ok(Err(error @ CallError::NotSent(_))) => (Delivery::NotSent, Some(error.to_string())),
            Ok(Err(error)) => (Delivery::Unknown, Some(error.to_string())),
            Err(problem) => (Delivery::Unknown, Some(problem.to_dto().detail)),
        };
    let error = error.map(|error| match secret {
        Some(secret) => redact(&error.replace(secret, "[code]"), ""),
        None => redact(&error, ""),
    });
    if let Some(error) = &error {
        tracing::warn!(error, "a text message was not sent");
        app.monitor.metrics.record_sms_failure();
    }
    *app.domain::<ExternalState>().sms_error() = error;
    delivery
}
