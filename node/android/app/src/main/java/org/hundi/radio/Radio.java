package org.hundi.radio;

import android.bluetooth.BluetoothManager;
import android.content.Context;
import android.os.SystemClock;
import android.util.Log;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.hundi.Awake;
import org.hundi.Native;

/**
 * The Bluetooth driver: executes the node's commands and reports events (docs/protocol/ble.md, "The seam").
 *
 * <p>Any thread may call the public methods. All state in this package belongs to one thread, the loop, to which
 * Android's callbacks and the socket threads post. This class keeps a {@link Station} open whenever it can.
 */
public final class Radio {
    static final String TAG = "hundi-radio";

    /** A station that fails after this long is restarted without regard to earlier failures. */
    private static final long STABLE_MS = 60_000;
    /** After this many failures in a row, the radio does without an L2CAP listener. */
    private static final int LISTENER_FAILURES_MAX = 2;
    /** Time after the last scan or connection for the node to act on it, and for the advertisement to change. */
    private static final long LINGER_MS = 250;

    private static Radio instance;

    final Context context;
    /** Held during scans and connections, because the timers that end them stop in deep sleep. */
    final Awake wake;
    final ScanQuota scanQuota = new ScanQuota();
    final ScheduledThreadPoolExecutor loop = new ScheduledThreadPoolExecutor(1);

    private final Backoff backoff = new Backoff();
    private final Runnable update = new Runnable() {
        @Override
        public void run() {
            update();
        }
    };
    private volatile boolean enabled = true;
    private Station station;
    private Future<?> retry;
    private long openedMs;
    private int listenerFailures;
    private int reportedReason = Availability.AVAILABLE;
    private long lastConnection;
    private byte[] info = Frame.EMPTY;

    private Radio(Context context) {
        this.context = context;
        wake = new Awake(context, "hundi:radio");
        loop.setRemoveOnCancelPolicy(true);
    }

    /** Starts the process's radio, enabled. Call it after {@link Native#start}. Later calls return the same radio. */
    public static synchronized Radio start(Context context) {
        if (instance == null) {
            instance = new Radio(context.getApplicationContext());
            instance.refresh();
            instance.readCommands();
        }
        return instance;
    }

    /** Returns the runtime permissions that the radio needs on this Android version. */
    public static String[] permissions() {
        return Availability.permissions();
    }

    /** Returns whether the owner has switched Bluetooth on. */
    public static boolean isSwitchedOn(Context context) {
        BluetoothManager manager = context.getSystemService(BluetoothManager.class);
        try {
            return manager != null && manager.getAdapter() != null && manager.getAdapter().isEnabled();
        } catch (SecurityException error) {
            return false;
        }
    }

    /** Checks the adapter and the permissions, and starts or stops accordingly. */
    public void refresh() {
        loop.execute(update);
    }

    /** Drops the station even if Bluetooth is on again by now: its registrations did not survive. */
    public void onSwitchedOff() {
        loop.execute(new Runnable() {
            @Override
            public void run() {
                stop(Availability.SWITCHED_OFF);
                update();
            }
        });
    }

    /** A disabled radio holds no Bluetooth resources. */
    public void setEnabled(boolean enabled) {
        this.enabled = enabled;
        refresh();
    }

    byte[] info() {
        return info;
    }

    long nextConnectionId() {
        return ++lastConnection;
    }

    /** Lets the phone sleep if nothing is in progress. */
    void releaseIfIdle() {
        if (station == null || station.isIdle()) {
            wake.releaseIn(LINGER_MS);
        }
    }

    void onReady(int psm) {
        reportedReason = Availability.AVAILABLE;
        Frame.report(Frame.ON, 0, 0, psm, Frame.EMPTY);
    }

    /** The node has published the PSM, so losing the listener needs a restart. */
    void onListenerFailed(Exception error) {
        onFailed(error);
        listenerFailures++;
    }

    void onFailed(Exception error) {
        Log.w(TAG, "Bluetooth failed", error);
        if (SystemClock.elapsedRealtime() - openedMs > STABLE_MS) {
            forgetFailures();
        }
        int reason = Availability.check(context);
        stop(reason == Availability.AVAILABLE ? Availability.reasonFor(error) : reason);
        retry = loop.schedule(update, backoff.nextMs(), TimeUnit.MILLISECONDS);
    }

    private void update() {
        Station.cancel(retry);
        int reason = enabled ? Availability.check(context) : Availability.SWITCHED_OFF;
        if (reason != Availability.AVAILABLE) {
            forgetFailures();
            stop(reason);
        } else if (station == null) {
            openedMs = SystemClock.elapsedRealtime();
            try {
                station = new Station(this);
                station.open(listenerFailures < LISTENER_FAILURES_MAX);
            } catch (RuntimeException error) {
                onFailed(error);
            }
        }
    }

    private void forgetFailures() {
        backoff.reset();
        listenerFailures = 0;
    }

    private void stop(int reason) {
        if (station != null) {
            station.close();
            station = null;
        }
        releaseIfIdle();
        if (reason != reportedReason) {
            reportedReason = reason;
            Frame.report(Frame.OFF, 0, 0, reason, Frame.EMPTY);
        }
    }

    private void readCommands() {
        Thread thread = new Thread("hundi-radio-commands") {
            @Override
            public void run() {
                while (true) {
                    Frame command = Frame.decode(Native.nextRadioCommand());
                    if (command != null) {
                        submit(command);
                    }
                }
            }
        };
        thread.setDaemon(true);
        thread.start();
    }

    private void submit(final Frame command) {
        loop.execute(new Runnable() {
            @Override
            public void run() {
                try {
                    if (command.kind == Frame.SET_INFO) {
                        info = command.bytes;
                    } else if (station != null) {
                        station.execute(command);
                        releaseIfIdle();
                    }
                } catch (RuntimeException error) {
                    onFailed(error);
                }
            }
        });
    }
}
