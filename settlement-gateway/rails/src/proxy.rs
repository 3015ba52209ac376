//! The process's outbound HTTP proxy. Proxies in the environment are ignored.

use std::sync::OnceLock;
use ureq::{Proxy, ProxyProtocol};

static PROXY: OnceLock<Proxy> = OnceLock::new();

/// Parses the URL of a proxy for all hosts but loopback and those in `direct`.
pub fn parse(url: &str, direct: &[String]) -> Option<Proxy> {
    let given = Proxy::new(url).ok().filter(|_| url.starts_with("http://"))?;
    let mut proxy = Proxy::builder(ProxyProtocol::Http).host(given.host()).port(given.port());
    if let Some(name) = given.username() {
        proxy = proxy.username(name).password(given.password().unwrap_or_default());
    }
    let direct = direct.iter().map(String::as_str).chain(["localhost", "127.*", "[::1]"]);
    direct.fold(proxy, |proxy, host| proxy.no_proxy(host)).build().ok()
}

/// Makes all clients that are built from now on use `proxy`. Only the first call counts.
pub fn install(proxy: Proxy) {
    PROXY.get_or_init(|| proxy);
}

/// Returns the proxy that was installed.
pub fn installed() -> Option<Proxy> {
    PROXY.get().cloned()
}
