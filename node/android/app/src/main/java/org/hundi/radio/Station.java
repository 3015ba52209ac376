package org.hundi.radio;

import android.bluetooth.BluetoothAdapter;
import android.bluetooth.BluetoothDevice;
import android.bluetooth.BluetoothManager;
import android.util.Log;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * Everything that the radio holds between one ON and the next OFF. Tasks posted to a closed station are dropped, which
 * makes late callbacks harmless. An exception in a task, such as a SecurityException, closes the station.
 */
final class Station {
    final Radio radio;
    final BluetoothManager manager;
    final BluetoothAdapter adapter;
    /** By id, including those that are still connecting. */
    final Map<Long, Connection> connections = new HashMap<>();
    /** By address. */
    final Map<Long, Attempt> attempts = new HashMap<>();

    private final Advertiser advertiser = new Advertiser(this);
    private final Scanner scanner = new Scanner(this);
    private final GattServer server = new GattServer(this);
    private final L2capListener listener = new L2capListener(this);
    private int psm;
    private boolean ready;
    private boolean closed;

    Station(Radio radio) {
        this.radio = radio;
        manager = radio.context.getSystemService(BluetoothManager.class);
        adapter = manager.getAdapter();
    }

    void open(boolean listen) {
        psm = listen ? listener.open() : 0;
        server.open();
    }

    void onServiceAdded() {
        ready = true;
        radio.onReady(psm);
    }

    boolean isReady() {
        return ready;
    }

    boolean isIdle() {
        return !scanner.isActive() && attempts.isEmpty() && connections.isEmpty();
    }

    void execute(Frame command) {
        if (!ready) {
            return; // The command was meant for the previous station.
        }
        Connection connection = connections.get(command.connection);
        switch (command.kind) {
            case Frame.ADVERTISE:
                advertiser.advertise(command.bytes, command.has(Frame.FLAG_FAST), command.has(Frame.FLAG_NEW_ADDRESS));
                break;
            case Frame.STOP_ADVERTISING:
                advertiser.close();
                break;
            case Frame.SCAN:
                scanner.scan(command.has(Frame.FLAG_FAST), command.has(Frame.FLAG_FILTERED), command.bytes);
                break;
            case Frame.STOP_SCAN:
                scanner.close();
                break;
            case Frame.CONNECT:
                connect(command);
                break;
            case Frame.CANCEL:
                if (attempts.containsKey(command.address)) {
                    attempts.get(command.address).fail();
                }
                break;
            case Frame.SEND:
                if (connection != null) {
                    connection.send(command.bytes);
                }
                break;
            case Frame.DISCONNECT:
                if (connection != null) {
                    connection.disconnect();
                }
                break;
            default:
                Log.w(Radio.TAG, "unknown command " + command.kind);
        }
    }

    private void connect(Frame command) {
        BluetoothDevice device = scanner.device(command.address);
        if (device == null) {
            report(Frame.CONNECT_FAILED, 0, command.address, 0, Frame.EMPTY);
        } else if (!attempts.containsKey(command.address)) {
            new Attempt(this, device, command.connection == Frame.GATT_ONLY).start(command.number);
        }
    }

    void report(char kind, long connection, long address, int number, byte[] bytes) {
        if (!closed) {
            Frame.report(kind, connection, address, number, bytes);
        }
    }

    /** Runs a task on the loop. Any thread may call this. */
    void post(Runnable task) {
        schedule(0, task);
    }

    Future<?> schedule(long delayMs, final Runnable task) {
        return radio.loop.schedule(new Runnable() {
            @Override
            public void run() {
                try {
                    if (!closed) {
                        task.run();
                        radio.releaseIfIdle();
                    }
                } catch (RuntimeException error) {
                    radio.onFailed(error);
                }
            }
        }, delayMs, TimeUnit.MILLISECONDS);
    }

    void close() {
        closed = true;
        for (Attempt attempt : new ArrayList<>(attempts.values())) {
            attempt.fail();
        }
        for (Connection connection : new ArrayList<>(connections.values())) {
            connection.end();
        }
        closeQuietly(advertiser);
        closeQuietly(scanner);
        closeQuietly(listener);
        closeQuietly(server);
    }

    static void cancel(Future<?> timer) {
        if (timer != null) {
            timer.cancel(false);
        }
    }

    /** Releasing a resource throws once Bluetooth is off or the permission is gone. */
    static void closeQuietly(Closeable resource) {
        try {
            if (resource != null) {
                resource.close();
            }
        } catch (IOException | RuntimeException error) {
            Log.w(Radio.TAG, "cannot release a resource: " + error);
        }
    }
}
