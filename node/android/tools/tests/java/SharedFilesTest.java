package org.hundi;

import java.io.File;
import java.io.IOException;
import java.util.List;

/** A shared file stays for 15 minutes, and no longer if the clock goes back. */
final class SharedFilesTest {
    private static final long NOW_MS = 1_800_000_000_000L;

    public static void main(String[] arguments) throws IOException {
        File directory = new File(arguments[0], "share");
        assert !SharedFiles.deleteExpired(directory, NOW_MS);

        String recent = add(directory, 14);
        add(directory, 15);
        add(directory, -60);
        assert SharedFiles.deleteExpired(directory, NOW_MS);
        assert List.of(directory.list()).equals(List.of(recent));
        assert !SharedFiles.deleteExpired(directory, NOW_MS + 60_000);
        assert directory.list().length == 0;
    }

    private static String add(File directory, long minutesAgo) throws IOException {
        String id = SharedFiles.add(directory, new byte[] {1});
        assert new File(directory, id).setLastModified(NOW_MS - minutesAgo * 60_000);
        return id;
    }
}
