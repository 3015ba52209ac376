// The form of any deed: what it is about, its fields, and what became of it.

import { html, useRef, useState } from "/page/vendor/preact.js";
import { newKey } from "/page/once.js";
import { at } from "/desk/address.js";
import { useData, useDraft } from "/desk/data.js";
import { doubt } from "/desk/doubts.js";
import { Parts } from "/desk/facts.js";
import { Field, Wrong, beginning, isSum, sumOf, valueOf } from "/desk/fields.js";
import { fieldsOf, refers, shownOf } from "/desk/forms.js";
import { Doubts } from "/desk/holders.js";
import { BY_SCORE, request } from "/desk/kinds.js";
import { useOwner } from "/desk/owner.js";
import { Problem } from "/desk/parts.js";
import { Purse, useLast } from "/desk/purse.js";
import { AcceptanceWarning } from "/desk/rails/held-rates.js";
import { RailNote } from "/desk/rails/notes.js";
import { FoundSavings, SavingsNote, useCoreAccount } from "/desk/rails/savings.js";
import { BeforeCash, CASH } from "/desk/receipt.js";
import { Result } from "/desk/result.js";
import { Comparison, Trial } from "/desk/screens/rules.js";
import { Sending } from "/desk/send.js";
import { TwinInForm, useTwin } from "/desk/slips.js";
import { has, money, say } from "/desk/words.js";

/** What an address names: begins a field if there is one of that name, and is given otherwise. */
function sort(query, names) {
  const pick = (isField) => Object.fromEntries(Object.entries(query).filter(([name]) => names.includes(name) === isField));
  const given = pick(false);
  // The numbers of grants and banks are some.
  for (const name of ["grant", "bank", "model"]) if (name in given) given[name] = Number(given[name]);
  return [given, pick(true)];
}

/** Whoever has looked at the zeros says so, and says it again for another sum. */
function SecondLook({ doubted: { minor, text }, currency, looked, wrong, type }) {
  return html`<div class="note doubt"><p role="status">${text}</p>
    <label class="tick"><input id="field-looked" type="checkbox" checked=${looked === minor} onChange=${(it) => type({ looked: it.target.checked ? minor : undefined })} />
      <b>${say("looked", { sum: money(minor, currency) })}</b></label>
    ${wrong && html`<p class="small wrong" role="alert">${wrong}</p>`}</div>`;
}

export function DeedForm({ kind, query, me }) {
  const all = fieldsOf(kind, query);
  const [given, offered] = sort(query, [...all, "why"]);
  const external = useData(given.external ? at(["external-payments", given.external]) : null).data;
  const { data: owner, problem: missing } = useOwner(given);
  const device = useData(kind === "limits" && given.author ? at(["grants", given.author]) : null).data;
  const currencies = Object.keys(useData(all.includes("currency") ? at(["books"]) : null).data?.currencies ?? {});
  const last = useLast(given.account ?? given.author ?? given.holder);
  const draft = useDraft(`${kind}.${JSON.stringify(query)}`, { ...beginning(all), currency: "INR", why: "", ...offered });
  const [slip, amount] = [draft[0].slip, sumOf(draft[0].amount_minor, owner?.currency ?? "INR")];
  const twin = useTwin({ slip, account: given.account, minor: amount });
  const savings = useCoreAccount(draft[0].core_number, owner);
  const [wrong, setWrong] = useState({});
  const [deed, setDeed] = useState(null);
  const fields = useRef();
  if (deed) return html`<${Result} deed=${deed} changed=${setDeed} again=${() => setDeed(null)} />`;

  const [typed, type] = draft;
  const names = shownOf(kind, all, typed);
  // The customer stands beside the form; which device it is has to be said.
  const { account, ...named } = given;
  const currency = external?.receive_currency ?? owner?.currency ?? given.currency ?? typed.currency;
  const sums = Object.fromEntries(names.filter(isSum).map((name) => [name, sumOf(typed[name], currency, kind)]));
  const doubted = doubt(kind, sums, currency, { owner, last, held: device?.standing?.limit_minor });
  const [parts, wrongs] = [{ ...given }, {}];
  const isByScore = BY_SCORE.includes(kind) && !typed.limit_minor.trim();
  for (const name of names.filter((it) => !(isByScore && it === "limit_minor"))) {
    try {
      parts[name] = valueOf(name, typed[name], currency, typed, kind);
    } catch (refused) {
      if (!(refused instanceof Wrong)) throw refused;
      wrongs[name] = refused.message;
    }
  }
  if (parts.core_number && savings.obstacle) wrongs.core_number = savings.obstacle;
  else if (parts.core_number) Object.assign(parts, { core_number: savings.found.number, core_name: savings.found.name });
  const write = () => {
    const found = { ...wrongs };
    if (doubted && typed.looked !== doubted.minor) found.looked = say("look-first");
    if (twin && typed.twin !== twin.id) found.twin = say("same-slip-first");
    setWrong(found);
    const [first] = Object.keys(found);
    if (first) fields.current.querySelector(`#field-${first}`)?.focus();
    return !first && request(kind, refers(kind) ? { ...parts, reference: newKey() } : parts);
  };
  return html`<div class="beside"><div>
      <${Problem} text=${missing?.message} />
      ${has(`about-${kind}`) && html`<p class="soft">${say(`about-${kind}`)}</p>`}
      ${kind in CASH && html`<${BeforeCash} currency=${currency} account=${account} />`}
      <${Parts} kind=${kind} parts=${named} owner=${owner} />
      <${Sending} kind=${kind} draft=${draft} asks=${request(kind, parts)} write=${write} done=${setDeed} me=${me} sums=${sums} currency=${currency}>
        <div ref=${fields}>${names.map((name) => html`<${Field} key=${name} name=${name} kind=${kind} rule=${given.rule} value=${typed[name]} wrong=${wrong[name]}
            currency=${name === "tier" ? owner?.currency : currency} currencies=${currencies} change=${(it) => { setWrong({ ...wrong, [name]: undefined }); type({ [name]: it }); }} />`)}
          ${doubted && html`<${SecondLook} doubted=${doubted} currency=${currency} looked=${typed.looked} wrong=${wrong.looked} type=${type} />`}
          ${twin && html`<${TwinInForm} deed=${twin} looked=${typed.twin} wrong=${wrong.twin} change=${(it) => type({ twin: it })} />`}
          ${kind === "risk-rule" && html`<${Trial} parts=${parts} />`}${kind === "risk-use" && html`<${Comparison} parts=${parts} />`}
          ${kind === "risk-large" && html`<${Trial} parts=${{ ...parts, rule: "amount", threshold: "0" }} />`}
          ${kind === "risk-flow" && html`<${Trial} parts=${parts} route="flow-trial" />`}
          ${kind === "rates-accept" && html`<${AcceptanceWarning} rates=${given.rates} />`}
          ${parts.core_number && html`<${FoundSavings} ...${savings} isSaid=${Boolean(wrong.core_number)} owner=${owner} />`}
          <${SavingsNote} kind=${kind} account=${account} />
          <${RailNote} kind=${kind} parts=${parts} />
          <${Doubts} kind=${kind} parts=${{ ...given, ...typed }} owner=${owner} /></div>
      </${Sending}></div>
    ${owner && html`<${Purse} owner=${owner} last=${last} device=${device} />`}</div>`;
}
