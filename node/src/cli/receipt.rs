//! The `receipt` command: shows the bank's receipt for an online payment, or accepts a payer's.

use super::account::{TEXT_MAX, sanitise};
use anyhow::anyhow;
use hundi_api::Done;
use hundi_api::app::RecordedReceipt;
use hundi_api::codes::{Code, ReceiptCode, VerifiedReceipt};
use hundi_api::customer::Login;
use hundi_api::wallet::{DecodedRequest, Link, Withdraw, Withdrawn};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::pasted::{pasted_whole, without_dashes};
use hundi_node::{duration, money, qr};
use serde_json::json;

/// Hexadecimal digits in the ID of an online payment.
const ONLINE_ID_DIGITS: usize = 32;

/// Folder in which earlier releases kept one empty file per accepted payment, named by its ID.
const ACCEPTED: &str = "receipts";

pub(super) fn receipt(
    client: &Client,
    text: &str,
    request: Option<String>,
) -> Result<Report, Failure> {
    let id = without_dashes(&pasted_whole(text));
    let is_id = id.len() == ONLINE_ID_DIGITS && id.bytes().all(|it| it.is_ascii_hexdigit());
    if is_id && request.is_none() { show(client, &id) } else { accept(client, text, request) }
}

fn show(client: &Client, id: &str) -> Result<Report, Failure> {
    let login: Login = client.post("/v1/logins/device", &Done {})?;
    let call = json!({ "path": format!("/v1/payments/{id}/receipt"), "token": login.token });
    let receipt: Response<ReceiptCode> = client.post("/v1/counter", &call)?;
    let picture = qr::for_reader(&receipt.code, client.dir());
    let picture =
        picture.map_err(|error| Failure::lacks(anyhow!("cannot make a QR code: {error}")))?;
    Ok(Report::answered(format!("{picture}\n{}\n", sanitise(&receipt.code, usize::MAX)), &receipt))
}

fn accept(client: &Client, text: &str, request: Option<String>) -> Result<Report, Failure> {
    let receipt: Response<VerifiedReceipt> =
        client.post("/v1/receipts/verify", &Code { text: text.to_owned() })?;
    let summary = summary(&receipt)?;
    let refuse = |why: &str| Err(Failure::refused(anyhow!("{why} ({summary})")));
    if let Some(uri) = request {
        let expected: DecodedRequest = client.post("/v1/requests/read", &Link { uri })?;
        let sale = (!expected.standing).then_some(expected.request);
        if receipt.request != sale || Some(receipt.amount_minor) < expected.amount_minor {
            return refuse(
                "this receipt does not pay that request: ask for the receipt of this purchase",
            );
        }
    }
    let recorded: RecordedReceipt = client.post("/v1/wallet/receipts", &json!({ "text": text }))?;
    if receipt.is_shared {
        let seen = if recorded.is_replay { ", and it was shown here before" } else { "" };
        return refuse(&format!(
            "the bank paid your account, but this receipt is as good at your other devices{seen}: \
             hand over goods only if nobody has"
        ));
    }
    if recorded.is_replay || client.dir().join(ACCEPTED).join(&receipt.payment).exists() {
        return refuse("you already accepted this receipt: nothing new was paid");
    }
    let note = match receipt.request.clone() {
        Some(request) if receipt.pays_request => {
            // Withdraw the request, so that a second payment of it is returned to its payer.
            let _: Withdrawn = client.post("/v1/requests/withdraw", &Withdraw { request })?;
            ""
        }
        Some(_) => "Warning: its request was for more, or is already paid or cancelled.\n",
        None => "",
    };
    Ok(Report::answered(
        format!("the bank paid you {summary}\n{}\n{note}", receipt.payment),
        &receipt,
    ))
}

fn summary(receipt: &VerifiedReceipt) -> Result<String, Failure> {
    let currency = money::parse_currency(&receipt.currency).map_err(Failure::lacks)?;
    let payer = receipt.name.as_ref().map(|name| format!(" from {}", sanitise(name, TEXT_MAX)));
    let (amount, age) =
        (money::show(receipt.amount_minor, currency), duration::in_words(receipt.age_s));
    Ok(format!("{amount}{}, {age} ago", payer.unwrap_or_default()))
}
