// The hosted checkout: `/checkout/ORDER` and `/pay/LINK`. Only the ID and the step come from the URL; the query is never read.

import { LinkPage } from "/checkout/link.js";
import { OrderPage } from "/checkout/order.js";
import { loadLanguage } from "/checkout/words.js";
import { html, render } from "/page/vendor/preact.js";

// Messengers may append punctuation to a link. An incomplete ID becomes one that does not exist.
const id = location.pathname.toLowerCase().match(/[0-9a-f]{32}/)?.[0] ?? "0".repeat(32);
const Screen = location.pathname.startsWith("/pay/") ? LinkPage : OrderPage;
const root = document.getElementById("app");
const draw = () => render(html`<${Screen} id=${id} step=${location.hash.slice(1)} />`, root);

loadLanguage().then(() => {
  root?.replaceChildren();
  draw();
  for (const event of ["hashchange", "languagechange", "pageshow"]) addEventListener(event, draw);
});
