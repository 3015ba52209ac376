// How current the list of stopped phones is. Without a network, that list is all that keeps a shop from accepting a stolen phone.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Icon } from "/page/parts.js";
import { bankNow } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { ago, say } from "/page/words.js";

/** The list is dated by the bank's last bulletin, by default one a minute, so even a current list has an age. */
const CURRENT_S = 5 * 60;
const STALE_S = 86_400;
/** A list that is dated further in the future shows that the clock is wrong, and may have any age. */
const CLOCK_SKEW_S = 3600;
/** How long a connected device may take to update the list before it warns: two sync intervals. */
const UPDATE_TIMEOUT_MS = 30_000;

/**
 * @typedef {{ live: number, as_of: number | null }} Alerts
 * @typedef {{ text: string, advice?: string }} Freshness It is a warning if it has `advice`.
 */

/**
 * @param {number | null} asOf In Unix seconds, by the bank's clock.
 * @param {boolean} isConnected
 * @returns {Freshness}
 */
function describe(asOf, isConnected) {
  // A web page cannot sync with other phones.
  const advice = say(isConnected ? "alerts-wait" : platform.isMeshNode ? "alerts-meet" : "alerts-connect");
  if (asOf === null) return { text: say("alerts-incomplete"), advice };
  const age = bankNow() - asOf;
  if (age < -CLOCK_SKEW_S) return { text: say("alerts-undated"), advice: say("alerts-clock") };
  if (age < CURRENT_S) return { text: say("alerts-current") };
  return age > STALE_S ? { text: say("alerts-stale", { ago: ago(age) }), advice } : { text: say("alerts-recent", { ago: ago(age) }) };
}

/**
 * @param {Alerts | undefined} alerts The answer of `GET /v1/alerts`, if there is one.
 * @param {boolean} isConnected Whether the bank is reached, or the link to it is just opening.
 * @returns {Freshness | undefined}
 */
export function useFreshness(alerts, isConnected) {
  const freshness = alerts && describe(alerts.as_of, isConnected);
  const isUpdating = isConnected && Boolean(freshness?.advice);
  const [isOverdue, setOverdue] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setOverdue(isUpdating), isUpdating ? UPDATE_TIMEOUT_MS : 0);
    return () => clearTimeout(timer);
  }, [isUpdating]);
  return isUpdating && !isOverdue ? { text: say("alerts-updating") } : freshness;
}

/** @param {{ freshness?: Freshness }} props Only the warning is announced: the quiet line changes every minute. */
export function AlertsAge({ freshness }) {
  if (!freshness) return null;
  const { text, advice } = freshness;
  if (!advice) return html`<p key="quiet" class="alerts"><${Icon} name="list" />${text}</p>`;
  return html`<p key="warning" class="alerts stale" role="status"><${Icon} name="warning" /><span><b>${text}</b> ${advice}</span></p>`;
}
