//! Exports GSTR-1, India's goods and services tax (GST) return of sales, in the JSON format of the
//! government's offline tool. Covers tables 7 (small sales to consumers) and 8 (nil-rated sales);
//! the others need invoices, which the bank does not have. Amounts received are assumed to include
//! tax.

use super::export::ExportedFile;
use super::{Flow, PeriodQuery, View, bad_period, business, is_whole_months};
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::current_customer::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_storage::db::statement_labels::TaxTreatment;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_statement::Format;
use serde::Serialize;
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// India's goods and services tax (GST) rates, in hundredths of a percent.
const RATES_BP: [u16; 13] = [0, 10, 25, 100, 150, 300, 500, 600, 750, 1_200, 1_800, 2_800, 4_000];
const WHOLE_BP: i128 = 10_000;
/// Largest inter-state sale that the tax return may aggregate, in paise (1/100 rupee). A larger one
/// must be reported by invoice, in table 5 (B2CL). In force since August 2024.
const INTER_STATE_PAISE_MAX: i64 = 10_000_000;

/// The return's totals in paise, and its file.
#[derive(Serialize, ToSchema)]
pub(super) struct Gstr1 {
    /// Sales in the file, including tax and net of refunds.
    sales_minor: i64,
    taxable_minor: i64,
    tax_minor: i64,
    nil_rated_minor: i64,
    /// Sales that are labelled `invoiced`, and so not in the file.
    invoiced_minor: i64,
    file: ExportedFile,
}

/// Net sales in paise (1/100 rupee), by the state of supply and the tax rate.
type Sales<'a> = BTreeMap<(&'a str, u16), i128>;

pub(super) async fn download(
    Call { app, by: me, .. }: Call,
    query: PeriodQuery,
) -> Result<Gstr1, Problem> {
    let filing_period = query.period.as_deref().and_then(filing_period).ok_or_else(|| {
        bad_period("GSTR-1 covers a month or a quarter: use a period such as 2026-12 or 2026-10-01_2026-12-31")
    })?;
    let profile = business::load(&app, &me).await?;
    let (gstin, usual_rate) = profile.gstin.zip(profile.gst_rate_bp).ok_or_else(|| {
        Problem::conflict(
            "GSTR-1 needs your GSTIN and GST rate: save them in your business profile",
        )
        .with_code(ErrorCode::NoGstin)
    })?;
    let view = View::load(&app, &me, "business", query.period.as_deref()).await?;
    let (home, mut sales, mut invoiced) = (&gstin[..2], Sales::new(), 0);
    let in_rupees = view.accounts.iter().filter(|it| it.source.row.currency.code() == "INR");
    for row in in_rupees.flat_map(|it| &it.rows).filter(|it| it.class.flow == Flow::Income) {
        let (place, rate) = (
            row.label.place_of_supply.as_deref().unwrap_or(home),
            row.label.gst_rate_bp.unwrap_or(usual_rate),
        );
        if row.label.treatment == Some(TaxTreatment::Invoiced) {
            invoiced += i128::from(row.change_minor);
        } else if place != home && rate > 0 && row.change_minor > INTER_STATE_PAISE_MAX {
            let detail = format!(
                "an inter-state sale on {} exceeds 100,000 INR: label it as invoiced, and report it in table B2CL",
                row.day
            );
            return Err(Problem::conflict(detail).with_code(ErrorCode::NeedsInvoice));
        } else {
            *sales.entry((place, rate)).or_default() += i128::from(row.change_minor);
        }
    }
    Ok(write(&gstin, &filing_period, &sales, invoiced))
}

/// Builds the tax return's JSON as text, because `serde_json` would pass the decimal amounts
/// through floats.
fn write(gstin: &str, filing_period: &str, sales: &Sales, invoiced: i128) -> Gstr1 {
    let (mut b2cs, mut nil) = (Vec::new(), BTreeMap::<&str, i128>::new());
    let (mut all_taxable, mut all_tax) = (0, 0);
    for (&(place, rate), &gross) in sales.iter().filter(|(_, gross)| **gross != 0) {
        let (is_intra_state, rate) = (gstin.starts_with(place), i128::from(rate));
        if rate == 0 {
            *nil.entry(if is_intra_state { "INTRAB2C" } else { "INTRB2C" }).or_default() += gross;
            continue;
        }
        let taxable = divide_rounded(gross * WHOLE_BP, WHOLE_BP + rate);
        let (supply, tax, amounts) = if is_intra_state {
            let half = divide_rounded(taxable * rate, 2 * WHOLE_BP);
            ("INTRA", 2 * half, format!(r#""camt":{0},"samt":{0}"#, decimal(half)))
        } else {
            let tax = divide_rounded(taxable * rate, WHOLE_BP);
            ("INTER", tax, format!(r#""iamt":{}"#, decimal(tax)))
        };
        all_taxable += taxable;
        all_tax += tax;
        let (rate, taxable) = (decimal(rate), decimal(taxable));
        b2cs.push(format!(r#"{{"sply_ty":"{supply}","rt":{rate},"typ":"OE","pos":"{place}","txval":{taxable},{amounts},"csamt":0}}"#));
    }
    let mut json =
        format!(r#"{{"gstin":"{gstin}","fp":"{filing_period}","version":"GST3.1.6","hash":"hash""#);
    if !b2cs.is_empty() {
        json += &format!(r#","b2cs":[{}]"#, b2cs.join(","));
    }
    if !nil.is_empty() {
        let rows = nil.iter().map(|(supply, gross)| {
            format!(
                r#"{{"sply_ty":"{supply}","nil_amt":{},"expt_amt":0,"ngsup_amt":0}}"#,
                decimal(*gross)
            )
        });
        json += &format!(r#","nil":{{"inv":[{}]}}"#, rows.collect::<Vec<_>>().join(","));
    }
    json.push('}');
    Gstr1 {
        sales_minor: saturating_i64(sales.values().sum::<i128>()),
        taxable_minor: saturating_i64(all_taxable),
        tax_minor: saturating_i64(all_tax),
        nil_rated_minor: saturating_i64(nil.values().sum::<i128>()),
        invoiced_minor: saturating_i64(invoiced),
        file: ExportedFile::new(
            &format!("GSTR1_{gstin}_{filing_period}"),
            Format::Json,
            json.as_bytes(),
        ),
    }
}

/// Returns the tax filing period as `MMYYYY`: the given month, or a calendar quarter's last month.
fn filing_period(text: &str) -> Option<String> {
    let DateRange { from, to } = DateRange::parse(text).ok().filter(|it| is_whole_months(*it))?;
    let is_quarter = to.month() == from.month() + 2 && to.month() % 3 == 0;
    (from.year() == to.year() && (from.month() == to.month() || is_quarter))
        .then(|| to.strftime("%m%Y").to_string())
}

/// Divides, rounding halves away from zero.
fn divide_rounded(dividend: i128, divisor: i128) -> i128 {
    (2 * dividend + dividend.signum() * divisor) / (2 * divisor)
}

fn decimal(hundredths: i128) -> String {
    let sign = if hundredths < 0 { "-" } else { "" };
    let text = format!("{sign}{}", hundi_decimal::format(hundredths.unsigned_abs(), 2));
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Normalises a regular taxpayer's Indian tax ID (GSTIN), and validates its state code, format and
/// Luhn mod 36 check character.
pub(super) fn validate_gstin(text: &str) -> Result<String, Problem> {
    let gstin = text.split_whitespace().collect::<String>().to_ascii_uppercase();
    let fits = |(at, byte): (usize, u8)| match at {
        0 | 1 | 7..=10 => byte.is_ascii_digit(),
        2..=6 | 11 => byte.is_ascii_uppercase(),
        _ => byte.is_ascii_alphanumeric(),
    };
    let weighted = gstin
        .chars()
        .filter_map(|it| it.to_digit(36))
        .zip([1, 2].into_iter().cycle())
        .map(|(digit, weight)| digit * weight);
    let is_valid = gstin.len() == 15
        && gstin.bytes().enumerate().all(fits)
        && validate_state(&gstin[..2]).is_ok()
        && weighted.map(|it| it / 36 + it % 36).sum::<u32>().is_multiple_of(36);
    let detail =
        "this GSTIN is not valid: compare its 15 characters with your registration certificate";
    is_valid.then_some(gstin).ok_or_else(|| Problem::input(detail).with_code(ErrorCode::BadGstin))
}

/// Validates an Indian state code for tax (GST) purposes. Codes 25 and 28 are retired.
pub(super) fn validate_state(code: &str) -> Result<String, Problem> {
    match code.parse::<u8>() {
        Ok(number @ (1..=24 | 26 | 27 | 29..=38 | 97)) => Ok(format!("{number:02}")),
        _ => Err(Problem::input("unknown place of supply: use a GST state code, such as 27")
            .with_code(ErrorCode::BadState)),
    }
}

pub(super) fn validate_rate(rate_bp: u16) -> Result<u16, Problem> {
    let unknown = || {
        Problem::input(format!(
            "unknown GST rate: use one of {RATES_BP:?}, in hundredths of a percent"
        ))
        .with_code(ErrorCode::BadRate)
    };
    RATES_BP.contains(&rate_bp).then_some(rate_bp).ok_or_else(unknown)
}
