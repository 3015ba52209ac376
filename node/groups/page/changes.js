// A group's change log: who did what, with undo.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Screen, nameOf, payerNames, useTrying } from "/page/groups/parts.js";
import { paymentWords } from "/page/groups/settle.js";
import { history } from "/page/groups/store.js";
import { date, money, say, shortDay } from "/page/words.js";

/**
 * @typedef {import("./summary.js").ScreenProps} ScreenProps
 * @typedef {{ id: string, kind: string, subject: string, by: string, at: number, title: string, can_undo: boolean,
 *   changes: Record<string, string[]>, unsigned_by?: string }} Entry See src/history.rs.
 */

/** @type {Record<string, string>} What an event means if its subject is not its author. */
const ON_ANOTHER_MEMBER = { join: "add-guest", leave: "remove" };

/**
 * Describes one changed value, or returns nothing if it is internal.
 * @param {ScreenProps} props
 * @param {string} key
 * @param {string[]} values The old and the new value.
 */
function describe({ group, balance: { currency } }, key, values) {
  const [field, id, part, member] = key.split("/");
  /** @type {(label: string, format?: (text: string) => string) => string} */
  const line = (label, format = String) => `${label}: ${values.slice(values[0] ? 0 : 1).map((it) => (it ? format(it) : "–")).join(" → ")}`;
  const amount = (/** @type {string} */ text) => money(Number(text), currency);
  if (field === "name") return line(say("g-name"));
  if (field === "title" || field === "note") return line(say(`g-about-${field}`));
  if (field === "date") return line(say("g-about-date"), (it) => date(Number(it)));
  if (field === "sum") return line(say("g-about-sum"), amount);
  if (field === "to") return line(say("g-about-to"), (it) => payerNames(group, it, currency));
  if (field === "split") return `${say("g-about-split")}: ${say(`g-${values[1] || "equal"}`)}`;
  if (field === "w") return `${nameOf(group, id)}: ${Number(values[1]) > 1 ? `× ${values[1]}` : say(values[1] === "1" ? "g-part" : "g-no-part")}`;
  if (field !== "i" || !id) return "";
  if (id.startsWith("x")) return part === "price" ? line(nameOf(group, id.slice(1)), amount) : "";
  if (part === "w") return say(values[1] === "1" ? "g-had-item" : "g-had-not-item", { name: nameOf(group, member) });
  return part === "price" ? line(say("g-price"), amount) : line(say("g-item"));
}

/** @type {(props: ScreenProps, entry: Entry) => string[]} */
function details(props, { kind, subject, changes }) {
  const payment = props.summary.payments.find((it) => it.id === subject);
  if (payment) return [say("g-payment", paymentWords(props, payment))];
  if (!["edit", "undo", "rename"].includes(kind)) return changes.sum ? [money(Number(changes.sum.findLast(Boolean)), props.balance.currency)] : [];
  const isExact = Object.entries(changes).some(([key, [, value]]) => key.startsWith("i/x") && value);
  return Object.entries(changes).map(([key, values]) => describe(props, key, key === "split" && isExact ? ["", "exact"] : values));
}

/** @param {ScreenProps & { subject?: string }} props With a `subject`, only that bill's changes are listed. */
export function Changes(props) {
  const { id, version, group, summary, subject, isFormer, act, open } = props;
  const [entries, setEntries] = useState(null);
  const [problem, trying] = /** @type {import("./summary.js").Trying} */ (useTrying());
  useEffect(() => { history(id).then(setEntries, () => setEntries([])); }, [version]);
  const row = (/** @type {Entry} */ entry) => {
    const author = entry.unsigned_by ?? entry.by;
    const { merged } = entry.changes;
    const kind = merged ? "merge" : (entry.subject !== author && ON_ANOTHER_MEMBER[entry.kind]) || entry.kind;
    const name = author ? nameOf(group, author) : say("g-a-member");
    const text = say(`g-did-${kind}`, { name, title: entry.title, other: nameOf(group, entry.subject), member: nameOf(group, merged?.[1]) });
    const when = [entry.at > 0 && shortDay(entry.at), entry.unsigned_by !== undefined && say("g-unsigned")].filter(Boolean).join(" · ");
    const undo = trying(() => (!["add", "restore"].includes(kind) || confirm(say("g-remove-bill-sure"))) && act({ undo: entry.id }));
    return html`<li key=${entry.id} class="event">
      <div><p>${text}</p>${details(props, entry).map((it) => html`<p class="small">${it}</p>`)}<p class="soft small">${when}</p></div>
      ${entry.can_undo && !isFormer && html`<button class="text" onClick=${undo}>${say("g-undo")}<span class="unseen">: ${text}</span></button>`}</li>`;
  };
  const shown = entries?.filter((/** @type {Entry} */ it) => !subject || it.subject === subject);
  const back = () => (summary.bills.some((it) => it.id === subject) ? open("Bill", { id, billId: subject }) : open("Group", { id }));
  return html`<${Screen} title=${say("g-changes")} problem=${problem} back=${back}>
    ${shown?.length === 0 ? html`<p class="soft">${say("g-no-changes")}</p>` : html`<ul>${shown?.map(row)}</ul>`}</${Screen}>`;
}
