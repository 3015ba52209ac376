package android.content;

import android.bluetooth.BluetoothManager;
import android.content.pm.PackageManager;
import android.os.PowerManager;
import harness.Settings;
import java.util.Map;

/** Stand-in: system services and the permission check. */
public class Context {
    private final Map<Class<?>, Object> services = Map.of(
            BluetoothManager.class, new BluetoothManager(),
            PowerManager.class, new PowerManager());

    public Context getApplicationContext() {
        return this;
    }

    public <T> T getSystemService(Class<T> type) {
        return type.cast(services.get(type));
    }

    public int checkSelfPermission(String permission) {
        return Settings.is("nearby_permission") ? PackageManager.PERMISSION_GRANTED : PackageManager.PERMISSION_DENIED;
    }
}
