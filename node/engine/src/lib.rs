//! Sans-IO state machine for one device in the hundi offline payment mesh.
//!
//! [`Engine::handle`] takes the time, fresh entropy and one [`Input`], and returns [`Outputs`] for
//! the embedding program (the *driver*) to execute. The driver owns sockets, files, clocks and
//! randomness, so the engine is deterministic and needs only `alloc`.
//!
//! # Where the crates fit
//!
//! | Crate | Role |
//! | --- | --- |
//! | [`hundi-ledger`](hundi_ledger) | Records, cryptography, the replica and the sync protocol. |
//! | `hundi-engine` | Decides what a device signs, accepts, stores and sends. |
//! | `hundi-transports` | Encrypted links that carry the engine's messages as opaque bytes. |
//! | `hundi-node` | A complete driver on Tokio, with a durable store, a local API and a CLI. |
//!
//! Use the daemon in `hundi-node` if your platform can run it. Otherwise, write a driver.
//!
//! # Embedding a node
//!
//! 1. Create the engine from your store with [`EngineLoader`] (fast) or [`Engine::load`] (verifies
//!    every item). Pass [`Keys`] for a wallet, or `None` for a node that only relays.
//! 2. Set the node's role, village and data budget, if it has any, with [`Engine::control`].
//! 3. Pass each link event, message, timer tick and user [`Command`] to [`Engine::handle`].
//! 4. Execute the outputs as the [`output`] module describes. In particular, release nothing until
//!    the write that it depends on is durable.
//! 5. Read state with queries such as [`Engine::balance`], [`Engine::history`] and
//!    [`Engine::status`].
//!
//! The engine coordinates three components: the relay (items replicated for all authors), the
//! wallet (this device's payments) and the links (peers). A village hub also has a
//! store-and-forward mailbox.
//!
//! # A driver and a payment
//!
//! This driver keeps its store in memory and writes synchronously, so it can ignore each output's
//! `after` field. A driver that writes in the background must hold the output until that batch is
//! durable. The example hides a mock bank, the keys, the clock and the random number generator.
//!
//! ```
//! use hundi_engine::ask::{self, Ask};
//! use hundi_engine::{Answer, Config, Engine, Event, Input, Keys, LinkId, LinkKind};
//! use hundi_engine::{Output, Payload, Write, wallet::PaymentState};
//! use hundi_ledger::codec::{List, Text};
//! use hundi_ledger::record::network::Network;
//! use hundi_ledger::{money::Amount, replica::Key, sign::Verifier, sync::TAG_ITEM};
//! use std::{collections::BTreeMap, mem::take};
//! # use hundi_ledger::id::{AuthorId, BankNumber};
//! # use hundi_ledger::{seal::SealingSecret, sign::SecretKey};
//! # use std::sync::atomic::{AtomicU64, Ordering};
//! # const NOW: u32 = hundi_people::START + 100;
//! # fn now_ms() -> u64 { u64::from(NOW) * 1_000 }
//! # fn entropy() -> [u8; 32] {
//! #     static CALLS: AtomicU64 = AtomicU64::new(0);
//! #     *blake3::hash(&CALLS.fetch_add(1, Ordering::Relaxed).to_le_bytes()).as_bytes()
//! # }
//! # let bank = hundi_people::Issuer::new("example");
//! # let network = bank.network.clone();
//! # let enrol = |seed: u8, limit: u64| {
//! #     let signing = SecretKey::from_seed(&[seed; 32]);
//! #     let sealing = SealingSecret::from_bytes(&[seed; 32]);
//! #     let author = AuthorId { bank: BankNumber(1), key: signing.public() };
//! #     let public = sealing.public();
//! #     let mut items = vec![bank.certificate(), bank.granted(bank.grant(author, public, 0, 0))];
//! #     if limit > 0 {
//! #         items.push(bank.granted(bank.grant(author, public, 1, limit)));
//! #     }
//! #     (Keys { author, signing, sealing }, items)
//! # };
//! # let (payer_keys, payer_records) = enrol(1, 10_000);
//! # let (payee_keys, payee_records) = enrol(2, 0);
//!
//! #[derive(Default)]
//! struct Io {
//!     items: BTreeMap<Key, Vec<u8>>,
//!     state: BTreeMap<Vec<u8>, Vec<u8>>,
//!     sent: Vec<(LinkId, Vec<u8>)>,
//!     events: Vec<Event>,
//!     wake_ms: Option<u64>,
//! }
//!
//! struct Node {
//!     engine: Engine,
//!     io: Io,
//! }
//!
//! impl Node {
//!     fn new(network: Network, keys: Keys) -> Self {
//!         let (config, mut verifier) = (Config::default(), Verifier::default());
//!         let engine = Engine::load(config, network, Some(keys), vec![], vec![], &mut verifier);
//!         Self { engine: engine.expect("an empty store is valid"), io: Io::default() }
//!     }
//!
//!     /// Passes one input to the engine, and executes its outputs in order.
//!     fn handle(&mut self, input: Input) -> Option<Answer> {
//!         let io = &mut self.io;
//!         let outputs = self.engine.handle(now_ms(), entropy(), input, &io.items);
//!         let (mut durable, mut response) = (None, None);
//!         for output in outputs {
//!             match output {
//!                 Output::Persist { number, writes } => {
//!                     // A real store commits the batch atomically, and flushes it to disk.
//!                     for write in writes {
//!                         match write {
//!                             Write::Item { key, bytes } => io.items.insert(key, bytes),
//!                             Write::DeleteItem { key } => io.items.remove(&key),
//!                             Write::State { key, bytes } => io.state.insert(key, bytes),
//!                             Write::DeleteState { key } => io.state.remove(&key),
//!                         };
//!                     }
//!                     durable = Some(number);
//!                 }
//!                 Output::Send { link, payload: Payload::Message(bytes), .. } => {
//!                     io.sent.push((link, bytes));
//!                 }
//!                 Output::Send { link, payload: Payload::Item(key), .. } => {
//!                     if let Some(item) = io.items.get(&key) {
//!                         io.sent.push((link, [&[TAG_ITEM][..], &item[..]].concat()));
//!                     }
//!                 }
//!                 Output::Answer { answer, .. } => response = Some(answer),
//!                 Output::Event { event, .. } => io.events.push(event),
//!                 // A real driver sets a timer, which passes `Input::Tick` at this time.
//!                 Output::WakeAt { ms } => io.wake_ms = Some(ms),
//!                 // A real driver also closes the connection.
//!                 Output::CloseLink { link, .. } => io.sent.retain(|(to, _)| *to != link),
//!                 // Only a gossip transport needs these.
//!                 Output::Publish { .. } | Output::GossipVerdict { .. } => {}
//!             }
//!         }
//!         if let Some(number) = durable {
//!             self.handle(Input::Persisted { number });
//!         }
//!         response
//!     }
//!
//!     /// Executes a command, and returns its typed response.
//!     fn ask<A: Ask>(&mut self, command: A) -> A::Answer {
//!         let answer = self.handle(Input::Command { id: 1, command: command.into() });
//!         answer.and_then(A::read).expect("every command is answered")
//!     }
//! }
//!
//! /// Stands in for a transport: delivers messages until both nodes are idle.
//! fn exchange(a: &mut Node, b: &mut Node) {
//!     while !a.io.sent.is_empty() || !b.io.sent.is_empty() {
//!         for (link, bytes) in take(&mut a.io.sent) {
//!             b.handle(Input::Message { link, bytes });
//!         }
//!         for (link, bytes) in take(&mut b.io.sent) {
//!             a.handle(Input::Message { link, bytes });
//!         }
//!     }
//! }
//!
//! // 1. Create two wallets, and import the certificate and grants that their bank issued.
//! let mut payer = Node::new(network.clone(), payer_keys);
//! let mut payee = Node::new(network, payee_keys);
//! payer.ask(ask::Publish { items: payer_records });
//! payee.ask(ask::Publish { items: payee_records });
//!
//! // 2. Connect them. A real link takes this hash from its transport's handshake.
//! let (link, kind, handshake_hash) = (LinkId(1), LinkKind::Mesh, entropy());
//! payer.handle(Input::LinkUp { link, handshake_hash, initiator: true, kind });
//! payee.handle(Input::LinkUp { link, handshake_hash, initiator: false, kind });
//! exchange(&mut payer, &mut payee);
//!
//! // 3. The payee shows a request, usually as a QR code, and the payer pays it.
//! let price = Amount::new(1_000)?;
//! let request = payee.ask(ask::Request {
//!     currency: None,
//!     amount: Some(price),
//!     memo: Text::new("rice")?,
//!     expires_s: 3_600,
//!     standing: false,
//!     hints: List::default(),
//! })?;
//! let id = payer.ask(ask::Pay { request, amount: None, memo: None, category: 0, again: false })?;
//! exchange(&mut payer, &mut payee);
//!
//! // 4. The payee has verified the payment offline, and the payer holds its receipt.
//! for node in [&payer, &payee] {
//!     let payment = node.engine.payment(&id, &node.io.items).expect("a known payment");
//!     assert_eq!(payment.state, PaymentState::Received);
//! }
//! let balance = payee.engine.balance(NOW, &payee.io.items).expect("a wallet");
//! assert_eq!(balance.received_verified, price);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The payment becomes [`Settled`](wallet::PaymentState::Settled) once any node has carried it to
//! the bank, and the bank's checkpoint has come back.
//!
//! # Beyond the example
//!
//! - **Enrolment.** Decode the bank's genesis file with `Network::decode`. `hundi_service::enrolment`
//!   redeems an invitation, after which grants arrive over a link to the bank.
//! - **Storage.** Keys implement Borsh, and any store that implements
//!   [`Shelf`](hundi_ledger::replica::Shelf) can replace the map. To restart, pass the stored items
//!   and state rows to [`Engine::load`]. [`EngineLoader`] needs only the state rows, and the items
//!   under `Key::Certificate` and `Key::Bulletin`.
//! - **QR codes.** Without a link, encode [`Engine::handover_of`] with `hundi_transports::code`, for
//!   the payment and then for the payee's receipt. `hundi_service::codes` does this, and turns
//!   scanned codes into inputs.
//!
//! # Relays and gossip
//!
//! In this example a relay receives a bank certificate by gossip, and approves forwarding it once
//! it is stored:
//!
//! ```
//! use hundi_engine::{Acceptance, Config, Engine, Input, Output};
//! use hundi_ledger::sign::Verifier;
//! use std::collections::BTreeMap;
//!
//! let bank = hundi_people::Issuer::new("example"); // A test fixture.
//! let (network, mut verifier) = (bank.network.clone(), Verifier::default());
//! // No wallet keys, and an empty store.
//! let mut relay = Engine::load(Config::default(), network, None, vec![], vec![], &mut verifier)?;
//! let store = BTreeMap::new();
//!
//! let (now_ms, entropy) = (1_700_000_000_000, [7; 32]); // Use random bytes in production.
//! let input = Input::Gossip { handle: 9, bytes: bank.certificate() };
//! let outputs = relay.handle(now_ms, entropy, input, &store);
//!
//! assert!(matches!(outputs[0], Output::Persist { number: 1, .. }));
//! let forward = Output::GossipVerdict { after: 1, handle: 9, verdict: Acceptance::Accept };
//! assert!(outputs.contains(&forward));
//! # Ok::<(), hundi_engine::LoadError>(())
//! ```
//!
//! # Terms
//!
//! - **Author**: a device's identity, consisting of its home bank and signing key.
//! - **Entry**: one signed record in an author's log, such as a payment or refund.
//! - **Grant**: a bank's authorisation to pay offline up to a limit.
//! - **Receipt**: a payee's signed verdict (acceptance or refusal) on a payment.
//! - **Checkpoint**: a bank's signed statement of an author's payment outcomes.
//! - **Bulletin**: a bank's signed heartbeat, which sets the *bank time* that deadlines use.
//! - **Alert**: a bank's freeze of an author, or a proof that an author has double-spent.
//! - **Item**: any of these records, encoded for transfer or storage.
//! - **Replica**: all items that a node holds. Sync sessions make peers converge on its *core*. The
//!   rest is a best-effort *cache*.
//! - **Offer**: a payment bundled with the records that its payee needs to verify it offline.
//! - **Mail**: sealed messages between a device and its bank, which boxes and couriers carry.
//! - **Gateway**: a bank's own node.
//! - **Village**: a named group of nodes that replicate each other's records by radio. Its hub, or
//!   *box*, serves web wallets that have no internet access.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]

extern crate alloc;

pub mod ask;
pub mod board;
mod config;
pub mod control;
pub mod cover;
pub mod display_name;
mod engine;
mod error;
mod full_load;
pub mod input;
mod key_proof;
mod limit_counters;
pub mod limits;
mod links;
mod loader;
pub mod mail;
mod mail_store;
mod mailbox;
mod mesh_state;
mod message;
pub mod notes;
mod offer;
mod outbox;
pub mod output;
pub mod parcel;
mod payment;
mod relay;
mod retention;
mod step;
pub mod wallet;

pub use config::Config;
pub use control::Control;
pub use engine::{Engine, Status};
pub use error::LoadError;
pub use input::{Command, Input, LinkId, LinkKind};
pub use links::Peer;
pub use loader::EngineLoader;
pub use output::{Acceptance, Answer, Event, Output, Outputs, Payload, Write};
pub use wallet::Keys;

pub use outbox::is_outbox_key;
pub use relay::{MARKER_KEY as SUMMARIES_MARKER_KEY, is_summary as is_summary_key};
