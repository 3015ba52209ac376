// Own phones and other devices: what each is called, and stopping one that is lost or stolen.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { forget, refresh, useData } from "/counter/data.js";
import { Named } from "/counter/named.js";
import { Do, given, Problem, Screen } from "/counter/parts.js";
import { clock, date, money, say, told } from "/counter/words.js";

/** How often a pending recall is checked, in milliseconds. */
const RECALL_POLL_MS = 3000;

/** What a device is called; with the end of its key where another one is called the same. */
export function nameOf(device, all) {
  const called = ({ label, kind }) => label ?? say(`device-${kind ?? "other"}`);
  const isOne = all.filter((it) => called(it) === called(device)).length === 1;
  return isOne ? called(device) : `${called(device)} · ${device.id.slice(-4)}`;
}

/** What the bank knows of a device, in a few words each. */
function factsOf({ created_at: joined, frozen, frozen_at: at, offline_minor: minor, currency, back_by: back }) {
  const sum = money(minor, currency);
  if (!frozen) return [joined && say("device-since", { day: date(joined) }), minor > 0 && say("device-aside", { sum })];
  return [say(`device-${frozen}`), at && date(at), minor > 0 && back && say("device-back", { sum, day: date(back) })];
}

/** Offers to recall a device's offline money, or shows the state of its recall. */
function Recall({ device, name }) {
  const path = `/v1/devices/${device.id}/recall`;
  const { data: recall } = useData(path);
  const [problem, setProblem] = useState();
  const isPending = recall?.status === "pending";
  useEffect(() => {
    const timer = isPending && setInterval(() => document.hidden || refresh(), RECALL_POLL_MS);
    return () => clearInterval(timer);
  }, [isPending]);
  const send = (to) => () => ask(to, {}).then(() => setProblem(undefined), (refused) => setProblem(told(refused))).then(refresh);
  const note = isPending ? say("device-recall-pending", { day: date(recall.back_by) })
    : recall?.kept_until && say("device-recall-kept", { day: date(recall.kept_until), time: clock(recall.kept_until) });
  return html`${note && html`<div class="stacked"><small role="status">${note}</small><button onClick=${send(`${path}/cancel`)}>${say("device-recall-cancel")}</button></div>`}
    ${!isPending && device.offline_minor > 0 && html`<div><button aria-label=${say("device-recall-one", { name })} onClick=${send(path)}>${say("device-recall")}</button></div>`}
    ${problem && html`<div><${Problem} text=${problem} /></div>`}`;
}

/** The one question before a device is stopped. */
function Sure({ device, name, stopped, keep }) {
  const [state, setState] = useState({});
  const stop = async () => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    try {
      stopped(await ask(`/v1/devices/${device.id}/freeze`, {}));
    } catch (refused) {
      setState({ problem: told(refused) });
    }
  };
  return html`<${Screen} title=${say("device-stop-sure", { name })} back=${null}><p class="lead">${say("device-stop-why")}</p><${Problem} text=${state.problem} />
    <div class="actions"><${Do} isBusy=${state.isBusy} onClick=${stop}>${say("device-stop-do")}</${Do}>
      <button class="quiet" disabled=${state.isBusy} onClick=${keep}>${say("device-keep")}</button></div></${Screen}>`;
}

/** All of them; `author` is one that gets another name. */
export function Devices({ author }) {
  const found = useData("/v1/devices");
  const [lost, setLost] = useState();
  const all = found.data?.devices ?? [];
  const keep = (data) => {
    forget();
    found.keep(data);
    setLost(undefined);
  };
  if (lost) return html`<${Sure} key="sure" device=${lost} name=${nameOf(lost, all)} stopped=${keep} keep=${() => setLost(undefined)} />`;
  const named = all.find((it) => it.id === author);
  if (named) {
    const save = async (label) => {
      keep(await ask(`/v1/devices/${author}/label`, { label }));
      location.hash = "#/devices";
    };
    return html`<${Screen} key="name" title=${nameOf(named, all)} back="#/devices"><${Named} label=${say("device-name")} hint=${say("device-name-hint")} name=${named.label ?? ""} save=${save} /></${Screen}>`;
  }
  const line = (device) => html`<li key=${device.id}><div><span><a href="#/devices/${device.id}"><b>${nameOf(device, all)}</b></a>
      <small>${factsOf(device).filter(Boolean).join(" · ")}</small></span>
    ${!device.frozen && html`<button aria-label=${say("device-stop-one", { name: nameOf(device, all) })} onClick=${() => setLost(device)}>${say("device-stop")}</button>`}</div>
    ${!device.frozen && html`<${Recall} device=${device} name=${nameOf(device, all)} />`}</li>`;
  return html`<${Screen} key="all" title=${say("devices")}>${given(found, () => all.length > 0
    ? html`<p class="soft">${say("devices-why")}</p><ul class="list">${all.map(line)}</ul>`
    : html`<p class="soft">${say("devices-none")}</p>`)}</${Screen}>`;
}
