package org.hundi;

import android.graphics.Bitmap;
import android.net.http.SslError;
import android.webkit.RenderProcessGoneDetail;
import android.webkit.SslErrorHandler;
import android.webkit.ValueCallback;
import android.webkit.WebResourceError;
import android.webkit.WebResourceRequest;
import android.webkit.WebResourceResponse;
import android.webkit.WebSettings;
import android.webkit.WebView;
import android.webkit.WebViewClient;
import java.util.Arrays;
import java.util.List;

/** Configures one WebView, controls its navigation, and gives each bundled wallet document one message port. */
final class WalletClient extends WebViewClient {
    static final int LOADED_PERCENT = 100;

    private static final List<String> EXTERNAL_SCHEMES = Arrays.asList("https", "http", "tel", "sms", "mailto", "geo");
    private static final String IS_LOADED = "document.readyState === 'complete' && location.pathname === '/'";
    /** The wallet has a history state on every screen but its first. */
    private static final String GO_BACK = "Boolean(history.state) && (history.back(), true)";

    final WebView view;

    private final WalletActivity activity;
    private final App app;
    private final WalletFiles files;
    private final WalletChrome chrome;
    private final Downloads downloads;
    private final HostActions actions;
    /** Whether the last document requested is the bundled wallet. Requests arrive on a WebView thread. */
    private volatile boolean walletRequested = true;
    /** Whether the current document is the bundled wallet. Its URL is no proof: scripts can change that. */
    private boolean walletShown;
    /** Counts documents, so that late callbacks can be ignored. */
    private int document;
    private boolean destroyed;
    private PagePort port;
    private String scanned;

    WalletClient(WalletActivity activity, WebView view) {
        this.activity = activity;
        this.view = view;
        app = App.of(activity);
        files = new WalletFiles(app);
        chrome = new WalletChrome(activity, this);
        downloads = new Downloads(activity, this);
        actions = new HostActions(activity, view);
        WebView.setWebContentsDebuggingEnabled(false);
        WalletFiles.blockServiceWorkers();
        WebSettings settings = view.getSettings();
        settings.setJavaScriptEnabled(true);
        settings.setDomStorageEnabled(true);
        settings.setAllowFileAccess(false);
        settings.setAllowContentAccess(false);
        settings.setSafeBrowsingEnabled(false);
        settings.setMediaPlaybackRequiresUserGesture(false);
        // The only mode that lets an https page open ws:// to a village box. WalletFiles blocks other origins.
        settings.setMixedContentMode(WebSettings.MIXED_CONTENT_ALWAYS_ALLOW);
        view.setBackgroundColor(activity.getColor(R.color.paper));
        // Otherwise the foreground service would keep a hidden renderer in memory.
        view.setRendererPriorityPolicy(WebView.RENDERER_PRIORITY_IMPORTANT, true);
        view.setWebViewClient(this);
        view.setWebChromeClient(chrome);
        view.setDownloadListener(downloads);
    }

    boolean isConnected() {
        return port != null;
    }

    boolean isDestroyed() {
        return destroyed;
    }

    void postNews() {
        if (port != null) {
            port.post(PagePort.NEWS);
        }
    }

    /** Delivers a text now, or when the wallet has loaded. */
    void postScanned(String text) {
        if (port != null) {
            scanned = null;
            port.post(Json.object("scanned", text).toString());
            return;
        }
        scanned = text;
        if (!walletRequested) {
            view.loadUrl(app.links.home());
        }
    }

    void goBack() {
        if (walletRequested) {
            view.evaluateJavascript(GO_BACK, new ValueCallback<String>() {
                @Override
                public void onReceiveValue(String handled) {
                    if (!Boolean.parseBoolean(handled)) {
                        activity.moveTaskToBack(true);
                    }
                }
            });
        } else if (!walletShown && view.canGoBack()) {
            view.goBack();
        } else {
            view.loadUrl(app.links.home());
        }
    }

    void destroy() {
        destroyed = true;
        endDocument();
        view.destroy();
    }

    @Override
    public WebResourceResponse shouldInterceptRequest(WebView source, WebResourceRequest request) {
        String url = request.getUrl().toString();
        if (request.isForMainFrame()) {
            setWalletRequested(app.links.isWallet(url));
        }
        return files.respond(url, walletRequested);
    }

    @Override
    public boolean shouldOverrideUrlLoading(WebView source, WebResourceRequest request) {
        String url = request.getUrl().toString();
        if (destroyed || !request.isForMainFrame()) {
            return true;
        }
        // A redirect bypasses shouldInterceptRequest, and would load the bank's browser wallet.
        if (app.links.isCounter(url) || (app.links.isWallet(url) && !request.isRedirect())) {
            return false;
        }
        String walletUrl = app.links.toWalletUrl(url);
        if (walletUrl != null) {
            view.loadUrl(walletUrl);
        } else if (request.hasGesture() && EXTERNAL_SCHEMES.contains(request.getUrl().getScheme())) {
            activity.openElsewhere(request.getUrl());
        }
        return true;
    }

    /** Called when a new document commits, and not for fragment or history changes. */
    @Override
    public void onPageStarted(WebView source, String url, Bitmap icon) {
        if (!destroyed) {
            endDocument();
            walletShown = walletRequested && app.links.isWallet(url);
        }
    }

    @Override
    public void onPageFinished(WebView source, String url) {
        if (walletShown && !walletRequested && !app.links.isWallet(url) && view.getProgress() == LOADED_PERCENT) {
            // The navigation away from the wallet was abandoned.
            setWalletRequested(true);
        }
        onLoaded();
    }

    /**
     * May run early or repeatedly. Chromium also reports fragment changes and aborted loads as finished, and omits
     * onPageFinished if the page changes its URL while the load ends, so full progress calls this too.
     */
    void onLoaded() {
        if (destroyed || port != null) {
            return;
        }
        downloads.install();
        if (!walletShown) {
            return;
        }
        final int expected = document;
        // The page's first request must not overtake the start of the node.
        app.node.afterRefresh(app.getMainExecutor(), new Runnable() {
            @Override
            public void run() {
                if (document == expected) {
                    connect(expected);
                }
            }
        });
    }

    @Override
    public void onReceivedError(WebView source, WebResourceRequest request, WebResourceError error) {
        onFailed(request);
    }

    @Override
    public void onReceivedHttpError(WebView source, WebResourceRequest request, WebResourceResponse response) {
        onFailed(request);
    }

    @Override
    public void onReceivedSslError(WebView source, SslErrorHandler handler, SslError error) {
        handler.cancel();
        if (!destroyed && app.links.isCounter(error.getUrl())) {
            leaveCounter();
        }
    }

    /** Returning false would kill the process, and the node with it. */
    @Override
    public boolean onRenderProcessGone(WebView source, RenderProcessGoneDetail detail) {
        recover();
        return true;
    }

    private void setWalletRequested(boolean requested) {
        walletRequested = requested;
        app.node.setCounterOpen(!requested);
    }

    private void onFailed(WebResourceRequest request) {
        if (destroyed || !request.isForMainFrame()) {
            return;
        }
        if (app.links.isWallet(request.getUrl().toString())) {
            recover();
        } else {
            leaveCounter();
        }
    }

    private void leaveCounter() {
        activity.showNotice(R.string.bank_unreachable);
        view.loadUrl(app.links.home());
    }

    /** Posted, so that the WebView is not replaced inside its own callback. */
    private void recover() {
        App.MAIN.post(new Runnable() {
            @Override
            public void run() {
                if (!destroyed) {
                    activity.recover();
                }
            }
        });
    }

    private void connect(final int expected) {
        view.evaluateJavascript(IS_LOADED, new ValueCallback<String>() {
            @Override
            public void onReceiveValue(String loaded) {
                if (document == expected && walletRequested && port == null && Boolean.parseBoolean(loaded)) {
                    port = new PagePort(view, app.links.origin, actions);
                    if (scanned != null) {
                        postScanned(scanned);
                    }
                }
            }
        });
    }

    private void endDocument() {
        document++;
        walletShown = false;
        if (port != null) {
            port.close();
            port = null;
            actions.reset();
        }
        chrome.dismissDialog();
    }
}
