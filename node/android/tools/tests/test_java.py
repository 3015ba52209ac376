"""Runs the app's link parser, shared files and data key in a desktop JVM. The cases are in java/."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).parent
APP = HERE.parents[1] / "app/src/main/java/org/hundi"

# The classes that DataKey loads when its file exists. Those of android.jar have no code.
DATA_KEY_FAKES = {
    "org.hundi.App": 'static final String TAG = "test";',
    "android.content.Context": """
        public abstract java.io.File getNoBackupFilesDir();
        public abstract android.content.pm.PackageManager getPackageManager();""",
    "android.content.pm.PackageManager": """
        public static final String FEATURE_STRONGBOX_KEYSTORE = "";
        public abstract boolean hasSystemFeature(String name);""",
    "android.system.ErrnoException extends Exception": "private static final long serialVersionUID = 1;",
    "android.os.SystemClock": "public static void sleep(long ms) {}",
    "android.util.Log": "public static void w(String tag, String text, Throwable error) {}",
    "android.system.OsConstants": "public static final int O_RDONLY = 0;",
    "android.system.Os": """
        public static java.io.FileDescriptor open(String path, int flags, int mode) { return null; }
        public static void fsync(java.io.FileDescriptor file) {}
        public static void close(java.io.FileDescriptor file) {}
        public static void rename(String from, String to) { throw new AssertionError("replaced " + to); }""",
}


class JavaTest(unittest.TestCase):
    def run_cases(self, subject: str, fakes: dict[str, str]) -> None:
        work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for qualified, members in fakes.items():
            package, name = qualified.rsplit(".", 1)
            source = f"package {package}; public abstract class {name} {{ {members} }}"
            (work / f"{name.split()[0]}.java").write_text(source)
        classpath = f"{work}:{os.environ['TOOLS']}/android/android.jar"
        sources = APP / f"{subject}.java", HERE / f"java/{subject}Test.java", *work.glob("*.java")
        subprocess.run(["javac", "-Xlint:all", "-Werror", "-cp", classpath, "-d", work, *sources], check=True)
        subprocess.run(["java", "-ea", "-cp", classpath, f"org.hundi.{subject}Test", work], check=True)

    def test_links(self) -> None:
        self.run_cases("Links", {})

    def test_shared_files_are_deleted_after_15_minutes(self) -> None:
        self.run_cases("SharedFiles", {})

    def test_an_existing_data_key_is_never_replaced(self) -> None:
        self.run_cases("DataKey", DATA_KEY_FAKES)
