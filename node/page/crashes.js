// Tells the bank how often a page is opened, and in which file and line it breaks. Messages stay here: they may have names and sums.

const page = location.pathname.match(/^\/(desk|counter)/)?.[1] ?? "wallet";
const KEPT = `crashes.${page}`;
/** What somebody waits for comes first, milliseconds. */
const PAUSE = 5000;
/** So much waits for a network. */
const MOST = 100;

let [hasBroken, timer] = [false, 0];

/** Changes what the bank has not been told yet. A browser that keeps nothing tells nothing. */
function keep(change) {
  try {
    const untold = JSON.parse(localStorage.getItem(KEPT)) ?? { visits: 0, crashes: [] };
    localStorage.setItem(KEPT, JSON.stringify(change(untold)));
    return untold;
  } catch {
    return null;
  }
}

const add = (more) => keep(({ visits, crashes }) => ({ visits: Math.min(MOST, visits + more.visits), crashes: [...crashes, ...more.crashes].slice(0, MOST) }));

async function tell() {
  const told = keep(() => null);
  if (!told?.visits && !told?.crashes.length) return;
  await fetch("/v1/crashes/reports", { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ page, ...told }) }).catch(() => add(told));
}

function note(more) {
  add(more);
  clearTimeout(timer);
  timer = setTimeout(tell, PAUSE);
}

/** A visit breaks once. What the bank has refused, or not answered, is no crash. */
function broke({ error, reason = error }) {
  if (hasBroken || !(reason instanceof Error) || reason instanceof DOMException || "status" in reason) return;
  hasBroken = true;
  const places = [...String(reason.stack).matchAll(/\/(?:page|desk|counter|login)\/([a-z/-]+\.js:\d+)/g)].map(([, place]) => place);
  note({ visits: 0, crashes: [places.find((it) => !it.startsWith("vendor")) ?? "unknown"] });
}

addEventListener("error", broke);
addEventListener("unhandledrejection", broke);
note({ visits: 1, crashes: [] });
