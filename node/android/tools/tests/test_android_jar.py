"""The generated android.jar accepts the Java of API 29, and nothing newer."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

JAR = Path(os.environ["TOOLS"]) / "android/android.jar"


def compiler_errors(body: str) -> str:
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "A.java").write_text(f"class A {{ void run() {{ {body} }} }}")
        command = ["javac", "-source", "8", "-target", "8", "-Xlint:-options", "-bootclasspath", JAR, "A.java"]
        return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False).stderr


class AndroidJarTest(unittest.TestCase):
    def test_generics_constants_enums_and_varargs_compile(self) -> None:
        body = """
            String first = java.util.Arrays.asList("a", "b").get(0);
            byte fitsOnlyIfConstant = android.os.Build.VERSION_CODES.Q == 29 ? 0 : 1000;
            switch (Thread.State.values()[0]) { case NEW: break; }
        """
        self.assertEqual(compiler_errors(body), "")

    def test_newer_api_does_not_compile(self) -> None:
        body = 'java.util.List.of("a"); int level = android.os.Build.VERSION_CODES.R;'
        self.assertIn("2 errors", compiler_errors(body))
