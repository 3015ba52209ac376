// What customers change of themselves, and what keeps them from paying: a pause, or something that the bank has switched off.

import { html, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { useData } from "/counter/data.js";
import { Do, Field, given, Problem, Screen } from "/counter/parts.js";
import { has, say, told } from "/counter/words.js";

export const useDetails = () => useData("/v1/me/details");

/** Sends a change, once at a time, and shows what the bank answers. */
function useChange(asked) {
  const [state, setState] = useState({});
  const send = (path, body) => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    ask(path, body).then((now) => { asked.keep(now); setState({ isDone: true }); }, (refused) => setState({ problem: told(refused) }));
  };
  return { ...state, send };
}

function Form({ asked }) {
  const [typed, type] = useState({});
  const { send, isBusy, isDone, problem } = useChange(asked);
  const changed = Object.fromEntries(Object.entries(typed).filter(([name, text]) => text.trim() !== (asked.data[name] ?? "")));
  const field = (name, more) => html`<${Field} id=${name} label=${say(name)} value=${typed[name] ?? asked.data[name] ?? ""} change=${(text) => type({ ...typed, [name]: text })} ...${more} />`;
  const submit = (event) => {
    event.preventDefault();
    send("/v1/me/details", changed);
  };
  return html`<form onSubmit=${submit} novalidate>
    ${field("email", { type: "email", autocomplete: "email", hint: say("email-hint") })}${field("address", { autocomplete: "street-address" })}
    <p class="soft">${say("details-bank")}</p><${Problem} text=${problem} />${isDone && html`<p class="sure" role="status">✓ ${say("saved")}</p>`}
    <div class="actions"><${Do} isBusy=${isBusy}>${say("save")}</${Do}></div></form>`;
}

export function Details() {
  const asked = useDetails();
  return html`<${Screen} title=${say("details")} back="#/me">${given(asked, () => html`<${Form} asked=${asked} />`)}</${Screen}>`;
}

export function Pause() {
  const asked = useDetails();
  const { send, isBusy, problem } = useChange(asked);
  const next = asked.data?.paused ? "resume" : "pause";
  const draw = ({ paused }) => (paused?.by === "bank" ? html`<p class="note">${say("refused-paused-by-bank")}</p>` : html`
    <p class=${paused ? "note" : "lead"} role="status">${say(paused ? "paused" : "pause-why")}</p><${Problem} text=${problem} />
    <div class="actions"><${Do} isBusy=${isBusy} onClick=${() => send(`/v1/me/${next}`, {})}>${say(next)}</${Do}></div>`);
  return html`<${Screen} title=${say(next)} back="#/me">${given(asked, draw)}</${Screen}>`;
}

/** What cannot be done now. */
export function useOff() {
  const [paused, off] = [useDetails().data?.paused, useData("/v1/switches").data?.off ?? []];
  return { paused, off, paysNothing: Boolean(paused) || off.some((it) => it.way === "online") };
}

/** The same, and why. */
export function Notices({ paused, off }) {
  return html`${paused && html`<a class="note" href="#/pause">${say("paused")}</a>`}
    ${off.filter(({ way }) => has(`off-${way}`)).map(({ way, notice }) => html`<p class="note"><b>${say(`off-${way}`)}</b> ${notice}</p>`)}`;
}
