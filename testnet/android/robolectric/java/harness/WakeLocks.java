package harness;

import android.os.PowerManager;
import android.os.SystemClock;
import java.util.HashMap;
import java.util.Map;
import org.robolectric.annotation.Implementation;
import org.robolectric.annotation.Implements;
import org.robolectric.shadows.ShadowPowerManager;

/** Measures for how long any wake lock is held, independently of the app's own count. */
@Implements(PowerManager.WakeLock.class)
public class WakeLocks extends ShadowPowerManager.ShadowWakeLock {
    private static final Map<WakeLocks, Long> UNTIL_MS = new HashMap<>();
    private static long totalMs;
    private static long countedAtMs;

    static synchronized long totalMs() {
        long nowMs = SystemClock.elapsedRealtime();
        long untilMs = UNTIL_MS.values().stream().reduce(countedAtMs, Math::max);
        totalMs += Math.min(nowMs, untilMs) - countedAtMs;
        countedAtMs = nowMs;
        UNTIL_MS.values().removeIf(each -> each <= nowMs);
        return totalMs;
    }

    static synchronized boolean isAnyHeld() {
        totalMs();
        return !UNTIL_MS.isEmpty();
    }

    private static synchronized void set(WakeLocks lock, long durationMs) {
        totalMs();
        UNTIL_MS.put(lock, countedAtMs + durationMs);
    }

    @Override
    @Implementation
    protected void acquire() {
        Rules.check(false, "a wake lock without a timeout");
    }

    @Override
    @Implementation
    protected void acquire(long timeoutMs) {
        set(this, timeoutMs);
    }

    @Override
    @Implementation
    protected void release(int flags) {
        set(this, 0);
    }
}
