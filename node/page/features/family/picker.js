// Finds a customer of the bank by number, by code or among recent payments.

import { html, useState } from "/page/vendor/preact.js";
import { Problem, Scanner } from "/page/codes.js";
import { ask } from "/page/device.js";
import { useAction } from "/page/features/family/model.js";
import { useBackStep } from "/page/navigation.js";
import { atCounter } from "/page/online.js";
import { Bar, Dock, Icon, Seal } from "/page/parts.js";
import { people } from "/page/people.js";
import { say } from "/page/words.js";

const SUGGESTED_MAX = 12;

/** @param {{ title: string, hint?: string, list: any[], picked: (party: import("./model.js").Party) => void, back: () => void }} props */
export function Picker({ title, hint, list, picked, back }) {
  const [text, setText] = useState("");
  const [isScanning, setScanning] = useState(false);
  const { isBusy, problem, run } = useAction();
  /** @param {string} who */
  const find = (who) => run(async () => picked(await atCounter("/v1/payees", { who })))();
  /** @param {string} code A payment code identifies its payee even after it was paid or has expired. */
  const read = async (code) => {
    setScanning(false);
    find(await ask("/v1/requests/read", { uri: code }).then((it) => it.payee, () => code.trim()));
    return true;
  };
  useBackStep(isScanning, () => setScanning(false));
  if (isScanning) {
    return html`<section class="screen"><${Bar} title=${title} /><${Scanner} read=${read} begin=${say("scan")} start>
      <button class="or" onClick=${() => setScanning(false)}>${say("back")}</button></${Scanner}></section>`;
  }
  const known = new Map([...people(), ...list].map((it) => [it.author ?? it.counterparty, it.name]));
  const suggested = [...known].filter(([who, name]) => who && name).slice(0, SUGGESTED_MAX);
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    find(text.trim());
  };
  return html`<section class="screen"><${Bar} title=${title} /><div class="body grows">${hint && html`<p class="soft">${hint}</p>`}
    <form class="field" onSubmit=${submit}><label>${say("family-who")}
      <input name="who" required autocapitalize="none" value=${text} onInput=${(/** @type {any} */ it) => setText(it.target.value)} /></label>
      <button class="or" disabled=${isBusy}>${say("family-find")}</button></form><${Problem} text=${problem} />
    <ul class="people">${suggested.map(([who, name]) => html`<li><button disabled=${isBusy} onClick=${() => find(who)}>
      <${Seal} name=${name} /><span class="who">${name}</span></button></li>`)}</ul></div>
    <${Dock}><button class="or" onClick=${back}>${say("back")}</button>
      <button class="do" onClick=${() => setScanning(true)}><${Icon} name="scan" />${say("scan")}</button></${Dock}></section>`;
}
