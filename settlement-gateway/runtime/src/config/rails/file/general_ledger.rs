//! The `[general_ledger]` section of the rails file.

use super::decimal_text;
use crate::config::rails::LedgerSettings;
use serde::Deserialize;
use std::collections::BTreeMap;
use toml::Value;

const CODE_CHARS_MAX: usize = 64;
/// The kinds of account that are one line of the trial balance.
const SINGLE: &str = "cash settlement till till_difference customer held reserve pending_in suspense \
    customer_loan credit_committed customer_receivable double_spend_receivable guarantee_pool \
    unidentified_receipts fee_income exchange_margin exchange_position external_losses loss_expense \
    guarantee_provision";
/// The kinds that have a line for each rail, bank or purpose.
const DIVIDED: &str =
    "provider provider_charges provider_commission due_to due_from interbank_losses house";

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LedgerTable {
    #[serde(default)]
    post: bool,
    from: Option<Value>,
    post_opening: Option<bool>,
    #[serde(default)]
    accounts: BTreeMap<String, Value>,
}

/// Validates the section. `core` is the name of the core's rail, and its `clearing_account`.
pub(super) fn parse(
    table: LedgerTable,
    core: Option<(&str, Option<&str>)>,
) -> Result<LedgerSettings, String> {
    let from = table.from.map(|it| match it {
        Value::Datetime(day) => day.to_string().parse(),
        other => decimal_text(&other).trim().parse(),
    });
    let from = from.transpose().map_err(|_| "from must be a date, such as 2027-01-01")?;
    let mut codes = BTreeMap::new();
    for (name, value) in &table.accounts {
        check_name(name)?;
        codes.insert(name.clone(), code(name, value)?);
    }
    let mut settings = LedgerSettings {
        post: table.post,
        from,
        skips_opening: table.post_opening == Some(false),
        codes,
    };
    if settings.post {
        let core =
            core.ok_or("post needs a rail with the service savings: add one, or remove post")?;
        add_clearing_account(&mut settings.codes, core)?;
    }
    Ok(settings)
}

fn check_name(name: &str) -> Result<(), String> {
    let has = |kinds: &str, kind: &str| kinds.split_whitespace().any(|it| it == kind);
    match name.split_once(':') {
        None if name == "other" || has(SINGLE, name) || has(DIVIDED, name) => Ok(()),
        Some((kind, part)) if has(DIVIDED, kind) && !part.is_empty() => Ok(()),
        _ if name == "nostro" => {
            Err("nostro is split: give codes to cash and settlement".to_owned())
        }
        _ => Err(format!(
            "there is no account {name:?}: use cash, settlement, other, or a name from `books --by-account`"
        )),
    }
}

fn code(name: &str, value: &Value) -> Result<String, String> {
    let code = match value {
        Value::String(_) | Value::Integer(_) => decimal_text(value).trim().to_owned(),
        _ => String::new(),
    };
    if !(1..=CODE_CHARS_MAX).contains(&code.chars().count()) || code.contains(char::is_control) {
        return Err(format!(
            "the code of {name:?} must be up to {CODE_CHARS_MAX} characters in quotes, such as \"2100\""
        ));
    }
    Ok(code)
}

/// Makes sure that the core's rail, and nothing else, posts to the clearing account. Otherwise that
/// account would never clear.
fn add_clearing_account(
    codes: &mut BTreeMap<String, String>,
    (rail, clearing): (&str, Option<&str>),
) -> Result<(), String> {
    if codes.is_empty() {
        return Err("post needs the bank's codes: add [general_ledger.accounts]".to_owned());
    }
    let name = format!("provider:{rail}");
    let code = match (codes.get(&name).map(String::as_str), clearing.map(str::trim)) {
        (Some(own), Some(clearing)) if own != clearing => {
            return Err(format!("{name:?} must be {clearing:?}, the rail's clearing_account"));
        }
        (Some(code), _) | (None, Some(code)) => code.to_owned(),
        (None, None) => {
            return Err(format!("give {name:?} the code of the core's clearing account"));
        }
    };
    if let Some((other, _)) = codes.iter().find(|(it, its)| **it != name && **its == code) {
        return Err(format!("{code:?} is the clearing account: give {other:?} another code"));
    }
    codes.insert(name, code);
    Ok(())
}
