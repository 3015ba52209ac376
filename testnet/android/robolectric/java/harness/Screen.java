package harness;

import static org.robolectric.Shadows.shadowOf;

import android.app.Activity;
import android.app.PendingIntent;
import android.content.Intent;
import android.graphics.Bitmap;
import android.graphics.Canvas;
import android.hardware.biometrics.BiometricPrompt;
import android.net.Uri;
import android.nfc.NdefMessage;
import android.nfc.NdefRecord;
import android.nfc.NfcAdapter;
import android.os.Parcelable;
import android.view.InputDevice;
import android.view.MotionEvent;
import android.view.View;
import android.view.ViewGroup;
import android.widget.Button;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.HexFormat;
import org.hundi.StorageActivity;
import org.hundi.TagService;
import org.hundi.WalletActivity;
import org.robolectric.Robolectric;
import org.robolectric.android.controller.ActivityController;
import org.robolectric.shadows.ShadowNfcAdapter;

/** The owner's hands: opening and leaving the app, touches, system dialogs and NFC. */
public final class Screen {
    static ActivityController<WalletActivity> wallet;

    private static boolean visible;

    private Screen() {}

    static boolean isVisible() {
        return visible;
    }

    /** Opens the wallet from the launcher, with a link, or with shared text. */
    public static void launch(String link, String shared) {
        Intent intent = link != null ? new Intent(Intent.ACTION_VIEW, Uri.parse(link))
                : shared != null ? new Intent(Intent.ACTION_SEND).putExtra(Intent.EXTRA_TEXT, shared)
                : new Intent(Intent.ACTION_MAIN);
        Device.setScreenOn(true);
        if (wallet == null || wallet.get().isFinishing()) {
            wallet = Robolectric.buildActivity(WalletActivity.class, intent).setup();
        } else if (visible) {
            wallet.pause().newIntent(intent).resume();
        } else {
            wallet.restart().newIntent(intent).resume();
        }
        visible = true;
        wallet.windowFocusChanged(true);
    }

    public static void switchOff() {
        if (visible) {
            wallet.pause().stop();
        }
        visible = false;
        Device.setScreenOn(false);
    }

    public static void swipeAway() {
        switchOff();
        wallet.destroy();
        wallet = null;
    }

    public static void openStorageSettings() {
        Robolectric.buildActivity(StorageActivity.class).setup();
    }

    @SuppressWarnings("deprecation") // The manifest opts out of its replacement.
    public static void back() {
        wallet.get().onBackPressed();
    }

    public static void trimMemory(int level) {
        wallet.get().onTrimMemory(level);
    }

    /** Presses a button of the app's own dialog or message. */
    public static void press(String label) {
        Observations.views().stream()
                .filter(view -> view instanceof Button button && label.contentEquals(button.getText()))
                .findFirst().orElseThrow().performClick();
    }

    /** Returns whether a touch in the lower half reaches the page. */
    public static boolean touch(boolean obscured) {
        MotionEvent.PointerCoords position = new MotionEvent.PointerCoords();
        position.x = 100;
        position.y = 1_000;
        MotionEvent event = MotionEvent.obtain(0, 0, MotionEvent.ACTION_DOWN, 1,
                new MotionEvent.PointerProperties[] {new MotionEvent.PointerProperties()},
                new MotionEvent.PointerCoords[] {position}, 0, 0, 1, 1, 0, 0, InputDevice.SOURCE_TOUCHSCREEN,
                obscured ? MotionEvent.FLAG_WINDOW_IS_OBSCURED : 0);
        ViewGroup content = wallet.get().findViewById(android.R.id.content);
        return content.getChildAt(0).onFilterTouchEventForSecurity(event);
    }

    /** Closes the permission dialog. The test has set the outcome before. */
    public static void closePermissionDialog() {
        shadowOf(wallet.get()).internalCallDispatchActivityResult("@android:requestPermissions:", 0, Activity.RESULT_OK, null);
    }

    /** Returns from another app's screen. */
    public static void finishActivity(int request, boolean ok, String uri) {
        Intent data = uri == null ? null : new Intent().setData(Uri.parse(uri));
        shadowOf(wallet.get()).internalCallDispatchActivityResult(null, request, ok ? Activity.RESULT_OK : Activity.RESULT_CANCELED, data);
    }

    /** Ends the fingerprint prompt with an error code, or 0 for success. */
    public static void finishBiometrics(int error) {
        BiometricPrompt.AuthenticationCallback callback = Services.Biometrics.pending;
        Services.Biometrics.pending = null;
        if (error == 0) {
            callback.onAuthenticationSucceeded(null);
        } else {
            callback.onAuthenticationError(error, "");
        }
    }

    /** Touches a tag or another phone that offers a link or a text. */
    public static void tap(String text) throws PendingIntent.CanceledException {
        NdefRecord record = text.startsWith("http") ? NdefRecord.createUri(text) : NdefRecord.createTextRecord("en", text);
        Services.NfcTag.message = new NdefMessage(record);
        ShadowNfcAdapter adapter = shadowOf(NfcAdapter.getDefaultAdapter(Device.app()));
        if (adapter.isInReaderMode()) {
            adapter.dispatchTagDiscovered(ShadowNfcAdapter.createMockTag());
        } else if (Services.Nfc.polls) {
            Intent found = new Intent().putExtra(NfcAdapter.EXTRA_NDEF_MESSAGES, new Parcelable[] {Services.NfcTag.message});
            adapter.getIntent().send(Device.app(), 0, found);
        }
    }

    /** Another phone reads this one. */
    public static String apdu(String command) {
        TagService service = Robolectric.setupService(TagService.class);
        return HexFormat.of().formatHex(service.processCommandApdu(HexFormat.of().parseHex(command), null));
    }

    /** Draws the app's dialog if there is one, else its window. The page itself stays blank. */
    public static void screenshot(String path) throws IOException {
        View root = Observations.views().get(0);
        Bitmap bitmap = Bitmap.createBitmap(root.getWidth(), root.getHeight(), Bitmap.Config.ARGB_8888);
        root.draw(new Canvas(bitmap));
        try (OutputStream output = new FileOutputStream(path)) {
            bitmap.compress(Bitmap.CompressFormat.PNG, 100, output);
        }
    }
}
