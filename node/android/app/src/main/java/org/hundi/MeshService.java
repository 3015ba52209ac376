package org.hundi;

import android.app.NotificationManager;
import android.app.Service;
import android.bluetooth.BluetoothAdapter;
import android.content.BroadcastReceiver;
import android.content.Context;
import android.content.Intent;
import android.content.IntentFilter;
import android.content.pm.ServiceInfo;
import android.location.LocationManager;
import android.nfc.NfcAdapter;
import android.os.Build;
import android.os.IBinder;
import android.os.PowerManager;
import android.util.Log;

/** The foreground service that keeps the node running while the wallet is closed. */
public final class MeshService extends Service {
    /** Context.RECEIVER_EXPORTED: Bluetooth and NFC broadcast under their own user ids. */
    private static final int EXPORTED = 2;

    private static boolean running;

    private final BroadcastReceiver changes = new BroadcastReceiver() {
        @Override
        public void onReceive(Context context, Intent intent) {
            if (intent.getIntExtra(BluetoothAdapter.EXTRA_STATE, 0) == BluetoothAdapter.STATE_OFF) {
                App.of(context).node.onBluetoothOff();
            }
            App.of(context).node.refresh();
        }
    };

    static boolean isRunning() {
        return running;
    }

    /** Starts the service, or posts its notification again. Android 12 and later may refuse in the background. */
    static void start(Context context) {
        try {
            context.startForegroundService(new Intent(context, MeshService.class));
        } catch (IllegalStateException | SecurityException error) {
            Log.w(App.TAG, "Android refused to start the service", error);
            App.of(context).node.onServiceRefused();
        }
    }

    @Override
    public void onCreate() {
        super.onCreate();
        IntentFilter filter = new IntentFilter(BluetoothAdapter.ACTION_STATE_CHANGED);
        filter.addAction(LocationManager.MODE_CHANGED_ACTION);
        filter.addAction(Networks.HOTSPOT_CHANGED);
        filter.addAction(NfcAdapter.ACTION_ADAPTER_STATE_CHANGED);
        filter.addAction(PowerManager.ACTION_DEVICE_IDLE_MODE_CHANGED);
        filter.addAction(PowerManager.ACTION_POWER_SAVE_MODE_CHANGED);
        filter.addAction(Intent.ACTION_POWER_CONNECTED);
        filter.addAction(Intent.ACTION_POWER_DISCONNECTED);
        filter.addAction(NotificationManager.ACTION_APP_BLOCK_STATE_CHANGED);
        registerReceiver(changes, filter, Build.VERSION.SDK_INT >= App.ANDROID_13 ? EXPORTED : 0);
    }

    @Override
    public int onStartCommand(Intent intent, int flags, int startId) {
        try {
            int type = ServiceInfo.FOREGROUND_SERVICE_TYPE_CONNECTED_DEVICE;
            startForeground(Notifications.SERVICE_ID, Notifications.service(this), type);
        } catch (IllegalStateException | SecurityException error) {
            // A sticky restart can be refused too. The alarm and the wallet try again.
            Log.w(App.TAG, "Android refused the foreground service", error);
            App.of(this).node.onServiceRefused();
            stopSelf(startId);
            return START_NOT_STICKY;
        }
        running = true;
        App.of(this).node.setServiceRunning(true);
        return START_STICKY;
    }

    @Override
    public void onDestroy() {
        running = false;
        unregisterReceiver(changes);
        App.of(this).node.setServiceRunning(false);
        super.onDestroy();
    }

    @Override
    public IBinder onBind(Intent intent) {
        return null;
    }
}
