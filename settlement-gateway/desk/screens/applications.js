// People who have applied for an account, and whoever logs in by a phone number.

import { html, useState } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { END_DIGITS, digitsOf } from "/desk/alike.js";
import { useData } from "/desk/data.js";
import { Filter } from "/desk/filter.js";
import { useSettled } from "/desk/find.js";
import { Moment, Offer, Title, given } from "/desk/parts.js";
import { Table } from "/desk/table.js";
import { say } from "/desk/words.js";

const EVERY_MS = 10_000;

export function Applications() {
  const [text, setText] = useState("");
  const phone = useSettled(text.trim());
  const asked = useData(at(["holders"], { phone }), EVERY_MS);
  const nobody = digitsOf(phone).length < END_DIGITS ? "whole-phone" : "nobody-by-phone";
  const offers = ({ id: holder }) => html`<span class="buttons"><${Offer} kind="holders-approve" holder=${holder} /><${Offer} kind="holders-decline" holder=${holder} /></span>`;
  const columns = [
    { name: say("field-name"), kind: "main", show: (it) => it.name },
    { name: say("field-phone"), show: (it) => html`<span class="sum">${it.phone}</span>` },
    { name: say("state"), show: (it) => html`${say(`holder-${it.status}`)} <${Moment} at=${it.created_at} />` },
    { name: say("can-do"), kind: "wide", show: (it) => it.status === "applied" && offers(it) },
  ];
  return html`<${Title} text=${say("screen-applications")} /><p class="soft">${say("about-applications")}</p>
    <${Filter}><label>${say("find-phone")}<input type="search" inputmode="tel" autocomplete="off" placeholder="+91 98765 43210" value=${text}
      onInput=${(it) => setText(it.target.value)} /></label></${Filter}>
    ${given(asked, ({ holders }) => html`<${Table} label=${say("screen-applications")} rows=${holders} columns=${columns}
      href=${(it) => it.accounts.length > 0 && to(["customers", it.accounts[0], "devices"])} empty=${say(phone ? nobody : "no-applications")} />`)}`;
}
