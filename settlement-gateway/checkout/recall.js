// Gets money back from the payer's phones, when the account has too little online for the order.

import { ask, useAction, useResource } from "/checkout/api.js";
import { Problem } from "/checkout/parts.js";
import { say } from "/checkout/words.js";
import { html, useEffect, useState } from "/page/vendor/preact.js";
import { money } from "/page/words.js";

/** @typedef {{ author: string, account: string, label?: string, frozen?: string, currency: string, offline_minor: number }} Device */

const POLL_MS = 3000;

const day = (/** @type {number} */ seconds) =>
  new Date(seconds * 1000).toLocaleDateString(document.documentElement.lang, { day: "numeric", month: "long" });

/** @param {{ device: Device, minor: number }} props */
function Phone({ device, minor }) {
  const [recall, setRecall] = useState();
  const { run, isBusy, error } = useAction();
  const parts = { name: device.label ?? say("recall-phone", { digits: device.author.slice(-4) }), sum: money(device.offline_minor, device.currency) };
  const request = () => ask(`/v1/devices/${device.author}/recall`, { keep_online_minor: minor }).then(setRecall);
  if (device.frozen) return html`<p class="soft">${say("recall-frozen", parts)}</p>`;
  if (recall?.back_by) return html`<p class="note" role="status">${say("recall-pending", { ...parts, day: day(recall.back_by) })}</p>`;
  return html`<${Problem} error=${error} />
    <button type="button" class="or" aria-disabled=${isBusy} onClick=${run(request)}>${say("recall", parts)}</button>`;
}

/** @param {{ account: string, minor: number, reload: () => Promise<void> }} props `reload` reads the account's balance again. */
export function Recall({ account, minor, reload }) {
  /** @type {{ data?: { devices: Device[] } }} */
  const { data } = useResource("/v1/devices", () => POLL_MS);
  const devices = data?.devices.filter((it) => it.account === account && it.offline_minor > 0) ?? [];
  useEffect(() => {
    if (data) reload();
  }, [data]);
  return devices.map((it) => html`<${Phone} key=${it.author} device=${it} minor=${minor} />`);
}
