// Small pieces that most screens are made of.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { to } from "/desk/address.js";
import { inStaffWords } from "/desk/plain.js";
import { onlyReads } from "/desk/role.js";
import { clock, longDay, moment } from "/desk/when.js";
import { money, say, zerosInWords } from "/desk/words.js";

/** What is wrong, read aloud at once. */
export const Problem = ({ text }) => text && html`<p class="note problem" role="alert">${inStaffWords(text)}</p>`;

/** The name of a screen. */
export function Title({ text, children }) {
  useEffect(() => { document.title = `${text} · ${say("desk")}`; }, [text]);
  return html`<header class="title"><h1 tabindex="-1">${text}</h1>${children}</header>`;
}

/** Draws what was asked for (see `useData`) once it is there. An error stands above what was there before; silence is said once for all. */
export function given({ data, at, problem }, draw) {
  const isSilent = problem?.status === 0;
  return html`${data && problem && html`<p class="soft">${say("stale", { time: clock(at / 1000) })}</p>`}
    <${Problem} text=${!isSilent && problem?.message} />
    ${data ? draw(data) : (!problem || isSilent) && html`<p class="soft" role="status">${say("loading")}</p>`}`;
}

/** A sum, and what its zeros are called. */
export function Sum({ minor, currency }) {
  const words = zerosInWords(minor, currency);
  return html`<b class="sum">${money(minor, currency)}</b>${words && html` <span class="soft">${words}</span>`}`;
}

/** Names with what they have, in pairs; a pair without anything is left out. */
export function Facts({ of }) {
  const known = of.filter(([, value]) => value !== undefined && value !== null && value !== "" && value !== false);
  return known.length > 0 && html`<dl class="facts">${known.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}

/** A time, with its whole day for whoever points at it. */
export const Moment = ({ at }) => html`<time datetime=${new Date(at * 1000).toISOString()} title=${`${longDay(at)}, ${clock(at)}`}>${moment(at)}</time>`;

/** Something that is compared or passed on letter by letter: one click marks all of it. */
export function Exact({ text, copies }) {
  const [isCopied, setCopied] = useState(false);
  const copy = () => navigator.clipboard.writeText(text).then(() => setCopied(true));
  // Browsers have a clipboard on safe addresses only.
  const button = html` <button type="button" class="quiet" onClick=${copy}>${say(isCopied ? "copied" : "copy")}</button>`;
  return html`<code class="exact">${text}</code>${copies && navigator.clipboard && button}`;
}

/** The beginning of a long number, enough to tell two of them apart. */
export const short = (id) => `${id.replace(/^\d+-/, "").slice(0, 8)}…`;

/** A link that looks like what it leads to: something to do. */
export const Do = ({ href, main, children }) => !(onlyReads() && href.startsWith("#/do/")) && html`<a class="button ${main ? "do" : ""}" href=${href}>${children}</a>`;

/** A deed that can be done, by its kind, with what it is about. */
export const Offer = ({ kind, main, ...about }) => html`<${Do} main=${main} href=${to(["do", kind], about)}>${say(`deed-${kind}`)}</${Do}>`;

/** Prints the page, or the paper on it. */
export const Print = ({ text, main }) => html`<button type="button" class=${main ? "do" : ""} onClick=${() => print()}>${text}</button>`;

/** Parts of one subject, each with an address of its own. */
export const Tabs = ({ label, tabs }) => html`<nav class="tabs" aria-label=${label}>
  ${tabs.map(({ text, href, isHere }) => html`<a href=${href} aria-current=${isHere ? "page" : undefined}>${text}</a>`)}
</nav>`;
