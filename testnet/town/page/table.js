// The table: real wallets in frames, each with a device of its own, and a bank beside them.

const said = document.getElementById("said");
const frames = new Map(); // by number: the frame, what it shows, and where it is served

const rupees = (minor) => (minor / 100).toLocaleString("en-IN", { minimumFractionDigits: minor % 100 ? 2 : 0 });

async function tell(path, body) {
  said.textContent = "…";
  const answer = await fetch(path, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) });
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

/** A phone on the table. */
function lay(number, phone) {
  const glass = element("div", { className: "glass" });
  const scans = element("div", { className: "scans" });
  const battery = element("input", { type: "checkbox", checked: true });
  battery.onchange = () => tell("/phone", { phone: number, on: battery.checked }).then(look);
  // To be copied, a phone is off for a moment, and its wallet is opened anew.
  const restarted = () => { frames.get(number).frame = null; return look(); };
  const copy = element("button", { className: "copy", textContent: "Copy", title: "Copy this phone", onclick: () => tell("/copy", { phone: number }).then(restarted) });
  const name = element("span", { textContent: phone.name, title: phone.name });
  const made = element("article", { className: "phone" }, element("h3", {}, name, copy, element("label", {}, battery, "on")), glass, scans);
  document.getElementById(phone.valley ? "valley" : "hill").append(made);
  frames.set(number, { glass, scans, battery, name: phone.name, frame: null, origin: null, shows: null });
  // There is always room for a copy.
  document.querySelector("main").style.setProperty("--phones", Math.max(frames.size, 4));
}

/** Puts its wallet behind the glass, or nothing. */
async function light(number, on) {
  const held = frames.get(number);
  held.battery.checked = on;
  if (!on && held.frame !== "dark") {
    held.glass.replaceChildren(element("p", { textContent: "off" }));
    Object.assign(held, { frame: "dark", shows: null });
    offer();
  }
  if (on && (held.frame === null || held.frame === "dark")) {
    // Whoever looks meanwhile opens no second one.
    held.frame = "opening";
    const { url } = await tell("/open", { phone: number }).catch((error) => { held.frame = null; throw error; });
    held.frame = element("iframe", { src: url, title: held.name, allow: "camera; clipboard-write" });
    held.origin = new URL(url).origin;
    held.glass.replaceChildren(held.frame);
  }
}

/** Every other phone can scan a code that is shown. */
function offer() {
  for (const held of frames.values()) {
    const codes = [...frames.values()].filter((other) => other !== held && other.shows && held.frame?.contentWindow);
    const scan = ({ name, shows }) => element("button", {
      textContent: `Scan ${name}`, title: name, onclick: () => held.frame.contentWindow.postMessage({ scanned: shows }, held.origin),
    });
    held.scans.replaceChildren(...codes.map(scan));
  }
}

addEventListener("message", ({ source, origin, data }) => {
  for (const held of frames.values()) {
    if (held.frame?.contentWindow === source && held.origin === origin && "shows" in data) {
      held.shows = data.shows;
      offer();
    }
  }
});

async function look() {
  const { phones, bank, road, accounts, settled, cases } = await (await fetch("/state")).json();
  for (const [number, phone] of phones.entries()) {
    if (!frames.has(number)) lay(number, phone);
    await light(number, phone.on);
  }
  document.getElementById("bank").checked = bank;
  document.getElementById("road").checked = road;
  if (!bank) return;
  const row = (it) => element("tr", {}, ...[it.name, ...[it.balance_minor, it.reserved_minor, it.pending_minor].map(rupees)].map((text) => element("td", { textContent: text })));
  document.getElementById("accounts").replaceChildren(...accounts.map(row));
  document.getElementById("settled").textContent = `Payments settled: ${settled}`;
  const cheats = [...new Set(cases)].join(" and ");
  document.getElementById("cases").textContent = cheats && `${cheats} promised the same money twice. Every phone that hears of it refuses that phone from now on; the bank pays by its published rule.`;
}

for (const id of ["bank", "road"]) {
  document.getElementById(id).onchange = ({ target }) => tell(`/${id}`, { on: target.checked }).then(look);
}
await look();
setInterval(() => document.hidden || look().catch(() => { said.textContent = "The table was cleared away."; }), 1500);
