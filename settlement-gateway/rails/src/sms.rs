//! The client for the SMS APIs of Twilio and Exotel, which take the same form and credentials.

use crate::api::{self, Api};
use crate::{CallError, Endpoint, Secret, Submitted};
use data_encoding::BASE64;
use std::collections::BTreeMap;
use ureq::http::Method;

/// The company that sends the bank's text messages.
#[derive(Debug)]
pub enum SmsProvider {
    /// Has no field for DLT IDs: it gets them when the sender is registered.
    Twilio,
    /// Takes the DLT IDs with each message.
    Exotel {
        /// The user name that belongs to the token.
        api_key: Secret,
    },
}

impl SmsProvider {
    /// The URL of the provider's API.
    pub fn url(&self) -> &'static str {
        match self {
            Self::Twilio => "https://api.twilio.com",
            Self::Exotel { .. } => "https://api.exotel.com",
        }
    }
}

/// An account at an SMS provider.
#[derive(Debug)]
pub struct SmsClient {
    api: Api,
    provider: SmsProvider,
    account_sid: Secret,
    authorization: Secret,
    from: String,
    /// The IDs in India's DLT registry, by the names in [`Self::DLT_IDS`]. Empty elsewhere.
    dlt: BTreeMap<String, String>,
}

impl SmsClient {
    /// The names of the bank's DLT entity ID and of its templates.
    pub const DLT_IDS: [&str; 6] = [
        "entity",
        "debit_en",
        "debit_hi",
        "debit_unconfirmed_en",
        "debit_unconfirmed_hi",
        "code_en",
    ];

    /// Builds a client. `from` is a number, a sender ID or the SID of a Twilio messaging service.
    pub fn new(
        (provider, endpoint): (SmsProvider, Endpoint),
        (account_sid, auth_token): (String, Secret),
        from: String,
        dlt: BTreeMap<String, String>,
    ) -> Self {
        let user = match &provider {
            SmsProvider::Twilio => account_sid.as_str(),
            SmsProvider::Exotel { api_key } => api_key.expose(),
        };
        let basic = BASE64.encode(format!("{user}:{}", auth_token.expose()).as_bytes());
        Self {
            authorization: Secret::new(format!("Basic {basic}")),
            api: Api::new(endpoint, &[&auth_token, &Secret::new(basic)]),
            provider,
            account_sid: Secret::new(account_sid),
            from,
            dlt,
        }
    }

    /// Whether each message must match a registered template.
    pub fn has_templates(&self) -> bool {
        !self.dlt.is_empty()
    }

    /// Whether a rejection blames the bank's credentials, balance or rate limit, and not the message.
    pub fn is_account_problem(rejection: &str) -> bool {
        ["(HTTP 401)", "(HTTP 429)"].iter().any(|it| rejection.ends_with(it))
    }

    /// Queues a message to a number in E.164 form. Repeating the call sends it again. `template` is
    /// one of [`Self::DLT_IDS`].
    pub fn send_sms(&self, to: &str, text: &str, template: &str) -> Result<Submitted, CallError> {
        let is_exotel = matches!(self.provider, SmsProvider::Exotel { .. });
        let is_service = self.from.starts_with("MG") && self.from.len() == 34;
        let sender = if is_service { "MessagingServiceSid" } else { "From" };
        let mut fields = vec![("To", to), (sender, self.from.as_str()), ("Body", text)];
        let account = api::segment(self.account_sid.expose());
        let path = if is_exotel {
            fields.push(("EncodingType", if text.is_ascii() { "plain" } else { "unicode" }));
            for (field, name) in [("DltEntityId", "entity"), ("DltTemplateId", template)] {
                fields.extend(self.dlt.get(name).map(|id| (field, id.as_str())));
            }
            format!("/v1/Accounts/{account}/Sms/send.json")
        } else {
            format!("/2010-04-01/Accounts/{account}/Messages.json")
        };
        let reply = self.api.send(
            Method::POST,
            &path,
            &[("authorization", self.authorization.expose())],
            ("application/x-www-form-urlencoded", api::form(&fields).as_bytes()),
        )?;
        let (body, message) = (&reply.body, &reply.body["SMSMessage"]);
        let error = body["more_info"].or(&body["code"]).or(&body["RestException"]);
        let not_sent = || {
            let cause = format!("{} (HTTP {})", self.api.explain(&reply), reply.status);
            Err(CallError::NotSent(cause.trim().to_owned()))
        };
        match (reply.status, body["status"].or(&message["Status"]).text()) {
            (200 | 201, "failed" | "undelivered" | "canceled") => Ok(self.api.rejected(&reply)),
            (200 | 201, _) if !body["sid"].or(&message["Sid"]).is_null() => Ok(Submitted::Accepted),
            // A request that exceeds the rate limit is not processed.
            (429, _) => Ok(self.api.rejected(&reply)),
            // After any other server error, the message may have gone out.
            (503, _) => not_sent(),
            // The account is inactive or has no balance.
            (403, _) if is_exotel => not_sent(),
            (400..=407 | 409..=499, _) if !error.is_null() => Ok(self.api.rejected(&reply)),
            _ => Err(self.api.unexpected(&reply)),
        }
    }
}
