// The policy editor. For a mandate that has no id yet, saving sends the invitation.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { AreaField, HoursField, PayeesField, chip } from "/page/features/family/fields.js";
import { change, pathOf, useAction, useRead } from "/page/features/family/model.js";
import { Picker } from "/page/features/family/picker.js";
import { describe } from "/page/features/family/rules.js";
import { unlock } from "/page/lock.js";
import { useBackStep } from "/page/navigation.js";
import { Bar, Dock, Icon } from "/page/parts.js";
import { decimals, readSum, say, sign } from "/page/words.js";

/**
 * @typedef {import("./model.js").Policy} Policy
 * @typedef {"payment" | "day" | "offline"} Cap
 */

/** @type {Policy} */
const NO_RULES = {
  payment_max_minor: null, day_max_minor: null, offline_max_minor: 0,
  allow_payees: [], deny_payees: [], allow_categories: [], deny_categories: [], hours: [], area: null,
};

/** @param {Policy} policy The rules that a template sets. Amounts, named payees and the area stay as the parent chose them. */
const templateRules = ({ allow_categories, hours }) => ({ allow_categories, hours });

/** @param {import("./model.js").Props & { mandate: import("./model.js").Mandate }} props */
export function FamilyRules({ mandate, account, list, go }) {
  const { id, kind, currency, spender } = mandate;
  const [policy, setPolicy] = useState(mandate.policy ?? NO_RULES);
  const [typed, setTyped] = useState({});
  const [names, setNames] = useState(mandate.payee_names);
  const [open, setOpen] = useState("");
  const [isPicking, setPicking] = useState(false);
  const catalogue = useRead("/v1/policy-templates", Boolean(account));
  /** @type {{ templates: { name: string, policy: Policy }[], categories: { name: string }[] }} */
  const { templates, categories } = catalogue.data ?? { templates: [], categories: [] };
  const { isBusy, problem, run, clear } = useAction();
  /** @param {Partial<Policy>} rules */
  const set = (rules) => setPolicy((/** @type {Policy} */ before) => ({ ...before, ...rules }));
  useBackStep(isPicking, () => setPicking(false));
  if (isPicking) {
    /** @param {import("./model.js").Party} payee */
    const picked = (payee) => {
      setNames({ ...names, [payee.account]: payee.name });
      set({ [`${open}_payees`]: [...new Set([...policy[`${open}_payees`], payee.account])] });
      setPicking(false);
    };
    return html`<${Picker} title=${say(`family-rule-${open}`)} list=${list} picked=${picked} back=${() => setPicking(false)} />`;
  }

  /** @param {Cap} cap */
  const capText = (cap) => typed[cap] ?? (policy[`${cap}_max_minor`] === null ? "" : `${policy[`${cap}_max_minor`] / 10 ** Number(decimals(currency))}`);
  /** @param {Cap} cap */
  const readCap = (cap) => (capText(cap).trim() ? readSum(capText(cap), currency) : null);
  const save = run(async () => {
    const caps = { payment_max_minor: readCap("payment"), day_max_minor: readCap("day"), offline_max_minor: readCap("offline") ?? 0 };
    if (kind === "delegation" && Object.values(caps).includes(null)) throw new Error(say("family-needs-caps"));
    if (policy.hours.some((/** @type {any} */ it) => !it.from || !it.to)) throw new Error(say("family-needs-times"));
    await unlock();
    const body = { policy: { ...policy, ...caps }, ...(!id && { to: spender.account, from: account?.account }) };
    go("FamilyMember", { mandate: await change(`${pathOf(mandate)}${id ? "/policy" : ""}`, body) });
  });

  /** @param {Cap} cap */
  const capField = (cap) => html`<label class="small">${say(`family-rule-${cap}`)} (${sign(currency)})
    <input name=${cap} inputmode="decimal" placeholder=${kind === "minor" && cap !== "offline" ? say("family-no-cap") : ""}
      value=${capText(cap)} onInput=${(/** @type {any} */ it) => setTyped({ ...typed, [cap]: it.target.value })} /></label>`;
  /** @param {{ name: string, policy: Policy }} template */
  const templateChip = ({ name, policy: preset }) => {
    const isOn = JSON.stringify(templateRules(preset)) === JSON.stringify(templateRules(policy));
    const caps = {
      payment_max_minor: policy.payment_max_minor ?? preset.payment_max_minor,
      day_max_minor: policy.day_max_minor ?? preset.day_max_minor,
    };
    return chip(say(`family-template-${name}`), isOn, () => set(isOn ? templateRules(NO_RULES) : { ...templateRules(preset), ...caps }));
  };
  const summary = describe({ policy, payee_names: names, currency });
  const groups = categories.map((it) => it.name).filter((it) => kind !== "minor" || it !== "age_restricted");
  /** @type {(rule: keyof typeof summary, Field: unknown) => unknown} */
  const section = (rule, Field) => html`<button class="family-item" aria-expanded=${open === rule} onClick=${() => setOpen(open === rule ? "" : rule)}>
      <span><b>${say(`family-rule-${rule}`)}</b><span class="soft small">${summary[rule] || say(`family-unset-${rule}`)}</span></span>
      <${Icon} name="next" /></button>
    ${open === rule && html`<div class="lines family-fields"><p class="soft small">${say(`family-help-${rule}`)}</p>
      <${Field} policy=${policy} set=${set} side=${rule} groups=${groups} names=${names} add=${() => setPicking(true)} /></div>`}`;
  return html`<section class="screen"><${Bar} title=${say("family-rules-for", spender)} /><div class="body grows" onInput=${clear}>
      <div class="family-chips">${templates.map(templateChip)}</div>
      <div class="steps"><div class="field">${capField("payment")}${capField("day")}</div>
        <p class="soft small">${say(`family-help-caps-${kind}`)}</p></div>
      <div class="note">${section("allow", PayeesField)}${section("deny", PayeesField)}
        ${section("hours", HoursField)}${section("area", AreaField)}</div>
      <div class="steps">${capField("offline")}<p class="soft small">${say("family-offline-holds")} ${say("family-help-offline")}</p></div></div>
    <${Dock}><${Problem} text=${problem || catalogue.problem} />
      <button class="or" onClick=${() => go(id ? "FamilyMember" : "Family", { mandate })}>${say("back")}</button>
      <button class="do" disabled=${isBusy} onClick=${save}>${say(id ? "save" : "family-invite")}</button></${Dock}></section>`;
}
