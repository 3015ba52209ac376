//! Sans-IO state machine for one device in the hundi offline payment mesh.
//!
//! [`Engine::handle`] takes the time, fresh entropy and one [`Input`], and returns [`Outputs`] for
//! the embedding program (the *driver*) to execute. The driver owns sockets, files, clocks and
//! randomness, so the engine is deterministic and needs only `alloc`.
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
mod engine;
mod error;
mod full_load;
pub mod input;
mod key_proof;
mod limit_counters;
pub mod limits;
mod links;
mod loader;
mod mailbox;
mod mesh_state;
mod message;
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

#[doc(hidden)]
pub use self::EngineLoader as Opening;
