//! Wallet endpoints: the daemon's implementation of [`hundi_service::routes`].

use super::flow::{self, IdempotencyKey};
use super::openapi::Routes;
use super::pagination::Pagination;
use super::{ApiError, ApiState, App, Body};
use crate::daemon::{Daemon, NoBluetooth};
use crate::phone_listener::BoxName;
use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use hundi_api::app::ListQuery;
use hundi_api::codes::{Code, ScanProgress};
use hundi_api::cover::CoveredHistory;
use hundi_api::wallet::{Balance, NewPaymentRequest, Paid, Pay, Request};
use hundi_api::{Done, Typed};
use hundi_engine::{Control, ask};
use hundi_ledger::request::PARTS_HINT;
use hundi_service::flow::FlowHandler;
use hundi_service::routes::{DeviceView, Driver, DriverRoute, QueryHandler};
use hundi_service::wallet::{self, Order};
use std::sync::{Arc, PoisonError};
use std::time::Duration;

const CLEARING_CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// The daemon's route table while the wallet's routes are added to it.
pub(super) struct WalletRoutes(pub(super) Routes<Arc<ApiState>>);

impl Driver for WalletRoutes {
    fn read<A: Typed>(self, path: &str, what: &str, look: QueryHandler<(), A>) -> Self {
        Self(self.0.get(path, what, async move |State(app): App, Path(named): PathParams| {
            run_query(&app.daemon, named, look, ()).await.map(Json)
        }))
    }

    fn find<B: Typed, A: Typed>(self, path: &str, what: &str, look: QueryHandler<B, A>) -> Self {
        Self(self.0.post(
            path,
            what,
            async move |State(app): App, Path(named): PathParams, Body(body): Body<B>| {
                run_query(&app.daemon, named, look, body).await.map(Json)
            },
        ))
    }

    fn act<A: Typed>(self, path: &str, what: &str, order: fn() -> Order<A>) -> Self {
        Self(self.0.post(path, what, async move |State(app): App| {
            execute_order(&app.daemon, order()).await.map(Json)
        }))
    }

    fn change<B: Typed, A: Typed>(
        self,
        path: &str,
        what: &str,
        order: QueryHandler<B, Order<A>>,
    ) -> Self {
        Self(self.0.post(
            path,
            what,
            async move |State(app): App, Path(named): PathParams, Body(body): Body<B>| {
                let order = run_query(&app.daemon, named, order, body).await?;
                execute_order(&app.daemon, order).await.map(Json)
            },
        ))
    }

    fn control<B: Typed>(self, path: &str, what: &str, order: QueryHandler<B, Control>) -> Self {
        Self(self.0.post(path, what, async move |State(app): App, Body(body): Body<B>| {
            app.daemon.control(run_query(&app.daemon, Vec::new(), order, body).await?).await?;
            Ok::<_, ApiError>(Json(Done {}))
        }))
    }

    fn list<A: Typed>(self, path: &str, what: &str, look: QueryHandler<ListQuery, A>) -> Self {
        Self(self.0.get(
            path,
            what,
            async move |State(app): App, query: Result<Query<ListQuery>, QueryRejection>| {
                let Query(query) =
                    query.map_err(|it| ApiError::new(it.status(), it.body_text()))?;
                run_query(&app.daemon, Vec::new(), look, query).await.map(Json)
            },
        ))
    }

    fn flow<B: Typed, A: Typed>(self, path: &str, what: &str, start: FlowHandler<B, A>) -> Self {
        Self(self.0.post(
            path,
            what,
            async move |State(app): App, key: IdempotencyKey, Body(body): Body<B>| {
                flow::run(app, key, move |host| start(host, body)).await.map(Json)
            },
        ))
    }

    fn own(self, path: &str, what: &str, which: DriverRoute) -> Self {
        Self(match which {
            DriverRoute::Balance => self.0.get(path, what, balance),
            DriverRoute::History => self.0.get(path, what, history),
            DriverRoute::Request => self.0.post(path, what, request),
            DriverRoute::Pay => self.0.post(path, what, pay),
            DriverRoute::Code => self.0.post(path, what, read_code),
        })
    }
}

/// The route's path parameters, as name-value pairs.
type PathParams = Path<Vec<(String, String)>>;

/// Runs a read-only handler against the engine on the daemon's task.
async fn run_query<B: Send + 'static, A: Send + 'static>(
    daemon: &Daemon,
    mut params: Vec<(String, String)>,
    handler: QueryHandler<B, A>,
    body: B,
) -> Result<A, ApiError> {
    let (now, (_, at)) = (daemon.clock().now_s(), params.pop().unwrap_or_default());
    Ok(daemon
        .ask(move |engine, shelf| handler(&DeviceView { engine, shelf, now, at: &at }, body))
        .await??)
}

async fn history(
    State(app): App,
    window: Result<Query<Pagination>, QueryRejection>,
) -> Result<Json<CoveredHistory>, ApiError> {
    let wrong = |asked: QueryRejection| ApiError::new(asked.status(), asked.body_text());
    let Query(window) = window.map_err(wrong)?;
    check_clearings(&app).await;
    let page = app.daemon.ask(move |engine, shelf| {
        let limit = window.limit.unwrap_or(usize::MAX);
        wallet::history_page(engine, shelf, window.after.as_deref(), limit)
    });
    let stale = "this cursor is no longer in the list: restart from the first page";
    page.await?.map(Json).ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, stale))
}

async fn balance(State(app): App) -> Result<Json<Balance>, ApiError> {
    check_clearings(&app).await;
    let now = app.daemon.clock().now_s();
    Ok(Json(app.daemon.ask(move |engine, shelf| wallet::balance(engine, shelf, now)).await??))
}

/// Asks the bank about payments from other banks. Without a quick answer, the stored one is used.
async fn check_clearings(app: &Arc<ApiState>) {
    let check = flow::run(Arc::clone(app), IdempotencyKey(None), |host| {
        Box::pin(hundi_service::app::check_clearings(host))
    });
    drop(tokio::time::timeout(CLEARING_CHECK_TIMEOUT, check).await);
}

async fn request(
    State(app): App,
    Body(body): Body<NewPaymentRequest>,
) -> Result<Json<Request>, ApiError> {
    let is_agent = app.daemon.ask(|engine, _| engine.advance().is_agent).await?;
    let body = hundi_service::cash::mark_request(is_agent, body);
    let ble = body.ble;
    let invitation = ble.then(|| app.daemon.invitation()).transpose()?;
    let addresses = app.daemon.listening().await?;
    let nearby = invitation.iter().flat_map(|it| [it.session.encode(), PARTS_HINT.to_owned()]);
    let boxes = [app.identity.box_names(&addresses), app.daemon.uplinks.boxes()].concat();
    let near = boxes.first().map(BoxName::hint);
    let hints = nearby.chain(near).chain(addresses.iter().map(|address| address.to_string()));
    let request = execute_order(&app.daemon, wallet::request(body, hints.collect())?).await?;
    if let Some(invitation) = invitation {
        app.daemon.show(invitation, &request).await?;
    }
    let mut shown = wallet::shown(&request, ble);
    if let Some(origin) = app.bank.as_ref().map(|bank| bank.origin().to_owned()) {
        let link =
            app.daemon.ask(move |engine, shelf| wallet::link(engine, shelf, &request, &origin));
        shown.uri = link.await?;
    }
    Ok(Json(shown))
}

impl From<NoBluetooth> for ApiError {
    fn from(error: NoBluetooth) -> Self {
        match error {
            NoBluetooth::NotStarted => Self::conflict(error),
            _ => Self::new(StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
        }
    }
}

async fn pay(
    State(app): App,
    key: IdempotencyKey,
    Body(body): Body<Pay>,
) -> Result<Json<Paid>, ApiError> {
    flow::run(app, key, move |host| hundi_service::app::pay_offline(host, body)).await.map(Json)
}

async fn read_code(
    State(app): App,
    Body(body): Body<Code>,
) -> Result<Json<ScanProgress>, ApiError> {
    let codes = Arc::clone(&app.codes);
    let hearing = app.daemon.ask(move |engine, shelf| {
        let mut reader = codes.lock().unwrap_or_else(PoisonError::into_inner);
        reader.take(&body.text, engine, shelf)
    });
    let hearing = hearing.await??;
    app.daemon.command(ask::Publish { items: hearing.items.clone() }).await?;
    app.daemon.hear(hearing.messages.clone()).await?;
    Ok(Json(app.daemon.ask(move |engine, shelf| hearing.tell(engine, shelf)).await?))
}

/// Executes the engine commands of one wallet API request (an `Order`), and returns its result once
/// they are durable.
async fn execute_order<T: Send + 'static>(daemon: &Daemon, order: Order<T>) -> Result<T, ApiError> {
    let (commands, tell) = order.split();
    let mut last = None;
    for command in commands {
        last = Some(daemon.carry_out(command).await?);
    }
    let answer = last.ok_or_else(|| ApiError::conflict("the request produced no command"))?;
    Ok(daemon.ask(move |engine, shelf| tell(answer, engine, shelf)).await??)
}
