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
use hundi_ledger::id::{BankNumber, NetworkId, SealingKey};
use hundi_ledger::record::network::Network;
use hundi_node_runtime::home::{Home, HomeError, replace_private};
use hundi_service::pasted;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Error, Read, Write};
use std::path::Path;
use std::sync::Arc;

const HEADER: &[u8; 18] = b"age-encryption.org";

/// The file in the data directory that lists the recipients whose keys the operator has shown.
const PROVEN_FILE: &str = "proven-recipients";
/// Begins the comment by which an identity file names its bank's network.
const NETWORK_COMMENT: &str = "# network: ";

/// Returns the public key of the identity file at `path`, which it creates if it is missing.
pub fn make_identity(path: &Path) -> io::Result<String> {
    if !path.exists() {
        let new = Identity::generate();
        let text =
            format!("# public key: {}\n{}\n", new.to_public(), new.to_string().expose_secret());
        replace_private(path, text.as_bytes()).map_err(Error::other)?;
    }
    Ok(Identities::read(path)?.keys[0].to_public().to_string())
}

/// Notes in an identity file whose copies it opens, so that a restore can tell them from forgeries.
pub fn name_network(path: &Path, network: NetworkId) -> io::Result<()> {
    let text = pasted::text_of(&fs::read(path)?).unwrap_or_default();
    let text = format!("{NETWORK_COMMENT}{network}\n{text}");
    replace_private(path, text.as_bytes()).map_err(Error::other)
}

/// Whether the operator has shown a key for one of `recipients`. See [`Identities::prove`].
pub fn is_proven(dir: &Path, recipients: &[String]) -> bool {
    let proven = fs::read_to_string(dir.join(PROVEN_FILE)).unwrap_or_default();
    proven.lines().any(|key| recipients.iter().any(|it| it == key))
}

/// At least one secret `age` key.
pub struct Identities {
    keys: Vec<Identity>,
    /// See [`name_network`].
    pub network: Option<NetworkId>,
}

impl Identities {
    pub fn read(path: &Path) -> io::Result<Self> {
        let failed = |why: String| Error::other(format!("{}: {why}", path.display()));
        let bytes = fs::read(path).map_err(|it| failed(it.to_string()))?;
        let text = pasted::text_of(&bytes).unwrap_or_default();
        let keys = Vec::from_iter(text.split_whitespace().filter_map(|it| it.parse().ok()));
        if keys.is_empty() {
            return Err(failed("it has no line that begins with AGE-SECRET-KEY-".to_owned()));
        }
        let named = text.lines().find_map(|it| it.strip_prefix(NETWORK_COMMENT));
        Ok(Self { keys, network: named.and_then(|it| it.trim().parse().ok()) })
    }

    /// Records that the operator holds these keys. Returns false if none is among `recipients`.
    pub fn prove(&self, home: &Home, recipients: &[String]) -> Result<bool, HomeError> {
        let held = Vec::from_iter(self.keys.iter().map(|it| it.to_public().to_string()));
        let is_recipient = held.iter().any(|it| recipients.contains(it));
        if is_recipient {
            home.replace(PROVEN_FILE, held.join("\n").as_bytes())?;
        }
        Ok(is_recipient)
    }

    pub(super) fn decrypt(&self, sealed: &[u8], to: impl Write) -> io::Result<()> {
        decrypt_with(sealed, &self.as_age(), to)
    }

    fn as_age(&self) -> Vec<&dyn age::Identity> {
        self.keys.iter().map(|it| it as _).collect()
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
    let (own, bank) = (identity.map(Identities::read).transpose()?, BankIdentity { home, access });
    let keys = own.iter().flat_map(Identities::as_age).chain([&bank as _]);
    decrypt_with(BufReader::new(File::open(from)?), &Vec::from_iter(keys), File::create(to)?)
}

fn decrypt_with(
    from: impl BufRead,
    keys: &[&dyn age::Identity],
    mut to: impl Write,
) -> io::Result<()> {
    let damaged = || Error::new(io::ErrorKind::InvalidData, "it is truncated or damaged");
    let file = Decryptor::new_buffered(from).map_err(|_| damaged())?;
    let mut plain = file.decrypt(keys.iter().copied()).map_err(|error| match error {
        DecryptError::NoMatchingKeys => Error::other("it was encrypted to another key"),
        DecryptError::Io(error) => error,
        _ => damaged(),
    })?;
    let copied = io::copy(&mut plain, &mut to);
    copied.map(drop).map_err(|error| if error.raw_os_error().is_some() { error } else { damaged() })
}

/// Encrypts a scheduled backup to `recipients`, and syncs the result. Returns its test key.
pub fn encrypt(plain: File, recipients: &[String], to: &Path) -> io::Result<Identities> {
    let ((readers, key), file) = (Readers::with_test_key(recipients)?, File::create(to)?);
    readers.encrypt(plain, &file)?;
    file.sync_all().map(|()| key)
}

/// The public keys to which a file is encrypted.
pub struct Readers(Vec<Box<dyn age::Recipient + Send + Sync>>);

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

    /// Returns `recipients` with one more, whose key exists only in memory. It lets the gateway test
    /// a copy without holding the bank's key.
    pub(super) fn with_test_key(recipients: &[String]) -> io::Result<(Self, Identities)> {
        let (key, mut readers) = (Identity::generate(), Self::listed(recipients)?);
        readers.0.push(Box::new(key.to_public()));
        Ok((readers, Identities { keys: vec![key], network: None }))
    }

    fn listed(recipients: &[String]) -> io::Result<Self> {
        let parse = |it: &String| Ok(Box::new(it.parse::<Recipient>().map_err(Error::other)?) as _);
        recipients.iter().map(parse).collect::<io::Result<_>>().map(Self)
    }

    /// Encrypts all of `plain` into `to`.
    pub fn encrypt(&self, plain: impl Read, to: impl Write) -> io::Result<()> {
        self.encrypt_with(None, plain, to)
    }

    /// Like [`Readers::encrypt`], and adds the stanzas of `more` to the header.
    pub(super) fn encrypt_with(
        &self,
        more: Option<&dyn age::Recipient>,
        mut plain: impl Read,
        to: impl Write,
    ) -> io::Result<()> {
        let all = self.0.iter().map(|it| &**it as &dyn age::Recipient).chain(more);
        let mut output = Encryptor::with_recipients(all).map_err(Error::other)?.wrap_output(to)?;
        io::copy(&mut plain, &mut output)?;
        output.finish()?.flush()
    }
}

/// Restores an encrypted backup into the empty folder `scratch`, and returns its audit's first
/// finding. The books have that finding too, so it is no fault of the backup.
pub fn test_restore(
    (file, key): (&Path, Identities),
    scratch: &Path,
    (network, number): (&Network, BankNumber),
    is_wanted: &dyn Fn() -> bool,
) -> io::Result<Option<String>> {
    let plain = scratch.join("backup");
    decrypt_with(BufReader::new(File::open(file)?), &key.as_age(), File::create(&plain)?)?;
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
    if is_wanted() { Ok(first) } else { Err(Error::other("its test was interrupted")) }
}
