// What the phones show of a payment that came to nothing, word for word, and what that means for whoever reads it there.

import { html } from "/page/vendor/preact.js";
import { onPhones, say } from "/desk/words.js";

/** A word of the gateway's as phones spell it: `rejected_late` is `RejectedLate`. */
const spelled = (word) => word.replace(/(?:^|_)(\w)/g, (_, letter) => letter.toUpperCase());

/** What the payee's phone said counts more than what the bank made of it: the phones do the same. */
export function OnPhones({ entry: { verdict, outcome } }) {
  const why = verdict ?? spelled(outcome ?? "");
  const shown = onPhones(`why-${why}`);
  const part = ({ language, text }) => {
    const means = onPhones(`means-${why}`).find((it) => it.language === language);
    return html`<div lang=${language}><p><b>“${text}”</b></p>${means && html`<p>${means.text}</p>`}</div>`;
  };
  return shown.length > 0 && html`<section class="card"><h2>${say("phones-show")}</h2>${shown.map(part)}</section>`;
}
