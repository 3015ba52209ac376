// The policy editor's fields for payees, hours and places.

import { html } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { useAction } from "/page/features/family/model.js";
import { WEEK, categoryName, dayName } from "/page/features/family/rules.js";
import { where } from "/page/where.js";
import { say } from "/page/words.js";

/**
 * @typedef {import("./model.js").Policy} Policy
 * @typedef {import("./model.js").Hours} Hours
 * @typedef {{ policy: Policy, set: (change: Partial<Policy>) => void }} FieldProps
 */

/** The bank's bounds. */
const [PAYEES_MAX, HOURS_MAX] = [20, 7];
const RADII_KM = [2, 5, 10, 25, 50];

/** @type {<T>(all: T[], item: T) => T[]} */
const toggled = (all, item) => (all.includes(item) ? all.filter((it) => it !== item) : [...all, item]);

/** @type {(text: string, isOn: boolean, press: () => void) => unknown} */
export const chip = (text, isOn, press) => html`<button aria-pressed=${isOn} onClick=${press}>${text}</button>`;

/** @param {FieldProps & { side: "allow" | "deny", groups: string[], names: Record<string, string>, add: () => void }} props */
export function PayeesField({ policy, set, side, groups, names, add }) {
  const [categories, payees] = [policy[`${side}_categories`], policy[`${side}_payees`]];
  const opposite = side === "allow" ? "deny_categories" : "allow_categories";
  /** @param {string} category */
  const toggle = (category) =>
    set({ [`${side}_categories`]: toggled(categories, category), [opposite]: policy[opposite].filter((it) => it !== category) });
  return html`<div class="family-chips">
      ${[...new Set([...groups, ...categories])].map((it) => chip(categoryName(it), categories.includes(it), () => toggle(it)))}
      ${payees.map((it) => chip(names[it] || it.slice(0, 8), true, () => set({ [`${side}_payees`]: toggled(payees, it) })))}</div>
    ${payees.length < PAYEES_MAX && html`<button class="or" onClick=${add}>${say("family-add-payee")}</button>`}`;
}

/** @param {FieldProps} props */
export function HoursField({ policy: { hours }, set }) {
  /** @param {Hours} span */
  const row = (span) => {
    /** @param {Partial<Hours>} change */
    const edit = (change) => set({ hours: hours.map((it) => (it === span ? { ...it, ...change } : it)) });
    const days = span.days.length > 0 ? span.days : WEEK;
    /** @param {number} day The last day stays, because an empty list would mean every day. */
    const toggle = (day) => toggled(days, day).length > 0 && edit({ days: toggled(days, day).sort() });
    /** @param {"from" | "to"} end */
    const time = (end) => html`<label class="small">${say(`family-hours-${end}`)}
      <input type="time" value=${span[end]} onInput=${(/** @type {any} */ it) => edit({ [end]: it.target.value })} /></label>`;
    return html`<div class="family-chips">${WEEK.map((day) => chip(dayName(day), days.includes(day), () => toggle(day)))}</div>
      <div class="field">${time("from")}${time("to")}</div>
      <button class="text" onClick=${() => set({ hours: toggled(hours, span) })}>${say("family-remove")}</button>`;
  };
  const add = () => set({ hours: [...hours, { days: WEEK, from: "07:00", to: "19:00" }] });
  return html`${hours.map(row)}${hours.length < HOURS_MAX && html`<button class="or" onClick=${add}>${say("family-add-hours")}</button>`}`;
}

/** @param {FieldProps} props */
export function AreaField({ policy: { area }, set }) {
  const { isBusy, problem, run } = useAction();
  /** @param {{ latitude: number, longitude: number }} [centre] */
  const move = (centre) => {
    if (!centre) throw new Error(say("family-no-place"));
    set({ area: { radius_km: RADII_KM[1], ...area, ...centre } });
  };
  const type = run(async () => {
    const text = /** @type {HTMLInputElement} */ (document.querySelector("[name=centre]")).value;
    const [latitude, longitude, extra] = (text.match(/-?\d+(\.\d+)?/g) ?? []).map(Number);
    move(Math.abs(latitude) <= 90 && Math.abs(longitude) <= 180 && extra === undefined ? { latitude, longitude } : undefined);
  });
  const centre = area ? `${area.latitude}, ${area.longitude}` : "";
  return html`<button class="or" disabled=${isBusy} onClick=${run(() => where().then(move))}>${say("family-here")}</button>
    <label class="small">${say("family-centre")}
      <input key=${centre} name="centre" placeholder="28.61, 77.21" defaultValue=${centre} onChange=${type} /></label>
    <${Problem} text=${problem} />
    ${area && html`<div class="family-chips">
        ${RADII_KM.map((km) => chip(say("family-km", { km }), area.radius_km === km, () => set({ area: { ...area, radius_km: km } })))}</div>
      <button class="text" onClick=${() => set({ area: null })}>${say("family-remove")}</button>`}`;
}
