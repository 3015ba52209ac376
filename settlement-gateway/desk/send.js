// Sending a deed with its reason: once, however often somebody presses, and again to the letter when no answer came.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { ask } from "/desk/api.js";
import { useLimits } from "/desk/currency-limits.js";
import { forget } from "/desk/data.js";
import { Effects } from "/desk/effects.js";
import { Press } from "/desk/filter.js";
import { Do, Problem } from "/desk/parts.js";
import { inStaffWords } from "/desk/plain.js";
import { Reason } from "/desk/reason.js";
import { onlyReads } from "/desk/role.js";
import { money, say } from "/desk/words.js";
import { useSending } from "/login/drafts.js";

/** For how long nobody has typed when the gateway is asked about a form, milliseconds. */
const PAUSE_MS = 150;

/** Whether a request would wait for a colleague, what it would do, and why it would fail, as far as the gateway knows. */
export function useCheck(request) {
  const [checked, setChecked] = useState({});
  useEffect(() => {
    let isWanted = true;
    const hear = ({ waits, effects, problem }) => isWanted && setChecked({ waits, effects, problem });
    const timer = setTimeout(() => ask(at(["change-requests", "check"]), request).then(hear, hear), PAUSE_MS);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [JSON.stringify(request)]);
  return checked;
}

/**
 * The end of a form whose fields are `children` and whose `draft` is that of `useDraft`, with a `why`. `asks` is path and body as far as
 * they are typed; `write` gives all of them, or nothing when a field is wrong. `sums` are those that were typed. What becomes of the deed
 * `done` hears, unless it was refused: then it is mended here.
 */
export function Sending({ kind, reasons = kind, draft, asks, write = () => asks, done, me, sums = {}, currency = "INR", children }) {
  const [typed, type, clear] = draft;
  const [problem, setProblem] = useState("");
  const [wrong, setWrong] = useState("");
  const { send, refused, isBusy, isUnclear } = useSending(draft, (sent) => ask(at(["change-requests"]), sent));
  const { waits, effects, problem: foreseen } = useCheck(asks);
  const threshold = useLimits(currency)?.currencies[currency]?.[me.role === "teller" ? "teller_alone_up_to_minor" : "second_person_above_minor"];
  const compose = () => {
    const written = write();
    const reason = typed.why.trim();
    setWrong(reason ? "" : say("why-first"));
    if (written && !reason) document.getElementById("field-why").focus();
    return written && reason && { ...written, reason };
  };
  const hear = (deed) => {
    if (deed.status === "refused") {
      type({ sent: undefined });
      setProblem(deed.problem?.detail);
    } else {
      clear();
      done(deed);
    }
    forget();
  };
  const submit = (event) => {
    event.preventDefault();
    setProblem("");
    send(compose, hear);
  };
  if (onlyReads()) return html`<p class="note">${say("only-reads")}</p>`;
  const sum = sums.amount_minor || sums.limit_minor || sums.corrected_minor;
  const button = isBusy ? say("loading") : isUnclear ? say("ask-again") : say(kind === "limits" && asks.body.by_score ? "follow-score" : `do-${kind}`, { sum: typeof sum === "number" ? money(sum, currency) : "" });
  // The buttons stay where they are when the gateway has judged.
  return html`<form onSubmit=${submit} noValidate>
    <fieldset class="plain" disabled=${Boolean(typed.sent)}>${children}
      ${(Object.keys(sums).length === 0 || kind === "reviews-refund") && html`<${Effects} of=${effects} />${foreseen?.status === 409 && !problem && !refused && html`<p class="note doubt">${inStaffWords(foreseen.detail)}</p>`}`}
      <${Reason} kind=${reasons} value=${typed.why} wrong=${wrong} change=${(why) => type({ why })} /></fieldset>
    <${Problem} text=${[problem, refused?.message, isUnclear && say("no-answer-yet")].filter(Boolean).join(" ")} />
    <p class="buttons"><button class="do">${button}</button>
      ${isUnclear && html`<${Do} href=${to(["deeds"], { by: me.login })}>${say("own-deeds")}</${Do}><${Press} act=${() => type({ sent: undefined })}>${say("change-it")}</${Press}>`}</p>
    <p class="soft" aria-live="polite">${waits && (threshold === undefined ? say("waits-role") : say(`waits-${waits}`, { sum: money(threshold, currency) }))}</p>
  </form>`;
}
