// Mesh status: the line on the home screen, the Nearby screen with each problem and its fix, and the first-run explanation.

import { html, useState } from "/page/vendor/preact.js";
import { BatteryLink } from "/page/battery.js";
import { callHost, callNode } from "/page/bridge.js";
import { MobileDataLink } from "/page/mobile-data.js";
import { Back, Bar, Dock, Icon } from "/page/parts.js";
import { preferences } from "/page/preferences.js";
import { say } from "/page/words.js";

/**
 * @typedef {{ bluetooth: boolean, can_scan: boolean, bluetooth_peers: number, wifi_peers: number }} Radios
 * @typedef {Radios & { problems: string[], maker: string, integrity: string | null }} Mesh
 * @typedef {{ mesh: Mesh, carried: number, online: boolean, frozen: boolean, digits?: string }} Phone
 * @typedef {{ own: Phone, screen: string, isAway: boolean, go: import("../../page/platform.js").Go, look: () => Promise<void> }} ScreenProps
 */

/** @type {Record<string, string>} The button label of each problem that the owner can fix. */
const FIXES = {
  "nearby-permission": "fix-allow",
  "bluetooth-off": "fix-on",
  "bluetooth-failed": "fix-settings",
  "advertising-failed": "fix-settings",
  "scanning-failed": "fix-settings",
  "location-off": "fix-on",
  "background-location": "fix-allow",
  "battery": "fix-settings",
  "battery-saver": "fix-settings",
  "stopped": "fix-settings",
  "storage-full": "fix-settings",
  "notifications": "fix-allow",
  "wifi-off": "fix-settings",
  "nfc-off": "fix-on",
  "camera": "fix-allow",
  "screen-lock": "fix-settings",
  "update": "fix-download",
};
/** Everyday states: they come last and have no warning mark. */
const MINOR = ["update", "battery-saver", "wifi-off", "nfc-off"];
/** Past events, which stay until the owner dismisses them. */
const INCIDENTS = ["stopped", "crashed"];

/** @param {Mesh} mesh Lists its problems and the bank's integrity decision, most serious first. */
function problemsOf({ problems, integrity }) {
  const relevant = problems.filter((code) => code !== "notifications" || preferences().notify);
  return [
    ...(integrity === "restrict" ? [integrity] : []),
    ...relevant.filter((code) => !MINOR.includes(code)),
    ...(integrity === "warn" ? [integrity] : []),
    ...relevant.filter((code) => MINOR.includes(code)),
  ];
}

/** @param {ScreenProps} props */
export function Status({ own: { mesh, carried }, go }) {
  const [problem] = problemsOf(mesh);
  const isSerious = problem && !MINOR.includes(problem);
  // One device may be in reach by both radios, so the sum could count it twice.
  const count = Math.max(mesh.bluetooth_peers, mesh.wifi_peers);
  const peers = count > 0 ? say("nearby-count", { count }) : !isSerious && say("nearby-none");
  const parts = [peers, !isSerious && carried > 0 && say("nearby-carrying", { count: carried }), problem && say(`problem-${problem}`)];
  return html`<button class="mesh-status" onClick=${() => go("Nearby")}>
    ${isSerious ? html`<b class="warning" aria-hidden="true">!</b>` : html`<${Icon} name="box" />`}
    <span class="who">${parts.filter(Boolean).join(" · ")}</span><${Icon} name="next" /></button>`;
}

/** @param {{ code: string, maker?: string, look: ScreenProps["look"] }} props */
export function ProblemCard({ code, maker, look }) {
  const [hasFailed, setFailed] = useState(false);
  const fix = () => {
    setFailed(false);
    callHost("fix", { problem: code }).then(look, (refused) => setFailed(refused.code !== "cancelled"));
  };
  const dismiss = () => callNode("/app/dismiss", { problem: code }).then(look, () => {});
  const steps = code === "stopped" ? say(`steps-${maker}`).split("\n") : [];
  return html`<div class="note fix ${MINOR.includes(code) ? "" : "problem"}"><h2 id="problem-${code}">${say(`problem-${code}`)}</h2>
    ${FIXES[code] && html`<button class="or" aria-describedby="problem-${code}" onClick=${fix}>${say(FIXES[code])}</button>`}
    <p class="small">${say(`problem-${code}-why`)}</p>
    ${steps.length > 0 && html`<ol class="small">${steps.map((/** @type {string} */ step) => html`<li>${step}</li>`)}</ol>`}
    ${hasFailed && html`<p class="small" role="alert"><b>${say("fix-failed")}</b></p>`}
    ${INCIDENTS.includes(code) && html`<button class="text" aria-describedby="problem-${code}" onClick=${dismiss}>${say("fix-dismiss")}</button>`}</div>`;
}

/** @param {ScreenProps} props */
export function Nearby({ own: { mesh, carried, online, frozen }, isAway, go, look }) {
  const problems = problemsOf(mesh);
  const facts = [
    ["nearby-bluetooth", mesh.bluetooth ? mesh.bluetooth_peers : say("off")],
    ["nearby-wifi", mesh.wifi_peers],
    ["nearby-carried", carried],
    // On mobile data, the link rests while the wallet is closed and reopens with it.
    ["the-bank", say(online ? "nearby-online" : isAway || frozen ? "nearby-offline" : "nearby-connecting")],
  ];
  return html`<section class="screen"><${Bar} title=${say("nearby")} />
    <div class="body grows">
      <div class="steps"><dl class="facts">${facts.map(([label, value]) => html`<dt>${say(label)}</dt><dd>${value}</dd>`)}</dl>
        <p class="soft small">${say("nearby-why")}</p></div>
      ${problems.map((code) => html`<${ProblemCard} key=${code} code=${code} maker=${mesh.maker} look=${look} />`)}
      ${problems.length === 0 && html`<p class="checked"><${Icon} name="tick" />${say("nearby-ready")}</p>`}
      <div><${MobileDataLink} go=${go} /><${BatteryLink} go=${go} /></div></div>
    <${Dock}><${Back} go=${go} /><button class="or" onClick=${() => go("SelfTest")}>${say("self-test")}</button></${Dock}></section>`;
}

/** @param {ScreenProps} props Explains the mesh before Android asks for its permission. */
export function Setup({ go }) {
  const proceed = () => {
    // The Nearby screen shows the outcome, and whatever else is still off.
    callHost("fix", { problem: "nearby-permission" }).catch(() => {});
    go("Nearby");
  };
  const points = [["scan", "setup-pay"], ["box", "setup-carry"], ["shield", "setup-ask"]];
  return html`<section class="screen home"><div class="cover"><div class="bar" /><div class="hello"><h1 class="name">${say("setup")}</h1></div></div>
    <div class="body"><div class="steps">${points.map(([icon, text]) => html`<p><${Icon} name=${icon} />${say(text)}</p>`)}</div></div>
    <${Dock}><${Back} go=${go} text=${say("not-now")} /><button class="do" onClick=${proceed}>${say("setup-continue")}</button></${Dock}></section>`;
}
