// An owner's or guardian's decision on one payment.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { change, useAction } from "/page/features/family/model.js";
import { reason } from "/page/features/family/rules.js";
import { isLocked, unlock } from "/page/lock.js";
import { Back, Bar, Dock, Icon, Sum, Yet } from "/page/parts.js";
import { fillAccount } from "/page/purse.js";
import { memoOf } from "/page/payment.js";
import { Slip } from "/page/slip.js";
import { clock, money, say } from "/page/words.js";

/** @param {import("./model.js").Props & { approval: import("./model.js").Approval }} props */
export function FamilyApprove({ approval: opened, family, go }) {
  const [decided, setDecided] = useState(null);
  const approval = decided ?? family.approvals.find((it) => it.id === opened.id) ?? opened;
  const { id, kind, state, spender, supervisor, amount_minor: minor, currency } = approval;
  const { isBusy, problem, run } = useAction();
  const approve = run(async () => {
    await unlock();
    if (kind === "delegation") await fillAccount(minor);
    setDecided(await change(`/v1/approvals/${id}/approve`));
  });
  const decline = run(async () => setDecided(await change(`/v1/approvals/${id}/decline`)));
  const [isPending, isPaid] = [state === "pending", state === "approved"];
  const receipt = kind === "minor" ? say("family-overridden") : say("paid-via", { owner_name: supervisor.name, delegate_name: spender.name });
  return html`<section class="screen"><${Bar} title=${say("family-asks", spender)}>
      ${isPending && html`<${Back} go=${go} kind="text" text=${say("later")} />`}</${Bar}>
    <${Slip} name=${approval.payee.name} checked=${say("name-checked")}>
      <${Sum} minor=${minor} currency=${currency} kind=${isPending || isPaid ? "" : "gone"} /><p>${memoOf(approval)}</p>
      <div class="lines" role="status">
        ${isPending && html`<${Yet}>${reason(approval.reason)}</${Yet}>
          <p class="soft">${say(`family-approve-${kind}`, { time: clock(approval.expires_at) })}</p>`}
        ${isPaid && html`<p class="lead checked">●●● ${say("settled-out")}</p><p>${receipt}</p>`}
        ${!isPending && !isPaid && html`<${Yet}>✕ ${say("nothing")}</${Yet}><p>${say(`family-log-approval_${state}`)}</p>`}</div>
      <${Problem} text=${!isPaid && problem} /></${Slip}>
    <${Dock}>${isPending
      ? html`<button class="or" disabled=${isBusy} onClick=${decline}>${say("family-decline")}</button>
        <button class="do sign" disabled=${isBusy} onClick=${approve}>
          ${isLocked() && html`<${Icon} name="lock" />`}${say("family-approve", { sum: money(minor, currency) })}</button>`
      : html`<${Back} go=${go} kind="do" text=${say("done")} />`}</${Dock}></section>`;
}
