"""Answers the checklist's adb commands with the desktop harness and the real wallet in Chromium.

This checks the order of screens and their labels. What Android prints is imitated, so it proves nothing about Android.
"""

import json
import os
import shlex
import socket
import subprocess
import sys
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from xml.sax.saxutils import quoteattr

from testnet.android.browser import Browser
from testnet.android.checklist_lib.wallet import ACTIVITY, APP_ID, DUMP
from testnet.android.harness import Phone, World
from testnet.android.support import HERE, PROGRAMS

MANIFEST = """\
  E: manifest (line=2)
    A: package="{0}" (Raw: "{0}")
          E: meta-data (line=47)
            A: http://schemas.android.com/apk/res/android:name(0x01010003)="org.hundi.BANK_ORIGIN" (Raw: "org.hundi.BANK_ORIGIN")
            A: http://schemas.android.com/apk/res/android:value(0x01010024)="{1}" (Raw: "{1}")
"""
NOTIFICATION = """\
    NotificationRecord(0x0a1b2c3d: pkg={0} user=UserHandle{{0}} id=1 tag=null importance=2 key=0|{0}|1|null|10190: \
Notification(channel={1} shortcut=null contentView=null vibrate=null sound=null defaults=0x0 flags=0x62 vis=SECRET))
      extras={{
        android.title=String ({2})
      }}
"""
# Lists what is in view, as [class, text, enabled, left, top, right, bottom]. A running clock never lets Android idle.
READ_PAGE = """
    if (document.querySelector(".clock")) return null;
    const nodes = [["webkit.WebView", "", true, 0, 0, innerWidth, innerHeight]];
    const add = (kind, text, enabled, { left, top, right, bottom }) => {
        if (bottom > 0 && top < innerHeight) nodes.push([kind, text, enabled, left, Math.max(top, 0), right, Math.min(bottom, innerHeight)]);
    };
    const name = (it) => it.nodeType === Node.TEXT_NODE ? it.data
        : it.ariaHidden === "true" || it.hidden ? "" : it.ariaLabel ?? [...it.childNodes].map(name).join(" ");
    const visit = (it) => {
        if (it.nodeType === Node.TEXT_NODE) {
            const range = new Range();
            range.selectNode(it);
            add("widget.TextView", it.data, true, range.getBoundingClientRect());
        } else if (it.nodeType !== Node.ELEMENT_NODE || it.ariaHidden === "true") return;
        else if (it.matches("button")) add("widget.Button", name(it), !it.disabled, it.getBoundingClientRect());
        else if (it.matches("textarea, input:not([type]), [type=search]")) add("widget.EditText", it.value, true, it.getBoundingClientRect());
        else it.childNodes.forEach(visit);
    };
    visit(document.body);
    return nodes;
"""


class FakeDevice:
    def __init__(self, world: World, serial: str, origin: str, language: str = "en", **facts: object) -> None:
        self.serial, self.origin = serial, origin
        self.settings = {"wifi_on": "1", "bluetooth_on": "0", "stay_on_while_plugged_in": "0"}
        self.doze = {"enabled": False, "forced": False, "unplugged": False}
        self.is_installed = self.is_reversed = self.is_keyboard_shown = False
        self.is_awake = True
        # The first paste is lost, as after a tap that missed the field.
        self.loses_paste = True
        self.install_error = self.dump = ""
        self.boots = self.wake_lock_s = 0
        self.phone = Phone(world, serial, bluetooth_on=False, **facts)
        self.phone.config["origin"] = origin
        self.phone.proxy.set_enabled(False)
        self.browser = Browser(world, serial, f"--accept-lang={language}")

    def state(self) -> object:
        """Returns what the checklist must leave as it was."""
        return dict(self.settings), dict(self.doze), self.is_installed, self.is_reversed

    def adb(self, *arguments: str) -> str:
        match arguments:
            case ("shell", command):
                return self.shell(*shlex.split(command))
            case ("install", "-g", _):
                if self.install_error:
                    raise OSError(self.install_error)
                self.is_installed = True
                self.phone.start()
            case ("uninstall", app_id) if app_id == APP_ID:
                self.is_installed = False
                self.close_wallet()
                self.phone.kill()
            case ("reverse", "--remove", _):
                self.is_reversed = False
            case ("reverse", _, target):
                self.is_reversed = True
                self.phone.proxy.target_port = int(target.removeprefix("tcp:"))
                self.phone.proxy.set_enabled(True)
            case ("reboot",):
                self.close_wallet()
                self.phone.kill()
                self.phone.proxy.set_enabled(False)
                self.is_reversed = False
                self.boots += 1
                self.phone.start()
            case ("logcat", *_):
                return "I hundi: a line of the log"
            case _:
                raise AssertionError(f"unexpected: adb {arguments}")
        return ""

    def shell(self, *words: str) -> str:
        match words:
            case ("getprop",):
                properties = {
                    "ro.boot.qemu": int(self.serial.startswith("emulator")),
                    "ro.build.version.sdk": 32,
                    "ro.product.cpu.abilist": "x86_64",
                    "ro.product.model": "Stand-in",
                    "sys.boot_completed": 1,
                }
                return "\n".join(f"[{name}]: [{value}]" for name, value in properties.items())
            case ("getprop", "sys.boot_completed"):
                return "1"
            case ("cat", path):
                return self.dump if path == DUMP else f"boot-{self.boots}"
            case ("pm", "list", "packages", _):
                return f"package:{APP_ID}" if self.is_installed else ""
            case ("settings", "get", "global", name):
                return self.settings[name]
            case ("settings", "put", "global", name, value):
                self.settings[name] = value
            case ("svc", "power", "stayon", "true"):
                self.settings["stay_on_while_plugged_in"] = "7"
            case ("svc", radio, verb):
                on = verb == "enable"
                self.settings[f"{radio}_on"] = str(int(on))
                self.report(**({"bluetooth_on": on} if radio == "bluetooth" else {"default_network": int(on), "wifi_network": int(on)}))
            case ("uiautomator", "dump", _):
                return self.read_page()
            case ("am", "start", "-W", "-n", component, "-a", _, "-d", link) if component == ACTIVITY:
                url = urllib.parse.unquote(link.removeprefix("hundi-app://open?url="))
                rest = f"#{url}" if url.startswith("HUNDI:") else url.removeprefix(self.origin).removeprefix("/")
                self.report(foreground=True)
                self.browser.open(self.phone.url + rest)
            case ("am", "start", *_, "android.intent.extra.TEXT", text):
                self.phone.scan(text)
            case ("input", *event):
                self.input(*event)
            case ("dumpsys", *query):
                return self.dumpsys(*query)
            case ("true",) | ("rm", "-f", _):
                pass
            case _:
                raise AssertionError(f"unexpected: adb shell {words}")
        return ""

    def report(self, **facts: object) -> None:
        if self.is_installed:
            self.phone.set(**facts)
        else:
            self.phone.settings |= facts

    def close_wallet(self) -> None:
        self.browser.open("about:blank")
        self.report(foreground=False)

    def last_action(self, name: str) -> dict[str, object]:
        return [it for it in self.phone.actions() if it["action"] == name][-1]

    def read_page(self) -> str:
        if (nodes := self.browser.run(READ_PAGE)) is None:
            return "ERROR: could not get idle state."
        elements = (
            f'<node text={quoteattr(text)} class="android.{kind}" package="{APP_ID}" content-desc="" '
            f'enabled="{str(enabled).lower()}" bounds="[{left:.0f},{top:.0f}][{right:.0f},{bottom:.0f}]" />'
            for kind, text, enabled, left, top, right, bottom in nodes
        )
        self.dump = f"<?xml version='1.0' encoding='UTF-8' ?><hierarchy rotation=\"0\">{''.join(elements)}</hierarchy>"
        return f"UI hierchary dumped to: {DUMP}"

    def input(self, *event: str) -> None:
        match event:
            case ("tap", x, y):
                for kind in ("mousePressed", "mouseReleased"):
                    self.browser.devtools("Input.dispatchMouseEvent", type=kind, x=int(x), y=int(y), button="left", clickCount=1)
                self.is_keyboard_shown = self.browser.run("return document.activeElement.matches('input, textarea')")
            case ("swipe", _, start, _, end, _):
                self.browser.run("scrollBy(0, arguments[0])", int(start) - int(end))
            case ("text", text):
                self.browser.devtools("Input.insertText", text=text)
            case ("keyevent", "KEYCODE_PASTE") if self.loses_paste:
                self.loses_paste = False
            case ("keyevent", "KEYCODE_PASTE"):
                self.browser.devtools("Input.insertText", text=self.last_action("copy")["text"])
            case ("keyevent", "KEYCODE_BACK") if self.is_keyboard_shown:
                self.is_keyboard_shown = False
            case ("keyevent", "KEYCODE_WAKEUP"):
                self.is_awake = True
            case ("keyevent", "KEYCODE_SLEEP" | "KEYCODE_HOME" as key):
                self.is_awake = key == "KEYCODE_HOME"
                self.close_wallet()
            case _:
                raise AssertionError(f"unexpected: input {event}")

    def dumpsys(self, *query: str) -> str:
        match query:
            case ("notification", "--noredact"):
                shown = [("payments", it["notify"]["title"]) for it in self.phone.events() if "notify" in it]
                return "".join(NOTIFICATION.format(APP_ID, *it) for it in [("service", "Running"), *shown])
            case ("window", "windows"):
                flags = "LAYOUT_IN_SCREEN" + (" SECURE" if self.last_action("secure")["on"] else "")
                return f"  Window #0 Window{{1 u0 {ACTIVITY}}}:\n    mAttrs={{\n      fl={flags}\n"
            case ("input_method",):
                return f"mInputShown={str(self.is_keyboard_shown).lower()}"
            case ("power",):
                return f"mWakefulness={'Awake' if self.is_awake else 'Asleep'}"
            case ("batterystats", *_):
                self.wake_lock_s += 2
                return f"  u0a190:\n    Wake lock hundi:wake: {self.wake_lock_s}s 0ms partial (2 times) max=600 realtime"
            case ("battery", verb):
                self.doze["unplugged"] = verb == "unplug"
            case ("deviceidle", "enabled", "deep"):
                return str(int(self.doze["enabled"]))
            case ("deviceidle", "enable" | "disable" as verb, "deep"):
                self.doze["enabled"] = verb == "enable"
            case ("deviceidle", "force-idle" | "unforce" as verb, *_):
                self.doze["forced"] = verb == "force-idle"
            case ("deviceidle", "get", "deep"):
                return "IDLE" if all(self.doze.values()) else "ACTIVE"
            case ("deviceidle", "whitelist", _) | ("webviewupdate",):
                pass
            case ("window", "policy"):
                return "KeyguardServiceDelegate\n  showing=false"
            case _:
                raise AssertionError(f"unexpected: dumpsys {query}")
        return ""


class FakeAndroid:
    def __init__(self, world: World) -> None:
        self.world = world
        self.devices: dict[str, FakeDevice] = {}
        self.log = world.dir / "checklist.log"
        # A bound socket that does not listen reserves the port for the checklist's bank.
        reserved = world.cleanup.enter_context(socket.socket())
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        self.origin = f"http://127.0.0.1:{reserved.getsockname()[1]}"

    def attach(self, serial: str, language: str = "en", **facts: object) -> FakeDevice:
        self.devices[serial] = FakeDevice(self.world, serial, self.origin, language, **facts)
        return self.devices[serial]

    def answer(self, *command: str) -> tuple[int, str]:
        match command:
            case ("aapt2", *_):
                return 0, MANIFEST.format(APP_ID, self.origin)
            case ("adb", "devices"):
                return 0, "List of devices attached\n" + "".join(f"{serial}\tdevice\n" for serial in self.devices)
            case ("adb", "-s", serial, *arguments):
                try:
                    return 0, self.devices[serial].adb(*arguments)
                except OSError as error:
                    return 1, str(error)
        raise AssertionError(f"unexpected: {command}")

    def run(self, *options: str, watch: Callable[[subprocess.Popen[bytes]], None] | None = None) -> tuple[int, str]:
        """Runs checklist.py, and returns its exit status and output. `watch` is called between commands."""
        programs = self.world.dir / "bin"
        programs.mkdir()
        for name in ("adb", "aapt2"):
            (programs / name).symlink_to(Path(__file__).with_name("adb"))
        with socket.create_server(("127.0.0.1", 0)) as server:
            server.settimeout(0.2)
            script = self.world.spawn(
                self.log.stem,
                *(sys.executable, "-B", HERE / "checklist.py", "--apk", "hundi.apk", *options),
                PATH=f"{programs}:{os.environ['PATH']}",
                PROGRAMS=str(PROGRAMS),
                TMPDIR=str(self.world.dir),
                FAKE_ANDROID_PORT=str(server.getsockname()[1]),
            ).child
            deadline = time.monotonic() + 1800
            while script.poll() is None:
                assert time.monotonic() < deadline, self.log.read_text()
                if watch:
                    watch(script)
                try:
                    connection = server.accept()[0]
                except TimeoutError:
                    continue
                with connection, connection.makefile() as request:
                    if line := request.readline():
                        connection.sendall(json.dumps(self.answer(*json.loads(line))).encode())
        return script.returncode, self.log.read_text()
