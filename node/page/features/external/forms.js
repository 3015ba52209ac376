// The forms that lead to a quote: adding money, a withdrawal, airtime, and another system's code.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { useRequest } from "/page/features/aliases/api.js";
import { Field, FormScreen } from "/page/features/aliases/fields.js";
import { tariffs } from "/page/features/external/activity.js";
import { explain, request, unanswered } from "/page/features/external/api.js";
import { back, replace, useKept } from "/page/navigation.js";
import { Back, Bar, Dock, Gap, Sum } from "/page/parts.js";
import { Have, Missed } from "/page/pay.js";
import { memberRail, refreshRails } from "/page/rails.js";
import { Slip } from "/page/slip.js";
import { decimals, money, readSum, say, sign } from "/page/words.js";

/** @import { Refusal, ScreenProps } from "./api.js" */
/** @typedef {Record<string, string>} Values What was typed, which survives a look at the confirmation. */
/** @typedef {ScreenProps & { route: { screen: string, code?: string, values?: Values } }} FormProps */

/** What names an EMVCo code's scheme without the bank. */
const SCHEMES = Object.entries({
  UPI: /^upi:/i, DuitNow: /A000000615/, PayNow: /SG\.PAYNOW/i, "Bharat QR": /A000000524/, PromptPay: /A000000677|^\|/, QRIS: /ID\.CO\.QRIS/i, Pix: /br\.gov\.bcb\.pix/i,
});

/** @param {ScreenProps} wallet Returns why the bank cannot be asked, if so. */
export function whyUnreachable({ own, account }) {
  if (own?.digits) return say("digits-first");
  if (own?.frozen) return say("stopped-why");
  return account ? "" : say("ext-offline");
}

/**
 * Fetches something whenever the bank becomes reachable, and on `retry`.
 * @type {(account: unknown, load: () => Promise<any>) => { data?: any, error?: Refusal, retry: () => void }}
 */
export function useLoaded(account, load) {
  const [state, setState] = useState({});
  const retry = () => { load().then((data) => setState({ data }), (error) => setState({ error })); };
  useEffect(() => { if (account) retry(); }, [Boolean(account)]);
  return { ...state, retry };
}

/**
 * @param {FormProps} wallet
 * @returns {[Values, (name: string) => { name: string, value: string, set: (value: string) => void }]} The values, and a field's props.
 */
export function useValues({ route }) {
  const [values, setValues] = useKept("values", route.values || {});
  return [values, (name) => ({ name, value: values[name] ?? "", set: (value) => setValues((/** @type {Values} */ all) => ({ ...all, [name]: value })) })];
}

/** @param {{ currency: string }} props */
export const Amount = ({ currency, ...rest }) => html`<${Field} class="large" inputmode="decimal" label=${say("how-much", { currency: sign(currency) })} ...${rest} />`;

/** @param {{ label: string, name: string, value: string, set: (value: string) => void, options: string[][] }} props */
export const Choice = ({ label, name, value, set, options }) => html`<label>${label}
  <select name=${name} value=${value} onChange=${(/** @type {{ target: HTMLSelectElement }} */ event) => set(event.target.value)}>
    <option value="">${say("ext-choose")}</option>${options.map(([id, text]) => html`<option value=${id}>${text}</option>`)}</select></label>`;

/** @type {(text: string | undefined, word: string) => string} */
export function required(text, word) {
  if (!text?.trim()) throw new Error(say(word));
  return text;
}

/**
 * A form that ends in a quote. `query` returns the request for it, or throws what is missing.
 * @param {{ wallet: FormProps, type: string, title?: string, values: Values, query: () => object, obstacle: string, retry?: () => void,
 *   isReady: boolean, isAutomatic?: boolean, children: unknown }} props `isAutomatic` if there is nothing to fill in.
 */
export function QuoteForm({ wallet, type, title = say(`ext-do-${type}`), values, query, obstacle, retry, isReady, isAutomatic, children }) {
  const { account, balance, route, go } = wallet;
  const [isPaid, setPaid] = useState(false);
  const { isBusy, problem, run } = useRequest((/** @type {Refusal} */ error) => {
    setPaid(error.code === "paid-before" || error.code === "code-paid");
    return explain(error);
  });
  const [silent, setSilent] = useState(() => unanswered().find((it) => it.quote.type === type && type !== "deposit"));
  const canSubmit = isReady && !obstacle && !silent;
  const getQuote = async (/** @type {object} */ more) => {
    const body = { type, account: account.account, ...query(), ...more };
    return { query: body, quote: await request("/v1/quotes", body), memo: values.memo?.trim() || undefined, form: !isAutomatic && { screen: route.screen, code: route.code, values } };
  };
  const submit = (more = {}) => canSubmit && run(getQuote(more), (props) => (isAutomatic ? replace : go)("ExternalConfirm", props));
  useEffect(() => { if (isAutomatic) submit(); }, [isAutomatic, canSubmit]);
  if (silent) {
    const { total_minor: minor, currency, to_name: name } = silent.quote;
    return html`<${Missed} text=${say("missed", { sum: money(minor, currency), name })} why=${say("no-answer-why")} button=${say("ask-again")} go=${go}
      open=${() => go("ExternalSend", { submission: silent })} another=${() => setSilent(undefined)} />`;
  }
  if (isPaid && problem) {
    return html`<section class="screen"><${Bar} title=${say("ext-do-qr")} />
      <div class="middle" role="alert"><p class="name">${problem}</p><p class="soft">${say("ext-code-once")}</p></div>
      <${Dock}><button class="or" onClick=${() => submit({ pay_again: true })}>${say("ext-pay-again")}</button>
        <${Back} kind="do" go=${go} text=${say("done")} /></${Dock}></section>`;
  }
  const action = canSubmit ? html`<button class="do" disabled=${isBusy}>${say(isBusy ? "feature-loading" : "ext-continue")}</button>`
    : retry && account ? html`<button type="button" class="do" onClick=${retry}>${say("groups-again")}</button>` : html`<${Gap} />`;
  return html`<${FormScreen} submit=${submit}><${Bar} title=${title}><${Have} account=${account} balance=${balance} /></${Bar}>
    <div class="body grows ext">${children}<${Problem} text=${obstacle || problem} />
      ${!isReady && !obstacle && html`<p class="soft" role="status">${say("feature-loading")}</p>`}</div>
    <${Dock}><button type="button" class="or" onClick=${back}>${say("back")}</button>${action}</${Dock}></${FormScreen}>`;
}

/** @type {(text: string | undefined, currency: string) => number} Returns 0 while the text is not an amount. */
export function typedMinor(text, currency) {
  try {
    return readSum(text ?? "", currency);
  } catch {
    return 0;
  }
}

/**
 * Checks a service's rails and downloads its catalogue. Returns that as `data`, the `fee` line, and props for `QuoteForm`.
 * @param {FormProps} wallet
 * @param {string} type
 * @param {string | undefined} amount As typed. It selects the fee's band.
 * @param {string} [catalogue]
 */
function useService(wallet, type, amount, catalogue) {
  const { account, balance: { currency } } = wallet;
  const { data, error, retry } = useLoaded(account, async () => {
    await refreshRails(currency).catch(() => {});
    return catalogue ? request(`${catalogue}?account=${encodeURIComponent(account.account)}`) : {};
  });
  const usable = tariffs(type).filter((it) => it.is_available ?? (it.status === "up" || it.status === "degraded"));
  const minor = typedMinor(amount, currency);
  const band = usable.find((it) => it.min_minor <= minor && minor <= (it.max_minor ?? Infinity));
  const tariff = band ?? usable[0];
  const isUnknown = !band && usable.filter((it) => it.rail === tariff.rail).length > 1;
  const isDown = !tariff && (data || error);
  const obstacle = whyUnreachable(wallet) || (isDown ? say(tariffs(type).length > 0 ? "ext-error-rail-unavailable" : "ext-error-no-rail") : error ? explain(error) : "");
  const fee = tariff && [tariff.fee_minor > 0 && money(tariff.fee_minor, currency), tariff.fee_basis_points > 0 && `${tariff.fee_basis_points / 100}%`].filter(Boolean).join(" + ");
  const most = tariff?.fee_max_minor && money(tariff.fee_max_minor, currency);
  return {
    data,
    fee: tariff && html`<p class="soft small">${say(isUnknown ? "ext-tariff-bands" : !fee ? "ext-tariff-free" : most ? "ext-tariff-capped" : "ext-tariff", { fee, most })}</p>`,
    form: { wallet, type, obstacle, retry: obstacle ? retry : undefined, isReady: Boolean(data) },
  };
}

/** @param {FormProps} wallet */
export function AddMoney(wallet) {
  const { currency } = wallet.balance;
  const [values, field] = useValues(wallet);
  const { fee, form } = useService(wallet, "deposit", values.amount);
  return html`<${QuoteForm} ...${form} values=${values} query=${() => ({ amount_minor: readSum(values.amount ?? "", currency) })}>
    <${Amount} currency=${currency} ...${field("amount")} />${fee}</${QuoteForm}>`;
}

/** @param {FormProps} wallet */
export function Withdraw(wallet) {
  const { currency } = wallet.balance;
  const [values, field] = useValues(wallet);
  const { data, fee, form } = useService(wallet, "withdrawal", values.amount, "/v1/payout-banks");
  const query = () => ({
    bank: required(values.bank, "ext-error-no-bank"),
    account_number: required(values.number, "ext-need-number"),
    amount_minor: readSum(values.amount ?? "", currency),
  });
  return html`<${QuoteForm} ...${form} values=${values} query=${query}>${data && html`
    <${Choice} label=${say("ext-bank")} options=${data.banks.map((/** @type {Values} */ it) => [it.code, it.name])} ...${field("bank")} />
    <${Field} label=${say("ext-number")} inputmode=${currency === "NGN" ? "numeric" : "text"} ...${field("number")} />
    <${Amount} currency=${currency} ...${field("amount")} />${!memberRail(values.bank) && fee}`}</${QuoteForm}>`;
}

/** @param {FormProps} wallet */
export function Airtime(wallet) {
  const { currency } = wallet.balance;
  const [values, field] = useValues(wallet);
  const { data, fee, form } = useService(wallet, "airtime", values[`plan-${values.service}`] ? "" : values.amount, "/v1/airtime-services");
  /** @type {{ id: string, name: string, products: { id: string, name: string, price_minor: number }[] }[]} */
  const services = data?.services ?? [];
  const plans = services.find((it) => it.id === values.service)?.products ?? [];
  // Each service remembers its own plan.
  const plan = `plan-${values.service}`;
  const query = () => ({
    service: required(values.service, "ext-error-no-service"),
    phone: required(values.phone, "ext-error-bad-phone"),
    ...(plans.length > 0 ? { product: required(values[plan], "ext-error-no-service") } : { amount_minor: readSum(values.amount ?? "", currency) }),
  });
  return html`<${QuoteForm} ...${form} values=${values} query=${query}>${data && html`
    <${Choice} label=${say("ext-network")} options=${services.map((it) => [it.id, it.name])} ...${field("service")} />
    <${Field} label=${say("ext-phone")} type="tel" ...${field("phone")} />
    ${plans.length > 0 ? html`<${Choice} label=${say("ext-plan")} options=${plans.map((it) => [it.id, `${money(it.price_minor, currency)} · ${it.name}`])} ...${field(plan)} />`
      : html`<${Amount} currency=${currency} ...${field("amount")} />`}${fee}`}</${QuoteForm}>`;
}

/** @param {FormProps & { code: string }} wallet */
export function ForeignCode(wallet) {
  const { code, own, account, go } = wallet;
  const [values, field] = useValues(wallet);
  const { data, error, retry } = useLoaded(account, () => request("/v1/merchant-codes/read", { code }));
  const scheme = data?.scheme === "emv" ? undefined : data?.scheme_name ?? SCHEMES.find(([, pattern]) => pattern.test(code))?.[0];
  const named = say(scheme ? "ext-code" : "ext-code-emv", { scheme });
  if (!data?.is_payable) {
    const isUnsupported = !own || data || error?.status === 404;
    const why = isUnsupported ? say(data?.required_data?.length ? "ext-code-asks-data" : "ext-code-unsupported") : whyUnreachable(wallet) || (error ? explain(error) : say("feature-loading"));
    const canRetry = account && error && !isUnsupported && error.status !== 400 && error.status !== 409;
    return html`<section class="screen"><${Bar} title=${say("pay")} />
      <div class="middle" role="status"><p class="name">${named}</p>${data && html`<p>${data.name}</p>`}<p class="soft">${why}</p></div>
      <${Dock}><${Back} go=${go} />${canRetry ? html`<button class="do" onClick=${retry}>${say("groups-again")}</button>`
        : html`<${Back} kind="do" go=${go} to="Scan" text=${say("ext-scan-another")} />`}</${Dock}></section>`;
  }
  const { currency, amount_minor: minor } = data;
  const isFixed = Boolean(minor) && !data.is_amount_editable;
  const amount = values.amount ?? (minor ? String(minor / 10 ** Number(decimals(currency))) : "");
  const query = () => ({
    code,
    amount_minor: isFixed ? undefined : readSum(amount, currency),
    tip_minor: values.tip?.trim() ? readSum(values.tip, currency) : undefined,
  });
  const { takes_tip: takesTip, convenience_fee_minor: feeMinor, convenience_fee_basis_points: feePoints } = data;
  const fee = feeMinor ? money(feeMinor, currency) : feePoints ? `${feePoints / 100}%` : "";
  return html`<${QuoteForm} wallet=${wallet} type="qr" values=${values} query=${query} obstacle=${whyUnreachable(wallet)} isReady isAutomatic=${isFixed && !takesTip && !fee}>
    <${Slip} name=${data.name} about=${named}><p class="soft small">${say("ext-name-from-code")}</p>
      ${isFixed ? html`<${Sum} minor=${minor} currency=${currency} />` : html`<${Amount} currency=${currency} ...${field("amount")} value=${amount} />`}
      ${takesTip && html`<${Field} inputmode="decimal" label=${say("ext-tip", { currency: sign(currency) })} ...${field("tip")} />`}
      ${fee && html`<p class="soft small">${say("ext-code-fee", { fee })}</p>`}<p>${data.note}</p></${Slip}></${QuoteForm}>`;
}
