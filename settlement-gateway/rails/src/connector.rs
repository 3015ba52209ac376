//! The client for a bank's own connector to a payment scheme, e-wallet or core banking system.
//!
//! `docs/reference/connector.md` specifies the protocol.

mod core_banking;

use crate::api::{self, Api, PAGES_MAX, REPORTS_MAX, Reply};
use crate::json::Json;
use crate::{
    Adapter, Balance, Bank, CallError, CoreBanking, Destination, Direction, Endpoint,
    LinkedAccount, Lookup, Money, Movement, MovementKind, REFUND_SCHEME, Record, Report, Request,
    Return, ReturnKind, Secret, Status, Submitted, WebhookError,
};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use ureq::http::{HeaderMap, Method};

/// The code for a problem with the bank's account at the scheme.
const ACCOUNT_UNAVAILABLE: &str = "account_unavailable";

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

    /// Fetches a payment and reads it. `None` if the connector does not know it.
    fn payment<T>(
        &self,
        reference: &str,
        read: impl FnOnce(&Json) -> Option<T>,
    ) -> Result<Option<T>, CallError> {
        let reply = self.get(&path(reference), &[])?;
        let found = match (reply.status, reply.body["error"].text(), read(&reply.body)) {
            (200, "", Some(found)) => Some(found),
            (404, "unknown_payment", _) => None,
            _ => return Err(self.api.unexpected(&reply)),
        };
        let is_ours = reply.body["reference"].text() == reference;
        if is_ours { Ok(found) } else { Err(api::other_reference()) }
    }

    /// Reads every page of the listing `name`. Only `payments` must exist.
    fn pages<T>(
        &self,
        name: &str,
        (from, until): (u64, u64),
        read: impl Fn(&Json) -> Option<T>,
    ) -> Result<Vec<T>, CallError> {
        let (from, until) = (from.to_string(), until.to_string());
        let (mut all, mut cursors) = (BTreeMap::new(), BTreeSet::new());
        let mut cursor: Option<String> = None;
        for _ in 0..PAGES_MAX {
            let mut query = vec![("from", from.as_str()), ("until", &until)];
            query.extend(cursor.as_deref().map(|it| ("cursor", it)));
            let reply = self.get(&format!("/{name}"), &query)?;
            if is_unsupported(reply.status) && cursor.is_none() && name != "payments" {
                return Ok(Vec::new());
            }
            let rows = reply.body[name].list().filter(|_| reply.status == 200);
            for row in rows.ok_or_else(|| self.api.unexpected(&reply))? {
                let unreadable = || {
                    let reference = self.api.quote(row["reference"].text());
                    CallError::Unknown(format!("{reference:?} in /{name} lacks a valid field"))
                };
                // Key by provider ID too, so that reconciliation sees both of two payments that
                // share a reference.
                let key = ["reference", "id"].map(|it| row[it].text().to_owned());
                all.insert(key, read(row).ok_or_else(unreadable)?);
            }
            cursor = reply.body["next"].string();
            let Some(next) = &cursor else { return Ok(all.into_values().collect()) };
            if !cursors.insert(next.clone()) || all.len() > REPORTS_MAX {
                break;
            }
        }
        Err(api::endless_listing())
    }

    fn record(&self, payment: &Json) -> Option<Record> {
        let report = Report {
            reference: payment["reference"].string()?,
            provider_id: self.api.quote(payment["id"].text()),
            status: status(payment)?,
            amount: money(payment),
            message: self.api.with_code(payment["message"].text(), payment["code"].text()),
            payee: payment["payee"].string().filter(|_| payment["direction"].text() == "in"),
        };
        let cost = |key| payment[key].number().filter(|_| report.status != Status::Failed);
        let (charge_minor, commission_minor) = (cost("charge_minor"), cost("commission_minor"));
        let direction = match payment["direction"].text() {
            "in" => Some(Direction::In),
            "out" => Some(Direction::Out),
            _ => None,
        };
        let changed_at = payment["changed_at"].number();
        Some(Record { report, charge_minor, commission_minor, direction, changed_at })
    }

    fn read_return(&self, reference: &str, row: &Json) -> Option<Return> {
        Some(Return {
            reference: reference.to_owned(),
            provider_id: self.api.quote(&row["id"].string()?),
            kind: match row["type"].text() {
                "refund" => ReturnKind::Refund,
                "chargeback" => ReturnKind::Chargeback,
                _ => return None,
            },
            status: status(row)?,
            amount_minor: row["amount_minor"].number(),
            changed_at: row["changed_at"].number(),
            message: self.api.quote(row["message"].text()),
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
        let linked = LinkedAccount::of(&request.destination);
        let destination = match &request.destination {
            Destination::Merchant { id, .. } if linked.is_some() => {
                json!({ "type": "linked_account", "id": id })
            }
            Destination::BankAccount { bank, account } => {
                json!({ "type": "bank_account", "bank": bank, "account": account })
            }
            Destination::Merchant { scheme, id, .. } if scheme == REFUND_SCHEME => {
                json!({ "type": "refund", "payment": id })
            }
            Destination::Merchant { scheme, id, name, code } => {
                json!({ "type": "merchant", "scheme": scheme, "id": id, "name": name, "code": code })
            }
            _ => return Ok(Submitted::Rejected("a connector cannot pay this destination".into())),
        };
        let mut body = json!({
            "amount_minor": request.amount.minor,
            "currency": request.amount.currency,
            "narration": request.narration,
            "destination": destination,
        });
        if let Some(LinkedAccount { customer, direction, .. }) = linked {
            body["direction"] = json!(if direction == Direction::In { "in" } else { "out" });
            body["customer"] = json!(customer);
        }
        let headers = [("authorization", self.authorization.expose())];
        let reply = self.api.send_json(Method::PUT, &path(&request.reference), &headers, &body)?;
        let is_ours = reply.body["reference"].text() == request.reference;
        match (reply.status, reply.body["error"].text()) {
            (200..=202, "") if is_ours => Ok(Submitted::Accepted),
            (422, "rejected") if is_ours => {
                Ok(Submitted::Rejected(self.api.quote(reply.body["message"].text())))
            }
            (422 | 503, ACCOUNT_UNAVAILABLE) if is_ours => Ok(self.api.rejected(&reply)),
            (401, "unauthorized") => Ok(self.api.rejected(&reply)),
            _ => Err(self.api.unexpected(&reply)),
        }
    }

    fn query(&self, lookup: &Lookup) -> Result<Option<Report>, CallError> {
        Ok(self.query_record(lookup)?.map(|it| it.report))
    }

    fn list(&self, from: u64, until: u64) -> Result<Option<Vec<Report>>, CallError> {
        self.pages("payments", (from, until), |it| Some(self.record(it)?.report)).map(Some)
    }

    fn query_record(&self, lookup: &Lookup) -> Result<Option<Record>, CallError> {
        self.payment(&lookup.reference, |it| self.record(it))
    }

    fn list_records(&self, from: u64, until: u64) -> Result<Option<Vec<Record>>, CallError> {
        self.pages("payments", (from, until), |it| self.record(it)).map(Some)
    }

    fn returns(&self, lookup: &Lookup, _: &Report, _: u64) -> Result<Vec<Return>, CallError> {
        let returns = self.payment(&lookup.reference, |payment| {
            let rows = &payment["returns"];
            let rows = if rows.is_null() { &[] } else { rows.list()? };
            rows.iter().map(|it| self.read_return(&lookup.reference, it)).collect()
        });
        returns?.ok_or_else(api::other_reference)
    }

    fn list_returns(&self, from: u64, until: u64) -> Result<Vec<Return>, CallError> {
        self.pages("returns", (from, until), |it| self.read_return(&it["reference"].string()?, it))
    }

    fn movements(&self, from: u64, until: u64) -> Result<Vec<Movement>, CallError> {
        let mut all = self.pages("movements", (from, until), movement)?;
        all.retain(|it| (from..until).contains(&it.at));
        Ok(all)
    }

    fn balances(&self) -> Result<Vec<Balance>, CallError> {
        let reply = self.get("/balances", &[])?;
        if is_unsupported(reply.status) {
            return Ok(Vec::new());
        }
        let read = |row: &Json| {
            Some(Balance {
                currency: row["currency"].string()?,
                total_minor: row["total_minor"].number()?,
                available_minor: row["available_minor"].or(&row["total_minor"]).number()?,
            })
        };
        let rows = reply.body["balances"].list().filter(|_| reply.status == 200);
        rows.and_then(|it| it.iter().map(read).collect()).ok_or_else(|| self.api.unexpected(&reply))
    }

    fn is_account_problem(&self, message: &str) -> bool {
        api::is_access_denied(message) || message.contains(&format!("(code {ACCOUNT_UNAVAILABLE})"))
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

    fn core_banking(&self) -> Option<&dyn CoreBanking> {
        Some(self)
    }
}

/// Whether a status says that the connector lacks an optional route.
fn is_unsupported(status: u16) -> bool {
    matches!(status, 404 | 405 | 501)
}

fn money(row: &Json) -> Option<Money> {
    Some(Money { currency: row["currency"].string()?, minor: row["amount_minor"].number()? })
}

fn status(row: &Json) -> Option<Status> {
    Some(match row["status"].string()?.as_str() {
        "succeeded" => Status::Succeeded,
        "failed" => Status::Failed,
        _ => Status::Pending,
    })
}

fn movement(row: &Json) -> Option<Movement> {
    let charge = &row["charge_minor"];
    Some(Movement {
        reference: row["reference"].string()?,
        kind: match row["type"].text() {
            "top_up" => MovementKind::TopUp,
            "settlement" => MovementKind::Settlement,
            "charge" => MovementKind::Charge,
            _ => return None,
        },
        amount: money(row)?,
        charge_minor: if charge.is_null() { 0 } else { charge.number()? },
        at: row["at"].number()?,
    })
}

fn path(reference: &str) -> String {
    format!("/payments/{}", api::segment(reference))
}
