package org.hundi;

import android.Manifest;
import android.app.ActivityManager;
import android.app.KeyguardManager;
import android.bluetooth.BluetoothManager;
import android.content.Context;
import android.content.pm.PackageManager;
import android.location.LocationManager;
import android.os.Build;
import android.os.PowerManager;
import org.hundi.radio.Radio;
import org.json.JSONObject;

/** Collects the facts of {@code POST /app/platform}. The node decides which of them are problems. */
final class Platform {
    private Platform() {}

    static JSONObject describe(App app, String keystore, Networks networks) {
        PowerManager power = app.getSystemService(PowerManager.class);
        return Json.object(
                "sdk", Build.VERSION.SDK_INT,
                "model", Build.MANUFACTURER + " " + Build.MODEL,
                "app_version", app.version,
                // The node leaves announcements to a foreground wallet, and the counter makes none.
                "foreground", app.visibleWallet != null && !app.node.isCounterVisible(),
                "bluetooth_supported", app.getPackageManager().hasSystemFeature(PackageManager.FEATURE_BLUETOOTH_LE),
                "bluetooth_on", isBluetoothOn(app),
                "nearby_permission", Prompts.granted(app, Radio.permissions()),
                "location_on", app.getSystemService(LocationManager.class).isLocationEnabled(),
                "background_location", mayScanInBackground(app),
                "battery_exempt", power.isIgnoringBatteryOptimizations(app.getPackageName()) && !isRestricted(app),
                "notifications", Notifications.enabled(app),
                "camera_permission", Prompts.granted(app, Manifest.permission.CAMERA),
                "screen_lock", app.getSystemService(KeyguardManager.class).isDeviceSecure(),
                "nfc", TagReader.state(app),
                "keystore", keystore,
                "wifi_network", networks.wifiHandle(),
                "default_network", networks.defaultHandle(),
                "metered", networks.isMetered(),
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

    private static boolean isBluetoothOn(Context context) {
        BluetoothManager manager = context.getSystemService(BluetoothManager.class);
        try {
            return manager != null && manager.getAdapter() != null && manager.getAdapter().isEnabled();
        } catch (SecurityException error) {
            return false;
        }
    }
}
