// What somebody has typed, by the address of its screen.

import { draftsAt } from "/login/drafts.js";

export const { useDraft, all, forgetDraft, forgetDrafts } = draftsAt("counter.drafts");

/** Screens whose deed was sent: those that have an answer, or those that have none. */
export const sent = (isDone) => Object.entries(all()).filter(([, form]) => form.sent && Boolean(form.done) === isDone).map(([name]) => name);

/** Begins anew, unless nobody knows yet what became of it. */
export const beginAnew = (name) => sent(false).includes(name) || forgetDraft(name);
