// The stack of screens. The phone's Back button and the page's own each go back one screen.
//
// The browser's history has at least one entry for each screen above the first. It is never rewound to drop entries, because that
// would cancel a redirect to a checkout page.

import { useEffect, useLayoutEffect, useState } from "/page/vendor/preact.js";

/** @typedef {{ screen: string, visit?: number, memory?: Record<string, any>, [prop: string]: any }} Route */

/** Screens that send a payment or show its result. Back from them must not lead to the Pay button again. */
const OUTCOMES = ["ExternalSend", "Online", "OrderCollected", "OrderPaid", "OrderSigned", "SavingsSend"];
/** Screens whose job is done once they have led on. */
const TRANSIENT = new Set([
  "CheckPayment", "Digits", "ExternalSend", "FamilyApprove", "FamilyCode", "FamilyInvite", "FamilyRules", "Laptop", "NewAlias",
  "NewVoucher", "Online", "Person", "Recovery", "RotateAlias", "SavingsSend", "Setup", "ShortCode", "StatementConsent",
  ...["Amounts", "Cash", "Collect", "Enter", "NewBill", "NewRefund", "Shop"].map((page) => `Groups ${page}`),
]);

/** @type {Route[]} */
let stack = [{ screen: "Home" }];
/** @type {(() => void)[]} Closes the dialogs and inner screens that are open above the current screen. */
let steps = [];
let [visits, depth] = [0, history.state?.depth ?? 0];
/** @type {(route: Route) => void} */
let show = () => {};

/** @param {Route} route Identifies a screen, which is at most once in the stack. */
const placeOf = ({ screen, start, keypad }) => [screen, keypad ? "keypad" : start?.page !== "List" && start?.page].filter(Boolean).join(" ");
const current = () => stack[stack.length - 1];

function extendHistory() {
  depth = history.state?.depth ?? 0;
  while (depth < stack.length - 1 + steps.length) history.pushState({ depth: ++depth }, "");
}

/** @type {(below: Route[], route: Route) => void} */
function open(below, route) {
  stack = [...below, { memory: {}, ...route, visit: ++visits }];
  steps = [];
  extendHistory();
  show(current());
}

/** @type {(below: Route[], screen: string, props: object) => void} */
function push(below, screen, props) {
  /** @type {Route} */
  const route = { screen, ...props };
  const at = stack.findIndex((it) => placeOf(it) === placeOf(route));
  Object.assign(current().memory ?? {}, { scroll: scrollY });
  const isOutcome = OUTCOMES.includes(screen) || route.isSigned || route.isAtTill;
  const kept = below.filter((it) => !TRANSIENT.has(placeOf(it)));
  if (at >= 0 && !isOutcome) open(stack.slice(0, at), { ...route, memory: { ...stack[at].memory, scroll: 0 } });
  else open(isOutcome ? stack.slice(0, 1) : kept, route);
}

/** @type {import("./platform.js").Go} Opens a screen, or returns to it if it is in the stack. */
export const go = (screen, props = {}) => push(stack, screen, props);

/** @type {import("./platform.js").Go} Opens a screen instead of the current one. */
export const replace = (screen, props = {}) => push(stack.slice(0, Math.max(1, stack.length - 1)), screen, props);

export function back() {
  if (steps.length > 0) return steps.pop()?.();
  const below = stack.slice(0, Math.max(1, stack.length - 1));
  // A result is announced only once.
  open(below.slice(0, -1), { ...below[below.length - 1], isFresh: false, isSigned: false });
}

function onHistoryChange() {
  const before = depth;
  depth = history.state?.depth ?? 0;
  if (depth >= before) return;
  if (stack.length + steps.length > 1) back();
  else if (depth > 0) history.go(-depth);
}

/**
 * Returns the current screen.
 * @param {() => Route} first The screen at start-up.
 * @param {boolean} isReady False while the device may still rewrite the address.
 */
export function useRoute(first, isReady) {
  const [route, setRoute] = useState(() => {
    const opened = { memory: {}, ...first(), visit: 0 };
    stack = opened.screen === "Home" ? [opened] : [...stack, opened];
    return opened;
  });
  show = setRoute;
  useEffect(() => {
    history.scrollRestoration = "manual";
    addEventListener("popstate", onHistoryChange);
    return () => removeEventListener("popstate", onHistoryChange);
  }, []);
  useEffect(() => { if (isReady) extendHistory(); }, [isReady]);
  useLayoutEffect(() => scrollTo(0, route.memory?.scroll ?? 0), [route]);
  return route;
}

/**
 * Like `useState`, but the value is still there when Back returns to this screen.
 * @template T
 * @param {string} name
 * @param {T} initial
 * @returns {[T, (value: T | ((before: T) => T)) => void]}
 */
export function useKept(name, initial) {
  const [memory] = useState(() => current().memory ?? {});
  const [value, setValue] = useState(name in memory ? memory[name] : initial);
  memory[name] = value;
  return [value, setValue];
}

/** @param {() => void} close Is called by the next Back, unless the returned function was called before. */
export function addBackStep(close) {
  steps.push(close);
  extendHistory();
  return () => { steps = steps.filter((it) => it !== close); };
}

/** @type {(isOpen: boolean, close: () => void) => void} Makes Back close an inner screen. */
export const useBackStep = (isOpen, close) => useLayoutEffect(() => (isOpen ? addBackStep(close) : undefined), [isOpen]);
