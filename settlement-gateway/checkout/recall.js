// Gets money back from the payer's phones, when the account has too little online for the order.

import { ask, useAction, useResource } from "/checkout/api.js";
import { Icon, Problem } from "/checkout/parts.js";
import { say } from "/checkout/words.js";
import { html, useEffect } from "/page/vendor/preact.js";
import { money } from "/page/words.js";

/**
 * @typedef {{ id: string, account: string, label?: string, kind?: string, created_at: number | null, frozen?: string, currency: string,
 *   offline_minor: number }} Device
 */

const POLL_MS = 3000;

const day = (/** @type {number} */ seconds) =>
  new Date(seconds * 1000).toLocaleDateString(document.documentElement.lang, { day: "numeric", month: "long" });

function nameOf(/** @type {Device} */ { label, kind, created_at: joined }, /** @type {boolean} */ isOnly) {
  const name = say(kind === "computer" ? "recall-computer" : "recall-phone");
  return label ?? (isOnly || !joined ? name : say("recall-added", { name, day: day(joined) }));
}

/** @param {{ device: Device, name: string, minor: number }} props */
function Phone({ device, name, minor }) {
  const path = `/v1/devices/${device.id}/recall`;
  /** @type {{ data?: { status: string, back_by: number }, refresh: () => Promise<void> }} */
  const { data: recall, refresh } = useResource(path, () => POLL_MS);
  const { run, isBusy, error } = useAction();
  const parts = { name, sum: money(device.offline_minor, device.currency) };
  const request = () => ask(path, { keep_online_minor: minor }).then(refresh);
  if (device.frozen) return html`<p class="soft">${say("recall-frozen", parts)}</p>`;
  if (recall?.status === "pending") {
    return html`<p class="note" role="status"><b class="waiting"><${Icon} name="wait" />${say("recall-waiting", parts)}</b>
      ${say("recall-pending", { ...parts, day: day(recall.back_by) })}</p>`;
  }
  return html`<${Problem} error=${error} />
    <button type="button" class="do" aria-disabled=${isBusy} onClick=${run(request)}>${say("recall", parts)}</button>`;
}

/** @param {{ account: string, minor: number, reload: () => Promise<void> }} props `reload` reads the account's balance again. */
export function Recall({ account, minor, reload }) {
  /** @type {{ data?: { devices: Device[] } }} */
  const { data } = useResource("/v1/devices", () => POLL_MS);
  const devices = data?.devices.filter((it) => it.account === account && it.offline_minor > 0) ?? [];
  useEffect(() => {
    if (data) reload();
  }, [data]);
  return devices.map((it) => html`<${Phone} key=${it.id} device=${it} name=${nameOf(it, devices.length === 1)} minor=${minor} />`);
}
