// Draws a network's villages, nodes and one payment's route. network.js owns the requests and the controls.

/**
 * @typedef {{ name: string, running: boolean, online: boolean }} Process
 * @typedef {Process & { number: number, url: string }} Bank
 * @typedef {Process & { village: string, bank: string, carrying: number | null }} Box
 * @typedef {Process & { village: string | null, bank: string, travelling: boolean, clone_of: string | null, pid: number | null,
 *   balance_minor: number | null, can_pay_minor: number | null, caught: boolean }} Phone
 * @typedef {{ time: number, clock_offset_s: number, currency: string, decimals: number, villages: string[], links: string[][],
 *   partition: string[][], snapshots: string[], banks: Bank[], boxes: Box[], phones: Phone[] }} Status
 * @typedef {{ from: string, to: string, via: "qr" | "link" }} Hop
 * @typedef {{ id: string, from: string, to: string, amount_minor: number, memo: string | null, time: number, state: string,
 *   reason: string | null, route: string[], hops: Hop[] }} Payment
 */

/** Above these numbers of nodes, a village takes a whole row and the map closes its gaps. */
const [LARGE_VILLAGE, CROWDED_MAP] = [12, 24];
/** The key of the area for clones that are in no village. */
const ISOLATED = "";

/** @type {(selector: string, parent?: ParentNode) => HTMLElement} */
export const find = (selector, parent = document) => /** @type {HTMLElement} */ (parent.querySelector(selector));

/** @type {(name: string) => HTMLElement} */
export const fromTemplate = (name) =>
  /** @type {HTMLElement} */ (find("*", /** @type {HTMLTemplateElement} */ (find(`#${name}-template`)).content).cloneNode(true));

/**
 * Leaves equal text alone, so that selections survive and screen readers do not repeat it.
 * @type {(element: HTMLElement, text: string) => void}
 */
export const setText = (element, text) => {
  if (element.textContent !== text) element.textContent = text;
};

/**
 * Gives `parent` one child per key. Existing children are reused, so they keep their focus and state.
 * @param {HTMLElement} parent
 * @param {string[]} keys
 * @param {(key: string) => HTMLElement} create
 * @returns {HTMLElement[]} The children, in the order of the keys.
 */
export function reconcile(parent, keys, create) {
  const existing = new Map([.../** @type {HTMLCollectionOf<HTMLElement>} */ (parent.children)].map((child) => [child.dataset.key ?? "", child]));
  for (const [key, child] of existing) if (!keys.includes(key)) child.remove();
  return keys.map((key, at) => {
    const child = existing.get(key) ?? create(key);
    child.dataset.key = key;
    if (parent.children[at] !== child) parent.insertBefore(child, parent.children[at] ?? null);
    return child;
  });
}

/** @type {(status: Status, minor: number) => string} */
export const money = ({ currency, decimals }, minor) =>
  (minor / 10 ** decimals).toLocaleString("en-IN", { style: "currency", currency, minimumFractionDigits: minor % 10 ** decimals ? decimals : 0 });

/** @type {(status: Status, village: string | null) => (Phone | Box)[]} */
export const residents = ({ phones, boxes }, village) => [...phones, ...boxes].filter((node) => node.village === village);

/** @param {Status} status */
export function drawMap(status) {
  find("#map").classList.toggle("crowded", status.banks.length + status.boxes.length + status.phones.length > CROWDED_MAP);
  drawNodes(find("#banks"), status.banks, status);
  const names = residents(status, null).length ? [...status.villages, ISOLATED] : status.villages;
  reconcile(find("#villages"), names, () => fromTemplate("village")).forEach((village, at) => {
    const [name, nodes] = [names[at], residents(status, names[at] || null)];
    village.classList.toggle("isolated", name === ISOLATED);
    village.classList.toggle("large", nodes.length > LARGE_VILLAGE);
    Object.assign(find("input", village), { value: `village:${name}`, disabled: name === ISOLATED });
    setText(find("b", village), name || "Isolated clones");
    setText(find("span", village), `${nodes.filter((node) => node.running && node.online).length} of ${nodes.length} online`);
    drawNodes(find(".nodes", village), nodes, status);
  });
}

/** @type {(parent: HTMLElement, nodes: (Bank | Box | Phone)[], status: Status) => void} */
function drawNodes(parent, nodes, status) {
  reconcile(parent, nodes.map((node) => node.name), () => fromTemplate("node")).forEach((element, at) => {
    const node = nodes[at];
    const phone = "clone_of" in node ? node : null;
    const group = status.partition.findIndex((names) => names.includes(node.name));
    const flags = [
      !node.running ? "stopped" : phone?.travelling ? "at the bank" : !node.online && "offline",
      group >= 0 && `group\u00a0${group + 1}`,
      phone?.clone_of && "clone",
      phone?.caught && "Caught!",
    ];
    const [icon, figure] =
      "clone_of" in node ? ["phone", node.can_pay_minor === null ? "" : money(status, node.can_pay_minor)]
      : "carrying" in node ? ["box", node.carrying === null ? "" : `${node.carrying} to carry`]
      : ["bank", ""];
    element.dataset.node = element.title = node.name;
    element.classList.toggle("offline", !node.online);
    element.classList.toggle("stopped", !node.running);
    element.classList.toggle("caught", phone?.caught ?? false);
    find("input", element).setAttribute("value", `node:${node.name}`);
    if (find("use", element).getAttribute("href") !== `#icon-${icon}`) find("use", element).setAttribute("href", `#icon-${icon}`);
    setText(find("b", element), node.name);
    setText(find(".figure", element), figure);
    setText(find(".flags", element), flags.filter(Boolean).join(" · "));
  });
}

/**
 * Draws the route to the bank with numbered steps, and the branch that reached the payee.
 * A payment without a route shows every hop so far.
 * @param {Payment | undefined} payment
 */
export function drawRoute(payment) {
  const { route = [], hops = [] } = payment ?? {};
  const steps = route.length ? route : [payment?.from];
  /** @type {Map<string, HTMLElement>} */
  const nodes = new Map();
  for (const node of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("[data-node]"))) {
    const name = node.dataset.node ?? "";
    nodes.set(name, node);
    if (steps.includes(name)) node.dataset.step = String(steps.indexOf(name) + 1);
    else delete node.dataset.step;
  }
  const arrivals = new Map(hops.map((hop) => [hop.to, hop]));
  const main = route.slice(1).map((to, at) => ({ from: route[at], to, via: arrivals.get(to)?.via }));
  const branch = new Set(route.length ? [] : hops);
  for (let hop = arrivals.get(payment?.to ?? ""); hop && !route.includes(hop.to) && !branch.has(hop); hop = arrivals.get(hop.from)) branch.add(hop);

  const origin = find("#map").getBoundingClientRect();
  find("#hops").replaceChildren(...[...branch, ...main].flatMap((hop, at) => {
    const [from, to] = [hop.from, hop.to].map((name) => nodes.get(name)?.getBoundingClientRect());
    if (!from || !to) return [];
    const path = document.createElementNS("http://www.w3.org/2000/svg", "path");
    path.setAttribute("d", curve(from, to, origin));
    path.classList.toggle("qr", hop.via === "qr");
    path.classList.toggle("branch", at < branch.size);
    return [path];
  }));
}

/**
 * A path between the edges of two nodes. Within a row it arches over the nodes between them.
 * @type {(from: DOMRect, to: DOMRect, origin: DOMRect) => string}
 */
function curve(from, to, origin) {
  /** @type {(x: number, y: number) => string} */
  const point = (x, y) => `${x - origin.x} ${y - origin.y}`;
  // Arrows leave right of the centre and arrive left of it, so that consecutive hops do not meet.
  const [x1, x2] = [from.x + from.width * 0.6, to.x + to.width * 0.4];
  const isRow = to.top < from.bottom && from.top < to.bottom;
  const [y1, y2] = isRow ? [from.top, to.top] : to.top < from.top ? [from.top, to.bottom] : [from.bottom, to.top];
  const [bend1, bend2] = isRow ? [y1 - 28, y2 - 28] : [(y1 + y2) / 2, (y1 + y2) / 2];
  return `M${point(x1, y1)}C${point(x1, bend1)} ${point(x2, bend2)} ${point(x2, y2)}`;
}
