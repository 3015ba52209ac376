//! Delegate keys: additional nodes with which this device pays offline from other people's accounts.
//!
//! Each lives in `delegate-keys/SLOT`, links only to the bank, and reaches shops by payment code.
//! Its secrets are derived from the device key and a stored salt, so whatever protects the device
//! key protects them too.

use super::data_plan::Connectivity;
use super::{BankLink, Membership};
use crate::api::{Device, Embedded, Identity};
use crate::daemon::{Config, Daemon, Platform, StoreFailed};
use crate::home::{Home, HomeError};
use crate::store::StoreOptions;
use hundi_api::Problem;
use hundi_engine::Keys;
use hundi_ledger::id::AuthorId;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use hundi_service::Refusal;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::Mutex;
use tokio::task::JoinHandle;

/// The folder of a data directory that holds one more data directory for each delegate key.
pub const DELEGATE_KEYS: &str = "delegate-keys";
const SLOTS_MAX: usize = 32;
const SLOT_DIGITS: usize = 16;
const INDEX_CACHE_BYTES: u64 = 1 << 20;
/// Prefix length of the range of authors to replicate, in bits. 64 selects a single author, so the
/// node relays nothing.
const SCOPE_BITS: u8 = 64;
/// The resources below `/v1/` that are available for a delegate key (a key that pays from another
/// person's account).
const RESOURCES: [&str; 8] =
    ["join", "phone", "balance", "history", "payments", "codes", "recall", "close"];

/// Body of `POST /v1/delegate-key`: a wallet request, and the slot of the key that handles it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    slot: String,
    path: String,
    body: Option<Value>,
}

struct Node {
    bank: Arc<BankLink>,
    api: Embedded,
    task: JoinHandle<Result<(), StoreFailed>>,
}

pub(super) struct DelegateKeys {
    device: Arc<Membership>,
    connectivity: Arc<Connectivity>,
    running: Mutex<BTreeMap<String, Arc<Node>>>,
}

impl DelegateKeys {
    /// Starts the stored keys in the background, so that they sync while the wallet is closed.
    pub(super) fn start(device: Arc<Membership>, connectivity: Arc<Connectivity>) -> Arc<Self> {
        let keys = Arc::new(Self { device, connectivity, running: Mutex::default() });
        let starting = Arc::clone(&keys);
        tokio::spawn(async move {
            for slot in starting.slots() {
                if let Err(refusal) = starting.node(&slot, false).await {
                    tracing::warn!(%refusal, "cannot start a delegate key");
                }
            }
        });
        keys
    }

    /// Reconnects all running keys. Skipped while a key is starting; their own retries then
    /// reconnect them.
    pub(super) fn reconnect(&self) {
        if let Ok(running) = self.running.try_lock() {
            running.values().for_each(|node| node.bank.reconnect());
        }
    }

    /// Forwards a request. `/v1/join` creates the key, and `/v1/forget` deletes it.
    pub(super) async fn handle(&self, body: Value) -> Result<Value, Problem> {
        let Request { slot, path, body } = serde_json::from_value(body).map_err(Refusal::input)?;
        if !is_slot(&slot) {
            let detail = format!("name the slot with {SLOT_DIGITS} lower-case hexadecimal digits");
            return Err(Refusal::input(detail).into());
        }
        match path.strip_prefix("/v1/").and_then(|rest| rest.split('/').next()) {
            Some("forget") => self.forget(&slot).await.map(|()| json!({})),
            Some(resource) if RESOURCES.contains(&resource) => {
                self.node(&slot, path == "/v1/join").await?.api.call(&path, body).await
            }
            _ => Err(Refusal::missing(format!("a delegate key has no {path}")).into()),
        }
    }

    fn root(&self) -> PathBuf {
        self.device.home.dir().join(DELEGATE_KEYS)
    }

    fn slots(&self) -> Vec<String> {
        let entries = fs::read_dir(self.root()).into_iter().flatten().flatten();
        let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
        names.filter(|name| is_slot(name)).collect()
    }

    async fn node(&self, slot: &str, may_create: bool) -> Result<Arc<Node>, Refusal> {
        let mut running = self.running.lock().await;
        running.retain(|_, node| !node.task.is_finished());
        if let Some(node) = running.get(slot) {
            return Ok(Arc::clone(node));
        }
        let home = match Home::open(&self.root().join(slot)) {
            Err(HomeError::NotInitialised(_)) if may_create => {
                self.create(slot).map_err(Refusal::conflict)?
            }
            Err(HomeError::NotInitialised(_)) => {
                return Err(Refusal::missing("this slot has no key: redeem an invitation first"));
            }
            home => home.map_err(Refusal::conflict)?,
        };
        let node = Arc::new(self.open(home).await.map_err(Refusal::conflict)?);
        running.insert(slot.to_owned(), Arc::clone(&node));
        Ok(node)
    }

    fn create(&self, slot: &str) -> anyhow::Result<Home> {
        let dir = self.root().join(slot);
        // Remove leftovers of an interrupted attempt. This is safe: without a genesis file, the key
        // has never signed.
        drop(fs::remove_dir_all(&dir));
        anyhow::ensure!(self.slots().len() < SLOTS_MAX, "too many delegate keys: forget one first");
        let mut salt = [0; 32];
        getrandom::fill(&mut salt).map_err(anyhow::Error::msg)?;
        let home = Home::create(&dir)?;
        home.write_device_secrets("author", &[("salt", salt)])?;
        home.replace("genesis", &self.device.home.network()?.encode())?;
        Ok(home)
    }

    fn derive(&self, salt: &[u8; 32]) -> Keys {
        let Keys { author, signing, .. } = &self.device.keys;
        let secret = |context| {
            let mut hasher = blake3::Hasher::new_derive_key(context);
            *hasher.update(&signing.to_seed()[..]).update(salt).finalize().as_bytes()
        };
        let sealing = SealingSecret::from_bytes(&secret("hundi 2026 delegate sealing key"));
        let signing = SecretKey::from_seed(&secret("hundi 2026 delegate signing key"));
        Keys { author: AuthorId { bank: author.bank, key: signing.public() }, signing, sealing }
    }

    async fn open(&self, home: Home) -> anyhow::Result<Node> {
        let cipher = self.device.home.cipher();
        let home = match cipher.clone() {
            Some(cipher) => home.encrypted(cipher)?,
            None => home,
        };
        let (salt, network) = (home.read_secret("author", "salt")?, home.network()?);
        let keys = self.derive(&salt);
        let identity = Identity { author: keys.author, sealing: keys.sealing.public(), near: None };
        let config = Config {
            network: network.clone(),
            store: home.store(),
            keys: Some(keys),
            listen: Vec::new(),
            mdns: false,
            reach: None,
            bluetooth: None,
            engine: hundi_engine::Config { scope_bits: SCOPE_BITS, ..Default::default() },
            free_bytes_min: 0,
        };
        let membership = Membership::open(home, self.derive(&salt), self.device.client.clone())?;
        let store =
            StoreOptions { cache_bytes: INDEX_CACHE_BYTES, cipher, ..StoreOptions::for_device() };
        let platform = Platform { clock: membership.clock(), radio: None, store };
        let (daemon, _, task) = Daemon::start_on(config, platform).await?;
        let bank = BankLink::start_with(daemon.clone(), membership, Arc::clone(&self.connectivity));
        let device =
            Device { daemon, network: network.id(), identity, bank: Some(Arc::clone(&bank)) };
        Ok(Node { bank, api: Embedded::new(device), task })
    }

    /// Deletes a key that is frozen or has never joined.
    async fn forget(&self, slot: &str) -> Result<(), Problem> {
        let node = self.node(slot, false).await?;
        let status = node.bank.status().await?;
        if status["joined"] == true && status["frozen"] != true {
            return Err(Refusal::conflict("this key is in use: end the delegation first").into());
        }
        let mut running = self.running.lock().await;
        running.remove(slot);
        node.bank.daemon.stop().await;
        // Rename first, so that deletion is atomic: a key without its store could sign a sequence
        // number twice.
        let trash = self.root().join("trash");
        drop(fs::remove_dir_all(&trash));
        fs::rename(self.root().join(slot), &trash).map_err(Refusal::conflict)?;
        drop(fs::remove_dir_all(&trash));
        Ok(())
    }
}

fn is_slot(name: &str) -> bool {
    name.len() == SLOT_DIGITS && name.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f'))
}
