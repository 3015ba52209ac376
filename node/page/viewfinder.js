// A small camera beside a sale's code, so that the shop reads the payment without a tap.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { look } from "/page/scan.js";

/** How long it stays on. A forgotten sale must not drain the battery. */
const ON_MS = 120_000;

/**
 * Runs only if the camera is already allowed, so that no question covers the code.
 * @param {{ read: (text: string) => Promise<unknown> }} props Gets one code at a time, and returns true when it has had enough.
 */
export function Viewfinder({ read }) {
  const video = useRef(null);
  const [isOn, setOn] = useState(false);
  useEffect(() => {
    const camera = { name: /** @type {PermissionName} */ ("camera") };
    navigator.permissions?.query(camera).then(({ state }) => setOn(state === "granted"), () => {});
  }, []);
  useEffect(() => {
    if (!isOn) return;
    let [isWanted, isBusy, previous, stop] = [true, false, "", () => {}];
    const end = () => {
      isWanted = false;
      stop();
      setOn(false);
    };
    const found = async (/** @type {string} */ text) => {
      if (isBusy || text === previous) return;
      [isBusy, previous] = [true, text];
      if (await read(text)) end();
      isBusy = false;
    };
    const start = async () => {
      stop = await look(video.current, found);
      if (!isWanted) stop();
    };
    start().catch(end);
    const timer = setTimeout(end, ON_MS);
    return () => {
      clearTimeout(timer);
      end();
    };
  }, [isOn]);
  return isOn && html`<div class="viewfinder"><video ref=${video} playsinline muted></video></div>`;
}
