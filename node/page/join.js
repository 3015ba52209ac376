// A phone that belongs to no bank yet, or cannot be used as it is.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { ask, brought, openHere, stay } from "/page/device.js";
import { Copy, Problem, Scanner, orderIn } from "/page/codes.js";
import { storage } from "/page/fallback-storage.js";
import { toNext } from "/page/languages.js";
import { go } from "/page/navigation.js";
import { Bar, Dock, Seal, Sum } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { RoleChoice, setRole } from "/page/role.js";
import { clock, date, has, language, money, say, switchLanguage } from "/page/words.js";

/** The enrolment can arrive through the mesh before the join response, which brings the digits. */
export let isJoining = false;

/** A browser that deletes the wallet's files may keep `localStorage`. */
export const HAD_WALLET = "had-wallet";

/** Why a device does not answer, and what to do. */
export function Unusable({ state, detail }) {
  if (state === "opening") return html`<section class="screen" aria-busy="true"><p class="opening">${say("device-opening")}</p></section>`;
  const word = state === "unloaded" ? "browser-unloaded" : `device-${state}`;
  return html`<section class="screen"><div class="middle" role="alert">
    <h1 class="name">${say(word)}</h1><p class="soft">${say(`${word}-why`)}</p>
    ${detail && state !== "full" && html`<p class="note small">${detail}</p>`}</div>
    <${Dock}><button class="do" onClick=${state === "elsewhere" ? openHere : () => location.reload()}>${say(state === "elsewhere" ? "open-here" : "open-again")}</button></${Dock}></section>`;
}

/** How often a bank that does not answer is asked who it is, milliseconds. */
const MEET_EVERY = 3000;

/** A recovery code starts with SAVE, or has seven groups. People write 0, 1 and 8 for the letters that it has instead. */
const recoveryCodeIn = (text) => text.match(/\b(save([-\s]*[a-z0-8]){22}|([a-z0-8]{4}[- ]){6}[a-z0-8]{2})\b/i)?.[0]
  .replace(/\W/g, "").replace(/.{4}/g, "$&-");

/** Reads the secret out of whatever people bring, including a link that is wrapped over several lines. */
const invitationIn = (text) => text.match(/(?:join=|\b)(?!save)([a-z2-7]{26})\b/i)?.[1] ?? recoveryCodeIn(text)
  ?? text.replace(/\s/g, "").match(/join=(?!save)([a-z2-7]{26})/i)?.[1];

/** Until this, the invitation stays in the address, so that a reload or "Open in browser" keeps it. */
export function dropInvitation() {
  delete brought.invitation;
  history.replaceState(history.state, "", "/");
}

function whyNotRecovered({ status, code, params, message }) {
  const from = params?.usable_from;
  if (status === 0) return say("join-offline");
  return from ? say("recovery-from", { day: date(from), time: clock(from) }) : has(`recovery-${code}`) ? say(`recovery-${code}`) : message;
}

/** @param {{ currency: string, reserved_minor: number, back_by: number | null, is_all_reserved: boolean }} preview */
const RecoveryTerms = ({ currency, reserved_minor: minor, back_by: until, is_all_reserved: isAll }) => currency && html`<div class="note" role="status">
  ${until && html`<p><b>${say("replace-reserve", { sum: money(minor, currency), day: date(until) })}</b> ${say("replace-sooner")}</p>`}
  <p>${say(isAll ? "replace-all" : "replace-wait")}</p></div>`;

/** Joins a bank: nothing happens before somebody taps. */
export function Join({ own, awaitsGrants, invitation, isPrivate, look, redraw }) {
  const [secret, setSecret] = useState(invitation ?? null);
  const [bank, setBank] = useState("");
  const [problem, setProblem] = useState("");
  const [busy, setBusy] = useState(false);
  const [wantsLock, setWantsLock] = useState(false);
  useEffect(() => {
    const meet = () => ask("/v1/bank").then(({ name }) => { setBank(name); setProblem(""); }, () => setProblem(say("join-offline")));
    if (!bank) meet();
    const timer = !bank && setInterval(meet, MEET_EVERY);
    return () => clearInterval(timer);
  }, [bank]);
  const [isRecovery, setRecovery] = useState(Boolean(invitation && (/^save/i.test(invitation) || recoveryCodeIn(invitation))));
  const code = isRecovery && secret !== null && recoveryCodeIn(secret);
  const entered = code || secret;
  const [previewed, setPreviewed] = useState({});
  const terms = previewed[entered];
  const preview = async () => {
    setBusy(true);
    setProblem("");
    await ask("/v1/join/preview", { invitation: entered }).then((it) => setPreviewed({ [entered]: it }), (refused) => setProblem(whyNotRecovered(refused)));
    setBusy(false);
  };
  useEffect(() => { if (code && bank) preview(); }, [code, bank]);
  const join = async () => {
    // Nobody replaces a wallet before they have read what stays set aside.
    if (isRecovery && !terms) return preview();
    setBusy(true);
    setProblem("");
    try {
      stay();
      isJoining = true;
      await ask("/v1/join", { invitation: entered, consent: language });
      dropInvitation();
      if (wantsLock) go("Lock");
      await look();
    } catch (refused) {
      isJoining = false;
      // Without a connection the invitation is as good as before.
      setProblem(isRecovery || refused.status === 0 ? whyNotRecovered(refused) : refused.message);
      if (refused.status !== 0 && !isRecovery) setSecret(null);
    }
    setBusy(false);
  };
  const read = async (text) => {
    const found = invitationIn(text);
    if (!found) throw new Error(say("no-invitation"));
    setProblem("");
    setRecovery(found.includes("-"));
    setSecret(found);
    return true;
  };
  const top = html`<header class="bar"><h1>${bank || "hundi"}</h1>
    <button class="text" ...${toNext(language)} onClick=${async () => { await switchLanguage(); redraw(); }} /></header>`;
  const trouble = html`<${Problem} text=${problem} />`;
  if (own.joined && (awaitsGrants || (!problem && !secret))) {
    const word = awaitsGrants ? "new-key" : "joining";
    return html`<section class="screen">${top}<div class="middle" role="status"><p class="name">${say(word)}</p><p class="soft">${say(`${word}-why`)}</p></div></section>`;
  }
  // An iPhone keeps a tab's wallet apart from that of its icon, and deletes it after a week without a visit.
  const unsafe = platform.isInApp ? "in-app" : navigator.standalone === false ? "tab" : isPrivate && "private";
  if (secret !== null) {
    const joinAs = (sells) => html`<button class="do" disabled=${busy} onClick=${() => { setRole(sells); join(); }}>${say(sells ? "join-sell" : "join-pay")}</button>`;
    const typed = isRecovery && html`<label class="small">${say("recovery")}<textarea rows="3" spellcheck="false" value=${secret} onInput=${(it) => { setSecret(it.target.value); setProblem(""); }}></textarea></label>
      <div class="links"><button class="text" disabled=${busy} onClick=${() => { setSecret(null); setProblem(""); }}>${say("back")}</button></div>`;
    const link = `${location.origin}/#join=${secret}`;
    return html`<section class="screen home"><div class="cover">${top}
        <div class="hello">${!unsafe && !isRecovery && html`<${Seal} name=${bank} kind="sewn" />`}<p class="name">${isRecovery ? say("replace") : bank && say("invited", { bank })}</p>${(!unsafe || isRecovery) && html`<p>${say(isRecovery ? "replace-why" : "invited-why")}</p>`}</div></div>
      <div class="body">${terms && RecoveryTerms(terms)}${platform.Invitation && !busy && html`<${platform.Invitation} link=${link} />`}${unsafe
        ? html`<div class="note problem" role="alert"><b>${say(`join-${unsafe}`)}</b><p>${say(`join-${unsafe}-why`)}</p><${Copy} text=${link} label=${say("copy-invitation")} /></div>`
        : html`<label class="tick"><input type="checkbox" checked=${wantsLock} onChange=${() => setWantsLock(!wantsLock)} />${say("join-lock")}</label>`}
        ${trouble}${typed}<p class="small">${say("join-consent")}</p>${unsafe ? html`<${RoleChoice} />` : !terms && html`<p class="lead">${say("first")}</p>`}</div>
      <${Dock}>${unsafe ? html`<button class="or" disabled=${busy} onClick=${join}>${say("join-anyway")}</button>` : [true, false].map(joinAs)}</${Dock}></section>`;
  }
  const welcome = storage.getItem(HAD_WALLET) ? "wallet-deleted" : "welcome";
  const order = orderIn(brought.request ?? "");
  const counter = brought.request && !platform.isMeshNode && html`<a class="do" href=${order ? `/checkout/${order[2]}` : `/counter#/pay/${encodeURIComponent(brought.request)}`}>${say("at-counter")}</a>`;
  return html`<section class="screen"><div class="cover">${top}<div class="hello"><p class="name">${say(welcome)}</p><p>${say(`${welcome}-why`)}</p>
      ${brought.request && unsafe === "tab" && html`<p>${say("welcome-icon")}</p>`}</div></div>
    <div class="body">${trouble}${counter}</div><${Scanner} read=${read} begin=${say("scan-invitation")} /></section>`;
}

/** What the bank's clerk types: only then come name, money and limit. Nothing on it moves when that happens. */
export function Digits({ own, go, later }) {
  useEffect(() => { if (!own.digits) go("Home"); }, [own.digits]);
  return html`<section class="screen"><${Bar} title=${own.bank} />
    <div class="middle"><p class="name">${say("digits")}</p><${Sum} kind="digits" text=${own.digits ?? ""} /><p class="soft">${say("digits-why")}</p></div>
    <${Dock}><button class="or" onClick=${later}>${say("later")}</button></${Dock}></section>`;
}
