package harness;

import static org.robolectric.Shadows.shadowOf;

import android.app.Activity;
import android.content.ContentProvider;
import android.content.ContentValues;
import android.database.Cursor;
import android.hardware.biometrics.BiometricPrompt;
import android.net.Uri;
import android.nfc.NdefMessage;
import android.nfc.NfcAdapter;
import android.nfc.Tag;
import android.nfc.tech.Ndef;
import android.os.CancellationSignal;
import android.print.PrintAttributes;
import android.print.PrintDocumentAdapter;
import android.print.PrintJob;
import android.print.PrintManager;
import android.provider.MediaStore;
import android.system.Os;
import android.webkit.JsResult;
import android.webkit.ServiceWorkerClient;
import android.webkit.ServiceWorkerController;
import android.webkit.ServiceWorkerWebSettings;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.FileDescriptor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.robolectric.annotation.Implementation;
import org.robolectric.annotation.Implements;
import org.robolectric.shadow.api.Shadow;
import org.robolectric.shadows.ShadowNfcAdapter;
import org.robolectric.util.ReflectionHelpers;
import org.robolectric.util.ReflectionHelpers.ClassParameter;

/** The small parts of Android that Robolectric lacks. */
public final class Services {
    private Services() {}

    /** Creates an object whose constructor is hidden, and differs between versions. */
    static <T> T allocate(Class<T> type) {
        Class<?> owner = ReflectionHelpers.loadClass(Services.class.getClassLoader(), "sun.misc.Unsafe");
        Object unsafe = ReflectionHelpers.getStaticField(owner, "theUnsafe");
        return ReflectionHelpers.callInstanceMethod(unsafe, "allocateInstance", ClassParameter.from(Class.class, type));
    }

    @Implements(BiometricPrompt.class)
    public static class Biometrics {
        static BiometricPrompt.AuthenticationCallback pending;

        @Implementation
        protected void authenticate(CancellationSignal signal, Executor executor,
                BiometricPrompt.AuthenticationCallback callback) {
            pending = callback;
            signal.setOnCancelListener(() -> pending = null);
        }
    }

    /** Robolectric cannot open a directory, which DataKey does to sync it. */
    @Implements(Os.class)
    public static class FileSystem {
        @Implementation
        protected static FileDescriptor open(String path, int flags, int mode) {
            Rules.check(new File(path).isDirectory(), "Os.open of a file");
            return new FileDescriptor();
        }

        @Implementation
        protected static void fsync(FileDescriptor descriptor) {}

        @Implementation
        protected static void close(FileDescriptor descriptor) {}

        @Implementation
        protected static void rename(String from, String to) throws IOException {
            Files.move(Path.of(from), Path.of(to));
        }
    }

    /** Replaces Robolectric's shadow, which keeps a cancellation from the result's receiver. */
    @Implements(JsResult.class)
    public static class DialogResults {}

    @Implements(NfcAdapter.class)
    public static class Nfc extends ShadowNfcAdapter {
        static boolean polls = true;

        @Implementation(minSdk = 35)
        protected void setDiscoveryTechnology(Activity activity, int poll, int listen) {
            Rules.check(!isInReaderMode(), "setDiscoveryTechnology in reader mode");
            polls = poll != 0;
        }

        @Implementation(minSdk = 35)
        protected void resetDiscoveryTechnology(Activity activity) {
            polls = true;
        }
    }

    @Implements(Ndef.class)
    public static class NfcTag {
        static NdefMessage message;

        @Implementation
        protected static Ndef get(Tag tag) {
            return Shadow.newInstance(Ndef.class, new Class<?>[] {Tag.class}, new Object[] {tag});
        }

        @Implementation
        protected void __constructor__(Tag tag) {}

        @Implementation
        protected NdefMessage getCachedNdefMessage() {
            return message;
        }
    }

    @Implements(PrintManager.class)
    public static class Printing {
        @Implementation
        protected PrintJob print(String name, PrintDocumentAdapter adapter, PrintAttributes attributes) {
            Rules.count("print");
            return null;
        }
    }

    @Implements(ServiceWorkerController.class)
    public static class ServiceWorkers {
        static ServiceWorkerClient client;

        @Implementation
        @SuppressWarnings("deprecation") // Only Android is meant to construct one.
        protected static ServiceWorkerController getInstance() {
            return new ServiceWorkerController() {
                @Override
                public ServiceWorkerWebSettings getServiceWorkerWebSettings() {
                    return null;
                }

                @Override
                public void setServiceWorkerClient(ServiceWorkerClient next) {
                    client = next;
                }
            };
        }
    }

    /** The provider behind the Downloads folder. A file counts once it is no longer pending. */
    public static final class Media extends ContentProvider {
        static final Map<String, String> SAVED = new ConcurrentHashMap<>();

        private ByteArrayOutputStream contents;

        @Override
        public boolean onCreate() {
            return true;
        }

        @Override
        public Uri insert(Uri folder, ContentValues values) {
            Uri uri = Uri.withAppendedPath(folder, values.getAsString(MediaStore.MediaColumns.DISPLAY_NAME));
            contents = new ByteArrayOutputStream();
            shadowOf(Device.app().getContentResolver()).registerOutputStream(uri, contents);
            return Device.is("storage_full") ? null : uri;
        }

        @Override
        public int update(Uri uri, ContentValues values, String selection, String[] arguments) {
            SAVED.put(uri.getLastPathSegment(), contents.toString(StandardCharsets.UTF_8));
            return 1;
        }

        @Override
        public int delete(Uri uri, String selection, String[] arguments) {
            return 0;
        }

        @Override
        public String getType(Uri uri) {
            return null;
        }

        @Override
        public Cursor query(Uri uri, String[] projection, String selection, String[] arguments, String order) {
            return null;
        }
    }
}
