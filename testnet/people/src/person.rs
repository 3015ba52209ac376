//! A test customer: keys and a payment log, without an engine or daemon.

use crate::{BANK, amount};
use hundi_ledger::body::{GrantRequest, Part, Payment, Plaintext, Refund};
use hundi_ledger::codec::Text;
use hundi_ledger::device_request::DeviceRequest;
use hundi_ledger::id::{
    AuthorId, BankNumber, Hash, NetworkId, RequestId, SealingKey, Serial, Signature,
};
use hundi_ledger::log::Log;
use hundi_ledger::mail::{self, Dispatch, Header, Notice, Request};
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::{Class, Entry, Kind, body_hash};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::{PayeeVerdict, Statement};
use hundi_ledger::record::{Signed, sign};
use hundi_ledger::seal::{self, ContentKey, SealingSecret, Shared, content_key};
use hundi_ledger::sign::SecretKey;
use hundi_ledger::voucher::{Claim, Voucher};

/// Timestamp of every signed entry.
const TIME: u32 = 7;

/// A test customer of the first bank, which signs any entry on request.
pub struct Person {
    /// The customer's public identity.
    pub author: AuthorId,
    /// The customer's decryption key.
    pub sealing: SealingSecret,
    /// The current end of the customer's log. Restore an earlier value to double-spend.
    pub log: Log,
    secret: SecretKey,
    network: NetworkId,
    bank: SealingKey,
    /// Cached shared secrets with the bank and the last payee, because key agreement is slower than
    /// signing.
    shared: [Option<(SealingKey, Shared)>; 2],
}

impl std::fmt::Debug for Person {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Person").field("author", &self.author).finish_non_exhaustive()
    }
}

/// The public keys needed to pay somebody.
#[derive(Clone, Copy, Debug)]
pub struct Payee {
    /// The payee's identity.
    pub author: AuthorId,
    /// The payee's encryption key. The payment is also encrypted to the bank.
    pub sealing: SealingKey,
}

impl From<&Person> for Payee {
    fn from(person: &Person) -> Self {
        Self { author: person.author, sealing: person.sealing.public() }
    }
}

/// A signed log entry.
#[derive(Clone)]
pub struct Made {
    /// The entry's ID.
    pub id: Hash,
    /// The author's signature.
    pub signature: Signature,
    /// The entry, encoded as an item.
    pub item: Vec<u8>,
    /// The key that encrypts the entry's body, needed to sign a receipt.
    key: ContentKey,
    /// The payer's bank, and its encryption key.
    bank: (BankNumber, SealingKey),
}

impl std::fmt::Debug for Made {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.id.fmt(f)
    }
}

impl Person {
    /// Signs a claim that transfers a voucher bound to this customer to `shop`.
    pub fn sign_over(&self, voucher: Signed<Voucher>, shop: AuthorId) -> Claim {
        Claim::sign(&self.network, voucher, shop, &self.secret)
    }

    /// Signs a device request to the bank at `origin`.
    pub fn inquire(&self, origin: &str, what: &str, at: u64) -> Signature {
        let (network, author) = (self.network, self.author);
        DeviceRequest { network, author, origin, what, at }.sign(&self.secret)
    }

    /// Creates a customer whose key seed repeats one byte.
    pub fn new(network: NetworkId, bank: SealingKey, seed: u8) -> Self {
        Self::of_seed(network, bank, [seed; 32])
    }

    /// Creates a customer with keys derived from `seed`. `bank` is the bank's encryption key.
    pub fn of_seed(network: NetworkId, bank: SealingKey, seed: [u8; 32]) -> Self {
        let secret = SecretKey::from_seed(&seed);
        let author = AuthorId { bank: BANK, key: secret.public() };
        let (log, sealing) = (Log::new(author, Class::Money), SealingSecret::from_bytes(&seed));
        Self { author, sealing, log, secret, network, bank, shared: [None, None] }
    }

    /// Moves a customer who has signed nothing yet to another bank number.
    #[must_use]
    pub fn at_bank(self, bank: BankNumber) -> Self {
        let author = AuthorId { bank, ..self.author };
        Self { author, log: Log::new(author, Class::Money), ..self }
    }

    /// Signs a payment under the first spending grant.
    pub fn pay(&mut self, payee: impl Into<Payee>, minor: u64) -> Made {
        self.pay_under(1, payee, minor)
    }

    /// Signs a payment under the spending grant with the given serial number.
    pub fn pay_under(&mut self, serial: u16, payee: impl Into<Payee>, minor: u64) -> Made {
        self.pay_request(serial, payee.into(), RequestId([1; 8]), minor)
    }

    /// Signs a payment for a specific request, under the spending grant with the given serial
    /// number.
    pub fn pay_request(
        &mut self,
        serial: u16,
        payee: Payee,
        request: RequestId,
        minor: u64,
    ) -> Made {
        self.pay_part(serial, payee, (request, None), minor)
    }

    /// Signs one sale under the first spending grant, with a part for each amount.
    pub fn pay_in_parts<const N: usize>(&mut self, payee: &Self, amounts: [u64; N]) -> [Made; N] {
        std::array::from_fn(|at| self.pay_part_of(payee, &amounts, at))
    }

    /// Signs the part with the index `at` of a sale whose parts have these amounts.
    pub fn pay_part_of(&mut self, payee: &Self, amounts: &[u64], at: usize) -> Made {
        let part = Part { place: at.try_into().unwrap(), whole: amount(amounts.iter().sum()) };
        let group = part.written().filter(|_| amounts.len() > 1);
        self.pay_part(1, payee.into(), (RequestId([7; 8]).in_parts(), group), amounts[at])
    }

    fn pay_part(
        &mut self,
        serial: u16,
        payee: Payee,
        (request, group): (RequestId, Option<[u8; 8]>),
        minor: u64,
    ) -> Made {
        let Payee { author: payee, sealing } = payee;
        let plaintext = Plaintext::Payment(Payment {
            payee,
            request,
            memo: Text::new("tea").unwrap(),
            category: 0,
            place: None,
            group,
        });
        self.append_entry(Kind::PAYMENT, serial, amount(minor), Some(sealing), &plaintext)
    }

    /// Signs a refund, paid from the first spending grant if `spends`, and otherwise from the
    /// account.
    pub fn refund(&mut self, payer: &Self, original: Hash, minor: u64, spends: bool) -> Made {
        let (Payee { author: payee, sealing }, sum) = (payer.into(), amount(minor));
        let plaintext = Plaintext::Refund(Refund { payee, original, sum, memo: Text::default() });
        let spent = if spends { sum } else { Amount::ZERO };
        self.append_entry(Kind::REFUND, 1, spent, Some(sealing), &plaintext)
    }

    /// Signs a request for the spending grant that follows number `serial`. A `limit` of 0 lets the
    /// bank choose.
    pub fn ask(&mut self, serial: u16, limit: u64) -> Made {
        let (serial, limit) = (Serial(serial + 1), amount(limit));
        let plaintext = Plaintext::GrantRequest(GrantRequest { serial, limit });
        self.append_entry(Kind::GRANT_REQUEST, serial.0 - 1, Amount::ZERO, None, &plaintext)
    }

    /// Signs this payee's receipt for an entry, addressed to the payer's bank.
    pub fn receipt(&self, made: &Made, verdict: PayeeVerdict) -> Vec<u8> {
        let statement = Statement { entry: made.id, verdict, freezes_epoch: 0, checkpoint: 0 };
        let Payee { author, sealing } = self.into();
        let signer = seal::receipt::Signer { author, sealing };
        let (to, key) =
            if made.bank.0 == author.bank { (author.bank, self.bank) } else { made.bank };
        let bank = self.sealing.agree(&key).unwrap();
        let draft = seal::receipt::seal(&self.network, &signer, to, &bank, &made.key, &statement);
        Item::Receipt(sign(&self.network, draft, &self.secret).unwrap().into_inner()).encode()
    }

    /// Signs a page of a dispatch with `requests`. Page 0 asks for the account's news.
    pub fn dispatch(&self, page: u8, counter: u64, requests: Vec<Request>) -> Vec<u8> {
        let (device, bank_sealing) = (self.author, self.bank);
        let header = Header { device, page, certificate: None, epoch: 1, counter, bank_sealing };
        let (contents, shared) =
            (Dispatch { cover: Vec::new(), requests }, self.sealing.agree(&self.bank).unwrap());
        mail::seal(&self.network, header, &contents, &shared, &self.secret).unwrap()
    }

    /// Decrypts `bytes`, if they are a notice for this customer.
    pub fn read_notice(&self, bytes: &[u8]) -> Option<Notice> {
        let notice = mail::decode(&self.network, bytes).ok()?;
        notice.open(&self.network, &self.sealing.agree(&notice.header.bank_sealing).ok()?)
    }

    fn append_entry(
        &mut self,
        kind: Kind,
        serial: u16,
        minor: Amount,
        reader: Option<SealingKey>,
        plaintext: &Plaintext,
    ) -> Made {
        let mut header = self.log.draft(kind, Serial(serial), minor, TIME).unwrap();
        let head = header.head();
        let with_bank = self.agree(0, self.bank);
        let key = content_key(&self.network, &with_bank, &head);
        let shared = reader.map(|reader| self.agree(1, reader));
        let body = seal::seal(&self.network, &head, &key, shared.as_ref(), plaintext);
        header.body_hash = body_hash(&self.network, &body);
        let entry = Entry::sign(&self.network, header, body, &self.secret).unwrap();
        assert!(self.log.append(entry.claim()), "a log follows on itself");
        let entry = entry.into_inner();
        let (id, signature) = (entry.id(), entry.signature());
        Made {
            id,
            signature,
            item: Item::Entry(entry).encode(),
            key,
            bank: (self.author.bank, self.bank),
        }
    }

    fn agree(&mut self, with: usize, key: SealingKey) -> Shared {
        let known = self.shared[with].take().filter(|(known, _)| *known == key);
        let known = known.unwrap_or_else(|| (key, self.sealing.agree(&key).unwrap()));
        self.shared[with].insert(known).1.clone()
    }
}
