package android.bluetooth;

import harness.Air;
import harness.Rules;
import harness.Settings;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.Deque;

/** Stand-in: an L2CAP channel, read as a byte stream. */
public final class BluetoothSocket implements Closeable {
    private final String id;
    private final BluetoothDevice device;
    private final int psm;
    private final Deque<Byte> received = new ArrayDeque<>();
    private int unitBytes;
    private boolean closed;

    BluetoothSocket(String id, BluetoothDevice device, int psm) {
        this.id = id;
        this.device = device;
        this.psm = psm;
        Air.register(id, this::onEvent);
    }

    public BluetoothDevice getRemoteDevice() {
        return device;
    }

    public synchronized int getMaxTransmitPacketSize() {
        return unitBytes;
    }

    public synchronized void connect() throws IOException {
        Rules.requirePermission();
        requireOpen();
        // Android 10 would dial the wrong address type, and Android 10 to 12 would never close the link.
        Rules.check(Settings.number("sdk") > 32 || BluetoothGatt.isConnectedTo(device), "channel without a GATT client");
        closed = Settings.get("l2cap").equals("none") || !Air.send("dial", id, device.getAddress(), psm);
        while (unitBytes == 0) {
            requireOpen();
            await(this);
        }
    }

    public InputStream getInputStream() throws IOException {
        return new InputStream() {
            @Override
            public int read() throws IOException {
                return readByte();
            }
        };
    }

    public OutputStream getOutputStream() throws IOException {
        return new OutputStream() {
            @Override
            public void write(int value) throws IOException {
                write(new byte[] {(byte) value});
            }

            @Override
            public void write(byte[] unit) throws IOException {
                requireOpen();
                Rules.check(unit.length <= getMaxTransmitPacketSize(), "unit too long");
                Air.send("unit", id, unit);
            }
        };
    }

    @Override
    public synchronized void close() {
        closed = true;
        Air.release("close", id);
        notifyAll();
    }

    synchronized void opened(int unitBytes) {
        this.unitBytes = unitBytes;
    }

    static void await(Object monitor) throws IOException {
        try {
            monitor.wait();
        } catch (InterruptedException error) {
            throw new IOException(error);
        }
    }

    private synchronized int readByte() throws IOException {
        while (received.isEmpty()) {
            requireOpen();
            await(this);
        }
        return Byte.toUnsignedInt(received.removeFirst());
    }

    private synchronized void requireOpen() throws IOException {
        if (closed) {
            throw new IOException("socket closed");
        }
    }

    private synchronized void onEvent(Air.Event event) {
        switch (event.name()) {
            case "dial" -> opened(event.number(0));
            case "unit" -> {
                for (byte value : event.bytes(0)) {
                    received.addLast(value);
                }
            }
            default -> closed = true;
        }
        notifyAll();
    }
}
