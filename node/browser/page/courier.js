// Carrying: a box's parcel goes to the bank, and the bank's answers go back. Both lie in files of their own, and nobody here reads them.
// Nothing is lost with them: the box gives the same parcel again until it has the answers.

/** So often a parcel is taken anew at a box; and so long a bank that took none is left alone. Milliseconds. */
const [TAKE_EVERY, TRY_AGAIN] = [4000, 30_000];
/** A parcel that is the same as the last one costs no data again for so long, milliseconds. */
const SAME_AGAIN = 30 * 60_000;
/** So many trips are remembered. */
const TRIPS_MAX = 20;
/** What a bank answers to a parcel that it will never take. */
const USELESS = [400, 413];

const folder = async () => (await navigator.storage.getDirectory()).getDirectoryHandle("carried", { create: true });
const remove = async (name) => (await folder()).removeEntry(name);

/** A file that is not there is empty. */
const read = async (name) => (await folder()).getFileHandle(name).then((it) => it.getFile()).catch(() => new Blob());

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

/** When each box was visited, and when the bank was last tried in vain. */
const visited = new Map();
let tried = 0;

async function visit(box, exchange) {
  const answers = await read(`${box}.answers`);
  if (answers.size === 0 && Math.abs(Date.now() - visited.get(box)) < TAKE_EVERY) return;
  visited.set(box, Date.now());
  const { payments, parcel } = await exchange(box, new Uint8Array(await answers.arrayBuffer()));
  if (answers.size > 0) {
    await note({ trips: step(box, "handed", "brought") });
    await remove(`${box}.answers`);
  }
  const [fresh, held] = [await mark(parcel), await mark(await (await read(`${box}.parcel`)).arrayBuffer())];
  if (parcel.length === 0 || fresh === held || (fresh === log.last && Math.abs(Date.now() - log.lastAt) < SAME_AGAIN)) return;
  const others = trips().filter((it) => it.box !== box || it.handed);
  await note({ trips: payments > 0 ? [{ box, payments, taken: now() }, ...others].slice(0, TRIPS_MAX) : others });
  await write(`${box}.parcel`, parcel);
}

async function bring(box, handIn) {
  const parcel = await read(`${box}.parcel`);
  if (parcel.size === 0 || Math.abs(Date.now() - tried) < TRY_AGAIN) return;
  try {
    await write(`${box}.answers`, await handIn(parcel));
    await note({ trips: step(box, "taken", "handed"), last: await mark(await parcel.arrayBuffer()), lastAt: Date.now() });
  } catch (error) {
    tried = Date.now();
    if (!USELESS.includes(error.status)) return;
    await note({ trips: trips().filter((it) => it.box !== box || it.handed) });
  }
  await remove(`${box}.parcel`);
}

/**
 * Does what can be done now for those boxes, of which some are `here`. `exchange` leaves answers at a box and gives its parcel;
 * `handIn` gives a parcel to the bank, and is there while that is reached.
 */
export async function carry({ boxes, here, exchange, handIn }) {
  log ??= await (await read("log")).text().then(JSON.parse).catch(() => ({}));
  for (const box of boxes) {
    // What fails is done the next time, and holds up nothing else.
    here.includes(box) ? await visit(box, exchange).catch(() => {}) : visited.delete(box);
    if (handIn) await bring(box, handIn).catch(() => {});
  }
}
