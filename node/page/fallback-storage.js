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
