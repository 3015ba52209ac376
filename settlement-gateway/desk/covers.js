// Shop cover with its advance, and who answers for a double spend.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Facts, Moment, Offer, given } from "/desk/parts.js";
import { money, say, typedSum } from "/desk/words.js";

/** @typedef {{ offered_minor: number, agreed_minor: number, lent_minor: number, spent_minor: number, is_overdue: boolean }} Advance */
/** @typedef {{ robbed: boolean, blocks_limits: boolean, is_covered: boolean, set_aside_minor: number, owed_minor: number }} Liability */

/** @typedef {{ id: string, account: string, currency: string, frozen: string | null }} Device */
/** @typedef {{ id: string, ceiling_minor: number, per_payer_minor: number, used_minor: number, accept_until: number, present_by: number, advance?: Advance, is_agent: boolean }} Cover */

/** @param {{ device: Device }} props */
export function DeviceCover({ device }) {
  const asked = useData(at(["covers"], { account: device.account }));
  /** @param {{ covers: Cover[] }} page */
  const draw = ({ covers }) => html`<${KnownCover} device=${device} cover=${covers.find((it) => it.id === device.id)} />`;
  return html`${!asked.data && html`<h2>${say("cover")}</h2>`}${given(asked, draw)}`;
}

/** The terms with which the form opens. A payer's usual quarter stays blank, so that it follows a new ceiling. @param {Cover} cover @param {string} currency */
function typedTerms({ ceiling_minor: ceiling, per_payer_minor: perPayer }, currency) {
  return { ceiling_minor: typedSum(ceiling, currency), per_payer_minor: perPayer === Math.floor(ceiling / 4) ? "" : typedSum(perPayer, currency) };
}

/** @param {{ device: Device, cover?: Cover }} props */
function KnownCover({ device: { id: author, currency, frozen }, cover }) {
  if (frozen && !cover) return null;
  const facts = cover && [
    [say("field-ceiling_minor"), money(cover.ceiling_minor, currency)],
    [say("field-per_payer_minor"), money(cover.per_payer_minor, currency)],
    [say("cover-used"), money(cover.used_minor, currency)],
    [say("cover-sales-until"), cover.ceiling_minor > 0 && !frozen && html`<${Moment} at=${cover.accept_until} />`],
    [say("claims-until"), cover.ceiling_minor > 0 && html`<${Moment} at=${cover.present_by} />`],
    [say("field-agent"), cover.is_agent && html`<a href=${to(["villages"])}>${say("agent-position")}</a>`],
  ];
  const isOpen = Boolean(cover?.ceiling_minor) && !frozen;
  return html`<h2>${say("cover")}</h2>${facts ? html`<${Facts} of=${facts} />` : html`<p class="soft">${say("no-cover")}</p>`}
    <p class="buttons"><${Offer} kind="covers" author=${author} ...${cover && typedTerms(cover, currency)} />
      ${cover?.is_agent ? html`<${Offer} kind="covers-unmark" author=${author} />` : isOpen && html`<${Offer} kind="covers-mark" author=${author} />`}</p>
    ${(isOpen || cover?.advance) && html`<${DeviceAdvance} of=${cover?.advance} author=${author} currency=${currency} isOpen=${isOpen} />`}`;
}

/** @param {{ of?: Advance, author: string, currency: string, isOpen: boolean }} props */
function DeviceAdvance({ of, author, currency, isOpen }) {
  const amounts = of && Object.entries({ offered: of.offered_minor, agreed: of.agreed_minor, lent: of.lent_minor, spent: of.spent_minor });
  const facts = amounts?.map(([name, minor]) => [say(`advance-${name}`), money(minor, currency)]);
  return html`<h2>${say("advance")}</h2>${facts ? html`<${Facts} of=${facts} />` : html`<p class="soft">${say("no-advance")}</p>`}
    ${of?.is_overdue && html`<p class="note">${say("advance-overdue")}</p>`}
    <p class="buttons">${isOpen && html`<${Offer} kind="covers-advance" author=${author} advance_minor=${of && typedSum(of.offered_minor, currency)} />`}
      ${of?.is_overdue && html`<${Offer} kind="covers-write-off" author=${author} />`}</p>`;
}

/** @param {string} author @returns {Liability | undefined} */
export const useLiability = (author) => useData(at(["cases", author, "liability"])).data;

/** @param {{ review: { author: string, currency: string }, of?: Liability }} props */
export function CaseLiability({ review: { author, currency }, of }) {
  if (!of) return null;
  if (of.robbed) return html`<p class="note">${say("case-robbed")}</p>`;
  const facts = [[say("case-set-aside"), money(of.set_aside_minor, currency)], [say("case-owed"), money(of.owed_minor, currency)]];
  return html`<${Facts} of=${facts} />${of.blocks_limits && html`<p class="soft">${say("case-blocks")}</p>`}
    <p class="buttons"><${Offer} kind="cases-robbed" author=${author} />
      ${of.blocks_limits && html`<${Offer} kind="cases-unblock" author=${author} />`}</p>`;
}
