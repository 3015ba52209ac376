// Reporting a problem with a payment to the bank's support staff.

import { html, useEffect, useState } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { ask } from "/page/device.js";
import { storage } from "/page/fallback-storage.js";
import { atCounter, why } from "/page/online.js";
import { Back, Bar, Dock } from "/page/parts.js";
import { called } from "/page/payment.js";
import { clock, date, day, money, say } from "/page/words.js";

const TEXT_MAX = 500;
const SENT = "problem-reports";
const SENT_MAX = 20;

/** @returns {[string, { id: string, answer_by: string }][]} Pairs of payment ID and report, newest first. */
const sent = () => JSON.parse(storage.getItem(SENT) ?? "[]");

/** @param {{ id: string, answer_by: string }} report */
const acknowledgement = ({ id, answer_by: due }) => say("report-answer", { day: day(Date.parse(`${due}T12:00`) / 1000), number: id.slice(0, 8) });

/** @param {{ payment: any, go: import("./platform.js").Go }} props */
export function Report({ payment, go }) {
  const [text, setText] = useState("");
  const [{ isBusy, problem, report, isMailed }, setState] = useState({});
  const id = payment.id ?? payment.ref;
  const earlier = new Map(sent()).get(id);
  const [mailed, setMailed] = useState(null);
  const readMail = () => ask("/v1/mail").then(({ reports }) => setMailed(reports.findLast((/** @type {{ about: string }} */ it) => it.about === id)));
  useEffect(() => { readMail().catch(() => {}); }, []);
  const parties = say(payment.direction === "in" ? "from" : "to", { name: called(payment) });
  const about = `${money(payment.amount_minor, payment.currency)} ${parties}`;
  const send = () => {
    setState({ isBusy: true });
    // The amount and time let staff find a payment that has not reached the bank.
    const body = { text: `${text.trim()}\n\n${money(payment.amount_minor, payment.currency)}, ${date(payment.time)}, ${clock(payment.time)}` };
    atCounter(`/v1/payments/${id}/problems`, body).then(
      (report) => {
        setState({ report });
        storage.setItem(SENT, JSON.stringify([[id, report], ...sent().filter(([it]) => it !== id)].slice(0, SENT_MAX)));
      },
      (error) => (error.status === 0 ? mail(body.text) : setState({ problem: error.status === 404 ? say("report-failed") : why(error) })));
  };
  const mail = (/** @type {string} */ text) =>
    ask("/v1/mail/reports", { payment: id, text }).then(() => setState({ isMailed: true }), (error) => setState({ problem: why(error) }));
  if (report || isMailed) {
    return html`<section class="screen"><${Bar} title=${about} /><div class="middle" role="status"><p class="name">${say(report ? "report-sent" : "mail-waiting")}</p>
        <p>${report ? acknowledgement(report) : say("mail-how")}</p></div>
      <${Dock}><${Back} kind="do" go=${go} text=${say("done")} /></${Dock}></section>`;
  }
  return html`<section class="screen"><${Bar} title=${say("report")} /><div class="body grows"><p class="lead">${about}</p>
      ${earlier && html`<p class="note"><b>${say("report-sent")}</b><br />${acknowledgement(earlier)}</p>`}
      ${mailed && !earlier && html`<p class="note"><b>${say(`mail-${mailed.status}`)}</b></p>`}
      <label>${say("report-what")}<textarea rows="4" maxlength=${TEXT_MAX} value=${text}
        onInput=${(/** @type {{ target: HTMLTextAreaElement }} */ it) => setText(it.target.value)} /></label>
      <p class="soft small">${say("report-why")}</p><${Problem} text=${problem} /></div>
    <${Dock}><${Back} go=${go} /><button class="do" disabled=${isBusy || !text.trim()} onClick=${send}>${say("report-send")}</button></${Dock}></section>`;
}
