package org.hundi;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/** The unencrypted copies that other apps read after a share. Every method blocks. */
final class SharedFiles {
    /** Android does not say when the other app has read a file, so the owner gets this long to choose one and send it. */
    static final long KEEP_MS = TimeUnit.MINUTES.toMillis(15);

    private SharedFiles() {}

    /** Stores a copy, and returns its random name. */
    static String add(File directory, byte[] bytes) throws IOException {
        String id = UUID.randomUUID().toString();
        Files.write(Files.createDirectories(directory.toPath()).resolve(id), bytes);
        return id;
    }

    /** Returns whether any copy is left. One that a wrong clock has dated in the future counts as expired. */
    static boolean deleteExpired(File directory, long nowMs) {
        File[] files = directory.listFiles();
        boolean anyLeft = false;
        for (File file : files == null ? new File[0] : files) {
            anyLeft |= Math.abs(nowMs - file.lastModified()) < KEEP_MS || !file.delete();
        }
        return anyLeft;
    }
}
