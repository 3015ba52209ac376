//! The connector's routes for a core banking system, other than transfers.

use super::{Connector, is_unsupported};
use crate::api;
use crate::{CallError, CoreAccount, CoreBanking, EntryOutcome, LedgerEntry};
use serde_json::{Value, json};
use ureq::http::Method;

impl CoreBanking for Connector {
    fn account(&self, number: &str) -> Result<Option<CoreAccount>, CallError> {
        let reply = self.get("/core-accounts", &[("number", number)])?;
        let body = &reply.body;
        let text = |key: &str| Some(self.api.quote(&body[key].string()?));
        let read = || {
            Some(CoreAccount {
                id: body["id"].string()?,
                number: text("number")?,
                name: text("name")?,
                currency: text("currency")?,
                is_active: body["is_active"].text().parse().ok()?,
                step_minor: body["step_minor"].number().unwrap_or(1).max(1),
            })
        };
        match (reply.status, body["error"].text()) {
            (200, "") => read().map(Some).ok_or_else(|| {
                let fields = "id, number, name, currency or is_active";
                CallError::Unknown(format!("the reply of /core-accounts lacks a valid {fields}"))
            }),
            (404, "unknown_account") => Ok(None),
            _ => Err(self.api.unexpected(&reply)),
        }
    }

    fn post_entry(&self, entry: &LedgerEntry) -> Result<EntryOutcome, CallError> {
        let lines = entry.lines.iter().map(|(account, debit)| {
            let [debit, credit] = [*debit.max(&0), *debit.min(&0)].map(i64::unsigned_abs);
            json!({ "account": account, "debit_minor": debit, "credit_minor": credit })
        });
        let body = json!({
            "date": entry.date.to_string(),
            "currency": entry.currency,
            "lines": Value::from_iter(lines),
        });
        let path = format!("/ledger-entries/{}", api::segment(&entry.reference));
        let headers = [("authorization", self.authorization.expose())];
        let reply = self.api.send_json(Method::PUT, &path, &headers, &body)?;
        let text = |key: &str| reply.body[key].text();
        let is_ours = text("reference") == entry.reference;
        match (reply.status, text("error"), text("status")) {
            (200..=202, "", "posted") if is_ours => {
                Ok(EntryOutcome::Posted(self.api.quote(text("id"))))
            }
            (200..=202, "", "pending") if is_ours => Ok(EntryOutcome::Pending),
            (422, "rejected", _) if is_ours => {
                Ok(EntryOutcome::Rejected(self.api.quote(text("message"))))
            }
            (status, ..) if is_unsupported(status) => Ok(EntryOutcome::Rejected(
                "the connector takes no ledger entries: load them into the core as CSV".to_owned(),
            )),
            _ => Err(self.api.unexpected(&reply)),
        }
    }

    fn clearing_balance(&self, currency: &str) -> Result<Option<i64>, CallError> {
        let reply = self.get("/clearing-balance", &[("currency", currency)])?;
        if is_unsupported(reply.status) {
            return Ok(None);
        }
        let is_valid = reply.status == 200 && reply.body["currency"].text() == currency;
        let balance = reply.body["balance_minor"].number().filter(|_| is_valid);
        balance.map(Some).ok_or_else(|| self.api.unexpected(&reply))
    }
}
