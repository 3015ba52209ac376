//! Removes the secrets from a settings file, before its copy enters the mirror and the backups.

use std::ops::Range;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// No setting accepts this value, so a restored file must be corrected before the gateway starts.
const PLACEHOLDER: &str = r#"{ enter_again = "this held a secret" }"#;

/// The endings of the names of settings that hold a secret.
const NAMES: [&str; 4] = ["key", "password", "secret", "token"];

/// Returns a TOML or PEM file without its secrets, or `None` if they cannot be told from the rest.
pub(super) fn remove(text: &str) -> Option<String> {
    let Ok(table) = DeTable::parse(text) else {
        let is_public = text.contains("BEGIN CERTIFICATE") && !text.contains("PRIVATE KEY");
        return is_public.then(|| text.to_owned());
    };
    let mut spans = Vec::from_iter(in_table(table.get_ref()));
    spans.sort_by_key(|it| it.start);
    let mut text = text.to_owned();
    for span in spans.into_iter().rev() {
        text.replace_range(span, PLACEHOLDER);
    }
    Some(text.split_inclusive('\n').filter(|it| !is_secret_comment(it)).collect())
}

fn in_table(table: &DeTable<'_>) -> impl Iterator<Item = Range<usize>> {
    table.iter().flat_map(|(name, value)| in_value(name.get_ref(), value))
}

fn in_value(name: &str, value: &Spanned<DeValue<'_>>) -> Vec<Range<usize>> {
    match value.get_ref() {
        DeValue::String(text) if is_secret(name, text) => vec![value.span()],
        DeValue::Array(all) => all.iter().flat_map(|it| in_value(name, it)).collect(),
        DeValue::Table(table) => in_table(table).collect(),
        _ => Vec::new(),
    }
}

fn is_secret(name: &str, value: &str) -> bool {
    let is_named = NAMES.iter().any(|it| name.ends_with(it));
    let Some((scheme, url)) = value.split_once("://") else { return is_named };
    if scheme.contains("postgres") {
        url.contains("password=") || url.rsplit_once('@').is_some_and(|it| it.0.contains(':'))
    } else {
        // Some sources of rates take their key in the path.
        is_named || name == "rates" || url.contains(['@', '?'])
    }
}

/// Whether a line is a secret setting that has been commented out.
fn is_secret_comment(line: &str) -> bool {
    let setting = line.trim_start().strip_prefix('#').and_then(|it| it.split_once('='));
    setting.is_some_and(|(name, value)| is_secret(name.trim(), value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_settings_are_unchanged() {
        for public in [
            "store = 'postgres://hundi@db:5432/bank?sslmode=require'\r\nmdns = false # Ours",
            include_str!("../../../../docs/deploy/gateway.toml"),
            include_str!("../../../../docs/deploy/rails.toml"),
            "-----BEGIN CERTIFICATE-----\n",
        ] {
            assert_eq!(remove(public).as_deref(), Some(public));
        }
    }

    #[test]
    fn secrets_are_replaced_in_every_form() {
        for (form, secret) in [
            ("store = %", "'postgres://a:pw@db/b'"),
            ("store = %", "'postgres://db/b?password=pw'"),
            ("outbound_proxy = % # Ours", "'http://a:pw@proxy.example'"),
            ("[exchange]\nrates = %", "'https://rates.example/v6/pw/latest'"),
            ("[[rails]]\nname = 'é'\n\"secret_key\" = %\nwebhook_secret = %", "'''\npw\n'''"),
            ("rails = [{ password = %, url = % }]", "'https://core.example/?id=pw'"),
            ("sms.auth_token = %", "\"pw\""),
        ] {
            assert_eq!(remove(&form.replace('%', secret)), Some(form.replace('%', PLACEHOLDER)));
        }
        assert_eq!(remove("# api_key = 'pw'\nmdns = true").unwrap(), "mdns = true");
        assert_eq!(remove("-----BEGIN CERTIFICATE-----\n-----BEGIN PRIVATE KEY-----"), None);
        assert_eq!(remove("api_key = 'pw"), None);
    }
}
