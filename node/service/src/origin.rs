//! Web origin (scheme, host and port) of a bank's public URL.

/// Normalises an origin as browsers do, because device signatures cover that exact form. Returns
/// `None` if `text` is not an HTTP or HTTPS origin.
pub fn origin(text: &str) -> Option<String> {
    let text = text.trim_end_matches('/').to_ascii_lowercase();
    let (scheme, usual) =
        [("https://", ":443"), ("http://", ":80")].into_iter().find(|it| text.starts_with(it.0))?;
    let text = text.strip_suffix(usual).unwrap_or(&text);
    let host = text.strip_prefix(scheme)?;
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-:[]".contains(&byte);
    (!host.is_empty() && host.bytes().all(allowed)).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_normalises_case_and_default_port() {
        for (text, spelled) in [
            ("https://Pay.Example.org:443/", "https://pay.example.org"),
            ("http://pay.example.org:80", "http://pay.example.org"),
            ("http://pay.example.org:443", "http://pay.example.org:443"),
            ("https://[::1]:8443", "https://[::1]:8443"),
        ] {
            assert_eq!(origin(text).as_deref(), Some(spelled), "{text}");
        }
        for text in
            ["", "https://", "https://:443", "pay.example.org", "https://a/b", "https://a b"]
        {
            assert_eq!(origin(text), None, "{text}");
        }
    }
}
