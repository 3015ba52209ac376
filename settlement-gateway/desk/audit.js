// An audit of the books. With many payments it takes minutes, and goes on while somebody looks at something else here.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { patient } from "/desk/api.js";
import { Choose, Filter } from "/desk/filter.js";
import { Exact, Facts, Problem } from "/desk/parts.js";
import { savesAll } from "/desk/role.js";
import { SaveFile } from "/desk/save-file.js";
import { periods } from "/desk/statement.js";
import { clock, month, now } from "/desk/when.js";
import { number, say } from "/desk/words.js";

const CHANGED = "audited";

/** The one that runs, or the last one. */
let audit = {};

function become(next) {
  audit = next;
  dispatchEvent(new Event(CHANGED));
}

async function run() {
  if (audit.isRunning) return;
  become({ isRunning: true });
  await patient.ask(at(["audit"])).then((found) => become({ found, at: now() }), (refused) => become({ problem: refused.message }));
}

function Found({ found, at }) {
  const sum = (name) => [say(`audit-${name}`), number(found[name])];
  return html`<p class=${found.ok ? "sure" : "wrong"} role="status"><b>${say(found.ok ? "audit-ok" : "audit-wrong")}</b> ${say("as-of", { time: clock(at) })}</p>
    ${found.findings.map((text) => html`<${Problem} text=${text} />`)}
    <${Facts} of=${[sum("events"), sum("transactions"), sum("entries"), sum("settled"), [say("audit-head"), html`<${Exact} text=${found.head} />`]]} />`;
}

/** One file with all that an auditor asks for. */
function ForAuditor() {
  const { months, years } = periods();
  const [period, choose] = useState(months[1]);
  const options = [...months.map((it) => [it, month(`${it}-01`)]), ...years.map((it) => [it, say("year", { year: it })])];
  return html`<section class="card narrow"><h2>${say("for-auditor")}</h2><p class="soft">${say("about-for-auditor")}</p>
    <${Filter}><${Choose} label=${say("period")} value=${period} options=${options} change=${choose} />
      <${SaveFile} main path=${at(["audit", `${period}.xlsx`])} name="audit-${period}.xlsx" text=${say("save-for-auditor")} /></${Filter}></section>`;
}

export function Audit() {
  const [, redraw] = useState(0);
  useEffect(() => {
    const look = () => redraw((it) => it + 1);
    addEventListener(CHANGED, look);
    return () => removeEventListener(CHANGED, look);
  }, []);
  const { isRunning, found, problem } = audit;
  return html`${savesAll() && html`<${ForAuditor} />`}<section class="card narrow"><h2>${say("books-audit")}</h2><p class="soft">${say("about-audit")}</p>
    <${Problem} text=${problem} />
    ${found && html`<${Found} ...${audit} />`}
    ${isRunning && html`<p role="status">${say("audit-runs")}</p>`}
    <p class="buttons"><button class="do" aria-disabled=${Boolean(isRunning)} onClick=${run}>${say("audit-now")}</button></p></section>`;
}
