//! Frames between driver and host: kind `u8`, connection `u64`, address `u64` and number `u32`, all
//! big endian, then bytes.
//!
//! The host chooses connection numbers and never reuses them. It answers `Send` with `Sent`,
//! `Disconnect` with `Disconnected`, and `Cancel` with `ConnectFailed` unless it has already
//! answered that attempt. `Off` means that all its activity has ended.

use hundi_transports::ble::advertisement::{self, Sighting};
use hundi_transports::ble::contacts::Address;
use hundi_transports::ble::info::{self, Info};
use hundi_transports::ble::limits::FRAGMENT_BYTES_MAX;
use hundi_transports::ble::radio::{ConnectionId, Role};

use crate::error::AdapterError;

/// The adapter's name in events and errors.
pub(super) const ADAPTER: &str = "host";

/// A radio event that the host application reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Report {
    On { psm: Option<u16> },
    Off(AdapterError),
    Sighted { address: Address, sighting: Sighting },
    Connected(Connected),
    ConnectFailed(Address),
    BytesMax { connection: ConnectionId, bytes_max: usize },
    Received { connection: ConnectionId, bytes: Vec<u8> },
    Sent(ConnectionId),
    Disconnected(ConnectionId),
    ScanLost,
    Advertised { is_on_air: bool },
}

/// Details of a new connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Connected {
    pub(super) connection: ConnectionId,
    pub(super) address: Address,
    pub(super) role: Role,
    pub(super) bytes_max: usize,
    pub(super) info: Option<Info>,
}

impl Report {
    /// Parses a report frame. Returns `None` if it is malformed.
    pub(super) fn decode(frame: &[u8]) -> Option<Self> {
        let (kind, rest) = frame.split_first()?;
        let (connection, rest) = rest.split_first_chunk()?;
        let (address, rest) = rest.split_first_chunk()?;
        let (number, bytes) = rest.split_first_chunk()?;
        let connection = ConnectionId(u64::from_be_bytes(*connection));
        let address = Address(u128::from(u64::from_be_bytes(*address)).to_le_bytes());
        let number = u32::from_be_bytes(*number);
        let bytes_max = usize::try_from(number).ok()?;
        let connected = |role| {
            let info = info::decode(bytes).ok();
            Report::Connected(Connected { connection, address, role, bytes_max, info })
        };
        Some(match kind {
            b'1' => Report::On { psm: u16::try_from(number).ok().filter(|psm| *psm != 0) },
            b'0' => Report::Off(off_reason(number)),
            b's' => Report::Sighted { address, sighting: advertisement::decode(bytes) },
            b'c' => connected(Role::Central),
            b'p' => connected(Role::Peripheral),
            b'f' => Report::ConnectFailed(address),
            b'm' => Report::BytesMax { connection, bytes_max },
            b'r' if bytes.len() <= FRAGMENT_BYTES_MAX => {
                Report::Received { connection, bytes: bytes.to_vec() }
            }
            b't' => Report::Sent(connection),
            b'd' => Report::Disconnected(connection),
            b'l' => Report::ScanLost,
            b'a' => Report::Advertised { is_on_air: number != 0 },
            _ => return None,
        })
    }
}

fn off_reason(number: u32) -> AdapterError {
    let name = ADAPTER.to_owned();
    match number {
        0 => AdapterError::PoweredOff { name },
        1 => AdapterError::NotPermitted { reason: "permission denied".to_owned() },
        2 => AdapterError::NotSupported { name, reason: "no Bluetooth LE".to_owned() },
        3 => AdapterError::NotPermitted { reason: "location is off".to_owned() },
        _ => AdapterError::Failed { reason: "the host's radio failed".to_owned() },
    }
}

/// Selection of the advertisements that a scan reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Filter {
    /// Mesh nodes. The host may omit the hardware filter while the screen is on.
    Mesh,
    /// A mesh scan that always uses the hardware filter.
    FilteredMesh,
    Session([u8; 16]),
    /// An unfiltered scan, which finds any payee. Android pauses it while the screen is off.
    Any,
}

/// A command for the host application to execute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Command {
    Advertise { bytes: Vec<u8>, fast: bool, new_address: bool },
    StopAdvertising,
    Scan(Filter),
    StopScan,
    Connect { address: Address, psm: Option<u16>, gatt_only: bool },
    Cancel(Address),
    Send { connection: ConnectionId, bytes: Vec<u8> },
    Disconnect(ConnectionId),
    SetInfo(Info),
}

impl Command {
    pub(super) fn encode(&self) -> Vec<u8> {
        // The cast is lossless, because every address comes from a report's `u64` field.
        let short = |address: &Address| u128::from_le_bytes(address.0) as u64;
        match self {
            Command::Advertise { bytes, fast, new_address } => {
                encode(b'A', 0, 0, u32::from(*fast) | (u32::from(*new_address) << 1), bytes)
            }
            Command::StopAdvertising => encode(b'Q', 0, 0, 0, &[]),
            Command::Scan(Filter::Mesh) => encode(b'S', 0, 0, 0, &[]),
            Command::Scan(Filter::FilteredMesh) => encode(b'S', 0, 0, 2, &[]),
            Command::Scan(Filter::Session(uuid)) => encode(b'S', 0, 0, 1, uuid),
            Command::Scan(Filter::Any) => encode(b'S', 0, 0, 1, &[]),
            Command::StopScan => encode(b'E', 0, 0, 0, &[]),
            Command::Connect { address, psm, gatt_only } => {
                encode(b'C', u64::from(*gatt_only), short(address), psm.map_or(0, u32::from), &[])
            }
            Command::Cancel(address) => encode(b'X', 0, short(address), 0, &[]),
            Command::Send { connection, bytes } => encode(b'W', connection.0, 0, 0, bytes),
            Command::Disconnect(connection) => encode(b'D', connection.0, 0, 0, &[]),
            Command::SetInfo(info) => encode(b'I', 0, 0, 0, &info.encode()),
        }
    }
}

pub(super) fn encode(
    kind: u8,
    connection: u64,
    address: u64,
    number: u32,
    bytes: &[u8],
) -> Vec<u8> {
    [&[kind][..], &connection.to_be_bytes(), &address.to_be_bytes(), &number.to_be_bytes(), bytes]
        .concat()
}
