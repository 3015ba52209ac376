// A receipt, or a day, as a picture that any messenger takes.

import { useState } from "/page/vendor/preact.js";
import { called, memoOf, paidVia, sureness } from "/page/payment.js";
import { platform } from "/page/platform.js";
import { clock, date, money, say } from "/page/words.js";

const [WIDTH, SIDE, COVER] = [720, 56, 300];
const [CLOTH, THREAD, PAPER, INK, SOFT] = ["#a12a1c", "#f9c8af", "#fffdf8", "#241b15", "#62574a"];
const font = (size, weight = 400) => `${weight} ${size}px "Noto Sans", "Noto Sans Devanagari", system-ui, sans-serif`;

/** A text in lines that fit. */
function wrapped(pen, text) {
  const lines = [""];
  for (const word of text.split(" ")) {
    const longer = `${lines.at(-1)} ${word}`.trim();
    if (lines.at(-1) && pen.measureText(longer).width > WIDTH - 2 * SIDE) lines.push(word);
    else lines[lines.length - 1] = longer;
  }
  return lines;
}

/** A red cover with a title and a sum, and below it what is said of that: each a label and a text. */
function draw({ title, sum, rows, code }) {
  const canvas = document.createElement("canvas");
  const pen = canvas.getContext("2d");
  pen.font = font(32);
  const lines = rows.filter(([, text]) => text).flatMap(([label, text]) => [[label, SOFT, 24, 60], ...wrapped(pen, text).map((line) => [line, INK, 32, 44])]);
  const top = COVER + (code ? WIDTH - SIDE : 0);
  Object.assign(canvas, { width: WIDTH, height: lines.reduce((all, line) => all + line[3], top + SIDE) });
  const write = (text, y, fillStyle, ...how) => Object.assign(pen, { fillStyle, font: font(...how) }).fillText(text, SIDE, y, WIDTH - 2 * SIDE);
  const paint = (fillStyle, ...place) => Object.assign(pen, { fillStyle }).fillRect(...place);
  paint(PAPER, 0, 0, WIDTH, canvas.height);
  paint(CLOTH, 0, 0, WIDTH, COVER);
  for (let x = 6; x < WIDTH; x += 32) paint(THREAD, x, COVER - 24, 20, 4);
  write(title, 90, PAPER, 34, 700);
  write(sum, 220, PAPER, code ? 56 : 104, 700);
  if (code) {
    // Whole pixels per module keep the edges sharp.
    const scale = Math.floor((WIDTH - 2 * SIDE) / code.length);
    const margin = Math.floor((WIDTH - scale * code.length) / 2);
    code.forEach((row, y) => row.forEach((isDark, x) => isDark && paint(INK, margin + x * scale, COVER + margin + y * scale, scale, scale)));
  }
  let y = top;
  for (const [text, colour, size, height] of lines) write(text, (y += height), colour, size);
  return new Promise((done) => canvas.toBlob(done));
}

/** Hands it to whichever app its owner chooses; where the browser has no such list it is saved. */
async function hand(name, card) {
  const file = new File([await draw(card)], `${name}.png`, { type: "image/png" });
  if (platform.share) return platform.share({ files: [file] });
  if (navigator.canShare?.({ files: [file] })) return navigator.share({ files: [file] });
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(file), download: file.name });
  link.click();
  // The browser has to have begun with it.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Shares a `card` or a payment's `receipt`, and says why not. */
export function useShare() {
  const [problem, setProblem] = useState("");
  // Whoever closes the list of apps shares with nobody.
  const card = (name, card) => hand(name, card).then(() => setProblem(""), (refused) => refused.name === "AbortError" || setProblem(say("no-share")));
  const receipt = (payment, { name: mine }, own) => {
    const { direction, kind, currency, time, returned_minor: returned, id = payment.ref ?? "" } = payment;
    const [from, to] = direction === "in" ? [called(payment), mine] : [mine, called(payment)];
    const rows = [
      ["row-from", paidVia(payment) || from], ["row-to", to], ["what-for", memoOf(payment)], ["row-when", `${date(time)}, ${clock(time)}`],
      ["row-state", sureness(payment).text], ["refund", returned > 0 && money(returned, currency)], ["row-bank", own?.bank], ["row-number", id.slice(0, 16)],
    ];
    const title = sureness(payment).ended ? say("nothing") : say(sureness(payment).pending ? "not-returned" : kind === "refund" ? "refund" : "row-receipt");
    return card(`hundi-${id.slice(0, 8)}`, { title, sum: money(payment.amount_minor, currency), rows: rows.map(([label, text]) => [say(label), text]) });
  };
  return [{ card, receipt }, problem];
}
