// How far a payment is: marks, words for whoever calls, and by when there is more to say.

import { html } from "/page/vendor/preact.js";
import { has, say } from "/desk/words.js";

/** The marks of the wallet, so that staff and caller speak of the same. */
const MARKS = { settled: ["●●●", "sure"], submitted: ["◔", "wait"], header_only: ["◔", "wait"], contested: ["!", "wait"], provisional: ["!", "wait"], held: ["◔", "wait"], owed: ["!", "wait"], owed_held: ["!", "wait"], owed_back: ["!", "wait"] };

/** Whether a review decides it. */
export const isReviewed = (standing) => standing === "contested" || standing === "provisional";

/** The standing of a payment that was held for a review, unless it was paid. */
export const reviewed = (state) => (state === "held" ? state : state && state !== "released" ? "unreleased" : undefined);

/** The standing of an offline payment. One that staff have denied has the outcome of any other that no limit covers. */
export const standingOf = ({ standing, status_reason: reason }) => (reason === "declined" && standing.startsWith("rejected") ? "rejected_denied" : reason === "debt" && standing === "contested" ? "owed" : standing);

/** Whether something is still to come. */
export const isOpen = (standing) => standing !== "settled" && standing in MARKS;

/** What is said of a standing: its own text, or that of all that are like it. */
export function told(what, standing, parts) {
  const name = [standing, standing.split("_")[0]].map((it) => `${what}-${it}`).find(has);
  return name ? say(name, parts) : "";
}

/** Marks, and the words for them beside. */
export function Standing({ of }) {
  const [marks, kind] = MARKS[of] ?? ["✕", ""];
  return html`<span class="standing ${kind}"><span class="marks" aria-hidden="true">${marks}</span> ${told("standing", of) || of}</span>`;
}
