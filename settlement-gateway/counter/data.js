// What the bank has answered, shown at once while it is asked again.

import { ask } from "/counter/api.js";
import { told } from "/counter/words.js";
import { answersOf } from "/login/answers.js";

/** How often what is looked at is asked for again, milliseconds. */
const AGAIN_MS = 30_000;

const answers = answersOf(ask);

/** Forgets everything: money has moved, or somebody else comes. */
export const forget = answers.clear;

/** Reloads everything that is on the screen. */
export const refresh = answers.forget;

/** What is at a path now, with its `problem` in the reader's words. */
export function useData(path) {
  const found = answers.useData(path, AGAIN_MS);
  return { ...found, code: found.problem?.code, problem: found.problem ? told(found.problem) : undefined };
}

/** Who is logged in, as the bank says it by now: it may have given a new customer leave to pay. `me` is what it has said first. */
export const useMe = (me) => useData("/v1/me").data ?? me;
