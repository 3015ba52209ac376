// Wages and subsidies from a spreadsheet: checking a file, asking for its approval, and each row's result.

import { html, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { patient } from "/desk/api.js";
import { useData, useDraft } from "/desk/data.js";
import { Field } from "/desk/fields.js";
import { request } from "/desk/kinds.js";
import { Customer } from "/desk/owner.js";
import { Do, Facts, Moment, Problem, Tabs, Title, given, short } from "/desk/parts.js";
import { SameAs } from "/desk/payout-line.js";
import { go } from "/desk/route.js";
import { SaveFile } from "/desk/save-file.js";
import { Sending } from "/desk/send.js";
import { Parts, Table } from "/desk/table.js";
import { money, number, say } from "/desk/words.js";

/**
 * @typedef {"due" | "paid" | "paid_before" | "skipped" | "failed"} RowStatus
 * @typedef {Record<RowStatus, { rows: number, amount_minor: number }> & {
 *   id: string, status: string, created_at: number, name: string, account: string, currency: string,
 *   file_total_minor: number, columns: string[], ignored: string[] }} Batch
 * @typedef {{ row: number, status: RowStatus, account?: string, name?: string, amount_minor: number, payment_id?: string, detail?: string }} Row
 * @typedef {{ place: { path: string[], query: Record<string, string> }, me: { role: string } }} Screen
 */

const [LIMIT, EVERY_MS, PROGRESS_MS] = [100, 10_000, 2_000];
const FILE_BYTES_MAX = 16 * 2 ** 20;
/** @type {RowStatus[]} */
const STATUSES = ["failed", "due", "paid", "paid_before", "skipped"];

/** @param {Screen["me"]} me */
const handlesMoney = (me) => ["teller", "reviewer", "admin"].includes(me.role);

/** @param {File} file @returns {Promise<string>} */
const inBase64 = (file) => new Promise((done, fail) => {
  const reader = new FileReader();
  reader.onload = () => done(String(reader.result).split(";base64,")[1] ?? "");
  reader.onerror = () => fail(new Error(say("payout-file-changed")));
  reader.readAsDataURL(file);
});

/** The dry run. It pays nothing, and leads to the draft. @param {{ name?: string, account?: string }} props */
function Check({ name: earlier = "", account }) {
  const [payer, setPayer] = useState(/** @type {{ account: string } | ""} */ (""));
  const [name, setName] = useState(earlier);
  const [encoding, setEncoding] = useState(/** @type {string | null} */ (null));
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  /** @param {SubmitEvent} event */
  const submit = async (event) => {
    event.preventDefault();
    if (isBusy) return;
    const file = /** @type {HTMLInputElement} */ (document.getElementById("field-file")).files?.[0];
    const from = account ?? (payer && payer.account);
    if (!from || !name.trim() || !file) return setProblem(say("payout-fill-in"));
    if (file.size > FILE_BYTES_MAX) return setProblem(say("payout-too-large"));
    setProblem("");
    setBusy(true);
    try {
      const draft = await patient.ask(at(["payouts"]), { account: from, name, file: await inBase64(file), encoding: encoding?.trim() || undefined });
      go(["payouts", draft.id]);
    } catch (refused) {
      const { message } = /** @type {Error} */ (refused);
      if (message.includes("--encoding")) setEncoding(encoding ?? "");
      setProblem(message.replace("--encoding ", ""));
    }
    setBusy(false);
  };
  return html`<form class="card narrow" onSubmit=${submit} noValidate><h2>${say("payout-new")}</h2><p class="soft">${say("about-payouts")}</p>
    ${account ? html`<${Facts} of=${[[say("field-payouts-account"), html`<${Customer} account=${account} numbered />`]]} />` : html`<${Field} name="account" kind="payouts" value=${payer} change=${setPayer} />`}
    <${Field} name="name" kind="payouts" value=${name} change=${setName} />
    <div class="field"><label for="field-file">${say("field-file")}</label><input id="field-file" type="file" accept=".csv,.tsv,.txt" /></div>
    ${encoding !== null && html`<${Field} name="encoding" kind="payouts" value=${encoding} change=${setEncoding} />`}
    <${Problem} text=${problem} /><p class="buttons"><button class="do" aria-disabled=${isBusy}>${say(isBusy ? "loading" : "payout-check")}</button></p></form>`;
}

/** @param {Screen} props */
export function Payouts({ place, me }) {
  const { after, name, account } = place.query;
  /** @type {{ name: string, kind?: string, show: (it: Batch) => unknown }[]} */
  const columns = [
    { name: say("field-payouts-name"), kind: "main", show: (it) => it.name },
    { name: say("field-payouts-account"), show: (it) => html`<${Customer} account=${it.account} />` },
    { name: say("payout-row-paid"), kind: "sum", show: (it) => money(it.paid.amount_minor, it.currency) },
    { name: say("payout-row-failed"), kind: "sum", show: (it) => it.failed.rows > 0 && number(it.failed.rows) },
    { name: say("state"), kind: "wide", show: (it) => html`${say(`payout-${it.status}`)} <${Moment} at=${it.created_at} />` },
  ];
  /** @param {{ payouts: Batch[], next?: string }} page */
  const list = ({ payouts, next }) => html`<${Table} label=${say("screen-payouts")} rows=${payouts} columns=${columns} isPart=${next || after}
    href=${(/** @type {Batch} */ it) => to(["payouts", it.id])} empty=${say("no-payouts")} /><${Parts} place=${place} next=${next} cursor="after" />`;
  return html`<${Title} text=${say("screen-payouts")} />${handlesMoney(me) && html`<${Check} key=${account} name=${name} account=${account} />`}
    ${given(useData(at(["payouts"], { after, limit: LIMIT }), EVERY_MS), list)}`;
}

/** Asks a colleague to approve the total, unless somebody has. @param {{ payout: Batch, me: Screen["me"] }} props */
function Approval({ payout: { id, account, currency, due }, me }) {
  const draft = useDraft(`payout.${id}`, { why: "" });
  const asks = request("payouts-pay", { payout: id, account, amount_minor: due.amount_minor });
  const waiting = useData(at(["change-requests"], { about: account, state: "waits" }), EVERY_MS).data?.deeds;
  const asked = waiting?.find((/** @type {{ path: string }} */ it) => it.path === asks.path);
  if (asked) return html`<p class="note" role="status">${say("payout-waits")} <a href=${to(["deeds", asked.id])}>${say("the-deed")}</a></p>`;
  return waiting && handlesMoney(me) && html`<section class="card narrow"><h2>${say("deed-payouts-pay")}</h2>
    <${Sending} kind="payouts-pay" draft=${draft} asks=${asks} done=${() => null} me=${me} currency=${currency} /></section>`;
}

/** @param {{ payout: Batch, place: Screen["place"] }} props */
function Rows({ payout, place }) {
  const { status, after } = place.query;
  /** @type {{ name: string, kind?: string, show: (it: Row) => unknown }[]} */
  const columns = [
    { name: say("payout-row"), kind: "named", show: (it) => it.row },
    { name: say("customer"), kind: "main", show: (it) => it.name },
    { name: say("account-number"), show: (it) => it.account && html`<span class="sum">${it.account}</span>` },
    { name: say("field-amount_minor"), kind: "sum", show: (it) => it.amount_minor > 0 && money(it.amount_minor, payout.currency) },
    { name: say("state"), kind: "wide", show: (it) => html`<span class=${it.status === "failed" ? "wrong" : ""}>${say(`payout-row-${it.status}`)}${it.detail && `: ${it.detail}`}</span>
      ${" "}${it.payment_id && html`<a href=${to(["payments", it.payment_id])}>${short(it.payment_id)}</a>`}` },
  ];
  const tabs = [undefined, ...STATUSES.filter((it) => payout[it].rows > 0)]
    .map((it) => ({ text: say(`payout-row-${it ?? "all"}`), href: to(place.path, { status: it }), isHere: it === status }));
  /** @param {{ rows: Row[], next?: string }} page */
  const list = ({ rows, next }) => html`<${Table} label=${payout.name} rows=${rows.map((it) => ({ ...it, id: it.row }))} columns=${columns} empty=${say("payout-no-rows")} plain />
    <${Parts} place=${place} next=${next} cursor="after" />`;
  const asked = useData(at(["payouts", payout.id, "rows"], { status, after, limit: LIMIT }), payout.status === "paying" ? EVERY_MS : undefined);
  return html`<${Tabs} label=${say("payout-rows")} tabs=${tabs} />${given(asked, list)}`;
}

/** @param {Screen} props */
export function Payout({ place, me }) {
  const asked = useData(at(["payouts", place.path[1]]), PROGRESS_MS);
  /** @param {Batch} it */
  const draw = (it) => {
    /** @param {RowStatus} status */
    const tally = (status) => [say(`payout-row-${status}`), it[status].rows > 0 && say("payout-tally", { count: number(it[status].rows), sum: money(it[status].amount_minor, it.currency) })];
    return html`<${Facts} of=${[
        [say("state"), say(`payout-${it.status}`)], [say("field-payouts-account"), html`<${Customer} account=${it.account} numbered />`],
        [say("payout-file-total"), money(it.file_total_minor, it.currency)], ...STATUSES.map(tally),
        [say("payout-columns"), it.columns.join(", ")], [say("payout-ignored"), it.ignored.join(", ")],
      ]} /><${SameAs} ...${it} />
      ${it.status === "paying" && html`<progress aria-label=${say("payout-paying")} value=${it.paid.rows} max=${it.paid.rows + it.due.rows}></progress>`}
      ${it.status === "draft" && it.due.rows > 0 && html`<${Approval} payout=${it} me=${me} />`}
      <p class="buttons">${handlesMoney(me) && it.failed.rows > 0 && it.status !== "paying" && html`<${Do} href=${to(["payouts"], { name: it.name, account: it.account })}>${say("payout-correct")}</${Do}>`}
        ${me.role !== "support" && html`<${SaveFile} path=${at(["payouts", it.id, "results"])} name="${it.name}.csv" text=${say("payout-save")} />`}</p>
      <${Rows} key=${it.status} payout=${it} place=${place} />`;
  };
  return html`<${Title} text=${asked.data?.name ?? say("field-payout")} />${given(asked, draw)}`;
}
