package org.hundi;

import android.app.Activity;
import android.app.ActivityManager;
import android.app.AlertDialog;
import android.content.DialogInterface;
import android.content.Intent;
import android.os.Bundle;

/** Replaces Android's Clear storage, which would delete the keys and unsettled payments without a warning. */
public final class StorageActivity extends Activity
        implements DialogInterface.OnClickListener, DialogInterface.OnCancelListener {
    private AlertDialog dialog;

    @Override
    protected void onCreate(Bundle state) {
        super.onCreate(state);
        final Node node = App.of(this).node;
        node.afterRefresh(App.BACKGROUND, new Runnable() {
            @Override
            public void run() {
                final int unsettled = node.call("/app/unsettled", Json.object()).optInt("count", -1);
                runOnUiThread(new Runnable() {
                    @Override
                    public void run() {
                        warn(unsettled);
                    }
                });
            }
        });
    }

    @Override
    protected void onDestroy() {
        if (dialog != null) {
            dialog.dismiss();
        }
        super.onDestroy();
    }

    @Override
    public void onClick(DialogInterface source, int button) {
        if (button == DialogInterface.BUTTON_POSITIVE) {
            startActivity(new Intent(this, WalletActivity.class).setAction(Intent.ACTION_MAIN));
        } else {
            getSystemService(ActivityManager.class).clearApplicationUserData();
        }
        finish();
    }

    @Override
    public void onCancel(DialogInterface source) {
        finish();
    }

    /** The count is negative if the wallet cannot be opened. */
    private void warn(int unsettled) {
        if (isDestroyed()) {
            return;
        }
        String payments = unsettled > 0
                ? getString(R.string.storage_unsettled, unsettled)
                : getString(unsettled == 0 ? R.string.storage_settled : R.string.storage_unknown);
        dialog = new AlertDialog.Builder(this)
                .setTitle(R.string.storage_title)
                .setMessage(payments + "\n\n" + getString(R.string.storage_keys))
                .setPositiveButton(R.string.storage_open, this)
                .setNeutralButton(R.string.storage_delete, this)
                .setOnCancelListener(this)
                .show();
        dialog.getButton(DialogInterface.BUTTON_NEUTRAL).setFilterTouchesWhenObscured(true);
    }
}
