package org.hundi;

import android.content.ClipData;
import android.content.ClipboardManager;
import android.content.ComponentName;
import android.content.Intent;
import android.net.Uri;
import android.os.PersistableBundle;
import android.util.Log;
import android.view.WindowManager;
import android.webkit.WebView;
import java.io.IOException;
import java.util.Base64;
import org.json.JSONObject;

/** Performs the page's {@code host:} actions, on the main thread. */
final class HostActions implements Bridge.Host {
    /** ClipDescription.EXTRA_IS_SENSITIVE: hides a copied voucher from the clipboard preview. */
    private static final String SENSITIVE = "android.content.extra.IS_SENSITIVE";

    private final WalletActivity activity;
    private final WebView view;
    private final Unlock unlock;

    HostActions(WalletActivity activity, WebView view) {
        this.activity = activity;
        this.view = view;
        unlock = new Unlock(activity);
    }

    @Override
    public void handle(String text, Bridge.Page page) {
        JSONObject request = Json.parse(text);
        Reply reply = new Reply(request.opt("id"), page);
        try {
            perform(request, reply);
        } catch (RuntimeException error) {
            Log.w(App.TAG, "A host action failed", error);
            reply.refuse("failed", "Android could not perform the action");
        }
    }

    /** Undoes what the closing document has set, including the text that the NFC tag offers. */
    void reset() {
        unlock.cancel();
        activity.resetWindow();
        activity.setOffering(false);
        App.BACKGROUND.execute(new Runnable() {
            @Override
            public void run() {
                App.of(activity).node.call("/app/nfc", Json.object("text", JSONObject.NULL));
            }
        });
    }

    private void perform(JSONObject request, Reply reply) {
        switch (Json.text(request, "action")) {
            case "unlock":
                unlock.prompt(Json.text(request, "title"), reply);
                break;
            case "speak":
                App.of(activity).speech.speak(Json.text(request, "text"), Json.text(request, "language"), reply);
                break;
            case "share":
                share(request, reply);
                break;
            case "fix":
                new Fix(activity, reply).start(Json.text(request, "problem"));
                break;
            case "copy":
                copy(Json.text(request, "text"));
                reply.done();
                break;
            case "leave":
                activity.moveTaskToBack(true);
                reply.done();
                break;
            case "print":
                activity.print(view);
                reply.done();
                break;
            case "offer":
                activity.setOffering(request.optBoolean("on"));
                reply.done();
                break;
            case "secure":
                setFlag(WindowManager.LayoutParams.FLAG_SECURE, request.optBoolean("on", true));
                reply.done();
                break;
            case "awake":
                setFlag(WindowManager.LayoutParams.FLAG_KEEP_SCREEN_ON, request.optBoolean("on"));
                reply.done();
                break;
            default:
                reply.refuse("unsupported", "unknown action");
        }
    }

    private void setFlag(int flag, boolean on) {
        activity.getWindow().setFlags(on ? flag : 0, flag);
    }

    private void copy(String text) {
        PersistableBundle extras = new PersistableBundle();
        extras.putBoolean(SENSITIVE, true);
        ClipData clip = ClipData.newPlainText("", text);
        clip.getDescription().setExtras(extras);
        activity.getSystemService(ClipboardManager.class).setPrimaryClip(clip);
    }

    private void share(final JSONObject request, final Reply reply) {
        App.BACKGROUND.execute(new Runnable() {
            @Override
            public void run() {
                try {
                    showChooser(shareIntent(request), reply);
                } catch (IOException | IllegalArgumentException error) {
                    reply.refuse("failed", "the file could not be prepared");
                }
            }
        });
    }

    private Intent shareIntent(JSONObject request) throws IOException {
        Intent intent = new Intent(Intent.ACTION_SEND).setType("text/plain");
        if (!request.isNull("text")) {
            intent.putExtra(Intent.EXTRA_TEXT, Json.text(request, "text"));
        }
        if (!request.isNull("base64")) {
            String name = Json.text(request, "name");
            String type = Json.text(request, "type");
            Uri uri = ShareProvider.publish(activity, name, Base64.getDecoder().decode(Json.text(request, "base64")));
            intent.setTypeAndNormalize(type.isEmpty() ? ShareProvider.typeOf(name) : type);
            intent.putExtra(Intent.EXTRA_STREAM, uri);
            intent.setClipData(ClipData.newRawUri("", uri));
            intent.addFlags(Intent.FLAG_GRANT_READ_URI_PERMISSION);
        }
        return intent;
    }

    private void showChooser(Intent intent, final Reply reply) {
        ComponentName[] self = {activity.getComponentName()};
        final Intent chooser = Intent.createChooser(intent, null).putExtra(Intent.EXTRA_EXCLUDE_COMPONENTS, self);
        App.MAIN.post(new Runnable() {
            @Override
            public void run() {
                if (activity.prompts.launch(chooser)) {
                    reply.done();
                } else {
                    reply.refuse("failed", "the share sheet could not be opened");
                }
            }
        });
    }
}
