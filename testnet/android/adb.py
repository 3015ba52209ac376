"""Finds Android devices, runs commands on them, and parses what `dumpsys` prints. Never run against a real device."""

import re
import shlex
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass

MIN_SDK = 29
MIN_WEBVIEW = 105
ABIS = ("arm64-v8a", "armeabi-v7a", "x86_64")
FLAG_SECURE = 0x2000
UNIT_MS = {"d": 86_400_000, "h": 3_600_000, "m": 60_000, "s": 1000, "ms": 1}
STATE_ADVICE = {
    "unauthorized": "has not authorised this computer. Unlock it and accept “Allow USB debugging” with “Always allow”",
    "offline": "is offline. Wait until it has started, or plug it in again",
    "no": "is not accessible to this user. Install android-sdk-platform-tools-common and join the group plugdev",
}


class Failure(Exception):
    """A problem whose message is meant for the user."""


def poll[T](what: str, probe: Callable[[], T | None], timeout_s: float) -> T:
    """Returns the probe's first true result."""
    deadline = time.monotonic() + timeout_s
    while not (result := probe()):
        if time.monotonic() > deadline:
            raise Failure(f"waited {timeout_s:.0f} s for {what}")
        time.sleep(0.5)
    return result


def adb(*arguments: str, timeout_s: float = 60) -> str:
    try:
        # Its own session keeps Ctrl-C from stopping the adb server, which the clean-up needs.
        done = subprocess.run(
            ["adb", *arguments],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf8",
            errors="replace",
            timeout=timeout_s,
            start_new_session=True,
            check=False,
        )
    except FileNotFoundError:
        raise Failure("adb is missing. Run `sudo apt-get install adb`, or add the SDK's platform-tools to PATH") from None
    except subprocess.TimeoutExpired:
        raise Failure(f"`adb {' '.join(arguments)}` did not finish in {timeout_s:.0f} s") from None
    if done.returncode != 0:
        raise Failure(f"`adb {' '.join(arguments)[:100]}` failed: {(done.stdout + done.stderr).strip()[-300:]}")
    return done.stdout


def choose_serials(listing: str, wanted: list[str]) -> list[str]:
    """Picks one or two usable devices from the output of `adb devices`."""
    states = dict(re.findall(r"^([^\t\n]+)\t(\w+)", listing, re.MULTILINE))
    serials = list(dict.fromkeys(wanted or states))
    if not serials:
        raise Failure("no device is attached. Start an emulator, or plug in two phones with USB debugging switched on")
    if len(serials) > 2:
        raise Failure(f"choose one or two devices with --serial: {', '.join(serials)}")
    for serial in serials:
        if (state := states.get(serial)) is None:
            raise Failure(f"{serial} is not attached. `adb devices` lists the serial numbers")
        if state != "device":
            raise Failure(f"{serial} {STATE_ADVICE.get(state, f'is in the state “{state}”. Restart it')}")
    return serials


def old_webview(dump: str) -> int | None:
    """Returns the WebView's version if `dumpsys webviewupdate` shows it to be too old. Vendors number theirs freely."""
    found = re.search(r"Current WebView package \(name, version\): \(com\.(?:google\.)?android\.[\w.]+, (\d+)", dump)
    return int(found[1]) if found and int(found[1]) < MIN_WEBVIEW else None


def notifications(dump: str, app_id: str, channel: str) -> list[str]:
    """Returns the titles of an app's notifications in `dumpsys notification --noredact`."""
    titles = []
    for record in re.split(r"\bNotificationRecord\(", dump)[1:]:
        head = record.partition("\n")[0]
        if f" pkg={app_id} " in head and f"(channel={channel} " in head:
            title = re.search(r"android\.title=\w+ \((.*)\)", record)
            titles.append(title[1] if title else "")
    return titles


def is_secure(dump: str, component: str) -> bool:
    """Whether `dumpsys window windows` shows FLAG_SECURE, by name or as a bit, on an activity's window."""
    for window in re.split(r"^ *Window #\d+ ", dump, flags=re.MULTILINE)[1:]:
        if f" {component}}}" in window.partition("\n")[0] and (flags := re.search(r"\sfl=(.*)", window)):
            bits = re.match(r"(?:#|0x)?([0-9a-f]+)\b", flags[1])
            return bool(int(bits[1], 16) & FLAG_SECURE) if bits else "SECURE" in re.split(r"[ |]", flags[1])
    raise Failure("`dumpsys window windows` does not show the wallet's window")


def is_locked(dump: str) -> bool:
    """Reads `dumpsys window policy`."""
    return bool(re.search(r"KeyguardServiceDelegate\s+showing=true", dump))


def wake_locks(dump: str) -> dict[str, int]:
    """Returns the milliseconds for each of the app's tags in `dumpsys batterystats`."""
    totals = {}
    for tag, blamed, rest in re.findall(r"^ +Wake lock (hundi:\S+): ((?:\d+[a-z]+ )+)partial (.*)", dump, re.MULTILINE):
        # Android divides the first figure among all locks that were held together.
        actual = re.search(r"actual=(\d+)", rest.partition(",")[0])
        shared = sum(int(count) * UNIT_MS[unit] for count, unit in re.findall(r"(\d+)([a-z]+)", blamed))
        totals[tag] = int(actual[1]) if actual else shared
    return totals


@dataclass
class Device:
    serial: str
    model: str
    sdk: int
    abi: str
    is_emulator: bool

    @classmethod
    def describe(cls, serial: str, getprop: str) -> Device:
        """Reads the output of `getprop`, and refuses a device that cannot run the checklist."""
        properties = dict(re.findall(r"^\[(.*?)\]: \[(.*)\]", getprop, re.MULTILINE))
        if properties.get("sys.boot_completed") != "1":
            raise Failure(f"{serial} is still starting. Wait for its home screen")
        if (sdk := int(properties["ro.build.version.sdk"])) < MIN_SDK:
            raise Failure(f"{serial} has Android {properties['ro.build.version.release']}. Use Android 10 or newer")
        abis = [abi for abi in properties["ro.product.cpu.abilist"].split(",") if abi in ABIS]
        if not abis:
            raise Failure(f"{serial} supports none of {', '.join(ABIS)}. Use an x86_64 system image")
        is_emulator = "1" in (properties.get("ro.kernel.qemu"), properties.get("ro.boot.qemu"))
        if re.search(r":\d+$|\._adb", serial) and not re.match(r"(127\.0\.0\.1|0\.0\.0\.0|localhost):", serial):
            raise Failure(f"{serial} is attached over Wi-Fi, which the checklist switches off. Use a USB cable")
        return cls(serial, properties.get("ro.product.model", "?"), sdk, abis[0], is_emulator)

    def adb(self, *arguments: str, timeout_s: float = 60) -> str:
        return adb("-s", self.serial, *arguments, timeout_s=timeout_s)

    def shell(self, *words: object) -> str:
        return self.adb("shell", shlex.join(map(str, words))).strip()

    def try_shell(self, *words: object) -> str:
        """For commands that some versions lack, or whose effect the caller checks."""
        try:
            return self.shell(*words)
        except Failure:
            return ""

    def is_on(self, radio: str) -> bool:
        # 2 is Wi-Fi in flight mode, but for Bluetooth it means off until flight mode ends.
        return self.shell("settings", "get", "global", f"{radio}_on") in (("1", "2") if radio == "wifi" else ("1",))

    def switch(self, radio: str, on: bool) -> None:
        """Switches "wifi" or "bluetooth"."""
        if self.is_on(radio) == on:
            return
        verb, state = ("enable", "on") if on else ("disable", "off")
        self.try_shell("svc", radio, verb)
        if radio == "bluetooth" and self.is_on(radio) != on:
            self.try_shell("cmd", "bluetooth_manager", verb)
        poll(f"{radio} to go {state} on {self.serial}", lambda: self.is_on(radio) == on, 30)

    def await_boot(self) -> None:
        poll(f"{self.serial} to start", lambda: self.try_shell("getprop", "sys.boot_completed") == "1", 300)

    def reboot(self) -> None:
        boot_id = ("cat", "/proc/sys/kernel/random/boot_id")
        before = self.shell(*boot_id)
        self.adb("reboot", timeout_s=120)
        try:
            # Until it has shut down, the old system still answers.
            poll(f"{self.serial} to restart", lambda: self.try_shell(*boot_id) not in ("", before), 300)
        except KeyboardInterrupt:
            print(f"Waiting for {self.serial}, to restore its settings. Unlock it.", flush=True)
            time.sleep(10)
            self.await_boot()
            raise
        self.await_boot()

    def unlock(self) -> None:
        """Wakes the screen. A PIN needs the owner."""

        def is_open() -> bool:
            # Some phones reconnect USB when they are unlocked.
            self.try_shell("input", "keyevent", "KEYCODE_WAKEUP")
            policy = self.try_shell("dumpsys", "window", "policy")
            return bool(policy) and not is_locked(policy)

        self.shell("true")  # Fails at once if the device has gone.
        if is_open():
            return
        self.try_shell("wm", "dismiss-keyguard")
        try:
            poll("the lock screen", is_open, 3)
        except Failure:
            print(f"Unlock {self.model} ({self.serial}) to continue.", flush=True)
            poll(f"you to unlock {self.serial}", is_open, 300)


def find_devices(wanted: list[str]) -> list[Device]:
    serials = choose_serials(adb("devices"), wanted)
    devices = [Device.describe(serial, adb("-s", serial, "shell", "getprop")) for serial in serials]
    for device in devices:
        if version := old_webview(device.try_shell("dumpsys", "webviewupdate")):
            raise Failure(
                f"{device.serial} has Android System WebView {version}, and the app needs {MIN_WEBVIEW}. "
                "Update it, or use a system image of Android 14 or newer"
            )
    return devices
