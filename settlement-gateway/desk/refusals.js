// Why a customer's payments were refused, with the sentence to read out.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Customer } from "/desk/owner.js";
import { Moment, given } from "/desk/parts.js";
import { told } from "/desk/standing.js";
import { Table } from "/desk/table.js";
import { has, money, onPhones, say, sentence } from "/desk/words.js";

const EVERY_MS = 10_000;
/** Among so many of the last payments those by phones are looked for. */
const LOOKED_AT = 200;

/** What a reason is called. */
export const reasonName = (code) => say([`refusal-${code}`, code.startsWith("rejected") && "refusal-rejected"].find((it) => it && has(it)) ?? "refusal-other");

export function Refusals({ owner: { account, name, currency } }) {
  const online = useData(at(["accounts", account, "refusals"]), EVERY_MS);
  const payments = useData(at(["accounts", account, "payments"], { limit: LOOKED_AT })).data?.payments ?? [];
  const byPhone = payments.filter((it) => it.direction === "out" && it.standing.startsWith("rejected")).map((it) => {
    const people = { payer: name, payee: it.other_name ?? say("the-payee") };
    return { ...it, at: it.created_at, currency, to: it.other_name, code: it.standing, says: `${told("where", it.standing, people)} ${told("tell-payer", it.standing, people)}` };
  });
  const inOthers = ({ code }) => onPhones(`counter-${code}`).slice(1).map(({ language, text }) => html`<br /><span class="soft" lang=${language}>“${text}”</span>`);
  const columns = [
    { name: say("when"), show: (it) => html`<${Moment} at=${it.at} />` },
    { name: say("why-column"), kind: "main", show: (it) => html`${reasonName(it.code)}${it.to && html` <span class="soft">${say("way-out")} ${/^[0-9a-f]{32}$/.test(it.to) ? html`<${Customer} account=${it.to} />` : it.to}</span>`}` },
    { name: say("field-amount_minor"), kind: "sum", show: (it) => it.amount_minor !== undefined && money(it.amount_minor, it.currency) },
    { name: say("read-out"), kind: "wide", show: (it) => it.says ?? html`“${sentence(it.detail)}”${inOthers(it)}` },
  ];
  const rows = (refusals) => [...refusals, ...byPhone].sort((one, other) => other.at - one.at).map((it, place) => ({ ...it, payment: it.id, id: place }));
  return html`<p class="soft">${say("about-refusals")}</p>
    ${given(online, ({ refusals }) => html`<${Table} label=${say("part-refusals")} rows=${rows(refusals)} columns=${columns}
      href=${(it) => it.payment && to(["payments", it.payment], { caller: account })} empty=${say("no-refusals", { name })} />`)}`;
}
