// The PIN pad. It is a modal dialog, so that the screen that asks keeps its state.

import { html, render } from "/page/vendor/preact.js";
import { Problem } from "/page/codes.js";
import { Keys } from "/page/keypad.js";
import { addBackStep } from "/page/navigation.js";
import { Dock, Icon } from "/page/parts.js";
import { say } from "/page/words.js";

const LENGTH = 4;

/**
 * Asks for a PIN until `submit` accepts one by returning null. Rejects if the user cancels or `submit` throws.
 * @param {string} title A word key.
 * @param {string} help
 * @param {(digits: string) => Promise<{ title?: string, problem?: string } | null>} submit Returns what the next attempt shows.
 */
export async function askPin(title, help, submit) {
  const dialog = document.body.appendChild(Object.assign(document.createElement("dialog"), { className: "family-pin" }));
  const cancel = () => dialog.close();
  /** @type {(prompt: { title?: string, problem?: string }) => Promise<string>} */
  const read = (prompt) => new Promise((resolve, reject) => {
    let digits = "";
    /** @param {string} key */
    const press = (key) => {
      if (digits.length === LENGTH) return;
      if (/^\d$/.test(key)) digits += key;
      if (key === "⌫" || key === "Backspace") digits = digits.slice(0, -1);
      render(html`<section class="screen"><div class="middle" tabindex="-1"><${Icon} name="lock" />
          <h1 id="pin-title" class="name">${say(prompt.title ?? title)}</h1>
          <p class="family-dots" role="img" aria-label="${digits.length} / ${LENGTH}">${"●".repeat(digits.length).padEnd(LENGTH, "○")}</p>
          <${Problem} text=${prompt.problem} /><p class="soft small">${help}</p></div>
        <${Keys} press=${press} /><${Dock}><button class="or" onClick=${cancel}>${say("not-now")}</button></${Dock}></section>`, dialog);
      if (digits.length === LENGTH) resolve(digits);
    };
    dialog.onkeydown = ({ key }) => press(key);
    dialog.onclose = () => reject(new Error(say("family-pin-cancelled")));
    press("");
    if (!dialog.open) dialog.showModal();
  });
  dialog.setAttribute("aria-labelledby", "pin-title");
  const removeStep = addBackStep(cancel);
  try {
    let prompt = await submit(await read({}));
    while (prompt && dialog.open) prompt = await submit(await read(prompt));
    if (!dialog.open) throw new Error(say("family-pin-cancelled"));
  } finally {
    removeStep();
    cancel();
    dialog.remove();
  }
}
