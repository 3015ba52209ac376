package org.hundi;

import android.Manifest;
import android.app.AlertDialog;
import android.content.ContentResolver;
import android.content.DialogInterface;
import android.content.Intent;
import android.graphics.Bitmap;
import android.net.Uri;
import android.view.WindowManager;
import android.webkit.ConsoleMessage;
import android.webkit.GeolocationPermissions;
import android.webkit.JsPromptResult;
import android.webkit.JsResult;
import android.webkit.PermissionRequest;
import android.webkit.ValueCallback;
import android.webkit.WebChromeClient;
import android.webkit.WebView;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;

/** Gives pages of the bank's origin the camera, the microphone, the position, a file chooser and confirmation dialogs. */
final class WalletChrome extends WebChromeClient {
    /** The prompt by which webview-patches.js asks to print. */
    private static final String PRINT = "hundi:print";

    private final WalletActivity activity;
    private final WalletClient client;
    private final Links links;
    private final Set<PermissionRequest> captureRequests = new HashSet<>();
    private AlertDialog dialog;

    WalletChrome(WalletActivity activity, WalletClient client) {
        this.activity = activity;
        this.client = client;
        links = App.of(activity).links;
    }

    @Override
    public void onProgressChanged(WebView view, int percent) {
        if (percent == WalletClient.LOADED_PERCENT) {
            client.onLoaded();
        }
    }

    @Override
    public void onPermissionRequest(final PermissionRequest request) {
        final String[] resources = request.getResources();
        boolean isCamera = Arrays.equals(resources, new String[] {PermissionRequest.RESOURCE_VIDEO_CAPTURE});
        boolean isMicrophone = Arrays.equals(resources, new String[] {PermissionRequest.RESOURCE_AUDIO_CAPTURE});
        final String permission = isCamera ? Manifest.permission.CAMERA : Manifest.permission.RECORD_AUDIO;
        if (!links.isBank(request.getOrigin().toString()) || !(isCamera || isMicrophone)) {
            request.deny();
            return;
        }
        captureRequests.add(request);
        activity.prompts.request(new Runnable() {
            @Override
            public void run() {
                if (!captureRequests.remove(request) || client.isDestroyed()) {
                    return;
                }
                if (Prompts.granted(activity, permission)) {
                    request.grant(resources);
                } else {
                    request.deny();
                }
            }
        }, permission);
    }

    @Override
    public void onPermissionRequestCanceled(PermissionRequest request) {
        captureRequests.remove(request);
    }

    @Override
    public void onGeolocationPermissionsShowPrompt(final String origin, final GeolocationPermissions.Callback answer) {
        Runnable decide = new Runnable() {
            @Override
            public void run() {
                if (!client.isDestroyed()) {
                    answer.invoke(origin, links.isBank(origin) && mayLocate(), false);
                }
            }
        };
        if (links.isBank(origin) && !mayLocate()) {
            activity.prompts.request(
                    decide, Manifest.permission.ACCESS_FINE_LOCATION, Manifest.permission.ACCESS_COARSE_LOCATION);
        } else {
            decide.run();
        }
    }

    @Override
    public boolean onShowFileChooser(WebView view, final ValueCallback<Uri[]> answer, FileChooserParams parameters) {
        Intent intent = parameters.createIntent();
        if (intent.getType() == null || !intent.getType().contains("/")) {
            intent.setType("*/*");
        }
        activity.prompts.launchForResult(intent, new Prompts.Result() {
            @Override
            public void onResult(boolean ok, Intent data) {
                Uri uri = ok && data != null ? data.getData() : null;
                if (!client.isDestroyed()) {
                    answer.onReceiveValue(isForeignContent(uri) ? new Uri[] {uri} : null);
                }
            }
        });
        return true;
    }

    /** The default dialog shows the page's URL, and is protected from neither screenshots nor overlays. */
    @Override
    public boolean onJsConfirm(WebView view, String url, String message, final JsResult result) {
        if (client.isDestroyed() || activity.isFinishing()) {
            result.cancel();
            return true;
        }
        Confirmation confirmation = new Confirmation(result);
        dialog = new AlertDialog.Builder(activity)
                .setMessage(message)
                .setPositiveButton(android.R.string.ok, confirmation)
                .setNegativeButton(android.R.string.cancel, null)
                .setOnDismissListener(confirmation)
                .create();
        dialog.getWindow().addFlags(WindowManager.LayoutParams.FLAG_SECURE);
        dialog.show();
        dialog.getButton(DialogInterface.BUTTON_POSITIVE).setFilterTouchesWhenObscured(true);
        return true;
    }

    /** A WebView ignores print(), and the customer portal has no message port. No page uses other prompts. */
    @Override
    public boolean onJsPrompt(WebView view, String url, String message, String initial, JsPromptResult result) {
        result.cancel();
        if (PRINT.equals(message) && links.isBank(url) && !client.isDestroyed()) {
            activity.print(view);
        }
        return true;
    }

    /** Replaces the play symbol that would show until the camera starts. */
    @Override
    public Bitmap getDefaultVideoPoster() {
        return Bitmap.createBitmap(1, 1, Bitmap.Config.ARGB_8888);
    }

    /** Keeps the page's messages, which can quote secret links, out of the system log. */
    @Override
    public boolean onConsoleMessage(ConsoleMessage message) {
        return true;
    }

    void dismissDialog() {
        if (dialog != null) {
            dialog.dismiss();
            dialog = null;
        }
    }

    private boolean mayLocate() {
        return Prompts.granted(activity, Manifest.permission.ACCESS_COARSE_LOCATION);
    }

    /** A picker must not be able to name this app's private files. */
    private boolean isForeignContent(Uri uri) {
        return uri != null
                && ContentResolver.SCHEME_CONTENT.equals(uri.getScheme())
                && !String.valueOf(uri.getAuthority()).endsWith(ShareProvider.authority(activity));
    }

    /** Answers the page exactly once, however the dialog closes. */
    private static final class Confirmation
            implements DialogInterface.OnClickListener, DialogInterface.OnDismissListener {
        private final JsResult result;
        private boolean confirmed;

        Confirmation(JsResult result) {
            this.result = result;
        }

        @Override
        public void onClick(DialogInterface source, int button) {
            confirmed = true;
        }

        @Override
        public void onDismiss(DialogInterface source) {
            if (confirmed) {
                result.confirm();
            } else {
                result.cancel();
            }
        }
    }
}
