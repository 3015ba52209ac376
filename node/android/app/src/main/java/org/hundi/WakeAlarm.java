package org.hundi;

import android.app.AlarmManager;
import android.app.PendingIntent;
import android.content.BroadcastReceiver;
import android.content.Context;
import android.content.Intent;
import android.os.SystemClock;
import java.util.concurrent.TimeUnit;

/** Wakes the node for a round of scanning and syncing, because its own timers stop in deep sleep. */
public final class WakeAlarm extends BroadcastReceiver {
    /** The delay of the next alarm while the node cannot choose one. */
    static final long FALLBACK_S = 900;

    /** Replaces the pending alarm. */
    static void schedule(Context context, long seconds) {
        Intent intent = new Intent(context, WakeAlarm.class);
        PendingIntent pending = PendingIntent.getBroadcast(context, 0, intent, PendingIntent.FLAG_IMMUTABLE);
        long at = SystemClock.elapsedRealtime() + TimeUnit.SECONDS.toMillis(seconds);
        AlarmManager alarms = context.getSystemService(AlarmManager.class);
        try {
            alarms.setExactAndAllowWhileIdle(AlarmManager.ELAPSED_REALTIME_WAKEUP, at, pending);
        } catch (SecurityException error) {
            // From Android 12, exact alarms need the Doze exemption.
            alarms.setAndAllowWhileIdle(AlarmManager.ELAPSED_REALTIME_WAKEUP, at, pending);
        }
    }

    @Override
    public void onReceive(Context context, Intent intent) {
        App app = App.of(context);
        app.node.runRound();
        ShareProvider.cleanUp(app);
        if (!MeshService.isRunning()) {
            MeshService.start(app);
        }
        if (app.hiddenWallet != null) {
            app.hiddenWallet.releasePageIfStale();
        }
    }
}
