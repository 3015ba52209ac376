// Typing a sum, with a thumb or on a keyboard.

import { html, useLayoutEffect, useRef } from "/page/vendor/preact.js";
import { Icon } from "/page/parts.js";
import { decimals, say } from "/page/words.js";

const [DELETE, PLUS] = ["⌫", "+"];

/** What is typed after one more key. */
export function typed(before, key, currency) {
  if (key === DELETE) return before.slice(0, -1);
  // A zero in front is no digit of the sum, and nothing typed after it is lost.
  const next = `${before}${key}`.replace(/^0+(?=\d)/, "").replace(/^[.,]/, "0$&");
  return new RegExp(`^(\\d,?){1,9}(\\.\\d{0,${decimals(currency)}})?$`).test(next) ? next : before;
}

/** The same on a keypad that adds: amounts are joined by a plus sign. */
export function typedWithPlus(before, key, currency) {
  if (key === PLUS) return /\d\.?$/.test(before) ? before + PLUS : before;
  const at = key === DELETE ? 0 : before.lastIndexOf(PLUS) + 1;
  return before.slice(0, at) + typed(before.slice(at), key, currency);
}

/** The amounts that are being added. */
export const termsOf = (text) => text.split(PLUS).filter(Boolean);

/** Gives `press` the keys of a keyboard that belong to a sum. */
export function useKeyboard(press) {
  const latest = useRef();
  latest.current = press;
  // Before the first paint, so that no key is lost once the keypad is visible.
  useLayoutEffect(() => {
    const type = ({ key, target, ctrlKey, altKey, metaKey }) => {
      if (target.tagName === "INPUT" || ctrlKey || altKey || metaKey) return;
      if (/^[\d.,+]$/.test(key)) latest.current(key);
      if (key === "Backspace") latest.current(DELETE);
    };
    addEventListener("keydown", type);
    return () => removeEventListener("keydown", type);
  }, []);
}

export const Keys = ({ press, adds }) => html`<div class="keys ${adds ? "adds" : ""}">
  ${[..."123456789.0"].map((key) => html`<button class=${key === "." ? "bare" : ""} onClick=${() => press(key)}>${key}</button>`)}
  <button class="bare" aria-label=${say("delete")} onClick=${() => press(DELETE)}><${Icon} name="delete" /><span hidden>${DELETE}</span></button>
  ${adds && html`<button aria-label=${say("add")} onClick=${() => press(PLUS)}>${PLUS}</button>`}</div>`;
