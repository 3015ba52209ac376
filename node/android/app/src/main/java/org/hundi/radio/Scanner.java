package org.hundi.radio;

import android.bluetooth.BluetoothDevice;
import android.bluetooth.le.BluetoothLeScanner;
import android.bluetooth.le.ScanCallback;
import android.bluetooth.le.ScanFilter;
import android.bluetooth.le.ScanResult;
import android.bluetooth.le.ScanSettings;
import android.os.ParcelUuid;
import android.os.PowerManager;
import android.util.Log;
import java.io.Closeable;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Future;

/**
 * Scans for mesh nodes and for a payee's session, always with low latency, because the low-power mode can sleep through
 * the node's whole four-second scan. The node restarts a long scan before Android downgrades it.
 */
final class Scanner implements Closeable {
    private static final int DEVICES_MAX = 512;
    private static final int UUID_BYTES = 16;
    private static final long MESH_AWAKE_MS = 5_000;
    private static final long SEARCH_AWAKE_MS = 30_000;

    private final Station station;
    /** Least recently seen first. Only the object from a scan result knows whether its address is random. */
    private final Map<Long, BluetoothDevice> devices = new LinkedHashMap<>();
    private ActiveScan active;
    /** Null unless a scan has been asked for. */
    private Future<?> pendingStart;

    Scanner(Station station) {
        this.station = station;
    }

    /** Whether a scan is running, or waits for the quota. */
    boolean isActive() {
        return pendingStart != null;
    }

    /** Returns a recently sighted device, or null. */
    BluetoothDevice device(long address) {
        return devices.get(address);
    }

    /**
     * @param search whether a payer is waiting
     * @param filtered whether a mesh scan uses filters even with the screen on. Some chips mishandle them, but
     *     Android pauses a scan without filters while the screen is off.
     * @param session the payee's session UUID. A search without one is unfiltered and pauses with the screen: the node
     *     uses the last start of its quota that way, so that one scan serves several payments.
     */
    void scan(boolean search, boolean filtered, byte[] session) {
        station.radio.wake.hold(search ? SEARCH_AWAKE_MS : MESH_AWAKE_MS);
        close();
        boolean screenOn = station.radio.context.getSystemService(PowerManager.class).isInteractive();
        boolean unfiltered = search ? session.length == 0 : screenOn && !filtered;
        final List<ScanFilter> filters = unfiltered ? null : filters(session);
        pendingStart = station.schedule(station.radio.scanQuota.delayMs(), new Runnable() {
            @Override
            public void run() {
                start(filters);
            }
        });
    }

    @Override
    public void close() {
        Station.cancel(pendingStart);
        pendingStart = null;
        ActiveScan stopped = active;
        active = null;
        if (stopped != null) {
            stopped.system.stopScan(stopped);
        }
    }

    private void start(List<ScanFilter> filters) {
        BluetoothLeScanner system = station.adapter.getBluetoothLeScanner();
        if (system == null) {
            throw new IllegalStateException("no scanner");
        }
        active = new ActiveScan(system);
        ScanSettings settings = new ScanSettings.Builder().setScanMode(ScanSettings.SCAN_MODE_LOW_LATENCY).build();
        system.startScan(filters, settings, active);
        station.radio.scanQuota.recordStart();
    }

    private static List<ScanFilter> filters(byte[] session) {
        ParcelUuid service = new ParcelUuid(Profile.SERVICE);
        List<ScanFilter> filters = new ArrayList<>();
        if (session.length == UUID_BYTES) {
            ByteBuffer bytes = ByteBuffer.wrap(session);
            ParcelUuid uuid = new ParcelUuid(new UUID(bytes.getLong(), bytes.getLong()));
            filters.add(new ScanFilter.Builder().setServiceUuid(uuid).build());
        }
        // A UUID filter finds iPhones but misses beacons, which are service data. The zero mask accepts any beacon.
        filters.add(new ScanFilter.Builder().setServiceData(service, new byte[1], new byte[1]).build());
        filters.add(new ScanFilter.Builder().setServiceUuid(service).build());
        return filters;
    }

    private void onSighted(BluetoothDevice device, byte[] advertisement) {
        long address = Frame.addressOf(device);
        devices.remove(address);
        devices.put(address, device);
        if (devices.size() > DEVICES_MAX) {
            devices.remove(devices.keySet().iterator().next());
        }
        station.report(Frame.SIGHTED, 0, address, 0, advertisement);
    }

    private final class ActiveScan extends ScanCallback {
        final BluetoothLeScanner system;

        ActiveScan(BluetoothLeScanner system) {
            this.system = system;
        }

        @Override
        public void onScanResult(int callbackType, final ScanResult result) {
            station.post(new Runnable() {
                @Override
                public void run() {
                    if (active == ActiveScan.this && result.isConnectable() && result.getScanRecord() != null) {
                        onSighted(result.getDevice(), result.getScanRecord().getBytes());
                    }
                }
            });
        }

        @Override
        public void onScanFailed(final int errorCode) {
            station.post(new Runnable() {
                @Override
                public void run() {
                    if (active == ActiveScan.this) {
                        Log.w(Radio.TAG, "scan failed with code " + errorCode);
                        close();
                        station.report(Frame.SCAN_LOST, 0, 0, 0, Frame.EMPTY);
                    }
                }
            });
        }
    }
}
