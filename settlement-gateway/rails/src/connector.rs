//! The client for a bank's own connector to an instant-payment scheme or e-wallet.
//!
//! `docs/reference/connector.md` specifies the protocol.

use crate::api::{self, Api, PAGES_MAX, REPORTS_MAX, Reply};
use crate::json::Json;
use crate::{
    Adapter, Bank, CallError, Destination, Endpoint, Lookup, Money, Report, Request, Secret,
    Status, Submitted, WebhookError,
};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use ureq::http::{HeaderMap, Method};

/// A client for a bank's connector service, which pays merchants and bank accounts through an
/// external scheme.
#[derive(Debug)]
pub struct Connector {
    api: Api,
    authorization: Secret,
    webhook_secret: Secret,
}

impl Connector {
    /// Builds a client. `webhook_secret` is a Standard Webhooks secret: `whsec_` and Base64.
    pub fn new(endpoint: Endpoint, api_key: Secret, webhook_secret: Secret) -> Self {
        Self {
            api: Api::new(endpoint, &[&api_key, &webhook_secret]),
            authorization: Secret::new(format!("Bearer {}", api_key.expose())),
            webhook_secret,
        }
    }

    fn get(&self, path: &str, query: &[(&str, &str)]) -> Result<Reply, CallError> {
        self.api.get(path, query, &[("authorization", self.authorization.expose())])
    }

    fn report(&self, payment: &Json) -> Option<Report> {
        let minor = payment["amount_minor"].text().parse().ok();
        let amount = payment["currency"].string().zip(minor);
        Some(Report {
            reference: payment["reference"].string()?,
            provider_id: self.api.quote(payment["id"].text()),
            status: match payment["status"].string()?.as_str() {
                "succeeded" => Status::Succeeded,
                "failed" => Status::Failed,
                _ => Status::Pending,
            },
            amount: amount.map(|(currency, minor)| Money { currency, minor }),
            message: self.api.quote(payment["message"].text()),
            payee: payment["payee"].string().filter(|_| payment["direction"].text() == "in"),
        })
    }

    fn authenticate(&self, header: &dyn Fn(&str) -> Option<String>, body: &[u8]) -> Option<()> {
        let secret = self.webhook_secret.expose();
        // Reject an empty webhook secret, since anyone could sign with it.
        if secret.trim_start_matches("whsec_").is_empty() {
            return None;
        }
        // Reject extreme timestamps, which would overflow in `standardwebhooks`.
        header("webhook-timestamp")?.parse::<u32>().ok()?;
        let mut headers = HeaderMap::new();
        for name in ["webhook-id", "webhook-timestamp", "webhook-signature"] {
            headers.insert(name, header(name)?.parse().ok()?);
        }
        standardwebhooks::Webhook::new(secret).ok()?.verify(body, &headers).ok()
    }
}

impl Adapter for Connector {
    fn submit(&self, request: &Request) -> Result<Submitted, CallError> {
        let destination = match &request.destination {
            Destination::BankAccount { bank, account } => {
                json!({ "type": "bank_account", "bank": bank, "account": account })
            }
            Destination::Merchant { scheme, id, name, code } => {
                json!({ "type": "merchant", "scheme": scheme, "id": id, "name": name, "code": code })
            }
            _ => return Ok(Submitted::Rejected("a connector cannot pay this destination".into())),
        };
        let body = json!({
            "amount_minor": request.amount.minor,
            "currency": request.amount.currency,
            "narration": request.narration,
            "destination": destination,
        });
        let headers = [("authorization", self.authorization.expose())];
        let reply = self.api.send_json(Method::PUT, &path(&request.reference), &headers, &body)?;
        let is_ours = reply.body["reference"].text() == request.reference;
        match (reply.status, reply.body["error"].text()) {
            (200..=202, "") if is_ours => Ok(Submitted::Accepted),
            (422, "rejected") if is_ours => {
                Ok(Submitted::Rejected(self.api.quote(reply.body["message"].text())))
            }
            (401, "unauthorized") => Ok(Submitted::Rejected("the API key was refused".into())),
            _ => Err(self.api.unexpected(&reply)),
        }
    }

    fn query(&self, lookup: &Lookup) -> Result<Option<Report>, CallError> {
        let reply = self.get(&path(&lookup.reference), &[])?;
        let found = match (reply.status, reply.body["error"].text(), self.report(&reply.body)) {
            (200, "", Some(report)) => Some(report),
            (404, "unknown_payment", _) => None,
            _ => return Err(self.api.unexpected(&reply)),
        };
        let is_ours = reply.body["reference"].text() == lookup.reference;
        if is_ours { Ok(found) } else { Err(api::other_reference()) }
    }

    fn list(&self, from: u64, until: u64) -> Result<Option<Vec<Report>>, CallError> {
        let (from, until) = (from.to_string(), until.to_string());
        let (mut reports, mut cursors) = (BTreeMap::new(), BTreeSet::new());
        let mut cursor: Option<String> = None;
        for _ in 0..PAGES_MAX {
            let mut query = vec![("from", from.as_str()), ("until", &until)];
            query.extend(cursor.as_deref().map(|it| ("cursor", it)));
            let reply = self.get("/payments", &query)?;
            let rows = reply.body["payments"].list().filter(|_| reply.status == 200);
            for row in rows.ok_or_else(|| self.api.unexpected(&reply))? {
                let report = self.report(row).ok_or_else(|| self.api.unexpected(&reply))?;
                // Key by provider ID too, so that reconciliation sees both of two payments that
                // share a reference.
                reports.insert((report.reference.clone(), report.provider_id.clone()), report);
            }
            cursor = reply.body["next"].string();
            let Some(next) = &cursor else { return Ok(Some(reports.into_values().collect())) };
            if !cursors.insert(next.clone()) || reports.len() > REPORTS_MAX {
                break;
            }
        }
        Err(api::endless_listing())
    }

    fn verify_webhook(
        &self,
        header: &dyn Fn(&str) -> Option<String>,
        body: &[u8],
    ) -> Result<Option<String>, WebhookError> {
        self.authenticate(header, body).ok_or(WebhookError::Unauthenticated)?;
        Ok(Json::parse(body).ok_or(WebhookError::Malformed)?["data"]["reference"].string())
    }

    fn banks(&self, currency: &str) -> Result<Vec<Bank>, CallError> {
        let reply = self.get("/banks", &[("currency", currency)])?;
        let banks = api::read_banks(&reply.body["banks"]).filter(|_| reply.status == 200);
        banks.ok_or_else(|| self.api.unexpected(&reply))
    }

    fn account_name(&self, bank: &str, account: &str) -> Result<Option<String>, CallError> {
        let reply = self.get("/accounts", &[("bank", bank), ("account", account)])?;
        match (reply.status, reply.body["error"].text(), reply.body["name"].string()) {
            (200, "", Some(name)) => Ok(Some(self.api.quote(&name))),
            (404, "unknown_account", _) => Ok(None),
            _ => Err(self.api.unexpected(&reply)),
        }
    }
}

fn path(reference: &str) -> String {
    format!("/payments/{}", api::segment(reference))
}
