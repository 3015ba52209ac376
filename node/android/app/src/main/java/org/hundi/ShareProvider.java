package org.hundi;

import android.content.ContentProvider;
import android.content.ContentValues;
import android.content.Context;
import android.database.Cursor;
import android.database.MatrixCursor;
import android.net.Uri;
import android.os.ParcelFileDescriptor;
import android.provider.OpenableColumns;
import android.webkit.MimeTypeMap;
import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;

/** Lets the app chosen in the share sheet read one file, at {@code content://AUTHORITY/RANDOM_ID/NAME}. */
public final class ShareProvider extends ContentProvider {
    static final String BINARY = "application/octet-stream";

    private static final Pattern ID = Pattern.compile("[0-9a-f-]{36}");
    private static final String[] COLUMNS = {OpenableColumns.DISPLAY_NAME, OpenableColumns.SIZE};
    private static final long RETRY_MS = 60_000;
    private static final AtomicBoolean RETRY_PENDING = new AtomicBoolean();

    static String authority(Context context) {
        return context.getPackageName() + ".share";
    }

    static String safeName(String name) {
        String safe = name.replaceAll("[^\\p{L}\\p{M}\\p{N} ._-]", "_").replaceFirst("^\\.+", "");
        return safe.isEmpty() ? "hundi" : safe;
    }

    static String typeOf(String name) {
        String extension = name.substring(name.lastIndexOf('.') + 1).toLowerCase(Locale.ROOT);
        return Objects.toString(MimeTypeMap.getSingleton().getMimeTypeFromExtension(extension), BINARY);
    }

    /** Deletes expired files in the background, and repeats that until none is left. */
    static void cleanUp(Context context) {
        final Context app = context.getApplicationContext();
        App.BACKGROUND.execute(new Runnable() {
            @Override
            public void run() {
                if (SharedFiles.deleteExpired(directory(app), System.currentTimeMillis())
                        && !RETRY_PENDING.getAndSet(true)) {
                    cleanUpLater(app);
                }
            }
        });
    }

    private static void cleanUpLater(final Context app) {
        App.MAIN.postDelayed(new Runnable() {
            @Override
            public void run() {
                RETRY_PENDING.set(false);
                cleanUp(app);
            }
        }, RETRY_MS);
    }

    /** Stores a file for sharing, until it expires. Blocks. */
    static Uri publish(Context context, String name, byte[] bytes) throws IOException {
        String id;
        try {
            id = SharedFiles.add(directory(context), bytes);
        } finally {
            cleanUp(context);
        }
        return Uri.parse("content://" + authority(context) + "/" + id + "/" + Uri.encode(safeName(name)));
    }

    @Override
    public boolean onCreate() {
        return true;
    }

    @Override
    public ParcelFileDescriptor openFile(Uri uri, String mode) throws FileNotFoundException {
        File file = find(uri);
        if (file == null || !"r".equals(mode)) {
            throw new FileNotFoundException("No such readable file");
        }
        return ParcelFileDescriptor.open(file, ParcelFileDescriptor.MODE_READ_ONLY);
    }

    @Override
    public Cursor query(Uri uri, String[] projection, String selection, String[] arguments, String order) {
        MatrixCursor cursor = new MatrixCursor(projection == null ? COLUMNS : projection);
        File file = find(uri);
        if (file != null) {
            cursor.newRow()
                    .add(OpenableColumns.DISPLAY_NAME, uri.getLastPathSegment())
                    .add(OpenableColumns.SIZE, file.length());
        }
        return cursor;
    }

    @Override
    public String getType(Uri uri) {
        return typeOf(String.valueOf(uri.getLastPathSegment()));
    }

    @Override
    public Uri insert(Uri uri, ContentValues values) {
        throw new UnsupportedOperationException("Shared files are read-only");
    }

    @Override
    public int update(Uri uri, ContentValues values, String selection, String[] arguments) {
        return 0;
    }

    @Override
    public int delete(Uri uri, String selection, String[] arguments) {
        return 0;
    }

    private static File directory(Context context) {
        return new File(context.getCacheDir(), "share");
    }

    private File find(Uri uri) {
        List<String> segments = uri.getPathSegments();
        if (segments.size() != 2 || !ID.matcher(segments.get(0)).matches()) {
            return null;
        }
        File file = new File(directory(getContext()), segments.get(0));
        return file.isFile() ? file : null;
    }
}
