"""The checks of imports.py, on small libraries that are linked for Android."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import imports

MAP = """
LIBC {
  global:
    malloc;
    just_in_time; # introduced=29
    too_new; # introduced=30
    late_on_arm; # introduced=21 introduced-arm=30
    only_arm; # arm
    for_the_system; # apex
  local:
    hidden;
};
LIBC_R { # introduced=R
  global:
    memfd_create;
} LIBC;
LIBC_PRIVATE {
  global:
    internal;
} LIBC;
"""
ARM64, ARM, X86_64 = "aarch64-linux-android29", "armv7-linux-androideabi29", "x86_64-linux-android29"


class ImportsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.java = self.dir / "Native.java"
        self.java.write_text("/** The native node (JNI). */ static native byte[] call(String a);")

    def link(self, symbol: str, *flags: str, target: str = ARM64) -> Path:
        def compile_c(source: str) -> None:
            command = ["clang", f"--target={target}", "-fPIC", "-c", "-xc", "-", "-o", "a.o"]
            subprocess.run(command, input=source, text=True, cwd=self.dir, check=True)

        def link_as(name: str, *arguments: str) -> None:
            command = ["ld.lld", "-shared", "a.o", "-o", name, "-soname", name, *arguments]
            subprocess.run(command, cwd=self.dir, check=True)

        compile_c(
            f'extern int imported __asm__("{symbol}"), optional __attribute__((weak));'
            "int *used[] = {&imported, &optional};"
            '__asm__(".text\\n.globl Java_org_hundi_Native_call\\nJava_org_hundi_Native_call: nop");'
        )
        system = [f"{name}.so" for name in imports.SYSTEM_LIBRARIES]
        for name in system:
            link_as(name)
        link_as("app.so", *system, "-znow", "-zmax-page-size=16384", *flags)
        return self.dir / "app.so"

    def assert_refused(self, library: Path, message: str) -> None:
        command = [sys.executable, imports.__file__, "check", self.java, library]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, 1)
        self.assertIn(message, result.stderr)

    def test_known_and_weak_imports_pass(self) -> None:
        for target in ARM64, ARM, X86_64:
            self.assertEqual(imports.check(self.link("malloc", target=target), self.java), [])

    def test_unknown_and_too_new_imports_fail(self) -> None:
        for target in ARM64, ARM, X86_64:
            for symbol in "no_such_function", "memfd_create":
                self.assert_refused(self.link(symbol, target=target), f"API 29: {symbol};")

    def test_missing_jni_export_fails(self) -> None:
        self.java.write_text("static native void call(); static native void stop();")
        self.assert_refused(self.link("malloc"), "Java_org_hundi_Native_stop is not exported")

    def test_wrong_link_options_fail(self) -> None:
        for flag, message in [
            ("-zmax-page-size=4096", "16 KB"),
            ("-znorelro", "RELRO"),
            ("-zlazy", "immediate binding"),
            ("--hash-style=sysv", "GNU hash"),
            ("-zexecstack", "executable stack"),
        ]:
            self.assert_refused(self.link("malloc", flag), message)

    def test_maps_yield_only_public_symbols_of_api_29(self) -> None:
        self.assertEqual(imports.parse_map(MAP, "arm64"), {"malloc", "just_in_time", "late_on_arm"})
        self.assertEqual(imports.parse_map(MAP, "arm"), {"malloc", "just_in_time", "only_arm"})
        self.assertEqual(imports.parse_map(MAP, "x86_64"), {"malloc", "just_in_time", "late_on_arm"})

    def test_update_lists_only_verified_symbols(self) -> None:
        for name in imports.SYSTEM_LIBRARIES:
            (self.dir / f"{name}.map.txt").write_text(MAP)
        path = self.dir / "imports.txt"
        path.write_text("only_arm arm\n")
        for symbol, problems in ("malloc", 0), ("too_new", 1), ("no_such_function", 1):
            library = imports.Library(self.link(symbol))
            self.assertEqual(len(imports.update(path, self.dir, [library])), problems)
            self.assertEqual(imports.read_list(path), {"arm64": {"malloc"}, "arm": {"only_arm"}, "x86_64": set()})
