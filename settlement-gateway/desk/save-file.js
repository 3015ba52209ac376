// A file that the gateway makes, a tap away.

import { html, useState } from "/page/vendor/preact.js";
import { at } from "/desk/address.js";
import { patient } from "/desk/api.js";
import { Problem } from "/desk/parts.js";
import { today } from "/desk/when.js";
import { say } from "/desk/words.js";

/** Large books take their time: until the file is there, nobody asks for it twice. */
export function SaveFile({ path, name, text, main }) {
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  const keep = async () => {
    if (isBusy) return;
    setBusy(true);
    setProblem("");
    await patient.save(path, name).catch((refused) => setProblem(refused.message));
    setBusy(false);
  };
  return html`<button type="button" class=${main ? "do" : ""} aria-disabled=${isBusy} onClick=${keep}>${isBusy ? say("loading") : text}</button><${Problem} text=${problem} />`;
}

/** Everybody's accounts. Whoever takes them has said why. */
export const SaveAccounts = () =>
  html`<${SaveFile} main path=${at(["backup", "accounts"])} name="accounts-${today()}.age" text=${say("save-accounts")} />`;
