//! Submits voucher claims to the bank while the wallet is closed. The page (`claims.js`) owns the
//! records, so nothing is written here: it submits them again, and gets the same answers.

use crate::app::lock;
use crate::device::Device;
use crate::node::Node;
use crate::page_store;
use hundi_ledger::sort::OrderBy;
use serde_json::{Value, json};

/// Number of claims in one request, as in `claims.js`.
const BATCH: usize = 40;
/// The rank of a claim that no box has ranked, as in `claims.js`.
const UNRANKED: u64 = 100;

/// Returns the claims without an answer, in order of rank, so that the first shop is paid.
pub(crate) fn open_claims(node: &Node) -> Vec<Value> {
    let mut cached = lock(&node.open_claims);
    if cached.is_none()
        && let Ok(mut claims) = page_store::records(&node.settings.dir, &node.key, "claims")
    {
        claims.retain(|it| it["outcome"].is_null());
        claims.order_by(|it| it["rank"].as_u64().unwrap_or(UNRANKED));
        *cached = Some(claims);
    }
    cached.as_deref().unwrap_or_default().to_vec()
}

/// Submits the open claims, and forgets those that the bank answers.
pub(crate) async fn submit(node: &Node, device: &Device) {
    if !node.facts().has_internet() {
        return;
    }
    for batch in open_claims(node).chunks(BATCH) {
        let codes = Vec::from_iter(batch.iter().filter_map(|it| it["code"].as_str()));
        let query = json!({ "about": codes.join(" ") });
        // A later batch must not overtake one that has failed.
        let Ok(response) = device.api.call("/v1/account/vouchers", Some(query)).await else {
            return;
        };
        for code in response["codes"].as_array().cloned().unwrap_or_default() {
            let read = device.api.call("/v1/vouchers/read", Some(json!({ "text": code }))).await;
            if let Ok(answer) = read
                && let Some(claims) = lock(&node.open_claims).as_mut()
            {
                claims.retain(|it| {
                    it["number"] != answer["number"] || it["payee"] != answer["payee"]
                });
            }
        }
    }
}
