// Rail cases: the open and closed differences with providers, and the forms that resolve them.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Choose, Filter } from "/desk/filter.js";
import { Do, Exact, Facts, Moment, given, short } from "/desk/parts.js";
import { PAGE_MAX, REFRESH_MS, useOpenCases, useRails } from "/desk/rails/state.js";
import { refine } from "/desk/route.js";
import { Parts } from "/desk/table.js";
import { dateOf } from "/desk/when.js";
import { number, say, sayMany, typedSum } from "/desk/words.js";

/** @import { Place, RailCase } from "/desk/rails/state.js" */

/** The step of its payment that corrects each type of case. @type {Record<string, string | undefined>} */
const STEPS = {
  paid_at_provider_only: "reinstatement", return_undone: "reinstatement", paid_at_bank_only: "reversal",
  refund_not_booked: "refund", chargeback_not_booked: "chargeback",
};
/** The types that a loss under the case's reference can explain. */
const LOSSES = ["amount", "duplicate", "paid_on_other_rail"];

/** Returns the form that corrects a case and its prefilled values, if there is one. @param {RailCase} it */
function remedy({ type, rail, reference, payment, ...it }) {
  const currency = it.provider_currency ?? it.bank_currency;
  // The day on which the difference appeared, which the provider's statement may correct.
  const dated = { value_date: dateOf(it.updated_at) };
  if (it.is_under_review) return { kind: "external-resolve", query: { external: payment } };
  if (STEPS[type]) return { kind: "external-step", query: { external: payment, type: STEPS[type], ...dated } };
  if (LOSSES.includes(type) || type === "unknown_to_bank") {
    /** @param {number | null} minor */
    const typed = (minor) => (minor && currency ? typedSum(minor, currency) : undefined);
    const known = { type: it.booking_type ?? (LOSSES.includes(type) ? "loss" : undefined), amount_minor: typed(it.booking_minor), charge_minor: typed(it.charge_minor) };
    return { kind: "rail-booking", query: { rail, currency, ...known, provider_reference: reference, ...dated } };
  }
  return type === "balance" ? { kind: "rail-booking", query: { rail, currency, ...dated } } : null;
}

/** @param {RailCase} it */
const title = (it) => `${it.rail}: ${say(`difference-${it.type}`)}`;

/** @param {{ of: RailCase }} props */
function CaseCard({ of: it }) {
  // Members have no provider account, and their payments no later steps.
  const isBookable = !useRails().memberRails.includes(it.rail);
  const form = (isBookable || it.is_under_review) && remedy(it);
  return html`<section class="card"><h2>${title(it)}</h2><p>${it.description}</p>
    <${Facts} of=${[
      [say("difference-found"), html`<${Moment} at=${it.type === "balance" ? it.updated_at : it.created_at} />`],
      [say("difference-reference"), it.type !== "balance" && it.reference && html`<${Exact} text=${it.reference} />`],
      [say("difference-payment"), it.payment && html`<a href=${to(["external", it.payment])}>${short(it.payment)}</a>`],
      [say("difference-payee"), it.payee],
      [say("difference-message"), it.provider_message],
      [say("difference-closed"), it.closed_at && html`<${Moment} at=${it.closed_at} /> ${it.closed_by}`],
      [say("why-column"), it.reason],
    ]} />
    ${it.status === "open" && html`<p class="note">${it.next_step}</p>
      <p class="buttons">${form && html`<${Do} main href=${to(["do", form.kind], form.query)}>${say(`deed-${form.kind}`)}</${Do}>`}
        <${Do} href=${to(["do", "difference-close"], { rail_case: it.id })}>${say("deed-difference-close")}</${Do}></p>`}</section>`;
}

/** @param {{ place: Place }} props */
export function CasesTab({ place }) {
  const status = place.query.status === "closed" ? "closed" : "open";
  const list = useData(at(["rail-cases"], { status, after: place.query.before, limit: PAGE_MAX }), REFRESH_MS);
  /** @param {{ cases: RailCase[], next?: string }} page */
  const draw = ({ cases, next }) => html`${cases.length === 0 && html`<p class="soft empty">${say(`differences-none-${status}`)}</p>`}
    <div class="stack">${cases.map((it) => html`<${CaseCard} key=${it.id} of=${it} />`)}</div><${Parts} place=${place} next=${next} />`;
  return html`<p class="soft">${say("about-differences")}</p>
    <${Filter}><${Choose} label=${say("state")} value=${status} options=${["open", "closed"].map((it) => [it, say(`differences-${it}`)])}
      change=${(/** @type {string} */ it) => refine(place.path, { status: it })} /></${Filter}>
    ${given(list, draw)}`;
}

/** Describes the case that a change request is about. @param {{ id: string }} props */
export function CaseLine({ id }) {
  /** @type {RailCase | undefined} */
  const found = useData(at(["rail-cases", id])).data;
  return found ? html`<b>${title(found)}</b><br />${found.description}` : short(id);
}

/** Names the open cases to whoever closes a day. */
export function OpenCases() {
  /** @type {{ cases: RailCase[], next?: string } | undefined} */
  const page = useOpenCases().data;
  if (!page?.cases.length) return null;
  const count = page.cases.length;
  return html`<div class="note doubt"><p><b>${page.next ? say("differences-open-many", { count: number(count) }) : sayMany("differences-still-open", count)}</b> ${say("differences-outlast-day")}</p>
    <ul>${page.cases.map((it) => html`<li key=${it.id}><a href=${to(["rails", "cases"])}>${title(it)}</a>. ${it.description}</li>`)}</ul></div>`;
}
