package harness;

import static org.robolectric.Shadows.shadowOf;

import android.app.ActivityManager;
import android.app.Application;
import android.app.KeyguardManager;
import android.app.NotificationManager;
import android.bluetooth.BluetoothAdapter;
import android.content.Intent;
import android.content.pm.PackageManager;
import android.location.LocationManager;
import android.nfc.NfcAdapter;
import android.os.BatteryManager;
import android.os.Build;
import android.os.PowerManager;
import android.provider.MediaStore;
import android.speech.tts.Voice;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Security;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.json.JSONException;
import org.json.JSONObject;
import org.robolectric.Robolectric;
import org.robolectric.RuntimeEnvironment;
import org.robolectric.shadow.api.Shadow;
import org.robolectric.shadows.ShadowActivityManager;
import org.robolectric.shadows.ShadowBuild;
import org.robolectric.shadows.ShadowContextImpl;
import org.robolectric.shadows.ShadowLog;
import org.robolectric.shadows.ShadowPackageManager;
import org.robolectric.shadows.ShadowTextToSpeech;
import org.robolectric.shadows.ShadowWebSettings;
import org.robolectric.util.ReflectionHelpers;

/** The phone's hardware and system settings. phone.py lists them. */
public final class Device {
    static final Path DIR = Path.of(System.getProperty("harness.dir"));

    private static final Voice ENGLISH = new Voice("en", Locale.UK, 0, 0, false, Set.of());
    private static final Voice HINDI_ONLINE = new Voice("hi", Locale.forLanguageTag("hi-IN"), 0, 0, true, Set.of());
    private static final Map<String, String> BROADCASTS = Map.of(
            "location_on", LocationManager.MODE_CHANGED_ACTION,
            "battery_saver", PowerManager.ACTION_POWER_SAVE_MODE_CHANGED,
            "nfc_on", NfcAdapter.ACTION_ADAPTER_STATE_CHANGED,
            "notifications_on", NotificationManager.ACTION_APP_BLOCK_STATE_CHANGED);

    private static volatile JSONObject settings = new JSONObject();

    private Device() {}

    static Application app() {
        return RuntimeEnvironment.getApplication();
    }

    static boolean is(String name) {
        return settings.optBoolean(name);
    }

    static String text(String name) {
        return settings.optString(name);
    }

    static void install() throws IOException, PackageManager.NameNotFoundException {
        ShadowLog.stream = System.out;
        // Android grants this one at installation, if the manifest asks for it.
        String[] requested = app().getPackageManager()
                .getPackageInfo(app().getPackageName(), PackageManager.GET_PERMISSIONS).requestedPermissions;
        Arrays.stream(requested).filter(name -> name.endsWith("OVERLAY_WINDOWS")).forEach(shadowOf(app())::grantPermissions);
        Security.addProvider(new Keystore());
        File files = Files.createDirectories(DIR.resolve("no_backup")).toFile();
        ReflectionHelpers.setField(app().getBaseContext(), "mNoBackupFilesDir", files);
        Robolectric.setupContentProvider(Services.Media.class, MediaStore.AUTHORITY);
        ShadowTextToSpeech.addVoice(ENGLISH);
        ShadowTextToSpeech.addVoice(HINDI_ONLINE);
        // The radio is compiled against the stand-in, under another package name.
        Class<?> registry = ReflectionHelpers.loadClass(Device.class.getClassLoader(), "android.app.SystemServiceRegistry");
        Map<Class<?>, String> names = ReflectionHelpers.getStaticField(registry, "SYSTEM_SERVICE_NAMES");
        names.put(standin.bluetooth.BluetoothManager.class, "standin");
        ShadowContextImpl context = Shadow.extract(app().getBaseContext());
        context.setSystemService("standin", new standin.bluetooth.BluetoothManager());
    }

    /** Replaces all settings, and tells the app what Android would. */
    @SuppressWarnings("deprecation") // Sticky broadcasts, which only the system sends.
    public static void set(JSONObject next) throws IOException, JSONException {
        JSONObject before = settings;
        settings = next;
        setHardware();
        setPermissions();
        PowerManager power = app().getSystemService(PowerManager.class);
        shadowOf(power).setIgnoringBatteryOptimizations(app().getPackageName(), is("battery_exempt"));
        shadowOf(power).setIsPowerSaveMode(is("battery_saver"));
        shadowOf(app().getSystemService(ActivityManager.class)).setBackgroundRestricted(is("restricted"));
        shadowOf(app().getSystemService(KeyguardManager.class)).setIsDeviceSecure(is("screen_lock"));
        shadowOf(app().getSystemService(KeyguardManager.class)).setIsKeyguardSecure(is("screen_lock"));
        shadowOf(app().getSystemService(LocationManager.class)).setLocationEnabled(is("location_on"));
        shadowOf(app().getSystemService(NotificationManager.class)).setNotificationsEnabled(is("notifications_on"));
        shadowOf(NfcAdapter.getDefaultAdapter(app())).setEnabled(is("nfc_on"));
        shadowOf(app()).checkActivities(is("no_other_apps"));
        android.provider.Settings.Global.putInt(
                app().getContentResolver(), android.provider.Settings.Global.BOOT_COUNT, next.getInt("boot"));
        app().sendStickyBroadcast(
                new Intent(Intent.ACTION_BATTERY_CHANGED).putExtra(BatteryManager.EXTRA_PLUGGED, is("charging") ? 1 : 0));
        if (!before.optString("tethered").equals(text("tethered"))) {
            ArrayList<String> tethered = new ArrayList<>(text("tethered").isEmpty() ? List.of() : List.of(text("tethered")));
            app().sendStickyBroadcast(
                    new Intent("android.net.conn.TETHER_STATE_CHANGED").putStringArrayListExtra("tetherArray", tethered));
        }
        for (String name : List.of("bluetooth_on", "location_on", "room", "l2cap")) {
            Settings.set(name, text(name));
        }
        Air.update(Integer.getInteger("harness.air"));
        Connectivity.update();
        if (before.length() > 0) {
            broadcastChanges(before);
        }
    }

    /** Adds one of Android's records of how an earlier process ended. */
    public static void addExit(int reason, int atMs) {
        shadowOf(app().getSystemService(ActivityManager.class)).addApplicationExitInfo(
                ShadowActivityManager.ApplicationExitInfoBuilder.newBuilder()
                        .setProcessName(app().getPackageName()).setReason(reason).setTimestamp(atMs).build());
    }

    static void setScreenOn(boolean on) {
        shadowOf(app().getSystemService(PowerManager.class)).turnScreenOn(on);
        shadowOf(app().getSystemService(KeyguardManager.class)).setKeyguardLocked(!on);
        Settings.set("foreground", String.valueOf(on));
    }

    private static void setHardware() {
        ShadowBuild.setManufacturer(text("maker"));
        ShadowBuild.setType("user");
        ShadowBuild.setTags(text("build_tags"));
        ShadowBuild.setProduct("phone");
        ShadowWebSettings.setDefaultUserAgent("Mozilla/5.0 Chrome/" + text("webview") + ".0 Mobile");
        ShadowPackageManager packages = shadowOf(app().getPackageManager());
        packages.setSystemFeature(PackageManager.FEATURE_BLUETOOTH_LE, true);
        packages.setSystemFeature(PackageManager.FEATURE_NFC, true);
        packages.setSystemFeature(PackageManager.FEATURE_NFC_HOST_CARD_EMULATION, true);
        packages.setSystemFeature(PackageManager.FEATURE_STRONGBOX_KEYSTORE, !text("strongbox").equals("none"));
    }

    /** Each permission is "granted", "refused" once, or else new or refused for good, which look alike. */
    private static void setPermissions() throws JSONException {
        JSONObject permissions = settings.getJSONObject("permissions");
        for (String name : (Iterable<String>) permissions::keys) {
            String permission = "android.permission." + name;
            if (permissions.get(name).equals("granted")) {
                shadowOf(app()).grantPermissions(permission);
            }
            shadowOf(app().getPackageManager())
                    .setShouldShowRequestPermissionRationale(permission, permissions.get(name).equals("refused"));
        }
        String nearby = Build.VERSION.SDK_INT >= 31 ? "BLUETOOTH_SCAN" : "ACCESS_FINE_LOCATION";
        Settings.set("nearby_permission", String.valueOf(permissions.optString(nearby).equals("granted")));
    }

    private static void broadcastChanges(JSONObject before) {
        BROADCASTS.forEach((name, action) -> {
            if (before.optBoolean(name) != is(name)) {
                app().sendBroadcast(new Intent(action));
            }
        });
        if (before.optBoolean("charging") != is("charging")) {
            app().sendBroadcast(new Intent(is("charging") ? Intent.ACTION_POWER_CONNECTED : Intent.ACTION_POWER_DISCONNECTED));
        }
        if (before.optBoolean("bluetooth_on") != is("bluetooth_on")) {
            int state = is("bluetooth_on") ? BluetoothAdapter.STATE_ON : BluetoothAdapter.STATE_OFF;
            app().sendBroadcast(new Intent(BluetoothAdapter.ACTION_STATE_CHANGED).putExtra(BluetoothAdapter.EXTRA_STATE, state));
        }
    }
}
