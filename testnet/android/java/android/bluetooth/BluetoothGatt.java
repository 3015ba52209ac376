package android.bluetooth;

import harness.Air;
import harness.Rules;
import harness.Settings;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;

/** Stand-in: a GATT client. It demands one operation at a time, one MTU request, and values that fit. */
public final class BluetoothGatt {
    public static final int GATT_SUCCESS = 0;
    public static final int GATT_REQUEST_NOT_SUPPORTED = 6;
    public static final int GATT_INVALID_OFFSET = 7;
    public static final int CONNECTION_PRIORITY_HIGH = 1;

    static final int DEFAULT_MTU = 23;

    private static final int GATT_ERROR = 133;
    private static final Set<BluetoothGatt> FAILED_AND_OPEN = ConcurrentHashMap.newKeySet();
    private static final Set<BluetoothGatt> OPEN = ConcurrentHashMap.newKeySet();

    private final String id = Air.newId();
    private final BluetoothDevice device;
    private final BluetoothGattCallback callback;
    private final Map<UUID, BluetoothGattService> services = new HashMap<>();
    private final Map<String, BluetoothGattCharacteristic> characteristics = new HashMap<>();
    /** The operation whose callback is outstanding, or null. */
    private String pending;
    private boolean mtuRequested;
    private int mtu = DEFAULT_MTU;

    BluetoothGatt(BluetoothDevice device, BluetoothGattCallback callback) {
        this.device = device;
        this.callback = callback;
        Rules.check(FAILED_AND_OPEN.stream().noneMatch(gatt -> gatt.device.equals(device)), "retry without close");
        if (Settings.takeFailure("status_133")) {
            FAILED_AND_OPEN.add(this);
            Air.BINDER.execute(() -> onEvent(new Air.Event("failed", List.of())));
        } else {
            OPEN.add(this);
            Air.register(id, this::onEvent);
            begin("connect", device.getAddress());
        }
    }

    static boolean isConnectedTo(BluetoothDevice device) {
        return OPEN.stream().anyMatch(gatt -> gatt.device.equals(device));
    }

    public boolean requestConnectionPriority(int priority) {
        Rules.requirePermission();
        return true;
    }

    public synchronized boolean requestMtu(int wanted) {
        Rules.check(!mtuRequested, "second MTU request");
        mtuRequested = true;
        if (Settings.number("mtu") == 0) {
            Rules.count("mtu_unanswered");
            pending = "mtu";
            return true;
        }
        return begin("mtu", Math.min(wanted, Settings.number("mtu")));
    }

    public boolean discoverServices() {
        return begin("discover");
    }

    public synchronized BluetoothGattService getService(UUID uuid) {
        return services.get(uuid);
    }

    public boolean readCharacteristic(BluetoothGattCharacteristic characteristic) {
        return begin("read", characteristic.uuid);
    }

    public synchronized boolean writeCharacteristic(BluetoothGattCharacteristic characteristic) {
        byte[] value = characteristic.getValue();
        Rules.check(characteristic.writeType == BluetoothGattCharacteristic.WRITE_TYPE_NO_RESPONSE, "wrong write type");
        return Rules.checkSize(value, mtu) && begin("write", characteristic.uuid, value);
    }

    public synchronized boolean setCharacteristicNotification(BluetoothGattCharacteristic characteristic, boolean on) {
        characteristic.notifies = on;
        return true;
    }

    public boolean writeDescriptor(BluetoothGattDescriptor descriptor) {
        return begin("subscribe", descriptor.characteristic.uuid);
    }

    /** Only calls back, so that the app always meets a late callback. The link ends with {@link #close}. */
    public void disconnect() {
        Rules.requirePermission();
        Air.BINDER.execute(() -> onEvent(new Air.Event("closed", List.of())));
    }

    public void close() {
        FAILED_AND_OPEN.remove(this);
        OPEN.remove(this);
        Air.release("close", id);
        Rules.requirePermission();
    }

    private synchronized boolean begin(String verb, Object... arguments) {
        Rules.requirePermission();
        if (!Rules.check(pending == null, "concurrent GATT operations") || !Air.send(verb, id, arguments)) {
            return false;
        }
        pending = verb;
        return true;
    }

    private synchronized void onEvent(Air.Event event) {
        if (event.name().equals(pending)) {
            pending = null;
        }
        BluetoothGattCharacteristic subject = event.arguments().isEmpty() ? null : characteristics.get(event.text(0));
        switch (event.name()) {
            case "connect" -> callback.onConnectionStateChange(this, GATT_SUCCESS, BluetoothProfile.STATE_CONNECTED);
            case "closed" -> callback.onConnectionStateChange(this, GATT_SUCCESS, BluetoothProfile.STATE_DISCONNECTED);
            case "failed" -> callback.onConnectionStateChange(this, GATT_ERROR, BluetoothProfile.STATE_DISCONNECTED);
            case "mtu" -> {
                mtu = event.number(0);
                Rules.count("mtu_" + mtu);
                callback.onMtuChanged(this, mtu, GATT_SUCCESS);
            }
            case "discover" -> {
                event.arguments().forEach(this::addDiscovered);
                callback.onServicesDiscovered(this, GATT_SUCCESS);
            }
            case "read" -> {
                subject.setValue(event.bytes(1));
                callback.onCharacteristicRead(this, subject, GATT_SUCCESS);
            }
            case "subscribe" -> callback.onDescriptorWrite(this, subject.firstDescriptor(), GATT_SUCCESS);
            case "write" -> callback.onCharacteristicWrite(this, subject, GATT_SUCCESS);
            case "changed" -> {
                if (subject.notifies) {
                    subject.setValue(event.bytes(1));
                    callback.onCharacteristicChanged(this, subject);
                }
            }
            default -> { } // Android may not call back when the adapter goes off.
        }
    }

    /** Parses {@code SERVICE,CHARACTERISTIC,DESCRIPTOR...}. */
    private void addDiscovered(String description) {
        List<UUID> uuids = Arrays.stream(description.split(",")).map(UUID::fromString).toList();
        BluetoothGattCharacteristic found = new BluetoothGattCharacteristic(uuids.get(1), 0, 0);
        uuids.stream().skip(2).forEach(uuid -> found.addDescriptor(new BluetoothGattDescriptor(uuid, 0)));
        characteristics.put(found.uuid.toString(), found);
        services.computeIfAbsent(uuids.get(0), uuid -> new BluetoothGattService(uuid, 0)).addCharacteristic(found);
    }
}
