package org.hundi;

import android.content.ContentResolver;
import android.content.ContentValues;
import android.net.Uri;
import android.provider.MediaStore;
import android.util.Log;
import android.webkit.DownloadListener;
import android.webkit.ValueCallback;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import org.json.JSONObject;

/**
 * Saves statements and posters in Downloads. They are blobs, which a WebView cannot download and the page's content
 * security policy forbids fetching. So a script remembers them, and Java polls for one: no port is needed.
 */
final class Downloads implements DownloadListener {
    private static final long POLL_MS = 100;
    private static final int MAX_POLLS = 100;
    private static final String SCRIPT = "/page/webview-patches.js";

    private final WalletActivity activity;
    private final WalletClient client;

    Downloads(WalletActivity activity, WalletClient client) {
        this.activity = activity;
        this.client = client;
    }

    void install() {
        client.view.evaluateJavascript(new String(Native.file(SCRIPT), StandardCharsets.UTF_8), null);
    }

    @Override
    public void onDownloadStart(String url, String userAgent, String disposition, String type, long length) {
        poll(url, MAX_POLLS);
    }

    private void poll(final String url, final int remaining) {
        if (client.isDestroyed()) {
            return;
        }
        String script = "window.hundiDownload?.(" + JSONObject.quote(url) + ")";
        client.view.evaluateJavascript(script, new ValueCallback<String>() {
            @Override
            public void onReceiveValue(String value) {
                JSONObject file = Json.parse(value);
                if (file.optBoolean("pending") && remaining > 0) {
                    App.MAIN.postDelayed(new Runnable() {
                        @Override
                        public void run() {
                            poll(url, remaining - 1);
                        }
                    }, POLL_MS);
                } else if (file.isNull("data")) {
                    activity.showNotice(R.string.download_failed);
                } else {
                    save(ShareProvider.safeName(Json.text(file, "name")), Json.text(file, "data"));
                }
            }
        });
    }

    private void save(final String name, final String dataUrl) {
        App.BACKGROUND.execute(new Runnable() {
            @Override
            public void run() {
                try {
                    write(name, Base64.getDecoder().decode(dataUrl.substring(dataUrl.lastIndexOf(',') + 1)));
                    report(R.string.download_saved, name);
                } catch (IOException | RuntimeException error) {
                    Log.w(App.TAG, "Cannot save a download", error);
                    report(R.string.download_failed, name);
                }
            }
        });
    }

    /** Android deletes a file that stays pending after a failure. */
    private void write(String name, byte[] bytes) throws IOException {
        ContentResolver resolver = activity.getContentResolver();
        ContentValues values = new ContentValues();
        values.put(MediaStore.MediaColumns.DISPLAY_NAME, name);
        values.put(MediaStore.MediaColumns.MIME_TYPE, ShareProvider.typeOf(name));
        values.put(MediaStore.MediaColumns.IS_PENDING, 1);
        Uri uri = resolver.insert(MediaStore.Downloads.EXTERNAL_CONTENT_URI, values);
        if (uri == null) {
            throw new IOException("Downloads is unavailable");
        }
        try (OutputStream output = resolver.openOutputStream(uri)) {
            output.write(bytes);
        }
        values.clear();
        values.put(MediaStore.MediaColumns.IS_PENDING, 0);
        resolver.update(uri, values, null, null);
    }

    private void report(final int message, final String name) {
        App.MAIN.post(new Runnable() {
            @Override
            public void run() {
                activity.showNotice(message, name);
            }
        });
    }
}
