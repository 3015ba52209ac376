// What stands around every screen: the search, the menu, and who is here.

import { html, useEffect, useErrorBoundary, useState } from "/page/vendor/preact.js";
import { to } from "/desk/address.js";
import { useSilence } from "/desk/data.js";
import { Find } from "/desk/find.js";
import { Problem } from "/desk/parts.js";
import { ExternalPayment } from "/desk/rails/payments.js";
import { useRails } from "/desk/rails/state.js";
import { depth, go, usePlace } from "/desk/route.js";
import { Applications } from "/desk/screens/applications.js";
import { Books } from "/desk/screens/books.js";
import { Calls } from "/desk/screens/calls.js";
import { Customer } from "/desk/screens/customer.js";
import { Customers } from "/desk/screens/customers.js";
import { Deed } from "/desk/screens/deed.js";
import { Deeds } from "/desk/screens/deeds.js";
import { Device } from "/desk/screens/device.js";
import { Figures } from "/desk/screens/figures.js";
import { Form } from "/desk/screens/form.js";
import { Interbank } from "/desk/screens/interbank.js";
import { Invitations } from "/desk/screens/invitations.js";
import { Journal } from "/desk/screens/journal.js";
import { Limits } from "/desk/screens/limits.js";
import { Me } from "/desk/screens/me.js";
import { Payment } from "/desk/screens/payment.js";
import { Payout, Payouts } from "/desk/screens/payouts.js";
import { Rails } from "/desk/screens/rails.js";
import { Review } from "/desk/screens/review.js";
import { Reviews } from "/desk/screens/reviews.js";
import { Rules } from "/desk/screens/rules.js";
import { Staff } from "/desk/screens/staff.js";
import { Programs } from "/desk/screens/programs.js";
import { Off, Switches } from "/desk/screens/switches.js";
import { Till, Tills } from "/desk/screens/tills.js";
import { Today } from "/desk/screens/today.js";
import { Village, Villages } from "/desk/screens/villages.js";
import { Sheet, Vouchers } from "/desk/screens/vouchers.js";
import { useTasks } from "/desk/tasks.js";
import { say } from "/desk/words.js";

/** Each name in an address with its screen: of all, and of one. */
const SCREENS = {
  __proto__: null,
  today: [Today], customers: [Customers, Customer], devices: [Device, Device], payments: [Payment, Payment], deeds: [Deeds, Deed],
  do: [Form, Form], reviews: [Reviews, Review], books: [Books, Books], invitations: [Invitations], applications: [Applications], limits: [Limits], staff: [Staff], me: [Me],
  tills: [Tills, Till], journal: [Journal], calls: [Calls], figures: [Figures], switches: [Switches], rules: [Rules], programs: [Programs], vouchers: [Vouchers, Sheet],
  payouts: [Payouts, Payout],
  rails: [Rails], external: [Rails, ExternalPayment], villages: [Villages, Village], interbank: [Interbank],
};
const MENU = ["today", "customers", "tills", "calls", "applications", "invitations", "limits", "villages", "vouchers", "payouts", "reviews", "rails", "interbank", "deeds", "journal", "books", "figures", "rules", "switches"];
/** What `hundi history` and the phones show of a payment. */
const PAYMENT = /^(?:\s*[0-9a-f]){64}$/i;
/** What stands on a voucher. */
const VOUCHER = /^\s*\d{8}-\d{1,3}\s*$/;

function Menu({ me, here, tasks, isOpen, close }) {
  const { isUsed, hasMembers } = useRails();
  const names = [...MENU.filter((it) => ({ rails: isUsed, interbank: hasMembers })[it] ?? true), ...({ reviewer: ["programs"], admin: ["programs", "staff"], auditor: ["programs", "staff"] }[me.role] ?? [])];
  const waiting = (name) => tasks.filter((it) => it.screen === name).reduce((sum, it) => sum + (it.count ?? 0), 0);
  return html`<nav id="menu" class=${isOpen ? "menu open" : "menu"} aria-label=${say("menu")} onClick=${close}>
    ${names.map((name) => html`<a href=${to([name])} aria-current=${here === name ? "page" : undefined}>${say(`screen-${name}`)}
      ${waiting(name) > 0 && html` <span class="count" aria-label=${say("waiting", { count: waiting(name) })}>${waiting(name)}</span>`}</a>`)}
  </nav>`;
}

/** A screen that breaks takes nothing else with it. */
function Screen({ place, ...rest }) {
  const [broken] = useErrorBoundary((error) => reportError(error));
  const [name = "today", one] = place.path;
  const [all, single = all] = SCREENS[name] ?? [];
  if (broken || !all) return html`<${Problem} text=${say(broken ? "broken" : "no-screen")} /><p><a href=${to(["today"])}>${say("screen-today")}</a></p>`;
  return html`<${one ? single : all} place=${place} ...${rest} />`;
}

export function Desk({ me, left }) {
  const place = usePlace();
  const tasks = useTasks(me);
  const isSilent = useSilence();
  const [isOpen, setOpen] = useState(false);
  const path = place.path.join("/");
  useEffect(() => {
    setOpen(false);
    scrollTo(0, depth());
    // Whoever comes with a screen reader or the keyboard begins at the name of the screen.
    document.querySelector("h1")?.focus({ preventScroll: true });
  }, [path, place.query.before, place.query.after]);
  useEffect(() => {
    // A caller is found from everywhere.
    const look = (event) => {
      if (event.key !== "/" || event.target.closest("input, textarea, select")) return;
      event.preventDefault();
      document.getElementById("find").focus();
    };
    addEventListener("keydown", look);
    return () => removeEventListener("keydown", look);
  }, []);
  const seek = (text) => (PAYMENT.test(text) ? go(["payments", text.replace(/\s/g, "").toLowerCase()]) : VOUCHER.test(text) ? go(["vouchers", text.trim()]) : go(["customers"], { search: text }));
  return html`<button class="skip" onClick=${() => document.querySelector("h1")?.focus()}>${say("skip")}</button>
    <header class="top">
      <button class="quiet opener" aria-expanded=${isOpen} aria-controls="menu" onClick=${() => setOpen(!isOpen)}>${say("menu")}</button>
      <a class="brand" href=${to(["today"])}><img src="/page/icon.svg" alt="" /><span>${me.bank || say("desk")}</span></a>
      <div role="search"><${Find} id="find" label=${say("find")} hint=${say("find-hint")} pick=${(it) => go(["customers", it.account])} submit=${seek} /></div>
      <a class="me" href=${to(["me"])}><span>${me.name}</span> <span class="soft small">${say(`role-${me.role}`)}</span></a>
    </header>
    <${Menu} me=${me} here=${place.path[0] ?? "today"} tasks=${tasks} isOpen=${isOpen} close=${() => setOpen(false)} />
    <main>${place.path[0] !== "switches" && html`<${Off} />`}<${Screen} key=${path} place=${place} me=${me} tasks=${tasks} left=${left} /></main>
    ${isSilent && html`<p class="note problem silence" role="alert">${say("silent")}</p>`}`;
}
