package harness;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The simulated phone's switches. A system property {@code phone.NAME} sets the initial value. */
public final class Settings {
    /** Reported to the node in {@code /app/platform}. */
    private static final Map<String, String> PLATFORM = Map.ofEntries(
            Map.entry("sdk", "34"),
            Map.entry("model", "Desktop JVM"),
            Map.entry("app_version", "test"),
            Map.entry("version_code", "1000"),
            Map.entry("foreground", "true"),
            Map.entry("bluetooth_supported", "true"),
            Map.entry("bluetooth_on", "true"),
            Map.entry("nearby_permission", "true"),
            Map.entry("location_on", "true"),
            Map.entry("background_location", "true"),
            Map.entry("battery_exempt", "true"),
            Map.entry("notifications", "true"),
            Map.entry("camera_permission", "true"),
            Map.entry("screen_lock", "true"),
            Map.entry("nfc", "on"),
            Map.entry("keystore", "tee"),
            Map.entry("wifi_network", "1"),
            Map.entry("default_network", "1"),
            Map.entry("metered", "false"),
            Map.entry("uptime_s", "0"),
            Map.entry("signals", "[]"));

    private static final Map<String, String> FAULTS = Map.ofEntries(
            Map.entry("room", "market"), // Phones hear each other if they are in the same room.
            Map.entry("mtu", "517"), // The largest that this phone requests as a central. With 0 it never answers.
            Map.entry("l2cap", "ok"), // Or "none" (listen and connect fail), or "silent" (channels carry nothing).
            Map.entry("mute", "false"), // Whether all outgoing values are lost.
            Map.entry("status_133", "0"), // This and the next three: how many of the coming calls fail.
            Map.entry("advertiser_failures", "0"),
            Map.entry("scan_failures", "0"),
            Map.entry("server_failures", "0"),
            Map.entry("broken_filter", "false"), // Whether a scan with filters finds nothing.
            Map.entry("service", "true"), // Whether the foreground service runs.
            Map.entry("broadcasts", "true"), // Whether the app is informed of changes.
            Map.entry("unlock", "ok"), // Or the refusal's code: "cancelled", "no-lock".
            Map.entry("speak", "ok")); // Or "no-voice".

    private static final Map<String, String> VALUES = new ConcurrentHashMap<>();

    static {
        VALUES.putAll(PLATFORM);
        VALUES.putAll(FAULTS);
        for (String property : System.getProperties().stringPropertyNames()) {
            if (property.startsWith("phone.")) {
                set(property.substring("phone.".length()), System.getProperty(property));
            }
        }
    }

    private Settings() {}

    public static String get(String name) {
        return VALUES.get(name);
    }

    public static boolean is(String name) {
        return Boolean.parseBoolean(get(name));
    }

    public static int number(String name) {
        return Integer.parseInt(get(name));
    }

    /** Uses up one of the failures that a test has asked for, if any is left. */
    public static synchronized boolean takeFailure(String name) {
        if (number(name) == 0) {
            return false;
        }
        set(name, String.valueOf(number(name) - 1));
        Rules.count(name);
        return true;
    }

    static synchronized void set(String name, String value) {
        if (VALUES.replace(name, value) == null) {
            throw new IllegalArgumentException("unknown setting " + name);
        }
    }

    static String platformJson() {
        Map<String, String> fields = new HashMap<>();
        for (String name : PLATFORM.keySet()) {
            String value = get(name);
            fields.put(name, value.matches("true|false|\\d+|\\[.*") ? value : Json.quote(value));
        }
        return Json.object(fields);
    }
}
