package org.hundi.radio;

import android.bluetooth.le.AdvertiseData;
import android.bluetooth.le.AdvertisingSet;
import android.bluetooth.le.AdvertisingSetCallback;
import android.bluetooth.le.AdvertisingSetParameters;
import android.bluetooth.le.BluetoothLeAdvertiser;
import android.os.ParcelUuid;
import android.util.Log;
import java.io.Closeable;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.UUID;
import java.util.concurrent.Future;

/**
 * Keeps one legacy advertisement on the air. A new advertising set takes a new address; new data in the same set keeps
 * it. Android resumes a set after each connection. While advertising fails, the phone still works as a central.
 */
final class Advertiser implements Closeable {
    // The node's advertisement: the flags, then one structure that starts with a 128-bit UUID.
    private static final int TYPE_OFFSET = 4;
    private static final int UUID_OFFSET = 5;
    private static final int DATA_OFFSET = 21;
    private static final int TYPE_SERVICE_DATA = 0x21;
    private static final long CALLBACK_TIMEOUT_MS = 10_000;

    private final Station station;
    private final Backoff backoff = new Backoff();
    private byte[] wanted;
    private boolean fast;
    private ActiveSet active;
    private Future<?> restart;

    Advertiser(Station station) {
        this.station = station;
    }

    void advertise(byte[] advertisement, boolean fast, boolean newAddress) {
        boolean keepsSet = active != null && !newAddress && fast == this.fast;
        wanted = advertisement;
        this.fast = fast;
        if (keepsSet) {
            active.update();
        } else {
            start();
        }
    }

    @Override
    public void close() {
        Station.cancel(restart);
        ActiveSet stopped = active;
        active = null;
        if (stopped != null) {
            stopped.system.stopAdvertisingSet(stopped);
        }
    }

    private void start() {
        close();
        BluetoothLeAdvertiser system = station.adapter.getBluetoothLeAdvertiser();
        if (system == null) {
            retry("no advertiser");
            return;
        }
        // A connectable legacy advertisement must be scannable. Its scan response stays empty.
        AdvertisingSetParameters parameters = new AdvertisingSetParameters.Builder()
                .setLegacyMode(true)
                .setConnectable(true)
                .setScannable(true)
                .setInterval(fast ? AdvertisingSetParameters.INTERVAL_LOW : AdvertisingSetParameters.INTERVAL_HIGH)
                .build();
        active = new ActiveSet(system);
        awaitCallback();
        try {
            system.startAdvertisingSet(parameters, toData(wanted), null, null, null, active);
        } catch (IllegalArgumentException error) {
            retry(error.toString());
        }
    }

    private void retry(String cause) {
        Log.w(Radio.TAG, "cannot advertise: " + cause);
        close();
        station.report(Frame.ADVERTISED, 0, 0, 0, Frame.EMPTY);
        restart = station.schedule(backoff.nextMs(), new Runnable() {
            @Override
            public void run() {
                start();
            }
        });
    }

    private void awaitCallback() {
        restart = station.schedule(CALLBACK_TIMEOUT_MS, new Runnable() {
            @Override
            public void run() {
                retry("no callback");
            }
        });
    }

    /** Android adds the flags. A beacon then fills all 31 bytes, so neither name nor power level is included. */
    private static AdvertiseData toData(byte[] advertisement) {
        ByteBuffer bytes = ByteBuffer.wrap(advertisement).order(ByteOrder.LITTLE_ENDIAN);
        ParcelUuid uuid = new ParcelUuid(new UUID(bytes.getLong(UUID_OFFSET + Long.BYTES), bytes.getLong(UUID_OFFSET)));
        AdvertiseData.Builder data = new AdvertiseData.Builder();
        if (advertisement[TYPE_OFFSET] == TYPE_SERVICE_DATA) {
            data.addServiceData(uuid, Arrays.copyOfRange(advertisement, DATA_OFFSET, advertisement.length));
        } else {
            data.addServiceUuid(uuid);
        }
        return data.build();
    }

    private final class ActiveSet extends AdvertisingSetCallback {
        final BluetoothLeAdvertiser system;
        private byte[] submitted = wanted;
        /** Null while a callback is outstanding. */
        private AdvertisingSet idleSet;

        ActiveSet(BluetoothLeAdvertiser system) {
            this.system = system;
        }

        void update() {
            if (idleSet != null && !Arrays.equals(submitted, wanted)) {
                submitted = wanted;
                idleSet.setAdvertisingData(toData(wanted));
                idleSet = null;
                awaitCallback();
            }
        }

        @Override
        public void onAdvertisingSetStarted(AdvertisingSet set, int txPower, int status) {
            onAdvertisingDataSet(set, status);
        }

        @Override
        public void onAdvertisingDataSet(final AdvertisingSet set, final int status) {
            station.post(new Runnable() {
                @Override
                public void run() {
                    if (active != ActiveSet.this) {
                        return;
                    }
                    if (status != ADVERTISE_SUCCESS || set == null) {
                        retry("status " + status);
                        return;
                    }
                    Station.cancel(restart);
                    backoff.reset();
                    station.report(Frame.ADVERTISED, 0, 0, 1, Frame.EMPTY);
                    idleSet = set;
                    update();
                }
            });
        }
    }
}
