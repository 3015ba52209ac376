//! Wallet API dispatch in the browser, using the route table shared with the daemon.

use crate::call::Reply;
use crate::device_state::{CallContext, DeviceState, StoreWriter};
use crate::flows::{Flows, RESUME};
use hundi_api::app::ListQuery;
use hundi_api::codes::Code;
use hundi_api::wallet::Request;
use hundi_api::{Done, Typed};
use hundi_engine::Control;
use hundi_service::flow::{FlowHandler, Task};
use hundi_service::routes::{self, DeviceView, Driver, DriverRoute, QueryHandler, named};
use hundi_service::village_box::BoxName;
use hundi_service::wallet::{self, Order};
use hundi_service::{Refusal, app, cash, codes};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

/// The device state and call context needed to handle one wallet API request.
pub(crate) struct Device<'a> {
    pub(crate) member: &'a mut DeviceState,
    pub(crate) log: StoreWriter<'a>,
    pub(crate) codes: &'a mut codes::Reader,
    pub(crate) flows: &'a mut Flows,
    /// Origin of the bank's wallet page.
    pub(crate) origin: &'a str,
    pub(crate) at: &'a mut CallContext,
    pub(crate) reply: &'a mut Reply,
}

/// One request being matched against the route table. A request with a body is a `POST`.
struct RouteDispatch<'a> {
    device: Device<'a>,
    path: &'a str,
    query: &'a str,
    body: Option<Value>,
    answer: Option<Result<Value, Refusal>>,
}

impl<'a> Device<'a> {
    pub(crate) fn dispatch(mut self, path: &'a str, body: Option<Value>) -> Result<Value, Refusal> {
        if path == RESUME {
            return self.resume_flow(body.unwrap_or_default());
        }
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let asked = routes::all(RouteDispatch { device: self, path, query, body, answer: None });
        asked.answer.unwrap_or_else(|| Err(Refusal::missing(format!("this phone has no {path}"))))
    }

    pub(crate) fn view<'b>(&'b self, at: &'b str) -> DeviceView<'b> {
        DeviceView { engine: self.member.engine(), shelf: self.log.store, now: self.at.now(), at }
    }

    fn execute_order<A>(&mut self, order: Order<A>) -> Result<A, Refusal> {
        self.member.execute_order(self.at, order, &mut self.log, self.reply)
    }

    fn handle_driver_route(&mut self, which: DriverRoute, body: Value) -> Result<Value, Refusal> {
        let (engine, store) = (self.member.engine(), &*self.log.store);
        match which {
            DriverRoute::Balance => json_response(&wallet::balance(engine, store, self.at.now())?),
            DriverRoute::History => json_response(&wallet::covered_history(engine, store)),
            DriverRoute::Request => {
                let hints = self.member.boxes().take(1).map(BoxName::hint).collect();
                let body = cash::mark_request(engine.advance().is_agent, parse_body(body)?);
                let request = self.execute_order(wallet::request(body, hints)?)?;
                let uri = wallet::link(self.member.engine(), self.log.store, &request, self.origin);
                json_response(&Request { uri, ..wallet::shown(&request, false) })
            }
            DriverRoute::Pay => {
                // This route responds within the call, so it cannot ask the bank first.
                let body = parse_body(body)?;
                self.start_flow(false, |host| as_json(app::pay_offline(host, body)))
            }
            DriverRoute::Code => {
                let hearing = self.codes.take(&parse_body::<Code>(body)?.text, engine, store)?;
                self.member.handle_scanned(self.at, hearing.clone(), &mut self.log, self.reply);
                json_response(&hearing.tell(self.member.engine(), self.log.store))
            }
        }
    }
}

impl<'a> RouteDispatch<'a> {
    /// Runs `answer` if the request is still unhandled and matches the method and `pattern`.
    fn route(
        mut self,
        is_post: bool,
        pattern: &str,
        answer: impl FnOnce(&mut Device<'a>, &str, Value) -> Result<Value, Refusal>,
    ) -> Self {
        let is_it = self.answer.is_none() && is_post == self.body.is_some();
        if let Some(at) = named(pattern, self.path).filter(|_| is_it) {
            self.answer = Some(answer(&mut self.device, at, self.body.take().unwrap_or_default()));
        }
        self
    }
}

impl Driver for RouteDispatch<'_> {
    fn read<A: Typed>(self, path: &str, _: &str, look: QueryHandler<(), A>) -> Self {
        self.route(false, path, |device, at, _| json_response(&look(&device.view(at), ())?))
    }

    fn find<B: Typed, A: Typed>(self, path: &str, _: &str, look: QueryHandler<B, A>) -> Self {
        self.route(true, path, |device, at, body| {
            json_response(&look(&device.view(at), parse_body(body)?)?)
        })
    }

    fn act<A: Typed>(self, path: &str, _: &str, order: fn() -> Order<A>) -> Self {
        self.route(true, path, |device, _, _| json_response(&device.execute_order(order())?))
    }

    fn change<B: Typed, A: Typed>(
        self,
        path: &str,
        _: &str,
        order: QueryHandler<B, Order<A>>,
    ) -> Self {
        self.route(true, path, |device, at, body| {
            let order = order(&device.view(at), parse_body(body)?)?;
            json_response(&device.execute_order(order)?)
        })
    }

    fn control<B: Typed>(self, path: &str, _: &str, order: QueryHandler<B, Control>) -> Self {
        self.route(true, path, |device, at, body| {
            let control = order(&device.view(at), parse_body(body)?)?;
            device.member.control(device.at, control, &mut device.log, device.reply);
            json_response(&Done {})
        })
    }

    fn list<A: Typed>(self, path: &str, _: &str, look: QueryHandler<ListQuery, A>) -> Self {
        let query = self.query;
        self.route(false, path, |device, at, _| {
            let mut typed = json!({});
            for (name, text) in query.split('&').filter_map(|pair| pair.split_once('=')) {
                typed[name] = match text.parse::<u64>() {
                    Ok(number) if name != "after" => number.into(),
                    _ => text.into(),
                };
            }
            json_response(&look(&device.view(at), parse_body(typed)?)?)
        })
    }

    fn flow<B: Typed, A: Typed>(self, path: &str, _: &str, start: FlowHandler<B, A>) -> Self {
        self.route(true, path, |device, _, body| {
            let body = parse_body(body)?;
            device.start_flow(device.member.is_online(), |host| as_json(start(host, body)))
        })
    }

    fn own(self, path: &str, _: &str, which: DriverRoute) -> Self {
        let is_post = !matches!(which, DriverRoute::Balance | DriverRoute::History);
        self.route(is_post, path, |device, _, body| device.handle_driver_route(which, body))
    }
}

fn as_json<A: Typed>(task: Task<A>) -> Task<Value> {
    Box::pin(async move { Ok(json_response(&task.await?)?) })
}

pub(crate) fn json_response(answer: &impl Serialize) -> Result<Value, Refusal> {
    serde_json::to_value(answer).map_err(Refusal::conflict)
}

fn parse_body<T: DeserializeOwned>(body: Value) -> Result<T, Refusal> {
    serde_json::from_value(body).map_err(Refusal::input)
}
