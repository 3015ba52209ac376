//! Wallet API dispatch in the browser, using the route table shared with the daemon.

use crate::call::Reply;
use crate::member::{CallContext, Log, Member};
use hundi_api::Typed;
use hundi_api::codes::Code;
use hundi_api::wallet::Request;
use hundi_service::near::BoxName;
use hundi_service::routes::{self, DeviceView, Driver, DriverRoute, QueryHandler, named};
use hundi_service::wallet::{self, Order};
use hundi_service::{Refusal, codes};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The device state and call context needed to handle one wallet API request.
pub(crate) struct Device<'a> {
    pub(crate) member: &'a mut Member,
    pub(crate) log: Log<'a>,
    pub(crate) codes: &'a mut codes::Reader,
    /// Origin of the bank's wallet page.
    pub(crate) origin: &'a str,
    pub(crate) at: &'a mut CallContext,
    pub(crate) reply: &'a mut Reply,
}

/// One request being matched against the route table. A request with a body is a `POST`.
struct RouteDispatch<'a> {
    device: Device<'a>,
    path: &'a str,
    body: Option<Value>,
    answer: Option<Result<Value, Refusal>>,
}

impl<'a> Device<'a> {
    pub(crate) fn answer(self, path: &'a str, body: Option<Value>) -> Result<Value, Refusal> {
        let asked = routes::all(RouteDispatch { device: self, path, body, answer: None });
        asked.answer.unwrap_or_else(|| Err(Refusal::missing(format!("this phone has no {path}"))))
    }

    fn seen<'b>(&'b self, at: &'b str) -> DeviceView<'b> {
        DeviceView { engine: self.member.engine(), shelf: self.log.store, now: self.at.now(), at }
    }

    fn carry_out<A>(&mut self, order: Order<A>) -> Result<A, Refusal> {
        self.member.carry_out(self.at, order, &mut self.log, self.reply)
    }

    fn own(&mut self, which: DriverRoute, body: Value) -> Result<Value, Refusal> {
        let (engine, store) = (self.member.engine(), &*self.log.store);
        match which {
            DriverRoute::History => said(&wallet::history(engine, store)),
            DriverRoute::Request => {
                let hints = self.member.boxes().take(1).map(BoxName::hint).collect();
                let request = self.carry_out(wallet::request(read(body)?, hints)?)?;
                let uri = wallet::link(self.member.engine(), self.log.store, &request, self.origin);
                said(&Request { uri, ..wallet::shown(&request, false) })
            }
            DriverRoute::Pay => {
                let (_, order) = wallet::pay(engine, store, read(body)?, self.at.now())?;
                said(&self.carry_out(order)?)
            }
            DriverRoute::Code => {
                let hearing = self.codes.take(&read::<Code>(body)?.text, engine, store)?;
                self.member.hear(self.at, hearing.clone(), &mut self.log, self.reply);
                said(&hearing.tell(self.member.engine(), self.log.store))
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
        self.route(false, path, |device, at, _| said(&look(&device.seen(at), ())?))
    }

    fn find<B: Typed, A: Typed>(self, path: &str, _: &str, look: QueryHandler<B, A>) -> Self {
        self.route(true, path, |device, at, body| said(&look(&device.seen(at), read(body)?)?))
    }

    fn act<A: Typed>(self, path: &str, _: &str, order: fn() -> Order<A>) -> Self {
        self.route(true, path, |device, _, _| said(&device.carry_out(order())?))
    }

    fn change<B: Typed, A: Typed>(
        self,
        path: &str,
        _: &str,
        order: QueryHandler<B, Order<A>>,
    ) -> Self {
        self.route(true, path, |device, at, body| {
            let order = order(&device.seen(at), read(body)?)?;
            said(&device.carry_out(order)?)
        })
    }

    fn own(self, path: &str, _: &str, which: DriverRoute) -> Self {
        self.route(which != DriverRoute::History, path, |device, _, body| device.own(which, body))
    }
}

pub(crate) fn said(answer: &impl Serialize) -> Result<Value, Refusal> {
    serde_json::to_value(answer).map_err(Refusal::conflict)
}

fn read<T: DeserializeOwned>(body: Value) -> Result<T, Refusal> {
    serde_json::from_value(body).map_err(Refusal::input)
}
