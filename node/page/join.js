// A phone that belongs to no bank yet, or cannot be used as it is.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { ask, beginAgain, brought, openHere, stay } from "/page/device.js";
import { Problem, Scanner } from "/page/codes.js";
import { forgetListed } from "/page/credited.js";
import { toNext } from "/page/languages.js";
import { language, money, say, switchLanguage } from "/page/words.js";

/** Why a device does not answer, and what to do. */
export function Unusable({ state, detail }) {
  if (state === "opening") return html`<section class="screen" aria-busy="true"></section>`;
  return html`<section class="screen"><div class="middle" role="alert">
    <h1 class="name">${say(`device-${state}`)}</h1><p class="soft">${say(`device-${state}-why`)}</p>
    ${detail && state !== "full" && html`<p class="note small">${detail}</p>`}</div>
    ${state === "elsewhere" ? html`<button class="do" onClick=${openHere}>${say("open-here")}</button>` : html`<button class="do" onClick=${() => location.reload()}>${say("open-again")}</button>`}
  </section>`;
}

/** How often a bank that does not answer is asked who it is, milliseconds. */
const MEET_EVERY = 3000;

/** Reads the secret out of whatever people bring. */
const invitationIn = (text) => text.match(/(?:join=|\b)([a-z2-7]{26})\b/i)?.[1];

/** Joins a bank: nothing happens before somebody taps. */
export function Join({ own, invitation, look, redraw }) {
  const [secret, setSecret] = useState(invitation ?? null);
  const [bank, setBank] = useState("");
  const [problem, setProblem] = useState("");
  const [busy, setBusy] = useState(false);
  useEffect(() => {
    const meet = () => ask("/v1/bank").then(({ name }) => { setBank(name); setProblem(""); }, () => setProblem(say("join-offline")));
    if (!bank) meet();
    const timer = !bank && setInterval(meet, MEET_EVERY);
    return () => clearInterval(timer);
  }, [bank]);
  const join = async () => {
    setBusy(true);
    setProblem("");
    try {
      stay();
      await ask("/v1/join", { invitation: secret });
      delete brought.invitation;
      await look();
    } catch (refused) {
      // Without a connection the invitation is as good as before.
      setProblem(refused.status === 0 ? say("join-offline") : refused.message);
      if (refused.status !== 0) setSecret(null);
    }
    setBusy(false);
  };
  const read = async (text) => {
    const found = invitationIn(text);
    if (!found) throw new Error(say("no-invitation"));
    setProblem("");
    setSecret(found);
    return true;
  };
  const top = html`<header class="bar"><h1>${bank || "hundi"}</h1>
    <button class="chip" ...${toNext(language)} onClick=${async () => { await switchLanguage(); redraw(); }} /></header>`;
  const trouble = html`<${Problem} text=${problem} />`;
  if (own.joined && !problem && !secret) {
    return html`<section class="screen">${top}<div class="middle" role="status"><p class="name">${say("joining")}</p><p class="soft">${say("joining-why")}</p></div></section>`;
  }
  if (secret) {
    return html`<section class="screen">${top}
      <div class="middle"><p class="name">${bank && say("invited", { bank })}</p><p class="soft">${say("invited-why")}</p>${trouble}</div>
      <button class="do" disabled=${busy} onClick=${join}>${say("join")}</button></section>`;
  }
  return html`<section class="screen">${top}
    <div class="middle"><p class="name">${say("welcome")}</p><p class="soft">${say("welcome-why")}</p>${trouble}</div>
    ${brought.request && html`<a class="do" href="/counter#/pay/${encodeURIComponent(brought.request)}">${say("at-counter")}</a>`}
    <${Scanner} read=${read} begin=${say("scan-invitation")} /></section>`;
}

/** A phone that was stopped, and a new paper for it. */
export function Again({ invitation, payments, balance, go }) {
  // What the bank has not heard of goes with the key.
  const waits = payments.filter((it) => it.direction === "in" && it.state === "received").reduce((sum, it) => sum + it.amount_minor, 0);
  const begin = () => {
    forgetListed();
    beginAgain(invitation);
  };
  return html`<section class="screen"><div class="middle"><h1 class="name">${say("again-sure")}</h1><p class="soft">${say("again-why")}</p>
      <${Problem} text=${waits > 0 && say("again-waits", { sum: money(waits, balance.currency) })} /></div>
    ${waits === 0 && html`<button class="do" onClick=${begin}>${say("begin-again")}</button>`}
    <button class="or" onClick=${() => go("Home")}>${say("not-now")}</button></section>`;
}

/** What the bank's clerk types: only then come name, money and limit. Nothing on it moves when that happens. */
export function Digits({ own, go, later }) {
  useEffect(() => { if (!own.digits) go("Home"); }, [own.digits]);
  return html`<section class="screen"><header class="bar"><h1>${own.bank}</h1></header>
    <div class="middle"><p class="name">${say("digits")}</p><div class="sum digits">${own.digits}</div><p class="soft">${say("digits-why")}</p></div>
    <button class="do" onClick=${later}>${say("later")}</button></section>`;
}
