// The table: real wallets in frames, each with a device of its own, and a bank beside them.

const said = document.getElementById("said");
const frames = new Map(); // by number: the frame, what it shows, and where it is served

const [RAVI, SARASWATI, MEENA, COPY] = [0, 1, 2, 3];
const byId = (id) => document.getElementById(id);

const rupees = (minor) => `₹${(minor / 100).toLocaleString("en-IN", { minimumFractionDigits: minor % 100 ? 2 : 0 })}`;

const post = (path, body) => fetch(path, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body), keepalive: true });

async function tell(path, body) {
  said.textContent = "…";
  const answer = await post(path, body);
  const done = await answer.json();
  said.textContent = answer.ok ? "" : done.detail;
  if (!answer.ok) throw new Error(done.detail);
  return done;
}

function element(name, parts = {}, ...children) {
  const made = Object.assign(document.createElement(name), parts);
  made.append(...children);
  return made;
}

/** To be copied, a phone is off for a moment, and its wallet is opened anew. */
async function copyPhone(phone) {
  await tell("/copy", { phone });
  frames.get(phone).frame = null;
  await look();
}

/** A phone on the table. */
function lay(number, phone) {
  const glass = element("div", { className: "glass" });
  const scans = element("div", { className: "scans" });
  const battery = element("input", { type: "checkbox", checked: true });
  battery.onchange = () => tell("/phone", { phone: number, on: battery.checked }).then(look);
  const copy = element("button", { className: "copy", textContent: "Copy", title: "Copy this phone", onclick: () => copyPhone(number) });
  const name = element("span", { textContent: phone.name, title: phone.name });
  const made = element("article", { className: "phone" }, glass, scans, element("h3", {}, name, copy, element("label", {}, battery, "on")));
  document.getElementById(phone.valley ? "valley" : "hill").append(made);
  frames.set(number, { glass, scans, battery, name: phone.name, frame: null, origin: null, shows: null, looks: false, has: new Set() });
  // There is always room for a copy.
  document.documentElement.style.setProperty("--phones", Math.max(frames.size, 4));
}

/** Puts its wallet behind the glass, or nothing. */
async function light(number, on) {
  const held = frames.get(number);
  held.battery.checked = on;
  if (!on && held.frame !== "dark") {
    held.glass.replaceChildren(element("p", { textContent: "off" }));
    Object.assign(held, { frame: "dark", shows: null, looks: false });
    offer();
  }
  if (on && (held.frame === null || held.frame === "dark")) {
    // Whoever looks meanwhile opens no second one.
    held.frame = "opening";
    const { url } = await tell("/open", { phone: number }).catch((error) => { held.frame = null; throw error; });
    // The name tells a wallet what its first screen does.
    const name = held.name.includes("Saraswati") ? "scans" : "types";
    held.frame = element("iframe", { name, src: url, title: held.name, allow: "camera; clipboard-write" });
    held.origin = new URL(url).origin;
    held.glass.replaceChildren(held.frame);
  }
}

/** A code that is shown can be scanned by the customers, and by a shop that has tapped Pay somebody. */
function offer() {
  for (const held of frames.values()) {
    const codes = [...frames.values()].filter((other) => other.shows && !held.shows && (held.looks || (held.frame?.name === "scans" && !held.has.has(other.shows))));
    const scan = ({ name, shows }) => element("button", {
      textContent: `Scan ${name}`,
      onclick() {
        held.frame.contentWindow.postMessage({ scanned: shows }, held.origin);
        held.has.add(shows);
        held.looks = false;
        offer();
      },
    });
    held.scans.replaceChildren(...codes.map(scan));
  }
}

addEventListener("message", ({ source, origin, data }) => {
  for (const held of frames.values()) {
    if (held.frame?.contentWindow === source && held.origin === origin) {
      const { shows = held.shows, looks = held.looks } = data;
      Object.assign(held, { shows, looks });
      offer();
    }
  }
});

/** How many steps are done, and how many payments Ravi and Meena had when the road was closed. The server keeps a copy for the next page. */
let story;

/** Ticks off what has happened, and rings where the next thing is done. */
function guide({ phones, bank, road, settled, cases, story: saved }) {
  story ??= { ...saved };
  const glass = (number) => frames.get(number)?.scans.firstChild ?? frames.get(number)?.glass;
  const sale = (shop, payer, before) => phones[shop].paid <= before && glass(frames.get(shop).shows ? payer : shop);
  if (road) Object.assign(story, { before: phones[RAVI].paid ?? story.before, supplied: phones[MEENA].paid ?? story.supplied });
  const steps = [
    [!bank, byId("bank")],
    [phones[RAVI].paid > 0, sale(RAVI, SARASWATI, 0)],
    [phones[MEENA].paid > 0 || settled > 0, sale(MEENA, RAVI, 0)],
    [settled > 0, byId("bank")],
    [!road, byId("road").lastElementChild],
    [phones.length > COPY, byId("copy")],
    [phones[RAVI].paid > story.before && phones[MEENA].paid > story.supplied, sale(RAVI, SARASWATI, story.before) || sale(MEENA, COPY, story.supplied)],
    [cases?.length > 0, byId("courier")],
  ];
  while (steps[story.done]?.[0]) story.done += 1;
  if (cases?.length > 0) story.done = steps.length;
  story.done = Math.max(story.done, saved.done);
  if (story.done > saved.done || story.before > saved.before || story.supplied > saved.supplied) post("/story", story);
  document.querySelectorAll("li").forEach((step, at) => Object.assign(step, { className: at < story.done ? "done" : "", ariaCurrent: at === story.done ? "step" : null }));
  const here = steps[story.done]?.[1];
  document.querySelectorAll(".here").forEach((it) => it !== here && it.classList.remove("here"));
  if (here) here.classList.add("here");
}

/** How long the courier rides each way, and how long she waits for the bank at most; milliseconds. */
const [RIDE, WAITS] = [2500, 20_000];
const pause = (ms) => new Promise((done) => setTimeout(done, ms));
/** What the table said last. */
let last = {};

/** Meena gets past the barrier: her phone takes what the box holds to the valley, and brings the bank's answers back. */
async function sendCourier() {
  const leg = async (errand, at, text) => {
    document.body.dataset.errand = errand;
    byId("courier").textContent = text;
    await tell("/courier", at);
    await pause(RIDE);
  };
  if (last.courier !== "valley") await leg("down", "road", "Meena rides…");
  await leg("there", "valley", "Meena is at the bank");
  for (let waited = 0; last.bank && last.carried > 0 && waited < WAITS; waited += 250) await pause(250);
  await leg("up", "road", "Meena rides home…");
  await tell("/courier", "home");
  byId("courier").textContent = "Send Meena to the bank";
  delete document.body.dataset.errand;
}

async function look() {
  const state = await (await fetch("/state")).json();
  for (const [number, phone] of state.phones.entries()) {
    if (!frames.has(number)) lay(number, phone);
    await light(number, phone.on);
  }
  for (const it of [byId("bank"), byId("road")]) {
    it.ariaChecked = state[it.id];
    it.lastElementChild.textContent = it.dataset[state[it.id] ? "on" : "off"];
  }
  last = state;
  byId("box").textContent = state.box ? `Box: ${state.box} to carry` : "Box: empty";
  byId("courier").disabled = state.road || "errand" in document.body.dataset;
  byId("courier").title = state.road ? "Nobody has to ride while the road is open" : "";
  guide(state);
  if (!state.bank) return;
  const row = (it) => element("tr", {}, ...[it.name, rupees(it.balance_minor + it.reserved_minor)].map((text) => element("td", { textContent: text })));
  byId("accounts").replaceChildren(...state.accounts.map(row));
  byId("settled").textContent = `Payments settled: ${state.settled}`;
  for (const { glass, name } of frames.values()) glass.parentNode.classList.toggle("caught", state.cases.some((cheat) => name.endsWith(cheat)));
  const cheats = [...new Set(state.cases)].join(" and ");
  const arePaid = [RAVI, MEENA].every((shop) => state.phones[shop].paid > 0 && state.phones[shop].settled === state.phones[shop].paid);
  if (cheats) Object.assign(byId("cases"), { className: "caught", textContent: `${cheats} promised the same money twice.${arePaid ? " Both shops are paid." : ""}` });
}

for (const it of [byId("bank"), byId("road")]) it.onclick = () => tell(`/${it.id}`, { on: it.ariaChecked !== "true" }).then(look);
byId("courier").onclick = ({ target }) => {
  target.disabled = true;
  sendCourier();
};
byId("copy").onclick = () => copyPhone(SARASWATI);
await look();
// A reload must not leave her on the road.
if (last.courier !== "home") sendCourier();
setInterval(() => document.hidden || look().catch(() => { said.textContent = "The table was cleared away."; }), 1000);
