// Guardians: what they allow, and what that leaves of a limit; and what a phone can pay all the same for some days.

import { html } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { moment, now } from "/desk/when.js";
import { decimals, money, say } from "/desk/words.js";

/** What a guardian allows, in a few words; none where only the bank bounds it. */
export function allows({ is_stopped: isStopped, payment_max: once, day_max: day }, currency) {
  if (isStopped) return say("stopped-by-guardian");
  const bound = (name, major) => major !== null && say(name, { sum: money(major * 10 ** decimals(currency), currency) });
  return [bound("allows-once", once), bound("allows-day", day)].filter(Boolean).join(", ");
}

/** A guardian or a ward by name, with what the one allows the other. */
export const bounded = ({ name, allowance }, currency) => [name, allows(allowance, currency)].filter(Boolean).join(" · ");

/** Said before somebody sets a limit: the guardian may allow less. */
export function GuardianOf({ owner: { account, currency } }) {
  const guardian = useData(at(["holders"], { account })).data?.holders[0]?.guardian;
  return guardian && allows(guardian.allowance, currency) && html`<p class="note doubt" role="status">${say("guardian-bounds", { guardian: bounded(guardian, currency) })}</p>`;
}

/**
 * What a device can pay by the parts of a limit that it had before somebody lowered that, and until when. Nothing where that is no more
 * than the limit. Only stopping the device takes it back.
 */
export function earlier({ standing, frozen, currency, grants }) {
  // The first part lets the device take part, and promises nothing.
  const open = grants.filter((it) => it.serial > 0 && !it.closed && !it.ended && it.expiry >= now());
  const minor = open.reduce((sum, it) => sum + it.limit_minor - it.settled_minor, 0);
  if (!standing || frozen || minor <= standing.in_force_minor) return null;
  return { sum: money(minor, currency), until: moment(Math.max(...open.map((it) => it.expiry))) };
}

/** Deeds that set a limit, the second one that of an invitation. */
const LIMITS = ["limits", "invitations-confirm"];

/** The device whose limit a deed has set, with what holds of that; otherwise nothing. */
export function useLimited(kind, { status, answer }) {
  const isSet = status === "done" && LIMITS.includes(kind);
  const device = useData(isSet && !answer.standing && answer.author ? at(["grants", answer.author]) : null).data ?? answer;
  return isSet && device.standing && device;
}

/** What holds of it, where that is not what was set. */
export function Holds({ device }) {
  const { currency, standing } = device;
  const { guardian, in_force_minor: minor } = standing;
  const more = earlier(device);
  return html`${guardian && html`<p>${guardian.is_stopped ? say("bound-stopped") : say("bound", { allows: allows(guardian, currency), sum: money(minor, currency) })}</p>`}
    ${more && html`<p>${say("still-pays-why", more)}</p>`}`;
}
