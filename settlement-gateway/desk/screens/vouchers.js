// Sheets of vouchers: those with money in them, a customer's, and who has handed in each voucher of one.

import { html, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { ask, patient } from "/desk/api.js";
import { forget, useData } from "/desk/data.js";
import { Filter } from "/desk/filter.js";
import { Customer } from "/desk/owner.js";
import { Facts, Moment, Offer, Problem, Title, given } from "/desk/parts.js";
import { onlyReads, whoIsHere } from "/desk/role.js";
import { go } from "/desk/route.js";
import { Table } from "/desk/table.js";
import { money, say } from "/desk/words.js";

const EVERY_MS = 10_000;

const what = ({ count, each_minor: minor, currency }) => say("sheet-of", { count, sum: money(minor, currency) });
const isFunded = (sheet) => sheet.status === "open" || (sheet.status !== "redeemed" && sheet.returned_minor === 0);
const State = ({ status, expires_at: until }) => html`${say(`sheet-${status}`)} ${["open", "ended"].includes(status) && html`<${Moment} at=${until - 1} />`}`;

function List({ account }) {
  const columns = [
    { name: say("field-sheet"), kind: "main", show: (it) => it.sheet },
    ...(account ? [] : [{ name: say("customer"), show: (it) => it.name }]),
    { name: say("screen-vouchers"), kind: "sum", show: what },
    { name: say("redeemed"), kind: "sum", show: (it) => it.redeemed },
    { name: say("state"), kind: "wide", show: (it) => html`<${State} ...${it} />` },
  ];
  return given(useData(at(["vouchers"], { account }), EVERY_MS), ({ sheets }) => html`<${Table} label=${say("screen-vouchers")} rows=${sheets}
    columns=${columns} href=${(it) => to(["vouchers", it.sheet])} empty=${say("no-sheets")} />`);
}

export function Vouchers() {
  const find = ({ key, target }) => key === "Enter" && target.value.trim() && go(["vouchers", target.value.trim()]);
  return html`<${Title} text=${say("screen-vouchers")} /><p class="soft">${say("about-all-vouchers")}</p>
    <${Filter}><label>${say("find-sheet")}<input inputmode="numeric" enterkeyhint="go" autocomplete="off" onKeyDown=${find} /></label></${Filter}><${List} />`;
}

/** No code is ever in a deed, so this is none. */
function Take({ owner }) {
  const [code, setCode] = useState("");
  const [{ isBusy, problem, taken }, setState] = useState({});
  const submit = async (event) => {
    event.preventDefault();
    if (isBusy) return;
    setState({ isBusy: true });
    try {
      setState({ taken: await ask(at(["vouchers", "take"]), { code, account: owner.account }) });
      setCode("");
      forget();
    } catch ({ message }) {
      setState({ problem: message });
    }
  };
  return html`<form class="card" onSubmit=${submit}><div class="field"><label for="field-code">${say("take-voucher", owner)}</label><p class="small soft">${say("hint-short-code")}</p>
      <input id="field-code" autocomplete="off" spellcheck="false" value=${code} onInput=${(it) => setCode(it.target.value)} /></div>
    <${Problem} text=${problem} /><p role="status" class="sure">${taken && say("voucher-taken", { ...taken, sum: money(taken.amount_minor, taken.currency) })}</p>
    <p class="buttons"><button aria-disabled=${Boolean(isBusy)}>${say("take-it")}</button></p></form>`;
}

export const VouchersOf = ({ owner }) => html`${!owner.closed && html`<p class="buttons"><${Offer} kind="vouchers" account=${owner.account} /></p>`}
  <${List} account=${owner.account} />${!owner.closed && !onlyReads() && html`<${Take} owner=${owner} />`}`;

/** Saves the file to print. Only who has issued a sheet gets it. */
export function PrintSheet({ sheet, by, status }) {
  const [{ isBusy, problem, isSaved }, setState] = useState({});
  const save = async (pdf) => {
    if (isBusy) return;
    setState({ isBusy: true });
    try {
      const bytes = Uint8Array.from(atob((await patient.ask(at(["vouchers", sheet, "print"]), { pdf })).pdf), (it) => it.charCodeAt(0));
      Object.assign(document.createElement("a"), { href: URL.createObjectURL(new Blob([bytes], { type: "application/pdf" })), download: `vouchers-${sheet}-${pdf}.pdf` }).click();
      setState({ isSaved: true });
    } catch ({ message }) {
      setState({ problem: message });
    }
  };
  const button = (language, kind) => html`<button type="button" class=${kind} aria-disabled=${Boolean(isBusy)} onClick=${() => save(language)}>${say(`print-sheet-${language}`)}</button>`;
  return status === "open" && by === whoIsHere().login && html`<p class="buttons">${button("en", "do")}${button("hi")}</p>
    <${Problem} text=${problem} /><p class="soft" role="status">${say(isSaved ? "sheet-saved" : "sheet-once")}</p>`;
}

export function Sheet({ place }) {
  const asked = useData(at(["vouchers", place.path[1]]), EVERY_MS);
  const who = (it) => html`<p><a href=${to(["customers", it.account])}>${it.name}</a> <span class="soft"><${Moment} at=${it.at} /></span></p>`;
  const columns = [
    { name: say("voucher"), kind: "main", show: (it) => it.number },
    { name: say("paid-to"), kind: "wide", show: (it) => (it.redeemed ? who(it.redeemed) : html`<span class="soft">${say("not-redeemed")}</span>`) },
    { name: say("came-second"), kind: "wide", show: (it) => it.again?.map(who) },
  ];
  return html`<${Title} text=${say("sheet-number", { sheet: asked.data?.sheet ?? "" })} />${given(asked, (sheet) => html`<${Facts} of=${[
      [say("screen-vouchers"), what(sheet)],
      [say("from"), html`<${Customer} account=${sheet.account} />`],
      [say("state"), html`<${State} ...${sheet} />`],
      [say("redeemed"), what({ ...sheet, count: sheet.redeemed })],
      [say("sheet-returned"), sheet.returned_minor > 0 && money(sheet.returned_minor, sheet.currency)],
      [say("sheet-printed"), sheet.printed && html`<${Moment} at=${sheet.printed} />`],
      [say("sheet-bound"), sheet.bound_to && html`<a href=${to(["devices", sheet.bound_to])}>${say("device")}</a>`],
    ]} />${!sheet.printed && html`<${PrintSheet} ...${sheet} />`}
    ${sheet.status === "stopped" && isFunded(sheet) && html`<p class="soft">${say("sheet-still-pays")}</p>`}
    ${isFunded(sheet) && html`<p class="buttons">${sheet.status === "open" && html`<${Offer} kind="vouchers-cancel" sheet=${sheet.sheet} />`}
      <${Offer} kind="vouchers-stop" sheet=${sheet.sheet} /></p>`}
    <${Table} label=${say("screen-vouchers")} rows=${sheet.vouchers.map((it) => ({ ...it, id: it.number }))} columns=${columns} />`)}`;
}
