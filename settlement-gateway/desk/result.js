// What became of a deed, and what somebody needs next.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { ask } from "/desk/api.js";
import { Cleared, SaveFor } from "/desk/clearings.js";
import { forget, useData } from "/desk/data.js";
import { Effects } from "/desk/effects.js";
import { Parts } from "/desk/facts.js";
import { Holds, useLimited } from "/desk/guardians.js";
import { Handed } from "/desk/handed.js";
import { understand } from "/desk/kinds.js";
import { useOwner } from "/desk/owner.js";
import { LinkPaper, Paper } from "/desk/paper.js";
import { Do, Exact, Problem } from "/desk/parts.js";
import { CASH, Receipt } from "/desk/receipt.js";
import { whoIsHere } from "/desk/role.js";
import { SaveAccounts } from "/desk/save-file.js";
import { PrintSheet } from "/desk/screens/vouchers.js";
import { money, say } from "/desk/words.js";

/** Somebody waits at the counter for the colleague, milliseconds. */
const WAITS_MS = 3_000;

/** What nobody does twice in a row. */
const ONCE = ["tills", "accounts-correct", "accounts-merge", "accounts-erase", "accounts-pause", "accounts-resume", "accounts-close", "switches-on", "keys-end", "webhooks-replay", "webhooks-remove", "risk-rule", "risk-large", "risk-flow", "members-write-off", "risk-use", "accounts-place", "accounts-category", "accounts-guardian", "accounts-link-savings", "accounts-unlink-savings", "accounts-dispute", "calls-dispute", "accounts-flag", "vouchers-cancel", "vouchers-stop", "holds-void", "external-resolve", "external-step", "difference-close", "debts-charge", "debts-deny", "debts-pay", "debts-write-off", "cases-robbed", "cases-unblock", "covers", "covers-advance", "covers-mark", "covers-unmark", "covers-write-off", "rails-on", "rails-off", "rates-refresh", "rates-accept", "plugins-on", "plugins-off", "member-suspend", "member-resume", "settlement-confirm"];

const RAILS_TABS = { __proto__: null, external: "payments", difference: "cases", rails: "health", rates: "exchange", plugins: "plugins" };

const MARKS = { done: "✓", waits: "◔", refused: "✕", declined: "✕", unclear: "?" };

/** The state of a deed in one word, with its mark. */
export const State = ({ of }) => html`<span class="state ${of}"><span aria-hidden="true">${MARKS[of]}</span> ${say(`state-${of}`)}</span>`;

/** The gateway stopped in the middle: it is asked to end that, which does nothing twice. */
export function Again({ deed, changed }) {
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  const repeat = async () => {
    if (isBusy) return;
    setBusy(true);
    setProblem("");
    try {
      const answer = await ask(at(["change-requests", deed.id, "again"]), {});
      forget();
      changed(answer);
    } catch (refused) {
      setProblem(refused.message);
    }
    setBusy(false);
  };
  return html`<${Problem} text=${problem} /><p><button class="do" aria-disabled=${isBusy} onClick=${repeat}>${say("end-it")}</button></p>`;
}

/** Whoever asked has seen what a colleague decided. A paper stays until it was handed over. */
function Seen({ deed }) {
  const hasPaper = Boolean(deed.answer?.url ?? deed.answer?.link_code);
  const see = () => ask(at(["change-requests", deed.id, "seen"]), {}).then(forget, () => null);
  useEffect(() => { if (!hasPaper) see(); }, []);
  return hasPaper && html`<p class="buttons"><button onClick=${see}>${say("handed-over")}</button><span class="soft small">${say("handed-over-why")}</span></p>`;
}

/** The customer waits at the desk of whoever asked. */
export function Answer({ deed }) {
  // The address of a webhook is no link to hand over.
  if (deed.path.startsWith("/v1/webhooks")) return deed.unseen && html`<${Seen} deed=${{ id: deed.id }} />`;
  if (deed.answer?.url && deed.by !== whoIsHere().login && !deed.path.startsWith("/v1/staff")) {
    return html`<p>${say("paper-theirs", { name: deed.by_name })}</p><details><summary>${say("paper-here")}</summary><${Handover} deed=${deed} /></details>`;
  }
  return html`<${Handover} deed=${deed} />${deed.unseen && html`<${Seen} deed=${deed} />`}`;
}

/** What the answer of a deed has to be handed over: a paper for a guest, a link for a colleague. */
function Handover({ deed }) {
  const { data: owner } = useOwner({ account: deed.answer?.holder });
  const { url, bank } = deed.answer ?? {};
  // The audit log keeps each answer as it was given, and those of 0.1.0 lack `id` and `expires_at`.
  const ends = deed.answer?.expires_at ?? deed.answer?.ends;
  const { kind, parts } = understand(deed);
  if (deed.status === "done" && (kind in CASH || kind === "accounts-correct")) return html`<${Receipt} id=${parts.of ?? deed.id} clerk=${deed.by && deed.by_name} />`;
  if (deed.status === "done" && kind.startsWith("tills")) return html`<p class="buttons"><${Do} main href=${to(["tills", deed.answer.id ?? deed.answer.till])}>${say("the-till")}</${Do}></p>`;
  if (kind.startsWith("clearings") && deed.status === "done") {
    return html`<${Cleared} clearings=${deed.answer.clearings} />${kind === "clearings" && html`<p class="buttons"><${SaveFor} main bank=${parts.bank} /></p>`}`;
  }
  if (kind === "vouchers" && deed.status === "done") return html`<p><a href=${to(["vouchers", deed.answer.sheet])}>${say("sheet-number", deed.answer)}</a></p><${PrintSheet} ...${deed.answer} />`;
  if (kind === "entries-take" && deed.status === "done") return html`<${Handed} ...${deed.answer} />`;
  if (kind === "accounts-export" && deed.status === "done") return html`<p class="buttons"><${SaveAccounts} /></p>`;
  if (!["invitations", "staff", "staff-link", "holders", "holders-approve", "holders-link"].includes(kind) || deed.status !== "done") return null;
  // Whoever has such a link comes in with it, so the gateway shows it once and keeps it nowhere.
  if (kind === "holders" && !ends) return html`<p>${say("same-login", { name: owner?.name ?? "" })}</p>`;
  if (deed.answer.link_code) return html`<p>${say("staff-code-how", { name: deed.second_name })}</p><p><${Exact} text=${deed.answer.link_code} copies /></p>`;
  if (!url) return html`<p class="soft">${say(kind.startsWith("holders") ? "gone-holders" : `gone-${kind}`)}</p>`;
  if (kind === "invitations") return html`<${Paper} invitation=${deed.answer} bank=${bank} url=${url} />`;
  if (kind.startsWith("holders")) return html`<${LinkPaper} name=${owner?.name} bank=${bank} ends=${ends} url=${url} />`;
  return html`<p>${say("staff-link-how", { name: deed.by_name })}</p><p><${Exact} text=${url} copies /></p>`;
}

export function Result({ deed: first, changed, again }) {
  const deed = useData(first.status === "waits" ? at(["change-requests", first.id]) : null, WAITS_MS).data ?? first;
  const { kind, parts } = understand(deed);
  const outcome = useRef();
  // The form is gone: whoever uses the keyboard or a screen reader goes on here.
  useEffect(() => outcome.current.focus(), []);
  // An account that was opened, or a guest's, is in the answer.
  const { data: owner } = useOwner({ account: deed.answer?.holder ?? deed.answer?.account, ...parts });
  const limited = useLimited(kind, deed);
  const isBound = limited && limited.standing.guardian;
  const isApplication = kind === "holders-approve" || kind === "holders-decline";
  return html`<section class="result">
      <p class="seal ${isBound ? "bound" : deed.status}" aria-hidden="true">${isBound ? "!" : MARKS[deed.status]}</p>
      <div><h2 ref=${outcome} tabindex="-1">${say(isBound ? "result-bound" : `result-${deed.status}`)}</h2>${limited && html`<${Holds} device=${limited} />`}
        <${Parts} kind=${kind} parts=${{ account: owner?.account, ...parts }} owner=${owner} usual=${deed.currency} /><${Effects} of=${deed.effects} status=${deed.status} /><p class="soft">${deed.reason}</p>
        ${deed.status === "waits" && html`<p>${say("waits-here")}</p>`}
        ${deed.second_name && html`<p>${say(deed.status === "declined" ? "declined-by" : "agreed-by", { name: deed.second_name })}${deed.second_reason && `: ${deed.second_reason}`}</p>`}
        ${deed.status === "refused" && html`<${Problem} text=${deed.problem?.detail} />`}
        ${owner && deed.status === "done" && html`<p>${say("balance-now")} <b class="sum">${money(owner.balance_minor, owner.currency)}</b></p>`}</div>
    </section>
    ${deed.status === "unclear" && html`<${Again} deed=${deed} changed=${changed} />`}
    <${Answer} deed=${deed} />
    <p class="buttons">
      ${kind === "freezes" && owner && html`<${Do} main href=${to(["do", "invitations"], { account: owner.account })}>${say("new-phone")}</${Do}>`}
      ${owner && html`<${Do} href=${to(["customers", owner.account])}>${owner.name}</${Do}>`}
      <${Do} href=${to(["deeds", deed.id])}>${say("the-deed")}</${Do}>
      ${kind.startsWith("switches") && html`<${Do} href=${to(["switches"])}>${say("screen-switches")}</${Do}>`}
      ${/^(reviews|risk)-/.test(kind) && html`<${Do} href=${to([kind.startsWith("risk") ? "rules" : "reviews"])}>${say(kind.startsWith("risk") ? "screen-rules" : "screen-reviews")}</${Do}>`}
      ${/^(keys|webhooks)/.test(kind) && html`<${Do} href=${to(["programs"])}>${say("screen-programs")}</${Do}>`}
      ${kind.split("-")[0] in RAILS_TABS && html`<${Do} href=${to(["rails", RAILS_TABS[kind.split("-")[0]]])}>${say("screen-rails")}</${Do}>`}
      ${(parts.member ?? parts.settlement) && html`<${Do} href=${to(["interbank"])}>${say("screen-interbank")}</${Do}>`}
      ${isApplication && html`<${Do} href=${to(["applications"])}>${say("screen-applications")}</${Do}>`}
      ${again && !ONCE.includes(kind) && !isApplication && !kind.startsWith("reviews") && html`<button onClick=${again}>${say("one-more")}</button>`}
    </p>`;
}
