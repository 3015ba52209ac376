// The evening: what the day has brought, beside the day before.

import { html, useState } from "/page/vendor/preact.js";
import { ShopLink } from "/page/account.js";
import { Problem } from "/page/codes.js";
import { back } from "/page/navigation.js";
import { Dock, Icon, Small, Sum } from "/page/parts.js";
import { bankNow, dayOf, madeAt, ofDay, ownTill, takings } from "/page/payment.js";
import { useShare } from "/page/picture.js";
import { externalFeature } from "/page/rails.js";
import { partPayments, restRequests } from "/page/sale.js";
import { paidTowards } from "/page/voucher-sale.js";
import { date, day, money, say } from "/page/words.js";

/** The parts of a day, and the hour at which each ends. */
const TIMES = [["morning", 12], ["midday", 17], ["evening", 24]];
/** More strokes than these do not fit a line. */
const STROKES_MAX = 25;

/** One stroke for each sale, in fives. */
function Tally({ count }) {
  const fives = Array.from({ length: Math.ceil(count / 5) }, (_, at) => Math.min(5, count - 5 * at));
  if (count > STROKES_MAX) return html`<span class="soft">× ${count}</span>`;
  return html`<span class="tally" role="img" aria-label=${String(count)}>${fives.map((strokes) => html`<i class=${strokes === 5 ? "five" : ""} style=${{ "--strokes": Math.min(strokes, 4) }} />`)}</span>`;
}

export function Evening({ own, claims, list, balance, account, go }) {
  const now = bankNow(own);
  const [today, sum] = [dayOf(now), (minor) => money(minor, balance.currency)];
  const saleIds = new Map([...restRequests.all(), ...partPayments.all(), ...claims.map((it) => [it.id, it.sale?.id])]);
  const [shop, yesterday] = [ofDay(list, today), ofDay(list, dayOf(today - 1))];
  const till = ownTill(shop);
  const sold = (till || shop).map((it) => ({ ...it, sale: saleIds.get(it.id ?? it.ref) ?? saleIds.get(it.request) }));
  const [all, before] = [sold, ownTill(yesterday) || yesterday].map(takings);
  const timeOf = (payment) => TIMES.find(([, ends]) => new Date(madeAt(payment) * 1000).getHours() < ends)[0];
  const rows = TIMES.map(([name]) => [name, takings(sold.filter((it) => timeOf(it) === name))]).map(([name, it]) => [name, it.count, sum(it.total + it.returned)]);
  if (all.returns > 0) rows.push(["refund", all.returns, `− ${sum(all.returned)}`]);
  const notes = ["waits", "owed", "disputed"].filter((kind) => all[kind] > 0).map((kind) => say(`day-${kind}`, { sum: sum(all[kind]) }));
  const sales = new Map(claims.filter((it) => it.time >= today && it.sale?.total > 0).map(({ sale }) => [sale.id, sale]));
  const change = [...sales.values()].reduce((minor, sale) => minor + Math.max(0, paidTowards(claims, sale) - sale.total), 0);
  if (change > 0) notes.push(say("sale-day-change", { sum: sum(change) }));
  if (till) notes.unshift(say("whole-shop", { sum: sum(takings(shop).total) }));
  const [refusal, setRefusal] = useState(null);
  const name = balance.name ?? account?.name ?? "hundi";
  const [share, problem] = useShare();
  const card = {
    title: name,
    sum: sum(all.total),
    rows: [[say("row-when"), date(now)], [say("sales"), String(all.count)], ...rows.map(([name, count, sum]) => [say(name), count > 0 && `${sum} (${count})`]), [say("row-state"), notes.join(", ")], [say("yesterday"), sum(before.total)]],
  };
  return html`<section class="screen home"><header class="cover"><div class="bar"><h1>${name}</h1><span class="small">${day(now)}</span></div>
      <div class="days"><p><span>${say("this-day")}</span><${Sum} text=${sum(all.total)} /></p><p><span>${say("yesterday")}</span><b>${sum(before.total)}</b></p></div>
      <p>${say("sales")}: ${all.count}${all.returns > 0 && ` · ${say("refund")}: ${all.returns}`}</p></header>
    <div class="body"><ul class="times">${rows.map(([name, count, sum]) => html`<li><span>${say(name)}</span><${Tally} count=${count} /><b>${sum}</b></li>`)}</ul>
      ${notes.map((text) => html`<p class="soft small">${text}</p>`)}<${Problem} text=${problem || refusal?.message} />
      <div class="links"><button class="text" onClick=${() => go("History")}>${say("history")}</button>
        ${account && html`<${ShopLink} own=${own} fail=${setRefusal} />`}</div>${externalFeature?.savingsEntryPoints(go)}</div>
    <${Dock}><${Small} icon="back" text=${say("back")} onClick=${back} />
      <button class="do" onClick=${() => share.card("hundi-day", card)}><${Icon} name="share" />${say("share-day")}</button></${Dock}></section>`;
}
