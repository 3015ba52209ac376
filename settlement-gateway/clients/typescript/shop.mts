// An example shop: creates an order, redirects to checkout, ships on a verified webhook, and refunds.
// A real shop keeps its state in a database and puts the order list and refunds behind a staff login.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import * as hundi from "hundi-client";
import { createClient } from "hundi-client/client";
import { Webhook, WebhookVerificationError } from "standardwebhooks";

type Reply = { status: number; html?: string; location?: string };

const PRICE_MINOR = 25_000;
const BODY_BYTES_MAX = 65_536;
const { HUNDI_URL = "http://127.0.0.1:8000", HUNDI_KEY, PORT = "3000" } = process.env;
if (!HUNDI_KEY) throw new Error("set HUNDI_KEY to the API key that the sandbox prints");

const client = createClient({ baseUrl: HUNDI_URL, auth: HUNDI_KEY });
const orders = new Map<string, hundi.Order>();
const handledEvents = new Set<string>();

function checked<T>({ data, error }: { data?: T; error?: hundi.Problem }): T {
  if (data !== undefined) return data;
  throw new Error(error?.code ? `${error.code}: ${error.detail}` : `cannot reach ${HUNDI_URL}`, { cause: error });
}

function button(action: string, id: string, label: string): string {
  return `<form method="post" action="${action}"><button name="id" value="${id}">${label}</button></form>`;
}

function storefront(): string {
  const row = ({ id, status }: hundi.Order) => `<p>Order ${id}: ${status}</p>${status === "paid" ? button("/refund", id, "Refund") : ""}`;
  return `<h1>Tea shop</h1>${button("/buy", randomUUID(), "Buy Assam tea for ₹250")}${[...orders.values()].map(row).join("")}`;
}

/** The cart's id is the idempotency key, so a double click creates one order. */
async function buy(cart: string): Promise<Reply> {
  const order = checked(await hundi.createOrder({
    client,
    headers: { "Idempotency-Key": cart },
    body: {
      amount_minor: PRICE_MINOR,
      description: "Assam tea",
      reference: cart,
      metadata: { sku: "assam-250g" },
      success_url: `${shopUrl}/thanks`,
      cancel_url: shopUrl,
    },
  }));
  orders.set(order.id, order);
  return { status: 303, location: String(order.checkout_url) };
}

async function refund(id: string): Promise<Reply> {
  const headers = { "Idempotency-Key": `refund-${id}` };
  checked(await hundi.createOrderRefund({ client, path: { id }, headers, body: { reason: "requested_by_customer" } }));
  await refresh(id);
  return { status: 303, location: "/" };
}

async function refresh(id: string): Promise<hundi.Order> {
  const order = checked(await hundi.getOrder({ client, path: { id } }));
  orders.set(id, order);
  return order;
}

async function handleEvent(eventId: string, event: hundi.Event): Promise<void> {
  if (!orders.has(event.id)) return;
  const order = await refresh(event.id);
  // No await follows, so two deliveries at once cannot both pass this check.
  if (handledEvents.has(eventId)) return console.log(`duplicate ${event.type} ${order.id}`);
  console.log(`${event.type === "order.paid" && order.status === "paid" ? "ship" : event.type} ${order.id}`);
  handledEvents.add(eventId);
}

async function route(request: IncomingMessage): Promise<Reply> {
  const headers = request.headers as Record<string, string>;
  if (headers["transfer-encoding"] || Number(headers["content-length"]) > BODY_BYTES_MAX) return { status: 413 };
  const url = new URL(request.url ?? "/", shopUrl);
  const body = (await buffer(request)).toString();
  const id = url.searchParams.get("order_id") ?? new URLSearchParams(body).get("id") ?? "";
  const action = `${request.method} ${url.pathname}`;
  if (action === "GET /") return { status: 200, html: storefront() };
  if (action === "POST /buy" && id) return buy(id);
  if (action === "POST /refund" && orders.has(id)) return refund(id);
  if (action === "GET /thanks" && orders.has(id)) {
    // Anybody can open this URL, so ask the gateway for the status.
    return { status: 200, html: `<h1>Your order is ${(await refresh(id)).status}</h1><a href="/">Back to the shop</a>` };
  }
  if (action === "POST /webhook") {
    await handleEvent(headers["webhook-id"], webhook.verify(body, headers) as hundi.Event);
    return { status: 200 };
  }
  return { status: 404, html: "Not found" };
}

function failure(error: Error): Reply {
  const html = error.message.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  return { status: error instanceof WebhookVerificationError ? 400 : 502, html };
}

/** Replaces the previous run's webhook. A real shop registers once and stores the secret. */
async function registerWebhook(url: string): Promise<Webhook> {
  for (const old of checked(await hundi.listWebhooks({ client })).webhooks) {
    if (old.url === url) checked(await hundi.removeWebhook({ client, path: { id: old.id } }));
  }
  const created = checked(await hundi.createWebhook({ client, body: { url, types: ["order"] } }));
  return new Webhook(created.secret ?? "");
}

const server = createServer(async (request, response) => {
  const { status, html = "", location } = await route(request).catch(failure);
  response.writeHead(status, { "content-type": "text/html; charset=utf-8", ...(location && { location }) });
  response.end(`<!doctype html><title>Tea shop</title>${html}`);
});
await once(server.listen(Number(PORT), "127.0.0.1"), "listening");
const shopUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const webhook = await registerWebhook(`${shopUrl}/webhook`);
console.log(`The shop is open at ${shopUrl}`);
