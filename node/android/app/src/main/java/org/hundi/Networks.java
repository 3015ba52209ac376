package org.hundi;

import android.net.ConnectivityManager;
import android.net.Network;
import android.net.NetworkCapabilities;
import android.net.NetworkRequest;
import android.net.wifi.WifiManager;
import android.os.Handler;
import android.util.Log;

/** Tracks the default network and Wi-Fi, with or without internet. Runs on the thread of {@link Node}. */
final class Networks {
    private final App app;
    private final Handler handler;
    private final Tracker wifi = new Tracker();
    private final Tracker defaultNetwork = new Tracker();
    private ConnectivityManager connectivity;
    private WifiManager.MulticastLock multicast;

    Networks(App app, Handler handler) {
        this.app = app;
        this.handler = handler;
    }

    /** Registers the callbacks for the life of the process. */
    void watch() {
        WifiManager manager = app.getSystemService(WifiManager.class);
        if (manager != null) {
            multicast = manager.createMulticastLock("hundi:mdns");
            multicast.setReferenceCounted(false);
        }
        connectivity = app.getSystemService(ConnectivityManager.class);
        defaultNetwork.current = connectivity.getActiveNetwork();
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

    long wifiHandle() {
        return wifi.handle();
    }

    long defaultHandle() {
        return defaultNetwork.handle();
    }

    /** Whether the default network costs money. Until Android says otherwise, it does. */
    boolean isMetered() {
        return !defaultNetwork.unmetered;
    }

    /** Sends new sockets through the default network at once. Any thread may call this. */
    synchronized void unbind() {
        app.getSystemService(ConnectivityManager.class).bindProcessToNetwork(null);
    }

    /** Chooses the network of new sockets, and lets mDNS through while the mesh is active on Wi-Fi. */
    synchronized void apply(boolean bindWifi, boolean active) {
        // The binding includes the WebView, which cannot choose another network to reach the counter.
        boolean bind = bindWifi && !app.node.isCounterVisible();
        if (!connectivity.bindProcessToNetwork(bind ? wifi.current : null)) {
            unbind();
        }
        if (multicast == null) {
            return;
        }
        if (active && wifi.current != null) {
            multicast.acquire();
        } else {
            multicast.release();
        }
    }

    private final class Tracker extends ConnectivityManager.NetworkCallback {
        private Network current;
        private boolean validated;
        private boolean unmetered;

        long handle() {
            return current == null ? 0 : current.getNetworkHandle();
        }

        @Override
        public void onAvailable(Network network) {
            current = network;
            app.node.refresh();
        }

        @Override
        public void onCapabilitiesChanged(Network network, NetworkCapabilities capabilities) {
            boolean isValidated = capabilities.hasCapability(NetworkCapabilities.NET_CAPABILITY_VALIDATED);
            boolean isUnmetered = capabilities.hasCapability(NetworkCapabilities.NET_CAPABILITY_NOT_METERED);
            if (validated != isValidated || unmetered != isUnmetered) {
                validated = isValidated;
                unmetered = isUnmetered;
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
