// The paged lines of a view, and the form that labels one.

import { html, useState } from "/page/vendor/preact.js";
import { request, useAction, useResource, viewPath } from "/page/features/statements/api.js";
import { formatDate } from "/page/features/statements/calendar.js";
import { GST_RATES, Select } from "/page/features/statements/controls.js";
import { memoOf } from "/page/payment.js";
import { money, say } from "/page/words.js";

const SUGGESTIONS_MAX = 6;

/**
 * @typedef {object} ListProps
 * @property {string} view
 * @property {Record<string, string>} query
 * @property {number} version
 * @property {() => void} changed
 * @property {string[]} knownTags
 * @property {{ account: string, name: string }[]} accounts
 */

/**
 * One page, followed on request by the next.
 * @param {ListProps} props
 * @returns {unknown}
 */
export function Lines(props) {
  const [showsNext, setShowsNext] = useState(false);
  const { data, pending } = useResource(viewPath(`${props.view}/lines`, props.query), props.version);
  if (!data) return pending;
  if (data.lines.length === 0) return html`<p class="soft">${say("st-no-payments")}</p>`;
  const next = showsNext
    ? html`<${Lines} ...${props} query=${{ ...props.query, before: data.next }} />`
    : html`<button class="or" onClick=${() => setShowsNext(true)}>${say("st-more")}</button>`;
  /** @param {any} item */
  const row = (item) => html`<${Line} key="${item.account} ${item.line.id} ${item.line.balance_minor}" ...${props} item=${item} />`;
  return html`<ul>${data.lines.map(row)}</ul>${data.next && next}`;
}

/** @param {ListProps & { item: any }} props */
function Line({ item, view, accounts, knownTags, changed }) {
  const [isOpen, setOpen] = useState(false);
  const { line, flow, category, label, currency } = item;
  const notes = [
    formatDate(line.date, { day: "numeric", month: "short" }),
    line.kind === "refund" && say("refund"),
    line.other && !["income", "spending"].includes(flow) && say(`st-flow-${flow}`),
    category && category !== "other" && say(`st-category-${category}`),
    memoOf(line),
    accounts.length > 1 && accounts.find((it) => it.account === item.account)?.name,
  ];
  const saved = () => {
    setOpen(false);
    changed();
  };
  return html`<li><button class="line" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>
      <span class="who">${line.other || say(`st-flow-${flow}`)}</span>
      <b class="much">${line.change_minor < 0 ? "−" : "+"} ${money(Math.abs(line.change_minor), currency)}</b>
      <span class="soft small ${isOpen ? "" : "who"}">${notes.filter(Boolean).join(" · ")}</span>
      <span class="st-tags">${label.tags.map((/** @type {string} */ it) => html`<span>${it}</span>`)}</span></button>
    ${isOpen && html`<${LabelForm} ...${{ item, view, knownTags, saved }} />`}</li>`;
}

/** @param {{ item: any, view: string, knownTags: string[], saved: () => void }} props */
function LabelForm({ item: { account, currency, line, flow, label, remembered }, view, knownTags, saved }) {
  const [text, setText] = useState(label.tags.join(", "));
  const { isBusy, handle, failure } = useAction();
  const tags = String(text).split(",").map((it) => it.trim()).filter(Boolean);
  const isTrade = view === "business" && ["income", "spending", "other"].includes(flow) && line.kind !== "correction";
  const hasGst = isTrade && currency === "INR" && line.change_minor > 0 !== (line.kind === "refund");
  const treatments = ["business", "personal", ...(hasGst ? ["invoiced"] : [])].map((it) => [it, say(`st-treatment-${it}`)]);
  const save = handle(async ({ target }) => {
    const { treatment = label.treatment, rate, state, remember } = Object.fromEntries(new FormData(target));
    const gst = hasGst && { gst_rate_bp: rate ? Number(rate) : null, place_of_supply: state || null };
    const body = { ...label, ...gst, account, date: line.date, id: line.id, tags, treatment, remember: Boolean(remember) };
    await request(`/v1/statements/${view}/labels`, body);
    saved();
  });
  const suggestions = knownTags.filter((it) => !tags.includes(it)).slice(0, SUGGESTIONS_MAX);
  return html`<form class="steps" onSubmit=${save}>
    <label>${say("st-tags")}<input name="tags" autocomplete="off" autocapitalize="none" placeholder=${say("st-tags-example")} value=${text}
      onInput=${(/** @type {any} */ event) => setText(event.target.value)} /></label>
    ${suggestions.length > 0 && html`<div class="st-tags">${suggestions.map((it) => html`
      <button type="button" onClick=${() => setText([...tags, it].join(", "))}>+ ${it}</button>`)}</div>`}
    ${isTrade && html`<${Select} name="treatment" label=${say("st-treatment")} options=${treatments}
      initial=${flow === "other" ? "personal" : label.treatment} />`}
    ${hasGst && html`<div class="field">
      <${Select} name="rate" label=${say("st-rate")} options=${[["", say("st-usual")], ...GST_RATES]} initial=${label.gst_rate_bp} />
      <label>${say("st-state")}<input name="state" inputmode="numeric" maxlength="2" placeholder=${say("st-own-state")}
        defaultValue=${label.place_of_supply ?? ""} /></label></div>`}
    ${remembered !== null && html`<label class="tick"><input type="checkbox" name="remember" defaultChecked=${remembered} />
      ${say("st-remember")}</label>`}
    ${failure}<button class="do" disabled=${isBusy}>${say("save")}</button></form>`;
}
