//! Replicated ledger for offline payments: signed logs, validation and sync, without IO.
//!
//! A payer signs each payment into its own log. Spending the same funds twice takes two
//! contradictory entries, which any node can turn into a proof:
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
//! The crate provides records and their canonical encoding ([`record`], [`codec`]), signatures
//! ([`sign`]), encryption ([`seal`]), bank certificates ([`trust`]), a node's copy of the ledger
//! ([`replica`]), acceptance rules ([`verdict`]) and reconciliation between nodes ([`sync`]). It
//! uses no sockets, files or threads, and takes time and randomness as arguments.
//! `docs/protocol/protocol.md` specifies the protocol for other implementations.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]

extern crate alloc;

pub mod bank_receipt;
pub mod body;
pub mod codec;
pub mod device_request;
pub mod hash_map;
pub mod id;
pub mod join;
pub mod limits;
pub mod log;
pub mod money;
pub mod offer;
pub mod record;
pub mod replica;
pub mod request;
pub mod seal;
pub mod sign;
pub mod sort;
pub mod sync;
pub mod trust;
pub mod verdict;
pub mod voucher;

#[doc(hidden)]
pub use self::device_request as ask;

#[doc(hidden)]
pub use self::hash_map as found;
