//! The client for VTpass: airtime and data plans for Nigerian numbers.
//!
//! The codes are those of <https://www.vtpass.com/documentation/response-codes/>, which asks
//! clients to requery after any other reply.

use crate::api::{self, Api, Reply};
use crate::decimal::Precise;
use crate::json::Json;
use crate::{
    Adapter, Balance, CallError, Destination, Endpoint, Lookup, Product, Record, Report, Request,
    Secret, Service, Status, Submitted, WebhookError, decimal,
};
use jiff::Timestamp;
use serde::Serialize;
use serde_json::json;
use serde_json::value::RawValue;
use ureq::http::Method;

const CURRENCY: &str = "NGN";

/// Lagos is on UTC+1 all year.
const LAGOS_OFFSET_SECONDS: u64 = 3600;

/// Maximum services read per category. VTpass lists about ten, and each data service needs an extra
/// request.
const SERVICES_MAX: usize = 32;

/// Response codes that definitely reject a purchase. Code 019 (duplicate within 30 seconds) is
/// omitted, because the earlier purchase may be a previous attempt at this one.
const REFUSALS: [&str; 21] = [
    "010", "011", "012", "013", "016", "017", "018", "021", "022", "023", "024", "027", "028",
    "030", "031", "032", "034", "035", "085", "087", "091",
];

/// Response codes that blame the bank's account: a low wallet, a locked, suspended or inactive
/// account, no API access, an address or product that is not whitelisted, and wrong credentials.
const ACCOUNT_PROBLEMS: [&str; 8] = ["018", "021", "022", "023", "024", "027", "028", "087"];

/// A client for one VTpass account.
///
/// A reference starts with a date, and VTpass accepts it only on that day. A request that is resent
/// after midnight in Lagos is therefore rejected.
#[derive(Debug)]
pub struct Vtpass {
    api: Api,
    api_key: Secret,
    public_key: Secret,
    secret_key: Secret,
    webhook_secret: Secret,
}

#[derive(Serialize)]
struct Purchase<'a> {
    request_id: &'a str,
    #[serde(rename = "serviceID")]
    service: &'a str,
    amount: Box<RawValue>,
    phone: &'a str,
    #[serde(rename = "billersCode", skip_serializing_if = "Option::is_none")]
    subscriber: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    variation_code: Option<&'a str>,
}

impl Vtpass {
    /// The production base URL.
    pub const URL: &str = "https://vtpass.com";

    /// Builds a client. VTpass does not sign callbacks, so the callback URL carries `webhook_secret`
    /// as its `token` parameter, which the caller passes on as the header `token`.
    pub fn new(
        endpoint: Endpoint,
        api_key: Secret,
        public_key: Secret,
        secret_key: Secret,
        webhook_secret: Secret,
    ) -> Self {
        let api = Api::new(endpoint, &[&api_key, &public_key, &secret_key, &webhook_secret]);
        Self { api, api_key, public_key, secret_key, webhook_secret }
    }

    fn get(&self, path: &str, query: &[(&str, &str)]) -> Result<Reply, CallError> {
        let keys = [("api-key", self.api_key.expose()), ("public-key", self.public_key.expose())];
        self.api.get(path, query, &keys)
    }

    /// Posts a request for the payment `reference`, and fails if the reply names a different
    /// reference.
    fn post(&self, path: &str, reference: &str, body: &impl Serialize) -> Result<Reply, CallError> {
        let keys = [("api-key", self.api_key.expose()), ("secret-key", self.secret_key.expose())];
        let reply = self.api.send_json(Method::POST, path, &keys, body)?;
        match reply.body["requestId"].string() {
            Some(other) if other != reference => Err(api::other_reference()),
            _ => Ok(reply),
        }
    }

    fn category(&self, identifier: &str) -> Result<Vec<Service>, CallError> {
        let reply = self.get("/api/services", &[("identifier", identifier)])?;
        let rows = reply.body["content"].list().filter(|_| reply.status == 200);
        let read = |row: &Json| {
            Some(Service {
                id: row["serviceID"].string()?,
                name: row["name"].string()?,
                // VTpass misspells this field name, so accept both spellings.
                min_minor: kobo(row["minimium_amount"].or(&row["minimum_amount"])),
                max_minor: kobo(&row["maximum_amount"]),
                products: Vec::new(),
            })
        };
        let rows = rows.ok_or_else(|| self.api.unexpected(&reply))?;
        Ok(rows.iter().filter_map(read).take(SERVICES_MAX).collect())
    }

    fn products(&self, service: &str) -> Result<Vec<Product>, CallError> {
        let reply = self.get("/api/service-variations", &[("serviceID", service)])?;
        if reply.status != 200 {
            return Err(self.api.unexpected(&reply));
        }
        let content = &reply.body["content"];
        let read = |row: &Json| {
            Some(Product {
                id: row["variation_code"].string()?,
                name: row["name"].string()?,
                price_minor: kobo(&row["variation_amount"])?,
            })
        };
        // VTpass documents both spellings of this field name.
        let rows = content["variations"].or(&content["varations"]).list().unwrap_or_default();
        Ok(rows.iter().filter_map(read).collect())
    }
}

impl Adapter for Vtpass {
    fn reference(&self, id: &[u8; 16], created_at: u64) -> String {
        let local = i64::try_from(created_at.saturating_add(LAGOS_OFFSET_SECONDS)).ok();
        let local = local.and_then(|it| Timestamp::from_second(it).ok()).unwrap_or(Timestamp::MAX);
        format!("{}{:032x}", local.strftime("%Y%m%d%H%M"), u128::from_be_bytes(*id))
    }

    fn submit(&self, request: &Request) -> Result<Submitted, CallError> {
        let rejected = |reason: &str| Ok(Submitted::Rejected(self.api.quote(reason)));
        let Destination::Phone { service, phone, product } = &request.destination else {
            return rejected("VTpass cannot pay this destination");
        };
        let Some(phone) = phone.strip_prefix("+234").map(|it| format!("0{it}")) else {
            return rejected("VTpass serves only Nigerian numbers");
        };
        let amount = decimal::encode(&request.amount);
        let Some(amount) = amount.filter(|_| request.amount.currency == CURRENCY) else {
            return rejected("VTpass accepts only NGN");
        };
        let purchase = Purchase {
            request_id: &request.reference,
            service,
            amount,
            phone: &phone,
            subscriber: product.as_ref().map(|_| phone.as_str()),
            variation_code: product.as_deref(),
        };
        let reply = self.post("/api/pay", &request.reference, &purchase)?;
        let is_recorded = !reply.body["content"]["transactions"]["status"].is_null();
        match (reply.status, reply.body["code"].text()) {
            (200, "000" | "099" | "040") | (200 | 400, "014") => Ok(Submitted::Accepted),
            (200, "016") if is_recorded => Ok(Submitted::Accepted),
            (200 | 400 | 401 | 403, code) if REFUSALS.contains(&code) && !is_recorded => {
                Ok(self.api.rejected(&reply))
            }
            _ => Err(self.api.unexpected(&reply)),
        }
    }

    fn query(&self, lookup: &Lookup) -> Result<Option<Report>, CallError> {
        Ok(self.query_record(lookup)?.map(|it| it.report))
    }

    fn query_record(&self, lookup: &Lookup) -> Result<Option<Record>, CallError> {
        let reference = &lookup.reference;
        let reply = self.post("/api/requery", reference, &json!({ "request_id": reference }))?;
        let (body, record) = (&reply.body, &reply.body["content"]["transactions"]);
        let status = match (reply.status, body["code"].text(), record["status"].text()) {
            (200 | 400, "015", "") => return Ok(None),
            (200, "000" | "001", "delivered") => Status::Succeeded,
            (200, "000" | "001", "failed" | "reversed")
            | (200, "016" | "040" | "091", "failed" | "reversed" | "") => Status::Failed,
            // Code 044 ("resolved") does not say whether the payment succeeded, so treat it as
            // pending.
            (200, "000" | "001" | "016" | "040" | "044" | "089" | "091" | "099", _) => {
                Status::Pending
            }
            _ => return Err(self.api.unexpected(&reply)),
        };
        if status != Status::Pending && body["requestId"].text() != reference {
            return Err(api::other_reference());
        }
        // Prefer the transaction record's amount, because the top-level amount of a reversal is net
        // of commission.
        let amount = record["amount"].or(&record["unit_price"]).or(&body["amount"]);
        let report = Report {
            payee: None,
            reference: reference.clone(),
            provider_id: self.api.quote(record["transactionId"].text()),
            status,
            amount: decimal::decode(amount.text(), CURRENCY),
            message: self.api.quote(body["response_description"].text()),
        };
        let costs = costs(amount, record).filter(|_| status != Status::Failed);
        let (charge_minor, commission_minor) = costs.unzip();
        Ok(Some(Record {
            report,
            charge_minor,
            commission_minor,
            direction: Some(crate::Direction::Out),
            changed_at: None,
        }))
    }

    fn balances(&self) -> Result<Vec<Balance>, CallError> {
        let reply = self.get("/api/balance", &[])?;
        let balance = Precise::parse(reply.body["contents"]["balance"].text(), CURRENCY);
        match (reply.status, balance.and_then(Precise::signed)) {
            (200, Some(minor)) => {
                let currency = CURRENCY.to_owned();
                Ok(vec![Balance { currency, total_minor: minor, available_minor: minor }])
            }
            (404, _) => Ok(Vec::new()),
            _ => Err(self.api.unexpected(&reply)),
        }
    }

    fn is_account_problem(&self, message: &str) -> bool {
        api::is_access_denied(message)
            || ACCOUNT_PROBLEMS.iter().any(|it| message.contains(&format!("(code {it})")))
            || api::mentions(&message.to_lowercase(), &["low wallet balance", "not whitelisted"])
    }

    fn check_service(&self, service: &str, currency: &str) -> Result<(), String> {
        let is_offered = (service, currency) == ("airtime", CURRENCY);
        if is_offered { Ok(()) } else { Err("VTpass sells only airtime in NGN".to_owned()) }
    }

    fn verify_webhook(
        &self,
        header: &dyn Fn(&str) -> Option<String>,
        body: &[u8],
    ) -> Result<Option<String>, WebhookError> {
        if !self.webhook_secret.matches(header("token").as_deref()) {
            return Err(WebhookError::Unauthenticated);
        }
        let event = Json::parse(body).ok_or(WebhookError::Malformed)?;
        let is_update = event["type"].text() == "transaction-update";
        Ok(event["data"]["requestId"].string().filter(|_| is_update))
    }

    fn webhook_reply(&self) -> &'static str {
        r#"{"response":"success"}"#
    }

    fn services(&self) -> Result<Vec<Service>, CallError> {
        let mut services = self.category("airtime")?;
        // Skip foreign airtime and broadband services such as `smile-direct`, which need more than
        // a phone number.
        services.retain(|it| it.id != "foreign-airtime");
        for service in self.category("data")?.into_iter().filter(|it| it.id.ends_with("-data")) {
            let products = self.products(&service.id)?;
            if !products.is_empty() {
                services.push(Service { products, ..service });
            }
        }
        Ok(services)
    }
}

/// Returns a purchase's charge and commission. The wallet pays `total_amount`, which is the amount
/// plus the convenience fee, less the commission.
fn costs(amount: &Json, record: &Json) -> Option<(u64, u64)> {
    let read = |it: &Json| Precise::parse(it.text(), CURRENCY);
    // VTpass misspells this field name, so accept both spellings.
    let fee = read(record["convinience_fee"].or(&record["convenience_fee"]));
    let (amount, fee) = (read(amount)?, fee.unwrap_or(Precise::ZERO));
    let total = read(&record["total_amount"])
        .or_else(|| Some(amount + fee - read(&record["commission"])?))?;
    // Round the net amount once, so that charge and commission add up to what the wallet paid.
    let net = (total - amount).signed()?;
    let charge = fee.signed()?.max(net).max(0);
    Some((charge.unsigned_abs(), charge.abs_diff(net)))
}

fn kobo(amount: &Json) -> Option<u64> {
    decimal::decode(amount.text(), CURRENCY).map(|it| it.minor)
}
