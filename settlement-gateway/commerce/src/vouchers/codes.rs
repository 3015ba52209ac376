//! Voucher codes: signed QR codes and short codes for typing. Their secrets are derived from a bank
//! key and never stored. A sheet is a batch of vouchers issued together.

use ed25519_dalek::SigningKey;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds;
use hundi_gateway_service::safety::durability::flush;
use hundi_gateway_service::signing::{epoch, with_keys};
use hundi_gateway_service::{Service, amount};
use hundi_gateway_storage::db::vouchers::{self, Sheet, id};
use hundi_gateway_types::dto::vouchers::Voucher as VoucherResponse;
use hundi_journal::input::Keys;
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::record::{Signed, VERSION, sign};
use hundi_ledger::seal::Shared;
use hundi_ledger::voucher::{Answer, Code, Number, Outcome, Voucher, key_of};
use hundi_service::money::{parse_currency, plain_digit};

/// Crockford's Base32 alphabet, which avoids look-alike characters.
const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/// A twelve-character voucher code for typing or reading aloud. The first half identifies the
/// voucher, so that failed attempts can be counted per voucher.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ShortCode([u8; 12]);

impl ShortCode {
    /// Parses a typed code, ignoring separators and case, and reading O as 0 and I or L as 1.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let letter = |it: char| match plain_digit(it).to_ascii_uppercase() {
            'O' => Some(b'0'),
            'I' | 'L' => Some(b'1'),
            it => u8::try_from(it).ok().filter(|it| ALPHABET.contains(it)),
        };
        let letters: Option<Vec<u8>> =
            text.chars().filter(|it| it.is_alphanumeric()).map(letter).collect();
        letters?.try_into().ok().map(Self)
    }

    /// Returns the voucher's look-up key: a hash of the first half of the code.
    pub(super) fn lookup_key(&self) -> [u8; 16] {
        let hash = blake3::derive_key("hundi 2026 short code", &self.0[..6]);
        std::array::from_fn(|at| hash[at])
    }

    fn text(&self) -> String {
        self.0.chunks(4).map(String::from_utf8_lossy).collect::<Vec<_>>().join("-")
    }
}

fn root_secret(keys: &Keys, public: &[u8; 32]) -> Result<Shared, Problem> {
    let gone =
        || Problem::conflict("this sheet's key has been retired: only its QR codes work, in shops");
    let key = keys.sealing.iter().find(|it| it.public().0 == *public).ok_or_else(gone)?;
    key.agree(&key.public()).map_err(Problem::internal)
}

fn secrets(source: &Shared, sheet: &Sheet, number: Number) -> ([u8; 16], ShortCode) {
    let drawn = source
        .derive("hundi 2026 secrets of a voucher", &[&sheet.reference[..], &id(number)].concat());
    (
        std::array::from_fn(|at| drawn[at]),
        ShortCode(std::array::from_fn(|at| ALPHABET[usize::from(drawn[16 + at] % 32)])),
    )
}

/// Derives the key that signs the offline payment tokens issued to legacy mobile apps. It changes
/// when the bank's keys are rotated.
pub async fn token_key(app: &Service) -> Result<SigningKey, Problem> {
    let public = app.sealing.0;
    with_keys(app, move |keys| {
        Ok(SigningKey::from_bytes(
            &root_secret(keys, &public)?.derive("hundi 2026 key of tokens", &[]),
        ))
    })
    .await
}

/// Stores the look-up keys by which typed short codes find the vouchers of a batch (sheet). Stores
/// none if the bank key that the codes derive from has been retired.
pub(super) async fn index(app: &Service, sheet: Sheet) -> Result<(), Problem> {
    let derived = with_keys(app, move |keys| {
        let halves = |source| {
            sheet
                .numbers()
                .map(|number| secrets(&source, &sheet, number).1.lookup_key())
                .collect::<Vec<_>>()
        };
        Ok((root_secret(keys, &sheet.key).map(halves).unwrap_or_default(), sheet))
    });
    let (halves, sheet) = derived.await?;
    app.with_db(move |db| vouchers::index(db, &sheet, &halves)).await
}

/// Rebuilds the short-code look-up index for voucher batches that lack it after a restore or crash.
pub(super) async fn index_pending(app: &Service) -> Result<(), Problem> {
    loop {
        let pending = app.with_db(vouchers::unindexed).await?;
        if pending.is_empty() {
            return Ok(());
        }
        for sheet in pending {
            index(app, sheet).await?;
        }
    }
}

/// Checks a typed short code against the voucher's real one.
pub(super) async fn verify_short_code(
    app: &Service,
    sheet: &Sheet,
    number: Number,
    typed: ShortCode,
) -> Result<bool, Problem> {
    let sheet = sheet.clone();
    // Compare hashes instead of the codes, because `blake3::Hash` equality is constant-time.
    with_keys(app, move |keys| {
        Ok(blake3::hash(&secrets(&root_secret(keys, &sheet.key)?, &sheet, number).1.0)
            == blake3::hash(&typed.0))
    })
    .await
}

fn seconds(at: u64) -> u32 {
    at.try_into().unwrap_or(u32::MAX)
}

/// Signs each voucher of a funded batch (sheet), and returns their QR codes and short codes.
pub(super) async fn sign_vouchers(
    app: &Service,
    sheet: &Sheet,
) -> Result<Vec<VoucherResponse>, Problem> {
    let (epoch, network, bank, sheet) = (epoch(app).await?, app.network, app.number, sheet.clone());
    flush(app, holds::history(app, sheet.escrow()).await?.opening().unwrap_or(0)).await?;
    let (currency, amount) =
        (parse_currency(&sheet.currency).map_err(Problem::internal)?, amount(sheet.each_minor)?);
    with_keys(app, move |keys| {
        let source = root_secret(keys, &sheet.key)?;
        let code = |number| {
            let ((secret, short), is_bound) =
                (secrets(&source, &sheet, number), sheet.bound_to.is_some());
            let voucher = Voucher {
                version: VERSION,
                network: std::array::from_fn(|at| network.0[at]),
                bank,
                certificate: keys.issue_certificate,
                epoch,
                number,
                currency,
                amount,
                made: seconds(sheet.made),
                until: seconds(sheet.until),
                is_bound,
                key: sheet.bound_to.map_or_else(|| key_of(&secret).public(), PublicKey),
            };
            let signed =
                sign(&network, voucher, &*keys.issue).map_err(Problem::internal)?.into_inner();
            let code = if is_bound { Code::Bound(signed) } else { Code::Paper(signed, secret) };
            Ok(VoucherResponse {
                number: number.to_string(),
                code: Some(code.text()),
                short_code: (!is_bound).then(|| short.text()),
                ..VoucherResponse::default()
            })
        };
        sheet.numbers().map(code).collect()
    })
    .await
}

/// Signs a voucher under the current key, if its sheet confirms its terms and its key. The thief of
/// an issuing key cannot derive a voucher's secret, so the old signature is not needed.
pub(super) async fn sign_again(
    app: &Service,
    sheet: Sheet,
    old: Voucher,
) -> Result<Option<Signed<Voucher>>, Problem> {
    let (epoch, network) = (epoch(app).await?, app.network);
    with_keys(app, move |keys| {
        let key = sheet.bound_to.map(PublicKey).or_else(|| {
            let source = root_secret(keys, &sheet.key).ok()?;
            Some(key_of(&secrets(&source, &sheet, old.number).0).public())
        });
        let is_issued = key == Some(old.key)
            && (old.amount.minor(), old.until) == (sheet.each_minor, seconds(sheet.until))
            && parse_currency(&sheet.currency).is_ok_and(|it| it == old.currency);
        if !is_issued {
            return Ok(None);
        }
        let voucher = Voucher { certificate: keys.issue_certificate, epoch, ..old };
        Ok(Some(sign(&network, voucher, &*keys.issue).map_err(Problem::internal)?.into_inner()))
    })
    .await
}

/// Signs the bank's responses to merchants' redemption requests. Each tuple is the voucher number,
/// its expiry, the merchant's device and the outcome.
pub(super) async fn sign_outcomes(
    app: &Service,
    all: Vec<(Number, u64, AuthorId, Outcome)>,
) -> Result<Vec<String>, Problem> {
    let (epoch, network, bank) = (epoch(app).await?, app.network, app.number);
    with_keys(app, move |keys| {
        let answer = |(number, until, payee, outcome)| {
            let answer = Answer {
                version: VERSION,
                bank,
                certificate: keys.settle_certificate,
                epoch,
                number,
                until: seconds(until),
                payee,
                outcome,
            };
            Ok(Code::Answer(
                sign(&network, answer, &*keys.settle).map_err(Problem::internal)?.into_inner(),
            )
            .text())
        };
        all.into_iter().map(answer).collect()
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_code_parsing_tolerates_case_separators_and_lookalikes() {
        for text in ["K7Q0-2XP1-9ABC", " k7qo 2xpl 9abc.", "K७QO2XPI9ABC"] {
            assert_eq!(
                ShortCode::parse(text).map(|it| it.text()).as_deref(),
                Some("K7Q0-2XP1-9ABC"),
                "{text}"
            );
        }
        assert_eq!(
            ["", "K7Q0-2XP1-9AB", "K7Q0-2XP1-9ABU", "48213377-7"].map(ShortCode::parse),
            [None; 4]
        );
    }
}
