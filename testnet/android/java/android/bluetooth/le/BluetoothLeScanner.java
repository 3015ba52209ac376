package android.bluetooth.le;

import android.bluetooth.BluetoothDevice;
import android.os.SystemClock;
import harness.Air;
import harness.Rules;
import harness.Settings;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Stand-in: ignores the sixth scan in 30 seconds, and pauses an unfiltered one in the background. */
public final class BluetoothLeScanner {
    private static final int ANDROID_12 = 31;
    private static final int STARTS_MAX = 5;
    private static final long WINDOW_MS = 30_000;
    /** Android pads a legacy advertisement and its scan response with zeros. */
    private static final int RECORD_BYTES = 62;
    private static final int CALLBACK_TYPE_ALL_MATCHES = 1;

    private final List<Long> startsMs = new ArrayList<>();
    private final Map<ScanCallback, String> scans = new HashMap<>();

    public void startScan(List<ScanFilter> filters, ScanSettings settings, ScanCallback callback) {
        Rules.requireAdapter();
        long nowMs = SystemClock.elapsedRealtime();
        startsMs.removeIf(startMs -> nowMs - startMs >= WINDOW_MS);
        startsMs.add(nowMs);
        boolean works = Rules.check(startsMs.size() <= STARTS_MAX, "sixth scan in 30 s")
                && Rules.check(settings.getScanMode() == ScanSettings.SCAN_MODE_LOW_LATENCY, "low-power scan")
                && Rules.check(scans.isEmpty(), "concurrent scans");
        if (!works) {
            return;
        }
        if (Settings.takeFailure("scan_failures")) {
            Air.BINDER.execute(() -> callback.onScanFailed(ScanCallback.SCAN_FAILED_INTERNAL_ERROR));
            return;
        }
        String id = Air.newId();
        scans.put(callback, id);
        Air.register(id, event -> {
            if (event.name().equals("seen") && matches(filters, event.text(2))) {
                BluetoothDevice device = new BluetoothDevice(event.text(0));
                ScanRecord record = new ScanRecord(Arrays.copyOf(event.bytes(2), RECORD_BYTES));
                boolean connectable = Boolean.parseBoolean(event.text(1));
                callback.onScanResult(CALLBACK_TYPE_ALL_MATCHES, new ScanResult(device, connectable, record));
            }
        });
        Air.send("scan", id);
    }

    public void stopScan(ScanCallback callback) {
        String id = scans.remove(callback);
        if (id != null) {
            Air.release("stop_scan", id);
        }
        Rules.requireAdapter();
    }

    private static boolean matches(List<ScanFilter> filters, String advertisement) {
        if (Settings.number("sdk") < ANDROID_12 && !Settings.is("location_on")) {
            return false;
        }
        if (filters == null || filters.isEmpty()) {
            return Settings.is("foreground");
        }
        return !Settings.is("broken_filter") && filters.stream().map(ScanFilter::hex).anyMatch(advertisement::contains);
    }
}
