// Components and hooks shared by the merchant view's screens.

import { html, useState } from "/page/vendor/preact.js";
import { newKey } from "/page/once.js";
import { ask } from "/counter/api.js";
import { refresh, useData } from "/counter/data.js";
import { useDraft } from "/counter/draft.js";
import { Do, given, Problem } from "/counter/parts.js";
import { clock, date, has, say, told } from "/counter/words.js";
import { useSending } from "/login/drafts.js";

/**
 * @typedef {{ id: string, kind: string, name?: string, device?: string, device_kind?: string, status: string }} Till
 * @typedef {{ account: string, name: string, currency: string, tills: Till[] }} Shop
 */

/** @param {number} seconds */
export const moment = (seconds) => [date(seconds), clock(seconds)].map((it) => it.replaceAll(" ", "\u00a0")).join(", ");

/** @type {(shop: Shop, id?: string | null) => string} */
export function tillName({ tills }, id) {
  if (!id) return say("shop-unassigned");
  const till = tills.find((it) => it.id === id);
  if (!till?.device) return till?.name ?? `${say("shop-till")} · ${id.slice(0, 4)}`;
  const kind = `device-${till.device_kind}`;
  return till.name ?? `${say(has(kind) ? kind : "device-other")} · ${till.device.slice(-4)}`;
}

/** Builds a query string without empty values. @param {Record<string, string>} values */
export const query = (values) => new URLSearchParams(Object.entries(values).filter(([, value]) => value));

/** @param {{ status: string }} props */
export const Status = ({ status }) => html`<span class="status ${status}">${say(`shop-status-${status}`)}</span>`;

/** Lists the values that are present, each under its word. @param {{ facts: Record<string, unknown> }} props */
export const Facts = ({ facts }) => html`<dl>${Object.entries(facts).map(([word, value]) =>
  Boolean(value) && html`<div><dt>${say(`shop-${word}`)}</dt><dd>${value}</dd></div>`)}</dl>`;

/** @param {{ title: string, notes: unknown[], sum?: string, status?: string, href?: string }} props */
export const Row = ({ title, notes, sum, status, href }) => html`<li><${href ? "a" : "div"} href=${href}>
  <span><b>${title}</b><small>${notes.filter(Boolean).join(" · ")}</small></span>
  <span class="end"><span class="sum">${sum}</span>${status && html`<${Status} status=${status} />`}</span><//></li>`;

/**
 * One page of a list, followed on request by the next. `field` names the list in the response.
 * @param {{ path: string, field: string, row: Function, empty: string, after?: string }} props
 * @returns {unknown}
 */
export function Pages(props) {
  const { path, field, row, empty, after = "" } = props;
  const page = useData(`${path}${path.includes("?") ? "&" : "?"}${query({ limit: "25", after })}`);
  const [isExpanded, setExpanded] = useState(false);
  const { [field]: rows, next } = page.data ?? {};
  return given(page, () => html`${rows.length > 0 && html`<ul class="list">${rows.map(row)}</ul>`}
    ${rows.length === 0 && !after && !next && html`<p class="empty soft">${empty}</p>`}
    ${next && (isExpanded ? html`<${Pages} ...${props} after=${next} />`
      : html`<button class="quiet" onClick=${() => setExpanded(true)}>${say("shop-more")}</button>`)}`);
}

/**
 * A form whose request is stored with its idempotency key until the bank answers, so that a retry after a reload is safe.
 * @param {string} address The screen's address, to which the home screen links while the outcome is unknown.
 * @param {(response: any) => void} [onDone]
 */
export function useAction(address, onDone) {
  const [form, update, reset] = useDraft(address, {});
  const sending = useSending([form, update], (/** @type {any} */ { path, body, key }) => ask(path, body, key).finally(refresh));
  /** @type {(path?: string, body?: object) => Promise<void>} */
  const send = (path, body = {}) => sending.send(() => ({ path, body, key: newKey() }), (/** @type {unknown} */ response) => {
    reset();
    onDone?.(response);
  });
  const change = (/** @type {object} */ values) => {
    sending.dismiss();
    update(values);
  };
  const close = () => {
    sending.dismiss();
    reset();
  };
  /** Returns the props that bind a field to the form. */
  const bind = (/** @type {string} */ name) =>
    ({ id: name, value: form[name] ?? "", change: (/** @type {string} */ value) => change({ [name]: value, wrong: undefined }) });
  const problem = sending.refused?.status === 0 ? "" : sending.refused && told(sending.refused);
  return { form, change, bind, close, send, problem, isBusy: sending.isBusy, isUnclear: sending.isUnclear };
}

/** @param {{ action: ReturnType<typeof useAction>, label: string, submit: () => void, canClose?: boolean, children: unknown }} props */
export function ActionForm({ action, label, submit, canClose = true, children }) {
  const { isBusy, isUnclear } = action;
  const onSubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    isUnclear ? action.send() : submit();
  };
  return html`<form onSubmit=${onSubmit} novalidate><fieldset disabled=${isBusy || isUnclear}>${children}</fieldset>
    ${isUnclear && html`<p class="note" role="alert">${say("shop-unclear")}</p>`}<${Problem} text=${action.problem} />
    <div class="buttons"><${Do} isBusy=${isBusy}>${isUnclear ? say("again") : label}<//>
      ${(canClose || isUnclear) && html`<button type="button" class="quiet" disabled=${isBusy} onClick=${action.close}>
        ${say(isUnclear ? "drop" : "shop-not-now")}</button>`}</div></form>`;
}
