//! Loads the keys for restored books, whose certificates and sealing keys may be newer than the
//! data directory's lists of them.

use super::certificates::{self, CERTIFICATES_FILE, Certified};
use super::{Access, BANK_FILE, Keyring, KeysError, load_from};
use hundi_journal::bank::Bank;
use hundi_journal::input::Keys;
use hundi_ledger::record::Signed;
use hundi_ledger::sign::Verifier;
use hundi_ledger::trust::Trust;
use hundi_node_runtime::home::{Home, HomeError};
use std::io;

/// Returns the keys that `bank` needs, or names the first that is missing. `sealing` are the public
/// sealing keys that it last ran with, and `pending` the certificates installed since. With
/// `writes`, first updates the directory's lists, so that `key rotate` can replace a lost key.
pub(crate) fn load(
    home: &Home,
    access: &Access,
    (bank, sealing, pending): (&Bank, &[String], &[Vec<u8>]),
    writes: bool,
) -> Result<Keys, KeysError> {
    let refusal = |name: &str, why: String| HomeError::Io {
        path: home.dir().join(name),
        error: io::Error::other(why),
    };
    let (trust, mut verifier) = (Trust::new(bank.network().clone()), Verifier::default());
    let mut verify = |record: &Vec<u8>| {
        trust
            .verify_certificate(Signed::decode(&bank.network().id(), record).ok()?, &mut verifier)
            .ok()
    };
    let journalled: Option<Vec<_>> = bank.certificates().iter().map(&mut verify).collect();
    let journalled =
        journalled.ok_or_else(|| HomeError::Damaged("a certificate in the journal".into()))?;
    let both = Vec::from_iter(journalled.iter().cloned().chain(pending.iter().filter_map(verify)));
    // A rotation that was repeated here replaces the pending one, which no device has seen.
    let all = certificates::merge(home, &both).or_else(|_| certificates::merge(home, &journalled));
    let all = all.map_err(|_| {
        refusal(
            CERTIFICATES_FILE,
            "it conflicts with the restored books: use a copy from before the loss".to_owned(),
        )
    })?;
    // Lists that are current may be mounted read-only.
    let encode = |list: &[Certified]| Vec::from_iter(list.iter().map(|it| it.encode()));
    if writes && !certificates::load_installed(home).is_ok_and(|it| encode(&it) == encode(&all)) {
        certificates::save(home, &all)
            .map_err(|error| refusal(CERTIFICATES_FILE, error.to_string()))?;
    }

    let mut keyring = Keyring::open(home, access)?;
    if let Keyring::Hsm { file, .. } = &mut keyring {
        let newer = sealing.iter().take_while(|it| !file.sealing.contains(it)).cloned();
        let newer = Vec::from_iter(newer);
        let at = file.sealing.iter().take_while(|it| !sealing.contains(it)).count();
        let is_outdated = !newer.is_empty();
        file.sealing.splice(at..at, newer);
        if writes && is_outdated {
            file.write(home)?;
        }
    }
    let keys = load_from(&all, &keyring)?.keys;
    let held = Vec::from_iter(keys.sealing.iter().map(|it| it.public().to_string()));
    let is_replaced = held.first().is_some_and(|it| !sealing.contains(it));
    if let Some(missing) = sealing.iter().find(|it| !held.contains(it) && !is_replaced) {
        let why = format!(
            "the sealing key {missing} is missing: use the newest copy of the keys. If it is lost, run `key rotate sealing`; payments sealed to it then wait for their payees' receipts"
        );
        return Err(refusal("keys", why).into());
    }
    Ok(keys)
}

/// Warns if the key file has a signing key that is newer than every certificate.
pub(crate) fn lost_rotation(home: &Home, keys: &Keys) -> Option<String> {
    let newest = keys.issue_certificate.max(keys.settle_certificate);
    home.read_secrets(BANK_FILE).ok()?.iter().find_map(|(name, _)| {
        let (role, number) = name.split_once('-')?;
        let is_lost = ["issue", "settle"].contains(&role) && number.parse::<u16>().ok()? > newest;
        is_lost.then(|| {
            format!(
                "the key {name} has no certificate, so the bank uses the key before it. Install \
                 the certificate with `key install`, or repeat `key rotate {role}` or `key retire`"
            )
        })
    })
}
