//! The loopback proxy through which member banks call each other. It cuts the links that the
//! topology lacks, and can lose, delay and repeat messages.

use anyhow::Result;
use axum::Router;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use hundi_seeded::SeededRng;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};

/// Longer than any gateway waits for a reply.
const TIMEOUT: Duration = Duration::from_secs(120);
/// With faults on, one in this many messages has one.
const FAULT_ONE_IN: u64 = 8;

/// The indices of the calling and the called bank.
pub(super) type Link = [usize; 2];

/// The outcome that the relay gives a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fate {
    Delivered,
    /// The banks are not linked.
    Cut,
    RequestLost,
    ReplyLost,
    /// The caller gets no reply, and the request arrives after its next one.
    Late,
    Repeated,
}

#[derive(Debug, Default)]
pub(super) struct Rules {
    /// The called bank's public listener, for each link that is up.
    pub(super) links: BTreeMap<Link, SocketAddr>,
    /// The source of random faults, if they are on.
    pub(super) faults: Option<SeededRng>,
    /// A link on which every request arrives and every reply is lost.
    pub(super) one_way: Option<Link>,
    /// Messages by fate. One that must arrive counts only once the called bank has answered it.
    pub(super) counts: BTreeMap<Fate, u64>,
    delayed: BTreeMap<Link, Bytes>,
}

impl Rules {
    fn draw(&mut self, link: Link) -> Fate {
        if self.one_way == Some(link) {
            return Fate::ReplyLost;
        }
        let faults = [Fate::RequestLost, Fate::ReplyLost, Fate::Late, Fate::Repeated];
        let fault = |it: &mut SeededRng| it.one_in(FAULT_ONE_IN).then(|| it.one_of(&faults));
        self.faults.as_mut().and_then(fault).unwrap_or(Fate::Delivered)
    }
}

#[derive(Debug)]
pub(super) struct Relay {
    address: SocketAddr,
    proxy: Arc<Proxy>,
    runtime: Option<Runtime>,
}

impl Relay {
    pub(super) fn start() -> Result<Self> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let listener = runtime.block_on(TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))?;
        let proxy = Arc::new(Proxy { rules: Mutex::default(), agent: hundi_kit::http::agent() });
        let routes = Router::new().route("/{from}/{to}/v1/interbank", post(handle));
        let routes = routes.layer(DefaultBodyLimit::disable()).with_state(Arc::clone(&proxy));
        let address = listener.local_addr()?;
        runtime.spawn(axum::serve(listener, routes).into_future());
        Ok(Self { address, proxy, runtime: Some(runtime) })
    }

    /// Returns the URL at which one bank reaches another.
    pub(super) fn url(&self, [from, to]: Link) -> String {
        format!("http://{}/{from}/{to}", self.address)
    }

    pub(super) fn rules(&self) -> MutexGuard<'_, Rules> {
        self.proxy.rules()
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        // The last owner of a network can be an async task, which must not block.
        self.runtime.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

/// Answers a lost message at once with 504, so that no test waits for a timeout.
async fn handle(
    State(proxy): State<Arc<Proxy>>,
    Path((from, to)): Path<(usize, usize)>,
    body: Bytes,
) -> Response {
    let reply = tokio::task::spawn_blocking(move || proxy.pass([from, to], body)).await;
    reply.ok().flatten().unwrap_or_else(|| StatusCode::GATEWAY_TIMEOUT.into_response())
}

#[derive(Debug)]
struct Proxy {
    rules: Mutex<Rules>,
    agent: ureq::Agent,
}

impl Proxy {
    fn rules(&self) -> MutexGuard<'_, Rules> {
        self.rules.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn count(&self, fate: Fate) {
        *self.rules().counts.entry(fate).or_default() += 1;
    }

    /// Returns the reply that the caller gets, if any.
    fn pass(&self, link: Link, body: Bytes) -> Option<Response> {
        let address = self.rules().links.get(&link).copied();
        let Some(address) = address else {
            self.count(Fate::Cut);
            return None;
        };
        let fate = self.rules().draw(link);
        match fate {
            Fate::Cut | Fate::RequestLost => {
                self.count(fate);
                return None;
            }
            Fate::Late => {
                self.rules().delayed.insert(link, body);
                return None;
            }
            Fate::Repeated => drop(self.send(address, &body)?),
            Fate::Delivered | Fate::ReplyLost => {}
        }
        let reply = self.send(address, &body)?;
        self.count(fate);
        let overtaken = self.rules().delayed.remove(&link);
        if overtaken.and_then(|body| self.send(address, &body)).is_some() {
            self.count(Fate::Late);
        }
        (fate != Fate::ReplyLost).then_some(reply)
    }

    fn send(&self, address: SocketAddr, body: &[u8]) -> Option<Response> {
        let request = self.agent.post(format!("http://{address}/v1/interbank"));
        let request = request.config().timeout_global(Some(TIMEOUT)).build();
        let mut reply = request.content_type("application/json").send(body).ok()?;
        let body = reply.body_mut().with_config().limit(u64::MAX).read_to_vec().ok()?;
        Some((reply.status(), [(header::CONTENT_TYPE, "application/json")], body).into_response())
    }
}
