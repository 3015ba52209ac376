package harness;

import static org.robolectric.Shadows.shadowOf;

import android.app.Activity;
import android.app.ActivityManager;
import android.app.AlertDialog;
import android.app.Application;
import android.app.Notification;
import android.app.NotificationManager;
import android.content.ClipData;
import android.content.ClipboardManager;
import android.content.ContentProvider;
import android.content.Intent;
import android.content.pm.PackageManager;
import android.database.Cursor;
import android.net.Uri;
import android.net.wifi.WifiManager;
import android.nfc.NfcAdapter;
import android.os.ParcelFileDescriptor;
import android.speech.tts.TextToSpeech;
import android.view.View;
import android.view.ViewGroup;
import android.view.WindowManager;
import android.widget.TextView;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.json.JSONArray;
import org.json.JSONException;
import org.json.JSONObject;
import org.robolectric.shadows.ShadowAlertDialog;
import org.robolectric.shadows.ShadowApplication;
import org.robolectric.shadows.ShadowContentResolver;
import org.robolectric.shadows.ShadowTextToSpeech;
import org.robolectric.shadows.ShadowToast;

/** Everything that the owner, or Android, can see of the app. */
public final class Observations {
    /** The app's answers to the page's requests for permissions, files and confirmations. */
    static final List<Boolean> ANSWERS = new ArrayList<>();

    private static final List<String> SPOKEN = new ArrayList<>();
    /** Every text that has been on the screen, because notices go away. */
    private static final Set<String> SHOWN = new TreeSet<>();
    private static final JSONArray OPENED = new JSONArray();
    private static TextToSpeech engine;

    private Observations() {}

    public static JSONObject observe() throws JSONException {
        Application app = Device.app();
        Page page = Page.current;
        ClipData clip = app.getSystemService(ClipboardManager.class).getPrimaryClip();
        JSONObject all = new JSONObject()
                .put("texts", new JSONArray(texts()))
                .put("shown", new JSONArray(SHOWN))
                .put("toasts", ShadowToast.shownToastCount())
                .put("url", JSONObject.wrap(page == null ? null : page.url))
                .put("connected", page != null && page.port != null)
                .put("opened", new JSONArray(OPENED.toString()))
                .put("answers", new JSONArray(ANSWERS))
                .put("notifications", new JSONArray(notifications()))
                .put("spoken", new JSONArray(SPOKEN))
                .put("clipboard", clip == null ? "" : clip.getItemAt(0).getText())
                .put("downloads", new JSONObject(Services.Media.SAVED))
                .put("biometrics", Services.Biometrics.pending != null)
                .put("nfc", shadowOf(NfcAdapter.getDefaultAdapter(app)).isInReaderMode() ? "reader"
                        : Services.Nfc.polls ? "both" : "card")
                .put("service", Scheduler.service != null)
                .put("bound", Connectivity.boundName())
                .put("cellular_requested", Connectivity.isCellularRequested())
                .put("multicast", shadowOf(app.getSystemService(WifiManager.class)).getActiveLockCount() > 0)
                .put("alarm_in_s", Scheduler.alarmInMs() / 1_000.0)
                .put("awake", WakeLocks.isAnyHeld())
                .put("awake_s", WakeLocks.totalMs() / 1_000.0)
                .put("cleared", shadowOf(app.getSystemService(ActivityManager.class)).isApplicationUserDataCleared())
                .put("counts", new JSONObject(Rules.countsJson()));
        if (Screen.wallet != null) {
            Activity wallet = Screen.wallet.get();
            WindowManager.LayoutParams window = wallet.getWindow().getAttributes();
            int hidesOverlays = WindowManager.LayoutParams.SYSTEM_FLAG_HIDE_NON_SYSTEM_OVERLAY_WINDOWS;
            all.put("secure", (window.flags & WindowManager.LayoutParams.FLAG_SECURE) != 0)
                    .put("screen_kept_on", (window.flags & WindowManager.LayoutParams.FLAG_KEEP_SCREEN_ON) != 0)
                    .put("hides_overlays", (window.privateFlags & hidesOverlays) != 0)
                    .put("left", shadowOf(wallet).isTaskMovedToBack() || wallet.isFinishing());
        }
        return all;
    }

    /** Reads a shared file as the receiving app would: its name, type and contents. */
    public static List<String> readShared(String text) throws IOException {
        Uri uri = Uri.parse(text);
        ContentProvider provider = ShadowContentResolver.getProvider(uri);
        try (Cursor cursor = provider.query(uri, null, null, null, null);
                ParcelFileDescriptor file = provider.openFile(uri, "r");
                InputStream input = new FileInputStream(file.getFileDescriptor())) {
            cursor.moveToFirst();
            return List.of(cursor.getString(0), provider.getType(uri), new String(input.readAllBytes(), StandardCharsets.UTF_8));
        }
    }

    /** The visible views of the app's dialog if there is one, else of its window. The root comes first. */
    static List<View> views() {
        AlertDialog dialog = ShadowAlertDialog.getLatestAlertDialog();
        List<View> views = new ArrayList<>();
        if (dialog != null && dialog.isShowing()) {
            addVisible(dialog.getWindow().getDecorView(), views);
        } else if (Screen.isVisible()) {
            addVisible(Screen.wallet.get().getWindow().getDecorView(), views);
        }
        return views;
    }

    /** Notes what the app has shown and opened, and plays the speech engine. */
    static void collect() {
        SHOWN.addAll(texts());
        ShadowApplication app = shadowOf(Device.app());
        for (var started = app.getNextStartedActivityForResult(); started != null; started = app.getNextStartedActivityForResult()) {
            OPENED.put(new JSONObject(describe(started.intent, started.requestCode)));
        }
        TextToSpeech newest = ShadowTextToSpeech.getLastTextToSpeechInstance();
        if (newest != engine && shadowOf(newest).getOnInitListener() != null) {
            engine = newest;
            shadowOf(engine).getOnInitListener().onInit(TextToSpeech.SUCCESS);
        }
        if (engine != null && shadowOf(engine).getLastSpokenText() != null) {
            SPOKEN.add(shadowOf(engine).getLastSpokenText());
            shadowOf(engine).clearLastSpokenText();
        }
    }

    @SuppressWarnings("deprecation") // The typed getters need Android 13.
    private static Map<String, Object> describe(Intent outer, int request) {
        Intent intent = Intent.ACTION_CHOOSER.equals(outer.getAction()) ? outer.getParcelableExtra(Intent.EXTRA_INTENT) : outer;
        Map<String, Object> description = new HashMap<>();
        description.put("action", intent.getAction().replaceFirst(".*\\.", ""));
        description.put("request", request);
        description.put("data", Objects.toString(intent.getParcelableExtra(Intent.EXTRA_STREAM), intent.getDataString()));
        description.put("text", intent.getStringExtra(Intent.EXTRA_TEXT));
        description.put("permissions", intent.getStringArrayExtra(PackageManager.EXTRA_REQUEST_PERMISSIONS_NAMES));
        return description;
    }

    @SuppressWarnings("deprecation")
    private static List<String> notifications() {
        return shadowOf(Device.app().getSystemService(NotificationManager.class)).getAllNotifications().stream()
                .map(each -> each.extras.get(Notification.EXTRA_TITLE) + ": " + each.extras.get(Notification.EXTRA_TEXT))
                .toList();
    }

    private static List<String> texts() {
        return views().stream().filter(TextView.class::isInstance).map(view -> ((TextView) view).getText().toString()).toList();
    }

    private static void addVisible(View view, List<View> views) {
        if (view.getVisibility() == View.VISIBLE) {
            views.add(view);
            for (int index = 0; view instanceof ViewGroup group && index < group.getChildCount(); index++) {
                addVisible(group.getChildAt(index), views);
            }
        }
    }
}
