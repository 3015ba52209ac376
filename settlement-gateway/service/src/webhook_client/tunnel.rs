//! Connects through the outbound proxy to the very address that the resolver has permitted. Given the
//! host name, the proxy could resolve it to an internal one.

use ipnet::IpNet;
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{
    ConnectProxyConnector, ConnectionDetails, Connector, RustlsConnector, TcpConnector,
};
use ureq::{Agent, Error, Proxy};

/// Returns a connector that uses `proxy` for all addresses outside the `direct` networks.
pub(super) fn connector(proxy: Option<Proxy>, direct: &[IpNet]) -> impl Connector + use<> {
    Tunnel { proxy, direct: direct.to_vec() }
        .chain(TcpConnector::default())
        .chain(RustlsConnector::default())
}

#[derive(Debug)]
struct Tunnel {
    proxy: Option<Proxy>,
    direct: Vec<IpNet>,
}

impl Connector for Tunnel {
    type Out = <ConnectProxyConnector as Connector>::Out;

    fn connect(
        &self,
        details: &ConnectionDetails,
        _: Option<()>,
    ) -> Result<Option<Self::Out>, Error> {
        let proxy = self
            .proxy
            .as_ref()
            .filter(|it| it.uri() != details.uri && !it.is_no_proxy(details.uri));
        // Many proxies have no IPv6.
        let address = details.addrs.iter().min_by_key(|it| it.is_ipv6());
        let address = address.filter(|it| !self.direct.iter().any(|net| net.contains(&it.ip())));
        let (Some(proxy), Some(address)) = (proxy, address) else { return Ok(None) };
        let pinned = ConnectionDetails {
            uri: &format!("https://{address}").parse().map_err(|_| Error::HostNotFound)?,
            addrs: details.resolver.empty(),
            config: &Agent::config_builder().proxy(Some(proxy.clone())).build(),
            resolver: &DefaultResolver::default(),
            current_time: details.current_time.clone(),
            run_connector: details.run_connector.clone(),
            register_shutdown: details.register_shutdown.clone(),
            ..*details
        };
        ConnectProxyConnector::default().connect(&pinned, None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader, Write};

    #[test]
    fn proxy_is_asked_for_the_resolved_address() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let server = std::thread::spawn(move || {
            let (stream, _) = listener.accept().unwrap();
            ["200 OK", "204 No Content"].map(|status| {
                let head = Vec::from_iter(
                    BufReader::new(&stream)
                        .lines()
                        .map(Result::unwrap)
                        .take_while(|it| !it.is_empty()),
                );
                (&stream).write_all(format!("HTTP/1.1 {status}\r\n\r\n").as_bytes()).unwrap();
                head[0].clone()
            })
        });
        let connector = connector(Proxy::new(&format!("http://{address}")).ok(), &[]);
        let agent = Agent::with_parts(
            Agent::config_builder().proxy(None).build(),
            connector,
            DefaultResolver::default(),
        );
        assert_eq!(
            agent.get(format!("http://localhost:{}/hook", address.port())).call().unwrap().status(),
            204
        );
        assert_eq!(
            server.join().unwrap(),
            [&format!("CONNECT {address} HTTP/1.1"), "GET /hook HTTP/1.1"]
        );
    }
}
