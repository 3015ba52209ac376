//! Names and default ports of the compatibility APIs, which emulate other payment systems for their
//! existing clients.

use std::fmt;
use std::net::SocketAddr;

/// A compatibility API: another system's API that the gateway can emulate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompatApi {
    /// The backend API of payapp, a separate offline payment app.
    Payapp,
    /// The API of SatuPay, a payment switch with plugins.
    Switch,
    /// The API of PayFlow, a wallet service with deposits, withdrawals and airtime.
    Wallet,
    /// The API of Vendor-Payment-System, which has online and offline balances.
    Vendor,
}

impl CompatApi {
    const ALL: [Self; 4] = [Self::Payapp, Self::Switch, Self::Wallet, Self::Vendor];

    fn name(self) -> &'static str {
        match self {
            Self::Payapp => "payapp",
            Self::Switch => "switch",
            Self::Wallet => "wallet",
            Self::Vendor => "vendor",
        }
    }

    /// Returns the local port that this API's clients use by default.
    fn port(self) -> u16 {
        match self {
            Self::Payapp | Self::Wallet => 8000,
            Self::Switch => 5000,
            Self::Vendor => 8081,
        }
    }

    /// Parses `NAME=IP:PORT`, or `NAME` for the default loopback address.
    pub fn at(text: &str) -> Option<(Self, SocketAddr)> {
        let (name, address) = text
            .split_once('=')
            .map_or((text, None), |(name, address)| (name, Some(address.trim())));
        let system =
            Self::ALL.into_iter().find(|it| it.name().eq_ignore_ascii_case(name.trim()))?;
        Some((
            system,
            address.map_or(Some(([127, 0, 0, 1], system.port()).into()), |it| it.parse().ok())?,
        ))
    }
}

impl fmt::Display for CompatApi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
