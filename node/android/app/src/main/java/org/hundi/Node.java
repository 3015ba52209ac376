package org.hundi;

import android.content.Context;
import android.os.Handler;
import android.os.HandlerThread;
import android.util.Log;
import java.io.File;
import java.util.Arrays;
import java.util.concurrent.Executor;
import org.hundi.radio.Radio;
import org.json.JSONArray;
import org.json.JSONObject;

/** Starts the node and the radio, retries a failed start, and reports the platform's state, on its own thread. */
final class Node {
    private static final long FIRST_RETRY_MS = 1_000;
    private static final long LAST_RETRY_MS = 300_000;
    /** Timeouts of the wake locks, which are released when the work ends. */
    private static final long REFRESH_AWAKE_MS = 10_000;
    private static final long ROUND_AWAKE_MS = 50_000;
    private static String libraryError;

    /** Whether Android has started this process after a boot. */
    volatile boolean startedByBoot;

    private final App app;
    private final Handler handler;
    private final DataKey dataKey;
    private final Networks networks;
    private final Awake refreshAwake;
    private final Awake roundAwake;
    private final Runnable retry = new Runnable() {
        @Override
        public void run() {
            refresh();
        }
    };
    private final Runnable update = new Runnable() {
        @Override
        public void run() {
            update();
            synchronized (refreshAwake) {
                if (!handler.hasCallbacks(this)) {
                    refreshAwake.releaseIn(0);
                }
            }
        }
    };
    private volatile boolean serviceRunning;
    private volatile boolean serviceRefused;
    private volatile boolean started;
    private volatile boolean counterOpen;
    private volatile boolean inRound;
    private volatile Radio radio;
    private JSONArray exits;
    private long retryMs = FIRST_RETRY_MS;

    Node(App app) {
        this.app = app;
        HandlerThread thread = new HandlerThread("hundi-node");
        thread.start();
        handler = new Handler(thread.getLooper());
        dataKey = new DataKey(app);
        networks = new Networks(app, handler);
        refreshAwake = new Awake(app, "hundi:refresh");
        roundAwake = new Awake(app, "hundi:round");
    }

    /** Returns the folder of the node's files. If it cannot be created, the node reports the cause. */
    static File directory(Context context) {
        File directory = new File(context.getNoBackupFilesDir(), "node");
        directory.mkdirs();
        return directory;
    }

    /** Loads the native library. Returns the linker's message if that fails, else null. */
    static synchronized String libraryError() {
        if (libraryError == null) {
            try {
                Class.forName(Native.class.getName());
            } catch (ClassNotFoundException | LinkageError error) {
                Log.e(App.TAG, "Cannot load the native library", error);
                libraryError = error.toString();
            }
        }
        return libraryError;
    }

    void onBluetoothOff() {
        if (radio != null) {
            radio.onSwitchedOff();
        }
    }

    /** Android would not let the service start. The next alarm tries again. */
    void onServiceRefused() {
        serviceRefused = !serviceRunning;
        refresh();
    }

    void setServiceRunning(boolean running) {
        serviceRunning = running;
        serviceRefused &= !running;
        refresh();
    }

    /** Call it before the counter's first request, which must not use a Wi-Fi network without internet. */
    void setCounterOpen(boolean open) {
        if (open == counterOpen) {
            return;
        }
        counterOpen = open;
        if (open) {
            networks.bindForCounter();
        }
        refresh();
    }

    /** Whether the bank's counter is on the screen instead of the wallet. */
    boolean isCounterVisible() {
        return counterOpen && app.visibleWallet != null;
    }

    /** Starts the node if necessary, then re-checks permissions, radios and networks, and sets the next alarm. */
    void refresh() {
        synchronized (refreshAwake) {
            refreshAwake.hold(REFRESH_AWAKE_MS);
            handler.post(update);
        }
    }

    /** Lets the node scan and synchronise, and keeps the phone awake until it has finished. */
    void runRound() {
        roundAwake.hold(ROUND_AWAKE_MS);
        // Keeps the chain of alarms alive if the process dies during the round.
        WakeAlarm.schedule(app, WakeAlarm.FALLBACK_S);
        if (inRound) {
            return;
        }
        inRound = true;
        afterRefresh(App.BACKGROUND, new Runnable() {
            @Override
            public void run() {
                call("/app/wake", Json.object());
                inRound = false;
                refresh();
                roundAwake.releaseIn(0);
            }
        });
    }

    /** Refreshes, then runs a task, whether or not the node has started. */
    void afterRefresh(final Executor executor, final Runnable task) {
        refresh();
        handler.post(new Runnable() {
            @Override
            public void run() {
                executor.execute(task);
            }
        });
    }

    /** Sends a request and blocks. Returns an empty object if the node is not running or refuses. */
    JSONObject call(String path, JSONObject body) {
        if (!started) {
            return Json.object();
        }
        JSONObject reply = Json.parse(Native.call(Json.object("id", 0, "path", path, "body", body).toString()));
        JSONObject answer = reply.optJSONObject("answer");
        if (answer == null) {
            Log.w(App.TAG, path + " was refused: " + reply.opt("refused"));
            return Json.object();
        }
        return answer;
    }

    private void update() {
        handler.removeCallbacks(update);
        handler.removeCallbacks(retry);
        if (libraryError() != null) {
            return;
        }
        if (!started && !start()) {
            WakeAlarm.schedule(app, WakeAlarm.FALLBACK_S);
            handler.postDelayed(retry, retryMs);
            retryMs = Math.min(2 * retryMs, LAST_RETRY_MS);
            return;
        }
        boolean active = serviceRunning || app.visibleWallet != null;
        radio.setEnabled(active);
        radio.refresh();
        JSONObject facts = Platform.describe(app, dataKey.protection());
        networks.describe(facts);
        Json.put(facts, "in_round", inRound, "exits", exits);
        Json.put(facts, "started_by_boot", startedByBoot, "service_refused", serviceRefused);
        JSONObject answer = call("/app/platform", facts);
        networks.apply(answer, active);
        WakeAlarm.schedule(app, answer.optLong("wake_in_s", WakeAlarm.FALLBACK_S));
    }

    private boolean start() {
        byte[] key = dataKey.load();
        JSONObject settings = Json.object("dir", directory(app).getPath(), "origin", app.links.origin);
        started = Native.start(settings.toString(), key);
        if (key != null) {
            Arrays.fill(key, (byte) 0);
        }
        if (started) {
            exits = Crashes.exits(app);
            Bridge.listen(app);
            radio = Radio.start(app);
            networks.watch();
            app.onEvent(PagePort.NEWS);
        }
        return started;
    }
}
