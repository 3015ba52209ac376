// What the gateway has answered, and what the staff has typed.

import { ask } from "/desk/api.js";
import { answersOf } from "/login/answers.js";
import { draftsAt } from "/login/drafts.js";

export const { useData, useSilence, read, clear, forget } = answersOf(ask);
export const { useDraft } = draftsAt("desk.drafts");
