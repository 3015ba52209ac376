// The device's thread: it owns the disk, the socket to the bank, clock and randomness. What the device decides is made
// durable before anything else of it leaves. Nobody else can open its two files, so no second page signs with its key.

const FILES = ["device.0", "device.1"];
/** Before the bank is called again, milliseconds: at first, and at most. */
const RETRY = [500, 10_000];
/** So often the files are tried again before anybody is told that another page has them: one that is closed takes a moment. */
const TRIES_QUIET = 3;
/** What browsers say of a file that another page has: most of them, and those of iPhones. */
const HELD = ["NoModificationAllowedError", "InvalidStateError"];
/** The bank says something every 25 seconds: a line that is silent for so long is dead, milliseconds. */
const SILENCE = 80_000;
/** How often the bank is asked whether somebody has compared the digits. */
const KNOCK_EVERY = 2_000;
/** After so long without an answer the bank is not reached, milliseconds: a bad network may be silent for ever. */
const PATIENCE = 20_000;
/** No disk takes so many in a millisecond. */
const FLUSHES = 500;

const text = new TextEncoder();
const hex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
const pause = (ms) => new Promise((done) => setTimeout(done, ms));

let device;
let disks = [];
let socket = null;
let wake;
let silence;
let retry = RETRY[0];

/** Tells the device what happened, and carries out what it says. */
function tell(what, bytes = new Uint8Array()) {
  const json = text.encode(JSON.stringify({ now_ms: Date.now(), entropy: hex(crypto.getRandomValues(new Uint8Array(32))), what }));
  const at = device.hundi_room(4 + json.length + bytes.length);
  const room = new Uint8Array(device.memory.buffer, at, 4 + json.length + bytes.length);
  new DataView(device.memory.buffer).setUint32(at, json.length, true);
  room.set(json, 4);
  room.set(bytes, 4 + json.length);
  const answered = device.hundi_call();
  const words = new DataView(device.memory.buffer);
  const said = new Uint8Array(device.memory.buffer, answered + 4, words.getUint32(answered, true)).slice();
  const length = words.getUint32(answered + 4, true);
  const reply = JSON.parse(new TextDecoder().decode(said.subarray(4, 4 + length)));
  let rest = said.subarray(4 + length);
  const take = (bytes) => {
    const part = rest.subarray(0, bytes);
    rest = rest.subarray(bytes);
    return part;
  };
  if (reply.write) write(reply.write, take(reply.write.bytes));
  for (const frame of reply.frames.map(take)) {
    if (socket?.readyState === WebSocket.OPEN) socket.send(frame);
  }
  if (reply.close) socket?.close();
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
    end();
    throw error;
  }
}

/** Closes the files, so that another page can open them. */
function end() {
  socket?.close();
  disks.forEach((disk) => disk.close());
  close();
}

async function openFiles() {
  const folder = await navigator.storage.getDirectory();
  const handles = await Promise.all(FILES.map((name) => folder.getFileHandle(name, { create: true })));
  for (let tries = 1; ; tries++) {
    try {
      disks = [await handles[0].createSyncAccessHandle()];
      disks.push(await handles[1].createSyncAccessHandle());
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
  const { refused } = tell({ open: { first: first.length } }, both);
  return refused ? { state: "damaged", detail: refused.detail } : { state: "open", isPrivate: !phone().has_keys && isInMemory() };
}

const phone = () => tell({ ask: { path: "/v1/phone" } }).answer;

/** Asks the bank's gateway itself. */
async function askBank(path, body, headers = {}) {
  const request = { signal: AbortSignal.timeout(PATIENCE) };
  if (body) Object.assign(request, { method: "POST", headers: { "content-type": "application/json", ...headers }, body: JSON.stringify(body) });
  const answer = await fetch(path, request);
  const said = await answer.json();
  if (!answer.ok) throw Object.assign(new Error(said.detail), { status: answer.status, code: said.code });
  return said;
}

/** Joins with an invitation, or asks what has become of that. */
async function join(invitation) {
  const bank = await askBank("/v1/bank");
  const { answer, refused } = tell({ join: { bank, origin: location.origin, invitation } });
  if (refused) throw Object.assign(new Error(refused.detail), refused);
  const joined = await askBank("/v1/join", answer);
  tell({ joined });
  connect();
  return joined;
}

/** Logs in at the bank's counter, with this device's own key. */
async function logIn() {
  const { answer, refused } = tell({ question: { about: "login" } });
  if (refused) throw Object.assign(new Error(refused.detail), refused);
  const { author, at, signature } = answer;
  return askBank("/v1/logins/device", { author, at, signature });
}

/** Has the counter do something: once, however often it is asked with one key. */
const atCounter = ({ path, token, key, order }) => askBank(path, order, { authorization: `Bearer ${token}`, ...(key && { "idempotency-key": key }) });

/** Calls the bank, and calls again whenever the line is gone. */
function connect() {
  if (socket || !phone().joined) return;
  socket = new WebSocket(`${location.origin.replace(/^http/, "ws")}/v1/link`);
  socket.binaryType = "arraybuffer";
  const listen = (patience) => {
    clearTimeout(silence);
    silence = setTimeout(hangUp, patience);
  };
  listen(PATIENCE);
  socket.onopen = () => {
    retry = RETRY[0];
    tell("connected");
    askBank("/v1/bank").then(({ now_ms }) => tell({ clock: { bank_ms: now_ms } }), () => {});
  };
  socket.onmessage = ({ data }) => {
    listen(SILENCE);
    tell("frame", new Uint8Array(data));
  };
  socket.onclose = hangUp;
}

/** Gives the line up, without waiting for a goodbye that a dead one never brings. */
function hangUp() {
  if (!socket) return;
  clearTimeout(silence);
  Object.assign(socket, { onopen: null, onmessage: null, onclose: null }).close();
  socket = null;
  tell("disconnected");
  setTimeout(connect, retry);
  retry = Math.min(2 * retry, RETRY[1]);
}

/** Until somebody has compared the digits. */
async function knock() {
  for (;;) {
    await pause(KNOCK_EVERY);
    if (phone().digits && socket?.readyState === WebSocket.OPEN) await join(null).catch(() => {});
  }
}

async function answer({ path, body }) {
  if (path === "/v1/bank") return { answer: await askBank(path) };
  if (path.startsWith("/v1/account")) {
    const { answer, refused } = tell({ question: { about: body?.about ?? null } });
    return refused ? { refused } : { answer: await askBank(path, answer) };
  }
  if (path === "/v1/join") return { answer: await join(body.invitation) };
  if (path === "/v1/logins/device") return { answer: await logIn() };
  if (path === "/v1/counter") return { answer: await atCounter(body) };
  const { answer, refused } = tell({ ask: { path, body } });
  return { answer, refused };
}

postMessage({ state: "opening" });
const opened = open().catch((error) => ({ state: "broken", detail: String(error) }));
opened.then((said) => {
  postMessage(said);
  if (said.state !== "open") return;
  connect();
  knock();
  // Whoever comes back into the village does not wait, also not for the line of before.
  addEventListener("online", () => { retry = RETRY[0]; hangUp(); connect(); });
  addEventListener("offline", hangUp);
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
    // Without a status the bank was not reached.
    postMessage({ id: data.id, refused: { status: error.status ?? 0, detail: error.message, code: error.code } });
  }
};
