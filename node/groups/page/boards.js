// Passing news on: this phone leaves a group's parcel at every board in reach, and takes those of the others. So whoever walks from
// one box to another, or to where the bank answers, carries the group's edits along.

import { ask, phone } from "/page/device.js";
import { askFormer, hear, hearFormer, question, snapshots, watch } from "/page/groups/store.js";
import { platform } from "/page/platform.js";

const [BANK, BOX_PORT] = ["bank", 4250];
/** How often it is looked what is due; how often a board is asked about the group that is on the screen, and about the others. Milliseconds. */
const [LOOK_EVERY, OFTEN, SELDOM] = [1000, 3000, 60_000];
/** After so long a board does not answer, and after so long it is tried again; milliseconds. */
const [PATIENCE, AGAIN] = [25_000, 15_000];
/** Questions of one visit: more than a board has parcels of a group. */
const QUESTIONS_MAX = 140;

/** Sends a request to the bank's board through the node, which owns the connection to the bank. */
async function relay(signed, bytes) {
  const { base64 } = await ask("/v1/groups", { question: signed, base64: btoa(Array.from(bytes, (it) => String.fromCharCode(it)).join("")) });
  return Uint8Array.from(atob(base64), (it) => it.charCodeAt(0));
}

const atBank = async () => ({
  async ask(body) {
    const signed = await ask("/v1/question", { about: "groups" });
    if (platform.isMeshNode) return relay(signed, body);
    const headers = { "hundi-question": JSON.stringify(signed) };
    const answer = await fetch("/v1/groups", { method: "POST", headers, body, signal: AbortSignal.timeout(PATIENCE) });
    if (!answer.ok) throw new Error(answer.statusText);
    return answer.arrayBuffer();
  },
  close() {},
});

async function atBox(name) {
  const socket = Object.assign(new WebSocket(`ws://${name.slice(0, name.lastIndexOf("-"))}:${BOX_PORT}/v1/groups`), { binaryType: "arraybuffer" });
  const ended = new Promise((_, failed) => {
    socket.onclose = failed;
    setTimeout(() => { socket.close(); failed(); }, PATIENCE);
  });
  const next = (event) => Promise.race([ended, new Promise((came) => { socket[event] = came; })]);
  await next("onopen");
  return {
    async ask(body) {
      socket.send(body);
      return (await next("onmessage")).data;
    },
    close: () => socket.close(),
  };
}

/** For each of this phone's member IDs, the statements and settlements already read. */
const cursors = new Map();

/** Exchanges statements and settlements between members and former members. */
async function visitFormer(board, { id, me }) {
  let progress = { is_more: true, brings: false, cursor: cursors.get(me) ?? {} };
  for (let asked = 0; asked < QUESTIONS_MAX && (progress.is_more || progress.brings); asked++) {
    const brought = progress.brings;
    progress = await hearFormer(id, progress, new Uint8Array(await board.ask(await askFormer(id, progress))));
    if (brought && progress.brings) break;
  }
  cursors.set(me, progress.cursor);
}

async function visit(name, { id, group, summary, isFormer }) {
  const board = await (name === BANK ? atBank() : atBox(name));
  try {
    for (let [asked, heard] = [0, { is_more: true, brings: false }]; asked < QUESTIONS_MAX && (heard.is_more || heard.brings); asked++) {
      const { bytes, edits } = await question(id, heard.brings);
      const brought = heard.brings;
      heard = await hear(id, new Uint8Array(await board.ask(bytes)), edits);
      if (brought && heard.brings) return;
    }
    if (isFormer || summary.accounts.some((it) => it.is_gone)) await visitFormer(board, group);
  } finally {
    board.close();
  }
}

/** The group that is on the screen. */
let shown = null;
export const show = (id) => { shown = id; };

/** By board and group: `at` which time it was visited, with which `version`, and whether that `isDone`. */
const visited = new Map();
const busy = new Set();

/** The groups, until one has changed or another window has had its turn. */
let listed = null;
watch(() => { listed = null; });
document.addEventListener("visibilitychange", () => { listed = null; });

async function round(name) {
  busy.add(name);
  listed ??= snapshots().catch(() => { listed = null; return []; });
  for (const snapshot of await listed) {
    const { id, version } = snapshot;
    const last = visited.get(`${name} ${id}`);
    if (last?.version === version && performance.now() < last.at + (id === shown ? OFTEN : last.isDone ? SELDOM : AGAIN)) continue;
    const isDone = await visit(name, snapshot).then(() => true, () => false);
    visited.set(`${name} ${id}`, { version, isDone, at: performance.now() });
  }
  busy.delete(name);
}

let timer = null;

/** From now on, while the page is seen. One board that is slow holds up no other. */
export function tend() {
  timer ??= setInterval(async () => {
    const own = !document.hidden && (await phone().catch(() => null));
    if (!own) return;
    const here = [...(own.online && !own.digits ? [BANK] : []), ...own.boxes];
    // Whoever comes back asks at once.
    for (const key of visited.keys()) here.includes(key.split(" ")[0]) || visited.delete(key);
    here.filter((name) => !busy.has(name)).forEach(round);
  }, LOOK_EVERY);
}
