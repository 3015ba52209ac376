//! Parses the `[[members]]` of the rails file: the banks and shards that clear automatically.

use super::{TIMEOUT_SECONDS, decimal_text, endpoint, number};
use crate::config::rails::Member;
use hundi_ledger::id::BankNumber;
use hundi_ledger::money::Currency;
use hundi_rails::HttpClient;
use hundi_service::money::{parse_amount, parse_currency};
use jiff::civil::Time;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;
use toml::Value;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct MemberTable {
    bank: u16,
    url: String,
    title: Option<String>,
    ca_file: Option<PathBuf>,
    timeout_s: Option<u64>,
    cap: Option<Value>,
    currencies: Option<Vec<String>>,
    #[serde(default)]
    windows: Vec<Value>,
    #[serde(default)]
    shard: bool,
}

pub(super) fn parse(tables: &[MemberTable], dir: &Path) -> Result<Vec<Member>, String> {
    let mut all = BTreeMap::new();
    for table @ MemberTable { bank, .. } in tables {
        let member = member(table, dir).map_err(|why| format!("member {bank}: {why}"))?;
        if all.insert(bank, member).is_some() {
            return Err(format!("member {bank} is listed twice: remove one"));
        }
    }
    Ok(all.into_values().collect())
}

fn member(table: &MemberTable, dir: &Path) -> Result<Member, String> {
    let timeout = number("timeout_s", table.timeout_s, TIMEOUT_SECONDS, 1..=600)?;
    let url = format!("{}/v1/interbank", table.url.trim().trim_end_matches('/'));
    let ca_file = table.ca_file.as_ref().map(|it| dir.join(it));
    let client = HttpClient::new(endpoint(&url, Duration::from_secs(timeout), ca_file)?);
    if table.shard && (table.cap.is_some() || table.currencies.is_none()) {
        return Err(r#"a shard has no cap, but needs currencies, such as ["INR"]"#.to_owned());
    }
    let caps = table.cap.as_ref().map(caps).transpose().map_err(|why| format!("cap: {why}"))?;
    let caps = caps.unwrap_or_default();
    let currencies = match &table.currencies {
        Some(codes) => codes.iter().map(|it| currency(it)).collect::<Result<_, _>>()?,
        None => caps.keys().copied().collect(),
    };
    let mut windows: BTreeSet<Time> = table.windows.iter().map(time).collect::<Result<_, _>>()?;
    if table.shard && windows.is_empty() {
        windows.insert(Time::midnight());
    }
    Ok(Member {
        bank: BankNumber(table.bank),
        title: table.title.clone(),
        client,
        is_shard: table.shard,
        caps,
        currencies,
        windows,
    })
}

fn currency(code: &str) -> Result<Currency, String> {
    parse_currency(code).map_err(|why| why.to_string())
}

fn caps(given: &Value) -> Result<BTreeMap<Currency, u64>, String> {
    let table = given.as_table().ok_or(
        "give an amount for each currency, such as { INR = 50000 }, or set shard = true instead",
    )?;
    let cap = |(code, value): (&String, &Value)| {
        let currency = currency(code)?;
        let amount = parse_amount(&decimal_text(value), currency).map_err(|why| why.to_string())?;
        Ok((currency, amount.minor()))
    };
    table.iter().map(cap).collect()
}

fn time(value: &Value) -> Result<Time, String> {
    let text = value.as_datetime().map_or_else(|| decimal_text(value), ToString::to_string);
    let forms = ["%H:%M", "%H:%M:00", "%I:%M %p"];
    let time = forms.iter().find_map(|form| Time::strptime(form, text.trim()).ok());
    time.ok_or_else(|| format!(r#"windows: {text:?} is not a time from "00:00" to "23:59""#))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: &str = "[[members]]\nbank = 2\nurl = 'https://two.invalid/'\n";

    fn read(more: &str) -> Result<Member, String> {
        Ok(super::super::parse(&format!("{MEMBER}{more}"), Path::new(""))?.members.remove(0))
    }

    #[test]
    fn caps_and_times_parse_in_ordinary_forms() {
        let text = "cap = { inr = '1,00,000.50' }\nwindows = ['4:30 pm', '9:00', 12:00:00]";
        let member = read(text).unwrap();
        let times = Vec::from_iter(member.windows.iter().map(ToString::to_string));
        assert_eq!(times, ["09:00:00", "12:00:00", "16:30:00"]);
        let caps = ["INR", "NGN"].map(|it| member.cap(currency(it).unwrap()));
        assert_eq!(caps, [Some(10_000_050), Some(0)]);
    }

    #[test]
    fn errors_name_member_and_cause() {
        for (more, cause) in [
            ("cap = 5", "member 2: cap: give an amount for each currency"),
            ("windows = ['25:00']", "\"25:00\" is not a time"),
            ("shard = true", "needs currencies"),
            (MEMBER, "member 2 is listed twice"),
        ] {
            let error = read(more).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }
}
