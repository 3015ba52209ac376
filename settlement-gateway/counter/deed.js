// Forms whose deed must happen once: the request is kept with its key until the bank has said what became of it.

import { newKey } from "/page/once.js";
import { ask } from "/counter/api.js";
import { forget } from "/counter/data.js";
import { forgetDraft, useDraft } from "/counter/draft.js";
import { told } from "/counter/words.js";
import { useSending } from "/login/drafts.js";

/** A form with one deed. What was done is kept, too, until its owner has gone on: a page that is loaded again says that it was paid. */
export function useDeed(name, beginning) {
  const draft = useDraft(name, beginning);
  const [form, type] = draft;
  const { send, refused, dismiss, isBusy, isUnclear } = useSending(draft, ({ path, body, key }) => ask(path, body, key));
  const hear = (done) => {
    type({ done });
    forget();
  };
  // What was wrong with it before is no word about what somebody types now.
  const change = (part) => {
    dismiss();
    type(part);
  };
  return {
    form, change, isBusy,
    send: (path, body) => send(() => ({ path, body, key: newKey() }), hear),
    drop: () => forgetDraft(name),
    done: form.done,
    // Silence is said by the screen for what is unclear.
    problem: refused && refused.status !== 0 ? told(refused) : undefined,
    code: refused?.code,
    isUnclear: isUnclear && !form.done,
  };
}
