// Shop cover: how much of its offline sales the bank guarantees, and whether the shop takes others.

import { html, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { Icon } from "/page/parts.js";
import { lastDay, money, say } from "/page/words.js";

/**
 * @typedef {{ active: boolean, currency: string | null, ceiling_minor: number, per_payer_minor: number, used_minor: number,
 *   left_minor: number, next_sale_minor: number, accept_until: number, guaranteed_only: boolean, advance_offered_minor: number,
 *   advance_minor: number, advance_pending: boolean, advance_withdrawn: boolean, agent: boolean }} Cover
 */

const ANSWERED = "advance-answered";

/** @param {Cover} [cover] Whether the bank offers a larger advance than the owner has agreed to or declined. */
export const offersAdvance = (cover) => cover && cover.advance_offered_minor > Math.max(cover.advance_minor, Number(storage.getItem(ANSWERED)));

/** @param {Cover} cover Hides the card for this offer. */
export const putOffAdvance = (cover) => storage.setItem(ANSWERED, String(cover.advance_offered_minor));

/**
 * Says how large a sale is guaranteed, and warns if `minor` is more. A wallet without cover shows nothing.
 * @param {{ cover?: Cover, minor?: number }} props
 */
export function CoverLeft({ cover, minor = 0 }) {
  if (!cover?.ceiling_minor && !cover?.guaranteed_only) return null;
  const most = cover.next_sale_minor;
  const isBeyond = most === 0 || minor > most;
  const beyond = cover.guaranteed_only ? "cover-refuses" : "cover-beyond";
  const text = most > 0 ? say(isBeyond ? beyond : "cover-next", { sum: money(most, cover.currency) }) : say("cover-none");
  return html`<p class="small guarantee ${isBeyond ? "" : "soft"}"><${Icon} name=${isBeyond ? "warning" : "shield"} />${text}</p>`;
}

/** @param {{ cover?: Cover, look: () => Promise<void> }} props */
export function CoverSettings({ cover, look }) {
  const [problem, setProblem] = useState("");
  if (!cover?.ceiling_minor && !cover?.guaranteed_only) return null;
  const sum = (/** @type {number} */ minor) => money(minor, cover.currency);
  const terms = () => say("cover-terms", { left: sum(cover.left_minor), all: sum(cover.ceiling_minor), each: sum(cover.per_payer_minor), day: lastDay(cover.accept_until) });
  const choose = (/** @type {{ target: HTMLInputElement }} */ { target }) =>
    ask("/v1/cover", { guaranteed_only: target.checked }).then(look, (/** @type {Error} */ refused) => setProblem(refused.message));
  return html`<div class="steps"><h2>${say("cover")}</h2><p>${cover.active ? terms() : say("cover-ended")}</p>
    ${cover.used_minor > 0 && html`<p class="small">${say("cover-used", { sum: sum(cover.used_minor) })}</p>`}
    <label class="tick"><input type="checkbox" defaultChecked=${cover.guaranteed_only} onChange=${choose} />${say("cover-only")}</label><${Problem} text=${problem} /></div>`;
}
