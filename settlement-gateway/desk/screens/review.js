// One review: what was signed twice, who was to be paid, what to tell everybody, and closing it.

import { html, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { CaseLiability, useLiability } from "/desk/covers.js";
import { useData, useDraft } from "/desk/data.js";
import { Case } from "/desk/evidence.js";
import { request, understand } from "/desk/kinds.js";
import { Customer } from "/desk/owner.js";
import { Exact, Moment, Title, given } from "/desk/parts.js";
import { Result } from "/desk/result.js";
import { BankTime, Stage } from "/desk/screens/reviews.js";
import { Sending } from "/desk/send.js";
import { isDue } from "/desk/tasks.js";
import { say } from "/desk/words.js";

export function Review({ place, me }) {
  const [, author = ""] = place.path;
  const asked = useData(at(["cases", author]));
  const liability = useLiability(author);
  const review = asked.data && { ...asked.data, is_covered: liability?.is_covered };
  const name = review?.name;
  return html`<${Title} text=${name ? say("review-of", { name }) : say("the-review")}>${review && html`<p><${Stage} of=${review} /></p>`}</${Title}>
    ${given(asked, () => html`<${Whole} review=${review} liability=${liability} me=${me} />`)}`;
}

function Whole({ review, liability, me }) {
  const { author, tell } = review;
  const draft = useDraft(`review.${author}`, { denied: [], why: "" });
  const [typed, type] = draft;
  const [deed, setDeed] = useState(null);
  const waiting = useData(at(["change-requests"], { state: "waits", about: author })).data?.deeds.find((it) => understand(it).kind === "cases-close");
  const choose = (entry, isDenied) => type({ denied: isDenied ? [...typed.denied, entry] : typed.denied.filter((it) => it !== entry) });
  const canClose = isDue(review) && !waiting && !deed;
  const asks = request("cases-close", { author, denied: typed.denied });
  return html`<p>${say("customer")}: <${Customer} account=${review.account} author=${author} /></p>
    ${tell && html`<div class="pair">${["customer", "payees"].map((whom) => html`<section class="card"><h2>${say(`tell-${whom}`)}</h2><p>${tell[whom]}</p></section>`)}</div>`}
    <${Case} review=${review} denied=${typed.denied} choose=${canClose && choose} />
    <${CaseLiability} review=${review} of=${liability} />
    ${waiting && !deed && html`<p class="note">${say("close-waits")} <a href=${to(["deeds", waiting.id])}>${say("the-deed")}</a></p>`}
    ${!review.closed && !isDue(review) && html`<p class="note">${say("close-later")} ${review.claim_until && html`<${Moment} at=${review.claim_until} />`}</p><${BankTime} />`}
    ${deed && html`<${Result} deed=${deed} changed=${setDeed} />`}
    ${canClose && html`<section class="card"><h2>${say("deed-cases-close")}</h2><p>${say("about-cases-close")}</p>
      <${Sending} kind="cases-close" draft=${draft} asks=${asks} done=${setDeed} me=${me} /></section>`}
    <details><summary class="small">${say("proof")}</summary><p class="soft">${say("proof-why")}</p><${Exact} text=${review.proof ?? ""} copies /></details>`;
}
