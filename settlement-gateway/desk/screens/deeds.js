// Who did what, when and why.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { deedName, programOf } from "/desk/facts.js";
import { isSum } from "/desk/fields.js";
import { Choose, Day, Filter } from "/desk/filter.js";
import { HolderName } from "/desk/holders.js";
import { SettlementLine } from "/desk/interbank/confirmation.js";
import { MemberName } from "/desk/interbank/parts.js";
import { understand, withTotal } from "/desk/kinds.js";
import { Moment, Title, given } from "/desk/parts.js";
import { ResolutionLine } from "/desk/rails/payments.js";
import { State } from "/desk/result.js";
import { refine } from "/desk/route.js";
import { useStaff } from "/desk/staff.js";
import { Parts, Table } from "/desk/table.js";
import { daysOld } from "/desk/tasks.js";
import { money, say, sayMany } from "/desk/words.js";

const [LIMIT, EVERY_MS] = [50, 10_000];
/** Stands for whoever types commands on the gateway's machine. */
const MACHINE = "-";
/** Of several sums, these say what it is about. */
const SUMS = ["amount_minor", "fund_minor", "limit_minor"];
const STATES = ["waits", "done", "refused", "declined", "unclear"];

/** A deed in a few words: what, how much, and whose. */
function Short({ deed, about }) {
  const { kind, parts } = understand(deed);
  const [effect] = kind?.startsWith("debts-") ? deed.effects ?? [] : [];
  const currency = effect?.currency ?? deed.currency ?? parts.currency;
  const alike = effect && deed.effects.filter((it) => it.type === effect.type && it.currency === currency);
  const minor = alike?.reduce((sum, it) => sum + it.amount_minor, 0) ?? withTotal(parts).total_minor ?? parts[SUMS.find((name) => parts[name] > 0) ?? Object.keys(parts).find(isSum)];
  const external = parts.external && html`<${ResolutionLine} id=${parts.external} outcome=${parts.outcome} type=${parts.type} />`;
  const booking = kind === "rail-booking" ? `${parts.rail}: ${say(`type-${parts.type}`)}` : undefined;
  const interbank = parts.settlement ? html`<${SettlementLine} id=${parts.settlement} />` : parts.member && html`<${MemberName} bank=${parts.member} />`;
  const whose = effect?.from_name ?? effect?.to_name ?? external ?? interbank ?? booking ?? (about && (deed.account ?? parts.holder) === about ? "" : (deed.name ?? parts.name ?? programOf(deed) ?? parts.login ?? parts.date ?? parts.rail ?? parts.plugin ?? (parts.way && `${say(`way-${parts.way}`)}: ${say(`group-${parts.group ?? "everybody"}`)}`) ?? (parts.holder && html`<${HolderName} holder=${parts.holder} />`)));
  return html`<b>${deedName(kind, deed.path)}</b> ${minor !== undefined && currency && html`<span class="sum">${money(minor, currency)}</span> `}${whose}`;
}

/** Its state, and for how long it has waited. */
export const Age = ({ deed }) => html`<${State} of=${deed.status} />${daysOld(deed) > 0 && html` <span class="wrong sum">${sayMany("waited", daysOld(deed))}</span>`}`;

export function DeedList({ about, place }) {
  const { state, by, from, to: last, before, unseen } = place.query;
  const asked = useData(at(["change-requests"], { state, with: by, about, from, to: last, after: before, unseen, limit: LIMIT }), EVERY_MS);
  const staff = useStaff();
  const look = (query) => refine(place.path, { state, by, from, to: last, ...query });
  const columns = [
    { name: say("when"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("what"), kind: "main", show: (it) => html`<${Short} deed=${it} about=${about} />` },
    { name: say("who"), show: (it) => html`${it.by ? it.by_name : say("the-machine")}${it.second_name && html`<span class="soft"> ${say("and-second", { name: it.second_name })}</span>`}` },
    { name: say("why-column"), kind: "wide", show: (it) => html`<span class="clip">${it.reason || html`<span class="soft">${say("no-reason")}</span>`}</span>` },
    { name: say("state"), show: (it) => html`<${Age} deed=${it} />` },
  ];
  const states = [["", say("all")], ...STATES.map((it) => [it, say(`state-${it}`)])];
  const people = [["", say("everybody")], [MACHINE, say("the-machine")], ...staff.map((it) => [it.login, it.name])];
  return html`<${Filter}>
      <${Choose} label=${say("state")} value=${state} options=${states} change=${(state) => look({ state })} />
      <${Choose} label=${say("who")} value=${by} options=${people} change=${(by) => look({ by })} />
      <${Day} label=${say("first-day")} value=${from} change=${(from) => look({ from })} /><${Day} label=${say("last-day")} min=${from} value=${last} change=${(to) => look({ to })} />
    </${Filter}>
    ${given(asked, ({ deeds, next }) => html`
      <${Table} label=${say("screen-deeds")} rows=${deeds} columns=${columns} isPart=${next || before} href=${(it) => to(["deeds", it.id])} empty=${say("no-deeds")} />
      <${Parts} place=${place} next=${next} />`)}`;
}

export const Deeds = ({ place }) => html`<${Title} text=${say("screen-deeds")} /><${DeedList} place=${place} />`;
