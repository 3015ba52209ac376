// The keys and webhooks of the bank and of its customers.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Customer } from "/desk/owner.js";
import { Moment, Offer, Title, given, short } from "/desk/parts.js";
import { Table } from "/desk/table.js";
import { longDay, now } from "/desk/when.js";
import { say } from "/desk/words.js";

const EVERY_MS = 10_000;

const whose = () => ({ name: say("whose"), show: ({ account }) => (account ? html`<${Customer} account=${account} />` : say("the-bank-itself")) });

function Delivery({ failing }) {
  if (!failing) return html`<span class="sure">● ${say("webhook-works")}</span>`;
  return html`<span class="wrong">✕ ${say(failing.next_try ? "webhook-fails" : "webhook-parked")}</span> ${say("since")} <${Moment} at=${failing.since} />: ${failing.problem}`;
}

export function Programs() {
  const [keys, hooks] = [useData(at(["keys"]), EVERY_MS), useData(at(["webhooks"]), EVERY_MS)];
  const ofHooks = [
    { name: say("webhook-address"), kind: "main", show: (it) => html`<code>${it.url}</code>` }, whose(),
    { name: say("state"), kind: "wide", show: (it) => html`<${Delivery} ...${it} />` },
    { name: say("can-do"), kind: "wide", show: (it) => html`<p class="buttons">${it.failing && html`<${Offer} kind="webhooks-replay" webhook=${it.id} />`}<${Offer} kind="webhooks-remove" webhook=${it.id} /></p>` },
  ];
  const ofKeys = [
    { name: say("field-name"), kind: "main", show: (it) => html`<b>${it.name}</b> <span class="soft">${short(it.id)}</span>` }, whose(),
    { name: say("key-may"), kind: "named", show: (it) => it.rights.map((right) => say(`right-${right}`)).join(", ") },
    { name: say("key-used"), kind: "named", show: (it) => (it.used ? html`<${Moment} at=${it.used} />` : say("key-unused")) },
    { name: say("key-ends"), kind: "named", show: (it) => (it.expires_at <= now() ? html`<span class="wrong">${say("key-ended")}</span>` : longDay(it.expires_at)) },
    { name: say("can-do"), kind: "wide", show: (it) => html`<${Offer} kind="keys-end" program=${it.id} />` },
  ];
  const table = (name, asked, columns) => html`<section><h2>${say(`programs-${name}`)}</h2>
    ${given(asked, (all) => html`<${Table} label=${say(`programs-${name}`)} rows=${all[name]} columns=${columns} empty=${say("programs-none")} plain />`)}</section>`;
  return html`<${Title} text=${say("screen-programs")} /><p class="soft">${say("about-programs")}</p>${table("webhooks", hooks, ofHooks)}${table("keys", keys, ofKeys)}`;
}
