//! The simulator's HTTP server, which injects scripted faults and posts webhooks.

use super::store::Store;
use super::wire::{self, Dialect, Incoming, respond};
use super::{AccountRefusal, Behaviour, Call, CallKind, Provider, Simulator, Webhook};
use super::{checkout, connector, control, flutterwave, twilio, vtpass};
use crate::{Endpoint, HttpClient, Money, Status};
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use serde_json::json;
use std::io;
use std::net::TcpListener;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::oneshot;

/// Maximum body size, in bytes, of an incoming request or of the reply to a webhook. Both are
/// small.
const BODY_BYTES_MAX: usize = 64 << 10;

/// Maximum number of references or SMS messages that one simulator stores, far more than a sandbox
/// session creates.
const SUBMISSIONS_MAX: usize = 100_000;

const WEBHOOK_TIMEOUT: Duration = Duration::from_secs(10);

/// A well-formed secret that is not the simulator's.
const FORGED_SECRET: &str = "whsec_Zm9yZ2VkLWZvcmdlZC1mb3JnZWQtZm9y";

pub(super) type Script = Box<dyn FnMut(&Call) -> Behaviour + Send>;

/// The state that the server shares with its [`Simulator`].
pub(super) struct Shared {
    dialect: &'static dyn Dialect,
    runtime: Handle,
    store: Mutex<Store>,
    /// The fault injection script, under its own lock so that it can read and change the store.
    script: Mutex<Option<Script>>,
}

/// Serves on a new thread until the sender of `stopped` is dropped.
pub(super) fn spawn(
    provider: Provider,
    listener: TcpListener,
    stopped: oneshot::Receiver<()>,
) -> io::Result<(Arc<Shared>, JoinHandle<()>)> {
    let store = Mutex::new(Store::new(provider, format!("http://{}", listener.local_addr()?)));
    let runtime = runtime()?;
    let dialect: &dyn Dialect = match provider {
        Provider::Flutterwave => &flutterwave::Flutterwave,
        Provider::Vtpass => &vtpass::Vtpass,
        Provider::Connector => &connector::Connector,
        Provider::Twilio => &twilio::Twilio,
    };
    let shared = Shared { dialect, runtime: runtime.handle().clone(), store, script: None.into() };
    let shared = Arc::new(shared);
    let router = Router::new().fallback(handle).with_state(Arc::clone(&shared));
    Ok((shared, run(runtime, listener, router, stopped)?))
}

pub(super) fn runtime() -> io::Result<Runtime> {
    // With one blocking thread, webhooks are posted in order.
    Builder::new_current_thread().enable_all().max_blocking_threads(1).build()
}

/// Serves `router` on a new thread until the sender of `stopped` is dropped.
pub(super) fn run(
    runtime: Runtime,
    listener: TcpListener,
    router: Router,
    stopped: oneshot::Receiver<()>,
) -> io::Result<JoinHandle<()>> {
    listener.set_nonblocking(true)?;
    let listener = {
        let _context = runtime.enter();
        tokio::net::TcpListener::from_std(listener)?
    };
    std::thread::Builder::new().name("simulator".to_owned()).spawn(move || {
        runtime.spawn(async { axum::serve(listener, router).await });
        drop(runtime.block_on(stopped));
        runtime.shutdown_background();
    })
}

impl Shared {
    /// Runs `work` on the store, and then posts the webhooks that it caused.
    pub(super) fn with_store<T>(&self, work: impl FnOnce(&mut Store) -> T) -> T {
        let mut store = self.store.lock().unwrap_or_else(PoisonError::into_inner);
        let result = work(&mut store);
        for (record, returned) in std::mem::take(&mut store.outbox) {
            if let Some(url) = store.webhook_url.clone() {
                let (dialect, secret) = (self.dialect, Simulator::WEBHOOK_SECRET);
                self.runtime.spawn_blocking(move || {
                    let webhook = match returned {
                        Some(returned) => dialect.return_webhook(&record, &returned, secret),
                        None => dialect.webhook(&record, secret),
                    };
                    post_webhook(url, webhook);
                });
            }
        }
        result
    }

    pub(super) fn set_script(&self, script: Script) {
        *self.script.lock().unwrap_or_else(PoisonError::into_inner) = Some(script);
    }

    pub(super) fn release_delayed(&self) {
        self.with_store(|store| {
            for request in std::mem::take(&mut store.delayed) {
                drop(self.dialect.serve(store, &request, Behaviour::Normal));
            }
        });
    }

    pub(super) fn webhook(&self, reference: &str, claimed: Status, is_authentic: bool) -> Webhook {
        let invented = Money { currency: "NGN".to_owned(), minor: 10_000 };
        let mut record = self.with_store(|store| {
            store.find(reference).cloned().unwrap_or_else(|| store.draft(reference, invented, ""))
        });
        record.payment.status = claimed;
        let secret = if is_authentic { Simulator::WEBHOOK_SECRET } else { FORGED_SECRET };
        self.dialect.webhook(&record, secret)
    }

    fn decide(&self, call: &Call, amount: Option<&Money>) -> Behaviour {
        if let Some(script) = self.script.lock().unwrap_or_else(PoisonError::into_inner).as_mut() {
            return script(call);
        }
        let is = |major| amount.is_some_and(|it| it.minor == major * wire::unit(&it.currency));
        let magic = [(13, Behaviour::Reject), (14, Behaviour::Fail), (15, Behaviour::StayPending)];
        magic.into_iter().find(|(major, _)| is(*major)).map_or(Behaviour::Normal, |(_, it)| it)
    }
}

fn post_webhook(mut url: String, Webhook { query, headers, body }: Webhook) {
    if !query.is_empty() && !url.contains("token=") {
        url = format!("{url}{}{query}", if url.contains('?') { '&' } else { '?' });
    }
    let headers: Vec<_> = headers.iter().map(|(name, it)| (name.as_str(), it.as_str())).collect();
    let client = HttpClient::new(Endpoint { url, timeout: WEBHOOK_TIMEOUT, authorities: vec![] });
    drop(client.post_json(&headers, &body, BODY_BYTES_MAX as u64));
}

/// Reads a whole request. `None` if its body is too large.
pub(super) async fn read(request: Request, received_at: u64) -> Option<Incoming> {
    let (head, body) = request.into_parts();
    Some(Incoming {
        body: to_bytes(body, BODY_BYTES_MAX).await.ok()?.to_vec(),
        method: head.method.to_string(),
        path: head.uri.path().to_owned(),
        query: head.uri.query().unwrap_or_default().to_owned(),
        headers: head.headers,
        received_at,
    })
}

pub(super) fn timed_out() -> Response {
    (StatusCode::GATEWAY_TIMEOUT, Html("<h1>504 Gateway Time-out</h1>")).into_response()
}

/// Simulates a lost reply: a failing body stream makes the server drop the connection.
pub(super) fn cut_off() -> Response {
    let cut = Err::<Vec<u8>, _>(io::Error::from(io::ErrorKind::ConnectionAborted));
    Body::from_stream(futures::stream::iter([cut])).into_response()
}

/// Truncates a reply if `count` is even, and otherwise replaces it with HTML.
pub(super) async fn garble(response: Response, count: u64) -> Response {
    let body = to_bytes(response.into_body(), usize::MAX).await.unwrap_or_default();
    if count.is_multiple_of(2) {
        let half = body.slice(..body.len() / 2);
        ([("content-type", "application/json")], half).into_response()
    } else {
        Html("<h1>Down for maintenance</h1>").into_response()
    }
}

async fn handle(State(shared): State<Arc<Shared>>, request: Request) -> Response {
    let now = shared.with_store(|it| it.now());
    let Some(request) = read(request, now).await else {
        return StatusCode::PAYLOAD_TOO_LARGE.into_response();
    };
    if request.route() == ("GET", "/messages") {
        let messages = shared.with_store(|it| it.messages.clone());
        let messages = messages.iter().map(|(to, text)| json!({ "to": to, "text": text }));
        return respond(200, messages.collect());
    }
    if request.path == checkout::PATH {
        return shared.with_store(|it| checkout::serve(it, &request));
    }
    if let Some(response) = shared.with_store(|it| control::serve(it, &request)) {
        return response;
    }
    match shared.dialect.refuse(&request) {
        Some(refusal) => refusal,
        None => call_api(&shared, request).await,
    }
}

async fn call_api(shared: &Shared, request: Incoming) -> Response {
    let (kind, reference, amount) = shared.dialect.describe(&request);
    let call = Call { kind, reference, amount_minor: amount.as_ref().map(|it| it.minor) };
    let is_submit = kind == CallKind::Submit;
    if is_submit && !shared.with_store(|it| admit(it, &call)) {
        return (StatusCode::SERVICE_UNAVAILABLE, "The simulator is full.").into_response();
    }
    if is_submit && shared.with_store(|it| it.refusal == Some(AccountRefusal::RateLimited)) {
        return shared.dialect.too_many_requests();
    }
    if is_submit && shared.with_store(|it| it.refusal == Some(AccountRefusal::Unavailable)) {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    let behaviour = shared.decide(&call, amount.as_ref());
    let execute = || shared.with_store(|it| shared.dialect.serve(it, &request, behaviour));
    match behaviour {
        Behaviour::LoseRequest | Behaviour::Delay => {
            if is_submit && behaviour == Behaviour::Delay {
                shared.with_store(|it| it.delayed.push(request.clone()));
            }
            timed_out()
        }
        Behaviour::Reject if !is_submit => StatusCode::SERVICE_UNAVAILABLE.into_response(),
        Behaviour::LoseReply => {
            drop(execute());
            cut_off()
        }
        Behaviour::Garbage => {
            let count = shared.with_store(|it| {
                it.garbled_count += 1;
                it.garbled_count
            });
            garble(execute(), count).await
        }
        _ => execute(),
    }
}

/// Counts a submission under its reference. Returns false if the store is full.
fn admit(store: &mut Store, call: &Call) -> bool {
    let has_room = store.submissions.len().max(store.messages.len()) < SUBMISSIONS_MAX;
    if has_room && let Some(reference) = &call.reference {
        *store.submissions.entry(reference.clone()).or_default() += 1;
    }
    has_room
}
