// The customer's own vouchers. Their codes are money, so they are kept in an encrypted table.

import { openTable } from "/page/records.js";

/** The vouchers, and the signatures of bound ones. Earlier releases used these keys in `localStorage`. */
export const [OWN, SIGNED] = ["vouchers", "vouchers-signed"];

const table = openTable("sheets", "own-vouchers");

/**
 * Returns a list, after applying `change` to it.
 * @param {string} id
 * @param {(items: any[]) => any[]} [change]
 * @returns {Promise<any[]>}
 */
export const stored = async (id, change) => await navigator.locks.request("own-vouchers", async () => {
  const [saved, legacy] = [/** @type {any[]} */ ((await table.get(id))?.items ?? []), localStorage.getItem(id)];
  const unmoved = JSON.parse(legacy ?? "[]").filter((/** @type {any} */ it) => !saved.some(({ sheet }) => sheet === it.sheet));
  const items = (change ?? ((it) => it))([...saved, ...unmoved]);
  if (change) await table.write([{ id, items }]);
  // With full storage, the earlier copy stays readable.
  const isMoved = legacy && (change || await table.write([{ id, items }]).then(() => true, () => false));
  if (isMoved) localStorage.removeItem(id);
  return items;
});
