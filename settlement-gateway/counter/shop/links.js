// Payment links: list, create, share and deactivate.

import { html } from "/page/vendor/preact.js";
import { useData } from "/counter/data.js";
import { Big, Choice, Field, given, SumField, sumOf } from "/counter/parts.js";
import { OrderList } from "/counter/shop/orders.js";
import { ActionForm, Facts, moment, Pages, Row, Status, tillName, useAction } from "/counter/shop/parts.js";
import { Share } from "/counter/shop/share.js";
import { date, money, say } from "/counter/words.js";

/**
 * @typedef {import("/counter/shop/parts.js").Shop} Shop
 * @typedef {{ id: string, url: string, status: string, currency: string, amount_minor?: number, description?: string,
 *   account: string, reference?: string, till?: string, single_use: boolean, created_at: number, expires_at?: number,
 *   questions?: Record<string, { label?: string, required: boolean } | null> }} LinkData
 */

const QUESTIONS = ["name", "note"];

/** @param {LinkData} link */
const titleOf = (link) => link.description || link.reference || say("shop-link");

/** @param {{ shop: Shop }} props */
export function Links({ shop }) {
  const row = (/** @type {LinkData} */ it) => html`<${Row} title=${titleOf(it)} href="#/shop/links/${it.id}" status=${it.status}
    sum=${it.amount_minor ? money(it.amount_minor, it.currency) : say("shop-any-sum")}
    notes=${[it.till && tillName(shop, it.till), date(it.created_at)]} />`;
  return html`<a class="button do narrow" href="#/shop/links/new">${say("shop-link-new")}</a>
    <${Pages} path="/v1/payment-links?account=${shop.account}" field="payment_links" row=${row} empty=${say("shop-no-links")} />`;
}

/** @param {{ shop: Shop }} props */
export function NewLink({ shop }) {
  const action = useAction("shop/links/new", ({ id }) => location.replace(`#/shop/links/${id}`));
  const { sum = "", description, till, isSingleUse = false, wrong } = action.form;
  const tills = shop.tills.filter((it) => it.status === "active");
  const submit = () => {
    const amount = sum.trim() ? sumOf(sum, shop.currency) : undefined;
    if (amount?.wrong) return action.change({ wrong: amount.wrong });
    const questions = QUESTIONS.filter((it) => action.form[`ask-${it}`]).map((it) =>
      [it, { label: action.form[`label-${it}`]?.trim() || undefined, required: action.form[`ask-${it}`] === "required" }]);
    return action.send("/v1/payment-links", {
      account: shop.account,
      amount_minor: amount?.minor,
      description: description?.trim() || undefined,
      till: tills.find((it) => it.id === till)?.id,
      single_use: isSingleUse,
      questions: questions.length > 0 ? Object.fromEntries(questions) : undefined,
    });
  };
  return html`<div class="narrow"><${ActionForm} action=${action} label=${say("shop-link-create")} submit=${submit} canClose=${false}>
    <${SumField} ...${action.bind("sum")} currency=${shop.currency} wrong=${wrong} empty=${say("shop-sum-optional")} />
    <${Field} ...${action.bind("description")} label=${say("shop-description")} maxlength="140" autocomplete="off" />
    ${tills.length > 0 && html`<${Choice} ...${action.bind("till")} label=${say("shop-till")}
      options=${["", ...tills.map((it) => it.id)].map((id) => [id, tillName(shop, id)])} />`}
    ${QUESTIONS.map((it) => html`<${Choice} ...${action.bind(`ask-${it}`)} label=${say(`shop-ask-${it}`)}
      options=${["", "optional", "required"].map((how) => [how, say(`shop-ask-${how || "no"}`)])} />
      ${action.form[`ask-${it}`] && html`<${Field} ...${action.bind(`label-${it}`)} label=${say("shop-ask-label")} maxlength="100" autocomplete="off" />`}`)}
    <label class="tick"><input type="checkbox" checked=${isSingleUse} onChange=${() => action.change({ isSingleUse: !isSingleUse })} />
      ${say("shop-single-use")}</label><//></div>`;
}

/** @param {{ shop: Shop, id: string }} props */
export function Link({ shop, id }) {
  const action = useAction(`shop/links/${id}`);
  const path = `/v1/payment-links/${id}`;
  return given(useData(path), (/** @type {LinkData} */ link) => {
    const facts = {
      till: link.till && tillName(shop, link.till),
      created: moment(link.created_at),
      expires: link.expires_at && moment(link.expires_at),
    };
    const questions = QUESTIONS.flatMap((field) => {
      const it = link.questions?.[field];
      return it ? html`<${Row} title=${it.label ?? say(`shop-question-${field}`)} notes=${[say(it.required ? "shop-ask-required" : "shop-ask-optional")]} />` : [];
    });
    const isActive = link.status === "active";
    return html`<div class="columns"><div><div class="deal"><p role="status"><${Status} status=${link.status} /></p>
          <h2 class="name">${titleOf(link)}</h2>
          ${link.amount_minor ? html`<${Big} minor=${link.amount_minor} currency=${link.currency} />` : html`<p>${say("shop-any-sum")}</p>`}
          ${link.single_use && html`<small>${say("shop-single-use")}</small>`}</div>
        ${isActive && html`<${Share} url=${link.url} title=${shop.name} />`}</div>
      <div>${questions.length > 0 && html`<section><h2>${say("shop-questions")}</h2><ul class="list">${questions}</ul></section>`}
        <${Facts} facts=${facts} />
        ${action.form.isConfirming
          ? html`<${ActionForm} action=${action} label=${say("shop-deactivate-do")} submit=${() => action.send(`${path}/deactivate`)}>
            <p class="note">${say("shop-deactivate-why")}</p><//>`
          : isActive && html`<button onClick=${() => action.change({ isConfirming: true })}>${say("shop-deactivate")}</button>`}
        <section><h2>${say("shop-orders")}</h2>
          <${OrderList} shop=${shop} filter=${{ account: link.account, payment_link: id }} empty=${say("shop-link-unused")} /></section></div></div>`;
  });
}
