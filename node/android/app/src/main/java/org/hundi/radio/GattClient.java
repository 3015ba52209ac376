package org.hundi.radio;

import android.bluetooth.BluetoothDevice;
import android.bluetooth.BluetoothGatt;
import android.bluetooth.BluetoothGattCallback;
import android.bluetooth.BluetoothGattCharacteristic;
import android.bluetooth.BluetoothGattDescriptor;
import android.bluetooth.BluetoothGattService;
import android.bluetooth.BluetoothProfile;
import java.util.concurrent.Future;

/** A GATT connection as the central. Android allows one operation at a time, so each step awaits its callback. */
@SuppressWarnings("deprecation") // The replacements for getValue and setValue need Android 13.
final class GattClient extends Connection {
    private enum Step { CONNECT, MTU, DISCOVER, READ_INFO, IDLE, SUBSCRIBE, OPEN }

    /** Some phones never answer an MTU request. */
    private static final long MTU_TIMEOUT_MS = 2_000;

    private Step step = Step.CONNECT;
    private BluetoothGatt gatt;
    private BluetoothGattCharacteristic write;
    private BluetoothGattCharacteristic notify;
    private int mtu = Profile.MTU_MIN;
    private byte[] info = Frame.EMPTY;
    private boolean requestsMtu;
    private Future<?> mtuTimer;

    GattClient(Station station, BluetoothDevice device, Attempt attempt) {
        super(station, device, attempt);
    }

    void connect(boolean withMtuRequest) {
        requestsMtu = withMtuRequest;
        gatt = device.connectGatt(station.radio.context, false, new Callback(), BluetoothDevice.TRANSPORT_LE);
        require(gatt != null);
    }

    byte[] info() {
        return info;
    }

    void subscribe() {
        step = Step.SUBSCRIBE;
        BluetoothGattDescriptor subscription = notify.getDescriptor(Profile.SUBSCRIPTION);
        require(subscription != null
                && gatt.setCharacteristicNotification(notify, true)
                && subscription.setValue(BluetoothGattDescriptor.ENABLE_NOTIFICATION_VALUE)
                && gatt.writeDescriptor(subscription));
    }

    @Override
    void transmit(byte[] value) {
        write.setValue(value);
        if (!gatt.writeCharacteristic(write)) {
            postSent();
        }
    }

    @Override
    public void close() {
        Station.cancel(mtuTimer);
        if (gatt == null) {
            return;
        }
        try {
            gatt.disconnect();
        } finally {
            gatt.close();
        }
    }

    private void require(boolean condition) {
        if (!condition) {
            end();
        }
    }

    /** Continues after the current step has succeeded. */
    private void advance(byte[] value) {
        switch (step) {
            case CONNECT:
                step = Step.MTU;
                gatt.requestConnectionPriority(BluetoothGatt.CONNECTION_PRIORITY_HIGH);
                if (requestsMtu && gatt.requestMtu(Profile.MTU_MAX)) {
                    awaitMtu();
                } else {
                    advance(null);
                }
                break;
            case MTU:
                Station.cancel(mtuTimer);
                step = Step.DISCOVER;
                require(gatt.discoverServices());
                break;
            case DISCOVER:
                step = Step.READ_INFO;
                require(readInfo(gatt.getService(Profile.SERVICE)));
                break;
            case READ_INFO:
                step = Step.IDLE;
                if (Profile.isInfo(value)) {
                    info = value;
                    attempt.onInfo(value);
                } else {
                    attempt.fail();
                }
                break;
            case SUBSCRIBE:
                step = Step.OPEN;
                establish(Profile.writeBytesMax(mtu), info);
                break;
            default:
                break;
        }
    }

    private void awaitMtu() {
        mtuTimer = station.schedule(MTU_TIMEOUT_MS, new Runnable() {
            @Override
            public void run() {
                attempt.onMtuTimeout();
                end();
            }
        });
    }

    private boolean readInfo(BluetoothGattService service) {
        if (service == null) {
            return false;
        }
        write = service.getCharacteristic(Profile.WRITE);
        notify = service.getCharacteristic(Profile.NOTIFY);
        BluetoothGattCharacteristic characteristic = service.getCharacteristic(Profile.INFO);
        if (write == null || notify == null || characteristic == null) {
            return false;
        }
        write.setWriteType(BluetoothGattCharacteristic.WRITE_TYPE_NO_RESPONSE);
        return gatt.readCharacteristic(characteristic);
    }

    /** Runs on Binder threads. It takes values at once, because the next callback replaces them. */
    private final class Callback extends BluetoothGattCallback {
        @Override
        public void onConnectionStateChange(BluetoothGatt source, int status, int state) {
            if (status != BluetoothGatt.GATT_SUCCESS || state == BluetoothProfile.STATE_DISCONNECTED) {
                endIn(0);
            } else if (state == BluetoothProfile.STATE_CONNECTED) {
                complete(Step.CONNECT, status, null);
            }
        }

        @Override
        public void onMtuChanged(BluetoothGatt source, final int agreed, final int status) {
            post(new Runnable() {
                @Override
                public void run() {
                    if (status == BluetoothGatt.GATT_SUCCESS) {
                        mtu = Math.max(agreed, Profile.MTU_MIN);
                        setBytesMax(Profile.writeBytesMax(mtu));
                    }
                    if (step == Step.MTU) {
                        advance(null);
                    }
                }
            });
        }

        @Override
        public void onServicesDiscovered(BluetoothGatt source, int status) {
            complete(Step.DISCOVER, status, null);
        }

        @Override
        public void onCharacteristicRead(BluetoothGatt source, BluetoothGattCharacteristic read, int status) {
            complete(Step.READ_INFO, status, read.getValue());
        }

        @Override
        public void onDescriptorWrite(BluetoothGatt source, BluetoothGattDescriptor written, int status) {
            complete(Step.SUBSCRIBE, status, null);
        }

        @Override
        public void onCharacteristicWrite(BluetoothGatt source, BluetoothGattCharacteristic written, int status) {
            postSent();
        }

        @Override
        public void onCharacteristicChanged(BluetoothGatt source, BluetoothGattCharacteristic changed) {
            final byte[] value = changed.getValue();
            post(new Runnable() {
                @Override
                public void run() {
                    onReceived(value);
                }
            });
        }

        private void complete(final Step completed, final int status, final byte[] value) {
            post(new Runnable() {
                @Override
                public void run() {
                    if (step != completed) {
                        return;
                    }
                    if (status == BluetoothGatt.GATT_SUCCESS) {
                        advance(value);
                    } else {
                        end();
                    }
                }
            });
        }
    }
}
