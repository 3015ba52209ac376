package org.hundi;

import android.content.BroadcastReceiver;
import android.content.Context;
import android.content.Intent;

/** Restarts the service after an update, and after the first unlock that follows a boot. */
public final class BootReceiver extends BroadcastReceiver {
    @Override
    public void onReceive(Context context, Intent intent) {
        String action = intent.getAction();
        if (Intent.ACTION_BOOT_COMPLETED.equals(action) || Intent.ACTION_MY_PACKAGE_REPLACED.equals(action)) {
            App.of(context).node.startedByBoot |= Intent.ACTION_BOOT_COMPLETED.equals(action);
            MeshService.start(context);
        }
    }
}
