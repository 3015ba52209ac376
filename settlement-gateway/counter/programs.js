// What a shop's programs have: keys, which are made, rotated and ended here, and webhooks, which are watched.

import { html, useState } from "/page/vendor/preact.js";
import { ask } from "/counter/api.js";
import { useData } from "/counter/data.js";
import { Choice, Do, Field, given, Problem, Screen } from "/counter/parts.js";
import { date, say, told } from "/counter/words.js";

const RIGHTS = ["read", "take_payments", "refund", "pay_out", "manage"];
const BLANK = { name: "", rights: ["read"], account: "", isOrdersOnly: false };

/** It is shown once. */
function Secret({ made: { name, secret, old_ends: until }, scope, done }) {
  const [isCopied, setCopied] = useState(false);
  const copy = () => navigator.clipboard?.writeText(secret).then(() => setCopied(true));
  return html`<${Screen} title=${name} back=${null}><p>${say("key-once")}</p><p class="note"><code class="secret">${secret}</code></p>
    <div><p>${say("key-allows")}</p>${scope}</div>
    ${until && html`<p class="soft">${say("key-old", { day: date(until) })}</p>`}
    <div class="actions"><button onClick=${copy}>${say(isCopied ? "key-copied" : "key-copy")}</button><${Do} onClick=${done}>${say("done")}</${Do}></div></${Screen}>`;
}

export function Programs() {
  const [keys, hooks] = [useData("/v1/keys"), useData("/v1/webhooks")];
  const own = useData("/v1/accounts").data?.accounts ?? [];
  const [form, setForm] = useState(BLANK);
  const [{ made, isBusy, problem }, setState] = useState({});
  const send = async (path, body = {}) => {
    if (isBusy) return;
    setState({ isBusy: true });
    try {
      const answer = await ask(path, body);
      setState({ made: answer.secret && answer });
      if (path === "/v1/keys") setForm(BLANK);
      await Promise.all([[keys, "/v1/keys"], [hooks, "/v1/webhooks"]].map(([list, at]) => ask(at).then(list.keep, () => {})));
    } catch (refused) {
      setState({ problem: told(refused) });
    }
  };
  if (keys.code === "no-password") return html`<${Screen} title=${say("programs")} back="#/me"><p class="soft">${say("programs-why")}</p><p class="note">${say("programs-password")}</p></${Screen}>`;
  const act = (word, name, path) => html`<button type="button" class="quiet" aria-label="${say(word)}: ${name}" onClick=${() => confirm(say(`${word}-sure`, { name })) && send(path)}>${say(word)}</button>`;
  const numberOf = (id) => own.find((it) => it.account === id)?.number ?? say("key-closed");
  const scope = ({ rights, accounts, refund_orders_only: isOrdersOnly }) => html`
    <small>${rights.map((it) => say(it === "refund" && isOrdersOnly ? "key-orders-only" : `right-${it}`)).join(" · ")}</small>
    ${accounts && html`<small>${say("key-only", { accounts: accounts.map(numberOf).join(", ") })}</small>`}`;
  if (made) return html`<${Secret} made=${made} scope=${scope(made)} done=${() => setState({})} />`;
  const key = ({ id, name, used, expires_at: ends, old_ends: old, ...rest }) => html`<li key=${id}><div><span><b>${name}</b>${scope(rest)}
    <small>${ends * 1000 <= Date.now() ? say("key-over") : say("key-ends", { day: date(ends) })} ${used ? say("key-used", { day: date(used) }) : say("key-unused")}${old * 1000 > Date.now() && ` ${say("key-old", { day: date(old) })}`}</small>
    <span>${act("key-rotate", name, `/v1/keys/${id}/rotate`)}${act("key-end", name, `/v1/keys/${id}/end`)}</span></span></div></li>`;
  const hook = ({ id, url, failing }) => html`<li key=${id}><div><span><b>${url}</b>
    <small>${failing ? say(failing.next_try ? "webhook-fails" : "webhook-parked", { day: date(failing.since), why: failing.problem }) : say("webhook-works")}</small>
    <span>${failing && html`<button class="quiet" onClick=${() => send(`/v1/webhooks/${id}/replay`)}>${say("again")}</button>`}${act("webhook-remove", url, `/v1/webhooks/${id}/remove`)}</span></span></div></li>`;
  const may = (right, is) => {
    const rights = RIGHTS.filter((it) => (it === right ? is : form.rights.includes(it)));
    // No key is without a right, and webhooks tell what only a reader may know.
    setForm({ ...form, rights: rights.length === 0 || rights.includes("manage") ? [...new Set(["read", ...rights])] : rights });
  };
  const submit = (event) => {
    event.preventDefault();
    const { name, rights, account, isOrdersOnly } = form;
    send("/v1/keys", { name, rights, ...(account && { accounts: [account] }), ...(isOrdersOnly && rights.includes("refund") && { refund_orders_only: true }) });
  };
  return html`<${Screen} title=${say("programs")} back="#/me"><p class="soft">${say("programs-why")}</p><${Problem} text=${problem} />
    ${given(keys, (it) => it.keys.length > 0 && html`<ul class="list programs">${it.keys.map(key)}</ul>`)}
    ${hooks.data?.webhooks.length > 0 && html`<h2>${say("webhooks")}</h2><ul class="list programs">${hooks.data.webhooks.map(hook)}</ul>`}
    ${keys.data && html`<form onSubmit=${submit}><h2>${say("key-new")}</h2>
      <${Field} id="name" label=${say("key-name")} hint=${say("key-name-hint")} autocomplete="off" maxlength="60" required value=${form.name} change=${(name) => setForm({ ...form, name })} />
      <${Choice} id="account" label=${say("key-accounts")} value=${form.account} change=${(account) => setForm({ ...form, account })}
        options=${[["", say("key-all")], ...own.map((it) => [it.account, `${it.name} · ${it.number}`])]} />
      ${RIGHTS.map((right) => html`<label class="tick"><input type="checkbox" checked=${form.rights.includes(right)} onChange=${(it) => may(right, it.target.checked)} />${say(`right-${right}`)}</label>`)}
      ${form.rights.includes("refund") && html`<label class="tick"><input type="checkbox" checked=${form.isOrdersOnly} onChange=${(it) => setForm({ ...form, isOrdersOnly: it.target.checked })} />${say("key-orders-only")}</label>`}
      <div class="actions in-flow"><${Do} isBusy=${isBusy}>${say("key-make")}</${Do}></div></form>`}</${Screen}>`;
}
