// One device: what it may promise, and when what is set aside for it returns.

import { html } from "/page/vendor/preact.js";
import { at, to } from "/desk/address.js";
import { DeviceCover } from "/desk/covers.js";
import { useData } from "/desk/data.js";
import { DeviceDeeds, allowed } from "/desk/devices.js";
import { Integrity } from "/desk/integrity.js";
import { Customer, deviceName, useOwner } from "/desk/owner.js";
import { Exact, Facts, Moment, Offer, Title, given } from "/desk/parts.js";
import { DeedList } from "/desk/screens/deeds.js";
import { Table } from "/desk/table.js";
import { money, say, typedSum } from "/desk/words.js";

export function Device({ place }) {
  const [, author = ""] = place.path;
  const asked = useData(at(["grants", author]));
  const owner = useOwner({ account: asked.data?.account }).data;
  return html`<${Title} text=${deviceName(author, owner)}><p class="soft"><${Exact} text=${author} copies /></p></${Title}>
    ${given(asked, (device) => owner && html`<${Known} device=${device} owner=${owner} />`)}
    <h2>${say("screen-deeds")}</h2><${DeedList} about=${author} place=${place} />`;
}

function Known({ device, owner }) {
  const { id: author, currency } = device;
  const sum = (minor) => money(minor, currency);
  // What lost books had settled stays when claims are over: it is paid out to whom it belongs.
  const isStuck = (it) => it.reserved_minor > 0 && it.ended && device.frozen !== "contradiction";
  const payOut = (it) => html`<${Offer} kind="pay_out" author=${author} grant=${it.serial} amount_minor=${typedSum(it.reserved_minor, currency)} />`;
  const columns = [
    { name: say("grant"), kind: "main", show: (it) => say("grant-number", { number: it.serial }) },
    { name: say("field-limit_minor"), kind: "sum", show: (it) => sum(it.limit_minor) },
    { name: say("settled-of-it"), kind: "sum", show: (it) => sum(it.settled_minor) },
    { name: say("reserved"), kind: "sum", show: (it) => sum(it.reserved_minor) },
    { name: say("payees-accept"), kind: "named", show: (it) => html`<${Moment} at=${it.expiry} />` },
    { name: say("back-by"), kind: "named", show: (it) => html`<${Moment} at=${it.claim_until} />` },
    { name: say("can-do"), kind: "wide", show: (it) => isStuck(it) && payOut(it) },
  ];
  // The first one lets the device take part, and promises nothing.
  const grants = device.grants.filter((it) => it.serial > 0).map((it) => ({ ...it, id: it.serial })).reverse();
  return html`<${Facts} of=${[[say("field-account"), html`<${Customer} account=${device.account} />`], ...allowed(device, currency)]} />
    <${Integrity} author=${author} />
    <${DeviceDeeds} author=${author} owner=${owner} device=${device} />
    ${device.proven && html`<p class="note"><a href=${to(["reviews", author])}>${say("the-review")}</a></p>`}
    ${device.crowded_until && html`<p class="note">${say("crowded")} <${Moment} at=${device.crowded_until} /></p>`}
    <${DeviceCover} device=${device} />
    <h2>${say("set-aside")}</h2><p class="soft">${say("set-aside-why")}</p>
    ${!device.frozen && html`<p class="buttons"><${Offer} kind="grants" account=${device.account} author=${author} /></p>`}
    <${Table} label=${say("set-aside")} rows=${grants} columns=${columns} empty=${say("nothing-set-aside")} />`;
}
