// The gateway's refusals in the words of these screens. It writes them for programs and for its operator, with fields and commands in
// backticks.

import { has, say, sentence } from "/desk/words.js";

const QUOTED = /`([^`]+)`/g;
/** Splits after the end of each clause that is outside backticks. */
const CLAUSE_END = /(?<=[:;.] )(?=[^`]*(?:`[^`]*`[^`]*)*$)/;

/** What the screens call a field, or one of its choices. @param {string} name */
function label(name) {
  const key = ["field", "type", "group", "action"].map((kind) => `${kind}-${name}`).find(has);
  return `“${key ? say(key, {}) : name.replace(/_minor$/, "").replaceAll("_", " ")}”`;
}

/** What staff do instead of a command. A field has none, nor has `hundi`, which runs on the customer's own computer. @param {string} quoted */
function advice(quoted) {
  const words = quoted.replace(/^hundi-gateway /, "").split(" ");
  const key = [words.slice(0, 2).join(" "), words[0]].map((command) => `advice-${command}`).find(has);
  if (key) return say(key, {});
  return quoted.includes(" ") && words[0] !== "hundi" ? say("advice-operator", {}) : undefined;
}

/** A clause that names a command gives way to advice. @param {string} clause */
function reword(clause) {
  const instead = [...clause.matchAll(QUOTED)].map(([, quoted]) => advice(quoted)).find(Boolean);
  return instead ? instead + (clause.match(/[:;.] ?$/)?.[0] ?? "") : clause.replace(QUOTED, (_, name) => label(name));
}

/** @param {string} text */
export function inStaffWords(text) {
  const clauses = text.split(CLAUSE_END).map(reword);
  return clauses.map((clause, place) => (place === 0 || clauses[place - 1].endsWith(". ") ? sentence(clause) : clause)).join("");
}
