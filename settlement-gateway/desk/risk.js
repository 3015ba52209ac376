// A customer's score and limit with their reasons, and reviews of payments.

import { html } from "/page/vendor/preact.js";
import { whyLimit } from "/page/why.js";
import { at, to } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { Mandates } from "/desk/mandates.js";
import { Customer, deviceName } from "/desk/owner.js";
import { Do, Facts, Moment, Offer, given } from "/desk/parts.js";
import { Table } from "/desk/table.js";
import { money, say, sentence } from "/desk/words.js";

const EVERY_MS = 10_000;

/** What a model is called. */
export const modelName = (model) => say(model ? "model-number" : "model-usual", { model });

/** Points with their sign. */
export const signed = (points) => (points > 0 ? `+${points}` : `${points}`.replace("-", "−"));

const why = ({ rules, note }) => sentence([...rules.map((it) => it.text), note].filter(Boolean).join("; "));

const Why = (review) => html`<span class="soft">${review.complainant && html`<${Customer} account=${review.complainant} />: `}${why(review)}</span>`;

function What({ matter, payment }) {
  const sum = payment && html`<a href=${to(["payments", payment.id])}>${money(payment.amount_minor, payment.currency)}</a>`;
  return html`${say(`matter-${matter}`)}${sum && html`: ${sum}`} ${payment?.to && html`${say("way-out")} <${Customer} account=${payment.to} />`}`;
}

/** The review that a deed is about. */
export function Reviewed({ id }) {
  const review = useData(at(["reviews", id])).data;
  return review && html`<${What} ...${review} /><br /><${Why} ...${review} />`;
}

function State({ matter, status, expires_at: until, payment, refund }) {
  return html`${say(`${matter === "held" ? "held" : "mark"}-is-${status}`)} ${status === "open" && until && html`<${Moment} at=${until} />`}
    ${refund && html`<br /><a href=${to(["payments", refund.id])}>${say("dispute-refunded", { sum: money(refund.amount_minor, payment.currency) })}</a>`}`;
}

/** The decisions that are left. A dispute that has refunded its payment is final. */
function Decisions({ id, account, matter, status, payment, refund }) {
  const offer = (verb) => html`<${Offer} kind="reviews-${verb}" review=${id} account=${account} />`;
  const [isOpen, isHeld] = [status === "open", matter === "held"];
  const mayRefund = matter === "dispute" && payment && !refund;
  return html`<span class="buttons">${(isOpen || (status === "confirmed" && !isHeld)) && !refund && offer(isHeld ? "release" : "clear")}
    ${isOpen && offer(isHeld ? "refuse" : mayRefund ? "refund" : "confirm")}</span>`;
}

/** A complaint's dispute: whom it is against, how it stands, and its decisions. */
export function Disputed({ id }) {
  const review = useData(at(["reviews", id]), EVERY_MS).data;
  return review && html`<p><${What} ...${review} /> ${say("dispute-is-against")} <${Customer} account=${review.account} /><br /><${State} ...${review} /></p><p><${Decisions} ...${review} /></p>`;
}

/** Those that are open, or all of one account. */
export function ReviewList({ account }) {
  const columns = [
    ...(account ? [] : [{ name: say("customer"), kind: "main", show: (it) => html`<a href=${to(["customers", it.account, "risk"])}>${it.name}</a>` }]),
    { name: say("opened"), show: (it) => html`<${Moment} at=${it.created_at} />` },
    { name: say("field-review"), kind: "wide", show: (it) => html`<${What} ...${it} /><br /><${Why} ...${it} />` },
    { name: say("state"), kind: "wide", show: (it) => html`<${State} ...${it} />` },
    { name: say("can-do"), kind: "wide", show: (it) => html`<${Decisions} ...${it} />` },
  ];
  return given(useData(at(["reviews"], { account }), EVERY_MS), ({ reviews }) => html`<${Table} label=${say("payment-reviews")} rows=${reviews} columns=${columns} empty=${say(account ? "no-marks" : "nothing-to-review")} />`);
}

export function Risk({ owner }) {
  const { account, currency } = owner;
  const columns = [{ name: say("bank-knows"), kind: "main", show: (it) => sentence(it.text) }, { name: say("points"), kind: "sum", show: (it) => signed(it.points) }];
  const device = ({ author, limit_minor: minor, by_score: byScore }) => [deviceName(author, owner), html`${money(minor, currency)}, ${say(byScore ? "by-score" : "by-hand")}
    ${!byScore && html` <${Do} href=${to(["do", "limits"], { author, limit_minor: "" })}>${say("follow-score")}</${Do}>`}`];
  const rows = ({ base, inputs }) => [...(base ? [{ text: say("everybody"), points: base }] : []), ...inputs].map((it, id) => ({ ...it, id }));
  return html`${given(useData(at(["accounts", account, "risk"]), EVERY_MS), (risk) => html`
      <p class="lead">“${whyLimit(risk)}”</p>${!risk.devices.some((it) => it.by_score) && html`<p class="note">${say("none-by-score")}</p>`}
      <${Facts} of=${[[say("score"), say("score-is", { score: risk.score, model: modelName(risk.model) })], ...risk.devices.map(device), [say("field-place"), risk.place]]} />
      ${risk.devices.length > 0 && html`<p class="soft">${say("limit-stays")}</p>`}
      <p class="buttons"><${Offer} kind="accounts-dispute" account=${account} /><${Offer} kind="accounts-flag" account=${account} /><${Offer} kind="accounts-place" account=${account} place=${risk.place} /></p>
      <h2>${say("screen-reviews")}</h2><${ReviewList} account=${account} />
      <${Mandates} account=${account} />
      <h2>${say("points")}</h2><p class="soft">${say("about-points")}</p><${Table} label=${say("points")} rows=${rows(risk)} columns=${columns} plain />`)}`;
}
