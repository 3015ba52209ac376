// Forms of a page with a login. What somebody has typed stays in this tab: no error, reload or new login loses it.

import { useRef, useState } from "/page/vendor/preact.js";
import { sendOnce } from "/page/once.js";

/** The drafts that are kept under one name. */
export function draftsAt(place) {
  const all = () => JSON.parse(sessionStorage.getItem(place) ?? "{}");
  const keep = (name, form) => sessionStorage.setItem(place, JSON.stringify({ ...all(), [name]: form }));

  /** What is typed in a form of that name, a function that changes parts of it, and one that begins anew. */
  function useDraft(name, beginning) {
    const [, redraw] = useState(0);
    const typed = useRef(null);
    typed.current ??= { ...beginning, ...all()[name] };
    const set = (form) => {
      keep(name, form);
      typed.current = form ?? beginning;
      redraw((it) => it + 1);
    };
    return [typed.current, (parts) => set({ ...typed.current, ...parts }), () => set(undefined)];
  }

  return { useDraft, all, forgetDraft: (name) => keep(name, undefined), forgetDrafts: () => sessionStorage.removeItem(place) };
}

/**
 * Sends the request of a draft by `ask`, once however often somebody presses; the draft has it as `sent` meanwhile. While that is there
 * and nothing is on its way, nobody knows whether it was done. `send` takes what composes a request, if the form is right, and what is
 * to hear the answer.
 */
export function useSending([typed, type], ask) {
  const [refused, setRefused] = useState();
  const isBusy = useRef(false);
  const send = async (compose, hear) => {
    const request = !isBusy.current && (typed.sent ?? compose());
    if (!request) return;
    isBusy.current = true;
    setRefused(undefined);
    const sending = sendOnce({ kept: typed.sent, fresh: request, keep: (sent) => type({ sent }), send: ask });
    const came = await sending.catch((full) => ({ refused: full }));
    isBusy.current = false;
    came.refused ? setRefused(came.refused) : hear(came.done);
  };
  return { send, refused, dismiss: () => setRefused(undefined), isBusy: isBusy.current, isUnclear: Boolean(typed.sent) && !isBusy.current };
}
