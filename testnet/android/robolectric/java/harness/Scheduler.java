package harness;

import static org.robolectric.Shadows.shadowOf;

import android.app.AlarmManager;
import android.content.Intent;
import android.os.Build;
import android.os.SystemClock;
import java.io.IOException;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.hundi.MeshService;
import org.jacoco.agent.rt.RT;
import org.robolectric.Robolectric;
import org.robolectric.android.controller.ServiceController;
import org.robolectric.shadows.ShadowAlarmManager;
import org.robolectric.shadows.ShadowLooper;
import org.robolectric.shadows.ShadowSystemClock;

/** Time, alarms and the service. The clock follows real time while the phone is awake, and jumps while it sleeps. */
public final class Scheduler {
    static ServiceController<MeshService> service;

    private static long tickedAtMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    private static int starts;

    private Scheduler() {}

    /** Sleeps until the next alarm, but at most this long. Returns the time slept, or -1 while a wake lock is held. */
    public static long sleep(int durationMs) throws IOException {
        if (WakeLocks.isAnyHeld()) {
            return -1;
        }
        long sleptMs = Math.max(0, Math.min(durationMs, alarmInMs()));
        Path file = Path.of(System.getenv("SLEEP_FILE"));
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            LongBuffer total = channel.map(FileChannel.MapMode.READ_WRITE, 0, Long.BYTES)
                    .order(ByteOrder.nativeOrder()).asLongBuffer();
            total.put(0, total.get(0) + sleptMs);
        }
        ShadowSystemClock.simulateDeepSleep(Duration.ofMillis(sleptMs));
        return sleptMs;
    }

    public static void setUptime(int uptimeMs) {
        ShadowSystemClock.simulateDeepSleep(Duration.ofMillis(uptimeMs));
    }

    public static void broadcast(String action) {
        Device.app().sendBroadcast(new Intent(action).setPackage(Device.app().getPackageName()));
    }

    public static void stopService() {
        service.destroy();
        service = null;
    }

    /** SIGKILL would lose the lines that have been covered. */
    public static void saveCoverage() throws IOException {
        RT.getAgent().dump(true);
    }

    static long alarmInMs() {
        ShadowAlarmManager.ScheduledAlarm alarm = alarms().peekNextScheduledAlarm();
        return alarm == null ? Long.MAX_VALUE : alarm.getTriggerAtMs() - SystemClock.elapsedRealtime();
    }

    static void tick() {
        long nowMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
        ShadowSystemClock.advanceBy(Duration.ofMillis(nowMs - tickedAtMs));
        tickedAtMs = nowMs;
        ShadowAlarmManager.ScheduledAlarm alarm = alarms().peekNextScheduledAlarm();
        if (alarm != null && alarm.getTriggerAtMs() <= SystemClock.elapsedRealtime()) {
            Rules.count("alarm");
            alarms().fireAlarm(alarm);
        }
        ShadowLooper.idleMainLooper();
        while (shadowOf(Device.app()).getNextStartedService() != null) {
            startService();
        }
        Observations.collect();
    }

    private static void startService() {
        if (service == null) {
            service = Robolectric.buildService(MeshService.class).create();
        }
        // From Android 12, only an exempt app may start a foreground service in the background.
        boolean isRefused = Build.VERSION.SDK_INT >= 31 && !Screen.isVisible() && !Device.is("battery_exempt")
                && !Device.is("just_booted");
        shadowOf(service.get()).setThrowInStartForeground(isRefused ? new IllegalStateException("not allowed") : null);
        service.startCommand(0, ++starts);
        if (shadowOf(service.get()).isStoppedBySelf()) {
            stopService();
        }
    }

    private static ShadowAlarmManager alarms() {
        return shadowOf(Device.app().getSystemService(AlarmManager.class));
    }
}
