// Carrying: a box's parcel goes to the bank, and the bank's answers go back. Each part lies in a file of its own, which nobody here reads.
// Nothing is lost with them: the box gives the same parcel again until it has the answers.

/** So often a parcel is taken anew at a box; and so long a bank that took none is left alone. Milliseconds. */
const [TAKE_EVERY, TRY_AGAIN] = [4000, 30_000];
/** Each further part of a parcel adds so much to that pause at the box, milliseconds. */
const PAUSE_PER_PART = 30_000;
/** The cursors of a parcel's first part, and of no part. */
const [FIRST_PART, NO_PART] = [0, 2 ** 32 - 1];
/** A part that the bank has just had costs no data again for so long, milliseconds. */
const SAME_AGAIN = 30 * 60_000;
/** So many trips are remembered. */
const TRIPS_MAX = 20;
/** What a bank answers to a parcel that it will never take. */
const USELESS = [400, 413];

const folder = async () => (await navigator.storage.getDirectory()).getDirectoryHandle("carried", { create: true });
const remove = async (name) => (await folder()).removeEntry(name);

/** A file that is not there is empty. */
const read = async (name) => (await folder()).getFileHandle(name).then((it) => it.getFile()).catch(() => new Blob());

/** The names of a box's files of one kind. */
async function list(box, kind) {
  const names = [];
  for await (const name of (await folder()).keys()) names.push(name);
  return names.filter((it) => it.startsWith(`${box}.`) && it.endsWith(`.${kind}`));
}

/** A file is the old one or the new one, whole. */
async function write(name, bytes) {
  const file = await (await (await folder()).getFileHandle(name, { create: true })).createWritable();
  await file.write(bytes);
  await file.close();
}

/** `trips`, the newest first: how many `payments` were `taken` at which `box`, when they were `handed` in, and when the answers were `brought`. */
let log = null;
export const trips = () => log?.trips ?? [];

async function note(change) {
  log = { ...log, ...change };
  await write("log", JSON.stringify(log));
}

const now = () => Math.floor(Date.now() / 1000);
/** Notes a step of the trips from a box that have come so far. */
const step = (box, before, name) => trips().map((it) => (it.box === box && it[before] && !it[name] ? { ...it, [name]: now() } : it));
const mark = async (bytes) => new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).slice(0, 12).join();

/** When each box's next parcel is due, the parcels that were interrupted, and when the bank was last tried in vain. */
const [due, interrupted] = [new Map(), new Map()];
let tried = 0;

/** The parts that the bank has just had: when, by their marks. */
const handedLately = () => Object.fromEntries(Object.entries(log.handed ?? {}).filter(([, at]) => Math.abs(Date.now() - at) < SAME_AGAIN));

async function visit(box, exchange) {
  const answers = await list(box, "answers");
  for (const name of answers) {
    await exchange(box, NO_PART, new Uint8Array(await (await read(name)).arrayBuffer()));
    if (name === answers.at(-1)) await note({ trips: step(box, "handed", "brought") });
    await remove(name);
  }
  if (answers.length > 0 || !(due.get(box) > performance.now())) await collect(box, exchange);
}

/** Takes a box's parcel part by part, from where it was interrupted. */
async function collect(box, exchange) {
  const taken = interrupted.get(box) ?? { cursor: FIRST_PART, parts: 0, names: [], payments: 0, isNew: false };
  interrupted.set(box, taken);
  while (taken.cursor !== null) {
    const { payments, parcel, next } = await exchange(box, taken.cursor);
    const [name, fresh] = [`${box}.${taken.parts}.parcel`, await mark(parcel)];
    if (parcel.length > 0 && !handedLately()[fresh]) {
      const isHeld = fresh === await mark(await (await read(name)).arrayBuffer());
      if (!isHeld) await write(name, parcel);
      taken.names.push(name);
      taken.payments += payments;
      taken.isNew ||= !isHeld;
    }
    [taken.cursor, taken.parts] = [next, taken.parts + 1];
  }
  interrupted.delete(box);
  due.set(box, performance.now() + TAKE_EVERY + PAUSE_PER_PART * (taken.parts - 1));
  if (!taken.isNew) return;
  for (const name of await list(box, "parcel")) if (!taken.names.includes(name)) await remove(name);
  const others = trips().filter((it) => it.box !== box || it.handed);
  await note({ trips: taken.payments > 0 ? [{ box, payments: taken.payments, taken: now() }, ...others].slice(0, TRIPS_MAX) : others });
}

async function bring(box, handIn) {
  const names = await list(box, "parcel");
  for (const name of names) {
    if (Math.abs(Date.now() - tried) < TRY_AGAIN) return;
    const parcel = await read(name);
    try {
      await write(name.replace(/parcel$/, "answers"), await handIn(parcel));
      const handed = { ...handedLately(), [await mark(await parcel.arrayBuffer())]: Date.now() };
      await note({ trips: name === names.at(-1) ? step(box, "taken", "handed") : trips(), handed });
    } catch (error) {
      tried = Date.now();
      if (!USELESS.includes(error.status)) return;
      await note({ trips: trips().filter((it) => it.box !== box || it.handed) });
    }
    await remove(name);
  }
}

/**
 * Does what can be done now for those boxes, of which some are `here`. `exchange` leaves answers at a box and gives a part of its parcel;
 * `handIn` gives a parcel to the bank, and is there while that is reached.
 */
export async function carry({ boxes, here, exchange, handIn }) {
  log ??= await (await read("log")).text().then(JSON.parse).catch(() => ({}));
  for (const box of boxes) {
    // What fails is done the next time, and holds up nothing else.
    here.includes(box) ? await visit(box, exchange).catch(() => {}) : due.delete(box);
    if (handIn) await bring(box, handIn).catch(() => {});
  }
}
