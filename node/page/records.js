// Durable tables of records, in IndexedDB. The Android app replaces this file.
//
// Records are encrypted with a key that scripts can use but not read. That keeps voucher codes and group keys out of a search of the
// browser's files. It does not stop code that runs in this page, or somebody who copies the whole profile.

import { say } from "/page/words.js";

/**
 * @typedef {{ id: string, bytes?: Uint8Array, [field: string]: unknown }} Row Fields other than `bytes` are JSON values.
 *
 * @typedef {object} Table Callers run one operation at a time and do not modify records.
 * @property {() => Promise<Row[]>} all
 * @property {(id: string) => Promise<Row | undefined>} get
 * @property {(put: Row[], deleted?: string[]) => Promise<unknown>} write Resolves once the changes are on disk.
 */

/** @type {<T>(request: IDBRequest<T>) => Promise<T>} */
const result = (request) => new Promise((resolve, reject) => {
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});

/**
 * @param {string} name
 * @param {string} databaseName Each table has its own database, which is opened on first use.
 * @returns {Table}
 */
function openPlainTable(name, databaseName = name) {
  /** @type {IDBDatabase | null} */
  let database = null;
  async function open() {
    if (database) return database;
    const opening = indexedDB.open(databaseName, 1);
    opening.onupgradeneeded = () => opening.result.createObjectStore(name, { keyPath: "id" });
    database = await result(opening);
    database.onclose = () => { database = null; };
    return database;
  }
  return {
    all: async () => result((await open()).transaction(name).objectStore(name).getAll()),
    get: async (id) => result((await open()).transaction(name).objectStore(name).get(id)),
    async write(put, deleted = []) {
      const transaction = (await open()).transaction(name, "readwrite", { durability: "strict" });
      put.forEach((row) => transaction.objectStore(name).put(row));
      deleted.forEach((id) => transaction.objectStore(name).delete(id));
      return new Promise((resolve, reject) => {
        transaction.oncomplete = resolve;
        transaction.onabort = () => reject(new Error(say("device-full")));
      });
    },
  };
}

const keys = openPlainTable("keys");
/** @type {CryptoKey | undefined} */
let cachedKey;

/** @returns {Promise<CryptoKey>} Creates the key on first use, in one window at a time. */
const loadKey = async () => (cachedKey ??= await navigator.locks.request("record-key", async () => {
  const stored = (await keys.get("records"))?.key;
  if (stored instanceof CryptoKey) return stored;
  const key = await crypto.subtle.generateKey({ name: "AES-GCM", length: 256 }, false, ["encrypt", "decrypt"]);
  await keys.write([{ id: "records", key }]);
  return key;
}));

/** @param {Row} row Encrypts the fields as one line of JSON, followed by the bytes. */
async function encrypt({ bytes, ...fields }) {
  const iv = crypto.getRandomValues(new Uint8Array(12));
  const plain = await new Blob([JSON.stringify(fields), ...(bytes ? ["\n", bytes.slice()] : [])]).arrayBuffer();
  return { id: fields.id, iv, encrypted: await crypto.subtle.encrypt({ name: "AES-GCM", iv }, await loadKey(), plain) };
}

/** @type {(stored: any) => Promise<Row>} */
async function decrypt({ iv, encrypted }) {
  const plain = new Uint8Array(await crypto.subtle.decrypt({ name: "AES-GCM", iv }, await loadKey(), encrypted));
  const end = plain.indexOf(10);
  const fields = JSON.parse(new TextDecoder().decode(end < 0 ? plain : plain.subarray(0, end)));
  return end < 0 ? fields : { ...fields, bytes: plain.slice(end + 1) };
}

/** @type {(name: string, databaseName?: string) => Table} Records of earlier releases are encrypted when they are read. */
export function openTable(name, databaseName) {
  const table = openPlainTable(name, databaseName);
  /** @type {Table["write"]} */
  const write = async (put, deleted) => table.write(await Promise.all(put.map(encrypt)), deleted);
  /** @param {Row[]} rows */
  async function read(rows) {
    const plain = rows.filter((it) => !it.encrypted);
    // With full storage they stay as they are.
    if (plain.length > 0) await write(plain).catch(() => {});
    return Promise.all(rows.map((it) => (it.encrypted ? decrypt(it) : it)));
  }
  return {
    all: async () => read(await table.all()),
    get: (id) => table.get(id).then(async (row) => row && (await read([row]))[0]),
    write,
  };
}
