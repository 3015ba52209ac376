// The Mobile data screen: today's use for other people's payments, the daily budget, and whether the link to the bank stays open.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { callNode } from "/page/bridge.js";
import { Problem } from "/page/codes.js";
import { Back, Bar, Dock, Icon } from "/page/parts.js";
import { clock, say } from "/page/words.js";

/**
 * @typedef {{ budget_bytes_per_day: number, stay_connected: boolean }} DataPlan
 * @typedef {DataPlan & { used_today_bytes: number, payers_waiting: number, is_metered: boolean }} DataUse
 */

const PATH = "/v1/data-plan";
/** Bytes a day. 700 kB is the node's default. */
const BUDGETS = [0, 200_000, 700_000, 2_000_000];
const DAYS_PER_MONTH = 30;
/** The node counts each day from midnight UTC, as Unix time does. */
const DAY_S = 86_400;
const REFRESH_MS = 2000;

/** @param {number} bytes Formatted in decimal units, as by `hundi data`. */
function size(bytes) {
  const kilobytes = Math.ceil(bytes / 1000);
  if (kilobytes < 1000) return `${kilobytes}\u00a0kB`;
  return kilobytes < 1e6 ? `${Number((kilobytes / 1e3).toFixed(1))}\u00a0MB` : `${Number((kilobytes / 1e6).toFixed(1))}\u00a0GB`;
}

/**
 * Polls the node, and saves changes. Calls run in order, because the bridge may reorder concurrent ones.
 * @returns {{ data?: DataUse, problem: string, save: (change: Partial<DataPlan>) => void }} `data` includes changes being saved.
 */
function useDataPlan() {
  const [stored, setStored] = useState(undefined);
  const [unsaved, setUnsaved] = useState([]);
  const [problem, setProblem] = useState("");
  const queue = useRef(Promise.resolve());
  /** @type {(change: Partial<DataPlan> | undefined, failed: () => void) => Promise<void>} */
  const call = (change, failed) => (queue.current = queue.current.then(() => callNode(PATH, change)).then(setStored, failed));
  useEffect(() => {
    // The wallet reports a node that has stopped.
    const refresh = () => document.hidden || call(undefined, () => {});
    refresh();
    const timer = setInterval(refresh, REFRESH_MS);
    return () => clearInterval(timer);
  }, []);
  /** @param {Partial<DataPlan>} change */
  const save = async (change) => {
    setProblem("");
    setUnsaved((/** @type {object[]} */ all) => [...all, change]);
    await call(change, () => setProblem(say("not-saved")));
    setUnsaved((/** @type {object[]} */ all) => all.slice(1));
  };
  return { data: stored && Object.assign({}, stored, ...unsaved), problem, save };
}

/** @param {{ go: import("../../page/platform.js").Go }} props The row that leads to the screen. */
export function MobileDataLink({ go }) {
  const { data } = useDataPlan();
  const budget = data?.budget_bytes_per_day;
  const summary = data && (budget ? say("data-used-short", { used: size(data.used_today_bytes), budget: size(budget) }) : say("data-wifi-only"));
  return html`<button class="leads" onClick=${() => go("MobileData")}><span>${say("data")}</span><span class="soft small">${summary}</span><${Icon} name="next" /></button>`;
}

/** @param {{ data: DataUse, isOnline: boolean }} props */
function Today({ data: { budget_bytes_per_day: budget, used_today_bytes: used, payers_waiting: waiting, is_metered: isMetered }, isOnline }) {
  const renewal = clock(Math.ceil(Date.now() / 1000 / DAY_S) * DAY_S);
  const note = isOnline && !isMetered ? say("data-unmetered") : budget > 0 && say("data-renews", { time: renewal });
  return html`<div class="steps usage"><h2>${say("data-today")}</h2>
    <p><b class="name">${size(used)}</b> <span class="soft">${budget > 0 && say("data-of", { budget: size(budget) })}</span></p>
    ${budget > 0 && html`<div class="meter" aria-hidden="true"><i style=${{ width: `${Math.min(100, (100 * used) / budget)}%` }} /></div>`}
    ${note && html`<p class="soft small">${note}</p>`}
    ${waiting > 0 && html`<p class="small waiting"><${Icon} name="wait" />${say(waiting === 1 ? "data-waiting-one" : "data-waiting", { count: waiting })}</p>`}</div>`;
}

/** @param {{ budget: number, choose: (budget: number) => void }} props */
function Budgets({ budget, choose }) {
  // A budget that was set elsewhere stays on offer after another one is chosen.
  const offered = useRef(new Set(BUDGETS)).current.add(budget);
  /** @param {number} bytes */
  const option = (bytes) => html`<label key=${bytes} class="tick">
    <input type="radio" name="budget" checked=${bytes === budget} onChange=${() => choose(bytes)} />
    <span>${bytes > 0 ? say("data-per-day", { size: size(bytes) }) : say("data-wifi-only")}</span>
    <span class="soft small">${bytes > 0 && say("data-per-month", { size: size(bytes * DAYS_PER_MONTH) })}</span></label>`;
  return html`<fieldset class="budgets"><legend>${say("data-budget")}</legend>${[...offered].sort((one, other) => one - other).map(option)}</fieldset>`;
}

/** @param {import("/page/nearby.js").ScreenProps} props */
export function MobileData({ own, go }) {
  const { data, problem, save } = useDataPlan();
  return html`<section class="screen" aria-busy=${!data}><${Bar} title=${say("data")} />
    ${data && html`<div class="body grows"><${Today} data=${data} isOnline=${own.online} />
      <p class="checked"><${Icon} name="shield" />${say("data-always")}</p>
      <${Budgets} budget=${data.budget_bytes_per_day} choose=${(/** @type {number} */ bytes) => save({ budget_bytes_per_day: bytes })} />
      <div class="stay"><label class="tick"><input type="checkbox" checked=${data.stay_connected} aria-describedby="stay-why"
          onChange=${() => save({ stay_connected: !data.stay_connected })} /><b>${say("data-stay")}</b></label>
        <p id="stay-why" class="soft small">${say(data.stay_connected ? "data-stay-on" : "data-stay-off")}</p></div></div>`}
    <${Dock}><${Problem} text=${problem} /><${Back} go=${go} to="Nearby" /></${Dock}></section>`;
}
