package org.hundi;

import android.app.Application;
import android.content.Context;
import android.content.pm.PackageInfo;
import android.content.pm.PackageManager;
import android.os.Bundle;
import android.os.Handler;
import android.os.Looper;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.json.JSONObject;

/** Holds the objects that live as long as the process, and delivers the node's events. */
public final class App extends Application implements Bridge.Listener {
    static final String TAG = "hundi";
    static final Handler MAIN = new Handler(Looper.getMainLooper());
    static final Executor BACKGROUND = Executors.newCachedThreadPool();
    /** API levels above the one that the app is compiled against. */
    static final int ANDROID_11 = 30;
    static final int ANDROID_12 = 31;
    static final int ANDROID_13 = 33;
    static final int ANDROID_15 = 35;

    private static final String ORIGIN_KEY = "org.hundi.BANK_ORIGIN";
    private static final long NOTICE_AWAKE_MS = 500;
    /** Enough for three requests on a slow network. */
    private static final long POLL_AWAKE_MS = 5_000;

    Links links;
    Node node;
    Speech speech;
    String version;
    long versionCode;
    /** The wallet while it is visible, else null. */
    volatile WalletActivity visibleWallet;
    /** The wallet while it exists but is not visible, else null. Main thread only. */
    WalletActivity hiddenWallet;

    private Awake awake;

    static App of(Context context) {
        return (App) context.getApplicationContext();
    }

    @Override
    public void onCreate() {
        super.onCreate();
        Thread.setDefaultUncaughtExceptionHandler(new Crashes(this));
        try {
            PackageManager packages = getPackageManager();
            Bundle metaData = packages.getApplicationInfo(getPackageName(), PackageManager.GET_META_DATA).metaData;
            links = new Links(metaData.getString(ORIGIN_KEY));
            PackageInfo info = packages.getPackageInfo(getPackageName(), 0);
            version = String.valueOf(info.versionName);
            versionCode = info.getLongVersionCode();
        } catch (PackageManager.NameNotFoundException error) {
            throw new IllegalStateException(error);
        }
        awake = new Awake(this, "hundi:notice");
        node = new Node(this);
        speech = new Speech(this);
        Notifications.createChannels(this);
        ShareProvider.cleanUp(this);
    }

    @Override
    public void onEvent(final String text) {
        final JSONObject event = Json.parse(text);
        if (event.optBoolean("refresh")) {
            node.refresh();
        }
        if (event.optBoolean("awake")) {
            awake.hold(POLL_AWAKE_MS);
        } else if (event.has("awake")) {
            awake.releaseIn(NOTICE_AWAKE_MS);
        }
        if (event.has("notify")) {
            awake.hold(NOTICE_AWAKE_MS);
        }
        MAIN.post(new Runnable() {
            @Override
            public void run() {
                if (event.optBoolean("news") && visibleWallet != null) {
                    visibleWallet.postNews();
                }
                JSONObject notice = event.optJSONObject("notify");
                if (notice != null && notice.optBoolean("show")) {
                    Notifications.post(App.this, notice);
                }
                if (notice != null && notice.optBoolean("speak")) {
                    speech.speak(Json.text(notice, "title"), Json.text(notice, "language"), Reply.NONE);
                }
            }
        });
    }
}
