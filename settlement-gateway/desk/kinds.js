// Kinds of deeds: how each is spelled as a request to the operator's API, and read from one.

import { at } from "/desk/address.js";

/** What `POST /v1/operations` does, by its `kind`. */
const OPERATIONS = ["withdraw", "transfer", "provision", "take_back", "pay_out", "recover", "write_off", "settle_window", "receive_window"];
/** What the number in a path is, by the word before it. */
const NAMED = { accounts: "account", devices: "author", cases: "author", covers: "author", days: "date", staff: "login", holders: "holder", clearings: "bank", tills: "till", keys: "program", webhooks: "webhook", reviews: "review", calls: "call", vouchers: "sheet", payouts: "payout", holds: "hold", rails: "rail", plugins: "plugin", "restore-tasks": "task" };
/** A held payment is released or refused; the gateway has the same two verbs for every review. */
const VERDICTS = { __proto__: null, "reviews-clear": "clear", "reviews-release": "clear", "reviews-confirm": "confirm", "reviews-refund": "confirm", "reviews-refuse": "confirm" };
/** Without a sum their limit follows the score. */
export const BY_SCORE = ["limits", "invitations"];
/** Requests that end with what they are about: `/v1/clearings/2`. */
const isNumbered = (of, last) => of === "clearings" && /^\d+$/.test(last);

/** The request of a deed. Its kind is the word in the path, and the verb behind it: `accounts-fund`. */
export function request(kind, parts) {
  if (OPERATIONS.includes(kind)) return { path: "/v1/operations", body: { kind, ...parts } };
  // Both customers of a link are an `account` to the gateway, one in the path and one in the body.
  if (kind === "accounts-links") return { path: at(["accounts", parts.account, "links"]), body: { account: parts.other } };
  if (kind.endsWith("link-savings")) return { path: at(["accounts", parts.account, kind.replace("accounts-", "")]), body: { ...parts, account: undefined } };
  // The customer of a review only stands beside its form.
  if (kind in VERDICTS) return { path: at(["reviews", parts.review, VERDICTS[kind]]), body: { refund_minor: parts.refund_minor } };
  if (kind === "calls-dispute") return { path: at(["calls", parts.call, "dispute"]), body: { payment: parts.payment } };
  if (kind === "external-resolve") return { path: at(["external-payments", parts.external, "resolve"]), body: { outcome: parts.outcome } };
  if (kind === "rates-accept") return { path: at(["rates", "accept"]), body: { rates: parts.rates?.split(";") ?? [] } };
  if (kind === "external-step") return { path: at(["external-payments", parts.external, "steps"]), body: { ...parts, external: undefined } };
  if (kind === "settlement-confirm") return { path: at(["interbank-settlements", parts.settlement, "confirm"]), body: { ...parts, settlement: undefined } };
  if (kind === "members-write-off") return { path: at(["members", parts.member, "write-off"]), body: { ...parts, member: undefined } };
  if (kind.startsWith("member-")) return { path: at(["rails", `bank-${parts.member}`, kind === "member-suspend" ? "off" : "on"]), body: {} };
  if (kind.startsWith("debts-")) return { path: at(["debts", kind.replace("debts-", "")]), body: { entries: parts.entries?.split(";") ?? [] } };
  if (kind === "covers-write-off") return { path: at(["covers", parts.author, "write-off"]), body: {} };
  if (kind.startsWith("covers-")) return { path: at(["covers"]), body: { ...parts, agent: { "covers-mark": true, "covers-unmark": false }[kind] } };
  if (kind === "rail-booking") return { path: at(["rail-bookings"]), body: parts };
  if (kind === "difference-close") return { path: at(["rail-cases", parts.rail_case, "close"]), body: {} };
  if (kind === "restore-tasks-close") return { path: at(["restore-tasks", parts.task, "close"]), body: {} };
  if (BY_SCORE.includes(kind) && parts.limit_minor === undefined && !parts.by_score) return request(kind, { ...parts, by_score: true });
  const [of, verb] = kind.split("-");
  const { [(verb || of === "clearings") && NAMED[of]]: id, ...body } = parts;
  return { path: at([of, id, verb].filter(Boolean)), body };
}

/** The kind of a deed, and everything that it names. */
export function understand({ path, body, answer, effects }) {
  const [, , of, ...rest] = path.split("/");
  const [id, verb] = rest.length > 1 || isNumbered(of, rest[0]) ? rest : [undefined, rest[0]];
  // Commands name what they leave open, too.
  const { kind, reference, ...parts } = Object.fromEntries(Object.entries(body ?? {}).filter(([, value]) => value !== null));
  const named = id === undefined ? {} : { [NAMED[of] ?? of]: decodeURIComponent(id) };
  if (of === "interbank-settlements") return { kind: "settlement-confirm", parts: { settlement: decodeURIComponent(id), ...parts } };
  if (of === "members") return { kind: `members-${verb}`, parts: { member: id, ...parts } };
  if (of === "rails" && /^bank-\d+$/.test(id)) return { kind: verb === "off" ? "member-suspend" : "member-resume", parts: { member: id.replace("bank-", "") } };
  // A request that keeps the cover is named by what it changes.
  if (of === "covers" && !("ceiling_minor" in parts)) {
    if ("advance_minor" in parts) return { kind: "covers-advance", parts };
    if ("agent" in parts) return { kind: parts.agent ? "covers-mark" : "covers-unmark", parts };
  }
  if (of === "rail-bookings") return { kind: "rail-booking", parts };
  if (of === "rail-cases") return { kind: "difference-close", parts: { rail_case: decodeURIComponent(id) } };
  if (of === "external-payments") return { kind: `external-${verb === "steps" ? "step" : verb}`, parts: { external: decodeURIComponent(id), ...parts } };
  if (verb === "links") return { kind: "accounts-links", parts: { ...named, other: parts.account } };
  if (of === "reviews" && answer?.matter === "held") return { kind: `reviews-${verb === "clear" ? "release" : "refuse"}`, parts: named };
  if (of === "reviews" && effects?.some((it) => it.type === "pay") && verb === "confirm") return { kind: "reviews-refund", parts: { ...named, ...parts } };
  if (of === "restore" && parts.source === "rebuild") return { kind: "rebuild", parts };
  // A command hands over another bank's file as it is.
  if (of === "clearings" && rest.length === 0) return { kind: "clearings-take", parts };
  return { kind: of === "operations" ? kind : [of, verb].filter(Boolean).join("-"), parts: { ...named, ...parts } };
}

/** Whether a deed has moved what it names, or still may. */
export const hasMoved = ({ status }) => status !== "refused" && status !== "declined";

/** Adds the total of a sheet of vouchers, for display. */
export const withTotal = (parts) => (parts.count && parts.each_minor ? { ...parts, total_minor: parts.count * parts.each_minor } : parts);
