"""build.sh refuses bad input before it compiles anything."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).parents[2] / "build.sh"
BANK = "--bank-url=https://pay.example.org"
PASSWORD = "two words & more"


class BuildTest(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = self.enterContext(tempfile.TemporaryDirectory(prefix="with space"))

    def run_command(self, *command: str, password: str = PASSWORD) -> subprocess.CompletedProcess[str]:
        env = {**os.environ, "CARGO_TARGET_DIR": self.dir, "HUNDI_KEYSTORE_PASSWORD": password}
        return subprocess.run(
            command, cwd=self.dir, env=env, input="", capture_output=True, text=True, check=False
        )

    def assert_refused(self, message: str, *arguments: str, password: str = PASSWORD) -> None:
        result = self.run_command("bash", str(SCRIPT), "--profile=dev", *arguments, password=password)
        self.assertIn(message, result.stderr)
        self.assertEqual((result.returncode, result.stdout), (1, ""))

    def test_help_fits_80_columns(self) -> None:
        lines = self.run_command("bash", str(SCRIPT), "--help").stdout.splitlines()
        self.assertLessEqual(max(map(len, lines)), 80)

    def test_bad_options(self) -> None:
        self.assert_refused("--bank-url is required")
        self.assert_refused("no signing key", BANK)
        for option, message in [
            ("--bank-url=http://pay.example.org", "Use https"),
            ("--keystore=a", "Choose one"),
            ("--colour", "unknown option"),
            ("--name", "needs a value"),
            ("--name=a\nb", "one line"),
            ("--app-id=my-bank", "org.example.pay"),
            ("--version-code=2100000001", "whole number"),
            ("--abi=x86", "arm64, armv7 and x86_64"),
            ("--abi=x86_64,", "separated by commas"),
            ("--profile=fast", "no profile"),
            (f"--out={SCRIPT}", "cannot write"),
        ]:
            with self.subTest(option):
                self.assert_refused(message, BANK, "--debug-key", option)

    def test_every_spelling_of_the_abis_is_accepted(self) -> None:
        for abis in "x86_64", "arm64-v8a,armeabi-v7a", "x86_64,armv7,arm64":
            with self.subTest(abis):
                # The profile is checked after the ABIs.
                self.assert_refused("no profile", BANK, "--debug-key", f"--abi={abis}", "--profile=fast")

    def test_bad_keys(self) -> None:
        arguments = BANK, "--keystore", "bank key.p12"
        self.assert_refused("cannot read the keystore", *arguments)
        self.assert_refused("not a usable keystore", BANK, f"--keystore={SCRIPT}")
        store = "-keystore", "bank key.p12", "-storepass:env", "HUNDI_KEYSTORE_PASSWORD"
        for alias in "one", "two":
            key = "-alias", alias, "-keyalg", "EC", "-dname", "CN=test"
            self.run_command("keytool", "-genkeypair", *store, *key).check_returncode()
        self.assert_refused("Set HUNDI_KEYSTORE_PASSWORD", *arguments, password="")
        self.assert_refused("wrong password", *arguments, password="mistyped")
        self.assert_refused("--key-alias: one, two", *arguments)
        self.assert_refused("has no key 'three'", *arguments, "--key-alias=three")
