//! Backups and exports in the `age` format: encrypting, test-restoring, and decrypting.
//!
//! Every file opens with the keys of `backup_recipients`. One made by hand also opens with the
//! bank's sealing key, so that it is encrypted even if no recipient is set.

#![expect(deprecated, reason = "Debian's `age` program cannot read the newer, post-quantum keys")]

use super::{backup, verify};
use crate::bank::archiver::load;
use crate::keys::Access;
use crate::keys::age_recipient::{BankIdentity, BankRecipient};
use age::secrecy::ExposeSecret;
use age::x25519::{Identity, Recipient};
use age::{DecryptError, Decryptor, Encryptor};
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_ledger::id::{BankNumber, SealingKey};
use hundi_ledger::record::network::Network;
use hundi_node_runtime::home::{Home, replace_private};
use hundi_service::pasted;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Error, Read, Write};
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

/// Whether an encrypted file opens without the bank's keys.
pub fn has_recipients(path: &Path) -> io::Result<bool> {
    let lines = BufReader::new(File::open(path)?).lines().map_while(Result::ok);
    Ok(lines.take_while(|it| !it.starts_with("---")).any(|it| it.starts_with("-> X25519 ")))
}

/// Decrypts `from` with a key of the file `identity`, or else with the bank's keys.
pub fn decrypt(
    from: &Path,
    identity: Option<&Path>,
    (home, access): (&Home, &Access),
    to: &Path,
) -> io::Result<()> {
    let (own, bank) = (identity.map(read_identities).transpose()?, BankIdentity { home, access });
    let keys = own.iter().flatten().map(|it| it as &dyn age::Identity);
    decrypt_with(from, &Vec::from_iter(keys.chain([&bank as _])), to)
}

fn decrypt_with(from: &Path, keys: &[&dyn age::Identity], to: &Path) -> io::Result<()> {
    let damaged =
        || Error::new(io::ErrorKind::InvalidData, "it is truncated or damaged: use another one");
    let file = Decryptor::new_buffered(BufReader::new(File::open(from)?)).map_err(|_| damaged())?;
    let mut plain = file.decrypt(keys.iter().copied()).map_err(|error| match error {
        DecryptError::NoMatchingKeys => Error::other("it was encrypted to another key"),
        DecryptError::Io(error) => error,
        _ => damaged(),
    })?;
    let copied = io::copy(&mut plain, &mut File::create(to)?);
    copied.map(drop).map_err(|error| if error.raw_os_error().is_some() { error } else { damaged() })
}

/// An encrypted backup's additional key, which exists only in memory. It lets the gateway test the
/// file without holding the bank's key.
pub struct TestKey(Identity);

/// Encrypts a scheduled backup to `recipients`, and syncs the result.
pub fn encrypt(plain: File, recipients: &[String], to: &Path) -> io::Result<TestKey> {
    let (key, mut readers, file) =
        (Identity::generate(), Readers::listed(recipients)?, File::create(to)?);
    readers.0.push(Box::new(key.to_public()));
    readers.encrypt(plain, &file)?;
    file.sync_all().map(|()| TestKey(key))
}

/// The public keys to which a file is encrypted.
pub struct Readers(Vec<Box<dyn age::Recipient + Send>>);

impl Readers {
    /// Returns the readers of a file made by hand: `recipients`, and the sealing key `in_use` or
    /// else the bank's newest. A bank that has lost its keys can still write to its recipients.
    pub fn by_hand(
        (home, access): (&Home, &Access),
        in_use: Option<SealingKey>,
        recipients: &[String],
    ) -> io::Result<Self> {
        let mut readers = Self::listed(recipients)?;
        match BankRecipient::new(home, access, in_use) {
            Ok(bank) => readers.0.push(Box::new(bank)),
            Err(_) if !recipients.is_empty() => {}
            Err(error) => {
                return Err(Error::other(format!(
                    "there is no key to encrypt to, so set `backup_recipients`: {error}"
                )));
            }
        }
        Ok(readers)
    }

    fn listed(recipients: &[String]) -> io::Result<Self> {
        let parse = |it: &String| Ok(Box::new(it.parse::<Recipient>().map_err(Error::other)?) as _);
        recipients.iter().map(parse).collect::<io::Result<_>>().map(Self)
    }

    /// Encrypts all of `plain` into `to`.
    pub fn encrypt(&self, mut plain: impl Read, to: impl Write) -> io::Result<()> {
        let all = self.0.iter().map(|it| &**it as &dyn age::Recipient);
        let mut output = Encryptor::with_recipients(all).map_err(Error::other)?.wrap_output(to)?;
        io::copy(&mut plain, &mut output)?;
        output.finish()?.flush()
    }
}

/// Restores an encrypted backup into the empty folder `scratch`, and audits it.
pub fn test_restore(
    (file, key): (&Path, TestKey),
    scratch: &Path,
    (network, number): (&Network, BankNumber),
    is_wanted: &dyn Fn() -> bool,
) -> io::Result<()> {
    let plain = scratch.join("backup");
    decrypt_with(file, &[&key.0], &plain)?;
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
