package org.hundi;

import android.content.Intent;
import android.content.IntentFilter;
import android.net.ConnectivityManager;
import android.net.Network;
import android.net.NetworkCapabilities;
import android.net.NetworkRequest;
import android.net.wifi.WifiManager;
import android.os.Handler;
import android.util.Log;
import java.util.List;
import java.util.regex.Pattern;
import org.json.JSONObject;

/** Tracks the default network, Wi-Fi with or without internet, the hotspot, and mobile data on request. */
final class Networks {
    /**
     * A sticky broadcast that needs no permission, unlike Wi-Fi's own since Android 12L. The public SDK names neither it nor
     * its list of tethered interfaces.
     */
    static final String HOTSPOT_CHANGED = "android.net.conn.TETHER_STATE_CHANGED";
    private static final String TETHERED_INTERFACES = "tetherArray";
    /** USB, Bluetooth, Ethernet and virtual machines. Makers name the hotspot's interface freely: wlan1, swlan0, ap0. */
    private static final Pattern NOT_WIFI = Pattern.compile("usb|rndis|ncm|bt-pan|bnep|eth|avf");

    private final App app;
    private final Handler handler;
    private final Tracker wifi = new Tracker();
    private final Tracker defaultNetwork = new Tracker();
    private final ConnectivityManager connectivity;
    /** Null unless mobile data is requested. */
    private Tracker cellular;
    private WifiManager.MulticastLock multicast;

    Networks(App app, Handler handler) {
        this.app = app;
        this.handler = handler;
        connectivity = app.getSystemService(ConnectivityManager.class);
    }

    /** Registers the callbacks for the life of the process. */
    void watch() {
        WifiManager manager = app.getSystemService(WifiManager.class);
        if (manager != null) {
            multicast = manager.createMulticastLock("hundi:mdns");
            multicast.setReferenceCounted(false);
        }
        defaultNetwork.current = connectivity.getActiveNetwork();
        defaultNetwork.read(connectivity.getNetworkCapabilities(defaultNetwork.current));
        NetworkRequest request = new NetworkRequest.Builder()
                .addTransportType(NetworkCapabilities.TRANSPORT_WIFI)
                .removeCapability(NetworkCapabilities.NET_CAPABILITY_INTERNET)
                .build();
        try {
            connectivity.registerDefaultNetworkCallback(defaultNetwork, handler);
            // A request, unlike a listener, keeps Wi-Fi usable while mobile data is the default.
            connectivity.requestNetwork(request, wifi, handler);
        } catch (SecurityException error) {
            // Android 11 can throw this spuriously. A handle that is never updated would be worse than none.
            Log.w(App.TAG, "Cannot watch networks", error);
            defaultNetwork.current = null;
        }
    }

    /** Adds the networks to the facts of {@code POST /app/platform}. */
    void describe(JSONObject facts) {
        Json.put(facts,
                "wifi_network", wifi.handle(),
                "hotspot", hasHotspot(),
                "default_network", defaultNetwork.handle(),
                "cellular_network", cellular != null && cellular.validated ? cellular.handle() : 0,
                "unvalidated", !defaultNetwork.validated,
                "metered", !defaultNetwork.unmetered);
    }

    /** Sends new sockets to the internet at once. The WebView cannot choose a network. Any thread may call this. */
    synchronized void bindForCounter() {
        bind(cellular == null ? null : cellular.current);
    }

    /** Carries out the node's answer to the facts, as far as the app is active. */
    synchronized void apply(JSONObject answer, boolean active) {
        setCellularRequested(active && answer.optBoolean("cellular"));
        if (app.node.isCounterVisible()) {
            bindForCounter();
        } else {
            bind(answer.optBoolean("bind_wifi") ? wifi.current : null);
        }
        boolean listens = active && (wifi.current != null || hasHotspot()) && answer.optBoolean("multicast");
        if (multicast == null || multicast.isHeld() == listens) {
            return;
        }
        if (listens) {
            multicast.acquire();
        } else {
            multicast.release();
        }
    }

    private boolean hasHotspot() {
        Intent state = app.registerReceiver(null, new IntentFilter(HOTSPOT_CHANGED));
        List<String> tethered = state == null ? null : state.getStringArrayListExtra(TETHERED_INTERFACES);
        if (tethered == null) {
            return false;
        }
        for (String name : tethered) {
            if (!NOT_WIFI.matcher(name).lookingAt()) {
                return true;
            }
        }
        return false;
    }

    private void bind(Network network) {
        if (!connectivity.bindProcessToNetwork(network)) {
            connectivity.bindProcessToNetwork(null);
        }
    }

    private void setCellularRequested(boolean requested) {
        if (!requested && cellular != null) {
            connectivity.unregisterNetworkCallback(cellular);
            cellular = null;
        } else if (requested && cellular == null) {
            NetworkRequest request = new NetworkRequest.Builder()
                    .addTransportType(NetworkCapabilities.TRANSPORT_CELLULAR)
                    .addCapability(NetworkCapabilities.NET_CAPABILITY_INTERNET)
                    .build();
            try {
                Tracker tracker = new Tracker();
                connectivity.requestNetwork(request, tracker, handler);
                cellular = tracker;
            } catch (SecurityException error) {
                Log.w(App.TAG, "Cannot request mobile data", error);
            }
        }
    }

    /** Changed only on the thread of {@link Node}. Until Android says otherwise, a network is metered. */
    private final class Tracker extends ConnectivityManager.NetworkCallback {
        private volatile Network current;
        private boolean validated;
        private boolean unmetered;

        long handle() {
            return current == null ? 0 : current.getNetworkHandle();
        }

        /** Returns whether anything has changed. */
        boolean read(NetworkCapabilities capabilities) {
            boolean wasValidated = validated;
            boolean wasUnmetered = unmetered;
            validated = has(capabilities, NetworkCapabilities.NET_CAPABILITY_VALIDATED);
            unmetered = has(capabilities, NetworkCapabilities.NET_CAPABILITY_NOT_METERED);
            return validated != wasValidated || unmetered != wasUnmetered;
        }

        private boolean has(NetworkCapabilities capabilities, int capability) {
            return capabilities != null && capabilities.hasCapability(capability);
        }

        /** Android calls this for every new network too, so the two are never reported apart. */
        @Override
        public void onCapabilitiesChanged(Network network, NetworkCapabilities capabilities) {
            boolean isChanged = read(capabilities) || !network.equals(current);
            current = network;
            if (isChanged) {
                app.node.refresh();
            }
        }

        @Override
        public void onLost(Network network) {
            if (network.equals(current)) {
                current = null;
                app.node.refresh();
            }
        }
    }
}
