//! Writing of an EMVCo payload. `accounts` handles the parts that differ by scheme.

mod accounts;

use super::{CRC_HEADER, checksum, registry, tag, tlv};
use crate::limits::{CITY_CHARS_MAX, LABEL_CHARS_MAX, PAYLOAD_CHARS_MAX, UPI_REFERENCE_CHARS_MAX};
use crate::scheme::Market;
use crate::{MerchantCode, Scheme, Surcharge, WriteError, amount, text};
use iso_currency::Currency;
use std::collections::BTreeMap;

/// The payload's top-level values, ordered by tag.
type Root = BTreeMap<u8, String>;

pub(crate) fn write(
    code: &MerchantCode,
    scheme: Scheme,
    market: &Market,
) -> Result<String, WriteError> {
    let currency =
        Currency::from_code(market.currency).ok_or(WriteError::UnsupportedScheme(scheme))?;
    let name = text::ascii(&code.name, LABEL_CHARS_MAX).ok_or(WriteError::NoName)?;
    let city = text::ascii(&code.city, CITY_CHARS_MAX).unwrap_or_else(|| market.city.to_owned());
    let mut root = Root::from([
        // Malaysia's DuitNow standard (by PayNet) uses format version 02.
        (tag::FORMAT, if market.country == "MY" { "02" } else { "01" }.to_owned()),
        (tag::INITIATION, if code.is_single_use { "12" } else { "11" }.to_owned()),
        (tag::MCC, format!("{:04}", code.mcc.unwrap_or(market.mcc))),
        (tag::CURRENCY, format!("{:03}", currency.numeric())),
        (tag::COUNTRY, market.country.to_owned()),
        (tag::NAME, name),
        (tag::CITY, city),
        (tag::LANGUAGE, language_template(code)?),
    ]);
    accounts::write(code, market, &mut root)?;
    write_amounts(code, scheme, &mut root)?;
    write_additional_data(code, scheme, &mut root)?;

    let covered = tlv::encode(root.iter().map(|(tag, value)| (*tag, &**value)))? + CRC_HEADER;
    let payload = format!("{covered}{}", checksum(&covered));
    if payload.chars().count() > PAYLOAD_CHARS_MAX {
        return Err(WriteError::TooLong);
    }
    Ok(payload)
}

fn write_amounts(code: &MerchantCode, scheme: Scheme, root: &mut Root) -> Result<(), WriteError> {
    let unsupported = |term| Err(WriteError::UnsupportedTerm { scheme, term });
    if code.min_minor.is_some() && scheme != Scheme::BharatQr {
        return unsupported("a minimum amount");
    }
    if let Some(minor) = code.amount_minor {
        if code.is_amount_editable && !matches!(scheme, Scheme::PayNow | Scheme::BharatQr) {
            return unsupported("an amount that the payer may change");
        }
        root.insert(tag::AMOUNT, amount::write("amount", minor)?);
    }
    let (indicator, fee) = match code.surcharge {
        None => return Ok(()),
        Some(Surcharge::Tip) => ("01", None),
        Some(Surcharge::Fixed(minor)) => ("02", Some((tag::FEE_FIXED, minor))),
        Some(Surcharge::Percent(basis_points @ 1..10_000)) => {
            ("03", Some((tag::FEE_PERCENT, u64::from(basis_points))))
        }
        Some(Surcharge::Percent(_)) => return Err(WriteError::Percent),
    };
    root.insert(tag::SURCHARGE, indicator.to_owned());
    if let Some((tag, hundredths)) = fee {
        root.insert(tag, amount::write("convenience fee", hundredths)?);
    }
    Ok(())
}

fn write_additional_data(
    code: &MerchantCode,
    scheme: Scheme,
    root: &mut Root,
) -> Result<(), WriteError> {
    let is_upi = scheme == Scheme::BharatQr && root.contains_key(&tag::FIRST_TEMPLATE);
    let chars_max = if is_upi { UPI_REFERENCE_CHARS_MAX } else { LABEL_CHARS_MAX };
    let reference = text::reference(code.reference.as_deref(), chars_max)?.unwrap_or_default();
    if is_upi && !reference.is_empty() {
        root.insert(tag::UPI_REFERENCE, tlv::encode([(0, registry::NPCI), (1, reference)])?);
    }
    let bill = if reference.len() <= LABEL_CHARS_MAX { reference } else { "" };
    let note = code.note.as_deref().and_then(|note| text::ascii(note, LABEL_CHARS_MAX));
    let fields = [(tag::BILL_NUMBER, bill), (tag::PURPOSE, note.as_deref().unwrap_or_default())];
    root.insert(tag::ADDITIONAL_DATA, tlv::encode(fields)?);
    Ok(())
}

/// Encodes the alternate-language template, which keeps the non-ASCII originals of the name and
/// city if they fit.
fn language_template(code: &MerchantCode) -> Result<String, WriteError> {
    let original = |value, chars_max| {
        text::clean(value).filter(|value| !value.is_ascii() && value.chars().count() <= chars_max)
    };
    let Some(name) = original(&code.name, LABEL_CHARS_MAX) else { return Ok(String::new()) };
    let city = original(&code.city, CITY_CHARS_MAX).unwrap_or_default();
    tlv::encode([(0, language(&name)), (1, &name), (2, &city)])
}

/// Guesses the ISO 639 language code, which EMVCo requires, from the name's writing system.
fn language(name: &str) -> &'static str {
    let of_char = |c| match c {
        '\u{600}'..='\u{6ff}' => Some("AR"),
        '\u{900}'..='\u{97f}' => Some("HI"),
        '\u{980}'..='\u{9ff}' => Some("BN"),
        '\u{a00}'..='\u{a7f}' => Some("PA"),
        '\u{a80}'..='\u{aff}' => Some("GU"),
        '\u{b00}'..='\u{b7f}' => Some("OR"),
        '\u{b80}'..='\u{bff}' => Some("TA"),
        '\u{c00}'..='\u{c7f}' => Some("TE"),
        '\u{c80}'..='\u{cff}' => Some("KN"),
        '\u{d00}'..='\u{d7f}' => Some("ML"),
        '\u{e00}'..='\u{e7f}' => Some("TH"),
        '\u{3040}'..='\u{30ff}' => Some("JA"),
        '\u{3400}'..='\u{9fff}' => Some("ZH"),
        '\u{ac00}'..='\u{d7af}' => Some("KO"),
        _ => None,
    };
    name.chars().find_map(of_char).unwrap_or("EN")
}
