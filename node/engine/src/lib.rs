//! Sans-IO state machine for one device in the hundi mesh.
//!
//! [`Engine::handle`] takes the time, fresh entropy and one [`Input`], and returns [`Outputs`] for
//! a driver to execute. Here a relay receives a bank certificate by gossip, and approves forwarding
//! it once it is stored:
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
//! The driver owns sockets, files, clocks and randomness; [`output`] describes its contract. The
//! engine coordinates three components: the relay (items replicated for all authors), the wallet
//! (this device's payments) and the links (peers). A village's box also has a store-and-forward
//! mailbox.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]

extern crate alloc;

pub mod ask;
pub mod board;
mod caps;
mod config;
pub mod control;
mod engine;
mod error;
pub mod input;
pub mod limits;
mod links;
mod load;
mod mesh_state;
mod message;
mod offer;
mod open;
mod outbox;
pub mod output;
pub mod parcel;
mod payment;
mod post;
mod prove;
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
pub use open::EngineLoader;
pub use output::{Acceptance, Answer, Event, Output, Outputs, Payload, Write};
pub use wallet::Keys;

#[doc(hidden)]
pub use self::EngineLoader as Opening;
