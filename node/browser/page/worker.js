// The device's thread: it owns the disk, the sockets to the bank and to boxes, clock and randomness. What the device decides is made
// durable before anything else of it leaves. Nobody else can open its files, so no second page signs with its key.

import { call } from "/page/call.js";
import { watchClock } from "/page/clock.js";

/** A named worker runs a delegate key, with files of its own. */
const FILES = ["device.0", "device.1", "clock"].map((file) => (self.name ? `${self.name}.${file}` : file));
/** The line to the bank; those to boxes have the names of the boxes, which all answer on one port. */
const [BANK, BOX_PORT] = ["bank", 4250];
/** Before anybody is called again, milliseconds: at first, and at most. */
const RETRY = [500, 10_000];
/** So often the files are tried again before anybody is told that another page has them: one that is closed takes a moment. */
const TRIES_QUIET = 3;
/** What browsers say of a file that another page has: most of them, and those of iPhones. */
const HELD = ["NoModificationAllowedError", "InvalidStateError"];
/** The other end says something every 25 seconds: a line that is silent for so long is dead, milliseconds. */
const SILENCE = 80_000;
/** How often the bank is asked whether somebody has compared the digits. */
const KNOCK_EVERY = 2_000;
/** How often a courier looks what there is to do. */
const CARRY_EVERY = 1_000;
/** A parcel may take so long on a slow network. */
const PARCEL_PATIENCE = 120_000;
/** After so long without an answer the bank is not reached, milliseconds: a bad network may be silent for ever. */
const PATIENCE = 20_000;
/** No disk takes so many in a millisecond. */
const FLUSHES = 500;

const pause = (ms) => new Promise((done) => setTimeout(done, ms));

let device;
let disks = [];
let wake;
let clock;
/** By name: its `socket`, the pause before a `retry`, and the `timer` of its silence or of the next call. */
const lines = new Map([[BANK, { retry: RETRY[0] }]]);
/** Whether the owner carries for those boxes. */
let carries = false;
/** The module that does so, once it is needed. */
let courier;

/** Tells the device what happened, and carries out what it says. */
function tell(what, bytes) {
  const { hasJumped, wasSet } = clock.step();
  if (wasSet) resetClock();
  if (hasJumped) syncClock();
  const { reply, take } = call(device, what, bytes);
  if (reply.write) write(reply.write, take(reply.write.bytes));
  for (const [name, length] of reply.frames) {
    const [frame, socket] = [take(length), lines.get(name)?.socket];
    if (socket?.readyState === WebSocket.OPEN) socket.send(frame);
  }
  for (const name of reply.close) lines.get(name)?.socket?.close();
  if (reply.parcel !== null) lines.get(what.frame).given?.({ payments: reply.parcel, parcel: take(), next: reply.next_part });
  clearTimeout(wake);
  if (reply.wake_ms !== null) wake = setTimeout(() => tell("tick"), Math.min(Math.max(reply.wake_ms - Date.now(), 0), 60_000));
  return reply;
}

function write({ file, at, bytes, empties_other }, part) {
  try {
    disks[file].truncate(at);
    if (disks[file].write(part, { at }) !== bytes) throw new Error("the disk is full");
    disks[file].flush();
    if (empties_other) {
      disks[1 - file].truncate(0);
      disks[1 - file].flush();
    }
  } catch (error) {
    // Nothing that rests on it leaves. The page opens the device anew, from what is there.
    postMessage({ state: "full", detail: String(error) });
    // An uncaught error would make the page restart this worker at once, and hide the cause.
    addEventListener("error", (event) => event.preventDefault());
    end();
    throw error;
  }
}

/** Closes the files, so that another page can open them. */
function end() {
  lines.forEach(({ socket }) => socket?.close());
  disks.forEach((disk) => disk.close());
  close();
}

async function openFiles() {
  const folder = await navigator.storage.getDirectory();
  const handles = await Promise.all(FILES.map((name) => folder.getFileHandle(name, { create: true })));
  for (let tries = 1; ; tries++) {
    try {
      disks = [await handles[0].createSyncAccessHandle()];
      for (const handle of handles.slice(1)) disks.push(await handle.createSyncAccessHandle());
      return;
    } catch (error) {
      disks.forEach((disk) => disk.close());
      if (!HELD.includes(error.name)) throw error;
      // Another page has them, or had them a moment ago: what was typed stays meanwhile.
      if (tries > TRIES_QUIET) postMessage({ state: "elsewhere" });
      await pause(300);
    }
  }
}

function readFile(disk) {
  const bytes = new Uint8Array(disk.getSize());
  disk.read(bytes, { at: 0 });
  return bytes;
}

/**
 * Whether the files seem to be in memory, as in a private window of Chrome, which does not say so: a flush takes no time there. Other
 * browsers have no files at all in theirs.
 */
function isInMemory() {
  const isInstant = () => {
    const ends = performance.now() + 1;
    for (let flushes = 0; flushes < FLUSHES && performance.now() < ends; flushes++) disks[0].flush();
    return performance.now() < ends;
  };
  return "userAgentData" in navigator && [1, 2, 3].some(isInstant);
}

async function open() {
  if (!navigator.storage?.getDirectory) return { state: "no-disk" };
  const code = WebAssembly.instantiateStreaming(fetch("/page/hundi.wasm"));
  try {
    await openFiles();
  } catch (error) {
    return { state: "no-disk", detail: String(error) };
  }
  device = (await code).instance.exports;
  const [first, second] = disks.map(readFile);
  const both = new Uint8Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  clock = watchClock(disks[2]);
  const { refused } = tell({ open: { first: first.length } }, both);
  if (!refused && clock.wasSet) resetClock();
  return refused ? { state: "damaged", detail: refused.detail } : { state: "open", isPrivate: !phone().has_keys && isInMemory() };
}

function phone() {
  const status = tell({ ask: { path: "/v1/phone" } }).answer;
  clock.save(status.clock_ahead_s * 1000);
  return { ...status, can_reset_clock: status.clock_ahead_s !== 0 && !status.online };
}

/** Trusts the phone's clock until the bank answers. */
const resetClock = () => tell({ clock: { bank_ms: Date.now() } });

/** Whether the last attempt to read the bank's clock has failed. The bank refuses requests with a wrong time. */
let isClockStale = false;
const syncClock = () => askBank("/v1/bank").then(({ now_ms }) => {
  isClockStale = false;
  tell({ clock: { bank_ms: now_ms } });
}, () => { isClockStale = true; });

/** Asks the bank's gateway itself. */
async function askBank(path, body, headers = {}, patience = PATIENCE) {
  const request = { headers, signal: AbortSignal.timeout(patience) };
  if (body) Object.assign(request, { method: "POST", headers: { "content-type": "application/json", ...headers }, body: JSON.stringify(body) });
  const answer = await fetch(path, request);
  const said = await answer.json();
  if (!answer.ok) throw Object.assign(new Error(said.detail), { status: answer.status, code: said.code, params: said.params });
  return said;
}

/** Joins with an invitation, or asks what has become of that. `consent` is the language of the terms that were accepted. */
async function join(invitation, consent) {
  const bank = await askBank("/v1/bank");
  const { answer, refused } = tell({ join: { bank, origin: location.origin, invitation } });
  if (refused) throw Object.assign(new Error(refused.detail), refused);
  const joined = await askBank(consent ? `/v1/join?consent=${encodeURIComponent(consent)}` : "/v1/join", answer);
  tell({ joined });
  connect(BANK);
  return joined;
}

/** Calls the bank or a box, and calls again whenever the line is gone. */
function connect(name) {
  const line = lines.get(name);
  if (line.socket || !phone().joined) return;
  const origin = name === BANK ? location.origin.replace(/^http/, "ws") : `ws://${name.slice(0, name.lastIndexOf("-"))}:${BOX_PORT}`;
  try {
    line.socket = new WebSocket(`${origin}/v1/link`);
  } catch {
    return; // This browser calls no box.
  }
  line.socket.binaryType = "arraybuffer";
  const listen = (patience) => {
    clearTimeout(line.timer);
    line.timer = setTimeout(() => hangUp(name), patience);
  };
  listen(PATIENCE);
  line.socket.onopen = async ({ target }) => {
    if (name === BANK) {
      line.retry = RETRY[0];
      // On a clock that is days ahead, the first session would close the limit as expired.
      await syncClock();
    }
    if (line.socket === target) tell({ connected: name });
  };
  line.socket.onmessage = ({ data }) => {
    listen(SILENCE);
    // Two people stand at a counter, and look at their screens.
    if (tell({ frame: name }, new Uint8Array(data)).write && name !== BANK) postMessage({ news: true });
  };
  line.socket.onclose = () => hangUp(name);
}

/** Gives a line up, without waiting for a goodbye that a dead one never brings. */
function hangUp(name) {
  const line = lines.get(name);
  if (!line?.socket) return;
  clearTimeout(line.timer);
  Object.assign(line.socket, { onopen: null, onmessage: null, onclose: null }).close();
  line.socket = null;
  tell({ disconnected: name });
  line.timer = setTimeout(() => connect(name), line.retry);
  line.retry = Math.min(2 * line.retry, RETRY[1]);
}

/** From now on these boxes are called, and no others. */
function callBoxes(boxes) {
  for (const [name, line] of lines) {
    if (name === BANK || boxes.includes(name)) continue;
    hangUp(name);
    clearTimeout(line.timer);
    lines.delete(name);
  }
  for (const name of boxes) {
    if (!lines.has(name)) lines.set(name, { retry: RETRY[0] });
    connect(name);
  }
}

/** Leaves a bank's answers at a box, and gives the part of its parcel at `cursor`. */
const exchange = (box, cursor, answers) => new Promise((given, failed) => {
  // A parcel that comes late is not taken for the answer to the next time.
  const timer = setTimeout(() => { hangUp(box); failed(); }, PATIENCE);
  lines.get(box).given = (parcel) => { clearTimeout(timer); given(parcel); };
  tell({ carry: [box, cursor] }, answers);
});

/** Gives a parcel to the bank, and returns its answers. */
async function handIn(parcel) {
  const headers = { "hundi-question": JSON.stringify(tell({ question: { about: "parcel" } }).answer) };
  const answer = await fetch("/v1/parcel", { method: "POST", headers, body: parcel, signal: AbortSignal.timeout(PARCEL_PATIENCE) });
  if (!answer.ok) throw Object.assign(new Error(answer.statusText), { status: answer.status });
  return answer.blob();
}

async function tendBoxes() {
  for (;;) {
    await pause(CARRY_EVERY);
    const boxes = [...lines.keys()].filter((name) => name !== BANK);
    if (boxes.length === 0) continue;
    const { boxes: here, online } = phone();
    // Not as soon as a line is open: another box may have the same address.
    for (const name of here) lines.get(name).retry = RETRY[0];
    if (carries) await courier?.carry({ boxes, here, exchange, handIn: online && handIn });
  }
}

/** Until somebody has compared the digits. */
async function knock() {
  for (;;) {
    await pause(KNOCK_EVERY);
    if (phone().digits && lines.get(BANK).socket?.readyState === WebSocket.OPEN) await join(null).catch(() => {});
  }
}

/** An error as the page and the device read it. Without a status the bank was not reached. */
const refusalOf = ({ status = 0, message, code, params }) => ({ status, detail: message, code: status ? code : undefined, params });

/** Asks the device, and does for it what it waits for: a request to the bank, or a pause. */
async function askDevice(path, body) {
  let reply = tell({ ask: { path, body } });
  while (reply.wait) {
    const { id, path, body, ms } = reply.wait;
    const outcome = await (path ? answer({ path, body }, ms ?? PATIENCE) : pause(ms)).catch((error) => ({ refused: refusalOf(error) }));
    reply = tell({ ask: { path: "/v1/flow", body: { id, ...outcome } } });
  }
  return { answer: reply.answer, refused: reply.refused };
}

let closing;

async function answer({ path, body }, patience) {
  if (path === "/v1/phone") {
    const status = phone();
    // A stopped phone can never spend its limit. Once that is closed, the bank returns the money.
    if (status.frozen) closing ??= askDevice("/v1/close", {});
    return { answer: { ...status, trips: (courier?.trips() ?? []).filter((it) => carries && lines.has(it.box)) } };
  }
  if (path === "/v1/clock/reset") return { answer: resetClock().answer };
  if (path === "/v1/boxes") {
    carries = body.carries;
    if (carries) courier ??= await import("/page/courier.js").catch(() => {});
    return { answer: callBoxes(body.boxes) };
  }
  if (path === "/v1/bank" || path === "/v1/join/preview") return { answer: await askBank(path, body) };
  if (path.startsWith("/v1/account") || path === "/v1/logins/device" || path === "/v1/counter") {
    if (isClockStale) syncClock();
    const { answer, refused } = tell({ ask: { path: "/v1/bank/request", body: { path, body } } });
    if (refused) return { refused };
    const response = await askBank(answer.path, answer.body, answer.headers, patience);
    // The device needs only these fields of a response, which can be long.
    const news = { suspended_banks: response?.suspended_banks, cover_number: response?.cover_number, recall_grants: response?.recall_grants };
    tell({ ask: { path: "/v1/bank/response", body: { path, body: news } } });
    return { answer: response };
  }
  if (path === "/v1/join") return { answer: await join(body.invitation, body.consent) };
  if (path !== "/v1/question") return askDevice(path, body);
  const { answer, refused } = tell({ question: body });
  return { answer, refused };
}

postMessage({ state: "opening" });
const opened = open().catch((error) => ({ state: "broken", detail: String(error) }));
opened.then((said) => {
  postMessage(said);
  if (said.state !== "open") return;
  connect(BANK);
  knock();
  tendBoxes();
  // Whoever comes to a network does not wait, also not for the line of before.
  addEventListener("online", () => lines.forEach((line, name) => { line.retry = RETRY[0]; hangUp(name); connect(name); }));
  // A Wi-Fi without internet may count as none.
  addEventListener("offline", () => hangUp(BANK));
});

onmessage = async ({ data }) => {
  if (data.end) return end();
  await opened;
  if (data.forget) {
    // Only a key that is worth nothing any more goes, and everything with it.
    if (phone().frozen) disks.forEach((disk) => { disk.truncate(0); disk.flush(); });
    postMessage({ id: data.id, answer: {} });
    return end();
  }
  try {
    postMessage({ id: data.id, ...(await answer(data)) });
  } catch (error) {
    postMessage({ id: data.id, refused: refusalOf(error) });
  }
};
