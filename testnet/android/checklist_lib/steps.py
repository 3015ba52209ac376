"""The steps of "Check the first two phones" in docs/guides/android.md. Each payment has its own amount."""

import contextlib
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from testnet.android import adb
from testnet.android.adb import Failure, poll
from testnet.android.checklist_lib.bank import Laptop
from testnet.android.checklist_lib.screen import rupees
from testnet.android.checklist_lib.wallet import APP_ID, Wallet

NOTIFICATION_TIMEOUT_S = 120
# Two of the app's idle wake-ups.
SETTLEMENT_TIMEOUT_S = 600
PEER_CHECKS = {"bluetooth", "l2cap", "bluetooth-peer", "bluetooth-filter", "wifi-peer"}
# These depend on hardware, an installed voice or a finger.
OPTIONAL_CHECKS = {"nfc", "speech", "lock"}
EMULATOR_CHECKS = {"keystore", "camera", "wifi-peer"}


class Skipped(Exception):
    """Its message is the reason."""


@dataclass
class Checklist:
    """Each step sets the radios that it needs, so that it can follow a failed one. It may return a remark."""

    a: Wallet
    b: Wallet | Laptop
    apk: Path
    doze_minutes: float

    @property
    def wallets(self) -> list[Wallet]:
        return [it for it in (self.a, self.b) if isinstance(it, Wallet)]

    def connect(self, *, bank: bool, wifi: bool, bluetooth: bool) -> None:
        """A single device needs no Bluetooth, and may have none."""
        radios = {"bluetooth": bluetooth} if isinstance(self.b, Wallet) else {}
        for wallet in self.wallets:
            wallet.connect(bank=bank, wifi=wifi, **radios)

    def second_phone(self, purpose: str) -> Wallet:
        if not isinstance(self.b, Wallet):
            raise Skipped(f"{purpose} needs a second phone.")
        return self.b

    @staticmethod
    def transfer(payer: Wallet | Laptop, payee: Wallet | Laptop, amount: int) -> None:
        payer.pay(payee.request(amount), amount)
        payee.await_received(amount)
        payer.await_paid(amount)

    def join(self) -> None:
        self.connect(bank=True, wifi=True, bluetooth=True)
        for wallet in self.wallets:
            wallet.install(self.apk)
            wallet.join()
            wallet.await_notification("service", "", 60)

    def self_test(self) -> str:
        self.connect(bank=True, wifi=True, bluetooth=True)
        for wallet in self.wallets:
            wallet.open_nearby()
        failed, excused = [], set()
        for wallet in self.wallets:
            optional = OPTIONAL_CHECKS | (EMULATOR_CHECKS if wallet.device.is_emulator else set())
            optional |= PEER_CHECKS if len(self.wallets) == 1 else set()
            names = {name for name, passed in wallet.self_test().items() if not passed}
            excused |= names & optional
            if names - optional:
                failed.append(f"{wallet.name} failed {', '.join(sorted(names - optional))}")
        if failed:
            raise Failure(f"{'; '.join(failed)}. Use one Wi-Fi network, and switch on location on Android 10 and 11")
        return f"Not passed, and not required: {', '.join(sorted(excused))}." if excused else ""

    def pay_online(self) -> None:
        self.connect(bank=True, wifi=True, bluetooth=True)
        self.transfer(self.a, self.b, 11)
        self.transfer(self.b, self.a, 12)

    def pay_by_bluetooth(self) -> None:
        b = self.second_phone("Bluetooth")
        self.connect(bank=False, wifi=False, bluetooth=True)
        self.transfer(self.a, b, 13)
        self.transfer(b, self.a, 14)

    def notify(self) -> str:
        payer: Wallet | Laptop
        if isinstance(self.b, Wallet):
            payer, payee = self.a, self.b
            # A code for the wall cannot be copied. Like it, a request made without Bluetooth has no session.
            self.connect(bank=False, wifi=False, bluetooth=False)
            link = payee.request(15)
            payee.press("later")
            self.connect(bank=False, wifi=False, bluetooth=True)
        else:
            payer, payee = self.b, self.a
            self.connect(bank=True, wifi=True, bluetooth=True)
            link = payee.request(15)
            payee.press("later")
        payee.key("SLEEP")
        poll("the screen to go off", lambda: "mWakefulness=Awake" not in payee.device.shell("dumpsys", "power"), 30)
        payer.pay(link, 15)
        started = time.monotonic()
        payee.await_notification("payments", rupees(15), NOTIFICATION_TIMEOUT_S)
        return f"After {time.monotonic() - started:.0f} s, {'by Bluetooth' if payer is self.a else 'through the bank'}."

    def pay_by_code(self) -> None:
        self.connect(bank=False, wifi=False, bluetooth=True)
        if isinstance(self.b, Wallet):
            self.a.connect(bluetooth=False)
            self.a.home()
            self.a.sees("problem-bluetooth-off")
        self.a.pay(self.b.request(16), 16)
        self.b.take_codes(self.a.payment_codes())
        self.b.await_received(16)

    def pay_by_wifi(self) -> None:
        self.second_phone("Wi-Fi")
        if any(wallet.device.is_emulator for wallet in self.wallets):
            raise Skipped("An emulator has a network of its own.")
        self.connect(bank=False, wifi=True, bluetooth=False)
        self.transfer(self.a, self.b, 17)

    def restart(self) -> None:
        self.connect(bank=False, wifi=False, bluetooth=True)
        self.a.pay(self.b.request(18), 18)
        if isinstance(self.b, Wallet):
            self.b.await_received(18)
        else:
            self.a.sees("sent")
        self.a.device.reboot()
        self.a.device.unlock()
        self.a.await_notification("service", "", 180)
        self.a.connect(bank=True, wifi=True)
        self.b.await_settled(18, SETTLEMENT_TIMEOUT_S)

    def protect_voucher(self) -> None:
        self.connect(bank=True, wifi=True, bluetooth=True)
        self.a.home()
        self.a.await_secure(False)
        self.a.press("more", "vouchers", "voucher-make")
        self.a.fill("text", 19)
        self.a.press("voucher-do", guarded=True)
        self.a.sees("voucher-cash")
        self.a.await_secure(True)

    def doze(self) -> str:
        if not self.doze_minutes:
            raise Skipped("Ask for it with --doze MINUTES.")
        self.connect(bank=True, wifi=True, bluetooth=True)
        device = self.a.device

        def held() -> dict[str, int]:
            return adb.wake_locks(device.shell("dumpsys", "batterystats", "--charged", APP_ID))

        with contextlib.ExitStack() as restore:
            restore.callback(device.shell, "dumpsys", "battery", "reset")
            restore.callback(device.shell, "dumpsys", "deviceidle", "unforce")
            if device.shell("dumpsys", "deviceidle", "enabled", "deep") == "0":  # As on emulators.
                restore.callback(device.shell, "dumpsys", "deviceidle", "disable", "deep")
                device.shell("dumpsys", "deviceidle", "enable", "deep")
            self.a.key("HOME")
            # Android counts wake locks only on battery, with the screen off.
            device.shell("dumpsys", "battery", "unplug")
            self.a.key("SLEEP")
            report = device.shell("dumpsys", "deviceidle", "force-idle", "deep")
            if device.shell("dumpsys", "deviceidle", "get", "deep") != "IDLE":
                raise Failure(f"Android did not enter Doze: {report}")
            before = held()
            time.sleep(self.doze_minutes * 60)
            seconds = {tag: (ms - before.get(tag, 0)) / 1000 for tag, ms in held().items()}
            self.a.await_notification("service", "", 10)
        parts = ", ".join(f"{tag} {it:.1f} s" for tag, it in sorted(seconds.items())) or "none recorded"
        return f"Wake locks: {sum(seconds.values()):.1f} s in {self.doze_minutes:g} min ({parts})."


# The guide's number, the title, and the step. Steps without one need hands.
STEPS: list[tuple[str, str, Callable[[Checklist], str | None] | None]] = [
    ("1", "Install and join", Checklist.join),
    ("2", "Self-test", Checklist.self_test),
    ("2a", "Pay and get paid with the bank in reach", Checklist.pay_online),
    ("3", "Pay and get paid by Bluetooth alone", Checklist.pay_by_bluetooth),
    ("3a", "Scan a code with the camera; green in about two seconds", None),
    ("4", "Get a notification with the screen off", Checklist.notify),
    ("5", "Pay by code without Bluetooth", Checklist.pay_by_code),
    ("6", "Pay by Wi-Fi alone", Checklist.pay_by_wifi),
    ("6a", "Pay on a Wi-Fi network that has no internet", None),
    ("6b", "Pay on the payee's own hotspot", None),
    ("7", "Restart, and settle without opening the app", Checklist.restart),
    ("8", "Pay by touch (NFC), with a fingerprint or PIN", None),
    ("9", "A voucher blocks screenshots", Checklist.protect_voucher),
    ("10", "Keep running in Doze", Checklist.doze),
]
