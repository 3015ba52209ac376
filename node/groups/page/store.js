// This phone's groups: a record each in a durable table, and the module that reads and changes them. What has changed is
// durable before anything of it is shown or sent.

import { call } from "/page/call.js";
import { BILLS } from "/page/groups.js";
import { accountOf } from "/page/groups/summary.js";
import { openTable } from "/page/records.js";
import { say } from "/page/words.js";

/** So many bills are noted for the wallet: the bank tells of the others again. */
const NOTED_MAX = 300;

const table = openTable("groups");
let [code, module] = [];
/** The group and the `version` of it that the module has. */
let loaded = "";
const watchers = new Set();

/** Fails where the module cannot be had. */
export async function ready() {
  code ??= await WebAssembly.compileStreaming(fetch("/page/groups/groups.wasm"));
  module ??= (await WebAssembly.instantiate(code)).exports;
}

/** @type {(work: () => unknown) => Promise<any>} One thing at a time, in all windows. */
const alone = (work) => navigator.locks.request("groups", () => ready().then(work));

function tell(what, bytes) {
  let said;
  try {
    said = call(module, what, bytes);
  } catch {
    // It has stopped in the middle: the next one begins with what is stored.
    [module, loaded] = [null, ""];
    throw new Error(say("g-unreadable"));
  }
  if (said.reply.refused) throw new Error(say(`g-${said.reply.refused}`));
  return { answer: said.reply.answer, bytes: said.take() };
}

async function open(id) {
  const record = await table.get(id);
  if (!record) throw new Error(say("g-missing"));
  if (loaded !== `${id} ${record.version}`) tell("open", record.bytes);
  loaded = `${id} ${record.version}`;
  return record;
}

/** What is noted of bills under a name, by their references. */
export const recall = (name) => JSON.parse(localStorage.getItem(name) ?? "{}");

export function note(name, all) {
  try {
    localStorage.setItem(name, JSON.stringify(Object.fromEntries(Object.entries(all).slice(-NOTED_MAX))));
  } catch {
    // With a full memory it is known while the page is open.
  }
}

/** Lets the wallet say what a share is for. */
function noteBills(id, bills) {
  const others = Object.entries(recall(BILLS)).filter(([, it]) => it.id !== id);
  const own = bills.map((it) => [it.reference, { id, billId: it.id, title: it.title }]).reverse();
  note(BILLS, Object.fromEntries([...others, ...own]));
}

/** Beside its bytes a record has what the list shows, and how many of this phone's `edits` were `sent`. */
async function keep(record, bytes) {
  loaded = "";
  const { name, me, members, bills, is_waiting: isWaiting, trouble } = tell({ view: {} }).answer.group;
  const [people, hasLeft] = [members.filter((it) => !it.is_gone).length, members.some((it) => it.id === me && it.is_gone)];
  const next = { ...record, name, people, hasLeft, isOutside: isWaiting || trouble === "shut-out", last: bills[0]?.title, bytes: bytes.slice(), version: crypto.randomUUID(), changed: Date.now() };
  await table.write([next]);
  loaded = `${next.id} ${next.version}`;
  noteBills(next.id, hasLeft ? [] : bills);
  watchers.forEach((told) => told(next.id));
  return next.id;
}

/** Tells whenever a group has changed; returns what ends that. */
export function watch(told) {
  watchers.add(told);
  return () => watchers.delete(told);
}

/** The one that has changed last comes first. */
export const all = () => alone(async () => (await table.all()).sort((one, other) => other.changed - one.changed));

/** Begins a group, or joins one; returns its id. */
export const make = (what) => alone(() => {
  loaded = "";
  const { answer: id, bytes } = tell(what);
  return keep({ id, edits: 1, sent: 0 }, bytes);
});

/** The `id` and `name` of the group to which a text invites. */
export const invites = (text) => alone(() => tell({ read: text }).answer);

/** The latest snapshot of each group (see summary.js). */
const cache = new Map();

async function snapshot({ id, version: listed }) {
  if (cache.get(id)?.version === listed) return cache.get(id);
  const { version, hasLeft } = await open(id);
  const [{ group }, summary] = [tell({ view: {} }).answer, tell("summary").answer];
  for (const member of group.members) member.name ||= accountOf(summary, member.id).name;
  return cache.set(id, { id, version, group, summary, isFormer: hasLeft || Boolean(summary.statement) || group.trouble === "shut-out" }).get(id);
}

/** All groups with their balances, most recently changed first. An unreadable group is skipped. */
export async function snapshots() {
  const found = await Promise.all((await all()).map((record) => alone(() => snapshot(record)).catch(() => null)));
  return found.filter(Boolean);
}

export const view = (id, billId) => alone(async () => {
  const record = await open(id);
  const found = await snapshot(record);
  const expense = found.summary.bills.find((it) => it.id === billId);
  return { ...found, bill: expense && { ...tell({ view: { bill: billId } }).answer.bill, ...expense }, isUnsent: record.sent < record.edits };
});

export const history = (id) => alone(() => open(id).then(() => tell("history").answer));

/** Applies an action of src/action.rs. */
export const act = (id, act) => alone(async () => {
  const record = await open(id);
  const { bytes } = tell({ act });
  if (bytes.length > 0) await keep({ ...record, edits: record.edits + 1 }, bytes);
});

export const edit = (id, edit) => alone(async () => {
  const record = await open(id);
  await keep({ ...record, edits: record.edits + 1 }, tell({ edit }).bytes);
});

/** Applies a change of src/participants.rs. */
export const participate = (id, participate) => alone(async () => {
  const record = await open(id);
  await keep({ ...record, edits: record.edits + 1 }, tell({ participate }).bytes);
});

export const forget = (id) => alone(async () => {
  await table.write([], [id]);
  noteBills(id, []);
  watchers.forEach((told) => told(id));
});

/** What to say at a board, and how many `edits` that is after. */
export const question = (id, brings) => alone(async () => {
  const { edits } = await open(id);
  return { edits, bytes: tell({ ask: { brings } }).bytes };
});

/** Takes the board's answer to that. */
export const hear = (id, bytes, edits) => alone(async () => {
  const record = await open(id);
  const { answer, bytes: changed } = tell("hear", bytes);
  if (answer.is_more) await keep(record, changed);
  else if (!answer.brings && record.sent < edits) {
    await table.write([{ ...record, sent: edits }]);
    watchers.forEach((told) => told(id));
  }
  return answer;
});

/** `question` and `hear` for the channel between members and former members. */
export const askFormer = (id, progress) => alone(() => open(id).then(() => tell({ ask_former: progress }).bytes));

export const hearFormer = (id, progress, bytes) => alone(async () => {
  const record = await open(id);
  const { answer, bytes: changed } = tell({ hear_former: progress }, bytes);
  if (changed.length > 0) await keep(record, changed);
  return answer;
});
