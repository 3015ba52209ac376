//! The library's blocking interface to Java: start-up, JSON request handling, and the event queues
//! that Java polls.

use crate::events::Events;
use crate::incidents::Incidents;
use crate::keys::DataKey;
use crate::nfc::Tag;
use crate::node::{Node, Settings, system_s, unavailable};
use crate::platform::Facts;
use hundi_api::Problem;
use hundi_node::bank::UNREACHABLE;
use hundi_service::Refusal;
use hundi_transport_ble::hosted::Host;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use tokio::runtime::{Builder, Runtime};

/// One instance of the app's node. Its methods block, so they must not be called from async code.
#[derive(Default)]
pub struct App {
    shared: Arc<Shared>,
    running: OnceLock<(Runtime, Arc<Node>)>,
    /// The error of the last failed start. The lock is held while the node starts.
    failure: Mutex<Option<Refusal>>,
}

/// App state that exists even before the node has started, such as the queues that Java polls.
#[derive(Default)]
pub(crate) struct Shared {
    pub(crate) radio: Host,
    pub(crate) events: Events,
    pub(crate) tag: Mutex<Tag>,
    pub(crate) facts: Mutex<Facts>,
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl App {
    /// Starts the node if necessary, and returns whether it is running. The Java class
    /// `org.hundi.Native` documents the arguments.
    pub fn start(&self, settings: &str, data_key: &[u8]) -> bool {
        let mut failure = lock(&self.failure);
        if self.running.get().is_none() {
            *failure = self.try_start(settings, data_key).err();
        }
        // The UI already reports a failed start, so do not also count later wake-up alarms as
        // missed.
        if let (Some(_), Ok(Settings { dir, .. })) = (&*failure, serde_json::from_str(settings)) {
            let mut incidents = Incidents::load(&dir, system_s());
            if incidents.forget_alarm() {
                incidents.store(&dir);
            }
        }
        failure.is_none()
    }

    fn try_start(&self, settings: &str, data_key: &[u8]) -> Result<(), Refusal> {
        let settings: Settings = serde_json::from_str(settings).map_err(Refusal::input)?;
        let key = DataKey::new(data_key).map_err(|error| unavailable(&settings, error))?;
        let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build();
        let runtime = runtime.map_err(|error| unavailable(&settings, error))?;
        let node = Arc::new(Node::new(settings, key, Arc::clone(&self.shared)));
        let starting = Arc::clone(&node);
        run(&runtime, async move { starting.device().await })??;
        self.running.get_or_init(|| (runtime, node));
        Ok(())
    }

    /// Handles a JSON request `{id, path, body}`, and returns `{id, answer}` or `{id, refused}`.
    pub fn call(&self, message: &str) -> String {
        let message: Value = serde_json::from_str(message).unwrap_or_default();
        let response = match self.dispatch(&message) {
            Ok(answer) => json!({ "id": message["id"], "answer": answer }),
            Err(mut refused) => {
                // The web UI interprets status 0 as "no response, outcome unknown".
                if refused.code.as_deref() == Some(UNREACHABLE) {
                    refused.status = 0;
                }
                json!({ "id": message["id"], "refused": refused })
            }
        };
        response.to_string()
    }

    fn dispatch(&self, message: &Value) -> Result<Value, Problem> {
        let failure = lock(&self.failure).clone();
        let not_started = || Refusal { status: 503, ..Refusal::conflict("the node is starting") };
        let (runtime, node) =
            self.running.get().ok_or_else(|| failure.unwrap_or_else(not_started))?;
        let path = message["path"].as_str().ok_or_else(|| Refusal::input("the path is missing"))?;
        let body = Some(message["body"].clone()).filter(|body| !body.is_null());
        let (node, path) = (Arc::clone(node), path.to_owned());
        run(runtime, async move { node.handle(&path, body).await })?
    }

    /// Blocks until there is an event for Java, and returns it as JSON.
    pub fn next_event(&self) -> String {
        self.shared.events.next().to_string()
    }

    /// Returns the response to an NFC command APDU.
    pub fn apdu(&self, command: &[u8]) -> Vec<u8> {
        lock(&self.shared.tag).respond(command)
    }

    /// Returns the Bluetooth driver's command and event queues.
    pub fn radio(&self) -> &Host {
        &self.shared.radio
    }
}

/// Runs `work` on a runtime thread and blocks for the result, because Java's threads have small
/// stacks.
fn run<T: Send + 'static>(
    runtime: &Runtime,
    work: impl Future<Output = T> + Send + 'static,
) -> Result<T, Refusal> {
    runtime.block_on(runtime.spawn(work)).map_err(Refusal::conflict)
}
