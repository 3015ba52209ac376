package org.hundi.radio;

import android.bluetooth.BluetoothDevice;
import android.os.Build;
import android.util.Log;
import java.io.IOException;
import java.util.concurrent.Future;

/** One CONNECT command, answered by one CENTRAL or CONNECT_FAILED. It prefers L2CAP and falls back to GATT. */
final class Attempt {
    /** The node expects an answer within 10 seconds. Android's own timeout is 30. */
    private static final long TIMEOUT_MS = 9_500;
    private static final long CHANNEL_TIMEOUT_MS = 4_000;
    private static final long RETRY_DELAY_MS = 200;
    private static final int GATT_TRIES_MAX = 3;
    /**
     * Before Android 14, a channel needs a GATT client beside it. Alone, Android 10 dials a random address as a public
     * one, and Android 10 to 12 never close the link.
     */
    private static final int DIRECT_CHANNEL_SDK = 34;

    private final Station station;
    private final BluetoothDevice device;
    private final long address;
    private boolean gattOnly;
    private int gattTries;
    private boolean requestsMtu = true;
    private GattClient client;
    private L2capChannel channel;
    private Future<?> timeout;
    /** The channel's timeout, or the pause before the next GATT connection. */
    private Future<?> stepTimer;
    private boolean finished;

    Attempt(Station station, BluetoothDevice device, boolean gattOnly) {
        this.station = station;
        this.device = device;
        this.gattOnly = gattOnly;
        address = Frame.addressOf(device);
    }

    void start(int psm) {
        station.attempts.put(address, this);
        station.radio.wake.hold(TIMEOUT_MS);
        timeout = station.schedule(TIMEOUT_MS, new Runnable() {
            @Override
            public void run() {
                fail();
            }
        });
        if (Build.VERSION.SDK_INT < DIRECT_CHANNEL_SDK || !openChannel(psm)) {
            useGatt();
        }
    }

    /** The GATT client has read a valid INFO, and waits. */
    void onInfo(byte[] info) {
        if (!openChannel(Profile.psmOf(info))) {
            useGatt();
        }
    }

    /** The phone has not answered the MTU request, and accepts no other operation from that client. */
    void onMtuTimeout() {
        requestsMtu = false;
    }

    void onBearerFailed(Connection bearer) {
        if (finished) {
            return;
        }
        if (bearer == channel) {
            Station.cancel(stepTimer);
            channel = null;
            useGatt();
            return;
        }
        client = null;
        if (channel != null) {
            return; // The channel's result decides what follows.
        }
        if (gattTries >= GATT_TRIES_MAX) {
            fail();
            return;
        }
        // Typically status 133, which a new client often cures.
        stepTimer = station.schedule(RETRY_DELAY_MS, new Runnable() {
            @Override
            public void run() {
                useGatt();
            }
        });
    }

    void finish() {
        finished = true;
        station.attempts.remove(address);
        Station.cancel(timeout);
        Station.cancel(stepTimer);
    }

    void fail() {
        finish();
        if (channel != null) {
            channel.end();
        }
        if (client != null) {
            client.end();
        }
        station.report(Frame.CONNECT_FAILED, 0, address, 0, Frame.EMPTY);
    }

    private boolean openChannel(int psm) {
        if (gattOnly || !Profile.isPsm(psm)) {
            return false;
        }
        gattOnly = true;
        try {
            channel = new L2capChannel(station, device.createInsecureL2capChannel(psm), this, client);
        } catch (IOException error) {
            Log.w(Radio.TAG, "cannot create an L2CAP channel: " + error);
            return false;
        }
        stepTimer = channel.endIn(CHANNEL_TIMEOUT_MS);
        channel.start();
        return true;
    }

    private void useGatt() {
        if (client != null) {
            client.subscribe();
            return;
        }
        gattTries++;
        client = new GattClient(station, device, this);
        client.connect(requestsMtu);
    }
}
