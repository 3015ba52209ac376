"""checklist.py: its parsers, and whole runs against a stand-in for adb. Needs chromedriver."""

import re
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from testnet.android import adb, checklist
from testnet.android.adb import Device, Failure
from testnet.android.checklist_lib.screen import Screen, Words, rupees
from testnet.android.checklist_lib.tests.fake_android import (
    MANIFEST,
    NOTIFICATION,
    FakeAndroid,
)
from testnet.android.checklist_lib.wallet import ACTIVITY, APP_ID
from testnet.android.harness import World


def getprop(sdk: int = 34, abis: str = "arm64-v8a,armeabi-v7a", booted: int = 1) -> str:
    return (
        f"[ro.build.version.release]: [9]\n[ro.build.version.sdk]: [{sdk}]\n"
        f"[ro.product.cpu.abilist]: [{abis}]\n[sys.boot_completed]: [{booted}]\n"
    )


def node(text: str, bounds: str, kind: str = "Button", package: str = APP_ID, enabled: str = "true", inner: str = "") -> str:
    attributes = f'class="android.widget.{kind}" package="{package}" enabled="{enabled}" bounds="{bounds}"'
    return f'<node text="{text}" content-desc="" {attributes}>{inner}</node>'


def screen(*nodes: str) -> Screen:
    return Screen(f"<?xml version='1.0' ?><hierarchy>{''.join(nodes)}</hierarchy>", APP_ID)


class Parsers(unittest.TestCase):
    def test_help_fits_80_columns_and_says_that_the_script_has_never_run(self) -> None:
        text = subprocess.check_output([sys.executable, "-B", checklist.__file__, "--help"], env={}, text=True)
        self.assertLessEqual(max(map(len, text.splitlines())), 80)
        self.assertIn("never run on a phone", text)

    def test_missing_adb_is_explained(self) -> None:
        done = subprocess.run([sys.executable, "-B", checklist.__file__], env={"PATH": ""}, capture_output=True, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"apt-get install adb", done.stderr)

    def test_devices_are_chosen_or_the_next_step_is_named(self) -> None:
        head = "* daemon started successfully\nList of devices attached\n"
        three = head + "a\tdevice\nb\tdevice\nc\toffline\n"
        self.assertEqual(adb.choose_serials(head + "emulator-5554\tdevice\n", []), ["emulator-5554"])
        self.assertEqual(adb.choose_serials(three, ["b", "a", "b"]), ["b", "a"])
        for listing, wanted, advice in [
            (head, [], "Start an emulator"),
            (head + "a\tunauthorized\n", [], "Allow USB debugging"),
            (head + "a\tno permissions (user in plugdev group); see [url]\n", [], "plugdev"),
            (head + "a\trecovery\n", [], "Restart it"),
            (three, [], "--serial: a, b, c"),
            (three, ["c"], "plug it in again"),
            (three, ["d"], "not attached"),
        ]:
            with self.subTest(advice), self.assertRaisesRegex(Failure, advice):
                adb.choose_serials(listing, wanted)

    def test_unsuitable_devices_are_refused(self) -> None:
        self.assertEqual(Device.describe("a", getprop(abis="x86,armeabi-v7a")).abi, "armeabi-v7a")
        self.assertEqual(Device.describe("127.0.0.1:5555", getprop(sdk=29)).sdk, 29)
        for serial, properties, advice in [
            ("a", getprop(sdk=28), "Android 9. Use Android 10"),
            ("a", getprop(abis="x86"), "x86_64 system image"),
            ("a", getprop(booted=0), "still starting"),
            ("192.0.2.7:5555", getprop(), "USB cable"),
            ("adb-a-b._adb-tls-connect._tcp", getprop(), "USB cable"),
        ]:
            with self.subTest(advice), self.assertRaisesRegex(Failure, advice):
                Device.describe(serial, properties)
        current = "  Current WebView package (name, version): ({})"
        self.assertEqual(adb.old_webview(current.format("com.google.android.webview, 74.0.3729.185")), 74)
        self.assertIsNone(adb.old_webview(current.format("com.android.webview, 105.0.1")))
        self.assertIsNone(adb.old_webview(current.format("com.huawei.webview, 14.0.2")))

    def test_an_apk_for_a_real_wallet_or_bank_is_refused(self) -> None:
        local = "http://127.0.0.1:8080"
        self.assertEqual(checklist.origin_in(MANIFEST.format(APP_ID, local)), local)
        for app_id, origin in [("org.hundi.wallet", local), (APP_ID, "https://pay.example.org")]:
            with self.assertRaisesRegex(Failure, "not for the checklist"):
                checklist.origin_in(MANIFEST.format(app_id, origin))

    def test_only_the_apps_notifications_count(self) -> None:
        records = [(APP_ID, "service", "Running"), (APP_ID + "2", "payments", "₹1"), (APP_ID, "payments", "₹15 (new)")]
        dump = "".join(NOTIFICATION.format(*it) for it in records)
        self.assertEqual(adb.notifications(dump, APP_ID, "payments"), ["₹15 (new)"])

    def test_window_flags_by_name_and_as_bits(self) -> None:
        other = "  Window #0 Window{1 u0 StatusBar}:\n    mAttrs={\n      fl=SECURE\n"
        for flags, expected in [("LAYOUT_IN_SCREEN SECURE", True), ("DIM_BEHIND", False), ("81812100", True), ("#1810100", False)]:
            dump = f"{other}  Window #1 Window{{2 u0 {ACTIVITY}}}:\n    mAttrs={{\n      fl={flags}\n      pfl=SECURE\n"
            self.assertEqual(adb.is_secure(dump, ACTIVITY), expected, flags)
        self.assertRaises(Failure, adb.is_secure, other, ACTIVITY)
        self.assertTrue(adb.is_locked("    KeyguardServiceDelegate\n      showing=true\n"))
        self.assertFalse(adb.is_locked("    KeyguardServiceDelegate\n      showing=false\n      secure=true\n"))

    def test_wake_locks_are_read_once_and_unshared(self) -> None:
        dump = """
  All partial wake locks:
  Wake lock u0a190 hundi:wake: 1m 2s 3ms (4 times) max=600 realtime
  u0a190:
    Wake lock hundi:wake: 1m 2s 3ms partial (4 times) max=600 realtime
    Wake lock hundi:radio: 20ms partial (1 times) max=50 actual=50, 40ms background partial (1 times) max=40 realtime
    Wake lock hundi:speech realtime
    Wake lock *alarm*: 20ms partial (4 times) max=10 realtime
"""
        self.assertEqual(adb.wake_locks(dump), {"hundi:wake": 62_003, "hundi:radio": 50})

    def test_only_reachable_controls_are_found(self) -> None:
        page = screen(
            node("Hidden", "[0,0][0,0]"),
            node("Disabled", "[0,0][100,40]", enabled="false"),
            node("", "[0,40][100,80]", inner=node("Pay&#160;₹12", "[10,50][90,70]", "TextView")),
            node("Covered", "[0,90][100,130]"),
            node("Back", "[0,100][100,140]"),
        )
        self.assertEqual([it for it in ("Hidden", "Disabled", "Covered", "Back") if page.control(it)], ["Back"])
        self.assertEqual(page.control(Words("en").pattern("pay-sum", sum=rupees(12))).centre, (50, 60))
        self.assertIsNone(page.shows(rupees(1)))
        self.assertTrue(screen(node("Use PIN", "[0,0][9,9]", package="com.android.systemui")).is_other_app)
        self.assertFalse(Screen("ERROR: could not get idle state.", APP_ID).is_other_app)

    def test_the_dock_covers_controls_around_its_buttons(self) -> None:
        dock = node("Back", "[16,572][120,628]"), node("Scan", "[240,572][344,628]")
        for top, bottom, is_reachable in (530, 578, True), (542, 590, False), (560, 608, False), (626, 640, False):
            page = screen(node("Nearby", f"[16,{top}][344,{bottom}]"), *dock)
            self.assertEqual([bool(page.control(it)) for it in ("Nearby", "Back", "Scan")], [is_reachable, True, True], top)

    def test_checks_with_similar_names_are_told_apart(self) -> None:
        text = "Bluetooth ✓ Passed on A device by Bluetooth✕ Failed 0 nearby"
        self.assertEqual(Words("en").checks(text), {"bluetooth": True, "bluetooth-peer": False})


class Run(unittest.TestCase):
    def setUp(self) -> None:
        self.android = FakeAndroid(self.enterContext(World(self.id())))

    def assert_run(self, status: int, results: dict[str, str], *options: str, **hooks) -> str:
        """Also checks that the devices are left as they were."""
        before = [device.state() for device in self.android.devices.values()]
        actual, output = self.android.run(*options, **hooks)
        steps = re.findall(r"^(pass|FAIL|skipped) +(\w+)  ", output, re.MULTILINE)
        found = {result: " ".join(number for it, number in steps if it == result) for result, _ in steps}
        self.assertEqual((actual, found), (status, results), output)
        self.assertLessEqual(max(len(line) for line in output.splitlines() if "Logs and" not in line), 80)
        self.assertEqual([device.state() for device in self.android.devices.values()], before)
        return output


class OneDevice(Run):
    def test_an_emulator_pays_the_laptop(self) -> None:
        self.android.attach("emulator-5554", keystore="software", bluetooth_supported=False)
        output = self.assert_run(0, {"pass": "1 2 2a 4 5 7 9 10", "skipped": "3 6"}, "--doze", "0.01")
        self.assertIn("Bluetooth needs a second phone", output)
        self.assertIn("hundi:wake 2.0 s", output)

    def test_a_failed_installation_leaves_evidence(self) -> None:
        self.android.attach("phone").install_error = "Failure [INSTALL_FAILED_NO_MATCHING_ABIS]"
        output = self.assert_run(1, {"FAIL": "1", "skipped": "2 2a 3 4 5 6 7 9 10"})
        self.assertIn("NO_MATCHING_ABIS", output)
        folder = Path(re.findall("Logs and screens: (.*)", output)[0])
        self.assertLessEqual({"step-1-Asha-logcat.txt", "step-1-Asha-ui.xml", "bank.log"}, {it.name for it in folder.iterdir()})

    def test_a_failed_check_does_not_stop_the_run_and_ctrl_c_restores_the_settings(self) -> None:
        device = self.android.attach("phone", keystore="software")
        is_sent = False

        def interrupt(script: subprocess.Popen[bytes]) -> None:
            nonlocal is_sent
            if device.settings["wifi_on"] == "0" and not is_sent:
                is_sent = True
                script.send_signal(signal.SIGINT)

        output = self.assert_run(130, {"pass": "1 2a 4", "FAIL": "2", "skipped": "3"}, watch=interrupt)
        self.assertIn("Asha failed keystore", output)


class TwoDevices(Run):
    def test_two_devices_in_two_languages_pay_each_other(self) -> None:
        # The harness has no Wi-Fi, so these are emulators.
        self.android.attach("emulator-5554")
        self.android.attach("emulator-5556", "hi")
        self.assert_run(0, {"pass": "1 2 2a 3 4 5 7 9", "skipped": "6 10"})
