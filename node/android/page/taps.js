// Codes that arrive by NFC tap or from another app. They count as not seen by the camera, so they never log anybody in.

import { useEffect, useLayoutEffect, useState } from "/page/vendor/preact.js";
import { onScanned } from "/page/bridge.js";
import { isVoucher } from "/page/claims.js";
import { isPayment } from "/page/codes.js";
import { hold } from "/page/display.js";
import { isReceipt } from "/page/receipts.js";

/** Screens that a tap may replace: nothing is being confirmed or edited on them. */
const IDLE = ["Home", "History", "Aliases", "Evening", "Family", "Limit", "Nearby", "People", "Taken", "Vouchers"];
/**
 * Screens that may show a code to the other phone, whose tag is then close. They accept only payments, receipts and vouchers.
 * From Android 15, a phone reads no tags while it shows a code.
 */
const SHOWING = ["Ask", "Detail", "Poster"];
/** How long a screen that a tap or a link has opened ignores touches, which were aimed at the previous screen. */
const GUARD_MS = 800;
const NOTICE_MS = 5000;

/** @type {((texts: string[]) => void) | null} */
let scanner = null;
/** @type {((texts: string[]) => void) | null} */
let router = null;
/** @type {string[] | null} A code that has arrived before any screen could take it, as when it started the app. */
let queued = null;
/** Whether a tap or a link has arrived since the owner last pressed anything. */
let isUnprompted = Boolean(location.hash);
/** Phones that stay together read the same tag again, which needs no notice. */
let lastOpened = "";
let guardTimer = 0;

function guard() {
  document.body.classList.add("guarded");
  clearTimeout(guardTimer);
  guardTimer = window.setTimeout(() => document.body.classList.remove("guarded"), GUARD_MS);
}

function deliver() {
  const [texts, target] = [queued, scanner ?? router];
  if (!texts || !target) return;
  queued = null;
  isUnprompted = true;
  if (scanner) {
    lastOpened = texts.join("\n");
    guard();
  }
  target(texts);
}

onScanned((text) => {
  // A payment consists of several codes, and messengers put text around them.
  queued = text.match(/HUNDI\*\S+/gi) ?? [text.trim()];
  deliver();
});

document.body.addEventListener("click", () => {
  isUnprompted = false;
  queued = null;
}, { capture: true });

/**
 * Sends taps to an open scanner until the returned function is called. Its camera and paste field may show secrets.
 * @param {(texts: string[]) => void} read
 */
export function attachScanner(read) {
  const release = hold("secret");
  scanner = read;
  deliver();
  return () => {
    if (scanner === read) scanner = null;
    release();
  };
}

/**
 * Routes taps while no scanner is open.
 * @param {string} screen
 * @param {import("../../page/platform.js").Go} go
 * @returns {boolean} Whether one was just ignored.
 */
export function useTaps(screen, go) {
  const [ignored, setIgnored] = useState(0);
  useLayoutEffect(() => {
    if (isUnprompted) guard();
    setIgnored(0);
    router = (texts) => {
      const scanned = texts.join("\n");
      const isMoney = isPayment(scanned) || isReceipt(scanned) || isVoucher(scanned);
      if (IDLE.includes(screen) || (isMoney && SHOWING.includes(screen))) go("Scan", { scanned: (lastOpened = scanned), collects: isMoney });
      else if (scanned !== lastOpened) setIgnored(Date.now());
    };
    deliver();
    return () => { router = null; };
  }, [screen]);
  useEffect(() => {
    const timer = setTimeout(() => setIgnored(0), NOTICE_MS);
    return () => clearTimeout(timer);
  }, [ignored]);
  return ignored > 0;
}
