package harness;

import android.content.Intent;
import android.net.Uri;
import android.os.Handler;
import android.os.Looper;
import android.webkit.JsPromptResult;
import android.webkit.JsResult;
import android.webkit.PermissionRequest;
import android.webkit.ValueCallback;
import android.webkit.WebChromeClient;
import android.webkit.WebMessage;
import android.webkit.WebMessagePort;
import android.webkit.WebResourceRequest;
import android.webkit.WebResourceResponse;
import android.webkit.WebView;
import android.webkit.WebViewClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.robolectric.annotation.Implementation;
import org.robolectric.annotation.Implements;
import org.robolectric.annotation.RealObject;
import org.robolectric.shadows.ShadowWebView;

/** The WebView, with Chromium's callbacks in their usual order. It runs no scripts: the test plays the page. */
@Implements(WebView.class)
public class Page extends ShadowWebView {
    /** The newest WebView, unless it is destroyed. */
    static Page current;

    private static final Handler MAIN = new Handler(Looper.getMainLooper());
    /** The results of scripts, by a part of their text. Each is used once. */
    private static final Map<String, List<String>> RESULTS = new HashMap<>();

    String url;
    Port port;

    @RealObject
    private WebView view;

    /** The app's end of a message channel. */
    static final class Port extends WebMessagePort {
        final List<String> messages = new ArrayList<>();
        private WebMessageCallback callback;

        @Override
        public void postMessage(WebMessage message) {
            messages.add(message.getData());
        }

        @Override
        public void close() {
            callback = null;
        }

        @Override
        public void setWebMessageCallback(WebMessageCallback next) {
            callback = next;
        }

        @Override
        public void setWebMessageCallback(WebMessageCallback next, Handler handler) {
            callback = next;
        }
    }

    private record Request(Uri getUrl, boolean isForMainFrame, boolean isRedirect, boolean hasGesture, String getMethod,
            Map<String, String> getRequestHeaders) implements WebResourceRequest {
        Request(String url, boolean mainFrame, boolean gesture) {
            this(Uri.parse(url), mainFrame, false, gesture, "GET", Map.of());
        }
    }

    public static void post(String message) {
        current.port.callback.onMessage(current.port, new WebMessage(message));
    }

    /** Returns the app's messages from this index on. */
    public static List<String> messages(int known) {
        return new ArrayList<>(current.port.messages.subList(known, current.port.messages.size()));
    }

    public static void expectScript(String part, String result) {
        RESULTS.computeIfAbsent(part, ignored -> new ArrayList<>()).add(result);
    }

    /** Follows a link, by a touch or by a script. */
    public static void follow(String url, boolean gesture) {
        if (!current.getWebViewClient().shouldOverrideUrlLoading(current.view, new Request(url, true, gesture))) {
            current.loadUrl(url);
        }
    }

    /** Returns the status, type and size of the app's response, or null if the request goes to the network. */
    public static List<Object> fetch(String url, boolean byServiceWorker) throws IOException {
        Request request = new Request(url, false, false);
        WebResourceResponse response = byServiceWorker
                ? Services.ServiceWorkers.client.shouldInterceptRequest(request)
                : current.getWebViewClient().shouldInterceptRequest(current.view, request);
        return response == null ? null
                : List.of(response.getStatusCode(), response.getMimeType(), response.getData().readAllBytes().length);
    }

    public static void crashRenderer() {
        Rules.check(current.getWebViewClient().onRenderProcessGone(current.view, null), "the renderer took the app along");
    }

    public static void download(String url) {
        current.getDownloadListener().onDownloadStart(url, "", "", "", 0);
    }

    /** Asks for "camera", "microphone", "location", "file", "confirm" or "prompt". The answer becomes an observation. */
    public static void ask(String what, String origin, String text) {
        WebChromeClient chrome = current.getWebChromeClient();
        JsResult.ResultReceiver receiver = result -> Observations.ANSWERS.add(result.getResult());
        switch (what) {
            case "camera" -> chrome.onPermissionRequest(permission(origin, PermissionRequest.RESOURCE_VIDEO_CAPTURE));
            case "microphone" -> chrome.onPermissionRequest(permission(origin, PermissionRequest.RESOURCE_AUDIO_CAPTURE));
            case "location" -> chrome.onGeolocationPermissionsShowPrompt(origin, (from, ok, kept) -> Observations.ANSWERS.add(ok));
            case "file" -> chrome.onShowFileChooser(current.view, uris -> Observations.ANSWERS.add(uris != null), new Chooser());
            case "confirm" -> chrome.onJsConfirm(current.view, origin, text, new JsResult(receiver));
            default -> chrome.onJsPrompt(current.view, origin, text, "", new JsPromptResult(receiver));
        }
    }

    @Override
    @Implementation
    protected void loadUrl(String next) {
        current = this;
        url = null;
        port = null;
        MAIN.post(() -> {
            WebViewClient client = getWebViewClient();
            Request request = new Request(next, true, false);
            if (current != this) {
                return;
            }
            if (client.shouldInterceptRequest(view, request) == null && Device.is("portal_down")) {
                client.onReceivedError(view, request, null);
                return;
            }
            url = next;
            client.onPageStarted(view, next, null);
            getWebChromeClient().onProgressChanged(view, 100);
            client.onPageFinished(view, next);
        });
    }

    @Override
    @Implementation
    protected void evaluateJavascript(String script, ValueCallback<String> callback) {
        if (callback == null) {
            return;
        }
        String result = RESULTS.entrySet().stream()
                .filter(entry -> script.contains(entry.getKey()) && !entry.getValue().isEmpty())
                .findFirst().map(entry -> entry.getValue().remove(0))
                .orElse(script.contains("readyState") ? "true" : "null");
        MAIN.post(() -> callback.onReceiveValue(result));
    }

    @Override
    @Implementation
    protected WebMessagePort[] createWebMessageChannel() {
        port = new Port();
        return new WebMessagePort[] {port, new Port()};
    }

    @Override
    @Implementation
    protected void destroy() {
        if (current == this) {
            current = null;
        }
    }

    private static PermissionRequest permission(String origin, String resource) {
        return new PermissionRequest() {
            @Override
            public Uri getOrigin() {
                return Uri.parse(origin);
            }

            @Override
            public String[] getResources() {
                return new String[] {resource};
            }

            @Override
            public void grant(String[] resources) {
                Observations.ANSWERS.add(true);
            }

            @Override
            public void deny() {
                Observations.ANSWERS.add(false);
            }
        };
    }

    private static final class Chooser extends WebChromeClient.FileChooserParams {
        @Override
        public int getMode() {
            return MODE_OPEN;
        }

        @Override
        public String[] getAcceptTypes() {
            return new String[0];
        }

        @Override
        public boolean isCaptureEnabled() {
            return false;
        }

        @Override
        public CharSequence getTitle() {
            return null;
        }

        @Override
        public String getFilenameHint() {
            return null;
        }

        @Override
        public Intent createIntent() {
            return new Intent(Intent.ACTION_GET_CONTENT);
        }
    }
}
