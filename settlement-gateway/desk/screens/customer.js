// One customer: what is held, and everything that can be done, each a tap away.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { DebtLine } from "/desk/debts.js";
import { Details, useDetails } from "/desk/details.js";
import { Devices } from "/desk/devices.js";
import { apart } from "/desk/find.js";
import { GuardianDeeds, LooksAfter } from "/desk/holders.js";
import { Customer as Link, useOwner } from "/desk/owner.js";
import { Do, Facts, Moment, Offer, Tabs, Title, given } from "/desk/parts.js";
import { Payments } from "/desk/payments.js";
import { holdings } from "/desk/purse.js";
import { ExternalPayments } from "/desk/rails/payments.js";
import { PhoneVerification } from "/desk/rails/phone.js";
import { SavingsLink } from "/desk/rails/savings.js";
import { isHouse, useRails } from "/desk/rails/state.js";
import { Refusals } from "/desk/refusals.js";
import { CashDebts } from "/desk/receipt.js";
import { Risk } from "/desk/risk.js";
import { CallsOf } from "/desk/screens/calls.js";
import { DeedList } from "/desk/screens/deeds.js";
import { VouchersOf } from "/desk/screens/vouchers.js";
import { Statement } from "/desk/statement.js";
import { today } from "/desk/when.js";
import { money, say } from "/desk/words.js";

const EVERY_MS = 10_000;
const PARTS = { __proto__: null, payments: Payments, external: ExternalPayments, details: Details, devices: Devices, vouchers: VouchersOf, risk: Risk, statement: Statement, refusals: Refusals, calls: CallsOf, deeds: DeedList };
const HOUSE_PARTS = ["payments", "statement", "deeds"];

function Deeds({ owner, paused }) {
  const { account, name, closed, shop } = owner;
  const button = (kind, about) => html`<${Offer} kind=${kind} account=${account} ...${about} />`;
  const guardian = html`<${GuardianDeeds} owner=${owner} />`;
  const debts = useData(owner.owes_minor > 0 ? at(["cash-debts"], { account }) : null, EVERY_MS).data?.debts ?? [];
  const receivables = useData(owner.owes_minor > 0 ? at(["receivables"], { account }) : null, EVERY_MS).data?.receivables ?? [];
  const sales = useData(owner.owes_minor > 0 ? at(["debts"], { account }) : null, EVERY_MS).data?.debts.filter((it) => it.account === account) ?? [];
  const owed = html`${sales.length > 0 && html`<div class="note doubt"><p><b>${say("debts")}</b></p>${sales.map((it) => html`<${DebtLine} key=${it.id} of=${it} />`)}</div>`}<${CashDebts} debts=${debts} />${receivables.map((it) => html`<p class="note doubt" key=${it.id}>
    ${say("external-debt", { name, sum: money(it.owed_minor, it.currency) })} <a href=${to(["external", it.id])}>${say("field-external")}</a></p>`)}`;
  if (isHouse(account)) return html`<p class="note">${say("about-house")}</p><p class="buttons">${button("accounts-fund")}${button("withdraw")}${button("transfer")}</p>`;
  if (closed) return html`${owed}<p class="note">${say("account-closed")} <${Moment} at=${closed} /></p><p class="buttons">${guardian}</p>`;
  return html`${owed}<div class="buttons">${button("accounts-fund")}${button("withdraw")}${button("transfer")}${owner.guarantee_owed_minor > 0 && [button("recover"), button("write_off")]}
    <details class="more"><summary>${say("more-deeds")}</summary><p class="buttons">${button("accounts-name", { name })}${button("accounts-links")}${button("accounts-close")}${button(shop ? "accounts-uncheck" : "accounts-check")}${guardian}
      ${!paused && button("accounts-pause")}<${Do} href=${to(["journal"], { account, from: `${today().slice(0, 7)}-01`, to: today() })}>${say("in-journal")}</${Do}></p></details></div>`;
}

export function Customer({ place, me }) {
  const [, account, part = "payments"] = place.path;
  const asked = useOwner({ account }, EVERY_MS);
  const person = useDetails(account).data;
  const { notes, paused, accounts = [account] } = person ?? {};
  const others = accounts.filter((it) => it !== account);
  const links = asked.data?.links?.filter((it) => !others.includes(it)) ?? [];
  const named = (all) => all.map((it) => html`<${Link} account=${it} numbered /> `);
  const { hasExternal, hasExchange } = useRails();
  const tabs = isHouse(account) ? HOUSE_PARTS : Object.keys(PARTS).filter((it) => it !== "external" || hasExternal || hasExchange);
  const Part = PARTS[part] ?? Payments;
  return html`<${Title} text=${asked.data?.name ?? say("customer")}><p class="soft">${asked.data && apart({ ...asked.data, details: person })}<${PhoneVerification} account=${account} /></p>${asked.data?.shop && html`<p class="sure">✓ ${say("checked-shop")}</p>`}${asked.data && html`<${LooksAfter} owner=${asked.data} />`}</${Title}>
    ${others.length > 0 && html`<p>${say("other-accounts")} ${named(others)}</p>`}
    ${links.length > 0 && html`<p>${say("linked-with")} ${named(links)}</p>`}
    ${asked.data && !asked.data.closed && !isHouse(account) && html`<${SavingsLink} account=${account} />`}
    ${paused && html`<p class="note doubt">${say(`paused-${paused.by}`)} <${Moment} at=${paused.since} /> <${Offer} kind="accounts-resume" account=${account} /></p>`}
    ${notes && part !== "details" && html`<p class="note written">${notes}</p>`}
    ${given(asked, (owner) => html`<div class="across"><${Facts} of=${holdings(owner)} /></div><${Deeds} owner=${owner} paused=${paused} />
      <${Tabs} label=${owner.name} tabs=${tabs.map((name) => ({ text: say(`part-${name}`), href: to(["customers", account, name]), isHere: name === part }))} />
      <${Part} owner=${owner} about=${account} place=${place} me=${me} />`)}`;
}
