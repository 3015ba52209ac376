// Who is there, and which screen the address names.

import { html, render, useEffect, useState } from "/page/vendor/preact.js";
import { isInside, onOther, own, ownerBefore, stepAside, takeLogin, whoIsHere } from "/counter/api.js";
import { Ward } from "/counter/care.js";
import { Contacts } from "/counter/contacts.js";
import { forget } from "/counter/data.js";
import { Details, Pause } from "/counter/details.js";
import { Devices } from "/counter/devices.js";
import { ByWallet, Join, Login, NewPassword, Other } from "/counter/door.js";
import { Exchange } from "/counter/exchange.js";
import { Home } from "/counter/home.js";
import { Me } from "/counter/me.js";
import { MerchantCode } from "/counter/merchant-code.js";
import { Move } from "/counter/move.js";
import { Moved } from "/counter/moved.js";
import { Do, given, Screen } from "/counter/parts.js";
import { Passkeys } from "/counter/passkeys.js";
import { Payment } from "/counter/payment.js";
import { VerifyPhone } from "/counter/phone.js";
import { Programs } from "/counter/programs.js";
import { Request } from "/counter/request.js";
import { Rules } from "/counter/rules.js";
import { Savings } from "/counter/savings.js";
import { Send } from "/counter/send.js";
import { Shop } from "/counter/shop/app.js";
import { Statement } from "/counter/statement.js";
import { Voucher } from "/counter/voucher.js";
import { say, setZone, speak, switchLanguage } from "/counter/words.js";

/** An address with the secret of the bank's link, and where this tab keeps that until it is used. */
const [LINK, LINKED] = [/^#set=(.+)$/, "counter.link"];

/** Letters of an address, or nothing if somebody has cut it in the middle of one. */
function letters(text) {
  try {
    return text && decodeURIComponent(text);
  } catch {
    return undefined;
  }
}

const SCREENS = {
  pay: ({ of }) => html`<${Send} key="pay${of ?? ""}" kind="pay" who=${letters(of)} />`,
  ask: () => html`<${Send} key="ask" kind="ask" />`,
  request: ({ of }) => html`<${Request} key=${of} id=${of} />`,
  payment: ({ of }) => html`<${Payment} key=${of} id=${of} />`,
  moved: ({ of }) => html`<${Moved} month=${of} />`,
  statement: ({ of }) => html`<${Statement} key=${of} ward=${of} />`,
  shop: ({ of, month: id }) => html`<${Shop} tab=${of} id=${id} />`,
  move: () => html`<${Move} />`,
  savings: () => html`<${Savings} />`,
  exchange: () => html`<${Exchange} />`,
  "merchant-code": () => html`<${MerchantCode} />`,
  phone: () => html`<${VerifyPhone} />`,
  contacts: ({ of, month: name }) => html`<${Contacts} key=${of} account=${of} name=${letters(name)} />`,
  devices: ({ of }) => html`<${Devices} author=${of} />`,
  details: () => html`<${Details} />`,
  pause: () => html`<${Pause} />`,
  passkeys: () => html`<${Passkeys} />`,
  programs: () => html`<${Programs} />`,
  rules: () => html`<${Rules} />`,
  voucher: () => html`<${Voucher} />`,
  ward: ({ of, month }) => (month ? html`<${Moved} key=${of} month=${month} ward=${of} />` : html`<${Ward} key=${of} id=${of} />`),
  me: ({ me, left, spoken }) => html`<${Me} me=${me} left=${left} spoken=${spoken} />`,
};

function App() {
  const [me, setMe] = useState(null);
  const [before, setBefore] = useState();
  const [why, setWhy] = useState("");
  const [problem, setProblem] = useState("");
  const [secret, setSecret] = useState(sessionStorage.getItem(LINKED) ?? "");
  const [, redraw] = useState(0);
  const spoken = () => switchLanguage().then(() => redraw((it) => it + 1));
  const link = (found) => {
    found ? sessionStorage.setItem(LINKED, found) : sessionStorage.removeItem(LINKED);
    setSecret(found);
  };
  const [address, setAddress] = useState(location.hash);
  const left = (reason) => {
    forget();
    setMe(null);
    setWhy(reason);
  };
  const open = () => {
    setProblem("");
    setMe(null);
    const here = (holder) => {
      // Nothing is left of what the bank has said to somebody else.
      forget();
      setZone(holder.time_zone);
      setBefore(ownerBefore(holder));
      setMe(holder);
    };
    whoIsHere().then(here, ({ status, message }) => status !== 401 && setProblem(message));
  };
  const inside = () => {
    link("");
    open();
  };
  const goOn = () => {
    own(me);
    setBefore(undefined);
    location.hash = "#/";
  };
  const comeBack = () => {
    stepAside();
    left("");
  };
  useEffect(() => {
    const go = () => {
      const [, found] = location.hash.match(LINK) ?? [];
      // Whoever looks at the history finds nothing to use.
      if (found) history.replaceState(null, "", "#/");
      if (found) link(found);
      setAddress(location.hash);
    };
    go();
    addEventListener("hashchange", go);
    onOther({ ended: () => left(say("logged-out")), changed: open });
    if (isInside()) open();
  }, []);
  const [, name, of, month] = address.split("/");
  if (secret) return html`<${NewPassword} key=${secret} secret=${secret} inside=${inside} back=${() => link("")} />`;
  if (me && before !== undefined) return html`<${Other} name=${me.name} before=${before} goOn=${goOn} comeBack=${comeBack} />`;
  if (me) return (SCREENS[name] ?? (() => html`<${Home} me=${me} />`))({ of, month, me, spoken, left: () => { location.hash = "#/"; left(""); } });
  if (isInside()) return html`<${Screen} title=${say("bank")} back=${null}>${given({ problem })}${problem && html`<div class="actions"><${Do} onClick=${open}>${say("again")}</${Do}></div>`}</${Screen}>`;
  if (name === "scan") return html`<${ByWallet} inside=${inside} />`;
  return name === "join" ? html`<${Join} />` : html`<${Login} why=${why} inside=${inside} spoken=${spoken} />`;
}

await speak();
takeLogin();
const place = document.getElementById("app");
place.replaceChildren();
render(html`<${App} />`, place);
