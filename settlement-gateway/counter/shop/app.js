// The merchant view: takings, orders, payment links and tills of one account. Addresses are `#/shop/TAB/ID`.

import { html } from "/page/vendor/preact.js";
import { useData } from "/counter/data.js";
import { useDraft } from "/counter/draft.js";
import { Choice, given, nameOf, useHeading } from "/counter/parts.js";
import { Day } from "/counter/shop/day.js";
import { Link, Links, NewLink } from "/counter/shop/links.js";
import { Order } from "/counter/shop/order.js";
import { Orders } from "/counter/shop/orders.js";
import { Tills } from "/counter/shop/tills.js";
import { say } from "/counter/words.js";

/** @type {Record<string, (id?: string) => Function>} */
const TABS = {
  day: () => Day,
  orders: (id) => (id ? Order : Orders),
  links: (id) => (id === "new" ? NewLink : id ? Link : Links),
  tills: () => Tills,
};

/** @param {{ tab?: string, id?: string }} props */
export function Shop({ tab: wanted = "day", id: wantedId = "" }) {
  const tab = Object.hasOwn(TABS, wanted) ? wanted : "day";
  const id = /^[\w-]+$/.test(wantedId) ? wantedId : undefined;
  const [chosen, choose] = useDraft("shop", {});
  const own = useData("/v1/accounts");
  /** @type {{ account: string, name: string, currency: string }[]} */
  const accounts = own.data?.accounts ?? [];
  const account = accounts.find((it) => it.account === chosen.account) ?? accounts[0];
  const tills = useData(own.data && (account ? `/v1/tills?account=${account.account}` : "/v1/tills"));
  const title = account?.name ?? say("shop-title");
  const heading = useHeading(title);
  const link = (/** @type {string} */ it) => html`<a href="#/shop/${it}" aria-current=${it === tab && "page"}>${say(`shop-${it}`)}</a>`;
  return html`<main class="shop"><a class="back" href=${id && tab !== "day" ? `#/shop/${tab}` : "#/"}>${say("back")}</a>
    <h1 ref=${heading} tabindex="-1">${title}</h1>
    ${accounts.length > 1 && html`<${Choice} id="account" label=${say("rule-account")} value=${account.account}
      change=${(/** @type {string} */ it) => choose({ account: it })}
      options=${accounts.map((it) => [it.account, nameOf(it.account, accounts)])} />`}
    <nav aria-label=${say("shop-title")}>${Object.keys(TABS).map(link)}</nav>
    ${given({ data: tills.data, problem: own.problem ?? tills.problem }, () => html`<${TABS[tab](id)}
      key=${tab === "day" ? account.account : account.account + id} id=${id} shop=${{ ...account, ...tills.data }} />`)}</main>`;
}
