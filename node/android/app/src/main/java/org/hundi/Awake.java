package org.hundi;

import android.content.Context;
import android.os.PowerManager;
import android.os.SystemClock;
import java.util.ArrayList;
import java.util.List;

/** A partial wake lock that always has a timeout. The node budgets the time for which any of them is held. */
public final class Awake {
    /** Added to each hold, so that a stream of them costs one system call a second. */
    private static final long SLACK_MS = 1_000;

    /** Also guards all state. Instances live as long as the process. */
    private static final List<Awake> ALL = new ArrayList<>();
    private static long totalMs;
    private static long countedAtMs;

    private final PowerManager.WakeLock lock;
    private long untilMs;

    public Awake(Context context, String tag) {
        lock = context.getSystemService(PowerManager.class).newWakeLock(PowerManager.PARTIAL_WAKE_LOCK, tag);
        lock.setReferenceCounted(false);
        synchronized (ALL) {
            ALL.add(this);
        }
    }

    /** Returns for how long this process has kept the phone awake. */
    static long totalMs() {
        synchronized (ALL) {
            count();
            return totalMs;
        }
    }

    /** Keeps the phone awake for at least this long, unless the lock is released. */
    public void hold(long durationMs) {
        synchronized (ALL) {
            if (SystemClock.elapsedRealtime() + durationMs > untilMs) {
                set(durationMs + SLACK_MS);
            }
        }
    }

    /** Shortens the hold to at most this long. */
    public void releaseIn(long delayMs) {
        synchronized (ALL) {
            if (SystemClock.elapsedRealtime() + delayMs < untilMs) {
                set(delayMs);
            }
        }
    }

    private void set(long durationMs) {
        count();
        untilMs = countedAtMs + durationMs;
        if (durationMs > 0) {
            lock.acquire(durationMs);
        } else {
            lock.release();
        }
    }

    private static void count() {
        long nowMs = SystemClock.elapsedRealtime();
        long heldUntilMs = countedAtMs;
        for (Awake each : ALL) {
            heldUntilMs = Math.max(heldUntilMs, each.untilMs);
        }
        totalMs += Math.min(nowMs, heldUntilMs) - countedAtMs;
        countedAtMs = nowMs;
    }
}
