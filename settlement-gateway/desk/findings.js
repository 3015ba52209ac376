// What `hundi-gateway doctor` has found. Each role sees what it can fix here; admins and auditors also see what the operator must.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { withLocalTimes } from "/desk/restore.js";
import { whoIsHere } from "/desk/role.js";
import { number, say, sentence } from "/desk/words.js";

/** @typedef {{ check: string, problem: string, fix: string, role?: string, action?: string }} Finding */

const REFRESH_MS = 60_000;

/** @param {string} text Backticks enclose commands and settings. */
const format = (text) => withLocalTimes(text).split("`").map((part, index) => (index % 2 ? html`<code>${part}</code>` : part));

/** Nothing while the bank is safe. */
export function Findings() {
  /** @type {{ role?: string }} */
  const { role } = whoIsHere();
  /** @type {Finding[]} */
  const all = useData(at(["status"]), REFRESH_MS).data?.findings ?? [];
  const findings = all.filter((it) => role === "admin" || role === "auditor" || it.role === role);
  /** @param {Finding} finding */
  const line = ({ problem, fix, role, action }) => html`<li><p>${format(sentence(problem))}</p>
    <p class="soft small"><strong>${role ? say("finding-for-role", { role: say(`role-${role}`) }) : say("finding-for-operator")}</strong>
      ${" "}${format(sentence(action ?? fix))}</p></li>`;
  return findings.length > 0 && html`<details class="card findings" open=${role !== "auditor" && findings.some((it) => it.role)}>
    <summary class="due">${say("doctor-findings", { count: number(findings.length) })}</summary>
    <ul>${[...findings.filter((it) => it.role), ...findings.filter((it) => !it.role)].map(line)}</ul></details>`;
}
