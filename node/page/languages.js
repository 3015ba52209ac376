// The languages of all pages and papers. A new one is a line here, and a file in each folder `words` of wallet and counter.

/** What each calls itself, and how it writes days until the customer's country is known. */
export const LANGUAGES = {
  en: { name: "English", locale: "en-IN" },
  hi: { name: "हिन्दी", locale: "hi-IN-u-nu-latn" },
};

export const TAGS = Object.keys(LANGUAGES);

/** The one that a button for another language leads to. */
export const after = (tag) => TAGS[(TAGS.indexOf(tag) + 1) % TAGS.length];

/** What such a button has. */
export const toNext = (tag) => ({ lang: after(tag), children: LANGUAGES[after(tag)].name });

/** A text with its parts put in. */
export const fill = (text, parts = {}) => text.replace(/\{(\w+)\}/g, (_, part) => parts[part] ?? "");
