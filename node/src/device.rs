//! Device key files. Keys are generated once for one home bank, never overwritten and excluded from
//! backups.

use crate::home::{Home, HomeError};
use getrandom::fill;
use hundi_engine::Keys;
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::record::network::Network;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use std::io;

const FILE: &str = "author";

/// Generates and stores a new device's keys, then writes the network's genesis file.
///
/// # Errors
/// Fails if the directory is already initialised or cannot be written.
pub fn make(home: &Home, network: &Network, bank: BankNumber) -> Result<Keys, HomeError> {
    make_from(home, network, bank, [random_secret(home)?, random_secret(home)?])
}

/// Like [`make`], with the given signing and sealing secrets. For reproducible test networks only.
///
/// # Errors
/// See [`make`].
pub fn make_from(
    home: &Home,
    network: &Network,
    bank: BankNumber,
    [signing, sealing]: [[u8; 32]; 2],
) -> Result<Keys, HomeError> {
    let mut number = [0; 32];
    number[..2].copy_from_slice(&bank.0.to_le_bytes());
    home.write_device_secrets(
        FILE,
        &[("bank", number), ("signing", signing), ("sealing", sealing)],
    )?;
    home.write_genesis(network)?;
    keys(home)
}

/// Reads a device's keys.
///
/// # Errors
/// Fails if the key file is missing, damaged or readable by other users.
pub fn keys(home: &Home) -> Result<Keys, HomeError> {
    let bank = home.read_secret(FILE, "bank")?;
    let signing = SecretKey::from_seed(&home.read_secret(FILE, "signing")?);
    let sealing = SealingSecret::from_bytes(&home.read_secret(FILE, "sealing")?);
    let bank = BankNumber(u16::from_le_bytes([bank[0], bank[1]]));
    let author = AuthorId { bank, key: signing.public() };
    Ok(Keys { author, signing, sealing })
}

fn random_secret(home: &Home) -> Result<[u8; 32], HomeError> {
    let mut bytes = [0; 32];
    fill(&mut bytes).map_err(|error| HomeError::Io {
        path: home.dir().to_owned(),
        error: io::Error::other(format!("the system's random source failed: {error}")),
    })?;
    Ok(bytes)
}
