// Rules for payments, what one would have done last month, and the models that scores may follow.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { patient } from "/desk/api.js";
import { CurrencyLimits } from "/desk/currency-limits.js";
import { useData } from "/desk/data.js";
import { Press } from "/desk/filter.js";
import { Do, Moment, Problem, Title, given } from "/desk/parts.js";
import { modelName } from "/desk/risk.js";
import { savesAll } from "/desk/role.js";
import { Table } from "/desk/table.js";
import { number, say, sentence } from "/desk/words.js";

/** What reads all books: it is asked for by a tap, and forgotten when the question changes. */
function Slow({ path, text, draw }) {
  const [state, setState] = useState({});
  useEffect(() => setState({}), [path]);
  const look = () => {
    setState({ isBusy: true });
    patient.ask(path).then((answer) => setState({ path, answer }), ({ message }) => setState({ message }));
  };
  if (!savesAll()) return null;
  if (state.path === path) return html`<div role="status">${draw(state.answer)}</div>`;
  return html`<${Problem} text=${state.message} /><p><${Press} quiet=${false} act=${() => !state.isBusy && look()}>${state.isBusy ? say("loading") : text}</${Press}></p>`;
}

/** In the form of a rule: what it would have done as it is typed. */
export function Trial({ parts: { rule, threshold, until, above }, route = "trial" }) {
  const count = (key) => ({ name: say(`tried-${key}`), kind: "sum", show: (it) => number(it[key]) });
  const columns = [{ name: say("tried-days"), kind: "main", show: (it) => say(`tried-${it.id}`) }, ...["payments", "disputed", "met", "met_disputed"].map(count)];
  const rows = (trial) => ["online", "phones"].filter((id) => trial[id]).map((id) => ({ id, ...trial[id] }));
  if (rule === "distance") return html`<p class="soft">${say("no-trial")}</p>`;
  return html`<${Slow} path=${at(["risk", route], { rule, threshold, until, above })} text=${say("try-rule")}
    draw=${(trial) => html`<${Table} label=${say("tried-days")} rows=${rows(trial)} columns=${columns} plain />`} />`;
}

/** In the form that switches models. */
export const Comparison = ({ parts: { model } }) => html`<${Slow} path=${at(["risk", "models", model])} text=${say("compare-model")}
  draw=${({ more, less }) => html`<p class="note">${say("compared", { more: number(more), less: number(less) })}</p>`} />`;

export function Rules() {
  const form = ({ kind = "risk-rule", ...it }) => (it.rule === "large" ? to(["do", "risk-large"], { action: it.action }) : to(["do", kind], it));
  const listed = ({ rules, large, flow_rules: flows }) => [...rules, { ...large, rule: "large" }, ...flows.map((it) => ({ ...it, kind: "risk-flow" }))];
  // The amount is left out: saving it would fix one number for all currencies.
  const change = ({ text, above, ...rule }) => html`<${Do} href=${form(rule)}>${say("change-rule")}</${Do}>`;
  const rules = [
    { name: say("field-rule"), kind: "main", show: (it) => html`<b>${say(`rule-${it.rule}`)}</b><br /><span class="soft small">${sentence(it.text)}</span>` },
    { name: say("state"), show: ({ action }) => html`<span class=${action === "off" ? "soft" : "sure"}>${say(`action-${action}`)}</span>` },
    { name: say("can-do"), show: ({ id, ...rule }) => change(rule) },
  ];
  const models = (used) => [
    { name: say("field-model"), kind: "main", show: (it) => sentence(modelName(it.model)) },
    { name: say("when"), show: (it) => it.at && html`<${Moment} at=${it.at} />` },
    { name: say("on-hold-out"), kind: "wide", show: (it) => it.figures && say("model-figures", { auroc: it.figures.auroc.toFixed(2), before: it.before.auroc.toFixed(2), cases: number(it.held_out) }) },
    { name: say("can-do"), show: ({ model }) => (model === used ? html`<span class="sure">● ${say("in-use")}</span>` : html`<${Do} href=${to(["do", "risk-use"], { model })}>${say("deed-risk-use")}</${Do}>`) },
  ];
  return html`<${Title} text=${say("screen-rules")} /><p class="soft">${say("about-rules")}</p>
    ${given(useData(at(["risk"])), (policy) => html`<${Table} label=${say("screen-rules")} rows=${listed(policy).map((it) => ({ ...it, id: it.rule }))} columns=${rules} plain />
      <${CurrencyLimits} />
      <h2>${say("models")}</h2><p class="soft">${say("about-models")}</p>
      <${Table} label=${say("models")} rows=${[{ model: 0 }, ...policy.models].map((it) => ({ ...it, id: it.model }))} columns=${models(policy.model)} plain />`)}`;
}
