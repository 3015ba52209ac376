package org.hundi.radio;

import android.bluetooth.BluetoothAdapter;
import android.bluetooth.BluetoothManager;
import android.content.Context;
import android.content.pm.PackageManager;
import android.os.Build;
import android.util.Log;

/** Checks whether Android lets the app use Bluetooth. The reasons against are the numbers of {@link Frame#OFF}. */
final class Availability {
    static final int AVAILABLE = -1;
    static final int SWITCHED_OFF = 0;
    static final int PERMISSION_DENIED = 1;
    static final int UNSUPPORTED = 2;
    static final int FAILED = 4;

    /** Before Android 12, scanning counts as access to the location. */
    private static final int ANDROID_12 = 31;

    private Availability() {}

    static String[] permissions() {
        if (Build.VERSION.SDK_INT < ANDROID_12) {
            return new String[] {"android.permission.ACCESS_FINE_LOCATION"};
        }
        return new String[] {
            "android.permission.BLUETOOTH_SCAN",
            "android.permission.BLUETOOTH_ADVERTISE",
            "android.permission.BLUETOOTH_CONNECT",
        };
    }

    static int check(Context context) {
        try {
            BluetoothManager manager = context.getSystemService(BluetoothManager.class);
            BluetoothAdapter adapter = manager == null ? null : manager.getAdapter();
            if (adapter == null) {
                return UNSUPPORTED;
            }
            for (String permission : permissions()) {
                if (context.checkSelfPermission(permission) != PackageManager.PERMISSION_GRANTED) {
                    return PERMISSION_DENIED;
                }
            }
            return adapter.isEnabled() ? AVAILABLE : SWITCHED_OFF;
        } catch (RuntimeException error) {
            Log.w(Radio.TAG, "cannot query the adapter", error);
            return reasonFor(error);
        }
    }

    static int reasonFor(Exception error) {
        return error instanceof SecurityException ? PERMISSION_DENIED : FAILED;
    }
}
