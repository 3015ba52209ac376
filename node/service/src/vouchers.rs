//! Voucher signing and verification ([`hundi_ledger::voucher`]) with the phone's key and the bank's
//! certificates. The page stores and submits the vouchers.

use crate::Refusal;
use crate::reason::COPIED;
use hundi_engine::wallet::WalletUnavailable;
use hundi_engine::{Engine, Keys};
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::Currency;
use hundi_ledger::record::Signed;
use hundi_ledger::sign::SecretKey;
use hundi_ledger::voucher::{Claim, Code, Shop, Voucher, VoucherCodeError, key_of};
use serde::Deserialize;
use serde_json::{Value, json};

/// Path prefix of the voucher routes.
pub const PATH: &str = "/v1/vouchers/";

#[derive(Deserialize)]
struct VoucherRequest {
    text: String,
    /// This phone's currency; required for the `take` action.
    currency: Option<String>,
    /// The shop's author ID; required for the `sign` action.
    payee: Option<String>,
}

fn refused(why: VoucherCodeError) -> Refusal {
    Refusal::conflict(why).because(Some(match why {
        VoucherCodeError::Unread => "voucher-unread",
        VoucherCodeError::OtherBank => "voucher-other-bank",
        VoucherCodeError::Forged => "voucher-forged",
        VoucherCodeError::NewKey => "voucher-new-key",
        VoucherCodeError::Currency => "voucher-currency",
        VoucherCodeError::OtherShop => "voucher-other-shop",
        VoucherCodeError::Over => "voucher-over",
        VoucherCodeError::OverByClock => "voucher-over-by-clock",
        VoucherCodeError::Clock => "voucher-clock",
    }))
}

/// Handles a voucher action and returns the code's details. `take` creates a claim from a scanned
/// voucher, `sign` signs a paper voucher, or one bound to this device, over to a shop, and `read`
/// verifies any code's signatures. A voucher that is not signed over yet has no `payee`.
///
/// # Errors
/// Fails if the code is unreadable, forged, expired or not valid for this device.
pub fn answer(
    engine: &Engine,
    keys: &Keys,
    now: u32,
    what: &str,
    body: Value,
) -> Result<Value, Refusal> {
    let VoucherRequest { text, currency, payee } =
        serde_json::from_value(body).map_err(Refusal::input)?;
    // A copy may have forgotten that it signed this voucher over to another shop.
    if what == "sign" && engine.is_copy() {
        return Err(Refusal::conflict(WalletUnavailable::Copied).because(Some(COPIED)));
    }
    let (replica, network, author) = (engine.replica(), engine.replica().network(), keys.author);
    let sign = |voucher: Signed<Voucher>, key: &SecretKey| {
        let payee: AuthorId = payee.unwrap_or_default().parse().map_err(Refusal::input)?;
        if payee.bank != voucher.bank {
            return Err(refused(VoucherCodeError::OtherBank));
        }
        Ok(Code::Claim(Claim::sign(&network, voucher, payee, key)))
    };
    let code = match (what, Code::read(&network, &text).map_err(refused)?) {
        ("take", code) => {
            let currency = Currency::new(&currency.unwrap_or_default()).map_err(Refusal::input)?;
            let shop = Shop { author, currency, now, bank_time: replica.bank_time(author.bank) };
            Code::Claim(code.take(replica.trust(), &shop).map_err(refused)?)
        }
        ("sign", Code::Bound(voucher)) if voucher.key == author.key => {
            sign(voucher, &keys.signing)?
        }
        ("sign", Code::Paper(voucher, secret)) => sign(voucher, &key_of(&secret))?,
        ("read", code) => {
            code.verify(replica.trust(), author.bank).map(|()| code).map_err(refused)?
        }
        ("sign", _) => return Err(Refusal::conflict("this voucher is not bound to this phone")),
        _ => return Err(Refusal::missing("the action must be `take`, `sign` or `read`")),
    };
    let (number, until, payee, outcome, voucher) = match &code {
        Code::Paper(it, _) | Code::Bound(it) => (it.number, it.until, None, None, Some(it)),
        Code::Claim(Claim { voucher: it, payee, .. }) => {
            (it.number, it.until, Some(*payee), None, Some(it))
        }
        Code::Answer(it) => (it.number, it.until, Some(it.payee), Some(it.outcome), None),
    };
    Ok(json!({
        "code": code.text(),
        "number": number.to_string(),
        "until": until,
        "payee": payee.map(|it| it.to_string()),
        "is_own": payee == Some(author),
        "outcome": outcome.map(|it| it.word()),
        "amount_minor": voucher.map(|it| it.amount.minor()),
        "is_bound": voucher.is_some_and(|it| it.is_bound),
    }))
}
