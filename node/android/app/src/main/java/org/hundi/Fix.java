package org.hundi;

import android.Manifest;
import android.app.admin.DevicePolicyManager;
import android.bluetooth.BluetoothAdapter;
import android.content.Intent;
import android.net.Uri;
import android.os.Build;
import android.provider.Settings;
import org.hundi.radio.Radio;

/** One {@code fix} action. It replies when the permission dialog has closed or the settings screen has opened. */
final class Fix {
    private static final String POST_NOTIFICATIONS = "android.permission.POST_NOTIFICATIONS";

    private final WalletActivity activity;
    private final Reply reply;
    private final Uri packageUri;
    private final Intent appSettings;

    Fix(WalletActivity activity, Reply reply) {
        this.activity = activity;
        this.reply = reply;
        packageUri = Uri.fromParts("package", activity.getPackageName(), null);
        appSettings = new Intent(Settings.ACTION_APPLICATION_DETAILS_SETTINGS, packageUri);
    }

    void start(String problem) {
        switch (problem) {
            case "nearby-permission":
                request(appSettings, Radio.permissions());
                break;
            case "bluetooth-off":
                // Without BLUETOOTH_CONNECT the first one is refused.
                Intent enable = new Intent(BluetoothAdapter.ACTION_REQUEST_ENABLE);
                open(enable, new Intent(Settings.ACTION_BLUETOOTH_SETTINGS));
                break;
            case "bluetooth-failed":
            case "advertising-failed":
            case "scanning-failed":
                open(new Intent(Settings.ACTION_BLUETOOTH_SETTINGS));
                break;
            case "location-off":
                open(new Intent(Settings.ACTION_LOCATION_SOURCE_SETTINGS));
                break;
            case "background-location":
                fixBackgroundLocation();
                break;
            case "battery":
                Intent exemption = new Intent(Settings.ACTION_REQUEST_IGNORE_BATTERY_OPTIMIZATIONS, packageUri);
                open(Platform.isRestricted(activity) ? appSettings : exemption, appSettings);
                break;
            case "stopped":
                open(appSettings);
                break;
            case "storage-full":
                open(new Intent(Settings.ACTION_INTERNAL_STORAGE_SETTINGS));
                break;
            case "battery-saver":
                open(new Intent(Settings.ACTION_BATTERY_SAVER_SETTINGS));
                break;
            case "notifications":
                fixNotifications();
                break;
            case "wifi-off":
                open(new Intent(Settings.ACTION_WIFI_SETTINGS));
                break;
            case "nfc-off":
                open(new Intent(Settings.ACTION_NFC_SETTINGS));
                break;
            case "camera":
                request(appSettings, Manifest.permission.CAMERA);
                break;
            case "screen-lock":
                open(new Intent(DevicePolicyManager.ACTION_SET_NEW_PASSWORD));
                break;
            case "update":
                open(new Intent(Intent.ACTION_VIEW, Uri.parse(App.of(activity).links.origin + "/app/hundi.apk")));
                break;
            default:
                reply.refuse("unsupported", "no setting fixes this problem");
        }
    }

    private void fixBackgroundLocation() {
        if (Platform.mayScanInBackground(activity)) {
            reply.done();
        } else if (Prompts.granted(activity, Radio.permissions())) {
            request(appSettings, Manifest.permission.ACCESS_BACKGROUND_LOCATION);
        } else {
            // Android 11 ignores a request for background access until foreground access is granted.
            request(appSettings, Radio.permissions());
        }
    }

    private void fixNotifications() {
        Intent settings = new Intent(Settings.ACTION_APP_NOTIFICATION_SETTINGS)
                .putExtra(Settings.EXTRA_APP_PACKAGE, activity.getPackageName());
        if (Notifications.enabled(activity)) {
            reply.done();
        } else if (Build.VERSION.SDK_INT >= App.ANDROID_13 && !Prompts.granted(activity, POST_NOTIFICATIONS)) {
            request(settings, POST_NOTIFICATIONS);
        } else {
            open(settings);
        }
    }

    /** After "don't ask again" Android shows no dialog, and suggests a rationale neither before nor after. */
    private void request(final Intent settings, final String... permissions) {
        final boolean rationaleBefore = needsRationale(permissions);
        activity.prompts.request(new Runnable() {
            @Override
            public void run() {
                if (Prompts.granted(activity, permissions) || rationaleBefore || needsRationale(permissions)) {
                    replyAfterRefresh();
                } else {
                    open(settings);
                }
            }
        }, permissions);
    }

    /** The page reads the list of problems again as soon as it has the reply. */
    private void replyAfterRefresh() {
        App.of(activity).node.afterRefresh(activity.getMainExecutor(), new Runnable() {
            @Override
            public void run() {
                reply.done();
            }
        });
    }

    private boolean needsRationale(String[] permissions) {
        for (String permission : permissions) {
            if (activity.shouldShowRequestPermissionRationale(permission)) {
                return true;
            }
        }
        return false;
    }

    /** Opens the first of the screens that this phone has, or else the main settings. */
    private void open(Intent... screens) {
        for (Intent screen : screens) {
            if (activity.prompts.launch(screen)) {
                reply.done();
                return;
            }
        }
        if (activity.prompts.launch(new Intent(Settings.ACTION_SETTINGS))) {
            reply.done();
        } else {
            reply.refuse("failed", "the settings could not be opened");
        }
    }
}
