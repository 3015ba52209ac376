//! Static assets for the WebView: the shared wallet UI, overlaid with Android-specific files.

use hundi_node::pages::{Page, kind, wallet_file};
use include_dir::include_dir;

static OVERLAY: Page = Page(include_dir!("$CARGO_MANIFEST_DIR/page"));

/// Content security policy: no inline scripts, frames or workers, and connections only to the bank
/// and to village hubs (boxes).
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; \
    img-src 'self' blob:; connect-src 'self' ws://*:4250; worker-src 'none'; base-uri 'none'; \
    form-action 'none'; frame-ancestors 'none'";

fn name(path: &str) -> Option<&str> {
    if path == "/" { Some("index.html") } else { path.strip_prefix("/page/") }
}

pub(crate) fn contents(path: &str) -> Option<&'static [u8]> {
    let name = name(path)?;
    OVERLAY.file(name).or_else(|| wallet_file(name))
}

pub(crate) fn headers(path: &str) -> String {
    format!(
        "Content-Type: {}\nContent-Security-Policy: {CONTENT_SECURITY_POLICY}\nX-Content-Type-Options: nosniff\n\
         Referrer-Policy: no-referrer\nCache-Control: no-store",
        kind(name(path).unwrap_or_default())
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn android_assets_override_shared_assets() {
        assert_ne!(contents("/page/device.js").unwrap(), wallet_file("device.js").unwrap());
        assert_eq!(contents("/page/pay.js").unwrap(), wallet_file("pay.js").unwrap());
        assert!(contents("/").is_some() && contents("/page/groups/app.js").is_some());
        assert_eq!((contents("/counter"), contents("/page/../Cargo.toml")), (None, None));
        assert!(headers("/").starts_with("Content-Type: text/html"));
    }
}
