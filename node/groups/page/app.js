// Groups: the list, one group, its people, and the ways in.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Copy, Problem } from "/page/codes.js";
import { ask, stay } from "/page/device.js";
import { billOf } from "/page/groups.js";
import { Amounts } from "/page/groups/amounts.js";
import { Bill, NewBill, Shop } from "/page/groups/bill.js";
import { show, tend as tendBoards } from "/page/groups/boards.js";
import { Changes } from "/page/groups/changes.js";
import { Collect, balanceOf, isShareHeld, standing, useHolds } from "/page/groups/hold.js";
import { markRead } from "/page/groups/notices.js";
import { AddGuest, LateJoiner, NewRefund, canTakeOver, takeOver } from "/page/groups/participants.js";
import { Field, News, Screen, nameOf, useTrying } from "/page/groups/parts.js";
import { keepReconciled, recordPayments } from "/page/groups/reconcile.js";
import { Cash, Repay } from "/page/groups/repay.js";
import { Balance, Duplicates, Settle, balanceLabel } from "/page/groups/settle.js";
import * as store from "/page/groups/store.js";
import { accountOf, isGuest, ownBalance, total } from "/page/groups/summary.js";
import { back as goBack, replace } from "/page/navigation.js";
import { Icon, Seal, initial } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { Code } from "/page/qr-code.js";
import { money, say, shortDay } from "/page/words.js";

export function tend() {
  tendBoards();
  keepReconciled();
}

let styled = null;

/** Has all that the screens need, also for times without a network. */
export function ready() {
  navigator.serviceWorker?.ready.then((it) => it.active.postMessage("groups"));
  styled ??= new Promise((onload, onerror) => document.head.append(Object.assign(document.createElement("link"), { rel: "stylesheet", href: "/page/groups/style.css", onload, onerror })));
  return Promise.all([store.ready(), styled]);
}

/** What `read` gives, anew whenever a group has changed. */
function useStored(read) {
  const [state, setState] = useState({});
  useEffect(() => {
    const look = () => read().then((found) => setState({ found }), (failed) => setState({ failed }));
    look();
    return store.watch(look);
  }, []);
  return state;
}

function List({ balance: { currency }, open, go }) {
  const { found: [groups, snapshots = []] = [], failed } = useStored(() => Promise.all([store.all(), store.snapshots()]));
  const row = ({ id, name, people, last }) => {
    const snapshot = snapshots.find((it) => it.id === id);
    const { minor, held } = snapshot ? balanceOf(snapshot) : { minor: 0 };
    const about = snapshot?.isFormer ? [say("g-former")] : [people > 1 ? say("g-so-many", { count: people }) : say(people ? "g-only-you" : "g-joining"), last];
    return html`<button key=${id} class="entry" onClick=${() => open("Group", { id })}><b class="initial" aria-hidden="true">${initial(name)}</b>
      <span class="who">${name}</span><b class="much">${minor !== 0 && money(Math.abs(minor), currency)}</b>
      <span class="who soft small">${about.filter(Boolean).join(" · ")}</span><span class="small right">${snapshot && (minor !== 0 || (last && people > 1 && snapshot.summary.bills.every((it) => it.late_joiners.length === 0))) && balanceLabel(minor, held)}</span></button>`;
  };
  const totals = [-1, 1].map((side) => total(snapshots.map((it) => balanceOf(it).minor).filter((it) => Math.sign(it) === side))).filter(Boolean);
  const way = ([icon, text]) => html`<p><${Icon} name=${icon} />${say(text)}</p>`;
  return html`<${Screen} title=${say("groups")} problem=${failed?.message} back=${goBack} button=${html`<button class="do" onClick=${() => open("Enter")}>${say("g-new")}</button>`}>
    ${totals.length > 0 && html`<div class="totals">${totals.map((minor) => html`<${Balance} minor=${minor} currency=${currency} />`)}</div>`}
    ${groups?.length === 0 ? html`<p class="lead">${say("g-why")}</p><div class="steps">${[["code", "g-why-invite"], ["cash", "g-why-split"], ["shield", "g-why-held"]].map(way)}</div>` : html`<div>${groups?.map(row)}</div>`}
    <div class="links"><button class="text" onClick=${() => go("Scan")}>${say("g-scan")}</button></div></${Screen}>`;
}

/** Begins a group, or joins that of an `invitation`. */
function Enter({ invitation, balance, account, open }) {
  const [invited, setInvited] = useState(invitation ? null : {});
  const [problem, trying] = useTrying();
  useEffect(() => {
    if (!invitation) return;
    trying(async () => {
      const found = await store.invites(invitation);
      const isIn = (await store.snapshots()).some((it) => it.id === found.id && !it.group.is_waiting && !it.isFormer);
      isIn ? open("Group", { id: found.id }) : setInvited(found);
    })();
  }, []);
  const submit = trying(async ({ target: { elements } }) => {
    const me = { name: elements.own.value, device: (await ask("/v1/question", { about: "groups" })).author };
    const id = await store.make(invitation ? { join: { text: invitation, me } } : { begin: { name: elements.group.value, me } });
    stay();
    open(invitation ? "Group" : "People", { id });
  });
  const button = invited && html`<button class="do">${say(invitation ? "g-join" : "g-begin")}</button>`;
  return html`<${Screen} title=${say(invitation ? "g-invited" : "g-new")} problem=${problem} back=${() => open("List")} submit=${submit} button=${button}>
    ${invited && html`${invitation ? html`<div class="whom"><${Seal} name=${invited.name} /><p class="name">${invited.name}</p></div>`
      : html`<label><span class="small">${say("g-name")}</span><input name="group" maxlength="80" placeholder=${say("g-name-like")} /></label>`}
      <label><span class="small">${say("g-your-name")}</span><input name="own" maxlength="80" defaultValue=${balance.name ?? account?.name ?? ""} /></label>
      <p class="soft small">${say("g-private")}</p>`}</${Screen}>`;
}

function Group(all) {
  const { id, group, summary, isFormer, isUnsent, balance: { currency }, open } = all;
  const holds = useHolds(summary.bills, all);
  const [problem, trying] = useTrying();
  const back = () => open("List");
  const forget = html`<div class="links"><button class="text" onClick=${trying(() => confirm(say("g-forget-sure")) && store.forget(id).then(back))}>${say("g-forget")}</button></div>`;
  if (group.is_waiting) return html`<${Screen} title=${group.name} problem=${problem} back=${back}><p class="lead" role="status">${say("g-waiting")}</p><p>${say("g-waiting-why")}</p><${News} ...${all} isUnsent=${false} />${forget}</${Screen}>`;
  const people = group.members.filter((it) => !it.is_gone);
  const net = (minor) => (minor ? say(minor > 0 ? "g-you-lent" : "g-you-borrowed", { sum: money(Math.abs(minor), currency) }) : "");
  const balance = html`<${Balance} ...${balanceOf(all)} currency=${currency}><div class="choices">
    <button class="or" onClick=${() => open("Settle", { id })}>${say(summary.transfers.length > 0 ? "g-settle" : "g-balances")}</button></div></${Balance}><${Duplicates} ...${all} trying=${trying} />`;
  const changes = html`<button class="text" onClick=${() => open("Changes", { id })}>${say("g-changes")}</button>`;
  if (isFormer) {
    const lines = summary.statement ?? summary.bills.map((it) => ({ ...it, net: it.net[group.me] }));
    return html`<${Screen} title=${group.name} corner=${changes} problem=${problem} back=${back}><p class="note">${say("g-shut-out")}</p>${balance}<${News} ...${all} />
      <ul>${lines.filter((it) => it.net).map((it) => html`<li class="event"><p>${it.title}<br /><span class="soft small">${shortDay(it.at)}</span></p><span class="small">${net(it.net)}</span></li>`)}</ul>
      ${ownBalance(all) === 0 && !isUnsent && forget}</${Screen}>`;
  }
  const isUndecided = summary.bills.some((it) => it.late_joiners.length > 0);
  const byDate = [...summary.bills].sort((one, other) => other.at - one.at);
  const status = (bill) => {
    const payers = Object.keys(bill.payers).map((it) => nameOf(group, it)).join(", ");
    if (bill.is_disputed) return `! ${say("g-disputed")}`;
    if (bill.is_refund) return `${shortDay(bill.at)} · ${say("g-refund-to", { name: nameOf(group, Object.keys(bill.due)[0]) })}`;
    return holds[bill.reference] || !payers || (bill.is_asked && !bill.hold) ? standing(holds[bill.reference], bill) : `${shortDay(bill.at)} · ${say("g-paid-by", { name: payers })}`;
  };
  const isPaid = (bill) => isShareHeld(all, bill) || (bill.net[group.me] < 0 && !bill.due[group.me]);
  const row = (bill) => html`<button key=${bill.id} class="entry line" onClick=${() => open("Bill", { id, billId: bill.id })}><span class="who">${bill.title}</span><b class="much">${bill.is_refund && "+ "}${money(bill.minor, currency)}</b>
    <span class="who soft small">${status(bill)}</span><span class="small right">${bill.hold?.state === "paid" ? shortDay(bill.at) : bill.is_refund ? "" : isPaid(bill) ? say("g-has-paid-share") : net(bill.net[group.me])}</span></button>`;
  return html`<${Screen} title=${group.name} corner=${changes} problem=${problem} back=${back} button=${html`<button class="do" onClick=${() => open("NewBill", { id })}>${say("g-new-bill")}</button>`}>
    <${LateJoiner} ...${all} trying=${trying} />
    ${summary.bills.length > 0 && people.length < 2 && ownBalance(all) === 0 ? html`<p class="note">${say("g-alone-in-bills")}</p>`
      : summary.bills.length + summary.payments.length > 0 && !(isUndecided && ownBalance(all) === 0) && balance}
    <button class="leads" onClick=${() => open("People", { id })}><span>${people.length > 1 ? say("g-so-many", { count: people.length }) : say(group.invitation ? "g-invite" : "g-only-you")}</span>
      <span class="seals">${people.slice(0, 5).map((it) => html`<${Seal} name=${it.name} />`)}</span><${Icon} name="next" /></button>
    <${News} ...${all} />
    ${group.bills.length > 0 ? html`<div>${byDate.map(row)}</div>
      <div class="links"><button class="text" onClick=${() => open("NewRefund", { id })}>${say("g-refund")}</button></div>` : html`<p class="soft">${say("g-no-bills")}</p>`}</${Screen}>`;
}

function People(all) {
  const { id, group, summary, own, balance: { currency }, edit, open } = all;
  const [problem, trying] = useTrying();
  const link = `${own.origin ?? location.origin}/#${group.invitation}`;
  const remove = (member) => trying(async () => {
    const isMe = member === group.me;
    const { balance, device } = accountOf(summary, member);
    const words = { name: nameOf(group, member), sum: money(Math.abs(balance), currency) };
    if (!confirm(`${say(isMe ? "g-leave-sure" : isGuest({ device }) ? "g-guest-remove" : "g-remove-sure", words)} ${balance ? say("g-debt-stays", words) : ""}`)) return;
    await edit({ remove: member });
    if (isMe) open("List");
  });
  const isNewcomer = summary.bills.length > 0 && canTakeOver(summary, group.me);
  const row = (it) => html`<li key=${it.id} class="part"><${Seal} name=${it.name} /><span class="who">${nameOf(group, it.id)}
    ${isGuest(it) && html`<br /><span class="soft small">${say("g-guest")}</span>`}</span>
    ${isGuest(it) && isNewcomer && html`<button class="text" onClick=${trying(() => takeOver(all, it.id, group.me))}>${say("g-guest-is-me")}</button>`}
    <button class="text" onClick=${remove(it.id)}>${say(it.id === group.me ? "g-leave" : "g-remove")}<span class="unseen"> ${nameOf(group, it.id)}</span></button></li>`;
  const sharer = platform.share ? platform : navigator;
  const share = () => sharer.share({ text: say("g-come", { name: group.name }), url: link }).catch(() => {});
  const back = () => open("Group", { id });
  return html`<${Screen} title=${group.name} problem=${problem} back=${back} button=${html`<button class="do" onClick=${back}>${say("g-to-bills")}</button>`}>
    ${group.invitation ? html`<div class="bill invitation"><p class="stub"><b>${say("g-scan-this")}</b></p><${Code} text=${link} kind="invitation" /></div>
        <div class="links"><${Copy} text=${link} label=${say("copy")} />${sharer.share && html`<button class="text" onClick=${share}>${say("g-send")}</button>`}</div><p class="soft small">${say("g-who-joins")}</p>`
      : html`<p>${say("g-invitation-over")}</p><button class="or" onClick=${trying(() => edit("invite"))}>${say("g-invite")}</button>`}
    <${News} ...${all} /><ul>${group.members.filter((it) => !it.is_gone).map(row)}</ul><${AddGuest} id=${id} trying=${trying} />
    <${Field} label=${say("g-name")} value=${group.name} maxlength="80" save=${(name) => edit({ name })} /></${Screen}>`;
}

const INSIDE = { Amounts, Bill, Cash, Changes, Collect, Group, NewBill, NewRefund, People, Repay, Settle, Shop };
const FOR_FORMER_MEMBERS = { Cash, Changes, Repay, Settle };

/** A screen of one group. */
function Inside(all) {
  const { page, id, billId, open } = all;
  const { found, failed } = useStored(() => store.view(id, billId));
  useEffect(() => {
    show(id);
    return () => show(null);
  }, []);
  useEffect(() => {
    if (!found) return;
    markRead(found, all);
    recordPayments(found).catch(() => {});
  }, [found?.version]);
  if (failed) return html`<${Screen} title=${say("groups")} back=${() => open("List")}><${Problem} text=${failed.message} /></${Screen}>`;
  if (!found) return null;
  if (billId && !found.bill && !found.isFormer) return html`<${Screen} title=${found.group.name} back=${() => open("Group", { id })}><${Problem} text=${say("g-missing")} /></${Screen}>`;
  const edit = (what) => store.edit(id, what);
  return html`<${found.isFormer ? FOR_FORMER_MEMBERS[page] ?? Group : INSIDE[page]} ...${all} ...${found} act=${(what) => store.act(id, what)} edit=${edit} change=${(what) => edit({ bill: [billId, what] })} />`;
}

export function Groups(all) {
  const { invitation, reference, start } = all;
  const at = billOf(reference) ? { ...billOf(reference), page: "Bill" } : start ?? { page: invitation ? "Enter" : "List" };
  useEffect(() => { tend(); }, []);
  // A page that was opened from a card or a link has no parent in the stack.
  const isUp = (page) => page === "List" || (page === "Group" && at.page !== "List");
  const open = (page, parts) => (isUp(page) ? replace : all.go)("Groups", { start: { page, ...parts } });
  return html`<${{ Enter, List }[at.page] ?? Inside} key="${at.page} ${at.id} ${at.billId}" ...${all} ...${at} open=${open} />`;
}
