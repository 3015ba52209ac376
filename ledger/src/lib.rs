//! Replicated ledger for offline payments: signed logs, validation and sync, without IO.
//!
//! A bank signs a *grant*, which lets one key (an *author*) spend offline up to a limit. The author
//! signs each payment as an *entry* in its own log. Nodes exchange these records as *items*, and
//! merge them into their *replica* of the ledger.
//!
//! The crate uses no sockets, files or threads, and takes time and randomness as arguments. Use it
//! directly to issue, inspect or verify records. To embed a wallet or a relay, start with
//! `hundi-engine`, which builds a complete node on it.
//!
//! # From a grant to a double spend
//!
//! The example hides its set-up: a one-bank [`Network`](record::network::Network), the keys, the
//! [`Certificate`](record::certificate::Certificate) of the bank's signing key, and the grant's
//! other terms.
//!
//! ```
//! use hundi_ledger::record::entry::{Class, Entry, Kind, body_hash};
//! use hundi_ledger::record::{self, grant::Grant, item::Item};
//! use hundi_ledger::replica::{Applied, Change, Key, Replica, Status};
//! use hundi_ledger::{id::Serial, log::Log, money::Amount, seal};
//! use std::{collections::BTreeMap, error::Error};
//! # use hundi_ledger::body::{Payment, Plaintext};
//! # use hundi_ledger::codec::{List, Text};
//! # use hundi_ledger::id::{AuthorId, BankNumber, RequestId};
//! # use hundi_ledger::record::certificate::{Certificate, ROLE_ISSUE};
//! # use hundi_ledger::record::network::{Bank, Definition, Network};
//! # use hundi_ledger::{money::Currency, record::VERSION, seal::SealingSecret, sign::SecretKey};
//! # let (now, bank) = (1_700_000_000_u32, BankNumber(1));
//! # let [root, bank_key, payer_key, payee_key] =
//! #     [1_u8, 2, 3, 4].map(|seed| SecretKey::from_seed(&[seed; 32]));
//! # let [bank_sealing, payer_sealing, payee_sealing] =
//! #     [5_u8, 6, 7].map(|seed| SealingSecret::from_bytes(&[seed; 32]));
//! # let payer = AuthorId { bank, key: payer_key.public() };
//! # let payee = AuthorId { bank, key: payee_key.public() };
//! # let member = Bank { number: bank, root: root.public(), name: Text::new("Bank")? };
//! # let network = Network::new(Definition {
//! #     version: VERSION, name: Text::new("Example")?, start: now, epoch_seconds: 3_600,
//! #     banks: List::new(vec![member]).unwrap(),
//! # })?;
//! # let id = network.id();
//! # let certificate = Certificate {
//! #     version: VERSION, bank, number: 1, key: bank_key.public(), roles: ROLE_ISSUE,
//! #     honours: List::default(),
//! # };
//! # let certificate = record::sign(&id, certificate, &root)?.into_inner();
//! # let terms = Grant {
//! #     version: VERSION, author: payer, certificate: 1, epoch: 1,
//! #     author_sealing: payer_sealing.public(), bank_sealing: bank_sealing.public(),
//! #     serial: Serial(1), currency: Currency::new("INR")?, flags: 0,
//! #     limit: Amount::ZERO, cap: Amount::new(500)?, guarantee: Amount::ZERO,
//! #     not_before: now, expiry: now + 86_400, claim_until: now + 8 * 86_400,
//! #     first_sequence: 0, carry_to: 40, unsettled_max: 10,
//! #     penalty_percent: 10, penalty_floor_percent: 30, policy: None, display_name: None,
//! # };
//! # let plaintext = Plaintext::Payment(Payment {
//! #     payee, request: RequestId([1; 8]), memo: Text::default(), category: 0,
//! #     place: None, group: None,
//! # });
//!
//! // 1. A node verifies each item, applies it to its replica and stores the changes.
//! let mut replica = Replica::new(network);
//! let mut store: BTreeMap<Key, Vec<u8>> = BTreeMap::new();
//! let mut receive = |item: Item| -> Result<Applied, Box<dyn Error>> {
//!     let verified = replica.trust().verify(item)?;
//!     let applied = replica.apply(verified, &store);
//!     for change in &applied.changes {
//!         match change {
//!             Change::Put { key, bytes } => store.insert(*key, bytes.clone()),
//!             Change::Delete { key } => store.remove(key),
//!         };
//!     }
//!     Ok(applied)
//! };
//!
//! // 2. The bank grants the payer an offline limit of 1,000 minor units.
//! let grant = Grant { author: payer, serial: Serial(1), limit: Amount::new(1_000)?, ..terms };
//! let grant = record::sign(&id, grant, &bank_key)?.into_inner();
//! assert_eq!(receive(Item::Certificate(certificate))?.status, Status::Stored);
//! assert_eq!(receive(Item::Grant(grant))?.status, Status::Stored);
//!
//! // 3. The payer drafts an entry, encrypts its body for the bank and the payee, and signs it.
//! let with_bank = payer_sealing.agree(&bank_sealing.public())?;
//! let with_payee = payer_sealing.agree(&payee_sealing.public())?;
//! let pay = |log: &mut Log, minor: u64| -> Result<Item, Box<dyn Error>> {
//!     let mut header = log.draft(Kind::PAYMENT, Serial(1), Amount::new(minor)?, now)?;
//!     let key = seal::content_key(&id, &with_bank, &header.head());
//!     let body = seal::seal(&id, &header.head(), &key, Some(&with_payee), &plaintext);
//!     header.body_hash = body_hash(&id, &body);
//!     let entry = Entry::sign(&id, header, body, &payer_key)?;
//!     assert!(log.append(entry.claim())); // Persist the log before sending the entry.
//!     Ok(Item::Entry(entry.into_inner()))
//! };
//! let mut log = Log::new(payer, Class::Money);
//! let mut backup = log.clone();
//! assert_eq!(receive(pay(&mut log, 500)?)?.status, Status::Stored);
//!
//! // 4. Paying from a stale copy of the log reuses a sequence number: a double spend.
//! assert_eq!(receive(pay(&mut backup, 300)?)?.proven, Some(payer));
//! assert!(replica.is_proven(&payer));
//! # Ok::<(), Box<dyn Error>>(())
//! ```
//!
//! A replica decides only which items to store and relay. Before accepting a payment, a payee also
//! decrypts it with [`seal::open_as_payee`] and checks it with [`verdict::payee::judge`].
//!
//! # Double-spend proofs
//!
//! A proof consists of two contradictory signed headers. Anyone can build or check one, without a
//! replica or the payments' bodies:
//!
//! ```
//! use hundi_ledger::id::{AuthorId, BankNumber, NetworkId, Serial};
//! use hundi_ledger::record::entry::{Class, Kind, SignedHeader};
//! use hundi_ledger::{log::Log, money::Amount, record::proof::Proof, sign::SecretKey};
//!
//! let network = NetworkId([1; 32]);
//! let key = SecretKey::from_seed(&[2; 32]); // Use a random seed in production.
//! let payer = AuthorId { bank: BankNumber(1), key: key.public() };
//!
//! // Sign two payment headers at the same position in the log.
//! let log = Log::new(payer, Class::Money);
//! let [first, second] = [Amount::new(500)?, Amount::new(300)?].map(|amount| {
//!     let header = log.draft(Kind::PAYMENT, Serial(1), amount, 1_700_000_000).unwrap();
//!     let signature = key.sign(&header.id(&network));
//!     SignedHeader { header, signature }.verify(&network).unwrap()
//! });
//!
//! let proof = Proof::new(&network, &first, &second).expect("a double spend");
//! assert_eq!(proof.author(), payer);
//! # Ok::<(), hundi_ledger::money::AmountError>(())
//! ```
//!
//! # Where to look
//!
//! | Task | Modules |
//! | --- | --- |
//! | Encode and decode records | [`record`], [`codec`] |
//! | Sign, encrypt and verify them | [`sign`], [`seal`], [`trust`] |
//! | Request, make and accept a payment | [`request`], [`log`], [`offer`], [`verdict`] |
//! | Write to a bank, or to a device, through others | [`mail`] |
//! | Store the ledger and reconcile it with a peer | [`replica`], [`sync`] |
//!
//! `docs/protocol/protocol.md` specifies the protocol for other implementations.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]

extern crate alloc;

pub mod bank_receipt;
pub mod body;
pub mod codec;
pub mod cover;
pub mod device_request;
pub mod hash_map;
pub mod id;
pub mod join;
pub mod limits;
pub mod log;
pub mod mail;
pub mod money;
pub mod offer;
pub mod record;
pub mod replica;
pub mod request;
pub mod seal;
pub mod sign;
pub mod sort;
pub mod sorted;
pub mod sync;
pub mod trust;
pub mod verdict;
pub mod voucher;
