package android.os;

import harness.Rules;
import harness.Settings;

/** Stand-in: counts wake locks. A JVM never sleeps. */
public final class PowerManager {
    public static final int PARTIAL_WAKE_LOCK = 1;

    public boolean isInteractive() {
        return Settings.is("foreground");
    }

    public WakeLock newWakeLock(int level, String tag) {
        return new WakeLock();
    }

    public static final class WakeLock {
        public void setReferenceCounted(boolean counted) {}

        public void acquire(long timeoutMs) {
            Rules.count("wake_lock");
        }

        public void release() {}
    }
}
