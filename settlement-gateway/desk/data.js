// What the gateway has answered, and what the staff has typed.

import { ask } from "/desk/api.js";
import { answersOf } from "/login/answers.js";
import { draftsAt } from "/login/drafts.js";

export const { useData, useSilence, read, clear, forget } = answersOf(ask);
const drafts = draftsAt("desk.drafts");

/** An earlier release kept each draft under a name of its own: a deed in it may still wait for its answer. */
export function useDraft(name, beginning) {
  const draft = drafts.useDraft(name, beginning);
  const earlier = sessionStorage.getItem(`draft.${name}`);
  sessionStorage.removeItem(`draft.${name}`);
  if (earlier) draft[1](JSON.parse(earlier));
  return draft;
}
