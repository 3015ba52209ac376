// What `hundi-gateway doctor` has found. Only the operator can fix most of it, so admins pass it on.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { withLocalTimes } from "/desk/restore.js";
import { whoIsHere } from "/desk/role.js";
import { number, say, sentence } from "/desk/words.js";

/** @typedef {{ check: string, problem: string, fix: string }} Finding */

const REFRESH_MS = 60_000;

/** @param {string} text Backticks enclose commands and settings. */
const format = (text) => withLocalTimes(text).split("`").map((part, index) => (index % 2 ? html`<code>${part}</code>` : part));

/** Nothing while the bank is safe. */
export function Findings() {
  /** @type {Finding[]} */
  const findings = useData(at(["status"]), REFRESH_MS).data?.findings ?? [];
  /** @type {{ role?: string }} */
  const { role } = whoIsHere();
  /** @param {Finding} finding */
  const line = ({ problem, fix }) => html`<li><p>${format(sentence(problem))}</p><p class="soft small">${format(sentence(fix))}</p></li>`;
  return findings.length > 0 && (role === "admin" || role === "auditor") && html`<details class="card findings">
    <summary class="due">${say("doctor-findings", { count: number(findings.length) })}</summary>
    <ul>${findings.map(line)}</ul></details>`;
}
