// Finds a customer by the name as it was heard, a number or a device, and what was moved by its number or slip, while it is typed.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { useData } from "/desk/data.js";
import { hasMoved, understand } from "/desk/kinds.js";
import { Problem, short } from "/desk/parts.js";
import { go } from "/desk/route.js";
import { birthday } from "/desk/when.js";
import { has, money, say } from "/desk/words.js";

/** So many are offered; whoever looks for others types one letter more. */
const OFFERED = 8;
/** Somebody who types on is not asked for, milliseconds. */
const PAUSE_MS = 150;

/** A text, once nobody changes it any more. */
export function useSettled(text) {
  const [settled, settle] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => settle(text), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}

/** Digits of a phone number from which on the gateway looks for it. */
const PHONE_DIGITS = 4;

/** Says that a part of a phone number is too short; nothing of any other text. */
export function tooShort(text) {
  const digits = /^[\p{Nd}\s+()./-]+$/u.test(text) ? text.replace(/\P{Nd}/gu, "").length : 0;
  return digits > 0 && digits < PHONE_DIGITS && say("few-digits");
}

/** What tells a customer from others of the same name. */
export const apart = ({ phone, number, details = {}, village, closed }) =>
  [details.member_number && say("member-is", details), details.relative && say("relative-is", details), village, phone ?? details.phone ?? details.email, details.born && say("born-in", { born: birthday(details.born) }), details.address, number, closed && say("closed")].filter(Boolean).join(" · ");

/** Digits of the number of what was moved online or by the staff; payments by phones have twice as many. */
const MOVED = 32;
/** The start of a payment's ID, as the desk prints it. */
const SHORT_ID = /^([0-9a-f]{8})(?:…|\.*)$/;
/** A slip as statements name it, or its number alone: that has a digit in it, and names have none. */
const SLIP = /^(?:slip\s+)?(?=\S*\p{Nd})([\p{L}\p{Nd}./-]{1,31})$/iu;

/** What was moved under a number that somebody has typed whole, in groups or not, or by that slip: where it is shown, and what it is. */
export function useMoved(text) {
  const number = text.replace(/[\s-]/g, "").toLowerCase();
  const digits = /^[0-9a-f]+$/.test(number) ? number.length : 0;
  const [, slip] = text.trim().match(SLIP) ?? [];
  const paths = [digits === MOVED && at(["operations", number]), digits === MOVED && at(["change-requests", number]), slip && at(["change-requests"], { slip, limit: OFFERED })];
  const answers = [useData(paths[0]), useData(paths[1]), useData(paths[2])];
  const [paid, deed, slips] = answers.map((it) => it.data);
  const bySlip = slips?.deeds.filter(hasMoved) ?? [];
  const isComplete = answers.every((it, index) => !paths[index] || it.data || it.problem);
  // Of what the bank has not heard of yet the payment's page says so.
  if (paid || digits === 2 * MOVED) return { isComplete, moved: [{ place: ["payments", number], what: say("payment"), sum: paid && money(paid.amount_minor, paid.currency), whom: paid?.to_name }] };
  const moved = (deed ? [deed] : bySlip).map((it) => {
    const { kind, parts } = understand(it);
    const [minor, currency] = [parts.amount_minor, it.currency ?? parts.currency];
    return { place: ["deeds", it.id], what: say(has(`deed-${kind}`) ? `deed-${kind}` : "the-deed"), sum: minor > 0 && money(minor, currency), whom: it.name, slip: !deed && say("slip-number", parts) };
  });
  const [, start] = number.match(SHORT_ID) ?? [];
  return { isComplete, moved: start && moved.length === 0 ? [{ place: ["payments", start], what: say("short-id-find") }] : moved };
}

/** A field with the customers that fit below it. `pick` gets an account; `submit` what was typed, when nobody was picked: then payments are found, too. */
export function Find({ id, label, hint, pick, submit }) {
  const [text, setText] = useState("");
  const [isOpen, setOpen] = useState(false);
  const [entered, setEntered] = useState(null);
  const [list, field, last] = [useRef(), useRef(), useRef()];
  // Whoever goes to another screen looks for nobody any more.
  useEffect(() => {
    const close = () => {
      setOpen(false);
      setEntered(null);
    };
    addEventListener("hashchange", close);
    return () => removeEventListener("hashchange", close);
  }, []);
  const wanted = useSettled(text.trim());
  const asked = useData(wanted ? at(["accounts"], { search: wanted, similar: true, limit: OFFERED }) : null);
  // Those that fitted before stay until the others are there.
  last.current = wanted ? (asked.data ?? last.current) : null;
  const found = last.current?.accounts ?? [];
  const { moved, isComplete } = useMoved(submit ? wanted : "");
  const show = ({ place }) => {
    setOpen(false);
    setText("");
    go(place);
  };
  const choose = (account) => {
    setOpen(false);
    setText("");
    pick(account);
  };
  const walk = (event) => {
    const places = [field.current, ...(list.current?.querySelectorAll("button") ?? [])];
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === "Escape") {
      setOpen(false);
      field.current.focus();
    }
    if (!step) return;
    event.preventDefault();
    places[(places.indexOf(document.activeElement) + step + places.length) % places.length].focus();
  };
  const leave = ({ currentTarget, relatedTarget }) => currentTarget.contains(relatedTarget) || setOpen(false);
  const send = (event) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    if (text.trim()) setEntered(text.trim());
  };
  // Enter waits for the answers to what was typed, so that its effect does not depend on the typist's speed.
  useEffect(() => {
    if (entered === null) return;
    if (entered !== text.trim()) return setEntered(null);
    if (entered !== wanted || !isComplete || !(asked.data || asked.problem)) return;
    setEntered(null);
    const isKnown = asked.data;
    // An account has the number of the deed that opened it: whoever types that wants the customer.
    if (isKnown && found.length === 1 && !found[0].similar && !moved.some((it) => it.slip)) choose(found[0]);
    else if (isKnown && found.length === 0 && moved.length === 1) show(moved[0]);
    else if (submit) {
      setOpen(false);
      submit(text.trim());
    }
  });
  const count = found.length + moved.length;
  const isNobody = count === 0 && asked.data;
  const summary = isNobody ? say("nobody-found", { text: wanted }) : say(submit && last.current?.next ? "found-more" : "found", { count });
  const offer = (it) => html`<button type="button" key=${it.account} onClick=${() => choose(it)}>
    <span>${it.name}</span><span class="sum">${money(it.balance_minor, it.currency)}</span>
    <span class="soft small">${apart(it)}</span></button>`;
  const offerMoved = (it) => html`<button type="button" key=${it.place[1]} onClick=${() => show(it)}>
    <span>${it.what}</span><span class="sum">${it.sum}</span>
    <span class="soft small">${[it.slip, it.whom, short(it.place[1])].filter(Boolean).join(" · ")}</span></button>`;
  return html`<div class="find" onKeyDown=${walk} onFocusOut=${leave}>
    <input id=${id} ref=${field} type="search" autocomplete="off" spellcheck="false" aria-label=${label} placeholder=${hint ?? label} value=${text}
      onFocus=${({ target }) => { target.select(); setOpen(true); }} onInput=${(it) => { setText(it.target.value); setOpen(true); }} onKeyDown=${send} />
    ${isOpen && wanted && html`<div class="found" ref=${list}>
      <p class="soft small" role="status">${summary} ${tooShort(wanted)} ${isNobody && /^(\d ?){12}$/.test(wanted) && say("number-mistyped")}</p><${Problem} text=${asked.problem?.message} />
      ${found.map(offer)}${moved.map(offerMoved)}
    </div>`}
  </div>`;
}
