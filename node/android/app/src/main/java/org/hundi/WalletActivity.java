package org.hundi;

import android.app.Activity;
import android.content.Intent;
import android.content.pm.PackageInfo;
import android.net.Uri;
import android.nfc.NfcAdapter;
import android.os.Build;
import android.os.Bundle;
import android.os.SystemClock;
import android.print.PrintJob;
import android.print.PrintJobInfo;
import android.print.PrintManager;
import android.util.Log;
import android.view.Window;
import android.view.WindowManager;
import android.webkit.WebSettings;
import android.webkit.WebView;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The app's only screen. It owns the WebView's life cycle and receives links and shared text. */
public final class WalletActivity extends Activity {
    /** The page needs CSS container queries and :has(). */
    private static final int MIN_CHROMIUM = 105;
    private static final Pattern CHROMIUM = Pattern.compile("Chrome/(\\d{1,6})");
    private static final String STORE = "https://play.google.com/store/apps/details?id=";
    private static final String DEFAULT_WEBVIEW = "com.google.android.webview";
    private static final long CRASH_LOOP_MS = 10_000;
    /** After this long out of sight the page is closed, because the service would keep it in memory for ever. */
    private static final long HIDDEN_MS_MAX = 300_000;

    final Prompts prompts = new Prompts(this);

    private final Runnable releasePage = new Runnable() {
        @Override
        public void run() {
            releasePageIfStale();
        }
    };
    private App app;
    private WalletFrame frame;
    private WalletClient client;
    private PrintJob printJob;
    private boolean resumed;
    private boolean offering;
    private TagReader.Role role = TagReader.Role.NONE;
    private long reloadAllowedAt;
    private long hiddenAt;

    @Override
    protected void onCreate(Bundle state) {
        super.onCreate(state);
        app = App.of(this);
        resetWindow();
        frame = new WalletFrame(this);
        setContentView(frame);
        hideOverlays();
        // Android replays the original intent on recreation and from Recents; a request must not open twice.
        if (state == null && (getIntent().getFlags() & Intent.FLAG_ACTIVITY_LAUNCHED_FROM_HISTORY) == 0) {
            receive(getIntent());
        }
    }

    @Override
    protected void onNewIntent(Intent intent) {
        super.onNewIntent(intent);
        receive(intent);
    }

    @Override
    protected void onStart() {
        super.onStart();
        app.visibleWallet = this;
        forgetHidden();
        if (client == null) {
            open(app.links.home());
        } else {
            client.view.onResume();
            postNews();
        }
    }

    @Override
    protected void onResume() {
        super.onResume();
        resumed = true;
        MeshService.start(this);
        app.node.refresh();
        updateNfc();
    }

    @Override
    public void onWindowFocusChanged(boolean focused) {
        super.onWindowFocusChanged(focused);
        // Quick Settings switch radios without pausing the activity.
        if (focused && resumed) {
            app.node.refresh();
            updateNfc();
        }
    }

    @Override
    protected void onPause() {
        resumed = false;
        updateNfc();
        super.onPause();
    }

    @Override
    protected void onStop() {
        if (app.visibleWallet == this) {
            app.visibleWallet = null;
        }
        if (client != null) {
            client.view.onPause();
        }
        app.hiddenWallet = this;
        hiddenAt = SystemClock.elapsedRealtime();
        App.MAIN.postDelayed(releasePage, HIDDEN_MS_MAX);
        app.node.refresh();
        super.onStop();
    }

    @Override
    protected void onDestroy() {
        forgetHidden();
        closePage();
        super.onDestroy();
    }

    @Override
    public void onTrimMemory(int level) {
        super.onTrimMemory(level);
        if (level >= TRIM_MEMORY_RUNNING_CRITICAL && level != TRIM_MEMORY_UI_HIDDEN) {
            releaseHiddenPage();
        }
    }

    @Override
    public void onBackPressed() {
        if (client == null) {
            finish();
        } else {
            client.goBack();
        }
    }

    @Override
    protected void onActivityResult(int request, int result, Intent data) {
        prompts.onActivityResult(request, result, data);
    }

    @Override
    public void onRequestPermissionsResult(int request, String[] permissions, int[] results) {
        app.node.refresh();
        prompts.onPermissionsResult();
    }

    /** Whether the wallet document is in the foreground. */
    boolean isInUse() {
        return resumed && client != null && client.isConnected();
    }

    void postNews() {
        if (client != null) {
            client.postNews();
        }
    }

    /** Hands the wallet a text from a tag or from another app. */
    void onScanned(String text) {
        if (text.length() > Links.MAX_LENGTH) {
            showNotice(R.string.link_refused);
            return;
        }
        if (client == null) {
            open(app.links.home());
        }
        if (client != null) {
            client.postScanned(text);
        }
    }

    /** Restores the flags that every document starts with. */
    void resetWindow() {
        getWindow().addFlags(WindowManager.LayoutParams.FLAG_SECURE);
        getWindow().clearFlags(WindowManager.LayoutParams.FLAG_KEEP_SCREEN_ON);
    }

    void showNotice(int message, Object... arguments) {
        frame.showNotice(getString(message, arguments));
    }

    /** Says whether the page offers a code by NFC. */
    void setOffering(boolean offering) {
        this.offering = offering;
        updateNfc();
    }

    void print(WebView view) {
        String job = getTitle().toString();
        printJob = getSystemService(PrintManager.class).print(job, view.createPrintDocumentAdapter(job), null);
    }

    /** Also called by alarms, because the timer that {@link #onStop} sets stands still while the phone sleeps. */
    void releasePageIfStale() {
        if (SystemClock.elapsedRealtime() - hiddenAt >= HIDDEN_MS_MAX) {
            releaseHiddenPage();
        }
    }

    void openElsewhere(Uri uri) {
        Intent intent = new Intent(Intent.ACTION_VIEW, uri).addCategory(Intent.CATEGORY_BROWSABLE);
        if (!prompts.launch(intent.addFlags(Intent.FLAG_ACTIVITY_NEW_TASK))) {
            showNotice(R.string.no_app);
        }
    }

    /** Replaces a failed WebView: now if the wallet is visible, otherwise in onStart. */
    void recover() {
        closePage();
        if (app.visibleWallet != this) {
            return;
        }
        Runnable reload = new Runnable() {
            @Override
            public void run() {
                reloadAllowedAt = SystemClock.elapsedRealtime() + CRASH_LOOP_MS;
                open(app.links.home());
            }
        };
        if (SystemClock.elapsedRealtime() >= reloadAllowedAt) {
            reload.run();
        } else {
            frame.showMessage(getString(R.string.page_failed), R.string.retry, reload);
        }
    }

    /** The page opens again in {@link #onStart}. */
    private void releaseHiddenPage() {
        // Until a job is queued, the print dialog draws its pages from the WebView.
        boolean isPrinting = printJob != null && printJob.getInfo().getState() == PrintJobInfo.STATE_CREATED;
        if (app.hiddenWallet == this && !prompts.isWaiting() && !isPrinting) {
            closePage();
        }
    }

    private void forgetHidden() {
        App.MAIN.removeCallbacks(releasePage);
        if (app.hiddenWallet == this) {
            app.hiddenWallet = null;
        }
    }

    private void updateNfc() {
        TagReader.Role previous = role;
        role = !resumed ? TagReader.Role.NONE : offering ? TagReader.Role.CARD : TagReader.Role.READER;
        TagReader.changeRole(this, previous, role);
    }

    /** From Android 12, other apps' overlays disappear instead of blocking the wallet's touches. */
    private void hideOverlays() {
        if (Build.VERSION.SDK_INT < App.ANDROID_12) {
            return;
        }
        try {
            Window.class.getMethod("setHideOverlayWindows", boolean.class).invoke(getWindow(), true);
        } catch (ReflectiveOperationException error) {
            Log.w(App.TAG, "Cannot hide overlays", error);
        }
    }

    private void receive(Intent intent) {
        // Before Android 16, a tag that starts the app has an action of its own.
        if (Intent.ACTION_VIEW.equals(intent.getAction()) || NfcAdapter.ACTION_NDEF_DISCOVERED.equals(intent.getAction())) {
            String url = app.links.toWalletUrl(intent.getDataString());
            if (url == null) {
                showNotice(R.string.link_refused);
            } else {
                open(url);
            }
        } else if (Intent.ACTION_SEND.equals(intent.getAction())) {
            CharSequence text = sharedText(intent);
            if (text == null) {
                showNotice(R.string.link_refused);
            } else {
                onScanned(text.toString());
            }
        }
    }

    private static CharSequence sharedText(Intent intent) {
        try {
            return intent.getCharSequenceExtra(Intent.EXTRA_TEXT);
        } catch (RuntimeException error) {
            // Another app's extras may hold classes that cannot be unparcelled here.
            return null;
        }
    }

    /** Uses a new WebView, because the old one would not reload for a URL that differs only in its fragment. */
    private void open(String url) {
        closePage();
        if (Node.libraryError() != null) {
            String message = getString(R.string.library_failed, Node.libraryError());
            frame.showMessage(message, R.string.close, new Runnable() {
                @Override
                public void run() {
                    finish();
                }
            });
            return;
        }
        WebView view = createWebView();
        if (view == null) {
            frame.showMessage(getString(R.string.webview_old, MIN_CHROMIUM), R.string.update, new Runnable() {
                @Override
                public void run() {
                    PackageInfo provider = WebView.getCurrentWebViewPackage();
                    openElsewhere(Uri.parse(STORE + (provider == null ? DEFAULT_WEBVIEW : provider.packageName)));
                }
            });
            return;
        }
        client = new WalletClient(this, view);
        frame.setContent(view);
        view.requestFocus();
        view.loadUrl(url);
    }

    /** Returns null if the WebView is too old, disabled or being updated. */
    private WebView createWebView() {
        try {
            // Vendors number their WebView packages freely, so read the engine's version.
            Matcher version = CHROMIUM.matcher(WebSettings.getDefaultUserAgent(this));
            return version.find() && Integer.parseInt(version.group(1)) < MIN_CHROMIUM ? null : new WebView(this);
        } catch (RuntimeException error) {
            Log.e(App.TAG, "Cannot create a WebView", error);
            return null;
        }
    }

    private void closePage() {
        frame.setContent(null);
        if (client != null) {
            client.destroy();
            client = null;
        }
    }
}
