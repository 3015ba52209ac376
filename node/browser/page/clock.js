// Detects changes of the phone's clock, after which the stored offset from the bank's clock is wrong.

/** Smaller steps do not matter. */
const STEP_MAX_MS = 60_000;
const SAVE_EVERY_MS = 10_000;

/**
 * Whether the clock was probably set while the wallet was closed for `gapMs` by that clock. A browser has no monotonic clock across
 * restarts, so a step forward counts only if it is about the size of the known error.
 * @param {number} aheadMs
 * @param {number} gapMs
 */
function wasSetWhileClosed(aheadMs, gapMs) {
  const closedMs = gapMs + aheadMs;
  const hasCaughtUp = aheadMs < 0 && closedMs > -STEP_MAX_MS && closedMs < Math.max(2 * STEP_MAX_MS, -aheadMs / 4);
  return gapMs < -STEP_MAX_MS || hasCaughtUp;
}

/** @param {any} file A synchronous access handle, for the offset and the time at which it was last valid. */
export function watchClock(file) {
  const saved = new Float64Array(2);
  file.read(saved, { at: 0 });
  const origin = () => Date.now() - performance.now();
  let lastOrigin = origin();
  return {
    /** Whether the clock was set since the wallet last ran. */
    wasSet: wasSetWhileClosed(saved[0], Date.now() - saved[1]),

    /** Compares the clock with the monotonic one. A step forward may be sleep, so it is judged like a restart. */
    step() {
      const stepMs = origin() - lastOrigin;
      lastOrigin += stepMs;
      const hasJumped = Math.abs(stepMs) > STEP_MAX_MS;
      return { hasJumped, wasSet: hasJumped && wasSetWhileClosed(saved[0], stepMs) };
    },

    /** @param {number} aheadMs The offset that is valid now. */
    save(aheadMs) {
      if (aheadMs === saved[0] && (aheadMs === 0 || Math.abs(Date.now() - saved[1]) < SAVE_EVERY_MS)) return;
      saved.set([aheadMs, Date.now()]);
      try {
        file.write(saved, { at: 0 });
      } catch {
        // With a full disk, changes are still detected while the wallet is open.
      }
    },
  };
}
