//! Backups in the `age` format: encrypting, test-restoring, and decrypting.

#![expect(deprecated, reason = "Debian's `age` program cannot read the newer, post-quantum keys")]

use super::{backup, verify};
use crate::bank::archiver::load;
use age::secrecy::ExposeSecret;
use age::x25519::{Identity, Recipient};
use age::{Decryptor, Encryptor};
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::network::Network;
use hundi_node_runtime::home::replace_private;
use hundi_service::pasted;
use std::fs::{self, File};
use std::io::{self, BufReader, Error, Read};
use std::path::Path;
use std::sync::Arc;

const HEADER: &[u8; 18] = b"age-encryption.org";

/// Returns the public key of the identity file at `path`, which it creates if it is missing.
pub fn make_identity(path: &Path) -> io::Result<String> {
    if !path.exists() {
        let new = Identity::generate();
        let text =
            format!("# public key: {}\n{}\n", new.to_public(), new.to_string().expose_secret());
        replace_private(path, text.as_bytes()).map_err(Error::other)?;
    }
    Ok(read_identities(path)?[0].to_public().to_string())
}

/// Returns at least one identity.
fn read_identities(path: &Path) -> io::Result<Vec<Identity>> {
    let failed = |why: String| Error::other(format!("{}: {why}", path.display()));
    let text =
        pasted::text_of(&fs::read(path).map_err(|it| failed(it.to_string()))?).unwrap_or_default();
    let all = Vec::from_iter(text.split_whitespace().filter_map(|it| it.parse().ok()));
    if all.is_empty() {
        Err(failed("it has no line that begins with AGE-SECRET-KEY-".to_owned()))
    } else {
        Ok(all)
    }
}

pub fn is_encrypted(path: &Path) -> bool {
    let mut first = [0; HEADER.len()];
    File::open(path).and_then(|mut it| it.read_exact(&mut first)).is_ok() && first == *HEADER
}

/// Decrypts `from` with a key of the file `identity`.
pub fn decrypt(from: &Path, identity: &Path, to: &Path) -> io::Result<()> {
    decrypt_with(from, &read_identities(identity)?, to)
}

fn decrypt_with(from: &Path, keys: &[Identity], to: &Path) -> io::Result<()> {
    let damaged = || Error::other(backup::BackupError::Unfinished);
    let file = Decryptor::new_buffered(BufReader::new(File::open(from)?)).map_err(|_| damaged())?;
    let plain = file.decrypt(keys.iter().map(|it| it as _));
    let mut plain = plain.map_err(|_| Error::other("it was encrypted to another key"))?;
    let copied = io::copy(&mut plain, &mut File::create(to)?);
    copied.map(drop).map_err(|error| if error.raw_os_error().is_some() { error } else { damaged() })
}

/// An encrypted backup's additional key, which exists only in memory. It lets the gateway test the
/// file without holding the bank's key.
pub struct TestKey(Identity);

/// Encrypts `plain` to `recipients`, and syncs the result.
pub fn encrypt(mut plain: File, recipients: &[String], to: &Path) -> io::Result<TestKey> {
    let key = Identity::generate();
    let all = recipients.iter().map(|it| it.parse::<Recipient>()).chain([Ok(key.to_public())]);
    let all = all.collect::<Result<Vec<_>, _>>().map_err(Error::other)?;
    let encryptor =
        Encryptor::with_recipients(all.iter().map(|it| it as _)).map_err(Error::other)?;
    let mut output = encryptor.wrap_output(File::create(to)?)?;
    io::copy(&mut plain, &mut output)?;
    output.finish()?.sync_all().map(|()| TestKey(key))
}

/// Restores an encrypted backup into the empty folder `scratch`, and audits it.
pub fn test_restore(
    (file, key): (&Path, TestKey),
    scratch: &Path,
    (network, number): (&Network, BankNumber),
    is_wanted: &dyn Fn() -> bool,
) -> io::Result<()> {
    let plain = scratch.join("backup");
    decrypt_with(file, &[key.0], &plain)?;
    backup::unpack(&plain, scratch, (network.id(), number)).map_err(Error::other)?;
    let journal = Embedded::open(&scratch.join("journal"), network.id()).map_err(Error::other)?;
    let journal: Arc<dyn JournalStore> = Arc::new(journal);
    let head =
        load(&journal, network, number).map(|(bank, _)| (bank.events(), bank.journal_head()));
    let audit = verify::audit_while(
        &*journal,
        network.id(),
        number,
        Some(head.map_err(Error::other)?),
        is_wanted,
    );
    let first = audit.map_err(Error::other)?.findings.into_iter().next();
    first.map_or(Ok(()), |it| Err(Error::other(format!("its audit failed: {it}"))))
}
