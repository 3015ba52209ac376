// Android's replacements for browser features that a WebView lacks: the lock, speech and sharing.

import { callHost, toBase64 } from "/page/bridge.js";
import { language, say } from "/page/words.js";

/**
 * Asks for the owner's biometric or PIN. If the phone's screen lock is gone, payments stay blocked but the wallet's lock can be
 * removed: Android has asked for the PIN before removing the screen lock.
 * @param {"pay" | "set" | "remove"} purpose
 */
export async function verify(purpose) {
  await callHost("unlock", { title: say("lock-title") }).catch(({ code }) => {
    if (code !== "no-lock") throw new Error(say("lock-closed"));
    if (purpose !== "remove") throw new Error(say(purpose === "set" ? "lock-none" : "lock-gone"), { cause: code });
  });
}

/** @param {string[]} texts Without a voice, the chime and the vibration remain. */
export async function speak(texts) {
  if (texts.length > 0) await callHost("speak", { text: texts.join(". "), language }).catch(() => {});
}

/** Rejects if the phone has no voice for the wallet's language. */
export const speakSample = () => callHost("speak", { text: say("speech-sample"), language });

/** @param {ShareData} data */
export async function share({ text, url, files: [file] = [] }) {
  if (!file) return callHost("share", { text: [text, url].filter(Boolean).join("\n") });
  return callHost("share", { name: file.name, type: file.type, base64: toBase64(new Uint8Array(await file.arrayBuffer())) });
}
