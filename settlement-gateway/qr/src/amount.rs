//! Decimal amounts, converted to and from minor units without floating point.

use crate::limits::AMOUNT_MINOR_MAX;
use crate::{AmountError, ParseError, WriteError, text};
use hundi_decimal::{ParseError as DecimalError, written_places};

/// Parses a positive amount of a currency with `exponent` decimals.
pub(crate) fn parse(field: &'static str, value: &str, exponent: u32) -> Result<u64, ParseError> {
    to_minor(value.trim(), exponent).map_err(|cause| ParseError::Amount {
        field,
        value: text::excerpt(value),
        cause,
    })
}

/// Parses an amount, returning `None` if it is zero.
pub(crate) fn parse_or_zero(
    field: &'static str,
    value: &str,
    exponent: u32,
) -> Result<Option<u64>, ParseError> {
    match parse(field, value, exponent) {
        Err(ParseError::Amount { cause: AmountError::Zero, .. }) => Ok(None),
        result => result.map(Some),
    }
}

/// Formats an amount with two decimals, which is right for the currency of every scheme that can be
/// written.
pub(crate) fn write(field: &'static str, minor: u64) -> Result<String, WriteError> {
    if !(1..=AMOUNT_MINOR_MAX).contains(&minor) {
        return Err(WriteError::Amount(field));
    }
    Ok(hundi_decimal::format(minor, 2))
}

fn to_minor(value: &str, exponent: u32) -> Result<u64, AmountError> {
    match hundi_decimal::parse(value, exponent) {
        Err(DecimalError::NotANumber) => Err(AmountError::NotANumber),
        Err(DecimalError::TooManyDecimals) => Err(AmountError::TooManyDecimals),
        // Reject excess decimals even if they are zeros: "10.500" rupees may mean 10,500. Two are
        // always allowed, as in "500.00" yen.
        _ if written_places(value) > exponent.max(2) as usize => Err(AmountError::TooManyDecimals),
        Ok(0) => Err(AmountError::Zero),
        Ok(minor) => Ok(minor),
        Err(_) => Err(AmountError::TooLarge),
    }
}
