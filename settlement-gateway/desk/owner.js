// Whose account or device something is about.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { short } from "/desk/parts.js";
import { say } from "/desk/words.js";

/** The account of that number, the one that a device belongs to, or the first of whoever logs in. A `stranger` has none at this bank. */
export function useOwner({ account, author, holder }, every) {
  const device = useData(!account && author ? at(["grants", author]) : null);
  // Whoever has only applied has no account yet.
  const applied = useData(holder && !account ? at(["holders"]) : null).data?.holders;
  const number = account ?? device.data?.account ?? (applied?.every((it) => it.id !== holder) ? holder : undefined);
  const asked = useData(number ? at(["accounts", number]) : null, every);
  return { ...asked, problem: asked.problem ?? device.problem, isStranger: device.problem?.status >= 400 };
}

/** What the bank calls a device, otherwise the beginning of its number. */
export const deviceName = (author, owner) => owner?.labels?.[author] || say("device-number", { number: short(author) });

/** A customer's name, as a link to the page about them. */
export function Customer({ account, author, numbered }) {
  const { data: owner } = useOwner({ account, author });
  if (!owner) return html`<span class="soft">${short(account ?? author)}</span>`;
  return html`<a href=${to(["customers", owner.account])}>${owner.name}</a>${numbered && html` <span class="soft sum">${owner.number}</span>`}`;
}
