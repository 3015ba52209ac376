//! The phones' internet connections. Each phone reaches its bank's public listener through a proxy
//! of its own, which is open while the topology links the two.

use crate::town::tcp_proxy::Road;
use anyhow::Result;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

/// The proxies, by the index of their phone.
#[derive(Debug, Default)]
pub(super) struct Uplinks {
    proxies: BTreeMap<usize, Road>,
    open: BTreeSet<usize>,
}

impl Uplinks {
    pub(super) fn address(&self, phone: usize) -> Option<SocketAddr> {
        self.proxies.get(&phone).map(|it| it.from)
    }

    /// Gives a phone a closed proxy to `bank`, unless it has one there. Returns whether it is new.
    pub(super) fn route(&mut self, phone: usize, bank: SocketAddr) -> Result<bool> {
        if self.proxies.get(&phone).is_some_and(|it| it.to == bank) {
            return Ok(false);
        }
        self.close_unless(|it| it != phone);
        let proxy = Road::new(bank)?;
        proxy.close();
        self.proxies.insert(phone, proxy);
        Ok(true)
    }

    /// Cuts off every phone that is not online.
    pub(super) fn close_unless(&mut self, is_online: impl Fn(usize) -> bool) {
        self.open.retain(|phone| is_online(*phone));
        let offline = self.proxies.iter().filter(|(phone, _)| !self.open.contains(phone));
        offline.for_each(|(_, proxy)| proxy.close());
    }

    /// Lets a phone through. Returns whether it was cut off.
    pub(super) fn open(&mut self, phone: usize) -> bool {
        self.proxies.get(&phone).map(Road::reopen).is_some() && self.open.insert(phone)
    }
}
