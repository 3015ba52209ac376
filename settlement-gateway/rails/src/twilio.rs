//! The client for Twilio's Messages API, which sends SMS.

use crate::api::{self, Api};
use crate::{CallError, Endpoint, Secret, Submitted};
use data_encoding::BASE64;
use ureq::http::Method;

/// A Twilio account.
#[derive(Debug)]
pub struct Twilio {
    api: Api,
    account_sid: Secret,
    authorization: Secret,
    from: String,
}

impl Twilio {
    /// The URL for both live and test credentials.
    pub const URL: &str = "https://api.twilio.com";

    /// Builds a client. `from` is a number, a sender ID or the SID of a messaging service.
    pub fn new(endpoint: Endpoint, account_sid: String, auth_token: Secret, from: String) -> Self {
        let basic = BASE64.encode(format!("{account_sid}:{}", auth_token.expose()).as_bytes());
        Self {
            authorization: Secret::new(format!("Basic {basic}")),
            api: Api::new(endpoint, &[&auth_token, &Secret::new(basic)]),
            account_sid: Secret::new(account_sid),
            from,
        }
    }

    /// Whether a rejection blames the bank's credentials, balance or rate limit, and not the message.
    pub fn is_account_problem(rejection: &str) -> bool {
        ["(HTTP 401)", "(HTTP 429)"].iter().any(|it| rejection.ends_with(it))
    }

    /// Queues a message to a number in E.164 form. Repeating the call sends it again.
    pub fn send_sms(&self, to: &str, text: &str) -> Result<Submitted, CallError> {
        let is_service = self.from.starts_with("MG") && self.from.len() == 34;
        let sender = if is_service { "MessagingServiceSid" } else { "From" };
        let form = api::form(&[("To", to), (sender, &self.from), ("Body", text)]);
        let account = api::segment(self.account_sid.expose());
        let reply = self.api.send(
            Method::POST,
            &format!("/2010-04-01/Accounts/{account}/Messages.json"),
            &[("authorization", self.authorization.expose())],
            ("application/x-www-form-urlencoded", form.as_bytes()),
        )?;
        let body = &reply.body;
        match (reply.status, body["status"].text()) {
            (200 | 201, "failed" | "undelivered" | "canceled") => Ok(self.api.rejected(&reply)),
            (200 | 201, _) if !body["sid"].is_null() => Ok(Submitted::Accepted),
            // Twilio does not process a request that exceeds its rate limit.
            (429, _) => Ok(self.api.rejected(&reply)),
            (400..=407 | 409..=499, _) if !body["more_info"].or(&body["code"]).is_null() => {
                Ok(self.api.rejected(&reply))
            }
            _ => Err(self.api.unexpected(&reply)),
        }
    }
}
