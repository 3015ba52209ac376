// Keeps the second tap of a double tap from acting on the next screen. When a tapped button goes away or changes, an invisible
// shield covers that spot for a moment. Buttons that move money also have a delay of their own, in style.css.

const SHIELD_MS = 400;

export function guardTaps() {
  const shield = Object.assign(document.createElement("div"), { className: "shield" });
  /** @type {MutationObserver | undefined} */
  let observer;
  let timer = 0;
  addEventListener("click", ({ target, clientX, clientY, detail: taps }) => {
    const button = target instanceof Element && target.closest("button, a");
    // The keyboard aims at no spot, and digits are meant to be repeated.
    if (!button || taps === 0 || button.closest(".keys")) return;
    const label = button.textContent;
    observer?.disconnect();
    observer = new MutationObserver(() => {
      if (button.isConnected && button.textContent === label) return;
      observer?.disconnect();
      Object.assign(shield.style, { left: `${clientX}px`, top: `${clientY}px` });
      document.body.append(shield);
      clearTimeout(timer);
      timer = window.setTimeout(() => shield.remove(), SHIELD_MS);
    });
    observer.observe(document.body, { childList: true, characterData: true, subtree: true });
  }, { capture: true });
}
