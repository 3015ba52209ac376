//! Names and default ports of the compatibility APIs, which emulate other payment systems for their
//! existing clients.

use std::net::SocketAddr;

/// A compatibility API: another system's API that the gateway can emulate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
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
        let system: Self = name.trim().parse().ok()?;
        Some((
            system,
            address.map_or(Some(([127, 0, 0, 1], system.port()).into()), |it| it.parse().ok())?,
        ))
    }
}
