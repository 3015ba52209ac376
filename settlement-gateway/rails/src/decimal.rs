//! Converts providers' decimal amounts to and from minor units.

use crate::Money;
use serde_json::value::RawValue;

/// Returns the decimal places of an ISO 4217 currency.
pub(crate) fn exponent(currency: &str) -> Option<u32> {
    Some(iso_currency::Currency::from_code(currency)?.exponent().map_or(0, u32::from))
}

/// Parses an amount such as `1250.50`. Returns `None` unless it is a whole number of minor units.
pub(crate) fn decode(text: &str, currency: &str) -> Option<Money> {
    let minor = hundi_decimal::parse(text, exponent(currency)?).ok()?;
    let has_bare_point = text.starts_with('.') || text.ends_with('.');
    (!has_bare_point).then(|| Money { currency: currency.to_owned(), minor })
}

/// Writes a JSON number, without a fraction if the amount is whole. `None` for an unknown currency.
pub(crate) fn encode(amount: &Money) -> Option<Box<RawValue>> {
    let exponent = exponent(&amount.currency)?;
    let unit = 10_u64.checked_pow(exponent)?;
    let text = if amount.minor.is_multiple_of(unit) {
        (amount.minor / unit).to_string()
    } else {
        hundi_decimal::format(amount.minor, exponent)
    };
    RawValue::from_string(text).ok()
}
