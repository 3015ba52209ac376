// Reports the file and line in which the page first breaks, through the node. Messages are left out: they may quote names and amounts.

import { callNode } from "/page/bridge.js";

let isReported = false;

/** @param {unknown} error A refusal or a missing permission is not a crash. */
function report(error) {
  if (isReported || !(error instanceof Error) || error instanceof DOMException || "status" in error) return;
  isReported = true;
  const places = [...String(error.stack).matchAll(/\/page\/([a-z/-]+\.js:\d+)/g)].map(([, place]) => place);
  callNode("/app/crash", { place: places.find((it) => !it.startsWith("vendor")) }).catch(() => {});
}

addEventListener("error", ({ error }) => report(error));
addEventListener("unhandledrejection", ({ reason }) => report(reason));
