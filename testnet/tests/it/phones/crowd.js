// Many phones in one page: each has the real device and sockets of its own, and forgets what a phone would write down.

const { call } = await import("/page/call.js");
const code = await WebAssembly.compileStreaming(fetch("/page/hundi.wasm"));
const bank = await (await fetch("/v1/bank")).json();

async function until(holds) {
  while (!holds()) await new Promise((done) => setTimeout(done, 20));
}

async function phone(invitation) {
  const { exports } = await WebAssembly.instantiate(code);
  const sockets = {};
  const tell = (what, bytes) => {
    const { reply, take } = call(exports, what, bytes);
    take(reply.write?.bytes ?? 0);
    for (const [line, length] of reply.frames) sockets[line].send(take(length));
    if (reply.refused) throw new Error(reply.refused.detail);
    return reply.answer;
  };
  const connect = (line, origin) => {
    sockets[line] = Object.assign(new WebSocket(`${origin}/v1/link`), { binaryType: "arraybuffer" });
    sockets[line].onopen = () => tell({ connected: line });
    sockets[line].onmessage = ({ data }) => tell({ frame: line }, new Uint8Array(data));
  };
  const hangUp = (line) => {
    Object.assign(sockets[line], { onmessage: null }).close();
    tell({ disconnected: line });
  };
  tell({ open: { first: 0 } });
  const body = JSON.stringify(tell({ join: { bank, origin: location.origin, invitation } }));
  tell({ joined: await (await fetch("/v1/join", { method: "POST", headers: { "content-type": "application/json" }, body })).json() });
  setInterval(() => tell("tick"), 5000);
  return { connect, hangUp, ask: (path, body) => tell({ ask: { path, body } }) };
}

const phones = [];

/** One more joins; returns its digits. */
window.join = async (invitation) => {
  phones.push(await phone(invitation));
  return phones.at(-1).ask("/v1/phone").digits;
};

/** All fetch their limits from the bank, and go to the box. */
window.gather = async (box, origin) => {
  for (const { connect, hangUp, ask } of phones) {
    connect("bank", location.origin.replace("http", "ws"));
    await until(() => ask("/v1/balance").can_pay_now_minor > 0);
    hangUp("bank");
    connect(box, origin);
  }
  await until(() => phones.every(({ ask }) => ask("/v1/phone").boxes.length === 1));
};

/** Each pays the next one, all at once; returns how many payments each has then. */
window.trade = async () => {
  const requests = phones.map(({ ask }) => ask("/v1/requests", { amount_minor: 100 }).uri);
  phones.forEach(({ ask }, at) => ask("/v1/payments", { uri: requests[(at + 1) % phones.length] }));
  const received = ({ ask }) => ask("/v1/history").payments.filter((it) => it.state === "received").length;
  await until(() => phones.every((it) => received(it) >= 2));
  return phones.map(received);
};
