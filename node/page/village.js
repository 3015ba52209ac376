// The village's box: which ones this phone knows, the browser's question, and carrying the village's payments to the bank.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { Back, Bar, Dock, Icon } from "/page/parts.js";
import { platform } from "/page/platform.js";
import { clock, lastDay, say, shortDay } from "/page/words.js";

const [KNOWN, CARRIES] = ["boxes", "carries"];
/** So many boxes are called, and so many remembered. */
const [USED_MAX, KNOWN_MAX] = [3, 12];
/** From this version on Chrome lets a page call a box. No other browser does. */
const CHROME = 147;
/** What browsers call the question: the newer name first. */
const PERMISSIONS = ["local-network", "local-network-access"];

const canCall = () => platform.isMeshNode || Number(navigator.userAgent.match(/Chrome\/(\d+)/)?.[1]) >= CHROME;
/** Each has a `name`, and `isUsed` once its owner has said yes or no. The newest first. */
const known = () => JSON.parse(storage.getItem(KNOWN) ?? "[]");
const used = () => known().filter((it) => it.isUsed).map((it) => it.name);
export const carries = () => storage.getItem(CARRIES) !== null;
export const host = (name) => name.slice(0, name.lastIndexOf("-"));

function keep(all) {
  const called = all.filter((it) => it.isUsed).slice(0, USED_MAX);
  const others = all.filter((it) => !it.isUsed).slice(0, KNOWN_MAX - USED_MAX);
  storage.setItem(KNOWN, JSON.stringify([...called, ...others]));
}

/** Tells the device whom to call. The browser asks its question at the first call. */
export const callBoxes = () => ask("/v1/boxes", { boxes: used(), carries: carries() }).catch(() => {});

/** A shop's code or the bank has named a box: a card asks once whether to use it. */
export function learn(name) {
  if (name && canCall() && !known().some((it) => it.name === name)) keep([{ name }, ...known()]);
}

export function choose(name, isUsed) {
  keep([{ name, isUsed }, ...known().filter((it) => it.name !== name)]);
  return callBoxes();
}

/** The box that its owner has not been asked about. */
export const unasked = () => known().find((it) => it.isUsed === undefined)?.name;

/** Whether a code is that on a box's paper. A request may name a box, too. */
export const isBox = (text) => /box=/i.test(text) && !/pay=|hundi:/i.test(text);

/** What was answered to the browser's question: `granted`, `denied`, or `prompt` as long as nothing was. */
function useAnswer() {
  const [answer, setAnswer] = useState(null);
  useEffect(() => {
    // A mesh node connects to the box itself, without the browser's permission.
    if (platform.isMeshNode) return setAnswer("granted");
    const asked = Promise.any(PERMISSIONS.map((name) => navigator.permissions?.query({ name }))).catch(() => null);
    asked.then((it) => {
      setAnswer(it?.state);
      if (it) it.onchange = () => setAnswer(it.state);
    });
    return () => asked.then((it) => it && (it.onchange = null));
  }, []);
  return answer;
}

const when = (time) => say(shortDay(time) === clock(time) ? "trip-at" : "trip-on", { time: shortDay(time) });

/** Where a trip stands. */
const trip = ({ payments, taken, handed, brought }) =>
  say(brought ? "trip-brought" : handed ? "trip-handed" : "trip-taken", { payments: counted(payments), time: when(handed ?? taken), back: brought && when(brought) });

export const counted = (count) => say(count === 1 ? "one-payment" : "so-many-payments", { count });

function Carrying({ trips }) {
  const change = ({ target }) => {
    target.checked ? storage.setItem(CARRIES, "yes") : storage.removeItem(CARRIES);
    callBoxes();
  };
  return html`<div class="steps"><label class="tick"><input type="checkbox" defaultChecked=${carries()} onChange=${change} /><b>${say("carry")}</b></label>
    <p class="soft small">${say("carry-how")}</p>
    ${trips.length > 0 && html`<ul class="lines">${trips.map((it) => html`<li>${trip(it)}</li>`)}</ul>`}</div>`;
}

/** `scanned` is the code on a box's paper; `offered` the name of one that a card has led to. */
export function Village({ own, balance, scanned, offered, go }) {
  const [fresh, setFresh] = useState(offered);
  const [problem, setProblem] = useState("");
  const answer = useAnswer();
  useEffect(() => {
    if (scanned) ask("/v1/box", { text: scanned }).then((name) => (name ? setFresh(name) : setProblem(say("box-unread"))), () => {});
  }, []);
  const screen = (body, button) => html`<section class="screen"><${Bar} title=${say("box")} />
    <div class="body grows"><${Problem} text=${problem} />${body}</div><${Dock}><${Back} go=${go} />${button}</${Dock}></section>`;
  const way = (icon, text) => html`<p><${Icon} name=${icon} />${say(text)}</p>`;
  if (!canCall()) return screen(html`<p class="lead">${say("box-browser")}</p>`);
  if (fresh && !used().includes(fresh)) {
    const use = () => choose(fresh, true).then(() => go("Village"));
    return screen(html`<p class="lead">${say("box-why")}</p><div class="steps">${way("box", "box-wifi")}${answer !== "granted" && way("tick", "box-question")}${way("shield", "box-sees")}</div>`,
      html`<button class="do" onClick=${use}>${say("box-use")}</button>`);
  }
  const scan = html`<button class="do" onClick=${() => go("Scan")}><${Icon} name="scan" />${say("box-scan")}</button>`;
  if (used().length === 0) return screen(html`<p class="lead">${say("box-why")}</p><p>${say("box-none")}</p>`, scan);
  const isHere = own.boxes.length > 0;
  const state = isHere ? "here" : answer === "denied" ? "refused" : own.replaced.length > 0 ? "other" : answer === "prompt" ? "asks" : "away";
  const leave = (name) => html`<button class="text" onClick=${() => choose(name, false).then(() => go("Village"))}>${say(own.replaced.includes(name) ? "box-forget" : "box-leave", { host: host(name) })}</button>`;
  return screen(html`<div class="steps" role="status"><p class="lead"><${Icon} name=${isHere ? "box" : "off"} />${say(`box-${state}`)}</p><p class="small">${say(`box-${state}-why`)}</p></div>
    <p>${balance.expiry ? say("box-lasts", { count: balance.payments_left, day: lastDay(balance.expiry) }) : say("box-waits")}</p>
    ${!platform.isMeshNode && html`<${Carrying} trips=${own.trips} />`}<div class="links">${used().map(leave)}</div>`, state === "other" && scan);
}
