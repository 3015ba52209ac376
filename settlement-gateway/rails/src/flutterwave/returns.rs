//! Refunds and chargebacks of Flutterwave deposits.
//!
//! Neither changes the deposit's status, and both name it by Flutterwave's IDs: the transaction's ID
//! or its `flw_ref`.

use super::{DAY, Flutterwave, dates, seconds, status};
use crate::json::Json;
use crate::{CallError, Report, Return, ReturnKind, Status, api, decimal};

const CHARGEBACKS: &str = "/v3/chargebacks";
const REFUNDS: &str = "/v3/refunds";

/// Prefixes of the keys that stand for a reference until it is resolved.
const BY_ID: &str = "transaction_id:";
const BY_FLW_REF: &str = "flw_ref:";

/// Maximum length of a key, in bytes, as for a reference.
const KEY_BYTES_MAX: usize = 128;

/// How long after a deposit to look for its refunds, in seconds.
const REFUND_DELAY_MAX: u64 = 730 * DAY;

/// Returns the key for a webhook that names no reference.
pub(super) fn webhook_key(event: &Json) -> Option<String> {
    let data = event["data"].or(event);
    let by_id = transaction_id(data).string().map(|it| format!("{BY_ID}{it}"));
    let key = by_id.or_else(|| Some(format!("{BY_FLW_REF}{}", flw_ref(data).string()?)));
    key.filter(|it| it.len() <= KEY_BYTES_MAX)
}

fn transaction_id(row: &Json) -> &Json {
    row["transaction_id"].or(&row["tx_id"]).or(&row["TransactionId"])
}

fn flw_ref(row: &Json) -> &Json {
    row["flw_ref"].or(&row["FlwRef"])
}

impl Flutterwave {
    pub(super) fn resolve(&self, key: &str) -> Result<Option<String>, CallError> {
        if let Some(id) = key.strip_prefix(BY_ID) {
            return Ok(self.deposit_by_id(id)?.and_then(|it| it["tx_ref"].string()));
        }
        let Some(wanted) = key.strip_prefix(BY_FLW_REF) else { return Ok(Some(key.to_owned())) };
        for path in [CHARGEBACKS, REFUNDS] {
            let keep = |row: &Json| (flw_ref(row).text() == wanted).then(|| row.clone());
            if let Some(row) = self.pages(path, &[("flw_ref", wanted)], keep)?.first() {
                return match row["tx_ref"].string() {
                    Some(reference) => Ok(Some(reference)),
                    None => Ok(self.deposit_of(row)?.and_then(|it| it["tx_ref"].string())),
                };
            }
        }
        Ok(None)
    }

    pub(super) fn returns_of(
        &self,
        reference: &str,
        report: &Report,
    ) -> Result<Vec<Return>, CallError> {
        let verified = self.deposit(reference)?.ok_or_else(api::other_reference)?;
        let mut attempts = self.attempts(verified)?;
        let is_reported = |it: &Json| it["id"].text() == report.provider_id;
        attempts.retain(|it| {
            let amount = decimal::decode(it["amount"].text(), it["currency"].text());
            is_reported(it) || status(it) == Status::Succeeded && amount == report.amount
        });
        attempts.sort_by_key(|it| it["id"].text().to_owned());
        // A checkout that was paid twice is credited once, so refunding the surplus takes nothing
        // from the customer. The attempt that has lost least counts as the deposit.
        let lost = |returns: &Vec<Return>| -> u128 {
            let counted = returns.iter().filter(|it| it.status != Status::Failed);
            counted.map(|it| u128::from(it.amount_minor.unwrap_or(u64::MAX))).sum()
        };
        let all = attempts.iter().map(|it| self.returns_of_attempt(it));
        Ok(all.collect::<Result<Vec<_>, _>>()?.into_iter().min_by_key(lost).unwrap_or_default())
    }

    fn returns_of_attempt(&self, deposit: &Json) -> Result<Vec<Return>, CallError> {
        let (id, reference) = (deposit["id"].text(), deposit["flw_ref"].text());
        let read = |kind, row: &Json| {
            let is_ours = match transaction_id(row).string() {
                Some(other) => other == id,
                None => flw_ref(row).string().is_some_and(|it| it == reference),
            };
            is_ours.then(|| self.read_return(kind, row, deposit))
        };
        let created_at = seconds(&deposit["created_at"]).unwrap_or(0);
        let (from, to) = dates(created_at, created_at + REFUND_DELAY_MAX);
        let query = [("flw_ref", reference)];
        let mut all = self.pages(CHARGEBACKS, &query, |it| read(ReturnKind::Chargeback, it))?;
        let query = [("id", id), ("from", &from), ("to", &to)];
        all.extend(self.pages(REFUNDS, &query, |it| read(ReturnKind::Refund, it))?);
        Ok(all)
    }

    pub(super) fn returns_between(&self, from: u64, until: u64) -> Result<Vec<Return>, CallError> {
        let (first, last) = dates(from, until);
        let keep = |row: &Json| {
            let is_wanted =
                seconds(&row["created_at"]).is_none_or(|at| (from..until).contains(&at));
            is_wanted.then(|| row.clone())
        };
        let mut all = Vec::new();
        for (path, kind) in [(CHARGEBACKS, ReturnKind::Chargeback), (REFUNDS, ReturnKind::Refund)] {
            for row in self.pages(path, &[("from", &first), ("to", &last)], keep)? {
                // Only the deposit states the currency, and the reference of a refund.
                let deposit = self.deposit_of(&row)?;
                all.push(self.read_return(kind, &row, deposit.as_ref().unwrap_or(&row)));
            }
        }
        Ok(all)
    }

    /// Fetches the deposit that a refund or chargeback names.
    fn deposit_of(&self, row: &Json) -> Result<Option<Json>, CallError> {
        match (transaction_id(row).string(), row["tx_ref"].string()) {
            (Some(id), _) => self.deposit_by_id(&id),
            (None, Some(reference)) => self.deposit(&reference),
            (None, None) => Ok(None),
        }
    }

    fn deposit_by_id(&self, id: &str) -> Result<Option<Json>, CallError> {
        let Ok(number) = id.parse::<u64>() else { return Ok(None) };
        self.verify(&format!("/v3/transactions/{number}/verify"), &[], ("id", id))
    }

    fn read_return(&self, kind: ReturnKind, row: &Json, deposit: &Json) -> Return {
        let word = row["status"].text().to_lowercase();
        let (name, amount) = match kind {
            ReturnKind::Chargeback => ("chargeback", &row["amount"]),
            ReturnKind::Refund => ("refund", row["amount_refunded"].or(&row["AmountRefunded"])),
        };
        let status = match (kind, word.as_str()) {
            (ReturnKind::Chargeback, "lost" | "accepted") | (ReturnKind::Refund, "successful") => {
                Status::Succeeded
            }
            (ReturnKind::Chargeback, "won" | "reversed") | (ReturnKind::Refund, "failed") => {
                Status::Failed
            }
            // From `completed` on, the money has left the bank's balance. A suffix such as `-mpgs`
            // says how it reached the payer.
            (ReturnKind::Refund, word) if word.starts_with("completed") => Status::Succeeded,
            // This includes `declined`, which means that the bank has contested the chargeback.
            _ => Status::Pending,
        };
        Return {
            reference: deposit["tx_ref"].or(flw_ref(row)).text().to_owned(),
            // Refunds and chargebacks are numbered separately.
            provider_id: format!("{name}-{}", self.api.quote(row["id"].text())),
            kind,
            status,
            amount_minor: decimal::decode(amount.text(), deposit["currency"].text())
                .map(|it| it.minor),
            // A refund leaves the balance when it is created. A chargeback's only time is the start
            // of the dispute.
            changed_at: seconds(&row["created_at"])
                .filter(|_| kind == ReturnKind::Refund && status == Status::Succeeded),
            message: self.api.quote(row["comment"].or(&row["comments"]).text()),
        }
    }
}
