package org.hundi;

import android.app.ActivityManager;
import android.content.Context;
import android.os.Build;
import android.util.Log;
import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.json.JSONArray;

/** Records how the process ended, for the node to show and report (node/android/src/incidents.rs). */
final class Crashes implements Thread.UncaughtExceptionHandler {
    private static final int EXITS_MAX = 8;
    private static final int CAUSES_MAX = 16;

    private final Context context;
    private final Thread.UncaughtExceptionHandler next = Thread.getDefaultUncaughtExceptionHandler();

    Crashes(Context context) {
        this.context = context;
    }

    /** Returns Android's records of the last exits. It keeps none before Android 11. */
    static JSONArray exits(Context context) {
        JSONArray exits = new JSONArray();
        if (Build.VERSION.SDK_INT < App.ANDROID_11) {
            return exits;
        }
        try {
            ActivityManager manager = context.getSystemService(ActivityManager.class);
            Object records = ActivityManager.class
                    .getMethod("getHistoricalProcessExitReasons", String.class, int.class, int.class)
                    .invoke(manager, context.getPackageName(), 0, 0);
            for (Object exit : (List<?>) records) {
                // The WebView's renderers are listed too, under other names.
                if (exits.length() < EXITS_MAX && context.getPackageName().equals(get(exit, "getProcessName"))) {
                    exits.put(Json.object("at_ms", get(exit, "getTimestamp"), "reason", get(exit, "getReason")));
                }
            }
        } catch (ReflectiveOperationException | RuntimeException error) {
            Log.w(App.TAG, "Cannot read the exit reasons", error);
        }
        return exits;
    }

    @Override
    public void uncaughtException(Thread thread, Throwable error) {
        File directory = Node.directory(context);
        try (FileOutputStream output = new FileOutputStream(new File(directory, "crashes"), true)) {
            output.write((place(error) + "\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException failure) {
            Log.w(App.TAG, "Cannot record the crash", failure);
        } finally {
            next.uncaughtException(thread, error);
        }
    }

    /** Returns the app's line nearest to the root cause. Messages are left out: they may quote names and amounts. */
    private static String place(Throwable error) {
        String place = "unknown";
        Throwable cause = error;
        for (int depth = 0; cause != null && depth < CAUSES_MAX; depth++, cause = cause.getCause()) {
            for (StackTraceElement frame : cause.getStackTrace()) {
                if (frame.getClassName().startsWith("org.hundi.") && frame.getLineNumber() > 0) {
                    place = frame.getFileName() + ":" + frame.getLineNumber();
                    break;
                }
            }
        }
        return place;
    }

    private static Object get(Object exit, String getter) throws ReflectiveOperationException {
        return exit.getClass().getMethod(getter).invoke(exit);
    }
}
