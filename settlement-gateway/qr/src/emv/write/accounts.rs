//! Writing of the merchant account information (tags 02 to 26). No account is ever dropped.

use super::Root;
use crate::emv::{registry, tag, tlv};
use crate::scheme::Market;
use crate::{MerchantAccount, MerchantCode, Scheme, WriteError, amount, expiry, text, upi};

pub(super) fn write(
    code: &MerchantCode,
    market: &Market,
    root: &mut Root,
) -> Result<(), WriteError> {
    for account in &code.accounts {
        let extra = WriteError::ExtraAccount(account.scheme);
        require(
            account,
            text::is_identifier(&account.id),
            "an ID of ASCII characters without spaces",
        )?;
        let is_local = account.scheme.currency() == Some(market.currency);
        let (tag, value) = match account.scheme {
            Scheme::Card => {
                (card_tag(account, market, root).ok_or(extra.clone())?, account.id.clone())
            }
            _ if !is_local => return Err(extra),
            Scheme::PayNow => (tag::FIRST_TEMPLATE, paynow(account, code)?),
            Scheme::BharatQr if registry::is_bank_account(&account.id) => {
                (tag::INDIAN_BANK_ACCOUNT, account.id.clone())
            }
            Scheme::BharatQr | Scheme::Upi => (tag::FIRST_TEMPLATE, npci(account, code)?),
            _ => (tag::FIRST_TEMPLATE, duitnow(account)?),
        };
        // An e-wallet account and its national scheme's account encode to the same template, so
        // they can share a tag.
        if *root.entry(tag).or_insert_with(|| value.clone()) != value {
            return Err(extra);
        }
    }
    if !root.contains_key(&tag::FIRST_TEMPLATE) && upi::minimum_minor(code).is_some() {
        let term = "a minimum or changeable amount without a UPI address";
        return Err(WriteError::UnsupportedTerm { scheme: Scheme::BharatQr, term });
    }
    Ok(())
}

fn duitnow(account: &MerchantAccount) -> Result<String, WriteError> {
    let given = account.acquirer.as_deref();
    let own =
        registry::WALLETS.iter().find(|(_, wallet)| *wallet == account.scheme).map(|(id, _)| *id);
    let is_consistent = own.zip(given).is_none_or(|(own, given)| own == given);
    require(account, is_consistent, "the wallet's own acquirer ID, or none")?;
    require(account, given.is_none_or(text::is_identifier), "an acquirer ID such as 501664")?;
    tlv::encode([(0, registry::DUITNOW), (1, own.or(given).unwrap_or_default()), (2, &account.id)])
}

fn paynow(account: &MerchantAccount, code: &MerchantCode) -> Result<String, WriteError> {
    let is_mobile = account.id.strip_prefix('+').is_some_and(text::is_digits);
    // A Singapore business number (UEN) always has a letter, so an all-digit ID is a mobile number
    // that lacks its country code.
    let is_uen = !account.id.starts_with('+') && !text::is_digits(&account.id);
    require(account, is_mobile || is_uen, "a UEN, or a mobile number with its country code (+65)")?;
    let is_editable = code.is_amount_editable || code.amount_minor.is_none();
    let expiry = code.expires_at.map(expiry::write_paynow).transpose()?.unwrap_or_default();
    tlv::encode([
        (0, registry::PAYNOW),
        (1, if is_mobile { "0" } else { "2" }),
        (2, &account.id),
        (3, if is_editable { "1" } else { "0" }),
        (4, &expiry),
    ])
}

fn npci(account: &MerchantAccount, code: &MerchantCode) -> Result<String, WriteError> {
    require(account, upi::is_address(&account.id), upi::ADDRESS_FORM)?;
    let minimum = upi::minimum_minor(code).map(|minor| amount::write("minimum amount", minor));
    let minimum = minimum.transpose()?.unwrap_or_default();
    tlv::encode([(0, registry::NPCI), (1, &account.id), (2, &minimum)])
}

/// Finds an unused top-level tag that is assigned to the account's card network.
fn card_tag(account: &MerchantAccount, market: &Market, root: &Root) -> Option<u8> {
    let network = account.acquirer.as_deref()?;
    (0..tag::FIRST_TEMPLATE).find(|tag| {
        registry::card_network(*tag, market.country) == Some(network) && !root.contains_key(tag)
    })
}

fn require(
    account: &MerchantAccount,
    holds: bool,
    expected: &'static str,
) -> Result<(), WriteError> {
    if holds { Ok(()) } else { Err(WriteError::Account { scheme: account.scheme, expected }) }
}
