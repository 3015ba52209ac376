// What the screens of groups share.

import { html, useEffect, useRef, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { Bar, Dock } from "/page/parts.js";
import { decimals, money, say } from "/page/words.js";

/** An edit reaches a board within so long, or somebody is told; milliseconds. */
const SENT_WITHIN = 10_000;

/** What a member is called. Two of one name are told apart. */
export function nameOf({ members }, id) {
  const { name, device } = members.find((it) => it.id === id) ?? {};
  const same = [...new Set(members.filter((it) => it.name === name).map((it) => it.device))];
  return !name ? say("g-somebody") : same.indexOf(device) > 0 ? `${name} (${same.indexOf(device) + 1})` : name;
}

/** Describes the value of a bill's `to` key: a member, several payers or a shop. */
export function payerNames(group, text, currency) {
  const [id, ...shop] = text.split(" ");
  if (!id.startsWith("payers:")) return shop.join(" ") || nameOf(group, id);
  return [...id.matchAll(/(\w+)=(\d+)/g)].map(([, member, minor]) => `${nameOf(group, member)} ${money(Number(minor), currency)}`).join(" + ");
}

/** A sum as people would type it. */
export const typed = (minor, currency) => (minor ? (minor / 10 ** decimals(currency)).toFixed(minor % 10 ** decimals(currency) ? decimals(currency) : 0) : "");

/** What went wrong last, and what does something and tells whether that worked. */
export function useTrying() {
  const [problem, setProblem] = useState("");
  const isBusy = useRef(false);
  const trying = (work) => async (event) => {
    if (event?.type === "submit") event.preventDefault();
    // A second tap adds no second bill.
    if (isBusy.current && event?.type !== "change") return;
    isBusy.current = true;
    try {
      await work(event);
      setProblem("");
    } catch (refused) {
      setProblem(refused.message);
    }
    isBusy.current = false;
  };
  return [problem, trying];
}

/** A screen. With `submit` it is a form, which the keyboard's own key sends, too. */
export const Screen = ({ title, corner, problem, back, button, submit, children }) =>
  html`<${submit ? "form" : "section"} class="screen group" onSubmit=${submit}><${Bar} title=${title}>${corner}</${Bar}><div class="body grows">${children}</div>
    <div class="foot"><${Problem} text=${problem} /><${Dock}><button type="button" class="or" onClick=${back}>${say("back")}</button>${button}</${Dock}></div></${submit ? "form" : "section"}>`;

/** A text of the document. What is typed is saved when the field is left; until then no other member's edit overwrites it. */
export function Field({ label, value, save, isQuiet, ...rest }) {
  const [text, setText] = useState(null);
  const [problem, setProblem] = useState("");
  const [leave, input] = [useRef(null), useRef(null)];
  const tell = (problem) => {
    input.current?.setCustomValidity(problem);
    setProblem(problem);
  };
  leave.current = async () => {
    if (text === null) return;
    try {
      tell("");
      if (text !== value) await save(text);
      setText((now) => (now === text ? null : now));
    } catch (refused) {
      tell(refused.message);
    }
  };
  useEffect(() => {
    const hidden = () => leave.current();
    document.addEventListener("visibilitychange", hidden);
    return () => {
      document.removeEventListener("visibilitychange", hidden);
      hidden();
    };
  }, []);
  return html`<label><span class=${isQuiet ? "unseen" : "small"}>${label}</span><input ref=${input} ...${rest} value=${text ?? value} aria-invalid=${Boolean(problem)}
    onInput=${(it) => setText(it.target.value)} onBlur=${() => leave.current()} onKeyDown=${(it) => it.key === "Enter" && it.target.blur()} /></label><${Problem} text=${problem} />`;
}

/** Whether the others can have what this phone has written, and this phone what they have. */
export function News({ group, isFormer, isUnsent, own, isAway }) {
  const [isStuck, setStuck] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setStuck(isUnsent), isUnsent ? SENT_WITHIN : 0);
    return () => clearTimeout(timer);
  }, [isUnsent]);
  if (group.trouble && !isFormer) return html`<${Problem} text=${say(`g-${group.trouble}`)} />`;
  const isAlone = (isAway || !own.online) && own.boxes.length === 0;
  return (isAlone || isStuck) && html`<p class="soft small" role="status">${say(!isAlone ? "g-stuck" : isUnsent ? "g-unsent" : "g-alone")}</p>`;
}
