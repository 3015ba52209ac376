// Two customers beside each other, for whoever makes one of them.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Table } from "/desk/table.js";
import { say } from "/desk/words.js";

const FIELDS = ["member_number", "relative", "phone", "email", "address", "born", "document", "main_number"];

export function Both({ stays, goes }) {
  const [one, other] = [stays, goes].map((account) => useData(account ? at(["accounts", account, "details"]) : null).data);
  if (!one || !other) return null;
  const columns = [
    { name: say("what"), kind: "main", show: ({ id }) => html`${say(`field-${id}`)} ${one[id] && other[id] && one[id] !== other[id] && html`<b class="wrong">${say("differs")}</b>`}` },
    { name: say("merge-stays"), kind: "named", show: ({ id }) => one[id] },
    { name: say("merge-other"), kind: "named", show: ({ id }) => other[id] },
  ];
  return html`<${Table} label=${say("part-details")} rows=${FIELDS.filter((id) => one[id] || other[id]).map((id) => ({ id }))} columns=${columns} empty=${say("merge-nothing-known")} plain />`;
}
