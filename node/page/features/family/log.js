// A mandate's log: payments, refusals, overrides and changes. Both sides see the same entries.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { markRead } from "/page/features/family/cards.js";
import { otherName, pathOf, useRead } from "/page/features/family/model.js";
import { describe, reason } from "/page/features/family/rules.js";
import { Back, Bar, Dock } from "/page/parts.js";
import { clock, day, has, money, say } from "/page/words.js";

/**
 * @typedef {import("./model.js").Mandate} Mandate
 * @typedef {{ type: string, at: number, amount_minor?: number, payee?: import("./model.js").Party, approval?: string, code?: string,
 *   policy?: import("./model.js").Policy }} Entry
 */

/** @param {{ entry: Entry, mandate: Mandate }} props */
function Line({ entry: { type, at, amount_minor: minor, payee, approval, code, policy }, mandate }) {
  const { kind, supervisor, spender, currency } = mandate;
  const label = type === "violated" && /inactive|suspended/.test(code ?? "") ? "late" : type;
  const what = say(type === "paid" && approval ? `family-log-approved-${kind}` : `family-log-${label}`, supervisor);
  const rules = Object.entries(policy ? describe({ ...mandate, policy }) : {}).filter(([, text]) => text);
  const via = type === "paid" && kind === "delegation" && say("paid-via", { owner_name: supervisor.name, delegate_name: spender.name });
  const details = [
    clock(at), via, payee && (approval || !via) && what, code && reason(code),
    ...rules.map(([rule, text]) => `${say(`family-rule-${rule}`)}: ${text}`),
  ];
  return html`<li class="line family-line"><span class="who">${payee?.name || what}</span>
    <span class="much ${type === "paid" ? "" : /requested|violated/.test(type) ? "soft" : "soft gone"}">${minor ? money(minor, currency) : ""}</span>
    <span class="soft small">${details.filter(Boolean).join(" · ")}</span></li>`;
}

/**
 * Keeps only the latest step of each approval, with the rule that made it necessary.
 * @param {Entry[]} entries Newest first.
 */
function mergeApprovals(entries) {
  /** @type {(entry: Entry, index: number) => boolean} A refusal that the next entry asked to override is a step of that approval. */
  const isOverridden = ({ type, amount_minor: minor }, index) =>
    type === "refused" && Boolean(entries[index - 1]?.approval) && entries[index - 1].amount_minor === minor;
  const known = entries.filter((it, index) => has(`family-log-${it.type}`) && !isOverridden(it, index));
  return known.flatMap((entry) => {
    const steps = entry.approval ? known.filter((it) => it.approval === entry.approval) : [entry];
    return entry === steps[0] ? [{ ...entry, code: steps.find((it) => it.code)?.code }] : [];
  });
}

/** @param {import("./model.js").Props & { mandate: Mandate }} props */
export function FamilyLog({ mandate, family, account, go }) {
  const [before, setBefore] = useState("");
  const path = `${pathOf(mandate)}/log${before && `?before=${before}`}`;
  const { data, problem } = useRead(path, `${Boolean(account)} ${family.notices[0]?.id}`);
  useEffect(() => { if (data) markRead(mandate.id); }, [data]);
  const entries = mergeApprovals(data?.entries ?? []);
  const days = [...new Set(entries.map((it) => day(it.at)))];
  return html`<section class="screen"><${Bar} title="${say("family-log")}: ${otherName(mandate)}" />
    <div class="list" aria-busy=${!data && !problem}><${Problem} text=${problem} />${days.map((name) => html`<h2>${name}</h2>
      <ul>${entries.filter((it) => day(it.at) === name).map((entry) => html`<${Line} entry=${entry} mandate=${mandate} />`)}</ul>`)}</div>
    <div class="links">${data?.next && html`<button class="text" onClick=${() => setBefore(data.next)}>${say("family-older")}</button>`}</div>
    <${Dock}><button class="or" onClick=${() => go("FamilyMember", { mandate })}>${say("family-see-rules")}</button>
      <${Back} go=${go} kind="do" text=${say("done")} /></${Dock}></section>`;
}
