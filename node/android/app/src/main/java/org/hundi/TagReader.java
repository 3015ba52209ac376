package org.hundi;

import android.app.Activity;
import android.app.PendingIntent;
import android.content.BroadcastReceiver;
import android.content.ComponentName;
import android.content.Context;
import android.content.Intent;
import android.content.pm.PackageManager;
import android.net.Uri;
import android.nfc.NdefMessage;
import android.nfc.NdefRecord;
import android.nfc.NfcAdapter;
import android.nfc.Tag;
import android.nfc.cardemulation.CardEmulation;
import android.nfc.tech.Ndef;
import android.os.Build;
import android.os.Parcelable;
import android.util.Log;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Reads NDEF tags while the wallet is in the foreground. Two phones that both poll and emulate a card may pick the wrong
 * roles, so a phone that offers nothing is only a reader, and from Android 15 one that offers a code is only a card.
 * Earlier versions cannot stop polling. They use foreground dispatch, to a receiver: an activity intent would pause the
 * wallet during the tap.
 */
public final class TagReader extends BroadcastReceiver {
    enum Role { NONE, READER, CARD }

    /** PendingIntent.FLAG_MUTABLE: the NFC service adds the tag to the intent. */
    private static final int MUTABLE = 1 << 25;
    /** NfcAdapter.FLAG_READER_DISABLE and FLAG_LISTEN_KEEP. */
    private static final int POLL_NOTHING = 0;
    private static final int KEEP_LISTENING = 1 << 31;
    private static final int ALL_TAGS = NfcAdapter.FLAG_READER_NFC_A | NfcAdapter.FLAG_READER_NFC_B
            | NfcAdapter.FLAG_READER_NFC_F | NfcAdapter.FLAG_READER_NFC_V;
    private static final int TEXT_UTF16 = 0x80;
    private static final int TEXT_LANGUAGE_LENGTH = 0x3f;

    /** Returns "on", "off" or "none". */
    static String state(Context context) {
        try {
            NfcAdapter adapter = NfcAdapter.getDefaultAdapter(context);
            if (adapter == null) {
                return "none";
            }
            return adapter.isEnabled() ? "on" : "off";
        } catch (RuntimeException error) {
            return "none";
        }
    }

    /** Leaves the previous role and takes the next. The activity must be resumed. */
    static void changeRole(Activity activity, Role previous, Role next) {
        try {
            NfcAdapter adapter = NfcAdapter.getDefaultAdapter(activity);
            if (adapter == null) {
                return;
            }
            if (previous == Role.READER && next != previous) {
                adapter.disableReaderMode(activity);
            } else if (previous == Role.CARD && next != previous) {
                leaveCard(activity, adapter);
            }
            if (next == Role.READER) {
                becomeReader(activity, adapter);
            } else if (next == Role.CARD) {
                becomeCard(activity, adapter);
            }
        } catch (ReflectiveOperationException | RuntimeException error) {
            Log.w(App.TAG, "The NFC service failed", error);
        }
    }

    @Override
    public void onReceive(Context context, Intent intent) {
        Parcelable[] messages = intent.getParcelableArrayExtra(NfcAdapter.EXTRA_NDEF_MESSAGES);
        if (messages != null && messages.length > 0 && messages[0] instanceof NdefMessage) {
            deliver(context, (NdefMessage) messages[0]);
        }
    }

    private static void becomeReader(final Activity activity, NfcAdapter adapter) {
        adapter.enableReaderMode(activity, new NfcAdapter.ReaderCallback() {
            @Override
            public void onTagDiscovered(Tag tag) {
                final Ndef ndef = Ndef.get(tag);
                App.MAIN.post(new Runnable() {
                    @Override
                    public void run() {
                        deliver(activity, ndef == null ? null : ndef.getCachedNdefMessage());
                    }
                });
            }
        }, ALL_TAGS, null);
    }

    private static void becomeCard(Activity activity, NfcAdapter adapter) throws ReflectiveOperationException {
        Intent intent = new Intent(activity, TagReader.class).addFlags(Intent.FLAG_RECEIVER_FOREGROUND);
        int flags = Build.VERSION.SDK_INT >= App.ANDROID_12 ? MUTABLE : 0;
        adapter.enableForegroundDispatch(activity, PendingIntent.getBroadcast(activity, 0, intent, flags), null, null);
        if (!emulatesCards(activity)) {
            return;
        }
        CardEmulation.getInstance(adapter).setPreferredService(activity, new ComponentName(activity, TagService.class));
        if (Build.VERSION.SDK_INT >= App.ANDROID_15) {
            NfcAdapter.class.getMethod("setDiscoveryTechnology", Activity.class, int.class, int.class)
                    .invoke(adapter, activity, POLL_NOTHING, KEEP_LISTENING);
        }
    }

    private static void leaveCard(Activity activity, NfcAdapter adapter) throws ReflectiveOperationException {
        adapter.disableForegroundDispatch(activity);
        if (!emulatesCards(activity)) {
            return;
        }
        CardEmulation.getInstance(adapter).unsetPreferredService(activity);
        if (Build.VERSION.SDK_INT >= App.ANDROID_15) {
            NfcAdapter.class.getMethod("resetDiscoveryTechnology", Activity.class).invoke(adapter, activity);
        }
    }

    private static boolean emulatesCards(Context context) {
        return context.getPackageManager().hasSystemFeature(PackageManager.FEATURE_NFC_HOST_CARD_EMULATION);
    }

    private static void deliver(Context context, NdefMessage message) {
        WalletActivity wallet = App.of(context).visibleWallet;
        if (wallet == null || message == null) {
            return;
        }
        for (NdefRecord record : message.getRecords()) {
            String text = decode(record);
            if (!text.isEmpty()) {
                wallet.onScanned(text);
                return;
            }
        }
    }

    private static String decode(NdefRecord record) {
        byte[] payload = record.getPayload();
        boolean wellKnown = record.getTnf() == NdefRecord.TNF_WELL_KNOWN && payload.length > 0;
        if (wellKnown && Arrays.equals(record.getType(), NdefRecord.RTD_TEXT)) {
            int start = Math.min(1 + (payload[0] & TEXT_LANGUAGE_LENGTH), payload.length);
            Charset charset = (payload[0] & TEXT_UTF16) == 0 ? StandardCharsets.UTF_8 : StandardCharsets.UTF_16;
            return new String(payload, start, payload.length - start, charset);
        }
        Uri uri = wellKnown || record.getTnf() == NdefRecord.TNF_ABSOLUTE_URI ? record.toUri() : null;
        // toUri puts the scheme in lower case.
        return uri == null ? "" : uri.toString().replaceFirst("^hundi:", "HUNDI:");
    }
}
