package org.hundi.radio;

import android.bluetooth.BluetoothDevice;
import java.nio.ByteBuffer;
import org.hundi.Native;

/** An event for the node or a command from it: kind u8, connection u64, address u64, number u32, then bytes. */
final class Frame {
    // Events.
    static final char ON = '1';
    static final char OFF = '0';
    static final char SIGHTED = 's';
    static final char CENTRAL = 'c';
    static final char PERIPHERAL = 'p';
    static final char CONNECT_FAILED = 'f';
    static final char BYTES_MAX = 'm';
    static final char RECEIVED = 'r';
    static final char SENT = 't';
    static final char DISCONNECTED = 'd';
    static final char SCAN_LOST = 'l';
    static final char ADVERTISED = 'a';

    // Commands.
    static final char ADVERTISE = 'A';
    static final char STOP_ADVERTISING = 'Q';
    static final char SCAN = 'S';
    static final char STOP_SCAN = 'E';
    static final char CONNECT = 'C';
    static final char CANCEL = 'X';
    static final char SEND = 'W';
    static final char DISCONNECT = 'D';
    static final char SET_INFO = 'I';

    /** In the number of ADVERTISE and SCAN. */
    static final int FLAG_FAST = 1;
    /** In the number of ADVERTISE. */
    static final int FLAG_NEW_ADDRESS = 2;
    /** In the number of SCAN. */
    static final int FLAG_FILTERED = 2;
    /** The connection field of a CONNECT that must not use L2CAP. */
    static final long GATT_ONLY = 1;
    static final byte[] EMPTY = {};

    private static final int HEADER_BYTES = 21;

    final char kind;
    final long connection;
    final long address;
    final int number;
    final byte[] bytes;

    private Frame(ByteBuffer encoded) {
        kind = (char) encoded.get();
        connection = encoded.getLong();
        address = encoded.getLong();
        number = encoded.getInt();
        bytes = new byte[encoded.remaining()];
        encoded.get(bytes);
    }

    /** Returns null if the header is incomplete. */
    static Frame decode(byte[] encoded) {
        return encoded == null || encoded.length < HEADER_BYTES ? null : new Frame(ByteBuffer.wrap(encoded));
    }

    static void report(char kind, long connection, long address, int number, byte[] bytes) {
        ByteBuffer frame = ByteBuffer.allocate(HEADER_BYTES + bytes.length);
        frame.put((byte) kind).putLong(connection).putLong(address).putInt(number).put(bytes);
        Native.radioEvent(frame.array());
    }

    /** Addresses rotate, so the result identifies a device for a few minutes only. */
    static long addressOf(BluetoothDevice device) {
        return Long.parseLong(device.getAddress().replace(":", ""), 16);
    }

    boolean has(int flag) {
        return (number & flag) != 0;
    }
}
