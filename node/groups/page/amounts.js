// A form with one amount per member: what each one paid, or each one's exact share.

import { html, useState } from "/page/vendor/preact.js";
import { Screen, nameOf, typed, useTrying } from "/page/groups/parts.js";
import { total } from "/page/groups/summary.js";
import { money, readSum, say, sign } from "/page/words.js";

/**
 * @param {import("./summary.js").ScreenProps & { kind: "payers" | "exact",
 *   bill: import("./summary.js").Expense & { parts: { member: string, minor: number }[] } }} props
 */
export function Amounts({ id, kind, group, summary, bill, balance: { currency }, act, open }) {
  const current = kind === "payers" ? bill.payers : Object.fromEntries(bill.parts.map((it) => [it.member, it.minor]));
  const members = summary.accounts.filter((it) => !it.is_gone || current[it.id] > 0).map((it) => it.id);
  const [texts, setTexts] = useState(() => Object.fromEntries(members.map((it) => [it, typed(current[it], currency)])));
  const [problem, trying] = /** @type {import("./summary.js").Trying} */ (useTrying());
  /** @type {import("./summary.js").Amounts} */
  const amounts = {};
  let invalid = "";
  for (const member of members) {
    try {
      amounts[member] = texts[member]?.trim() ? readSum(texts[member], currency) : 0;
    } catch (error) {
      invalid = `${nameOf(group, member)}: ${/** @type {Error} */ (error).message}`;
    }
  }
  const entered = total(Object.values(amounts));
  const rest = bill.minor > 0 ? bill.minor - entered : 0;
  const mismatch = rest !== 0 && say(rest > 0 ? "g-under" : "g-over", { sum: money(Math.abs(rest), currency) });
  const hint = invalid || mismatch || (entered === 0 && say("type-sum"));
  const back = () => open("Bill", { id, billId: bill.id });
  const submit = trying(() => hint || act({ [kind]: { bill: bill.id, amounts } }).then(back));
  const rows = members.map((member) => html`<label key=${member} class="item"><span class="who">${nameOf(group, member)}</span>
    <input inputmode="decimal" placeholder=${sign(currency)} value=${texts[member] ?? ""}
      onInput=${(/** @type {{ target: HTMLInputElement }} */ it) => setTexts({ ...texts, [member]: it.target.value })} /></label>`);
  const button = html`<button class="do" disabled=${Boolean(hint)}>${say("g-save")}</button>`;
  return html`<${Screen} title=${say(`g-${kind}-title`)} problem=${hint || problem} back=${back} submit=${submit} button=${button}>
    <p class="debt"><b>${bill.title}</b><b class="much">${money(bill.minor || entered, currency)}</b></p>${rows}</${Screen}>`;
}
