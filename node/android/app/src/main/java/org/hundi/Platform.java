package org.hundi;

import android.Manifest;
import android.app.ActivityManager;
import android.app.KeyguardManager;
import android.content.Context;
import android.content.Intent;
import android.content.IntentFilter;
import android.content.pm.PackageManager;
import android.location.LocationManager;
import android.os.BatteryManager;
import android.os.Build;
import android.os.PowerManager;
import android.os.SystemClock;
import android.provider.Settings;
import java.util.concurrent.TimeUnit;
import org.hundi.radio.Radio;
import org.json.JSONObject;

/** Collects the facts of {@code POST /app/platform}. The node decides which of them are problems. */
final class Platform {
    private Platform() {}

    static JSONObject describe(App app, String keystore) {
        PowerManager power = app.getSystemService(PowerManager.class);
        return Json.object(
                "sdk", Build.VERSION.SDK_INT,
                "model", Build.MANUFACTURER + " " + Build.MODEL,
                "app_version", app.version,
                "version_code", app.versionCode,
                // The node leaves announcements to a foreground wallet, and the counter makes none.
                "foreground", app.visibleWallet != null && !app.node.isCounterVisible(),
                "bluetooth_supported", app.getPackageManager().hasSystemFeature(PackageManager.FEATURE_BLUETOOTH_LE),
                "bluetooth_on", Radio.isSwitchedOn(app),
                "nearby_permission", Prompts.granted(app, Radio.permissions()),
                "location_on", app.getSystemService(LocationManager.class).isLocationEnabled(),
                "background_location", mayScanInBackground(app),
                "battery_exempt", power.isIgnoringBatteryOptimizations(app.getPackageName()) && !isRestricted(app),
                "notifications", Notifications.enabled(app),
                "camera_permission", Prompts.granted(app, Manifest.permission.CAMERA),
                "screen_lock", app.getSystemService(KeyguardManager.class).isDeviceSecure(),
                "nfc", TagReader.state(app),
                "keystore", keystore,
                "charging", isPluggedIn(app),
                "battery_saver", power.isPowerSaveMode(),
                "boot", Settings.Global.getInt(app.getContentResolver(), Settings.Global.BOOT_COUNT, 0),
                "uptime_s", TimeUnit.MILLISECONDS.toSeconds(SystemClock.elapsedRealtime()),
                "awake_ms", Awake.totalMs(),
                "signals", Integrity.signals(app));
    }

    /** Whether the user has forbidden background activity, which also stops foreground services. */
    static boolean isRestricted(Context context) {
        return context.getSystemService(ActivityManager.class).isBackgroundRestricted();
    }

    static boolean mayScanInBackground(Context context) {
        return Build.VERSION.SDK_INT >= App.ANDROID_12
                || Prompts.granted(context, Manifest.permission.ACCESS_BACKGROUND_LOCATION);
    }

    /** BatteryManager.isCharging turns true only minutes after the charger is connected. */
    private static boolean isPluggedIn(Context context) {
        Intent battery = context.registerReceiver(null, new IntentFilter(Intent.ACTION_BATTERY_CHANGED));
        return battery != null && battery.getIntExtra(BatteryManager.EXTRA_PLUGGED, 0) != 0;
    }
}
