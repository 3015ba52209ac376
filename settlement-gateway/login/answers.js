// What the gateway has answered: shown at once when somebody comes back to it, and asked for again while it is looked at.

import { useEffect, useRef, useState } from "/page/vendor/preact.js";

/** After an error it is asked again so soon, milliseconds. */
const AGAIN_MS = 5000;

/** The answers that a page gets by `ask`. */
export function answersOf(ask) {
  /** Answers by their path, and requests that are on their way. */
  const [held, asking] = [new Map(), new Map()];
  const [CHANGED, HEARD] = ["changed", "heard"];

  /** Whether the gateway answers. */
  let isSilent = false;

  function hear(isThere) {
    if (isSilent === !isThere) return;
    isSilent = !isThere;
    dispatchEvent(new Event(HEARD));
  }

  /** Whether the last question to the gateway had no answer. */
  function useSilence() {
    const [silent, setSilent] = useState(isSilent);
    useEffect(() => {
      const look = () => setSilent(isSilent);
      addEventListener(HEARD, look);
      return () => removeEventListener(HEARD, look);
    }, []);
    return silent;
  }

  /** Lets go of everything that was read: whoever comes next reads it with a role of their own. */
  function clear() {
    held.clear();
    asking.clear();
  }

  /** A deed was done: what is on the screen is read again. */
  function forget() {
    clear();
    dispatchEvent(new Event(CHANGED));
  }

  /** Reads a path once, however many want it at the same time. */
  function read(path) {
    if (!asking.has(path)) {
      const answer = ask(path).then((data) => {
        // Unless everything was forgotten meanwhile.
        if (asking.get(path) === answer) held.set(path, { data, at: Date.now() });
        return data;
      });
      asking.set(path, answer);
      const done = () => asking.get(path) === answer && asking.delete(path);
      answer.then(done, done);
      answer.then(() => hear(true), ({ status }) => hear(status !== 0));
    }
    return asking.get(path);
  }

  /**
   * What a path answers; without a path nothing is asked. With `every` milliseconds it stays fresh while somebody looks.
   * An error takes nothing off the screen that was there. `keep` shows what the gateway has answered to a change.
   */
  function useData(path, every) {
    const [, redraw] = useState(0);
    const [problem, setProblem] = useState(null);
    const shown = useRef({});
    useEffect(() => {
      setProblem(null);
      if (!path) return;
      let [timer, isGone] = [0, false];
      const later = (pause) => { timer = pause && setTimeout(load, pause); };
      const load = async () => {
        clearTimeout(timer);
        if (document.hidden && held.has(path)) return;
        const refused = await read(path).then(() => null, (refused) => refused);
        if (isGone) return;
        // What was forgotten on its way is behind.
        if (!refused && !held.has(path)) return load();
        setProblem(refused);
        redraw((it) => it + 1);
        // What is not there will not be there in a moment either.
        later(refused && !(refused.status >= 400 && refused.status < 500) ? AGAIN_MS : every);
      };
      load();
      addEventListener(CHANGED, load);
      document.addEventListener("visibilitychange", load);
      return () => {
        isGone = true;
        clearTimeout(timer);
        removeEventListener(CHANGED, load);
        document.removeEventListener("visibilitychange", load);
      };
    }, [path, every]);
    // What is on the screen stays there, with everything that somebody has begun in it, until the new answer has come.
    if (held.has(path)) shown.current = { path, ...held.get(path) };
    const { data, at } = shown.current.path === path ? shown.current : {};
    const keep = (data) => {
      asking.delete(path);
      held.set(path, { data, at: Date.now() });
      setProblem(null);
      redraw((it) => it + 1);
    };
    return { data, at, problem, keep };
  }

  return { useData, useSilence, read, clear, forget };
}
