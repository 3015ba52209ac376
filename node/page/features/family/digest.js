// The weekly digest: what each delegate and minor spent, on which days and where.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { markRead } from "/page/features/family/cards.js";
import { useRead } from "/page/features/family/model.js";
import { dayName } from "/page/features/family/rules.js";
import { Back, Bar, Dock, Small, Sum } from "/page/parts.js";
import { language, money, say } from "/page/words.js";

/**
 * @typedef {{ name: string, currency: string, spent_minor: number, previous_minor: number, days_minor: number[], payments: number,
 *   refusals: number, overrides: number, payees: { name: string | null, spent_minor: number }[] }} Member
 */

/** The bank's bound. */
const WEEKS_MAX = 12;

/** @param {string} date Such as `2026-12-21`. */
const shortDate = (date) => new Date(date).toLocaleDateString(`${language}-IN`, { day: "numeric", month: "short", timeZone: "UTC" });

/** @param {Member} member */
function memberWeek(member) {
  const { currency, days_minor: days } = member;
  /** @type {(minor: number, index: number) => unknown} */
  const bar = (minor, index) => html`<li><i style=${{ "--share": minor / Math.max(...days, 1) }} />${dayName(index + 1)}
    <span class="unseen">${money(minor, currency)}</span></li>`;
  return html`<div class="steps"><h2>${member.name}</h2><div><${Sum} kind="less" minor=${member.spent_minor} currency=${currency} />
      <p class="soft small">${say("family-week-before", { sum: money(member.previous_minor, currency) })}</p></div>
    ${member.spent_minor > 0 && html`<ul class="family-week soft">${days.map(bar)}</ul>`}
    <dl class="family-facts">${member.payees.map((it) => html`<div><dt>${it.name || say("family-others")}</dt>
      <dd class="much">${money(it.spent_minor, currency)}</dd></div>`)}</dl><p class="small">${say("family-counts", member)}</p></div>`;
}

/** @param {import("./model.js").Props & { weeksAgo?: number }} props */
export function FamilyDigest({ weeksAgo = 0, account, go }) {
  const [week, setWeek] = useState(weeksAgo);
  const { data, problem } = useRead(`/v1/family/digest?weeks_ago=${week}`, Boolean(account));
  useEffect(() => { if (data) markRead(); }, [data]);
  return html`<section class="screen"><${Bar} title=${say("family-digest")} /><div class="body grows">
      <div class="head"><${Small} icon="back" text=${say("family-older")} disabled=${week === WEEKS_MAX} onClick=${() => setWeek(week + 1)} />
        <b class="lead" role="status">${data && `${shortDate(data.from)} – ${shortDate(data.to)}`}</b>
        <${Small} icon="next" text=${say("family-newer")} disabled=${week === 0} onClick=${() => setWeek(week - 1)} /></div>
      <${Problem} text=${problem} />${data?.members.map(memberWeek)}
      ${data?.members.length === 0 && html`<p class="soft">${say("family-week-empty")}</p>`}</div>
    <${Dock}><${Back} go=${go} to="Family" /></${Dock}></section>`;
}
