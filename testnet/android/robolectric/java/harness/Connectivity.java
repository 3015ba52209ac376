package harness;

import static org.robolectric.Shadows.shadowOf;

import android.net.ConnectivityManager;
import android.net.Network;
import android.net.NetworkCapabilities;
import android.net.NetworkRequest;
import android.os.Handler;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.robolectric.annotation.Implementation;
import org.robolectric.annotation.Implements;
import org.robolectric.shadows.ShadowConnectivityManager;
import org.robolectric.shadows.ShadowNetwork;
import org.robolectric.shadows.ShadowNetworkCapabilities;

/**
 * Android's choice of networks. Wi-Fi is "none", "online", "offline", or "kept": without internet, but the default
 * because the owner chose to stay on it.
 */
@Implements(ConnectivityManager.class)
public class Connectivity extends ShadowConnectivityManager {
    private static final Network WIFI = ShadowNetwork.newInstance(100);
    private static final Network CELLULAR = ShadowNetwork.newInstance(101);
    private static final Map<ConnectivityManager.NetworkCallback, Listener> LISTENERS = new ConcurrentHashMap<>();

    private static volatile Network bound;

    /** A callback, with the transport that it has requested, or -1 for the default network. */
    private static final class Listener {
        final int transport;
        final Handler handler;
        Network known;

        Listener(int transport, Handler handler) {
            this.transport = transport;
            this.handler = handler;
        }
    }

    static String boundName() {
        return bound == null ? "default" : bound == WIFI ? "wifi" : "cellular";
    }

    static boolean isCellularRequested() {
        return LISTENERS.values().stream().anyMatch(it -> it.transport == NetworkCapabilities.TRANSPORT_CELLULAR);
    }

    static synchronized void update() {
        LISTENERS.forEach((callback, listener) -> {
            Network before = listener.known;
            Network now = find(listener.transport);
            NetworkCapabilities capabilities = describe(now);
            listener.known = now;
            listener.handler.post(() -> {
                if (now != null && now != before) {
                    callback.onAvailable(now);
                }
                if (now != null) {
                    callback.onCapabilitiesChanged(now, capabilities);
                } else if (before != null) {
                    callback.onLost(before);
                }
            });
        });
    }

    private static Network find(int transport) {
        Network wifi = Device.text("wifi").equals("none") ? null : WIFI;
        Network cellular = Device.is("cellular") ? CELLULAR : null;
        return switch (transport) {
            case NetworkCapabilities.TRANSPORT_WIFI -> wifi;
            case NetworkCapabilities.TRANSPORT_CELLULAR -> cellular;
            default -> wifi == null || cellular != null && Device.text("wifi").equals("offline") ? cellular : wifi;
        };
    }

    private static NetworkCapabilities describe(Network network) {
        NetworkCapabilities capabilities = ShadowNetworkCapabilities.newInstance();
        if (network == CELLULAR || Device.text("wifi").equals("online")) {
            shadowOf(capabilities).addCapability(NetworkCapabilities.NET_CAPABILITY_VALIDATED);
        }
        if (network == WIFI) {
            shadowOf(capabilities).addCapability(NetworkCapabilities.NET_CAPABILITY_NOT_METERED);
        }
        return network == null ? null : capabilities;
    }

    @Override
    @Implementation
    protected Network getActiveNetwork() {
        return find(-1);
    }

    @Override
    @Implementation
    protected NetworkCapabilities getNetworkCapabilities(Network network) {
        return describe(network);
    }

    @Override
    @Implementation
    protected void registerDefaultNetworkCallback(ConnectivityManager.NetworkCallback callback, Handler handler) {
        LISTENERS.put(callback, new Listener(-1, handler));
        update();
    }

    @Override
    @Implementation
    protected void requestNetwork(NetworkRequest request, ConnectivityManager.NetworkCallback callback, Handler handler) {
        int wifi = NetworkCapabilities.TRANSPORT_WIFI;
        int transport = request.hasTransport(wifi) ? wifi : NetworkCapabilities.TRANSPORT_CELLULAR;
        LISTENERS.put(callback, new Listener(transport, handler));
        update();
    }

    @Override
    @Implementation
    protected void unregisterNetworkCallback(ConnectivityManager.NetworkCallback callback) {
        Rules.check(LISTENERS.remove(callback) != null, "an unknown network callback");
    }

    @Override
    @Implementation
    protected boolean bindProcessToNetwork(Network network) {
        if (Device.is("crashes")) {
            throw new IllegalStateException("injected while Asha paid 12.50");
        }
        bound = network;
        return true;
    }
}
