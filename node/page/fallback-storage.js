// `localStorage` for values that must not stop the wallet when it is full. Those that do not fit last until the page closes.

/** @type {Map<string, string>} */
const unsaved = new Map();

export const storage = {
  /** @param {string} key */
  getItem: (key) => unsaved.get(key) ?? localStorage.getItem(key),

  /** @type {(key: string, text: string) => void} */
  setItem(key, text) {
    try {
      localStorage.setItem(key, text);
      unsaved.delete(key);
    } catch {
      unsaved.set(key, text);
    }
  },

  /** @param {string} key */
  removeItem(key) {
    unsaved.delete(key);
    localStorage.removeItem(key);
  },
};

/** @type {(key: string, most: number) => { all: () => any[], add: (...items: any[]) => void, remove: (isGone: (item: any) => boolean) => void }} Keeps the `most` latest items. */
export function storedList(key, most) {
  const all = () => JSON.parse(storage.getItem(key) ?? "[]");
  const keep = (/** @type {any[]} */ items) => storage.setItem(key, JSON.stringify(items.slice(-most)));
  return { all, add: (...items) => keep([...all(), ...items]), remove: (isGone) => keep(all().filter((/** @type {any} */ it) => !isGone(it))) };
}
