// One deed. A colleague's is agreed to or declined here, with everything in view that is needed to judge it.

import { html, useRef, useState } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { ask } from "/desk/api.js";
import { forget, useData, useDraft } from "/desk/data.js";
import { doubt, sumsOf } from "/desk/doubts.js";
import { Effects } from "/desk/effects.js";
import { Evidence } from "/desk/evidence.js";
import { Parts, deedName, programOf } from "/desk/facts.js";
import { Doubts } from "/desk/holders.js";
import { understand } from "/desk/kinds.js";
import { useOwner } from "/desk/owner.js";
import { Exact, Facts, Moment, Problem, Title, given } from "/desk/parts.js";
import { Purse, useLast } from "/desk/purse.js";
import { AcceptanceWarning } from "/desk/rails/held-rates.js";
import { RailNote } from "/desk/rails/notes.js";
import { HolderNames, SavingsNote } from "/desk/rails/savings.js";
import { Reason } from "/desk/reason.js";
import { Again, Answer } from "/desk/result.js";
import { Age } from "/desk/screens/deeds.js";
import { Difference } from "/desk/screens/tills.js";
import { useCheck } from "/desk/send.js";
import { Twin, useTwin } from "/desk/slips.js";
import { say } from "/desk/words.js";

const EVERY_MS = 10_000;

export function Deed({ place, me }) {
  const [, id] = place.path;
  const asked = useData(at(["change-requests", id]), EVERY_MS);
  // The answer to whoever had it done may have a link that is never shown again.
  const [answered, setAnswered] = useState(null);
  const deed = answered ?? asked.data;
  return html`<${Title} text=${deed ? deedName(understand(deed).kind, deed.path) : say("the-deed")}>${deed && html`<p><${Age} deed=${deed} /></p>`}</${Title}>
    ${given(asked, () => html`<${Whole} deed=${deed} me=${me} changed=${setAnswered} />`)}`;
}

/** Why somebody wanted it, or did not. */
const Said = ({ text, who, at }) => html`<blockquote>${text && html`<p>${text}</p>`}<footer class="soft">${who}${at && html`, <${Moment} at=${at} />`}</footer></blockquote>`;

function Whole({ deed, me, changed }) {
  const { kind, parts } = understand(deed);
  const { data: owner } = useOwner(parts);
  const last = useLast(parts.account ?? parts.author ?? parts.holder).filter((it) => it.id !== deed.id && it.created_at <= deed.created_at);
  const device = useData(kind === "limits" ? at(["grants", parts.author]) : null).data;
  const context = { owner, last, held: device?.standing?.limit_minor };
  const doubted = deed.status === "waits" && doubt(kind, sumsOf(parts), deed.currency ?? parts.currency, context);
  const twin = useTwin({ slip: parts.slip, account: deed.account, minor: parts.amount_minor, self: deed.id });
  const decision = deed.status === "waits" && (deed.yours
    ? html`<${Decision} deed=${deed} changed=${changed} />`
    : html`<p class="note">${say(deed.by === me.login ? "own-waits" : "other-waits")}</p>${deed.by === me.login && html`<${TakeBack} deed=${deed} changed=${changed} />`}`);
  // A review is judged by its evidence, so that comes first.
  const isReview = kind === "cases-close";
  return html`<div class="beside"><div>
      <${Parts} kind=${kind} parts=${{ account: owner?.account, ...parts }} owner=${owner} usual=${deed.currency} />
      <${Effects} of=${deed.effects} status=${deed.status} />
      ${deed.status === "waits" && deed.effects?.length > 0 && html`<${Outdated} deed=${deed} />`}
      ${kind === "tills-close" && deed.answer && html`<p><${Difference} till=${deed.answer} /></p>`}
      ${(parts.program ?? parts.webhook) && programOf(deed) && html`<p><b>${programOf(deed)}</b></p>`}
      ${doubted && html`<p class="note doubt">${doubted.text}</p>`}
      ${deed.status === "waits" && twin && html`<${Twin} deed=${twin} />`}
      ${deed.status === "waits" && html`<${Doubts} kind=${kind} parts=${parts} owner=${owner} />`}
      ${deed.status === "waits" && html`<${RailNote} kind=${kind} parts=${parts} isForApprover />`}
      ${deed.status === "waits" && parts.core_name && owner && html`<${HolderNames} name=${parts.core_name} owner=${owner} />`}
      ${deed.status === "waits" && html`<${SavingsNote} kind=${kind} account=${parts.account} />`}
      ${deed.status === "waits" && kind === "rates-accept" && html`<${AcceptanceWarning} rates=${parts.rates} />`}
      <${Said} text=${deed.reason || say("no-reason")} who=${deed.by ? deed.by_name : say("the-machine")} at=${deed.created_at} />
      ${deed.second_name && html`<${Said} text=${deed.second_reason} who=${say(deed.second === deed.by ? "taken-back-by" : deed.status === "declined" ? "declined-by" : "agreed-by", { name: deed.second_name })} at=${deed.decided} />`}
      <${Problem} text=${deed.problem?.detail} />
      ${deed.status === "unclear" && html`<p>${say("unclear-why")}</p><${Again} deed=${deed} changed=${changed} />`}
      ${!isReview && decision}
      <${Answer} deed=${deed} />
    </div>
    ${owner && html`<${Purse} owner=${owner} last=${last} device=${device} />`}</div>
    ${isReview && html`<${Evidence} author=${parts.author} denied=${parts.denied} />${decision}`}
    <details><summary class="small">${say("in-detail")}</summary>
      <${Facts} of=${[[say("number"), html`<${Exact} text=${deed.id} />`], [say("request"), html`<${Exact} text=${`POST ${deed.path} ${JSON.stringify(deed.body)}`} />`]]} /></details>`;
}

/** Warns that an approval would be refused, because it would no longer do what it shows. */
function Outdated({ deed }) {
  const { effects, problem } = useCheck({ path: deed.path, body: deed.body });
  const isOutdated = problem || (effects && JSON.stringify(effects) !== JSON.stringify(deed.effects));
  return isOutdated ? html`<p class="note doubt">${say("effects-outdated")} ${problem?.detail}</p>` : null;
}

/** Whoever has asked for something by mistake keeps no colleague busy with it. */
function TakeBack({ deed, changed }) {
  const [problem, setProblem] = useState("");
  const take = async () => {
    try {
      changed(await ask(at(["change-requests", deed.id, "second"]), { agree: false, reason: say("taken-back") }));
      forget();
    } catch (refused) {
      setProblem(refused.message);
    }
  };
  return html`<${Problem} text=${problem} /><p class="buttons"><button onClick=${take}>${say("take-back-deed")}</button></p>`;
}

/** Yes or no, with a reason. */
function Decision({ deed, changed }) {
  const [typed, type, done] = useDraft(`second.${deed.id}`, { why: "" });
  const [wrong, setWrong] = useState("");
  const [problem, setProblem] = useState("");
  const isBusy = useRef(false);
  const decide = async (agree) => {
    if (isBusy.current) return;
    if (!agree && !typed.why.trim()) {
      setWrong(say("why-first"));
      document.getElementById("field-why").focus();
      return;
    }
    isBusy.current = true;
    setProblem("");
    try {
      changed(await ask(at(["change-requests", deed.id, "second"]), { agree, reason: typed.why.trim() }));
      done();
      forget();
    } catch (refused) {
      setProblem(refused.message);
    }
    isBusy.current = false;
  };
  return html`<form class="card narrow" onSubmit=${(it) => it.preventDefault()}><h2>${say("your-word")}</h2>
    <${Reason} kind="second" value=${typed.why} wrong=${wrong} change=${(why) => type({ why })} label=${say("why-second")} /><${Problem} text=${problem} />
    <p class="buttons"><button type="button" class="do" onClick=${() => decide(true)}>${say("agree")}</button>
      <button type="button" onClick=${() => decide(false)}>${say("decline")}</button></p></form>`;
}
