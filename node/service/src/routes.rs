//! Wallet API route table. A route added here is served by both the daemon and the browser wallet.

use crate::flow::FlowHandler;
use crate::wallet::Order;
use crate::{Refusal, app, codes, cover, mail, payment_route, receipts, version, wallet};
use hundi_api::Typed;
use hundi_api::app::ListQuery;
use hundi_api::codes::Code;
use hundi_engine::{Control, Engine};
use hundi_ledger::replica::Shelf;

/// Read-only view of a device, passed to route handlers.
pub struct DeviceView<'a> {
    /// The device's engine.
    pub engine: &'a Engine,
    /// The item store that the engine reads from.
    pub shelf: &'a dyn Shelf,
    /// The current time, in Unix seconds.
    pub now: u32,
    /// Value of the route's path parameter, such as `{id}`; empty if it has none.
    pub at: &'a str,
}

/// A route handler that computes its result from a read-only view of the device and the request
/// body.
pub type QueryHandler<B, A> = fn(&DeviceView<'_>, B) -> Result<A, Refusal>;

/// Routes that the daemon and the browser each implement themselves, because they depend on how the
/// device reaches others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DriverRoute {
    /// [`wallet::balance`], which the daemon precedes with [`app::check_clearings`].
    Balance,
    /// [`wallet::covered_history`], likewise. The daemon also paginates it.
    History,
    /// [`wallet::request`], with hints on how the payer can reach this device.
    Request,
    /// [`app::pay_offline`].
    Pay,
    /// [`codes::Reader::take`], which parses a scanned QR code, plus passing its data to the
    /// engine.
    Code,
}

/// A host of the engine that serves the wallet routes. Each method registers one route, with `what`
/// as its summary.
pub trait Driver: Sized {
    /// Registers a `GET` route.
    #[must_use]
    fn read<A: Typed>(self, path: &str, what: &str, look: QueryHandler<(), A>) -> Self;

    /// Registers a read-only `POST` route.
    #[must_use]
    fn find<B: Typed, A: Typed>(self, path: &str, what: &str, look: QueryHandler<B, A>) -> Self;

    /// Registers a `POST` route without a body that runs an engine command.
    #[must_use]
    fn act<A: Typed>(self, path: &str, what: &str, order: fn() -> Order<A>) -> Self;

    /// Registers a `POST` route that builds an engine command from its body.
    #[must_use]
    fn change<B: Typed, A: Typed>(
        self,
        path: &str,
        what: &str,
        order: QueryHandler<B, Order<A>>,
    ) -> Self;

    /// Registers a `POST` route that builds an engine instruction from its body, and responds with an
    /// empty object. By default, the route is not served.
    #[must_use]
    fn control<B: Typed>(self, _path: &str, _what: &str, _order: QueryHandler<B, Control>) -> Self {
        self
    }

    /// Registers a `GET` route with a query string. By default, the route is not served.
    #[must_use]
    fn list<A: Typed>(self, _path: &str, _what: &str, _look: QueryHandler<ListQuery, A>) -> Self {
        self
    }

    /// Registers a `POST` route that runs a [flow](crate::flow). By default, the route is not
    /// served.
    #[must_use]
    fn flow<B: Typed, A: Typed>(self, _path: &str, _what: &str, _start: FlowHandler<B, A>) -> Self {
        self
    }

    /// Registers a route that the driver implements itself.
    #[must_use]
    fn own(self, path: &str, what: &str, which: DriverRoute) -> Self;
}

/// Registers every wallet route with `driver`.
pub fn all<D: Driver>(driver: D) -> D {
    app::routes(driver)
        .own("/v1/balance", "Get the offline limit and payment totals", DriverRoute::Balance)
        .read("/v1/alerts", "Get the age of the list of stopped phones", |it, ()| {
            Ok(wallet::alerts(it.engine, it.now))
        })
        .read("/v1/version", "Get the software's version and build", |_, ()| Ok(version::current()))
        .own("/v1/history", "List payments", DriverRoute::History)
        .own("/v1/requests", "Create a payment request", DriverRoute::Request)
        .find("/v1/requests/read", "Decode a payment request", |it, link| {
            wallet::read_request(it.engine, it.shelf, &link)
        })
        .find("/v1/requests/name", "Add the payee's name to a bare request code", |it, link| {
            wallet::name_request(it.engine, it.shelf, link)
        })
        .find("/v1/requests/route", "Choose how to pay a request", |it, query| {
            payment_route::route(it, &query)
        })
        .flow("/v1/requests/withdraw", "Cancel an unpaid request", |host, body| {
            Box::pin(app::withdraw(host, body))
        })
        .own("/v1/payments", "Pay a request from the offline limit", DriverRoute::Pay)
        .read("/v1/payments/{id}", "Get a payment", |it, ()| {
            // `paid` of a decoded request can name a payment from the account.
            let from_account = || app::find(it.engine, it.shelf, it.now, it.at).map(|it| it.row);
            wallet::covered_payment(it.engine, it.shelf, it.at)
                .or_else(|error| from_account().map_err(|_| error))
        })
        .read("/v1/payments/{id}/codes", "Get a payment's QR codes", |it, ()| {
            codes::codes(it.engine, it.shelf, it.at)
        })
        .own("/v1/codes", "Submit a scanned QR code", DriverRoute::Code)
        .find("/v1/receipts/verify", "Verify a bank's receipt code", |it, code: Code| {
            receipts::verify(it.engine, &code.text, it.now)
        })
        .change("/v1/refunds", "Refund all or part of a payment", |_, body| wallet::refund(body))
        .change("/v1/recall", "Move offline funds back to the account", |_, body| {
            wallet::recall(&body)
        })
        .read("/v1/cover", "Get the bank's guarantee for offline sales", |it, ()| {
            Ok(cover::status(it.engine, it.now))
        })
        .control("/v1/cover", "Refuse sales beyond the cover, or update it", |it, change| {
            cover::change(it.engine, it.shelf, change)
        })
        .read("/v1/cover/request", "Get the device's next request about its cover", |it, ()| {
            Ok(cover::request(it.engine))
        })
        .read("/v1/mail", "Get the date of the bank's last news, and the reports", |it, ()| {
            mail::status(it.engine)
        })
        .control("/v1/mail/reports", "Mail a complaint, or report a lost phone", |it, report| {
            mail::report(it.engine, report)
        })
        .act("/v1/close", "Close the offline limit", wallet::close)
        .change("/v1/limit", "Request a new offline limit", |_, body| wallet::limit(body))
}

/// Matches `path` against a pattern with at most one `{parameter}`. Returns the parameter's value
/// (empty if there is none), or `None` on a mismatch.
pub fn named<'a>(pattern: &str, path: &'a str) -> Option<&'a str> {
    let Some((before, name)) = pattern.split_once('{') else {
        return (pattern == path).then_some("");
    };
    let (_, after) = name.split_once('}')?;
    let named = path.strip_prefix(before)?.strip_suffix(after)?;
    (!named.is_empty() && !named.contains('/')).then_some(named)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_parameter_matches_one_segment() {
        assert_eq!(named("/v1/close", "/v1/close"), Some(""));
        assert_eq!(named("/v1/payments/{id}/codes", "/v1/payments/7/codes"), Some("7"));
        for other in ["/v1/payments/7/codes", "/v1/payments/", "/v1/payments"] {
            assert_eq!(named("/v1/payments/{id}", other), None);
        }
    }
}
