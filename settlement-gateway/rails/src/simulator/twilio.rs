//! The simulated SMS APIs of Twilio and Exotel. Like the real ones, they do not deduplicate.

use super::store::{Record, Store};
use super::wire::{Dialect, Incoming, respond};
use super::{Behaviour, CallKind, Simulator, Webhook};
use crate::Money;
use axum::response::Response;
use data_encoding::BASE64;
use serde_json::json;

pub(super) struct Twilio;

impl Dialect for Twilio {
    fn refuse(&self, request: &Incoming) -> Option<Response> {
        let basic = BASE64.encode(format!("{0}:{0}", Simulator::API_KEY).as_bytes());
        let offered = request.header("authorization").strip_prefix("Basic ");
        (offered != Some(&basic)).then(|| error(401, 20003, "Authenticate"))
    }

    fn too_many_requests(&self) -> Response {
        error(429, 20429, "Too Many Requests")
    }

    fn describe(&self, request: &Incoming) -> (CallKind, Option<String>, Option<Money>) {
        let kind = if request.method == "POST" { CallKind::Submit } else { CallKind::Other };
        (kind, request.form_field("To"), None)
    }

    fn serve(&self, store: &mut Store, request: &Incoming, behaviour: Behaviour) -> Response {
        let path = format!("/v1/Accounts/{}/Sms/send.json", Simulator::API_KEY);
        if request.route() == ("POST", &path) {
            return serve_exotel(store, request);
        }
        let path = format!("/2010-04-01/Accounts/{}/Messages.json", Simulator::API_KEY);
        if request.route() != ("POST", &path) {
            return error(404, 20404, "The requested resource was not found");
        }
        // Report any other problem with the account as a failed login.
        if store.refusal.is_some() {
            return error(401, 20003, "Authenticate");
        }
        let [to, from, service, text] = ["To", "From", "MessagingServiceSid", "Body"]
            .map(|it| request.form_field(it).unwrap_or_default());
        if !to.starts_with('+') || to.ends_with("0000") || behaviour == Behaviour::Reject {
            return error(400, 21211, "Invalid 'To' Phone Number");
        }
        if from.is_empty() && service.is_empty() {
            return error(400, 21603, "A 'From' phone number is required");
        }
        if text.is_empty() {
            return error(400, 21602, "Message body is required");
        }
        let sid = format!("SM{:032x}", store.messages.len());
        let message =
            json!({ "sid": sid, "status": "queued", "to": to, "from": from, "body": text });
        if !matches!(behaviour, Behaviour::Fail | Behaviour::StayPending) {
            store.messages.push((to, text));
        }
        respond(201, message)
    }

    fn webhook(&self, _record: &Record, _secret: &str) -> Webhook {
        Webhook::default()
    }
}

fn serve_exotel(store: &mut Store, request: &Incoming) -> Response {
    let refuse = |status: u16, message: &str| {
        respond(status, json!({ "RestException": { "Status": status, "Message": message } }))
    };
    if store.refusal.is_some() {
        return refuse(403, "Insufficient balance to send the SMS");
    }
    let fields = ["To", "Body", "DltEntityId", "DltTemplateId"].map(|it| request.form_field(it));
    let [Some(to), Some(text), Some(_), Some(template)] = fields else {
        return refuse(400, "Invalid Parameters");
    };
    let sid = format!("{:032x}", store.messages.len());
    store.messages.push((to, text));
    store.template_ids.push(template);
    respond(200, json!({ "SMSMessage": { "Sid": sid, "Status": "queued" } }))
}

fn error(status: u16, code: u32, message: &str) -> Response {
    let link = format!("https://www.twilio.com/docs/errors/{code}");
    respond(
        status,
        json!({ "code": code, "message": message, "more_info": link, "status": status }),
    )
}
