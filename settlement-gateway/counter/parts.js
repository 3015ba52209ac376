// Small pieces that most screens are made of.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { money, readSum, say, sentence } from "/counter/words.js";

/** Has a text be seen as soon as it is there: buttons may stand over the end of a page. */
function useSeen(text, block) {
  const note = useRef();
  useEffect(() => { if (text) note.current.scrollIntoView({ block }); }, [text]);
  return note;
}

/** What is wrong, read aloud and seen at once. */
export function Problem({ text }) {
  const note = useSeen(text, "center");
  return text && html`<p ref=${note} class="note problem" role="alert">${sentence(text)}</p>`;
}

/** Letters of a note. */
const NOTE_MAX = 140;

/** The heading of a screen, which is read first. */
export function useHeading(title) {
  const heading = useRef();
  useEffect(() => {
    document.title = title;
    heading.current.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [title]);
  return heading;
}

/** A screen with its name and a way back. */
export function Screen({ title, back = "#/", children }) {
  const heading = useHeading(title);
  return html`<main>${back && html`<a class="back" href=${back}>${say("back")}</a>`}
    <h1 ref=${heading} tabindex="-1">${title}</h1>${children}</main>`;
}

/** What was asked for, once it is there. */
export function given({ data, problem }, draw) {
  return html`<${Problem} text=${problem} />${data ? draw(data) : !problem && html`<p class="soft" role="status">${say("loading")}</p>`}`;
}

/** Longer sums are written smaller, so that they fit a phone. */
const LONG = 9;

/** The sum that a screen is about. */
export function Big({ minor, currency }) {
  const text = money(minor, currency);
  return html`<p class="big ${text.length > LONG ? "long" : ""}">${text}</p>`;
}

/** Who is on the other side, and how much it is about. */
export const Deal = ({ how, name, isShop, minor, currency, memo }) => html`<div class="deal"><p>${how}</p><p class="name">${name}</p>${isShop && html`<p class="sure">✓ ${say("shop")}</p>`}
  <${Big} minor=${minor} currency=${currency} />${memo && html`<p class="memo">${memoText(memo)}</p>`}</div>`;

/** A field with its name, a hint, and what is wrong with it. */
export function Field({ id, label, hint, wrong, change, ...input }) {
  const [more, note] = [wrong ?? hint, useSeen(wrong, "nearest")];
  return html`<div class="field"><label for=${id}>${label}</label>
    <input id=${id} onInput=${(it) => change(it.target.value)} aria-invalid=${Boolean(wrong)} aria-describedby=${more && `${id}-more`} ...${input} />
    ${more && html`<p ref=${note} id="${id}-more" class=${wrong ? "wrong" : "soft"} role=${wrong && "alert"}>${more}</p>`}</div>`;
}

/** One of some; each is a value and its text. */
export const Choice = ({ id, label, value, change, options }) => html`<div class="field"><label for=${id}>${label}</label>
  <select id=${id} value=${value} onChange=${(it) => change(it.target.value)}>${options.map(([name, text]) => html`<option value=${name}>${text}</option>`)}</select></div>`;

/** A sum as people type it, read back as it is understood. */
export function SumField({ value, currency, wrong, change, empty = "\u00a0" }) {
  const minor = sumOf(value, currency).minor;
  const hint = minor ? money(minor, currency) : empty;
  return html`<${Field} id="sum" label=${say("sum")} class="sum" inputmode="decimal" autocomplete="off" placeholder="0" value=${value} change=${change} wrong=${wrong} hint=${hint} />`;
}

export const NoteField = ({ value, change }) =>
  html`<${Field} id="note" label=${say("note")} autocomplete="off" maxlength=${NOTE_MAX} value=${value} change=${change} />`;

/** A typed sum: `{ minor }`, or what is `wrong` with it. */
export function sumOf(text, currency) {
  try {
    const minor = readSum(text, currency);
    return minor ? { minor } : { wrong: say("sum-nothing") };
  } catch ({ message }) {
    return { wrong: message };
  }
}

/** What an account is called; with the beginning of its number where another one is called the same. */
export function nameOf(account, all) {
  const { name } = all.find((it) => it.account === account) ?? {};
  return all.filter((it) => it.name === name).length === 1 ? name : `${name} · ${account.slice(0, 4)}`;
}

/** The one thing to do here, where a thumb reaches it. */
export const Do = ({ isBusy, children, ...button }) =>
  html`<button class="do" aria-disabled=${Boolean(isBusy)} ...${button}>${isBusy ? say("busy") : children}</button>`;

/** A password, which can be looked at. */
export function Password({ kind, value, change, hint }) {
  const [isShown, show] = useState(false);
  return html`<${Field} id="password" label=${say(kind)} hint=${hint} type=${isShown ? "text" : "password"} autocomplete=${kind} autocapitalize="none" spellcheck=${false} required value=${value} change=${change} />
    <label class="tick"><input type="checkbox" checked=${isShown} onChange=${(it) => show(it.target.checked)} />${say("show-password")}</label>`;
}

/** The memo to display: a group's settle-up is shown without its ID. */
export const memoText = (memo) => (/^Settle-up \w{6}-\w{6}-\w{8}$/.test(memo) ? say("settle-up") : memo);
