"""An example shop: creates an order, redirects to checkout, ships on a verified webhook, and refunds.

A real shop keeps its state in a database and puts the order list and refunds behind a staff login.
"""

import os
import sys
import uuid
from html import escape
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Lock
from urllib.parse import parse_qsl, urlsplit

import httpx
from hundi_client import AuthenticatedClient, models
from hundi_client.api.events import create_webhook, list_webhooks, remove_webhook
from hundi_client.api.orders import create_order, create_order_refund, get_order
from standardwebhooks import Webhook, WebhookVerificationError

PRICE_MINOR = 25_000
BODY_BYTES_MAX = 65_536

client = AuthenticatedClient(
    base_url=os.environ.get("HUNDI_URL", "http://127.0.0.1:8000"),
    token=os.environ.get("HUNDI_KEY") or sys.exit("set HUNDI_KEY to the API key that the sandbox prints"),
    timeout=httpx.Timeout(8),
)
orders: dict[str, models.Order] = {}
handled_events: set[str] = set()
webhook_lock = Lock()


class GatewayError(Exception):
    """The gateway rejected a request."""


def checked[T](result: T | models.Problem | None) -> T:
    if isinstance(result, models.Problem):
        raise GatewayError(f"{result.code}: {result.detail}")
    if result is None:
        raise GatewayError("unexpected response")
    return result


def button(action: str, value: str, label: str) -> str:
    return f'<form method="post" action="{action}"><button name="id" value="{escape(value)}">{label}</button></form>'


def storefront() -> str:
    page = "<h1>Tea shop</h1>" + button("/buy", str(uuid.uuid4()), "Buy Assam tea for ₹250")
    for order in list(orders.values()):
        page += f"<p>Order {order.id}: {order.status}</p>"
        if order.status == "paid":
            page += button("/refund", order.id, "Refund")
    return page


def buy(cart: str) -> str:
    """Returns the checkout URL. The cart's id is the idempotency key, so a double click creates one order."""
    body = models.NewOrder(
        amount_minor=PRICE_MINOR,
        description="Assam tea",
        reference=cart,
        metadata={"sku": "assam-250g"},
        success_url=f"{shop_url}/thanks",
        cancel_url=shop_url,
    )
    order = checked(create_order.sync(client=client, body=body, idempotency_key=cart))
    orders[order.id] = order
    return str(order.checkout_url)


def refund(order_id: str) -> None:
    body = models.NewOrderRefund(reason="requested_by_customer", metadata={"source": "storefront"})
    checked(create_order_refund.sync(order_id, client=client, body=body, idempotency_key=f"refund-{order_id}"))
    refresh(order_id)


def refresh(order_id: str) -> models.Order:
    orders[order_id] = checked(get_order.sync(order_id, client=client))
    return orders[order_id]


def handle_event(event_id: str, event: models.Event) -> None:
    if event_id in handled_events:
        print(f"duplicate {event.type_} {event.id}", flush=True)
    elif event.id in orders:
        order = refresh(event.id)
        action = "ship" if event.type_ == "order.paid" and order.status == "paid" else event.type_
        print(f"{action} {order.id}", flush=True)
        # Recorded last, so that the gateway's retry repeats a failed attempt.
        handled_events.add(event_id)


class Shop(BaseHTTPRequestHandler):
    def route(self) -> None:
        url = urlsplit(self.path)
        body = self.rfile.read(min(max(int(self.headers.get("content-length", 0)), 0), BODY_BYTES_MAX))
        fields = dict(parse_qsl(url.query or body.decode()))
        match self.command, url.path:
            case "GET", "/":
                self.reply(200, storefront())
            case "POST", "/buy":
                self.reply(303, location=buy(str(uuid.UUID(fields.get("id", "")))))
            case "GET", "/thanks" if fields.get("order_id") in orders:
                # Anybody can open this URL, so ask the gateway for the status.
                self.reply(200, f'<h1>Your order is {refresh(fields["order_id"]).status}</h1><a href="/">Back to the shop</a>')
            case "POST", "/refund" if fields.get("id") in orders:
                refund(fields["id"])
                self.reply(303, location="/")
            case "POST", "/webhook":
                event = models.Event.from_dict(webhook.verify(body, dict(self.headers)))
                with webhook_lock:
                    handle_event(self.headers["webhook-id"], event)
                self.reply(200)
            case _:
                self.reply(404, "Not found")

    def do_GET(self) -> None:
        try:
            self.route()
        except (WebhookVerificationError, ValueError) as error:
            self.reply(400, escape(str(error)))
        except (GatewayError, httpx.HTTPError) as error:
            self.reply(502, escape(str(error)))

    do_POST = do_GET

    def reply(self, status: int, html: str = "", location: str = "") -> None:
        self.send_response(status)
        self.send_header("content-type", "text/html; charset=utf-8")
        if location:
            self.send_header("location", location)
        self.end_headers()
        self.wfile.write(f"<!doctype html><title>Tea shop</title>{html}".encode())


def register_webhook(url: str) -> Webhook:
    """Replaces the previous run's webhook. A real shop registers once and stores the secret."""
    for old in checked(list_webhooks.sync(client=client)).webhooks:
        if old.url == url:
            checked(remove_webhook.sync(old.id, client=client))
    created = checked(create_webhook.sync(client=client, body=models.NewWebhook(url=url, types=["order"])))
    return Webhook(str(created.secret))


server = ThreadingHTTPServer(("127.0.0.1", int(os.environ.get("PORT", "3000"))), Shop)
shop_url = f"http://127.0.0.1:{server.server_port}"
webhook = register_webhook(f"{shop_url}/webhook")
print(f"The shop is open at {shop_url}", flush=True)
server.serve_forever()
