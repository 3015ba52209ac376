"""The app on one device, operated as its owner would."""

import contextlib
import re
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path

from testnet.android import adb
from testnet.android.adb import Device, Failure, poll
from testnet.android.checklist_lib.bank import Bank
from testnet.android.checklist_lib.screen import Node, Screen, Words, rupees
from testnet.android.support import Proxy

APP_ID = "org.hundi.checklist"
ACTIVITY = f"{APP_ID}/org.hundi.WalletActivity"
DUMP = "/data/local/tmp/hundi-checklist.xml"
SCREEN_TIMEOUT_S = 90
# A screen that a link opens, and a button that moves money, ignore touches for up to 0.8 s.
GUARD_S = 1
# From Android 13, the clipboard's preview covers the dock for 6 s.
CLIPBOARD_SDK, CLIPBOARD_S = 33, 7
ACCEPTED_IN = ("received-in", "carried", "settled-in")
ACCEPTED_OUT = ("received-out", "carried", "settled-out")


class Wallet:
    def __init__(self, name: str, device: Device, bank: Bank, cleanup: contextlib.ExitStack) -> None:
        self.name, self.device, self.bank, self.cleanup = name, device, bank, cleanup
        self.words = Words("en")
        self.screen = Screen("", APP_ID)
        self.changed_radios: set[str] = set()
        # Removing a reverse port leaves its connections open, so a proxy takes the device offline.
        self.proxy = Proxy(bank.port)
        cleanup.callback(self.proxy.close)
        cleanup.callback(self.remove_port)

    def undo(self, what: str, action: Callable[[], object]) -> None:
        """Registers a step of the clean-up. Its failure does not stop the others."""

        def attempt() -> None:
            try:
                action()
            except Failure:
                print(f"warning: could not {what} on {self.device.serial}", flush=True)

        self.cleanup.callback(attempt)

    def install(self, apk: Path) -> None:
        device, stay_on = self.device, ("global", "stay_on_while_plugged_in")
        before = device.shell("settings", "get", *stay_on)
        restore = ("delete", *stay_on) if before == "null" else ("put", *stay_on, before)
        self.undo("restore “Stay awake”", lambda: device.shell("settings", *restore))
        device.shell("svc", "power", "stayon", "true")
        device.unlock()
        self.undo(f"uninstall {APP_ID}", self.uninstall)
        self.uninstall()
        device.adb("install", "-g", str(apk), timeout_s=300)
        # Android forgets this exemption with the app.
        device.shell("dumpsys", "deviceidle", "whitelist", f"+{APP_ID}")

    def uninstall(self) -> None:
        if f"package:{APP_ID}" in self.device.shell("pm", "list", "packages", APP_ID).split():
            self.device.adb("uninstall", APP_ID)
        self.device.shell("rm", "-f", DUMP)

    def remove_port(self) -> None:
        with contextlib.suppress(Failure):
            self.device.adb("reverse", "--remove", f"tcp:{self.bank.port}")

    def connect(self, *, bank: bool | None = None, **radios: bool) -> None:
        """Sets whether the bank is reachable, and the radios `wifi` and `bluetooth`."""
        if bank is not None:
            self.proxy.set_enabled(bank)
        if bank:
            # A restart or a reconnection of USB forgets the port.
            self.device.adb("reverse", f"tcp:{self.bank.port}", f"tcp:{self.proxy.port}")
        for radio, on in radios.items():
            if radio not in self.changed_radios and self.device.is_on(radio) != on:
                self.restore_later(radio, not on)
            self.device.switch(radio, on)

    def restore_later(self, radio: str, on: bool) -> None:
        self.changed_radios.add(radio)
        self.undo(f"switch {radio} back {'on' if on else 'off'}", lambda: self.device.switch(radio, on))

    def look(self) -> Screen:
        """The dump fails while the page keeps changing, as the clock of the payer's green screen does."""
        report = self.device.try_shell("uiautomator", "dump", DUMP)
        if DUMP not in report:
            self.device.shell("true")  # Fails if the device has gone.
        self.screen = Screen(self.device.shell("cat", DUMP) if DUMP in report else report, APP_ID)
        return self.screen

    def swipe(self, down: bool) -> None:
        left, top, right, bottom = self.screen.nodes[0].bounds
        x, ys = (left + right) // 2, [top + (bottom - top) * percent // 100 for percent in (65, 30)]
        start, end = ys if down else reversed(ys)
        self.device.shell("input", "swipe", x, start, x, end, 800)

    def until[T](self, what: str, probe: Callable[[Screen], T | None], timeout_s: float = SCREEN_TIMEOUT_S) -> T:
        """Scrolls down and up until the probe finds something, because a dump omits what is out of view."""
        down, has_swiped = True, False

        def attempt() -> T | None:
            nonlocal down, has_swiped
            before = self.screen.nodes
            if result := probe(self.look()):
                return result
            is_still = bool(before) and self.screen.nodes == before
            if self.screen.nodes and (is_still or has_swiped):
                down ^= is_still and has_swiped
                self.swipe(down)
                has_swiped = True
            return None

        return poll(f"{what} on {self.name}'s screen", attempt, timeout_s)

    def sees(self, key: str) -> None:
        self.until(f"“{self.words.texts[key]}”", lambda screen: screen.shows(self.words.pattern(key)))

    def tap(self, node: Node) -> None:
        self.device.shell("input", "tap", *node.centre)
        time.sleep(0.5)

    def press_text(self, what: str, pattern: str, guarded: bool = False) -> None:
        node = self.until(what, lambda screen: screen.control(pattern))
        if guarded:
            time.sleep(GUARD_S)
            node = self.until(what, lambda screen: screen.control(pattern))
        self.tap(node)

    def press(self, *keys: str, guarded: bool = False) -> None:
        """Presses buttons in turn."""
        for key in keys:
            self.press_text(f"the button “{self.words.texts[key]}”", self.words.pattern(key), guarded)

    def key(self, name: str) -> None:
        self.device.shell("input", "keyevent", f"KEYCODE_{name}")

    def fill(self, *command: object) -> None:
        """Runs an `input` command in the first text field, and closes the keyboard."""
        self.tap(self.until("a text field", lambda screen: screen.control(".*", "EditText")))
        time.sleep(GUARD_S)
        self.device.shell("input", *command)
        if "mInputShown=true" in self.device.try_shell("dumpsys", "input_method"):
            self.key("BACK")

    def copy(self, key: str) -> None:
        self.press(key)
        time.sleep(CLIPBOARD_S if self.device.sdk >= CLIPBOARD_SDK else 0)

    def paste(self, pattern: str) -> list[str]:
        """adb cannot read the clipboard, but it can read a field into which that is pasted."""

        def read(screen: Screen) -> list[str]:
            found = re.findall(pattern, screen.text)
            # A tap can miss, because the field moves when the camera starts or fails.
            if not found and screen.control(".*", "EditText"):
                self.fill("keyevent", "KEYCODE_PASTE")
            return found

        self.fill("keyevent", "KEYCODE_PASTE")
        return self.until("the copied text", read)

    def start(self, *arguments: str) -> None:
        report = self.device.shell("am", "start", "-W", "-n", ACTIVITY, *arguments)
        if re.search("^Error", report, re.MULTILINE):
            raise Failure(f"the app did not start: {report}")

    def open(self, link: str) -> None:
        self.device.unlock()
        self.start("-a", "android.intent.action.VIEW", "-d", f"hundi-app://open?url={urllib.parse.quote(link, safe='')}")
        time.sleep(GUARD_S)

    def home(self) -> None:
        """Reopens the wallet, and leaves any sale or payment that it resumes."""

        def is_home(screen: Screen) -> bool:
            if leave := screen.control(self.words.pattern("later", "done")):
                self.tap(leave)
            elif screen.control(self.words.pattern("history")) or screen.control(self.words.pattern("pay")):
                return True
            elif not screen.nodes:
                self.open(self.bank.origin)
            return False

        self.open(self.bank.origin)
        self.until("the first screen", is_home)

    def join(self) -> None:
        self.open(self.bank.invite(self.name))
        languages = Words.of_all_languages()
        offers = self.until("the invitation", lambda screen: [it for it in languages if screen.shows(it.pattern("join-pay"))])
        self.words = offers[0]
        self.press("join-pay", guarded=True)
        digits = self.words.pattern("digits") + r" ?(\d{3}) ?(\d{3})"
        self.bank.command("confirm", "".join(self.until("the six digits", lambda screen: screen.shows(digits)).groups()))
        self.until("a balance with an offline limit", lambda screen: screen.shows(self.words.pattern("of-it")))

    def open_nearby(self) -> None:
        self.home()
        self.press("more")
        self.press("nearby")
        self.sees("nearby-why")

    def self_test(self) -> dict[str, bool]:
        """Runs it from the Nearby screen."""
        results: dict[str, bool] = {}

        def is_finished(screen: Screen) -> re.Match[str] | None:
            if screen.is_other_app:  # The prompt for a fingerprint or PIN.
                self.key("BACK")
                time.sleep(2)
            return screen.shows(self.words.pattern("self-test-result", all=r"(\d+)", passed=r"\d+"))

        def has_all(screen: Screen) -> bool:
            results.update(self.words.checks(screen.text))
            return len(results) >= count

        self.press("self-test", "self-test-run")
        count = int(self.until("the self-test's result", is_finished)[1])
        self.until(f"all {count} checks", has_all)
        return results

    def request(self, amount: int) -> str:
        """Returns the link of a request, whose code stays on the screen."""
        self.home()
        self.press("get-paid")
        for digit in str(amount):
            self.press_text(f"the key {digit}", digit)
        self.press("get-paid")
        self.copy("copy")
        self.press("scan-payer")
        link = self.paste(rf"(?:{re.escape(self.bank.origin)}/|HUNDI:)\S*[^\s,]")[0]
        self.press("back")
        self.sees("hold")
        return link

    def pay(self, link: str, amount: int) -> None:
        label = self.words.pattern("pay-sum", "pay-online", sum=rupees(amount))

        def is_offered(screen: Screen) -> Node | None:
            # After a payment by code, the wallet first asks whether this is the same purchase.
            if another := screen.control(self.words.pattern("another")):
                self.tap(another)
            return screen.control(label)

        self.open(link)
        self.until(f"the button to pay ₹{amount}", is_offered)
        self.press_text(f"the button to pay ₹{amount}", label, guarded=True)

    def payment_codes(self) -> list[str]:
        """Returns the text of the code that an unanswered payment shows."""
        self.copy("copy-text")
        self.press("done", "history")
        return self.paste(r"HUNDI\*\S*[^\s,]")

    def take_codes(self, codes: list[str]) -> None:
        text = ("--es", "android.intent.extra.TEXT", " ".join(codes))
        self.start("-a", "android.intent.action.SEND", "-t", "text/plain", *text)

    def await_received(self, amount: int) -> None:
        received = f"{rupees(amount)} ?{self.words.pattern('from')}.*{self.words.pattern(*ACCEPTED_IN)}"
        self.until(f"the payment of ₹{amount}", lambda screen: screen.shows(received))

    def await_row(self, amount: int, keys: tuple[str, ...], timeout_s: float) -> None:
        row = f".*{rupees(amount)}.*{self.words.pattern(*keys)}.*"
        self.home()
        self.press("history")
        self.until(f"₹{amount} with “{self.words.texts[keys[0]]}”", lambda screen: screen.control(row), timeout_s)

    def await_paid(self, amount: int) -> None:
        self.await_row(amount, ACCEPTED_OUT, SCREEN_TIMEOUT_S)

    def await_settled(self, amount: int, timeout_s: float) -> None:
        self.await_row(amount, ("settled-in",), timeout_s)

    def await_notification(self, channel: str, title: str, timeout_s: float) -> None:
        def is_shown() -> bool:
            dump = self.device.try_shell("dumpsys", "notification", "--noredact")
            return any(re.search(title, it) for it in adb.notifications(dump, APP_ID, channel))

        poll(f"{self.name}'s {channel} notification", is_shown, timeout_s)

    def await_secure(self, on: bool) -> None:
        def probe() -> bool:
            return adb.is_secure(self.device.shell("dumpsys", "window", "windows"), ACTIVITY) == on

        poll(f"screenshots to be {'blocked' if on else 'allowed'}", probe, 20)

    def save_evidence(self, folder: Path, step: str) -> None:
        """Saves the app's log and the screen on which the step stopped."""
        (folder / f"{step}-{self.name}-ui.xml").write_text(self.screen.dump, encoding="utf8")
        try:
            log = self.device.adb("logcat", "-d", "-s", "hundi", "hundi-radio", "AndroidRuntime", "DEBUG", "chromium")
        except Failure as error:
            log = str(error)
        (folder / f"{step}-{self.name}-logcat.txt").write_text(log, encoding="utf8")
