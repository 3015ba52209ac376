package org.hundi;

import android.app.Activity;
import android.content.ActivityNotFoundException;
import android.content.Context;
import android.content.Intent;
import android.content.pm.PackageManager;
import android.util.Log;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;

/** Runs permission dialogs and other apps' activities, and routes their results. Main thread only. */
final class Prompts {
    /** The outcome of an activity. */
    interface Result {
        void onResult(boolean ok, Intent data);
    }

    /** Static, so that a recreated activity does not mistake its predecessor's result for its own. */
    private static int nextCode = 1;

    private final WalletActivity activity;
    private final Map<Integer, Result> results = new HashMap<>();
    /** Android shows one permission dialog at a time, and cancels a second request. */
    private final Queue<Request> requests = new ArrayDeque<>();

    Prompts(WalletActivity activity) {
        this.activity = activity;
    }

    static boolean granted(Context context, String... permissions) {
        for (String permission : permissions) {
            if (context.checkSelfPermission(permission) != PackageManager.PERMISSION_GRANTED) {
                return false;
            }
        }
        return true;
    }

    /** Whether the page waits for a dialog or another app. */
    boolean isWaiting() {
        return !results.isEmpty() || !requests.isEmpty();
    }

    /** Asks for permissions if necessary, then runs a task, whatever the answer. */
    void request(Runnable then, String... permissions) {
        if (granted(activity, permissions)) {
            then.run();
            return;
        }
        requests.add(new Request(then, permissions));
        if (requests.size() == 1) {
            activity.requestPermissions(permissions, 0);
        }
    }

    void onPermissionsResult() {
        Request finished = requests.poll();
        if (!requests.isEmpty()) {
            activity.requestPermissions(requests.element().permissions, 0);
        }
        if (finished != null) {
            finished.then.run();
        }
    }

    /** Returns whether the activity could be started. */
    boolean launch(Intent intent) {
        try {
            activity.startActivity(intent);
            return true;
        } catch (RuntimeException error) {
            // The message would quote the intent's data.
            Log.w(App.TAG, "Cannot start " + intent.getAction() + ": " + error.getClass().getName());
            return false;
        }
    }

    void launchForResult(Intent intent, Result result) {
        int code = nextCode++;
        try {
            activity.startActivityForResult(intent, code);
            results.put(code, result);
        } catch (ActivityNotFoundException | SecurityException error) {
            activity.showNotice(R.string.no_app);
            result.onResult(false, null);
        }
    }

    void onActivityResult(int code, int outcome, Intent data) {
        Result result = results.remove(code);
        if (result != null) {
            result.onResult(outcome == Activity.RESULT_OK, data);
        }
    }

    private static final class Request {
        final Runnable then;
        final String[] permissions;

        Request(Runnable then, String[] permissions) {
            this.then = then;
            this.permissions = permissions;
        }
    }
}
