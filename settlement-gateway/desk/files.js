// Files that go in and out: what a phone has exported, everybody's accounts for bad days, and the bank's records for a rebuild.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { Facts, Offer } from "/desk/parts.js";
import { SaveFile } from "/desk/save-file.js";
import { TakeFile } from "/desk/take-file.js";
import { today } from "/desk/when.js";
import { number, say } from "/desk/words.js";

const Found = ({ items, entries, whole }) => html`<${Facts} of=${[[say("items"), number(items)], [say("items-of-payments"), number(entries)]]} />
  ${!whole && html`<p class="note doubt">${say("items-cut")}</p>`}`;

export function Files({ me }) {
  // What has everybody's names in it, and what serves machines, is for admins.
  const forAdmins = () => html`<section class="card"><h2>${say("field-accounts-file")}</h2><p class="soft">${say("about-accounts-export")}</p>
      <p class="buttons"><${Offer} kind="accounts-export" /></p></section>
    <section class="card"><h2>${say("records")}</h2><p class="soft">${say("about-records")}</p>
      <p class="buttons"><${SaveFile} path=${at(["records"])} name="bank-${today()}.hundi" text=${say("save-all-records")} /></p></section>`;
  if (me.role === "auditor") return html`<p class="soft">${say("only-reads")}</p>`;
  return html`<${TakeFile} kind="entries-take" me=${me}>${(found) => html`<${Found} ...${found} />`}</${TakeFile}>
    ${me.role === "admin" && html`<div class="pair">${forAdmins()}</div>`}`;
}
