// The messages of a sale by sound, and their frames. docs/protocol/links.md specifies them.

export const FRAME_BYTES = 43;
const HEADER_BYTES = 3;
const PIECE_BYTES = FRAME_BYTES - HEADER_BYTES;
/** The shop's ID and a nonce, sent near-ultrasonically or audibly, and the payer's claim. */
export const [SHOP, SHOP_ALOUD, CLAIM] = [0, 1, 2];
const [AUTHOR_BYTES, NONCE_BYTES] = [34, 5];
/** Makes it too slow to search, during a sale, for another ID and nonce with the same digits. */
const DIGITS_ITERATIONS = 200_000;
const [PREFIX, CLAIM_TAG] = ["VOUCHER:", 3];
const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/** @typedef {{ kind: number, bytes: number[] }} Message */

/** @type {(values: number[], from: number, to: number) => number[]} Regroups bits. The last group is padded with zeros. */
const regroup = (values, from, to) => (values.map((it) => it.toString(2).padStart(from, "0")).join("").match(new RegExp(`.{1,${to}}`, "g")) ?? [])
  .map((bits) => parseInt(bits.padEnd(to, "0"), 2));

/** @param {number[]} bytes */
const digest = async (bytes) => new DataView(await crypto.subtle.digest("SHA-256", Uint8Array.from(bytes)));

/** @param {string} author */
function authorBytes(author) {
  const [bank, key] = author.split("-");
  return [Number(bank) & 255, Number(bank) >> 8, ...regroup([...key].map((it) => parseInt(it, 16)), 4, 8)];
}

/** @param {string} author */
export const greetingOf = (author) => [...authorBytes(author), ...crypto.getRandomValues(new Uint8Array(NONCE_BYTES))];

/** @param {number[]} greeting */
export const authorOf = ([low, high, ...rest]) => `${low + 256 * high}-${rest.slice(0, -NONCE_BYTES).map((it) => it.toString(16).padStart(2, "0")).join("")}`;

/** @param {number[]} greeting Returns the six digits by which the payer recognises the shop. */
export async function digitsOf(greeting) {
  const key = await crypto.subtle.importKey("raw", Uint8Array.from(greeting), "PBKDF2", false, ["deriveBits"]);
  const bits = await crypto.subtle.deriveBits({ name: "PBKDF2", hash: "SHA-256", salt: new TextEncoder().encode("hundi sound"), iterations: DIGITS_ITERATIONS }, key, 32);
  return String(new DataView(bits).getUint32(0) % 1e6).padStart(6, "0").replace(/.../, "$& ");
}

/** @param {string} code A claim, without its tag and its payee, which the shop knows. A paper voucher's secret is never sent. */
export function claimBytes(code) {
  const values = [...code.slice(PREFIX.length)].map((it) => BASE32.indexOf(it));
  const [tag, ...fields] = regroup(values, 5, 8).slice(0, Math.floor(values.length * 5 / 8));
  if (tag !== CLAIM_TAG) throw new Error("only a signed voucher is sent by sound");
  return fields.slice(AUTHOR_BYTES);
}

/** @type {(bytes: number[], payee: string) => string} */
export const claimOf = (bytes, payee) => PREFIX + regroup([CLAIM_TAG, ...authorBytes(payee), ...bytes], 8, 5).map((it) => BASE32[it]).join("");

/** @param {Message} message */
export async function framesOf({ kind, bytes }) {
  const [stream, check] = [[bytes.length, ...bytes], (await digest(bytes)).getUint16(0)];
  const count = Math.ceil(stream.length / PIECE_BYTES);
  return Array.from({ length: count }, (_, index) => {
    const frame = new Uint8Array(FRAME_BYTES);
    frame.set([kind << 6 | (count - 1) << 3 | index, check >> 8, check & 255, ...stream.slice(index * PIECE_BYTES, (index + 1) * PIECE_BYTES)]);
    return frame;
  });
}

/** Collects frames in any order. It keeps messages apart, since a neighbouring stall may be heard too. */
export class Assembler {
  /** @type {Map<string, number[][]>} */
  #pieces = new Map();

  /** @type {(frame: Uint8Array) => Promise<{ kind: number, heard: number, count: number, bytes?: number[] }>} */
  async add([head, high, low, ...piece]) {
    const [kind, count, index, series] = [head >> 6, (head >> 3 & 7) + 1, head & 7, `${head >> 3} ${high} ${low}`];
    const pieces = this.#pieces.get(series) ?? [];
    if (index < count) pieces[index] = piece;
    this.#pieces.set(series, pieces);
    const heard = Object.keys(pieces).length;
    if (heard < count) return { kind, heard, count };
    const [length, ...rest] = pieces.flat();
    const bytes = rest.slice(0, length);
    // A piece that was decoded wrongly is replaced in the next pass.
    const isIntact = (await digest(bytes)).getUint16(0) === (high << 8 | low) && (kind === CLAIM || length === AUTHOR_BYTES + NONCE_BYTES);
    if (isIntact) this.#pieces.delete(series);
    return { kind, heard, count, bytes: isIntact ? bytes : undefined };
  }
}
