"""Run the Android guide's checklist on an emulator or two phones, through adb.

This script has never run on a phone or an emulator, only against a stand-in
for adb. A failure may be the script's rather than the app's.

It builds the app and a test bank, installs the app as org.hundi.checklist,
and operates it. Other wallets are not touched. With one device, a wallet on
this computer is the other party. Attach phones by USB, put them on one Wi-Fi
network, and unlock them when asked.

It restarts the first device and overwrites the clipboard. At the end, also
after Ctrl-C, it removes the app and restores Wi-Fi, Bluetooth, Doze and
"Stay awake". The exit status is 1 if anything failed.

environment:
  PROGRAMS  folder with hundi and hundi-gateway, which are then not built
"""

import argparse
import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from testnet.android.adb import Device, Failure, find_devices
from testnet.android.checklist_lib.bank import Bank, Laptop
from testnet.android.checklist_lib.steps import STEPS, Checklist, Skipped
from testnet.android.checklist_lib.wallet import APP_ID, Wallet
from testnet.android.support import PROGRAMS, ROOT, TARGET

DEFAULT_PORT = 18080
WIDTH = 80
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def wrap(text: str, indent: str = "") -> str:
    return textwrap.fill(text, WIDTH, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False)


def build(*command: str) -> None:
    try:
        subprocess.run(command, cwd=ROOT, check=True)
    except FileNotFoundError:
        raise Failure("Rust is missing. Install it from https://rustup.rs") from None
    except subprocess.CalledProcessError:
        raise Failure("the build failed: see above") from None


def build_apk(devices: list[Device], origin: str) -> Path:
    out = TARGET.resolve() / "checklist"
    abis = ",".join(sorted({device.abi for device in devices}))
    options = ("--bank-url", origin, "--app-id", APP_ID, "--name", "hundi checklist", "--abi", abis, "--out", str(out))
    build("bash", "node/android/build.sh", "--debug-key", *options)
    return out / "hundi.apk"


def origin_in(manifest: str) -> str:
    """Reads aapt2's dump of a manifest. Refuses an APK that could replace a real wallet or reach a real bank."""
    package = re.search(r'A: package="([^"]*)"', manifest)
    origin = re.search(r'"org\.hundi\.BANK_ORIGIN".*\n.*?="(http://(?:127\.0\.0\.1|localhost):\d+)"', manifest)
    if not package or package[1] != APP_ID or not origin:
        options = f"--app-id {APP_ID} --bank-url http://127.0.0.1:{DEFAULT_PORT}"
        raise Failure(f"this APK is not for the checklist. Leave out --apk, or build it with {options}")
    return origin[1]


def origin_of(apk: Path) -> str:
    if not shutil.which("aapt2"):
        raise Failure("--apk needs aapt2, to check the app id. Run `sudo apt-get install aapt`")
    command = ["aapt2", "dump", "xmltree", "--file", "AndroidManifest.xml", str(apk)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"cannot read '{apk}' as an APK. Check the path after --apk")
    return origin_in(done.stdout)


def check_port(origin: str) -> None:
    port = int(origin.rpartition(":")[2])
    try:
        socket.create_server(("127.0.0.1", port)).close()
    except OSError as error:
        advice = "Free it, or build for another with --port"
        raise Failure(f"the test bank cannot use port {port}: {os.strerror(error.errno or 0)}. {advice}") from None


def run_steps(checklist: Checklist, work: Path) -> bool:
    evidence: Path | None = None
    results: list[str] = []
    for number, title, step in STEPS:
        result, remark = "pass", None
        try:
            if step is None:
                result = "by hand"
            elif results[:1] == ["FAIL"]:
                result = "skipped"
            else:
                remark = step(checklist)
        except Skipped as reason:
            result, remark = "skipped", str(reason)
        except Failure as error:
            result, remark = "FAIL", str(error)
        print(f"{result:7} {number:>3}  {title}", flush=True)
        if remark:
            print(wrap(remark, " " * 13), flush=True)
        results.append(result)
        if result == "FAIL":
            evidence = evidence or Path(tempfile.mkdtemp(prefix="hundi-checklist-"))
            for wallet in checklist.wallets:
                wallet.save_evidence(evidence, f"step-{number}")
            for log in work.glob("*.log"):
                shutil.copy(log, evidence)
            print(f"{'':13}Logs and screens: {evidence}", flush=True)
    print(", ".join(f"{results.count(it)} {it}" for it in ("pass", "FAIL", "skipped", "by hand")), flush=True)
    return evidence is None


def ignore_stop_signals() -> None:
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)


def run(arguments: argparse.Namespace, cleanup: contextlib.ExitStack) -> bool:
    origin = origin_of(arguments.apk) if arguments.apk else f"http://127.0.0.1:{arguments.port}"
    devices = find_devices(arguments.serial)
    check_port(origin)
    if "PROGRAMS" not in os.environ:
        build("cargo", "build", "--locked", "--workspace", "--bin", "hundi", "--bin", "hundi-gateway")
    for program in (PROGRAMS / "hundi", PROGRAMS / "hundi-gateway"):
        if not program.exists():
            raise Failure(f"{program} is missing. Unset PROGRAMS to build it")
    apk = arguments.apk or build_apk(devices, origin)

    work = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="hundi-bank-")))
    bank = Bank(work, origin, cleanup)
    wallets = [Wallet(name, device, bank, cleanup) for name, device in zip(("Asha", "Ravi"), devices, strict=False)]
    for letter, wallet in zip("AB", wallets, strict=False):
        device = wallet.device
        print(wrap(f"{letter}, {wallet.name}: {device.model} ({device.serial}), API {device.sdk}, {device.abi}"))
    if len(wallets) == 1:
        print(f"B, {Laptop.name}: a wallet on this computer")
    checklist = Checklist(wallets[0], wallets[1] if wallets[1:] else Laptop(bank, cleanup), apk, arguments.doze)
    has_passed = run_steps(checklist, work)
    if arguments.keep:
        checklist.connect(bank=True, wifi=True, bluetooth=True)
        with contextlib.suppress(KeyboardInterrupt):
            print("The app and the bank are yours for the steps by hand. Press Ctrl-C to finish.", flush=True)
            signal.pause()
    return has_passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--serial", action="append", default=[], help="use this device; repeat it for a second one")
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--apk", type=Path, help=f"install this build, whose app id must be {APP_ID}")
    source.add_argument("--port", type=int, default=DEFAULT_PORT, help="the test bank's port (default: %(default)s)")
    parser.add_argument("--doze", type=float, default=0, metavar="MINUTES", help="force Doze, and report wake locks")
    parser.add_argument("--keep", action="store_true", help="keep the app and the bank until Ctrl-C")
    arguments = parser.parse_args()
    if not 1024 <= arguments.port <= 65535:
        parser.error("--port must be from 1024 to 65535")
    if not 0 <= arguments.doze <= 1440:
        parser.error("--doze must be from 0 to 1440 minutes")

    for number in STOP_SIGNALS:
        signal.signal(number, signal.default_int_handler)
    with contextlib.ExitStack() as cleanup:
        try:
            return 0 if run(arguments, cleanup) else 1
        except Failure as error:
            print(wrap(f"error: {error}"), file=sys.stderr)
            return 1
        except KeyboardInterrupt:
            print("Interrupted. Cleaning up.", file=sys.stderr)
            return 130
        finally:
            ignore_stop_signals()


if __name__ == "__main__":
    sys.exit(main())
